//! `medveil consent extract`: entries of the register, with their proofs.

use std::path::PathBuf;

use clap::Args;
use medveil_custodian::register::View;
use medveil_errors::message;
use medveil_ledger::state::Record as _;
use medveil_ledger::state::register::Register;
use medveil_ledger::{Canonical as _, Versioned};
use medveil_protocol::register::RegisterExtract;
use medveil_protocol::{StateValue, WithProof, build, paths};
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::{Hospital, failed};
use crate::command::consortium::output::get;
use crate::node_args::NodeArgs;

/// `medveil consent extract`.
#[derive(Args, Debug)]
pub struct ExtractArgs {
    /// The patient's id in the hospital's datasets
    #[arg(long, value_name = "ID", required_unless_present = "seed", conflicts_with = "seed")]
    record: Option<String>,
    /// Draw a sample with an auditor's seed instead
    #[arg(long, value_name = "TEXT")]
    seed: Option<String>,
    /// The number of draws
    #[arg(long, value_name = "N", default_value_t = 60)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=10_000))]
    size: u32,
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// The file to write; it contains patient ids
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Replace existing output
    #[arg(long)]
    overwrite: bool,
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// Writes the extract.
pub fn extract(args: &ExtractArgs, console: &Console) -> Result<(), Failure> {
    let client = args.node.client()?;
    let Hospital { id: hospital, settings, .. } = Hospital::open(&args.dir, &client, console)?;
    let nothing =
        || Failure::refusal(message!("consent.none", "no recorded decisions", "没有代录的决定"));
    let key = hex::encode(Register::head_key(&hospital));
    let state: WithProof<StateValue> = get(&client, &paths::state(key).with("proof", 1), console)?;
    let (value, proof) = state.body.value.zip(state.proof).ok_or_else(nothing)?;
    let value = hex::decode(value).map_err(Failure::unusable)?;
    let posted = Versioned::<Register>::decode(&value).map_err(Failure::unusable)?;
    let view = View::open(&settings.folder, &posted).map_err(failed)?;
    let entries = match &args.record {
        Some(patient) => vec![view.entry(patient).map_err(failed)?.0],
        None => view.sample(args.seed.as_deref().unwrap_or_default(), args.size).map_err(failed)?,
    };
    if entries.iter().all(|entry| entry.decisions.is_empty()) {
        return Err(nothing());
    }
    let extract = build!(RegisterExtract {
        hospital,
        index: view.index(),
        entries,
        evidence: proof.evidence
    });
    let bytes = serde_json::to_vec_pretty(&extract).map_err(Failure::unusable)?;
    write_new(&args.out, &bytes, args.overwrite, true)?;
    if args.json {
        return console.json(&json!({ "out": args.out, "batch": posted.version }));
    }
    console.print(format_args!("{} {}", args.out.display(), console.text("written", "已写入")))
}
