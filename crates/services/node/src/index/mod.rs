//! The read model: an SQLite database beside the chain, for searches and lists.
//!
//! It is built from final blocks alone, each of which is added exactly once. If it is deleted, it
//! is rebuilt identically. It contains no rules. It only knows which transactions, events and
//! objects exist and where, but not which values are in force. Those come from the state, which can
//! prove them.
//!
//! ```text
//!  engine.blocks(height + 1) --> Follower (a thread) --> Writer: one SQLite transaction
//!                                                          |     for several blocks
//!            watch of the height, events, waiters <--------+
//!                                                          |
//!                                                      index.sqlite (WAL)
//!                                                          |
//!                         Index (any thread) <-------------+  a few read-only connections
//! ```
//!
//! | module | subject |
//! |---|---|
//! | [`schema`] | the tables, and when they are rebuilt |
//! | `writer`, `bulk` | the entries for a block; inserts of many rows |
//! | `query`, `list`, `rows` | lists and searches; their SQL statements; their rows and filters |
//! | `documents` | audit entries that bind documents |
//! | `activity` | monthly counts of what members send to each other; open deletions |
//! | `follower` | the task that follows the chain |
//! | `runs`, `names`, `place` | places by digest; names as numbers; places in the chain |
//! | `facts`, `mention` | facts of events in compact form; objects that events mention |
//! | `waiters` | requests that wait for a transaction |

mod activity;
mod bulk;
mod documents;
mod facts;
mod follower;
mod list;
mod mention;
mod names;
mod place;
mod query;
mod rows;
mod runs;
pub mod schema;
mod waiters;
mod writer;

#[cfg(test)]
mod tests;

use std::{
    path::PathBuf,
    sync::{Arc, Condvar, Mutex, PoisonError, RwLock},
};

use medveil_ledger::{ChainId, Digest};
use rusqlite::Connection;
use tokio::sync::{broadcast, oneshot, watch};

use crate::Rules;
use crate::mutex::lock;

pub use activity::{ActivityCount, ActivityFilter, ActivityRow};
pub(crate) use follower::{Follower, first_available};
pub use place::Place;
pub use rows::{
    BlockRow, EventFilter, EventRow, ObjectFilter, ObjectRow, Page, Times, TransactionFilter,
    TransactionRow,
};
pub use writer::BlockEvents;

use names::Names;
use runs::Recents;
use waiters::Waiters;
use writer::Writer;

/// The reason why the index cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum IndexError {
    /// The file belongs to another chain.
    #[error("the index is of the chain {found}, not of {expected}")]
    OtherChain {
        /// The chain in the file.
        found: ChainId,
        /// The node's chain.
        expected: ChainId,
    },
    /// The database returned an error.
    #[error("the index cannot be used: {0}")]
    Database(#[from] rusqlite::Error),
    /// The system did not provide the folder or a thread.
    #[error("the index cannot be used: {0}")]
    System(#[from] std::io::Error),
    /// A block does not follow the last indexed one.
    #[error("block {found} does not follow the indexed height {height}")]
    Gap {
        /// The indexed height.
        height: u64,
        /// The height of the block.
        found: u64,
    },
    /// A final block contains an entry that this program cannot read.
    #[error("block {height} has a {what} at {index} that cannot be read")]
    Unreadable {
        /// The height of the block.
        height: u64,
        /// The kind of the entry.
        what: &'static str,
        /// The place of the entry in its list.
        index: usize,
    },
}

/// The read model of a node. Clones are handles on the same one.
///
/// The queries block the calling thread for a moment. In a task, call them in `spawn_blocking`.
#[derive(Clone)]
pub struct Index(Arc<Inner>);

struct Inner {
    path: PathBuf,
    readers: Mutex<Readers>,
    returned: Condvar,
    names: RwLock<Names>,
    recents: RwLock<Recents>,
    progress: watch::Sender<Progress>,
    events: broadcast::Sender<Arc<BlockEvents>>,
    waiters: Waiters,
}

/// The progress of the index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The first height that is indexed. It is 1, or the first block that this node has.
    pub since: u64,
    /// The last height that is indexed.
    pub height: u64,
    /// The reason why the index has halted, if it has.
    pub halted: Option<String>,
}

#[derive(Default)]
struct Readers {
    idle: Vec<Connection>,
    made: usize,
}

/// The maximum number of read-only connections.
const READERS: usize = 4;

/// The number of blocks of events by which a subscriber may be behind.
const EVENTS: usize = 16;

impl Index {
    /// Opens the index of a chain, or creates it.
    ///
    /// # Errors
    /// [`IndexError::OtherChain`], or an error if the file cannot be used.
    pub(crate) fn open(
        path: PathBuf,
        rules: &Rules,
        chain: &medveil_chain::Genesis,
    ) -> Result<(Self, Writer), IndexError> {
        let connection = schema::open(&path, rules, chain)?;
        let names = Names::load(&connection)?;
        let recents = Recents::load(&connection)?;
        let progress = schema::progress(&connection)?;
        let index = Self(Arc::new(Inner {
            path,
            readers: Mutex::default(),
            returned: Condvar::new(),
            names: RwLock::new(names),
            recents: RwLock::new(recents),
            progress: watch::Sender::new(progress),
            events: broadcast::Sender::new(EVENTS),
            waiters: Waiters::default(),
        }));
        let writer = Writer::new(connection, index.clone())?;
        Ok((index, writer))
    }

    /// The last height that is indexed.
    pub fn height(&self) -> u64 {
        self.0.progress.borrow().height
    }

    /// Follows the progress of the index.
    pub fn progress(&self) -> watch::Receiver<Progress> {
        self.0.progress.subscribe()
    }

    /// Returns the events of each block from now on. A reader that is too slow learns how many
    /// blocks it has missed, and finds them in the index.
    pub fn events(&self) -> broadcast::Receiver<Arc<BlockEvents>> {
        self.0.events.subscribe()
    }

    /// Returns the place of a transaction once it is indexed. It may already have been indexed
    /// before this call, so search for it afterwards.
    pub fn wait_for(&self, transaction: Digest) -> oneshot::Receiver<Place> {
        self.0.waiters.add(transaction)
    }

    /// Runs a query on a single snapshot of the database.
    fn read<T>(
        &self,
        query: impl FnOnce(&Connection, &Names) -> rusqlite::Result<T>,
    ) -> Result<T, IndexError> {
        let reader = Reader::take(&self.0)?;
        let connection =
            reader.connection.as_ref().expect("it is given back when the reader is dropped");
        // Names are never removed, so all names in the snapshot are known.
        let names = self.0.names.read().unwrap_or_else(PoisonError::into_inner);
        Ok(query(connection, &names)?)
    }
}

/// A connection that is in use.
struct Reader<'a> {
    inner: &'a Inner,
    connection: Option<Connection>,
}

impl<'a> Reader<'a> {
    fn take(inner: &'a Inner) -> Result<Self, IndexError> {
        let mut readers = lock(&inner.readers);
        loop {
            if let Some(connection) = readers.idle.pop() {
                return Ok(Self { inner, connection: Some(connection) });
            }
            if readers.made < READERS {
                let connection = schema::open_reader(&inner.path)?;
                readers.made += 1;
                return Ok(Self { inner, connection: Some(connection) });
            }
            readers = inner.returned.wait(readers).unwrap_or_else(PoisonError::into_inner);
        }
    }
}

impl Drop for Reader<'_> {
    fn drop(&mut self) {
        lock(&self.inner.readers).idle.extend(self.connection.take());
        self.inner.returned.notify_one();
    }
}
