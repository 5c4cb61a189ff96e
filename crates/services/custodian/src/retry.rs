//! The pause before an action that the ledger refused is tried again.
//!
//! Each attempt costs a transaction, and its block causes another turn.

use crate::ledger::{LedgerError, Reader};

/// The pause in blocks.
const RETRY_BLOCKS: u64 = 100;

/// The pause on a resting chain, which would need hours for so many blocks.
const RETRY_MS: u64 = 100_000;

/// The height at which an attempt at `height` is repeated at the latest.
pub(crate) fn after(height: u64) -> u64 {
    height.saturating_add(RETRY_BLOCKS)
}

/// Whether the pause is over. `due` comes from [`after`], or is 0 before the first attempt.
pub(crate) fn is_due(ledger: &dyn Reader, due: u64) -> Result<bool, LedgerError> {
    let Some(tried_at) = due.checked_sub(RETRY_BLOCKS) else { return Ok(true) };
    let tip = ledger.tip()?;
    if tip.height >= due {
        return Ok(true);
    }
    Ok(tip.height > tried_at
        && ledger.time_ms(tried_at).is_ok_and(|tried_ms| tip.time_ms >= tried_ms + RETRY_MS))
}
