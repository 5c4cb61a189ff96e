//! Errors as `OperationOutcome`.

use axum::{
    body::{Body, to_bytes},
    extract::Request,
    http::{HeaderValue, StatusCode, header},
    middleware::Next,
    response::Response,
};
use serde_json::{Value, json};

/// The media type of resources.
pub(super) const FHIR_JSON: &str = "application/fhir+json";

/// The maximum size of a problem.
const MAX_PROBLEM: usize = 1 << 20;

/// Turns the problems of the facade's paths into outcomes. This is the outermost layer, so that
/// errors of the common middleware are outcomes too.
pub(crate) async fn with_outcomes(request: Request, next: Next) -> Response {
    let path = request.uri().path();
    let is_fhir = path == "/fhir" || path.starts_with("/fhir/");
    let response = next.run(request).await;
    let media_type = response.headers().get(header::CONTENT_TYPE);
    if !is_fhir || media_type.is_none_or(|media_type| media_type != "application/problem+json") {
        return response;
    }
    as_outcome(response).await
}

/// Converts the response of a problem.
pub(super) async fn as_outcome(response: Response) -> Response {
    let (mut parts, body) = response.into_parts();
    let problem = to_bytes(body, MAX_PROBLEM).await.ok();
    let problem = problem.and_then(|bytes| serde_json::from_slice(&bytes).ok());
    let outcome = outcome(parts.status, &problem.unwrap_or(Value::Null));
    parts.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(FHIR_JSON));
    parts.headers.remove(header::CONTENT_LENGTH);
    Response::from_parts(parts, Body::from(outcome.to_string()))
}

fn outcome(status: StatusCode, problem: &Value) -> Value {
    let mut issue = json!({ "severity": "error", "code": issue_type(status) });
    if let (Some(code), Some(title)) = (problem["code"].as_str(), problem["title"].as_str()) {
        let mut details =
            json!({ "coding": [{ "system": "urn:medveil:problem", "code": code }], "text": title });
        if let Some(chinese) = problem["title_zh"].as_str() {
            let translation = json!({
                "url": "http://hl7.org/fhir/StructureDefinition/translation",
                "extension": [
                    { "url": "lang", "valueCode": "zh-CN" },
                    { "url": "content", "valueString": chinese },
                ],
            });
            details["_text"] = json!({ "extension": [translation] });
        }
        issue["details"] = details;
    }
    if let Some(detail) = problem["detail"].as_str() {
        issue["diagnostics"] = json!(detail);
    }
    json!({ "resourceType": "OperationOutcome", "issue": [issue] })
}

/// The type of an issue (<https://hl7.org/fhir/R4/valueset-issue-type.html>).
fn issue_type(status: StatusCode) -> &'static str {
    match status {
        StatusCode::UNAUTHORIZED => "login",
        StatusCode::FORBIDDEN => "forbidden",
        StatusCode::NOT_FOUND => "not-found",
        StatusCode::METHOD_NOT_ALLOWED
        | StatusCode::NOT_ACCEPTABLE
        | StatusCode::UNSUPPORTED_MEDIA_TYPE => "not-supported",
        StatusCode::CONFLICT => "conflict",
        StatusCode::PAYLOAD_TOO_LARGE => "too-long",
        StatusCode::UNPROCESSABLE_ENTITY => "business-rule",
        StatusCode::TOO_MANY_REQUESTS => "throttled",
        StatusCode::REQUEST_TIMEOUT | StatusCode::GATEWAY_TIMEOUT => "timeout",
        StatusCode::SERVICE_UNAVAILABLE => "transient",
        status if status.is_client_error() => "invalid",
        _ => "exception",
    }
}
