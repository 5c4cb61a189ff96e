//! Distinguishes numbers, codes, common words and names.

use std::borrow::Cow;
use std::collections::HashSet;
use std::sync::LazyLock;

use foldhash::fast::FixedState;
use medveil_identifiers::kind::{Class, Kind};
use medveil_identifiers::{Strength, dictionary, name};
use medveil_notes::{COMMON_WORDS, Cleaner, Scope};

pub fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

pub fn count_digits(text: &str) -> usize {
    text.bytes().filter(u8::is_ascii_digit).count()
}

/// The length of the longest run of digits.
pub fn longest_number(text: &str) -> usize {
    text.split(|c: char| !c.is_ascii_digit()).map(str::len).max().unwrap_or(0)
}

/// The digits of a whole number, also if it is written `12.0`.
pub fn integer(text: &str) -> Option<&str> {
    Some(text.strip_suffix(".0").unwrap_or(text)).filter(|digits| is_digits(digits))
}

pub fn number(text: &str) -> Option<f64> {
    let with_comma = || text.contains(',').then(|| text.replacen(',', ".", 1).parse().ok())?;
    text.parse::<f64>().ok().or_else(with_comma).filter(|number| number.is_finite())
}

/// Whether a text is a short number with signs or a unit: `<0.1`, `120/80`, `[70-80)`, `5 mg`.
pub fn is_measurement(text: &str) -> bool {
    let rest = text.trim_start_matches(|c: char| !c.is_alphanumeric());
    let unit = rest.trim_start_matches(|c: char| !c.is_alphabetic());
    let figures = &rest[..rest.len() - unit.len()];
    let is_short = count_digits(figures) <= 6
        || figures.contains(['.', ','])
            && figures.matches('.').count() <= 2
            && longest_number(figures) <= 5;
    let is_unit = unit.len() <= 10 && count_digits(unit) <= 1 && !unit.contains(' ');
    !figures.is_empty() && is_short && is_unit || number(text).is_some()
}

/// Whether a text has the form of a serial number, and enough digits to tell people apart.
pub fn is_token(text: &str) -> bool {
    match integer(text) {
        Some(digits) => digits.len() >= 5,
        None => {
            let is_serial = |c: char| c.is_ascii_alphanumeric() || "-_./:#+=".contains(c);
            let (digits, is_spaced) = (count_digits(text), !text.contains(char::is_alphabetic));
            (text.chars().all(is_serial) && (digits >= 3 || digits >= 2 && text.len() >= 8)
                || is_spaced && digits >= 7)
                && !is_measurement(text)
// `week_12_arm_1` is a label.
&& !(text.contains('_') && text.split('_').all(|part| count_digits(part) <= 2))
        }
    }
}

pub fn is_flag(text: &str) -> bool {
    let mut flags = "y n yes no t f true false checked unchecked 是 否 有".split(' ');
    text.len() == 1 || flags.any(|flag| flag.eq_ignore_ascii_case(text))
}

/// Whether a text has sentences, and not just a term.
pub fn is_prose(text: &str) -> bool {
    let han = text.chars().filter(|c| name::is_han(*c)).count();
    han >= 25 || han >= 10 && text.contains(['。', ',']) || text.split(' ').count() >= 7
}

/// Whether a word is in everyday or medical use.
pub fn is_common(word: &str) -> bool {
    static WORDS: LazyLock<HashSet<&str, FixedState>> =
        LazyLock::new(|| COMMON_WORDS.iter().flat_map(|list| list.split_whitespace()).collect());
    let is_lower = |c: char| c.is_ascii_lowercase() || name::is_han(c);
    let lower: Cow<'_, str> =
        if word.chars().all(is_lower) { word.into() } else { word.to_lowercase().into() };
    let is_inflected = || {
        let mut stems = ["s", "d", "ed", "ing"].iter().filter_map(|end| lower.strip_suffix(end));
        stems.any(|stem| stem.len() >= 3 && WORDS.contains(stem)) && !name::is_western_name(word)
    };
    WORDS.contains(&*lower) || is_inflected() || is_term(word)
}

/// Whether a text is a listed drug, test, ethnic group or the like.
fn is_term(text: &str) -> bool {
    let mut kinds = dictionary::kinds_of(text).iter();
    kinds.any(|kind| !matches!(kind, Kind::Geography | Kind::Employer | Kind::Institution))
}

pub fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty())
}

/// Whether a text has only common words.
pub fn is_plain(text: &str) -> bool {
    is_term(text) || words(text).all(|word| word.len() <= 2 || is_common(word))
}

