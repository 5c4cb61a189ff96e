//! Arguments of `medveil scan`.

use std::path::PathBuf;

use clap::Args;

use super::{DatabaseArgs, RunArgs};

/// `medveil scan`.
#[derive(Args, Debug)]
pub struct ScanArgs {
    /// Files or folders; `-` or --stdin for standard input; odbc:DSN=.. for a database;
    /// dicomweb:URL or dimse:AE_TITLE@HOST:PORT for a PACS
    #[arg(required = true)]
    pub inputs: Vec<PathBuf>,
    /// Write a draft plan
    #[arg(long, value_name = "FILE")]
    pub write_plan: Option<PathBuf>,
    /// Write the inferred schema, to correct it and pass it to `deid --schema`
    #[arg(long, value_name = "FILE")]
    pub write_schema: Option<PathBuf>,
    /// A schema file; what it leaves out is inferred
    #[arg(long, value_name = "FILE")]
    pub schema: Option<PathBuf>,
    /// Write a generalisation hierarchy for each quasi-identifier, in ARX format; the files contain
    /// data values
    #[arg(long, value_name = "DIR")]
    pub write_hierarchies: Option<PathBuf>,
    /// The columns to write hierarchies for [default: the detected quasi-identifiers]
    #[arg(long, value_delimiter = ',', value_name = "A,B,..", requires = "write_hierarchies")]
    pub quasi_identifiers: Vec<String>,
    /// Check every value instead of a sample
    #[arg(long)]
    pub full: bool,
    /// List every column of every file, with its confidence and the evidence for its kind
    #[arg(long)]
    pub evidence: bool,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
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
