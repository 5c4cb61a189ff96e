//! The words of a leaked file that may be pseudonyms.
//!
//! A leak has passed through other programs, so its headers, columns and spelling prove nothing.
//! Every word is tried, in one normal form.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::Path;

use medveil_deid_core::job::Job;
use medveil_run::{DatasetError, Unsearched, read_full_text};

/// The fewest characters of a pseudonym. Shorter words match by chance.
const MIN_LENGTH: usize = 6;

/// The length of a pseudonym, unless its plan names another.
const USUAL_LENGTH: usize = 16;

/// The number of bytes that are split into words at once.
const CHUNK: u64 = 1 << 20;

/// The words of a leaked file.
#[derive(Default)]
pub struct Leak {
    pub(super) words: BTreeSet<String>,
    unsearched: Vec<Unsearched>,
}

impl std::fmt::Debug for Leak {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Leak").field("words", &self.words.len()).finish()
    }
}

impl Leak {
    /// Reads all text in a file or folder, also inside archives, workbooks and documents.
    ///
    /// # Errors
    /// It is missing, or the job is cancelled.
    pub fn read(path: &Path, job: &Job<'_>) -> Result<Self, DatasetError> {
        let mut leak = Leak::default();
        let unsearched = read_full_text(path, job, &mut |text| leak.add_stream(text))?;
        Ok(Leak { unsearched, ..leak })
    }

    /// The files that could not be searched, or only in part.
    pub fn unsearched(&self) -> &[Unsearched] {
        &self.unsearched
    }

    /// Pseudonyms are ASCII, so they read the same in every encoding but UTF-16, where only zero
    /// bytes stand between their characters.
    fn add_stream(&mut self, mut stream: impl Read) -> std::io::Result<()> {
        let (mut bytes, mut is_database) = (Vec::new(), false);
        loop {
            let is_last = stream.by_ref().take(CHUNK).read_to_end(&mut bytes)? < CHUNK as usize;
            let boundary = bytes.iter().rposition(|byte| b"\r\n\"\t".contains(byte));
            let boundary = boundary.or_else(|| bytes.iter().rposition(|byte| b", ".contains(byte)));
            let rest =
                bytes.split_off(boundary.filter(|_| !is_last).map_or(bytes.len(), |at| at + 1));
            self.add_text(&String::from_utf8_lossy(&bytes));
            is_database |= bytes.starts_with(b"SQLite format 3\0");
            if is_database {
                self.add_undelimited(&bytes);
            }
            if bytes.contains(&0) {
                bytes.retain(|byte| *byte != 0);
                self.add_text(&String::from_utf8_lossy(&bytes));
            }
            if is_last {
                return Ok(());
            }
            bytes = rest;
        }
    }

    /// A database stores the cells of a row without anything between them.
    fn add_undelimited(&mut self, bytes: &[u8]) {
        let runs = bytes.split(|byte| !byte.is_ascii_alphanumeric());
        let windows = runs.flat_map(|run| run.windows(USUAL_LENGTH));
        self.words.extend(windows.filter_map(|word| normal(str::from_utf8(word).ok()?)));
    }

    fn add_text(&mut self, text: &str) {
        let text: String = text.chars().map(half_width).collect();
        for word in words(&text) {
            self.words.extend(normal(word));
            // Other text may have stuck to it, such as a prefix or a terminal's colour code.
            if let extra @ 1..=USUAL_LENGTH = word.len().saturating_sub(USUAL_LENGTH) {
                let ends = [&word[..USUAL_LENGTH], &word[extra..]];
                self.words.extend(ends.into_iter().filter_map(normal));
            }
            // A pseudonym may be part of a file name or of a compound key.
            if word.contains(['-', '_']) {
                self.words.extend(word.split(['-', '_']).filter_map(normal));
            }
        }
        // A narrow cell or a mail program breaks a pseudonym across two lines.
        let pieces = || text.split_whitespace();
        for (before, after) in pieces().zip(pieces().skip(1)) {
            let start = words(before.trim_end_matches(['-', '='])).last().unwrap_or_default();
            let end = words(after).next().unwrap_or_default();
            if start.len() + end.len() == USUAL_LENGTH {
                self.words.extend(normal(&format!("{start}{end}")));
            }
        }
        // A spreadsheet shows numeric pseudonyms with separators of thousands.
        for cell in text.split(['"', ';', '\t', '|', '\r', '\n']) {
            self.words.extend(ungrouped(cell.trim()).as_deref().and_then(normal));
        }
    }
}

/// The normal forms of the words in a released value.
pub(super) fn pseudonyms(value: &str) -> impl Iterator<Item = String> {
    words(value).filter_map(normal)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_ascii_alphanumeric() && !matches!(letter, '-' | '_'))
}

/// A word in upper case, without hyphens and leading zeros. `None` if it is too short, or an
/// ordinary word such as `REMOVED`.
fn normal(word: &str) -> Option<String> {
    let letters = word.chars().filter(char::is_ascii_alphanumeric);
    let letters = letters.skip_while(|letter| *letter == '0');
    let word: String = letters.map(|letter| letter.to_ascii_uppercase()).collect();
    let has_digit = word.contains(|letter: char| letter.is_ascii_digit());
    (word.len() >= if has_digit { MIN_LENGTH } else { 2 * MIN_LENGTH }).then_some(word)
}

/// The digits of a whole number that is written in groups of three.
fn ungrouped(cell: &str) -> Option<String> {
    let whole = [".00", ",00", ".0", ",0"].iter().find_map(|end| cell.strip_suffix(end));
    let whole = whole.unwrap_or(cell);
    let groups = || whole.split([',', '.', ' ', '\'', '’', '\u{a0}', '\u{202f}']);
    let is_group = |(at, group): (usize, &str)| {
        (group.len() == 3 || at == 0 && group.len() < 3)
            && group.bytes().all(|byte| byte.is_ascii_digit())
    };
    groups().enumerate().all(is_group).then(|| groups().collect())
}

fn half_width(letter: char) -> char {
    match letter {
        '！'..='～' => char::from_u32(u32::from(letter) - 0xfee0).unwrap_or(letter),
        _ => letter,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(bytes: &[u8]) -> BTreeSet<String> {
        let mut leak = Leak::default();
        leak.add_stream(bytes).unwrap();
        leak.words
    }

    #[test]
    fn a_pseudonym_is_found_however_it_was_written_again() {
        let utf16: Vec<u8> = "x\t7K3M9QZ2\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert!(found(&utf16).contains("7K3M9QZ2"));
        for text in
            ["| 7k3m9qz2 |", "{\"id\":\"Patient/7K3M9QZ2\"}", "７Ｋ３Ｍ９ＱＺ２", "a_7K3M9QZ2.png"]
        {
            assert!(found(text.as_bytes()).contains("7K3M9QZ2"), "{text}");
        }
        assert!(found(b"\x1b[31m7K3M9QZ27K3M9QZ2\x1b[0m").contains("7K3M9QZ27K3M9QZ2"));
        for text in ["a,\"12,345,678\",b", "12345678.0", "0012345678", "x;12.345.678,00;y"] {
            assert!(found(text.as_bytes()).contains("12345678"), "{text}");
        }
    }

    #[test]
    fn a_word_is_not_cut_where_a_chunk_ends() {
        let text = format!("{}7K3M9QZ2\n", "\n".repeat(CHUNK as usize - 4));
        assert_eq!(found(text.as_bytes()), ["7K3M9QZ2".to_owned()].into());
    }
}
