//! Requests that only the signed-in staff of the node's own organisation may make.

use axum::extract::Request;
use medveil_ledger::AccountId;
use medveil_node::Custody;
use serde::de::DeserializeOwned;

use super::{level::Role, sessions::Session, visitor::Reader};
use crate::{app::App, body, problem::Problem, query::Params};

/// An authorised request with its JSON body.
pub(crate) struct OwnStaff<'a, T> {
    pub(crate) custody: &'a Custody,
    pub(crate) account: AccountId,
    pub(crate) body: T,
}

impl<'a, T: DeserializeOwned> OwnStaff<'a, T> {
    /// Neither an open node nor the operator's token replaces signing in.
    pub(crate) async fn read(
        app: &'a App,
        request: Request,
        limit: usize,
    ) -> Result<Self, Problem> {
        let (session, body) = signed_in(app, request, limit).await?;
        let account = session.account;
        Ok(Self { custody: own_custody(app, Reader(session))?, account, body })
    }
}

/// The session and the JSON body of a request.
pub(crate) async fn signed_in<T: DeserializeOwned>(
    app: &App,
    request: Request,
    limit: usize,
) -> Result<(Session, T), Problem> {
    Params::read(request.uri(), &[])?;
    let (mut parts, body) = request.into_parts();
    let body = body::read(app, false, &parts.headers, body, limit).await?;
    let reader = parts.extensions.remove::<Reader>();
    let Reader(session) = reader.ok_or_else(|| Problem::of("access.sign_in"))?;
    // The parser's message could quote a record number.
    let body = serde_json::from_slice(&body.bytes);
    Ok((session, body.map_err(|_| Problem::of("request.malformed"))?))
}

/// The node's custody, if the reader is a steward of its organisation.
pub(crate) fn own_custody(app: &App, Reader(session): Reader) -> Result<&Custody, Problem> {
    let custody = app.custody().filter(|custody| {
        custody.organisation() == session.organisation && session.roles.has(Role::Steward)
    });
    custody.ok_or_else(|| Problem::of("access.own_node"))
}
