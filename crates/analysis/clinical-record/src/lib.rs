//! A patient's clinical record as typed entries, for referrals and for the OMOP mapper.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//! FHIR ---------.                    .--fhir::read--> Entry --> Chart
//! HL7 v2 --hl7--+--> FHIR resources -+--ips--> a patient summary
//! rows --tables-'
//! ```
//!
//! Every source becomes FHIR R4 first, so there is one reader, and one form for a caller to filter.
//!
//! # Guarantees
//! - **Nothing is dropped unseen.** The reader removes each element that it has understood.
//!   Whatever is left is listed in [`Entry::unread`].
//! - **Doubt is never a fact.** An unknown status or modifier, or a missing name or result, makes
//!   an entry [uncertain](Standing::Uncertain).
//! - **The latest result is the true one.** If the times do not decide, all candidates are marked.
//!
//! | module | subject |
//! |---|---|
//! | `entry`, `state`, `time`, `value` | the types of the record |
//! | `chart` | entries in order, and the latest result of each test |
//! | `resources`, `json` | Bundles and references; JSON that keeps the spelling of decimals |
//! | `fhir` | reads a resource |
//! | `builder`, `hl7`, `tables` | make resources from other sources |
//! | `skin_tests` | lists a positive skin test with the allergies |
//! | `ips` | fits a resource to the International Patient Summary |

pub mod builder;
mod chart;
mod entry;
pub mod fhir;
pub mod hl7;
pub mod ips;
pub mod json;
pub mod resources;
mod skin_tests;
mod state;
pub mod tables;
#[cfg(test)]
mod tests;
mod time;
mod value;

pub use self::{
    chart::{ChartEntry, chart},
    entry::{Detail, Dose, Doubt, Entry, Prominence, Reaction, Section, SourceElement, Warning},
    state::{Standing, State},
    time::ClinicalTime,
    value::{Abnormality, Coding, Concept, Quantity, ReferenceRange, ResultValue},
};
