//! A block after the plan's actions, which later steps may amend.

use std::borrow::Cow;

use medveil_deid_core::action::{Change, Refusal};
use medveil_deid_core::cell::is_missing;
use medveil_deid_core::job::Counts;

use crate::bind::Binding;
use crate::block::{ColumnBlock, NewColumn, NewValue};
use crate::fate::Fate;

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
    /// The number of values that each action kept, changed or removed.
    pub counts: Vec<Counts>,
    /// For each column, the first value that was removed because its action could not read it: the
    /// reason and the record, from 1.
    pub refused: Vec<Option<(Refusal, u64)>>,
    /// The number of records that are dropped because another table left out their patient or
    /// visit.
    pub followed: u64,
    /// For each recoded column of ages: the first age of the rows that show a later one.
    pub first_ages: Vec<(usize, Vec<Option<String>>)>,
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

    /// Replaces the results for some cells of a column. `cells` has their rows in order, each with
    /// its new text, or `None` to remove the value.
    pub(super) fn amend(&mut self, column: usize, cells: &[(usize, Option<&str>)]) {
        if cells.is_empty() {
            return;
        }
        let (rows, counts) = (self.dropped.len(), &mut self.counts[column]);
        let new = self.columns[column].get_or_insert_with(|| NewColumn::unchanged(rows));
        for &(row, text) in cells {
            match new.get(row) {
                NewValue::Kept => counts.kept -= 1,
                NewValue::Removed => counts.removed -= 1,
                NewValue::New(_) => counts.changed -= 1,
            }
            match text {
                Some(_) => counts.changed += 1,
                None => counts.removed += 1,
            }
            new.set(row, text.map_or(NewValue::Removed, NewValue::New));
        }
    }

    /// Like [`amend`](Self::amend), also for cells that were empty or invalid. An empty text
    /// removes the value.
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
        let raw = rows.columns[column].codes();
        let (mut were_kept, mut were_empty, mut were_removed) = (0, 0, 0);
        cells.for_each(|(row, code)| {
            match new.get(row) {
                NewValue::Kept => {
                    were_kept += 1;
                    were_empty += u64::from(raw[row] == medveil_columns::EMPTY_CODE);
                }
                NewValue::Removed => were_removed += 1,
                NewValue::New(_) => {}
            }
            new.set(
                row,
                match text(code) {
                    "" => NewValue::Removed,
                    text => NewValue::New(text),
                },
            );
        });

        // An emptied cell counts as changed, also after an earlier call. In a kept column,
        // `removed` counts identifiers that were found.
        let counts = &mut self.counts[column];
        let empty = counts.empty.min(were_empty);
        let invalid = counts.invalid.min(were_removed);
        let removed = counts.removed.min(were_removed - invalid);
        counts.empty -= empty;
        counts.kept -= were_kept - empty;
        counts.invalid -= invalid;
        counts.removed -= removed;
        counts.changed += were_kept + invalid + removed;
    }

    /// Whether a cell has a mark for a missing value, such as `NA`, and leaves empty. Nothing is
    /// lost by that.
    pub(super) fn is_null_mark(&self, rows: &ColumnBlock, row: usize, column: usize) -> bool {
        self.columns[column].as_ref().is_some_and(|new| matches!(new.get(row), NewValue::Removed))
            && is_missing(rows.text(row, column))
    }

    /// Counts such marks as empty cells, unless the action removes every value. No cell may be
    /// changed afterwards.
    pub(super) fn count_null_marks(&mut self, binding: &Binding, rows: &ColumnBlock) {
        for (at, column) in binding.columns.iter().enumerate() {
            if self.counts[at].removed > 0 && column.change() != Change::Removed {
                let missing = rows.columns[at].map(is_missing);
                let marks = (0..rows.rows())
                    .filter(|row| missing[*row] && self.is_null_mark(rows, *row, at));
                let marks = self.counts[at].removed.min(marks.count() as u64);
                self.counts[at].removed -= marks;
                self.counts[at].empty += marks;
            }
        }
    }

    /// Every column before and after the plan, for steps that read whole records.
    pub(super) fn compared<'a>(
        &'a self,
        binding: &Binding,
        rows: &'a ColumnBlock,
    ) -> Vec<ComparedColumn<'a>> {
        let columns = rows.columns.iter().zip(&self.columns).zip(&binding.columns);
        columns
            .map(|((old, new), bound)| ComparedColumn {
                values: old.values(),
                codes: old.codes(),
                new: new.as_ref(),
                is_released: bound.released(),
            })
            .collect()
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
