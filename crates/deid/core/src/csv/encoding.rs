//! Detects the encoding of a file, and converts its text to UTF-8.
//!
//! UTF-8 and GB 18030 are processed as they are, so that kept values leave byte for byte. Files in
//! any other encoding are converted to UTF-8 when they are opened, and are released as UTF-8.

use std::borrow::Cow;
use std::io::{self, Read};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{
    BIG5, Decoder, DecoderResult, EUC_JP, EUC_KR, GB18030, GBK, ISO_2022_JP, REPLACEMENT,
    SHIFT_JIS, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252, X_USER_DEFINED,
};

use crate::error::{InvalidByte, TableError, Trouble};

/// The encodings that can be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// UTF-8.
    Utf8,
    /// GB 18030 (and with it GBK and GB 2312).
    Gb18030,
    /// Any other encoding of the WHATWG Encoding Standard. It is released as UTF-8.
    Other(&'static encoding_rs::Encoding),
}

impl Encoding {
    /// Finds an encoding by any label of the Encoding Standard
    /// (<https://encoding.spec.whatwg.org/#names-and-labels>).
    pub fn from_label(label: &str) -> Option<Encoding> {
        let found = encoding_rs::Encoding::for_label(label.trim().as_bytes())?;
        match found {
            _ if found == UTF_8 => Some(Encoding::Utf8),
            _ if found == GB18030 || found == GBK => Some(Encoding::Gb18030),
            _ if found == REPLACEMENT || found == X_USER_DEFINED => None,
            _ => Some(Encoding::Other(found)),
        }
    }

    /// The name in reports and on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Encoding::Utf8 => "utf-8",
            Encoding::Gb18030 => "gb18030",
            Encoding::Other(other) => other.name(),
        }
    }

    /// The encoding in which such a file is released.
    pub fn released(self) -> Encoding {
        match self {
            Encoding::Other(_) => Encoding::Utf8,
            own => own,
        }
    }

    /// Detects the encoding from the first bytes of a file. `whole` says that `head` is the whole
    /// file.
    pub fn detect(head: &[u8], whole: bool) -> Result<Encoding, TableError> {
        if let Some(utf16) = utf16(head) {
            return Ok(Encoding::Other(utf16));
        }
        let text = head.strip_prefix(UTF8_MARK).unwrap_or(head);
        let offset = match simdutf8::compat::from_utf8(text) {
            // Escape sequences that switch the character set. All bytes are ASCII.
            Ok(_) if memchr::memmem::find(text, b"\x1b$").is_some() => {
                return Ok(Encoding::Other(ISO_2022_JP));
            }
            Ok(_) => return Ok(Encoding::Utf8),
            // The sample may end within a character.
            Err(error) if error.error_len().is_none() && !whole => return Ok(Encoding::Utf8),
            Err(error) => error.valid_up_to() as u64,
        };
        if text.len() < head.len() || holds_utf8_lines(text) {
            return Err(TableError::new(Trouble::BadEncoding {
                encoding: Encoding::Utf8.name(),
                offset,
            }));
        }
        legacy(text, whole).ok_or_else(|| {
            TableError::new(match damaged_gb18030(text) {
                Some(offset) => Trouble::BadEncoding { encoding: Encoding::Gb18030.name(), offset },
                None => Trouble::UnknownEncoding { offset },
            })
        })
    }
}

/// The place of the only fault in a text that is GB 18030 otherwise.
fn damaged_gb18030(text: &[u8]) -> Option<u64> {
    /// A shorter text may be of any encoding.
    const ENOUGH: usize = 1000;
    let fault = |text: &[u8]| {
        let mut decoder = GB18030.new_decoder_without_bom_handling();
        let mut out = String::with_capacity(decoder.max_utf8_buffer_length(text.len())?);
        match decoder.decode_to_string_without_replacement(text, &mut out, true) {
            (DecoderResult::Malformed(..), read) => Some(read),
            _ => None,
        }
    };
    let at = fault(text)?;
    let after = text.get(at..)?;
    let next = after.iter().position(|byte| *byte == b'\n').map_or(after.len(), |line| line + 1);
    (text.len() >= ENOUGH && fault(&after[next..]).is_none()).then_some(at.saturating_sub(1) as u64)
}

