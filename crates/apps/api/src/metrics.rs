//! `GET /metrics`: the metrics of the engine and the API, in the text format of Prometheus. Labels
//! are routes and classes of statuses, never ids.

use axum::{
    extract::State,
    http::header,
    response::{IntoResponse as _, Response},
};
use medveil_node::{Warning, alerts::AlertStatus};
use prometheus_client::{
    encoding::text::encode,
    metrics::{
        family::Family,
        gauge::{ConstGauge, Gauge},
    },
    registry::Registry,
};

use crate::{app::App, health};

/// Answers the request.
pub(crate) async fn get(State(app): State<App>) -> Response {
    let mut text = app.node().engine().metrics().await;
    // The API's metrics come before the end mark of OpenMetrics.
    if let Some(end) = text.rfind("# EOF") {
        text.truncate(end);
    }
    let mut registry = Registry::with_prefix("medveil");
    app.counters().register(&mut registry);
    node(&app, &mut registry).await;
    alerts(&app, &mut registry).await;
    encode(&mut text, &registry).expect("writing into memory does not fail");
    let format = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    ([(header::CONTENT_TYPE, format)], text).into_response()
}

/// The gauges of the node, as of this scrape.
async fn node(app: &App, registry: &mut Registry) {
    let progress = app.node().index().progress().borrow().clone();
    let ready = u8::from(health::reasons(app).await.is_empty());
    let mut gauge = |name: &str, help: &str, value| gauge(registry, name, help, value);
    gauge("api_streams", "Clients that follow live events", app.live_places().taken() as u64);
    gauge("index_height", "Height of the read model", progress.height);
    gauge("index_since", "Height from which the read model knows everything", progress.since);
    gauge("ready", "Whether the node follows the chain", ready.into());
    let degraded = app.node().degraded().len() as u64;
    gauge("degraded", "Losses that limit the node's work: /readyz names them", degraded);
    let backlog = app.node().backlog();
    gauge("releases_waiting", "Granted releases that wait", backlog.waiting);
    gauge("releases_failed", "Granted releases that have failed", backlog.failed);
    let figures = app.node().figures();
    let seconds = |ms: Option<u64>| ms.map(|ms| ms / 1000);
    let foreseen = [
        ("disk_free_bytes", "Free bytes on the fullest disk", figures.disk_free),
        ("open_files", "Files that the process has open", figures.open_files),
        ("open_files_limit", "Open-file limit", figures.open_files_limit),
        (
            "certificate_ends_seconds",
            "Expiry of the TLS certificate, in Unix time",
            seconds(figures.certificate_ends_ms),
        ),
        (
            "account_certificate_ends_seconds",
            "Earliest expiry of the organisation's key certificates, in Unix time",
            seconds(figures.account_certificate_ends_ms),
        ),
    ];
    for (name, help, value) in foreseen {
        if let Some(value) = value {
            gauge(name, help, value);
        }
    }
    let warnings = app.node().warnings().await;
    let away = warnings.iter().map(|warning| match warning {
        Warning::MembersAway { away, .. } => *away,
        _ => 0,
    });
    gauge("validators_away", "Validators that are offline or do not vote", away.sum());
    if let Some(voting) = app.node().voting().await {
        gauge("validators_voting", "Validators that vote", voting.voting);
        gauge("validators_spare", "Further validators that may fail", voting.spare);
    }
    let count = (warnings.len() + app.node().undelivered().len()) as u64
        + u64::from(app.node().backlog_warning().is_some());
    gauge("warnings", "Active warnings, as listed by /readyz", count);
    if let Some(status) = app.node().engine().status().await {
        gauge("height", "Height of the chain", status.tip.map_or(0, |tip| tip.height));
        gauge("mempool_transactions", "Transactions that wait", status.mempool.transactions as u64);
        gauge("mempool_bytes", "Bytes of pending transactions", status.mempool.bytes as u64);
        gauge("validators", "Validators of the epoch", status.validators.len() as u64);
    }
}

/// The figures of early warning, if the node watches. Labels are rules and statuses, never whom an
/// alert is about.
async fn alerts(app: &App, registry: &mut Registry) {
    let Some(alerts) = app.node().alerts().cloned() else { return };
    let counts = tokio::task::spawn_blocking(move || alerts.counts()).await;
    let Ok(Ok(counts)) = counts else { return };
    let by_rule = Family::<[(&str, String); 2], Gauge>::default();
    for (rule, status, count) in &counts.alerts {
        let labels = [("rule", rule.clone()), ("status", status.name().to_owned())];
        by_rule.get_or_create(&labels).set(saturated(*count));
    }
    registry.register("alerts", "Alerts by rule and status", by_rule);
    let open = counts.alerts.iter().filter(|(_, status, _)| *status == AlertStatus::Open);
    let figures = [
        ("alerts_open", "Unacknowledged alerts", open.map(|(_, _, count)| count).sum()),
        ("alerts_height", "Height that the alert service has processed", counts.height),
        ("alerts_to_post", "Alerts that wait for the webhook", counts.to_post),
    ];
    for (name, help, value) in figures {
        gauge(registry, name, help, value);
    }
}

fn gauge(registry: &mut Registry, name: &str, help: &str, value: u64) {
    registry.register(name, help, ConstGauge::new(saturated(value)));
}

fn saturated(value: u64) -> i64 {
    value.try_into().unwrap_or(i64::MAX)
}
