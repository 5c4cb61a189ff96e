//! The arguments that `medveil` adds to the steward's commands.

use clap::ValueEnum;
use medveil_steward::extension::Extension;

use crate::ThisBuild;

/// `medveil deid`.
pub type DeidArgs = medveil_steward::args::DeidArgs<<ThisBuild as Extension>::LinkArgs>;

/// The arguments of `medveil deid` for a plan that links.
#[cfg(feature = "consortium")]
#[derive(clap::Args, Debug)]
pub struct LinkArgs {
    /// The node and the signing account.
    #[command(flatten)]
    pub node: crate::node_args::NodeArgs,
    /// For record linkage: verify the study's key against this genesis instead of trusting the node
    #[arg(long, value_name = "FILE")]
    pub genesis: Option<std::path::PathBuf>,
}

/// The benchmarks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum BenchName {
    /// `deid` of synthetic visits with a plan of every kind of action.
    Csv,
    /// `deid` of FHIR NDJSON under the Safe Harbor plan.
    Fhir,
    /// `deid` of HL7 v2 messages under the Safe Harbor plan.
    Hl7,
    /// `deid` of DICOM images under the Safe Harbor plan.
    Dicom,
    /// `scan` of synthetic visits.
    Scan,
    /// `synth` of 50,000 patients.
    Synth,
    /// `anonymize` of synthetic visits by seven quasi-identifiers, with drafted hierarchies.
    Anonymize,
    /// Re-identification attacks on a synthetic hospital's releases, and their utility, by plan.
    Privacy,
    /// The diagnoses, ages, patients and regression results that releases keep, by plan and size.
    Utility,
    /// Identifiers that are found in labelled notes: yours with `--corpus`, or generated ones.
    Text,
    /// Statistical queries: a cohort among `--size` / 100 rows, a regression on a tenth of them,
    /// and a round of federated learning at five hospitals.
    #[cfg(feature = "consortium")]
    Jobs,
    /// The time from a message to the chart of `syndromes`, at 200 messages a second.
    #[cfg(feature = "consortium")]
    Syndromes,
}
