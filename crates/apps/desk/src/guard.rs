//! Access control: only the URL that the program printed opens the pages.
//!
//! Other users of the machine can reach the port, and any web page can send requests to it. So a
//! visitor needs a cookie, which the printed address gives; a request must be for this machine by
//! name, or a page elsewhere could point a name of its own at it; and only our own pages may send
//! forms.

use std::sync::Arc;

use axum::{
    extract::{Request, State},
    http::{HeaderMap, HeaderValue, Method, StatusCode, header},
    middleware::Next,
    response::{Html, IntoResponse as _, Redirect, Response},
};
use maud::html;
use medveil_web::page::Page;
use medveil_web::{Look, cookie, parameters};
use sha2::{Digest as _, Sha256};

use crate::site::SITE;

/// The port and the token that a visitor's request must have.
pub(super) struct Guard {
    port: u16,
    token: String,
}

impl Guard {
    /// A new secret for the desk at this port.
    pub(super) fn new(port: u16) -> Result<Self, getrandom::Error> {
        let mut bytes = [0; 16];
        getrandom::fill(&mut bytes)?;
        let token = hex::encode(bytes);
        Ok(Self { port, token })
    }

    /// The address that lets people in.
    pub(super) fn address(&self) -> String {
        format!("http://127.0.0.1:{}{ENTRY}{}", self.port, self.token)
    }

    /// The name has the port, since cookies are shared by all ports of a machine.
    fn cookie(&self) -> String {
        format!("medveil-desk-{}", self.port)
    }

    fn is_for_this_machine(&self, headers: &HeaderMap) -> bool {
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        let names = ["127.0.0.1", "localhost"];
        host.is_some_and(|host| names.iter().any(|name| host == format!("{name}:{}", self.port)))
    }

    fn is_from_our_page(&self, headers: &HeaderMap) -> bool {
        let text = |name| headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok());
        let host = text(header::HOST).unwrap_or_default();
        text(header::ORIGIN).is_some_and(|origin| origin == format!("http://{host}"))
    }

    /// Whether this is the token. Digests are compared, so that the time tells nothing about it.
    fn knows(&self, token: &str) -> bool {
        Sha256::digest(token) == Sha256::digest(&self.token)
    }
}

/// The beginning of the path that gives the cookie.
const ENTRY: &str = "/enter/";

/// Lets a request pass, or says why not.
pub(super) async fn check(
    State(guard): State<Arc<Guard>>,
    request: Request,
    next: Next,
) -> Response {
    let (headers, path) = (request.headers(), request.uri().path());
    if !guard.is_for_this_machine(headers) {
        return (StatusCode::FORBIDDEN, "invalid Host header\n").into_response();
    }
    if let Some(token) = path.strip_prefix(ENTRY).filter(|token| guard.knows(token)) {
        let cookie = format!("{}={token}; Path=/; HttpOnly; SameSite=Strict", guard.cookie());
        // Browsers withhold a strict cookie from a redirect that began on another site.
        let mut response = if headers.get("sec-fetch-site").is_some_and(|it| it == "cross-site") {
            ([("refresh", "0; url=/")], Html("<a href=\"/\">Medveil</a>")).into_response()
        } else {
            Redirect::to("/").into_response()
        };
        if let Ok(cookie) = HeaderValue::from_str(&cookie) {
            response.headers_mut().insert(header::SET_COOKIE, cookie);
        }
        return response;
    }
    // Style and scripts are the same for everybody, and the page below needs them.
    let is_open = path.starts_with("/assets/");
    let is_known = cookie(headers, &guard.cookie()).is_some_and(|token| guard.knows(token));
    if !is_open && !is_known {
        return stranger(request);
    }
    let reads = matches!(*request.method(), Method::GET | Method::HEAD);
    if !reads && !guard.is_from_our_page(headers) {
        return (StatusCode::FORBIDDEN, "cross-origin request refused\n").into_response();
    }
    next.run(request).await
}

/// The page for people without the cookie.
fn stranger(request: Request) -> Response {
    let (parts, _) = request.into_parts();
    let look = Look::read(&parts, &parameters(&parts.uri));
    let title = look.say("Open the address that was printed", "请打开程序显示的地址").to_owned();
    let content = html! {
        h1 { (title) }
        p {
            (look.say(
                "The program has printed an address in its window. Only that address opens these \
                 pages, so that nobody else on this machine sees your data.",
                "程序已在其窗口中显示一个地址。只有通过该地址才能打开这些页面，\
                 以免本机的其他用户看到您的数据。"
            ))
        }
    };
    Page::new(&SITE, look, title).status(403).body(content)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(header::HeaderName, &str)]) -> HeaderMap {
        pairs.iter().map(|(name, text)| (name.clone(), text.parse().unwrap())).collect()
    }

    #[test]
    fn other_names_and_other_pages_are_refused() {
        let guard = Guard { port: 8099, token: "t".to_owned() };
        let host = |host| guard.is_for_this_machine(&headers(&[(header::HOST, host)]));
        assert!(host("127.0.0.1:8099") && host("localhost:8099"));
        assert!(!host("evil.example:8099") && !host("127.0.0.1") && !host("127.0.0.1:80"));
        let from = |origin| {
            let host = (header::HOST, "localhost:8099");
            guard.is_from_our_page(&headers(&[host, (header::ORIGIN, origin)]))
        };
        assert!(from("http://localhost:8099"));
        assert!(!from("https://evil.example") && !from("null") && !from("http://localhost:1"));
        assert!(guard.knows("t") && !guard.knows("") && !guard.knows("tt"));
    }
}
