//! A block after the plan's actions, which later steps may amend.

use std::borrow::Cow;
use std::ops::Range;

use foldhash::HashMap;
use medveil_decisions::Emptied;
use medveil_deid_core::action::Refusal;
use medveil_deid_core::cell::is_missing;
use medveil_deid_core::spans::CleanedText;
use medveil_risk::CodedColumn;
use medveil_treatment::Fate;

use crate::bind::Binding;
use crate::block::{CodeMap, ColumnBlock, ColumnForms, NewColumn, NewValue};

/// The result for a block, column by column.
pub(super) struct TransformedBlock {
    /// One entry for each column; `None` if all of it is kept or dropped.
    pub columns: Vec<Option<NewColumn>>,
    /// Whether each record is dropped.
    pub dropped: Vec<bool>,
    /// Whether each record has no value at all, and so belongs to nobody.
    pub empty: Vec<bool>,
    /// Whether the pass skips each record. It then counts as empty, and may be left raw.
    pub skipped: Vec<bool>,
    /// The number of values that each action could not read.
    pub invalid: Vec<u64>,
    /// The decisions that the results do not show, each with its row and column.
    pub decisions: Vec<(usize, usize, CellDecision)>,
    /// For each column, the first value that was removed because its action could not read it: the
    /// reason and the record, from 1.
    pub refused: Vec<Option<(Refusal, u64)>>,
    /// The number of records that are dropped because another table left out their patient or
    /// visit.
    pub followed: u64,
    /// For each recoded column of ages: the first age of the rows that show a later one.
    pub first_ages: Vec<(usize, Vec<Option<String>>)>,
}

/// Why a cell is not what its rule makes of it.
#[derive(Clone)]
pub(super) enum CellDecision {
    Emptied(Emptied),
    Cleaned(Vec<CleanedText>),
    Oldest,
    Copied,
}

impl TransformedBlock {
    /// Drops records without any value. Spreadsheets write them for rows that were cleared.
    pub(super) fn drop_empty(&mut self) {
        self.dropped.iter_mut().zip(&self.empty).for_each(|(dropped, empty)| *dropped |= empty);
    }

    /// The label by which a cell counts towards k, if it shows a later age that follows from it.
    pub(super) fn first_age(&self, row: usize, column: usize) -> Option<&str> {
        self.first_ages.iter().find(|(at, _)| *at == column)?.1[row].as_deref()
    }

    /// Whether a record is released and has a value.
    pub(super) fn is_somebody(&self, row: usize) -> bool {
        !self.dropped[row] && !self.empty[row]
    }

    /// Replaces the result for a cell, and notes why. An empty text removes the value.
    pub(super) fn decide(&mut self, (row, column): (usize, usize), text: &str, why: CellDecision) {
        let rows = self.dropped.len();
        let new = self.columns[column].get_or_insert_with(|| NewColumn::unchanged(rows));
        new.set(row, if text.is_empty() { NewValue::Removed } else { NewValue::New(text) });
        self.decisions.push((row, column, why));
    }

    /// Removes the values of a column in these rows.
    pub(super) fn empty_cells(&mut self, column: usize, rows: Vec<usize>, reason: Emptied) {
        for row in rows {
            self.decide((row, column), "", CellDecision::Emptied(reason));
        }
    }

    /// Replaces the results for some cells of a column. An empty text removes the value.
    pub(super) fn overwrite<'a>(
        &mut self,
        rows: &ColumnBlock,
        column: usize,
        cells: impl Iterator<Item = (usize, Cow<'a, str>)>,
    ) {
        let (changed, texts): (Vec<usize>, Vec<Cow<'a, str>>) = cells.unzip();
        self.overwrite_by_code(rows, column, changed.into_iter().zip(0..), |code| &texts[code]);
    }

    /// The same for cells that share their texts. `cells` has each row with the code of its text.
    pub(super) fn overwrite_by_code<'a>(
        &mut self,
        rows: &ColumnBlock,
        column: usize,
        cells: impl Iterator<Item = (usize, usize)>,
        text: impl Fn(usize) -> &'a str,
    ) {
        // A typed format builds a recoded column again in every block, even without `cells`.
        let new = self.columns[column].get_or_insert_with(|| NewColumn::unchanged(rows.rows()));
        // Rows with one text share its code, so that later stages see it once.
        let mut shared = HashMap::default();
        let mut last = None;
        for (row, code) in cells {
            if last.is_none_or(|(known, _)| known != code) {
                let own = shared.entry(code).or_insert_with(|| match text(code) {
                    "" => new.add(NewValue::Removed),
                    text => new.add(NewValue::New(text)),
                });
                last = Some((code, *own));
            }
            if let Some((_, own)) = last {
                new.set_code(row, own);
            }
        }
    }

