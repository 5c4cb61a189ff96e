//! The arguments of `medveil enclave`.

use std::num::NonZeroU16;
use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::args::RunArgs;

/// The steps of a hosted study.
#[derive(Subcommand, Debug)]
pub enum EnclaveCommand {
    /// Make the folder of a study, and its key beside it
    Create {
        #[command(flatten)]
        study: StudyFolder,
        /// The study's name
        #[arg(long)]
        name: String,
        /// What the study is approved for; reviewers judge outputs by it
        #[arg(long, value_name = "TEXT")]
        purpose: String,
    },
    /// Replace the study's data with exact tables without direct identifiers
    Load(Box<LoadArgs>),
    /// Print a new access code for a researcher or a reviewer
    Invite {
        #[command(flatten)]
        study: StudyFolder,
        /// The researcher's name
        #[arg(long, value_name = "NAME", required_unless_present = "reviewer")]
        researcher: Option<String>,
        /// The reviewer's name
        #[arg(long, value_name = "NAME", conflicts_with = "researcher")]
        reviewer: Option<String>,
    },
    /// End a person's access
    Revoke {
        #[command(flatten)]
        study: StudyFolder,
        /// The person's name
        name: String,
    },
    /// Serve the pages for submitting and reviewing, and run the queued scripts
    #[cfg(feature = "desk")]
    Serve {
        #[command(flatten)]
        study: StudyFolder,
        /// The port on 127.0.0.1; 0 takes any free one
        #[arg(long, default_value = "8470")]
        port: u16,
    },
    /// Write the dummy tables, starter scripts and list of packages
    Kit {
        #[command(flatten)]
        study: StudyFolder,
        /// A new folder
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Try a script on the dummy tables, and queue it for the real ones
    Submit(SubmitArgs),
    /// Take a run back
    Cancel {
        #[command(flatten)]
        study: StudyFolder,
        /// The run's number
        run: u32,
        /// A file with the access code of its author
        #[arg(long, value_name = "FILE")]
        code: PathBuf,
    },
    /// Test the sandbox, and load each installed package in it
    Check {
        /// A folder with a sandbox.toml [default: the default settings]
        folder: Option<PathBuf>,
    },
    /// Run the queued scripts, and hold their outputs
    Run(StudyFolder),
    /// List the runs
    Status {
        #[command(flatten)]
        study: StudyFolder,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Show the held outputs of a run, or decide on them
    Review(ReviewArgs),
    /// Write a run's released outputs, with its report and evidence
    Fetch {
        #[command(flatten)]
        study: StudyFolder,
        /// The run's number
        run: u32,
        /// A new folder
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Verify results or a certificate of destruction, offline
    Verify {
        /// The folder with evidence.json
        folder: PathBuf,
        /// The host's public key, as in the README.txt of the dummy tables
        #[arg(long, value_name = "KEY")]
        host: String,
    },
    /// Delete the rows of patients who have withdrawn, and stop unreleased outputs
    Withdraw {
        #[command(flatten)]
        study: StudyFolder,
        /// A file with one patient per line, under any of their numbers
        #[arg(required_unless_present = "show")]
        list: Option<PathBuf>,
        /// Print as CSV whom each withdrawal has found. It names patients, so it must stay here
        #[arg(long)]
        show: bool,
    },
    /// End the study: delete its data for good, and write a certificate
    Destroy {
        #[command(flatten)]
        study: StudyFolder,
        /// A new folder
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
}

/// The first argument of most steps.
#[derive(Args, Debug)]
pub struct StudyFolder {
    /// The study's folder
    #[arg(id = "hosted_study", value_name = "STUDY")]
    pub path: PathBuf,
}

/// The arguments of `medveil enclave load`.
#[derive(Args, Debug)]
pub struct LoadArgs {
    #[command(flatten)]
    pub study: StudyFolder,
    /// The tables of the extract: files or folders
    #[arg(required = true)]
    pub inputs: Vec<PathBuf>,
    /// The source dictionary, confirmed with `medveil review --plan STUDY/plan.toml`
    #[arg(long, value_name = "FILE")]
    pub schema: PathBuf,
    /// The study's list of variables [default: all]
    #[arg(long, value_name = "FILE")]
    pub needs: Option<PathBuf>,
    /// The privacy budget of the dummy tables; a larger one shows rarer categories
    #[arg(long, default_value = "10")]
    pub epsilon: NonZeroU16,
    /// The hospital's time zone, such as Asia/Shanghai; scripts get all times in it
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<String>,
    /// Who gets the outputs, if it also gets releases or answers. The study remembers it
    #[arg(long, value_name = "NAME", requires = "key")]
    pub recipient_name: Option<String>,
    /// The key file beside which that recipient's account is kept
    #[arg(long, value_name = "FILE", requires = "recipient_name")]
    pub key: Option<PathBuf>,
    #[command(flatten)]
    pub run: RunArgs,
}

/// The arguments of `medveil enclave submit`.
#[derive(Args, Debug)]
pub struct SubmitArgs {
    #[command(flatten)]
    pub study: StudyFolder,
    /// An R or Python script, and any files that it needs
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    /// What the script computes
    #[arg(long, value_name = "TEXT")]
    pub title: String,
    /// A file with the researcher's access code
    #[arg(long, value_name = "FILE")]
    pub code: PathBuf,
}

/// The arguments of `medveil enclave review`.
#[derive(Args, Debug)]
pub struct ReviewArgs {
    #[command(flatten)]
    pub study: StudyFolder,
    /// The run's number
    pub run: u32,
    /// A file with the reviewer's access code
    #[arg(long, value_name = "FILE")]
    pub code: PathBuf,
    /// Approve these outputs, separated by commas
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub approve: Vec<String>,
    /// Refuse all outputs, for a reason that the researcher reads
    #[arg(long, value_name = "REASON", conflicts_with = "approve")]
    pub refuse: Option<String>,
}
