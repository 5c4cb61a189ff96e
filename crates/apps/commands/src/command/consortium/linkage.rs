//! `medveil linkage`: one pseudonym for a patient in all hospitals of a study.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use medveil_deid_core::plan::Plan;
use medveil_errors::message;
use medveil_ledger::Digest;
use medveil_ledger::action::StudyEvaluate;
use medveil_ledger::state::Record as _;
use medveil_ledger::state::study::{Evaluation, StudyRefusal, batch_digest, evaluation_id};
use medveil_linkage::{
    Coding, Columns, LinkageError, Matches, Outputs, Patient, Register, gather, read_links,
    write_links,
};
use medveil_protocol::{StateValue, paths};
use medveil_quorum::MAX_BATCH;
use medveil_quorum::oprf::Blinded;
use medveil_report::counted;
use medveil_steward::args::RunArgs;
use medveil_steward::command::plan_file::load_plan;
use medveil_steward::command::{job, write_new};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;
use serde_json::json;

use super::arguments::TransactionArgs;
use super::output::{self, get};
use super::references::IdOrLabel;
use super::study_client::{StudyClient, refused};
use crate::args::{DeidArgs, LinkArgs};
use crate::signer::{SignArgs, Signer};

/// `medveil linkage`.
#[derive(Args, Debug)]
pub struct LinkageArgs {
    /// The command.
    #[command(subcommand)]
    pub command: LinkageCommand,
}

/// The commands of `medveil linkage`.
#[derive(Subcommand, Debug)]
pub enum LinkageCommand {
    /// Compute your patients' study pseudonyms with the members, who learn no identity
    #[command(after_help = "Example:\
                            \n  medveil linkage make hospital-1/diabetes patients.csv --plan \
                            plan.toml --key hospital.key --out links.csv --account \
                            administrator.key\
                            \n  medveil deid extract/ --plan plan.toml --key hospital.key --study \
                            hospital-1/diabetes --out release\n\n\
                            The plan treats the patient's number with `pseudonymize = { linkage = \
                            \"consortium\" }`. The same table again takes nothing from the quota.")]
    Make(Box<MakeArgs>),
    /// Match the hospitals' link files, and report the match rates
    #[command(after_help = "Example:\n  medveil linkage match links/ --out persons.csv")]
    Match(MatchArgs),
}

