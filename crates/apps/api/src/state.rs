//! `GET /api/v1/state/{key}`: the bytes under a key of the state. They are for programs that know
//! the ledger's rules, such as those of auditors and custodians.

use axum::{
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_ledger::Key;
use medveil_protocol::{StateValue, build};

use crate::{
    app::App,
    lookup::read,
    problem::Problem,
    proof::{self, Wanted},
    query::{Params, bad_path},
};

/// Returns the value of a key, or `null`, in the state after the block of `height`.
pub(crate) async fn get(
    State(app): State<App>,
    Path(key): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["proof"])?;
    let wanted = Wanted::read(&params, &headers)?;
    let bytes = hex::decode(&key).ok().filter(|bytes| !bytes.is_empty() && bytes.len() <= Key::MAX);
    let bytes = bytes.ok_or_else(|| bad_path("the key", "1 to 47 bytes in hexadecimal digits"))?;
    let (height, values, evidence) = read(&app, vec![bytes], wanted).await?;
    let value = values.into_iter().next().flatten().map(hex::encode);
    Ok(proof::answer(build!(StateValue { key, height, value }), evidence, wanted))
}
