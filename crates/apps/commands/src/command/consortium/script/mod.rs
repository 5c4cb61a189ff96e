//! `medveil script`: R or Python at the host of a project.
//!
//! ```text
//! hospitals --releases--> custody --access.request--> runner --run.start--> sandbox
//! team, reviewers <--> the host's node <--questions--> runner --run.release--> results
//!       reviewers --run.approve--> ledger ---------------^
//! ```
//!
//! | module | subject |
//! |---|---|
//! | `member` | the commands of researchers and reviewers |
//! | `serve`, `project` | the runner; how it keeps one study in step with the ledger |
//! | `load`, `pooled` | fetching the releases; describing pooled tables |
//! | `proofs` | the ledger's part of the evidence |

mod load;
mod member;
mod pooled;
mod project;
mod proofs;
mod serve;

use std::num::NonZeroU16;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use medveil_ledger::RequestId;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use self::member::Connection;
use super::request_lookup::IdOrContract;
use crate::node_args::NodeArgs;
use crate::signer::{SignArgs, Signer};

/// The commands of `medveil script`.
#[derive(Subcommand, Debug)]
pub enum ScriptCommand {
    /// Write the dummy tables, starter scripts and list of packages
    Kit {
        #[command(flatten)]
        target: Target,
        /// A new folder
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Try a script on the dummy tables, and queue it for the real ones
    Submit {
        #[command(flatten)]
        target: Target,
        /// An R or Python script, and any files that it needs
        #[arg(required = true)]
        files: Vec<PathBuf>,
        /// What the script computes
        #[arg(long, value_name = "TEXT")]
        title: String,
    },
    /// Take a run back
    Cancel {
        #[command(flatten)]
        target: Target,
        /// The run's number
        run: u32,
    },
    /// List the runs
    List {
        #[command(flatten)]
        target: Target,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Show the held outputs of a run, or decide on them
    Review {
        #[command(flatten)]
        target: Target,
        /// The run's number
        run: u32,
        /// Sign for these outputs, separated by commas
        #[arg(long, value_name = "NAMES", value_delimiter = ',')]
        approve: Vec<String>,
        /// Refuse all outputs, for a reason that the researcher reads
        #[arg(long, value_name = "REASON", conflicts_with = "approve")]
        refuse: Option<String>,
    },
    /// Write a run's released outputs, with its report and evidence
    Fetch {
        #[command(flatten)]
        target: Target,
        /// The run's number
        run: u32,
        /// A new folder
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Verify results and their reviewers' signatures, offline
    Verify {
        /// The folder with evidence.json
        folder: PathBuf,
        /// The genesis of the consortium's chain
        #[arg(long, value_name = "FILE")]
        genesis: PathBuf,
    },
    /// Be the host's runner: fetch the projects' data, and run their scripts
    Serve(ServeArgs),
}

/// A hosted project, and the node of its host.
#[derive(Args, Debug)]
pub struct Target {
    /// The id of the project's request, or a contract (OWNER/LABEL) with only one project of yours
    #[arg(id = "hosted_project", value_name = "PROJECT")]
    #[arg(value_parser = IdOrContract::parse_request)]
    project: IdOrContract<RequestId>,
    #[command(flatten)]
    node: NodeArgs,
}

/// The arguments of `medveil script serve`.
#[derive(Args, Debug)]
pub struct ServeArgs {
    /// The folder for the encrypted studies and their keys
    folder: PathBuf,
    /// The privacy budget of the dummy tables; a larger one shows rarer categories
    #[arg(long, default_value = "10")]
    epsilon: NonZeroU16,
    /// The hospitals' time zone, such as Asia/Shanghai; scripts get all times in it
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// Only load this project's data; the runner starts itself with this
    #[arg(long, hide = true)]
    load: Option<RequestId>,
    #[command(flatten)]
    node: NodeArgs,
}

/// Runs the command.
pub fn run(command: &ScriptCommand, console: &Console) -> Result<(), Failure> {
    match command {
        ScriptCommand::Kit { target, out } => Connection::new(target, console)?.kit(out),
        ScriptCommand::Submit { target, files, title } => {
            Connection::new(target, console)?.submit(files, title)
        }
        ScriptCommand::Cancel { target, run } => Connection::new(target, console)?.cancel(*run),
        ScriptCommand::List { target, json } => Connection::new(target, console)?.list(*json),
        ScriptCommand::Review { target, run, refuse: Some(reason), .. } => {
            Connection::new(target, console)?.refuse(*run, reason)
        }
        ScriptCommand::Review { target, run, approve, .. } => {
            Connection::new(target, console)?.review(*run, approve)
        }
        ScriptCommand::Fetch { target, run, out } => {
            Connection::new(target, console)?.fetch(*run, out)
        }
        ScriptCommand::Verify { folder, genesis } => proofs::verify(folder, genesis, console),
        ScriptCommand::Serve(args) => match args.load {
            Some(project) => load::run(args, project, console),
            None => serve::run(args, console),
        },
    }
}

fn signer(node: &NodeArgs, console: &Console) -> Result<Signer, Failure> {
    Signer::new(&SignArgs { node: node.clone(), genesis: None, no_wait: false }, console)
}
