//! Reads records of the state, for all endpoints that return or list them.
//!
//! The read model knows which records exist. Their values, and the heights from which they are in
//! force, are read from the state. With a proof, they are read from the proof itself.
//!
//! | query | keys of the state, all under one header |
//! |---|---|
//! | none | the head |
//! | `?version=N` | version N and version N + 1; the head for the latest version |
//! | `?at=HEIGHT` | the version in force then and the next one; version 1 if it came later |
//! | the record does not exist | the head |

use std::{cmp::Ordering, fmt::Display, str::FromStr};

use axum::{
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_chain::{Bytes, Evidence};
use medveil_engine::{Key, ProveError};
use medveil_ledger::{
    Canonical as _, Event, ObjectKind, ObjectRef, OrganisationId, Versioned, state::Record,
};
use medveil_node::index::{EventFilter, ObjectFilter, ObjectRow, Place};
use medveil_protocol::{Created, InForce, Record as Item, build};
use serde::Serialize;

use crate::{
    app::App,
    event_queries,
    problem::Problem,
    proof::{self, Wanted},
    query::{Params, bad, hex_id},
    reply,
};

/// The version that a request selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VersionQuery {
    Latest,
    Version(u64),
    At(u64),
}

impl VersionQuery {
    pub(crate) fn read(params: &Params) -> Result<Self, Problem> {
        match (params.parse("version", "a number")?, params.parse("at", "a height")?) {
            (Some(_), Some(_)) => Err(bad("at", "`version` or `at`, not both")),
            (Some(0), None) => Err(bad("version", "a positive integer")),
            (Some(version), None) => Ok(Self::Version(version)),
            (None, Some(height)) => Ok(Self::At(height)),
            (None, None) => Ok(Self::Latest),
        }
    }
}

/// The result of a look-up.
pub(crate) struct FoundVersion<R> {
    /// The selected version.
    pub(crate) version: Option<Versioned<R>>,
    /// The height at which the next one took effect.
    next: Option<u64>,
    /// The number of versions.
    pub(crate) versions: u64,
    /// The height of the block after which the state was read.
    tip: u64,
    evidence: Option<Evidence>,
}

/// Reads values of the state after the tip, and the tip's height. Adds a proof if `wanted` says so.
pub(crate) async fn read(
    app: &App,
    keys: Vec<Key>,
    wanted: Wanted,
) -> Result<(u64, Vec<Option<Bytes>>, Option<Evidence>), Problem> {
    if wanted.is_wanted() {
        let (evidence, values) = proof::state(app, keys).await?;
        app.note_read(evidence.header.height);
        return Ok((evidence.header.height, values, Some(evidence)));
    }
    let (header, values) = app.node().engine().get(keys).await?;
    app.note_read(header.height);
    Ok((header.height, values, None))
}

/// Finds a version of a record.
pub(crate) async fn look_up<R: Record>(
    app: &App,
    id: &R::Id,
    query: VersionQuery,
    wanted: Wanted,
) -> Result<FoundVersion<R>, Problem> {
    match query {
        VersionQuery::Latest => {
            let (tip, values, evidence) = read(app, vec![key_of(R::head_key(id))], wanted).await?;
            let version: Option<Versioned<R>> = decode(values.into_iter().next().flatten())?;
            let versions = version.as_ref().map_or(0, |version| version.version);
            Ok(FoundVersion { version, next: None, versions, tip, evidence })
        }
        VersionQuery::Version(number) => pair(app, id, number, wanted).await,
        VersionQuery::At(height) => {
            let (tip, values, _) =
                read(app, vec![key_of(R::head_key(id))], Wanted::Nothing).await?;
            if height > tip {
                return Err(Problem::of("height.not_reached")
                    .detail(format!("the chain is at height {tip}")));
            }
            let head: Option<Versioned<R>> = decode(values.into_iter().next().flatten())?;
            let number = match head {
                Some(head) => in_force_at::<R>(app, id, &head, height).await?,
                None => 0,
            };
            pair(app, id, number, wanted).await
        }
    }
}

/// Reads a version and the next one, which shows the end of the first. For number 0, reads only
/// version 1, which shows that no version was in force before.
async fn pair<R: Record>(
    app: &App,
    id: &R::Id,
    number: u64,
    wanted: Wanted,
) -> Result<FoundVersion<R>, Problem> {
    let numbers = |_| if number == 0 { vec![1] } else { vec![number, number.saturating_add(1)] };
    let Versions { latest, values, tip, evidence } =
        versions_of::<R>(app, id, numbers, wanted).await?;
    let mut values = values.into_iter();
    let version = if number == 0 { None } else { values.next().flatten() };
    let next = values.next().flatten().map(|next| next.height);
    Ok(FoundVersion { version, next, versions: latest, tip, evidence })
}

