//! The pages of the console, over this API in the same process.

use std::sync::Arc;

use axum::{
    Router,
    body::{Body, to_bytes},
    extract::Request,
    http::{Extensions, HeaderValue, header},
};
use medveil_console::{Answer, Ask, Node, Problem as PageProblem};
use serde_json::Value;
use tower_service::Service as _;

use crate::{
    access::origin::{FromHere, Peer, WithoutTls},
    problem::Problem,
};

/// The maximum size of an answer that a page uses.
const MAX_ANSWER: usize = 16 << 20;

/// The routes of the API, with all their checks.
struct Here(Router);

impl Node for Here {
    fn ask(&self, Ask { mut parts, body }: Ask) -> Answer {
        let mut router = self.0.clone();
        // The other extensions belong to the route of the page, such as the variables in its path.
        let (here, without_tls) = (parts.extensions.remove(), parts.extensions.remove());
        let peer = parts.extensions.remove();
        parts.extensions.clear();
        parts.extensions.extend(marked::<FromHere>(here));
        parts.extensions.extend(marked::<Peer>(peer));
        parts.extensions.extend(marked::<WithoutTls>(without_tls));
        parts.headers.remove(header::CONTENT_LENGTH);
        parts.headers.insert(header::ACCEPT, HeaderValue::from_static(JSON));
        parts.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(JSON));
        let body = body.map_or_else(Body::empty, |body| Body::from(body.to_string()));
        Box::pin(async move {
            let Ok(response) = router.call(Request::from_parts(parts, body)).await;
            let status = response.status().as_u16();
            let media_type = response.headers().get(header::CONTENT_TYPE);
            let is_text = media_type.is_some_and(|it| it.as_bytes().starts_with(b"text/plain"));
            let bytes = to_bytes(response.into_body(), MAX_ANSWER).await;
            let answer = bytes.ok().and_then(|bytes| match is_text {
                true => str::from_utf8(&bytes).ok().map(Value::from),
                false => serde_json::from_slice(&bytes).ok(),
            });
            match answer {
                Some(answer) if status < 400 => Ok(answer),
                Some(problem) => Err(PageProblem::read(status, &problem)),
                None => Err(PageProblem::read(502, &Problem::of("node.not_ready").to_json())),
            }
        })
    }
}

/// A mark of the connection, if it has one.
fn marked<T: Clone + Send + Sync + 'static>(mark: Option<T>) -> Extensions {
    let mut extensions = Extensions::new();
    if let Some(mark) = mark {
        extensions.insert(mark);
    }
    extensions
}

const JSON: &str = "application/json";

/// The pages. `api` answers their requests.
pub(crate) fn router(api: Router) -> Router {
    medveil_console::router(Arc::new(Here(api)))
}
