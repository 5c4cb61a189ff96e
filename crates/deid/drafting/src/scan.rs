//! Describes the content of files and folders without changing anything.

use std::path::PathBuf;

use medveil_classifier::locator::Purpose;
use medveil_deid_core::detect::{self, ColumnFinding};
use medveil_deid_core::job::Job;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::losses::search::{ScannedInputs, scan_readable};
use medveil_intake::scanned::Scanned;
use medveil_schema::meaning::DerivedItems;
use medveil_schema::{Join, Schema};

use crate::check::TableSamples;
use crate::input_tables::InputTables;
use crate::source_dictionary::FittedDictionary;
use crate::source_dictionary::variables::{VariableSearch, with_places};

/// Gives FHIR paths the kinds that the standard defines. Fingerprints keep the detected kinds,
/// because registered datasets bind them.
fn use_fhir_model(file: &mut Scanned) {
    if matches!(Format::described(&file.format), Some(Format::FhirJson | Format::FhirNdjson)) {
        file.columns = file.columns.drain(..).map(medveil_fhir::by_path).collect();
    }
}

/// The findings in all files, with the schema of the tables.
#[derive(Debug)]
pub struct ExtractScan {
    /// The files. The columns of tables have the kinds of the schema.
    pub files: Vec<Scanned>,
    /// The schema that a run would use.
    pub schema: Schema,
    /// The foreign keys, checked.
    pub joins: Vec<Join>,
    /// The sources, and the files that were left out.
    pub inputs: ScannedInputs,
}

impl ExtractScan {
    /// The name and the columns of each table.
    pub fn tables(&self) -> Vec<(&str, &[ColumnFinding])> {
        let tables = self.files.iter().filter(|file| file.is_table);
        tables.map(|table| (table.path.as_str(), table.columns.as_slice())).collect()
    }
}

/// Scans all inputs, and infers what `declared` leaves open of their schema.
pub fn scan_extract(
    inputs: &[PathBuf],
    declared: &Schema,
    options: detect::Options,
    job: &Job<'_>,
) -> Result<ExtractScan, DatasetError> {
    let (mut files, mut inputs) = scan_readable(inputs, declared, options, job)?;
    files.iter_mut().for_each(use_fhir_model);
    let tables = InputTables::new(&inputs.sources, |source| source.job(job));
    let mut samples = TableSamples::default();
    let mut inference = tables.profile(&mut |file, profile| {
        if !declared.tables().is_empty() {
            samples.add(file, profile);
        }
    })?;
    let given = &declared.described_tables();
    let search = VariableSearch {
        purpose: Purpose::Scan,
        plan: None,
        given,
        confirmed: None,
        remembered: &[],
    };
    search.run(&mut inputs.sources, &|source| source.job(job), &mut inference, &mut samples)?;
    let tables = InputTables::new(&inputs.sources, |source| source.job(job));
    let fitted = FittedDictionary::new(None, (given, &[]), &inputs.sources, &samples);
    let schema = tables.decide(inference, &fitted.declarations(false), None)?.with_proposed_roles();
    let schema = with_places(&schema, &inputs.sources);
    for file in &mut files {
        let columns = schema.table(&file.path).into_iter().flat_map(|table| &table.columns);
        for (finding, column) in file.columns.iter_mut().zip(columns) {
            detect::revise(finding, column.kind);
        }
    }
    let mut schema = schema.with_proposed_meanings();
    let mut index = tables.index(&schema, None)?.finish();
    crate::meaning::complete(&mut schema, &mut index, DerivedItems::Deferred);
    let has_joins = schema.tables().len() > 1;
    let joins = if has_joins { index.joins().to_vec() } else { Vec::new() };
    Ok(ExtractScan { files, schema, joins, inputs })
}
