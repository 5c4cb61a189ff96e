//! The readers of a single column. Each looks for one family of kinds.

mod ages;
mod content;
mod date_parts;
mod dates;
mod identifiers;
mod places;
mod suspicions;

use medveil_identifiers::kind::Kind;

use crate::draft::Verdict;
use crate::evidence::Clue;
use crate::header::Header;
use crate::model::{Column, ValueType};
use crate::profile::ColumnProfile;
use crate::text;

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

impl Candidate<'_> {
    /// Whether no word of the header is in any vocabulary: `q17`, `RIDRETH`, `jzlb`.
    pub(super) fn is_opaque(&self) -> bool {
        let is_anonymous = crate::header::is_anonymous(&self.header.joined);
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
    fn names_quantity(&self) -> bool {
        let has = |listed: &str| match listed.is_ascii() {
            true => self.header.words.iter().any(|word| word == listed),
            false => self.header.joined.contains(listed),
        };
        super::words::words().quantity.split_whitespace().any(has)
    }

    fn distinct(&self) -> u64 {
        self.profile.values.distinct()
    }

    /// The percentage of values that are numbers in this range.
    fn within(&self, low: f64, high: f64) -> usize {
        self.profile.percent(|value| text::number(value).is_some_and(|n| low <= n && n <= high))
    }

    fn numbers(&self) -> usize {
        self.within(f64::MIN, f64::MAX)
    }

    /// Whether any value is a number in this range.
    fn reaches(&self, low: f64, high: f64) -> bool {
        self.profile.texts().filter_map(text::number).any(|n| low <= n && n <= high)
    }

    fn has_fractions(&self) -> bool {
        self.profile.percent(|value| text::number(value).is_some_and(|n| n.fract() != 0.0)) >= 20
    }
}

impl Reading {
    fn unless_shared(self, value_type: ValueType, kind: Option<Kind>) -> Reading {
        Reading { verdict: self.verdict.unless_shared(value_type, kind) }
    }
}

/// A header that names a kind, above values that fit it.
const NAMED: &[Clue] = &[Clue::Header, Clue::Fit];
