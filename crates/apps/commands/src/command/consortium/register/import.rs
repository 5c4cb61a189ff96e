//! `medveil consent import` and `medveil consent record`.

use std::collections::{BTreeSet, HashMap};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use clap::Args;
use medveil_client::ClientError;
use medveil_custodian::Reader as _;
use medveil_custodian::ledger::latest;
use medveil_custodian::persons::{Declaration, Issuer};
use medveil_custodian::register::{
    Defaults, Fields, Findings, Import, Issue, Issues, Names, Recorder, RegisterError, Summary,
};
use medveil_custodian::store::Store;
use medveil_deid_core::cell::identity;
use medveil_errors::message;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::patient::Patient;
use medveil_ledger::{Digest, OrganisationId};
use medveil_protocol::{Record, paths};
use medveil_steward::args::RunArgs;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_table::Job;
use serde::Serialize;
use serde_json::json;

use super::holds::advice_on_loss;
use super::{Hospital, failed, note_unchecked_ids, some_rows};
use crate::command::consortium::arguments::{TransactionArgs, digest_of};
use crate::node_failure::IntoFailure as _;
use crate::signer::{Signer, refusal};

/// `medveil consent import`.
#[derive(Args, Debug)]
pub struct ImportArgs {
    /// Tables, or FHIR Consent resources as JSON or NDJSON
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    #[command(flatten)]
    confirmations: Confirmations,
    #[command(flatten)]
    batch: BatchArgs,
    #[command(flatten)]
    run: RunArgs,
}

// What only the steward can know.
#[derive(Args, Debug, Default)]
pub(super) struct Confirmations {
    /// After a restore, go on although decisions are lost, and declare this on the ledger
    #[arg(long)]
    accept_loss: bool,
    /// For MII consents: the members with the EU's level of data protection, separated by commas
    #[arg(long, value_name = "MEMBER", value_delimiter = ',')]
    eu_recipients: Vec<OrganisationId>,
    /// For MII consents: confirm that your datasets get only data that each form lets you collect
    #[arg(long)]
    confirm_collection: bool,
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
    /// The last valid day of a consent; a refusal has none [default: after ten years]
    #[arg(long, value_name = "DATE")]
    until: Option<String>,
    #[command(flatten)]
    batch: BatchArgs,
}

/// `medveil consent retract`.
#[derive(Args, Debug)]
pub struct RetractArgs {
    /// The id under which the consents were recorded
    #[arg(long, value_name = "ID")]
    record: String,
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    #[command(flatten)]
    common: TransactionArgs,
}

#[derive(Args, Debug)]
pub(super) struct BatchArgs {
    /// The system that has issued the patients' numbers [default: hospital]
    #[arg(long, value_name = "NAME")]
    issuer: Option<Issuer>,
    /// The form's version, for decisions without one
    #[arg(long, value_name = "VERSION")]
    form: Option<String>,
    /// The form, whose SHA-256 is used for decisions without a digest
    #[arg(long, value_name = "FILE")]
    form_of: Option<PathBuf>,
    /// Add narrower consents to the patients' broader ones instead of replacing them
    #[arg(long)]
    keep_broader: bool,
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    #[command(flatten)]
    common: TransactionArgs,
}

impl BatchArgs {
    /// A batch under the hospital's own numbers.
    pub(super) fn new(dir: PathBuf, form_of: Option<PathBuf>, common: TransactionArgs) -> Self {
        Self { issuer: None, form: None, form_of, keep_broader: false, dir, common }
    }
}

#[derive(Serialize)]
struct Finding<'a> {
    #[serde(flatten)]
    issue: Issue,
    file: Option<&'a PathBuf>,
    rows: Vec<usize>,
}

#[derive(Serialize)]
pub(crate) struct Report<'a> {
    #[serde(flatten)]
    summary: Summary,
    /// The height of the batch's block, if one was posted.
    height: Option<u64>,
    issues: Vec<Finding<'a>>,
    /// The sheets, rows and files that were not read.
    skipped: Vec<String>,
    /// The number of faulty rows and files, also of earlier imports, that hold releases.
    holds: usize,
}

/// Imports files as one batch.
pub fn import(args: &ImportArgs, console: &Console) -> Result<(), Failure> {
    let never = AtomicBool::new(false);
    let job = medveil_steward::command::job(&args.run, &never, &|_| ());
    let report = import_files(&args.files, &args.batch, &args.confirmations, &job, console)?;
    report.print(args.batch.common.json, console)
}

