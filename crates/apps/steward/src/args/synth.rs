//! Arguments of `medveil synth`.

use std::path::PathBuf;

use clap::Args;

/// `medveil synth`.
#[derive(Args, Debug)]
pub struct SynthArgs {
    /// The number of patients
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    pub patients: u64,
    /// The same seed gives the same hospital
    #[arg(long)]
    pub seed: u64,
    /// The folder
    #[arg(long)]
    pub out: PathBuf,
    /// csv, fhir, hl7v2, dicom (CT), ultrasound (with burnt-in text), notes (labelled free text)
    #[arg(long, value_delimiter = ',', default_value = "csv,fhir")]
    pub formats: Vec<String>,
    /// Split the patients over three hospitals: Chinese tables, FHIR and OMOP
    #[arg(long, conflicts_with = "formats")]
    pub split: bool,
    /// Write the clinical content of csv and fhir in English; names and addresses stay Chinese
    #[arg(long, conflicts_with = "split")]
    pub english: bool,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}
