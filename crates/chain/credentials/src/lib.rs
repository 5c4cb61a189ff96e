//! Zero-knowledge proofs of facts about a patient, from anonymous credentials.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//!  holder --request--> hospital --credentials--> holder --proof--> asker --proof--> every node
//!                      hospital --key, revocations--> ledger <--question, hidden name-- asker
//! ```
//!
//! A hospital signs each diagnosis and each result of a patient as a credential. An asker names the
//! patient in a commitment and writes a [`Question`]. A proof shows that the hospital has signed,
//! for that patient, credentials that answer it, and has not revoked them. It shows nothing else:
//! not the code, the value or the day, and not which other proofs come from the same holder.
//!
//! ```
//! use medveil_facts::*;
//!
//! let hospital = Issuer::new(&[1; 32], [0; 32]);
//! let (key, wallet) = (hospital.key(), Holder::new(&[2; 32]));
//! let records = [Record::result("HbA1c", "%", "7.9", Day::UNKNOWN).expect("a result")];
//! let holder = wallet.request();
//! let credentials = hospital.issue(&holder, "P-17", "P-17", &records, &[])?;
//!
//! let subject = Subject::new("P-17", &[3; 32]);
//! let question = Question::parse(["HbA1c >= 6.5 %"])?;
//! let claim = Claim {
//!     context: [4; 32],
//!     question: &question,
//!     subject: subject.commitment(),
//!     key: &key,
//!     accumulator: key.first_accumulator(),
//! };
//! let proof = claim.prove(&wallet, &credentials, &subject, &[], &[5; 32])?;
//! assert!(claim.verify(&proof));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `record`, `question` | diagnoses and results as numbers; conditions about them |
//! | `holder`, `subject` | the holder's secret; the hidden name of the patient |
//! | `issuer`, `credential` | BBS signatures on BLS12-381; the holder's secret is signed blindly |
//! | `revocation` | a positive accumulator, whose witnesses anybody can update |
//! | `claim` | codes, values and days that are in one of several intervals, shown bit by bit |
//! | `relation` | a non-interactive Schnorr proof of all these equations under one challenge |
//! | `curve` | points, scalars, hashes into them, and the pairing |
//!
//! # Assumptions
//! There is no trusted setup, and the asker has no key: it cannot forge a proof, even with the
//! patient's help. The hospital can, since it is the source of the facts. Soundness rests on the
//! q-SDH assumption, with the hash as a random oracle.
//!
//! The curve's arithmetic is that of `blst`. The equations above it are written here, and have had
//! no independent review. `docs/spec/jobs.md` states them.
//!
//! The crate reads no clock and no randomness of the machine. [`Claim::verify`] takes any bytes.

mod claim;
mod credential;
mod curve;
mod holder;
mod issuer;
mod question;
mod record;
mod relation;
mod revocation;
mod subject;
#[cfg(test)]
mod tests;

pub use claim::{Claim, MAX_PROOF_BYTES, ProveError};
pub use credential::{Credentials, MAX_RECORDS};
pub use curve::{POINT_BYTES, is_point};
pub use holder::{Holder, REQUEST_BYTES};
pub use issuer::{IssueError, Issuer, IssuerKey, KEY_BYTES};
pub use question::{Comparison, Condition, Fact, MAX_CONDITIONS, Question, QuestionError};
pub use record::{Day, Record};
pub use revocation::{REVOCATION_BYTES, Revocation, accumulator, is_revocation};
pub use subject::Subject;
