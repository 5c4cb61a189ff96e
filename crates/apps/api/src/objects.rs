//! Objects of the state: members, accounts, datasets, proposals, validators, parameters.

use axum::{
    Extension,
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_ledger::{
    AccountId, Canonical as _, DatasetId, Digest, ObjectKind, ObjectRef, OrganisationId,
    id::{
        AccessId, CertificateId, ChallengeId, ConsentId, ContractId, CustodyId, IncidentId,
        IssuerId, ReleaseId, RequestId,
    },
    state::{
        access::Access, account::Account, certificate::Certificate, challenge::Challenge,
        consent::Consent, contract::Contract, custody::Custody, dataset::Dataset,
        incident::Incident, issuer::Issuer, key, organisation::Organisation,
        parameters::Parameters, proposal::Proposal, release::Release, request::Request,
        validators::ValidatorSet, voting_period::VotingPeriod,
    },
    view::Stage,
};
use medveil_node::read::ReadError;
use medveil_protocol::{Delivery, Record, WithDelivery, WithNonce, WithStage, WithStatus, build};

use crate::{
    access::visitor::Reader,
    app::App,
    lookup::{
        VersionQuery, answer, get, get_with, key_of, list, listed, listed_if, look_up, read,
        versions,
    },
    problem::Problem,
    proof::Wanted,
    query::{Params, bad, bad_path, hex_id},
    reply, views,
};

pub(crate) async fn members(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    list::<Organisation>(&app, &uri, ObjectKind::Organisation, ObjectRef::as_organisation).await
}

pub(crate) async fn member(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let organisation =
        OrganisationId::new(&id).map_err(|_| bad_path("the id", "an organisation's name"))?;
    get::<Organisation>(&app, organisation, id, &uri, &headers).await
}

pub(crate) async fn accounts(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    list::<Account>(&app, &uri, ObjectKind::Account, |object| Some(AccountId(object.id))).await
}

pub(crate) async fn account(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let account: AccountId = hex_id(&id)?;
    // The nonce is always that of the next transaction, whatever version was requested.
    let (_, values, _) = read(&app, vec![key_of(key::nonce(&account))], Wanted::Nothing).await?;
    let nonce = values.into_iter().next().flatten().map_or(Ok(0), |bytes| u64::decode(&bytes));
    let nonce = nonce.map_err(|_| Problem::of("state.unreadable"))?;
    get_with::<Account, _>(&app, account, account.to_string(), &uri, &headers, |_, _| {
        build!(WithNonce { nonce })
    })
    .await
}

/// Makes the handler that lists a kind of records whose ids are digests.
macro_rules! lists {
    ($($list:ident: $record:ident, $id:path;)*) => {$(
        pub(crate) async fn $list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
            list::<$record>(&app, &uri, ObjectKind::$record, |object| Some($id(object.id))).await
        }
    )*};
}

lists! {
    datasets: Dataset, DatasetId;
    consents: Consent, ConsentId;
    accesses: Access, AccessId;
    challenges: Challenge, ChallengeId;
    incidents: Incident, IncidentId;
    custody_objects: Custody, CustodyId;
    certificates: Certificate, CertificateId;
    issuers: Issuer, IssuerId;
}

pub(crate) const REQUEST_STATUSES: [&str; 5] =
    ["pending", "granted", "refused", "ended", "cancelled"];

pub(crate) async fn requests(
    State(app): State<App>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    let id = |object: &ObjectRef| Some(RequestId(object.id));
    let params = Params::read(&uri, &["status", "organisation", "from", "to", "limit", "cursor"])?;
    let status = params.get("status");
    if status.is_some_and(|status| !REQUEST_STATUSES.contains(&status)) {
        return Err(bad("status", "`pending`, `granted`, `refused`, `ended` or `cancelled`"));
    }
    let keep = |request: &Request| status.is_none_or(|status| status == request.status.name());
    let (items, next) = listed_if::<Request>(&app, &params, ObjectKind::Request, id, keep).await?;
    let mut visible = Vec::with_capacity(items.len());
    for (item, stage) in with_stages(&app, ObjectKind::Request, items).await? {
        let id = hex_id(&item.id)?;
        if is_visible(&app, reader.as_deref(), id).await? {
            let delivery = Some(delivery(&app, id).await?);
            visible.push(item.with(build!(WithDelivery { stage, delivery })));
        }
    }
    Ok(reply::part(visible, next))
}

pub(crate) async fn contracts(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let id = |object: &ObjectRef| Some(ContractId(object.id));
    let (items, next) = listed::<Contract>(&app, &uri, ObjectKind::Contract, id).await?;
    let items = with_stages(&app, ObjectKind::Contract, items).await?.into_iter();
    let items = items.map(|(item, stage)| item.with(build!(WithStage { stage })));
    Ok(reply::part(items.collect(), next))
}

