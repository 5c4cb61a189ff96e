//! Arguments of `medveil verify`.

use std::path::PathBuf;

use clap::Args;

use super::parse::{Seed, parse_seed};
use super::{DatabaseArgs, RunArgs};

/// `medveil verify`.
#[derive(Args, Debug)]
pub struct VerifyArgs {
    /// A release or its receipt, or a ledger evidence file
    pub file: PathBuf,
    /// The genesis file: the trust root for ledger evidence
    #[arg(long, value_name = "FILE", conflicts_with_all = ["raw", "key"])]
    pub genesis: Option<PathBuf>,
    /// The run's raw input; with --key, each released value is checked against it
    #[arg(long, value_name = "INPUT", requires = "key", num_args = 1..)]
    pub raw: Vec<PathBuf>,
    /// The key file
    #[arg(long, value_name = "FILE", requires = "raw")]
    pub key: Option<PathBuf>,
    /// The seed, if the run was given one
    #[arg(long, value_name = "HEX", value_parser = parse_seed)]
    pub seed: Option<Seed>,
    /// The folder of the plan's hierarchy files, if it names any
    #[arg(long, value_name = "DIR", requires = "raw")]
    pub hierarchies: Option<PathBuf>,
    /// The list of known people, if the run was given one
    #[arg(long, value_name = "FILE", requires = "raw")]
    pub known: Option<PathBuf>,
    /// The table of patients, if the run was given one
    #[arg(long, value_name = "FILE", requires = "raw")]
    pub patients: Option<PathBuf>,
    /// Has no effect: the decisions say what the earlier releases required
    #[arg(long, value_name = "RELEASE", requires = "raw", num_args = 1..)]
    pub earlier: Vec<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The tables of a database.
    #[command(flatten)]
    pub database: DatabaseArgs,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}
