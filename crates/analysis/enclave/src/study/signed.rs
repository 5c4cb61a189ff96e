//! Approvals that reviewers sign with their own keys, and that reach the study through a ledger.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::runs::Entry;
use super::{RunView, Status, Study, today};
use crate::evidence::{Approval, commitment};
use crate::{APPROVALS, EnclaveError, Files, Result};

/// What a reviewer needs to sign for outputs.
#[derive(Serialize, Deserialize)]
pub struct Signing {
    /// The id under which the ledger knows the run.
    pub record: String,
    /// By the name of the output. A salt leaves only with its output.
    pub salts: BTreeMap<String, String>,
}

/// A held run that a ledger knows.
pub struct SignedRun {
    pub number: u32,
    pub record: String,
    /// Those whose approvals the study has.
    pub reviewers: Vec<String>,
}

impl Study {
    /// The runs that wait for signatures.
    pub fn signed_runs(&self) -> Result<Vec<SignedRun>> {
        let held = self.state()?.runs.into_iter().filter(|entry| entry.run.status == Status::Held);
        let runs = held.filter_map(|Entry { run, record, approvals, .. }| {
            let reviewers = approvals.into_iter().map(|approval| approval.reviewer).collect();
            Some(SignedRun { number: run.number, record: record?, reviewers })
        });
        Ok(runs.collect())
    }

    /// Replaces a held run's approvals by the commitments that each reviewer has signed. With two,
    /// it is released if `authorise` succeeds, whose files join the evidence.
    pub fn accept_signed(
        &self,
        number: u32,
        signed: BTreeMap<String, BTreeSet<[u8; 32]>>,
        authorise: impl FnOnce() -> Result<Files>,
    ) -> Result<()> {
        let script = self.submission(number)?.script;
        self.update(|state| {
            if state.entry(number)?.run.status != Status::Held {
                return Ok(());
            }
            let held = self.data(state)?.held(number)?;
            let approvals = &mut state.entry(number)?.approvals;
            let earlier = std::mem::take(approvals);
            for (reviewer, commitments) in signed {
                let mut outputs = held.unblocked();
                outputs.retain(|name, text| {
                    commitments.contains(&commitment(&self.salt(number, name), &script, name, text))
                });
                let known = earlier.iter().find(|approval| approval.reviewer == reviewer);
                let day = known.map_or_else(today, |approval| approval.day.clone());
                approvals.push(Approval { reviewer, day, files: outputs.into_keys().collect() });
            }
            if approvals.len() == APPROVALS {
                self.release(state, number, held, authorise)?;
            }
            Ok(())
        })
    }

    pub(super) fn signing(&self, entry: &Entry, outputs: &Files) -> Option<Signing> {
        let salts = outputs.keys().map(|name| (name.clone(), self.salt(entry.run.number, name)));
        Some(Signing { record: entry.record.clone()?, salts: salts.collect() })
    }

    fn salt(&self, number: u32, output: &str) -> String {
        self.key.tag("output", &format!("{number}/{output}"))
    }
}

impl RunView {
    /// The run's id, and what to sign for these outputs. It follows from the texts in this view.
    pub fn to_sign(&self, names: &[String]) -> Result<(&str, Vec<[u8; 32]>)> {
        let found = self.held.as_ref().zip(self.signing.as_ref());
        let (held, signing) = found.ok_or(EnclaveError::NotHeld(self.run.number))?;
        let (outputs, script) = (held.unblocked(), &self.submission.script);
        let commitments: Option<Vec<_>> = names
            .iter()
            .map(|name| {
                Some(commitment(signing.salts.get(name)?, script, name, outputs.get(name)?))
            })
            .collect();
        let commitments = commitments.filter(|all| !all.is_empty());
        Ok((&signing.record, commitments.ok_or(EnclaveError::Selection)?))
    }
}
