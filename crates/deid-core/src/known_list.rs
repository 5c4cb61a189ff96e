//! The list of people whom an organisation knows beforehand, such as its staff. `clean-text` looks
//! for them in every text. The list may also have [the site's rules](SiteRules).

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use medveil_errors::Coded;
use medveil_identifiers::name::{self, is_han};
use medveil_notes::{Known, SiteRules};
use sha2::{Digest, Sha256};

use crate::csv::encoding::text_of;
use crate::detect::Strength;
use crate::error::TableError;
use crate::kind::Kind;

/// Names, numbers and addresses, ready for searching.
pub struct KnownList {
    known: Known,
    text: String,
    digest: [u8; 32],
}

/// The reasons why the file of a list cannot be used.
#[derive(Debug, thiserror::Error, Coded)]
pub enum KnownListError {
    /// The file cannot be read.
    #[error(transparent)]
    File(#[from] io::Error),
    /// The file is too large.
    #[error("the list is larger than {MOST_MIB} MiB")]
    #[coded("input.too_large", "清单超过 {MOST_MIB} MiB")]
    Large,
    /// The file is no text.
    #[error(transparent)]
    Text(#[from] TableError),
}

/// The largest list. It has room for some 400,000 names.
const MOST_MIB: u64 = 4;

impl KnownList {
    /// Reads the file at `path`, as [`KnownList::read`] does, and checks its rules.
    ///
    /// # Errors
    /// [`KnownListError`].
    pub fn open(path: &Path) -> Result<KnownList, KnownListError> {
        let mut bytes = Vec::new();
        if File::open(path)?.take((MOST_MIB << 20) + 1).read_to_end(&mut bytes)? as u64
            > MOST_MIB << 20
        {
            return Err(KnownListError::Large);
        }
        let text = decode(&bytes)?;
        match SiteRules::parse(&text).1.into_iter().next() {
            Some(error) => {
                Err(io::Error::new(io::ErrorKind::InvalidData, error.to_message()).into())
            }
            None => Ok(KnownList::of_text(&text)),
        }
    }

    /// Reads a file with one entry a line. Its encoding and the order of its lines do not matter.
    ///
    /// # Errors
    /// Bytes that are no text.
    pub fn read(file: &[u8]) -> Result<KnownList, TableError> {
        Ok(KnownList::of_text(&decode(file)?))
    }

    /// The list with these lines. They may be rows of a table, with a column of names.
    pub fn of_text(text: &str) -> KnownList {
        let lines = text.split(['\r', '\n']).map(str::trim);
        let mut lines: BTreeSet<&str> = lines.filter(|line| !line.is_empty()).collect();
        let text: String = lines.iter().flat_map(|line| [line, "\n"]).collect();
        lines.retain(|line| !SiteRules::is_rule(line));
        KnownList {
            known: Known::new(entries(&lines).into_iter().map(|entry| (kind(entry), entry)))
                .with_rules(SiteRules::parse(&text).0),
            digest: Sha256::digest(&text).into(),
            text,
        }
    }

    /// The different lines in their order. [`KnownList::of_text`] makes the same list of them.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The entries in all their spellings.
    pub fn known(&self) -> &Known {
        &self.known
    }

    /// A hash of the entries. It is never published: anybody could test a guess against it.
    pub(crate) fn digest(&self) -> &[u8; 32] {
        &self.digest
    }
}

fn decode(file: &[u8]) -> Result<String, TableError> {
    let text = text_of(file).or_else(|error| chinese(file).ok_or(error))?;
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

/// The text of a list in GB18030. Names have too many rare ideographs to tell it by them. Read this
/// way, a Western encoding would mix ideographs with Latin letters, and is refused.
fn chinese(file: &[u8]) -> Option<String> {
    let text = encoding_rs::GB18030.decode_without_bom_handling_and_without_replacement(file)?;
    let is_mixed = |line: &str| !line.is_ascii() && line.contains(|c: char| c.is_ascii_lowercase());
    (!text.contains('\0') && !text.split(['\r', '\n']).any(is_mixed)).then(|| text.into_owned())
}

/// What to look for: the lines, and those of their cells that identify somebody. A department or a
/// title beside a name must stay in the texts. A rare name is known by the others in its column.
fn entries<'a>(lines: &BTreeSet<&'a str>) -> Vec<&'a str> {
    let rows: Vec<Vec<&str>> = lines.iter().map(|line| cells(line)).collect();
    // For each column, how many more of its cells are names than are not.
    let mut lead: Vec<isize> = Vec::new();
    for row in rows.iter().filter(|row| row.len() > 1) {
        lead.resize(lead.len().max(row.len()), 0);
        for (lead, cell) in lead.iter_mut().zip(row).filter(|(_, cell)| !cell.is_empty()) {
            *lead += if is_name(cell) { 1 } else { -1 };
        }
    }
    let has_names = lead.iter().any(|lead| *lead > 0);
    let mut entries = Vec::new();
    for (line, row) in lines.iter().zip(rows) {
        let identifies = |(column, cell): &(usize, &str)| {
            row.len() == 1
                || lead[*column] > 0
                || !has_names && (*column == 0 || name::whole(cell).is_some())
                || name::whole(cell) >= Some(Strength::Pattern)
                || cell.contains(|c: char| c.is_ascii_digit() || c == '@')
        };
        let found = row.iter().copied().enumerate().filter(identifies).map(|(_, cell)| cell);
        let found: Vec<&str> = found.collect();
        // `Bell,Winter` and `张 三` are one name each, and an address has commas too.
        let is_full = |cell: &&str| cell.contains(' ') && kind(cell) == Kind::PersonName;
        if row.len() > 1 && !found.iter().any(is_full) {
            entries.push(*line);
        }
        entries.extend(found);
    }
    entries
}

/// Whether a cell speaks for its column being one of names. Any capitalised word may be a name, so
/// that alone does not count.
fn is_name(cell: &str) -> bool {
    match cell.contains(is_han) {
        true => name::whole(cell).is_some(),
        false => cell.split([' ', ',']).any(name::is_western_name),
    }
}

/// The cells of a line, without their quotes. A comma before a blank belongs to its cell:
/// `Bell, Winter`. Chinese has no blanks between words, so there they part cells.
fn cells(line: &str) -> Vec<&str> {
    let is_chinese = line.contains(is_han);
    let (mut cells, mut start, mut is_quoted) = (Vec::new(), 0, false);
    for (at, c) in line.char_indices() {
        let end = at + c.len_utf8();
        is_quoted ^= c == '"';
        let parts = match c {
            '\t' | ';' | '|' | '，' | '；' | '、' => true,
            ',' => is_chinese || !line[end..].starts_with(' '),
            _ => is_chinese && c.is_whitespace() && start < at,
        };
        if parts && !is_quoted {
            cells.push(&line[start..at]);
            start = end;
        }
    }
    cells.push(&line[start..]);
    cells.into_iter().map(|cell| cell.trim().trim_matches('"')).collect()
}

/// An entry is a name, a number or an address.
fn kind(line: &str) -> Kind {
    match line.bytes().any(|byte| byte.is_ascii_digit()) {
        true if line.chars().any(char::is_whitespace) || !line.is_ascii() => Kind::Address,
        true => Kind::UniqueId,
        false => Kind::PersonName,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_of_the_staff_gives_its_names_and_numbers_and_not_its_departments() {
        let of = |text| entries(&str::lines(text).collect());
        let has = |found: &[&str], all: &[&str]| all.iter().all(|it| found.contains(it));
        for table in [
            "内科,张伟,E7712\n康复科,王芳,E7713\n外科,闻人暖,E7714",
            "内科\t张伟\tE7712\n康复科\t王芳\tE7713\n外科\t闻人暖\tE7714",
            "内科 张伟 E7712\n康复科  王芳 E7713\n外科 闻人暖 E7714",
        ] {
            let found = of(table);
            assert!(has(&found, &["张伟", "王芳", "闻人暖", "E7714"]), "{found:?}");
            assert!(!found.iter().any(|it| ["内科", "康复科"].contains(it)), "{found:?}");
        }
        let found = of("\"Bell, Mary\";Cardiology\nJohn Smith;Cardiology\n\"May Field\"");
        assert_eq!(found, ["Bell, Mary", "May Field", "John Smith"]);
        assert!(has(&of("1;Chidi Okonkwo\n2;Nkem Obi"), &["Chidi Okonkwo", "Nkem Obi"]));
        let whole = ["Bell,Winter", "张 三", "12 Main St, Springfield"];
        assert!(has(&of("Bell,Winter\n张 三\n12 Main St, Springfield"), &whole));
    }

    #[test]
    fn the_text_of_a_list_gives_the_same_list() {
        let list = KnownList::of_text(" b \r\n\na\nb");
        assert_eq!(list.text(), "a\nb\n");
        assert_eq!(KnownList::of_text(list.text()).digest(), list.digest());
    }

    #[test]
    fn a_list_is_the_same_in_any_encoding_and_order() {
        let digest = |file: &[u8]| *KnownList::read(file).unwrap().digest();
        let plain = digest("冷清秋\nAda Okonkwo\n".as_bytes());
        let other = "Ada Okonkwo \r\n\r\n冷清秋\r冷清秋";
        let wide = [0xfeff].into_iter().chain(other.encode_utf16()).flat_map(u16::to_le_bytes);
        for file in [encoding_rs::GB18030.encode(other).0.into_owned(), wide.collect()] {
            assert_eq!(digest(&file), plain);
        }
        assert_eq!(chinese(b"M\xfcller\n"), None);
        assert_ne!(digest("冷清秋\n".as_bytes()), plain);
    }
}
