//! A DICOMweb client (DICOM PS3.18): QIDO-RS finds studies, and WADO-RS retrieves them into a
//! folder.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! # Guarantees
//! - It only reads, and only from the address that it was given: no redirect, no proxy.
//! - The same studies give the same files under the same names, and no name identifies a patient.
//! - A study that comes with fewer images than the PACS counts is an error, not a smaller study.
//! - An image without the header of a DICOM file is set aside and named. The others go on.
//! - No address holds a secret. No message holds a secret, a value of a patient, or words of the
//!   PACS.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `address` | the address of a PACS, and the places of its secrets |
//! | `pacs`, `study` | the search for studies and their retrieval; a study that was found |
//! | `multipart` | the parts of an answer, read as a stream |
//! | `error` | the reasons why a PACS cannot be read |
//!
//! ```no_run
//! use medveil_dicomweb::{Address, Pacs};
//!
//! let address: Address =
//!     "dicomweb:https://pacs.example/dicom-web;ModalitiesInStudy=CT;token=env:PACS".parse()?;
//! let cancelled = false.into();
//! let pacs = Pacs::open(&address, 256 << 20, &cancelled)?;
//! for study in pacs.studies()? {
//!     let folder = std::path::Path::new("extract").join(study.folder());
//!     std::fs::create_dir_all(&folder)?;
//!     pacs.retrieve(&study, &folder)?;
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod address;
mod error;
mod multipart;
mod pacs;
mod study;

pub use address::Secret;
pub use address::{Address, AddressError, SecretError};
pub use error::PacsError;
pub use pacs::http_agent;
pub use pacs::{Pacs, Retrieved};
pub use study::Study;
