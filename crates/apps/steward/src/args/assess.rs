//! Arguments of `medveil assess`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::parse::parse_fraction;
use super::{DatabaseArgs, RunArgs};

/// `medveil assess`.
#[derive(Args, Debug)]
pub struct AssessArgs {
    /// A table; `-` or --stdin for standard input
    pub input: PathBuf,
    /// Columns that an attacker may know
    #[arg(long, value_delimiter = ',', required = true, value_name = "A,B,..")]
    pub quasi_identifiers: Vec<String>,
    /// Columns that an attacker wants to learn
    #[arg(long, value_delimiter = ',', value_name = "A,B,..")]
    pub sensitive: Vec<String>,
    /// The patient id column [default: detected]
    #[arg(long, value_name = "COLUMN")]
    pub subject: Option<String>,
    /// The release model: who gets access to the table
    #[arg(long, value_enum, default_value = "controlled")]
    pub release_model: ReleaseModelArg,
    /// The size of the population from which the records were randomly sampled, to estimate
    /// population uniqueness
    #[arg(
        long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..),
        group = "background"
    )]
    pub population: Option<u64>,
    /// The sampling fraction, instead of --population
    #[arg(long, value_name = "SHARE", value_parser = parse_fraction, group = "background")]
    pub sampling_fraction: Option<f64>,
    /// A population table with the same columns and coding, for exact counts instead of estimates
    #[arg(long, value_name = "FILE", group = "background")]
    pub population_table: Option<PathBuf>,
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

/// Release models on the command line.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum ReleaseModelArg {
    /// Open to everyone.
    Public,
    /// Named recipients under contract.
    Controlled,
    /// Recipients who must keep the rows in a protected environment.
    Enclave,
}
