//! Notes of any length, in bounded memory: from a reader to a writer, part by part.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use encoding_rs::{Decoder, DecoderResult, Encoding, GB18030, UTF_8, UTF_16BE, UTF_16LE};
use medveil_identifiers::kind::Kind;

use crate::{Cleaned, Cleaner, Finding, Known, Layer, Note, Reason, StandIns, markup};

/// Why a text cannot be cleaned. What was written until then is no release: write beside the
/// destination, and rename.
#[derive(Debug, thiserror::Error)]
pub enum StreamError {
    /// Reading or writing failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// Bytes that no text has.
    #[error("no text: a zero byte at {at}")]
    NotText {
        /// Where, from 0.
        at: u64,
    },
    /// Bytes that the encoding does not have.
    #[error("not {encoding}, as it begins: wrong bytes before {at}; save the text as UTF-8")]
    Encoding {
        /// The encoding that the beginning shows.
        encoding: &'static str,
        /// The byte before which they stand.
        at: u64,
    },
}

/// Counts of the pieces that were removed from a text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Removed {
    /// Pieces by their kind.
    pub kinds: BTreeMap<Kind, u64>,
    /// Pieces by what found them.
    pub layers: BTreeMap<Layer, u64>,
}

/// A decision about a piece of a text. It is for the steward: `text` is the patient's.
#[derive(Clone, Copy)]
pub struct Decision<'a> {
    /// The line where the piece begins, from 1.
    pub line: u64,
    /// Its first character in that line, from 1.
    pub column: u64,
    /// The piece.
    pub text: &'a str,
    /// The kind that it was taken for.
    pub kind: Kind,
    /// Why it was removed, or why it stays.
    pub reason: Reason,
}

impl Decision<'_> {
    /// Whether the piece was removed.
    pub fn is_removed(&self) -> bool {
        self.reason != Reason::MedicalTerm
    }
}

impl Cleaner<'_> {
    /// As [`clean`](Self::clean), and tells each decision, in the order of the text.
    pub fn explain(
        &self,
        text: &str,
        known: &[&Known],
        stand_ins: &dyn StandIns,
        out: &mut String,
        tell: &mut dyn FnMut(&Decision<'_>),
    ) -> Vec<Finding> {
        let text = markup::with_letters(text);
        self.clean_note(Note::without_record(&text, known), stand_ins, out, Some(tell)).found
    }

    /// As [`explain`](Self::explain), with the patient's record. The caller has resolved the
    /// [references](crate::with_letters) in the text.
    pub fn clean_note(
        &self,
        note: Note<'_>,
        stand_ins: &dyn StandIns,
        out: &mut String,
        tell: Option<&mut dyn FnMut(&Decision<'_>)>,
    ) -> Cleaned {
        let (cleaned, terms) = self.replace(note, stand_ins, out);
        if let Some(tell) = tell {
            let (all, mut position) = ([&cleaned.found[..], &terms].concat(), Position::FIRST);
            position.decisions(note.text, all).iter().for_each(tell);
        }
        cleaned
    }

    /// Cleans a text of any length. It is UTF-8, UTF-16 with a mark, or GB18030, as its beginning
    /// shows; what is written is UTF-8.
    ///
    /// The text is cut at the ends of lines or sentences, into parts of some 64 KiB, which are all
    /// that is held.
    ///
    /// # Errors
    /// Bytes that are no text, by their place.
    pub fn clean_stream(
        &self,
        input: &mut dyn Read,
        known: &[&Known],
        stand_ins: &dyn StandIns,
        output: &mut dyn Write,
    ) -> Result<Removed, StreamError> {
        self.explain_stream(input, known, stand_ins, output, &mut |_| Ok(()))
    }

    /// As [`clean_stream`](Self::clean_stream), and tells each decision, in the order of the text.
    ///
    /// # Errors
    /// Bytes that are no text, and the errors of `tell`.
    pub fn explain_stream(
        &self,
        input: &mut dyn Read,
        known: &[&Known],
        stand_ins: &dyn StandIns,
        output: &mut dyn Write,
        tell: &mut dyn FnMut(&Decision<'_>) -> io::Result<()>,
    ) -> Result<Removed, StreamError> {
        let mut source = Source::open(input)?;
        let mut position = Position::FIRST;
        let (mut removed, mut held, mut out) = (Removed::default(), String::new(), String::new());
        loop {
            let more = source.read(&mut held)?;
            if more && held.len() < PART {
                continue;
            }
            let end = if more { end_of_part(&held) } else { held.len() };
            out.clear();
            let part = markup::with_letters(&held[..end]);
            let (Cleaned { found, .. }, terms) =
                self.replace(Note::without_record(&part, known), stand_ins, &mut out);
            for finding in &found {
                *removed.kinds.entry(finding.kind).or_default() += 1;
                *removed.layers.entry(finding.layer()).or_default() += 1;
            }
            position.decisions(&part, [found, terms].concat()).iter().try_for_each(&mut *tell)?;
            output.write_all(out.as_bytes())?;
            held.drain(..end);
            if !more {
                return Ok(removed);
            }
        }
    }
}

/// A place in a text, as editors count it. A line ends with CR, LF or both.
#[derive(Clone, Copy)]
struct Position {
    line: u64,
    column: u64,
    after_return: bool,
}

impl Position {
    const FIRST: Position = Position { line: 1, column: 1, after_return: false };

    /// Passes a text, and gives its findings their places.
    fn decisions<'a>(&mut self, text: &'a str, mut found: Vec<Finding>) -> Vec<Decision<'a>> {
        found.sort_by_key(|finding| finding.start);
        let (mut at, mut decisions) = (0, Vec::with_capacity(found.len()));
        for Finding { kind, start, end, reason } in found {
            self.pass(&text[at..start]);
            at = start;
            let Position { line, column, .. } = *self;
            decisions.push(Decision { line, column, text: &text[start..end], kind, reason });
        }
        self.pass(&text[at..]);
        decisions
    }

    fn pass(&mut self, text: &str) {
        for c in text.chars() {
            match c {
                '\n' if self.after_return => {}
                '\n' | '\r' => (self.line, self.column) = (self.line + 1, 1),
                _ => self.column += 1,
            }
            self.after_return = c == '\r';
        }
    }
}

