//! Finds positive evidence that a column identifies.
//!
//! Most unknown words are drugs, and most numbers below 100 are no ages. Questions about all of
//! them teach a steward to answer without reading. So the lack of a known meaning is no sign.
//! What a kept column must show instead is in [`keeping`](super::keeping).

use std::collections::BTreeSet;

use medveil_detect::hidden_identifier;
use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::evidence::{Assessment, Clue};
use medveil_schema::{ValueType, text};

use super::precautions::is_clinical;
use super::readers::Candidate;
use super::weigh::is_identifying;
use super::words::{lists, words};
use crate::draft::{Draft, Field, Origin};

/// `assessments` are in the order of the tables' fields.
pub(crate) fn note_signs(tables: &[Draft], assessments: &mut [Assessment]) {
    let fields = tables.iter().flat_map(|draft| &draft.fields);
    let certain = fields.clone().filter(|field| !is_precaution(field));
    let certain_keys: BTreeSet<&String> = certain.flat_map(|it| &it.verdict.column.key).collect();
    let mut found: BTreeSet<Kind> = fields.filter_map(|field| field.verdict.column.kind).collect();
    // A birth date already tells the age.
    if found.contains(&Kind::BirthDate) {
        found.insert(Kind::Age);
    }

    let mut assessments = assessments.iter_mut();
    for draft in tables {
        let mut kinds = draft.fields.iter().filter_map(|field| field.verdict.column.kind);
        let lists_people = kinds.any(|it| matches!(it, Kind::Age | Kind::BirthDate | Kind::Sex));
        for ((at, field), assessment) in draft.fields.iter().enumerate().zip(&mut assessments) {
            let column = &field.verdict.column;
            let is_joined = column.key.as_ref().is_some_and(|key| certain_keys.contains(key));
            assessment.sign = if is_joined || draft.link == Some(at) {
                None
            } else if is_precaution(field) {
                Some(Clue::Precaution)
            } else if column.kind.is_some_and(is_identifying) {
                None
            } else {
                let suspect = Suspect {
                    field,
                    values: Candidate::bare(&field.glimpse, &field.header),
                    lists_people,
                    is_first: at == 0,
                    is_reference: draft.table.reference,
                };
                let is_tested = field.origin != Origin::Standard
                    && !column.reviewed
                    && !draft.table.reference
                    && column.value_type != ValueType::Public;
                let objection = || is_tested.then(|| super::keeping::objection(draft, at))?;
                suspect.sign(assessment, &found).or_else(objection)
            };
        }
    }
}

fn is_precaution(field: &Field) -> bool {
    field.verdict.grounds.clues.contains(&Clue::Precaution)
}

/// A column that leaves as study content, or as cleaned text.
struct Suspect<'a> {
    field: &'a Field,
    values: Candidate<'a>,
    /// Whether its table has ages, births or sexes.
    lists_people: bool,
    is_reference: bool,
    is_first: bool,
}

