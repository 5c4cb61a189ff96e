//! Whether each row of a table must stay behind, and whether the reason for one that does holds.

use medveil_decisions::{Decision, Withheld};
use medveil_deid_core::plan::Privacy;
use medveil_treatment::labels::may_omit_rows;

use super::derive::{Block, DerivedBlock};
use super::{Table, Totals};
use crate::census::{Claim, Fact};
use crate::labels::RowLabels;
use crate::proof::Fault;
use crate::{Findings, Scope};

/// The rows of a block to which a reason applies by themselves.
struct Grounds {
    unlisted: Vec<bool>,
    /// Those that are unlisted, or of a patient who has withdrawn.
    excluded: Vec<bool>,
    by_rule: Vec<bool>,
    /// Those of a patient whom a rule drops from another table.
    by_patient: Vec<bool>,
}

impl Block<'_> {
    /// Judges the fate of each row, and returns whether it is released.
    pub(super) fn judge_fates(
        &self,
        derived: &DerivedBlock<'_>,
        findings: &mut Findings,
    ) -> Vec<bool> {
        let (grounds, path) = (self.grounds(derived), self.table.file.path);
        let mut is_released = vec![true; self.records.len()];
        let mut last_patient = None;

        for (row, record) in self.records.iter().copied().enumerate() {
            let patient = derived.patients[row];
            let Some(reason) = Decision::withheld(&self.decisions[row]) else {
                let must_stay =
                    grounds.excluded[row] || grounds.by_rule[row] || grounds.by_patient[row];
                if must_stay && self.table.terms.is_recorded() {
                    findings.proof.contradict(path, Some(record), None, Fault::NotWithheld);
                } else if must_stay {
                    findings.proof.departures += 1;
                }
                if let Some(patient) = patient.filter(|_| patient != last_patient) {
                    findings.census.note(Fact::Released(patient));
                }
                last_patient = patient;
                continue;
            };

            is_released[row] = false;
            *findings.proof.withheld.entry(reason).or_default() += 1;
            match self.holds(row, reason, &grounds) {
                Some(true) => self.note_withheld(row, reason, &grounds, derived, findings),
                Some(false) => findings.proof.contradict(path, Some(record), None, Fault::Reason),
                None => findings.proof.unproved += 1,
            }
        }
        is_released
    }

    fn grounds(&self, derived: &DerivedBlock<'_>) -> Grounds {
        let treatment = self.table.file.treatment;
        let mut by_rule = derived.is_dropped.clone();
        for columns in [self.source, self.variables] {
            treatment.unselected_rows(columns).into_iter().for_each(|row| by_rule[row] = true);
        }
        let by_patient = treatment.patient.filter(|_| treatment.refusers.has_dropped()).map(|at| {
            self.variables[at]
                .map(|cell| treatment.refusers.is_dropped(&treatment.patient_of(cell)))
        });
        Grounds {
            unlisted: treatment.unlisted_rows(self.variables),
            excluded: treatment.excluded_rows(self.variables),
            by_rule,
            by_patient: by_patient.unwrap_or_else(|| vec![false; self.records.len()]),
        }
    }

    /// `None` if that cannot be told without the study's record.
    fn holds(&self, row: usize, reason: Withheld, grounds: &Grounds) -> Option<bool> {
        let Table { terms, file, .. } = self.table;
        let entry = file.treatment.model.as_ref().map(|model| &model.table);
        Some(match reason {
            Withheld::Empty => {
                self.variables.iter().all(|column| column.text(row).trim().is_empty())
            }
            Withheld::Withdrawn if !terms.knows_withdrawals => return None,
            Withheld::Withdrawn => grounds.excluded[row],
            Withheld::Unlisted => grounds.unlisted[row],
            Withheld::Rule => grounds.by_rule[row],
            Withheld::Followed => true,
            Withheld::Waiting => terms.plan.recodes_locally(),
            Withheld::Suppressed => {
                terms.plan.privacy.as_ref().is_some_and(Privacy::asks)
                    && !terms.plan.recodes_locally()
            }
            Withheld::Omitted => entry.is_some_and(|entry| may_omit_rows(terms.plan, entry)),
            Withheld::Unusable | Withheld::Pixels => false,
        })
    }

    /// Notes what a withheld row claims of other rows, and whom it may take along.
    fn note_withheld(
        &self,
        row: usize,
        reason: Withheld,
        grounds: &Grounds,
        derived: &DerivedBlock<'_>,
        findings: &mut Findings,
    ) {
        let (path, record) = (self.table.file.path, self.records[row]);
        let (patient, visit) = (derived.patients[row], self.visit(row));
        match (reason, patient) {
            (Withheld::Waiting, Some(patient)) => {
                findings.census.claim(Claim::Waits(patient), path, record)
            }
            (Withheld::Waiting, None) => {
                findings.proof.contradict(path, Some(record), None, Fault::Reason)
            }
            (Withheld::Followed, _) if !grounds.by_patient[row] => {
                findings.census.claim(Claim::Follows { patient, visit }, path, record);
            }
            _ => {}
        }

        // The stay of a withheld row may still have been recoded.
        if self.table.labels.as_ref().is_some_and(RowLabels::has_stays) {
            findings.census.drifts.note_stay(patient.unwrap_or(0), None);
        }

        // An omitted entry has no budget, so it must not excuse other records.
        if matches!(reason, Withheld::Rule | Withheld::Suppressed) {
            let facts = [patient.map(Fact::LeftOut), visit.map(Fact::VisitLeftOut)];
            facts.into_iter().flatten().for_each(|fact| findings.census.note(fact));
        }
    }
}

impl Table<'_> {
    /// Checks that a global search has suppressed no more records than the plan allows.
    pub(super) fn judge_suppression(&self, totals: &mut Totals) {
        let share = self.terms.plan.privacy.as_ref().and_then(|privacy| privacy.suppression);
        let allowed = (share.unwrap_or(0.0) * totals.records as f64).floor() as u64;
        let proof = &mut totals.findings.proof;
        let suppressed = proof.withheld.get(&Withheld::Suppressed).copied().unwrap_or(0);
        if suppressed > allowed && self.terms.scope == Scope::Whole {
            proof.contradict(self.file.path, None, None, Fault::Budget);
        }
    }
}