pub(super) fn import_files<'a>(
    files: &'a [PathBuf],
    batch: &BatchArgs,
    confirmations: &Confirmations,
    job: &Job<'_>,
    console: &Console,
) -> Result<Report<'a>, Failure> {
    run(batch, files, confirmations, console, |import| {
        // Every file is read, so that the refusals in all of them hold releases if one fails.
        let results: Vec<_> = files.iter().map(|path| import.read(path, job)).collect();
        results.into_iter().collect()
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
    run(&args.batch, &[], &Confirmations::default(), console, |import| import.enter(&fields))?
        .print(args.batch.common.json, console)
}

/// Takes back the consents under an id.
pub fn retract(args: &RetractArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let hospital = Hospital::for_signer(&args.dir, &signer, console)?;
    let recorder =
        Recorder::open(&hospital.settings, &hospital.ledger, hospital.id).map_err(failed)?;
    let mut batch = recorder.begin().map_err(failed)?;
    let retracted = batch.retract_consents(&identity(&args.record)).map_err(failed)?;
    if retracted == 0 {
        return Err(Failure::refusal(message!(
            "consent.input",
            "no consent is recorded under this id",
            "该编号下没有已登记的同意"
        )));
    }
    let batch = batch.store(false).map_err(failed)?.batch;
    let height = post(&recorder, &signer, console)?;
    if args.common.json {
        return console.json(&json!({ "retracted": retracted, "batch": batch, "height": height }));
    }
    console.print(console.say(
        format!("{retracted} retracted; batch {batch}"),
        format!("已撤销 {retracted} 条；第 {batch} 批"),
    ))
}

fn run<'a>(
    args: &BatchArgs,
    files: &'a [PathBuf],
    confirmations: &Confirmations,
    console: &Console,
    read: impl FnOnce(&mut Import<'_>) -> Result<(), RegisterError>,
) -> Result<Report<'a>, Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    signer.require_rules(3, console)?;
    let hospital = Hospital::for_signer(&args.dir, &signer, console)?;
    let now_ms = hospital.ledger.tip().map_err(Failure::unusable)?.time_ms;
    let mut defaults = Defaults::new(signer.chain(), now_ms);
    defaults.form.clone_from(&args.form);
    defaults.digest = args.form_of.as_deref().map(digest_of).transpose()?;
    let (names, store) = (names(&signer, console)?, hospital.store()?);
    for hold in &store.holds().map_err(Failure::unusable)? {
        if let Some(advice) = advice_on_loss(hold, console) {
            console.note(advice);
        }
    }
    defaults.is_collection_confirmed = confirmations.confirm_collection;
    defaults.eu_recipients.clone_from(&confirmations.eu_recipients);
    if let Some(unknown) = defaults.eu_recipients.iter().find(|id| !names.members.contains(*id)) {
        return Err(Failure::invalid(message!(
            "consent.input",
            "--eu-recipients: `{unknown}` is not a member",
            "--eu-recipients：`{unknown}` 不是联盟成员"
        )));
    }

    let recorder =
        Recorder::open(&hospital.settings, &hospital.ledger, hospital.id).map_err(failed)?;
    if let Some(interrupted) = recorder.pending().map_err(failed)? {
        // A refusal is harmless if the interrupted command's own transaction came first.
        let refused = refusal(&signer.ask(interrupted, console)?, console);
        if let (Some(refused), Some(_)) = (refused, recorder.pending().map_err(failed)?) {
            return Err(refused);
        }
    }
    let mut import = Import::begin(&recorder, &store, &defaults, &names).map_err(failed)?;
    import.keeps_broader = args.keep_broader;
    import.issuer = args.issuer.unwrap_or_default();
    let read = read(&mut import);
    let skipped = import.skipped_parts().map(|part| part.describe());
    let skipped = Vec::from_iter(skipped.map(|it| it.in_language(console.language()).to_owned()));
    skipped.iter().for_each(|part| console.note(part));
    let recorded = read.map_err(failed).and_then(|()| {
        if import.skipped_parts().any(|part| part.is_suspect) {
            return Err(Failure::invalid(message!(
                "consent.skipped_part",
                "nothing was recorded: a skipped part may name a patient. Move its decisions into \
                 the table, or dismiss its hold if it has none; then import the file again",
                "未记录任何内容：跳过的部分可能提到患者。请将其中的决定移入表格；\
                 若其中没有决定，请解除相应的暂停；然后重新导入"
            )));
        }
        if import.has_unreadable_rows() {
            return Err(Failure::invalid(message!(
                "consent.unreadable",
                "nothing was recorded: an invalid row may be an objection or a withdrawal",
                "未记录任何内容：无效的记录可能是拒绝或撤回"
            )));
        }
        Ok((
            import.store(confirmations.accept_loss).map_err(failed)?,
            post(&recorder, &signer, console)?,
        ))
    });
    let (summary, height) = match recorded {
        Ok(recorded) => recorded,
        Err(failure) => {
            findings(import.reject().map_err(failed)?, files)
                .iter()
                .for_each(|finding| finding.print(console));
            anchor(&hospital, &store, &signer, console);
            note_holds(faulty_rows(&store)?, console);
            return Err(failure);
        }
    };
    let mut found = import.finish(&summary).map_err(failed)?;
    anchor(&hospital, &store, &signer, console);
    drop(recorder);
    check_patients(&mut found, &hospital, &store, console)?;
    match args.issuer {
        Some(issuer) => note_unknown_issuer(issuer, &hospital, console),
        None => note_other_issuers(&found, &hospital, &store, console)?,
    }
    let (issues, holds) = (findings(found.issues, files), faulty_rows(&store)?);
    Ok(Report { summary, height, issues, skipped, holds })
}