    /// Whether a cell has a mark for a missing value, such as `NA`, and leaves empty. Nothing is
    /// lost by that.
    pub(super) fn is_null_mark(&self, rows: &ColumnBlock, row: usize, column: usize) -> bool {
        self.columns[column].as_ref().is_some_and(|new| matches!(new.get(row), NewValue::Removed))
            && is_missing(rows.text(row, column))
    }

    /// The columns that `is_wanted` accepts, before and after the plan. The others are empty.
    /// `hidden` has the entries that each row still loses when it is written.
    pub(super) fn coded_columns<'a>(
        &'a self,
        binding: &Binding,
        rows: &'a ColumnBlock,
        hidden: &[Vec<usize>],
        is_wanted: impl Fn(usize) -> bool,
    ) -> Vec<CodedColumn<'a>> {
        let taken = self.taken_rows();
        let coded = |at| is_wanted(at).then(|| self.coded_column(binding, rows, &taken, at));
        let columns = (0..rows.columns.len()).map(|at| coded(at).unwrap_or_default());
        let mut columns = Vec::from_iter(columns);
        for (row, entries) in hidden.iter().enumerate() {
            entries.iter().for_each(|at| columns[*at].hidden_rows.push(row));
        }
        columns
    }

    /// One column before and after the plan. Only the `taken` rows may be read.
    pub(super) fn coded_column<'a>(
        &'a self,
        binding: &Binding,
        rows: &'a ColumnBlock,
        taken: &[Range<usize>],
        at: usize,
    ) -> CodedColumn<'a> {
        let (raw, is_released) = (&rows.columns[at], binding.columns[at].released());
        let new = self.columns[at].as_ref().filter(|_| is_released);
        let mut pairs = Vec::with_capacity(raw.value_count());
        let map = CodeMap { raw: Some(raw), new, forms: ColumnForms::NONE };
        let codes = map.codes(rows.rows(), taken, |cell| {
            pairs.push([cell.raw, if is_released { cell.released() } else { "" }]);
        });
        CodedColumn { pairs, codes, hidden_rows: Vec::new() }
    }

    /// A column of the file as it is written.
    pub(super) fn written<'a>(&'a self, source: &'a ColumnBlock, at: usize) -> CodeMap<'a> {
        let raw = source.columns.get(at);
        let forms = raw.map_or(ColumnForms::NONE, |_| source.forms.column(at));
        CodeMap { raw, new: self.columns[at].as_ref(), forms }
    }

    /// The runs of rows that the pass does not skip.
    pub(super) fn taken_rows(&self) -> Vec<Range<usize>> {
        let (mut all, mut start) = (Vec::new(), 0);
        for run in self.skipped.chunk_by(bool::eq) {
            all.extend((!run[0]).then_some(start..start + run.len()));
            start += run.len();
        }
        all
    }

    /// The released text of a cell. It is empty if nothing is released.
    #[inline(always)]
    pub(super) fn released<'a>(
        &'a self,
        binding: &Binding,
        rows: &'a ColumnBlock,
        row: usize,
        column: usize,
    ) -> &'a str {
        match (&binding.columns[column].fate, &self.columns[column]) {
            (Fate::Drop, _) => "",
            (_, None) => rows.text(row, column),
            (_, Some(new)) => match new.get(row) {
                NewValue::Kept => rows.text(row, column),
                NewValue::Removed => "",
                NewValue::New(text) => text,
            },
        }
    }
}
