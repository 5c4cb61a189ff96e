//! Erasure coding: stores sealed bytes as `n` shards. Any `k` of them restore the bytes, and every
//! wrong one is detected.
//!
//! ```text
//!  sealed bytes   | stripe 0        | stripe 1        | ..     default stripe: one sealed chunk
//!                   k pieces + (n-k) of Reed-Solomon
//!  shard 0        | piece           | piece           | ..     one shard for each member, in
//!  ..                                                          files of `segment_stripes` stripes
//!  shard n-1      | piece           | piece           | ..
//!
//!  table of a segment   one leaf for each piece: SHA-256 of shard, stripe and piece;
//!                       every segment file ends with it
//!  manifest             Merkle root of each segment's table; its digest is on the ledger
//! ```
//!
//! A segment file holds the table of *all* shards. So a reader with one honest file can check every
//! piece of the segment, and name the member and stripe of a wrong one. A reader takes `k` pieces
//! that match their leaves and restores the others. Then it **encodes again and compares every
//! piece with its leaf**. This detects an encoder that committed to pieces of different stripes,
//! and all readers get the same bytes, whichever members answer.
//!
//! Memory use is a few segments ([`Scheme::memory`]), whatever the size of the object.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `scheme` | the number and size of shards, and the place of each byte |
//! | `encode`, `read` | cutting bytes into shards; restoring them |
//! | `segment`, `merkle` | tables of segments; their hashes |
//! | `fault`, `memory` | the faults of shards; shards in memory |

mod encode;
mod fault;
mod memory;
mod merkle;
mod read;
mod scheme;
mod segment;

pub use encode::{ShardSink, ShardWriter, Sharded};
pub use fault::{Fault, FaultKind, Faults, ReadError, SourceError};
pub use memory::MemoryShards;
pub use read::{ShardReader, ShardSource};
pub use scheme::{Layout, MAX_PIECES, Scheme, SchemeError};
pub use segment::{SegmentCheck, Table};

#[cfg(test)]
mod tests;
