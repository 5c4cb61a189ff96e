//! `medveil job`: statistical queries.

use std::path::PathBuf;

use clap::Subcommand;
use medveil_errors::message;
use medveil_jobs::{Query, TEMPLATES};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::consortium::job::question::AnyQuestion;
use super::job_approval::{self, ApproveArgs};
use super::job_args::RunJobArgs;
use super::job_run::{self, Hospitals};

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
                            \n  medveil job joint question.toml north/ south/ east/ \
                            --recipient-name university --key trial.key --out answer\n\n\
                            The hospitals exchange masked sums, as in a consortium.")]
    Joint(Box<RunJobArgs>),
    /// Run a query on local data, with disclosure control
    #[command(after_help = "Example:\
                            \n  medveil job run question.toml hospital/ --recipient-name \
                            university --key hospital.key --out answer\n\n\
                            The folder has answer.json, answer.csv and answer.html. Hand over only \
                            this folder.")]
    Run(Box<RunJobArgs>),
    /// Review an exact answer beside all that its recipient has, as a second person
    #[command(after_help = "Example:\n  medveil job approve answer --key hospital.key --by Lin")]
    Approve(ApproveArgs),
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
        JobCommand::Joint(args) => job_run::run(args, Hospitals::Several, console),
        JobCommand::Check { question, json } => {
            let question = AnyQuestion::read(question)?;
            let words = question.in_words();
            if *json {
                return console.json(&json!({ "question": question.digest(), "asks": words }));
            }
            console.print(console.text(&words.en, &words.zh))
        }
        JobCommand::Run(args) => job_run::run(args, Hospitals::One, console),
        JobCommand::Approve(args) => job_approval::run(args, console),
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
