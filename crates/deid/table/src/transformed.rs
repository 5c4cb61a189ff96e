//! A block after the plan's actions, which later steps may amend.

use std::borrow::Cow;

use medveil_decisions::Emptied;
use medveil_deid_core::action::Refusal;
use medveil_deid_core::cell::is_missing;
use medveil_deid_core::spans::CleanedText;
use medveil_treatment::Fate;

use crate::bind::Binding;
use crate::block::{ColumnBlock, NewColumn, NewValue};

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
        for (row, code) in cells {
            let text = text(code);
            new.set(row, if text.is_empty() { NewValue::Removed } else { NewValue::New(text) });
        }
    }

    /// Whether a cell has a mark for a missing value, such as `NA`, and leaves empty. Nothing is
    /// lost by that.
    pub(super) fn is_null_mark(&self, rows: &ColumnBlock, row: usize, column: usize) -> bool {
        self.columns[column].as_ref().is_some_and(|new| matches!(new.get(row), NewValue::Removed))
            && is_missing(rows.text(row, column))
    }

    /// Every column before and after the plan, for steps that read whole records.
    pub(super) fn compared<'a>(
        &'a self,
        binding: &Binding,
        rows: &'a ColumnBlock,
    ) -> Vec<ComparedColumn<'a>> {
        (0..rows.columns.len()).map(|at| self.compare(binding, rows, at)).collect()
    }

    pub(super) fn compare<'a>(
        &'a self,
        binding: &Binding,
        rows: &'a ColumnBlock,
        at: usize,
    ) -> ComparedColumn<'a> {
        ComparedColumn {
            values: rows.columns[at].values(),
            codes: rows.columns[at].codes(),
            new: self.columns[at].as_ref(),
            is_released: binding.columns[at].released(),
        }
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

/// One column of a block, before and after the plan.
pub(super) struct ComparedColumn<'a> {
    values: Vec<&'a str>,
    codes: &'a [u32],
    new: Option<&'a NewColumn>,
    is_released: bool,
}

impl<'a> ComparedColumn<'a> {
    /// The raw and the released text of a row.
    #[inline(always)]
    pub(super) fn cell(&self, row: usize) -> [&'a str; 2] {
        let raw = self.values[self.codes[row] as usize];
        match self.new.map(|new| new.get(row)) {
            None | Some(NewValue::Kept) if self.is_released => [raw, raw],
            Some(NewValue::New(text)) if self.is_released => [raw, text],
            _ => [raw, ""],
        }
    }
}
