//! The routes of a gateway.
//!
//! | route | for |
//! |---|---|
//! | `POST /fhir/Observation`, `POST /fhir` | devices, with their token |
//! | `POST /viewings` | doctors, with a ticket as the body |
//! | `GET /`, `GET /about` | everybody: the page, which has no data; the chain and the dataset |

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::middleware::map_response;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;

use crate::device::Proof;
use crate::gateway::{ROUND, Shared};
use crate::intake::{Answer, Message};
use crate::message::LONGEST;
use crate::page;
use crate::permit::ViewingRefusal;
use crate::ticket::Ticket;
use crate::trouble::Trouble;
use crate::viewing::said;

/// The time in which a body must arrive.
const BODY: Duration = Duration::from_secs(30);

/// The longest ticket.
const TICKET: usize = 1024;

/// How often an access is looked for. The doctor's node may be ahead of the hospital's.
const ATTEMPTS: usize = 8;

pub(crate) fn router(shared: Arc<Shared>) -> Router {
    let file = |kind: &'static str, text: String| {
        get(move || std::future::ready(([(header::CONTENT_TYPE, kind)], text.clone())))
    };
    let about =
        json!({ "chain": shared.settings.ledger.chain(), "dataset": shared.settings.dataset });
    Router::new()
        .route("/", file("text/html; charset=utf-8", page::page()))
        .route("/page.js", file("text/javascript; charset=utf-8", page::SCRIPT.to_owned()))
        .route("/style.css", file("text/css; charset=utf-8", page::STYLE.to_owned()))
        .route("/about", file("application/json", about.to_string()))
        .route("/fhir", post(take))
        .route("/fhir/Observation", post(take))
        .route("/viewings", post(view))
        .layer(map_response(guarded))
        .with_state(shared)
}

