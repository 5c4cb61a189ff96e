//! Turns a block into the rows that its release must have, in a form that can wait in the sort.

use std::io;

use foldhash::HashMap;
use medveil_decisions::Decision;
use medveil_deid_core::account::Outcome;
use medveil_deid_core::action::Change;
use medveil_deid_core::merkle::{self, Hash};
use medveil_deid_core::order::RankSort;
use medveil_treatment::{Fate, TableTreatment};

use super::derive::{Block, DerivedBlock, Values};
use super::{TableFile, Totals};
use crate::census::Key;
use crate::labels::RowLabels;
use crate::{Scope, Terms};

/// Which texts a waiting row holds.
pub(super) struct Layout {
    /// The columns of the release in their order, and the variables that may be labels.
    pub(super) columns: Vec<ColumnLayout>,
    /// The columns whose texts are cleaned.
    texts: Vec<usize>,
    positions: HashMap<String, usize>,
}

/// A waiting row has the texts that are marked here, in this order.
#[derive(Clone, Copy)]
pub(super) struct ColumnLayout {
    /// The entry of the dictionary.
    pub(super) at: usize,
    /// The cell that the release must have, unless it is a label.
    pub(super) is_written: bool,
    /// The value after its rule, and its recorded label, if the release has no cell for just that.
    pub(super) is_indirect: bool,
    /// The cell of the source.
    pub(super) has_raw: bool,
}

/// What a row needs besides its texts. It takes the place of a leaf in the sort.
#[derive(Clone, Copy)]
pub(super) struct RowHead {
    pub(super) record: u64,
    pub(super) patient: Option<Key>,
    pub(super) has_earlier_labels: bool,
}

/// The released rows of one block.
#[derive(Default)]
pub(super) struct ExpectedRows {
    bytes: Vec<u8>,
    ends: Vec<usize>,
    /// Each with its row in the block.
    heads: Vec<(usize, RowHead)>,
}

impl Layout {
    pub(super) fn new(
        terms: &Terms<'_>,
        table: &TableTreatment,
        labels: Option<&RowLabels<'_>>,
    ) -> Layout {
        let column = |at: usize| {
            let is_recoded = labels.is_some_and(|labels| labels.is_recoded(at));
            let is_indirect = labels.is_some() && table.is_indirect(at);
            // The source tells an auditor how a cell is false, and explains those of old releases.
            let has_raw = is_recoded || terms.scope == Scope::Sample || !terms.is_recorded();
            let is_written = table.is_written(at);
            (is_written || is_indirect).then_some(ColumnLayout {
                at,
                is_written,
                is_indirect,
                has_raw,
            })
        };
        let is_text = |at: &usize| match &table.columns[*at].fate {
            Fate::Apply { transform, .. } => transform.asks_who(),
            Fate::Keep | Fate::Drop => false,
        };
        let names = table.columns.iter().map(|column| column.finding.name.clone());
        Layout {
            columns: (0..table.columns.len()).filter_map(column).collect(),
            texts: (0..table.columns.len()).filter(is_text).collect(),
            positions: names.zip(0..).collect(),
        }
    }

    pub(super) fn texts(&self) -> &[usize] {
        &self.texts
    }

    pub(super) fn has_raw(&self, at: usize) -> bool {
        self.columns.iter().any(|column| column.at == at && column.has_raw)
    }

    pub(super) fn position(&self, name: &str) -> Option<usize> {
        self.positions.get(name).copied()
    }
}

