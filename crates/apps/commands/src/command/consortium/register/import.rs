//! `medveil consent import` and `medveil consent record`.

use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use clap::Args;
use medveil_custodian::Reader as _;
use medveil_custodian::ledger::latest;
use medveil_custodian::register::{self, Defaults, Fields, Recorder, RegisterError, Row, Summary};
use medveil_deid_core::cell::identity;
use medveil_errors::message;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::patient::Patient;
use medveil_ledger::vocabulary::Effect;
use medveil_protocol::Record;
use serde::Serialize;

use super::{Hospital, some_rows};
use crate::args::RunArgs;
use crate::command::consortium::arguments::{TransactionArgs, digest_of};
use crate::console::{Console, Lang};
use crate::failure::Failure;
use crate::node_failure::IntoFailure as _;
use crate::signer::{Signer, refusal};

/// `medveil consent import`.
#[derive(Args, Debug)]
pub struct ImportArgs {
    /// Tables, or FHIR Consent resources as JSON or NDJSON
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// After a restore, go on although decisions are lost, and declare this on the ledger
    #[arg(long)]
    accept_loss: bool,
    #[command(flatten)]
    batch: BatchArgs,
    #[command(flatten)]
    run: RunArgs,
}

/// `medveil consent record`.
#[derive(Args, Debug)]
pub struct RecordArgs {
    /// consent, objection or withdrawal
    #[arg(requires_all = ["form", "form_of"])]
    decision: String,
    /// The patient's id in the hospital's datasets
    #[arg(long, value_name = "ID")]
    record: String,
    /// The form's date [default: today]
    #[arg(long, value_name = "DATE")]
    date: Option<String>,
    /// Purposes, separated by commas [default: all, except for a consent]
    #[arg(long, value_name = "PURPOSE")]
    purpose: Option<String>,
    /// Only this study, as SPONSOR/LABEL
    #[arg(long, value_name = "STUDY")]
    study: Option<String>,
    /// Roles or organisations, separated by commas [default: anyone]
    #[arg(long, value_name = "WHO")]
    recipient: Option<String>,
    /// Classes of data, separated by commas [default: all]
    #[arg(long, value_name = "CLASS")]
    class: Option<String>,
    /// Commercial uses: excluded, included or only
    #[arg(long, value_name = "WHICH")]
    commerce: Option<String>,
    /// The last valid day [default: ten years for a consent]
    #[arg(long, value_name = "DATE")]
    until: Option<String>,
    #[command(flatten)]
    batch: BatchArgs,
}

#[derive(Args, Debug)]
struct BatchArgs {
    /// The form's version, for decisions without one
    #[arg(long, value_name = "VERSION")]
    form: Option<String>,
    /// The form, whose SHA-256 is used for decisions without a digest
    #[arg(long, value_name = "FILE")]
    form_of: Option<PathBuf>,
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    #[command(flatten)]
    common: TransactionArgs,
}

