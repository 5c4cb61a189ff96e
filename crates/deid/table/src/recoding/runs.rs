//! The records of a visit stand together and have the same dates, so one is read for all.

use std::ops::Range;

use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::transformed::TransformedBlock;

/// Cuts a block into runs of records that have the same patient and the same cells in `columns`,
/// before and after the plan. Only the records that `is_wanted` accepts are in a run.
pub(super) fn runs(
    (binding, rows, done): (&Binding, &ColumnBlock, &TransformedBlock),
    columns: &[usize],
    is_wanted: impl Fn(usize) -> bool,
) -> Vec<Range<usize>> {
    let mut repeats = vec![true; rows.rows().saturating_sub(1)];
    for at in columns.iter().chain(&binding.patient) {
        for (repeats, pair) in repeats.iter_mut().zip(rows.columns[*at].codes().windows(2)) {
            *repeats &= pair[0] == pair[1];
        }
    }
    let changed = Vec::from_iter(columns.iter().filter_map(|at| done.columns[*at].as_ref()));
    let mut runs = Vec::<Range<usize>>::new();
    for row in (0..rows.rows()).filter(|row| is_wanted(*row)) {
        match runs.last_mut().filter(|run| run.end == row && repeats[row - 1]) {
            Some(run) if changed.iter().all(|new| new.place(row) == new.place(row - 1)) => {
                run.end += 1
            }
            _ => runs.push(row..row + 1),
        }
    }
    runs
}

/// New texts for runs of records in one column.
#[derive(Default)]
pub(super) struct RunTexts {
    text: String,
    /// The records of each run, and the place of its text.
    runs: Vec<(Range<usize>, Range<usize>)>,
}

impl RunTexts {
    /// Gives a run the text that `write` appends, unless it returns `None`.
    pub(super) fn push(
        &mut self,
        run: &Range<usize>,
        write: impl FnOnce(&mut String) -> Option<()>,
    ) {
        let start = self.text.len();
        match write(&mut self.text) {
            Some(()) => self.runs.push((run.clone(), start..self.text.len())),
            None => self.text.truncate(start),
        }
    }

    pub(super) fn overwrite(&self, rows: &ColumnBlock, column: usize, done: &mut TransformedBlock) {
        let runs = self.runs.iter().enumerate();
        let cells = runs.flat_map(|(code, (run, _))| run.clone().map(move |row| (row, code)));
        done.overwrite_by_code(rows, column, cells, |code| &self.text[self.runs[code].1.clone()]);
    }
}
