//! The field paths that rules can match: `PID`, `PID-5`, `PID-5.1`, `PID-5.1.2`.

use std::fmt;
use std::str::FromStr;

use medveil_errors::Coded;

use crate::model::Name;

/// A segment, field, component or subcomponent. Numbers count from 1, as in the standard. All
/// repetitions of a field are one place.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Place {
    pub segment: Name,
    /// The field; 0 for the whole segment.
    pub field: usize,
    /// The component; 0 for the whole field.
    pub component: usize,
    /// The subcomponent; 0 for the whole component.
    pub subcomponent: usize,
}

/// A text that names no place.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("expected a field such as `PID-5` or `PID-5.1`")]
#[coded("plan.hl7_path", "应为字段位置，如 `PID-5` 或 `PID-5.1`")]
pub struct PlaceError;

impl Place {
    /// Whether `other` is this place or is in it.
    pub fn covers(&self, other: &Place) -> bool {
        let within = |mine: usize, theirs: usize| mine == 0 || mine == theirs;
        self.segment == other.segment
            && within(self.field, other.field)
            && within(self.component, other.component)
            && within(self.subcomponent, other.subcomponent)
    }
}

impl FromStr for Place {
    type Err = PlaceError;

    fn from_str(text: &str) -> Result<Place, PlaceError> {
        let (segment, rest) = match text.split_once('-') {
            Some((segment, rest)) => (segment, Some(rest)),
            None => (text, None),
        };
        let segment: Name = segment.as_bytes().try_into().map_err(|_| PlaceError)?;
        if !is_name(&segment) {
            return Err(PlaceError);
        }
        let mut numbers = [0; 3];
        if let Some(rest) = rest {
            let parts: Vec<&str> = rest.split('.').collect();
            if parts.len() > 3 {
                return Err(PlaceError);
            }
            for (number, part) in numbers.iter_mut().zip(parts) {
                let digits = part.len() <= 3 && part.bytes().all(|byte| byte.is_ascii_digit());
                *number =
                    part.parse().ok().filter(|number| digits && *number > 0).ok_or(PlaceError)?;
            }
        }
        let [field, component, subcomponent] = numbers;
        Ok(Place { segment, field, component, subcomponent })
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.segment.iter().try_for_each(|byte| write!(f, "{}", char::from(*byte)))?;
        for (sign, number) in [("-", self.field), (".", self.component), (".", self.subcomponent)] {
            if number == 0 {
                break;
            }
            write!(f, "{sign}{number}")?;
        }
        Ok(())
    }
}

/// Whether three bytes name a segment: a capital, then capitals and digits.
pub(crate) fn is_name(name: &[u8]) -> bool {
    matches!(name, [first, rest @ ..] if first.is_ascii_uppercase()
        && rest.len() == 2
        && rest.iter().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_read_as_they_are_written() {
        for text in ["PID", "PID-5", "PID-5.1", "ZPI-12.3.4", "IN1-2"] {
            assert_eq!(text.parse::<Place>().unwrap().to_string(), text);
        }
        for text in [
            "",
            "PI",
            "pid-5",
            "PID-",
            "PID-0",
            "PID-5.1.2.3",
            "PID-x",
            "PID-5.",
            "PID.5",
            "PID-+5",
            "1ID-2",
        ] {
            assert_eq!(text.parse::<Place>(), Err(PlaceError), "{text}");
        }
    }

    #[test]
    fn a_place_covers_what_lies_in_it() {
        let place = |text: &str| text.parse::<Place>().unwrap();
        assert!(place("PID").covers(&place("PID-5.1")));
        assert!(place("PID-5").covers(&place("PID-5")));
        assert!(!place("PID-5.1").covers(&place("PID-5")));
        assert!(!place("PID-5").covers(&place("PID-6.1")));
    }
}