/// The members and studies that the ledger knows.
fn names(signer: &Signer, console: &Console) -> Result<Names, Failure> {
    let (client, fail) = (signer.client(), |error: ClientError| error.failure(console));
    let members: Vec<Record<Organisation>> = client.list_all(&paths::members()).map_err(fail)?;
    let contracts: Vec<Record<Contract>> =
        client.list_all(&paths::contracts().with("limit", 500)).map_err(fail)?;
    let studies = contracts.iter().filter_map(|contract| contract.value.terms.study);
    Ok(Names {
        members: members.iter().filter_map(|member| member.id.parse().ok()).collect(),
        studies: studies.map(|study| Digest(study.0)).collect(),
    })
}

/// Posts the stored batch, and returns the height of its block.
fn post(
    recorder: &Recorder<'_>,
    signer: &Signer,
    console: &Console,
) -> Result<Option<u64>, Failure> {
    let Some(action) = recorder.pending().map_err(failed)? else { return Ok(None) };
    let answer = signer.ask(action, console).inspect_err(|_| {
        console.note(console.text(
            "the decisions are stored; the node will post them as soon as it can",
            "记录已保存，节点将尽快提交至账本",
        ));
    })?;
    if let Some(refused) = refusal(&answer, console) {
        recorder.discard().map_err(failed)?;
        return Err(refused);
    }
    Ok(answer.height())
}

/// Anchors new holds on the ledger, so that a restore cannot lose them unnoticed.
fn anchor(hospital: &Hospital, store: &Store, signer: &Signer, console: &Console) {
    let is_anchored = match store.due_anchor(&hospital.ledger, hospital.id) {
        Ok(None) => true,
        Ok(Some(anchor)) => signer.act(anchor, console).is_ok(),
        Err(_) => false,
    };
    if !is_anchored {
        console.note(console.text(
            "the holds are stored; the node will note them on the ledger as soon as it can",
            "暂停记录已保存，节点将尽快在账本上存证",
        ));
    }
}

/// Finds ids that are not those of the datasets, and patients who have also decided online.
fn check_patients(
    found: &mut Findings,
    hospital: &Hospital,
    store: &Store,
    console: &Console,
) -> Result<(), Failure> {
    let spellings = hospital.spellings(found.patients())?;
    if spellings.is_complete() {
        found.check_ids(&spellings, store).map_err(failed)?;
    } else {
        note_unchecked_ids(console);
    }
    let ties = store.ties().map_err(Failure::unusable)?;
    let handles: HashMap<_, _> =
        ties.iter().map(|tie| (identity(&tie.patient), tie.handle)).collect();
    found.check_wallets(|patient| {
        let Some(handle) = handles.get(patient) else { return Ok(false) };
        let wallet = latest::<Patient>(&hospital.ledger, handle).map_err(Failure::unusable)?;
        Ok(wallet.is_some_and(|wallet| !wallet.value.open.is_empty()))
    })
}

