//! Enrolment codes: the seed of a key, in the form that is printed for a patient.
//!
//! A code is Crockford's base 32 (without I, L, O, U) of the 32 bytes of the seed and two bytes of
//! a check value. It is written in eleven groups of five characters. So a mistyped character is
//! detected before a request to a node.

use std::fmt;
use std::str::FromStr;

use medveil_ledger::{Digest, SigningKey, Text};
use zeroize::{Zeroize as _, Zeroizing};

/// An enrolment code. Anybody who has it can bind a wallet to the handle, but only once.
pub struct Code {
    seed: Zeroizing<[u8; 32]>,
}

const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

/// The number of characters in a code: 34 bytes with five bits each.
const LETTERS: usize = 55;

/// The reasons why a text is not a code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CodeError {
    /// Too many or too few characters.
    #[error("an enrolment code has {LETTERS} characters, found {0}")]
    Length(usize),
    /// A character that codes do not contain.
    #[error("character {0} of the enrolment code is invalid")]
    Letter(usize),
    /// The check value is wrong.
    #[error("the enrolment code is mistyped: its checksum does not match")]
    Check,
}

impl CodeError {
    /// The message for a patient who has typed the code.
    pub fn advice(self) -> Text<String> {
        match self {
            CodeError::Length(found) => Text {
                en: format!("A code has {LETTERS} letters and digits. You have entered {found}."),
                zh: format!("登记码共 {LETTERS} 个字符，您输入了 {found} 个。"),
            },
            CodeError::Letter(at) => Text {
                en: format!("Character {at} does not occur in codes. Please look at it again."),
                zh: format!("第 {at} 个字符不会出现在登记码中，请核对。"),
            },
            CodeError::Check => Text {
                en: "One of the letters is wrong. Please compare the code with the paper.".into(),
                zh: "有字符输入有误，请与纸上的登记码核对。".into(),
            },
        }
    }
}

impl Code {
    /// Makes the code of a seed.
    pub fn from_seed(seed: Zeroizing<[u8; 32]>) -> Self {
        Code { seed }
    }

    /// The key that signs the enrolment.
    pub fn key(&self) -> SigningKey {
        SigningKey::ed25519(*self.seed)
    }

    /// The printed text. It is a secret until it is used.
    pub fn text(&self) -> Zeroizing<String> {
        let mut bytes = Zeroizing::new([0; 34]);
        bytes[..32].copy_from_slice(self.seed.as_slice());
        bytes[32..].copy_from_slice(&check(&self.seed));
        let (mut text, mut bits, mut buffer) =
            (Zeroizing::new(String::with_capacity(66)), 0u32, 0u32);
        let mut letters = 0;
        let mut push = |value: u32| {
            if letters > 0 && letters % 5 == 0 {
                text.push('-');
            }
            text.push(char::from(ALPHABET[(value & 31) as usize]));
            letters += 1;
        };
        for byte in bytes.iter() {
            buffer = (buffer << 8) | u32::from(*byte);
            bits += 8;
            while bits >= 5 {
                bits -= 5;
                push(buffer >> bits);
            }
        }
        // 272 bits are 54 characters and two bits.
        push(buffer << (5 - bits));
        text
    }
}

fn check(seed: &[u8; 32]) -> [u8; 2] {
    let digest = Digest::of("medveil/enrolment-code/1", &[seed]);
    [digest.0[0], digest.0[1]]
}

impl fmt::Debug for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Code(..)")
    }
}

impl FromStr for Code {
    type Err = CodeError;

    fn from_str(text: &str) -> Result<Self, CodeError> {
        let letters = || text.chars().filter(|letter| !letter.is_whitespace() && *letter != '-');
        let count = letters().count();
        if count != LETTERS {
            return Err(CodeError::Length(count));
        }
        let mut bytes = Zeroizing::new([0u8; 35]);
        let (mut bits, mut buffer, mut at) = (0u32, 0u32, 0);
        for (index, letter) in letters().enumerate() {
            // People confuse these characters, so they are read as the intended ones.
            let letter = match letter.to_ascii_uppercase() {
                'O' => '0',
                'I' | 'L' => '1',
                letter => letter,
            };
            let value = ALPHABET.iter().position(|known| char::from(*known) == letter);
            let value = value.ok_or(CodeError::Letter(index + 1))?;
            buffer = (buffer << 5) | value as u32;
            bits += 5;
            if bits >= 8 {
                bits -= 8;
                bytes[at] = (buffer >> bits) as u8;
                at += 1;
            }
        }
        let mut seed = Zeroizing::new([0; 32]);
        seed.copy_from_slice(&bytes[..32]);
        // The bits after the last byte must be zero, so that each code has only one text.
        let rest = buffer & ((1 << bits) - 1);
        buffer.zeroize();
        if bytes[32..34] != check(&seed) || rest != 0 {
            return Err(CodeError::Check);
        }
        Ok(Code { seed })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn code(number: u8) -> Code {
        Code::from_seed(Zeroizing::new([number.wrapping_mul(37); 32]))
    }

    #[test]
    fn a_code_reads_as_it_is_printed_however_it_is_typed() {
        for number in 0..=255 {
            let text = code(number).text();
            assert_eq!((text.len(), text.split('-').count()), (LETTERS + 10, 11));
            let read: Code = text.parse().unwrap();
            assert_eq!(read.key().public(), code(number).key().public());
            let typed = text.to_lowercase().replace('-', " ").replace('0', "o").replace('1', "l");
            assert_eq!(typed.parse::<Code>().unwrap().key().public(), read.key().public());
        }
    }

    #[test]
    fn a_mistyped_code_is_found_out() {
        let text = code(5).text().to_string();
        let mut missed = 0;
        for at in (0..text.len()).filter(|at| text.as_bytes()[*at] != b'-') {
            let mut bytes = text.clone().into_bytes();
            bytes[at] = if bytes[at] == b'7' { b'8' } else { b'7' };
            missed += u32::from(String::from_utf8(bytes).unwrap().parse::<Code>().is_ok());
        }
        // The check value has sixteen bits, so one in 65,536 typing errors is not detected.
        assert_eq!(missed, 0);
        assert_eq!("A".parse::<Code>().unwrap_err(), CodeError::Length(1));
        assert_eq!("U".repeat(LETTERS).parse::<Code>().unwrap_err(), CodeError::Letter(1));
    }

    #[test]
    fn a_printed_code_has_exactly_one_spelling() {
        const PRINTED: &str = "E48YT-DSAHW-TC5S8-SYRK1-SER32-W74Q3-5R64D-69A8T-WJXFJ-ZS56R-7X8V8";
        assert_eq!(*PRINTED.parse::<Code>().unwrap().text(), PRINTED);
        let error = |text: &str| text.parse::<Code>().unwrap_err();
        assert_eq!(error(&PRINTED[1..]), CodeError::Length(54));
        assert_eq!(error(&PRINTED.replace('Y', "U")), CodeError::Letter(4));
        assert_eq!(error(&PRINTED.replace("E48YT", "E48TY")), CodeError::Check);
        // The last three bits are padding.
        assert_eq!(error(&PRINTED.replace("7X8V8", "7X8V9")), CodeError::Check);
    }

    #[test]
    fn nothing_shows_the_code() {
        assert_eq!(format!("{:?}", code(9)), "Code(..)");
    }
}
