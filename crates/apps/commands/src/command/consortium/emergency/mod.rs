//! `medveil emergency`: incident containment, impact assessment, breach notices and the report.
//!
//! | file | subject |
//! |---|---|
//! | `responder` | signs the steps of `medveil-response` |
//! | `follow_up` | writes the notices, the report and the list of patients |
//! | `papers` | the folder of a case |
//! | `report` | `medveil incident export`, and the check of a report |

pub mod follow_up;
pub mod papers;
pub mod report;
pub mod responder;

use std::path::{Path, PathBuf};

use chrono::DateTime;
use clap::Args;
use medveil_client::Client;
use medveil_incidents::{Case, Duty, Emergency, Holder, Impact, Law, Progress, Step, moment};
use medveil_ledger::{ChainId, Digest, Genesis, ObjectRef, OrganisationId};
use medveil_node::{AccountKey, clock};
use medveil_protocol::paths;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use self::papers::Papers;
use self::responder::{Mode, Responder};
use super::arguments::{parse_span, vocabulary};
use super::references::IdOrLabel;
use crate::node_args::NodeArgs;
use crate::node_failure::{IntoFailure as _, unusable};
use crate::signer::{SignArgs, Signer};

/// `medveil emergency`.
#[derive(Args, Debug)]
pub struct EmergencyArgs {
    /// The emergency: stolen-key, breached-member, leaked-release or faulty-contract
    #[arg(value_name = "KIND", value_parser = vocabulary(Emergency::ALL, Emergency::name))]
    pub emergency: Emergency,
    /// The account (its id, or a copy of its key file), the member, the release (its id, or with
    /// --dir a leaked file) or the contract
    #[arg(value_name = "OBJECT")]
    pub object: String,
    /// For a leak: whose copy leaked, `owner` or `recipient`; that party is recorded as liable
    #[arg(long, value_name = "WHO", value_parser = vocabulary(Holder::ALL, Holder::name))]
    pub by: Option<Holder>,
    /// For a leak: keep the release as evidence, and freeze its contract instead of destroying it
    #[arg(long)]
    pub keep: bool,
    /// Notify your hospital's affected patients on their My data page; this cannot be undone
    #[arg(long)]
    pub notify: bool,
    /// When it became known: 2026-03-10T08:00:00+08:00, or how long ago: 90m [default: now]
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub discovered: Option<u64>,
    /// The earliest possible start [default: unknown, so all past activity counts]
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub since: Option<u64>,
    /// A description for the notices and the report; the ledger stores only its digest
    #[arg(long, value_name = "TEXT")]
    pub description: Option<String>,
    /// Your contact details for patients and authorities
    #[arg(long, value_name = "TEXT")]
    pub contact: Option<String>,
    /// The laws that apply: cn, cn-critical, eu, us [default: cn]
    #[arg(
        long, value_name = "LAW", value_delimiter = ',',
        value_parser = vocabulary(Law::ALL, Law::name)
    )]
    pub law: Vec<Law>,
    /// Your node's folder, to identify the affected patients
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// The folder of the case [default: KIND-OBJECT]
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// Show the planned steps and who is affected, without signing or writing anything
    #[arg(long)]
    pub dry_run: bool,
    /// The node and the signing account.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Sign only for the chain with this genesis
    #[arg(long, value_name = "FILE")]
    pub genesis: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Parses a time of the past to milliseconds since 1970.
fn parse_time(text: &str) -> Result<u64, String> {
    let now = clock::now_ms();
    let time = match DateTime::parse_from_rfc3339(text) {
        Ok(time) => u64::try_from(time.timestamp_millis()).ok(),
        Err(_) => parse_span(text).ok().and_then(|span| now.checked_sub(span)),
    };
    time.filter(|time| *time <= now).ok_or_else(|| {
        "expected a time of the past, such as 2026-03-10T08:00:00+08:00 or 90m".to_owned()
    })
}

