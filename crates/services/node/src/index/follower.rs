//! The task that follows the chain.

use std::{sync::Arc, thread, time::Duration};

use medveil_chain::Block;
use medveil_engine::{Blocks, Engine};
use tokio::sync::watch;

use super::{IndexError, lock, writer::Writer};

/// A thread that passes final blocks to the writer.
pub(crate) struct Follower {
    stop: watch::Sender<bool>,
    thread: std::sync::Mutex<Option<thread::JoinHandle<()>>>,
}

/// The maximum number of transactions that are written at once, unless a single block has more.
const BATCH: usize = 4096;

/// The maximum number of blocks that are written at once.
const BLOCKS: usize = 256;

/// The pause before another attempt if the disk was full, and the number of attempts between two
/// messages in the log.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
const LOG_EVERY: u64 = 60;

impl Follower {
    /// Starts to follow the chain.
    pub(crate) fn start(
        engine: Engine,
        writer: Writer,
        from: watch::Receiver<super::Progress>,
    ) -> Result<Self, IndexError> {
        let (stop, stopped) = watch::channel(false);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
        let thread = thread::Builder::new()
            .name("medveil-index".into())
            .spawn(move || runtime.block_on(follow(engine, writer, from, stopped)))?;
        Ok(Self { stop, thread: std::sync::Mutex::new(Some(thread)) })
    }

    /// Waits until all blocks from the engine are written. The engine must be stopped before.
    pub(crate) fn join(&self) {
        let thread = lock(&self.thread).take();
        if let Some(thread) = thread {
            // If the thread panicked, it has already reported it.
            let _ = thread.join();
        }
    }
}

impl Drop for Follower {
    /// Nobody uses the node any more, so the thread soon ends and releases the engine.
    fn drop(&mut self) {
        let _ = self.stop.send(true);
    }
}

async fn follow(
    engine: Engine,
    mut writer: Writer,
    progress: watch::Receiver<super::Progress>,
    mut stop: watch::Receiver<bool>,
) {
    let height = || progress.borrow().height;
    loop {
        let mut blocks = engine.blocks(height() + 1).await;
        loop {
            let block = tokio::select! {
                block = blocks.next() => block,
                _ = stop.changed() => return,
            };
            let Some(block) = block else { break };
            let batch = batch(block, &mut blocks).await;
            if !write(&mut writer, &batch, &engine, &mut stop).await {
                return;
            }
        }
        if !engine.is_running() {
            return;
        }
        // The next block is no longer available. Either this node started from a snapshot, or
        // blocks were pruned while the index was missing.
        if let Some(first) = first_available(&engine, height() + 1).await
            && first > height() + 1
        {
            tracing::warn!(from = first, "earlier blocks are not kept: the index begins here");
            if let Err(error) = writer.skip_to(first) {
                tracing::error!(%error, "indexing has stopped");
                writer.halt(error.to_string());
                return;
            }
        }
        tokio::select! {
            _ = tokio::time::sleep(Duration::from_millis(100)) => {}
            _ = stop.changed() => return,
        }
    }
}

/// Writes blocks, and repeats this as long as the disk is full. `false` means that the index has
/// halted or the node is stopping.
async fn write(
    writer: &mut Writer,
    batch: &[Arc<Block>],
    engine: &Engine,
    stop: &mut watch::Receiver<bool>,
) -> bool {
    for attempt in 0u64.. {
        let Err(error) = writer.apply(batch) else { return true };
        let is_passing = writer.recover(&error);
        writer.halt(error.to_string());
        if !is_passing {
            tracing::error!(%error, "indexing has stopped");
            return false;
        }
        if attempt.is_multiple_of(LOG_EVERY) {
            tracing::error!(%error, "failed to write the index; retrying");
        }
        tokio::select! {
            _ = tokio::time::sleep(RETRY_INTERVAL) => {}
            _ = stop.changed() => return false,
        }
        if !engine.is_running() {
            return false;
        }
    }
    false
}

/// Collects a block and the next ones that are already available.
async fn batch(first: Arc<Block>, blocks: &mut Blocks) -> Vec<Arc<Block>> {
    let mut transactions = first.body().transactions.len();
    let mut batch = vec![first];
    while transactions < BATCH && batch.len() < BLOCKS {
        let next = tokio::select! {
            biased;
            block = blocks.next() => block,
            _ = std::future::ready(()) => None,
        };
        // The end of the stream is noticed again when the next block is awaited.
        let Some(block) = next else { break };
        transactions += block.body().transactions.len();
        batch.push(block);
    }
    batch
}

/// The lowest height from `from` on whose block the node has; `None` if it has none.
pub(crate) async fn first_available(engine: &Engine, from: u64) -> Option<u64> {
    let tip = engine.status().await?.tip?.height;
    if tip < from {
        return None;
    }
    engine.block(tip).await?;
    // INVARIANT: the block at `high` is available. Only the first blocks are pruned.
    let (mut low, mut high) = (from, tip);
    while low < high {
        let middle = low + (high - low) / 2;
        match engine.block(middle).await {
            Some(_) => high = middle,
            None => low = middle + 1,
        }
    }
    Some(high)
}