/// What needs the steward's attention in a row.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(tag = "kind", content = "field", rename_all = "kebab-case")]
enum Issue {
    Unreadable(&'static str),
    Skipped(&'static str),
    FutureDate,
    UnknownPatient,
    /// A refusal whose patient or study is unknown.
    UnmatchedRefusal(&'static str),
    SignedConsent,
}

/// The index of a file, and the number of a row in it.
type Place = (usize, usize);
type Sink<'a> = &'a mut dyn FnMut(Place, Row) -> Result<(), RegisterError>;

/// Row numbers by issue and file.
#[derive(Default)]
struct Issues(BTreeMap<(Issue, usize), Vec<usize>>);

#[derive(Serialize)]
struct Finding<'a> {
    #[serde(flatten)]
    issue: Issue,
    file: Option<&'a PathBuf>,
    rows: Vec<usize>,
}

#[derive(Serialize)]
struct Report<'a> {
    #[serde(flatten)]
    summary: Summary,
    /// The height of the batch's block, if one was posted.
    height: Option<u64>,
    issues: Vec<Finding<'a>>,
}

/// Imports files as one batch.
pub fn import(args: &ImportArgs, console: &Console) -> Result<(), Failure> {
    let never = AtomicBool::new(false);
    let job = crate::command::job(&args.run, &never, &|_| ());
    run(&args.batch, &args.files, args.accept_loss, console, |defaults, sink| {
        args.files.iter().enumerate().try_for_each(|(file, path)| {
            register::read(path, defaults, &job, &mut |number, row| sink((file, number), row))
        })
    })
}

/// Records one decision.
pub fn record(args: &RecordArgs, console: &Console) -> Result<(), Failure> {
    let today = chrono::Local::now().date_naive().to_string();
    let mut fields = Fields::default();
    fields.patient = &args.record;
    fields.decision = &args.decision;
    fields.date = args.date.as_ref().unwrap_or(&today);
    fields.purpose = args.purpose.as_deref().unwrap_or_default();
    fields.study = args.study.as_deref().unwrap_or_default();
    fields.recipient = args.recipient.as_deref().unwrap_or_default();
    fields.class = args.class.as_deref().unwrap_or_default();
    fields.commerce = args.commerce.as_deref().unwrap_or_default();
    fields.until = args.until.as_deref().unwrap_or_default();
    run(&args.batch, &[], false, console, |defaults, sink| sink((0, 1), fields.parse(defaults)))
}

fn run(
    args: &BatchArgs,
    files: &[PathBuf],
    accept_loss: bool,
    console: &Console,
    read: impl FnOnce(&Defaults, Sink<'_>) -> Result<(), RegisterError>,
) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    signer.require_rules(3, console)?;
    let hospital = Hospital::for_signer(&args.dir, &signer, console)?;
    let now_ms = hospital.ledger.tip().map_err(Failure::unusable)?.time_ms;
    let mut defaults = Defaults::new(signer.chain(), now_ms);
    defaults.form.clone_from(&args.form);
    defaults.digest = args.form_of.as_deref().map(digest_of).transpose()?;
    let members: Vec<Record<Organisation>> =
        signer.client().list_all("/api/v1/members").map_err(|error| error.failure(console))?;

    let contracts: Vec<Record<Contract>> = signer
        .client()
        .list_all("/api/v1/contracts?limit=500")
        .map_err(|error| error.failure(console))?;
    let studies = Vec::from_iter(contracts.iter().filter_map(|one| Some(one.value.terms.study?.0)));

    let recorder = Recorder::open(&hospital.settings, &hospital.ledger, hospital.id)?;
    if let Some(interrupted) = recorder.pending()? {
        // A refusal is harmless if the interrupted command's own transaction came first.
        let refused = refusal(&signer.ask(interrupted, console)?, console);
        if let (Some(refused), Some(_)) = (refused, recorder.pending()?) {
            return Err(refused);
        }
    }
    let (mut batch, mut issues, mut rows) = (recorder.begin()?, Issues::default(), Vec::new());
    read(&defaults, &mut |place, row| {
        match row {
            Row::Skipped(field) => issues.add(Issue::Skipped(field), place),
            Row::Unreadable(field) => issues.add(Issue::Unreadable(field), place),
            Row::Valid(patient, decision) => {
                let effect = decision.kind.effect();
                let mut named = decision.provision.recipients.organisations().iter();
                // A refusal with a misspelt name would exclude nobody.
                if effect == Effect::Deny
                    && named.any(|name| members.iter().all(|member| member.id != name.as_str()))
                {
                    issues.add(Issue::Unreadable("recipient"), place);
                }
                if effect == Effect::Deny
                    && decision.provision.study.is_some_and(|study| !studies.contains(&study.0))
                {
                    issues.add(Issue::UnmatchedRefusal("study"), place);
                }
                if defaults.is_future(decision.date_ms) {
                    issues.add(Issue::FutureDate, place);
                }
                batch.add(&patient, &decision)?;
                rows.push((patient, place, effect));
            }
        }
        Ok(())
    })?;
    if issues.0.keys().any(|(issue, _)| matches!(issue, Issue::Unreadable(_))) {
        issues.0.retain(|(issue, _), _| matches!(issue, Issue::Unreadable(_) | Issue::Skipped(_)));
        issues.findings(files).iter().for_each(|finding| finding.print(console));
        return Err(Failure::invalid(message!(
            "consent.unreadable",
            "nothing was recorded: an invalid row may be an objection or a withdrawal",
            "未记录任何内容：无效的记录可能是拒绝或撤回"
        )));
    }
    let summary = batch.store(accept_loss)?;
    let height = post(&recorder, &signer, console)?;
    drop(recorder);
    issues.check_patients(&rows, &hospital, console)?;
    Report { summary, height, issues: issues.findings(files) }.print(args.common.json, console)
}

/// Posts the stored batch, and returns the height of its block.
fn post(
    recorder: &Recorder<'_>,
    signer: &Signer,
    console: &Console,
) -> Result<Option<u64>, Failure> {
    let Some(action) = recorder.pending()? else { return Ok(None) };
    let answer = signer.ask(action, console).inspect_err(|_| {
        console.note(console.text(
            "the decisions are stored; the node will post them as soon as it can",
            "记录已保存，节点将尽快提交至账本",
        ));
    })?;
    if let Some(refused) = refusal(&answer, console) {
        recorder.discard()?;
        return Err(refused);
    }
    Ok(answer.height())
}

impl Issues {
    fn add(&mut self, issue: Issue, (file, row): Place) {
        let rows = self.0.entry((issue, file)).or_default();
        if rows.last() != Some(&row) {
            rows.push(row);
        }
    }

