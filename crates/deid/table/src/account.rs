//! The account of a block as it finally leaves: what became of each value, and each decision that
//! the plan does not determine.

use std::ops::AddAssign;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_decisions::{Decision, Emptied, RecordDecisions, Withheld};
use medveil_deid_core::account::Outcomes;
use medveil_deid_core::action::Change;
use medveil_deid_core::cell::is_missing;
use medveil_deid_core::job::Counts;
use medveil_deid_core::study::NoiseKey;
use medveil_risk::{CodedColumn, RowStates};
use medveil_treatment::BoundColumn;
use medveil_treatment::labels::NO_DATE;

use crate::bind::Binding;
use crate::block::{ColumnBlock, NewValue};
use crate::transformed::{CellDecision, TransformedBlock};

/// What became of the values of one column.
#[derive(Clone, Copy, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct ColumnAccount {
    pub(crate) outcomes: Outcomes,
    /// The values that its action could not read.
    invalid: u64,
    /// The cells that were emptied or cleaned because they do not belong in a kept column.
    pub(crate) screened: u64,
}

/// The reason of each withheld row. The stages of a release add to it in turn.
pub(crate) struct Reasons(Vec<Option<Withheld>>);

/// A block after all stages.
pub(crate) struct FinalBlock<'a> {
    pub(crate) binding: &'a Binding,
    pub(crate) rows: &'a ColumnBlock,
    pub(crate) done: &'a TransformedBlock,
    /// For each row, the entries that it loses together with a withheld item. It may be empty.
    pub(crate) hidden: &'a [Vec<usize>],
}

impl ColumnAccount {
    pub(crate) fn counts(self) -> Counts {
        self.outcomes.to_counts(self.invalid.min(self.outcomes.emptied + self.outcomes.withheld))
    }
}

impl AddAssign for ColumnAccount {
    fn add_assign(&mut self, other: ColumnAccount) {
        self.outcomes += other.outcomes;
        self.invalid += other.invalid;
        self.screened += other.screened;
    }
}

impl Binding {
    /// Its columns, each with the counts of its account.
    pub(crate) fn into_counted(self, accounts: &[ColumnAccount]) -> Vec<(BoundColumn, Counts)> {
        let counts = accounts.iter().map(|account| account.counts());
        self.treatment.columns.into_iter().zip(counts).collect()
    }
}

/// Counts the columns that are put together from variables again, by the cells of the file.
pub(crate) fn count_rewritten(
    binding: &Binding,
    source: &ColumnBlock,
    done: &TransformedBlock,
    accounts: &mut [ColumnAccount],
) {
    let rewritten = (0..source.columns.len()).filter(|at| binding.is_rewritten(*at));
    for at in rewritten.filter(|at| binding.is_written(*at)) {
        let column = done.coded_column(binding, source, &[0..source.rows()], at);
        accounts[at].outcomes = RowStates::of_release(&done.dropped).count(&column).all;
    }
}

impl Reasons {
    /// The reasons of the rows that are dropped once the actions have run.
    pub(crate) fn new(binding: &Binding, rows: &ColumnBlock, done: &TransformedBlock) -> Reasons {
        let mut reasons = Reasons(vec![None; rows.rows()]);
        if done.dropped.contains(&true) {
            let unlisted = binding.unlisted_rows(&rows.columns);
            let excluded = binding.excluded_rows(&rows.columns);
            reasons.add(done, |row| match (unlisted[row], excluded[row]) {
                _ if done.empty[row] => Withheld::Empty,
                (true, _) => Withheld::Unlisted,
                (false, true) => Withheld::Withdrawn,
                (false, false) => Withheld::Rule,
            });
        }
        reasons
    }

    /// Gives a reason to each row that was dropped since the last call.
    pub(crate) fn add(&mut self, done: &TransformedBlock, reason: impl Fn(usize) -> Withheld) {
        for (row, known) in self.0.iter_mut().enumerate().filter(|(row, _)| done.dropped[*row]) {
            known.get_or_insert_with(|| reason(row));
        }
    }
}

