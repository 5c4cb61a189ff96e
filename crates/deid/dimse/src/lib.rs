//! DICOM networking (PS3.7): finds and retrieves studies by accession number, receives images, and
//! sends de-identified ones.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! # Guarantees
//! - Images stream between socket and disk, and their data sets are never changed.
//! - A study that is known to lack images never appears in the output folder.
//! - Only images that declare Patient Identity Removed are sent.
//! - No file name or message holds a patient's value or the peer's words.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `address`, `accessions` | the peer and its options; the list of accession numbers |
//! | `socket`, `association`, `command` | timeouts; negotiation and fragments; command sets |
//! | `find`, `retrieve`, `contexts` | C-ECHO and C-FIND; C-GET and C-MOVE; what is negotiated |
//! | `listener`, `store`, `inbox` | incoming associations; one C-STORE; studies that others push |
//! | `send` | outgoing C-STORE |
//!
//! ```no_run
//! use medveil_dimse::{Address, Pacs};
//!
//! let address: Address = "dimse:PACS@pacs.example:104;AccessionNumber=file:list.txt".parse()?;
//! let cancelled = false.into();
//! let pacs = Pacs::new(&address, &cancelled);
//! for accession in address.accessions()? {
//!     for study in pacs.find(&accession)? {
//!         pacs.retrieve(&study, "extract".as_ref())?;
//!     }
//! }
//! # Ok::<(), medveil_dimse::DimseError>(())
//! ```

mod accessions;
mod address;
mod association;
mod command;
mod contexts;
mod error;
mod find;
mod inbox;
mod listener;
mod retrieve;
mod send;
mod socket;
mod store;
#[cfg(test)]
mod tests;

pub use accessions::Accession;
pub use address::{Address, AeTitle};
pub use error::DimseError;
pub use find::{Pacs, Study};
pub use inbox::{Event, Inbox};
pub use listener::Listener;
pub use send::{OutgoingStudy, Sent};
pub use store::Counts;
