//! `medveil dataset accept`: lets a node register an export that waits for the steward.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;
use medveil_custodian::source_check::{accept, registration};
use medveil_ledger::Slug;
use medveil_node::Folder;
use medveil_node::control::{self, Request};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::dataset_add::{TIMEOUT, require_owner};
use crate::node_failure::refused;

/// `medveil dataset accept`.
#[derive(Args, Debug)]
pub struct AcceptArgs {
    /// The dataset's label
    label: Slug,
    /// The folder of the running node
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Show why the export waits, and accept nothing
    #[arg(long)]
    dry_run: bool,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: &AcceptArgs, console: &Console) -> Result<(), Failure> {
    let refuse = |refusal| refused(&refusal, console);
    let (folder, label) = (Folder::new(&args.dir), args.label);
    let node = folder.settings().map_err(refuse)?;
    let (chain, owner) = (folder.genesis().map_err(refuse)?.chain_id(), node.organisation);
    let settings = node.releases.unwrap_or_default().within(&args.dir);
    let present_fault = || {
        let state = registration(&settings, chain, owner, label).map_err(Failure::unusable)?;
        let unknown =
            console.text("this node has registered no such dataset", "本节点未登记该数据集");
        state.map(Result::err).ok_or_else(|| Failure::unusable(format!("`{label}`: {unknown}")))
    };
    let fault = present_fault()?;
    if let Some(fault) = fault.as_ref().filter(|_| !args.dry_run) {
        control::ask(&folder, &Request::Status, Duration::from_secs(10)).map_err(refuse)?;
        require_owner(&folder, console)?;
        let pending = accept(&settings, label, fault).map_err(Failure::unusable)?;
        let start = Instant::now();
        while pending.exists() && start.elapsed() < TIMEOUT {
            std::thread::sleep(Duration::from_millis(200));
        }
        if let Some(fault) = present_fault()? {
            let outcome = console.text("not registered", "未登记");
            return Err(Failure::Refused(format!("{owner}/{label} {outcome}: {fault}")));
        }
    }
    if args.json {
        let is_accepted = fault.is_some() && !args.dry_run;
        return console.json(&json!({ "label": label, "fault": fault, "accepted": is_accepted }));
    }
    let state = match fault {
        None => console.text("no export is waiting", "没有待处理的导出").to_owned(),
        Some(fault) if args.dry_run => fault,
        Some(_) => console.text("the export is registered", "该导出已登记").to_owned(),
    };
    console.print(format_args!("{owner}/{label}: {state}"))
}
