//! Checks whether this machine's clock agrees with those of the validators.
//!
//! A quorum voted for the time of each block. So a block from the future shows that this clock is
//! slow. An old block shows little: the node may be catching up, or the machines overloaded. But
//! delays vary, while a fast clock makes all blocks old by the same amount.
//!
//! A validator with a wrong clock does not vote, and its own blocks get no votes.

use std::time::Duration;

#[doc(inline)]
pub use medveil_protocol::internal::now_ms;

/// Follows the tip and checks the clock.
#[derive(Clone, Debug)]
pub struct ClockWatch {
    drift: Duration,
    /// The last new tip, and the time of the last look at any.
    last: Option<Observation>,
    now_ms: u64,
    suspicion: Option<Suspicion>,
}

/// Successive blocks whose times were too far off, and alike.
#[derive(Clone, Copy, Debug)]
struct Suspicion {
    blocks: u32,
    /// The clock and the difference at the first of them. It is positive if the clock is slow.
    since_ms: u64,
    offset: i64,
}

/// The tip and the clock at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Observation {
    /// This machine's clock, in milliseconds since 1970.
    pub now_ms: u64,
    /// The height of the tip.
    pub height: u64,
    /// The time of the tip.
    pub time_ms: u64,
    /// The highest tip that a peer reported.
    pub best_peer: Option<u64>,
}

impl ClockWatch {
    /// The number of successive blocks that prove a wrong clock. A single block may have been
    /// delayed.
    const CERTAIN: u32 = 3;

    /// The time between making a block and looking at it here, in milliseconds.
    const LATENCY: u64 = 2_000;

    /// The milliseconds for which blocks must be old by the same amount.
    const STEADY: u64 = 10_000;

    /// The milliseconds after which a block says nothing about the clock, which may have been set.
    const EXPIRY: u64 = 30_000;

    /// A watch that allows a difference of `drift`.
    pub fn new(drift: Duration) -> Self {
        Self { drift, last: None, now_ms: 0, suspicion: None }
    }

    /// Checks the clock against a new tip.
    pub fn observe(&mut self, seen: Observation) {
        self.now_ms = seen.now_ms;
        if seen.height <= self.last.map_or(0, |last| last.height) {
            return;
        }
        let last = self.last.replace(seen);
        let offset = i64::try_from(seen.time_ms)
            .unwrap_or(i64::MAX)
            .saturating_sub(i64::try_from(seen.now_ms).unwrap_or(i64::MAX));
        let drift = u64::try_from(self.drift.as_millis()).unwrap_or(u64::MAX);
        let excess = offset.unsigned_abs().saturating_sub(drift);
        let is_slow = offset > 0 && excess > 0;
        // An old block is a sign only if no peer knows a newer one and it arrived while this node
        // was watching. On a slow chain, it takes a few intervals between blocks to become final.
        let is_fast = offset < 0
            && seen.best_peer.is_some_and(|best| best <= seen.height)
            && last.is_some_and(|last| {
                let interval =
                    seen.time_ms.saturating_sub(last.time_ms) / (seen.height - last.height);
                excess > interval.saturating_mul(3).saturating_add(Self::LATENCY)
            });
        let is_alike = |earlier: &Suspicion| {
            (is_slow && earlier.offset > 0) || earlier.offset.abs_diff(offset) <= Self::LATENCY
        };
        self.suspicion = (is_slow || is_fast).then(|| match self.suspicion.filter(is_alike) {
            Some(earlier) => Suspicion { blocks: earlier.blocks.saturating_add(1), ..earlier },
            None => Suspicion { blocks: 1, since_ms: seen.now_ms, offset },
        });
    }

    /// The difference from the validators' clocks in milliseconds, if it is certain and too large.
    /// It is positive if this clock is slow.
    pub fn off_by(&self) -> Option<i64> {
        let (Suspicion { blocks, since_ms, offset }, last) = self.suspicion.zip(self.last)?;
        let is_certain = blocks >= Self::CERTAIN
            && (offset > 0 || last.now_ms.saturating_sub(since_ms) >= Self::STEADY)
            && self.now_ms.abs_diff(last.now_ms) <= Self::EXPIRY;
        is_certain.then_some(offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Watches blocks that are a second apart and whose times differ from the clock by `offset`.
    fn watch(offsets: &[i64], best_peer: impl Fn(u64) -> Option<u64>) -> Option<i64> {
        let mut watch = ClockWatch::new(Duration::from_secs(5));
        for (height, offset) in (1..).zip(offsets) {
            let now_ms: u64 = 1_700_000_000_000 + height * 1000;
            let time_ms = now_ms.saturating_add_signed(*offset);
            watch.observe(Observation { now_ms, height, time_ms, best_peer: best_peer(height) });
        }
        watch.off_by()
    }

    #[test]
    fn a_clock_within_the_drift_is_right() {
        assert_eq!(watch(&[-300, 4_900, -6_900, 0], Some), None);
    }

    #[test]
    fn a_clock_behind_is_told_even_without_peers() {
        assert_eq!(watch(&[20_000; 3], |_| None), Some(20_000));
        assert_eq!(watch(&[20_000; 2], |_| None), None, "two blocks are not certain");
    }

    #[test]
    fn a_clock_ahead_is_told_when_no_peer_knows_a_newer_block() {
        assert_eq!(watch(&[-20_000; 12], Some), Some(-20_000));
        assert_eq!(
            watch(&[-20_000; 20], |height| Some(height + 1)),
            None,
            "it reads up on old blocks"
        );
        assert_eq!(watch(&[-20_000; 20], |_| None), None, "it has heard of nobody");
    }

    /// Whether a node ever blames its clock if it sees blocks of these times at these times.
    fn blames_clock(seconds: impl Iterator<Item = (u64, u64)>) -> bool {
        let mut watch = ClockWatch::new(Duration::from_secs(5));
        (1..).zip(seconds).any(|(height, (made, seen))| {
            let (time_ms, now_ms) = (made * 1000, seen * 1000);
            watch.observe(Observation { now_ms, height, time_ms, best_peer: Some(height) });
            watch.off_by().is_some()
        })
    }

    #[test]
    fn late_blocks_of_an_overloaded_chain_blame_no_clock() {
        assert!(!blames_clock((1..50).map(|block| (10 * block, 10 * block + 25))), "a slow chain");
        assert!(!blames_clock((1..50).map(|block| (block, 100 + block / 9))), "a burst");
        assert!(!blames_clock((1..50).map(|block| (block, 20 + 2 * block))), "a growing delay");
    }

    #[test]
    fn a_verdict_expires_while_no_block_comes() {
        let mut watch = ClockWatch::new(Duration::from_secs(5));
        let seen =
            |height, now_ms| Observation { now_ms, height, time_ms: 60_000, best_peer: None };
        (1..=3).for_each(|height| watch.observe(seen(height, 1000)));
        assert!(watch.off_by().is_some());
        watch.observe(seen(3, 90_000));
        assert_eq!(watch.off_by(), None);
    }

    #[test]
    fn one_good_block_settles_it() {
        assert_eq!(watch(&[20_000, 20_000, 20_000, 100], Some), None);
        assert_eq!(
            watch(&[20_000, 20_000, -20_000, -20_000], Some),
            None,
            "it is not off to both sides"
        );
    }
}
