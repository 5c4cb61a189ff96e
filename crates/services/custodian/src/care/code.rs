//! Referral codes, such as `7KQ2-M9XD-4TVA-H3RC`.
//!
//! Three characters lead to the source hospital, and thirteen are random: 65 bits. The alphabet
//! is Crockford's Base32, which has no letters that look like digits.

use medveil_ledger::{Digest, OrganisationId};

const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const LENGTH: usize = 16;
const PREFIX: usize = 3;

/// A referral code. It has no `Debug`, so that it cannot reach a log.
pub struct Code([u8; LENGTH]);

impl Code {
    pub(super) fn draw(source: OrganisationId) -> Result<Self, getrandom::Error> {
        let mut bytes = [0; LENGTH];
        getrandom::fill(&mut bytes)?;
        let mut code = bytes.map(character);
        code[..PREFIX].copy_from_slice(&prefix(source));
        Ok(Self(code))
    }

    /// Reads a code whatever its case, width and grouping.
    pub fn parse(typed: &str) -> Option<Self> {
        let read = |typed: char| {
            // Chinese input methods type full-width characters.
            let narrow = if typed > '\u{ff00}' { typed as u32 - 0xfee0 } else { typed as u32 };
            match u8::try_from(narrow).ok()?.to_ascii_uppercase() {
                b'O' => Some(b'0'),
                b'I' | b'L' => Some(b'1'),
                other => ALPHABET.contains(&other).then_some(other),
            }
        };
        let characters = typed.chars().filter(|typed| typed.is_alphanumeric());
        Some(Self(characters.map(read).collect::<Option<Vec<_>>>()?.try_into().ok()?))
    }

    /// Whether this hospital may have issued it. Two hospitals rarely share a prefix.
    pub fn may_be_from(&self, source: OrganisationId) -> bool {
        self.0[..PREFIX] == prefix(source)
    }

    /// What nodes send instead of the code. Their requests are signed, but not encrypted.
    pub fn digest(&self) -> Digest {
        Digest::of("medveil/referral-code/1", &[&self.0])
    }

    pub(super) fn text(&self) -> String {
        self.0.chunks(4).map(String::from_utf8_lossy).collect::<Vec<_>>().join("-")
    }
}

fn character(byte: u8) -> u8 {
    ALPHABET[usize::from(byte) % ALPHABET.len()]
}

fn prefix(source: OrganisationId) -> [u8; PREFIX] {
    let digest = Digest::of("medveil/referral-source/1", &[source.as_str().as_bytes()]);
    std::array::from_fn(|index| character(digest.0[index]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_read_as_people_type_it() {
        let source = OrganisationId::new("hospital-1").unwrap();
        let code = Code::draw(source).unwrap();
        assert!(code.may_be_from(source));
        assert!(!code.may_be_from(OrganisationId::new("hospital-2").unwrap()));
        assert_eq!(Code::parse(&code.text()).unwrap().digest(), code.digest());
        let typed = Code::parse(" ７kq2 m9xd－4tva oiLc\n").unwrap();
        assert_eq!(typed.text(), "7KQ2-M9XD-4TVA-011C");
        for wrong in ["", "7KQ2-M9XD-4TVA", "7KQ2-M9XD-4TVA-011CC", "7KQ2-M9XD-4TVA-011码"] {
            assert!(Code::parse(wrong).is_none(), "{wrong}");
        }
    }
}