/// Warns of an issuer that no dataset has, since its name may be mistyped.
fn note_unknown_issuer(issuer: Issuer, Hospital { settings, .. }: &Hospital, console: &Console) {
    let labels = settings.datasets.iter().map(|dataset| dataset.label);
    let mut declarations = labels.filter_map(|it| Declaration::read(&settings.plans, it).ok());
    if !issuer.is_hospital() && !declarations.any(|declaration| declaration.names(issuer)) {
        console.wrapped(console.say(
            format!("no dataset has numbers of `{issuer}`; check the spelling of `--issuer`"),
            format!("各数据集均未使用 `{issuer}` 的编号，请检查 `--issuer` 的拼写"),
        ));
    }
}

/// Warns of numbers that another system has issued too, since the forms may be its patients'.
fn note_other_issuers(
    found: &Findings,
    Hospital { settings, .. }: &Hospital,
    store: &Store,
    console: &Console,
) -> Result<(), Failure> {
    let declared = settings
        .datasets
        .iter()
        .filter_map(|dataset| Declaration::read(&settings.plans, dataset.label).ok()?.issuer);
    for issuer in declared.filter(|issuer| !issuer.is_hospital()).collect::<BTreeSet<_>>() {
        let mut count = 0;
        for number in found.patients().collect::<BTreeSet<_>>() {
            count += usize::from(store.knows_id(&issuer.id(number)).map_err(Failure::unusable)?);
        }
        if count > 0 {
            console.wrapped(console.say(
                format!(
                    "recorded under the hospital's numbers, but `{issuer}` has issued {count} of \
                     them too. If the forms are its patients', record them with `--issuer {issuer}`"
                ),
                format!(
                    "已按本院编号登记，但其中 {count} 个编号也被 `{issuer}` 使用。\
                     若表单属于它的患者，请加 `--issuer {issuer}` 重新登记"
                ),
            ));
        }
    }
    Ok(())
}

fn findings(issues: Issues, files: &[PathBuf]) -> Vec<Finding<'_>> {
    let each = issues.into_iter();
    each.map(|((issue, file), rows)| Finding {
        issue,
        file: files.get(file),
        rows: Vec::from_iter(rows),
    })
    .collect()
}

/// The number of holds on rows and files. The custodian itself counts those on unknown patients.
fn faulty_rows(store: &Store) -> Result<usize, Failure> {
    let holds = store.holds().map_err(Failure::unusable)?;
    Ok(holds.iter().filter(|hold| !hold.is_from_review() && hold.lost_changes.is_empty()).count())
}

fn note_holds(count: usize, console: &Console) {
    if count > 0 {
        let text = console.text(
            "rows and files that hold releases (see `medveil consent holds`)",
            "导致发布暂停的记录和文件数（见 `medveil consent holds`）",
        );
        console.note(format_args!("{text}: {count}"));
    }
}

