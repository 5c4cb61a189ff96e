//! The only way out: two reviewers approve a file, and neither refuses the run.

use std::collections::BTreeSet;

use medveil_words::{Language, Words, words};
use serde::{Deserialize, Serialize};

use super::{DataChange, Holdings, Member, Role, State, Status, Study, label, today};
use crate::check::{self, Checked};
use crate::evidence::{self, Approval, RunRecord, Statement};
use crate::{APPROVALS, EnclaveError, Files, Outcome, Result, Runtime};

/// What a run on the real data has produced. Even its outcome is for reviewers only.
#[derive(Serialize, Deserialize)]
pub struct Held {
    pub outcome: Outcome,
    pub outputs: Vec<Checked>,
    pub runtime: Runtime,
    /// The day on which the sandbox ended, and its working copy with it.
    pub destroyed: String,
    /// The released runs on nearly the same data. They are found when a reviewer looks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<DataChange>,
    /// The released runs with whose tables those of the library were compared.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) compared_runs: Vec<u32>,
    /// Those that have been released since. They too are found when a reviewer looks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub uncompared_runs: Vec<u32>,
    /// What a named recipient has from elsewhere. It too is added when a reviewer looks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holdings: Option<Holdings>,
}

/// A reviewer's decision.
#[derive(Debug)]
pub enum Decision {
    /// These files may leave, if the other reviewer agrees.
    Approve(BTreeSet<String>),
    /// Nothing leaves, for this reason, which the researcher reads.
    Refuse(String),
}

impl Study {
    /// The outputs that wait for this reviewer.
    pub fn held(&self, reviewer: &Member, number: u32) -> Result<Held> {
        self.held_in(&mut self.state()?, reviewer, number)
    }

    /// Records a decision. The second approval releases the files that both have chosen.
    pub fn review(&self, reviewer: &Member, number: u32, decision: Decision) -> Result<Status> {
        self.update(|state| {
            let held = self.held_in(state, reviewer, number)?;
            let reviewer = reviewer.name().to_owned();
            match decision {
                Decision::Refuse(reason) => {
                    let reason = self.checked_reason(state, &reason)?;
                    let entry = state.entry(number)?;
                    entry.approvals.clear();
                    entry.run.status = Status::Refused;
                    entry.run.refusal = Some(format!("{reviewer}: {reason}"));
                }
                Decision::Approve(_) if state.overview.project.is_some() => {
                    return Err(EnclaveError::OnLedger);
                }
                Decision::Approve(_) if state.is_held => return Err(EnclaveError::Withdrawals),
                Decision::Approve(files) => {
                    state.check_entered()?;
                    let open = held.unblocked();
                    if files.is_empty() || !files.iter().all(|name| open.contains_key(name)) {
                        return Err(EnclaveError::Selection);
                    }
                    let approvals = &mut state.entry(number)?.approvals;
                    approvals.push(Approval { reviewer, day: today(), files });
                    if approvals.len() == APPROVALS {
                        self.release(state, number, held, || Ok(Files::new()))?;
                    }
                }
            }
            Ok(state.entry(number)?.run.status)
        })
    }

    /// The released outputs of a run, with its script, report and evidence.
    pub fn results(&self, number: u32) -> Result<Files> {
        match self.state()?.entry(number)?.run.status {
            Status::Released => self.kept("results", number),
            _ => Err(EnclaveError::NotReleased(number)),
        }
    }

    fn held_in(&self, state: &mut State, reviewer: &Member, number: u32) -> Result<Held> {
        reviewer.require(Role::Reviewer)?;
        if !state.entry(number)?.awaits(reviewer) {
            return Err(EnclaveError::NotHeld(number));
        }
        let held: Held = self.data(state)?.held(number)?;
        let changes = self.changes(state, &held.unblocked())?;
        let mut uncompared_runs = state.released_with_groups();
        let has_groups = held.outputs.iter().any(|output| output.computed.is_some());
        uncompared_runs.retain(|run| has_groups && !held.compared_runs.contains(run));
        Ok(Held { changes, uncompared_runs, holdings: state.holdings.clone(), ..held })
    }

