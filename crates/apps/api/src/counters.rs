//! Counters of requests and submissions, for `GET /metrics`.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use axum::http::StatusCode;
use medveil_chain::Digest;
use medveil_engine::{NotQueued, SubmitError};
use prometheus_client::{
    metrics::{counter::Counter, family::Family},
    registry::{Registry, Unit},
};

use crate::endpoints::ENDPOINTS;

type Labels<const N: usize> = [(&'static str, &'static str); N];

/// Counters of the API.
#[derive(Default)]
pub(crate) struct Counters {
    requests: Family<Labels<2>, Counter>,
    seconds: Family<Labels<1>, Counter<f64, AtomicU64>>,
    transactions: Family<Labels<1>, Counter>,
}

impl Counters {
    /// Counts a request that was answered. `route` is an index into [`ENDPOINTS`], or its length.
    pub(crate) fn answered(&self, route: usize, status: StatusCode, took: Duration) {
        let route = ("route", ENDPOINTS.get(route).map_or("other", |endpoint| endpoint.path));
        let class = match status.as_u16() {
            ..300 => "2xx",
            300..400 => "3xx",
            400..500 => "4xx",
            _ => "5xx",
        };
        self.requests.get_or_create(&[route, ("status", class)]).inc();
        self.seconds.get_or_create(&[route]).inc_by(took.as_secs_f64());
    }

    /// Counts transactions that were submitted.
    pub(crate) fn submitted(&self, answers: &[Result<Digest, SubmitError>]) {
        let (mut waiting, mut refused, mut full, mut not_queued) = (0, 0, 0, 0);
        for answer in answers {
            match answer {
                Ok(_) => waiting += 1,
                Err(SubmitError::Refused(_) | SubmitError::NoBlock | SubmitError::Stopped) => {
                    refused += 1
                }
                Err(SubmitError::NotQueued(NotQueued::Full | NotQueued::AccountFull)) => full += 1,
                Err(SubmitError::NotQueued(_)) => not_queued += 1,
            }
        }
        let counts = [
            ("waiting", waiting),
            ("refused", refused),
            ("full", full),
            ("not_queued", not_queued),
        ];
        for (result, count) in counts {
            self.transactions.get_or_create(&[("result", result)]).inc_by(count);
        }
    }

    /// Adds the counters to the registry of a scrape.
    pub(crate) fn register(&self, registry: &mut Registry) {
        // Every result is reported from zero, so that its first increase is visible.
        self.submitted(&[]);
        registry.register("api_requests", "Requests answered", self.requests.clone());
        let seconds = self.seconds.clone();
        registry.register_with_unit("api", "Time spent on requests", Unit::Seconds, seconds);
        registry.register("api_transactions", "Transactions submitted", self.transactions.clone());
    }
}