pub const UTF8_MARK: &[u8] = b"\xef\xbb\xbf";

/// Detects UTF-16 by its byte-order mark or by its zero bytes. At least the delimiters and line
/// ends of a table are ASCII. So one byte of many pairs is zero, and the other hardly ever is.
fn utf16(head: &[u8]) -> Option<&'static encoding_rs::Encoding> {
    match head {
        [0xff, 0xfe, ..] => return Some(UTF_16LE),
        [0xfe, 0xff, ..] => return Some(UTF_16BE),
        _ => {}
    }
    memchr::memchr(0, head)?;
    let sample = &head[..head.len().min(4096)];
    let zeros = |odd: usize| sample.iter().skip(odd).step_by(2).filter(|byte| **byte == 0).count();
    let (even, odd) = (zeros(0), zeros(1));
    let enough = sample.len() / 20 + 2;
    match (even, odd) {
        _ if odd >= enough && even * 8 <= odd => Some(UTF_16LE),
        _ if even >= enough && odd * 8 <= even => Some(UTF_16BE),
        _ => None,
    }
}

/// Whether single lines are UTF-8 in a text that is not UTF-8 as a whole. Then two files were put
/// together.
///
/// Nearly all UTF-8 decodes as GB 18030, but to other characters. The reverse is rare: only one in
/// many thousands of GB 18030 lines happens to hold two Han characters of UTF-8. The test asks for
/// one line in fifty.
fn holds_utf8_lines(text: &[u8]) -> bool {
    let is_han = |c: char| ('\u{4e00}'..='\u{9fff}').contains(&c);
    let (mut utf8, mut foreign) = (0usize, 0usize);
    for line in text.split(|byte| *byte == b'\n').filter(|line| !line.is_ascii()) {
        match std::str::from_utf8(line) {
            Ok(line) if line.chars().filter(|c| is_han(*c)).count() >= 2 => utf8 += 1,
            _ => foreign += 1,
        }
    }
    utf8 > 0 && utf8 * 49 >= foreign
}

/// Detects an encoding from before Unicode. Returns `None` if there is too little text to be sure,
/// or if several encodings fit.
///
/// Each word counts once, because a thousand equal cells say no more than one.
fn legacy(text: &[u8], whole: bool) -> Option<Encoding> {
    const SAMPLE: usize = 128 << 10;
    let first = text.iter().position(|byte| !byte.is_ascii())?;
    let start = text[..first].iter().rposition(|byte| is_between(*byte)).map_or(0, |at| at + 1);
    let words = text[start..(start + SAMPLE).min(text.len())].split(|byte| is_between(*byte));
    let mut words: Vec<&[u8]> = words.filter(|word| !word.is_ascii()).collect();
    if start + SAMPLE < text.len() || !whole {
        // The last word may have been cut.
        words.truncate(words.len().saturating_sub(1).max(1));
    }
    words.sort_unstable();
    words.dedup();
    let sample = words.join(&b'\n');
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&sample, true);
    let guess = detector.guess(None, Utf8Detection::Deny);
    let double = [BIG5, SHIFT_JIS, EUC_JP, EUC_KR].contains(&guess);
    // Typographic quotes and dashes in English: `patient’s` is valid GB 18030 as well.
    let is_english = |word: &&[u8]| {
        word.iter().all(|byte| matches!(byte, ..0x80 | 0x85 | 0x91..=0x97 | 0xa0..=0xbe | 0xd7))
            && word
                .windows(2)
                .all(|pair| pair[0] < 0x98 && pair[1] < 0x98 || pair.iter().any(u8::is_ascii))
    };
    let has_letters = |word: &&[u8]| word.windows(2).any(|pair| pair.is_ascii());
    if (guess == GBK || guess == WINDOWS_1252 || double)
        && words.iter().all(is_english)
        && words.iter().any(|word| word.len() == 1 || has_letters(word))
    {
        return Some(Encoding::Other(WINDOWS_1252));
    }
    if is_gb18030(text, whole) && (guess == GBK || !double && speaks_chinese(&words)) {
        return Some(Encoding::Gb18030);
    }
    // Signs of units. Other encodings read these bytes as the second halves of characters.
    let signs = |word: &&[u8]| {
        word.iter().all(|byte| byte.is_ascii() || b"\xb0\xb1\xb2\xb3\xb5\xd7".contains(byte))
    };
    if words.iter().all(signs) {
        return Some(Encoding::Other(WINDOWS_1252));
    }
    // The detector may guess the wrong one of two encodings for the same language, so the other is
    // tried, too.
    [guess, detector.guess(Some(b"pl"), Utf8Detection::Deny)]
        .into_iter()
        .find(|encoding| {
            *encoding != GBK && *encoding != GB18030 && is_plausible(&sample, encoding)
        })
        .map(Encoding::Other)
}