/// Runs the command.
pub fn run(args: &EmergencyArgs, console: &Console) -> Result<(), Failure> {
    if args.emergency != Emergency::LeakedRelease && (args.by.is_some() || args.keep) {
        return Err(Failure::unusable(console.text(
            "--by and --keep apply only to leaked-release",
            "--by 和 --keep 仅用于 leaked-release",
        )));
    }
    let (signer, genesis) = connect(&args.node, args.genesis.as_deref(), console)?;
    let leak = Path::new(&args.object);
    let named = object(args.emergency, &args.object, signer.chain(), console);
    let is_leak = leak.is_file() || leak.is_dir() && named.is_err();
    let object = match (args.emergency, &args.dir) {
        (Emergency::LeakedRelease, Some(dir)) if is_leak => {
            ObjectRef::release(super::audit_trace::release_of(leak, dir, &args.node, console)?)
        }
        _ => named?,
    };
    let papers = Papers::new(args.out.clone().unwrap_or_else(|| folder(args.emergency, object)));
    let mode = if args.dry_run { Mode::Look } else { Mode::Real };
    let mut responder = Responder::new(signer, mode, &papers, console)?;
    let case = case(args, object, responder.organisation, &papers, console)?;
    responder.contain(&case, args.keep)?;
    // Before the inquiry, which takes longer and may fail.
    if !args.json {
        print_steps(&responder.steps, false, console)?;
    }
    let findings = responder.follow_up(&case, &genesis, args.dir.as_deref())?;
    let printed = responder.steps.len();
    responder.reseal(&case, &findings.affected)?;
    if args.notify {
        responder.notify(&findings.affected)?;
    }
    let duties = findings.affected.duties(&case.laws, case.discovered_ms);
    if args.json {
        console.json(&json!({
            "emergency": case.emergency, "object": object, "incident": responder.incident,
            "dry_run": args.dry_run, "signed": responder.frontend.signing.signed,
            "steps": responder.steps,
            "affected": findings.affected, "listed_patients": findings.listed,
            "patients": {
                "at_least": findings.affected.at_least(), "at_most": findings.affected.at_most()
            },
            "duties": duties, "files": findings.files,
        }))?;
    } else {
        print_steps(&responder.steps[printed..], false, console)?;
        print_affected(&findings.affected, console)?;
        print_duties(&duties, console)?;
        print_files(&findings, args.dry_run, console)?;
    }
    match responder.steps.iter().any(|step| step.progress == Progress::Refused) {
        true => Err(Failure::Refused(
            console.text("the ledger refused a step", "有步骤被账本拒绝").to_owned(),
        )),
        false => Ok(()),
    }
}

/// The signer, and the genesis of its chain.
pub fn connect(
    node: &NodeArgs,
    genesis: Option<&Path>,
    console: &Console,
) -> Result<(Signer, Genesis), Failure> {
    let sign = SignArgs { node: node.clone(), genesis: genesis.map(Into::into), no_wait: false };
    let signer = Signer::new(&sign, console)?;
    let genesis = genesis_of(signer.client(), genesis, console)?;
    Ok((signer, genesis))
}

/// The genesis in a file, or else the node's.
fn genesis_of(client: &Client, file: Option<&Path>, console: &Console) -> Result<Genesis, Failure> {
    if let Some(file) = file {
        return super::evidence::genesis(file);
    }
    let bytes = client.get_bytes(&paths::genesis()).map_err(|error| error.failure(console))?;
    Genesis::from_toml(&String::from_utf8_lossy(&bytes)).map_err(Failure::unusable)
}

/// The object of an emergency, as people name it.
pub fn object(
    emergency: Emergency,
    text: &str,
    chain: ChainId,
    console: &Console,
) -> Result<ObjectRef, Failure> {
    let kind = emergency.about().name();
    let found = [text.to_owned(), format!("{kind}/{text}")]
        .iter()
        .filter_map(|text| text.parse::<ObjectRef>().ok())
        .find(|object| object.kind == emergency.about());
    match (found, emergency, text.parse::<IdOrLabel>()) {
        (Some(object), ..) => Ok(object),
        (_, Emergency::FaultyContract, Ok(named)) => Ok(ObjectRef::contract(named.contract(chain))),
        (_, Emergency::StolenKey, _) if Path::new(text).is_file() => {
            let key = AccountKey::open(Path::new(text));
            Ok(ObjectRef::account(key.map_err(|fault| unusable(&fault, console))?.account(chain)))
        }
        _ => Err(Failure::unusable(
            console.say(format!("`{text}` names no {kind}"), format!("`{text}` 不是有效的 {kind}")),
        )),
    }
}

/// The usual folder of a case.
fn folder(emergency: Emergency, object: ObjectRef) -> PathBuf {
    let name = object.as_organisation().map(|name| name.to_string());
    let name = name.unwrap_or_else(|| hex::encode(&object.id[..6]));
    format!("{}-{name}", emergency.name()).into()
}

/// A case that was discovered just now, of which nothing else is known.
pub fn new_case(
    emergency: Emergency,
    object: ObjectRef,
    organisation: OrganisationId,
) -> Result<Case, Failure> {
    let salt = Digest(*medveil_steward::command::random()?);
    Ok(Case::new(emergency, object, organisation, clock::now_ms(), salt))
}

/// The case of an earlier run, or a new one, with what the command line says.
fn case(
    args: &EmergencyArgs,
    object: ObjectRef,
    organisation: OrganisationId,
    papers: &Papers,
    console: &Console,
) -> Result<Case, Failure> {
    let mut case = match papers.case(console)? {
        Some(case) => case,
        None => new_case(args.emergency, object, organisation)?,
    };
    if case.drill || (case.object, case.organisation) != (object, organisation) {
        let folder = papers.folder().display();
        return Err(Failure::unusable(console.say(
            format!("{folder} holds a drill or another case: name another with --out"),
            format!("{folder} 中是演练或其他事件：请用 --out 另选文件夹"),
        )));
    }
    case.leaked_by = args.by.or(case.leaked_by);
    case.discovered_ms = args.discovered.unwrap_or(case.discovered_ms);
    case.since_ms = args.since.or(case.since_ms);
    case.description = args.description.clone().or(case.description);
    case.contact = args.contact.clone().or(case.contact);
    if !args.law.is_empty() {
        case.laws.clone_from(&args.law);
    }
    if case.emergency == Emergency::LeakedRelease && case.leaked_by.is_none() {
        return Err(Failure::unusable(console.text(
            "specify whose copy leaked: --by owner or --by recipient",
            "泄露的是哪一方的副本？请用 --by owner 或 --by recipient 指明",
        )));
    }
    case.check()
        .map_err(|fault| Failure::unusable(fault.words().in_language(console.language())))?;
    Ok(case)
}

