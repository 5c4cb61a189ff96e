//! Finds demographics in the opening of a note, as in "a 63-year-old married farmer".

use medveil_anonymity::fingerprint::{SEED, push};

/// The number of characters that are read. Notes describe the patient first.
const OPENING: usize = 120;

/// The most words, or Chinese characters, of a value that is found.
const LONGEST: usize = 4;

/// The fingerprint under which a value is found in text, whatever its case.
pub(crate) fn fingerprint(value: &str) -> u32 {
    let value = value.trim();
    if value.bytes().any(|byte| byte.is_ascii_uppercase()) {
        push(SEED, &value.to_ascii_lowercase()) as u32
    } else {
        push(SEED, value) as u32
    }
}

/// Passes the [`fingerprint`] of each short phrase to `each`. Returns whether the text has an age.
pub(crate) fn scan(text: &str, mut each: impl FnMut(u32)) -> bool {
    let end = text.char_indices().nth(OPENING).map_or(text.len(), |(at, _)| at);
    let text = text[..end].to_ascii_lowercase();
    // The starts of the last words, the latest first.
    let (mut starts, mut has_age) = (Vec::with_capacity(LONGEST + 1), false);
    let mut rest = text.as_str();
    while let Some(first) = rest.chars().next() {
        let length = if first.is_ascii_alphabetic() {
            rest.bytes().take_while(u8::is_ascii_alphabetic).count()
        } else {
            first.len_utf8()
        };
        let start = text.len() - rest.len();
        rest = &rest[length..];
        if first.is_alphabetic() {
            starts.insert(0, start);
            starts.truncate(LONGEST);
            let phrases = starts.iter().map(|from| &text[*from..start + length]);
            phrases.filter(|phrase| is_distinct(phrase)).map(fingerprint).for_each(&mut each);
        } else if first != ' ' {
            starts.clear();
            has_age |= first.is_ascii_digit() && is_unit_of_age(rest);
        }
    }
    has_age
}

/// Codes such as `F` and `无` occur in any text.
fn is_distinct(phrase: &str) -> bool {
    phrase.len() > 3 || phrase == "男" || phrase == "女"
}

fn is_unit_of_age(text: &str) -> bool {
    const UNITS: [&str; 9] =
        ["岁", "周岁", "歲", "year-old", "year old", "years old", "yo ", "y/o", "y.o"];
    let text = text.trim_start_matches([' ', '-']);
    UNITS.iter().any(|unit| text.starts_with(unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mentions(text: &str, value: &str) -> bool {
        let mut is_found = false;
        scan(text, |phrase| is_found |= phrase == fingerprint(value));
        is_found
    }

    #[test]
    fn whole_words_and_chinese_phrases_are_found() {
        assert!(
            mentions("A retired Bus driver.", "bus Driver") && mentions("患者壮族，已婚", "壮族")
        );
        assert!(!mentions("She is unmarried.", "married") && !mentions("Vitamin F", "F"));
    }

    #[test]
    fn ages_are_told_from_durations() {
        assert!(scan("A 63-year-old man", |_| ()) && scan("男，63岁", |_| ()));
        assert!(!scan("Pain for 3 years. 不适10年。", |_| ()));
    }
}
