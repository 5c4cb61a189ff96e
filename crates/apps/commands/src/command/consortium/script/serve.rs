//! `medveil script serve`: the runner of all projects under the contracts that name its account.
//!
//! A project's data are fetched when its team first asks for something. Some threads answer
//! questions, one for each project follows the ledger, and the main thread runs the scripts.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fs, thread};

use medveil_client::ClientError;
use medveil_enclave::{Member, Role, Sandbox, remote};
use medveil_errors::Coded as _;
use medveil_ledger::{ObjectRef, RequestId};
use medveil_protocol::{Empty, List, RunnerCall, RunnerReply, RunnerReport, build, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::Value;

use super::ServeArgs;
use super::project::Project;
use crate::node_failure::IntoFailure as _;
use crate::signer::Signer;

struct Runner {
    folder: PathBuf,
    signer: Arc<Signer>,
    console: Console,
    stop: Arc<AtomicBool>,
    projects: Mutex<BTreeMap<RequestId, Arc<Project>>>,
}

pub(super) fn run(args: &ServeArgs, console: &Console) -> Result<(), Failure> {
    let stop = medveil_steward::signals::service();
    Sandbox::default().run(&["true"], Vec::new(), &stop).map_err(Failure::invalid)?;
    let signer = Arc::new(super::signer(&args.node, console)?);
    signer.state(console)?;

    let folder = args.folder.clone();
    let entries = fs::create_dir_all(&folder).and_then(|()| fs::read_dir(&folder));
    let entries = entries.map_err(|error| Failure::invalid(error.located(folder.display())))?;
    let runner =
        Arc::new(Runner { folder, signer, console: *console, stop, projects: Mutex::default() });
    for id in entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()) {
        if let Err(failure) = runner.project(id) {
            console.warn(format_args!(
                "request/{id}: {}",
                failure.to_message().in_language(console.language())
            ));
        }
    }
    for number in 0..ANSWERING_THREADS {
        let runner = Arc::clone(&runner);
        thread::spawn(move || runner.keep_answering(number == 0));
    }
    let reporter = Arc::clone(&runner);
    thread::spawn(move || reporter.keep_reporting());
    console.note(console.text("the runner waits for scripts", "运行程序已启动，等待脚本"));

    // Every step survives a crash, so the other threads can end with the process.
    while !runner.stop.load(Ordering::Relaxed) {
        let projects = Vec::from_iter(runner.projects().values().cloned());
        for project in projects.iter().take_while(|_| !runner.stop.load(Ordering::Relaxed)) {
            project.run_next(&runner.stop);
        }
        thread::sleep(QUEUE_INTERVAL);
    }
    Ok(())
}

impl Runner {
    /// All threads lose the node together, so only one of them reports it, and only once.
    fn keep_answering(&self, reports: bool) {
        let mut was_connected = true;
        while !self.stop.load(Ordering::Relaxed) {
            let Err(error) = self.answer_next() else {
                was_connected = true;
                continue;
            };
            if std::mem::take(&mut was_connected) && reports {
                self.console.error(&error.failure(&self.console));
            }
            thread::sleep(RECONNECT_INTERVAL);
        }
    }

    /// Tells the node whom to notify, again and again, because it forgets that when it restarts.
    /// The other threads log a lost node or an unreadable study.
    fn keep_reporting(&self) {
        let mut is_cleared = false;
        while !self.stop.load(Ordering::Relaxed) {
            let projects = Vec::from_iter(self.projects().values().cloned());
            let runs =
                Vec::from_iter(projects.iter().flat_map(|it| it.open_runs().unwrap_or_default()));
            if !(is_cleared && runs.is_empty()) {
                let report = build!(RunnerReport { runs });
                let sent: Result<Empty, _> =
                    self.signer.client().post_as(&paths::runner_report(), &report);
                is_cleared = sent.is_ok() && report.runs.is_empty();
            }
            thread::sleep(REPORT_INTERVAL);
        }
    }

    fn answer_next(&self) -> Result<(), ClientError> {
        let client = self.signer.client();
        let calls: List<RunnerCall> = client.post_as(&paths::runner_calls(), &Empty::default())?;
        for call in calls.items {
            let (number, content) = (call.number, remote::encode(self.answer(call)));
            let reply = build!(RunnerReply { number, content });
            let _: Empty = client.post_as(&paths::runner_replies(), &reply)?;
        }
        Ok(())
    }

    fn answer(&self, call: RunnerCall) -> Result<Value, Failure> {
        let role = if call.is_reviewer { Role::Reviewer } else { Role::Researcher };
        let name = ObjectRef::account(call.account).to_string();
        let member = Member::assume_authenticated(name, role);
        Ok(self.project(call.project)?.study.answer(&member, call.content, &self.stop)?)
    }

    fn project(&self, id: RequestId) -> Result<Arc<Project>, Failure> {
        let mut projects = self.projects();
        if let Some(project) = projects.get(&id) {
            return Ok(Arc::clone(project));
        }
        let signer = Arc::clone(&self.signer);
        let project = Arc::new(Project::open(&self.folder, id, signer, self.console)?);
        projects.insert(id, Arc::clone(&project));
        let followed = Arc::clone(&project);
        thread::spawn(move || followed.follow());
        Ok(project)
    }

    fn projects(&self) -> MutexGuard<'_, BTreeMap<RequestId, Arc<Project>>> {
        self.projects.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

const ANSWERING_THREADS: usize = 8;
const QUEUE_INTERVAL: Duration = Duration::from_millis(100);
const REPORT_INTERVAL: Duration = Duration::from_secs(2);
const RECONNECT_INTERVAL: Duration = Duration::from_secs(2);