/// Versions of a record.
pub(crate) struct Versions<R> {
    /// The number of versions.
    pub(crate) latest: u64,
    /// The requested versions, in the requested order; `None` for numbers above the latest.
    pub(crate) values: Vec<Option<Versioned<R>>>,
    /// The height of the block after which the state was read.
    tip: u64,
    pub(crate) evidence: Option<Evidence>,
}

/// The number of attempts to read versions if new ones are added in the meantime.
const ATTEMPTS: usize = 8;

/// Reads versions of a record. Their numbers may depend on the number of versions. Past versions
/// have their own keys. The latest one is the head, which also shows that no other follows.
pub(crate) async fn versions_of<R: Record>(
    app: &App,
    id: &R::Id,
    numbers: impl Fn(u64) -> Vec<u64>,
    wanted: Wanted,
) -> Result<Versions<R>, Problem> {
    let head_key = key_of(R::head_key(id));
    let (tip, values, _) = read(app, vec![head_key.clone()], Wanted::Nothing).await?;
    let count = |head: &Option<Versioned<R>>| head.as_ref().map_or(0, |head| head.version);
    let mut latest = count(&decode::<R>(values.into_iter().next().flatten())?);
    for _ in 0..ATTEMPTS {
        let numbers = numbers(latest);
        let past = numbers.iter().filter(|number| **number < latest);
        let mut keys: Vec<Key> = past.map(|number| version_key::<R>(id, *number)).collect();
        let with_head = keys.len() < numbers.len() || numbers.is_empty() && wanted.is_wanted();
        if with_head {
            keys.push(head_key.clone());
        }
        if keys.is_empty() {
            return Ok(Versions { latest, values: Vec::new(), tip, evidence: None });
        }
        let (tip, values, evidence) = read(app, keys, wanted).await?;
        let mut values: Vec<Option<Versioned<R>>> =
            values.into_iter().map(decode::<R>).collect::<Result<_, _>>()?;
        let head = if with_head { values.pop().flatten() } else { None };
        if with_head && count(&head) != latest {
            // Another version was added after the first read.
            latest = count(&head);
            continue;
        }
        let (mut past, mut head) = (values.into_iter(), head);
        let values = numbers
            .iter()
            .map(|number| match number.cmp(&latest) {
                Ordering::Less => past.next().flatten(),
                Ordering::Equal => head.take(),
                Ordering::Greater => None,
            })
            .collect();
        return Ok(Versions { latest, values, tip, evidence });
    }
    Err(ProveError::TooFast.into())
}

/// The number of the version in force at a height; 0 if there was none.
async fn in_force_at<R: Record>(
    app: &App,
    id: &R::Id,
    head: &Versioned<R>,
    height: u64,
) -> Result<u64, Problem> {
    // INVARIANT: version `low` took effect at or before `height` (0 means none), and version `high`
    // after it.
    let (mut low, mut high) = (0, head.version);
    if head.height <= height {
        return Ok(head.version);
    }
    while high - low > 1 {
        let middle = low + (high - low) / 2;
        let (_, values, _) = read(app, vec![version_key::<R>(id, middle)], Wanted::Nothing).await?;
        let version: Option<Versioned<R>> = decode(values.into_iter().next().flatten())?;
        match version {
            Some(version) if version.height <= height => low = middle,
            _ => high = middle,
        }
    }
    Ok(low)
}

/// Makes the answer from the record that was found. `extra` returns further members, given the
/// record and the height of the tip.
pub(crate) async fn answer<R: Record + Serialize, X: Serialize>(
    app: &App,
    id: String,
    found: FoundVersion<R>,
    query: VersionQuery,
    wanted: Wanted,
    extra: impl FnOnce(&Item<R>, u64) -> X,
) -> Result<Response, Problem> {
    let Some(version) = found.version else {
        let problem = match query {
            VersionQuery::Version(_) if found.versions > 0 => Problem::of("object.no_such_version")
                .detail(format!("there are {} versions, counted from 1", found.versions)),
            VersionQuery::At(height) if found.versions > 0 => Problem::of("object.not_found")
                .detail(format!("it did not exist at height {height}")),
            _ => Problem::of("object.not_found"),
        };
        return Ok(proof::absent(problem, found.evidence, wanted));
    };
    let mut item = item(app, id, version, found.versions).await?;
    item.in_force = Some(build!(InForce { from: item.height, until: found.next }));
    let extra = extra(&item, found.tip);
    Ok(proof::answer(item.with(extra), found.evidence, wanted))
}

