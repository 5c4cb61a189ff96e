//! Shard transfer over HTTP, for other nodes and for readers.
//!
//! | path | client | signed with |
//! |---|---|---|
//! | `/internal/v1/custody/..` | other members' nodes | a member's custodian key |
//! | `/api/v1/custody/{id}/{version}/..` | people of this organisation | a key of their account |
//! | the same with `?request=HEX` | holders of a granted request | a key of their account |
//!
//! A request for a key, once granted, lets people of any organisation read this version only.
//! Requests and answers are signed as [`medveil_node::custody::auth`] describes. The answers
//! contain pieces of sealed bytes. Only those who receive the key can read them.

use std::convert::Infallible;

use axum::{
    body::{Body, Bytes},
    extract::{Path, Request, State},
    http::{HeaderValue, Method, StatusCode, Uri, header},
    response::{IntoResponse as _, Response},
};
use medveil_ledger::{CustodyId, Digest, Slug, role::Capacity, state::custody::KeyRequest};
use medveil_node::{
    Custody, clock,
    custody::{
        Roster, ShardError,
        auth::{ANSWER_HEADER, AuthError, Caller, REQUEST_HEADER},
        subject,
    },
};
use medveil_protocol::{Committee, Empty, build};
use medveil_vault::{envelope::Subject, shards::SourceError, store::StoreError};
use serde::Serialize;
use tokio::sync::OwnedSemaphorePermit;
use tokio_stream::StreamExt as _;

use crate::{
    app::App,
    body::{self, RequestBody},
    endpoints::{self, ENDPOINTS},
    jobs,
    problem::Problem,
    query::{Params, bad, bad_path, hex_id},
    reply,
};

/// The maximum size of a body: a segment or a manifest.
const MAX_BODY: usize = 9 << 20;

/// A request for a version of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ask {
    Manifest,
    Check,
    Holders,
    Health,
    Held(u8),
    Segment(u8, u64),
}

impl Ask {
    fn parse(rest: &str) -> Option<Self> {
        Some(match rest.split_once('/') {
            None => match rest {
                "manifest" => Ask::Manifest,
                "check" => Ask::Check,
                "holders" => Ask::Holders,
                "health" => Ask::Health,
                shard => Ask::Held(shard.parse().ok()?),
            },
            Some((shard, segment)) => Ask::Segment(shard.parse().ok()?, segment.parse().ok()?),
        })
    }
}

