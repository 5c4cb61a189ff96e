//! Referrals and care views. Everything is posted, so that codes and record numbers stay out of
//! URLs, and needs a session: neither an open node nor the operator's token sees a patient.

use axum::{
    extract::{Request, State},
    http::header,
    response::{IntoResponse as _, Response},
};
use medveil_custodian::care::{CareError, Subject, Viewer, summary};
use medveil_ledger::{
    ObjectKind,
    role::Capacity,
    state::{organisation::Organisation, parameters::Parameters},
};
use medveil_node::{
    Custody,
    index::{ObjectFilter, Page},
};
use medveil_protocol::{
    Empty, build,
    care::{CarePermission, Referral, ReferralCode, ReferralRequest},
};
use serde::de::DeserializeOwned;

use crate::{
    access::{acts_for, find, level::Role, own_staff::signed_in, sessions::Session},
    app::App,
    custody::{UnsignedAnswer, not_allowed, on_disk, respond},
    downloads::require,
    problem::Problem,
    reply,
};

const MAX_BODY: usize = 4 << 10;

/// Issues a code to the patient, a guardian, or the staff of the patient's hospital.
pub(crate) async fn refer(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let (session, custody, body) = read::<ReferralRequest>(&app, request).await?;
    let subject = subject(&app, &session, custody, &body).await?;
    let slip = custody.refer(subject, (body.recipient, body.purpose)).await?;
    tracing::info!(account = %session.account, recipient = %body.recipient, "referral code issued");
    Ok(reply::json(&slip))
}

/// Answers like [`refer`], without issuing a code.
pub(crate) async fn check(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let (session, custody, body) = read::<ReferralRequest>(&app, request).await?;
    let subject = subject(&app, &session, custody, &body).await?;
    custody.check_referral(subject, (body.recipient, body.purpose)).await?;
    Ok(reply::json(&Empty::default()))
}

/// The patient of a request, if the visitor may ask for them.
async fn subject(
    app: &App,
    session: &Session,
    custody: &Custody,
    request: &ReferralRequest,
) -> Result<Subject, Problem> {
    if session.organisation != custody.organisation() {
        return Err(Problem::of("access.own_node"));
    }
    match (&request.record, request.patient.unwrap_or(session.account)) {
        (Some(record), _) if session.roles.has(Role::Steward) => {
            Ok(Subject::Record(record.clone()))
        }
        (None, handle)
            if session.roles.has(Role::Patient) && acts_for(app, session, handle).await? =>
        {
            Ok(Subject::Handle(handle))
        }
        _ => {
            let detail = "staff name a record number, and patients themselves or their wards";
            Err(Problem::of("access.role").detail(detail))
        }
    }
}

/// Binds a code to the doctor who enters it.
pub(crate) async fn claim(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let (session, custody, body) = read::<ReferralCode>(&app, request).await?;
    Ok(reply::json(&claimed(&app, custody, &body, viewer(&session, false)?).await?))
}

pub(crate) async fn view(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let (session, custody, referral) = read::<Referral>(&app, request).await?;
    let mut view = custody.open_referral(&referral, viewer(&session, false)?).await?;
    let directory = app.node().staff();
    let person = on_disk(move || directory.people()).await?.remove(&session.account);
    let unnamed = || hex::encode(&session.account.0[..6]);
    view.viewer = Some(person.and_then(|person| person.name).unwrap_or_else(unnamed));
    Ok(reply::json(&view))
}

/// Answers an open page, which must close when its permission ends. Nothing is recorded.
pub(crate) async fn permission(
    State(app): State<App>,
    request: Request,
) -> Result<Response, Problem> {
    let (session, custody, referral) = read::<Referral>(&app, request).await?;
    let withheld = custody.referral_permission(&referral, viewer(&session, false)?).await?;
    Ok(reply::json(&build!(CarePermission { withheld })))
}

/// The same records as a FHIR document, for the receiving hospital's own system.
pub(crate) async fn import(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let (session, custody, body) = read::<ReferralCode>(&app, request).await?;
    let viewer = viewer(&session, true)?;
    let referral = claimed(&app, custody, &body, viewer).await?;
    let source = require::<Organisation>(&app, &referral.source).await?;
    let view = custody.open_referral(&referral, viewer).await?;
    let document = summary(&view, &source.name.to_string());
    Ok(([(header::CONTENT_TYPE, "application/fhir+json")], document).into_response())
}

/// Answers the node of a receiving hospital.
pub(crate) async fn for_member(State(app): State<App>, request: Request) -> Response {
    respond(&app, request, |custody, caller, body| async move {
        if caller.capacity != Capacity::Custodian {
            return Err(not_allowed(caller));
        }
        let sealed = custody.answer_care(caller.organisation, &body).await;
        sealed.map(UnsignedAnswer::bytes).ok_or_else(|| Problem::of("request.malformed"))
    })
    .await
}

async fn read<T: DeserializeOwned>(
    app: &App,
    request: Request,
) -> Result<(Session, &Custody, T), Problem> {
    let (session, body) = signed_in(app, request, MAX_BODY).await?;
    let rules = find::<Parameters>(app, &()).await?.map_or(1, |found| found.rules);
    if rules < medveil_ledger::state::care::CARE_RULES {
        return Err(Problem::of("care.rules"));
    }
    Ok((session, app.custody().ok_or_else(|| Problem::of("custody.none"))?, body))
}

fn viewer(session: &Session, summary: bool) -> Result<Viewer, Problem> {
    if !session.roles.has(Role::Steward) {
        return Err(Problem::of("access.role").detail("this is for the staff of hospitals"));
    }
    Ok(Viewer { account: session.account, organisation: session.organisation, summary })
}

async fn claimed(
    app: &App,
    custody: &Custody,
    typed: &ReferralCode,
    viewer: Viewer,
) -> Result<Referral, Problem> {
    let (kind, times) = (ObjectKind::Organisation, Default::default());
    let filter = ObjectFilter { kind, organisation: None, times };
    let page = Page { before: None, limit: u32::MAX };
    let rows = app.index(move |index| index.objects(filter, page)).await?;
    let members: Vec<_> = rows.iter().filter_map(|row| row.object.as_organisation()).collect();
    Ok(custody.claim_referral(typed.code.expose_secret(), viewer, &members).await?)
}

impl From<CareError> for Problem {
    fn from(error: CareError) -> Self {
        Problem::of(match error {
            CareError::Unknown => "care.unknown",
            CareError::Expired => "care.expired",
            CareError::Used => "care.used",
            CareError::TooManyTries => return Problem::of("care.tries").retry_after(900),
            CareError::NoConsent => "care.no_consent",
            CareError::NoContract => "care.no_contract",
            CareError::NoRecords => "care.no_records",
            CareError::Ambiguous => "care.ambiguous",
            CareError::ViewOnly => "care.view_only",
            CareError::Preparing => "care.preparing",
            CareError::Unreachable => "care.unreachable",
            CareError::OtherNode => "download.other_node",
            CareError::Refused(name) => {
                let detail = format!("the ledger refused the opening: {}", name.escape_debug());
                return Problem::of("care.refused").detail(detail);
            }
            CareError::Failed => "care.failed",
        })
    }
}