/// Whether a byte stands between words. Such bytes are no part of a character in any encoding.
fn is_between(byte: u8) -> bool {
    byte == b';' || byte < b'0' && !matches!(byte, b'-' | b'/' | b'\'')
}

fn is_gb18030(text: &[u8], whole: bool) -> bool {
    // A character has up to 4 bytes, of which the sample may have cut off 3.
    (0..=if whole { 0 } else { 3 }).any(|cut| {
        let end = text.len().saturating_sub(cut);
        GB18030.decode_without_bom_handling_and_without_replacement(&text[..end]).is_some()
    })
}

/// Whether at least one in ten of the first words is known from hospital data. A detector that
/// doesn't know these words gets too little evidence from 男 and 女.
fn speaks_chinese(words: &[&[u8]]) -> bool {
    let words = &words[..words.len().min(200)];
    let known = |word: &&&[u8]| {
        let text = GB18030.decode_without_bom_handling_and_without_replacement(word);
        text.is_some_and(|text| medveil_detect::is_known_word(&text))
    };
    let known = words.iter().filter(known).count();
    known > 0 && known * 10 >= words.len()
}

/// Whether a text looks natural when it is decoded by `encoding`.
fn is_plausible(sample: &[u8], encoding: &'static encoding_rs::Encoding) -> bool {
    let Some(text) = encoding.decode_without_bom_handling_and_without_replacement(sample) else {
        return false;
    };
    let foreign = |c: &char| !c.is_ascii();
    let letters = text.chars().filter(foreign).count();
    let odd = |c: char| c.is_control() && c != '\n' || ('\u{e000}'..='\u{f8ff}').contains(&c);
    if text.chars().any(odd) || !text.chars().any(|c| foreign(&c) && c.is_alphabetic()) {
        return false;
    }
    let share = |fits: &dyn Fn(&str) -> bool| {
        let (all, fitting) = text
            .lines()
            .fold((0, 0), |(all, fitting), word| (all + 1, fitting + usize::from(fits(word))));
        fitting * 10 >= all * 9
    };
    // A sign within a word, or a capital after a small letter, means that the text has another
    // encoding.
    let smooth = |word: &str| {
        let letters: Vec<char> = word.chars().collect();
        letters
            .windows(2)
            .all(|pair| !(pair[0].is_lowercase() && pair[1].is_uppercase() && foreign(&pair[1])))
            && letters.windows(3).all(|three| {
                !(three[0].is_alphabetic()
                    && foreign(&three[1])
                    && !three[1].is_alphabetic()
                    && !"’–—…".contains(three[1])
                    && three[2].is_alphabetic())
            })
    };
    if [BIG5, SHIFT_JIS, EUC_JP, EUC_KR].contains(&encoding) {
        let hangul = text.chars().filter(|c| ('\u{ac00}'..='\u{d7a3}').contains(c)).count();
        return letters >= 4 && (encoding != EUC_KR || hangul * 2 >= letters);
    }
    let latin = |word: &str| {
        let (own, foreign): (Vec<char>, Vec<char>) =
            word.chars().filter(|c| c.is_alphabetic()).partition(char::is_ascii);
        foreign.len() <= own.len()
    };
    let is_latin = text.chars().filter(|c| foreign(c) && c.is_alphabetic()).all(|c| c < '\u{250}');
    match is_latin {
        true => share(&latin) && share(&smooth),
        false => letters >= 10 && share(&smooth),
    }
}