/// An answer before it is signed.
pub(crate) struct UnsignedAnswer(&'static str, Vec<u8>);

impl UnsignedAnswer {
    pub(crate) fn bytes(bytes: impl Into<Vec<u8>>) -> Self {
        Self("application/octet-stream", bytes.into())
    }

    pub(crate) fn json(value: &impl Serialize) -> Self {
        Self(
            "application/json",
            serde_json::to_vec(value).expect("what is answered has a form in JSON"),
        )
    }

    pub(crate) fn done() -> Self {
        Self::json(&Empty::default())
    }
}

/// A request that was read, and whose signer is on the ledger.
pub(crate) struct SignedRequest {
    pub(crate) custody: Custody,
    pub(crate) caller: Caller,
    method: Method,
    pub(crate) uri: Uri,
    pub(crate) body: RequestBody,
    turn: OwnedSemaphorePermit,
}

/// Answers requests of other members' nodes.
pub(crate) async fn members(
    State(app): State<App>,
    Path((id, version, rest)): Path<(String, String, String)>,
    request: Request,
) -> Response {
    let asked = match read(&app, true, request).await {
        Ok(asked) => asked,
        Err(problem) => return problem.into_response(),
    };
    let answer = match asked.caller.capacity {
        Capacity::Custodian => for_members(&asked, &id, &version, &rest).await,
        _ => Err(not_allowed(asked.caller)),
    };
    signed(asked, answer)
}

async fn for_members(
    asked: &SignedRequest,
    id: &str,
    version: &str,
    rest: &str,
) -> Result<UnsignedAnswer, Problem> {
    let (subject, ask) = place(id, version, rest)?;
    let (shards, member) = (asked.custody.shards(), asked.caller.organisation);
    Ok(match (asked.method.as_str(), ask) {
        ("GET", Ask::Manifest) => {
            UnsignedAnswer::bytes(shards.manifest(&subject).await.map_err(refused)?)
        }
        ("PUT", Ask::Manifest) => {
            let label = label(&asked.uri)?;
            shards.offer(member, &subject, label, &asked.body.bytes).await.map_err(refused)?;
            UnsignedAnswer::done()
        }
        ("GET", Ask::Held(shard)) => {
            UnsignedAnswer::json(&shards.held(&subject, shard).await.map_err(refused)?)
        }
        ("GET", Ask::Segment(shard, segment)) => {
            let range = range(&asked.uri)?;
            UnsignedAnswer::bytes(
                shards.read(&subject, shard, segment, range).await.map_err(refused)?,
            )
        }
        ("PUT", Ask::Segment(shard, segment)) => {
            shards
                .put(member, &subject, shard, segment, asked.body.bytes.clone())
                .await
                .map_err(refused)?;
            UnsignedAnswer::done()
        }
        ("POST", Ask::Check) => {
            UnsignedAnswer::json(&shards.check(&subject).await.map_err(refused)?)
        }
        _ => return Err(Problem::of("request.method")),
    })
}

/// Hands a sealed message of a job to another member's node.
pub(crate) async fn job_message(
    State(app): State<App>,
    Path((id, message)): Path<(String, String)>,
    request: Request,
) -> Response {
    let asked = match read(&app, true, request).await {
        Ok(asked) => asked,
        Err(problem) => return problem.into_response(),
    };
    let answer = async {
        if asked.caller.capacity != Capacity::Custodian {
            return Err(not_allowed(asked.caller));
        }
        let message = message.parse().map_err(|_| bad_path("the message", "its digest"))?;
        let found = asked.custody.own_job_message(hex_id(&id)?, message).await;
        found.map(UnsignedAnswer::bytes).map_err(|error| jobs::refused(&error))
    };
    let answer = answer.await;
    signed(asked, answer)
}

/// Answers requests of people, usually of the node's own organisation.
pub(crate) async fn own(
    State(app): State<App>,
    Path((id, version, rest)): Path<(String, String, String)>,
    request: Request,
) -> Response {
    let asked = match read(&app, false, request).await {
        Ok(asked) => asked,
        Err(problem) => return problem.into_response(),
    };
    let caller = asked.caller;
    let own =
        caller.organisation == asked.custody.organisation() && caller.capacity != Capacity::Patient;
    let allowed = match own {
        true => Ok(true),
        false => is_reader(&asked, &id, &version, &rest).await,
    };
    let answer = match allowed {
        Ok(true) => for_own(&asked, &id, &version, &rest).await,
        Ok(false) => Err(not_allowed(caller)),
        Err(problem) => Err(problem),
    };
    signed(asked, answer)
}

/// Whether somebody of another organisation, such as one without a node, may read pieces here. This
/// needs a granted request for the key of this version that is still valid.
async fn is_reader(
    asked: &SignedRequest,
    id: &str,
    version: &str,
    rest: &str,
) -> Result<bool, Problem> {
    let (subject, ask) = place(id, version, rest)?;
    let reads = asked.method == Method::GET
        && matches!(ask, Ask::Manifest | Ask::Holders | Ask::Segment(..));
    let params = Params::read(&asked.uri, &["from", "to", "request"])?;
    let request = params.parse::<Digest>("request", "the request for the key")?;
    let Some(request) = request.filter(|_| reads) else { return Ok(false) };
    let found = asked.custody.agent().node().latest::<KeyRequest>(&request).await;
    let found = found.map_err(|error| Problem::of("node.not_ready").detail(error.to_string()))?;
    Ok(found.is_some_and(|found| {
        let KeyRequest { object, version, requester, until_ms, .. } = found.value;
        subject.object.0 == object.0
            && subject.version == version
            && requester == asked.caller.account
            && clock::now_ms() < until_ms
    }))
}

async fn for_own(
    asked: &SignedRequest,
    id: &str,
    version: &str,
    rest: &str,
) -> Result<UnsignedAnswer, Problem> {
    let (subject, ask) = place(id, version, rest)?;
    let shards = asked.custody.shards();
    Ok(match (asked.method.as_str(), ask) {
        ("GET", Ask::Manifest) => {
            let manifest = shards.any_manifest(&subject).await.map_err(refused)?;
            UnsignedAnswer::bytes(medveil_vault::Canonical::encode(&*manifest))
        }
        ("PUT", Ask::Manifest) => {
            let label = label(&asked.uri)?;
            UnsignedAnswer::json(
                &shards.offer_to_all(&subject, label, &asked.body.bytes).await.map_err(refused)?,
            )
        }
        ("GET", Ask::Holders) => {
            UnsignedAnswer::json(&shards.holders(&subject).await.map_err(refused)?)
        }
        ("GET", Ask::Health) => {
            UnsignedAnswer::json(&shards.health(&subject).await.map_err(refused)?)
        }
        ("POST", Ask::Check) => {
            UnsignedAnswer::json(&shards.repair(&subject).await.map_err(refused)?)
        }
        ("GET", Ask::Segment(shard, segment)) => {
            let range = range(&asked.uri)?;
            let fetched = shards.fetch(&subject, shard, segment, range).await;
            UnsignedAnswer::bytes(fetched.map_err(|error| match &error {
                SourceError::Absent => Problem::of("custody.absent"),
                SourceError::Slow { .. } => Problem::of("custody.slow").detail(error.to_string()),
                SourceError::Failed { .. } => {
                    Problem::of("custody.failed").detail(error.to_string())
                }
            })?)
        }
        ("PUT", Ask::Segment(shard, segment)) => {
            shards
                .place(&subject, shard, segment, asked.body.bytes.clone())
                .await
                .map_err(refused)?;
            UnsignedAnswer::done()
        }
        _ => return Err(Problem::of("request.method")),
    })
}

/// Checks the signature of a request, answers it with `handler`, and signs the answer. Refuses
/// patients.
pub(crate) async fn respond<F: Future<Output = Result<UnsignedAnswer, Problem>>>(
    app: &App,
    request: Request,
    handler: impl FnOnce(Custody, Caller, Bytes) -> F,
) -> Response {
    let of_member = request.uri().path().starts_with("/internal/");
    match read(app, of_member, request).await {
        Ok(asked) if asked.caller.capacity == Capacity::Patient => {
            let refusal = not_allowed(asked.caller);
            signed(asked, Err(refusal))
        }
        Ok(asked) => {
            let answer = handler(asked.custody.clone(), asked.caller, asked.body.bytes.clone());
            signed(asked, answer.await)
        }
        Err(problem) => problem.into_response(),
    }
}

/// Runs a file operation on a thread that may block. Its error goes to the log.
pub(crate) async fn on_disk<T: Send + 'static, E: std::fmt::Display>(
    work: impl FnOnce() -> Result<T, E> + Send + 'static,
) -> Result<T, Problem> {
    let logged =
        || work().map_err(|error| tracing::error!(%error, "a storage operation failed")).ok();
    let done = tokio::task::spawn_blocking(logged).await.ok().flatten();
    done.ok_or_else(|| {
        Problem::of("node.not_ready").detail("a storage operation failed; see the node's log")
    })
}

