//! The format registry. Commands, the custodian and the auditor use only the [`Format`] interface.
//!
//! | module | subject |
//! |---|---|
//! | `contract` | the questions that a format answers for a run: its [`Facts`] and operations |
//! | `layout` | those that it answers for a custodian and an auditor, about single records |
//! | `recognise` | finds the format of a file, and refuses files that only look like data |
//! | `csv`, `parquet`, `resources`, `messages`, [`images`], `texts` | the formats, a file each |
//! | `documents`, `cda` | notes in containers; CDA |

use medveil_deid_core::error::TableError;
use medveil_deid_core::receipt::FileReceipt;
use medveil_errors::Coded;
use medveil_fhir::FhirFileError;

use self::contract::FileFormat;
use crate::error::DatasetError;
pub use crate::format::Format;

pub mod cda;
mod contract;
mod csv;
pub mod documents;
pub mod images;
mod layout;
pub mod messages;
mod parquet;
pub(super) mod recognise;
pub mod resources;
pub mod texts;

pub use contract::{Extent, Facts, Structure};
pub use layout::{Layout, MAX_RECORD, Placed, RecordAccess, RecordFault, RecordIndex};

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

/// The faults of files, by format.
#[derive(Debug, thiserror::Error, Coded)]
#[error(transparent)]
pub enum FormatError {
    Table(#[from] TableError),
    Fhir(#[from] FhirFileError),
    Hl7(#[from] medveil_hl7::FileError),
    Dicom(#[from] medveil_dicom::FilesError),
    Open(#[from] std::io::Error),
}

impl FormatError {
    pub fn in_file(self, file: String) -> DatasetError {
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
pub fn folder_format(file: &FileReceipt) -> Option<Format> {
    Format::described(&file.format).filter(|format| format.is_folder())
}

/// Whether a name has the extension that a run gives to the files of a format.
pub fn is_written_as(format: Format, name: &str) -> bool {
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
