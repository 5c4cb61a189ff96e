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

/// The number of excess bytes that are still read from a body that is too large. A client that is
/// still sending would not see the answer.
const MAX_DISCARDED: usize = 16 << 20;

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
    let (start, mut count) = (Instant::now(), 0usize);
    let mut chunks = body.into_data_stream();
    loop {
        let chunk = timeout_at(start + time_allowed(count), chunks.next()).await;
        let Some(chunk) = chunk.map_err(|_| Problem::of("request.too_slow"))? else { break };
        let chunk = chunk.map_err(|_| {
            Problem::of("request.malformed").detail("the request body is truncated")
        })?;
        count += chunk.len();
        if count <= most {
            bytes.extend_from_slice(&chunk);
        } else if count > MAX_DISCARDED {
            break;
        }
    }
    if count <= most {
        return Ok(bytes.into());
    }
    Err(Problem::of("request.too_large").detail(format!("at most {most} bytes are allowed")))
}

/// The time for the bytes that have arrived and for the next ones.
fn time_allowed(count: usize) -> Duration {
    LONGEST_PAUSE + Duration::from_secs_f64(count as f64 / MIN_RATE as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_sends_steadily_has_time_and_who_stops_has_little() {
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
