//! Lengths of time in rules, such as `15m`, `3h` and `30d`.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Deserializer, de::Error as _};

/// A length of time of one minute to 365 days.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Period(u64);

/// The text is not a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected minutes, hours or days up to 365d, such as `15m`, `3h` or `30d`")]
pub struct PeriodError;

const MINUTE: u64 = 60_000;
const HOUR: u64 = 60 * MINUTE;
pub(crate) const DAY: u64 = 24 * HOUR;

impl Period {
    /// The milliseconds.
    pub const fn ms(self) -> u64 {
        self.0
    }
}

impl FromStr for Period {
    type Err = PeriodError;

    fn from_str(text: &str) -> Result<Self, PeriodError> {
        let unit = match text.as_bytes().last() {
            Some(b'm') => MINUTE,
            Some(b'h') => HOUR,
            Some(b'd') => DAY,
            _ => return Err(PeriodError),
        };
        let digits = &text[..text.len() - 1];
        if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(PeriodError);
        }
        let count: u64 = digits.parse().map_err(|_| PeriodError)?;
        let ms = count.checked_mul(unit).ok_or(PeriodError)?;
        if (MINUTE..=365 * DAY).contains(&ms) { Ok(Self(ms)) } else { Err(PeriodError) }
    }
}

impl fmt::Display for Period {
    /// In the largest unit that is exact.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (unit, letter) = match self.0 {
            ms if ms % DAY == 0 => (DAY, 'd'),
            ms if ms % HOUR == 0 => (HOUR, 'h'),
            _ => (MINUTE, 'm'),
        };
        write!(f, "{}{letter}", self.0 / unit)
    }
}

impl<'de> Deserialize<'de> for Period {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periods_read_as_they_are_written() {
        for text in ["1m", "15m", "3h", "30d", "365d"] {
            assert_eq!(text.parse::<Period>().unwrap().to_string(), text);
        }
        assert_eq!("120m".parse::<Period>().unwrap().to_string(), "2h");
        for bad in
            ["", "m", "0m", "5", "-1h", "+1h", "366d", "1.5h", "3 h", "99999999999999999999d", "日"]
        {
            assert_eq!(bad.parse::<Period>(), Err(PeriodError), "{bad}");
        }
    }
}
