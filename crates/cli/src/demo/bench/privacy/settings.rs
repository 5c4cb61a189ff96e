//! The settings with which the benchmark reads and writes tables.

use std::sync::atomic::AtomicBool;

use medveil_deid::table::{Hints, Job};

/// The settings for reading and writing.
pub(super) fn job(cancelled: &AtomicBool) -> Job<'_> {
    Job {
        threads: crate::command::cores(),
        memory: 128 << 20,
        max_record: 4 << 20,
        hints: Hints::default(),
        cancelled,
        progress: &|_| (),
    }
}
