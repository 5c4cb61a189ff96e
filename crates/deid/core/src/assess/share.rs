//! An assessor's counts for one partition of a table.
//!
//! Every counter samples by a threshold that only falls. A partition cannot pass the threshold at
//! which the whole table ends, so it keeps all that the whole needs. The joined shares give the
//! figures of a single assessor, bit for bit.

use borsh::{BorshDeserialize, BorshSerialize};

use super::sample::Sample;
use super::{Assessor, Count, Side};

/// The counts of a partition. Their size is bounded, like that of an assessor.
#[derive(BorshSerialize, BorshDeserialize)]
pub struct Share {
    records: u64,
    released: u64,
    empty: u64,
    suppressed: u64,
    before: Side,
    after: Side,
    sample: Sample,
}

impl Assessor {
    /// The counts so far, for the assessor of the whole table.
    pub fn into_share(mut self) -> Share {
        for side in [&mut self.before, &mut self.after] {
            side.sensitive.flush();
            if let Count::Patients(groups) = &mut side.classes {
                groups.settle();
            }
        }
        let Assessor { records, released, empty, suppressed, before, after, sample, .. } = self;
        Share { records, released, empty, suppressed, before, after, sample }
    }

    /// Adds the share of an assessor with the same specification. Shares must come in source order.
    pub fn join(&mut self, share: Share) {
        self.records += share.records;
        self.released += share.released;
        self.empty += share.empty;
        self.suppressed += share.suppressed;
        self.before.join(share.before);
        self.after.join(share.after);
        self.sample.join(share.sample);
    }
}

impl Side {
    fn join(&mut self, part: Side) {
        match (&mut self.classes, part.classes) {
            (Count::Records(tally), Count::Records(theirs)) => tally.absorb(theirs),
            (Count::Patients(groups), Count::Patients(theirs)) => groups.absorb(theirs),
            _ => unreachable!("one specification counts in one way"),
        }
        self.sensitive.join(part.sensitive);
    }
}
