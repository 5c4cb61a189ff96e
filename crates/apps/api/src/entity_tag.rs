//! Conditional requests with `ETag` and `If-None-Match`.
//!
//! The tag is a digest of the bytes that would be sent, so nothing is serialised for it. The
//! answer is made first, and with it every check of the visitor.

use axum::{
    body::{Body, HttpBody as _, to_bytes},
    extract::Request,
    http::{HeaderMap, HeaderValue, Method, StatusCode, header},
    response::Response,
};
use medveil_ledger::Digest;

/// The tags that a client has, if it reads.
pub(crate) struct Known(Option<HeaderMap>);

impl Known {
    pub(crate) fn of(request: &Request) -> Self {
        let tags = || request.headers().get_all(header::IF_NONE_MATCH).into_iter().cloned();
        let headers = || tags().map(|tag| (header::IF_NONE_MATCH, tag)).collect();
        Self((request.method() == Method::GET).then(headers))
    }

    /// Adds the tag to an answer in JSON, and removes the body if the client has it.
    pub(crate) async fn answer(self, response: Response) -> Response {
        let Some(known) = self.0 else { return response };
        let media_type = response.headers().get(header::CONTENT_TYPE);
        let is_json = media_type.is_some_and(|media_type| media_type == "application/json");
        // Live events and shards are streams, which have no size.
        let size = response.body().size_hint().exact();
        let (StatusCode::OK, true, Some(size)) = (response.status(), is_json, size) else {
            return response;
        };
        let (mut parts, body) = response.into_parts();
        let Ok(bytes) = to_bytes(body, size.try_into().unwrap_or(usize::MAX)).await else {
            return Response::from_parts(parts, Body::empty());
        };
        let tag = parts.headers.remove(header::ETAG).unwrap_or_else(|| of(&bytes));
        let is_known = is_known(&known, tag.to_str().unwrap_or_default());
        parts.headers.insert(header::ETAG, tag);
        if !is_known {
            return Response::from_parts(parts, Body::from(bytes));
        }
        parts.status = StatusCode::NOT_MODIFIED;
        parts.headers.remove(header::CONTENT_TYPE);
        parts.headers.remove(header::CONTENT_LENGTH);
        Response::from_parts(parts, Body::empty())
    }
}

/// The tag of a body.
pub(crate) fn of(body: &[u8]) -> HeaderValue {
    let digest = Digest::of("medveil/etag/1", &[body]);
    let tag = format!("\"{}\"", hex::encode(&digest.0[..16]));
    HeaderValue::try_from(tag).expect("letters, digits and quotes are allowed")
}

/// Whether a client has what the tag stands for (RFC 9110, 13.1.2, with the weak comparison).
pub(crate) fn is_known(headers: &HeaderMap, tag: &str) -> bool {
    fn opaque(tag: &str) -> &str {
        let tag = tag.trim();
        tag.strip_prefix("W/").unwrap_or(tag)
    }
    let lists = headers.get_all(header::IF_NONE_MATCH).into_iter();
    let mut tags = lists.filter_map(|list| list.to_str().ok()).flat_map(|list| list.split(','));
    tags.any(|known| opaque(known) == "*" || opaque(known) == opaque(tag))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_are_compared_whatever_their_strength() {
        let known = |list: &'static str| {
            let value = HeaderValue::from_static(list);
            is_known(&HeaderMap::from_iter([(header::IF_NONE_MATCH, value)]), "\"a\"")
        };
        for list in ["\"a\"", "W/\"a\"", "\"b\", \"a\"", "*"] {
            assert!(known(list), "{list}");
        }
        assert!(!known("\"b\"") && !known("a") && !known(""));
        assert!(!is_known(&HeaderMap::new(), "\"a\""));
    }
}
