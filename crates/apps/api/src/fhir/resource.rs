//! Responses with a FHIR resource or bundle.

use axum::{
    http::{HeaderMap, HeaderValue, StatusCode, Uri, header},
    response::{IntoResponse as _, Response},
};
use chrono::{DateTime, SecondsFormat};
use serde_json::{Value, json};

use super::{outcome::FHIR_JSON, search::Search};
use crate::entity_tag::is_known;

/// A resource with its place among those of its type.
pub(super) struct Resource {
    pub(super) kind: &'static str,
    pub(super) id: String,
    pub(super) version: u64,
    /// The time of the block that made this version.
    pub(super) time_ms: Option<u64>,
    /// The other members.
    pub(super) content: Value,
}

impl Resource {
    pub(super) fn into_json(self) -> Value {
        let mut value = self.content;
        value["resourceType"] = json!(self.kind);
        value["id"] = json!(self.id);
        value["meta"] = json!({ "versionId": self.version.to_string() });
        if let Some(time) = self.time_ms.and_then(instant) {
            value["meta"]["lastUpdated"] = json!(time);
        }
        value
    }

    /// The answer to a read. A client that has this version already gets no body.
    pub(super) fn answer(self, headers: &HeaderMap, status: StatusCode) -> Response {
        let tag = format!("W/\"{}\"", self.version);
        let mut response = if status == StatusCode::OK && is_known(headers, &tag) {
            StatusCode::NOT_MODIFIED.into_response()
        } else {
            (status, json_answer(&self.into_json())).into_response()
        };
        if let Ok(tag) = HeaderValue::try_from(tag) {
            response.headers_mut().insert(header::ETAG, tag);
        }
        response
    }
}

/// Any resource as an answer.
pub(super) fn json_answer(value: &Value) -> Response {
    ([(header::CONTENT_TYPE, FHIR_JSON)], value.to_string()).into_response()
}

/// A page of a search. `next` is the cursor of the next one.
pub(super) fn bundle(
    resources: Vec<Resource>,
    next: Option<String>,
    search: &Search,
    uri: &Uri,
    headers: &HeaderMap,
) -> Response {
    let base = base(uri, headers);
    let link = |relation: &str, cursor: Option<&str>| {
        let url = format!("{base}{}", search.link(uri.path().trim_start_matches("/fhir"), cursor));
        json!({ "relation": relation, "url": url })
    };
    let mut links = vec![link("self", search.get("_cursor"))];
    if search.wants_total() {
        let mut bundle = json!({ "resourceType": "Bundle", "type": "searchset", "link": links });
        // The total is optional, and unknown beyond one page.
        if next.is_none() && search.get("_cursor").is_none() {
            bundle["total"] = json!(resources.len());
        }
        return json_answer(&bundle);
    }
    links.extend(next.as_deref().map(|next| link("next", Some(next))));
    let entries = resources.into_iter().map(|resource| {
        json!({
            "fullUrl": format!("{base}/{}/{}", resource.kind, resource.id),
            "resource": resource.into_json(),
            "search": { "mode": "match" },
        })
    });
    let entries: Vec<_> = entries.collect();
    let mut bundle = json!({ "resourceType": "Bundle", "type": "searchset", "link": links });
    // FHIR has no empty lists.
    if !entries.is_empty() {
        bundle["entry"] = json!(entries);
    }
    json_answer(&bundle)
}

/// The address of the facade as the client knows it, since bundles contain whole addresses.
pub(super) fn base(uri: &Uri, headers: &HeaderMap) -> String {
    format!("{}/fhir", origin(uri, headers))
}

/// The scheme and host that the client used.
pub(crate) fn origin(uri: &Uri, headers: &HeaderMap) -> String {
    let text = |name: &str| headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok());
    let is_host = |host: &&str| {
        !host.is_empty() && host.bytes().all(|b| b.is_ascii_alphanumeric() || b"-.:[]".contains(&b))
    };
    let host = uri.authority().map(|authority| authority.as_str()).or_else(|| text("host"));
    let host = host.filter(is_host).unwrap_or("localhost");
    let port = host.rfind(':').filter(|_| !host.ends_with(']'));
    let name = port.map_or(host, |port| &host[..port]);
    // Other machines use TLS, of the node or of a proxy before it.
    let is_local = matches!(name, "localhost" | "127.0.0.1" | "[::1]");
    let scheme = match text("x-forwarded-proto") {
        Some("https") => "https",
        Some("http") => "http",
        _ if is_local => "http",
        _ => "https",
    };
    format!("{scheme}://{host}")
}

/// A time with milliseconds; `None` if it lies beyond the years that FHIR can write.
pub(super) fn instant(time_ms: u64) -> Option<String> {
    let time = DateTime::from_timestamp_millis(i64::try_from(time_ms).ok()?)?;
    let text = time.to_rfc3339_opts(SecondsFormat::Millis, true);
    // Years above 9999 have more digits.
    (text.len() == 24).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_those_that_the_client_used() {
        let of = |host: &str| {
            let mut headers = HeaderMap::new();
            headers.insert("host", host.parse().unwrap());
            base(&Uri::from_static("/fhir/Consent"), &headers)
        };
        assert_eq!(of("127.0.0.1:8080"), "http://127.0.0.1:8080/fhir");
        assert_eq!(of("node.example.cn"), "https://node.example.cn/fhir");
        assert_eq!(of("a\"b"), "http://localhost/fhir");
    }

    #[test]
    fn times_are_instants() {
        assert_eq!(instant(1_767_225_600_001).unwrap(), "2026-01-01T00:00:00.001Z");
        assert_eq!(instant(u64::MAX), None);
        assert_eq!(instant(300_000_000_000_000), None);
    }
}