/// `medveil linkage make`.
#[derive(Args, Debug)]
pub struct MakeArgs {
    /// The study: SPONSOR/LABEL or its id
    pub study: IdOrLabel,
    /// A table with the study's patients
    pub input: PathBuf,
    /// The plan of the release
    #[arg(long)]
    pub plan: String,
    /// The hospital's key file; the codes are added to the table beside it
    #[arg(long, value_name = "FILE")]
    pub key: PathBuf,
    /// The link file, for the party that joins the releases
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// The column with the hospital's patient ids [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub subject: Option<String>,
    /// The column with resident identity numbers [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub id: Option<String>,
    /// The column with the patients' names [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub name: Option<String>,
    /// The column with birth dates [default: recognised]
    #[arg(long = "birth-date", value_name = "COLUMN")]
    pub born: Option<String>,
    /// Only show the columns used and the number of evaluations needed
    #[arg(long)]
    pub dry_run: bool,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

/// `medveil linkage match`.
#[derive(Args, Debug)]
pub struct MatchArgs {
    /// The hospitals' link files, or a folder of them
    #[arg(required = true, value_name = "INPUT")]
    pub inputs: Vec<PathBuf>,
    /// Write the mapping from pseudonyms to people [default: only report the rates]
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

/// Before a run of `medveil deid`, gets the codes of the patients who are new to the study. If
/// there are none, no node is asked.
pub fn prepare_run(args: &DeidArgs, plan: &Plan, console: &Console) -> Result<(), Failure> {
    let failed = |error| failed(error, console);
    let study =
        args.study.as_deref().and_then(|name| Some((name, name.parse::<IdOrLabel>().ok()?)));
    let (Some(key), Some((name, study))) = (&args.key, study) else {
        return Err(Failure::invalid(message!(
            "key.required",
            "the plan asks for the consortium's pseudonyms: give --key FILE and --study \
             SPONSOR/LABEL",
            "方案要求使用联盟假名：请给出 --key FILE 和 --study 发起机构/标签",
        )));
    };
    let coding = Coding::new(plan, key, name).map_err(failed)?;
    let cancelled = Default::default();
    let patients = gather(&args.inputs, plan, &job(&args.run, &cancelled, &|_| ()));
    let mut patients = patients.map_err(failed)?;
    // Then the columns were not recognised. The run names the first patient who has no code.
    if patients.values().all(|patient| patient.input().is_none()) {
        return Ok(());
    }
    coding.retain_new(&mut patients).map_err(failed)?;
    if patients.is_empty() {
        return Ok(());
    }
    let (LinkArgs { node, genesis }, new) = (&args.linkage, patients.len());
    console.note(console.say(
        format!(
            "{} new to {name}; the members are asked for them",
            counted(new, "patient is", "patients are")
        ),
        format!("{new} 名患者尚未加入 {name}，现向成员请求其假名"),
    ));
    let sign = SignArgs { node: node.clone(), genesis: genesis.clone(), no_wait: false };
    let signer = Signer::new(&sign, console)?;
    let mut client = StudyClient::new(&signer, Digest(study.study(signer.chain()).0), console);
    let inputs: BTreeSet<&str> = patients.values().filter_map(Patient::input).collect();
    let inputs = inputs.into_iter().map(Vec::from).collect();
    let (outputs, _) = evaluate(&mut client, inputs, &coding.seed(), console)?;
    coding.enter(&patients, &outputs).map(drop).map_err(failed)
}

/// Runs the command.
pub fn run(args: &LinkageArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        LinkageCommand::Make(args) => make(args, console),
        LinkageCommand::Match(args) => join(args, console),
    }
}

fn make(args: &MakeArgs, console: &Console) -> Result<(), Failure> {
    let failed = |error| failed(error, console);
    let plan = load_plan(&args.plan)?;
    let named = Columns {
        subject: args.subject.clone().or(plan.head.subject.clone()),
        id: args.id.clone(),
        name: args.name.clone(),
        born: args.born.clone(),
    };
    let cancelled = Default::default();
    let register = Register::read(args.input.clone(), &named, &job(&args.run, &cancelled, &|_| ()));
    let register = register.map_err(failed)?;
    let inputs = register.inputs();
    let count =
        |which: fn(&Patient) -> bool| register.patients.values().filter(|it| which(it)).count();
    let (patients, by_id) = (register.patients.len(), count(|it| it.by_id.is_some()));
    let by_name = count(|it| it.by_id.is_none() && it.by_name.is_some());
    let (unidentified, evaluations) = (patients - by_id - by_name, inputs.len());
    let mut figures = json!({
        "columns": register.columns,
        "patients": patients,
        "by_id": by_id,
        "by_name": by_name,
        "unidentified": unidentified,
        "contradictory": count(|it| it.is_contradictory),
        "records_without_patient": register.unnamed,
        "evaluations": evaluations,
    });
    let Columns { subject, id, name, born } = &register.columns;
    let [subject, id, name, born] =
        [subject, id, name, born].map(|it| it.as_deref().unwrap_or("-"));
    let mut said = console.say(
        format!(
            "{} in `{subject}`: {by_id} known by `{id}`, {by_name} by `{name}` and `{born}`, \
             {unidentified} by neither; {}",
            counted(patients, "patient", "patients"),
            counted(evaluations, "evaluation", "evaluations")
        ),
        format!(
            "`{subject}` 列有 {patients} 名患者：{by_id} 名按 `{id}` 识别，\
             {by_name} 名按 `{name}` 与 `{born}` 识别，{unidentified} 名无法识别；\
             共 {evaluations} 次求值"
        ),
    );
    if !args.dry_run {
        check_free(&args.out, args.overwrite, console)?;
        let signer =
            Signer::new(&SignArgs { no_wait: false, ..args.common.sign.clone() }, console)?;
        let mut client =
            StudyClient::new(&signer, Digest(args.study.study(signer.chain()).0), console);
        let (record, ..) = client.keyed()?;
        let study = format!("{}/{}", record.sponsor, record.label);
        let coding = Coding::new(&plan, &args.key, &study).map_err(failed)?;
        coding.action(&register).map_err(failed)?;
        let (outputs, charged) = evaluate(&mut client, inputs, &coding.seed(), console)?;
        let coded = coding.link(&register, &outputs).map_err(failed)?;
        let hospital = signer.state(console)?.organisation;
        let links = write_links(&study, hospital.as_str(), &coded.links);
        write_new(&args.out, links.as_bytes(), args.overwrite, false)?;
        let kept = coded.kept;
        said += &console.say(
            format!(
                "\n{} taken from the quota; {} an earlier pseudonym\nnow release the data with \
                 `medveil deid --study {study}` and the same plan and key",
                counted(charged, "was", "were"),
                counted(kept, "patient keeps", "patients keep")
            ),
            format!(
                "\n扣除配额 {charged} 次；{kept} 名患者沿用此前的假名\n\
                 接下来用同一方案和密钥执行 `medveil deid --study {study}`"
            ),
        );
        figures["study"] = json!(study);
        figures["charged"] = json!(charged);
        figures["kept"] = json!(kept);
        figures["faults"] = json!(client.faults());
    }
    if args.common.json { console.json(&figures) } else { console.print(said) }
}

/// The members' outputs, and the number of evaluations that were taken from the quota for them.
fn evaluate(
    client: &mut StudyClient<'_>,
    inputs: Vec<Vec<u8>>,
    seed: &[u8; 32],
    console: &Console,
) -> Result<(Outputs, u64), Failure> {
    let (signer, study) = (client.signer, client.id);
    let (record, ..) = client.keyed()?;
    if record.variants().is_some() {
        return Err(refused(&StudyRefusal::Kind {}, console));
    }
    let left = record.left(signer.state(console)?.organisation);
    // All batches are made first: a quota that covers only some of them is not touched.
    let (mut batches, mut count) = (Vec::new(), 0);
    for inputs in inputs.chunks(MAX_BATCH) {
        let blinded = Blinded::new(inputs, seed).map_err(Failure::unusable)?;
        let batch = batch_digest(blinded.batch().as_bytes());
        let key = hex::encode(Evaluation::head_key(&evaluation_id(study, batch)));
        let is_new =
            get::<StateValue>(signer.client(), &paths::state(key), console)?.value.is_none();
        let asked = is_new.then_some(StudyEvaluate { study, batch, count: inputs.len() as u64 });
        count += asked.as_ref().map_or(0, |asked| asked.count);
        batches.push((blinded, asked));
    }
    if count > left {
        return Err(refused(&StudyRefusal::Quota { count, left }, console));
    }
    let mut outputs = Vec::with_capacity(inputs.len());
    for (blinded, asked) in batches {
        if let Some(asked) = asked {
            signer.act(asked, console)?;
        }
        let (_, number, key) = client.keyed()?;
        let tally = client.ask((number, &key), blinded.batch(), blinded.batch().as_bytes())?;
        outputs.extend(blinded.finish(&tally).map_err(Failure::unusable)?);
    }
    Ok((Outputs::new(inputs, outputs), count))
}

fn join(args: &MatchArgs, console: &Console) -> Result<(), Failure> {
    let cancelled = interruptible();
    let links = read_links(&args.inputs, &job(&args.run, &cancelled, &|_| ()));
    let matches = Matches::new(&links.map_err(|error| failed(error, console))?);
    if let Some(out) = &args.out {
        write_new(out, matches.to_csv().as_bytes(), args.overwrite, false)?;
    }
    if args.json {
        return console.json(&matches);
    }
    let columns = console.say(
        [
            "hospital",
            "patients",
            "by number",
            "by name",
            "ambiguous",
            "by neither",
            "found elsewhere",
        ],
        ["医院", "患者", "按证件号", "按姓名", "有歧义", "无法识别", "见于他院"],
    );
    let rows = matches.hospitals.iter().map(|(hospital, it)| {
        let counts = [it.patients, it.by_id, it.by_name, it.ambiguous, it.unidentified];
        let share = 100.0 * it.matched as f64 / it.patients as f64;
        let matched = format!("{} ({share:.1} %)", it.matched);
        [vec![hospital.clone()], counts.map(|it| it.to_string()).into(), vec![matched]].concat()
    });
    output::table(&columns, console, rows)?;
    let (persons, several) = (matches.persons, matches.in_several);
    console.print(console.say(
        format!(
            "{}, {several} of them in several hospitals",
            counted(persons, "person", "persons")
        ),
        format!("共 {persons} 人，其中 {several} 人见于多家医院"),
    ))
}

/// Refuses an output that exists, before work is done that cannot be taken back.
pub(super) fn check_free(path: &Path, overwrite: bool, console: &Console) -> Result<(), Failure> {
    if overwrite || !path.exists() {
        return Ok(());
    }
    let advice = console.text(
        "exists; choose another name, or use --overwrite",
        "已存在；请另选名称，或加 --overwrite",
    );
    Err(Failure::unusable(format!("{}: {advice}", path.display())))
}

fn failed(error: LinkageError, console: &Console) -> Failure {
    match error {
        LinkageError::Data(error) => error.into(),
        error => Failure::unusable(error.message(console.language())),
    }
}
