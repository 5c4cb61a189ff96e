//! The form in which a run holds its tables between reading and writing.
//!
//! **Internal:** it serves `medveil-table`, and promises no stable interface.
//!
//! Most cells of a hospital's table repeat a value that stands nearby. An [`EncodedColumn`] holds
//! each distinct value once, and a code for each row, so that work on a value is done only once.
//! Between passes it is a [`PackedColumn`]: in memory up to the budget of a [`SpillStore`], and
//! beyond that in its encrypted file.

mod column;
mod encoder;
mod packed;

pub use crate::column::{EMPTY_CODE, EncodedColumn};
pub use crate::encoder::ColumnEncoder;
pub use crate::packed::PackedColumn;
pub use medveil_scratch::{SpillStore, StoredBytes};
