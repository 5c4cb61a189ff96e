//! The runtime for commonware's consensus and its requests to peers, with later deadlines.
//!
//! Commonware fixes its timeouts when an actor starts, and waits for each with
//! [`Clock::sleep_until`]. So this is the one place where they can change while the actor runs.

use std::{
    fmt::Display,
    ops::RangeInclusive,
    sync::Arc,
    time::{Duration, SystemTime},
};

use commonware_runtime::{
    BlobVersion, Clock, Error, Handle, Metrics, Name, Spawner, Storage, Supervisor,
    signal::Signal,
    telemetry::metrics::{Metric, Registered},
};
use rand_core::{TryCryptoRng, TryRng};

use crate::{application::Core, node::Runtime};

/// A runtime that adds the backoff to every deadline, and passes everything else on.
pub(crate) struct Extended<E> {
    inner: E,
    timer: Arc<Timer<E>>,
}

struct Timer<E> {
    clock: E,
    core: Arc<Core>,
    /// A leader's time after a rest; `None` if deadlines do not wait for leaders.
    grace: Option<Duration>,
}

impl<E: Runtime> Extended<E> {
    /// With a `grace`, no deadline expires while the chain rests, or within that time afterwards.
    pub(crate) fn new(inner: E, core: Arc<Core>, grace: Option<Duration>) -> Self {
        let timer = Arc::new(Timer { clock: inner.child("timer"), core, grace });
        Self { inner, timer }
    }
}

impl<E: Runtime> Timer<E> {
    async fn wait(self: Arc<Self>, deadline: SystemTime) {
        let rest = &self.core.activity.rest;
        let Some(grace) = self.grace else {
            let extended = deadline.checked_add(self.core.backoff.extension());
            return self.clock.sleep_until(extended.unwrap_or(deadline)).await;
        };
        let extension = self.core.backoff.extension() + self.core.slowness();
        loop {
            // Registers before it looks at the rest, so that no change is missed in between.
            let changed = rest.changed.notified();
            let now = self.clock.current();
            let due = rest.postpone(deadline, grace, now);
            let due = due.checked_add(extension).unwrap_or(due);
            commonware_macros::select! {
                // A stream of changes must not hold off a deadline that has passed.
                _ = changed => { if due <= now { return; } },
                _ = self.clock.sleep_until(due) => { return; },
            }
        }
    }
}

impl<E: Runtime> Clock for Extended<E> {
    fn current(&self) -> SystemTime {
        self.inner.current()
    }

    fn sleep(&self, duration: Duration) -> impl Future<Output = ()> + Send + 'static + use<E> {
        self.inner.sleep(duration)
    }

    fn sleep_until(
        &self,
        deadline: SystemTime,
    ) -> impl Future<Output = ()> + Send + 'static + use<E> {
        self.timer.clone().wait(deadline)
    }
}

impl<E: Runtime> governor::clock::Clock for Extended<E> {
    type Instant = SystemTime;

    fn now(&self) -> SystemTime {
        self.inner.current()
    }
}

impl<E: Runtime> governor::clock::ReasonablyRealtime for Extended<E> {}

impl<E: Runtime> Supervisor for Extended<E> {
    fn name(&self) -> Name {
        self.inner.name()
    }

    fn child(&self, label: &'static str) -> Self {
        Self { inner: self.inner.child(label), timer: self.timer.clone() }
    }

    fn with_attribute(self, key: &'static str, value: impl Display) -> Self {
        Self { inner: self.inner.with_attribute(key, value), timer: self.timer }
    }
}

impl<E: Runtime> Spawner for Extended<E> {
    fn shared(self, blocking: bool) -> Self {
        Self { inner: self.inner.shared(blocking), timer: self.timer }
    }

    fn dedicated(self) -> Self {
        Self { inner: self.inner.dedicated(), timer: self.timer }
    }

    fn spawn<F, Fut, T>(self, task: F) -> Handle<T>
    where
        F: FnOnce(Self) -> Fut + Send + 'static,
        Fut: Future<Output = T> + Send + 'static,
        T: Send + 'static,
    {
        let timer = self.timer;
        self.inner.spawn(move |inner| task(Self { inner, timer }))
    }

    async fn stop(self, value: i32, timeout: Option<Duration>) -> Result<(), Error> {
        self.inner.stop(value, timeout).await
    }

    fn stopped(&self) -> Signal {
        self.inner.stopped()
    }
}

impl<E: Runtime> Metrics for Extended<E> {
    fn register<N: Into<String>, H: Into<String>, M: Metric>(
        &self,
        name: N,
        help: H,
        metric: M,
    ) -> Registered<M> {
        self.inner.register(name, help, metric)
    }

    fn encode(&self) -> String {
        self.inner.encode()
    }
}

impl<E: Runtime> TryRng for Extended<E> {
    type Error = <E as TryRng>::Error;

    fn try_next_u32(&mut self) -> Result<u32, Self::Error> {
        self.inner.try_next_u32()
    }

    fn try_next_u64(&mut self) -> Result<u64, Self::Error> {
        self.inner.try_next_u64()
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Self::Error> {
        self.inner.try_fill_bytes(bytes)
    }
}

impl<E: Runtime> TryCryptoRng for Extended<E> {}

impl<E: Runtime> Storage for Extended<E> {
    type Blob = E::Blob;

    async fn open_versioned(
        &self,
        partition: &str,
        name: &[u8],
        versions: RangeInclusive<BlobVersion>,
    ) -> Result<(Self::Blob, u64, BlobVersion), Error> {
        self.inner.open_versioned(partition, name, versions).await
    }

    async fn remove(&self, partition: &str, name: Option<&[u8]>) -> Result<(), Error> {
        self.inner.remove(partition, name).await
    }

    async fn scan(&self, partition: &str) -> Result<Vec<Vec<u8>>, Error> {
        self.inner.scan(partition).await
    }
}
