//! Traces leaked rows to the release that they come from, by their pseudonyms.
//!
//! ```text
//!  posted release --pseudonyms--> salted hashes --root--> audit.notarise
//!                                      |
//!  leaked file --words--> lookup ------+--> release, deliveries, recipient; Merkle paths
//! ```
//!
//! The index of a delivery outlasts its destruction. It holds only hashes of pseudonyms, in the
//! order of the hashes: no patient id, no value, and nothing that joins two pseudonyms. Its root is
//! on the ledger from the time of the delivery, so an owner cannot adapt it to a leak.
//!
//! A trace shows for whom the pseudonyms were made. It cannot show whose copy leaked, since the
//! owner had one too.

mod collect;
mod index;
mod search;
mod words;

pub(crate) use collect::TABLES;
pub use index::{Commitment, Inclusion};
pub use search::{Confidence, Finding, Trace, trace};
pub use words::Leak;