/// Pairs listed records with their present stages.
async fn with_stages<R>(
    app: &App,
    kind: ObjectKind,
    items: Vec<Record<R>>,
) -> Result<Vec<(Record<R>, Option<Stage>)>, Problem> {
    let ids = items.iter().map(|item| hex_id(&item.id).map(|Digest(id)| ObjectRef { kind, id }));
    let objects: Vec<_> = ids.collect::<Result<_, _>>()?;
    Ok(items.into_iter().zip(views::stages(app, &objects).await?).collect())
}

/// The present progress of a request's releases. No proof covers it.
async fn delivery(app: &App, id: RequestId) -> Result<Option<Delivery>, Problem> {
    match app.node().delivery(id).await {
        Ok(delivery) => Ok(delivery),
        Err(ReadError::Engine(error)) => Err(error.into()),
        Err(ReadError::Unreadable(_)) => Err(Problem::of("state.unreadable")),
    }
}

pub(crate) async fn request(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let digest: Digest = hex_id(&id)?;
    let id = RequestId(digest.0);
    if !is_visible(&app, reader.as_deref(), id).await? {
        return Err(Problem::of("access.role").detail("this request is about one patient"));
    }
    let delivery = delivery(&app, id).await?;
    let stage = views::stages(&app, &[ObjectRef::request(id)]).await?.pop().flatten();
    get_with::<Request, _>(&app, id, digest.to_string(), &uri, &headers, |item, _| {
        let is_latest = item.version == item.versions;
        let (stage, delivery) = (stage.filter(|_| is_latest), is_latest.then_some(delivery));
        build!(WithDelivery { stage, delivery })
    })
    .await
}

/// Whether the reader may see a request and its releases.
async fn is_visible(app: &App, reader: Option<&Reader>, id: RequestId) -> Result<bool, Problem> {
    let Some(reader) = reader else { return Ok(true) };
    reader.sees(app, id).await
}

pub(crate) async fn releases(
    State(app): State<App>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    let id = |object: &ObjectRef| Some(ReleaseId(object.id));
    let (items, next) = listed::<Release>(&app, &uri, ObjectKind::Release, id).await?;
    let mut visible = Vec::with_capacity(items.len());
    for (item, stage) in with_stages(&app, ObjectKind::Release, items).await? {
        if is_visible(&app, reader.as_deref(), item.value.request).await? {
            visible.push(item.with(build!(WithStage { stage })));
        }
    }
    Ok(reply::part(visible, next))
}

pub(crate) async fn proposals(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let (items, next) =
        listed::<Proposal>(&app, &uri, ObjectKind::Proposal, ObjectRef::as_number).await?;
    let (tip, mut proposals) = (app.node().index().height(), Vec::new());
    for item in items {
        let until_ms = voting_end(&app, item.id.parse().unwrap_or_default()).await?;
        let status = item.value.status(tip.max(item.height)).to_owned();
        proposals.push(item.with(build!(WithStatus { status, until_ms })));
    }
    Ok(reply::part(proposals, next))
}

async fn voting_end(app: &App, proposal: u64) -> Result<Option<u64>, Problem> {
    Ok(app.node().latest::<VotingPeriod>(&proposal).await?.map(|found| found.value.until_ms))
}

pub(crate) async fn proposal(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let number: u64 = id.parse().map_err(|_| bad_path("the id", "a number"))?;
    let until_ms = voting_end(&app, number).await?;
    get_with::<Proposal, _>(&app, number, number.to_string(), &uri, &headers, |item, tip| {
        build!(WithStatus { status: item.value.status(tip).to_owned(), until_ms })
    })
    .await
}

pub(crate) async fn validator_sets(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    versions::<ValidatorSet>(&app, &uri, |version| version.value.epoch.to_string()).await
}

/// Returns the validators of an epoch, or the present ones (`current`).
pub(crate) async fn validator_set(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    if id == "current" {
        return get::<ValidatorSet>(&app, (), id, &uri, &headers).await;
    }
    let number: u64 = id.parse().map_err(|_| bad_path("the epoch", "a number or `current`"))?;
    let params = Params::read(&uri, &["proof"])?;
    let wanted = Wanted::read(&params, &headers)?;
    // Version n is the set of epoch n - 1.
    let query = VersionQuery::Version(number.saturating_add(1));
    let found = look_up::<ValidatorSet>(&app, &(), query, wanted).await?;
    answer(&app, id, found, query, wanted, |_, _| ()).await
}

pub(crate) async fn parameters(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    versions::<Parameters>(&app, &uri, |version| version.version.to_string()).await
}

/// Returns the present parameters.
pub(crate) async fn current_parameters(
    State(app): State<App>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    get::<Parameters>(&app, (), "current".to_owned(), &uri, &headers).await
}
