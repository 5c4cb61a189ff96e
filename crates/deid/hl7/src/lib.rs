//! De-identification of HL7 v2 messages.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! A message is read in place. The [`model`] gives the meaning of each field, the rules of the plan
//! decide its treatment, and the message is copied with the new values in place.
//!
//! # Guarantees
//! - **First rule wins**, by the kind of a value or by its [`Place`].
//! - **Fail closed**: under `unmatched = "drop"`, values are not released if no rule governs them
//!   or the standard does not know them.
//! - **One patient stays one patient**: PID-3 gives the same pseudonym and date offset as in tables
//!   and FHIR.
//! - **Untouched bytes stay**: a part that no rule changes is copied byte for byte, with its
//!   escapes.
//! - A message that cannot be read is refused, and the error names its line and field. No error
//!   message contains a value.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `file`, `records`, `batch` | files of messages, their records and batches |
//! | `letters`, `separators`, `escape` | the encoding of a message; separators; escapes |
//! | `message`, `people`, `named` | the parts of a message; its patient; its identifiers |
//! | `identity` | identifiers with their issuers, and merges |
//! | [`model`], `rules`, `place` | the treatment of each field, by the standard and by the plan |
//! | `derivation`, `result_rule`, `report` | an action on a value; OBX-5; texts of several lines |
//! | `attributes`, `required` | what local recoding covers; the constants of required fields |
//! | `clean`, `recode`, `relabel` | the new message; the labels of its patient and visit |
//! | `fields` | a message and its release for the checker, which does not use those three |
//! | `flat` | its rows for the measure of risk |
//! | `observation` | the kind of a value in OBX-5 |
//! | `survey`, `reading` | the kinds of identifiers in messages; single values |
//! | `notices`, `fault` | what warnings need; errors |
//!
//! ```
//! use medveil_deid_core::plan::Plan;
//! use medveil_deid_core::study::{MasterKey, Study, Suite};
//! use medveil_hl7::Executor;
//!
//! let plan = Plan::from_toml(r#"
//!     [plan]
//!     name = "no-names"
//!     version = 1
//!     release-model = "controlled"
//!     unmatched = "keep"
//!
//!     [[rule]]
//!     match = { hl7 = "PID-5" }
//!     action = "redact"
//! "#).unwrap();
//! let study = Study::new(&MasterKey::from_bytes([7; 32]), "study", Suite::International, None);
//! let executor = Executor::new(&plan, &study, None).unwrap();
//!
//! let (noise, mut out) = (study.noise("file"), Vec::new());
//! let message = b"MSH|^~\\&|LAB\rPID|1||9||DOE^JANE||1980\r";
//! executor
//!     .message(message, &noise.record(0, [0; 32]), &mut executor.scratch(), &mut out)
//!     .unwrap();
//! // The name is a required field, so it becomes HL7's null.
//! assert_eq!(out, b"MSH|^~\\&|LAB\rPID|1||9||\"\"||1980\r");
//! ```

mod attributes;
mod batch;
mod clean;
mod derivation;
mod escape;
mod fault;
mod fields;
mod file;
mod flat;
mod identity;
mod kept;
mod letters;
mod message;
pub mod model;
mod named;
mod notices;
mod observation;
mod people;
mod place;
mod reading;
mod recent;
mod recode;
mod records;
mod relabel;
mod report;
mod required;
mod result_rule;
mod rules;
mod separators;
mod survey;

pub use attributes::recoded_attributes;
pub use batch::check_batches;
pub use clean::{Executor, Scratch};
pub use fault::{Fault, FileError, MessageError, PlanFault, RuleFault};
pub use fields::MessageFields;
pub use file::{FORMAT, Outcome, Terms, deidentify, hash};
pub use flat::read_patients;
pub use identity::{link, link_new};
pub use letters::Letters;
pub use message::is_message;
pub use named::new_people;
pub use named::people;
pub use notices::Notices;
pub use people::spec;
pub use place::{Place, PlaceError};
pub use reading::{DecodedSegment, Reading};
pub use recent::RecentSegments;
pub use recode::Recoder;
pub use records::{records, split};
pub use rules::Rules;
pub use separators::Separators;
pub use survey::{first_damage, scan};
