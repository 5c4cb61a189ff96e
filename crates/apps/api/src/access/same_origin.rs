//! Refuses writes that a page of another site makes with the visitor's browser.
//!
//! Browsers say where a request comes from (Fetch Metadata, `Sec-Fetch-Site`; the Fetch Standard,
//! `Origin`). Other programs send neither and are not concerned, because nobody can make them send
//! a visitor's cookie.

use axum::http::{HeaderMap, Method, header};

/// Whether a request may change something.
pub(super) fn may_write(method: &Method, headers: &HeaderMap) -> bool {
    if method.is_safe() {
        return true;
    }
    let text = |value: Option<&axum::http::HeaderValue>| {
        value.and_then(|value| value.to_str().ok()).map(str::to_owned)
    };
    if let Some(site) = text(headers.get("sec-fetch-site")) {
        return matches!(site.as_str(), "same-origin" | "none");
    }
    match (text(headers.get(header::ORIGIN)), text(headers.get(header::HOST))) {
        (Some(origin), Some(host)) => {
            origin.split_once("://").is_some_and(|(_, from)| from.eq_ignore_ascii_case(&host))
        }
        (Some(_), None) => false,
        (None, _) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(&'static str, &'static str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in pairs {
            headers.insert(*name, axum::http::HeaderValue::from_static(value));
        }
        headers
    }

    #[test]
    fn pages_of_other_sites_change_nothing() {
        let may = |pairs: &[_]| may_write(&Method::POST, &headers(pairs));
        let (host, origin) = (("host", "localhost:8080"), ("origin", "http://localhost:8080"));
        assert!(may(&[host]));
        assert!(may(&[host, origin]));
        assert!(may(&[host, ("sec-fetch-site", "same-origin"), origin]));
        assert!(!may(&[host, ("origin", "https://example.org")]));
        assert!(!may(&[host, ("origin", "null")]));
        // Another port of this machine is another site.
        assert!(!may(&[host, ("origin", "http://localhost:9000")]));
        assert!(!may(&[host, ("sec-fetch-site", "same-site"), origin]));
        assert!(may_write(&Method::GET, &headers(&[("origin", "https://example.org")])));
    }
}
