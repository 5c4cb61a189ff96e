//! De-identification of FHIR, HL7 v2, DICOM and mixed extracts.
//!
//! **For users:** with `medveil-deid`, this is the way to de-identify data from Rust.
//!
//! This crate is a facade: it re-exports `medveil-run` and the clinical formats under stable paths.
//!
//! - [`dataset`]: runs that de-identify, scan and verify files and folders.
//! - [`dataset::formats`]: the contract that each format implements, and the list of them.
//! - [`fhir`]: a plan's rules applied to FHIR JSON.
//! - [`key_file`]: the key of a hospital, as a file.
//! - [`dicom`] and [`hl7`]: the crates that apply a plan to images and to HL7 v2 messages.

pub use medveil_dicom as dicom;
#[doc(inline)]
pub use medveil_fhir as fhir;
pub use medveil_hl7 as hl7;
#[doc(inline)]
pub use medveil_run as dataset;
#[doc(inline)]
pub use medveil_run::key_file;
