//! Reads the bodies of requests, with limits for their size and time. Large bodies wait for a turn,
//! so that a single transaction never has to wait for them.

use std::time::Duration;

use axum::{
    body::{Body, Bytes, HttpBody as _},
    http::{HeaderMap, header},
};
use tokio::{
    sync::OwnedSemaphorePermit,
    time::{Instant, timeout_at},
};
use tokio_stream::StreamExt as _;

use crate::{app::App, problem::Problem};

/// The maximum size of a body that needs no turn. A transaction in JSON is smaller.
const SMALL: usize = 160 << 10;

/// The least speed of a client in bytes per second, since it may take the turn of others.
const MIN_RATE: usize = 64 << 10;

/// The time that a client may pause in addition.
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// A complete body. A large one also holds its turn, so that the next one is read when this is
/// dropped.
pub(crate) struct RequestBody {
    pub(crate) bytes: Bytes,
    _turn: Option<OwnedSemaphorePermit>,
}

/// Reads the body of a request. Other members' nodes and all others have separate turns.
pub(crate) async fn read(
    app: &App,
    of_member: bool,
    headers: &HeaderMap,
    body: Body,
    most: usize,
) -> Result<RequestBody, Problem> {
    let length = headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok());
    let length = length.and_then(|length| length.parse().ok());
    // A body of unknown length may be long, unless there is none.
    let is_small =
        length.map_or_else(|| body.size_hint().upper() == Some(0), |length| length <= SMALL);
    let _turn = if is_small { None } else { Some(app.limits().upload(of_member).await?) };
    Ok(RequestBody { bytes: collect(length.unwrap_or(0), body, most).await?, _turn })
}

async fn collect(length: usize, body: Body, most: usize) -> Result<Bytes, Problem> {
    let mut bytes = Vec::with_capacity(length.min(most));
    let start = Instant::now();
    let mut chunks = body.into_data_stream();
    loop {
        let chunk = timeout_at(start + time_allowed(bytes.len()), chunks.next()).await;
        let Some(chunk) = chunk.map_err(|_| Problem::of("request.too_slow"))? else {
            return Ok(bytes.into());
        };
        let chunk = chunk.map_err(|_| {
            Problem::of("request.malformed").detail("the request body is truncated")
        })?;
        if bytes.len() + chunk.len() > most {
            let limit = format!("at most {most} bytes are allowed");
            return Err(Problem::of("request.too_large").detail(limit));
        }
        bytes.extend_from_slice(&chunk);
    }
}

/// The time for the bytes that have arrived and for the next ones.
fn time_allowed(count: usize) -> Duration {
    LONGEST_PAUSE + transfer_time(count)
}

/// The time that the slowest accepted client takes to send `count` bytes.
pub(crate) fn transfer_time(count: usize) -> Duration {
    Duration::from_secs_f64(count as f64 / MIN_RATE as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_deadline_grows_with_the_bytes_received() {
        assert_eq!(time_allowed(0), LONGEST_PAUSE);
        assert_eq!(time_allowed(4 << 20), LONGEST_PAUSE + Duration::from_secs(64));
    }

    #[tokio::test]
    async fn a_body_is_whole_or_refused() {
        let read = |bytes: Vec<u8>| collect(0, Body::from(bytes), 8);
        assert_eq!(read(vec![1; 8]).await.unwrap(), vec![1; 8]);
        assert_eq!(read(vec![1; 9]).await.unwrap_err().code, "request.too_large");
        let broken = tokio_stream::iter([Ok(vec![1u8]), Err("gone")]);
        let broken = collect(0, Body::from_stream(broken), 8).await;
        assert_eq!(broken.unwrap_err().code, "request.malformed");
    }
}
