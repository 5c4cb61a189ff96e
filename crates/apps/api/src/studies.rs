//! Studies, and evaluations under their keys.
//!
//! Requests for evaluations are signed like those of [custody](crate::custody). A client asks one
//! node for the answer of each member, and checks each against the member's public share.

use axum::{
    extract::{Path, Request, State},
    http::Uri,
    response::{IntoResponse as _, Response},
};
use medveil_ledger::{
    Canonical as _, Digest, OrganisationId,
    role::Capacity,
    state::{
        key,
        study::{Agenda, Study, ceremony_id, organisation_of},
    },
};
use medveil_node::{custody::EvaluationError, read::ReadError};
use medveil_protocol::{List, Study as StudyBody, StudyCeremony, StudyKey, build};
use medveil_quorum::{Member, ceremony::Phase};

use crate::{
    app::App,
    custody::{SignedRequest, UnsignedAnswer, not_allowed, read, signed},
    problem::Problem,
    query::{Params, bad, hex_id},
    reply,
};

/// Lists the studies that are granted and not closed.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let (_, values) = app.node().engine().get(vec![key::agenda().as_ref().to_vec()]).await?;
    let agenda = values.into_iter().next().flatten().map(|bytes| Agenda::decode(&bytes));
    let agenda = agenda.transpose().map_err(|error| unread(error.into()))?.unwrap_or_default();
    let mut items = Vec::new();
    for id in agenda.open {
        items.push(describe(&app, id).await?);
    }
    Ok(reply::json(&List::new(items, None)))
}

/// Returns a study.
pub(crate) async fn get(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    Ok(reply::json(&describe(&app, hex_id::<Digest>(&id)?).await?))
}

async fn describe(app: &App, id: Digest) -> Result<StudyBody, Problem> {
    let found = app.node().latest::<Study>(&id).await.map_err(unread)?;
    let study = found.ok_or_else(|| Problem::of("object.not_found"))?.value;
    let last = app.node().study_ceremony(&ceremony_id(id, study.ceremonies)).await;
    let ceremony = last.map_err(unread)?.map(|last| {
        let phase = match last.ceremony.phase() {
            Phase::Joining => "joining",
            Phase::Dealing => "dealing",
            Phase::Confirming => "confirming",
            Phase::Done => "done",
            Phase::Failed => "failed",
        };
        build!(StudyCeremony {
            number: study.ceremonies,
            phase: phase.to_owned(),
            awaited: names(&last.ceremony.awaited()),
            guilty: names(last.ceremony.guilty())
        })
    });
    let key = study.key.as_ref().map(|(ceremony, key)| {
        build!(StudyKey {
            ceremony: *ceremony,
            public_key: hex::encode(key.public),
            threshold: key.threshold,
            holders: names(key.holders.keys())
        })
    });
    let record = hex::encode(study.encode());
    let (proposed, awaiting) = study.proposed.unzip();
    Ok(build!(StudyBody {
        id,
        sponsor: study.sponsor,
        label: study.label,
        revision: study.revision,
        granted: study.granted,
        proposed,
        awaiting: awaiting.into_iter().flatten().collect(),
        spent: study.spent,
        ceremony,
        key,
        contributions: study.contributions,
        finalised: study.finalised,
        closed: study.closed,
        record
    }))
}

/// Answers another member's node.
pub(crate) async fn members(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    let asked = match read(&app, true, request).await {
        Ok(asked) => asked,
        Err(problem) => return problem.into_response(),
    };
    let answer = for_members(&asked, &id).await;
    signed(asked, answer)
}

async fn for_members(asked: &SignedRequest, id: &str) -> Result<UnsignedAnswer, Problem> {
    if asked.caller.capacity != Capacity::Custodian {
        return Err(not_allowed(asked.caller));
    }
    let answer = asked.custody.evaluate(hex_id::<Digest>(id)?, &asked.body.bytes).await;
    answer.map(UnsignedAnswer::bytes).map_err(refused)
}

/// Answers the organisation that a batch was granted to, with the answer of the member it names.
pub(crate) async fn askers(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    let asked = match read(&app, false, request).await {
        Ok(asked) => asked,
        Err(problem) => return problem.into_response(),
    };
    let answer = for_askers(&asked, &id).await;
    signed(asked, answer)
}

async fn for_askers(asked: &SignedRequest, id: &str) -> Result<UnsignedAnswer, Problem> {
    if asked.caller.capacity == Capacity::Patient {
        return Err(not_allowed(asked.caller));
    }
    let (name, expected) = ("organisation", "the member whose answer is wanted");
    let holder = Params::read(&asked.uri, &[name])?.parse::<OrganisationId>(name, expected)?;
    let (holder, asker) = (holder.ok_or_else(|| bad(name, expected))?, asked.caller.organisation);
    let answer =
        asked.custody.evaluate_at(holder, asker, hex_id::<Digest>(id)?, &asked.body.bytes).await;
    answer.map(UnsignedAnswer::bytes).map_err(refused)
}

fn names<'a>(members: impl IntoIterator<Item = &'a Member>) -> Vec<OrganisationId> {
    members.into_iter().filter_map(organisation_of).collect()
}

fn unread(error: ReadError) -> Problem {
    Problem::of("node.not_ready").detail(error.to_string())
}

fn refused(error: EvaluationError) -> Problem {
    let code = match &error {
        EvaluationError::Batch(_) | EvaluationError::Sum(_) => "request.malformed",
        EvaluationError::NotGranted | EvaluationError::Study(_) => "custody.not_allowed",
        EvaluationError::NoShare(_) => "custody.absent",
        EvaluationError::Peer(_) | EvaluationError::Node(_) => "custody.failed",
    };
    Problem::of(code).detail(error.to_string())
}
