//! The thread that posts new alerts to the operator's webhook.
//!
//! One alert is posted at a time, in order. An answer from 200 to 299 settles it. After a failure
//! it is tried again, later each time, for about a day. The node never waits for any of this.

use std::{
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use medveil_alerts::By;
use medveil_ledger::ChainId;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::{AlertRow, Shared, StoreError, Webhook, WebhookClient, lock};

/// The pause after the first failure. It doubles with each further one, up to the longest.
const INITIAL_BACKOFF: Duration = Duration::from_secs(5);
const MAX_BACKOFF: Duration = Duration::from_secs(2 * 3600);

/// The attempts after which an alert is given up. They last about a day.
const ATTEMPTS: u32 = 22;

pub(super) fn start(
    webhook: Webhook,
    chain: ChainId,
    shared: Arc<Shared>,
    stop: watch::Receiver<bool>,
) -> std::io::Result<thread::JoinHandle<()>> {
    thread::Builder::new().name("medveil-webhook".into()).spawn(move || {
        let client = WebhookClient::new(webhook);
        while !*stop.borrow() {
            let pause = match post_next(&client, chain, &shared) {
                Ok(pause) => pause,
                Err(error) => {
                    tracing::error!(%error, "alert delivery will be retried");
                    Some(INITIAL_BACKOFF)
                }
            };
            wait(&shared, &stop, pause);
        }
    })
}

/// Posts the oldest alert that waits. Returns how long to pause; `None` if nothing waits.
fn post_next(
    client: &WebhookClient,
    chain: ChainId,
    shared: &Shared,
) -> Result<Option<Duration>, StoreError> {
    let Some((row, failed)) = lock(&shared.store).next_post()? else { return Ok(None) };
    // The lock is free while the other side takes its time.
    let fault = client.post(&message(&row, chain, shared)).err().map(|failure| failure.cause.en);
    let attempts = fault.as_ref().map(|_| failed + 1).filter(|attempts| *attempts < ATTEMPTS);
    lock(&shared.store).posted(row.number, attempts)?;
    let Some(fault) = fault else { return Ok(Some(Duration::ZERO)) };
    let id = row.alert.id;
    match attempts {
        Some(attempts) => {
            tracing::warn!(%id, attempts, %fault, "the webhook did not accept an alert");
            Ok(Some(pause(attempts)))
        }
        None => {
            tracing::error!(%id, %fault, "gave up delivering an alert to the webhook");
            Ok(Some(Duration::ZERO))
        }
    }
}

fn pause(attempts: u32) -> Duration {
    INITIAL_BACKOFF.saturating_mul(1 << attempts.saturating_sub(1).min(16)).min(MAX_BACKOFF)
}

/// The message. Handles of patients stay on the node.
fn message(row: &AlertRow, chain: ChainId, shared: &Shared) -> Value {
    let alert = &row.alert;
    let rule = shared.rules.get(alert.rule.as_str());
    let is_patient = rule.is_none_or(|rule| rule.by == By::Patient);
    json!({
        "id": alert.id.to_string(),
        "rule": alert.rule,
        "title": rule.map(|rule| &rule.title.en),
        "title_zh": rule.map(|rule| &rule.title.zh),
        "level": rule.map(|rule| rule.level.name()),
        "about": (!is_patient).then(|| alert.about.to_string()),
        "found": alert.found,
        "limit": alert.limit,
        "raised_ms": alert.raised_ms,
        "member": shared.organisation,
        "chain": chain,
    })
}

/// Waits until a pause is over, or without one until there is something to post.
fn wait(shared: &Shared, stop: &watch::Receiver<bool>, pause: Option<Duration>) {
    let since = Instant::now();
    let mut store = lock(&shared.store);
    while !*stop.borrow() {
        let left = match pause {
            Some(pause) => pause.saturating_sub(since.elapsed()),
            // If the database fails, the next attempt says so.
            None if store.next_post().map_or(true, |found| found.is_some()) => return,
            None => MAX_BACKOFF,
        };
        if left.is_zero() {
            return;
        }
        let woken = shared.posts.wait_timeout(store, left);
        store = woken.unwrap_or_else(std::sync::PoisonError::into_inner).0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attempts_last_about_a_day() {
        let all: Duration = (1..ATTEMPTS).map(pause).sum();
        let hours = all.as_secs() / 3600;
        assert!((20..30).contains(&hours), "{hours}");
        assert_eq!(pause(1), INITIAL_BACKOFF);
    }
}
