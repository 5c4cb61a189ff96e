//! Format constraints on replacement identifiers.
//!
//! The formats are those of FHIR R4, 2.24.0.1. An `id` has at most 64 letters, digits, `-` and
//! `.`. A UUID in lower case follows `urn:uuid:`, and an OID follows `urn:oid:`. An action may
//! write something else, such as a digest behind `urn:oid:`. Then a value of the right format is
//! computed from it. One function does so for all places, so that equal values stay equal.

use medveil_deid_core::action::Refusal;
use medveil_deid_core::study::{Prf, Suite};

/// The form of an identifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pattern {
    /// Any text.
    Any,
    /// The logical id of a resource.
    Id,
    Uuid,
    Oid,
}

/// The longest id, in characters.
const LONGEST_ID: usize = 64;

impl Pattern {
    /// Splits off the scheme of a URN, which stays, and returns the format of the rest.
    pub(super) fn of_urn(text: &str) -> Option<(&'static str, &str, Pattern)> {
        let urn = |scheme: &'static str, pattern| {
            text.strip_prefix(scheme)
                .filter(|rest| !rest.is_empty())
                .map(|rest| (scheme, rest, pattern))
        };
        urn("urn:uuid:", Pattern::Uuid).or_else(|| urn("urn:oid:", Pattern::Oid))
    }

    /// Whether the text has this form.
    pub(super) fn is_met(self, text: &str) -> bool {
        match self {
            Pattern::Any => true,
            Pattern::Id => is_id(text),
            Pattern::Uuid => is_uuid(text),
            Pattern::Oid => is_oid(text),
        }
    }

    /// Gives the value this format. A value that the key holder can restore must not change, so it
    /// is refused if it is too long.
    pub(super) fn fit(self, value: &mut String, restorable: bool) -> Result<(), Refusal> {
        match self {
            _ if self.is_met(value) => {}
            Pattern::Any => {}
            Pattern::Id if restorable && value.len() > LONGEST_ID => {
                return Err(Refusal::TooLong { actual: value.len(), limit: LONGEST_ID });
            }
            Pattern::Id if restorable => {
                return Err(Refusal::Unknown(
                    "id of FHIR, which has letters, digits, `-` and `.` only",
                ));
            }
            Pattern::Id => {
                *value = digest(value).iter().map(|byte| format!("{byte:02x}")).collect()
            }
            Pattern::Uuid => {
                let hex = format!("{:032x}", number(value));
                *value = [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-");
            }
            Pattern::Oid => {
                let uuid =
                    is_uuid(value).then(|| u128::from_str_radix(&value.replace('-', ""), 16).ok());
                // ITU-T X.667 writes a UUID as an OID in this way.
                *value = format!("2.25.{}", uuid.flatten().unwrap_or_else(|| number(value)));
            }
        }
        Ok(())
    }
}

/// A UUID of version 8, "custom" (RFC 9562, 5.8), as a number.
fn number(value: &str) -> u128 {
    let number = u128::from_be_bytes(digest(value)[..16].try_into().expect("16 of 32 bytes"));
    number & !(0xf << 76 | 0x3 << 62) | 0x8 << 76 | 0x2 << 62
}

/// A digest under a public key. It hides nothing, since the value has already been replaced under
/// the study's key.
fn digest(value: &str) -> [u8; 32] {
    Prf::new(Suite::International, b"medveil/fhir/identifier/pattern/").tag(&[value.as_bytes()])
}

fn is_id(text: &str) -> bool {
    (1..=LONGEST_ID).contains(&text.len()) && has_only_id_characters(text)
}

#[inline]
pub(super) fn has_only_id_characters(text: &str) -> bool {
    // A table has no branches, which a pseudonym's random characters would mislead.
    static FITS: [bool; 256] = {
        let (mut fits, mut byte) = ([false; 256], 0u8);
        while byte.is_ascii() {
            fits[byte as usize] = byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.');
            byte += 1;
        }
        fits
    };
    text.bytes().all(|byte| FITS[usize::from(byte)])
}

fn is_uuid(text: &str) -> bool {
    text.len() == 36
        && text.bytes().enumerate().all(|(at, b)| match at {
            8 | 13 | 18 | 23 => b == b'-',
            _ => matches!(b, b'0'..=b'9' | b'a'..=b'f'),
        })
}

fn is_oid(text: &str) -> bool {
    let arc = |arc: &str| {
        !arc.is_empty()
            && arc.bytes().all(|b| b.is_ascii_digit())
            && (arc == "0" || !arc.starts_with('0'))
    };
    text.starts_with(['0', '1', '2'])
        && text.as_bytes().get(1) == Some(&b'.')
        && text.split('.').all(arc)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fitted(pattern: Pattern, value: &str) -> String {
        let mut value = value.to_owned();
        pattern.fit(&mut value, false).unwrap();
        value
    }

    #[test]
    fn what_fits_stays_and_what_does_not_gets_the_form() {
        let uuid = "6b33ec4f-9d3c-8a47-8e0f-1d9c1f6f3c11";
        for (pattern, value) in [
            (Pattern::Id, "A.b-9"),
            (Pattern::Uuid, uuid),
            (Pattern::Oid, "2.25.33"),
            (Pattern::Any, "a b"),
        ] {
            assert_eq!(fitted(pattern, value), value);
        }
        assert_eq!(
            fitted(Pattern::Oid, uuid),
            format!("2.25.{}", 0x6b33_ec4f_9d3c_8a47_8e0f_1d9c_1f6f_3c11u128)
        );
        for odd in [
            "",
            "a_b",
            "a b",
            "2.25.07",
            "3.1",
            "9XK4",
            &"x".repeat(65),
            "6B33EC4F-9D3C-8A47-8E0F-1D9C1F6F3C11",
        ] {
            assert!(is_id(&fitted(Pattern::Id, odd)), "{odd}");
            assert!(is_uuid(&fitted(Pattern::Uuid, odd)), "{odd}");
            assert!(is_oid(&fitted(Pattern::Oid, odd)), "{odd}");
        }
        assert_ne!(fitted(Pattern::Uuid, "a"), fitted(Pattern::Uuid, "b"));
        assert_eq!(fitted(Pattern::Uuid, "a"), fitted(Pattern::Uuid, "a"));
    }

    #[test]
    fn what_must_be_restored_is_refused_rather_than_lost() {
        let mut long = "M".repeat(87);
        assert_eq!(
            Pattern::Id.fit(&mut long, true),
            Err(Refusal::TooLong { actual: 87, limit: 64 })
        );
    }
}
