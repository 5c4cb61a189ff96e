//! The last final block whose state is applied, for tasks that follow it.
//!
//! Tokio's `watch` is not used, since it wakes its readers in a random order. A simulation must run
//! the same way each time.

use std::sync::Arc;

use commonware_utils::sync::Mutex;
use medveil_chain::Block;
use tokio::sync::Notify;

/// The tip. `None` until the node knows a final block.
#[derive(Default)]
pub(crate) struct Tip {
    current: Mutex<(u64, Option<Arc<Block>>)>,
    changed: Notify,
}

impl Tip {
    /// The tip's block.
    pub(crate) fn get(&self) -> Option<Arc<Block>> {
        self.current.lock().1.clone()
    }

    /// The tip's height, or 0 if there is none.
    pub(crate) fn height(&self) -> u64 {
        self.current.lock().1.as_ref().map_or(0, |block| block.height())
    }

    /// Replaces the tip and wakes its followers.
    pub(crate) fn set(&self, block: Arc<Block>) {
        let mut current = self.current.lock();
        current.0 += 1;
        current.1 = Some(block);
        drop(current);
        self.changed.notify_waiters();
    }

    /// Follows the tip from now on.
    pub(crate) fn follow(&self) -> Follower<'_> {
        Follower { tip: self, seen: self.current.lock().0 }
    }
}

/// Waits for the next tip.
pub(crate) struct Follower<'a> {
    tip: &'a Tip,
    seen: u64,
}

impl Follower<'_> {
    /// Returns when the tip has changed since the last look.
    pub(crate) async fn changed(&mut self) {
        loop {
            // Registers before it looks at the tip, so that no change is missed in between.
            let changed = self.tip.changed.notified();
            let count = self.tip.current.lock().0;
            if count != self.seen {
                self.seen = count;
                return;
            }
            changed.await;
        }
    }
}
