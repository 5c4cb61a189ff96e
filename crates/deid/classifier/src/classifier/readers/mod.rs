//! The readers of a single column. Each looks for one family of kinds.

mod ages;
mod content;
mod date_parts;
mod dates;
mod identifiers;
mod places;
mod suspicions;

use medveil_identifiers::kind::Kind;
use medveil_schema::evidence::Clue;
use medveil_schema::header::Header;
use medveil_schema::model::Column;
use medveil_schema::{ValueType, text};

use crate::draft::Verdict;
use crate::profile::ColumnProfile;

/// A column under its name, or under its label.
#[derive(Clone, Copy)]
pub(super) struct Candidate<'a> {
    pub(super) profile: &'a ColumnProfile,
    pub(super) header: &'a Header,
    /// What the header means by itself.
    pub(super) named: Option<Kind>,
    /// What the detector proposes, from the header and the first values.
    pub(super) proposed: Option<Kind>,
    /// Whether the proposal rests on a clear header.
    pub(super) is_named: bool,
    /// Whether the header is a label. A label is a sentence, and may mention what it does not hold.
    pub(super) is_label: bool,
}

/// One answer to what a column is, with its clues.
pub(super) struct Reading {
    pub(super) verdict: Verdict,
}

/// All readings of a column, the more specific first.
pub(super) fn read(column: &Candidate<'_>) -> Vec<Reading> {
    if column.distinct() == 0 {
        return vec![content::empty(column)];
    }
    let readers = [
        dates::read,
        date_parts::read,
        ages::read,
        places::read,
        identifiers::read,
        identifiers::refuted,
    ];
    let mut readings: Vec<Reading> = readers.iter().filter_map(|read| read(column)).collect();
    // Telling terms from typed text is slow, and cannot outweigh a clear reading.
    let is_clear = |reading: &Reading| {
        super::weigh::points(&reading.verdict.grounds.clues) >= super::weigh::CLEAR
    };
    if !readings.iter().any(is_clear) {
        let content = content::read(column);
        let suspicion = suspicions::read(column, &content.verdict.column);
        readings.extend([content].into_iter().chain(suspicion));
    }
    readings
}

impl<'a> Candidate<'a> {
    /// A column of which only the values and the words of the header count.
    pub(super) fn bare(profile: &'a ColumnProfile, header: &'a Header) -> Candidate<'a> {
        let named = medveil_detect::header_kind(&profile.finding.name);
        Candidate { profile, header, named, proposed: None, is_named: false, is_label: false }
    }

    pub(super) fn are_clinical_codes(&self) -> bool {
        content::are_clinical_codes(self)
    }

    /// Whether no word of the header is in any vocabulary: `q17`, `RIDRETH`, `jzlb`.
    pub(super) fn is_opaque(&self) -> bool {
        let is_anonymous = medveil_schema::header::is_anonymous(&self.header.joined);
        let is_known = |word: &String| !word.is_ascii() || word.len() > 2 && text::is_common(word);
        is_anonymous || self.named.is_none() && !self.header.words.iter().any(is_known)
    }

    fn reading(
        &self,
        value_type: ValueType,
        kind: impl Into<Option<Kind>>,
        clues: &[Clue],
    ) -> Reading {
        let name = self.profile.finding.name.clone();
        let mut verdict = Verdict::new(Column { name, ..Column::default() });
        verdict.revise(value_type, kind.into(), clues);
        Reading { verdict }
    }

    /// Whether the header says that its numbers count or measure something. Only whole words do:
    /// `county` and `account` are no `count`.
    pub(super) fn names_quantity(&self) -> bool {
        self.header.has_whole(&super::words::words().quantity)
    }

    /// Whether the header names what is measured, or its unit, and no key.
    pub(super) fn names_measure(&self) -> bool {
        let header = self.header;
        let words = super::words::words();
        let name = &self.profile.finding.name;
        let unit = name.split_once(['(', '（', '[']).map(|(_, unit)| super::header(unit));
        !header.is_key()
            && !header.is_code()
            && (self.names_quantity()
                || header.has_whole(&words.measure)
                || header.ends(&words.measure_endings)
                || unit.is_some_and(|unit| unit.has_whole(&words.measure_units)))
    }

    pub(super) fn distinct(&self) -> u64 {
        self.profile.values.distinct()
    }

    /// The percentage of values that are numbers in this range.
    pub(super) fn within(&self, low: f64, high: f64) -> usize {
        self.profile.percent_of_numbers(|number| low <= number && number <= high)
    }

    pub(super) fn numbers(&self) -> usize {
        self.within(f64::MIN, f64::MAX)
    }

    /// Whether any value is a number in this range.
    pub(super) fn reaches(&self, low: f64, high: f64) -> bool {
        self.profile.numbers().any(|number| low <= number && number <= high)
    }

    pub(super) fn has_fractions(&self) -> bool {
        self.profile.percent_of_numbers(|number| number.fract() != 0.0) >= 20
    }
}

impl Reading {
    fn unless_shared(self, value_type: ValueType, kind: Option<Kind>) -> Reading {
        Reading { verdict: self.verdict.unless_shared(value_type, kind) }
    }
}

/// A header that names a kind, above values that fit it.
const NAMED: &[Clue] = &[Clue::Header, Clue::Fit];
