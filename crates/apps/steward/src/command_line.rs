//! The steward's commands with their arguments, and the function that runs each.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};

use crate::args::{
    AnonymizeArgs, AssessArgs, CleanTextArgs, DeidArgs, KeyArgs, PlanArgs, ReidentifyArgs,
    ReviewArgs, ScanArgs, SynthArgs, VerifyArgs,
};
use crate::command;
use crate::command::deliveries::DeliveriesArgs;
use crate::command::quickstart::QuickstartArgs;
use crate::command::recipients::RecipientsArgs;
use crate::console::{Console, Lang};
use crate::extension::{Extension, Standalone};
use crate::failure::Failure;
use crate::help::{self, ChineseHelp};
use crate::program::{Program, inputs, manual};

/// De-identify medical data, and verify releases.
///
/// De-identifies tables (CSV, Excel, Parquet, databases), FHIR, HL7 v2, DICOM and notes, measures
/// the residual risk, and writes a verifiable receipt. These are the same commands as in `medveil`,
/// which the manual and messages name. A PACS, a node and ledger evidence need that program.
#[derive(Parser, Debug)]
#[command(name = "medveil-steward", version, arg_required_else_help = true, after_help = EXAMPLE)]
pub struct Cli {
    /// The language of messages: zh or en [default: from the locale]
    #[arg(long, global = true, value_enum)]
    lang: Option<Lang>,
    #[command(subcommand)]
    command: Command<()>,
}

impl Program for Cli {
    type Extension = Standalone;

    const CHINESE_HELP: ChineseHelp = ChineseHelp(&[&[help::STEWARD]]);

    fn lang(&self) -> Option<Lang> {
        self.lang
    }

    fn hashes(&self) -> bool {
        self.command.hashes()
    }

    fn run(self, console: &Console) -> Result<(), Failure> {
        run::<Self>(self.command, console)
    }
}

/// The commands that both programs have.
#[derive(Subcommand, Debug)]
#[allow(clippy::large_enum_variant, reason = "a program parses one command")]
pub enum Command<LinkArgs: Args> {
    /// Detect identifiers in data, and draft a plan
    #[command(after_help = "Examples:\n  medveil scan extract.csv --write-plan draft.toml\
                            \n  medveil scan extract.csv --write-hierarchies hierarchies")]
    Scan(ScanArgs),
    /// Confirm the tables and columns of an extract, in a source dictionary
    #[command(after_help = "Examples:
  medveil review extract/ --plan research-cohort --schema dictionary.toml
  medveil review extract/ --plan research-cohort --write-sheet columns.xlsx
  medveil review extract/ --plan research-cohort --schema dictionary.toml \\
      --by Lin --set visits.yrs=age --confirm all

At a terminal, the first form asks line by line. The output shows patient data.")]
    Review(ReviewArgs),
    /// De-identify files or folders by a plan
    #[command(after_help = "Example:\
                            \n  medveil deid extract/ --plan research-cohort --key \
                            hospital.key --study dm-2026 --out release\n\n\
                            PLAN is a file or the name of a built-in plan (see `medveil plan \
                            list`).")]
    Deid(Box<DeidArgs<LinkArgs>>),
    /// List the deliveries of studies, and what their recipients must delete
    #[command(after_help = "Examples:
  medveil deliveries --key hospital.key
  medveil deliveries --key hospital.key --study heart --deletions 2 > delete.csv")]
    Deliveries(DeliveriesArgs),
    /// Show what each recipient has, and the combined risk
    #[command(after_help = "Examples:
  medveil recipients --key hospital.key --out recipients.html
  medveil recipients --key hospital.key --same \"River University\" RU --by Lin")]
    Recipients(RecipientsArgs),
    /// Host a study: run R or Python here, and release only reviewed outputs
    #[command(subcommand)]
    Enclave(command::enclave::EnclaveCommand),
    /// Generalise one table to k-anonymity or another privacy model
    #[command(after_help = "Examples:
  medveil anonymize visits.csv --quasi-identifiers sex,age,district --model k=5 --out release.csv
  medveil anonymize staff.csv --hierarchies hierarchies/ --quasi-identifiers sex,age,race \
  --sensitive occupation \\
      --model k=5 --model distinct-l=3 --suppression 0.02 --explain --out release.csv