async fn guarded(mut response: Response) -> Response {
    for (name, value) in [
        (header::CACHE_CONTROL, "no-store"),
        (header::CONTENT_SECURITY_POLICY, page::POLICY),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ] {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

/// Takes a device's message, and answers when it is on the disk.
async fn take(State(shared): State<Arc<Shared>>, headers: HeaderMap, body: Body) -> Response {
    let given = headers.get(header::AUTHORIZATION).and_then(|given| given.to_str().ok());
    let token = given.and_then(|given| given.split_once(' '));
    let token = token.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
    let proof = Proof::Token(token.map_or("", |(_, token)| token.trim()).to_owned());
    let declared =
        headers.get(header::CONTENT_LENGTH).and_then(|it| it.to_str().ok()?.parse().ok());
    let bytes = match timeout(BODY, to_bytes(body, LONGEST)).await {
        Ok(Ok(bytes)) => Some(bytes.to_vec()),
        Ok(Err(_)) if declared.is_none_or(|length: usize| length > LONGEST) => None,
        _ => return again(StatusCode::REQUEST_TIMEOUT, "the message did not arrive whole"),
    };
    let (done, answer) = oneshot::channel();
    // If too many wait, the job is dropped, and so there is no answer.
    drop(shared.jobs.try_send((Message { proof, bytes }, done)));
    match answer.await {
        Ok(answer) => answered(&answer),
        Err(_) => again(StatusCode::SERVICE_UNAVAILABLE, "the message cannot be stored now"),
    }
}

fn answered(Answer { taken, troubles, committed }: &Answer) -> Response {
    let status = match troubles.iter().find(|(_, trouble)| trouble.refuses()) {
        None => StatusCode::OK,
        Some((_, Trouble::Stranger)) => StatusCode::UNAUTHORIZED,
        Some((_, Trouble::TooLong)) => StatusCode::PAYLOAD_TOO_LARGE,
        Some((_, Trouble::Format)) => StatusCode::BAD_REQUEST,
        Some(_) => StatusCode::UNPROCESSABLE_ENTITY,
    };
    let issue = |(entry, trouble): &(Option<usize>, Trouble)| {
        let (severity, code) = match trouble {
            Trouble::Stranger => ("error", "login"),
            _ if trouble.refuses() && committed.is_none() => ("error", "invalid"),
            _ => ("warning", "informational"),
        };
        let place = entry.map(|entry| format!("entry {entry}: ")).unwrap_or_default();
        json!({
            "severity": severity, "code": code, "details": { "text": trouble.name() },
            "diagnostics": format!("{place}{}", trouble.words().en),
        })
    };
    if let Some(entries) = *committed {
        let mut issues = vec![Vec::new(); entries];
        for trouble in troubles {
            issues[trouble.0.unwrap_or(0)].push(issue(trouble));
        }
        return transaction_response(&issues);
    }
    let taken = json!({
        "severity": "information", "code": "informational",
        "diagnostics": format!("readings taken: {taken}"),
    });
    let mut response = outcome(status, troubles.iter().map(issue).chain([taken]).collect());
    if status == StatusCode::UNAUTHORIZED {
        response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response
}

/// The answer to a transaction, from the warnings about each of its entries.
fn transaction_response(issues: &[Vec<Value>]) -> Response {
    let entry = |issues: &Vec<Value>| {
        let mut response = json!({ "status": "200 OK" });
        if !issues.is_empty() {
            response["outcome"] = json!({ "resourceType": "OperationOutcome", "issue": issues });
        }
        json!({ "response": response })
    };
    let entries: Vec<_> = issues.iter().map(entry).collect();
    let bundle =
        json!({ "resourceType": "Bundle", "type": "transaction-response", "entry": entries });
    ([(header::CONTENT_TYPE, "application/fhir+json")], bundle.to_string()).into_response()
}

/// Asks a device to send its message again.
fn again(status: StatusCode, why: &str) -> Response {
    let issue = json!({ "severity": "error", "code": "transient", "diagnostics": why });
    ([(header::RETRY_AFTER, "1")], outcome(status, vec![issue])).into_response()
}

fn outcome(status: StatusCode, issues: Vec<Value>) -> Response {
    let outcome = json!({ "resourceType": "OperationOutcome", "issue": issues });
    (status, [(header::CONTENT_TYPE, "application/fhir+json")], outcome.to_string()).into_response()
}

/// Opens a viewing. A refusal is the line with which a viewing ends.
async fn view(State(shared): State<Arc<Shared>>, body: Body) -> Response {
    let refusal = match open(shared, body).await {
        Ok(body) => {
            // The second header keeps nginx from collecting lines.
            let headers = [("content-type", "application/x-ndjson"), ("x-accel-buffering", "no")];
            return (headers, body).into_response();
        }
        Err(refusal) => refusal,
    };
    let status = match refusal {
        ViewingRefusal::CannotTell { .. }
        | ViewingRefusal::Full { .. }
        | ViewingRefusal::Stopped {} => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::FORBIDDEN,
    };
    (status, Json(said("end", &refusal))).into_response()
}

async fn open(shared: Arc<Shared>, body: Body) -> Result<Body, ViewingRefusal> {
    let bytes = timeout(BODY, to_bytes(body, TICKET)).await.ok().and_then(Result::ok);
    let ticket = bytes.and_then(|bytes| std::str::from_utf8(&bytes).ok()?.parse::<Ticket>().ok());
    let ticket = ticket.ok_or(ViewingRefusal::Ticket {})?;
    for _ in 0..ATTEMPTS {
        let (shared, ticket) = (Arc::clone(&shared), ticket.clone());
        let begun = tokio::task::spawn_blocking(move || shared.begin(&ticket)).await;
        match begun.map_err(ViewingRefusal::cannot_tell)? {
            Err(ViewingRefusal::Unknown {}) => tokio::time::sleep(ROUND).await,
            begun => return Ok(Body::from_stream(ReceiverStream::new(begun?))),
        }
    }
    Err(ViewingRefusal::Unknown {})
}