impl Suspect<'_> {
    /// `found` has the kinds of the extract's columns.
    fn sign(&self, assessment: &Assessment, found: &BTreeSet<Kind>) -> Option<Clue> {
        let column = &self.field.verdict.column;
        let is_text =
            column.kind == Some(Kind::FreeText) || column.value_type == ValueType::Narrative;
        if is_text && self.tells_of_people() {
            return Some(Clue::Typed);
        }
        if self.is_reference || column.value_type == ValueType::Public {
            return None;
        }
        if self.has_day_numbers() {
            return Some(Clue::DayNumbers);
        }
        let is_unknown = is_text || matches!(column.kind, None | Some(Kind::Measure));
        self.for_runner_up(assessment, found).or_else(|| match is_unknown {
            true if is_clinical(self.values.header) => None,
            true if self.has_serial_numbers() && !self.values.names_measure() => Some(Clue::Serial),
            true => self.has_proper_names().then_some(Clue::ProperNames),
            false => None,
        })
    }

    /// What supports the classifier's second reading.
    fn for_runner_up(&self, assessment: &Assessment, found: &BTreeSet<Kind>) -> Option<Clue> {
        let kind = assessment.runner_up_kind().filter(|kind| is_identifying(*kind))?;
        let (values, evidence) = (&self.values, &assessment.evidence);
        if evidence.contains(&Clue::Misfit) {
            let may_fit = match kind {
                Kind::EventDate => values.header.is_date(),
                _ if kind.class() == Class::DirectIdentifier => self.has_one_length(4),
                _ => values.distinct() > 1,
            };
            return (may_fit && !values.has_fractions()).then_some(Clue::OtherNotation);
        }
        let rival = self.field.verdict.grounds.runner_up.as_ref();
        if rival.is_some_and(|(_, clues)| clues.contains(&Clue::HeaderHint)) {
            return Some(Clue::HeaderHint);
        }
        match kind {
            Kind::BirthDate => Some(Clue::LikelyForm),
            Kind::EventDate if evidence.contains(&Clue::Neighbours) => Some(Clue::Neighbours),
            Kind::EventDate if self.lists_people && self.is_evenly_spread() => {
                Some(Clue::LikelyForm)
            }
            Kind::Age if values.header.has(&words().days) => Some(Clue::LikelyForm),
            _ if !values.is_opaque() || is_clinical(values.header) => None,
            Kind::Age | Kind::Sex if !found.contains(&kind) => Some(Clue::Lacking),
            Kind::Postcode | Kind::Geography if self.lists_people && self.has_one_length(5) => {
                Some(Clue::AreaCodes)
            }
            _ => None,
        }
    }

    /// Whether typed text has remarks, sentences or identifiers, and not just lists of terms.
    fn tells_of_people(&self) -> bool {
        let Candidate { profile, header, named, .. } = self.values;
        let is_note = header.has(&words().remark) || header.is_note();
        let is_named = named == Some(Kind::FreeText) && profile.percent(text::is_prose) >= 30;
        let is_written =
            is_note || self.is_varied() && (is_named || profile.percent(narrates) >= 20);
        is_written && !self.is_reference
            || profile.texts().any(|it| text::has_full_name(it) || hidden_identifier(it).is_some())
            || !self.is_reference && profile.rough_percent(has_name_or_place) >= 20
    }

    fn has_serial_numbers(&self) -> bool {
        // Large measurements are rounded.
        let is_long = |it: &str| text::is_digits(it) && it.len() >= 7 && !it.ends_with("00");
        let leads_rows = self.is_first && self.field.values.range.is_some();
        self.field.values.is_unique
            && self.field.values.sample.distinct() >= 20
            && (self.values.is_opaque() && (leads_rows || self.has_one_length(4))
                || self.has_one_length(6)
                || self.values.profile.percent(is_long) >= 80)
            && !self.values.are_clinical_codes()
    }

    /// Durations begin near zero, and the days of a calendar do not.
    fn has_day_numbers(&self) -> bool {
        let Candidate { header, .. } = self.values;
        header.ends(&words().dated_event)
            && !is_clinical(header)
            && self.values.distinct() >= 20
            && self
                .field
                .values
                .range
                .is_some_and(|(low, high)| low >= 3000 && high <= 50_000 && high <= 2 * low)
    }

    fn has_proper_names(&self) -> bool {
        let profile = self.values.profile;
        let is_typed = self.field.verdict.column.kind == Some(Kind::FreeText);
        let is_personal = self.lists_people && (is_typed || self.values.is_opaque());
        self.values.distinct() >= 3
            && profile.rough_percent(may_be_proper) >= 60
            && (is_personal || profile.rough_percent(has_name_or_place) >= 30)
    }

    /// Whether several values have digits, and nearly all one length of at least `shortest`.
    fn has_one_length(&self, shortest: usize) -> bool {
        let profile = self.values.profile;
        self.values.distinct() >= 3
            && !self.values.has_fractions()
            && (shortest..=20).any(|length| {
                profile.percent(|it| it.len() == length && text::count_digits(it) >= 2) >= 90
            })
    }

    /// Months and days are about equally common. Counts and scores are not.
    fn is_evenly_spread(&self) -> bool {
        let counts = self.values.profile.values.entries.values().map(|(_, count)| *count);
        let mut counts = Vec::from_iter(counts);
        counts.sort_unstable();
        matches!(counts[..], [_, low, .., high, _] if high <= 3 * low)
    }

    /// Whether the values are more than a few stock phrases.
    fn is_varied(&self) -> bool {
        let mut counts = self.values.profile.values.entries.values();
        self.values.distinct() > 12 || counts.any(|(_, count)| *count == 1)
    }
}

fn narrates(value: &str) -> bool {
    let is_narration = |word: &str| lists(&words().narration, &word.to_lowercase());
    value.contains('。')
        || value.contains("患者")
        || text::words(value).any(is_narration)
        || text::is_prose(value) && (value.contains(". ") || value.ends_with('.'))
}

fn has_name_or_place(value: &str) -> bool {
    text::suspected(value).is_some_and(is_identifying)
}

/// Whether a short value has a capitalised word that is neither everyday nor medical.
fn may_be_proper(value: &str) -> bool {
    let is_proper = |word: &str| {
        let (lower, mut endings) =
            (word.to_lowercase(), words().clinical_endings.split_whitespace());
        word.len() > 3
            && word.starts_with(char::is_uppercase)
            && !text::is_common(word)
            && !endings.any(|ending| lower.ends_with(ending))
    };
    !text::is_prose(value)
        && (text::words(value).any(is_proper) || !value.is_ascii() && has_name_or_place(value))
}