/// Reads a request and checks its signature.
pub(crate) async fn read(
    app: &App,
    of_member: bool,
    request: Request,
) -> Result<SignedRequest, Problem> {
    // One route has all paths of custody, so it takes methods that some of them have not.
    if endpoints::position(request.method().as_str(), request.uri().path()) == ENDPOINTS.len() {
        return Err(Problem::of("request.method"));
    }
    let custody = app.custody().cloned().ok_or_else(|| Problem::of("custody.none"))?;
    let (parts, body) = request.into_parts();
    let body = body::read(app, of_member, &parts.headers, body, MAX_BODY).await?;
    let path = parts.uri.path_and_query().map_or("", |path| path.as_str());
    let header = parts.headers.get(REQUEST_HEADER).and_then(|header| header.to_str().ok());
    let caller = custody.authenticate(parts.method.as_str(), path, &body.bytes, header).await;
    let caller = caller.map_err(|fault| match fault {
        AuthError::Read(_) => Problem::of("node.not_ready").detail(fault.to_string()),
        fault => Problem::of("custody.not_signed").detail(fault.to_string()),
    })?;
    // Only signed requests may wait for a turn.
    let turn = app.limits().transfer(of_member).await?;
    Ok(SignedRequest { custody, caller, method: parts.method, uri: parts.uri, body, turn })
}

