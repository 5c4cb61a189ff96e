//! Lets an idle chain rest between blocks, and wakes it.
//!
//! A chain that is awake makes a block every [`AWAKE_INTERVAL`], and the timeouts of consensus fit
//! that pace. If the idle interval is longer, the node rests for that time after a block: it
//! neither proposes nor gives up on the leader. Work ends the rest at once. So a long idle interval
//! delays neither a transaction nor the replacement of a leader that is down.
//!
//! Resting is local, and decides nothing about validity. At worst, nodes that disagree lose a view.

use std::{
    ops::Range,
    time::{Duration, SystemTime},
};

use commonware_utils::sync::Mutex;
use tokio::sync::Notify;

/// The longest interval between the blocks of a chain that is awake.
pub const AWAKE_INTERVAL: Duration = Duration::from_secs(1);

/// How long a node stays awake. It outlasts the interval of wake calls, even if one is lost.
const LINGER: Duration = Duration::from_secs(3);

/// The time after the idle interval by which a block has usually become final.
const USUAL_DELAY: Duration = Duration::from_millis(500);

/// Whether the node rests. Times are those of this node, so other clocks do not matter.
#[derive(Default)]
pub(crate) struct Rest {
    state: Mutex<State>,
    /// Notified when work arrives, and when the period of rest changes.
    pub(crate) changed: Notify,
}

#[derive(Default)]
struct State {
    idle: Duration,
    /// The time at which the last block was applied.
    block_at: Option<SystemTime>,
    /// The last wake-up, and whether a block has yet to follow it.
    woken_at: Option<SystemTime>,
    awaits_block: bool,
    /// The end of the last completed rest.
    rested_until: Option<SystemTime>,
}

impl Rest {
    pub(crate) fn set_idle_interval(&self, idle: Duration, now: SystemTime) {
        if self.state.lock().idle != idle {
            self.change(now, |state| state.idle = idle);
        }
    }

    /// Keeps this node awake for a few seconds, and at least until the next block.
    pub(crate) fn wake(&self, now: SystemTime) {
        self.change(now, |state| (state.woken_at, state.awaits_block) = (Some(now), true));
    }

    pub(crate) fn record_block(&self, now: SystemTime) {
        self.change(now, |state| (state.block_at, state.awaits_block) = (Some(now), false));
    }

    /// The end of the rest, if the node rests now.
    pub(crate) fn ends(&self, now: SystemTime) -> Option<SystemTime> {
        let period = self.state.lock().period()?;
        period.contains(&now).then_some(period.end)
    }

    /// Whether this node has waited longer for a block than its idle interval allows.
    pub(crate) fn is_overdue(&self, now: SystemTime) -> bool {
        let state = self.state.lock();
        state.block_at.is_some_and(|block_at| now > block_at + state.idle + USUAL_DELAY)
    }

    /// Whether a block has been applied since the node started.
    pub(crate) fn has_seen_block(&self) -> bool {
        self.state.lock().block_at.is_some()
    }

    /// Moves a deadline, so that it expires neither during a rest nor within `grace` after one.
    pub(crate) fn postpone(
        &self,
        deadline: SystemTime,
        grace: Duration,
        now: SystemTime,
    ) -> SystemTime {
        let state = self.state.lock();
        // An end in the future means that the clock was set back.
        let rested_until = state.rested_until.filter(|until| *until <= now);
        let deadline = rested_until.map_or(deadline, |until| deadline.max(until + grace));
        match state.period() {
            Some(period) if period.start <= deadline.max(now) => deadline.max(period.end + grace),
            _ => deadline,
        }
    }

    fn change(&self, now: SystemTime, change: impl FnOnce(&mut State)) {
        let mut state = self.state.lock();
        if let Some(period) = state.period().filter(|period| period.start <= now) {
            state.rested_until = Some(period.end.min(now));
        }
        state.woken_at = state.woken_at.filter(|woken_at| *woken_at <= now);
        change(&mut state);
        drop(state);
        self.changed.notify_waiters();
    }
}

impl State {
    /// The rest after the last block, which may be over or yet to begin.
    fn period(&self) -> Option<Range<SystemTime>> {
        if self.awaits_block || self.idle <= AWAKE_INTERVAL {
            return None;
        }
        let block_at = self.block_at?;
        let start = self.woken_at.map_or(block_at, |woken_at| block_at.max(woken_at + LINGER));
        Some(start..block_at + self.idle).filter(|period| !period.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GRACE: Duration = Duration::from_secs(3);

    fn at(seconds: u64) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_secs(seconds)
    }

    /// A node with this idle interval, which applied a block at second 100.
    fn after_a_block(idle_seconds: u64) -> Rest {
        let rest = Rest::default();
        rest.set_idle_interval(Duration::from_secs(idle_seconds), at(0));
        rest.record_block(at(100));
        rest
    }

    #[test]
    fn a_chain_with_a_block_every_second_never_rests() {
        let rest = after_a_block(1);
        assert_eq!(rest.ends(at(100)), None);
        assert_eq!(rest.postpone(at(103), GRACE, at(100)), at(103));
    }

    #[test]
    fn a_leader_has_its_time_from_the_end_of_the_rest() {
        let rest = after_a_block(60);
        assert_eq!(rest.postpone(at(103), GRACE, at(110)), at(163));
        rest.wake(at(120));
        assert_eq!(rest.postpone(at(103), GRACE, at(120)), at(123));
        // More work does not give it more time.
        rest.wake(at(122));
        assert_eq!(rest.postpone(at(103), GRACE, at(122)), at(123));
    }

    #[test]
    fn a_woken_node_rests_again_only_after_a_block() {
        let rest = after_a_block(60);
        rest.wake(at(120));
        assert_eq!(rest.ends(at(130)), None);
        rest.record_block(at(131));
        assert_eq!(rest.ends(at(131)), Some(at(191)));
    }

    #[test]
    fn a_clock_that_is_set_back_delays_neither_timeouts_nor_the_next_rest() {
        let rest = after_a_block(60);
        rest.wake(at(120));
        assert_eq!(rest.postpone(at(13), GRACE, at(10)), at(13));
        rest.record_block(at(11));
        assert_eq!(rest.ends(at(12)), Some(at(71)));
    }
}
