//! Keeps one study in step with its project on the ledger.
//!
//! Nothing relies on being quick: the ledger itself refuses a start or a release on outdated data.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{fs, thread};

use medveil_enclave::evidence::Delivery;
use medveil_enclave::{
    Admission, EnclaveError, Files, Run, SignedRun, Status, Study, memory_folder,
};
use medveil_errors::{Coded as _, message};
use medveil_ledger::action::{DeliveryAttest, RunRelease, RunStart};
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::hosting::ScriptRun;
use medveil_ledger::{AccountId, Digest, ObjectRef, ReleaseId, RequestId};
use medveil_protocol::{HostedProject, OpenRun, Record, RequestRecord, StudySummary, build, paths};
use medveil_steward::command::enclave::write;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::super::arguments::bounded;
use super::super::output::{get, join};
use super::proofs;
use crate::signer::{Signer, refusal};

pub(super) struct Project {
    pub(super) study: Study,
    id: RequestId,
    folder: PathBuf,
    signer: Arc<Signer>,
    console: Console,
    /// When each step last failed, and how long it pauses. A refusal stays on the ledger, and an
    /// access may have a price, so neither is repeated at once.
    pauses: Mutex<BTreeMap<Step, (Instant, Duration)>>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Follow,
    Attest,
    Load,
    Start,
    Release(u32),
}

impl Project {
    /// Opens the project's study below `parent`, or makes it.
    pub(super) fn open(
        parent: &Path,
        id: RequestId,
        signer: Arc<Signer>,
        console: Console,
    ) -> Result<Self, Failure> {
        let folder = parent.join(id.to_string());
        let study = if folder.exists() {
            Study::open(&folder)?
        } else {
            create(&folder, id, &signer, &console)?
        };
        Ok(Self { study, id, folder, signer, console, pauses: Mutex::default() })
    }

    /// Follows the ledger until the study's destruction is certified.
    pub(super) fn follow(&self) {
        let mut known = BTreeMap::new();
        while !self.folder.join(CERTIFICATE).exists() {
            self.attempt(Step::Follow, || self.catch_up(&mut known));
            thread::sleep(INTERVAL);
        }
    }

    /// Runs the oldest queued script, if the ledger agrees.
    pub(super) fn run_next(&self, stop: &AtomicBool) {
        self.attempt(Step::Start, || {
            self.study.run_next_if(stop, |run, delivery| {
                self.admit(run, delivery).map_err(|failure| failure.to_message().into())
            })?;
            Ok(())
        });
    }

    /// The runs that wait for a person.
    pub(super) fn open_runs(&self) -> Result<Vec<OpenRun>, Failure> {
        let mut runs = Vec::new();
        for (run, reviewers) in self.study.open_runs()? {
            let (project, number, author) = (self.id, run.number, account(&run.author)?);
            let approved_by = reviewers.iter().map(|it| account(it)).collect::<Result<_, _>>()?;
            let is_held = run.status == Status::Held;
            runs.push(build!(OpenRun { project, number, author, is_held, approved_by }));
        }
        Ok(runs)
    }

    fn catch_up(&self, known: &mut BTreeMap<ReleaseId, u64>) -> Result<(), Failure> {
        let HostedProject { hosting, deliveries, deletions, has_ended, .. } =
            get(self.signer.client(), &paths::request_hosting(self.id), &self.console)?;
        if *known != deliveries {
            *known = deliveries;
            self.pauses().clear();
        }

        // Outdated data go first, even if their successor cannot be fetched.
        let is_wanted = !has_ended && hosting.runner == self.signer.account() && !known.is_empty();
        let stored = self.study.delivery()?.as_ref().map(releases).transpose()?;
        let is_current = is_wanted && stored.as_ref() == Some(&*known);
        if stored.is_some() && !is_current {
            self.study.discard()?;
        }
        for (release, number) in deletions {
            let attest = DeliveryAttest { release, number };
            self.attempt(Step::Attest, || self.signer.act(attest, &self.console).map(drop));
        }

        if has_ended {
            let certificate = self.study.destroy(self.console.language())?;
            return write(&self.folder.join(CERTIFICATE), &self.console, || Ok(certificate));
        }
        if is_wanted && !is_current {
            self.attempt(Step::Load, || self.load());
        }
        for run in self.study.signed_runs()? {
            self.attempt(Step::Release(run.number), || self.take_approvals(&run));
        }
        Ok(())
    }

    fn load(&self) -> Result<(), Failure> {
        let status = memory_folder::rerun(&self.folder, &["--load", &self.id.to_string()]);
        if status.map_err(Failure::invalid)?.success() {
            return Ok(());
        }
        Err(Failure::refusal(message!(
            "enclave.runner",
            "the data were not loaded",
            "数据未能载入"
        )))
    }

