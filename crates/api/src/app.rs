//! The state that all handlers share.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
};

use medveil_node::{Custody, Index, Node, index::IndexError};
use tokio::sync::watch;

use crate::{
    access::{Rates, sessions::Sessions},
    block_times::BlockTimes,
    committees::Committees,
    consent_counts::ConsentCounts,
    counters::Counters,
    idempotency::Answers,
    limits::Limits,
    live_events::LiveEvents,
    live_places::LivePlaces,
    problem::Problem,
    recent::Recent,
};

/// The node, and the limits and counters of its API. Clones are handles on the same one.
#[derive(Clone)]
pub(crate) struct App(Arc<Inner>);

struct Inner {
    node: Node,
    custody: Option<Custody>,
    limits: Limits,
    counters: Counters,
    sessions: Sessions,
    rates: Rates,
    answers: Answers,
    block_times: BlockTimes,
    committees: Committees,
    consent_counts: ConsentCounts,
    recent: Recent,
    live_events: LiveEvents,
    live_places: LivePlaces,
    /// Whether everybody may read everything.
    open: bool,
    closing: watch::Receiver<bool>,
    /// The highest height whose state was read for an answer.
    read_height: AtomicU64,
    /// Whether the state has come as far as the index since the start.
    state_caught_up: AtomicBool,
}

impl App {
    pub(crate) fn new(
        node: Node,
        custody: Option<Custody>,
        open: bool,
        closing: watch::Receiver<bool>,
    ) -> Self {
        Self(Arc::new(Inner {
            node,
            custody,
            limits: Limits::new(),
            counters: Counters::default(),
            sessions: Sessions::default(),
            rates: Rates::default(),
            answers: Answers::default(),
            block_times: BlockTimes::default(),
            committees: Committees::default(),
            consent_counts: ConsentCounts::default(),
            recent: Recent::default(),
            live_events: LiveEvents::default(),
            live_places: LivePlaces::default(),
            open,
            closing,
            read_height: AtomicU64::new(0),
            state_caught_up: AtomicBool::new(false),
        }))
    }

    pub(crate) fn node(&self) -> &Node {
        &self.0.node
    }

    pub(crate) fn custody(&self) -> Option<&Custody> {
        self.0.custody.as_ref()
    }

    pub(crate) fn limits(&self) -> &Limits {
        &self.0.limits
    }

    pub(crate) fn counters(&self) -> &Counters {
        &self.0.counters
    }

    pub(crate) fn sessions(&self) -> &Sessions {
        &self.0.sessions
    }

    /// How often each visitor has asked.
    pub(crate) fn rates(&self) -> &Rates {
        &self.0.rates
    }

    /// The answers to requests that may be made again.
    pub(crate) fn answers(&self) -> &Answers {
        &self.0.answers
    }

    pub(crate) fn block_times(&self) -> &BlockTimes {
        &self.0.block_times
    }

    /// The organisations that sit on data access committees.
    pub(crate) fn committees(&self) -> &Committees {
        &self.0.committees
    }

    /// How many patients have agreed, as forecasts may use it.
    pub(crate) fn consent_counts(&self) -> &ConsentCounts {
        &self.0.consent_counts
    }

    /// Answers that hold until the next block.
    pub(crate) fn recent(&self) -> &Recent {
        &self.0.recent
    }

    /// The newest events, as clients get them.
    pub(crate) fn live_events(&self) -> &LiveEvents {
        &self.0.live_events
    }

    /// The places of clients that follow live events.
    pub(crate) fn live_places(&self) -> &LivePlaces {
        &self.0.live_places
    }

    /// Whether everybody may read everything.
    pub(crate) fn is_open(&self) -> bool {
        self.0.open
    }

    /// Returns when the API ends.
    pub(crate) async fn closed(&self) {
        let mut closing = self.0.closing.clone();
        // If the sender is gone, the API has ended.
        let _ = closing.wait_for(|closing| *closing).await;
    }

    /// Records that the state after this height was read for an answer.
    pub(crate) fn note_read(&self, height: u64) {
        self.0.read_height.fetch_max(height, Relaxed);
    }

    /// The highest height that an answer given now may be about.
    pub(crate) fn answer_height(&self) -> u64 {
        self.0.read_height.load(Relaxed).max(self.0.node.index().height())
    }

    /// Whether the state is known to have reached the height of the index. From then on it stays
    /// ahead, since blocks are indexed after their state exists.
    pub(crate) fn has_caught_up(&self) -> bool {
        self.0.state_caught_up.load(Relaxed)
    }

    /// Records that the state has reached the height of the index.
    pub(crate) fn note_caught_up(&self) {
        self.0.state_caught_up.store(true, Relaxed);
    }

    /// Queries the index on a thread that may block.
    pub(crate) async fn index<T: Send + 'static>(
        &self,
        ask: impl FnOnce(&Index) -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, Problem> {
        let _permit = self.0.limits.query().await?;
        let index = self.0.node.index().clone();
        match tokio::task::spawn_blocking(move || ask(&index)).await {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(error)) => {
                tracing::error!(%error, "the index does not answer");
                Err(Problem::of("index.failed"))
            }
            Err(_) => Err(Problem::of("index.failed")),
        }
    }
}
