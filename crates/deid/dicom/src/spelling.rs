//! Converts values between their DICOM format and the format that actions use (PS3.5, 6.2).

use std::borrow::Cow;

use dicom_core::VR;

/// The value in the format of the actions; `None` if no action can read it.
pub(crate) fn spell(vr: VR, text: &str) -> Option<Cow<'_, str>> {
    match vr {
        // Ages become completed years.
        VR::AS => {
            let (number, unit) = text.split_at_checked(3)?;
            let number: u16 = number.parse().ok()?;
            let years = match unit {
                "Y" => number,
                "M" => number / 12,
                "W" => number * 7 / 365,
                "D" => number / 365,
                _ => return None,
            };
            Some(years.to_string().into())
        }
        // Systems before 1993 wrote `2004.01.19`.
        VR::DA if text.len() == 10 => Some(text.replace('.', "").into()),
        // The first group of the name, in spoken order.
        VR::PN => {
            let first = text.split('=').find(|group| !group.is_empty())?;
            let parts: Vec<&str> = first.split('^').filter(|part| !part.is_empty()).collect();
            Some(parts.join(" ").into())
        }
        _ => Some(Cow::Borrowed(text)),
    }
}

/// Converts a new value to the format of its representation; `false` if that is impossible. A token
/// may be cut to the length of its place.
pub(crate) fn fit(vr: VR, value: &mut String, is_token: bool) -> bool {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    match vr {
        VR::AS => {
            // `90+` means everybody of this age or older, as in PS3.15.
            let digits = value.trim_matches(|c: char| !c.is_ascii_digit());
            let Some(age) = Some(digits)
                .filter(|digits| is_digits(digits))
                .and_then(|digits| digits.parse::<u16>().ok())
            else {
                return false;
            };
            *value = format!("{age:03}Y");
            age < 1000
        }
        VR::DA => is_digits(value) && value.len() == 8,
        VR::DT => {
            let digits = value.bytes().take_while(u8::is_ascii_digit).count();
            let rest = &value.as_bytes()[digits..];
            matches!(digits, 4 | 6 | 8 | 10 | 12 | 14)
                && matches!(rest, [] | [b'.' | b'+' | b'-', ..])
        }
        VR::TM => false,
        VR::IS => value.len() <= 12 && value.parse::<i32>().is_ok(),
        VR::DS => value.len() <= 16 && value.parse::<f64>().is_ok_and(f64::is_finite),
        _ => {
            let most = match vr {
                VR::SH | VR::AE | VR::CS => 16,
                VR::LO | VR::PN | VR::UI => 64,
                VR::ST => 1024,
                _ => 10_240,
            };
            let end = value.char_indices().nth(most).map(|(at, _)| at);
            if let Some(end) = end.filter(|_| is_token) {
                value.truncate(end);
            }
            if vr == VR::CS {
                value.make_ascii_uppercase();
            }
            !value.is_empty()
                && (end.is_none() || is_token)
                && !value.contains(['\\', '\0', '\u{1b}'])
        }
    }
}

/// A meaningless value that is valid for its representation.
pub(crate) fn dummy(vr: VR) -> &'static [u8] {
    match vr {
        VR::DA => b"19000101",
        VR::DT => b"19000101000000",
        VR::TM => b"000000",
        VR::AS => b"000Y",
        VR::DS | VR::IS => b"0",
        VR::UI => b"2.25.0",
        VR::UR => b"urn:x",
        VR::US | VR::SS => &[0; 2],
        VR::UL | VR::SL | VR::FL | VR::AT | VR::OL | VR::OF => &[0; 4],
        VR::FD | VR::UV | VR::SV | VR::OD | VR::OV => &[0; 8],
        VR::OB | VR::OW | VR::UN => &[0; 2],
        _ => b"ANONYMIZED",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_read_and_written_as_dicom_spells_them() {
        assert_eq!(spell(VR::AS, "045Y").as_deref(), Some("45"));
        assert_eq!(spell(VR::AS, "006M").as_deref(), Some("0"));
        assert_eq!(spell(VR::AS, "036M").as_deref(), Some("3"));
        assert_eq!(spell(VR::AS, "?").as_deref(), None);
        assert_eq!(spell(VR::PN, "Wang^XiaoDong=王^小东").as_deref(), Some("Wang XiaoDong"));
        let fits = |vr, value: &str, token| {
            let mut value = value.to_owned();
            fit(vr, &mut value, token).then_some(value)
        };
        assert_eq!(fits(VR::AS, "90+", false).as_deref(), Some("090Y"));
        assert_eq!(fits(VR::AS, "40-49", false), None);
        assert_eq!(fits(VR::DA, "1980", false), None);
        assert_eq!(fits(VR::SH, "0123456789abcdefXYZ", true).as_deref(), Some("0123456789abcdef"));
        assert_eq!(fits(VR::SH, "0123456789abcdefXYZ", false), None);
        assert_eq!(fits(VR::LO, "a\\b", false), None);
    }
}
