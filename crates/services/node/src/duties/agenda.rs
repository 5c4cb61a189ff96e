//! The matters on the ledger that are not settled.
//!
//! Events put a matter on the agenda, and the state says when it is settled. Each event is read
//! once, so the work of a later call depends on the open matters and not on the chain's length.
//!
//! Its time is that of the latest block. That never goes back, and no single machine sets it, so a
//! clock that jumps neither settles a matter nor raises one twice.

use std::collections::BTreeMap;

use tokio::sync::Mutex;

use super::{DutyError, OpenDuty, matter::Matter};
use crate::{
    Node,
    index::{EventFilter, Place},
};

#[derive(Default)]
pub(crate) struct Agenda(Mutex<State>);

#[derive(Default)]
struct State {
    /// The last event that was read, for each of [`Matter::EVENTS`].
    cursors: BTreeMap<usize, Place>,
    /// The matters, each with the time of its latest event.
    matters: BTreeMap<Matter, u64>,
    /// Matters whose notice lies ahead, each with the time at which it is read again.
    dormant: BTreeMap<Matter, u64>,
}

impl Agenda {
    /// The duties of all members. A cancelled call keeps its progress.
    pub(super) async fn duties(&self, node: &Node) -> Result<Vec<OpenDuty>, DutyError> {
        let mut state = self.0.lock().await;
        state.catch_up(node).await?;
        let now_ms = node.indexed_time_ms().await?;
        state.dormant.retain(|_, until_ms| now_ms < *until_ms);
        let mut duties = Vec::new();
        for (matter, since_ms) in state.matters.clone() {
            if state.dormant.contains_key(&matter) {
                continue;
            }
            // INVARIANT: the state is never older than the index, so it knows every matter.
            match matter.task(node, now_ms).await? {
                Some(task) if now_ms < task.from_ms => {
                    state.dormant.insert(matter, task.from_ms.min(now_ms + DORMANT_MS));
                }
                Some(task) => duties.extend(task.duties(since_ms)),
                None => _ = state.matters.remove(&matter),
            }
        }
        Ok(duties)
    }

    /// Forgets a matter that the ledger will never settle.
    pub(super) async fn dismiss(&self, matter: Matter) {
        self.0.lock().await.matters.remove(&matter);
    }
}

impl State {
    async fn catch_up(&mut self, node: &Node) -> Result<(), DutyError> {
        for (reader, (kind, matter_in)) in Matter::EVENTS.into_iter().enumerate() {
            loop {
                let after = self.cursors.get(&reader).copied().unwrap_or(Place::first(0));
                let filter = EventFilter { kind: Some(kind.to_owned()), ..EventFilter::default() };
                let page = node.ask_index(move |index| index.events_after(&filter, after, PAGE));
                let rows = page.await?;
                let Some(last) = rows.last() else { break };
                self.cursors.insert(reader, last.place);
                // A revision stops projects, and may bring an end forward.
                if kind == "contract.published" {
                    self.dormant.clear();
                }
                for row in &rows {
                    self.matters.extend(matter_in(&row.event).map(|matter| (matter, row.time_ms)));
                }
            }
        }
        Ok(())
    }
}

const PAGE: u32 = 1000;
const DORMANT_MS: u64 = 3_600_000;
