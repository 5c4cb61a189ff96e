//! `GET /api/v1/audits` and `/api/v1/audits/{kind}/{id}`: audit logs.

use axum::{
    extract::{Path, State},
    http::{HeaderMap, Uri, header::CONTENT_TYPE},
    response::{IntoResponse as _, Response},
};
use medveil_ledger::{AccountId, ChallengeId, ObjectRef, OrganisationId, state::trail::TrailEntry};
use medveil_node::index::{EventFilter, EventRow, Place};
use medveil_protocol::{AuditEntry, AuditValue, Facts, Trail, TrailItem, build};

use crate::{
    app::App,
    lookup::{VersionQuery, Versions, answer, below, look_up, versions_of},
    problem::Problem,
    proof::{self, Wanted},
    query::{Params, bad_path},
    reply,
};

/// The maximum number of entries of an audit log that are proven together.
const MAX_PROVEN: u64 = 1000;

/// Lists the entries about all objects, newest first.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let params = Params::read(
        &uri,
        &["organisation", "account", "object", "from", "to", "limit", "cursor"],
    )?;
    let filter = EventFilter {
        kind: Some("audit.notarised".to_owned()),
        organisation: params.parse::<OrganisationId>("organisation", "an organisation's name")?,
        object: params.parse::<ObjectRef>("object", "`KIND/ID`, such as `dataset/HEX`")?,
        about: None,
        actor: params.parse::<AccountId>("account", "64 hexadecimal digits")?,
        times: params.times()?,
    };
    let page = params.page::<Place>()?;
    let rows = app.index(move |index| index.event_list(&filter, page)).await?;
    let last = rows.last().map(|row| row.place);
    Ok(reply::page(rows.iter().map(note).collect(), page.limit, last))
}

/// Returns the rows that the custodian of this node opened for a challenge. They are sealed to the
/// auditor's one-time key, so anybody may fetch them.
pub(crate) async fn openings(
    State(app): State<App>,
    Path(id): Path<String>,
) -> Result<Response, Problem> {
    let id: ChallengeId =
        id.parse().map_err(|_| bad_path("the challenge", "64 hexadecimal digits"))?;
    let sealed = app.node().openings(id).await.ok_or_else(|| Problem::of("object.not_found"))?;
    Ok(([(CONTENT_TYPE, "application/octet-stream")], sealed).into_response())
}

/// Returns the audit log of an object. `?version=N` selects one entry, and `?at=HEIGHT` the last
/// one at that height.
pub(crate) async fn trail(
    State(app): State<App>,
    Path((kind, id)): Path<(String, String)>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["version", "at", "proof", "limit", "cursor"])?;
    let (query, wanted) = (VersionQuery::read(&params)?, Wanted::read(&params, &headers)?);
    let object: ObjectRef = format!("{kind}/{id}")
        .parse()
        .map_err(|_| bad_path("the object", "`KIND/ID`, such as `dataset/HEX`"))?;
    if query != VersionQuery::Latest {
        let found = look_up::<TrailEntry>(&app, &object, query, wanted).await?;
        return answer(&app, object.to_string(), found, query, wanted, |_, _| ()).await;
    }
    let page = params.page::<u64>()?;
    // A proof covers all entries, since a partial list would prove nothing about the audit log.
    let numbers = |count: u64| match wanted.is_wanted() {
        true if count > MAX_PROVEN => Vec::new(),
        true => (1..=count).rev().collect(),
        false => below(page.before, count).take(page.limit as usize).collect(),
    };
    let Versions { latest: count, values, evidence, .. } =
        versions_of::<TrailEntry>(&app, &object, numbers, wanted).await?;
    if wanted.is_wanted() && count > MAX_PROVEN {
        return Err(Problem::of("proof.too_large").detail(format!(
            "{count} entries exceed the limit of {MAX_PROVEN} per evidence file; use `version`"
        )));
    }
    if count == 0 {
        return Ok(proof::absent(
            Problem::of("object.not_found").detail("the object has no audit entries"),
            evidence,
            wanted,
        ));
    }
    let mut items = Vec::with_capacity(values.len());
    let mut last = None;
    for entry in values.into_iter().flatten() {
        let height = entry.height;
        let time_ms = app.block_times().of(&app, height).await?;
        items.push(build!(TrailItem {
            version: entry.version,
            height,
            time_ms,
            value: entry.value
        }));
        last = Some(entry.version);
    }
    let next = last.filter(|last| *last > 1 && !wanted.is_wanted()).map(|last| last.to_string());
    let value = build!(Trail { id: object, versions: count, items, next });
    Ok(proof::answer(value, evidence, wanted))
}

/// An entry of an audit log, from its event.
fn note(row: &EventRow) -> AuditEntry {
    let event = &row.event;
    let facts = Facts::from(event.facts.as_slice());
    build!(AuditEntry {
        object: event.object,
        version: facts.number("entry"),
        height: row.place.height,
        time_ms: row.time_ms,
        event: row.place.to_string(),
        value: build!(AuditValue {
            actor: event.actor,
            organisation: event.organisation,
            step: facts.parse("step"),
            reason: facts.parse("reason"),
            details: facts.parse("details"),
            transaction: event.transaction
        })
    })
}
