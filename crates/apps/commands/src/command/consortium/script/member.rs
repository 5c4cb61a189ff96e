//! The commands of researchers and reviewers, which ask the runner through its node.

use std::path::{Path, PathBuf};
use std::time::Duration;

use medveil_enclave::remote::{self, Home, Question};
use medveil_enclave::{EnclaveError, RunView, Script, Status};
use medveil_ledger::action::RunApprove;
use medveil_ledger::{ContractId, Digest, RequestId};
use medveil_protocol::{RequestRecord, RunnerMessage, build, paths};
use medveil_steward::command::enclave::runs::{print_held, print_run, print_trial, write_results};
use medveil_steward::command::enclave::write;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::super::arguments::bounded;
use super::super::output::decode;
use super::super::request_lookup::IdOrContract;
use super::Target;
use crate::node_failure::IntoFailure as _;
use crate::signer::Signer;

/// An account's way to the runner of a project.
pub(super) struct Connection<'a> {
    signer: Signer,
    project: RequestId,
    console: &'a Console,
}

impl<'a> Connection<'a> {
    pub(super) fn new(target: &Target, console: &'a Console) -> Result<Self, Failure> {
        let signer = super::signer(&target.node, console)?;
        let project = match (target.project.granted(&signer, console), target.project) {
            (Err(failure), IdOrContract::Contract(contract)) => {
                only_project(contract.contract(signer.chain()), &signer).ok_or(failure)?
            }
            (found, _) => found?,
        };
        Ok(Self { signer, project, console })
    }

    pub(super) fn kit(&self, out: &Path) -> Result<(), Failure> {
        write(out, self.console, || self.ask(&Question::Kit))
    }

    pub(super) fn submit(&self, files: &[PathBuf], title: &str) -> Result<(), Failure> {
        let view: RunView = self.ask(&Question::Submit {
            title: title.to_owned(),
            script: Script::read(files)?,
            language: self.console.language().tag().to_owned(),
        })?;
        print_trial(&view.run, &view.submission, self.console)
    }

    pub(super) fn cancel(&self, run: u32) -> Result<(), Failure> {
        print_run(&self.ask(&Question::Cancel(run))?, self.console)
    }

    pub(super) fn list(&self, as_json: bool) -> Result<(), Failure> {
        let home: Home = self.ask(&Question::Home)?;
        if as_json {
            return self.console.json(&home);
        }
        home.runs.iter().try_for_each(|run| print_run(run, self.console))
    }

    /// Prints the outputs, also beside an approval: they are what is signed.
    pub(super) fn review(&self, run: u32, approved: &[String]) -> Result<(), Failure> {
        let view: RunView = self.ask(&Question::Run(run))?;
        let held = view.held.as_ref().ok_or(EnclaveError::NotHeld(run))?;
        print_held(&view.submission.script, held, self.console)?;
        if approved.is_empty() {
            return Ok(());
        }

        let (record, commitments) = view.to_sign(approved)?;
        let action = RunApprove {
            run: record.parse().map_err(Failure::unusable)?,
            outputs: bounded("approve", commitments.into_iter().map(Digest))?,
        };
        self.signer.tell(action, self.console.text("approved", "已批准"), false, self.console)
    }

    pub(super) fn refuse(&self, run: u32, reason: &str) -> Result<(), Failure> {
        let status: Status = self.ask(&Question::Refuse { run, reason: reason.to_owned() })?;
        self.console.print(status.title().in_language(self.console.language()))
    }

    pub(super) fn fetch(&self, run: u32, out: &Path) -> Result<(), Failure> {
        let RunView { results, submission, .. } = self.ask(&Question::Run(run))?;
        if results.is_empty() {
            return Err(EnclaveError::NotReleased(run).into());
        }
        write_results(out, results, &submission, self.console)
    }

    fn ask<T: DeserializeOwned>(&self, question: &Question) -> Result<T, Failure> {
        let message = build!(RunnerMessage { content: json!(question) });
        let path = paths::request_runner(self.project);
        let reply = self.signer.client().post_within(&path, &json!(message), TIMEOUT);
        let reply = reply.map_err(|error| error.failure(self.console))?;
        let RunnerMessage { content, .. } = decode(&reply, self.console)?;
        remote::decode(content).map_err(Failure::refusal)
    }
}

/// The only request that got data under a contract: for a reviewer, or once the grant has ended.
fn only_project(contract: ContractId, signer: &Signer) -> Option<RequestId> {
    let mut requests: Vec<RequestRecord> = signer.client().list_all(&paths::requests()).ok()?;
    requests.retain(|it| it.value.ask.contract == contract && !it.value.released.is_empty());
    let [only] = requests.as_slice() else { return None };
    only.id.parse().ok()
}

/// Longer than the node waits for the runner.
const TIMEOUT: Duration = Duration::from_secs(300);
