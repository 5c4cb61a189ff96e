//! Searches the codes that a plan keeps for identifiers.
//!
//! Systems put patient ids, time stamps and typed answers into codes. A code cannot be cleaned like
//! a text, since a long number is its usual form. So it stays whole, or is removed.

use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::fast::FixedState;
use medveil_deid_core::action::Effect;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::kind::Kind;
use medveil_notes::{Cleaner, Scope};

use crate::concepts::is_standard;
use crate::content::Content;
use crate::plain_text::{SHORTEST_ID, find_id, has_digit};
use crate::splice::Splicer;
use crate::walk::Entry;
use crate::{extensions, scan};

/// A value that its rule keeps.
#[derive(Clone, Copy, Hash)]
pub(crate) struct KeptValue<'a> {
    content: Content,
    text: &'a str,
    /// Whether it belongs to a `Coding` of a site's own code system.
    is_local: bool,
}

impl<'a> KeptValue<'a> {
    /// `object` is the offset of the object around the value.
    pub(crate) fn new(content: Content, text: &'a str, bytes: &[u8], object: usize) -> Self {
        let is_local = match content {
            Content::Code => !is_standard(bytes, object) || text.contains(' '),
            Content::Display => !is_standard(bytes, object),
            _ => false,
        };
        KeptValue { content, text, is_local }
    }

    /// The same value, judged like a text that someone has typed.
    pub(crate) fn into_local(self) -> Self {
        KeptValue { is_local: true, ..self }
    }

    /// Whether it may hold the id of a resource.
    fn may_hold_id(self) -> bool {
        let is_token =
            |word: &str| word.len() >= 20 || word.len() >= SHORTEST_ID && has_digit(word);
        (self.is_local || self.content != Content::Code)
            && self.text.split(|c: char| !c.is_ascii_alphanumeric()).any(is_token)
    }
}

/// One thread's search. Its memory saves time, and changes no result.
#[derive(Clone)]
pub(crate) struct Screen {
    extract: Option<Arc<Extract>>,
    /// The hashes of recent values that [`Screen::suspects`] has passed.
    harmless: Vec<u64>,
    /// The hashes of recent codes in which the text model has found nothing.
    read: Vec<u64>,
    /// The hashes of recent suspects that identify nobody, unless it is their own patient.
    cleared: Vec<u64>,
}

impl Screen {
    pub(crate) fn new(extract: Option<Arc<Extract>>) -> Screen {
        let [harmless, read, cleared] = std::array::from_fn(|_| vec![0; REMEMBERED]);
        Screen { extract, harmless, read, cleared }
    }

    /// Whether the value may identify someone. The walk asks before it knows the patient.
    pub(crate) fn suspects(&mut self, value: KeptValue<'_>) -> bool {
        let hash = FixedState::default().hash_one(value);
        if self.harmless[hash as usize % REMEMBERED] == hash {
            return false;
        }
        let identifiers = self.extract.as_ref().map(|extract| extract.index().identifiers());
        let is_suspect = matches!(value.content, Content::MediaType | Content::ExtensionUrl)
            || value.may_hold_id()
            || identifiers.is_some_and(|known| known.may_be_in(value.text))
            || self.has_identifying_form(value);
        if !is_suspect {
            self.harmless[hash as usize % REMEMBERED] = hash;
        }
        is_suspect
    }

    /// Whether the value identifies someone. `numbers` are those of its patient, if it has one.
    // INVARIANT: this implies `suspects`.
    fn identifies(&mut self, value: KeptValue<'_>, numbers: &[&str]) -> bool {
        // "Parkinson's disease" in SNOMED CT does not name a patient called Parkinson.
        let mut owners = numbers.iter().filter(|_| value.is_local);
        let identifiers = self.extract.as_ref().map(|extract| extract.index().identifiers());
        value.may_hold_id() && numbers.iter().any(|id| find_id(value.text, id).is_some())
            || identifiers
                .is_some_and(|known| owners.any(|id| known.find(value.text, id).is_some()))
            || self.identifies_in_any_record(value)
    }

    fn identifies_in_any_record(&mut self, value: KeptValue<'_>) -> bool {
        let hash = FixedState::default().hash_one(value);
        if self.cleared[hash as usize % REMEMBERED] == hash {
            return false;
        }
        let identifiers = self.extract.as_ref().map(|extract| extract.index().identifiers());
        let identifies = identifiers.is_some_and(|known| known.find(value.text, "").is_some())
            || self.has_identifying_form(value);
        if !identifies {
            self.cleared[hash as usize % REMEMBERED] = hash;
        }
        identifies
    }

    fn has_identifying_form(
        &mut self,
        KeptValue { content, text, is_local }: KeptValue<'_>,
    ) -> bool {
        has_reference(text)
            || !matches!(content, Content::Uri | Content::ExtensionUrl) && has_date(text)
            || content == Content::Code && is_local && self.is_typed_identifier(text)
    }

