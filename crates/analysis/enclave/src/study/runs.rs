//! Submitted scripts, and what each member may know of their progress.

use std::sync::atomic::AtomicBool;

use medveil_words::{Language, Text};
use serde::{Deserialize, Serialize};

use super::{Held, Member, Role, Signing, State, Study, label, today};
use crate::check::{self, Block};
use crate::evidence::Approval;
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
}

/// All that one member may see of a run.
#[derive(Serialize, Deserialize)]
pub struct RunView {
    pub purpose: String,
    pub run: Run,
    pub submission: Submission,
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
        let has_passed = submission.outcome == Outcome::Completed;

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
                is_seen: !has_passed,
            });
            Ok(run)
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

        let finished = script.run(&sandbox, &state.tables, &dummies, cancelled)?;
        let (outcome, log) = (finished.outcome, check::readable_log(&finished.log));
        if outcome == Outcome::Failed {
            // A missing interpreter is not the script's fault.
            sandbox.runtime(script.interpreter())?;
        }
        let (mut outputs, mut blocked) = (Vec::new(), Vec::new());
        for output in check::screen(finished, &state.tables, &dummies)? {
            match output.content {
                Ok(_) => outputs.push(output.name),
                Err(block) => blocked.push((output.name, block)),
            }
        }
        Ok(Submission { script, outcome, log, blocked, outputs })
    }
}

impl RunView {
    /// The outputs that a released run lacks. Their names come from the trial on the dummy tables,
    /// since those of the real run could tell a value.
    pub fn kept_back(&self) -> Vec<&str> {
        let names = self.submission.outputs.iter().map(String::as_str);
        let is_missing = |name: &&str| !self.results.contains_key(&format!("output/{name}"));
        let is_released = self.run.status == Status::Released;
        names.filter(|name| is_released && *name != check::LOG).filter(is_missing).collect()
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

    pub(super) fn move_runs(&mut self, from: &[Status], to: Status) {
        for entry in self.runs.iter_mut().filter(|entry| from.contains(&entry.run.status)) {
            entry.run.status = to;
            entry.approvals.clear();
        }
    }
}

/// The author waits for the trial.
const TRIAL_SECONDS: u32 = 120;
