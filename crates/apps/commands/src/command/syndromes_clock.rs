//! The clock of `medveil syndromes`. Under a contract, the ledger corrects it.
//!
//! After a jump of the system's clock, a stream would refuse visits, forget the waiting ones, and
//! publish periods that have not begun.

use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use chrono::{DateTime, FixedOffset, Local, Utc};

/// The time of the last block, and when it was first seen. A stream's clock is a plain function.
static LAST_BLOCK: Mutex<Option<(DateTime<Utc>, Instant)>> = Mutex::new(None);

/// The minutes by which a correct clock may be ahead. An idle chain's last block may be ten old.
const TOLERANCE: std::ops::Range<i64> = -1..15;

/// Notes the time of the last block of a node that is in sync.
pub(super) fn observe_block(time_ms: u64) {
    let Some(time) = DateTime::from_timestamp_millis(time_ms.cast_signed()) else { return };
    let mut last = LAST_BLOCK.lock().unwrap_or_else(PoisonError::into_inner);
    if last.is_none_or(|(known, _)| known < time) {
        *last = Some((time, Instant::now()));
    }
}

/// The system's time, unless it is far from the ledger's.
pub(super) fn now() -> DateTime<FixedOffset> {
    let last = *LAST_BLOCK.lock().unwrap_or_else(PoisonError::into_inner);
    let (system, ledger) = (Utc::now(), last.map(|(time, seen)| time + seen.elapsed()));
    let corrected = ledger.filter(|ledger| !TOLERANCE.contains(&(system - *ledger).num_minutes()));
    corrected.unwrap_or(system).with_timezone(&Local).fixed_offset()
}
