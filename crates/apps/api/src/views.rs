//! `GET /api/v1/KIND/ID/view`: the stage of a contract, a request or a release, who must act, and
//! what an account may do. The ledger's rules compute it.

use axum::{
    extract::{Path, State},
    http::request::Parts,
    response::Response,
};
use medveil_ledger::{
    AccountId, FactValue, ObjectKind, ObjectRef, Refusal, ReleaseId, RequestId,
    state::release::Release,
    view::{self, Offer, Stage},
};
use medveil_node::index::{EventFilter, Page};
use medveil_protocol::{OfferedStep, Refused, RefusedStep, View, build};

use crate::{
    access::{
        self,
        level::Role,
        visitor::{Reader, Visitor},
    },
    app::App,
    downloads::require,
    problem::Problem,
    query::{Params, hex_id},
    rehearsal::Rehearsal,
    reply, transactions,
};

pub(crate) async fn contract(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Parts,
) -> Result<Response, Problem> {
    answer(&app, ObjectRef::contract(hex_id(&id)?), &request).await
}

pub(crate) async fn request(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Parts,
) -> Result<Response, Problem> {
    let id: RequestId = hex_id(&id)?;
    check_visible(&app, id, &request).await?;
    answer(&app, ObjectRef::request(id), &request).await
}

pub(crate) async fn release(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Parts,
) -> Result<Response, Problem> {
    let id: ReleaseId = hex_id(&id)?;
    check_visible(&app, require::<Release>(&app, &id).await?.request, &request).await?;
    answer(&app, ObjectRef::release(id), &request).await
}

/// The stages of listed objects.
pub(crate) async fn stages(
    app: &App,
    objects: &[ObjectRef],
) -> Result<Vec<Option<Stage>>, Problem> {
    let views = Rehearsal::default().views(app, objects, None).await?;
    Ok(views.into_iter().map(|view| view.map(|view| view.stage)).collect())
}

async fn check_visible(app: &App, id: RequestId, request: &Parts) -> Result<(), Problem> {
    match request.extensions.get::<Reader>() {
        Some(reader) if !reader.sees(app, id).await? => {
            Err(Problem::of("access.role").detail("this request is about one patient"))
        }
        _ => Ok(()),
    }
}

async fn answer(app: &App, object: ObjectRef, request: &Parts) -> Result<Response, Problem> {
    let params = Params::read(&request.uri, &["account", "duties"])?;
    let account: Option<AccountId> = params.parse("account", "an account's id")?;
    let is_member = match access::recognise(app, request).await? {
        Visitor::Trusted => true,
        Visitor::Account(session) if account.is_some_and(|it| it != session.account) => {
            let detail = "dry runs are limited to your own account";
            return Err(Problem::of("access.role").detail(detail));
        }
        Visitor::Account(session) => !session.roles.has(Role::Patient),
        _ if account.is_some() => return Err(Problem::of("access.sign_in")),
        _ => false,
    };

    let is_acting_on_release = account.is_some() && object.kind == ObjectKind::Release;
    let fetched = if is_acting_on_release { last_fetched(app, object).await? } else { 0 };
    let visitor = account.map(|account| view::Visitor { account, fetched });
    // An account gets as far as the consents only with its own grant, whose terms it cannot vary.
    let found = Rehearsal::with_live_consents().views(app, &[object], visitor).await?;
    let found = found.into_iter().flatten().next();
    let found = found.ok_or_else(|| Problem::of("object.not_found"))?;

    let (mut offers, mut refusals) = (Vec::new(), Vec::new());
    for Offer { step, result, .. } in found.offers {
        match result {
            Ok(consequences) => offers.push(build!(OfferedStep { step, consequences })),
            Err(refusal) => refusals.push(build!(RefusedStep { step, reason: reason(&refusal) })),
        }
    }
    let mut duties = Vec::new();
    if is_member && params.flag("duties")? {
        let open = app.node().duties(app.custody(), |open| open.duty.object == object).await;
        let open = open.map_err(|_| Problem::of("node.not_ready"))?;
        duties.extend(open.into_iter().map(|open| open.duty));
    }
    let (stage, obstacle) = (found.stage, found.obstacle.as_ref().map(reason));
    Ok(reply::json(&build!(View { stage, obstacle, duties, offers, refusals, fetched })))
}

/// The number of the last delivery that a release's recipient has fetched; 0 if there is none.
async fn last_fetched(app: &App, release: ObjectRef) -> Result<u64, Problem> {
    let kind = Some("access.granted".to_owned());
    let filter = EventFilter { kind, about: Some(release), ..EventFilter::default() };
    let page = Page { before: None, limit: 1 };
    let newest = app.index(move |index| index.event_list(&filter, page)).await?.pop();
    Ok(match newest.as_ref().and_then(|row| row.event.fact("version")) {
        Some(FactValue::Number(number)) => *number,
        _ => 0,
    })
}

/// A refusal of a dry run, without the number of patients who have agreed.
pub(crate) fn reason(refusal: &Refusal) -> Refused {
    let mut facts = medveil_ledger::Facts::from(refusal.facts.as_slice());
    facts.remove("permits");
    transactions::refused(&refusal.name, Some(facts))
}