    fn admit(&self, run: &Run, delivery: &Delivery) -> Result<Admission, Failure> {
        let action = RunStart {
            project: self.id,
            author: account(&run.author)?,
            script: Digest(self.study.submission(run.number)?.script.digest()),
            inputs: bounded("dataset", releases(delivery)?)?,
            evidence_key: self.study.overview()?.host_key.parse().map_err(Failure::unusable)?,
        };
        let receipt = self.signer.ask(action, &self.console)?;

        // Other refusals concern the whole project. This one must not hold up the queue.
        if receipt.refused().is_some_and(|refused| refused.name == "project.not_in_team") {
            let reason = self
                .console
                .text("its author can no longer act for the project", "作者已无权使用该项目");
            return Ok(Admission::Refused(reason.to_owned()));
        }
        let granted = Admission::Granted(Some(receipt.id.to_string()));
        refusal(&receipt, &self.console).map_or(Ok(granted), Err)
    }

    fn take_approvals(&self, held: &SignedRun) -> Result<(), Failure> {
        let id: Digest = held.record.parse().map_err(Failure::unusable)?;
        let run = self.read_run(id)?;
        let signed = BTreeMap::from_iter(run.approvals.iter().map(|(reviewer, approval)| {
            let outputs = approval.outputs.iter().map(|digest| digest.0);
            (ObjectRef::account(*reviewer).to_string(), outputs.collect())
        }));
        if signed.keys().eq(&held.reviewers) {
            return Ok(());
        }
        Ok(self.study.accept_signed(held.number, signed, || {
            self.release(id, &run).map_err(|failure| failure.to_message().into())
        })?)
    }

    /// Has the ledger check the consents once more, unless it did so before a crash.
    fn release(&self, id: Digest, run: &ScriptRun) -> Result<Files, Failure> {
        let proofs = proofs::collect(self.signer.client(), id, run, &self.console)?;
        if !run.released {
            self.signer.act(RunRelease { run: id }, &self.console)?;
        }

        // A reviewer may have been replaced meanwhile.
        if self.read_run(id)?.approvals != run.approvals {
            return Err(EnclaveError::Unapproved.into());
        }
        Ok(proofs)
    }

    fn read_run(&self, id: Digest) -> Result<ScriptRun, Failure> {
        let path = paths::transaction_run(id);
        Ok(get::<Record<ScriptRun>>(self.signer.client(), &path, &self.console)?.value)
    }

    /// Takes a step unless it pauses. Each failure is logged, and doubles the pause.
    fn attempt(&self, step: Step, work: impl FnOnce() -> Result<(), Failure>) {
        let last = self.pauses().get(&step).copied();
        if last.is_some_and(|(since, pause)| since.elapsed() < pause) {
            return;
        }
        let Err(failure) = work() else {
            self.pauses().remove(&step);
            return;
        };
        self.console.error(&Failure::invalid(failure.located(ObjectRef::request(self.id))));
        let longest = if step == Step::Follow { 30 * INTERVAL } else { LONGEST_PAUSE };
        let pause = last.map_or(INTERVAL, |(_, pause)| longest.min(2 * pause));
        self.pauses().insert(step, (Instant::now(), pause));
    }

    fn pauses(&self) -> MutexGuard<'_, BTreeMap<Step, (Instant, Duration)>> {
        self.pauses.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Names the study as its application does, or else by its contract and purposes.
fn create(
    folder: &Path,
    id: RequestId,
    signer: &Signer,
    console: &Console,
) -> Result<Study, Failure> {
    let client = signer.client();
    let ask = get::<RequestRecord>(client, &paths::request(id), console)?.value.ask;
    let contract = get::<Record<Contract>>(client, &paths::contract(ask.contract), console)?.value;
    let summary = client.get_as::<StudySummary>(&paths::request_summary(id)).ok();
    let texts = summary.map(|it| [it.title, it.aim]).unwrap_or_default();
    let [title, aim] = texts.map(|text| String::from_iter(text.chars().take(500)));
    let study = match Study::create_for(folder, &title, &aim, Some(id.to_string())) {
        Err(EnclaveError::Label) => {
            let name = format!("{}/{}", contract.organisation, contract.label);
            Study::create_for(folder, &name, &join(ask.purposes.iter(), ", "), Some(id.to_string()))
        }
        created => created,
    }?;

    let defaults = folder.with_file_name(SETTINGS);
    if defaults.exists() {
        fs::copy(defaults, folder.join(SETTINGS)).map_err(Failure::invalid)?;
    }
    Ok(study)
}

/// The version of each release in a delivery.
pub(super) fn releases(delivery: &Delivery) -> Result<BTreeMap<ReleaseId, u64>, Failure> {
    let all = delivery.releases.iter();
    all.map(|(id, version)| Ok((id.parse().map_err(Failure::unusable)?, *version))).collect()
}

/// The account behind a member's name in the study.
fn account(name: &str) -> Result<AccountId, Failure> {
    name.trim_start_matches("account/").parse().map_err(Failure::unusable)
}

const CERTIFICATE: &str = "certificate";
const SETTINGS: &str = "sandbox.toml";
const INTERVAL: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(3600);
