//! Finds a message's own names and numbers in the values of its observations.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::kind::Kind;

use super::Observation;
use super::words::{is_result, words};

/// The identifiers of one message, in lower case.
#[derive(Default)]
pub(crate) struct OwnIdentifiers {
    /// The words of names.
    names: BTreeSet<String>,
    /// Numbers, without punctuation and leading zeros.
    numbers: BTreeMap<String, Kind>,
}

impl OwnIdentifiers {
    pub fn new(values: impl Iterator<Item = (Kind, String)>) -> OwnIdentifiers {
        let mut own = OwnIdentifiers::default();
        for (kind, value) in values {
            let value = value.to_lowercase();
            if kind == Kind::PersonName {
                let words = words(&value).filter(|word| word.chars().count() > 1);
                own.names.extend(words.map(str::to_owned));
            } else if value.contains(|c: char| c.is_ascii_digit()) {
                let digits = value.trim_start_matches(char::is_alphabetic);
                own.numbers.extend([&value, digits].map(|number| (compact(number), kind)));
                if kind == Kind::Phone {
                    own.numbers.extend(local_numbers(&value).map(|number| (number, kind)));
                }
            }
        }
        own
    }

    /// The kind of the identifier that a value repeats.
    pub fn find(&self, observation: &Observation) -> Option<Kind> {
        let text = observation.parts.join("^").to_lowercase();
        let is_code = observation.has_standard_code();
        let names: BTreeSet<_> = words(&text).filter(|word| self.names.contains(*word)).collect();
        // One word of a name may be a result too: `Brown`.
        let is_name = |word: &&str| {
            (word.len() >= 4 || *word == text)
                && !is_code
                && !is_result(word, &observation.name, true)
        };
        if names.len() > 1 || names.iter().any(is_name) || self.has_eastern_name(&text) {
            return Some(Kind::PersonName);
        }
        // A short number may equal a measurement or a code by chance.
        let shortest = if observation.unit.is_empty() && !is_code { 4 } else { 6 };
        let whole = text.split(['^', ' ']).chain(text.split('^')).map(|part| (part, shortest));
        let digits = text.split(|c: char| !c.is_ascii_digit() && c != '.').map(|run| (run, 6));
        whole.chain(digits).find_map(|(part, shortest)| {
            let number = compact(part);
            self.numbers.get(&number).copied().filter(|_| number.len() >= shortest)
        })
    }

    /// Such names have two to five characters, and no spaces around them.
    fn has_eastern_name(&self, text: &str) -> bool {
        let letters: Vec<char> = text.chars().filter(|c| *c >= '\u{2e80}').collect();
        (2..=5)
            .flat_map(|length| letters.windows(length))
            .any(|name| self.names.contains(&String::from_iter(name)))
    }
}

/// A telephone number without its area code, which leaves seven or eight digits.
fn local_numbers(phone: &str) -> impl Iterator<Item = String> {
    let digits: String = phone.chars().filter(char::is_ascii_digit).collect();
    [7, 8].map(|length| digits[digits.len().saturating_sub(length)..].to_owned()).into_iter()
}

/// The decimal point stays, so that 31.50 is not 3150.
fn compact(number: &str) -> String {
    let kept = number.chars().filter(|c| c.is_alphanumeric() || *c == '.');
    kept.skip_while(|c| *c == '0').collect()
}
