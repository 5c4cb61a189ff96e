//! Background work that continues when its page is closed.

use std::{
    future::Future,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use tokio::{sync::watch, task::AbortHandle, time::timeout};

use super::tools::Failed;

/// How long a page waits for a job before it shows the progress.
pub(super) const PAGE_TIMEOUT: Duration = Duration::from_millis(1500);

/// The same for a page that shows the progress in place.
pub(super) const LIVE_TIMEOUT: Duration = Duration::from_millis(600);

/// The result of a job.
pub(super) type Outcome<T> = Result<Arc<T>, Failed>;

/// Dropping a job cancels it.
pub(super) struct Job<T> {
    began: Instant,
    /// The input bytes that are done.
    progress: Arc<AtomicU64>,
    outcome: watch::Receiver<Option<Outcome<T>>>,
    task: AbortHandle,
}

impl<T: Send + Sync + 'static> Job<T> {
    /// Starts a job.
    pub(super) fn start(work: impl Future<Output = Result<T, Failed>> + Send + 'static) -> Self {
        Self::tracked(Arc::default(), work)
    }

    /// Starts a job that counts its input bytes in `progress`.
    pub(super) fn tracked(
        progress: Arc<AtomicU64>,
        work: impl Future<Output = Result<T, Failed>> + Send + 'static,
    ) -> Self {
        let (tell, outcome) = watch::channel(None);
        let task = tokio::spawn(async move {
            let done = work.await.map(Arc::new);
            tell.send_replace(Some(done));
        });
        Self { began: Instant::now(), progress, outcome, task: task.abort_handle() }
    }

    /// The outcome, if there is one within this time.
    pub(super) async fn outcome(&self, within: Duration) -> Option<Outcome<T>> {
        timeout(within, self.finished()).await.ok()
    }

    pub(super) async fn finished(&self) -> Outcome<T> {
        let mut receiver = self.outcome.clone();
        let outcome = receiver.wait_for(Option::is_some).await.ok().and_then(|it| (*it).clone());
        outcome.unwrap_or_else(|| Err(Failed::stopped()))
    }

    /// The outcome, without waiting.
    pub(super) fn peek(&self) -> Option<Outcome<T>> {
        let has_ended = self.outcome.has_changed().is_err();
        self.outcome.borrow().clone().or_else(|| has_ended.then(|| Err(Failed::stopped())))
    }

    /// `None` while it is running.
    pub(super) fn succeeded(&self) -> Option<bool> {
        self.peek().map(|outcome| outcome.is_ok())
    }

    pub(super) fn has_failed(&self) -> bool {
        matches!(self.peek(), Some(Err(_)))
    }

    pub(super) fn cancel(&self) {
        self.task.abort();
    }

    /// The percentage of `total` bytes that is done; `None` in the phases that count no bytes.
    pub(super) fn share(&self, total: u64) -> Option<u64> {
        let done = self.progress.load(Ordering::Relaxed);
        (done * 100).checked_div(total).filter(|percent| (1..99).contains(percent))
    }

    /// For how long it has been running.
    pub(super) fn seconds(&self) -> u64 {
        self.began.elapsed().as_secs()
    }
}

/// A job that starts when a page first asks for it.
pub(super) struct OnDemand<T>(Mutex<Option<Arc<Job<T>>>>);

impl<T: Send + Sync + 'static> OnDemand<T> {
    pub(super) fn new() -> Self {
        Self(Mutex::default())
    }

    pub(super) fn get_or_start(&self, start: impl FnOnce() -> Job<T>) -> Arc<Job<T>> {
        let mut job = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(job.get_or_insert_with(|| Arc::new(start())))
    }

    /// Cancels the job unless it has finished. The next request starts it again.
    pub(super) fn stop(&self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take_if(|job| job.peek().is_none());
    }
}

impl<T> Drop for Job<T> {
    fn drop(&mut self) {
        self.task.abort();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slow_job_is_waited_for_again() {
        let job = Job::start(async {
            tokio::time::sleep(Duration::from_millis(60)).await;
            Ok(7)
        });
        assert_eq!(job.outcome(Duration::ZERO).await, None);
        assert_eq!(job.outcome(Duration::from_secs(9)).await, Some(Ok(Arc::new(7))));
    }
}
