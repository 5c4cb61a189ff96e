//! Arguments of `medveil plan`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

/// `medveil plan`.
#[derive(Args, Debug)]
pub struct PlanArgs {
    /// The command on plans.
    #[command(subcommand)]
    pub command: PlanCommand,
}

/// The commands of `medveil plan`.
#[derive(Subcommand, Debug)]
pub enum PlanCommand {
    /// List the built-in plans
    List {
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Print a built-in plan
    #[command(after_help = "Example:\n  medveil plan show hipaa-safe-harbor > mine.toml")]
    Show {
        /// The plan's name
        name: String,
        /// Print the canonical JSON form
        #[arg(long)]
        json: bool,
    },
    /// Check a plan file
    #[command(after_help = "Example:\n  medveil plan check mine.toml")]
    Check {
        /// The plan file
        file: PathBuf,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Turn another tool's configuration into a plan
    #[command(after_help = "Example:\
                            \n  medveil plan import --from microsoft configuration.json > \
                            plan.toml")]
    Import {
        /// The other tool
        #[arg(long, value_enum)]
        from: ImportFrom,
        /// Its configuration file
        file: PathBuf,
    },
    /// Print the JSON Schema of plans
    Schema,
    /// Describe the actions that rules can name
    Actions {
        /// One action [default: all]
        name: Option<String>,
    },
}

/// Tools whose configurations are read.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum ImportFrom {
    /// Microsoft's FHIR anonymizer (Tools for Health Data Anonymization).
    Microsoft,
}