/// Reads the bytes of a file as text. UTF-8 and GB 18030 pass through; other encodings become
/// UTF-8.
pub struct TextReader<R> {
    input: R,
    decoder: Option<Decoder>,
    encoding: Encoding,
    /// Bytes that were read and are not decoded yet.
    raw: Vec<u8>,
    /// Decoded text that was not returned yet.
    text: Vec<u8>,
    given: usize,
    /// The number of bytes of the file before `raw`.
    offset: u64,
    ended: bool,
    /// Whether carriage returns become line feeds.
    returns: bool,
}

impl<R: Read> TextReader<R> {
    /// Reads `head`, which was already read from `input`, and then `input`.
    pub fn new(input: R, head: Vec<u8>, encoding: Encoding) -> TextReader<R> {
        let (decoder, raw, text) = match encoding {
            Encoding::Other(other) => {
                (Some(other.new_decoder_with_bom_removal()), head, Vec::new())
            }
            _ => (None, Vec::new(), head),
        };
        TextReader {
            input,
            decoder,
            encoding,
            raw,
            text,
            given: 0,
            offset: 0,
            ended: false,
            returns: false,
        }
    }

    /// From here on, carriage returns become line feeds.
    pub fn replace_returns(&mut self) {
        self.returns = true;
    }

    /// Appends up to `most` bytes to `buffer`, and returns how many it appended. Text that needs no
    /// decoding comes directly from the input, which may be able to fill memory that was not
    /// cleared.
    pub fn read_at_most(&mut self, buffer: &mut Vec<u8>, most: usize) -> io::Result<usize> {
        if self.decoder.is_some() || self.returns {
            return self.take(most as u64).read_to_end(buffer);
        }
        let held = most.min(self.text.len() - self.given);
        buffer.extend_from_slice(&self.text[self.given..][..held]);
        self.given += held;
        Ok(held + self.input.by_ref().take((most - held) as u64).read_to_end(buffer)?)
    }

    fn decode(&mut self) -> io::Result<()> {
        const READ: usize = 64 << 10;
        let Some(decoder) = &mut self.decoder else { return Ok(()) };
        self.text.clear();
        self.given = 0;
        while self.text.is_empty() && !self.ended {
            if self.raw.is_empty() {
                self.input.by_ref().take(READ as u64).read_to_end(&mut self.raw)?;
                self.ended = self.raw.is_empty();
            }
            let most =
                decoder.max_utf8_buffer_length_without_replacement(self.raw.len()).unwrap_or(READ);
            self.text.resize(most, 0);
            let (result, read, written) =
                decoder.decode_to_utf8_without_replacement(&self.raw, &mut self.text, self.ended);
            self.text.truncate(written);
            if let DecoderResult::Malformed(length, behind) = result {
                let offset = self.offset + read as u64 - u64::from(length) - u64::from(behind);
                return Err(io::Error::other(InvalidByte {
                    encoding: self.encoding.name(),
                    offset,
                }));
            }
            self.offset += read as u64;
            self.raw.clear();
        }
        Ok(())
    }
}

impl<R: Read> Read for TextReader<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let read = if self.given == self.text.len() && self.decoder.is_none() {
            self.input.read(out)?
        } else {
            if self.given == self.text.len() {
                self.decode()?;
            }
            let read = (&self.text[self.given..]).read(out)?;
            self.given += read;
            read
        };
        if self.returns {
            replace_returns(&mut out[..read]);
        }
        Ok(read)
    }
}

/// Whether every line ends in a carriage return alone, as spreadsheets for the Mac write them.
pub fn ends_in_returns(text: &[u8]) -> bool {
    memchr::memchr(b'\n', text).is_none() && memchr::memchr(b'\r', text).is_some()
}

