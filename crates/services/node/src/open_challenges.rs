//! Finds challenges that wait for their answer.
//!
//! Their deadline is a height. The node keeps the chain awake for them, since a resting chain
//! would stretch three hours to a week.

use medveil_engine::Engine;
use medveil_ledger::{
    ChallengeId,
    state::challenge::{ANSWER_HEIGHTS, Challenge},
};

use crate::{
    index::{EventFilter, Index, Place},
    read::latest_of,
};

/// The number of events that are read at once.
const LIMIT: u32 = 256;

/// The unanswered challenges whose deadline has not passed.
#[derive(Default)]
pub(crate) struct OpenChallenges {
    open: Vec<ChallengeId>,
    /// The last event that was read, and the height of the last complete update.
    after: Option<Place>,
    height: u64,
}

impl OpenChallenges {
    pub(crate) fn any(&self) -> bool {
        !self.open.is_empty()
    }

    /// Follows new blocks. After a failure, the next call tries again.
    pub(crate) async fn update(&mut self, engine: &Engine, index: &Index) {
        let height = index.height();
        if height == self.height {
            return;
        }
        let after = self.after.unwrap_or(Place::first(height.saturating_sub(ANSWER_HEIGHTS + 1)));
        let kind = Some("audit.challenged".into());
        let filter = EventFilter { kind, ..EventFilter::default() };
        let Ok(events) = index.events_after(&filter, after, LIMIT) else { return };
        for row in events {
            self.open.push(ChallengeId(row.event.object.id));
            self.after = Some(row.place);
        }

        let Ok(challenges) = latest_of::<Challenge>(engine, &self.open).await else { return };
        let mut challenges = challenges.into_iter();
        self.open.retain(|_| {
            let found = challenges.next().flatten();
            found.is_some_and(|found| found.value.answer.is_none() && height <= found.value.due)
        });
        self.height = height;
    }
}
