//! The leading zeros of numeric keys. `4704` and `00004704` have different pseudonyms, so a key
//! must keep the spelling of the study's first release.

use medveil_schema::Column;
use serde::{Deserialize, Serialize};

/// How the numbers of a key are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DigitFormat {
    /// The fewest digits of a number.
    shortest: u8,
    /// Whether smaller numbers are filled to that width with zeros.
    zeros: bool,
}

/// The spelling of a column's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeySpelling {
    NoNumbers,
    /// Each number has one spelling.
    Regular(DigitFormat),
    /// `12` and `012` may both occur, and may be different people.
    Mixed,
}

impl KeySpelling {
    pub(super) fn new<'a>(column: &Column, values: impl Iterator<Item = &'a str>) -> KeySpelling {
        let (mut shortest, mut longest_with_zeros) = (usize::MAX, None);
        for value in values.map(|value| column.identity(value)) {
            if !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_digit()) {
                shortest = shortest.min(value.len());
                let has_zeros = value.starts_with('0');
                longest_with_zeros = longest_with_zeros.max(has_zeros.then_some(value.len()));
            }
        }
        match u8::try_from(shortest) {
            Err(_) => KeySpelling::NoNumbers,
            Ok(_) if longest_with_zeros > Some(shortest) => KeySpelling::Mixed,
            Ok(shortest) => {
                KeySpelling::Regular(DigitFormat { shortest, zeros: longest_with_zeros.is_some() })
            }
        }
    }
}

impl DigitFormat {
    /// Whether a number of `later` would have been written otherwise here.
    pub(super) fn conflicts_with(self, later: DigitFormat) -> bool {
        later.zeros && later.shortest > self.shortest
            || self.zeros && later.shortest < self.shortest
    }

    /// The spelling after a later release. Where they conflict, the earlier one holds.
    pub(super) fn and(self, later: DigitFormat) -> DigitFormat {
        match self.zeros || self.conflicts_with(later) {
            true => self,
            false => {
                DigitFormat { shortest: self.shortest.min(later.shortest), zeros: later.zeros }
            }
        }
    }

    /// Makes a column that is written as `now` read its numbers in this spelling.
    pub(super) fn restore(self, column: &mut Column, now: DigitFormat) {
        let width = if self.zeros { self.shortest } else { 1 };
        (column.pad, column.trim) = (Some(width), now.zeros && now.shortest > width);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spelling(values: &str) -> KeySpelling {
        KeySpelling::new(&Column::default(), values.split(' '))
    }

    #[test]
    fn numbers_are_respelt_only_if_their_zeros_have_changed() {
        for (first, later, expected) in [
            ("7 4704", "00004704", "4704"),
            ("00004704", "4704", "00004704"),
            ("004704", "00004704", "004704"),
            ("00004704", "004704", "00004704"),
            ("123456", "012345", "012345"),
            ("01 99", "100", "100"),
            ("7 40", "100007", "100007"),
        ] {
            let (KeySpelling::Regular(old), KeySpelling::Regular(new)) =
                (spelling(first), spelling(later))
            else {
                panic!("{first} or {later} is irregular");
            };
            let mut column = Column::default();
            if old.conflicts_with(new) {
                old.restore(&mut column, new);
            }
            assert_eq!(column.identity(later), expected, "{later} after {first}");
        }
    }

    #[test]
    fn numbers_that_only_zeros_tell_apart_are_never_respelt() {
        assert_eq!(spelling("12 012"), KeySpelling::Mixed);
        assert_eq!(spelling("P012 x"), KeySpelling::NoNumbers);
    }
}
