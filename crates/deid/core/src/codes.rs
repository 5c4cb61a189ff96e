//! Random codes, and the table that keeps them.
//!
//! 45 CFR 164.514(c)(1) requires a re-identification code that is not derived from information
//! about the individual. In a strict reading, a keyed function of an identifier is derived from it.
//! Here, each new identifier gets random bytes. They reveal nothing about it, not even to the
//! holder of the key. The table is the only way back to the identifier.
//!
//! The table is kept with the key. With the same table, a run gives the same bytes. The table
//! contains no identifier, because its entries are found by a keyed digest.

use std::collections::HashMap;
use std::fmt::{self, Write as _};
use std::io;
use std::sync::{Mutex, PoisonError};

use chacha20::ChaCha20Rng;
use medveil_errors::Coded;
use rand_core::{Rng as _, SeedableRng as _};
use zeroize::Zeroizing;

use crate::linked_codes::LinkedCode;
use crate::prf::Prf;

/// The first line of a table's file.
pub const CODES_HEADER: &str = "medveil-codes-v1";

/// The length of a digest and of a code, in bytes.
const BYTES: usize = 16;

/// A function that appends text to the table's file.
pub type Append = Box<dyn Fn(&str) -> io::Result<()> + Send + Sync>;

/// A table of codes.
pub struct CodeTable {
    drawn: Mutex<Drawn>,
    append: Append,
    /// Whether linked codes that are missing are drawn.
    is_trial: bool,
}

struct Drawn {
    codes: HashMap<[u8; BYTES], [u8; BYTES]>,
    source: ChaCha20Rng,
    /// Lines that are not yet in the file.
    new: Zeroizing<String>,
}

/// A file that is no valid table of codes. The message contains nothing of its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("invalid or damaged code table: line {line}")]
#[coded("key.code_table", "随机码对照表无效或已损坏：第 {line} 行")]
pub struct CodesError {
    /// The line, from 1.
    pub line: usize,
}

impl CodeTable {
    /// Reads a table from the text of its file. An empty text makes a new table. `seed` must come
    /// from a cryptographic generator, and must be a new one each time. New codes go to `append`.
    pub fn new(text: &str, seed: [u8; 32], append: Append) -> Result<CodeTable, CodesError> {
        let mut codes = HashMap::new();
        for (at, line) in text.lines().enumerate() {
            let fault = CodesError { line: at + 1 };
            if at == 0 {
                if line != CODES_HEADER {
                    return Err(fault);
                }
                continue;
            }
            let (mut digest, mut code) = ([0; BYTES], [0; BYTES]);
            let (left, right) = line.split_once(' ').ok_or(fault)?;
            hex::decode_to_slice(left, &mut digest).map_err(|_| fault)?;
            hex::decode_to_slice(right, &mut code).map_err(|_| fault)?;
            // If an identifier has two codes, the first one has been released.
            codes.entry(digest).or_insert(code);
        }
        let new = Zeroizing::new(if text.is_empty() {
            format!("{CODES_HEADER}\n")
        } else {
            String::new()
        });
        Ok(CodeTable {
            drawn: Mutex::new(Drawn { codes, source: ChaCha20Rng::from_seed(seed), new }),
            append,
            is_trial: false,
        })
    }

    /// A table in memory that has these linked codes, by their [digests](LinkedCode::digest).
    pub fn of_linked(codes: impl IntoIterator<Item = ([u8; BYTES], LinkedCode)>) -> CodeTable {
        let drawn = Drawn {
            codes: codes.into_iter().map(|(digest, code)| (digest, code.0)).collect(),
            source: ChaCha20Rng::from_seed([0; 32]),
            new: Zeroizing::default(),
        };
        CodeTable { drawn: Mutex::new(drawn), append: Box::new(|_| Ok(())), is_trial: false }
    }

    /// Lets a run go on with made-up codes where linked ones are missing. Its output must not be
    /// released.
    #[must_use]
    pub fn for_a_trial(self) -> CodeTable {
        CodeTable { is_trial: true, ..self }
    }

    /// The linked code with this digest.
    pub fn linked(&self, digest: &[u8; BYTES]) -> Option<LinkedCode> {
        let drawn = self.drawn.lock().unwrap_or_else(PoisonError::into_inner);
        drawn.codes.get(digest).or(self.is_trial.then_some(digest)).copied().map(LinkedCode)
    }

    /// The code for the identifier with this digest, as bytes from which a pseudonym is written.
    pub(crate) fn code(&self, digest: &[u8; 32]) -> [u8; 32] {
        let digest: [u8; BYTES] = digest[..BYTES].try_into().expect("half of 32 bytes");
        let mut drawn = self.drawn.lock().unwrap_or_else(PoisonError::into_inner);
        let Drawn { codes, source, new } = &mut *drawn;
        let code = codes.entry(digest).or_insert_with(|| {
            let mut code = [0; BYTES];
            source.fill_bytes(&mut code);
            // Writing to a string never fails.
            let _ = writeln!(new, "{} {}", hex::encode(digest), hex::encode(code));
            code
        });
        stretch(code)
    }

    /// Writes the new codes to the file. Call this before the release leaves. Otherwise, its codes
    /// may never lead back to an identifier.
    pub fn save(&self) -> io::Result<()> {
        let mut drawn = self.drawn.lock().unwrap_or_else(PoisonError::into_inner);
        if !drawn.new.is_empty() {
            (self.append)(&drawn.new)?;
            drawn.new = Zeroizing::new(String::new());
        }
        Ok(())
    }
}

/// The bytes from which the pseudonym of a code is written. Long pseudonyms need more bytes than
/// the table keeps. The key is public, because nothing must be hidden here.
pub(crate) fn stretch(code: &[u8; BYTES]) -> [u8; 32] {
    Prf::new(crate::prf::Suite::International, b"medveil/codes/from/drawn/bytes/1")
        .tag(&[code.as_slice()])
}

impl fmt::Debug for CodeTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CodeTable(..)")
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    fn table(text: &str, seed: u8) -> (CodeTable, Arc<Mutex<String>>) {
        let file = Arc::new(Mutex::new(text.to_owned()));
        let kept = Arc::clone(&file);
        let keep = move |new: &str| {
            kept.lock().unwrap().push_str(new);
            Ok(())
        };
        (CodeTable::new(text, [seed; 32], Box::new(keep)).unwrap(), file)
    }

    #[test]
    fn a_code_follows_from_the_table_and_not_from_the_identifier() {
        let (first, file) = table("", 1);
        let (a, b) = (first.code(&[1; 32]), first.code(&[2; 32]));
        assert!(a != b && first.code(&[1; 32]) == a);
        assert_ne!(table("", 2).0.code(&[1; 32]), a, "another table has another code");
        first.save().unwrap();
        first.save().unwrap();
        let text = file.lock().unwrap().clone();
        assert_eq!(text.lines().count(), 3);
        let (again, _) = table(&text, 9);
        assert_eq!((again.code(&[1; 32]), again.code(&[2; 32])), (a, b));
        assert_ne!(again.code(&[3; 32]), a);
    }

    #[test]
    fn a_damaged_table_is_refused_at_its_line() {
        let fault =
            |text: &str| CodeTable::new(text, [0; 32], Box::new(|_| Ok(()))).unwrap_err().line;
        assert_eq!(fault("other\n"), 1);
        assert_eq!(fault(&format!("{CODES_HEADER}\n00 00\n")), 2);
        assert_eq!(fault(&format!("{CODES_HEADER}\n{0} {0}\n{0}\n", "0a".repeat(16))), 3);
    }
}
