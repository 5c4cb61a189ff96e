//! Computes how many more shards an object can lose.

use std::collections::{BTreeMap, BTreeSet};

use super::scrub::ScrubReport;
use crate::manifest::Manifest;

/// The damage of one shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Damage {
    /// The whole shard is missing: nobody holds it, or its holder cannot be reached or has not
    /// reported.
    All,
    /// These segments are lost or wrong.
    Segments(BTreeSet<u64>),
}

impl From<&ScrubReport> for Damage {
    fn from(report: &ScrubReport) -> Self {
        Damage::Segments(report.faults.keys().copied().collect())
    }
}

/// The condition of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// Some of it cannot be restored from the right shards.
    Lost,
    /// The next loss can make it unreadable.
    Critical,
    /// Something is lost or wrong, and can be repaired.
    Degraded,
    /// Every shard is right.
    Whole,
}

/// The health of an object, computed from its shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Health {
    /// The number of shards without damage.
    pub whole: u8,
    /// The number of segments that at least one shard lacks.
    pub damaged: u64,
    /// The number of further shards that can be lost, whichever they are. Negative if the object is
    /// lost.
    pub spare: i16,
    /// The condition.
    pub status: Status,
}

impl Health {
    /// Assesses an object. A shard without a report counts as lost.
    pub fn assess(manifest: &Manifest, shards: &BTreeMap<u8, Damage>) -> Health {
        let (total, needed) = (manifest.scheme().total(), manifest.scheme().needed());
        let segments = manifest.layout().segments();
        let mut answering: i16 = 0;
        let mut whole = 0;
        let mut lacking: BTreeMap<u64, i16> = BTreeMap::new();
        for shard in 0..total {
            let Some(Damage::Segments(bad)) = shards.get(&shard) else { continue };
            answering += 1;
            whole += u8::from(bad.is_empty());
            for segment in bad.iter().filter(|segment| **segment < segments) {
                *lacking.entry(*segment).or_default() += 1;
            }
        }
        let worst = lacking.values().max().copied().unwrap_or(0);
        let spare = answering - worst - i16::from(needed);
        let damaged = if answering < i16::from(total) { segments } else { lacking.len() as u64 };
        let status = match spare {
            ..0 => Status::Lost,
            _ if damaged == 0 => Status::Whole,
            0 => Status::Critical,
            _ => Status::Degraded,
        };
        Health { whole, damaged, spare, status }
    }
}
