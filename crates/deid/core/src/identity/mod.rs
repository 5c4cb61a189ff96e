//! Patient identity: decides which identifiers belong to one patient.
//!
//! Before a run changes anything, each format passes a [`Mention`] of every patient to the
//! [`Linker`]. The resulting [`PatientIndex`] gives each patient a *canonical id*, from which the
//! pseudonym and the date shift are derived. For a patient with a single number that nobody else
//! has, the canonical id is that number.
//!
//! | module | job |
//! |---|---|
//! | `mention` | identifiers and demographics, as one record states them |
//! | `linker`, `matching`, `canonical` | groups identifiers, and chooses the canonical ids |
//! | `precedent` | the choices that a study's earlier releases have made |
//! | `index` | applies the result during the run |
//! | `roster`, `crosswalk` | the steward's tables that a run reads and writes |

mod canonical;
mod crosswalk;
mod index;
mod linker;
mod matching;
pub(crate) mod mention;
mod precedent;
mod roster;
#[cfg(test)]
mod tests;

pub use crosswalk::Crosswalk;
pub use index::{NumberColumn, PatientIndex};
pub use linker::{Findings, Linker};
pub use mention::{Demographics, Identifier, Mention, Origin};
pub use precedent::Precedent;
pub(crate) use roster::Enrolment;
pub use roster::{Roster, RosterError};
