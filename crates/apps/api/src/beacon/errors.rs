//! Errors in the form of a beacon.

use axum::{
    body::{Body, to_bytes},
    extract::{Request, State},
    http::{HeaderValue, header},
    middleware::Next,
    response::Response,
};
use serde_json::{Value, json};

use super::meta::{Granularity, of_request};
use crate::app::App;

/// The maximum size of a problem.
const MAX_PROBLEM: usize = 1 << 20;

/// Gives the problems of the beacon's paths its form. This is an outer layer, so that errors of the
/// common middleware have it too.
pub(crate) async fn with_errors(State(app): State<App>, request: Request, next: Next) -> Response {
    let path = request.uri().path();
    let is_beacon = path == "/beacon" || path.starts_with("/beacon/");
    let response = next.run(request).await;
    let media_type = response.headers().get(header::CONTENT_TYPE);
    if !is_beacon || media_type.is_none_or(|media_type| media_type != "application/problem+json") {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    let problem = to_bytes(body, MAX_PROBLEM).await.ok();
    let problem: Option<Value> = problem.and_then(|bytes| serde_json::from_slice(&bytes).ok());
    let detail = problem.as_ref().and_then(|problem| problem["detail"].as_str());
    let error = json!({
        "meta": of_request(&app, Granularity::Boolean, "boolean", &[], (0, 0)),
        "error": {
            "errorCode": parts.status.as_u16(),
            "errorMessage": detail.unwrap_or("the request failed"),
        },
    });
    parts.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    parts.headers.remove(header::CONTENT_LENGTH);
    Response::from_parts(parts, Body::from(error.to_string()))
}
