//! The thread that gives final blocks to the watch.

use std::{sync::Arc, thread, time::Duration};

use medveil_alerts::{Entry, Place, Watch};
use medveil_chain::Block;
use medveil_engine::Engine;
use medveil_ledger::{Action, Canonical as _, Digest, Event, Transaction};
use tokio::sync::watch;

use super::{Shared, StoreError, lock};
use crate::{clock, index::first_available};

/// The number of blocks after which the watch is saved. After a crash, at most so many are read
/// again.
const SAVED_EVERY: u64 = 1000;

/// Alerts about older events are not posted: a node that begins to watch an old chain finds many at
/// once.
const POSTED_MS: u64 = 24 * 3_600_000;

/// The pause before another attempt if the database cannot be used.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

pub(super) fn start(
    engine: Engine,
    shared: Arc<Shared>,
    stop: watch::Receiver<bool>,
) -> std::io::Result<thread::JoinHandle<()>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
    thread::Builder::new()
        .name("medveil-alerts".into())
        .spawn(move || runtime.block_on(run(&engine, &shared, stop)))
}

/// Follows the chain until the node ends. After a fault, continues from what was saved.
async fn run(engine: &Engine, shared: &Shared, mut stop: watch::Receiver<bool>) {
    while engine.is_running() && !*stop.borrow() {
        if let Err(error) = follow(engine, shared, &mut stop).await {
            tracing::error!(%error, "restarting the alert service");
        }
        tokio::select! {
            () = tokio::time::sleep(RETRY_INTERVAL) => {}
            _ = stop.changed() => return,
        }
    }
}

async fn follow(
    engine: &Engine,
    shared: &Shared,
    stop: &mut watch::Receiver<bool>,
) -> Result<(), StoreError> {
    let saved = lock(&shared.store).saved()?;
    let (mut height, mut kept) = (saved.height, saved.height);
    let mut watch = match saved.watch.as_slice() {
        [] => Watch::new(shared.rules.clone()),
        bytes => Watch::load(shared.rules.clone(), bytes).unwrap_or_else(|error| {
            // Everybody's usual activity is learnt again. Alerts and decisions are kept.
            tracing::warn!(%error, "resetting the alert state");
            Watch::new(shared.rules.clone())
        }),
    };
    loop {
        let mut blocks = engine.blocks(height + 1).await;
        loop {
            let block = tokio::select! {
                block = blocks.next() => block,
                _ = stop.changed() => None,
            };
            let Some(block) = block else { break };
            see(&mut watch, &block, shared)?;
            height = block.height();
            lock(&shared.store).height = height;
            if height >= kept + SAVED_EVERY {
                let bytes = watch.save();
                lock(&shared.store).save(height, &bytes)?;
                kept = height;
            }
        }
        if *stop.borrow() || !engine.is_running() {
            let bytes = watch.save();
            return lock(&shared.store).save(height, &bytes);
        }
        // Earlier blocks are not kept, or this node started from a snapshot.
        if let Some(first) = first_available(engine, height + 1).await
            && first > height + 1
        {
            tracing::warn!(
                from = first,
                "earlier blocks are missing: alerts resume at this height"
            );
            height = first - 1;
        }
        tokio::select! {
            () = tokio::time::sleep(Duration::from_millis(100)) => {}
            _ = stop.changed() => {}
        }
    }
}

/// Gives a block to the watch, and keeps what it finds.
fn see(watch: &mut Watch, block: &Block, shared: &Shared) -> Result<(), StoreError> {
    let (header, body) = (block.header(), block.body());
    let height = header.height;
    // The index halts at an entry that cannot be read, and says so. Here it is only left out.
    let actions: Vec<(Digest, Action)> = match body.events.is_empty() {
        true => Vec::new(),
        false => body
            .transactions
            .iter()
            .filter_map(|bytes| Transaction::decode(bytes).ok())
            .map(|transaction| (transaction.digest(), transaction.body().action.clone()))
            .collect(),
    };
    let events: Vec<(Place, Event)> = body
        .events
        .iter()
        .zip(0u16..)
        .filter_map(|(bytes, index)| Some((Place { height, index }, Event::decode(bytes).ok()?)))
        .collect();
    // Events stand in the order of their transactions.
    let mut causes = actions.iter().peekable();
    let mut entries = Vec::with_capacity(events.len());
    for (at, event) in &events {
        if let Some(cause) = event.transaction {
            while causes.next_if(|(id, _)| *id != cause).is_some() {}
        }
        let action = causes.peek().copied().filter(|(id, _)| Some(*id) == event.transaction);
        entries.push(Entry { at: *at, event, action: action.map(|(_, action)| action) });
    }
    let found = watch.block(header.time, entries);
    let frozen = events.iter().filter(|(_, event)| event.kind == "freeze.frozen");
    if !found.is_empty() {
        let now_ms = clock::now_ms();
        for alert in found.iter().filter(|alert| alert.last_ms == alert.raised_ms) {
            // The subject stays in the database: handles of patients do not belong in the log.
            tracing::warn!(
                id = %alert.id, rule = %alert.rule, total = alert.total, "early warning"
            );
        }
        lock(&shared.store).add(&found, |time_ms| time_ms.saturating_add(POSTED_MS) >= now_ms)?;
        shared.posts.notify_all();
    }
    for (at, event) in frozen {
        lock(&shared.store).frozen(&event.object, *at, header.time)?;
    }
    Ok(())
}
