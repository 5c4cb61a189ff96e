//! Plans applied to FHIR, and whole runs over files of every format.
//!
//! - [`dataset`]: runs that de-identify, scan and verify files and folders.
//! - [`dataset::formats`]: the contract that each format implements, and the list of them.
//! - [`fhir`]: a plan's rules applied to FHIR JSON.
//! - [`key_file`]: the key of a hospital, as a file.
//! - [`dicom`] and [`hl7`]: the crates that apply a plan to images and to HL7 v2 messages.

pub mod dataset;
pub mod fhir;
pub mod key_file;
pub use medveil_dicom as dicom;
pub use medveil_hl7 as hl7;
