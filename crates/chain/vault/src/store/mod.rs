//! Stores a member's shards in a folder, or in a store that speaks S3 (feature `s3`).
//!
//! ```text
//!  objects/OBJECT/VERSION/manifest            canonical bytes
//!  objects/OBJECT/VERSION/shard-N/SEGMENT     pieces and table
//!  incoming/                                  incomplete files, removed at the next start
//! ```
//!
//! A file is always complete or absent. In a folder it is written under another name, flushed to
//! the disk and then moved to its place. S3 shows an object only after it has received all of it.
//! Readers check everything that a store returns ([`ShardReader`](crate::shards::ShardReader),
//! [`scrub`](crate::upkeep::scrub)), so a faulty disk is detected like a dishonest member.
//!
//! A store contains no secrets, since shards are pieces of sealed bytes.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `member_store`, `shard_files` | the store of a member; its use in blocking code |
//! | `bucket`, `listing` | buckets of S3 stores; their complete listings |
//! | `direct` | files without the page cache |
//! | `error` | the errors of stores |

#[cfg(feature = "s3")]
mod bucket;
mod direct;
mod error;
mod listing;
mod member_store;
mod shard_files;

#[cfg(feature = "s3")]
pub use bucket::{AccessKeys, Address, AddressError, Bucket, Buckets, Connection, Found};
pub use error::StoreError;
pub use member_store::{MemberStore, Shredded};
pub use shard_files::StoredShards;

#[cfg(test)]
mod tests;
