//! Reads from the node within the limits of the API. Caches and sessions need only this part of the
//! shared state.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use medveil_node::{Index, Node, index::IndexError};

use crate::{limits::Limits, problem::Problem};

/// The node, the limits of the work on it, and the heights that were read.
pub(crate) struct NodeReads {
    node: Node,
    limits: Limits,
    /// The highest height whose state was read for an answer.
    read_height: AtomicU64,
    /// Whether the state has come as far as the index since the start.
    state_caught_up: AtomicBool,
}

impl NodeReads {
    pub(crate) fn new(node: Node) -> Self {
        Self {
            node,
            limits: Limits::new(),
            read_height: AtomicU64::new(0),
            state_caught_up: AtomicBool::new(false),
        }
    }

    pub(crate) fn node(&self) -> &Node {
        &self.node
    }

    pub(crate) fn limits(&self) -> &Limits {
        &self.limits
    }

    /// Records that the state after this height was read for an answer.
    pub(crate) fn note_read(&self, height: u64) {
        self.read_height.fetch_max(height, Relaxed);
    }

    /// The highest height that an answer given now may be about.
    pub(crate) fn answer_height(&self) -> u64 {
        self.read_height.load(Relaxed).max(self.node.index().height())
    }

    /// Whether the state is known to have reached the height of the index. From then on it stays
    /// ahead, since blocks are indexed after their state exists.
    pub(crate) fn has_caught_up(&self) -> bool {
        self.state_caught_up.load(Relaxed)
    }

    /// Records that the state has reached the height of the index.
    pub(crate) fn note_caught_up(&self) {
        self.state_caught_up.store(true, Relaxed);
    }

    /// Queries the index on a thread that may block.
    pub(crate) async fn index<T: Send + 'static>(
        &self,
        ask: impl FnOnce(&Index) -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, Problem> {
        let _permit = self.limits.query().await?;
        let index = self.node.index().clone();
        match tokio::task::spawn_blocking(move || ask(&index)).await {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(error)) => {
                tracing::error!(%error, "the index is unavailable");
                Err(Problem::of("index.failed"))
            }
            Err(_) => Err(Problem::of("index.failed")),
        }
    }
}