    fn checked_reason(&self, state: &State, reason: &str) -> Result<String> {
        let mut note = Checked::new(String::new(), Ok(label(reason)?));
        check::compare(std::slice::from_mut(&mut note), &state.tables, &self.data(state)?)?;
        note.content.map_err(|_| EnclaveError::ReasonQuotesData)
    }

    /// `authorise` has the last word, and returns further files of evidence.
    pub(super) fn release(
        &self,
        state: &mut State,
        number: u32,
        held: Held,
        authorise: impl FnOnce() -> Result<Files>,
    ) -> Result<()> {
        // INVARIANT: a new delivery stops every held run, so this one has read the latest.
        let (study, deliveries) = (state.overview.clone(), vec![state.latest_delivery().clone()]);
        let entry = state.entry(number)?;

        // Not even the name of a file leaves with one approval.
        let mut outputs = held.unblocked();
        outputs.retain(|name, _| entry.approvals.iter().all(|it| it.files.contains(name)));
        for approval in &mut entry.approvals {
            approval.files.retain(|name| outputs.contains_key(name));
        }
        if outputs.is_empty() {
            entry.run.status = Status::Refused;
            return Ok(());
        }

        let mut files = authorise()?;
        self.release_groups(state, number, &held, &outputs)?;
        let made = held
            .outputs
            .iter()
            .filter(|it| it.computed.is_some() && outputs.contains_key(&it.name));
        let checked: BTreeSet<String> = made.map(|output| output.name.clone()).collect();
        let entry = state.entry(number)?;
        entry.has_groups = !checked.is_empty();
        if let Some(signing) = self.signing(entry, &outputs) {
            files.insert(evidence::SALTS.to_owned(), serde_json::json!(signing.salts).to_string());
        }
        for (folder, own) in
            [("output", outputs), ("script", self.submission(number)?.script.into())]
        {
            files.extend(own.into_iter().map(|(name, text)| (format!("{folder}/{name}"), text)));
        }
        let run = Some(RunRecord {
            number,
            title: entry.run.title.clone(),
            author: entry.run.author.clone(),
            runtime: held.runtime,
            outcome: held.outcome,
            approvals: entry.approvals.clone(),
            checked,
        });
        let (purpose, destroyed) = (study.purpose, held.destroyed);
        let statement = Statement { study: study.name, purpose, deliveries, run, destroyed };
        let language = Language::of_tag(&entry.language).unwrap_or(Language::En);
        entry.run.status = Status::Released;
        self.keep("results", number, &evidence::seal(statement, files, &self.key, language)?)
    }
}

impl Held {
    /// Why its outputs may describe a few patients, although each looks harmless by itself.
    pub fn warnings(&self) -> Vec<Words> {
        let elsewhere = self.holdings.as_ref().and_then(Holdings::warning);
        let later = self.uncompared_runs.iter().map(|run| {
            words!(
                "The tables of run {run} left after this run, so they were not compared with \
                 these.",
                "第 {run} 次运行的统计表在本次运行之后才放行，未与本次结果比对。"
            )
        });
        let changes = self.changes.iter().map(DataChange::warning);
        changes.chain(later).chain(elsewhere.map(Words::from)).collect()
    }

    /// One line for each disclosure that the recipient has from elsewhere.
    pub fn other_disclosures(&self) -> &[Words] {
        self.holdings.as_ref().map_or(&[], |holdings| &holdings.lines)
    }

    /// The files that reviewers can approve.
    pub fn unblocked(&self) -> Files {
        let outputs = self.outputs.iter();
        outputs.filter_map(|it| Some((it.name.clone(), it.content.clone().ok()?))).collect()
    }
}
