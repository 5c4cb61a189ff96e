//! `POST /fhir/TYPE/_search`: a search with its parameters in a form.

use std::ops::ControlFlow;

use axum::{
    body::Body,
    extract::Request,
    http::{Method, header},
    response::{IntoResponse as _, Response},
};

use super::outcome::as_outcome;
use crate::{app::App, body, problem::Problem};

const FORM: &str = "application/x-www-form-urlencoded";
const MAX_FORM: usize = 4096;

/// Rewrites a posted search as the equivalent `GET`, and passes other requests on. This precedes
/// routing, so that access control sees every parameter.
pub(crate) async fn search_as_get(app: &App, request: Request) -> ControlFlow<Response, Request> {
    let path = request.uri().path().strip_suffix("/_search");
    let path = path.filter(|path| path.starts_with("/fhir/") && request.method() == Method::POST);
    let Some(path) = path.map(str::to_owned) else { return ControlFlow::Continue(request) };
    match rewrite(app, &path, request).await {
        Ok(request) => ControlFlow::Continue(request),
        Err(problem) => ControlFlow::Break(as_outcome(problem.into_response()).await),
    }
}

async fn rewrite(app: &App, path: &str, request: Request) -> Result<Request, Problem> {
    let (mut parts, body) = request.into_parts();
    let body = body::read(app, false, &parts.headers, body, MAX_FORM).await?;
    let media_type = parts.headers.remove(header::CONTENT_TYPE);
    let is_form = media_type.is_some_and(|name| name.as_bytes().starts_with(FORM.as_bytes()));
    if !is_form && !body.bytes.is_empty() {
        return Err(Problem::of("request.media_type").detail(format!("expected `{FORM}`")));
    }
    let malformed = || Problem::of("request.malformed").detail("the form is not URL-encoded");
    let form = std::str::from_utf8(&body.bytes).map_err(|_| malformed())?.replace('#', "%23");
    let query = format!("{}&{}", parts.uri.query().unwrap_or_default(), form.trim_end());
    let target = format!("{path}?{}", query.trim_matches('&'));
    let mut uri = parts.uri.into_parts();
    uri.path_and_query = Some(target.parse().map_err(|_| malformed())?);
    parts.uri = uri.try_into().map_err(|_| malformed())?;
    parts.method = Method::GET;
    parts.headers.remove(header::CONTENT_LENGTH);
    Ok(Request::from_parts(parts, Body::empty()))
}
