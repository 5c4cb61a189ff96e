//! Submitted scripts, and what each member may know of their progress.

use std::sync::atomic::AtomicBool;

use foldhash::HashMap;
use medveil_deid_core::study::{Prf, Suite};
use medveil_words::{Language, Text, Words};
use serde::{Deserialize, Serialize};

use super::{Held, Member, Role, Signing, State, Study, label, today};
use crate::check::{self, Block};
use crate::evidence::Approval;
use crate::key::random;
use crate::library::History;
use crate::{EnclaveError, Files, Outcome, Result, Script};

/// A submission and its progress.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Run {
    pub number: u32,
    pub title: String,
    pub author: String,
    pub day: String,
    pub status: Status,
    /// The reviewer who has refused it, with their reason.
    pub refusal: Option<String>,
}

/// How far a run has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    /// It failed on the dummy tables, and so never reaches the data.
    TrialFailed,
    /// It is queued. To a member, this also stands for each later step that they may not see.
    Waiting,
    Running,
    Held,
    Released,
    Refused,
    /// The data changed or were destroyed before its release.
    Stopped,
    /// The host failed during the run.
    Interrupted,
    /// Its author has taken it back.
    Cancelled,
}

/// A script with its trial on the dummy tables. It holds no patient data.
#[derive(Serialize, Deserialize)]
pub struct Submission {
    pub script: Script,
    pub outcome: Outcome,
    pub log: String,
    /// The outputs that would have been blocked.
    pub blocked: Vec<(String, Block)>,
    /// The names of the other outputs.
    #[serde(default)]
    pub outputs: Vec<String>,
    /// The tables that the host has made for the library, and why it could not make others.
    #[serde(default)]
    pub tables: Files,
    #[serde(default)]
    pub faults: Vec<(String, Words)>,
}

/// All that one member may see of a run.
#[derive(Serialize, Deserialize)]
pub struct RunView {
    pub purpose: String,
    pub run: Run,
    pub submission: Submission,
    /// Whether this member can still take it back.
    #[serde(default)]
    pub is_cancellable: bool,
    /// Empty unless it is released.
    pub results: Files,
    /// The outputs that wait for this reviewer.
    pub held: Option<Held>,
    /// Those of them that another reviewer has not approved, and that so cannot leave.
    #[serde(default)]
    pub declined: Vec<String>,
    /// Beside those, the outputs that have left before.
    pub earlier: Vec<(Run, Files)>,
    /// Beside those, if a ledger takes the approval.
    pub signing: Option<Signing>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) run: Run,
    pub(super) approvals: Vec<Approval>,
    /// The tag of the language in which the report opens.
    pub(super) language: String,
    /// The id under which a ledger knows the run.
    pub(super) record: Option<String>,
    /// The number of the delivery that it has read.
    #[serde(default)]
    pub(super) delivery: Option<u32>,
    /// Whether tables of the library have left with it.
    #[serde(default)]
    pub(super) has_groups: bool,
    /// Whether its author has seen how it ended.
    is_seen: bool,
}

impl Study {
    /// Tries a script on the dummy tables. If it completes, it is queued for the real ones.
    pub fn submit(
        &self,
        author: &Member,
        title: &str,
        script: Script,
        language: Language,
        cancelled: &AtomicBool,
    ) -> Result<Run> {
        author.require(Role::Researcher)?;
        let title = label(title)?;
        let submission = self.try_script(script, cancelled)?;
        let has_passed = submission.outcome == Outcome::Completed && submission.faults.is_empty();

        self.update(|state| {
            state.check_open()?;
            if let Some(run) = self.open_twin(state, author, &title, &submission.script)? {
                return Ok(run);
            }
            let run = Run {
                number: state.runs.len() as u32 + 1,
                title,
                author: author.name().to_owned(),
                day: today(),
                status: if has_passed { Status::Waiting } else { Status::TrialFailed },
                refusal: None,
            };
            self.keep("script", run.number, &submission)?;
            let language = language.tag().to_owned();
            state.runs.push(Entry {
                run: run.clone(),
                approvals: Vec::new(),
                language,
                record: None,
                delivery: None,
                has_groups: false,
                is_seen: !has_passed,
            });
            Ok(run)
        })
    }

