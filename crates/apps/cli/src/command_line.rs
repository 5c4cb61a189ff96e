//! The command line: all commands with their arguments.

#[cfg(feature = "node")]
pub mod consortium;

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use medveil_commands::args::{
    AnonymizeArgs, AssessArgs, CleanTextArgs, DeidArgs, KeyArgs, PlanArgs, ReidentifyArgs,
    ReviewArgs, ScanArgs, SynthArgs, VerifyArgs,
};
use medveil_commands::console::Lang;
use medveil_demo::bench::args::BenchArgs;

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
    after_help = "Example, from synthetic data to a verified release:
  medveil synth --patients 1000 --seed 1 --out hospital
  medveil scan hospital/visits.csv
  medveil key new --out hospital.key
  medveil deid hospital/visits.csv --plan hipaa-safe-harbor --key hospital.key --out release
  medveil verify release/receipt.json

Exit codes: 0 success, 1 refusal or failed check, 2 invalid usage or input, 3 verification needs \
another version."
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
    /// Detect identifiers in data, and draft a plan
    #[command(after_help = "Examples:\n  medveil scan extract.csv --write-plan draft.toml\
                            \n  medveil scan extract.csv --write-hierarchies hierarchies")]
    Scan(ScanArgs),
    /// Show the doubtful columns and keys of an extract, and record your answers
    #[command(after_help = "Examples:
  medveil review extract/ --plan hipaa-safe-harbor --schema answers.toml
  medveil review extract/ --plan hipaa-safe-harbor --schema answers.toml \\
      --answer visits.yrs=age

At a terminal, --schema without --answer asks each question in turn. The output
shows patient data.")]
    Review(ReviewArgs),
    /// De-identify files or folders by a plan
    #[command(after_help = "Example:\
                            \n  medveil deid extract/ --plan gbt-37964-controlled --key \
                            hospital.key --study dm-2026 --out release\n\n\
                            PLAN is a file or the name of a built-in plan (see `medveil plan \
                            list`).")]
    Deid(Box<DeidArgs>),
    /// Generalise one table to k-anonymity or another privacy model
    #[command(after_help = "Examples:
  medveil anonymize visits.csv --quasi-identifiers sex,age,district --model k=5 --out release.csv
  medveil anonymize adult.csv --hierarchies hierarchies/ --quasi-identifiers sex,age,race \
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
    /// Find, fetch, receive and send images over a DICOM network
    #[cfg(feature = "node")]
    #[command(subcommand, after_help = "Example:\n  medveil pacs echo dimse:PACS@pacs.example:104")]
    Pacs(medveil_commands::command::pacs::PacsCommand),
    /// De-identify files in a local web interface
    #[cfg(feature = "desk")]
    #[command(after_help = "Example:\n  medveil desk --open")]
    Desk(medveil_commands::args::DeskArgs),
    /// The commands that need a ledger.
    #[cfg(feature = "node")]
    #[command(flatten)]
    Consortium(Box<consortium::Command>),
    /// Run statistical queries and federated learning
    #[cfg(feature = "node")]
    #[command(subcommand)]
    Job(medveil_commands::command::job::JobCommand),
    /// Map data to the OMOP common data model, and pool releases
    #[cfg(feature = "node")]
    #[command(subcommand)]
    Omop(medveil_commands::command::omop::OmopCommand),
    /// Detect outbreaks in case counts by district and syndrome
    #[cfg(feature = "node")]
    #[command(after_help = "Examples:\n  medveil outbreaks counts.csv --out signals\
                            \n  medveil outbreaks counts.csv --known outbreaks.csv\n\n\
                            A row of the table is a count (date, district, syndrome, cases), or a \
                            case.")]
    Outbreaks(Box<medveil_commands::command::outbreaks::OutbreaksArgs>),
    /// Run syndromic surveillance on a hospital's HL7 or FHIR messages
    #[cfg(feature = "node")]
    #[command(
        after_help = "Example:\n  medveil syndromes --listen 127.0.0.1:2575 --out syndromes\n\n\
                      The folder syndromes/office may be handed over; syndromes/hospital stays at \
                      the hospital."
    )]
    Syndromes(medveil_commands::command::syndromes::SyndromesArgs),
    /// Generate the data of a synthetic Chinese hospital
    #[command(after_help = "Example:\
                            \n  medveil synth --patients 1000 --seed 1 --out hospital --formats \
                            csv,fhir")]
    Synth(SynthArgs),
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
    /// Run a benchmark on this machine
    #[command(after_help = "Example:\n  medveil bench csv")]
    Bench(BenchArgs),
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }
}
