//! Submitting, running and reviewing at the host's own terminal.

use std::path::Path;
use std::sync::atomic::Ordering;

use medveil_enclave::check::Checked;
use medveil_enclave::{
    Decision, Files, Held, Holdings, Run, Script, Status, Study, Submission, report,
};
use medveil_errors::message;
use medveil_words::Words;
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
        console.warn(blocked(name, &block.reason().into(), console));
    }
    for (name, fault) in &trial.faults {
        console.warn(blocked(name, fault, console));
    }
    for (name, text) in &trial.tables {
        console.note(format_args!("== {name}\n{}", text.trim_end()));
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

pub(super) fn cancel(
    study: &Study,
    run: u32,
    code: &Path,
    console: &Console,
) -> Result<(), Failure> {
    let author = study.sign_in(&text_file::read(code)?)?;
    print_run(&study.cancel(&author, run)?, console)
}

/// Writes the results of a run, and names the outputs that they lack.
pub fn write_results(
    out: &Path,
    results: Files,
    trial: &Submission,
    console: &Console,
) -> Result<(), Failure> {
    let withheld = trial.withheld(&results);
    super::write(out, console, || Ok(results))?;
    for name in withheld {
        console.warn(format_args!(
            "{}{}",
            printable(name),
            report::WITHHELD.in_language(console.language())
        ));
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
    console.print(
        console
            .text("! marks what may describe 1 to 9 patients", "! 表示该行可能涉及 1 至 9 名患者"),
    )?;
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
    for (is_computed, title) in [(true, Checked::COMPUTED), (false, Checked::WRITTEN)] {
        let outputs =
            Vec::from_iter(held.outputs.iter().filter(|it| it.computed.is_some() == is_computed));
        if !outputs.is_empty() {
            console.print(format_args!("== {} ==", title.in_language(console.language())))?;
        }
        outputs.into_iter().try_for_each(|output| print_output(output, held, console))?;
    }
    Ok(())
}

fn print_output(output: &Checked, held: &Held, console: &Console) -> Result<(), Failure> {
    if let Some(obstacle) = output.obstacle() {
        return console.print(blocked(&output.name, &obstacle, console));
    }
    let language = console.language();
    let warnings =
        Vec::from_iter(output.warnings().iter().map(|it| it.in_language(language).to_owned()));
    let separator = if warnings.is_empty() { "" } else { console.text(": ", "：") };
    console.print(format_args!("== {}{separator}{}", output.name, warnings.join("; ")))?;
    if let Some(derivation) = output.derivation() {
        console.print(format_args!("  ({})", derivation.in_language(language)))?;
    }

    let text = output.content.as_deref().unwrap_or_default();
    for (whole, is_marked) in text.lines().zip(output.marked_lines()) {
        let mark = match (held.is_changed(&output.name, whole), is_marked) {
            (true, _) => '~',
            (false, true) => '!',
            (false, false) => ' ',
        };
        whole.split('\r').try_for_each(|line| console.print(format_args!("{mark} {line}")))?;
    }
    Ok(())
}

/// In a terminal, a carriage return would hide what precedes it.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().flat_map(|line| line.split('\r'))
}

fn blocked(name: &str, reason: &Words, console: &Console) -> String {
    let reason = printable(reason.in_language(console.language()));
    format!("{}{}{reason}", printable(name), console.text(" is blocked. ", " 被拦截："))
}

/// Prints the line of a run.
pub fn print_run(run: &Run, console: &Console) -> Result<(), Failure> {
    let Run { number, day, author, title, .. } = run;
    let status = run.status.title().in_language(console.language());
    console.print(format_args!("{number}  {day}  {author}  {title}  [{status}]"))?;
    run.refusal.iter().try_for_each(|reason| console.print(format_args!("   {reason}")))
}