impl FinalBlock<'_> {
    /// The account of each of its `columns`.
    pub(crate) fn accounts(&self, columns: &[CodedColumn<'_>]) -> Vec<ColumnAccount> {
        let states = RowStates::of_release(&self.done.dropped);
        let columns = columns.iter().zip(&self.done.invalid).map(|(column, invalid)| {
            ColumnAccount { outcomes: states.count(column).all, invalid: *invalid, screened: 0 }
        });
        let mut accounts = Vec::from_iter(columns);

        for (row, at, decision) in &self.done.decisions {
            let is_kept = self.binding.columns[*at].change() == Change::Kept;
            let is_screened = matches!(
                decision,
                CellDecision::Emptied(Emptied::Screened) | CellDecision::Cleaned(_)
            );
            accounts[*at].screened += u64::from(is_kept && is_screened && !self.done.dropped[*row]);
        }
        accounts
    }

    /// The decisions in the order of the records. `is_corrected` tells the rows whose patients keep
    /// earlier labels.
    pub(crate) fn decisions(
        &self,
        Reasons(reasons): Reasons,
        is_corrected: &dyn Fn(usize) -> bool,
        noise: &NoiseKey,
    ) -> Vec<RecordDecisions> {
        let mut all: Vec<(usize, Decision)> = Vec::new();
        for (row, at, decision) in &self.done.decisions {
            all.push((*row, self.of_cell(*row, *at, decision)));
        }
        for at in (0..self.binding.columns.len()).filter(|at| self.binding.columns[*at].released())
        {
            self.add_implied(at, &mut all);
        }

        // Of a withheld row, only the reason matters.
        all.retain(|(row, _)| reasons[*row].is_none());
        for (row, reason) in reasons.into_iter().enumerate() {
            match reason {
                Some(reason) => all.push((row, Decision::Withheld(reason))),
                None if is_corrected(row) => all.push((row, Decision::EarlierLabels)),
                None => {}
            }
        }

        all.sort_by_key(|(row, _)| *row);
        let mut records: Vec<RecordDecisions> = Vec::new();
        for (row, decision) in all {
            let record = noise.place(self.rows.origin.first + row as u64);
            match records.last_mut().filter(|last| last.record == record) {
                Some(last) => last.decisions.push(decision),
                None => records.push(RecordDecisions { record, decisions: vec![decision] }),
            }
        }
        records
    }

    fn of_cell(&self, row: usize, at: usize, decision: &CellDecision) -> Decision {
        let place = self.place(at);
        match decision {
            CellDecision::Emptied(reason) => Decision::Emptied { place, reason: *reason },
            CellDecision::Cleaned(passes) => {
                Decision::CleanedCell { place, passes: passes.clone() }
            }
            CellDecision::Oldest => Decision::Oldest { place },
            CellDecision::Copied => {
                Decision::Copied { place, number: self.released(row, at).to_owned() }
            }
        }
    }

    /// Adds what the results of a column show by themselves.
    fn add_implied(&self, at: usize, all: &mut Vec<(usize, Decision)>) {
        let (binding, column) = (self.binding, &self.binding.columns[at]);
        let raw = &self.rows.columns[at];

        // The release shows the labels of plain columns. Those of variables are hard to read back.
        if column.level > 0 && binding.is_indirect(at) {
            let is_sparse = binding.is_sparse(at);
            for row in (0..self.rows.rows()).filter(|row| !is_sparse || !raw.text(*row).is_empty())
            {
                let (place, label) = (self.place(at), self.released(row, at).to_owned());
                all.push((row, Decision::Labelled { place, label }));
            }
            return;
        }

        let changes = !matches!(column.change(), Change::Kept | Change::Removed);
        let Some(new) = self.done.columns[at].as_ref().filter(|_| changes) else { return };
        let is_required_date = column.change() == Change::Shifted && binding.is_required(at);
        for row in 0..self.rows.rows() {
            let is_gone = match new.get(row) {
                NewValue::Removed => true,
                NewValue::New(text) => is_required_date && text == NO_DATE,
                NewValue::Kept if is_required_date && !raw.text(row).is_empty() => {
                    all.push((row, Decision::SharedDay { place: self.place(at) }));
                    continue;
                }
                NewValue::Kept => false,
            };
            if is_gone && column.level == 0 && !is_missing(raw.text(row)) {
                let (place, reason) = (self.place(at), Emptied::Action);
                all.push((row, Decision::Emptied { place, reason }));
            }
        }
    }

    fn released(&self, row: usize, at: usize) -> &str {
        self.done.released(self.binding, self.rows, row, at)
    }

    fn place(&self, at: usize) -> String {
        self.binding.columns[at].finding.name.clone()
    }
}
