//! `medveil contract preview`: runs a contract's plan on the consenting patients, and releases
//! nothing.

use std::path::PathBuf;

use clap::Args;
use medveil_client::HttpLedger;
use medveil_custodian::preview::{Estimate, Preview, preview_selection};
use medveil_ledger::{OrganisationId, Slug};
use medveil_node::Folder;
use medveil_steward::command::extract_summary::lost_columns_line;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Serialize;

use crate::command::consortium::arguments::TransactionArgs;
use crate::command::consortium::budget::format_epsilon;
use crate::command::consortium::references::IdOrLabel;
use crate::command::consortium::release::percent;
use crate::command::consortium::request::UseArgs;
use crate::command::consortium::selection;
use crate::node_failure::unusable;
use crate::signer::Signer;

/// `medveil contract preview`.
#[derive(Args, Debug)]
pub struct PreviewArgs {
    /// The contract: OWNER/LABEL or its id
    contract: IdOrLabel,
    /// The organisation that would apply; consents may depend on it
    #[arg(long, value_name = "NAME")]
    recipient: OrganisationId,
    /// The folder of the node that holds the datasets
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// The criteria, period, columns and precisions, in TOML [default: all that the contract gives]
    #[arg(long, value_name = "FILE")]
    select: Option<PathBuf>,
    #[command(flatten)]
    used: UseArgs,
    #[command(flatten)]
    common: TransactionArgs,
}

/// One dataset in the JSON output.
#[derive(Serialize)]
struct Entry<'a> {
    dataset: Slug,
    #[serde(flatten)]
    estimate: Option<&'a Estimate>,
    refused: Option<&'static str>,
    reason: Option<String>,
}

pub(super) fn run(args: &PreviewArgs, console: &Console) -> Result<(), Failure> {
    let selected = args.select.as_deref().map(selection::read).transpose()?;
    let node = Folder::new(&args.dir).settings().map_err(|error| unusable(&error, console))?;
    let settings = node.releases.map(|releases| releases.within(&args.dir));
    let settings = settings.filter(|settings| settings.folder.is_dir()).ok_or_else(|| {
        let none = console.text("its node has run no custodian", "该节点未运行过托管程序");
        Failure::unusable(format!("{}: {none}", args.dir.display()))
    })?;
    let signer = Signer::new(&args.common.sign, console)?;
    let ask = args.used.ask(&signer, args.contract, console)?;
    super::plan::prefetch(ask.contract, &args.common.sign, console);
    let ledger = HttpLedger::new(signer.client().clone(), signer.chain());
    let previews = preview_selection(
        settings,
        &ledger,
        node.organisation,
        ask,
        args.recipient,
        selected.as_ref(),
    )
    .map_err(Failure::unusable)?;
    if args.common.json {
        let datasets: Vec<_> = previews.iter().map(entry).collect();
        console.json(&serde_json::json!({ "datasets": datasets }))?;
    } else {
        previews.iter().try_for_each(|preview| print(preview, console))?;
    }
    if previews.iter().any(|preview| preview.outcome.is_err()) {
        let text = console.text("a release would be refused", "有数据集无法发布");
        return Err(Failure::Refused(text.to_owned()));
    }
    Ok(())
}

fn entry(preview: &Preview) -> Entry<'_> {
    let reason = preview.outcome.as_ref().err();
    Entry {
        dataset: preview.dataset,
        estimate: preview.outcome.as_ref().ok(),
        refused: reason.map(medveil_custodian::Reason::name),
        reason: reason.map(ToString::to_string),
    }
}

fn print(Preview { dataset, outcome, .. }: &Preview, console: &Console) -> Result<(), Failure> {
    let Estimate {
        patients,
        records,
        risk_ppm,
        epsilon,
        lost_columns,
        open_questions,
        statement,
        ..
    } = match outcome {
        Ok(estimate) => estimate,
        Err(reason) => {
            return console.print(format!("{dataset}: {reason} ({})", reason.name()));
        }
    };
    let (risk, epsilon) = (percent(u64::from(*risk_ppm)), format_epsilon(*epsilon));
    console.print(console.say(
        format!(
            "{dataset}: {patients} patients, {records} records, risk {risk}, epsilon {epsilon}"
        ),
        format!("{dataset}：{patients} 名患者，{records} 条记录，风险 {risk}，epsilon {epsilon}"),
    ))?;
    for line in statement.iter().flat_map(|found| super::previews::statement_lines(found, console))
    {
        console.print(format!("  {line}"))?;
    }
    if *open_questions > 0 {
        console.print(console.say(
            format!(
                "  open questions about columns: {open_questions}; answer with `medveil review` \
                 into plans/schemas/{dataset}.toml"
            ),
            format!(
                "  有 {open_questions} 个关于列的问题待确认；请用 `medveil review` 回答，\
                 并存入 plans/schemas/{dataset}.toml"
            ),
        ))?;
    }
    lost_columns_line(lost_columns, console)
        .map_or(Ok(()), |line| console.print(format!("  {line}")))
}
