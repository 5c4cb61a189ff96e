//! De-identifies medical data: tables, FHIR, HL7 v2, DICOM and notes.
//!
//! **For users** who de-identify data from Rust. It makes the same releases as `medveil deid`, and
//! either can continue the other's studies.
//!
//! A [`Plan`] says what happens to each kind of value. A [`Study`] applies it under the hospital's
//! key, so that a patient has the same pseudonym, date shift and labels in every [`Release`] to one
//! recipient. Each release has a receipt, which anybody can [`verify`].
//!
//! ```
//! use medveil_deid::{Plan, Study, Verdict, create_key, verify};
//!
//! # let folder = tempfile::tempdir()?;
//! # std::env::set_current_dir(&folder)?;
//! std::fs::write(
//!     "visits.csv",
//!     "patient_id,name,visit_date,glucose\n\
//!      P100231,Ada Brook,2024-03-05,6.1\n\
//!      P100232,Ben Clark,2024-04-11,5.4\n",
//! )?;
//!
//! // The key links releases to patients. Keep it, and the folder `hospital.key.studies`.
//! create_key("hospital.key")?;
//! let plan = Plan::built_in("hipaa-limited-data-set")?;
//! let release = Study::new("diabetes", "hospital.key", plan).deliver(["visits.csv"], "draft")?;
//!
//! let visits = std::fs::read_to_string("draft/visits.csv")?;
//! assert!(visits.contains("6.1") && !visits.contains("P100231") && !visits.contains("Brook"));
//! assert_eq!(release.files()[0].records_out, 2);
//! assert_eq!(verify("draft")?, Verdict::Draft);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Medveil guesses what each column holds. The output is a [draft](Release::is_draft), which must
//! not be shared, until a person has confirmed those guesses with `medveil review`, and the study
//! has that [dictionary](Study::with_dictionary).

mod error;
mod job;
mod plan;
mod release;
mod study;
mod verdict;

use std::path::Path;

pub use medveil_deid_core::delivery::Exports;
pub use medveil_errors::{Language, Message};

pub use crate::error::Error;
pub use crate::plan::Plan;
pub use crate::release::{Release, ReleasedFile, Warning};
pub use crate::study::Study;
pub use crate::verdict::{Verdict, verify};

/// Writes a new random key to a file that only its owner can read.
///
/// # Errors
/// The file exists or cannot be written.
pub fn create_key(path: impl AsRef<Path>) -> Result<(), Error> {
    medveil_run::key_file::create(path.as_ref()).map_err(Error::invalid)
}
