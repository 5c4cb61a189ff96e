//! Readiness checks: whether the node is in sync, and why not.

use std::{
    sync::{Arc, Mutex, PoisonError, Weak},
    thread,
    time::{Duration, Instant},
};

use medveil_chain::PublicKey;
use medveil_engine::{Engine, PeerStatus, Status, Turnout};
use medveil_words::reasons;
use tracing::{error, info};

use crate::{
    clock::{ClockWatch, Observation, now_ms},
    index::{Index, Progress},
    open_challenges::OpenChallenges,
    warnings::Monitor,
};

reasons! {
    /// A reason why a node is not ready.
    pub enum Unready {
        /// The engine has ended, since the disk is full or its execution differs from a final
        /// block.
        Halted {} = "node.halted",
            "the node has stopped; see its log", "节点已停止，原因见日志";
        /// The read model has halted.
        IndexHalted {
            /// The reason.
            error: String
        } = "node.index_halted", "indexing has stopped: {error}", "读模型已停止：{error}";
        /// There is no final block yet.
        NoBlock {} = "node.no_block", "no block has become final yet", "尚无最终区块";
        /// The node has data but has not seen a new block since its start.
        Starting {
            /// The height of its data.
            height: u64
        } = "node.starting", "no new block since the node started, at height {height}",
            "节点启动后尚无新区块，当前高度 {height}";
        /// Peers are ahead.
        Behind {
            /// This node's height.
            height: u64,
            /// The maximum height that a peer reported.
            best: u64
        } = "node.behind", "the node is at height {height}, a peer at {best}",
            "节点落后：当前高度 {height}，其他节点为 {best}";
        /// The node hears too few validators for another block.
        NoQuorum {
            /// The number of validators that it hears, including this node if it is one.
            heard: u64,
            /// The number of all validators.
            validators: u64,
            /// The number of validators that are needed.
            needed: u64
        } = "node.no_quorum",
            "{heard} of {validators} validators are reachable and vote, {needed} are needed",
            "{validators} 个验证者中有 {heard} 个在线并投票，需要 {needed} 个";
        /// The node hears enough validators, but no block comes.
        Stalled {
            /// The milliseconds since the last block.
            silent_ms: u64
        } = "node.stalled",
            "no block for {silent_ms} ms: unless their clocks differ, the validators are \
             overloaded or their network is slow, and they are extending their timeouts",
            "已有 {silent_ms} 毫秒没有新区块：若各方时钟一致，则是验证者负载过高或网络过慢，\
             验证者正在自动延长超时";
        /// The read model is behind the chain.
        IndexBehind {
            /// The height of the read model.
            index: u64,
            /// The height of the chain.
            height: u64
        } = "node.index_behind", "the read model is at height {index}, the chain at {height}",
            "读模型高度为 {index}，链高度为 {height}";
        /// No block comes, and the clocks of the validators differ too much for one.
        Clocks {
            /// The number of validators whose clock differs too much from this machine's.
            far: u64,
            /// The number of validators whose time is known, including this machine.
            heard: u64,
            /// The maximum difference, in milliseconds.
            widest_ms: u64
        } = "node.clocks", "the clocks of {far} of {heard} validators are up to {widest_ms} ms \
                            from this machine's, so that no block gets enough votes: compare the \
                            clocks", "{heard} 个验证者中有 {far} 个的时钟与本机相差最多 \
                                      {widest_ms} 毫秒，区块得不到足够票数：请核对各方时钟";
        /// This machine's clock differs from those of the validators.
        Clock {
            /// The difference in milliseconds. It is positive if this clock is slow.
            off_by_ms: i64,
            /// The maximum allowed difference.
            drift_ms: u64
        } = "node.clock",
            "this machine's clock is {off_by_ms} ms behind the validators' (ahead of them, if \
             negative), more than {drift_ms} ms: set the clock",
            "本机时钟比验证者慢 {off_by_ms} 毫秒（负值表示快），\
             超过允许的 {drift_ms} 毫秒：请校准时钟";
    }
}

