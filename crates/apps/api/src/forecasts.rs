//! `POST /api/v1/forecasts`: a dry run of a data request.
//!
//! The answer is a decision with its reason, and without the number of patients who have agreed.
//! `consent_counts` keeps that number from those who ask often. There are no forecasts about one
//! patient: they would say whether the patient has agreed, and the patient would never learn who
//! asked. A real request stays in the patient's audit log.

use axum::{
    extract::{Request, State},
    response::Response,
};
use medveil_ledger::{
    action::RequestSubmit,
    state::{contract::Contract, request::Subject},
};
use medveil_protocol::{Forecast, ForecastRequest, Outcome, build};

use crate::{
    access::{self, visitor::Visitor},
    app::App,
    body,
    problem::Problem,
    query::Params,
    rehearsal::Rehearsal,
    reply, views,
};

/// The maximum size of a body.
const MAX_BODY: usize = 16 << 10;

/// Returns the ledger's answer. If a committee decides, it is assumed to approve.
pub(crate) async fn post(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    Params::read(request.uri(), &[])?;
    let (parts, body) = request.into_parts();
    let body = body::read(&app, false, &parts.headers, body, MAX_BODY).await?;
    let question: ForecastRequest = serde_json::from_slice(&body.bytes).map_err(|error| {
        // The parser's message is not used, since it could repeat data of the client.
        let (line, column) = (error.line(), error.column());
        Problem::of("request.malformed").detail(format!(
            "expected `ask` in the format of a request; invalid JSON at line {line}, column \
             {column}"
        ))
    })?;
    let account = match (access::recognise(&app, &parts).await?, question.account) {
        (Visitor::Account(session), None) => session.account,
        (Visitor::Account(session), Some(account)) if account == session.account => account,
        (Visitor::Account(_), Some(_)) => {
            return Err(
                Problem::of("access.role").detail("dry runs are limited to your own account")
            );
        }
        (_, Some(account)) => account,
        (_, None) => {
            return Err(Problem::of("request.malformed").detail("`account`: who would ask?"));
        }
    };
    if question.ask.subject != Subject::Cohort {
        return Err(Problem::of("forecast.one_patient"));
    }
    let (mut rehearsal, mut approvals) = (Rehearsal::default(), 0);
    let approve = |contract: &mut Contract| {
        approvals = std::mem::take(&mut contract.terms.approvals.needed);
    };
    rehearsal.assume(&app, &question.ask.contract, approve).await?;
    let action = RequestSubmit { ask: question.ask }.into();
    let (outcome, height) = rehearsal.act(&app, account, action).await?;
    let outcome = match outcome {
        medveil_ledger::Outcome::Applied => Outcome::Applied,
        medveil_ledger::Outcome::Refused(refusal) => Outcome::Refused(views::reason(&refusal)),
    };
    Ok(reply::json(&build!(Forecast { height, approvals, outcome })))
}
