//! Finds a transaction, and waits until it is final.

use std::time::Duration;

use medveil_engine::Whereabouts;
use medveil_ledger::Digest;
use medveil_node::index::TransactionRow;
use tokio::time::{Instant, timeout_at};

use crate::{app::App, problem::Problem};

/// The place of a transaction.
#[derive(Debug)]
pub(crate) enum TransactionState {
    /// It is in a final block.
    Final(Box<TransactionRow>),
    /// It waits for a block.
    Waiting,
    /// This node does not know it, or it has expired.
    Unknown,
}

/// The longest time that the index needs for a final block.
const INDEXING: Duration = Duration::from_secs(10);

/// Looks for a transaction.
pub(crate) async fn find(app: &App, id: Digest) -> Result<TransactionState, Problem> {
    // Subscribes before it reads the index, so that no block is missed in between.
    let indexed = app.node().index().wait_for(id);
    if let Some(row) = app.index(move |index| index.transaction(id)).await? {
        return Ok(TransactionState::Final(Box::new(row)));
    }
    match app.node().engine().find(id.0.into()).await {
        Some(Whereabouts::Waiting) => Ok(TransactionState::Waiting),
        None => Ok(TransactionState::Unknown),
        Some(Whereabouts::Included) => {
            // Its block will soon be indexed.
            let _ = timeout_at(Instant::now() + INDEXING, indexed).await;
            Ok(match app.index(move |index| index.transaction(id)).await? {
                Some(row) => TransactionState::Final(Box::new(row)),
                None => TransactionState::Unknown,
            })
        }
    }
}

/// Waits until a transaction is in a final block. It waits for `wait` at most, and no longer than a
/// block may include the transaction. If too many requests are waiting already, it answers at once.
pub(crate) async fn until_final(
    app: &App,
    id: Digest,
    wait: Duration,
    expires: Option<u64>,
) -> Result<TransactionState, Problem> {
    let Ok(_room) = app.limits().waiting() else { return find(app, id).await };
    let deadline = Instant::now() + wait;
    let mut progress = app.node().index().progress();
    loop {
        let indexed = app.node().index().wait_for(id);
        let height = progress.borrow_and_update().height;
        match find(app, id).await? {
            TransactionState::Waiting if expires.is_none_or(|expires| height < expires) => {}
            found => return Ok(found),
        }
        tokio::select! {
            // If the sender is gone, the index has halted, and the answer is what is known.
            _ = indexed => {}
            () = expired(&mut progress, expires) => {}
            () = app.closed() => return Ok(TransactionState::Waiting),
            () = tokio::time::sleep_until(deadline) => return find(app, id).await,
        }
    }
}

/// Waits until everything up to a height is indexed. Without a height, it never returns.
async fn expired(
    progress: &mut tokio::sync::watch::Receiver<medveil_node::index::Progress>,
    height: Option<u64>,
) {
    match height {
        Some(height) => {
            let _ = progress.wait_for(|progress| progress.height >= height).await;
        }
        None => std::future::pending().await,
    }
}
