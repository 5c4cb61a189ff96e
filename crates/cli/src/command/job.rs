//! `medveil job`: questions that go to the data.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use medveil_clinical::dataset::Stage;
use medveil_custodian::joint::strength;
use medveil_deid::detect::Language;
use medveil_deid::study::{MasterKey, Prf, Study, Suite};
use medveil_jobs::{
    Answer, Figures, Found, JobError, Kind, PRESETS, Question, Rules, Strength, TEMPLATES, Told,
};
use medveil_ledger::answer_rules::Circumstance;
use serde_json::json;

use super::consortium::arguments::millionths;
use super::consortium::job::question::AnyQuestion;
use super::job_joint::{self, Site};
use super::{job, read_key, total_size};
use crate::args::RunArgs;
use crate::console::{Console, Lang, interruptible};
use crate::failure::Failure;

/// The commands of `medveil job`.
#[derive(Subcommand, Debug)]
pub enum JobCommand {
    /// List questions to begin with, or print one
    #[command(after_help = "Example:\n  medveil job templates table > question.toml")]
    Templates {
        /// The template to print
        name: Option<String>,
    },
    /// Say in words what a question asks
    #[command(after_help = "Example:\n  medveil job check question.toml")]
    Check {
        /// The question, in TOML or JSON
        question: PathBuf,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Try a question over several hospitals on this machine: each DATA is one hospital
    #[command(
        after_help = "Example:\n  medveil job joint question.toml north/ south/ east/ --told university --key trial.key --out answer\n\nThe hospitals exchange masked sums, as in a consortium. Each has its own record in the folder of --told."
    )]
    Joint(Box<RunJobArgs>),
    /// Answer a question from data at hand, checked for disclosure
    #[command(
        after_help = "Example:\n  medveil job run question.toml hospital/ --told university --key hospital.key --out answer\n\nThe folder has answer.json, answer.csv and answer.html. Hand over only this folder."
    )]
    Run(Box<RunJobArgs>),
    /// The commands for a consortium.
    #[command(flatten)]
    Consortium(super::consortium::job::Command),
}

/// `medveil job run` and `medveil job joint`.
#[derive(Args, Debug)]
pub struct RunJobArgs {
    /// The question, in TOML or JSON
    pub question: PathBuf,
    /// Files or folders with its tables
    #[arg(required = true, value_name = "DATA")]
    pub data: Vec<PathBuf>,
    /// The folder for the answer
    #[arg(long)]
    pub out: PathBuf,
    /// The rules of disclosure: cms, essnet, datashield or opensafely
    #[arg(long, default_value = "cms", value_parser = parse_rules)]
    pub rules: Rules,
    /// The highest risk, such as 0.05: a figure needs 1 divided by it patients [default: that of
    /// the rules]
    #[arg(long, value_name = "SHARE", value_parser = parse_risk)]
    pub max_risk: Option<u32>,
    /// Circumstances that ask for more patients: commercial, abroad, sensitive, has-records
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_circumstance)]
    pub case: Vec<Circumstance>,
    /// The folder with what this recipient has been told: two answers must not tell about one
    /// person
    #[arg(long, value_name = "DIR", requires = "key")]
    pub told: Option<PathBuf>,
    /// The key file of the data's owner
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// The epsilon that this recipient may spend in all on answers with noise
    #[arg(long, value_name = "EPSILON", default_value = "10", value_parser = parse_budget)]
    pub budget: f64,
    /// Replace what exists
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

impl RunJobArgs {
    /// The strength for the case, if one is stated.
    pub(super) fn strength(&self) -> Option<Strength> {
        let risk = self.max_risk.unwrap_or(1_000_000_u32.div_ceil(self.rules.fewest as u32));
        let case = self.case.iter().copied().collect();
        (self.max_risk.is_some() || !self.case.is_empty())
            .then(|| strength(self.rules, risk, &case))
    }

    /// The rules that are applied.
    pub(super) fn applied(&self) -> Rules {
        self.strength().map_or(self.rules, |strength| strength.rules())
    }
}

fn parse_risk(text: &str) -> Result<u32, String> {
    let ppm = millionths(text).filter(|ppm| (1..=1_000_000).contains(ppm));
    ppm.map(|ppm| ppm as u32).ok_or_else(|| "a risk is above 0 and at most 1, such as 0.05".into())
}

fn parse_circumstance(name: &str) -> Result<Circumstance, String> {
    let all = Circumstance::ALL.iter().copied();
    let known = || all.clone().map(Circumstance::name).collect::<Vec<_>>().join(", ");
    let found = all.clone().find(|circumstance| circumstance.name() == name);
    found.ok_or_else(|| format!("the known circumstances are {}", known()))
}

fn parse_rules(name: &str) -> Result<Rules, String> {
    let known = || PRESETS.map(|rules| rules.name).join(", ");
    Rules::named(name).ok_or_else(|| format!("the known rules are {}", known()))
}

fn parse_budget(text: &str) -> Result<f64, String> {
    let budget = text.parse().ok().filter(|budget: &f64| (0.0..=1e6).contains(budget));
    budget.ok_or_else(|| "a budget is a number from 0 to 1000000".to_owned())
}