/// Whether a whole text is a person's name. `White` alone is not; `Mark White` is.
pub fn is_name(text: &str) -> bool {
    if name::whole(text) != Some(Strength::Pattern) || is_term(text) {
        return false;
    }
    if !text.is_ascii() {
        return !is_common(text);
    }
    let is_other = |word: &str| {
        word.len() > 2 && is_common(word) && !name::is_western_name(word) && !name::is_title(word)
    };
    has_full_name(text) || !is_plain(text) && !words(text).any(is_other)
}

/// Whether a text has a listed given name beside a listed surname, or a title before a name.
pub fn has_full_name(text: &str) -> bool {
    // A middle initial may stand between them.
    let tokens = || {
        text.split([' ', '(', ')', ';', ':']).filter(|token| token.trim_end_matches('.').len() > 1)
    };
    tokens().zip(tokens().skip(1)).any(|(first, second)| {
        let second = second.trim_end_matches(['.', ',']);
        if !first.starts_with(char::is_uppercase) || !second.starts_with(char::is_uppercase) {
            return false;
        }
        let is_title = matches!(first.trim_end_matches('.'), "Mr" | "Mrs" | "Ms" | "Dr");
        match first.strip_suffix(',') {
            Some(surname) => name::is_western_surname(surname) && name::is_given_name(second),
            None if is_title => name::is_western_name(second) || !is_common(second),
            None => name::is_given_name(first) && name::is_western_surname(second),
        }
    })
}

/// The most identifying kind that the text cleaner finds. It expects prose, so in a list
/// of terms only its clearer findings count.
pub fn suspected(text: &str) -> Option<Kind> {
    if is_plain(text) && count_digits(text) < 5 {
        return None;
    }
    let is_credible = |kind: Kind, found: &str| {
        let long = || words(found).filter(|word| word.len() > 2);
        let rare =
            || long().filter(|word| word.starts_with(char::is_uppercase) && !is_common(word));
        match kind {
            Kind::PersonName if found.len() == text.len() && found.is_ascii() => {
                rare().count() == words(found).count()
            }
            Kind::PersonName => is_name(found) || found.is_ascii() && rare().count() >= 2,
            Kind::Address | Kind::Institution | Kind::Employer => {
                !found.is_ascii() || long().count() >= 2
            }
            kind => kind.class() == Class::DirectIdentifier || kind == Kind::Geography,
        }
    };
    let findings = Cleaner::of(Scope::Value).find(text, &[]).into_iter();
    findings
        .filter(|found| is_credible(found.kind, text.get(found.start..found.end).unwrap_or(text)))
        .map(|found| found.kind)
        .min()
}

/// Whether the text cleaner finds anything, however unsure it is.
pub fn has_finding(text: &str) -> bool {
    is_name(text) || !Cleaner::of(Scope::Value).find(text, &[]).is_empty()
}

/// Whether a text is a single Latin word, which gives the text cleaner no context.
pub fn is_lone_word(text: &str) -> bool {
    text.is_ascii() && !text.contains([' ', ',', '@', ':']) && count_digits(text) < 5
}

/// Whether digits are a SNOMED CT concept id: partition `00` or `10`, and a Verhoeff check digit.
pub fn is_snomed(text: &str) -> bool {
    const PERMUTATION: [u8; 10] = [1, 5, 7, 6, 2, 8, 3, 0, 9, 4];
    if !is_digits(text) || !matches!(text.as_bytes(), [_, _, _, .., b'0' | b'1', b'0', _]) {
        return false;
    }
    let product = text.bytes().rev().enumerate().fold(0, |a: u8, (place, digit)| {
        let b = (0..place % 8).fold(digit - b'0', |b, _| PERMUTATION[usize::from(b)]);
        // Multiplication in the dihedral group of order 10.
        let rotation = if a < 5 { (a + b) % 5 } else { (a + 10 - b) % 5 };
        rotation + if (a < 5) == (b < 5) { 0 } else { 5 }
    });
    product == 0
}

/// How many of a unit of age make a year.
pub fn units_per_year(unit: &str) -> Option<f64> {
    Some(match unit.trim().to_lowercase().trim_end_matches('s') {
        "year" | "yr" | "y" | "a" | "岁" | "周岁" | "年" => 1.0,
        "month" | "mon" | "mo" | "m" | "月" | "个月" => 12.0,
        "week" | "wk" | "w" | "周" => 52.17,
        "day" | "dy" | "d" | "天" | "日" => 365.24,
        "hour" | "hr" | "h" | "小时" => 8765.0,
        _ => return None,
    })
}
