//! A command that runs while a page waits for it, or while somebody looks at another page.

use std::{
    future::Future,
    sync::Arc,
    time::{Duration, Instant},
};

use tokio::{sync::watch, task::AbortHandle, time::timeout};

use super::tools::Failed;

/// The result of a job.
pub(super) type Outcome<T> = Result<Arc<T>, Failed>;

/// A job. Whoever drops it stops it.
pub(super) struct Job<T> {
    began: Instant,
    outcome: watch::Receiver<Option<Outcome<T>>>,
    task: AbortHandle,
}

impl<T: Send + Sync + 'static> Job<T> {
    /// Starts a job.
    pub(super) fn start(work: impl Future<Output = Result<T, Failed>> + Send + 'static) -> Self {
        let (tell, outcome) = watch::channel(None);
        let task = tokio::spawn(async move {
            let done = work.await.map(Arc::new);
            tell.send_replace(Some(done));
        });
        Self { began: Instant::now(), outcome, task: task.abort_handle() }
    }

    /// The outcome, if there is one within this time.
    pub(super) async fn outcome(&self, within: Duration) -> Option<Outcome<T>> {
        let mut outcome = self.outcome.clone();
        let done = timeout(within, outcome.wait_for(Option::is_some)).await.ok()?;
        Some(match done.as_deref() {
            Ok(Some(outcome)) => outcome.clone(),
            // The task has ended without a word.
            _ => Err(Failed::stopped()),
        })
    }

    /// Whether it has ended with a failure.
    pub(super) fn has_failed(&self) -> bool {
        matches!(*self.outcome.borrow(), Some(Err(_)))
    }

    /// For how long it has been running.
    pub(super) fn seconds(&self) -> u64 {
        self.began.elapsed().as_secs()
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
