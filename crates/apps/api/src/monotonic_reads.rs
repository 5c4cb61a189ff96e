//! Monotonic reads over several nodes, by `?after=HEIGHT`. A client never sees an older state than
//! it has seen before.
//!
//! The header [`HEIGHT_HEADER`] of every answer contains the highest height that the answer may
//! reflect. If a client sends this height in `after`, no node gives it an older answer. A node that
//! has not reached the height waits for a while, and then answers that it is behind.

use std::time::Duration;

use axum::http::{HeaderMap, Uri};
use tokio::time::{sleep, timeout};

use crate::{
    app::App,
    problem::Problem,
    query::{AFTER, Params, accepts, bad},
};

/// The header with the highest height that an answer may reflect.
pub(crate) const HEIGHT_HEADER: &str = "medveil-height";

/// The path of live events.
const LIVE: &str = "/api/v1/events";

/// The time for which a request waits until the node has reached the height.
const WAIT: Duration = Duration::from_secs(10);

/// The number of blocks for which a request may wait. Greater heights are refused at once, so that
/// absurd ones use no resources.
const MAX_AHEAD: u64 = 1000;

/// The interval of the check whether the state has caught up with the index.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Waits until the node has reached the requested height.
pub(crate) async fn wait_for_height(
    app: &App,
    wanted: Result<Option<u64>, Problem>,
) -> Result<(), Problem> {
    let Some(wanted) = wanted? else { return Ok(()) };
    let height = || app.node().index().height();
    if wanted <= height() && app.has_caught_up() {
        return Ok(());
    }
    if wanted.saturating_sub(height()) <= MAX_AHEAD
        && let Ok(_room) = app.limits().waiting()
    {
        let reached = tokio::select! {
            reached = timeout(WAIT, has_reached(app, wanted)) => reached.unwrap_or(false),
            () = app.closed() => false,
        };
        if reached {
            return Ok(());
        }
    }
    let height = height();
    Err(Problem::of("node.behind")
        .detail(format!("the node is at height {height}, `after` is {wanted}"))
        .heights(wanted, height)
        .retry_after(1))
}

/// The height in a request. For live events it is the place from which they continue, so the
/// request does not wait.
pub(crate) fn requested_height(uri: &Uri, headers: &HeaderMap) -> Result<Option<u64>, Problem> {
    if uri.path() == LIVE && accepts(headers, "text/event-stream") {
        return Ok(None);
    }
    match Params::first(uri, AFTER) {
        Some(height) => height.parse().map(Some).map_err(|_| bad(AFTER, "a height")),
        None => Ok(None),
    }
}

/// Whether the index and the state have reached a height. Waits until this is known.
async fn has_reached(app: &App, wanted: u64) -> bool {
    let mut progress = app.node().index().progress();
    // If the index has halted, or its sender is gone, it will not reach the height.
    let progress =
        progress.wait_for(|progress| progress.height >= wanted || progress.halted.is_some()).await;
    if !progress.is_ok_and(|progress| progress.height >= wanted) {
        return false;
    }
    // Blocks are indexed after their state exists. But after a crash, the state may have lost the
    // last blocks until they are executed again.
    while !app.has_caught_up() {
        let Some(status) = app.node().engine().status().await else { return false };
        if status.tip.map_or(0, |tip| tip.height) >= app.node().index().height() {
            app.note_caught_up();
        } else {
            sleep(POLL_INTERVAL).await;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_height_is_read_from_any_query_but_that_of_live_events() {
        let none = HeaderMap::new();
        let of = |uri: &str| requested_height(&uri.parse().unwrap(), &none);
        assert_eq!(of("/x?limit=3&after=17").unwrap(), Some(17));
        assert_eq!(of("/x?limit=3").unwrap(), None);
        assert_eq!(of("/x").unwrap(), None);
        for bad in ["/x?after=", "/x?after=-1", "/x?after=3:4", "/x?after=99999999999999999999"] {
            assert_eq!(of(bad).unwrap_err().code, "request.bad_parameter", "{bad}");
        }
        let mut live = HeaderMap::new();
        live.insert("accept", "text/event-stream".parse().unwrap());
        assert_eq!(
            requested_height(&"/api/v1/events?after=3:4".parse().unwrap(), &live).unwrap(),
            None
        );
        assert_eq!(
            requested_height(&"/api/v1/blocks?after=3".parse().unwrap(), &live).unwrap(),
            Some(3)
        );
    }
}
