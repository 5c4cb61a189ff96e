//! The format registry. Commands, the custodian and the auditor use only the [`Format`] interface.
//!
//! | module | subject |
//! |---|---|
//! | `contract` | the questions that a format answers for a run: its [`Facts`] and operations |
//! | `layout` | those that it answers for a custodian and an auditor, about single records |
//! | `recognise` | finds the format of a file, and refuses files that only look like data |
//! | `csv`, `parquet`, `resources`, `messages`, [`images`], `texts` | the formats, a file each |
//! | `documents`, `cda`, `cda_rules`, `cda_flat` | notes in containers; CDA, its rules and rows |
//! | `kind_rules`, `kind_filters` | the plan's rules for notes and CDA |
//! | `note_reader`, `cda_reader` | their fields, for the visitor and the checker |
//! | `text_patients`, `text_names` | the patients of texts, and the names of released texts |
//! | `pixel_report`, `content_report` | warnings about what images and records have lost |
//! | `sheets` | workbooks, whose sheets become CSV |
//! | `statistical` | SAS transport, SPSS and Stata files, whose tables become CSV |

use std::collections::BTreeMap;

use medveil_deid_core::error::TableError;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::FileReceipt;
use medveil_errors::Coded;
use medveil_fhir::FhirFileError;

use self::contract::FileFormat;
use crate::error::DatasetError;
use crate::records::FormatPatients;

pub(super) mod cda;
mod cda_flat;
mod cda_labels;
mod cda_reader;
mod cda_rules;
mod content_report;
mod contract;
mod csv;
pub(super) mod documents;
pub mod images;
mod kind_filters;
mod kind_rules;
mod layout;
pub(super) mod messages;
mod note_reader;
mod parquet;
mod pixel_report;
pub(super) mod recognise;
pub(super) mod resources;
pub(super) mod sheets;
pub(super) mod statistical;
pub(super) mod text_names;
mod text_patients;
pub(super) mod texts;

pub(crate) use contract::FormatReading;
pub use contract::{Extent, Facts, Structure};
pub use layout::{Layout, MAX_RECORD, Placed, RecordAccess, RecordFault, RecordIndex};

/// The supported formats, recognised by content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// Delimited text.
    Csv,
    /// Apache Parquet.
    Parquet,
    /// FHIR, one resource or Bundle a line.
    FhirNdjson,
    /// FHIR, one resource or Bundle.
    FhirJson,
    /// HL7 v2 messages.
    Hl7,
    /// DICOM images, a file each.
    Dicom,
    /// Notes, a record each: plain text, DOCX, RTF, HTML, PDF and CDA.
    Text,
}

impl Format {
    /// All formats, in the order in which they are asked whether a file is theirs.
    pub const ALL: &[Format] = &[
        Format::Parquet,
        Format::Dicom,
        Format::Hl7,
        Format::FhirNdjson,
        Format::FhirJson,
        Format::Text,
        Format::Csv,
    ];

    fn contract(self) -> &'static dyn FileFormat {
        match self {
            Format::Csv => &csv::CsvFiles,
            Format::Parquet => &parquet::ParquetFiles,
            Format::FhirNdjson => &resources::FhirFiles { lines: true },
            Format::FhirJson => &resources::FhirFiles { lines: false },
            Format::Hl7 => &messages::MessageFiles,
            Format::Dicom => &images::ImageFiles,
            Format::Text => &texts::TextFiles,
        }
    }
}

/// The formats, for the message that a folder holds none of them.
pub(super) const READABLE: &str =
    "CSV, workbooks, Parquet, FHIR JSON, FHIR NDJSON, HL7 v2, DICOM, plain text, documents";

/// The rules that matched nothing in a run. `columns` are those of its tables, and `others` has the
/// patients of its other formats by their names.
pub(super) fn idle_rules(
    plan: &Plan,
    mut columns: Vec<(String, Option<Kind>)>,
    others: &BTreeMap<&str, FormatPatients>,
) -> Vec<usize> {
    let met = |format: Format| others.get(format.facts().name).map(|of| of.met.as_slice());
    if met(Format::Text).is_some() && !columns.is_empty() {
        columns.push((String::new(), Some(Kind::FreeText)));
    }
    let mut idle =
        plan.idle_rules(&columns, met(Format::FhirJson), met(Format::Hl7), met(Format::Dicom));
    idle.retain(|rule| met(Format::Text).is_none_or(|met| !met[*rule]));
    idle
}

/// The faults of files, by format.
#[derive(Debug, thiserror::Error, Coded)]
#[error(transparent)]
pub(super) enum FormatError {
    Table(#[from] TableError),
    Fhir(#[from] FhirFileError),
    Hl7(#[from] medveil_hl7::FileError),
    Dicom(#[from] medveil_dicom::FilesError),
    Open(#[from] std::io::Error),
}

impl FormatError {
    pub(super) fn in_file(self, file: String) -> DatasetError {
        match self {
            FormatError::Table(error) => DatasetError::Table { file, error },
            FormatError::Fhir(error) => DatasetError::Fhir { file, error },
            FormatError::Hl7(error) => DatasetError::Hl7 { file, error },
            FormatError::Dicom(error) => DatasetError::Dicom(error),
            FormatError::Open(error) => DatasetError::File { file, error },
        }
    }
}

/// The format of a file of the receipt, if it is released as a folder of records.
pub(crate) fn folder_format(file: &FileReceipt) -> Option<Format> {
    Format::described(&file.format).filter(|format| format.is_folder())
}

/// Whether a name has the extension that a run gives to the files of a format.
pub(crate) fn is_written_as(format: Format, name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(_, ending)| format.facts().endings.starts_with(&[ending]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_names_one_format() {
        for (description, format) in [
            ("csv (utf-8, comma, header) from 1 total", Format::Csv),
            ("parquet (zstd)", Format::Parquet),
            ("fhir r4 (ndjson)", Format::FhirNdjson),
            ("fhir r4 (json)", Format::FhirJson),
            (medveil_hl7::FORMAT, Format::Hl7),
            (medveil_dicom::FORMAT, Format::Dicom),
            ("text", Format::Text),
        ] {
            let named = Format::ALL.iter().filter(|it| it.contract().is_described(description));
            assert_eq!(named.collect::<Vec<_>>(), [&format]);
            assert_eq!(Layout::of_source(description).is_some(), format != Format::Text);
        }
        assert!(Layout::of_source("csv (of a later version)").is_none());
        assert_eq!(Format::described("fhir r5 (json)"), None);
    }
}
