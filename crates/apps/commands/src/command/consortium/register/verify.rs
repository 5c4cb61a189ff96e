//! `medveil consent verify`: checks an extract against the genesis, a seed and the forms.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use medveil_chain::{Claim, Evidence, StateProof};
use medveil_errors::{Coded as _, message};
use medveil_ledger::state::Record as _;
use medveil_ledger::state::register::Register;
use medveil_ledger::{Canonical as _, Digest, Genesis, Versioned};
use medveil_protocol::register::{DecisionKind, RegisterExtract, tree};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use crate::command::consortium::arguments::digest_of;
use crate::command::consortium::{evidence, output};

/// `medveil consent verify`.
#[derive(Args, Debug)]
pub struct VerifyArgs {
    /// The extract
    file: PathBuf,
    /// The chain's genesis
    #[arg(long, value_name = "FILE")]
    genesis: PathBuf,
    /// Check that this seed draws the sample
    #[arg(long, value_name = "TEXT")]
    seed: Option<String>,
    /// The number of draws
    #[arg(long, value_name = "N", default_value_t = 60)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=10_000))]
    size: u32,
    /// Check that this folder has the form of each decision
    #[arg(long, value_name = "DIR")]
    forms: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// Verifies the extract, and lists its decisions.
pub fn verify(args: &VerifyArgs, console: &Console) -> Result<(), Failure> {
    let bytes = std::fs::read(&args.file).map_err(|error| unreadable(&args.file, &error))?;
    let extract: RegisterExtract = serde_json::from_slice(&bytes).map_err(|_| {
        let error = message!("consent.input", "not a register extract", "不是登记簿摘录");
        Failure::invalid(error.located(args.file.display()))
    })?;
    let (posted, time_ms) =
        proven(&extract, &evidence::genesis(&args.genesis)?).ok_or_else(|| {
            Failure::refusal(message!(
                "consent.proof",
                "invalid proof for this chain",
                "证明在此链上无效"
            ))
        })?;
    let entries = &extract.entries;
    if let Some(seed) = &args.seed {
        let is_drawn =
            (0..).zip(entries).all(|(number, entry)| entry.is_drawn(tree::draw(seed, number)));
        if !is_drawn || entries.len() != args.size as usize {
            return Err(Failure::refusal(message!(
                "consent.sample",
                "this seed and size give a different sample",
                "样本与此种子和抽样次数不符"
            )));
        }
    }
    let mut missing = BTreeSet::new();
    if let Some(folder) = &args.forms {
        missing.extend(
            entries.iter().flat_map(|entry| &entry.decisions).map(|decision| decision.digest),
        );
        for file in std::fs::read_dir(folder).map_err(|error| unreadable(folder, &error))? {
            let path = file.map_err(|error| unreadable(folder, &error))?.path();
            if path.is_file() {
                missing.remove(&digest_of(&path)?);
            }
        }
    }
    let (hospital, batch) = (extract.hospital, posted.version);
    if args.json {
        console.json(&json!({
            "holds": missing.is_empty(), "hospital": hospital, "batch": batch,
            "recorded_at": posted.height, "time_ms": time_ms, "entries": entries.len(),
            "missing_forms": missing,
        }))?;
    } else {
        let time = evidence::time(time_ms);
        console.print(console.say(
            format!("valid proof: recorded by `{hospital}`, batch {batch}, as of {time}"),
            format!("证明有效：由 `{hospital}` 代录，第 {batch} 批，截至 {time}"),
        ))?;
        list(&extract, &missing, console)?;
    }
    match missing.len() {
        0 => Ok(()),
        count => Err(Failure::refusal(message!(
            "consent.forms",
            "missing or altered forms: {count}",
            "{count} 份表单缺失或被改动"
        ))),
    }
}

/// The register that contains all entries, and a time at which it was current.
fn proven(extract: &RegisterExtract, genesis: &Genesis) -> Option<(Versioned<Register>, u64)> {
    let evidence = Evidence::decode(&STANDARD.decode(&extract.evidence).ok()?).ok()?;
    let verified = evidence.verify(&medveil_evidence::chain_genesis(genesis).ok()?).ok()?;
    let [Claim::State { key, proof: StateProof::Present { value, .. } }] = verified.claims() else {
        return None;
    };
    let posted = Versioned::<Register>::decode(value).ok()?;
    let is_valid = key[..] == *Register::head_key(&extract.hospital).as_ref()
        && !extract.entries.is_empty()
        && extract.entries.iter().all(|entry| {
            !entry.decisions.is_empty() && entry.root(extract.index) == Some(posted.value.root)
        });
    is_valid.then_some((posted, verified.header().time))
}

fn list(
    extract: &RegisterExtract,
    missing: &BTreeSet<Digest>,
    console: &Console,
) -> Result<(), Failure> {
    for entry in &extract.entries {
        for decision in &entry.decisions {
            let kind = match decision.kind {
                DecisionKind::Objection => console.text("objection", "拒绝"),
                DecisionKind::Withdrawal => console.text("withdrawal", "撤回"),
                DecisionKind::Superseded => console.text("superseded", "已被替代"),
                _ => console.text("consent", "同意"),
            };
            let purposes = decision
                .provision
                .purposes
                .iter()
                .map(|purpose| console.text(purpose.name(), purpose.chinese()));
            let fault = missing
                .get(&decision.digest)
                .map_or("", |_| console.text("  FORM MISSING", "  表单缺失"));
            console.print(format_args!(
                "{}  {:.10}  {kind}  {}  {}{fault}",
                entry.patient.escape_debug(),
                evidence::time(decision.date_ms),
                output::join(purposes, ","),
                decision.form.escape_debug()
            ))?;
        }
    }
    Ok(())
}

fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::invalid(error.to_message().located(path.display()))
}