impl Block<'_> {
    pub(super) fn expected_rows(&self, totals: &mut Totals) -> ExpectedRows {
        let derived = self.derive(totals);
        let is_released = self.judge_fates(&derived, &mut totals.findings);
        let labelled = self.recorded_labels(&derived);
        let last = |at: usize| labelled[at].as_ref().unwrap_or(&derived.columns[at]);
        let rewritten = self.rewritten_columns(&|row, at| last(at).get(row));
        let written = |at: usize| rewritten[at].as_ref().unwrap_or(&derived.columns[at]);
        self.count_outcomes(&is_released, &|at| rewritten[at].as_ref().unwrap_or(last(at)), totals);
        self.count_noise(&derived, &is_released, totals);

        let raw = Vec::from_iter(self.variables.iter().map(Values::raw));
        let mut waiting = Vec::new();
        for &ColumnLayout { at, is_written, is_indirect, has_raw } in &self.table.layout.columns {
            waiting.extend(is_written.then(|| written(at)));
            if is_indirect {
                waiting.extend([&derived.columns[at], last(at)]);
            }
            waiting.extend(has_raw.then(|| &raw[at]));
        }

        let mut rows = ExpectedRows::default();
        for row in (0..self.records.len()).filter(|row| is_released[*row]) {
            waiting.iter().for_each(|values| push_text(&mut rows.bytes, values.get(row)));
            rows.ends.push(rows.bytes.len());
            let has_earlier_labels = self.decisions[row].contains(&Decision::EarlierLabels);
            let (record, patient) = (self.records[row], derived.patients[row]);
            rows.heads.push((row, RowHead { record, patient, has_earlier_labels }));
        }
        totals.records += self.records.len() as u64;
        totals.expected += rows.heads.len() as u64;
        rows
    }

    /// For each recoded variable without a cell of its own: its values with their recorded labels.
    fn recorded_labels<'v>(&self, derived: &DerivedBlock<'v>) -> Vec<Option<Values<'v>>> {
        let mut labelled: Vec<Option<Values<'v>>> = derived.columns.iter().map(|_| None).collect();
        let Some(labels) = &self.table.labels else { return labelled };
        for (row, decisions) in self.decisions.iter().enumerate() {
            for decision in decisions {
                if let Decision::Labelled { place, label } = decision
                    && let Some(at) = self.position(place)
                    && labels.is_recoded(at)
                    && self.table.file.treatment.is_indirect(at)
                {
                    labelled[at].get_or_insert_with(|| derived.columns[at].clone()).set(row, label);
                }
            }
        }
        labelled
    }

    /// The columns of the file that are put together from variables.
    fn rewritten_columns<'v>(
        &self,
        released: &dyn Fn(usize, usize) -> &'v str,
    ) -> Vec<Option<Values<'_>>> {
        let treatment = self.table.file.treatment;
        let column = |at: usize| {
            let is_rewritten = treatment.is_rewritten(at) && treatment.is_written(at);
            is_rewritten.then(|| Values::raw(self.source.get(at).unwrap_or(&self.variables[at])))
        };
        let mut columns = Vec::from_iter((0..treatment.columns.len()).map(column));
        treatment.write_variables((self.source, self.variables), released, &mut |row, at, text| {
            columns[at].iter_mut().for_each(|column| column.set(row, text));
        });
        columns
    }

    /// Counts what became of each value. Labels in the release's own cells are counted there.
    fn count_outcomes<'v>(
        &self,
        is_released: &[bool],
        values: &dyn Fn(usize) -> &'v Values<'v>,
        totals: &mut Totals,
    ) {
        let treatment = self.table.file.treatment;
        let hidden = treatment.hidden_entries(self.source);
        for (at, outcomes) in totals.outcomes.iter_mut().enumerate() {
            let is_counted_later = self.table.shows_labels(at);
            let is_own_cell = treatment.is_rewritten(at) && treatment.is_written(at);
            let values = values(at);
            for (row, is_released) in is_released.iter().enumerate() {
                let is_hidden =
                    !is_own_cell && hidden.get(row).is_some_and(|all| all.contains(&at));
                let released = if is_hidden { "" } else { values.get(row) };
                if !(is_counted_later && *is_released) {
                    outcomes
                        .count(Outcome::of(values.source(row), is_released.then_some(released)));
                }
            }
        }
    }

    fn count_noise(&self, derived: &DerivedBlock<'_>, is_released: &[bool], totals: &mut Totals) {
        let columns = self.table.file.treatment.columns.iter().zip(&derived.columns);
        let noisy = columns.filter(|(column, _)| column.change() == Change::Noised);
        let noisy = Vec::from_iter(
            noisy.map(|(column, values)| (self.table.terms.epsilon(column.rule), values)),
        );
        for row in (0..self.records.len()).filter(|row| is_released[*row] && !noisy.is_empty()) {
            let filled = noisy.iter().filter(|(_, values)| !values.get(row).is_empty());
            let epsilon = filled.fold(0, |sum: u64, (epsilon, _)| sum.saturating_add(*epsilon));
            let findings = &mut totals.findings;
            findings.proof.record_epsilon = findings.proof.record_epsilon.max(epsilon);
            if let Some(patient) = derived.patients[row].filter(|_| epsilon > 0) {
                findings.census.count_noise(patient);
            }
        }
    }
}

impl ExpectedRows {
    /// `first` is the number of the block's first record in its file.
    pub(super) fn sort_into(
        &self,
        sort: &mut RankSort<'_>,
        file: &TableFile<'_>,
        first: u64,
    ) -> io::Result<()> {
        let step = u128::MAX / u128::from(file.records.max(1));
        let ranks = match &file.order {
            Some(order) => order.ranks(self.heads.iter().map(|(_, head)| head.record)),
            None => self
                .heads
                .iter()
                .map(|(row, _)| step.saturating_mul((first + *row as u64).into()))
                .collect(),
        };
        let rows = merkle::records(&self.bytes, &self.ends).zip(&self.heads).zip(ranks);
        for ((bytes, (_, head)), rank) in rows {
            sort.add(bytes, &head.to_bytes(), rank)?;
        }
        Ok(())
    }
}

impl RowHead {
    fn to_bytes(self) -> Hash {
        let flags = u64::from(self.patient.is_some()) | u64::from(self.has_earlier_labels) << 1;
        let words = [self.record, self.patient.unwrap_or(0), flags, 0].map(u64::to_le_bytes);
        std::array::from_fn(|at| words[at / 8][at % 8])
    }

    pub(super) fn from_bytes(bytes: &Hash) -> RowHead {
        let word = |at: usize| u64::from_le_bytes(bytes.as_chunks().0[at]);
        RowHead {
            record: word(0),
            patient: (word(2) & 1 != 0).then(|| word(1)),
            has_earlier_labels: word(2) & 2 != 0,
        }
    }
}

/// Marks a length that follows in four bytes.
const LONG: u8 = u8::MAX;

#[inline]
fn push_text(bytes: &mut Vec<u8>, text: &str) {
    match u8::try_from(text.len()) {
        Ok(length) if length < LONG => bytes.push(length),
        _ => {
            bytes.push(LONG);
            bytes.extend((text.len() as u32).to_le_bytes());
        }
    }
    bytes.extend_from_slice(text.as_bytes());
}

/// Takes the next text of a waiting row.
#[inline]
pub(super) fn take_text<'a>(bytes: &mut &'a [u8]) -> &'a [u8] {
    let (length, rest) = match *bytes {
        [LONG, a, b, c, d, rest @ ..] => (u32::from_le_bytes([*a, *b, *c, *d]) as usize, rest),
        [length, rest @ ..] => (usize::from(*length), rest),
        [] => unreachable!("a row has the texts of its layout"),
    };
    let text;
    (text, *bytes) = rest.split_at(length);
    text
}
