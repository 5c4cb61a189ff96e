//! `medveil job review`: people at the hospitals release or refuse held answers.

use crate::command::consortium::previews::account_lines;
use clap::{Args, Subcommand};
use medveil_client::Client;
use medveil_ledger::RequestId;
use medveil_ledger::action::RequestVote;
use medveil_ledger::state::job::Job;
use medveil_ledger::state::request::Request;
use medveil_protocol::{HeldAnswer, List, RecipientAccount, Record, SmallSelections, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::super::arguments::{ReadOnlyArgs, TransactionArgs};
use super::super::output::{self, get};
use super::in_words;
use crate::node_failure::IntoFailure as _;
use crate::signer::{Signer, done};

/// The commands of output checking.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// List the held answers, and the queries that selected too few patients
    #[command(after_help = "Example:\n  medveil job review list --account steward.key")]
    List {
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Show a held answer and why it is held; ask your own hospital's node
    #[command(after_help = "Example:\n  medveil job review show \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account steward.key")]
    Show {
        /// The job's id
        job: RequestId,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Release a held answer for your hospital; every hospital of the job must do so
    #[command(after_help = "Example:\n  medveil job review release \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account steward.key")]
    Release(DecisionArgs),
    /// Refuse a held answer, which ends the job
    #[command(after_help = "Example:\n  medveil job review refuse \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account steward.key")]
    Refuse(DecisionArgs),
}

/// A decision on a held answer.
#[derive(Args, Debug)]
pub struct DecisionArgs {
    /// The job's id
    job: RequestId,
    /// The id that `job review show` printed; fails if the answer has been recomputed since
    #[arg(long, value_name = "ID")]
    review: Option<RequestId>,
    /// The account that signs.
    #[command(flatten)]
    common: TransactionArgs,
}

pub(super) fn run(command: &Command, console: &Console) -> Result<(), Failure> {
    match command {
        Command::List { read } => list(&read.node.client()?, read.json, console),
        Command::Show { job, read } => show(&read.node.client()?, *job, read.json, console),
        Command::Release(args) => decide(args, true, console),
        Command::Refuse(args) => decide(args, false, console),
    }
}

fn list(client: &Client, as_json: bool, console: &Console) -> Result<(), Failure> {
    let all = client.list_all::<Record<Job>>(&paths::job_reviews().with("limit", 100));
    let mut held = Vec::<Record<Job>>::new();
    for job in all.map_err(|error| error.failure(console))? {
        if job.value.is_held() && held.iter().all(|listed| listed.id != job.id) {
            held.push(job);
        }
    }
    let small = get::<List<SmallSelections>>(client, &paths::small_selections(), console)?.items;
    if as_json {
        return console.json(&json!({ "items": held, "small_selections": small }));
    }
    if held.is_empty() {
        console.print(console.text("no answer is held", "没有待审核的结果"))?;
    }
    for job in &held {
        console.print(format_args!("job/{}: {}", job.id, in_words(&job.value, console)))?;
    }
    for SmallSelections { recipient, count, jobs, .. } in small {
        console.print(console.text(
            &format!("queries by {recipient} that selected too few patients: {count}"),
            &format!("{recipient} 有 {count} 个问题选中的患者过少"),
        ))?;
        console.print(format_args!("  job/{}", output::join(jobs, "\n  job/")))?;
    }
    Ok(())
}

fn show(client: &Client, id: RequestId, as_json: bool, console: &Console) -> Result<(), Failure> {
    let held: HeldAnswer = get(client, &paths::job_review(id), console)?;
    if as_json {
        return console.json(&held);
    }
    super::show(client, id, false, console)?;
    let applicant =
        get::<Record<Request>>(client, &paths::request(id), console)?.value.organisation;
    let path = paths::recipients().with("organisation", applicant);
    let accounts = get::<List<RecipientAccount>>(client, &path, console)?.items;
    account_lines(client, &accounts, console).iter().try_for_each(|line| console.print(line))?;
    let reasons = held.reasons.iter().map(|reason| {
        let label = console.text("reason", "暂扣原因");
        format!("  {label}: {} ({})", console.text(&reason.en, &reason.zh), reason.code)
    });
    // Another member wrote these texts, so they must not control the terminal.
    for line in reasons.chain(held.answer.lines().map(str::to_owned)) {
        console.print(line.replace(char::is_control, " "))?;
    }
    let label = console.text("to release it", "如同意放行");
    console.print(format_args!("{label}: medveil job review release {id} --review {}", held.review))
}

fn decide(args: &DecisionArgs, approve: bool, console: &Console) -> Result<(), Failure> {
    let (signer, id) = (Signer::new(&args.common.sign, console)?, args.job);
    let job = get::<Record<Job>>(signer.client(), &paths::job(id), console)?.value;
    let refuse = |en, zh| Err(Failure::Refused(format!("job/{id}: {}", console.text(en, zh))));
    if !job.is_held() {
        return refuse("no answer is held", "没有待审核的结果");
    }
    let review = job.review_id(id);
    if args.review.is_some_and(|seen| seen != review) {
        return refuse(
            "another answer is held now; review it first",
            "待审核的结果已变更，请重新审核",
        );
    }
    let receipt = signer.act(RequestVote { request: review, approve }, console)?;
    let outcome = if approve {
        console.text("released for your hospital", "本院已同意放行")
    } else {
        console.text("refused", "已拒绝放行")
    };
    let extra = json!({ "job": id, "review": review, "approve": approve });
    done(&receipt, extra, &format!("job/{id}: {outcome}"), args.common.json, console)
}
