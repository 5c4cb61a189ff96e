//! Working copies of raw data, which never reach the disk unencrypted.
//!
//! **Internal:** its items may change in any version.
//!
//! - A [`SpillStore`] holds pieces of data in memory up to a budget, and the rest in an encrypted
//!   file without a name.
//! - A [`Pile`] has many pieces in such a store, without a list of them in memory.
//! - A [`Spool`] is written like a temporary file, and becomes [`Spooled`] data.
//! - A [`Storage`] writes sealed files, for data that a reader must find by a path.
//! - [`SealedNames`] hides what such files are called.
//! - [`Content`] reads all of these, or an ordinary file.
//! - A [`BlockFile`] is read and written at any position, by a temporary database.
//! - A [`Handle`] passes such data through an interface that takes a [`File`](std::fs::File).

mod blocks;
mod budget;
mod content;
mod handle;
mod key;
mod names;
mod pile;
mod sealed;
mod spool;
mod store;

pub use crate::blocks::BlockFile;
pub use crate::budget::add_spare_memory;
pub use crate::content::{Content, read};
pub use crate::handle::Handle;
pub use crate::key::{SealKey, share_temporary_key};
pub use crate::names::{NameList, SealedNames, stored_path};
pub use crate::pile::Pile;
pub use crate::sealed::{NewFile, Seal, Storage, unseal};
pub use crate::spool::{Spool, Spooled};
pub use crate::store::{SpillStore, StoredBytes, in_temporary_folder};
