//! Counts the outcomes of a column's values, for the receipt and for the account of a run.

use std::borrow::Cow;
use std::ops::Range;

use medveil_deid_core::account::{Entry, Outcome, Outcomes};

use crate::block::CodedColumn;

/// The bits of a cell's state: all that decides how it counts, besides its texts.
pub(crate) const WITHHELD: u8 = 1;
pub(crate) const HIDDEN: u8 = 2;
pub(crate) const NEWCOMER: u8 = 4;
pub(crate) const IGNORED: u8 = 8;

/// How each row of a block counts.
#[derive(Clone)]
pub struct RowStates {
    states: Vec<u8>,
    /// The runs of rows in each state that counts.
    runs: [Vec<Range<usize>>; IGNORED as usize],
}

impl RowStates {
    /// Every row counts, and those that are `dropped` count as withheld.
    pub fn of_release(dropped: &[bool]) -> RowStates {
        RowStates::new(dropped.iter().map(|dropped| if *dropped { WITHHELD } else { 0 }).collect())
    }

    pub(crate) fn new(states: Vec<u8>) -> RowStates {
        let mut runs: [Vec<Range<usize>>; IGNORED as usize] = Default::default();
        let mut start = 0;
        for run in states.chunk_by(u8::eq) {
            if let Some(own) = runs.get_mut(usize::from(run[0])) {
                own.push(start..start + run.len());
            }
            start += run.len();
        }
        RowStates { states, runs }
    }

    /// What has become of the values of a column.
    pub fn count(&self, cells: &CodedColumn<'_>) -> Entry {
        self.in_column(cells).count_codes(cells)
    }

    pub(crate) fn get(&self, row: usize) -> u8 {
        self.states[row]
    }

    /// The states with the rows in which this column is hidden.
    pub(crate) fn in_column(&self, cells: &CodedColumn<'_>) -> Cow<'_, RowStates> {
        if cells.hidden_rows.is_empty() {
            return Cow::Borrowed(self);
        }
        let mut states = self.states.clone();
        for row in cells.hidden_rows.iter().filter(|row| **row < self.states.len()) {
            states[*row] |= HIDDEN;
        }
        Cow::Owned(RowStates::new(states))
    }

    /// Like [`count`](Self::count), for states that already have the column's hidden rows.
    pub(crate) fn count_codes(&self, cells: &CodedColumn<'_>) -> Entry {
        let mut entry = Entry::default();
        for (state, runs) in (0..).zip(&self.runs).filter(|(_, runs)| !runs.is_empty()) {
            add(&mut entry, count_rows(cells, runs, state), state);
        }
        entry
    }
}

/// The outcomes of some rows that are all in one state.
fn count_rows(cells: &CodedColumn<'_>, runs: &[Range<usize>], state: u8) -> Outcomes {
    let codes = || runs.iter().map(|run| &cells.codes[run.clone()]);
    let rows: usize = runs.iter().map(Range::len).sum();
    let mut outcomes = Outcomes::default();

    // A few rows, such as the withheld ones, are not worth judging every code.
    if 2 * rows < cells.pairs.len() {
        codes()
            .flatten()
            .for_each(|code| outcomes.count(outcome(cells.pairs[*code as usize], state)));
        return outcomes;
    }

    // Filled cells usually fare alike. Then only the first code, that of empty cells, is counted.
    let judged = Vec::from_iter(cells.pairs.iter().map(|cell| outcome(*cell, state)));
    if let [first, rest @ .., last] = &judged[..]
        && rest.iter().all(|other| other == last)
    {
        let zeros =
            |codes: &[u32]| codes.iter().fold(0_u32, |n, code| n.wrapping_add((*code == 0).into()));
        let with_first: u64 = codes().map(|codes| u64::from(zeros(codes))).sum();
        *counter(&mut outcomes, *first) += with_first;
        *counter(&mut outcomes, *last) += rows as u64 - with_first;
    } else {
        codes().flatten().for_each(|code| outcomes.count(judged[*code as usize]));
    }
    outcomes
}

fn counter(outcomes: &mut Outcomes, outcome: Outcome) -> &mut u64 {
    match outcome {
        Outcome::Absent => &mut outcomes.absent,
        Outcome::Exact => &mut outcomes.exact,
        Outcome::Changed => &mut outcomes.changed,
        Outcome::Suppressed => &mut outcomes.suppressed,
        Outcome::Emptied => &mut outcomes.emptied,
        Outcome::Withheld => &mut outcomes.withheld,
    }
}

pub(crate) fn add(entry: &mut Entry, outcomes: Outcomes, state: u8) {
    entry.all += outcomes;
    if state & NEWCOMER != 0 {
        entry.newcomers += outcomes;
    }
}

#[inline]
pub(crate) fn outcome([raw, released]: [&str; 2], state: u8) -> Outcome {
    let released = if state & HIDDEN == 0 { released } else { "" };
    Outcome::of(raw, (state & WITHHELD == 0).then_some(released))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counting_by_code_equals_judging_each_row() {
        let kept = vec![["", ""], ["a", "a"], ["b", "b"]];
        let mixed = vec![["", ""], ["a", "x"], ["NA", ""], ["b", "*"], ["c", "c"], ["d", ""]];
        for (pairs, every) in [(&kept, 2), (&kept, 50), (&mixed, 2), (&mixed, 50)] {
            let codes = Vec::from_iter((0..40).map(|row| row * 7 % pairs.len() as u32));
            let cells =
                CodedColumn { pairs: pairs.clone(), codes: codes.into(), hidden_rows: vec![3] };
            let dropped = Vec::from_iter((0..40).map(|row| row % every == 1));
            let mut expected = Outcomes::default();
            for (row, is_dropped) in dropped.iter().enumerate() {
                let [raw, released] = cells.cell(row);
                let released = if row == 3 { "" } else { released };
                expected.count(Outcome::of(raw, (!is_dropped).then_some(released)));
            }
            assert_eq!(RowStates::of_release(&dropped).count(&cells).all, expected);
        }
    }
}
