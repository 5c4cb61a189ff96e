//! `Idempotency-Key`: a retried request gets the original response
//! (draft-ietf-httpapi-idempotency-key-header).
//!
//! | the same key comes | answer |
//! |---|---|
//! | with the same body | the first answer again |
//! | with the same body, and the first request is still in progress | 409 |
//! | with another body | 422 |
//!
//! Keys are those of one visitor and one path. Answers are in memory only, for [`LIFETIME`] and
//! within [`MOST`] and [`MOST_BYTES`]. An answer that asks the client to come back is not kept.

use std::{
    collections::{HashMap, VecDeque},
    sync::{Arc, Mutex, PoisonError, Weak},
    time::{Duration, Instant},
};

use axum::{
    body::{Body, Bytes, to_bytes},
    http::{HeaderMap, StatusCode, header, request::Parts},
    response::{IntoResponse, Response},
};
use medveil_ledger::Digest;

use crate::{access::origin::Origin, problem::Problem};

/// The header with the key.
const HEADER: &str = "idempotency-key";

/// The maximum length of a key.
const MAX_KEY: usize = 255;

/// The time for which an answer is kept.
const LIFETIME: Duration = Duration::from_secs(3600);

/// The maximum number of answers that are kept. The oldest ones give way.
const MOST: usize = 10_000;

/// The maximum size of their bodies together.
const MOST_BYTES: usize = 16 << 20;

/// The answers to requests with a key.
#[derive(Default)]
pub(crate) struct Answers(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    entries: HashMap<Digest, Entry>,
    /// The oldest ones first. A key that was begun again is in it twice.
    order: VecDeque<(Digest, Instant)>,
    bytes: usize,
}

struct Entry {
    since: Instant,
    /// The digest of the request's body.
    body: Digest,
    state: State,
}

enum State {
    /// In progress, as long as the other half of this exists.
    Begun(Weak<()>),
    Answered(Answer),
}

/// An answer that can be given again.
#[derive(Clone)]
struct Answer {
    status: StatusCode,
    headers: HeaderMap,
    body: Bytes,
}

impl IntoResponse for Answer {
    fn into_response(self) -> Response {
        let mut response = Response::new(Body::from(self.body));
        (*response.status_mut(), *response.headers_mut()) = (self.status, self.headers);
        response
    }
}

/// A request for which there is no answer yet.
pub(crate) struct Attempt(Option<(Arc<Answers>, Digest, Arc<()>)>);

/// Begins a request, or returns the answer that it got before.
pub(crate) fn begin(
    answers: &Arc<Answers>,
    request: &Parts,
    body: &Bytes,
) -> Result<Result<Attempt, Response>, Problem> {
    let Some(key) = key(&request.headers)? else { return Ok(Ok(Attempt(None))) };
    let origin = match request.extensions.get::<Origin>() {
        Some(origin) => format!("{origin:?}"),
        None => String::new(),
    };
    // The first two have no line breaks.
    let parts = [origin.as_str(), "\n", request.uri.path(), "\n", key].map(str::as_bytes);
    let key = Digest::of("medveil/idempotency-key/1", &parts);
    let body = Digest::of("medveil/idempotency-body/1", &[body]);
    let begun = answers.begin(key, body, Instant::now())?;
    Ok(match begun {
        Ok(token) => Ok(Attempt(Some((answers.clone(), key, token)))),
        Err(answer) => Err(answer.into_response()),
    })
}

/// The key of a request. The draft puts it in quotes, and many clients leave them out.
fn key(headers: &HeaderMap) -> Result<Option<&str>, Problem> {
    let mut values = headers.get_all(HEADER).iter();
    let Some(value) = values.next() else { return Ok(None) };
    let key = value.to_str().ok().map(|text| text.trim().trim_matches('"'));
    match key.filter(|key| (1..=MAX_KEY).contains(&key.len())) {
        Some(key) if values.next().is_none() => Ok(Some(key)),
        _ => Err(Problem::of("request.bad_header")
            .detail(format!("`{HEADER}`: expected one key of 1 to {MAX_KEY} characters"))),
    }
}

impl Attempt {
    /// Carries the request out. With a key, it goes on although the client may have gone, and the
    /// answer waits for the next attempt.
    pub(crate) async fn run(
        self,
        work: impl Future<Output = Result<Response, Problem>> + Send + 'static,
    ) -> Result<Response, Problem> {
        let Some((answers, key, token)) = self.0 else { return work.await };
        let running = tokio::spawn(async move {
            let response = work.await.unwrap_or_else(Problem::into_response);
            let response = answers.store(key, response).await;
            drop(token);
            response
        });
        running.await.map_err(|_| Problem::of("node.stopped"))
    }
}