    /// Takes a run back. Its author learns nothing of how far it had come.
    pub fn cancel(&self, author: &Member, number: u32) -> Result<Run> {
        self.update(|state| {
            let entry = state.entry(number)?;
            let is_over = entry.run.status.is_final() && entry.run.status != Status::Cancelled;
            if is_over || author.role() != Role::Researcher || entry.run.author != author.name() {
                return Err(EnclaveError::NotCancellable(number));
            }
            (entry.run.status, entry.is_seen) = (Status::Cancelled, true);
            entry.approvals.clear();
            Ok(entry.run.clone())
        })
    }

    /// The unfinished run that a submission only repeats, as after a double click.
    fn open_twin(
        &self,
        state: &State,
        author: &Member,
        title: &str,
        script: &Script,
    ) -> Result<Option<Run>> {
        for run in state.runs.iter().map(|entry| &entry.run) {
            if !run.status.is_final()
                && (&*run.author, &*run.title) == (author.name(), title)
                && self.kept::<Submission>("script", run.number)?.script.digest() == script.digest()
            {
                // Its author must not learn how far it has come.
                return Ok(Some(Run { status: Status::Waiting, ..run.clone() }));
            }
        }
        Ok(None)
    }

    /// All runs as the host sees them.
    pub fn all_runs(&self) -> Result<Vec<Run>> {
        Ok(self.state()?.runs.into_iter().map(|entry| entry.run).collect())
    }

    /// All runs as a member sees them. Only those that they can review now are [`Status::Held`].
    pub fn runs(&self, member: &Member) -> Result<Vec<Run>> {
        let runs = self.state()?.runs.into_iter().map(|mut entry| {
            // A script could tell its author a value by the time that it takes.
            if matches!(entry.run.status, Status::Running | Status::Held) && !entry.awaits(member) {
                entry.run.status = Status::Waiting;
            }
            entry.run
        });
        Ok(runs.collect())
    }

    /// The runs that are held, or whose author has not seen how they ended, each with the reviewers
    /// who have approved it.
    pub fn open_runs(&self) -> Result<Vec<(Run, Vec<String>)>> {
        let mut entries = self.state()?.runs;
        entries
            .retain(|it| it.run.status == Status::Held || it.run.status.is_final() && !it.is_seen);
        let runs = entries.into_iter().map(|Entry { run, approvals, .. }| {
            (run, approvals.into_iter().map(|approval| approval.reviewer).collect())
        });
        Ok(runs.collect())
    }

    /// Also notes when the author has seen how the run ended.
    pub fn view(&self, member: &Member, number: u32) -> Result<RunView> {
        let runs = self.runs(member)?;
        let run = runs.iter().find(|run| run.number == number);
        let mut view = RunView {
            purpose: self.overview()?.purpose,
            run: run.ok_or(EnclaveError::NoRun(number))?.clone(),
            submission: self.submission(number)?,
            is_cancellable: run
                .is_some_and(|it| !it.status.is_final() && it.author == member.name()),
            results: Files::new(),
            held: None,
            declined: Vec::new(),
            earlier: Vec::new(),
            signing: None,
        };
        if view.run.status == Status::Released {
            view.results = self.results(number)?;
        } else if view.run.status == Status::Held {
            let held = self.held(member, number)?;
            let (mut state, outputs) = (self.state()?, held.unblocked());
            let entry = state.entry(number)?;
            view.signing = self.signing(entry, &outputs);
            let is_declined = |name: &String| {
                entry.approvals.iter().any(|approval| !approval.files.contains(name))
            };
            view.declined = outputs.into_keys().filter(is_declined).collect();
            view.held = Some(held);
            for run in runs.into_iter().filter(|run| run.status == Status::Released) {
                let mut outputs = self.results(run.number)?;
                outputs.retain(|path, _| path.starts_with("output/"));
                view.earlier.push((run, outputs));
            }
        }

        let is_own_outcome = view.run.status.is_final() && view.run.author == member.name();
        if is_own_outcome && !self.state()?.entry(number)?.is_seen {
            self.update(|state| state.entry(number).map(|entry| entry.is_seen = true))?;
        }
        Ok(view)
    }

    pub fn submission(&self, number: u32) -> Result<Submission> {
        self.state()?.entry(number)?;
        self.kept("script", number)
    }