/// Bytes that are read at a time.
const PART: usize = 64 << 10;

/// Where a part ends so that nothing is cut in two: behind a blank line, a line, a sentence, or
/// else any word.
fn end_of_part(text: &str) -> usize {
    let behind =
        |mark: &str| text.rfind(mark).map(|at| at + mark.len()).filter(|end| *end > text.len() / 2);
    let word = || {
        let apart = |c: char| !c.is_alphanumeric();
        text.char_indices().rev().find(|(_, c)| apart(*c)).map(|(at, c)| at + c.len_utf8())
    };
    ["\n\n", "\n", "。", ". "]
        .iter()
        .find_map(|mark| behind(mark))
        .or_else(word)
        .unwrap_or(text.len())
}

/// Bytes that become text.
struct Source<'a> {
    input: &'a mut dyn Read,
    decoder: Decoder,
    pub encoding: &'static Encoding,
    /// The bytes that were read but are not decoded yet.
    bytes: Vec<u8>,
    /// How many bytes became text.
    at: u64,
}

impl<'a> Source<'a> {
    fn open(input: &'a mut dyn Read) -> io::Result<Source<'a>> {
        let mut bytes = Vec::with_capacity(PART);
        (&mut *input).take(PART as u64).read_to_end(&mut bytes)?;
        let (encoding, mark) = match bytes[..] {
            [0xef, 0xbb, 0xbf, ..] => (UTF_8, 3),
            [0xff, 0xfe, ..] => (UTF_16LE, 2),
            [0xfe, 0xff, ..] => (UTF_16BE, 2),
            _ => match std::str::from_utf8(&bytes) {
                // A letter may be cut at the end.
                Err(error) if error.error_len().is_some() => (GB18030, 0),
                _ => (UTF_8, 0),
            },
        };
        bytes.drain(..mark);
        let decoder = encoding.new_decoder_without_bom_handling();
        Ok(Source { input, decoder, encoding, bytes, at: mark as u64 })
    }

    /// Appends the next part; `false` where that was the last.
    fn read(&mut self, text: &mut String) -> Result<bool, StreamError> {
        if self.bytes.is_empty() {
            (&mut *self.input).take(PART as u64).read_to_end(&mut self.bytes)?;
        }
        let last = self.bytes.is_empty();
        if !matches!(self.encoding.name(), "UTF-16LE" | "UTF-16BE")
            && let Some(zero) = self.bytes.iter().position(|byte| *byte == 0)
        {
            return Err(StreamError::NotText { at: self.at + zero as u64 });
        }
        let most = self.decoder.max_utf8_buffer_length_without_replacement(self.bytes.len());
        text.reserve(most.unwrap_or(PART * 4));
        let (result, read) =
            self.decoder.decode_to_string_without_replacement(&self.bytes, text, last);
        self.at += read as u64;
        match result {
            DecoderResult::InputEmpty => {
                self.bytes.clear();
                Ok(!last)
            }
            DecoderResult::OutputFull => {
                self.bytes.drain(..read);
                Ok(true)
            }
            DecoderResult::Malformed(..) => {
                Err(StreamError::Encoding { encoding: self.encoding.name(), at: self.at })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Tags;

    fn clean(bytes: &[u8]) -> Result<String, StreamError> {
        let mut out = Vec::new();
        Cleaner::default().clean_stream(&mut &bytes[..], &[], &Tags, &mut out)?;
        Ok(String::from_utf8(out).unwrap())
    }

    #[test]
    fn a_long_text_is_cleaned_as_a_short_one() {
        let line = "随访电话13812345678，一般情况好。\n";
        let out = clean(line.repeat(20_000).as_bytes()).unwrap();
        assert_eq!(out, "随访电话[电话号码]，一般情况好。\n".repeat(20_000));
        // Without an end of a line or a sentence, and without any word's end.
        assert_eq!(clean("正常".repeat(50_000).as_bytes()).unwrap().chars().count(), 100_000);
    }

    /// Line, column, text and reason of each decision.
    fn decisions(text: &str, known: &Known) -> Vec<String> {
        let mut all = Vec::new();
        let mut tell = |decision: &Decision<'_>| {
            let Decision { line, column, text, reason, .. } = decision;
            all.push(format!("{line}:{column} {text} {}", reason.name()));
            Ok(())
        };
        let (input, out) = (&mut text.as_bytes(), &mut io::sink());
        Cleaner::default().explain_stream(input, &[known], &Tags, out, &mut tell).unwrap();
        all
    }

    #[test]
    fn each_decision_has_its_place_and_its_reason() {
        let text = "患者冷清秋，清秋诉头痛。\r\n身份证11010519491231002X，住院号：A77031\r\
                    电话13812345678\n已告知家属张建国\n患者帕金森，男，72岁。";
        assert_eq!(
            decisions(text, &Known::new([(Kind::PersonName, "冷清秋")])),
            [
                "1:3 冷清秋 known",
                "1:7 清秋 variant",
                "2:4 11010519491231002X check-digit",
                "2:27 A77031 context",
                "3:3 13812345678 form",
                "4:6 张建国 guess",
                "5:3 帕金森 medical-term",
            ]
        );
    }

    #[test]
    fn lines_are_counted_over_the_parts_of_a_long_text() {
        let text = "一般情况好。\r\n".repeat(8_000) + "电话13812345678";
        assert_eq!(decisions(&text, &Known::new([])), ["8001:3 13812345678 form"]);
    }

    #[test]
    fn common_encodings_are_read_and_others_are_named() {
        let text = "电话13812345678";
        let (gb, ..) = GB18030.encode(text);
        let utf_16: Vec<u8> =
            [0xfeff].into_iter().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect();
        for bytes in [text.as_bytes(), &gb, &utf_16, &[b"\xef\xbb\xbf", text.as_bytes()].concat()] {
            assert_eq!(clean(bytes).unwrap(), "电话[电话号码]");
        }
        let fault = |bytes: &[u8]| clean(bytes).unwrap_err().to_string();
        assert_eq!(fault(b"ab\0c"), "no text: a zero byte at 2");
        assert!(fault(b"abc\xff\xffabc").starts_with("not gb18030, as it begins"));
        let mut late = "好\n".repeat(60_000).into_bytes();
        late.push(0xff);
        assert!(fault(&late).starts_with("not UTF-8, as it begins: wrong bytes before 2400"));
    }
}
