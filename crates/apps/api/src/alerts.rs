//! `/api/v1/alerts`: misuse alerts and their triage.
//!
//! Regulators see all of it. The operators of the node's own member do, too, but not those of other
//! members, whom an alert may be about.

use std::collections::BTreeSet;

use axum::{
    extract::{Path, Request, State},
    http::request::Parts,
    response::Response,
};
use medveil_alerts::By;
use medveil_ledger::{AccountId, Digest, ObjectRef, Slug};
use medveil_node::{
    Alerts,
    alerts::{AlertFilter, AlertRow, AlertStatus, Decision, StoreError},
    clock,
    index::{EventRow, Place},
};
use medveil_protocol::{Alert, AlertDetail, Dismissal, build};

use crate::{
    access::{level::Role, visitor::Reader},
    app::App,
    body, event_queries,
    problem::Problem,
    query::{Params, bad, bad_path},
    reply,
};

/// The maximum size of a body: a reason.
const MAX_BODY: usize = 8 << 10;

const MAX_REASON: usize = Dismissal::MAX_REASON;

/// The names of all statuses, for problems and the description.
pub(crate) const STATUSES: [&str; 4] = {
    let [a, b, c, d] = AlertStatus::ALL;
    [a.name(), b.name(), c.name(), d.name()]
};

/// Lists alerts, the newest first.
pub(crate) async fn list(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let (parts, _) = request.into_parts();
    let alerts = watched(&app, &parts)?;
    let params = Params::read(&parts.uri, &["status", "rule", "about", "limit", "cursor"])?;
    let status = match params.get("status") {
        Some(name) => {
            Some(AlertStatus::named(name).ok_or_else(|| bad("status", &STATUSES.join(", ")))?)
        }
        None => None,
    };
    let filter = AlertFilter {
        status,
        rule: params.parse::<Slug>("rule", "the name of a rule")?,
        about: params.parse::<ObjectRef>("about", "`KIND/ID`, such as `account/HEX`")?,
    };
    let page = params.page::<i64>()?;
    let rows = ask(&alerts, move |alerts| alerts.list(&filter, page)).await?;
    let last = rows.last().map(|row| row.number);
    let items = rows.iter().map(|row| value(&alerts, row)).collect();
    Ok(reply::page(items, page.limit, last))
}

/// Returns an alert with its events.
pub(crate) async fn get(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let (parts, _) = request.into_parts();
    let alerts = watched(&app, &parts)?;
    Params::read(&parts.uri, &[])?;
    let id = parse(&id)?;
    let row = found(ask(&alerts, move |alerts| alerts.get(id)).await?)?;
    Ok(reply::json(&with_events(&app, &alerts, row).await?))
}

/// Records that somebody looks into an alert.
pub(crate) async fn acknowledge(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let (parts, _) = request.into_parts();
    decide(&app, &parts, &id, None).await
}

/// Records that somebody found nothing wrong, and why.
pub(crate) async fn dismiss(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let (parts, body) = request.into_parts();
    let body = body::read(&app, false, &parts.headers, body, MAX_BODY).await?;
    let expected = || {
        Problem::of("request.malformed")
            .detail(format!("expected `reason`, a text of 1 to {MAX_REASON} characters"))
    };
    let Dismissal { reason, .. } = serde_json::from_slice(&body.bytes).map_err(|_| expected())?;
    let reason = reason.trim();
    let is_plain = |letter: char| !letter.is_control() || letter == '\n' || letter == '\r';
    if reason.is_empty() || reason.chars().count() > MAX_REASON || !reason.chars().all(is_plain) {
        return Err(expected());
    }
    decide(&app, &parts, &id, Some(reason.to_owned())).await
}

async fn decide(
    app: &App,
    parts: &Parts,
    id: &str,
    dismissed: Option<String>,
) -> Result<Response, Problem> {
    let alerts = watched(app, parts)?;
    Params::read(&parts.uri, &[])?;
    let id = parse(id)?;
    let wanted = match dismissed {
        Some(_) => AlertStatus::Dismissed,
        None => AlertStatus::Acknowledged,
    };
    let decision = Decision { dismissed, account: reader(parts), time_ms: clock::now_ms() };
    let row = found(ask(&alerts, move |alerts| alerts.decide(id, &decision)).await?)?;
    if row.status != wanted {
        let detail = format!("it is {}", row.status.name());
        return Err(Problem::of("alert.closed").detail(detail));
    }
    Ok(reply::json(&with_events(app, &alerts, row).await?))
}

