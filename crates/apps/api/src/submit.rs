//! `POST /api/v1/transactions`: accepts transactions for the node.

use std::time::Duration;

use axum::{
    body::Bytes,
    extract::{Request, State},
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::Response,
};
use medveil_engine::{NotQueued, SubmitError};
use medveil_ledger::{Digest, Transaction};
use medveil_protocol::{
    BatchError, BatchResult, BatchResults, Included, Submission, Waiting, build,
};

use crate::{
    app::App,
    body::{self, RequestBody},
    finality::{TransactionState, until_final},
    frames::{FramesError, MAX_TRANSACTIONS, frames},
    idempotency,
    problem::Problem,
    query::Params,
    reply, transactions,
};

/// The maximum size of a body.
const MAX_BODY: usize = 4 << 20;

/// Answers the request.
pub(crate) async fn post(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let params = Params::read(request.uri(), &["wait"])?;
    let wait = params.wait()?;
    let (parts, body) = request.into_parts();
    let is_batch = match media_type(&parts.headers) {
        Some("application/octet-stream") if wait.is_none() => true,
        Some("application/octet-stream") => {
            return Err(Problem::of("request.bad_parameter")
                .detail("`wait` is for one transaction in JSON"));
        }
        Some("application/json") => false,
        _ => {
            return Err(Problem::of("request.media_type")
                .detail("expected `application/octet-stream` or `application/json`"));
        }
    };
    let body = body::read(&app, false, &parts.headers, body, MAX_BODY).await?;
    let attempt = match idempotency::begin(app.answers(), &parts, &body.bytes)? {
        Ok(attempt) => attempt,
        Err(answer) => return Ok(answer),
    };
    let work = async move {
        match is_batch {
            true => batch(&app, body).await,
            false => single(&app, body, wait).await,
        }
    };
    attempt.run(work).await
}

/// Submits a batch of transactions.
async fn batch(app: &App, body: RequestBody) -> Result<Response, Problem> {
    let transactions = transactions_of(&body.bytes)?;
    let turn = app.limits().submission().await?;
    let answers = app.node().engine().submit(transactions.clone()).await;
    drop(turn);
    drop(body);
    app.counters().submitted(&answers);
    let full = answers.iter().any(|answer| {
        matches!(answer, Err(SubmitError::NotQueued(NotQueued::Full | NotQueued::AccountFull)))
    });
    let results = answers.iter().zip(&transactions).map(|(answer, bytes)| match answer {
        Ok(id) => BatchResult::Waiting(Waiting::new(Digest(id.0))),
        Err(error) => {
            let Problem { code, detail, title, .. } = Problem::not_taken(error, bytes);
            let error = build!(BatchError { code: code.into(), detail, title_zh: title.zh.into() });
            BatchResult::Rejected { error }
        }
    });
    let mut response = reply::json(&build!(BatchResults { results: results.collect() }));
    if full {
        response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(1));
    }
    Ok(response)
}

/// Submits one transaction in JSON.
async fn single(app: &App, body: RequestBody, wait: Option<Duration>) -> Result<Response, Problem> {
    let malformed = |detail: String| Problem::of("request.malformed").detail(detail);
    let Submission { transaction, .. } = serde_json::from_slice(&body.bytes).map_err(|error| {
        // The parser's message is not used, since it could repeat data of the client.
        let (line, column) = (error.line(), error.column());
        malformed(format!(
            "expected `{{\"transaction\": \"HEX\"}}`; invalid JSON at line {line}, column {column}"
        ))
    })?;
    let bytes: Bytes = hex::decode(transaction)
        .map_err(|_| {
            malformed("`transaction`: expected an even number of hexadecimal digits".to_owned())
        })?
        .into();
    // The body is not kept while the request waits for the outcome.
    drop(body);
    let turn = app.limits().submission().await?;
    let mut answers = app.node().engine().submit(vec![bytes.clone()]).await;
    drop(turn);
    app.counters().submitted(&answers);
    let id = match answers.pop().unwrap_or(Err(SubmitError::Stopped)) {
        Ok(id) => Digest(id.0),
        Err(error) => return Err(Problem::not_taken(&error, &bytes)),
    };
    let Some(wait) = wait else {
        return Ok(reply::json_with(StatusCode::ACCEPTED, &Waiting::new(id)));
    };
    let expires = Transaction::decode(&bytes).ok().map(|transaction| transaction.body().expires);
    match until_final(app, id, wait, expires).await? {
        TransactionState::Final(row) => {
            let outcome = transactions::outcome(app, &row).await?;
            Ok(reply::json(&build!(Included {
                id,
                height: row.place.height,
                index: row.place.index,
                time_ms: row.time_ms,
                outcome
            })))
        }
        TransactionState::Waiting
            if expires.is_some_and(|expires| app.node().index().height() < expires) =>
        {
            Ok(reply::json_with(StatusCode::ACCEPTED, &Waiting::new(id)))
        }
        TransactionState::Waiting | TransactionState::Unknown => {
            Err(Problem::of("mempool.expired")
                .transaction(id)
                .detail("no block included the transaction in time"))
        }
    }
}

/// The transactions of a body.
fn transactions_of(body: &Bytes) -> Result<Vec<Bytes>, Problem> {
    frames(body).map_err(|error| match error {
        FramesError::Empty => Problem::of("request.malformed").detail("there is no transaction"),
        FramesError::TooMany => Problem::of("request.too_many_transactions")
            .detail(format!("at most {MAX_TRANSACTIONS} transactions are allowed")),
        FramesError::BreaksOff { number, at, what } => Problem::of("request.malformed")
            .detail(format!("transaction {number} at byte {at}: {what}")),
    })
}

fn media_type(headers: &HeaderMap) -> Option<&str> {
    let value = headers.get(header::CONTENT_TYPE)?.to_str().ok()?;
    value.split(';').next().map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_no_batch_is_told_with_its_place() {
        let cut = transactions_of(&Bytes::from_static(&[1, 0, 0, 0, 9, 1, 0, 0, 0])).unwrap_err();
        assert_eq!(cut.code, "request.malformed");
        assert_eq!(cut.detail, "transaction 2 at byte 5: 1 bytes should follow, there are 0");
        assert_eq!(transactions_of(&Bytes::new()).unwrap_err().code, "request.malformed");
        let many = Bytes::from(vec![0; 4 * (MAX_TRANSACTIONS + 1)]);
        assert_eq!(transactions_of(&many).unwrap_err().code, "request.too_many_transactions");
    }
}
