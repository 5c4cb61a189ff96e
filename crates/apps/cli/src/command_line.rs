//! The command line: all commands with their arguments.

#[cfg(feature = "node")]
pub mod consortium;
#[cfg(all(test, feature = "node", feature = "desk"))]
mod released;
#[cfg(test)]
mod tests;

use clap::{Parser, Subcommand};
use medveil_commands::ThisBuild;
#[cfg(feature = "node")]
use medveil_commands::command;
use medveil_demo::bench::args::BenchArgs;
use medveil_steward::command_line as steward;
use medveil_steward::console::{Console, Lang};
#[cfg(feature = "node")]
use medveil_steward::database;
use medveil_steward::extension::Extension;
use medveil_steward::failure::Failure;
use medveil_steward::help::ChineseHelp;
use medveil_steward::program::Program;

/// De-identify medical data, and share it on a consortium blockchain.
///
/// De-identifies tables (CSV, Excel, Parquet, databases), FHIR, HL7 v2, DICOM and notes, measures
/// the residual risk, and writes a verifiable receipt. Hospitals and regulators run a shared ledger
/// of patient consents, data-use contracts and the audit log.
#[derive(Parser, Debug)]
#[command(
    name = "medveil",
    version,
    arg_required_else_help = true,
    after_help = steward::EXAMPLE
)]
pub struct Cli {
    /// The language of messages: zh or en [default: from the locale]
    #[arg(long, global = true, value_enum)]
    pub lang: Option<Lang>,
    /// The command.
    #[command(subcommand)]
    pub command: Command,
}

/// The commands of `medveil`.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// The commands that `medveil-steward` has too.
    #[command(flatten)]
    Steward(Box<steward::Command<<ThisBuild as Extension>::LinkArgs>>),
    /// Find, fetch, receive and send images over a DICOM network
    #[cfg(feature = "node")]
    #[command(subcommand, after_help = "Example:\n  medveil pacs echo dimse:PACS@pacs.example:104")]
    Pacs(command::pacs::PacsCommand),
    /// The commands that need a ledger.
    #[cfg(feature = "node")]
    #[command(flatten)]
    Consortium(Box<consortium::Command>),
    /// Run statistical queries and federated learning
    #[cfg(feature = "node")]
    #[command(subcommand)]
    Job(command::job::JobCommand),
    /// Map data to the OMOP common data model, and pool releases
    #[cfg(feature = "node")]
    #[command(subcommand)]
    Omop(command::omop::OmopCommand),
    /// Detect outbreaks in case counts by district and syndrome
    #[cfg(feature = "node")]
    #[command(after_help = "Examples:\n  medveil outbreaks counts.csv --out signals\
                            \n  medveil outbreaks counts.csv --known outbreaks.csv\n\n\
                            A row of the table is a count (date, district, syndrome, cases), or a \
                            case.")]
    Outbreaks(Box<command::outbreaks::OutbreaksArgs>),
    /// Run syndromic surveillance on a hospital's HL7 or FHIR messages
    #[cfg(feature = "node")]
    #[command(
        after_help = "Example:\n  medveil syndromes --listen 127.0.0.1:2575 --out syndromes\n\n\
                      The folder syndromes/office may be handed over; syndromes/hospital stays at \
                      the hospital."
    )]
    Syndromes(command::syndromes::SyndromesArgs),
    /// Show the combined trend, its signals and silent hospitals at a health office
    #[cfg(feature = "node")]
    #[command(after_help = "Example:\n  medveil surveillance --days 7 --account staff.key")]
    Surveillance(command::surveillance::SurveillanceArgs),
    /// Run a benchmark on this machine
    #[command(after_help = "Example:\n  medveil bench csv")]
    Bench(BenchArgs),
}

impl Program for Cli {
    type Extension = ThisBuild;

    const CHINESE_HELP: ChineseHelp = crate::help::CHINESE;

    fn lang(&self) -> Option<Lang> {
        self.lang
    }

    fn hashes(&self) -> bool {
        match &self.command {
            Command::Steward(command) => command.hashes(),
            #[cfg(feature = "node")]
            Command::Consortium(command) => command.hashes(),
            command => matches!(command, Command::Bench(_)),
        }
    }

    fn run(self, console: &Console) -> Result<(), Failure> {
        match self.command {
            Command::Steward(command) => steward::run::<Self>(*command, console),
            #[cfg(feature = "node")]
            Command::Consortium(command) => command.run(console),
            #[cfg(feature = "node")]
            Command::Pacs(command) => command::pacs::run(&command, console),
            #[cfg(feature = "node")]
            Command::Job(command) => command::job::run(&command, console),
            #[cfg(feature = "node")]
            Command::Omop(command) => command::omop::run(&command, console),
            #[cfg(feature = "node")]
            Command::Outbreaks(mut args) => {
                let inputs = &mut args.inputs;
                database::read_each::<ThisBuild>(inputs, &args.database, &args.run, console)?;
                command::outbreaks::run(&args, console)
            }
            #[cfg(feature = "node")]
            Command::Syndromes(args) => command::syndromes::run(&args, console),
            #[cfg(feature = "node")]
            Command::Surveillance(args) => command::surveillance::run(&args, console),
            Command::Bench(args) => medveil_demo::bench::run(&args, console),
        }
    }
}
