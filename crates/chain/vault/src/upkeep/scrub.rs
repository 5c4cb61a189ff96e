//! Checks whether the stored shards are still right.

use std::collections::BTreeMap;

use super::pace::Pace;
use crate::manifest::Manifest;
use crate::shards::{FaultKind, ShardSource};

/// The findings about one shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScrubReport {
    /// The number of right segments.
    pub good: u64,
    /// The number of bytes read.
    pub bytes: u64,
    /// The faulty segments, each with its fault.
    pub faults: BTreeMap<u64, FaultKind>,
}

/// Reads every segment of a shard and compares it with the manifest.
pub fn scrub(
    manifest: &Manifest,
    shard: u8,
    mut source: impl ShardSource,
    pace: &mut Pace,
) -> ScrubReport {
    let (layout, check) = (manifest.layout(), manifest.segment_check());
    let mut report = ScrubReport::default();
    for segment in 0..layout.segments() {
        // Asks for one byte more than expected, to detect a file that is too long.
        let found = source
            .read(shard, segment, 0..layout.segment_bytes(segment) + 1)
            .map_err(FaultKind::from)
            .and_then(|bytes| {
                report.bytes += bytes.len() as u64;
                pace.spend(bytes.len() as u64);
                check.check(shard, segment, &bytes)
            });
        match found {
            Ok(()) => report.good += 1,
            Err(kind) => {
                report.faults.insert(segment, kind);
            }
        }
    }
    report
}
