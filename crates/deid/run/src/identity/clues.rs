//! The numbers in a note or CDA document that may lead to its patient.

use std::collections::BTreeSet;

use medveil_deid_core::action::ShiftedDates;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_documents::cda::{ATTRIBUTES, number_rank};
use medveil_intake::formats::{cda, texts};
use medveil_intake::source::Source;
use medveil_notes::{Cleaner, Scope};

use super::documents::{DocumentNumber, is_link};
use super::registry::{PatientRegistry, key};

/// The numbers that may lead to a note's patient, each as its [`key`].
#[derive(Default)]
pub(crate) struct PatientClues {
    /// The numbers of a CDA document's patient as it writes them, and that patient's identifiers.
    pub(super) own_numbers: Vec<DocumentNumber>,
    pub(super) identifiers: Vec<(Kind, String)>,
    /// Those of a CDA document's patient, the best first.
    stated: Vec<(Kind, String)>,
    in_path: BTreeSet<String>,
    in_header: BTreeSet<String>,
    /// Long numbers anywhere. Those of other patients show that a file has several.
    in_text: BTreeSet<String>,
    /// The dates at the top and at the bottom.
    pub(super) days: BTreeSet<String>,
}

impl PatientClues {
    pub(crate) fn read(source: &Source, job: &Job<'_>) -> PatientClues {
        if cda::is_cda(source) {
            return PatientClues::read_document(source, job);
        }
        let text = texts::text(source, job).unwrap_or_default();
        let long = numbers(&text).filter(|number| number.len() >= MIN_LONG);
        let mut clues = PatientClues {
            in_path: numbers(source.input_name()).map(key).collect(),
            in_text: long.take(MAX_NUMBERS).map(key).collect(),
            ..PatientClues::default()
        };
        let (header, rest) = text.split_at(text.floor_char_boundary(HEADER));
        let footer = &rest[rest.floor_char_boundary(rest.len().saturating_sub(HEADER / 4))..];
        for (part, is_header) in [(header, true), (footer, false)] {
            for found in Cleaner::of(Scope::Passage).find(part, &[]) {
                let piece = &part[found.start..found.end];
                if found.kind == Kind::EventDate {
                    clues.days.insert(ShiftedDates::day(piece));
                } else if is_header && is_patient_number(found.kind, piece, &part[..found.start]) {
                    clues.in_header.extend(numbers(piece).map(key));
                }
            }
        }
        clues
    }

    fn read_document(source: &Source, job: &Job<'_>) -> PatientClues {
        let people = cda::people(source, job).unwrap_or_default();
        let stated = people.numbers.iter().filter(|number| is_link(number));
        let stated = stated.map(|(kind, number)| (*kind, key(number))).collect();
        let attributes = ATTRIBUTES.iter().zip(&people.attributes);
        let birth = attributes.filter(|((_, kind), _)| *kind == Kind::BirthDate);
        let birth = birth.filter_map(|(_, time)| Some((Kind::BirthDate, time.get(..8)?.into())));
        let identifiers = people.patient.into_iter().chain(birth).collect();
        PatientClues { own_numbers: people.numbers, identifiers, stated, ..PatientClues::default() }
    }

    pub(crate) fn numbers(&self) -> impl Iterator<Item = &String> {
        let stated = self.stated.iter().map(|(_, number)| number);
        stated.chain(&self.in_path).chain(&self.in_header).chain(&self.in_text)
    }

    pub(super) fn patient<'r>(&self, registry: &'r PatientRegistry<'_>) -> Option<&'r str> {
        let sole =
            |patients: BTreeSet<&'r str>| patients.first().copied().filter(|_| patients.len() == 1);
        let mut stated = self.stated.iter().map(|(kind, key)| registry.owners(key, Some(*kind)));
        if let Some(patient) = stated.find_map(sole) {
            return Some(patient);
        }
        let [in_path, in_header, in_text] =
            [&self.in_path, &self.in_header, &self.in_text].map(|keys| {
                BTreeSet::from_iter(keys.iter().flat_map(|key| registry.owners(key, None)))
            });
        match (in_path.is_empty(), in_header.is_empty()) {
            (false, true) => sole(in_path),
            (false, false) => sole(&in_path & &in_header),
            (true, false) => sole(&in_header | &in_text),
            (true, true) => None,
        }
    }
}

/// The words with digits that may be record numbers, whole and by their parts: `MRN-48213`. Short
/// numbers count notes, and years and dates are no patient's.
fn numbers(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-');
    let forms = words.flat_map(|word| {
        let digits = word.trim_start_matches(|c: char| c.is_ascii_alphabetic());
        let is_labelled = word[..word.len() - digits.len()].eq_ignore_ascii_case("mrn");
        word.split('-').chain([word]).chain(is_labelled.then_some(digits))
    });
    forms.filter(|number| {
        let digits = number.bytes().filter(u8::is_ascii_digit).count();
        digits >= if digits == number.len() { 5 } else { 3 } && number.len() <= 40
    })
}

/// Whether a finding may be the patient's own number, by the text before it. A short number of an
/// account or a job would equal some patient's by chance.
fn is_patient_number(kind: Kind, number: &str, before: &str) -> bool {
    let last = |bytes| &before[before.floor_char_boundary(before.len().saturating_sub(bytes))..];
    let has = |text: &str, words: &str| {
        let text = text.to_lowercase();
        words.split(' ').any(|word| text.contains(word))
    };
    let label = last(24).rsplit(['\n', '。']).next().unwrap_or_default();
    // The heading of a cell may be in the row above.
    let reach = if before.ends_with('\t') { last(200) } else { label };
    let is_labelled = number.len() > MIN_LONG || has(reach, LABELS);
    (number_rank(kind).is_some() || kind == Kind::UniqueId && is_labelled) && !has(label, RELATIVES)
}

/// The bytes at the top of a note in which its patient's number is expected.
const HEADER: usize = 1_600;
const MIN_LONG: usize = 6;
const MAX_NUMBERS: usize = 128;
const LABELS: &str = "mr record chart patient hospital encounter visit admission \
    病案 病历 住院 门诊 患者 病人 就诊";
const RELATIVES: &str = "mother maternal father spouse donor twin sibling 母 父 配偶 供者";
