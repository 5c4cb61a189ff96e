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

use crate::{backoff::Backoff, node::Runtime};

/// A runtime that adds the [`Backoff`] to every deadline, and passes everything else on.
pub(crate) struct Extended<E> {
    inner: E,
    backoff: Arc<Backoff>,
}

impl<E> Extended<E> {
    pub(crate) fn new(inner: E, backoff: Arc<Backoff>) -> Self {
        Self { inner, backoff }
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
        self.inner.sleep_until(deadline.checked_add(self.backoff.extension()).unwrap_or(deadline))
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
        Self::new(self.inner.child(label), self.backoff.clone())
    }

    fn with_attribute(self, key: &'static str, value: impl Display) -> Self {
        Self::new(self.inner.with_attribute(key, value), self.backoff)
    }
}

impl<E: Runtime> Spawner for Extended<E> {
    fn shared(self, blocking: bool) -> Self {
        Self::new(self.inner.shared(blocking), self.backoff)
    }

    fn dedicated(self) -> Self {
        Self::new(self.inner.dedicated(), self.backoff)
    }

    fn spawn<F, Fut, T>(self, task: F) -> Handle<T>
    where
        F: FnOnce(Self) -> Fut + Send + 'static,
        Fut: Future<Output = T> + Send + 'static,
        T: Send + 'static,
    {
        let backoff = self.backoff;
        self.inner.spawn(move |inner| task(Self::new(inner, backoff)))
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