/// The number of blocks by which a node may be behind its peers, and the read model behind the
/// node.
pub(crate) const BEHIND: u64 = 20;

/// The number of milliseconds after which a silent member counts as away. Members report their
/// height every two seconds.
pub(crate) const SILENCE: u64 = 10_000;

/// The node's observations of itself over time.
#[derive(Debug)]
pub(crate) struct Watch {
    pub(crate) monitor: Monitor,
    noticed: Mutex<Noticed>,
    drift: Duration,
    offset: i64,
    stall_timeout: Duration,
}

#[derive(Debug)]
struct Noticed {
    clock: ClockWatch,
    /// The height of the tip, now and at the start.
    height: u64,
    first: Option<u64>,
    /// The last time at which the tip changed, or the chain was resting.
    since: Instant,
}

impl Watch {
    /// Watches a node as long as the watch is in use. `drift` is the allowed difference of the
    /// clock, to which `offset` milliseconds are added. The chain counts as stalled if a block has
    /// been due for `stall_timeout`.
    pub(crate) fn start(
        (engine, index): (Engine, Index),
        monitor: Monitor,
        drift: Duration,
        offset: i64,
        stall_timeout: Duration,
    ) -> std::io::Result<Arc<Self>> {
        let noticed = Noticed {
            clock: ClockWatch::new(drift),
            height: 0,
            first: None,
            since: Instant::now(),
        };
        let watch =
            Arc::new(Self { monitor, noticed: Mutex::new(noticed), drift, offset, stall_timeout });
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
        let weak = Arc::downgrade(&watch);
        thread::Builder::new()
            .name("medveil-watch".into())
            .spawn(move || runtime.block_on(keep_watch(weak, engine, index)))?;
        Ok(watch)
    }

    /// The reasons why the node is not ready; empty if it is.
    pub(crate) fn judge(
        &self,
        status: Option<&Status>,
        turnout: &Turnout,
        index: &Progress,
    ) -> Vec<Unready> {
        let (silent, off_by, height, moved) = {
            let noticed = self.noticed.lock().unwrap_or_else(PoisonError::into_inner);
            let moved = noticed.first.is_some_and(|first| noticed.height > first);
            (noticed.since.elapsed(), noticed.clock.off_by(), noticed.height, moved)
        };
        let mut reasons = judge(status, index, |validator| turnout.is_voting(validator));
        if !moved && reasons.is_empty() && silent <= self.stall_timeout {
            reasons.push(Unready::Starting { height });
        }
        // If validators are missing, this already explains why no block comes.
        let explained = reasons
            .iter()
            .any(|reason| matches!(reason, Unready::Halted {} | Unready::NoQuorum { .. }));
        if silent > self.stall_timeout && !explained {
            reasons.push(Unready::Stalled {
                silent_ms: silent.as_millis().try_into().unwrap_or(u64::MAX),
            });
        }
        let drift_ms = self.drift.as_millis().try_into().unwrap_or(u64::MAX);
        let clocks = status.map_or(&[][..], |status| &status.clocks);
        if let Some(off_by_ms) = off_by.filter(|off_by| is_confirmed(*off_by, clocks, self.drift)) {
            reasons.push(Unready::Clock { off_by_ms, drift_ms });
        } else if silent > self.stall_timeout {
            reasons.extend(compare(clocks, drift_ms));
        }
        reasons
    }
}

/// Whether the times of proposals, if there are any, agree with what final blocks suggest. An
/// overloaded node applies blocks late, which looks like a fast clock.
fn is_confirmed(off_by_ms: i64, clocks: &[i64], drift: Duration) -> bool {
    let is_far = |offset: &i64| Duration::from_millis(offset.unsigned_abs()) > drift;
    off_by_ms > 0 || clocks.is_empty() || clocks.iter().any(is_far)
}

