//! `GET /api/v1/events` and `/api/v1/events/{height}/{index}`.

use axum::{
    Extension,
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_chain::EntryKind;
use medveil_ledger::ObjectRef;
use medveil_node::index::{EventFilter, Place};

use crate::{
    access::{origin::Origin, visitor::Reader},
    app::App,
    event_queries::{FILTERS, described, filter},
    event_stream,
    problem::Problem,
    proof::{self, Wanted},
    query::{Params, accepts, bad, bad_path},
    reply,
};

/// Lists events, or sends live ones to clients that accept `text/event-stream`.
pub(crate) async fn list(
    State(app): State<App>,
    uri: Uri,
    origin: Option<Extension<Origin>>,
    reader: Option<Extension<Reader>>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    if accepts(&headers, "text/event-stream") {
        let origin = origin.map(|Extension(origin)| origin);
        return event_stream::follow(app, &uri, &headers, origin, reader.is_some());
    }
    let [a, b, c, d] = FILTERS;
    let params = Params::read(&uri, &[a, b, c, d, "about", "from", "to", "limit", "cursor"])?;
    let about = params.parse::<ObjectRef>("about", "`KIND/ID`, such as `dataset/HEX`")?;
    if about.is_some() && ["object", "account"].iter().any(|other| params.get(other).is_some()) {
        return Err(bad("about", "no `object` or `account` parameter with it"));
    }
    let filter = EventFilter { about, times: params.times()?, ..filter(&params)? };
    let page = params.page::<Place>()?;
    let rows = app.index(move |index| index.event_list(&filter, page)).await?;
    let last = rows.last().map(|row| row.place);
    Ok(reply::page(described(&app, &rows).await?, page.limit, last))
}

/// Returns one event.
pub(crate) async fn get(
    State(app): State<App>,
    Path((height, index)): Path<(String, String)>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["proof"])?;
    let wanted = Wanted::read(&params, &headers)?;
    let place: Place = format!("{height}:{index}")
        .parse()
        .map_err(|_| bad_path("the event", "a height and an index"))?;
    let row = app
        .index(move |index| index.event(place))
        .await?
        .ok_or_else(|| Problem::of("event.not_found"))?;
    let evidence = if wanted.is_wanted() {
        Some(
            app.node()
                .engine()
                .prove_entry(place.height, EntryKind::Event, place.index.into())
                .await?,
        )
    } else {
        None
    };
    Ok(proof::answer(described(&app, &[row]).await?.remove(0), evidence, wanted))
}
