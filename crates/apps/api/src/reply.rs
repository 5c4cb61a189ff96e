//! JSON responses.

use axum::{
    http::{StatusCode, header},
    response::{IntoResponse, Response},
};
use medveil_protocol::List;
use serde::Serialize;

use crate::query::{Cursor, EVIDENCE};

/// An answer in JSON.
pub(crate) fn json(value: &impl Serialize) -> Response {
    json_with(StatusCode::OK, value)
}

/// An answer in JSON with a given status.
pub(crate) fn json_with(status: StatusCode, value: &impl Serialize) -> Response {
    let body = serde_json::to_vec(value).expect("what is answered has a form in JSON");
    (status, [(header::CONTENT_TYPE, "application/json")], body).into_response()
}

/// A page with its items. If it is full, it includes the cursor of the next one.
pub(crate) fn page(items: Vec<impl Serialize>, limit: u32, last: Option<impl Cursor>) -> Response {
    let next = last.filter(|_| items.len() >= limit as usize);
    part(items, next)
}

/// A part of a list from which items were left out, with the cursor of the next part, if there may
/// be one.
pub(crate) fn part(items: Vec<impl Serialize>, next: Option<impl Cursor>) -> Response {
    json(&List::new(items, next.map(|next| next.text())))
}

/// An evidence file.
pub(crate) fn evidence(status: StatusCode, file: Vec<u8>) -> Response {
    (status, [(header::CONTENT_TYPE, EVIDENCE)], file).into_response()
}
