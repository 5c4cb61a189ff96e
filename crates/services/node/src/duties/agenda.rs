//! The matters on the ledger that are not settled.
//!
//! Events put a matter on the agenda, and the state says when it is settled. Each event is read
//! once, so the work of a later call depends on the open matters and not on the chain's length.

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
    /// The last event that was read, by its kind.
    cursors: BTreeMap<&'static str, Place>,
    /// The matters, each with the time of its latest event.
    matters: BTreeMap<Matter, u64>,
}

impl Agenda {
    /// The duties of all members. A cancelled call keeps its progress.
    pub(super) async fn duties(&self, node: &Node) -> Result<Vec<OpenDuty>, DutyError> {
        let mut state = self.0.lock().await;
        state.catch_up(node).await?;
        let mut duties = Vec::new();
        for (matter, since_ms) in state.matters.clone() {
            // INVARIANT: the state is never older than the index, so it knows every matter.
            match matter.task(node).await? {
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
        for (kind, matter_in) in Matter::EVENTS {
            loop {
                let after = self.cursors.get(kind).copied().unwrap_or(Place::first(0));
                let filter = EventFilter { kind: Some(kind.to_owned()), ..EventFilter::default() };
                let page = node.ask_index(move |index| index.events_after(&filter, after, PAGE));
                let rows = page.await?;
                let Some(last) = rows.last() else { break };
                self.cursors.insert(kind, last.place);
                for row in &rows {
                    self.matters.extend(matter_in(&row.event).map(|matter| (matter, row.time_ms)));
                }
            }
        }
        Ok(())
    }
}

const PAGE: u32 = 1000;