/// The account that asks, if it has signed in.
fn reader(parts: &Parts) -> Option<AccountId> {
    parts.extensions.get::<Reader>().map(|Reader(session)| session.account)
}

/// The node's early warning, for those who may see it.
fn watched(app: &App, parts: &Parts) -> Result<Alerts, Problem> {
    let alerts = app.node().alerts().ok_or_else(|| Problem::of("alert.off"))?;
    match parts.extensions.get::<Reader>() {
        Some(Reader(session))
            if !session.roles.has(Role::Regulator)
                && session.organisation != alerts.organisation() =>
        {
            let detail = "only regulators and this node's operators have access";
            Err(Problem::of("access.role").detail(detail))
        }
        _ => Ok(alerts.clone()),
    }
}

fn parse(id: &str) -> Result<Digest, Problem> {
    id.parse().map_err(|_| bad_path("the alert", "64 hexadecimal digits"))
}

fn found(row: Option<AlertRow>) -> Result<AlertRow, Problem> {
    row.ok_or_else(|| Problem::of("alert.not_found"))
}

/// Uses the database on a thread that may block.
async fn ask<T: Send + 'static>(
    alerts: &Alerts,
    ask: impl FnOnce(&Alerts) -> Result<T, StoreError> + Send + 'static,
) -> Result<T, Problem> {
    let alerts = alerts.clone();
    match tokio::task::spawn_blocking(move || ask(&alerts)).await {
        Ok(Ok(answer)) => Ok(answer),
        Ok(Err(error)) => {
            tracing::error!(%error, "the alert store is unavailable");
            Err(Problem::of("index.failed"))
        }
        Err(_) => Err(Problem::of("index.failed")),
    }
}

/// An alert without its events.
fn value(alerts: &Alerts, row: &AlertRow) -> Alert {
    let alert = &row.alert;
    let rule = alerts.rules().get(alert.rule.as_str());
    build!(Alert {
        id: alert.id,
        rule: alert.rule,
        title: rule.map_or(alert.rule.as_str(), |rule| &rule.title.en).to_owned(),
        title_zh: rule.map_or(alert.rule.as_str(), |rule| &rule.title.zh).to_owned(),
        level: rule.map_or("medium", |rule| rule.level.name()).to_owned(),
        about: alert.about,
        raised_ms: alert.raised_ms,
        last_ms: alert.last_ms,
        found: alert.found,
        limit: alert.limit,
        within: rule.map(|rule| rule.within.to_string()),
        total: alert.total,
        status: row.status.name().to_owned(),
        decided_ms: row.decided_ms,
        account: row.account,
        reason: row.reason.clone(),
        freeze: row.freeze.clone()
    })
}

async fn with_events(app: &App, alerts: &Alerts, row: AlertRow) -> Result<AlertDetail, Problem> {
    let places: Vec<Place> =
        row.alert.events.iter().map(|at| Place { height: at.height, index: at.index }).collect();
    // The index may be behind for a moment, or begin later than the alerts.
    let events: Vec<EventRow> = app
        .index(move |index| {
            let events = places.into_iter().filter_map(|place| index.event(place).transpose());
            events.collect()
        })
        .await?;
    // The accounts that looked up a patient can be frozen, not the patient.
    let rule = alerts.rules().get(row.alert.rule.as_str());
    let actors: BTreeSet<ObjectRef> = if rule.is_some_and(|rule| rule.by == By::Patient) {
        events.iter().filter_map(|row| row.event.actor).map(ObjectRef::account).collect()
    } else {
        [row.alert.about].into()
    };
    Ok(build!(AlertDetail {
        alert: value(alerts, &row),
        actors: actors.into_iter().collect(),
        events: events.iter().map(event_queries::value).collect()
    }))
}
