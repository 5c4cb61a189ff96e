//! A synthetic Chinese hospital with invented but plausible patients.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! Names fit sex and generation. Resident ids follow GB 11643 and agree with birth date, sex and
//! county. Addresses include the door. Diseases depend on age, sex and each other, laboratory
//! values depend on the diseases, and drugs on both. Physicians write notes that name people. A
//! record has the same content as a CSV row and as a FHIR resource.
//!
//! **Deterministic.** A patient depends only on the seed and the patient's index. So the first ten
//! of a hundred patients are the same as ten patients made alone. The formats, the number of
//! threads and the machine make no difference, since no floating point, clock or hash order is
//! used. All records end on [`TODAY`], so the machine's calendar has no effect.
//!
//! **Not a model of disease.** Frequencies and correlations have the right direction and order of
//! magnitude. They are invented, and no study should rely on them. No record of a real person
//! was used, so none can appear. An invented resident id may still be somebody's real one by
//! chance.
//!
//! ```
//! use medveil_synth::Hospital;
//!
//! let hospital = Hospital::new(2026);
//! let patient = hospital.patient(0);
//! assert_eq!(patient.id(), "P00000001");
//! assert_eq!(hospital.patient(0).resident_id(), patient.resident_id());
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `hospital`, `patient` | makes a patient from seed and index; all data of one |
//! | `person`, `name`, `place`, `id`, `words` | registration: names, addresses and numbers |
//! | `visit`, `disease`, `labs`, `analyte` | visits, diagnoses and laboratory values |
//! | `prescribe`, `drug`, `note` | prescriptions, and the physician's note of a visit |
//! | [`csv`], [`fhir`], [`hl7v2`], [`dicom`] | write the patients in each format |
//! | [`notes`] | notes whose identifiers are labelled, for training and measuring |
//! | `english` | the clinical content of tables and FHIR in English |
//! | `split` | one population as three hospitals with different shapes of data |
//! | [`tumours`] | a small tumour registry |
//! | `dice`, `date` | random choices; days |
//! | `parallel`, `stream`, `put` | work on all cores; output of a given size; quick writing |

use std::io;
use std::path::{Path, PathBuf};
use std::str::FromStr;

mod analyte;
pub mod csv;
mod date;
mod dice;
pub mod dicom;
mod disease;
mod drug;
mod english;
pub mod fhir;
pub mod hl7v2;
mod hospital;
mod id;
mod labs;
mod name;
mod note;
pub mod notes;
mod parallel;
mod patient;
mod person;
mod place;
mod prescribe;
mod put;
pub mod split;
mod stream;
pub mod tumours;
mod visit;
mod words;

pub use analyte::Analyte;
pub use date::{Date, OPENED, TODAY};
pub use disease::{Disease, Kind};
pub use drug::{Drug, Unit};
pub use hospital::{Hospital, UNIQUE_PATIENTS};
pub use name::Name;
pub use patient::{
    Contact, Diagnosis, Flag, Marital, Measurement, Patient, Prescription, Social, Visit,
};
pub use place::{Address, Place};

/// A format that the hospital can be written in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Format {
    /// Five tables: [`csv`].
    Csv,
    /// FHIR R4 resources: [`fhir`].
    Fhir,
    /// HL7 v2 messages: [`hl7v2`].
    Hl7v2,
    /// Images of computed tomography: [`dicom`].
    Dicom,
    /// Images of ultrasound with text burnt into them: [`dicom`].
    Ultrasound,
    /// Labelled notes: [`notes`].
    Notes,
}

impl Format {
    /// Every format.
    pub const ALL: [Self; 6] =
        [Self::Csv, Self::Fhir, Self::Hl7v2, Self::Dicom, Self::Ultrasound, Self::Notes];

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Csv => "csv",
            Self::Fhir => "fhir",
            Self::Hl7v2 => "hl7v2",
            Self::Dicom => "dicom",
            Self::Ultrasound => "ultrasound",
            Self::Notes => "notes",
        }
    }
}

impl FromStr for Format {
    type Err = UnknownFormat;

    fn from_str(text: &str) -> Result<Self, UnknownFormat> {
        let found = Self::ALL.into_iter().find(|format| format.name() == text);
        found.ok_or_else(|| UnknownFormat {
            name: text.to_owned(),
            planned: PLANNED.contains(&text),
        })
    }
}

/// Known formats that cannot be written yet.
const PLANNED: &[&str] = &[];

/// A name that does not belong to a [`Format`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{} `{name}` (formats: csv, fhir, hl7v2, dicom, ultrasound, notes)",
    if *.planned { "this version does not write" } else { "unknown format" }
)]
pub struct UnknownFormat {
    pub name: String,
    /// Whether a later version will have it.
    pub planned: bool,
}

/// A file or folder that could not be written.
#[derive(Debug, thiserror::Error)]
#[error("cannot write `{}`: {source}", path.display())]
pub struct Error {
    pub path: PathBuf,
    /// The reason.
    pub source: io::Error,
}

impl Error {
    fn new(path: &Path, source: io::Error) -> Self {
        Self { path: path.to_owned(), source }
    }
}

/// The number of patients that a thread makes before it hands them over.
const RUN: u64 = 128;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_are_known_by_name() {
        assert_eq!("csv".parse(), Ok(Format::Csv));
        assert_eq!("fhir".parse(), Ok(Format::Fhir));
        assert_eq!("hl7v2".parse(), Ok(Format::Hl7v2));
        assert_eq!("notes".parse(), Ok(Format::Notes));
        let refusal = |text: &str| text.parse::<Format>().unwrap_err().to_string();
        let formats = "(formats: csv, fhir, hl7v2, dicom, ultrasound, notes)";
        assert_eq!(refusal("xml"), format!("unknown format `xml` {formats}"));
    }
}
