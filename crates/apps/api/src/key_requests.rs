//! `GET /api/v1/key-requests` and `/api/v1/partials`: threshold decryption requests and the
//! members' partial keys.

use axum::{
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_ledger::{
    Digest,
    state::{
        Record as _,
        custody::{KeyRequest, Partial, partial_id},
    },
};
use medveil_protocol::{Partials, build};

use crate::{
    app::App,
    lookup::{self, decode, head_item, key_of, read},
    problem::Problem,
    proof::{self, Wanted},
    query::{Params, hex_id},
};

/// Lists requests for keys, the newest first. They come from owners or with accesses. A page may be
/// shorter than its limit and still have a next page, since not every access requests a key.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    lookup::list_by_events::<KeyRequest>(
        &app,
        &uri,
        &["custody.key-requested", "access.granted"],
        |event| event.transaction.map(|id| (id, id.to_string())),
    )
    .await
}

/// Returns the partials that members have given. `missing` lists the other members.
pub(crate) async fn partials(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["proof"])?;
    let wanted = Wanted::read(&params, &headers)?;
    let request = hex_id::<Digest>(&id)?;
    let head_key = key_of(KeyRequest::head_key(&request));
    let (_, values, _) = read(&app, vec![head_key.clone()], Wanted::Nothing).await?;
    let Some(found) = decode::<KeyRequest>(values.into_iter().next().flatten())? else {
        let (_, _, evidence) = read(&app, vec![head_key], wanted).await?;
        return Ok(proof::absent(Problem::of("object.not_found"), evidence, wanted));
    };
    let asked: Vec<_> = found.value.keys.keys().copied().collect();
    let keys = asked.iter().map(|organisation| partial_id(request, *organisation));
    let keys =
        std::iter::once(head_key).chain(keys.map(|id| key_of(Partial::head_key(&id)))).collect();
    let (_, values, evidence) = read(&app, keys, wanted).await?;
    let (mut items, mut missing) = (Vec::new(), Vec::new());
    for (organisation, value) in asked.into_iter().zip(values.into_iter().skip(1)) {
        match decode::<Partial>(value)? {
            Some(partial) => {
                let id = partial_id(request, organisation).to_string();
                items.push(head_item(&app, id, partial).await?);
            }
            None => missing.push(organisation),
        }
    }
    let value = build!(Partials { request, items, missing });
    Ok(proof::answer(value, evidence, wanted))
}
