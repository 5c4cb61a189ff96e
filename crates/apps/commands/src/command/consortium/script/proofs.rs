//! The signed transactions that go with results, and their check against nothing but the genesis.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use medveil_client::Client;
use medveil_enclave::evidence::{self, SALTS, commitment};
use medveil_enclave::{APPROVALS, EnclaveError, Files, Script};
use medveil_errors::Coded as _;
use medveil_evidence::Statement;
use medveil_ledger::extension::Extension;
use medveil_ledger::state::hosting::ScriptRun;
use medveil_ledger::{AccountId, Digest, Genesis, ObjectRef, Outcome};
use medveil_protocol::paths;
use medveil_steward::command::text_file;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::super::output::join;
use super::project::releases;
use crate::node_failure::IntoFailure as _;

/// The proofs of a run's start and of its approvals: evidence files in hexadecimal.
pub(super) fn collect(
    client: &Client,
    id: Digest,
    run: &ScriptRun,
    console: &Console,
) -> Result<Files, Failure> {
    let approvals = run.approvals.values().map(|approval| approval.transaction);
    let mut files = Files::new();
    for (name, transaction) in APPROVAL_FILES.into_iter().zip(approvals).chain([(START, id)]) {
        let proof = client.get_evidence(&paths::transaction(transaction));
        files.insert(name.to_owned(), hex::encode(proof.map_err(|error| error.failure(console))?));
    }
    Ok(files)
}

pub(super) fn verify(folder: &Path, genesis: &Path, console: &Console) -> Result<(), Failure> {
    let genesis = super::super::evidence::genesis(genesis)?;
    let (id, _, Extension::RunStart(start)) = proven(folder, START, &genesis)? else {
        return Err(unproven(START));
    };

    // The host's statement covers every file, and must repeat what it told the ledger beforehand.
    let statement = evidence::verify(folder, &start.evidence_key.to_string())?;
    let script = Script::try_from(texts(&folder.join("script"))?)?;
    let (Some(run), [delivery]) = (&statement.run, statement.deliveries.as_slice()) else {
        return Err(unproven(START));
    };
    if script.digest() != start.script.0
        || run.author != ObjectRef::account(start.author).to_string()
        || releases(delivery)? != BTreeMap::from_iter(start.inputs.iter().copied())
    {
        return Err(unproven(START));
    }

    let reviewers = signers(folder, id, &script, &genesis)?;
    let named = BTreeSet::from_iter(run.approvals.iter().map(|it| it.reviewer.clone()));
    if reviewers.len() < APPROVALS || reviewers != named {
        return Err(EnclaveError::Unapproved.into());
    }

    let (project, day, reviewers) = (start.project, &statement.destroyed, join(reviewers, "\n  "));
    console.print(console.say(
        format!(
            "The files are unchanged. The ledger has the script and its deliveries, for\n  \
             request/{project}\nEach output is signed by\n  {reviewers}\n\
             The host states that it destroyed the working copy on {day}."
        ),
        format!(
            "文件未被改动。账本已记录该脚本及所用的交付，所属项目：\n  request/{project}\n\
             每个结果文件均经以下账户签署：\n  {reviewers}\n托管方声明已于 {day} 销毁工作副本。"
        ),
    ))
}

/// The accounts that have signed for every output in the folder.
fn signers(
    folder: &Path,
    run: Digest,
    script: &Script,
    genesis: &Genesis,
) -> Result<BTreeSet<String>, Failure> {
    let salts = serde_json::from_str::<Files>(&text_file::read(&folder.join(SALTS))?);
    let (salts, mut outputs) = (salts.map_err(|_| EnclaveError::EvidenceFormat)?, BTreeSet::new());
    for (name, text) in texts(&folder.join("output"))? {
        let salt = salts.get(&name).ok_or(EnclaveError::Unapproved)?;
        outputs.insert(Digest(commitment(salt, script, &name, &text)));
    }

    let mut accounts = BTreeSet::new();
    for file in APPROVAL_FILES {
        if let (_, account, Extension::RunApprove(approval)) = proven(folder, file, genesis)?
            && approval.run == run
            && outputs.is_subset(&approval.outputs)
        {
            accounts.insert(ObjectRef::account(account).to_string());
        }
    }
    Ok(accounts)
}

/// The id, the signer and the action of a transaction that the ledger has applied.
fn proven(
    folder: &Path,
    file: &str,
    genesis: &Genesis,
) -> Result<(Digest, AccountId, Extension), Failure> {
    let bytes = hex::decode(text_file::read(&folder.join(file))?).map_err(|_| unproven(file))?;
    let reading = medveil_evidence::read(&bytes, genesis).map_err(|_| unproven(file))?;
    let found = reading.statements.into_iter().find_map(|statement| match statement {
        Statement::Transaction {
            id, body: Some(body), outcome: Some(Outcome::Applied), ..
        } => Some((id, body.account, body.action.extension()?)),
        _ => None,
    });
    found.ok_or_else(|| unproven(file))
}

/// The files of a verified folder, byte for byte.
fn texts(folder: &Path) -> Result<Files, EnclaveError> {
    let mut files = Files::new();
    for entry in fs::read_dir(folder).map_err(|error| error.located(folder.display()))? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if name != ".DS_Store" {
            files.insert(name.clone(), fs::read_to_string(folder.join(name))?);
        }
    }
    Ok(files)
}

fn unproven(file: &str) -> Failure {
    Failure::refusal(medveil_errors::message!(
        "enclave.evidence",
        "`{file}` does not prove these results on the chain of this genesis",
        "`{file}` 无法在该创世文件对应的链上证明这些结果"
    ))
}

const START: &str = "ledger/start.hex";
const APPROVAL_FILES: [&str; APPROVALS] = ["ledger/approval-1.hex", "ledger/approval-2.hex"];
