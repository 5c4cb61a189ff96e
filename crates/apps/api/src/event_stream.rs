//! Live events: `GET /api/v1/events` with `Accept: text/event-stream` (Server-Sent Events, HTML
//! Living Standard 9.2).
//!
//! The id of an event is its place, `HEIGHT:INDEX`. A client that reconnects with `Last-Event-ID`
//! misses nothing. The first message is an id without an event, for clients that are disconnected
//! before anything happens.
//!
//! Events are sent from memory when blocks become final. Slow clients read them from the index at
//! their own pace, so they miss nothing and delay nobody. A client that receives nothing for a
//! minute is disconnected. When nothing happens, a comment keeps the connection open.

use std::{convert::Infallible, time::Duration};

use axum::{
    body::{Body, Bytes},
    http::{HeaderMap, Uri},
    response::{IntoResponse as _, Response},
};
use medveil_node::index::{EventFilter, Place};
use tokio::{
    sync::{broadcast::error::RecvError, mpsc},
    time::{Instant, sleep_until, timeout},
};
use tokio_stream::wrappers::ReceiverStream;

use crate::{
    access::{origin::Origin, sessions},
    app::App,
    event_queries::{FILTERS, filter},
    live_events::message,
    live_places::LivePlace,
    problem::Problem,
    query::{AFTER, Params},
};

/// The number of events that are read from the index at once.
const PAGE: u32 = 256;

/// The number of events that wait for the connection.
const BUFFER: usize = 64;

/// The time for which a client may receive nothing.
const WRITE_TIMEOUT: Duration = Duration::from_secs(60);

/// The time after which a client gets a comment if there are no events.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

/// A message that clients ignore.
const COMMENT: &[u8] = b":\n\n";

/// Starts to send events to a client. If a session admitted it, the events end with that session.
pub(crate) fn follow(
    app: App,
    uri: &Uri,
    headers: &HeaderMap,
    visitor: Option<Origin>,
    has_session: bool,
) -> Result<Response, Problem> {
    let [a, b, c, d] = FILTERS;
    let params = Params::read(uri, &[a, b, c, d, AFTER])?;
    let filter = filter(&params)?;
    let header = match headers.get("last-event-id") {
        Some(id) => {
            Some(id.to_str().ok().and_then(|id| id.parse::<Place>().ok()).ok_or_else(|| {
                Problem::of("request.bad_header").detail("`Last-Event-ID`: expected `HEIGHT:INDEX`")
            })?)
        }
        None => None,
    };
    // A height stands for the end of its block, after all its events.
    let height = params.get(AFTER).and_then(|after| after.parse().ok());
    let after = match height {
        Some(height) => Some(Place { height, index: u16::MAX }),
        None => params.parse(AFTER, "`HEIGHT:INDEX`, or a height")?,
    };
    let after = header.or(after);
    let place = app.live_places().take(visitor)?;
    let (sender, receiver) = mpsc::channel(BUFFER);
    let mut client = Client {
        sender,
        filter,
        after: after.unwrap_or(app.node().index().end()),
        sent_at: Instant::now(),
        _place: place,
    };
    let token = sessions::token(headers).unwrap_or_default().to_owned();
    tokio::spawn(async move {
        tokio::select! {
            _ = client.feed(&app) => {}
            () = app.closed() => {}
            // A client that signs in again resumes where the events broke off.
            () = app.sessions().over(&app, &token), if has_session => {}
        }
    });
    let body = Body::from_stream(ReceiverStream::new(receiver));
    // Without the second header, nginx holds events back until its buffer is full.
    Ok(([("content-type", "text/event-stream"), ("x-accel-buffering", "no")], body).into_response())
}

/// A client that follows live events.
struct Client {
    sender: mpsc::Sender<Result<Bytes, Infallible>>,
    filter: EventFilter,
    /// The place up to which all events were sent.
    after: Place,
    /// The time of the last message.
    sent_at: Instant,
    _place: LivePlace,
}

/// The client has disconnected, or no longer receives anything.
struct Disconnected;

impl Client {
    async fn feed(&mut self, app: &App) -> Result<(), Disconnected> {
        let index = app.node().index();
        // Subscribes before it reads the index, so that no event is missed in between.
        let mut live = index.events();
        self.put(format!("id: {}\n\n", self.after).into()).await?;
        loop {
            self.catch_up(app).await?;
            loop {
                let block = tokio::select! {
                    block = live.recv() => block,
                    () = sleep_until(self.sent_at + KEEP_ALIVE) => {
                        self.put(Bytes::from_static(COMMENT)).await?;
                        continue;
                    }
                    () = self.sender.closed() => return Err(Disconnected),
                };
                let block = match block {
                    Ok(block) => block,
                    // The client is too slow for the live events, and reads the missed ones from
                    // the index.
                    Err(RecvError::Lagged(_)) => break,
                    Err(RecvError::Closed) => return Ok(()),
                };
                let end = Place { height: block.height, index: u16::MAX };
                if end > self.after && !block.events.is_empty() {
                    let events = app.live_events().of(&block);
                    for message in events.select(&self.filter, self.after) {
                        self.put(message).await?;
                    }
                }
                self.after = self.after.max(end);
            }
        }
    }

    /// Sends the later events that the index already has.
    async fn catch_up(&mut self, app: &App) -> Result<(), Disconnected> {
        loop {
            let end = app.node().index().end();
            if self.after >= end {
                return Ok(());
            }
            let (filter, after) = (self.filter.clone(), self.after);
            let turn = app.limits().catching_up().await;
            let rows = app
                .index(move |index| index.events_after(&filter, after, PAGE))
                .await
                .map_err(|_| Disconnected)?;
            drop(turn);
            for row in &rows {
                self.put(message(&row.event, row.place, row.time_ms)).await?;
                self.after = row.place;
            }
            if rows.len() < PAGE as usize {
                self.after = self.after.max(end);
                return Ok(());
            }
        }
    }

    async fn put(&mut self, message: Bytes) -> Result<(), Disconnected> {
        let Ok(Ok(())) = timeout(WRITE_TIMEOUT, self.sender.send(Ok(message))).await else {
            return Err(Disconnected);
        };
        self.sent_at = Instant::now();
        Ok(())
    }
}
