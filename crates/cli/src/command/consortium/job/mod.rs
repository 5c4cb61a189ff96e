//! The commands of `medveil job` that put a question to the hospitals of a consortium.

pub mod fetch;
pub mod question;
pub mod submit;

use clap::Subcommand;
use medveil_client::Client;
use medveil_ledger::RequestId;
use medveil_ledger::state::job::JobFault;
use serde_json::{Value, json};

use self::question::AnyQuestion;
use super::arguments::ListArgs;
use super::output::{self, get};
use super::request::status;
use crate::console::{Console, Lang};
use crate::failure::Failure;
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;

/// The commands for jobs of a consortium.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// Put a question to the hospitals of a contract; their records stay at home
    #[command(after_help = "Example:\
                            \n  medveil job submit question.toml --contract hospital-1/joint \
                            --ethics-of approval.pdf --account researcher.key\n\n\
                            The question stays on the ledger, where all members can read it. The \
                            committee votes with `medveil request vote`, and `medveil request \
                            cancel` takes the job back.")]
    Submit(Box<submit::SubmitJobArgs>),
    /// List the jobs of the consortium, the newest first
    #[command(after_help = "Example:\n  medveil job list --organisation research-1")]
    List(ListArgs),
    /// Show a job: what it asks, under which rules, and how far it has come
    #[command(after_help = "Example:\
                            \n  medveil job show 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd1\
                            5d6c15b0f00a08")]
    Show {
        /// The job's id
        job: RequestId,
        /// The node that is asked.
        #[command(flatten)]
        node: NodeArgs,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Fetch the answer of a job, with its report and evidence
    #[command(after_help = "Example:\
                            \n  medveil job fetch \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --out \
                            answer --wait 10m --account researcher.key\n\n\
                            The folder has answer.json, answer.csv, answer.html, check.json, \
                            digests.json and job.evidence.")]
    Fetch(fetch::FetchJobArgs),
}

/// The noun in the title of a job's secret.
const SECRET: &str = "job";

/// Runs the command.
pub fn run(command: &Command, console: &Console) -> Result<(), Failure> {
    match command {
        Command::Submit(args) => submit::run(args, console),
        Command::Fetch(args) => fetch::run(args, console),
        Command::Show { job, node, json } => show(&node.client()?, *job, *json, console),
        Command::List(args) => {
            let columns = ["organisation", "stage", "hospitals", "id"];
            output::list("jobs", args, &columns, console, |item| {
                vec![
                    output::text(&item["organisation"]),
                    stage(&item["value"]).to_owned(),
                    names(&item["value"]["hospitals"]).len().to_string(),
                    output::text(&item["id"]),
                ]
            })
        }
    }
}

/// How far the record of a job has come: `waiting`, `running`, `answered` or `failed`.
pub fn stage(job: &Value) -> &str {
    match &job["end"] {
        Value::Null if job["due_ms"].is_null() => "waiting",
        Value::Null => "running",
        end => status(end),
    }
}

/// The names in a map by organisation.
fn names(map: &Value) -> Vec<&str> {
    map.as_object().into_iter().flatten().map(|(name, _)| name.as_str()).collect()
}

/// A reason of the ledger in the user's language.
fn fault(name: &Value, console: &Console) -> String {
    match (console.lang(), serde_json::from_value::<JobFault>(name.clone())) {
        (Lang::Zh, Ok(fault)) => format!("{}（{fault}）", fault.chinese()),
        _ => output::text(name),
    }
}

/// How far a job has come, and who has left it and why.
pub fn in_words(job: &Value, console: &Console) -> String {
    let (attempt, round) = (&job["attempt"], &job["round"]);
    let why = fault(&job["end"]["failed"], console);
    let (en, zh) = match stage(job) {
        "waiting" => ("no hospital has joined yet".to_owned(), "尚无医院加入".to_owned()),
        "running" => (
            format!("round {round} of attempt {attempt}"),
            format!("第 {attempt} 次尝试的第 {round} 轮"),
        ),
        "answered" => (format!("answered after {round} rounds"), format!("经 {round} 轮得出结果")),
        _ => (format!("no answer: {why}"), format!("没有结果：{why}")),
    };
    let mut said = console.text(&en, &zh).to_owned();
    for (hospital, why) in job["dropped"].as_object().into_iter().flatten() {
        let why = fault(why, console);
        said += console
            .text(&format!("; without {hospital}: {why}"), &format!("；{hospital} 退出：{why}"));
    }
    said
}

fn show(client: &Client, id: RequestId, as_json: bool, console: &Console) -> Result<(), Failure> {
    let mut found = get(client, &format!("/api/v1/jobs/{id}"), console)?;
    let text = get(client, &format!("/api/v1/jobs/{id}/question"), console)?;
    let text = output::text(&text["value"]["text"]);
    let request = get(client, &format!("/api/v1/requests/{id}"), console)?;
    let attested = match client.get(&format!("/api/v1/destructions/request/{id}")) {
        Err(error) if error.is_not_found() => json!({}),
        order => order.map_err(|error| error.failure(console))?["value"]["attested"].take(),
    };
    let (job, status) = (found["value"].clone(), status(&request["value"]["status"]));
    if as_json {
        found["stage"] = json!(stage(&job));
        (found["question"], found["request"]) = (json!(text), json!(status));
        found["destroyed"] = attested;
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
    let list = |values: &Value| {
        values.as_array().into_iter().flatten().map(output::text).collect::<Vec<_>>().join(", ")
    };
    let because = Some(list(&job["circumstances"])).filter(|all| !all.is_empty());
    let because = because.map(|all| format!(" ({all})")).unwrap_or_default();
    let lines = [
        ("asks", "问题", asks),
        ("recipient", "接收方", output::text(&request["value"]["organisation"])),
        ("request", "申请状态", status.to_owned()),
        ("preset", "披露规则", output::text(&job["rules"]["preset"])),
        (
            "fewest patients by risk",
            "按风险所需的最少患者数",
            format!("{}{because}", job["fewest"]),
        ),
        ("hospitals", "参与医院", names(&job["hospitals"]).join(", ")),
        ("combiner", "汇总方", output::text(&job["combiner"])),
        ("working data destroyed by", "已销毁工作数据", names(&attested).join(", ")),
    ];
    console.print(format_args!("job/{id}: {}", in_words(&job, console)))?;
    let mut lines = lines.iter().filter(|(.., value)| !value.is_empty());
    lines.try_for_each(|(en, zh, value)| {
        console.print(format_args!("  {}: {value}", console.text(en, zh)))
    })
}
