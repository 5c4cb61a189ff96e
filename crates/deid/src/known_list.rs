//! The list of people whom an organisation knows beforehand, such as its staff. `clean-text` looks
//! for them in every text.

use std::collections::BTreeSet;

use medveil_notes::Known;
use sha2::{Digest, Sha256};

use crate::kind::Kind;
use crate::table::{TableError, text_of};

/// Names, numbers and addresses, ready for searching.
pub struct KnownList {
    known: Known,
    digest: [u8; 32],
}

impl KnownList {
    /// Reads a file with one entry a line. Its encoding and the order of its lines do not matter.
    ///
    /// # Errors
    /// Bytes that are no text.
    pub fn read(file: &[u8]) -> Result<KnownList, TableError> {
        let text = text_of(file).or_else(|error| chinese(file).ok_or(error))?;
        let lines = text.trim_start_matches('\u{feff}').split(['\r', '\n']).map(str::trim);
        let lines: BTreeSet<&str> = lines.filter(|line| !line.is_empty()).collect();
        let add = |hash: Sha256, line: &&str| hash.chain_update(line).chain_update("\n");
        Ok(KnownList {
            known: Known::new(lines.iter().map(|line| (kind(line), *line))),
            digest: lines.iter().fold(Sha256::new(), add).finalize().into(),
        })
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

/// The text of a list in GB18030. Names have too many rare ideographs to tell it by them. Read this
/// way, a Western encoding would mix ideographs with Latin letters, and is refused.
fn chinese(file: &[u8]) -> Option<String> {
    let text = encoding_rs::GB18030.decode_without_bom_handling_and_without_replacement(file)?;
    let is_mixed = |line: &str| !line.is_ascii() && line.contains(|c: char| c.is_ascii_lowercase());
    (!text.contains('\0') && !text.split(['\r', '\n']).any(is_mixed)).then(|| text.into_owned())
}

/// A line is a name, a number or an address.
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
