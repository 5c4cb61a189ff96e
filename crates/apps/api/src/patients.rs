//! `GET /api/v1/patients` and the paths below: handles, and the consents given under them.

use axum::{
    Extension,
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_ledger::{
    AccountId, ConsentId, ObjectKind, OrganisationId,
    state::{Record as _, consent::Consent, patient::Patient, register::Register},
};
use medveil_protocol::{
    List, PatientConsents, build,
    register::{RecordedDecisions, RegisterExtract},
};

use crate::{
    access::{level::Role, visitor::Reader},
    app::App,
    lookup::{self, decode, head_item, key_of, read},
    payments::not_ready,
    problem::Problem,
    proof::{self, Wanted},
    query::{Params, hex_id},
    reply,
};

/// Lists handles, the newest first.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    lookup::list_by_events::<Patient>(&app, &uri, &["patient.invited"], |event| {
        let is_account = event.object.kind == ObjectKind::Account;
        is_account.then_some(AccountId(event.object.id)).map(|id| (id, id.to_string()))
    })
    .await
}

/// Lists all consents of a patient, the newest first. The patient's record contains their number. A
/// proof covers the record and the consents under one header.
pub(crate) async fn consents(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["proof"])?;
    let wanted = Wanted::read(&params, &headers)?;
    let patient = hex_id::<AccountId>(&id)?;
    let chain = app.node().rules().chain();
    let keys = |count: u32| -> Vec<_> {
        let consents = (1..=count).map(|number| ConsentId::derive(chain, patient, number));
        let consents = consents.map(|id| key_of(Consent::head_key(&id)));
        std::iter::once(key_of(Patient::head_key(&patient))).chain(consents).collect()
    };
    let (_, values, _) = read(&app, keys(0), Wanted::Nothing).await?;
    let mut count = decode::<Patient>(values.into_iter().next().flatten())?
        .map_or(0, |head| head.value.consents);
    if count > MOST {
        return Err(Problem::of("proof.too_large")
            .detail(format!("{count} consents, {MOST} are shown at once")));
    }
    // If a new consent was given in the meantime, everything is read again, so that none is
    // missing.
    let (values, evidence, head) = loop {
        let (_, mut values, evidence) = read(&app, keys(count), wanted).await?;
        let rest = values.split_off(1);
        let head = decode::<Patient>(values.pop().flatten())?;
        match &head {
            Some(patient) if patient.value.consents > count => count = patient.value.consents,
            _ => break (rest, evidence, head),
        }
    };
    let Some(head) = head else {
        return Ok(proof::absent(Problem::of("object.not_found"), evidence, wanted));
    };
    let mut items = Vec::with_capacity(values.len());
    for (number, value) in (1..).zip(values) {
        if let Some(consent) = decode::<Consent>(value)? {
            let id = ConsentId::derive(chain, patient, number).to_string();
            items.push(head_item(&app, id, consent).await?);
        }
    }
    items.reverse();
    let value = build!(PatientConsents { patient, given: head.value.consents, items, next: None });
    Ok(proof::answer(value, evidence, wanted))
}

/// Returns what the hospital has recorded for a patient, with its proof.
pub(crate) async fn recorded(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let handle = hex_id::<AccountId>(&id)?;
    let hospital = check_private(&app, handle, reader).await?;
    let nothing = |known| {
        Ok(reply::json(&build!(RecordedDecisions { known, extract: None, heights: Vec::new() })))
    };
    let (evidence, mut values) =
        proof::state(&app, vec![key_of(Register::head_key(&hospital))]).await?;
    let Some(posted) = decode::<Register>(values.pop().flatten())? else { return nothing(true) };
    let latest = posted.height;
    let found = app.node().register_entry(handle, posted).await.map_err(not_ready)?;
    let Some((entry, batches, index)) = found else { return nothing(false) };
    if batches.is_empty() {
        return nothing(true);
    }
    let keys = batches.iter().map(|batch| key_of(Register::version_key(&hospital, *batch)));
    let mut heights = Vec::new();
    for value in read(&app, keys.collect(), Wanted::Nothing).await?.1 {
        heights.push(decode::<Register>(value)?.map_or(latest, |earlier| earlier.height));
    }
    let (entries, evidence) = (vec![entry], proof::member(&evidence).evidence);
    let extract = Some(build!(RegisterExtract { hospital, index, entries, evidence }));
    Ok(reply::json(&build!(RecordedDecisions { known: true, extract, heights })))
}

/// Returns all that the person behind a handle has decided. Only their hospital's node knows.
pub(crate) async fn choices(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let handle = hex_id::<AccountId>(&id)?;
    check_private(&app, handle, reader).await?;
    let choices = match app.custody() {
        Some(custody) => custody.choices(handle).await.map_err(not_ready)?,
        None => None,
    };
    Ok(reply::json(&choices.ok_or_else(|| Problem::of("object.not_found"))?))
}

/// Lists whether each release includes a patient. Only their hospital's node knows.
pub(crate) async fn releases(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let handle = hex_id::<AccountId>(&id)?;
    let may_know = reader.as_ref().is_some_and(|Extension(Reader(session))| {
        session.roles.has(Role::Patient) || session.roles.has(Role::Operator)
    });
    check_private(&app, handle, reader).await?;
    // Being in a study can reveal a diagnosis, so other staff and visitors get nothing.
    let items = match app.custody().filter(|_| may_know) {
        Some(custody) => custody.inclusions(handle).await.map_err(not_ready)?,
        None => Vec::new(),
    };
    Ok(reply::json(&List::new(items, None)))
}

/// Admits only the patient, their guardians and their hospital, which it returns.
pub(crate) async fn check_private(
    app: &App,
    handle: AccountId,
    reader: Option<Extension<Reader>>,
) -> Result<OrganisationId, Problem> {
    let patient = app.node().latest::<Patient>(&handle).await.map_err(not_ready)?;
    let hospital = patient.ok_or_else(|| Problem::of("object.not_found"))?.value.organisation;
    if let Some(Extension(reader)) = reader
        && !reader.owns(app, handle, Some(hospital), &[]).await?
    {
        return Err(
            Problem::of("access.role").detail("only the patient and their hospital have access")
        );
    }
    Ok(hospital)
}

/// The maximum number of consents in one answer. At most 16 are in force. A patient with more than
/// a thousand must request them one by one.
const MOST: u32 = 1000;
