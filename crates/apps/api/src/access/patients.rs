//! The requests, releases and jobs that concern a patient. "My data" uses them to show who has used
//! data.
//!
//! They are those about the patient alone, and those about many patients of the patient's hospital.
//! The ledger does not know who is in a cohort, so each of its patients may be.

use axum::http::Uri;
use medveil_ledger::{
    Digest, ReleaseId, RequestId,
    state::{
        dataset::Dataset,
        release::Release,
        request::{Request, Subject},
    },
};

use super::{acts_for, find, sessions::Session};
use crate::{app::App, problem::Problem, query::Params};

/// Whether a patient may ask for a request, a release or a job, or for a list of the last two.
pub(super) async fn may_ask(app: &App, session: &Session, uri: &Uri) -> Result<bool, Problem> {
    let path = uri.path().strip_prefix("/api/v1/").unwrap_or_default();
    let Some((kind, id)) = path.split_once('/') else {
        // The list leaves out the releases about other single patients.
        let hospital = Params::first(uri, "organisation");
        return Ok(hospital.is_some_and(|name| name == session.organisation.as_str()));
    };
    if kind == "members" {
        return Ok(id.strip_suffix("/jobs") == Some(session.organisation.as_str()));
    }
    let open_parts = ["/summary", "/hosting", "/view"];
    let id = open_parts.iter().find_map(|part| id.strip_suffix(part)).unwrap_or(id);
    let Ok(Digest(id)) = id.parse() else { return Ok(false) };
    if matches!(kind, "requests" | "jobs") {
        return concerns(app, session, RequestId(id)).await;
    }
    match find::<Release>(app, &ReleaseId(id)).await? {
        Some(release) if release.organisation == session.organisation => {
            concerns(app, session, release.request).await
        }
        _ => Ok(false),
    }
}

/// Whether a request is for data of the patient, or may be.
pub(super) async fn concerns(app: &App, session: &Session, id: RequestId) -> Result<bool, Problem> {
    let Some(request) = find::<Request>(app, &id).await? else { return Ok(false) };
    if let Subject::Patient { patient, .. } = request.ask.subject {
        return acts_for(app, session, patient).await;
    }
    for dataset in request.ask.datasets.iter() {
        let dataset = find::<Dataset>(app, dataset).await?;
        // PAT-6: guardians belong to the hospital of those for whom they act.
        if dataset.is_some_and(|dataset| dataset.organisation == session.organisation) {
            return Ok(true);
        }
    }
    Ok(false)
}
