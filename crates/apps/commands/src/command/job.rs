//! `medveil job`: statistical queries.

use std::path::PathBuf;

use clap::Subcommand;
use medveil_errors::message;
use medveil_jobs::{Answer, Kind, Query, TEMPLATES, Told};
use medveil_run::Stage;
use medveil_steward::command::{job, total_size};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;
use serde_json::json;

use super::consortium::job::question::AnyQuestion;
use super::job_args::{RunJobArgs, patients_key};
use super::job_failure::{failed, held_or_failed};
use super::job_joint::{self, Site};
use super::omop::shares::Statement;

/// The commands of `medveil job`.
#[derive(Subcommand, Debug)]
pub enum JobCommand {
    /// List the query templates, or print one
    #[command(after_help = "Example:\n  medveil job templates table > question.toml")]
    Templates {
        /// The template to print
        name: Option<String>,
    },
    /// Validate a query and describe it in words
    #[command(after_help = "Example:\n  medveil job check question.toml")]
    Check {
        /// The query, in TOML or JSON
        question: PathBuf,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Simulate a federated query on this machine; each DATA is one hospital
    #[command(after_help = "Example:\
                            \n  medveil job joint question.toml north/ south/ east/ --history \
                            university --key trial.key --out answer\n\n\
                            The hospitals exchange masked sums, as in a consortium. Each has its \
                            own record in the folder of --history.")]
    Joint(Box<RunJobArgs>),
    /// Run a query on local data, with disclosure control
    #[command(after_help = "Example:\
                            \n  medveil job run question.toml hospital/ --history university --key \
                            hospital.key --out answer\n\n\
                            The folder has answer.json, answer.csv and answer.html. Hand over only \
                            this folder.")]
    Run(Box<RunJobArgs>),
    /// The commands for a consortium.
    #[command(flatten)]
    Consortium(super::consortium::job::Command),
}

/// Runs a command of `medveil job`.
pub fn run(command: &JobCommand, console: &Console) -> Result<(), Failure> {
    match command {
        JobCommand::Templates { name: None } => {
            templates().try_for_each(|(name, _)| console.print(name))
        }
        JobCommand::Templates { name: Some(name) } => {
            let found = templates().find(|(other, _)| other == name);
            let (_, text) = found.ok_or_else(|| {
                Failure::invalid(message!(
                    "query.invalid",
                    "there is no template `{name}`",
                    "没有模板 `{name}`"
                ))
            })?;
            console.print(text.trim_end())
        }
        JobCommand::Joint(args) => answer_jointly(args, console),
        JobCommand::Check { question, json } => {
            let question = AnyQuestion::read(question)?;
            let words = question.in_words();
            if *json {
                return console.json(&json!({ "question": question.digest(), "asks": words }));
            }
            console.print(console.text(&words.en, &words.zh))
        }
        JobCommand::Run(args) => answer(args, console),
        JobCommand::Consortium(command) => super::consortium::job::run(command, console),
    }
}

fn templates() -> impl Iterator<Item = (&'static str, &'static str)> {
    TEMPLATES.into_iter().chain([(medveil_genomics::KIND, medveil_genomics::TEMPLATE)])
}

/// Reads a question that can be answered on this machine.
pub(super) fn read(path: &std::path::Path) -> Result<Query, Failure> {
    match AnyQuestion::read(path)? {
        AnyQuestion::Tables(query) => Ok(*query),
        AnyQuestion::Association(_) => Err(Failure::invalid(message!(
            "query.invalid",
            "{}: only a consortium answers an association; use `medveil job submit`",
            "{}：关联分析只能由联盟执行；请使用 `medveil job submit`",
            path.display()
        ))),
    }
}

fn answer_jointly(args: &RunJobArgs, console: &Console) -> Result<(), Failure> {
    let query = read(&args.question)?;
    let _lock = args.told.as_deref().map(Told::lock).transpose().map_err(failed)?;
    in_rounds(args, &query, &Site::each(args)?, console)
}

/// Answers by the rounds of hospitals and a combiner.
fn in_rounds(
    args: &RunJobArgs,
    query: &Query,
    sites: &[Site],
    console: &Console,
) -> Result<(), Failure> {
    // The hospitals record the answer themselves, so its folder must be certain before.
    let stage = Stage::new(&args.out, &args.data, args.overwrite).map_err(Failure::unusable)?;
    let (mut answer, earlier) = job_joint::answer(args, query, sites, console)?;
    answer.strength = args.strength();
    write(args, &stage, &answer, query, console)?;
    stage.publish().map_err(Failure::unusable)?;
    summary(args, &answer, earlier, console)
}

fn answer(args: &RunJobArgs, console: &Console) -> Result<(), Failure> {
    let query = read(&args.question)?;
    let _lock = args.told.as_deref().map(Told::lock).transpose().map_err(failed)?;
    if query.question.privacy.is_some() || query.question.kind == Kind::Learning {
        return in_rounds(args, &query, &[Site::one(args)?], console);
    }
    let key = patients_key(args)?;
    let told = Site::one(args)?.history(&key).map_err(failed)?.releasing(&args.release);

    let cancelled = interruptible();
    let bar = console.progress(total_size(&args.data));
    let progress = |bytes| bar.inc(bytes);
    let job = job(&args.run, &cancelled, &progress);
    let answer = query
        .read(&args.data, &job)
        .and_then(|records| Answer::for_query(&query, records, &key, args.applied(), &told));
    bar.finish_and_clear();
    let mut answer = answer.map_err(held_or_failed)?;
    answer.strength = args.strength();

    let stage = Stage::new(&args.out, &args.data, args.overwrite).map_err(Failure::unusable)?;
    write(args, &stage, &answer, &query, console)?;
    if args.told.is_some() {
        told.add(&answer).map_err(failed)?;
    }
    stage.publish().map_err(Failure::unusable)?;
    summary(args, &answer, told.answers(), console)
}

fn write(
    args: &RunJobArgs,
    stage: &Stage,
    answer: &Answer,
    query: &Query,
    console: &Console,
) -> Result<(), Failure> {
    for (name, text) in [
        ("answer.json", answer.to_json()),
        ("answer.csv", answer.to_csv()),
        ("answer.html", answer.to_html(&query.question, console.language())),
    ] {
        std::fs::write(stage.path().join(name), text).map_err(Failure::unusable)?;
    }
    let shares = Statement::of_folders(&args.data)?;
    shares.note(console);
    shares.add_to_answer(stage.path())
}

/// Says what was answered. `earlier` is the number of earlier answers.
fn summary(
    args: &RunJobArgs,
    answer: &Answer,
    earlier: usize,
    console: &Console,
) -> Result<(), Failure> {
    let (shown, hidden) = answer.count_figures();
    for words in answer.doubts().iter().map(|doubt| answer.explain(*doubt)) {
        console.note(console.text(
            &format!("released despite a doubt: {}", words.en),
            &format!("已放行，但存在疑点：{}", words.zh),
        ));
    }
    if args.json {
        return console.json(&json!({
            "out": args.out,
            "answer": answer.digest(),
            "shown": shown,
            "hidden": hidden,
            "earlier": earlier,
        }));
    }
    for line in answer.to_text(console.language()).lines() {
        console.note(line);
    }
    console.note(console.text(
        &format!("{shown} figures shown, {hidden} hidden: {}", args.out.display()),
        &format!("公开 {shown} 项数字，隐藏 {hidden} 项：{}", args.out.display()),
    ));
    if args.told.is_none() {
        console.note(console.text(
            "earlier answers were not compared: name a folder for this recipient with --history",
            "未与此前的答复对照：请用 --history 为该接收方指定一个记录文件夹",
        ));
    }
    Ok(())
}
