//! Dataset discovery with [GA4GH Beacon v2](https://docs.genomebeacons.org/).
//!
//! A beacon usually tells how many people have a variant. The ledger has no data about people, so
//! this one tells only which datasets are registered, how large they are, and for which purposes
//! the open contracts permit their use.

mod datasets;
mod errors;
mod framework;
mod info;
mod meta;

use axum::{Router, routing::get};

use crate::app::App;

pub(crate) use errors::with_errors;

/// The routes of the beacon.
pub(crate) fn routes() -> Router<App> {
    Router::new()
        .route("/beacon", get(info::info))
        .route("/beacon/info", get(info::info))
        .route("/beacon/service-info", get(info::service_info))
        .route("/beacon/configuration", get(framework::configuration))
        .route("/beacon/entry_types", get(framework::entry_types))
        .route("/beacon/map", get(framework::map))
        .route("/beacon/filtering_terms", get(framework::filtering_terms))
        .route("/beacon/datasets", get(datasets::get))
}
