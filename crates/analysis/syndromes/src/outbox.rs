//! The published counts of a running stream, for the thread that sends them to the office.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::counts::Cell;

/// Everything that was published, by day and cell.
pub type DayTotals = BTreeMap<(i32, Cell), DayTotal>;

/// The published cases of a day so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DayTotal {
    /// Noise may make it negative.
    pub cases: i32,
    /// With noise: the hours of the day that it covers.
    pub hours: Option<u8>,
}

/// A view of a stream that has nothing unpublished.
pub struct Outbox {
    source: [u8; 32],
    totals: Mutex<Arc<DayTotals>>,
    last_visit: Mutex<Instant>,
    idle_timeout: Option<Duration>,
}

impl Outbox {
    pub(crate) fn new(source: [u8; 32], totals: DayTotals, idle_timeout: Option<Duration>) -> Self {
        let (totals, last_visit) = (Mutex::new(Arc::new(totals)), Mutex::new(Instant::now()));
        Self { source, totals, last_visit, idle_timeout }
    }

    /// Identifies the stream's folder, also after a restart.
    pub fn source(&self) -> [u8; 32] {
        self.source
    }

    /// The totals. It is the same allocation until more is published.
    pub fn totals(&self) -> Arc<DayTotals> {
        Arc::clone(&lock(&self.totals))
    }

    /// Whether visits have stopped coming.
    pub fn is_idle(&self) -> bool {
        self.idle_timeout.is_some_and(|timeout| lock(&self.last_visit).elapsed() > timeout)
    }

    pub(crate) fn publish(&self, totals: DayTotals) {
        *lock(&self.totals) = Arc::new(totals);
    }

    pub(crate) fn note_visit(&self) {
        *lock(&self.last_visit) = Instant::now();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
