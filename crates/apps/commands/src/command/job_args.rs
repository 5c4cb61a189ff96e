//! The arguments of `medveil job run` and `medveil job joint`.

use std::path::PathBuf;

use clap::Args;
use medveil_custodian::joint::strength;
use medveil_jobs::{CELL_KEY, Doubt, PRESETS, Rules, Strength};
use medveil_ledger::answer_rules::Circumstance;
use medveil_steward::args::RunArgs;

use super::consortium::arguments::millionths;

/// `medveil job run` and `medveil job joint`.
#[derive(Args, Debug)]
pub struct RunJobArgs {
    /// The query, in TOML or JSON
    pub question: PathBuf,
    /// Files or folders with its tables
    #[arg(required = true, value_name = "DATA")]
    pub data: Vec<PathBuf>,
    /// The folder for the answer
    #[arg(long)]
    pub out: PathBuf,
    /// The disclosure rules: cell-key adds noise; cms, essnet, datashield and opensafely give exact
    /// answers, which a second person must approve
    #[arg(long, default_value = "cell-key", value_parser = parse_rules)]
    pub rules: Rules,
    /// The maximum risk, such as 0.05; each figure needs at least 1/RISK patients [default: from
    /// the rules]
    #[arg(long, value_name = "SHARE", value_parser = parse_risk)]
    pub max_risk: Option<u32>,
    /// Circumstances that raise the minimum cell size: commercial, abroad, sensitive, has-records
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_circumstance)]
    pub case: Vec<Circumstance>,
    /// Who gets the answer. It is compared with all that this recipient has
    #[arg(long, value_name = "NAME")]
    pub recipient_name: Option<String>,
    /// A folder with earlier answers, which are read in. Its name stands for the recipient
    #[arg(long, value_name = "DIR", requires = "key")]
    pub history: Option<PathBuf>,
    /// The key file of the data's owner, beside which the accounts are kept [default: your own]
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// Your name, for the review of an exact answer [default: your login name]
    #[arg(long, value_name = "NAME")]
    pub by: Option<String>,
    /// The recipient's total epsilon for differentially private answers
    #[arg(long, value_name = "EPSILON", default_value = "10", value_parser = parse_budget)]
    pub budget: f64,
    /// After your review, release the answer despite these doubts, such as earlier or leverage
    #[arg(long, value_name = "DOUBTS", value_delimiter = ',', value_parser = parse_doubt)]
    pub release: Vec<Doubt>,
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
    Rules::named(name).ok_or_else(|| format!("the known rules are {}, {}", known(), CELL_KEY.name))
}

fn parse_doubt(name: &str) -> Result<Doubt, String> {
    let known = || Doubt::ALL.iter().map(|doubt| doubt.name()).collect::<Vec<_>>().join(", ");
    Doubt::named(name).ok_or_else(|| format!("the known doubts are {}", known()))
}

fn parse_budget(text: &str) -> Result<f64, String> {
    let budget = text.parse().ok().filter(|budget: &f64| (0.0..=1e6).contains(budget));
    budget.ok_or_else(|| "a budget is a number from 0 to 1000000".to_owned())
}
