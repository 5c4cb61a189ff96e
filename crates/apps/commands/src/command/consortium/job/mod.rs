//! The `medveil job` commands for federated queries.

pub mod fetch;
pub mod question;
pub mod review;
pub mod submit;

use std::collections::BTreeMap;

use clap::Subcommand;
use medveil_client::{Client, HttpLedger};
use medveil_custodian::joint::Pauses;
use medveil_ledger::answer_rules::AnswerPlan;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::job::{Job, JobEnd, JobFault, JobQuestion};
use medveil_ledger::state::request::Request;
use medveil_ledger::{OrganisationId, RequestId};
use medveil_protocol::{Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_words::words;
use serde_json::{Value, json};

use self::question::AnyQuestion;
use super::arguments::{ListArgs, ReadOnlyArgs};
use super::labels::{self, Label as _};
use super::output::{self, decode, find, get};

/// The commands for jobs of a consortium.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// Submit a federated query to a contract's hospitals; no record leaves them
    #[command(after_help = "Example:\
                            \n  medveil job submit question.toml --contract hospital-1/joint \
                            --ethics-of approval.pdf --account researcher.key\n\n\
                            The query stays on the ledger, where all members can read it. The \
                            committee votes with `medveil request vote`, and `medveil request \
                            cancel` cancels the job.")]
    Submit(Box<submit::SubmitJobArgs>),
    /// List the jobs of the consortium, the newest first
    #[command(after_help = "Example:\n  medveil job list --organisation research-1")]
    List(ListArgs),
    /// Show a job's query, disclosure rules and progress
    #[command(after_help = "Example:\
                            \n  medveil job show 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd1\
                            5d6c15b0f00a08")]
    Show {
        /// The job's id
        job: RequestId,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Fetch the answer of a job, with its report and evidence
    #[command(after_help = "Example:\
                            \n  medveil job fetch \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --out \
                            answer --wait 10m --account researcher.key\n\n\
                            The folder has answer.json, answer.csv, answer.html, check.json, \
                            digests.json and job.evidence.")]
    Fetch(fetch::FetchJobArgs),
    /// Check answers that disclosure control has held, and release or refuse them
    #[command(subcommand, after_help = "Example:\n  medveil job review list --account steward.key")]
    Review(review::Command),
}

/// The noun in the title of a job's secret.
const SECRET: &str = "job";

/// Runs the command.
pub fn run(command: &Command, console: &Console) -> Result<(), Failure> {
    match command {
        Command::Submit(args) => submit::run(args, console),
        Command::Fetch(args) => fetch::run(args, console),
        Command::Review(command) => review::run(command, console),
        Command::Show { job, read } => show(&read.node.client()?, *job, read.json, console),
        Command::List(args) => {
            let columns = console.say(
                ["organisation", "stage", "hospitals", "id"],
                ["机构", "阶段", "医院数", "标识"],
            );
            output::list(&paths::jobs(), args, &columns, console, |item: &Record<Job>| {
                vec![
                    output::text(item.organisation()),
                    labels::JOB.label(stage(&item.value), console),
                    item.value.hospitals.len().to_string(),
                    item.id.clone(),
                ]
            })
        }
    }
}

/// How far the record of a job has come: `waiting`, `running`, `held`, `answered` or `failed`.
pub fn stage(job: &Job) -> &str {
    match &job.end {
        None if job.is_held() => "held",
        None if job.due_ms.is_none() => "waiting",
        None => "running",
        Some(JobEnd::Answered(_)) => "answered",
        Some(JobEnd::Failed(_)) => "failed",
    }
}

/// The names in a map by organisation.
fn names<T>(map: &BTreeMap<OrganisationId, T>) -> Vec<&str> {
    map.keys().map(OrganisationId::as_str).collect()
}

/// A reason of the ledger in the user's language.
fn fault(fault: JobFault, console: &Console) -> String {
    console.say(fault.to_string(), format!("{}（{fault}）", fault.chinese()))
}

/// How far a job has come, and who has left it and why.
pub fn in_words(job: &Job, console: &Console) -> String {
    let (attempt, round) = (&job.attempt, &job.round);
    let state = match job.end {
        None if job.is_held() => {
            let awaited = output::join(job.awaited(), ", ");
            words!("held for review by {awaited}", "结果待以下医院审核：{awaited}")
        }
        Some(_) if let Some(hospital) = job.refused_by() => words!(
            "no answer: disclosure; {hospital} refused it in review",
            "没有结果：{hospital} 审核后拒绝放行（disclosure）",
        ),
        None if job.due_ms.is_none() => {
            words!("no hospital has joined yet", "尚无医院加入")
        }
        None => words!("round {round} of attempt {attempt}", "第 {attempt} 次尝试的第 {round} 轮"),
        Some(JobEnd::Answered(_)) => {
            words!("answered after {round} rounds", "经 {round} 轮得出结果")
        }
        Some(JobEnd::Failed(why)) => {
            let why = fault(why, console);
            words!("no answer: {why}", "没有结果：{why}")
        }
    };
    let mut said = state.into_language(console.language());
    for (hospital, &why) in &job.dropped {
        let why = fault(why, console);
        said += console
            .text(&format!("; without {hospital}: {why}"), &format!("；{hospital} 退出：{why}"));
    }
    for advice in job.advice() {
        said += console.text(". ", "。");
        said += advice.in_language(console.language()).trim_end_matches(['.', '。']);
    }
    said
}

/// Like [`in_words`], with the hospitals that have paused the job.
fn in_words_with_pauses(
    client: &Client,
    (id, job): (RequestId, &Job),
    console: &Console,
) -> Result<String, Failure> {
    let (mut said, mut pauses) = (in_words(job, console), Pauses::default());
    if job.end.is_none() {
        let ledger = HttpLedger::new(client.clone(), output::chain(client, console)?);
        pauses.update(&ledger, id).map_err(Failure::unusable)?;
    }
    for hospital in pauses.hospitals(job) {
        said += &console.say(
            format!("; paused until {hospital} has resolved a hold on its patients"),
            format!("；已暂停，等待 {hospital} 处理未能生效的拒绝或撤回记录"),
        );
    }
    Ok(said)
}

/// The preset of the contract when the job was submitted. The job's record cannot name `cell-key`.
fn preset(
    client: &Client,
    id: RequestId,
    request: &Request,
    console: &Console,
) -> Result<Option<&'static str>, Failure> {
    let first: Record<Job> = get(client, &paths::job(id).with("version", 1), console)?;
    let path = paths::contract(request.ask.contract).with("at", first.height);
    let contract: Record<Contract> = get(client, &path, console)?;
    Ok(AnswerPlan::parse(contract.value.terms.plan).map(AnswerPlan::preset))
}