/// Compares the times of proposals if no block becomes final. If most other clocks differ to the
/// same side, this clock is wrong. Otherwise another one is.
fn compare(clocks: &[i64], drift_ms: u64) -> Option<Unready> {
    let far: Vec<i64> =
        clocks.iter().copied().filter(|offset| offset.unsigned_abs() > drift_ms).collect();
    let heard = clocks.len() + 1;
    let behind = far.iter().filter(|offset| **offset > 0).count();
    let mut sorted = clocks.to_vec();
    sorted.sort_unstable();
    match sorted.get(clocks.len() / 2) {
        Some(middle) if 2 * behind > heard || 2 * (far.len() - behind) > heard => {
            Some(Unready::Clock { off_by_ms: *middle, drift_ms })
        }
        _ => far.iter().map(|offset| offset.unsigned_abs()).max().map(|widest_ms| {
            Unready::Clocks { far: far.len() as u64, heard: heard as u64, widest_ms }
        }),
    }
}

/// The present reasons.
fn judge(
    status: Option<&Status>,
    index: &Progress,
    votes: impl Fn(&PublicKey) -> bool,
) -> Vec<Unready> {
    let mut reasons = Vec::new();
    if let Some(error) = &index.halted {
        reasons.push(Unready::IndexHalted { error: error.clone() });
    }
    let Some(status) = status else {
        reasons.push(Unready::Halted {});
        return reasons;
    };
    let height = status.tip.as_ref().map_or(0, |tip| tip.height);
    if height == 0 {
        reasons.push(Unready::NoBlock {});
    }
    let heard = status.peers.iter().filter(|peer| is_heard(peer));
    let best = heard.clone().filter_map(|peer| peer.height).max().unwrap_or(0);
    if best > height + BEHIND {
        reasons.push(Unready::Behind { height, best });
    }
    let others = heard
        .filter(|peer| status.validators.contains(&peer.key) && votes(&peer.key))
        .count() as u64;
    let (heard, validators) =
        (others + u64::from(status.validator && !status.abstains), status.validators.len() as u64);
    let needed = quorum(validators);
    if heard < needed {
        reasons.push(Unready::NoQuorum { heard, validators, needed });
    }
    if index.height + BEHIND < height {
        reasons.push(Unready::IndexBehind { index: index.height, height });
    }
    reasons
}

pub(crate) fn is_heard(peer: &PeerStatus) -> bool {
    peer.silent_for.is_some_and(|silent| silent <= SILENCE)
}

/// The number of validators that a block needs: more than two thirds.
pub(crate) fn quorum(validators: u64) -> u64 {
    validators - validators.saturating_sub(1) / 3
}

