//! Rebuilds lost segments.

use std::collections::BTreeMap;
use std::io;

use super::pace::{Pace, Paced};
use crate::manifest::Manifest;
use crate::shards::{Faults, ReadError, ShardReader, ShardSink, ShardSource};

/// The result of a repair.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RepairReport {
    /// The number of repaired segments.
    pub repaired: u64,
    /// The number of bytes read from other members.
    pub fetched: u64,
    /// The faults of other members' shards.
    pub faults: Faults,
    /// The segments that could not be repaired, since too few pieces are right.
    pub failed: BTreeMap<u64, ReadError>,
}

/// Rebuilds segments of a shard from `others` and passes them to `sink`. Continues if a segment
/// cannot be rebuilt.
///
/// # Errors
/// Fails if the sink cannot store a segment. The segments stored before it are complete.
pub fn repair(
    manifest: &Manifest,
    shard: u8,
    segments: impl IntoIterator<Item = u64>,
    others: impl ShardSource,
    sink: &mut impl ShardSink,
    pace: &mut Pace,
) -> io::Result<RepairReport> {
    let before = pace.bytes();
    let mut report = RepairReport::default();
    let mut reader =
        ShardReader::new(Paced::new(others, pace), manifest.layout(), manifest.segments());
    for segment in segments {
        match reader.rebuild(shard, segment) {
            Ok(bytes) => {
                sink.put(shard, segment, &bytes)?;
                report.repaired += 1;
            }
            Err(error) => {
                report.failed.insert(segment, error);
            }
        }
    }
    let (_, faults) = reader.into_parts();
    report.faults = faults;
    report.fetched = pace.bytes() - before;
    Ok(report)
}