/// Runs a command of `medveil job`.
pub fn run(command: &JobCommand, console: &Console) -> Result<(), Failure> {
    match command {
        JobCommand::Templates { name: None } => {
            templates().try_for_each(|(name, _)| console.print(name))
        }
        JobCommand::Templates { name: Some(name) } => {
            let found = templates().find(|(other, _)| other == name);
            let (_, text) =
                found.ok_or_else(|| Failure::unusable(format!("there is no template `{name}`")))?;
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
pub(super) fn read(path: &std::path::Path) -> Result<Question, Failure> {
    match AnyQuestion::read(path)? {
        AnyQuestion::Tables(question) => Ok(*question),
        AnyQuestion::Association(_) => Err(Failure::unusable(format!(
            "{}: only a consortium answers an association; use `medveil job submit`",
            path.display()
        ))),
    }
}

/// The key of the patients' fingerprints.
pub(super) fn patients_key(args: &RunJobArgs) -> Result<Prf, Failure> {
    // Without a record nobody compares fingerprints, so any key does.
    let key = match &args.key {
        Some(path) => read_key(path)?,
        None => MasterKey::from_bytes([0; 32]),
    };
    Ok(Study::new(&key, "answers", Suite::International, None).prf(&["patients"]))
}

fn answer_jointly(args: &RunJobArgs, console: &Console) -> Result<(), Failure> {
    let question = read(&args.question)?;
    in_rounds(args, &question, &Site::each(args)?, console)
}

/// Answers by the rounds of hospitals and a combiner.
fn in_rounds(
    args: &RunJobArgs,
    question: &Question,
    sites: &[Site],
    console: &Console,
) -> Result<(), Failure> {
    // The hospitals record the answer themselves, so its folder must be certain before.
    let stage = Stage::new(&args.out, &args.data, args.overwrite).map_err(Failure::unusable)?;
    let (mut answer, earlier) = job_joint::answer(args, question, sites, console)?;
    answer.strength = args.strength();
    write(&stage, &answer, question, console)?;
    stage.publish().map_err(Failure::unusable)?;
    summary(args, &answer, earlier, console)
}

fn answer(args: &RunJobArgs, console: &Console) -> Result<(), Failure> {
    let question = read(&args.question)?;
    if question.privacy.is_some() || question.kind == Kind::Learning {
        return in_rounds(args, &question, &[Site::one(args)], console);
    }
    let key = patients_key(args)?;
    let told = args.told.as_deref().map(|folder| Told::read(folder, &key));
    let told = told.transpose().map_err(failed)?;
    let told = told.unwrap_or_default();

    let cancelled = interruptible();
    let bar = console.progress(total_size(&args.data));
    let progress = |bytes| bar.inc(bytes);
    let job = job(&args.run, &cancelled, &progress);
    let answer = medveil_jobs::read(&question, &args.data, &job)
        .and_then(|tables| Answer::new(&question, &tables, &key, args.applied(), &told));
    bar.finish_and_clear();
    let mut answer = answer.map_err(failed)?;
    answer.strength = args.strength();

    let stage = Stage::new(&args.out, &args.data, args.overwrite).map_err(Failure::unusable)?;
    write(&stage, &answer, &question, console)?;
    if args.told.is_some() {
        told.add(&answer).map_err(failed)?;
    }
    stage.publish().map_err(Failure::unusable)?;
    summary(args, &answer, told.answers(), console)
}

fn write(
    stage: &Stage,
    answer: &Answer,
    question: &Question,
    console: &Console,
) -> Result<(), Failure> {
    let language = if console.lang() == Lang::Zh { Language::Zh } else { Language::En };
    for (name, text) in [
        ("answer.json", answer.to_json()),
        ("answer.csv", answer.to_csv()),
        ("answer.html", answer.to_html(question, language)),
    ] {
        std::fs::write(stage.path().join(name), text).map_err(Failure::unusable)?;
    }
    Ok(())
}

/// Says what was answered. `earlier` is the number of earlier answers.
fn summary(
    args: &RunJobArgs,
    answer: &Answer,
    earlier: usize,
    console: &Console,
) -> Result<(), Failure> {
    let (shown, hidden) = match &answer.found {
        Found::Table(table) => {
            let is_hidden = |figures: &Figures| matches!(figures, Figures::Hidden { .. });
            let hidden = table.cells.iter().filter(|cell| is_hidden(&cell.figures)).count();
            (table.cells.len() - hidden, hidden)
        }
        Found::Regression(model) => (model.coefficients.len(), 0),
        Found::Learning(model) => (model.weights.len(), 0),
        Found::Survival(survival) => {
            let points = survival.curves.iter().map(|curve| curve.points.len()).sum::<usize>();
            (points + survival.hazards.len(), 0)
        }
    };
    if args.json {
        return console.json(&json!({
            "out": args.out,
            "answer": answer.digest(),
            "shown": shown,
            "hidden": hidden,
            "earlier": earlier,
        }));
    }
    console.note(console.text(
        &format!("{shown} figures shown, {hidden} hidden: {}", args.out.display()),
        &format!("公开 {shown} 项数字，隐藏 {hidden} 项：{}", args.out.display()),
    ));
    if args.told.is_none() {
        console.note(console.text(
            "earlier answers were not compared: name a folder for this recipient with --told",
            "未与此前的答复对照：请用 --told 为该接收方指定一个记录文件夹",
        ));
    }
    Ok(())
}

pub(super) fn failed(error: JobError) -> Failure {
    let reason = match &error {
        JobError::At { error, .. } => error,
        error => error,
    };
    let is_refused = matches!(
        reason,
        JobError::Identifies { .. }
            | JobError::Disclosure(_)
            | JobError::Budget(_)
            | JobError::ToldTooMuch { .. }
    );
    match error {
        JobError::Data(error) => error.into(),
        _ if is_refused => Failure::Refused(error.to_string()),
        _ => Failure::unusable(error),
    }
}
