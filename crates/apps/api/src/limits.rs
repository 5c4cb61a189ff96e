//! Limits the work that the API does at the same time. Requests above a limit are refused or wait.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};

use crate::problem::Problem;

/// The maximum number of requests in progress.
const REQUESTS: usize = 1024;

/// The number of these that may wait for a block, so that there is room for others.
const WAITING: usize = 768;

/// The maximum number of requests from other members' nodes. They have their own limit, so that
/// other clients cannot displace them.
const MEMBERS: usize = 256;

/// The number of large bodies, of up to 9 MiB, that are read at the same time. Other members' nodes
/// have as many again.
const UPLOADS: usize = 16;

/// The number of concurrent queries to the index. Each needs a thread, and custody needs some
/// threads too.
const QUERIES: usize = 8;

/// The number of submissions that are passed to the node at the same time.
const SUBMISSIONS: usize = 16;

/// The number of shards, of up to 9 MiB, that are transferred at the same time for other members'
/// nodes. People of this organisation have as many again, since their requests can wait for other
/// nodes.
const TRANSFERS: usize = 16;

/// The number of clients of live events that read missed ones from the index at the same time. They
/// may be many, and others need the index too.
const CATCHING_UP: usize = 2;

/// The number of releases that are decrypted for browsers at the same time.
const DOWNLOADS: usize = 8;

/// The limits of a node's API. Dropping a permit frees its place.
pub(crate) struct Limits {
    requests: Arc<Semaphore>,
    member_requests: Arc<Semaphore>,
    waiting: Arc<Semaphore>,
    uploads: Arc<Semaphore>,
    member_uploads: Arc<Semaphore>,
    submissions: Semaphore,
    queries: Semaphore,
    catching_up: Semaphore,
    transfers: Arc<Semaphore>,
    member_transfers: Arc<Semaphore>,
    downloads: Arc<Semaphore>,
}

// INVARIANT: the semaphores are never closed, so that waiting for a permit does not fail.
impl Limits {
    pub(crate) fn new() -> Self {
        Self {
            requests: Arc::new(Semaphore::new(REQUESTS)),
            member_requests: Arc::new(Semaphore::new(MEMBERS)),
            waiting: Arc::new(Semaphore::new(WAITING)),
            uploads: Arc::new(Semaphore::new(UPLOADS)),
            member_uploads: Arc::new(Semaphore::new(UPLOADS)),
            submissions: Semaphore::new(SUBMISSIONS),
            queries: Semaphore::new(QUERIES),
            catching_up: Semaphore::new(CATCHING_UP),
            transfers: Arc::new(Semaphore::new(TRANSFERS)),
            member_transfers: Arc::new(Semaphore::new(TRANSFERS)),
            downloads: Arc::new(Semaphore::new(DOWNLOADS)),
        }
    }

    /// Admits a request. Other members' nodes have their own limit.
    pub(crate) fn request(&self, of_member: bool) -> Result<OwnedSemaphorePermit, Problem> {
        try_acquire(if of_member { &self.member_requests } else { &self.requests })
    }

    /// Admits the download of a release.
    pub(crate) fn download(&self) -> Result<OwnedSemaphorePermit, Problem> {
        try_acquire(&self.downloads)
    }

    /// Admits a request that waits for a block.
    pub(crate) fn waiting(&self) -> Result<OwnedSemaphorePermit, Problem> {
        try_acquire(&self.waiting)
    }

    /// Waits until a client of live events may read missed ones from the index.
    pub(crate) async fn catching_up(&self) -> Result<SemaphorePermit<'_>, Problem> {
        self.catching_up.acquire().await.map_err(|_| Problem::of("node.busy"))
    }

    /// Waits until a large body may be read. Other members' nodes have their own limit.
    pub(crate) async fn upload(&self, of_member: bool) -> Result<OwnedSemaphorePermit, Problem> {
        acquire(if of_member { &self.member_uploads } else { &self.uploads }).await
    }

    /// Waits until a shard may be transferred. Other members' nodes have their own limit.
    pub(crate) async fn transfer(&self, of_member: bool) -> Result<OwnedSemaphorePermit, Problem> {
        acquire(if of_member { &self.member_transfers } else { &self.transfers }).await
    }

    /// Waits until transactions may be passed to the node.
    pub(crate) async fn submission(&self) -> Result<SemaphorePermit<'_>, Problem> {
        self.submissions.acquire().await.map_err(|_| Problem::of("node.busy"))
    }

    /// Waits until the index may be queried.
    pub(crate) async fn query(&self) -> Result<SemaphorePermit<'_>, Problem> {
        self.queries.acquire().await.map_err(|_| Problem::of("node.busy"))
    }
}

async fn acquire(limit: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit, Problem> {
    limit.clone().acquire_owned().await.map_err(|_| Problem::of("node.busy"))
}

/// A permit, or a problem that says when to try again.
fn try_acquire(limit: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit, Problem> {
    limit.clone().try_acquire_owned().map_err(|_| Problem::of("node.busy").retry_after(1))
}
