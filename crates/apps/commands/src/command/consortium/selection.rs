//! `--select` and `medveil request count`.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Args;
use medveil_client::HttpLedger;
use medveil_custodian::selection::{Feasibility, Selection};
use medveil_deid_core::input::read_text;
use medveil_errors::message;
use medveil_ledger::action::{RequestCancel, RequestSubmit};
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::state::request::{Ask, Request};
use medveil_ledger::{DatasetId, RequestId};
use medveil_protocol::document::{Document, DocumentKind};
use medveil_protocol::{Record, paths};
use medveil_steward::command::text_file::invalid;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_words::words;
use serde::Serialize;

use super::documents::upload;
use super::output::get;
use super::references::IdOrLabel;
use super::request::UseArgs;
use crate::command::omop::shares::Statement;
use crate::node_args::NodeArgs;
use crate::signer::{SignArgs, Signer};

/// `medveil request count`.
#[derive(Args, Debug)]
pub struct CountArgs {
    /// The contract: OWNER/LABEL or its id
    contract: IdOrLabel,
    /// The criteria, period, columns and precisions, in TOML
    #[arg(long, value_name = "FILE")]
    select: PathBuf,
    #[command(flatten)]
    used: UseArgs,
    /// How long to wait for the hospitals
    #[arg(long, value_name = "SECONDS", default_value_t = 300)]
    timeout: u64,
    #[command(flatten)]
    node: NodeArgs,
    /// Sign only for the chain with this genesis
    #[arg(long, value_name = "FILE")]
    genesis: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// One dataset in the output.
#[derive(Default, Serialize)]
struct Entry {
    dataset: String,
    about: Option<u64>,
    below: Option<u64>,
    refused: Option<&'static str>,
    detail: String,
}

/// Reads the selection for a release.
pub(super) fn read(path: &Path) -> Result<Selection, Failure> {
    let limit = DocumentKind::Selection.max_bytes() as u64;
    let selection = parse(path, read_text(path, limit).map_err(invalid(path))?.as_bytes())?;
    if selection.is_count() {
        return Err(invalid(path)(message!(
            "selection.invalid",
            "remove `count-only`, and use `medveil request count`",
            "请删除 `count-only`，改用 `medveil request count`"
        )));
    }
    Ok(selection)
}

/// Uploads a selection, and binds it to a request that is about to be submitted.
pub(super) fn bind(
    selection: &Selection,
    ask: &mut Ask,
    signer: &Signer,
    console: &Console,
) -> Result<(), Failure> {
    signer.require_rules(Selection::RULES, console)?;
    ask.query = selection.document().digest();
    upload(signer, ask, std::slice::from_ref(selection.document()), console)
}

/// Refuses to approve a selection while a custodian may be too old to apply it.
pub(super) fn check_enforced(
    id: RequestId,
    signer: &Signer,
    console: &Console,
) -> Result<(), Failure> {
    // The ledger explains an unknown request.
    let found = signer.client().get_as::<Record<Request>>(&paths::request(id));
    if found.is_ok_and(|request| Selection::is_bound_to(&request.value.ask)) {
        signer.require_rules(Selection::RULES, console)?;
    }
    Ok(())
}

pub(super) fn count(args: &CountArgs, console: &Console) -> Result<(), Failure> {
    let text = [b"count-only = true\n", read(&args.select)?.document().content()].concat();
    let selection = parse(&args.select, &text)?;
    let sign = SignArgs { node: args.node.clone(), genesis: args.genesis.clone(), no_wait: false };
    let signer = Signer::new(&sign, console)?;
    let mut ask = args.used.ask(&signer, args.contract, console)?;
    bind(&selection, &mut ask, &signer, console)?;
    let datasets = ask.datasets.clone();
    let request = RequestId(signer.act(RequestSubmit { ask }, console)?.id.0);
    let note = console.text("counting; if interrupted, run: ", "正在计数；如被中断，请运行：");
    console.note(format!("{note}medveil request cancel {request}"));

    let (ledger, start) =
        (HttpLedger::new(signer.client().clone(), signer.chain()), Instant::now());
    let wait = |id: &DatasetId| {
        let found: Record<Dataset> = get(signer.client(), &paths::dataset(id), console)?;
        let dataset = format!("{}/{}", found.value.organisation, found.value.label);
        let mut is_explained = false;
        loop {
            let answer = Feasibility::read(&ledger, request, *id, &selection);
            let answer = answer.map_err(Failure::unusable)?;
            let is_final = answer.as_ref().is_some_and(Feasibility::is_final);
            if is_final || start.elapsed().as_secs() >= args.timeout {
                return Ok(Entry { dataset, ..entry(answer, console) });
            }
            if answer.is_some() && !is_explained {
                let why = entry(answer, console).detail;
                console.note(console.say(
                    format!("{dataset}: waiting: {why}"),
                    format!("{dataset}：等待中：{why}"),
                ));
                is_explained = true;
            }
            std::thread::sleep(Duration::from_millis(300));
        }
    };
    let entries: Result<Vec<Entry>, Failure> = datasets.iter().map(wait).collect();
    // An open request would block the next one. A refusal means that it has ended already.
    signer.ask(RequestCancel { request }, console)?;
    let entries = entries?;
    let named = entries
        .iter()
        .zip(datasets.iter())
        .map(|(entry, id)| (entry.dataset.clone(), *id, u64::MAX));
    let shares = Statement::of_datasets(signer.client(), named, console)?;
    if args.json {
        let answer =
            serde_json::json!({ "request": request, "datasets": entries, "coverage": shares });
        console.json(&answer)?;
    } else {
        shares.note(console);
        for Entry { dataset, detail, .. } in &entries {
            console.print(format!("{dataset}: {detail}"))?;
        }
    }
    if entries.iter().any(|entry| entry.refused.is_some()) {
        let text = console.text("a dataset was not counted", "有数据集未能计数");
        return Err(Failure::Refused(text.to_owned()));
    }
    Ok(())
}

fn entry(answer: Option<Feasibility>, console: &Console) -> Entry {
    let mut entry = Entry::default();
    let detail = match answer {
        Some(Feasibility::About(count)) => {
            entry.about = Some(count);
            words!("about {count} patients", "约 {count} 名患者")
        }
        Some(Feasibility::Below(least)) => {
            entry.below = Some(least);
            words!("probably fewer than {least} patients", "可能不足 {least} 名患者")
        }
        Some(Feasibility::Refused(obstacle, name)) => {
            let (code, text) = (obstacle.name, obstacle.text);
            entry.refused = Some(code);
            let name = name.map(|name| format!("`{name}`: ")).unwrap_or_default();
            words(format!("{name}{} ({code})", text.en), format!("{name}{}（{code}）", text.zh))
        }
        _ => {
            entry.refused = Some("timeout");
            words!("no answer in time", "等待超时")
        }
    };
    Entry { detail: detail.into_language(console.language()), ..entry }
}

fn parse(path: &Path, text: &[u8]) -> Result<Selection, Failure> {
    let document = Document::new(DocumentKind::Selection, text)
        .map_err(|error| Failure::unusable(format!("{}: {error}", path.display())))?;
    Selection::new(document).map_err(invalid(path))
}