impl Answers {
    /// Begins a request, or returns its answer.
    fn begin(
        &self,
        key: Digest,
        body: Digest,
        now: Instant,
    ) -> Result<Result<Arc<()>, Answer>, Problem> {
        let mut inner = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        inner.make_room(now);
        if let Some(entry) = inner.entries.get(&key) {
            let is_gone = matches!(&entry.state, State::Begun(token) if token.strong_count() == 0);
            if !is_gone && entry.body != body {
                return Err(Problem::of("request.key_reused"));
            }
            match &entry.state {
                State::Answered(answer) => return Ok(Err(answer.clone())),
                State::Begun(_) if !is_gone => {
                    return Err(Problem::of("request.in_progress").retry_after(1));
                }
                State::Begun(_) => {}
            }
        }
        let token = Arc::new(());
        let state = State::Begun(Arc::downgrade(&token));
        inner.entries.insert(key, Entry { since: now, body, state });
        inner.order.push_back((key, now));
        Ok(Ok(token))
    }

    /// Keeps an answer, unless the client should come back for another one.
    async fn store(&self, key: Digest, response: Response) -> Response {
        let comes_back = response.status().is_server_error()
            || response.headers().contains_key(header::RETRY_AFTER);
        if comes_back {
            return response;
        }
        let (parts, body) = response.into_parts();
        // The answers of these endpoints are in memory already.
        let Ok(body) = to_bytes(body, MOST_BYTES).await else {
            return Problem::of("node.stopped").into_response();
        };
        let answer = Answer { status: parts.status, headers: parts.headers, body };
        let response = answer.clone().into_response();
        let mut inner = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let size = answer.body.len();
        if let Some(entry) = inner.entries.get_mut(&key) {
            entry.state = State::Answered(answer);
            inner.bytes += size;
        }
        response
    }
}

impl Inner {
    /// Removes what is too old or too much.
    fn make_room(&mut self, now: Instant) {
        while let Some((key, since)) = self.order.front().copied() {
            let is_old = now.duration_since(since) >= LIFETIME;
            if !is_old && self.order.len() < MOST && self.bytes <= MOST_BYTES {
                break;
            }
            self.order.pop_front();
            if self.entries.get(&key).is_some_and(|entry| entry.since == since)
                && let Some(Entry { state: State::Answered(answer), .. }) =
                    self.entries.remove(&key)
            {
                self.bytes -= answer.body.len();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(text: &str) -> Digest {
        Digest::of("test", &[text.as_bytes()])
    }

    #[tokio::test]
    async fn the_first_answer_is_given_again_and_another_body_refused() {
        let (answers, now) = (Answers::default(), Instant::now());
        let token = answers.begin(of("key"), of("body"), now).unwrap().ok().unwrap();
        let code = |body: &str| match answers.begin(of("key"), of(body), now) {
            Ok(Ok(_)) => "begun".into(),
            Ok(Err(answer)) => answer.status.to_string().into(),
            Err(problem) => problem.code,
        };
        assert_eq!(code("body"), "request.in_progress");
        answers.store(of("key"), (StatusCode::CREATED, "done").into_response()).await;
        drop(token);
        assert_eq!(code("body"), "201 Created");
        assert_eq!(code("other"), "request.key_reused");
    }

    #[tokio::test]
    async fn a_request_that_came_to_nothing_can_be_made_again() {
        let (answers, now) = (Answers::default(), Instant::now());
        let token = answers.begin(of("key"), of("body"), now).unwrap().ok().unwrap();
        let busy = Problem::of("node.busy").retry_after(1).into_response();
        answers.store(of("key"), busy).await;
        drop(token);
        assert!(answers.begin(of("key"), of("body"), now).unwrap().is_ok());
    }

    #[tokio::test]
    async fn memory_is_bounded_in_number_size_and_time() {
        let (answers, now) = (Answers::default(), Instant::now());
        let large = "x".repeat(1 << 20);
        for number in 0..40 {
            let key = of(&number.to_string());
            let _token = answers.begin(key, key, now).unwrap().ok().unwrap();
            answers.store(key, large.clone().into_response()).await;
        }
        let sizes = |answers: &Answers| {
            let inner = answers.0.lock().unwrap();
            (inner.entries.len(), inner.order.len(), inner.bytes)
        };
        let (entries, _, bytes) = sizes(&answers);
        assert!(entries <= 18 && bytes <= MOST_BYTES + (1 << 20), "{entries} {bytes}");
        for number in 0..MOST + 10 {
            let _ = answers.begin(of(&format!("n{number}")), of(""), now);
        }
        assert_eq!(sizes(&answers), (MOST, MOST, 0));
        let _ = answers.begin(of("later"), of(""), now + LIFETIME);
        assert_eq!(sizes(&answers), (1, 1, 0));
    }
}