fn show(client: &Client, id: RequestId, as_json: bool, console: &Console) -> Result<(), Failure> {
    let mut found = get::<Value>(client, &paths::job(id), console)?;
    let text = get::<Record<JobQuestion>>(client, &paths::job_question(id), console)?;
    let text = text.value.text;
    let request = get::<Record<Request>>(client, &paths::request(id), console)?;
    let order = find::<Record<Destruction>>(
        client,
        &paths::destruction(medveil_ledger::ObjectRef::request(id)),
        console,
    )?;
    let attested = order.map(|order| order.value.attested).unwrap_or_default();
    let job = decode::<Record<Job>>(&found, console)?.value;
    let status = request.value.status.name();
    let preset = preset(client, id, &request.value, console)?.unwrap_or(job.rules.preset.name());
    if as_json {
        found["preset"] = json!(preset);
        found["stage"] = json!(stage(&job));
        (found["question"], found["request"]) = (json!(text), json!(status));
        found["destroyed"] = json!(attested);
        return console.json(&found);
    }
    let asks = match AnyQuestion::parse(&text) {
        Ok(question) => {
            let words = question.in_words();
            format!("{}: {}", question.title(), console.text(&words.en, &words.zh))
        }
        Err(error) => error.to_string(),
    };
    // Another member wrote the question, so it must not steer the terminal.
    let asks = asks.replace(char::is_control, " ");
    let circumstances = job.circumstances.iter().map(|circumstance| circumstance.label(console));
    let because = Some(output::join(circumstances, ", ")).filter(|all| !all.is_empty());
    let because = because.map(|all| format!(" ({all})")).unwrap_or_default();
    let lines = [
        ("asks", "问题", asks),
        ("recipient", "接收方", request.value.organisation.to_string()),
        ("request", "申请状态", labels::REQUEST.label(status, console)),
        ("preset", "披露规则", preset.to_owned()),
        ("minimum cell size by risk", "按风险所需的最少患者数", format!("{}{because}", job.fewest)),
        ("hospitals", "参与医院", names(&job.hospitals).join(", ")),
        ("combiner", "汇总方", output::text(job.combiner)),
        ("working data destroyed by", "已销毁工作数据", names(&attested).join(", ")),
    ];
    let state = in_words_with_pauses(client, (id, &job), console)?;
    console.print(format_args!("job/{id}: {state}"))?;
    let mut lines = lines.iter().filter(|(.., value)| !value.is_empty());
    lines.try_for_each(|(en, zh, value)| {
        console.print(format_args!("  {}: {value}", console.text(en, zh)))
    })
}
