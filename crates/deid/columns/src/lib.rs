//! The form in which a run holds its tables between reading and writing.
//!
//! **Internal:** it serves `medveil-table`, and promises no stable interface.
//!
//! Most cells of a hospital's table repeat a value that stands nearby. An [`EncodedColumn`] holds
//! each distinct value once, and a code for each row, so that work on a value is done only once.
//! A [`SpillStore`] keeps such columns in memory up to a budget, and the rest in an encrypted file.

#![doc(hidden)]

mod column;
mod encoder;

pub use crate::column::{EMPTY_CODE, EncodedColumn};
pub use crate::encoder::ColumnEncoder;
pub use medveil_scratch::{SpillStore, StoredBytes};