impl Finding<'_> {
    fn print(&self, console: &Console) {
        let text = match self.issue {
            Issue::Unreadable(_) => console.text("missing or invalid field", "字段缺失或无效"),
            Issue::Skipped("date") => console.text(
                "consent skipped: invalid, future or ambiguous (see --date-order)",
                "同意记录已跳过：日期无效、在未来或有歧义（见 --date-order）",
            ),
            Issue::Skipped("status") => {
                console.text("skipped: not in force by its", "尚未生效，已跳过：")
            }
            Issue::Skipped("collection") => console.text(
                "MII consent skipped: it covers only data from its period of collection. If your \
                 datasets get no others, pass --confirm-collection. Unconfirmed:",
                "MII 同意已跳过：它只涵盖采集期内的数据。若数据集不含其他数据，\
                 请加 --confirm-collection。待确认：",
            ),
            Issue::Skipped("eu-recipients") => console.text(
                "MII consent skipped: it covers only recipients with the EU's level of data \
                 protection. Name them with --eu-recipients. Unconfirmed:",
                "MII 同意已跳过：它只涵盖达到欧盟数据保护水平的接收方。\
                 请用 --eu-recipients 列出。待确认：",
            ),
            Issue::Skipped(_) => console.text(
                "consent skipped: missing, invalid or unsupported",
                "同意记录已跳过：字段缺失、无效或不受支持",
            ),
            Issue::FutureDate => console.text(
                "refusal dated in the future; it applies from now",
                "拒绝或撤回的日期在未来，已即时生效",
            ),
            Issue::UnknownPatient => console.text(
                "recorded, but the patient is in no dataset",
                "已记录，但各数据集中均无此患者",
            ),
            Issue::UnmatchedRefusal(_) => console.text(
                "refusal recorded, and releases wait until it is resolved: unknown",
                "拒绝或撤回已记录，处理之前相关发布暂停：查无此",
            ),
            Issue::OtherSpelling => console.text(
                "refusal applied to the patient whose id is spelt differently in the datasets",
                "数据集中该患者的编号写法不同，拒绝或撤回已对其生效",
            ),
            Issue::SignedConsent => console.text(
                "refusal recorded; it overrules what the patient signed online before its date",
                "拒绝或撤回已记录，其效力优先于患者此前的线上授权",
            ),
            Issue::NarrowedConsent => console.text(
                "the patient's later, narrower consent replaces the broader one",
                "该患者较晚签署、范围较窄的同意已取代范围较宽的同意",
            ),
            Issue::CollectionLimits => console.text(
                "MII consent recorded only until its period of collection ends, since it does \
                 not cover later data (see --confirm-collection)",
                "MII 同意不涵盖采集期之后的数据，故其效力只记录到采集期结束\
                 （见 --confirm-collection）",
            ),
            Issue::IgnoredColumns => console.text(
                "columns that start with `_` were not imported, only searched for words of refusal",
                "以 `_` 开头的列未导入，仅检查了其中是否有表示拒绝或撤回的词语",
            ),
            Issue::RefusalInNote => console.text(
                "a note may report a refusal; releases with its patient wait",
                "备注可能提到拒绝或撤回，涉及该患者的发布已暂停",
            ),
            Issue::MissingPages => console.text(
                "this is one page of a search, and others are missing",
                "这只是检索结果中的一页，缺少其余各页",
            ),
        };
        let mut text = text.to_owned();
        if let Issue::Unreadable(field) | Issue::Skipped(field) | Issue::UnmatchedRefusal(field) =
            self.issue
        {
            text = format!("{text} `{field}`");
        }
        let rows = some_rows(&self.rows);
        console.note(match self.file.map(|file| file.display()) {
            None => text,
            Some(file) if self.rows.is_empty() => format!("{file}: {text}"),
            Some(file) => console.say(
                format!("{file}: data row {rows}: {text}"),
                format!("{file}：第 {rows} 条：{text}"),
            ),
        });
    }
}

impl Report<'_> {
    pub(crate) fn print(&self, as_json: bool, console: &Console) -> Result<(), Failure> {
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
        note_holds(self.holds, console);
        if as_json {
            console.json(self)?;
        } else {
            console.print(console.say(
                format!("{recorded} recorded, {duplicates} already known; batch {batch}"),
                format!("新增 {recorded} 条，重复 {duplicates} 条；第 {batch} 批"),
            ))?;
        }
        self.outcome()
    }

    /// Fails if the steward still has to correct or resolve something.
    pub(crate) fn outcome(&self) -> Result<(), Failure> {
        if self.issues.iter().any(|finding| matches!(finding.issue, Issue::UnmatchedRefusal(_))) {
            return Err(Failure::refusal(message!(
                "consent.unmatched",
                "some refusals match no patient or study; releases wait until you resolve them: \
                 see `medveil consent holds`",
                "部分拒绝或撤回未匹配到患者或研究，处理之前相关发布暂停：\
                 请运行 `medveil consent holds`"
            )));
        }
        if self.issues.iter().any(|finding| finding.issue == Issue::RefusalInNote) {
            return Err(Failure::refusal(message!(
                "consent.skipped_part",
                "some notes may report a refusal; record each refusal, or dismiss its hold: see \
                 `medveil consent holds`",
                "部分备注可能提到拒绝或撤回；请逐一登记，或解除相应的暂停：\
                 请运行 `medveil consent holds`"
            )));
        }
        if self.issues.iter().any(|finding| finding.issue == Issue::MissingPages) {
            return Err(Failure::refusal(message!(
                "consent.missing_pages",
                "the missing pages may have refusals; releases wait until you import all pages in \
                 one command",
                "缺少的页中可能有拒绝记录；请用一条命令导入全部页，在此之前发布暂停"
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