    /// Whether the text model takes a code for a name, an address or a person's number.
    fn is_typed_identifier(&mut self, code: &str) -> bool {
        let hash = FixedState::default().hash_one(code);
        let is_short_number = code.len() < 7 && has_digit(code);
        if is_short_number || self.read[hash as usize % REMEMBERED] == hash {
            return false;
        }
        let findings = Cleaner::of(Scope::Passage).find(code, &[]);
        let is_found = findings.iter().any(|finding| {
            let piece = &code[finding.start..finding.end];
            match finding.kind {
                Kind::PersonName => {
                    piece == code && !has_digit(code) || code.contains(' ') || !code.is_ascii()
                }
                Kind::EventDate | Kind::BirthDate => piece.contains(' ') || !piece.is_ascii(),
                Kind::Address => code.contains(' ') || !code.is_ascii(),
                Kind::Phone | Kind::Email | Kind::SocialSecurityNumber | Kind::CnResidentId => {
                    piece == code || code.contains(' ') || !code.is_ascii()
                }
                _ => false,
            }
        });
        if !is_found {
            self.read[hash as usize % REMEMBERED] = hash;
        }
        is_found
    }
}

impl Splicer<'_> {
    /// Decides about a kept value that the walk has suspected.
    pub(crate) fn screen(&mut self, entry: &Entry, content: Content) -> Effect {
        let record = self.text;
        let Ok(token) = scan::string(record.as_bytes(), entry.value as usize) else {
            return Effect::Removed;
        };
        let (text, object) = (token.of(record), self.tape.entries[entry.parent as usize].value);
        let value = KeptValue::new(content, &text, record.as_bytes(), object as usize);
        if content == Content::ExtensionUrl
            && extensions::is_personal(&text, self.node(entry.parent))
        {
            return Effect::Removed;
        }
        if !self.identifies(value, entry.resource) {
            return Effect::Kept;
        }
        self.work.review.counts.identifying_codes += 1;
        Effect::Removed
    }

    pub(crate) fn identifies(&mut self, value: KeptValue<'_>, resource: u32) -> bool {
        let has_patient = self.find_patient(resource);
        let patients = &self.work.memory.patients;
        let mut numbers = Vec::new();
        if has_patient {
            numbers.extend([patients.raw(), patients.canonical()]);
            numbers.dedup();
            let index = self.rules.patients.iter();
            numbers.extend(index.flat_map(|index| index.aliases(patients.canonical())));
        }
        self.work.review.screen.identifies(value, &numbers)
    }
}

/// Whether the text refers to a person or a visit, as in `Patient/7`.
fn has_reference(text: &str) -> bool {
    text.match_indices('/').any(|(at, _)| {
        let is_type = |name: &&str| text[..at].ends_with(*name);
        ["Patient", "Person", "Practitioner", "Encounter"].iter().any(is_type)
            && text[at + 1..].split('/').next().is_some_and(|id| has_digit(id) || id.len() >= 20)
    })
}

/// Whether the text has a full date in digits. Eight digits alone are not taken for one, since
/// catalogues number their entries like that.
fn has_date(text: &str) -> bool {
    let is_within = |digits: &str, low: u32, high: u32| {
        digits.parse().is_ok_and(|number: u32| (low..=high).contains(&number))
    };
    let is_year = |part: &str| part.len() == 4 && is_within(part, 1900, 2099);
    let is_day = |month: &str, day: &str| {
        month.len() <= 2 && day.len() <= 2 && is_within(month, 1, 12) && is_within(day, 1, 31)
    };
    let is_date = |word: &str| match word.split(['-', '/', '.']).collect::<Vec<_>>()[..] {
        [year, month, day] if is_year(year) => is_day(month, day),
        [first, second, year] => is_year(year) && (is_day(first, second) || is_day(second, first)),
        [stamp] if stamp.len() == 14 => {
            is_year(&stamp[..4])
                && is_day(&stamp[4..6], &stamp[6..8])
                && is_within(&stamp[8..10], 0, 23)
        }
        _ => false,
    };
    let words = text.split(|c: char| !c.is_ascii_digit() && !matches!(c, '-' | '/' | '.'));
    words
        .map(|word| word.trim_matches(['-', '/', '.']))
        .any(|word| word.len() >= 8 && is_date(word))
}

/// The number of values in each memory of a [`Screen`].
const REMEMBERED: usize = 1 << 12;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_told_from_codes_with_three_parts() {
        for date in ["2023-07-04T10:00:00Z", "seen-4/7/2023", "24.12.1999", "20230704101500"] {
            assert!(has_date(date), "{date}");
        }
        for code in ["2028-9", "2002-3227-30", "20010101", "1.2.2016.4", "5-470.11", "1:2000"] {
            assert!(!has_date(code), "{code}");
        }
    }
}
