//! The state that all handlers share.

use std::{ops::Deref, sync::Arc};

use medveil_node::{Custody, Node};
use tokio::sync::watch;

use crate::{
    access::{operator::OperatorAccess, rate::Rates, sessions::Sessions},
    block_times::BlockTimes,
    consent_counts::ConsentCounts,
    counters::Counters,
    idempotency::Answers,
    live_events::LiveEvents,
    live_places::LivePlaces,
    node_reads::NodeReads,
    recent::Recent,
    runner_relay::RunnerRelay,
    staff::PendingNames,
};

/// The node, and the limits and counters of its API. Clones are handles on the same one.
#[derive(Clone)]
pub(crate) struct App(Arc<Inner>);

struct Inner {
    node: NodeReads,
    custody: Option<Custody>,
    counters: Counters,
    sessions: Sessions,
    rates: Rates,
    pending_names: PendingNames,
    answers: Arc<Answers>,
    block_times: BlockTimes,
    consent_counts: ConsentCounts,
    recent: Recent,
    runners: RunnerRelay,
    live_events: LiveEvents,
    live_places: LivePlaces,
    /// Whether everybody may read everything.
    open: bool,
    operator: OperatorAccess,
    closing: watch::Receiver<bool>,
}

impl App {
    pub(crate) fn new(
        node: Node,
        custody: Option<Custody>,
        open: bool,
        operator: OperatorAccess,
        closing: watch::Receiver<bool>,
    ) -> Self {
        Self(Arc::new(Inner {
            node: NodeReads::new(node),
            custody,
            counters: Counters::default(),
            sessions: Sessions::default(),
            rates: Rates::default(),
            pending_names: PendingNames::default(),
            answers: Arc::default(),
            block_times: BlockTimes::default(),
            consent_counts: ConsentCounts::default(),
            recent: Recent::default(),
            runners: RunnerRelay::default(),
            live_events: LiveEvents::default(),
            live_places: LivePlaces::default(),
            open,
            operator,
            closing,
        }))
    }

    pub(crate) fn custody(&self) -> Option<&Custody> {
        self.0.custody.as_ref()
    }

    pub(crate) fn runners(&self) -> &RunnerRelay {
        &self.0.runners
    }

    pub(crate) fn counters(&self) -> &Counters {
        &self.0.counters
    }

    pub(crate) fn pending_names(&self) -> &PendingNames {
        &self.0.pending_names
    }

    pub(crate) fn sessions(&self) -> &Sessions {
        &self.0.sessions
    }

    /// How often each visitor has asked.
    pub(crate) fn rates(&self) -> &Rates {
        &self.0.rates
    }

    /// The answers to requests that may be made again.
    pub(crate) fn answers(&self) -> &Arc<Answers> {
        &self.0.answers
    }

    pub(crate) fn block_times(&self) -> &BlockTimes {
        &self.0.block_times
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

    pub(crate) fn operator(&self) -> &OperatorAccess {
        &self.0.operator
    }

    /// Returns when the API ends.
    pub(crate) async fn closed(&self) {
        let mut closing = self.0.closing.clone();
        // If the sender is gone, the API has ended.
        let _ = closing.wait_for(|closing| *closing).await;
    }
}

/// Most handlers only read from the node.
impl Deref for App {
    type Target = NodeReads;

    fn deref(&self) -> &NodeReads {
        &self.0.node
    }
}