/// Checks the tip regularly.
async fn keep_watch(watch: Weak<Watch>, engine: Engine, index: Index) {
    let mut told: Option<Instant> = None;
    let mut challenges = OpenChallenges::default();
    loop {
        tokio::time::sleep(Duration::from_millis(250)).await;
        let Some(status) = engine.status().await else { return };
        let Some(watch) = watch.upgrade() else { return };
        watch.monitor.update(&engine, &index).await;
        challenges.update(&engine, &index).await;
        if challenges.any() {
            engine.wake();
        }
        let Some(tip) = status.tip else { continue };
        let seen = Observation {
            now_ms: now_ms().saturating_add_signed(watch.offset),
            height: tip.height,
            time_ms: tip.time,
            best_peer: status.peers.iter().filter_map(|peer| peer.height).max(),
        };
        let off_by = {
            let mut noticed = watch.noticed.lock().unwrap_or_else(PoisonError::into_inner);
            noticed.clock.observe(seen);
            noticed.first.get_or_insert(tip.height);
            if tip.height > noticed.height {
                (noticed.height, noticed.since) = (tip.height, Instant::now());
                // It takes several blocks in a row to tell a wrong clock from a delay.
                if Duration::from_millis(seen.now_ms.abs_diff(tip.time)) > watch.drift {
                    engine.wake();
                }
            } else if engine.is_resting() {
                noticed.since = Instant::now();
            }
            noticed.clock.off_by()
        };
        match off_by.filter(|off_by| is_confirmed(*off_by, &status.clocks, watch.drift)) {
            Some(off_by_ms) if told.is_none_or(|told| told.elapsed() > Duration::from_secs(30)) => {
                error!(
                    reason = "node.clock",
                    off_by_ms,
                    drift = ?watch.drift,
                    "this machine's clock is wrong: a quorum of validators makes blocks with \
                     another time; set the clock"
                );
                told = Some(Instant::now());
            }
            None if told.take().is_some() => {
                info!("this machine's clock agrees with the validators' again")
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use medveil_chain::Digest;
    use medveil_engine::{MempoolStatus, NodeKey};

    use super::*;

    /// The status of one of seven validators before its first block. It hears `others` of them at
    /// `height`.
    fn status(others: u8, height: u64) -> Status {
        let key = |seed: u8| NodeKey::from_seed([seed; 32]).public();
        let peer = |seed: u8| PeerStatus {
            key: key(seed),
            address: "a:1".into(),
            height: (seed <= others).then_some(height),
            silent_for: (seed <= others).then_some(500),
        };
        Status {
            genesis: Digest::from([0; 32]),
            key: key(7),
            tip: None,
            validator: true,
            abstains: false,
            validators: (1..=7).map(key).collect(),
            peers: (1..=6).map(peer).collect(),
            clocks: Vec::new(),
            mempool: MempoolStatus::default(),
        }
    }

    #[test]
    fn each_reason_is_told_by_its_name() {
        let index = Progress { since: 1, height: 0, halted: None };
        let names = |status: Option<&Status>, index: &Progress| -> Vec<_> {
            judge(status, index, |_| true).iter().map(Unready::name).collect()
        };
        assert_eq!(names(Some(&status(4, 0)), &index), ["node.no_block"]);
        assert_eq!(names(Some(&status(3, 0)), &index), ["node.no_block", "node.no_quorum"]);
        assert_eq!(names(Some(&status(6, 21)), &index), ["node.no_block", "node.behind"]);
        let halted = Progress { halted: Some("disk full".into()), ..index };
        assert_eq!(names(None, &halted), ["node.index_halted", "node.halted"]);
    }

    #[test]
    fn one_that_was_not_heard_lately_is_away() {
        let mut away = status(4, 0);
        away.peers[0].silent_for = Some(SILENCE + 1);
        let reasons = judge(Some(&away), &Progress::default(), |_| true);
        assert!(
            reasons.contains(&Unready::NoQuorum { heard: 4, validators: 7, needed: 5 }),
            "{reasons:?}"
        );
    }

    #[test]
    fn a_connected_validator_that_does_not_vote_is_missing_from_the_quorum() {
        let status = status(4, 0);
        let reasons = judge(Some(&status), &Progress::default(), |key| *key != status.peers[0].key);
        assert!(reasons.contains(&Unready::NoQuorum { heard: 4, validators: 7, needed: 5 }));
    }

    #[test]
    fn clocks_that_keep_the_chain_from_going_on_are_told() {
        assert_eq!(compare(&[], 5000), None);
        assert_eq!(compare(&[-4000, 100, 3000], 5000), None);
        // If three of four clocks agree on another time, this clock is wrong. If two of four do,
        // somebody's is.
        assert_eq!(
            compare(&[30_000, 29_900, 30_100], 5000),
            Some(Unready::Clock { off_by_ms: 30_000, drift_ms: 5000 })
        );
        assert_eq!(
            compare(&[-30_000, 100, 30_000], 5000),
            Some(Unready::Clocks { far: 2, heard: 4, widest_ms: 30_000 })
        );
        assert_eq!(
            compare(&[20_000, 20_000, 0], 5000),
            Some(Unready::Clocks { far: 2, heard: 4, widest_ms: 20_000 })
        );
    }

    #[test]
    fn quorums_are_those_of_consensus() {
        assert_eq!([1, 2, 3, 4, 5, 6, 7, 10].map(quorum), [1, 2, 3, 3, 4, 5, 5, 7]);
    }
}
