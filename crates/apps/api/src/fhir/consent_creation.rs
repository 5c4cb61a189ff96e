//! `POST /fhir/Consent`: hands in a consent that the patient has signed.
//!
//! Only the patient's wallet can give a consent, by a transaction. So the resource carries this
//! transaction in the extension [`TRANSACTION`], and must say the same as it does. Otherwise
//! somebody could show a patient or an archive other words than those that take effect.

use std::time::Duration;

use axum::{
    body::Bytes,
    extract::{Request, State},
    http::{HeaderValue, StatusCode, Uri, header, request::Parts},
    response::Response,
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use medveil_engine::SubmitError;
use medveil_ledger::{
    Action, ConsentId, Digest, Transaction, action::ConsentGrant, state::patient::Patient,
};
use serde_json::{Value, json};

use super::{
    consents::{self, Statement},
    resource::base,
    search::Search,
};
use crate::{
    app::App,
    body::{self, RequestBody},
    finality::{TransactionState, until_final},
    idempotency,
    lookup::{VersionQuery, look_up},
    problem::{Problem, chinese},
    proof::Wanted,
};

/// The extension with the canonical bytes of the signed transaction.
const TRANSACTION: &str = "urn:medveil:signed-transaction";

/// The maximum size of a resource.
const MAX_BODY: usize = 512 << 10;

/// The time to wait until the consent is in a final block.
const WAIT: Duration = Duration::from_secs(30);

/// Answers the request when the consent is final.
pub(crate) async fn post(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let (parts, body) = request.into_parts();
    Search::read(&parts.uri, &parts.headers, &[])?;
    let media_type = parts.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let media_type = media_type.and_then(|value| value.split(';').next()).map(str::trim);
    if !matches!(media_type, Some("application/fhir+json" | "application/json")) {
        return Err(Problem::of("request.media_type").detail("expected `application/fhir+json`"));
    }
    let body = body::read(&app, false, &parts.headers, body, MAX_BODY).await?;
    match idempotency::begin(app.answers(), &parts, &body.bytes)? {
        Ok(attempt) => attempt.run(create(app, parts, body)).await,
        Err(answer) => Ok(answer),
    }
}

async fn create(app: App, parts: Parts, body: RequestBody) -> Result<Response, Problem> {
    let resource: Value = serde_json::from_slice(&body.bytes).map_err(|error| {
        // The parser's message is not used, since it could repeat data of the client.
        let (line, column) = (error.line(), error.column());
        malformed(format!("invalid JSON at line {line}, column {column}"))
    })?;
    drop(body);
    let (stated, bytes) = signed(resource)?;
    let transaction = Transaction::decode(&bytes)
        .map_err(|error| malformed(format!("the transaction cannot be read: {error}")))?;
    let Action::ConsentGrant(grant) = &transaction.body().action else {
        return Err(malformed("the transaction gives no consent"));
    };
    let id = ConsentId::derive(app.node().rules().chain(), grant.patient, grant.number);
    compare(&app, id, grant, stated).await?;
    submit(&app, bytes, transaction.body().expires).await?;
    let created = consents::latest(&app, id).await?;
    let created = created.ok_or_else(|| Problem::of("object.not_found"))?;
    let mut response = created.answer(&parts.headers, StatusCode::CREATED);
    if let Ok(place) = HeaderValue::try_from(place(&parts.uri, &parts.headers, id)) {
        response.headers_mut().insert(header::LOCATION, place);
    }
    Ok(response)
}

fn place(uri: &Uri, headers: &axum::http::HeaderMap, id: ConsentId) -> String {
    format!("{}/Consent/{id}", base(uri, headers))
}

/// Takes the signed transaction out of a resource.
fn signed(mut resource: Value) -> Result<(Value, Bytes), Problem> {
    if resource["resourceType"] != "Consent" {
        return Err(malformed("expected a `Consent`"));
    }
    let missing = || malformed(format!("expected the extension `{TRANSACTION}`, in base64"));
    let extensions = resource["extension"].as_array_mut().ok_or_else(missing)?;
    let at = extensions.iter().position(|one| one["url"] == TRANSACTION).ok_or_else(missing)?;
    let extension = extensions.remove(at);
    let text = extension["valueBase64Binary"].as_str().ok_or_else(missing)?;
    Ok((resource, STANDARD.decode(text).map_err(|_| missing())?.into()))
}

/// Refuses a resource that does not say what the transaction says.
async fn compare(
    app: &App,
    id: ConsentId,
    grant: &ConsentGrant,
    mut stated: Value,
) -> Result<(), Problem> {
    let patient =
        look_up::<Patient>(app, &grant.patient, VersionQuery::Latest, Wanted::Nothing).await?;
    let patient =
        patient.version.ok_or_else(|| unequal("there is no such patient on the ledger"))?;
    let statement = Statement {
        id,
        patient: &grant.patient,
        organisation: &patient.value.organisation,
        provisions: &grant.provisions,
        form: &grant.form,
        is_withdrawn: false,
    };
    let mut signed = statement.to_json();
    signed["resourceType"] = json!("Consent");
    // The node sets these.
    if let Some(members) = stated.as_object_mut() {
        for name in ["id", "meta", "dateTime", "performer"] {
            members.remove(name);
        }
    }
    match difference(&signed, &stated) {
        None => Ok(()),
        Some(name) => Err(unequal(format!("`{name}` is not what the patient signed"))),
    }
}

/// The first member that two resources do not have in common. The order in lists means nothing.
fn difference(signed: &Value, stated: &Value) -> Option<String> {
    let (signed, stated) = (signed.as_object()?, stated.as_object()?);
    let differs = |name: &&String| {
        signed.get(*name).cloned().map(ordered) != stated.get(*name).cloned().map(ordered)
    };
    if let Some(name) = signed.keys().find(differs) {
        return Some(name.clone());
    }
    // The client chose this name, so it is not repeated.
    stated.keys().find(differs).map(|_| "another member".to_owned())
}

/// A value with all lists in one order.
fn ordered(value: Value) -> Value {
    match value {
        Value::Array(items) => {
            let mut items: Vec<_> = items.into_iter().map(ordered).collect();
            items.sort_by_cached_key(Value::to_string);
            Value::Array(items)
        }
        Value::Object(members) => {
            Value::Object(members.into_iter().map(|(name, value)| (name, ordered(value))).collect())
        }
        value => value,
    }
}

/// Submits the transaction and waits until it is applied.
async fn submit(app: &App, bytes: Bytes, expires: u64) -> Result<(), Problem> {
    let turn = app.limits().submission().await?;
    let mut answers = app.node().engine().submit(vec![bytes.clone()]).await;
    drop(turn);
    app.counters().submitted(&answers);
    let id = match answers.pop().unwrap_or(Err(SubmitError::Stopped)) {
        Ok(id) => Digest(id.0),
        Err(error) => return Err(Problem::not_taken(&error, &bytes)),
    };
    match until_final(app, id, WAIT, Some(expires)).await? {
        TransactionState::Final(row) => match row.refusal {
            None => Ok(()),
            Some(reason) => {
                let mut problem = unequal(format!("the ledger refused it: {reason}"));
                problem.title.zh = chinese(&reason).unwrap_or(problem.title.zh);
                problem.code = reason.into();
                Err(problem)
            }
        },
        TransactionState::Waiting => Err(Problem::of("node.busy")
            .detail(format!("the transaction {id} waits for a block; look for the consent later"))
            .retry_after(5)),
        TransactionState::Unknown => {
            Err(Problem::of("mempool.expired").detail("no block included the transaction in time"))
        }
    }
}

fn malformed(detail: impl Into<String>) -> Problem {
    Problem::of("request.malformed").detail(detail)
}

/// The problem if a resource can be read but not accepted.
fn unequal(detail: impl Into<String>) -> Problem {
    let mut problem = malformed(detail);
    problem.status = StatusCode::UNPROCESSABLE_ENTITY;
    problem
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_in_lists_means_nothing_and_everything_else_does() {
        let signed = json!({ "a": [1, { "b": [2, 3] }], "c": "x" });
        assert_eq!(difference(&signed, &json!({ "c": "x", "a": [{ "b": [3, 2] }, 1] })), None);
        assert_eq!(difference(&signed, &json!({ "a": [1], "c": "x" })), Some("a".to_owned()));
        assert_eq!(difference(&signed, &json!({ "a": signed["a"] })), Some("c".to_owned()));
        let more = json!({ "a": signed["a"], "c": "x", "text": "all is permitted" });
        assert_eq!(difference(&signed, &more), Some("another member".to_owned()));
    }
}