/// Turns carriage returns into line feeds. No character of UTF-8 or GB 18030 has such a byte.
pub fn replace_returns(text: &mut [u8]) {
    for byte in text.iter_mut().filter(|byte| **byte == b'\r') {
        *byte = b'\n';
    }
}

/// Converts a whole file to UTF-8, unless it is in UTF-8 or GB 18030, and its line ends to line
/// feeds, if they are carriage returns alone.
pub(crate) fn in_own_encoding(bytes: Cow<'_, [u8]>) -> Result<Cow<'_, [u8]>, TableError> {
    let encoding = Encoding::detect(&bytes, true)?;
    let mut text = bytes;
    if encoding != encoding.released() {
        let mut converted = Vec::new();
        TextReader::new(io::empty(), text.into_owned(), encoding).read_to_end(&mut converted)?;
        text = converted.into();
    }
    if ends_in_returns(&text) {
        replace_returns(text.to_mut());
    }
    Ok(text)
}

/// The text of a small file such as a plan, in any encoding, without its byte-order mark.
///
/// # Errors
/// The bytes are no text, or their encoding cannot be detected.
pub fn text_of(bytes: &[u8]) -> Result<String, TableError> {
    let encoding = Encoding::detect(bytes, true)?;
    let (text, _, faulty) = match encoding {
        Encoding::Utf8 => UTF_8.decode(bytes),
        Encoding::Gb18030 => GB18030.decode(bytes),
        Encoding::Other(other) => other.decode(bytes),
    };
    match faulty {
        true => Err(TableError::new(Trouble::UnknownEncoding { offset: 0 })),
        false => Ok(text.into_owned()),
    }
}

/// A note of any length as UTF-8. Its encoding is detected as that of a table, unless it is named.
///
/// # Errors
/// Reading fails, or the encoding cannot be detected.
pub fn note_reader(mut input: impl Read, named: Option<Encoding>) -> Result<impl Read, TableError> {
    const HEAD: usize = 1 << 20;
    let mut head = Vec::new();
    let whole = input.by_ref().take(HEAD as u64).read_to_end(&mut head)? < HEAD;
    let encoding = note_encoding(&head, whole, named)?;
    Ok(TextReader::new(input, head, Encoding::Other(encoding)))
}

/// The text of a note in memory, as [`note_reader`] reads it.
///
/// # Errors
/// The encoding cannot be detected, or does not fit.
pub fn note_text(bytes: &[u8], named: Option<Encoding>) -> Result<String, TableError> {
    let (text, encoding, has_errors) = note_encoding(bytes, true, named)?.decode(bytes);
    let trouble = Trouble::BadEncoding { encoding: encoding.name(), offset: 0 };
    if has_errors { Err(TableError::new(trouble)) } else { Ok(text.into_owned()) }
}

fn note_encoding(
    head: &[u8],
    whole: bool,
    named: Option<Encoding>,
) -> Result<&'static encoding_rs::Encoding, TableError> {
    // The name applies to a whole folder, in which some notes may be UTF-8 already.
    let is_utf8 = std::str::from_utf8(head).is_ok_and(|text| !text.contains(['\0', '\x1b']));
    let is_marked = encoding_rs::Encoding::for_bom(head).is_some();
    let named = named.filter(|_| !(is_marked || is_utf8 && whole));
    Ok(match named.map_or_else(|| Encoding::detect(head, whole), Ok)? {
        Encoding::Utf8 => UTF_8,
        Encoding::Gb18030 => GB18030,
        Encoding::Other(other) => other,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn detect(text: &str, encoding: &str) -> Option<&'static str> {
        let (bytes, _, faulty) =
            encoding_rs::Encoding::for_label(encoding.as_bytes()).unwrap().encode(text);
        assert!(!faulty, "{text}");
        // The text is repeated, as words are in a table.
        Encoding::detect(&bytes.repeat(40), true).ok().map(Encoding::name)
    }

    #[test]
    fn encodings_are_recognised_by_their_words() {
        for (text, encodings) in [
            ("姓名,性别\n张伟,男\n", &["gb18030"][..]),
            ("id,name\n1,张伟\n", &["gb18030"]),
            ("patient_id,sex\nP1,男\nP2,女\n", &["gb18030"]),
            ("id,result\n1,阳性\n2,5 ℃\n", &["gb18030"]),
            ("姓名,诊断\n朱镕基,高血压\n赵堃,糖尿病\n", &["gb18030"]),
            ("姓名,科別,診斷\n陳怡君,心臟內科,高血壓\n林志豪,骨科,骨折\n", &["Big5"]),
            (
                "患者ID,氏名,フリガナ\n1,田中太郎,タナカタロウ\n2,佐藤花子,サトウハナコ\n",
                &["Shift_JIS", "EUC-JP"],
            ),
            ("氏名,性別,診療科\n田中太郎,男,内科\n佐藤花子,女,外科\n", &["Shift_JIS", "EUC-JP"]),
            ("이름,성별,진료과\n김민준,남,내과\n이서연,여,외과\n", &["EUC-KR"]),
            ("Nachname;Größe;Straße\nMüller;160;Königstraße 1\n", &["windows-1252"]),
            ("id;name\n1;Müller\n", &["windows-1252"]),
            ("Nom,Prénom,Téléphone\nLefèvre,André,0102030405\n", &["windows-1252"]),
            ("Apellido,Año,Dirección\nMuñoz,1950,Calle Peñón\n", &["windows-1252"]),
            ("id,dose,temperature\n1,5 µg,37 °C\n", &["windows-1252"]),
            (
                "Jméno,Příjmení,Pohlaví\nJiří,Dvořák,muž\nAnežka,Svobodová,žena\n",
                &["windows-1250", "ISO-8859-2"],
            ),
            (
                "Фамилия,Пол,Дата рождения\nИванов,М,05.04.1951\nПетрова,Ж,01.02.1960\n",
                &["windows-1251", "ISO-8859-5", "IBM866"],
            ),
            ("Όνομα,Φύλο\nΓιώργος,άνδρας\nΕλένη,γυναίκα\n", &["windows-1253"]),
        ] {
            for encoding in encodings {
                assert_eq!(detect(text, encoding), Some(*encoding), "{text}");
            }
        }
        // These Russian letters are the same in both encodings.
        let russian = "Фамилия,Пол\nИванов,М\nПетрова,Ж\n";
        assert_eq!(detect(russian, "koi8-r"), Some("KOI8-U"));
    }

    #[test]
    fn too_little_text_is_asked_about_and_never_taken_for_another() {
        for (text, encoding) in [
            ("id,Пол\n1,М\n2,Ж\n", "windows-1251"),
            ("id,Пол\n1,М\n2,Ж\n", "koi8-r"),
            ("id,性別\n1,男\n2,女\n", "euc-jp"),
            ("id,성별\n1,남\n2,여\n", "euc-kr"),
        ] {
            let found = detect(text, encoding);
            let right = Encoding::from_label(encoding).map(Encoding::name);
            assert!(found.is_none() || found == right, "{text} {encoding}: {found:?}");
        }
    }

    #[test]
    fn labels_are_those_of_the_standard() {
        for (label, name) in [
            ("utf8", Some("utf-8")),
            ("GBK", Some("gb18030")),
            ("gb2312", Some("gb18030")),
            ("latin1", Some("windows-1252")),
            ("Big5", Some("Big5")),
            ("sjis", Some("Shift_JIS")),
            ("utf-16", Some("UTF-16LE")),
            ("hz-gb-2312", None),
            ("klingon", None),
        ] {
            assert_eq!(Encoding::from_label(label).map(Encoding::name), name, "{label}");
        }
    }

    #[test]
    fn a_letter_that_an_encoding_lacks_has_its_place() {
        let bytes = [&b"a,b\n".repeat(50_000)[..], b"\xa4,\n"].concat();
        let at = bytes.len() - 3;
        let mut text =
            TextReader::new(&bytes[1000..], bytes[..1000].to_vec(), Encoding::Other(BIG5));
        let error = text.read_to_end(&mut Vec::new()).unwrap_err();
        assert_eq!(error.to_string(), format!("not valid Big5: byte {at}"));
    }
}
