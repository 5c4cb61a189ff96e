//! Privacy-preserving record linkage: one pseudonym per patient across a study's hospitals.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//!  a hospital's table --> Register --inputs--> the members' oblivious function (crate `quorum`)
//!                                                     | outputs
//!                   the codes beside its key file <-- Coding --> links.csv
//!                              |                                    | of all hospitals
//!              `medveil deid`, in every format                   Matches: persons and rates
//! ```
//!
//! A patient is known by the resident identity number, or else by name and birth date
//! ([`identity`]). The function's output for that becomes the code of the hospital's own patient
//! number. So a plan with `linkage = "consortium"` writes the same pseudonym in every hospital.
//!
//! A patient who has a number in one hospital and none in another gets two pseudonyms. [`Matches`]
//! joins them by tokens, which are further outputs of the function. It needs no name.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | [`identity`] | the identity number, or name and birth date, in one spelling |
//! | `register`, `resources` | a hospital's patients, from tables and from FHIR resources |
//! | `coding` | puts the members' outputs into a hospital's table of codes |
//! | `links`, `matches` | the file of tokens; joins pseudonyms to persons by them |
//! | `error` | errors, without patients' values |

mod coding;
mod error;
pub mod identity;
mod links;
mod matches;
mod register;
mod resources;
#[cfg(test)]
mod tests;

pub use coding::{Coded, Coding, Outputs, matched_code, unmatched_code};
pub use error::LinkageError;
pub use links::{Link, Token, read_links, write_links};
pub use matches::{Matches, Rates};
pub use register::{Columns, Patient, Patients, Register, gather};
pub use resources::patients_of_resource;
