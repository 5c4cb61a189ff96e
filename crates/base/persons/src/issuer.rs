//! Who has issued a number.
//!
//! Each system counts its patients from its own start. So a number is known by its *id*: the number
//! itself if the hospital has issued it, and `issuer:number` otherwise.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The name of the default issuer.
const HOSPITAL: &str = "hospital";

/// The length of the longest name.
const MAX_NAME: usize = 32;

/// A system that numbers patients. The default is the hospital's own registration.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Issuer(Option<[u8; MAX_NAME]>);

/// A text is not the name of an issuer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected 1 to {MAX_NAME} lowercase letters, digits and single inner hyphens")]
pub struct IssuerError;

impl Issuer {
    pub fn is_hospital(self) -> bool {
        self.0.is_none()
    }

    /// The id of one of its numbers, which must be in normal form.
    pub fn id(self, number: &str) -> Cow<'_, str> {
        match self.own_name() {
            Some(name) => Cow::Owned(format!("{name}:{number}")),
            None => Cow::Borrowed(number),
        }
    }

    /// The number in an id, unless that is evidently another issuer's.
    pub fn number(self, id: &str) -> Option<&str> {
        match self.own_name() {
            Some(name) => id.strip_prefix(name)?.strip_prefix(':'),
            None => Some(id),
        }
    }

    fn own_name(&self) -> Option<&str> {
        let name = self.0.as_ref()?.split(|byte| *byte == 0).next()?;
        Some(std::str::from_utf8(name).expect("a name is ASCII"))
    }
}

impl FromStr for Issuer {
    type Err = IssuerError;

    fn from_str(name: &str) -> Result<Self, IssuerError> {
        if name.len() > MAX_NAME || !name.split('-').all(is_word) {
            return Err(IssuerError);
        }
        let mut padded = [0; MAX_NAME];
        padded[..name.len()].copy_from_slice(name.as_bytes());
        Ok(Self((name != HOSPITAL).then_some(padded)))
    }
}

impl TryFrom<String> for Issuer {
    type Error = IssuerError;

    fn try_from(name: String) -> Result<Self, IssuerError> {
        name.parse()
    }
}

impl From<Issuer> for String {
    fn from(issuer: Issuer) -> Self {
        issuer.to_string()
    }
}

impl fmt::Display for Issuer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.own_name().unwrap_or(HOSPITAL))
    }
}

impl fmt::Debug for Issuer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{self}`")
    }
}

fn is_word(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_hospitals_ids_are_bare_numbers() {
        let [hospital, checkups] =
            ["hospital", "check-ups"].map(|it| Issuer::from_str(it).unwrap());
        assert_eq!(hospital, Issuer::default());
        assert_eq!([hospital.id("17"), checkups.id("17")], ["17", "check-ups:17"]);
        assert_eq!([checkups.number("check-ups:17"), checkups.number("17")], [Some("17"), None]);
    }

    #[test]
    fn a_name_has_one_spelling() {
        let longest = "x".repeat(MAX_NAME);
        assert_eq!(Issuer::from_str(&longest).unwrap().to_string(), longest);
        for name in ["", "-a", "a-", "a--b", "A", "a b", "a:b", "医院", "a\0", &"x".repeat(33)] {
            assert_eq!(Issuer::from_str(name), Err(IssuerError), "{name:?}");
        }
    }
}