/// Signs the answer.
pub(crate) fn signed(asked: SignedRequest, answer: Result<UnsignedAnswer, Problem>) -> Response {
    let (status, media_type, body) = match answer {
        Ok(UnsignedAnswer(media_type, body)) => (StatusCode::OK, media_type, body),
        Err(problem) => {
            (problem.status, "application/problem+json", problem.to_json().to_string().into_bytes())
        }
    };
    let header = match asked.custody.sign_answer(&asked.caller, status.as_u16(), &body) {
        Ok(header) => header,
        // The client would not trust an unsigned answer.
        Err(refusal) => {
            return Problem::of("node.not_ready").detail(refusal.to_string()).into_response();
        }
    };
    // The turn ends when the last byte is sent. So slow readers cannot use more memory than the
    // turns allow.
    let (length, turn) = (body.len(), asked.turn);
    let body = tokio_stream::once(body).map(move |body| {
        let _until_sent = &turn;
        Ok::<_, Infallible>(body)
    });
    let headers = [
        (header::CONTENT_TYPE, media_type.to_owned()),
        (header::CONTENT_LENGTH, length.to_string()),
    ];
    let mut response = (status, headers, Body::from_stream(body)).into_response();
    if let Ok(value) = HeaderValue::from_str(&header) {
        response.headers_mut().insert(ANSWER_HEADER, value);
    }
    response
}

fn place(id: &str, version: &str, rest: &str) -> Result<(Subject, Ask), Problem> {
    let object: CustodyId = hex_id(id)?;
    let version = version.parse().map_err(|_| bad_path("the version", "a number"))?;
    let ask = Ask::parse(rest).ok_or_else(|| Problem::of("request.no_such_path"))?;
    Ok((subject(object, version), ask))
}

fn label(uri: &Uri) -> Result<Slug, Problem> {
    let params = Params::read(uri, &["label"])?;
    let label = params.parse::<Slug>("label", "what the owner calls the object")?;
    label.ok_or_else(|| bad("label", "what the owner calls the object"))
}

fn range(uri: &Uri) -> Result<std::ops::Range<usize>, Problem> {
    let params = Params::read(uri, &["from", "to", "request"])?;
    let (from, to) = (params.parse("from", "a byte")?, params.parse("to", "a byte")?);
    Ok(from.unwrap_or(0)..to.ok_or_else(|| bad("to", "the byte after the last"))?)
}

pub(crate) fn not_allowed(caller: Caller) -> Problem {
    Problem::of("custody.not_allowed")
        .detail(AuthError::NotAllowed { account: caller.account }.to_string())
}

fn refused(error: ShardError) -> Problem {
    let code = match &error {
        ShardError::Absent { .. } => "custody.absent",
        ShardError::TooMuch { .. } | ShardError::Store(StoreError::Full { .. }) => "custody.full",
        ShardError::NotYours { .. }
        | ShardError::Version { .. }
        | ShardError::Destroyed
        | ShardError::Manifest(_)
        | ShardError::Unfit { .. }
        | ShardError::NotHeld { .. }
        | ShardError::NoCommittee
        | ShardError::Store(StoreError::Wrong(_)) => "custody.not_taken",
        ShardError::Store(_)
        | ShardError::Read(_)
        | ShardError::System(_)
        | ShardError::Peer(_) => "custody.failed",
    };
    Problem::of(code).detail(error.to_string())
}

/// Returns the committee that holds the key.
pub(crate) async fn committee(State(app): State<App>) -> Result<Response, Problem> {
    let custody = app.custody().ok_or_else(|| Problem::of("custody.none"))?;
    let Some(roster) = custody.roster() else { return Err(Problem::of("custody.no_committee")) };
    let Roster { session, height, committee, members, seats } = &*roster;
    let revealed: Vec<_> =
        committee.revealed().iter().filter_map(|member| roster.organisation(member)).collect();
    let members =
        members.iter().map(|(organisation, member)| (*organisation, member.to_string())).collect();
    Ok(reply::json(&build!(Committee {
        session: *session,
        height: *height,
        public_key: hex::encode(committee.public_key()),
        quorum: committee.quorum(),
        members,
        seats: seats.clone(),
        revealed,
        has_share: custody.has_share(),
        roster: hex::encode(medveil_vault::Canonical::encode(&*roster))
    })))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_asked_for_is_read_from_the_path() {
        for (rest, ask) in [
            ("manifest", Some(Ask::Manifest)),
            ("check", Some(Ask::Check)),
            ("3", Some(Ask::Held(3))),
            ("3/17", Some(Ask::Segment(3, 17))),
            ("300/1", None),
            ("3/x", None),
            ("3/1/2", None),
            ("", None),
        ] {
            assert_eq!(Ask::parse(rest), ask, "{rest}");
        }
    }

    #[test]
    fn a_range_says_where_it_ends() {
        assert_eq!(range(&"/x?from=3&to=9".parse().unwrap()).unwrap(), 3..9);
        assert_eq!(range(&"/x?to=9".parse().unwrap()).unwrap(), 0..9);
        assert!(range(&"/x?from=3".parse().unwrap()).is_err());
    }
}