    /// Finds patients who are in no dataset, and refusals that a wallet may overrule.
    fn check_patients(
        &mut self,
        rows: &[(String, Place, Effect)],
        hospital: &Hospital,
        console: &Console,
    ) -> Result<(), Failure> {
        let mut known: HashMap<&str, bool> =
            rows.iter().map(|row| (row.0.as_str(), false)).collect();
        let is_checked = hospital.visit_patients(console, |patient| {
            if let Some(is_known) = known.get_mut(patient) {
                *is_known = true;
            }
        })?;
        let ties = hospital.store()?.ties().map_err(Failure::unusable)?;
        let handles: HashMap<_, _> =
            ties.iter().map(|tie| (identity(&tie.patient), tie.handle)).collect();
        for (patient, place, effect) in rows {
            if is_checked && !known[patient.as_str()] {
                let issue = match effect {
                    Effect::Permit => Issue::UnknownPatient,
                    Effect::Deny => Issue::UnmatchedRefusal("patient"),
                };
                self.add(issue, *place);
            }
            if let Some(handle) = handles.get(patient.as_str()).filter(|_| *effect == Effect::Deny)
            {
                let wallet =
                    latest::<Patient>(&hospital.ledger, handle).map_err(Failure::unusable)?;
                if wallet.is_some_and(|wallet| !wallet.value.open.is_empty()) {
                    self.add(Issue::SignedConsent, *place);
                }
            }
        }
        Ok(())
    }

    fn findings(self, files: &[PathBuf]) -> Vec<Finding<'_>> {
        self.0
            .into_iter()
            .map(|((issue, file), rows)| Finding { issue, file: files.get(file), rows })
            .collect()
    }
}

impl Finding<'_> {
    fn print(&self, console: &Console) {
        let (en, zh) = match self.issue {
            Issue::Unreadable(_) => ("missing or invalid field", "字段缺失或无效"),
            Issue::Skipped("date") => {
                ("consent skipped: invalid or future", "同意记录已跳过：日期无效或在未来")
            }
            Issue::Skipped(_) => (
                "consent skipped: missing, invalid or unsupported",
                "同意记录已跳过：字段缺失、无效或不受支持",
            ),
            Issue::FutureDate => (
                "refusal dated in the future; it applies from now",
                "拒绝或撤回的日期在未来，已即时生效",
            ),
            Issue::UnknownPatient => {
                ("recorded, but the patient is in no dataset", "已记录，但各数据集中均无此患者")
            }
            Issue::UnmatchedRefusal(_) => (
                "refusal recorded, but it excludes nobody yet: unknown",
                "拒绝或撤回已记录，但目前未排除任何人：查无此",
            ),
            Issue::SignedConsent => (
                "recorded, but consents signed by the patient still apply",
                "已记录，但患者本人签署的授权仍然有效",
            ),
        };
        let mut text = console.text(en, zh).to_owned();
        if let Issue::Unreadable(field) | Issue::Skipped(field) | Issue::UnmatchedRefusal(field) =
            self.issue
        {
            text = format!("{text} `{field}`");
        }
        let rows = some_rows(&self.rows);
        console.note(match (self.file, console.lang()) {
            (None, _) => text,
            (Some(file), Lang::En) => format!("{}: data row {rows}: {text}", file.display()),
            (Some(file), Lang::Zh) => format!("{}：第 {rows} 条：{text}", file.display()),
        });
    }
}

impl Report<'_> {
    fn print(&self, as_json: bool, console: &Console) -> Result<(), Failure> {
        let Summary { batch, recorded, duplicates, contradictory, missing_batches, .. } =
            self.summary;
        self.issues.iter().for_each(|finding| finding.print(console));
        let counts = [
            (
                contradictory,
                "patients whose consent yields to a refusal of the same day",
                "同日既同意又拒绝（以拒绝为准）的患者数",
            ),
            (missing_batches, "batches still to be restored", "尚待恢复的批次数"),
        ];
        for (count, en, zh) in counts.into_iter().filter(|(count, ..)| *count > 0) {
            console.note(format_args!("{}: {count}", console.text(en, zh)));
        }
        if as_json {
            console.json(self)?;
        } else {
            console.print(match console.lang() {
                Lang::En => {
                    format!("{recorded} recorded, {duplicates} already known; batch {batch}")
                }
                Lang::Zh => format!("新增 {recorded} 条，重复 {duplicates} 条；第 {batch} 批"),
            })?;
        }
        if self.issues.iter().any(|finding| matches!(finding.issue, Issue::UnmatchedRefusal(_))) {
            return Err(Failure::refusal(message!(
                "consent.unmatched",
                "some refusals match no patient or study; check spelling, case and leading zeros",
                "部分拒绝或撤回未匹配到患者或研究，请核对拼写、大小写和前导零"
            )));
        }
        if self.issues.iter().any(|finding| matches!(finding.issue, Issue::Skipped(_))) {
            return Err(Failure::refusal(message!(
                "consent.skipped",
                "some consents were skipped; correct them and run the command again",
                "部分同意记录已跳过，请更正后重新运行"
            )));
        }
        Ok(())
    }
}
