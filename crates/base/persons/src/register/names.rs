//! Compares the words around a number with the name of the patient who has that number.
//!
//! A slip in a number often gives another patient's, and only the name beside it shows that.

use medveil_identifiers::name::{self, is_han};
use medveil_identifiers::traditional::simplified;

/// What a line says about the patient whom its number has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Naming {
    /// It has their name, or a part of it.
    Own,
    /// It seems to have a name, and nothing of theirs.
    Other,
    Unknown,
}

/// `names` are those in the patient's records, and may be empty.
pub(super) fn compare<'a>(line: &str, names: impl Iterator<Item = &'a str>) -> Naming {
    let plain = |text: &str| simplified(text).to_lowercase();
    let (text, mut is_known) = (plain(line), false);
    for name in names.map(plain) {
        let parts = name.split(|c: char| !c.is_alphabetic());
        for part in parts.filter(|part| part.chars().count() > 1) {
            is_known = true;
            // Chinese has no spaces between words.
            let is_word = || text.split(|c: char| !c.is_alphabetic()).any(|word| word == part);
            if part.contains(is_han) && text.contains(part) || is_word() {
                return Naming::Own;
            }
        }
    }
    if is_known && has_name(line) { Naming::Other } else { Naming::Unknown }
}

fn has_name(line: &str) -> bool {
    let words = line.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty());
    let words: Vec<&str> = words.collect();
    let is_capitalised = |word: &str| {
        word.starts_with(char::is_uppercase) && word.chars().skip(1).any(char::is_lowercase)
    };
    let is_name = |word: &&str| match word.trim_start_matches("患者") {
        rest if rest.contains(is_han) => {
            name::chinese_prefix(rest).is_some() || name::whole(rest).is_some()
        }
        _ => word.starts_with(char::is_uppercase) && name::is_given_name(word),
    };
    words.iter().any(is_name)
        || words.windows(2).any(|pair| pair.iter().all(|word| is_capitalised(word)))
}
