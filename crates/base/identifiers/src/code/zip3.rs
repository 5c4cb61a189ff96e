//! ZIP codes under the Safe Harbor rule of HIPAA, 45 CFR 164.514(b)(2)(i)(B).
//!
//! The first three digits of a ZIP code may stay if more than 20,000 people live in all codes with
//! these digits, by the current census. Otherwise, they become `000`.
//!
//! The default set combines the prefixes from the censuses of 2000 and 2010, so it is valid for
//! either. The HHS guidance of 26 November 2012 names that of 2000 (question on ZIP codes). The
//! figures of 2020 are not included.
//!
//! Military prefixes are withheld, too. The census has no figure for them, so nothing shows that
//! enough people share one. Prefixes that the Postal Service has not assigned are treated like
//! others, because nobody lives there.

use std::borrow::Cow;

/// The prefixes with at most 20,000 people by the census of 2000. These are the seventeen in the
/// HHS guidance.
pub const CENSUS_2000: [&str; 17] = [
    "036", "059", "063", "102", "203", "556", "692", "790", "821", "823", "830", "831", "878",
    "879", "884", "890", "893",
];

/// The prefixes with at most 20,000 people by the census of 2010 (ZIP Code Tabulation Areas). The
/// government-only prefixes of Washington are included.
pub const CENSUS_2010: [&str; 18] = [
    "036", "059", "102", "202", "203", "204", "205", "369", "556", "692", "753", "772", "821",
    "823", "878", "879", "884", "893",
];

/// The text that replaces a prefix with too few people.
pub const WITHHELD: &str = "000";

/// Whether the prefix belongs to post offices of the armed forces: AE (090 to 099), AA (340), AP
/// (962 to 966) (USPS Publication 28, 225).
fn is_military(prefix: &str) -> bool {
    prefix.starts_with("09") || matches!(prefix, "340" | "962" | "963" | "964" | "965" | "966")
}

/// Whether the prefix must be withheld.
pub fn is_restricted(prefix: &str) -> bool {
    CENSUS_2000.contains(&prefix)
        || CENSUS_2010.contains(&prefix)
        || is_military(prefix)
        || prefix == WITHHELD
}

/// The prefix of a ZIP code (`02139`, `02139-4307`, `021394307`, or `021` itself). `None` for any
/// other text.
pub fn prefix(zip: &str) -> Option<&str> {
    let digits = |text: &str, length: usize| {
        text.len() == length && text.bytes().all(|byte| byte.is_ascii_digit())
    };
    let valid = match zip.split_once('-') {
        Some((five, four)) => digits(five, 5) && digits(four, 4),
        None => digits(zip, 3) || digits(zip, 5) || digits(zip, 9),
    };
    valid.then(|| &zip[..3])
}

/// A ZIP code with the leading zero that a spreadsheet has dropped: `2139` is `02139`. Three
/// digits stay as they are, because they may be a prefix.
pub fn with_leading_zero(zip: &str) -> Cow<'_, str> {
    let digits = zip.bytes().take_while(u8::is_ascii_digit).count();
    let padded = match digits {
        4 | 8 if !zip.starts_with('0') => format!("0{zip}"),
        _ => return zip.into(),
    };
    if prefix(&padded).is_some() { padded.into() } else { zip.into() }
}

/// Appends the part of a ZIP code that Safe Harbor allows. Returns `false` and appends nothing if
/// the text is no ZIP code. The caller then suppresses it.
pub fn generalize(zip: &str, out: &mut String) -> bool {
    let zip = with_leading_zero(zip);
    let Some(prefix) = prefix(&zip) else { return false };
    out.push_str(if is_restricted(prefix) { WITHHELD } else { prefix });
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    fn generalized(zip: &str) -> Option<String> {
        let mut out = String::new();
        generalize(zip, &mut out).then_some(out)
    }

    #[test]
    fn three_digits_stay_where_enough_people_live() {
        for zip in ["02139", "02139-4307", "021394307", "021", "2139", "21394307"] {
            assert_eq!(generalized(zip).as_deref(), Some("021"));
        }
    }

    #[test]
    fn restricted_prefixes_of_both_censuses_become_zeros() {
        for prefix in CENSUS_2000.iter().chain(&CENSUS_2010) {
            assert_eq!(generalized(&format!("{prefix}01")).as_deref(), Some("000"), "{prefix}");
        }
        assert_eq!(generalized("00012").as_deref(), Some("000"));
    }

    #[test]
    fn places_of_the_armed_forces_have_no_population_and_are_withheld() {
        for zip in ["09012", "09803", "34055", "96278-0001", "966"] {
            assert_eq!(generalized(zip).as_deref(), Some("000"), "{zip}");
        }
        for zip in ["08901", "34102", "96701", "96109"] {
            assert_eq!(generalized(zip).as_deref(), Some(&zip[..3]), "{zip}");
        }
    }

    #[test]
    fn other_text_is_refused() {
        for text in [
            "",
            "0213",
            "021390",
            "02139-43",
            "-02139",
            "0213a",
            "０２１３９",
            "02139 ",
            "SW1A 1AA",
        ] {
            assert_eq!(generalized(text), None, "{text}");
        }
    }

    #[test]
    fn tables_are_sorted_and_unique() {
        assert!(CENSUS_2000.is_sorted_by(|a, b| a < b));
        assert!(CENSUS_2010.is_sorted_by(|a, b| a < b));
    }
}
