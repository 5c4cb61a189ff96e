//! The metadata of every Beacon response.

use serde_json::{Value, json};

use crate::app::App;

/// The version of the specification.
pub(super) const API_VERSION: &str = "v2.1.0";

/// The beacon's id. All nodes of a consortium show the same datasets.
pub(super) fn beacon_id(app: &App) -> String {
    format!("medveil.{}", app.node().rules().genesis().chain)
}

/// How much an answer tells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Granularity {
    /// Whether there is a dataset.
    Boolean,
    /// Which datasets there are, and how large they are.
    Count,
}

impl Granularity {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Granularity::Boolean => "boolean",
            Granularity::Count => "count",
        }
    }
}

/// The meta section of an answer to a request.
pub(super) fn of_request(
    app: &App,
    granularity: Granularity,
    requested: &str,
    filters: &[&str],
    (skip, limit): (u32, u32),
) -> Value {
    let schemas = json!([{ "entityType": "dataset", "schema": "beacon-dataset-v2.0.0" }]);
    json!({
        "beaconId": beacon_id(app),
        "apiVersion": API_VERSION,
        "returnedSchemas": schemas,
        "returnedGranularity": granularity.name(),
        "receivedRequestSummary": {
            "apiVersion": API_VERSION,
            "requestedSchemas": [],
            "filters": filters,
            "pagination": { "skip": skip, "limit": limit },
            "requestedGranularity": requested,
        },
    })
}