/// Prints the steps. Those of a drill are marked, and have no commands that somebody could copy.
pub fn print_steps(steps: &[Step], is_drill: bool, console: &Console) -> Result<(), Failure> {
    let language = console.language();
    let mark = if is_drill { console.text("DRILL  ", "演练  ") } else { "" };
    for step in steps {
        let progress = step.progress.text().in_language(language);
        let progress = console::pad_str(progress, 13, console::Alignment::Left, None);
        let remedy = step.remedy.text().in_language(language);
        console.print(format_args!("{mark}{progress}{remedy}: {}", step.object))?;
        let remark = step.remark.as_ref().map(|remark| remark.in_language(language));
        for line in remark.into_iter().chain(step.command.as_deref().filter(|_| !is_drill)) {
            console.print(format_args!("{mark}{:15}{line}", ""))?;
        }
    }
    Ok(())
}

/// Prints who and what is affected.
pub fn print_affected(affected: &Impact, console: &Console) -> Result<(), Failure> {
    if affected.is_nothing() {
        return console.print(console.text(
            "\nThe ledger shows no access to patients' data.",
            "\n账本未显示有患者数据被访问。",
        ));
    }
    let patients = affected.patients();
    console.print(console.say(
        format!("\nAffected patients: {}", patients.en),
        format!("\n受影响的患者人数：{}", patients.zh),
    ))?;
    for exposure in &affected.data.releases {
        let (release, owner, recipient) = (exposure.release, exposure.owner, exposure.recipient);
        for (version, patients) in &exposure.versions {
            console.print(console.say(
                format!(
                    "  release/{release}, version {version}: {} of {owner}, made for {recipient}",
                    console.count(patients, ["patient", "patients", "名患者"])
                ),
                format!(
                    "  release/{release} 第 {version} 版：{owner} 的 {patients} 名患者，\
                     接收方 {recipient}"
                ),
            ))?;
        }
    }
    for opened in &affected.referrals {
        let (owner, recipient) = (opened.owner, opened.recipient);
        let patients = console.count(opened.patients.len(), ["patient", "patients", "名患者"]);
        console.print(console.say(
            format!("  referrals: {patients} of {owner}, opened at {recipient}"),
            format!("  转诊病历：{owner} 的 {patients}，调阅方 {recipient}"),
        ))?;
    }
    for dataset in &affected.data.datasets {
        let records = console.count(dataset.records, ["record", "records", "条记录"]);
        console.print(format_args!("  {}/{}: {records}", dataset.owner, dataset.label))?;
    }
    for (object, owner) in &affected.data.objects {
        console.print(format_args!("  custody/{object}: {owner}"))?;
    }
    if affected.data.incomplete {
        console.print(console.text(
            "  More may be affected: the audit log is too long, or this account cannot read all \
             of it.",
            "  可能还有其他数据受影响：审计记录过长，或该账户无权全部读取。",
        ))?;
    }
    Ok(())
}

fn print_duties(duties: &[Duty], console: &Console) -> Result<(), Failure> {
    let language = console.language();
    console.print(
        console.text("\nWho must be notified (not legal advice)", "\n通知义务（不构成法律意见）"),
    )?;
    for duty in duties {
        let [source, whom, when, condition] = [duty.source, duty.whom, duty.when, duty.condition]
            .map(|text| text.in_language(language));
        let when = match duty.due_ms {
            Some(due) if due < clock::now_ms() => {
                format!(
                    "{} {}",
                    console.text("OVERDUE since", "已逾期，截止"),
                    moment(due).in_language(language)
                )
            }
            Some(due) => {
                format!("{} {}", console.text("by", "截止"), moment(due).in_language(language))
            }
            None => when.to_owned(),
        };
        console.print(format_args!("  {when}: {whom}\n      {source}; {condition}"))?;
    }
    Ok(())
}

fn print_files(
    findings: &follow_up::Findings,
    dry_run: bool,
    console: &Console,
) -> Result<(), Failure> {
    if dry_run {
        return console.print(console.text(
            "\nA dry run: nothing was signed or written.",
            "\n本次仅为试运行：未签署任何交易，也未写入文件。",
        ));
    }
    console.print(
        console.text("\nWritten; no letter was sent", "\n已写入以下文件；尚未寄出任何通知"),
    )?;
    for file in &findings.files {
        console.print(format_args!("  {}", file.display()))?;
    }
    if findings.listed.is_none() && findings.affected.has_patient_list() {
        console.print(console.text(
            "Only an owner knows who its patients are: it runs this command with --dir.",
            "只有数据方知道患者是谁：请数据方加 --dir 运行本命令。",
        ))?;
    }
    Ok(())
}
