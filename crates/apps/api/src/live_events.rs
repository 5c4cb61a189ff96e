//! Live events as clients get them. An event is written once, when the first client needs it, and
//! all others share its bytes.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, OnceLock, PoisonError},
};

use axum::body::Bytes;
use medveil_ledger::Event;
use medveil_node::index::{BlockEvents, EventFilter, Place};

use crate::event_queries::event_value;

/// The number of blocks that are kept. Clients that are further behind write their own messages.
const MAX_BLOCKS: usize = 4;

/// The newest blocks with events.
#[derive(Default)]
pub(crate) struct LiveEvents(Mutex<VecDeque<Arc<LiveBlock>>>);

/// The events of a block, each with its message once it is written.
pub(crate) struct LiveBlock {
    block: Arc<BlockEvents>,
    messages: Vec<OnceLock<Bytes>>,
}

impl LiveEvents {
    /// The messages of a block.
    pub(crate) fn of(&self, block: &Arc<BlockEvents>) -> Arc<LiveBlock> {
        let mut blocks = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(found) = blocks.iter().find(|live| live.block.height == block.height) {
            return found.clone();
        }
        let messages = block.events.iter().map(|_| OnceLock::new()).collect();
        let new = Arc::new(LiveBlock { block: block.clone(), messages });
        blocks.push_back(new.clone());
        if blocks.len() > MAX_BLOCKS {
            blocks.pop_front();
        }
        new
    }
}

impl LiveBlock {
    /// The messages of the events after a place that a filter selects.
    pub(crate) fn select(&self, filter: &EventFilter, after: Place) -> Vec<Bytes> {
        let (height, time_ms) = (self.block.height, self.block.time_ms);
        let events = self.block.events.iter().zip(&self.messages).zip(0..);
        let messages = events.filter_map(|((event, written), index)| {
            let place = Place { height, index };
            let is_wanted = place > after && filter.matches(event);
            is_wanted.then(|| written.get_or_init(|| message(event, place, time_ms)).clone())
        });
        messages.collect()
    }
}

/// An event as a message (HTML Living Standard 9.2.5). JSON has no line breaks.
pub(crate) fn message(event: &Event, place: Place, time_ms: u64) -> Bytes {
    let data = serde_json::to_string(&event_value(event, place, time_ms))
        .expect("an event has only string keys");
    format!("id: {place}\nevent: {}\ndata: {data}\n\n", event.kind).into()
}