/// A version with the time of its block.
async fn item<R>(
    app: &App,
    id: String,
    version: Versioned<R>,
    versions: u64,
) -> Result<Item<R>, Problem> {
    let time_ms = app.block_times().of(app, version.height).await?;
    Ok(Item::new(id, version, time_ms, versions))
}

/// The latest version with the time of its block.
pub(crate) async fn head_item<R>(
    app: &App,
    id: String,
    head: Versioned<R>,
) -> Result<Item<R>, Problem> {
    let versions = head.version;
    item(app, id, head, versions).await
}

/// Answers with one record, by its id.
pub(crate) async fn get<R: Record + Serialize>(
    app: &App,
    id: R::Id,
    text: String,
    uri: &Uri,
    headers: &HeaderMap,
) -> Result<Response, Problem> {
    get_with::<R, _>(app, id, text, uri, headers, |_, _| ()).await
}

/// Like [`get`], with extra members as in [`answer`].
pub(crate) async fn get_with<R: Record + Serialize, X: Serialize>(
    app: &App,
    id: R::Id,
    text: String,
    uri: &Uri,
    headers: &HeaderMap,
    extra: impl FnOnce(&Item<R>, u64) -> X,
) -> Result<Response, Problem> {
    let params = Params::read(uri, &["version", "at", "proof"])?;
    let (query, wanted) = (VersionQuery::read(&params)?, Wanted::read(&params, headers)?);
    let found = look_up::<R>(app, &id, query, wanted).await?;
    answer(app, text, found, query, wanted, extra).await
}

/// The handler of `GET KIND/{id}` for records whose id is a digest, and whose answer adds nothing.
pub(crate) async fn by_id<R>(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem>
where
    R: Record<Id: FromStr + Display> + Serialize,
{
    let id: R::Id = hex_id(&id)?;
    let text = id.to_string();
    get::<R>(&app, id, text, &uri, &headers).await
}

/// Lists the records of one kind in the read model, newest first.
pub(crate) async fn list<R: Record + Serialize>(
    app: &App,
    uri: &Uri,
    kind: ObjectKind,
    id: impl Fn(&ObjectRef) -> Option<R::Id>,
) -> Result<Response, Problem> {
    let (items, next) = listed::<R>(app, uri, kind, id).await?;
    Ok(reply::part(items, next))
}

/// The items of a [`list`], and where its next page begins.
pub(crate) async fn listed<R: Record + Serialize>(
    app: &App,
    uri: &Uri,
    kind: ObjectKind,
    id: impl Fn(&ObjectRef) -> Option<R::Id>,
) -> Result<(Vec<Item<R>>, Option<i64>), Problem> {
    let params = Params::read(uri, &["organisation", "from", "to", "limit", "cursor"])?;
    listed_if(app, &params, kind, id, |_| true).await
}

/// Like [`listed`], but only the records of the page that `keep` accepts.
pub(crate) async fn listed_if<R: Record + Serialize>(
    app: &App,
    params: &Params,
    kind: ObjectKind,
    id: impl Fn(&ObjectRef) -> Option<R::Id>,
    keep: impl Fn(&R) -> bool,
) -> Result<(Vec<Item<R>>, Option<i64>), Problem> {
    let organisation = params.parse::<OrganisationId>("organisation", "an organisation's name")?;
    let filter = ObjectFilter { kind, organisation, times: params.times()? };
    let page = params.page::<i64>()?;
    let rows: Vec<ObjectRow> = app.index(move |index| index.objects(filter, page)).await?;
    let last = rows.last().map(|row| row.number).filter(|_| rows.len() >= page.limit as usize);
    let rows: Vec<(ObjectRow, R::Id)> = rows
        .into_iter()
        .filter_map(|row| {
            let id = id(&row.object)?;
            Some((row, id))
        })
        .collect();
    let keys = rows.iter().map(|(_, id)| key_of(R::head_key(id))).collect();
    let values =
        if rows.is_empty() { Vec::new() } else { read(app, keys, Wanted::Nothing).await?.1 };
    let mut items = Vec::with_capacity(rows.len());
    for ((row, _), value) in rows.into_iter().zip(values) {
        // The read model knows the administrators of a proposed organisation, but their accounts
        // exist only after it is admitted.
        let Some(head) = decode::<R>(value)?.filter(|head| keep(&head.value)) else { continue };
        let mut value = head_item(app, id_text(&row.object), head).await?;
        value.organisation = Some(row.organisation);
        value.created = Some(build!(Created { height: row.height, time_ms: row.time_ms }));
        items.push(value);
    }
    Ok((items, last))
}

/// Lists the records to which events of some kinds belong, one for each event, newest first.
pub(crate) async fn list_by_events<R: Record + Serialize>(
    app: &App,
    uri: &Uri,
    kinds: &'static [&'static str],
    id: impl Fn(&Event) -> Option<(R::Id, String)>,
) -> Result<Response, Problem> {
    let params = Params::read(uri, &["organisation", "from", "to", "limit", "cursor"])?;
    let organisation = params.parse::<OrganisationId>("organisation", "an organisation's name")?;
    list_by_events_of::<R>(app, &params, organisation, kinds, id).await
}

