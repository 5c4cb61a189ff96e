//! Submitting, running and reviewing at the host's own terminal.

use std::sync::atomic::Ordering;

use medveil_enclave::check::{Block, has_small_count};
use medveil_enclave::{Decision, Held, Holdings, Run, Script, Status, Study, Submission, report};
use medveil_errors::message;
use serde_json::json;

use super::args::{ReviewArgs, SubmitArgs};
use crate::command::text_file;
use crate::console::{Console, printable};
use crate::failure::Failure;
use crate::signals::interruptible;

pub(super) fn submit(args: &SubmitArgs, console: &Console) -> Result<(), Failure> {
    let study = args.study.open()?;
    let author = study.sign_in(&text_file::read(&args.code)?)?;
    let script = Script::read(&args.files)?;
    let run = study.submit(&author, &args.title, script, console.language(), &interruptible())?;
    print_trial(&run, &study.submission(run.number)?, console)
}

/// Prints the log of a trial, and fails unless the script is queued.
pub fn print_trial(run: &Run, trial: &Submission, console: &Console) -> Result<(), Failure> {
    console.note(console.text("Trial on the dummy tables:", "模拟表试运行："));
    let outcome = report::outcome(trial.outcome).in_language(console.language());
    console.note(format_args!("{}{outcome}", trial.log));
    for (name, block) in &trial.blocked {
        console.warn(blocked(name, *block, console));
    }
    print_run(run, console)?;
    if run.status == Status::TrialFailed {
        return Err(Failure::refusal(message!(
            "enclave.trial",
            "the script is not queued; correct it, and submit it again (any dummy variable may \
             have missing values)",
            "脚本未进入队列；请修改后重新提交（模拟表的任何变量都可能有缺失值）"
        )));
    }
    Ok(())
}

pub(super) fn run_queue(study: &Study, console: &Console) -> Result<(), Failure> {
    let cancelled = interruptible();
    while !cancelled.load(Ordering::Relaxed)
        && let Some(run) = study.run_next(&cancelled)?
    {
        print_run(&run, console)?;
    }
    Ok(())
}

pub(super) fn status(study: &Study, as_json: bool, console: &Console) -> Result<(), Failure> {
    let (overview, runs) = (study.overview()?, study.all_runs()?);
    if as_json {
        return console.json(&json!({ "study": overview, "runs": runs }));
    }
    let label = console.text("public key: ", "公钥：");
    console.print(format_args!("{}\n{label}{}", overview.name, overview.host_key))?;
    if let Some(day) = overview.destroyed {
        console.print(format_args!("{}{day}", console.text("destroyed: ", "销毁日期：")))?;
    }
    runs.iter().try_for_each(|run| print_run(run, console))
}

pub(super) fn review(args: ReviewArgs, console: &Console) -> Result<(), Failure> {
    let study = args.study.open()?;
    let reviewer = study.sign_in(&text_file::read(&args.code)?)?;
    let decision = match args.refuse {
        Some(reason) => Decision::Refuse(reason),
        None if args.approve.is_empty() => {
            let held = study.held(&reviewer, args.run)?;
            return print_held(&study.submission(args.run)?.script, &held, console);
        }
        None => Decision::Approve(args.approve.into_iter().collect()),
    };
    console.print(match study.review(&reviewer, args.run, decision)? {
        Status::Held => console.text("Waiting for a second reviewer", "等待另一名审核人"),
        status => status.title().in_language(console.language()),
    })
}

/// Prints a script and its outputs for a reviewer.
pub fn print_held(script: &Script, held: &Held, console: &Console) -> Result<(), Failure> {
    for (name, text) in script.files() {
        console.print(format_args!("== {name}"))?;
        lines(text).try_for_each(|line| console.print(format_args!("  {line}")))?;
    }
    console.print(report::outcome(held.outcome).in_language(console.language()))?;
    console.print(console.text("! marks numbers from 1 to 9", "! 表示该行含 1 至 9 的数字"))?;
    if !held.other_disclosures().is_empty() {
        console.print(Holdings::TITLE.in_language(console.language()))?;
    }
    for line in held.other_disclosures() {
        console.print(format_args!("  {}", printable(line.in_language(console.language()))))?;
    }
    for warning in held.warnings() {
        console.print(warning.in_language(console.language()))?;
    }
    if !held.changes.is_empty() {
        console.print(console.text("~ marks lines that have changed", "~ 表示该行已发生变化"))?;
    }
    for output in &held.outputs {
        match &output.content {
            Err(block) => console.print(blocked(&output.name, *block, console))?,
            Ok(text) => {
                let warning = console.text(": has values of single patients", "：含单个患者的取值");
                let warning = if output.lists_values { warning } else { "" };
                console.print(format_args!("== {}{warning}", output.name))?;
                for line in lines(text) {
                    let mark = match (held.is_changed(&output.name, line), has_small_count(line)) {
                        (true, _) => '~',
                        (false, true) => '!',
                        (false, false) => ' ',
                    };
                    console.print(format_args!("{mark} {line}"))?;
                }
            }
        }
    }
    Ok(())
}

/// In a terminal, a carriage return would hide what precedes it.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().flat_map(|line| line.split('\r'))
}

fn blocked(name: &str, block: Block, console: &Console) -> String {
    let reason = block.reason().in_language(console.language());
    format!("{}{}{reason}", printable(name), console.text(" is blocked. ", " 被拦截："))
}

/// Prints the line of a run.
pub fn print_run(run: &Run, console: &Console) -> Result<(), Failure> {
    let Run { number, day, author, title, .. } = run;
    let status = run.status.title().in_language(console.language());
    console.print(format_args!("{number}  {day}  {author}  {title}  [{status}]"))?;
    run.refusal.iter().try_for_each(|reason| console.print(format_args!("   {reason}")))
}
