//! Shares the set of tracked classes with the threads that feed an assessor.
//!
//! Above the cap, a class is followed while its fingerprint is below a threshold. Thresholds only
//! fall (see [`Tally`](super::tally::Tally)). A thread that knows a threshold leaves out only
//! classes that would be discarded later anyway. That holds even for an outdated threshold, so the
//! figures don't depend on when a thread reads it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// The thresholds for both sides of an assessment. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Followed {
    before: Arc<Side>,
    after: Arc<Side>,
    /// The level of the sample of records for the utility figures.
    sample: Arc<AtomicU32>,
}

#[derive(Debug, Default)]
struct Side {
    classes: AtomicU32,
    pairs: AtomicU32,
}

/// Sampling levels: a class is followed with probability `2^-level`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Levels {
    /// The level for counting the records of a class.
    pub(super) classes: u32,
    /// The level for distinguishing its sensitive values.
    pub(super) pairs: u32,
}

impl Followed {
    pub(super) fn before(&self) -> Levels {
        self.before.levels()
    }

    pub(super) fn after(&self) -> Levels {
        self.after.levels()
    }

    pub(super) fn sample(&self) -> u32 {
        self.sample.load(Ordering::Relaxed)
    }

    pub(super) fn set_sample(&self, level: u32) {
        self.sample.store(level, Ordering::Relaxed);
    }

    pub(super) fn set(&self, before: Levels, after: Levels) {
        self.before.set(before);
        self.after.set(after);
    }
}

impl Side {
    // Relaxed, because an outdated level is good enough.
    fn levels(&self) -> Levels {
        Levels {
            classes: self.classes.load(Ordering::Relaxed),
            pairs: self.pairs.load(Ordering::Relaxed),
        }
    }

    fn set(&self, levels: Levels) {
        self.classes.store(levels.classes, Ordering::Relaxed);
        self.pairs.store(levels.pairs, Ordering::Relaxed);
    }
}