/// Does the same for the events of one organisation, or of all.
pub(crate) async fn list_by_events_of<R: Record + Serialize>(
    app: &App,
    params: &Params,
    organisation: Option<OrganisationId>,
    kinds: &'static [&'static str],
    id: impl Fn(&Event) -> Option<(R::Id, String)>,
) -> Result<Response, Problem> {
    let filter = EventFilter { organisation, times: params.times()?, ..Default::default() };
    let page = params.page::<Place>()?;
    let rows = event_queries::of_kinds(app, filter, kinds, page).await?;
    let last = rows.last().map(|row| row.place);
    let next = last.filter(|_| rows.len() >= page.limit as usize);
    let found: Vec<_> =
        rows.iter().filter_map(|row| id(&row.event).map(|found| (row, found))).collect();
    let keys: Vec<Key> = found.iter().map(|(_, (id, _))| key_of(R::head_key(id))).collect();
    let values =
        if keys.is_empty() { Vec::new() } else { read(app, keys, Wanted::Nothing).await?.1 };
    let mut items = Vec::with_capacity(values.len());
    for ((row, (_, text)), value) in found.into_iter().zip(values) {
        let Some(head) = decode::<R>(value)? else { continue };
        let mut value = head_item(app, text, head).await?;
        value.organisation = Some(row.event.organisation);
        value.created = Some(build!(Created { height: row.place.height, time_ms: row.time_ms }));
        items.push(value);
    }
    Ok(reply::part(items, next))
}

/// The numbers of the versions before that of the cursor, newest first.
pub(crate) fn below(before: Option<u64>, latest: u64) -> impl Iterator<Item = u64> {
    (1..before.map_or(latest + 1, |before| before.min(latest + 1))).rev()
}

/// Lists the versions of a record that exists only once, newest first.
pub(crate) async fn versions<R: Record<Id = ()> + Serialize>(
    app: &App,
    uri: &Uri,
    text: impl Fn(&Versioned<R>) -> String,
) -> Result<Response, Problem> {
    let params = Params::read(uri, &["limit", "cursor"])?;
    let page = params.page::<u64>()?;
    let numbers = |latest| below(page.before, latest).take(page.limit as usize).collect();
    let Versions { latest, values, .. } =
        versions_of::<R>(app, &(), numbers, Wanted::Nothing).await?;
    let mut items = Vec::with_capacity(values.len());
    let mut last = None;
    for version in values.into_iter().flatten() {
        last = Some(version.version);
        items.push(item(app, text(&version), version, latest).await?);
    }
    Ok(reply::page(items, page.limit, last.filter(|number| *number > 1)))
}

/// The text of an object's id, without its kind.
pub(crate) fn id_text(object: &ObjectRef) -> String {
    let text = object.to_string();
    text.split_once('/').map_or(text.clone(), |(_, id)| id.to_owned())
}

pub(crate) fn key_of(key: medveil_ledger::Key) -> Key {
    key.as_ref().to_vec()
}

pub(crate) fn version_key<R: Record>(id: &R::Id, version: u64) -> Key {
    key_of(R::version_key(id, version))
}

pub(crate) fn decode<R: Record>(bytes: Option<Bytes>) -> Result<Option<Versioned<R>>, Problem> {
    let decoded = bytes.map(|bytes| Versioned::decode(&bytes)).transpose();
    decoded.map_err(|_| Problem::of("state.unreadable"))
}
