//! Answers "who is this person, and may they be used?" for studies, hosted studies and nodes.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! [`Person::find`] collects a person's numbers from a [`Directory`], which a node keeps in its
//! database and a study in memory. [`Spellings`] finds a number that was typed in another way, and
//! a [`Comparison`] shows where one number may stand for two people. The
//! [`register`] of a study knows who has withdrawn from it.
//!
//! ```
//! use medveil_persons::MemoryDirectory;
//!
//! let mut directory = MemoryDirectory::default();
//! directory.add_identity("000017", "11010519491231002X");
//! directory.add_identity("T204", "110105491231002");
//! assert!(directory.person("000017").numbers.contains("T204"));
//! ```

mod comparison;
mod demographics;
mod directory;
mod facts;
mod issuer;
mod lookup;
mod memory;
mod number;
mod overlap;
mod person;
pub mod register;
mod roster;
mod spellings;

pub use comparison::{Comparison, EXAMPLES, Gap, Pair, Side};
pub use demographics::{Demographics, Likeness, OtherNumber, Trust};
pub use directory::{Directory, Entry, Link, MAX_COMPARED};
pub use facts::{birth_day, plain_name, resident_id};
pub use issuer::{Issuer, IssuerError};
pub use lookup::Lookup;
pub use memory::MemoryDirectory;
pub use number::loose;
pub use overlap::{Numbering, Overlap};
pub use person::Person;
pub use roster::Roster;
pub use spellings::Spellings;