    fn try_script(&self, script: Script, cancelled: &AtomicBool) -> Result<Submission> {
        let _one_at_a_time = self.lock("trial")?;
        let (state, mut sandbox) = (self.state()?, self.sandbox()?);
        let dummies = self.dummy_tables(&state)?;
        sandbox.seconds = sandbox.seconds.min(TRIAL_SECONDS);

        let finished =
            script.run(&sandbox, &state.library(), (&state.tables, &dummies), cancelled)?;
        let (outcome, log) = (finished.outcome, check::readable_log(&finished.log));
        if outcome == Outcome::Failed {
            // A missing interpreter is not the script's fault.
            sandbox.runtime(script.interpreter())?;
        }
        let scratch = tempfile::tempdir()?;
        let history = History {
            folder: scratch.path().join("run"),
            released: scratch.path().join("released"),
            key: Prf::new(Suite::International, &random()?),
            numbers: HashMap::default(),
        };
        let (blocked, outputs, tables, faults) = Default::default();
        let mut trial = Submission { script, outcome, log, blocked, outputs, tables, faults };
        for output in check::screen(finished, &state.tables, &dummies, &history)? {
            match (output.content, output.fault) {
                (Err(_), Some(fault)) => trial.faults.push((output.name, fault)),
                (Err(block), None) => trial.blocked.push((output.name, block)),
                (Ok(text), _) => {
                    trial.tables.extend(output.computed.map(|_| (output.name.clone(), text)));
                    trial.outputs.push(output.name);
                }
            }
        }
        Ok(trial)
    }
}

impl Submission {
    /// The outputs that a released run's `results` lack. Their names come from this trial, since
    /// those of the real run could tell a value.
    pub fn withheld(&self, results: &Files) -> Vec<&str> {
        let names = self.outputs.iter().chain(self.blocked.iter().map(|(name, _)| name));
        let is_missing = |name: &&str| !results.contains_key(&format!("output/{name}"));
        let names =
            names.map(String::as_str).filter(|name| !results.is_empty() && *name != check::LOG);
        names.filter(is_missing).collect()
    }
}

impl RunView {
    /// The outputs that a released run lacks.
    pub fn kept_back(&self) -> Vec<&str> {
        self.submission.withheld(&self.results)
    }
}

impl Status {
    fn is_final(self) -> bool {
        !matches!(self, Self::Waiting | Self::Running | Self::Held)
    }

    pub fn title(self) -> Text {
        match self {
            Self::TrialFailed => Text::new("Failed on the dummy tables", "在模拟表上运行失败"),
            Self::Waiting => Text::new("Waiting for the run or a review", "等待运行或审核"),
            Self::Running => Text::new("Running", "正在运行"),
            Self::Held => Text::new("Ready for review", "待审核"),
            Self::Released => Text::new("Released", "已放行"),
            Self::Refused => Text::new("Refused", "未获放行"),
            Self::Stopped => Text::new(
                "Stopped: its data were replaced or destroyed",
                "已中止：数据已更新或销毁",
            ),
            Self::Cancelled => Text::new("Cancelled by its author", "作者已取消"),
            Self::Interrupted => {
                Text::new("Interrupted at the host: submit it again", "托管方运行中断，请重新提交")
            }
        }
    }
}

impl Entry {
    pub(super) fn awaits(&self, member: &Member) -> bool {
        self.run.status == Status::Held
            && member.role() == Role::Reviewer
            && member.name() != self.run.author
            && self.approvals.iter().all(|approval| approval.reviewer != member.name())
    }
}

impl State {
    pub(super) fn entry(&mut self, number: u32) -> Result<&mut Entry> {
        let entry = self.runs.iter_mut().find(|entry| entry.run.number == number);
        entry.ok_or(EnclaveError::NoRun(number))
    }

    pub(super) fn released_with_groups(&self) -> Vec<u32> {
        self.runs.iter().filter(|entry| entry.has_groups).map(|entry| entry.run.number).collect()
    }

    pub(super) fn move_runs(&mut self, from: &[Status], to: Status) {
        for entry in self.runs.iter_mut().filter(|entry| from.contains(&entry.run.status)) {
            entry.run.status = to;
            entry.approvals.clear();
        }
    }
}

/// The author waits for the trial.
const TRIAL_SECONDS: u32 = 120;
