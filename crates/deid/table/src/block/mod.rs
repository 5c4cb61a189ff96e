//! Blocks of records in the one form that the middle of a run knows, whatever their format.
//!
//! ```text
//!   file --read, hash, encode--> ColumnBlock --> StoredTable
//!                                                    |  profile, index, observe, rehearse
//!                                                    +--> CodeMap --> measures, writers
//! ```
//!
//! | module | holds |
//! |---|---|
//! | `encoded` | a block of the input, as dictionary-encoded columns |
//! | `extent` | how much of the blocks a pass needs |
//! | `forms` | what its format needs besides the texts, such as quotes or typed values |
//! | `new_column` | a column of it after its action |
//! | `code_map` | the distinct cells of such a column, before and after |
//! | `action_cache` | such columns between passes, if they are dear to compute |
//! | `stored` | all blocks of a table between passes |
//!
//! Nothing here knows a plan or a file format.

mod action_cache;
mod code_map;
mod encoded;
mod extent;
mod forms;
mod new_column;
mod stored;

pub(crate) use self::action_cache::ActionResult;
pub(crate) use self::code_map::{CodeMap, MappedCell};
pub(crate) use self::encoded::{BlockOrigin, ColumnBlock, TextRows};
pub(crate) use self::extent::ReadExtent;
pub(crate) use self::forms::{BlockForms, ColumnForms};
pub(crate) use self::new_column::{NewColumn, NewValue};
pub use self::stored::StoredTable;
