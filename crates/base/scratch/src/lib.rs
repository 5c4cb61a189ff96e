//! Temporary data that never reaches the disk unencrypted.
//!
//! **Internal:** its items may change in any version.
//!
//! - A [`SpillStore`] holds pieces of data in memory up to a budget, and the rest in an encrypted
//!   file. Everything else builds on it.
//! - A [`Pile`] has many pieces in such a store, without a list of them in memory.
//! - A [`Spool`] is written like a temporary file, and becomes [`Spooled`] data.
//! - [`Content`] reads such data, or an ordinary file.
//! - A [`Handle`] passes such data through an interface that takes a [`File`](std::fs::File).

mod budget;
mod content;
mod handle;
mod pile;
mod spool;
mod store;

pub use crate::budget::add_spare_memory;
pub use crate::content::Content;
pub use crate::handle::Handle;
pub use crate::pile::Pile;
pub use crate::spool::{Spool, Spooled};
pub use crate::store::{SpillStore, StoredBytes, in_temporary_folder};