MODEL is one of: k, k-map, max-risk, average-risk, population-uniques, delta-presence, distinct-l, \
entropy-l,
recursive-cl, t, ordered-t, hierarchical-t, beta-likeness, enhanced-beta-likeness, \
delta-disclosure, each with
`=` and its parameter; `diagnosis:t=0.2` asks it of one sensitive column.
METRIC is one of: loss, loss-geometric, precision, entropy, discernibility, average-class-size.
A column without a hierarchy file gets a drafted one. Suppressed records keep their row; their \
quasi-identifiers are `*`.")]
    Anonymize(AnonymizeArgs),
    /// Measure the re-identification risk of a table
    #[command(after_help = "Examples:\
                            \n  medveil assess release/visits.csv --quasi-identifiers sex,age,\
                            district --sensitive diagnosis\
                            \n  medveil assess release/visits.csv --quasi-identifiers sex,age,\
                            district --population 1200000")]
    Assess(AssessArgs),
    /// List, show, check and import plans
    Plan(PlanArgs),
    /// Generate a de-identification key
    Key(KeyArgs),
    /// Restore reversible pseudonyms (authorised use: needs the key)
    #[command(after_help = "Example:\
                            \n  medveil reidentify release/visits.csv --key hospital.key --out \
                            restored.csv\n\n\
                            The study is read from receipt.json beside INPUT unless --study names \
                            it.")]
    Reidentify(ReidentifyArgs),
    /// Verify a release's receipt, or ledger evidence
    #[command(after_help = "Examples:\n  medveil verify release/receipt.json\
                            \n  medveil verify release/receipt.json --raw extract/ --key \
                            hospital.key\
                            \n  medveil verify dataset.evidence --genesis genesis.toml")]
    Verify(VerifyArgs),
    /// Remove identifiers from clinical notes and documents
    #[command(
        name = "clean-text",
        after_help = "Example:\n  medveil clean-text notes/ --known staff.txt --out clean\n\n\
                      Texts in tables, FHIR and HL7 v2 are cleaned by `deid` where a plan says \
                      `action = \"clean-text\"`."
    )]
    CleanText(CleanTextArgs),
    /// De-identify files in a local web interface
    #[cfg(feature = "desk")]
    #[command(after_help = "Example:\n  medveil desk --open")]
    Desk(crate::args::DeskArgs),
    /// Generate the data of a synthetic Chinese hospital
    #[command(after_help = "Example:\
                            \n  medveil synth --patients 1000 --seed 1 --out hospital --formats \
                            csv,fhir")]
    Synth(SynthArgs),
    /// De-identify a synthetic hospital, and verify the release
    Quickstart(QuickstartArgs),
    /// Print a shell completion script
    #[command(after_help = "Example:\
                            \n  medveil completions bash > ~/.local/share/bash-completion/\
                            completions/medveil")]
    Completions {
        /// The shell
        #[arg(value_enum)]
        shell: clap_complete::Shell,
    },
    /// Write man pages for all commands
    #[command(after_help = "Example:\n  medveil manual --out ~/.local/share/man/man1")]
    Manual {
        /// The folder for the pages
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
}

impl<LinkArgs: Args> Command<LinkArgs> {
    /// Whether the command computes many hashes.
    pub fn hashes(&self) -> bool {
        matches!(self, Command::Deid(_) | Command::Verify(_) | Command::Quickstart(_))
    }
}

/// Runs a command as a part of the program `P`.
pub fn run<P: Program>(
    mut command: Command<<P::Extension as Extension>::LinkArgs>,
    console: &Console,
) -> Result<(), Failure> {
    inputs::read_inputs::<P::Extension>(&mut command, console)?;
    match command {
        Command::Scan(args) => command::scan::run(&args, console),
        Command::Review(args) => command::review::run(&args, console),
        Command::Anonymize(args) => command::anonymize::run(&args, console),
        Command::Assess(args) => command::assess::run(&args, console),
        Command::Plan(args) => command::plan::run(&args, console),
        Command::Deliveries(args) => command::deliveries::run(&args, console),
        Command::Recipients(args) => command::recipients::run(&args, console),
        Command::Enclave(step) => command::enclave::run(step, console),
        Command::Key(args) => command::key::run(&args, console),
        Command::Reidentify(args) => command::reidentify::run(&args, console),
        Command::CleanText(args) => command::clean_text::run(&args, console),
        Command::Synth(args) => command::synth::run(&args, console),
        Command::Deid(args) => command::deid::run::<P::Extension>(&args, console),
        Command::Verify(args) => P::Extension::verify(&args, console),
        #[cfg(feature = "desk")]
        Command::Desk(args) => command::desk::run::<P::Extension>(&args, console),
        Command::Quickstart(args) => command::quickstart::run::<P>(&args, console),
        Command::Completions { shell } => manual::complete::<P>(shell, console),
        Command::Manual { out } => manual::write::<P>(&out, console),
    }
}

/// The end of both programs' help.
pub const EXAMPLE: &str = "Example, from synthetic data to a verified release:
  medveil synth --patients 1000 --seed 1 --out hospital
  medveil review hospital/visits.csv --schema dictionary.toml
  medveil key new --out hospital.key
  medveil deid hospital/visits.csv --schema dictionary.toml --key hospital.key
  medveil verify release/receipt.json

Exit codes: 0 success, 1 refusal or failed check, 2 invalid usage or input, 3 verification needs \
another version.";
