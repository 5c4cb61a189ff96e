//! Hosted projects: their use, and who may talk to their runners.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::{
    extract::{Path, Request, State},
    http::Uri,
    response::Response,
};
use medveil_ledger::{
    ObjectRef, ReleaseId, RequestId,
    state::{
        account::Account,
        contract::Contract,
        destruction::Destruction,
        hosting::{Hosting, RunCounts},
        project::{Deliveries, Project},
        release::Release,
        request,
    },
};
use medveil_protocol::{
    Empty, HostedProject, List, RunnerCall, RunnerMessage, RunnerReply, RunnerReport, build,
};

use crate::{
    access::{
        find,
        own_staff::{OwnStaff, signed_in},
    },
    app::App,
    downloads::require,
    problem::Problem,
    query::{Params, hex_id},
    reply,
};

/// Returns a hosted project.
pub(crate) async fn project(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let id: RequestId = hex_id(&id)?;
    let request = require::<request::Request>(&app, &id).await?;
    let hosting = require::<Hosting>(&app, &request.ask.contract).await?;
    let RunCounts { started: runs, released: released_runs } =
        find(&app, &id).await?.unwrap_or_default();

    // A host destroys its data on this word, so the ledger's time decides, not this machine's.
    let (tip, _) = app.node().engine().get(Vec::new()).await?;
    let mut has_ended = !request.is_open(tip.time);
    let (mut deliveries, mut deletions) = (BTreeMap::new(), BTreeMap::new());
    for dataset in &request.released {
        let release = ReleaseId::derive(id, *dataset);
        let posted = app.node().latest::<Release>(&release).await;
        let version = posted.map_err(|_| Problem::of("node.not_ready"))?.map_or(0, |it| it.version);
        let described = find::<Deliveries>(&app, &release).await?;
        if described.as_ref().is_some_and(|it| it.deletions.range(..=version).next().is_some()) {
            deletions.insert(release, version);
        }
        if !described.is_some_and(|it| it.has_deletion_after(version)) {
            deliveries.insert(release, version);
        }
        has_ended |= find::<Destruction>(&app, &ObjectRef::release(release)).await?.is_some();
    }
    if deliveries.len() < request.ask.datasets.len() {
        deliveries.clear();
    }
    let found =
        build!(HostedProject { hosting, runs, released_runs, deliveries, deletions, has_ended });
    Ok(reply::json(&found))
}

/// Relays a question of the team or a reviewer to the runner.
pub(crate) async fn ask(
    State(app): State<App>,
    Path(id): Path<String>,
    message: Request,
) -> Result<Response, Problem> {
    let (session, RunnerMessage { content, .. }) = signed_in(&app, message, MAX_QUESTION).await?;
    let (project, account): (RequestId, _) = (hex_id(&id)?, session.account);
    let request = require::<request::Request>(&app, &project).await?;
    let hosting = require::<Hosting>(&app, &request.ask.contract).await?;
    if app.custody().is_none_or(|custody| custody.organisation() != hosting.host) {
        let detail = format!("use the node of the host, `{}`", hosting.host);
        return Err(Problem::of("runner.other_node").detail(detail));
    }
    if request.released.is_empty() {
        return Err(Problem::of("runner.no_delivery"));
    }

    // A reviewer who joins the team no longer sees held outputs.
    let terms = require::<Contract>(&app, &request.ask.contract).await?.terms;
    let team = find::<Project>(&app, &project).await?.unwrap_or_else(|| Project::new(&request));
    let visitor = require::<Account>(&app, &account).await?;
    let is_reviewer = !team.includes(account, &visitor, &request, &terms);
    if is_reviewer && !hosting.reviewers.contains(&account) {
        return Err(Problem::of("access.role").detail("this is for the team and the reviewers"));
    }

    let _waiting = app.limits().waiting()?;
    let call = build!(RunnerCall { number: 0, project, account, is_reviewer, content });
    let content = tokio::select! {
        answer = app.runners().ask(hosting.runner, call) => answer?,
        () = app.closed() => return Err(Problem::of("node.not_ready")),
    };
    Ok(reply::json(&build!(RunnerMessage { content })))
}

/// Gives a runner its next call, or none after a while.
pub(crate) async fn calls(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let runner = OwnStaff::<Empty>::read(&app, request, 1024).await?.account;
    let _waiting = app.limits().waiting()?;
    let calls = tokio::select! {
        call = app.runners().next(runner) => vec![call],
        () = tokio::time::sleep(POLL_TIMEOUT) => Vec::new(),
        () = app.closed() => Vec::new(),
    };
    Ok(reply::json(&List::new(calls, None)))
}

/// Takes a runner's answer.
pub(crate) async fn answer(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let runner = OwnStaff::<RunnerReply>::read(&app, request, MAX_ANSWER).await?;
    app.runners().answer(runner.account, runner.body);
    Ok(reply::json(&Empty::default()))
}

/// Takes a runner's list of the runs that give people duties.
pub(crate) async fn report(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let runner = OwnStaff::<RunnerReport>::read(&app, request, MAX_REPORT).await?;
    app.node().report_runs(runner.account, runner.body.runs);
    Ok(reply::json(&Empty::default()))
}

const MAX_REPORT: usize = 1 << 20;
const POLL_TIMEOUT: Duration = Duration::from_secs(20);
/// Enough for the largest script, as JSON.
const MAX_QUESTION: usize = 3 << 20;
const MAX_ANSWER: usize = 15 << 20;
