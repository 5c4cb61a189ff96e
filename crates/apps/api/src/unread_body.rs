//! Discards the part of a request body that its handler did not read.
//!
//! hyper would close such a connection without notice. A client that is still sending would then
//! miss the response, and one that reuses the connection would find the node unreachable.

use std::{
    mem,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use axum::body::{Body, Bytes, HttpBody};
use hyper::body::{Frame, SizeHint};
use tokio::{
    runtime::Handle,
    time::{Instant, timeout_at},
};
use tokio_stream::StreamExt as _;

use crate::body::transfer_time;

/// After this many discarded bytes, the connection is closed.
const MAX_DISCARDED: usize = 16 << 20;

/// The time for which the client may pause before the connection is closed.
const LINGER: Duration = Duration::from_secs(5);

/// A request body that is read to its end in the background when it is dropped.
pub(crate) struct DrainOnDrop(pub(crate) Body);

impl HttpBody for DrainOnDrop {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = Pin::new(&mut self.0).poll_frame(context);
        if matches!(frame, Poll::Ready(None | Some(Err(_)))) {
            self.0 = Body::empty();
        }
        frame
    }

    fn is_end_stream(&self) -> bool {
        self.0.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.0.size_hint()
    }
}

impl Drop for DrainOnDrop {
    fn drop(&mut self) {
        if !self.0.is_end_stream()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(discard(mem::take(&mut self.0)));
        }
    }
}

/// Returns the number of discarded bytes.
async fn discard(body: Body) -> usize {
    let (deadline, mut count) = (Instant::now() + LINGER, 0);
    let mut chunks = body.into_data_stream();
    while count < MAX_DISCARDED
        && let Ok(Some(Ok(chunk))) =
            timeout_at(deadline + transfer_time(count), chunks.next()).await
    {
        count += chunk.len();
    }
    count
}

#[cfg(test)]
mod tests {
    use std::{convert::Infallible, iter};

    use super::*;

    #[tokio::test]
    async fn an_endless_body_is_discarded_only_up_to_the_limit() {
        let chunks = iter::repeat(Ok::<_, Infallible>(Bytes::from(vec![0; 1 << 20])));
        assert_eq!(discard(Body::from_stream(tokio_stream::iter(chunks))).await, MAX_DISCARDED);
    }
}
