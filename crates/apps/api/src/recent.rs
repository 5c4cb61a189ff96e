//! Caches responses until the next block.
//!
//! Only answers that follow from the chain alone are stored, and none for an account: it may see
//! less than others. An answer is given again while neither the index nor any state that was read
//! has gone further, so it is never older than one that somebody has already got.

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use axum::{
    body::{Body, Bytes, HttpBody as _, to_bytes},
    extract::Request,
    http::{HeaderValue, Method, StatusCode, header},
    response::Response,
};

use crate::{
    access::visitor::Reader,
    entity_tag,
    node_reads::NodeReads,
    query::{EVIDENCE, accepts},
};

/// The beginnings of paths whose answers follow from the chain.
const PATHS: [&str; 12] = [
    "/api/v1/blocks",
    "/api/v1/contracts",
    "/api/v1/datasets",
    "/api/v1/decisions",
    "/api/v1/events",
    "/api/v1/incidents",
    "/api/v1/issuers",
    "/api/v1/members",
    "/api/v1/parameters",
    "/api/v1/proposals",
    "/api/v1/releases",
    "/api/v1/requests",
];

/// The maximum number of answers, and the maximum size of one.
const MOST: (usize, u64) = (256, 64 << 10);

/// The time after which answers are worked out again if no block comes. Some tell what is in force
/// today.
const LONGEST: Duration = Duration::from_secs(1);

/// The heights of the index and of the newest state that was read.
type Heights = (u64, u64);

/// The answers since the last block.
#[derive(Default)]
pub(crate) struct Recent(Mutex<Answers>);

#[derive(Default)]
struct Answers {
    heights: Heights,
    since: Option<Instant>,
    /// Bodies and their tags, by path and query.
    bodies: HashMap<String, (Bytes, HeaderValue)>,
}

/// A question whose answer can be stored: its path and query.
pub(crate) struct Question(String);

impl Question {
    /// The question of a request; `None` if its answer depends on more than the chain.
    pub(crate) fn of(request: &Request) -> Option<Self> {
        let (path, headers) = (request.uri().path(), request.headers());
        let is_plain = request.method() == Method::GET
            && request.extensions().get::<Reader>().is_none()
            // The operator and the public have no account, and get different views.
            && !path.ends_with("/view")
            && !accepts(headers, EVIDENCE)
            && !accepts(headers, "text/event-stream");
        let follows = PATHS.iter().any(|start| {
            path.strip_prefix(start).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        });
        (is_plain && follows).then(|| Self(request.uri().to_string()))
    }
}

impl Recent {
    /// The stored answer, or else that of `answer`, which is then stored.
    pub(crate) async fn answer(
        &self,
        reads: &NodeReads,
        Question(question): Question,
        answer: impl Future<Output = Response>,
    ) -> Response {
        let heights = heights(reads);
        if let Some((body, tag)) = self.find(heights, &question) {
            return json(body, tag);
        }
        let response = answer.await;
        let media_type = response.headers().get(header::CONTENT_TYPE);
        let is_json = media_type.is_some_and(|media_type| media_type == "application/json");
        let size = response.body().size_hint().exact().filter(|size| *size <= MOST.1);
        let (StatusCode::OK, true, Some(size)) = (response.status(), is_json, size) else {
            return response;
        };
        let Ok(body) = to_bytes(response.into_body(), size as usize).await else {
            return Response::new(Body::empty());
        };
        let tag = entity_tag::of(&body);
        // A block that has come meanwhile may be in the answer or not.
        if self::heights(reads) == heights {
            self.store(heights, question, (body.clone(), tag.clone()));
        }
        json(body, tag)
    }

    fn find(&self, heights: Heights, question: &str) -> Option<(Bytes, HeaderValue)> {
        let answers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_over = answers.since.is_none_or(|since| since.elapsed() > LONGEST);
        if answers.heights != heights || is_over {
            return None;
        }
        answers.bodies.get(question).cloned()
    }

    fn store(&self, heights: Heights, question: String, answer: (Bytes, HeaderValue)) {
        let mut answers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_over = answers.since.is_none_or(|since| since.elapsed() > LONGEST);
        if answers.heights != heights || is_over {
            answers.bodies.clear();
            (answers.heights, answers.since) = (heights, Some(Instant::now()));
        }
        if answers.bodies.len() < MOST.0 {
            answers.bodies.insert(question, answer);
        }
    }
}

fn heights(reads: &NodeReads) -> Heights {
    (reads.node().index().height(), reads.answer_height())
}

fn json(body: Bytes, tag: HeaderValue) -> Response {
    let mut response = Response::new(Body::from(body));
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    headers.insert(header::ETAG, tag);
    response
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderName;

    use super::*;

    fn question(path: &str, more: Option<(HeaderName, &str)>) -> Option<String> {
        let mut request = Request::builder().uri(path);
        if let Some((name, value)) = more {
            request = request.header(name, value);
        }
        Question::of(&request.body(Body::empty()).unwrap()).map(|Question(question)| question)
    }

    #[test]
    fn only_answers_that_follow_from_the_chain_are_stored() {
        assert_eq!(question("/api/v1/members/a?x=1", None).unwrap(), "/api/v1/members/a?x=1");
        for path in ["/api/v1/status", "/api/v1/membership", "/api/v1/transactions/a", "/metrics"] {
            assert_eq!(question(path, None), None, "{path}");
        }
        for media_type in [EVIDENCE, "text/event-stream"] {
            assert_eq!(question("/api/v1/events", Some((header::ACCEPT, media_type))), None);
        }
    }

    #[test]
    fn a_new_height_ends_all_answers() {
        let recent = Recent::default();
        let answer = || (Bytes::from("1"), HeaderValue::from_static("\"a\""));
        recent.store((1, 1), "a".to_owned(), answer());
        assert!(recent.find((1, 1), "a").is_some() && recent.find((1, 1), "b").is_none());
        assert!(recent.find((1, 2), "a").is_none());
        recent.store((2, 2), "b".to_owned(), answer());
        assert!(recent.find((2, 2), "a").is_none());
    }
}
