//! The steps of an incident response, shared by `medveil emergency` and the web console. This crate
//! has no stable interface.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! A [`Response`] derives each step's state from the ledger, so repeating it signs nothing twice.
//! An [`Inquiry`] finds the affected data and collects the evidence for the report. Both do their
//! I/O through a [`Frontend`]: the command signs at once, and the console offers a button.
//!
//! | module | subject |
//! |---|---|
//! | `frontend` | the traits that the command and the console implement |
//! | `response` | the responder's rights; opening the incident; votes |
//! | `stolen_key`, `remedies` | containment of each kind of emergency |
//! | `protection` | re-encryption, and notices to patients |
//! | `inquiry` | follows the audit log and collects evidence |
//! | `patient_list` | the affected patients as CSV |

mod frontend;
mod inquiry;
mod patient_list;
mod protection;
mod remedies;
mod response;
mod stolen_key;

pub use frontend::{Api, ErrorKind, Frontend, Signed};
pub use inquiry::Inquiry;
pub use patient_list::PatientList;
pub use protection::is_release_label;
pub use response::{Response, drill_note, proposal_number};
