//! `GET /api/v1/blocks` and `/api/v1/blocks/{height}`.

use axum::{
    Extension,
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_chain::EntryKind;
use medveil_ledger::Digest;
use medveil_node::index::BlockRow;
use medveil_protocol::{Block, BlockSummary, build};

use crate::{
    access::visitor::Reader,
    app::App,
    problem::Problem,
    proof::{self, Wanted},
    query::{Params, bad_path},
    reply,
};

/// The maximum number of statements in a proof.
const MAX_CLAIMS: usize = 4096;

/// Lists blocks.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["from", "to", "limit", "cursor"])?;
    let (times, page) = (params.times()?, params.page::<u64>()?);
    let rows = app.index(move |index| index.blocks(times, page)).await?;
    let last = rows.last().map(|row| row.height);
    Ok(reply::page(rows.iter().map(brief).collect(), page.limit, last))
}

/// Returns one block.
pub(crate) async fn get(
    State(app): State<App>,
    Path(height): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["proof"])?;
    let wanted = Wanted::read(&params, &headers)?;
    if wanted.is_wanted() && reader.is_some_and(|reader| !reader.supervises()) {
        return Err(Problem::of("access.role")
            .detail("the evidence would contain what other accounts have signed"));
    }
    let height: u64 = height.parse().map_err(|_| bad_path("the height", "a number"))?;
    let row = app
        .index(move |index| index.block(height))
        .await?
        .ok_or_else(|| Problem::of("block.not_found"))?;
    let block = app.node().engine().block(height).await;
    let transactions = app.index(move |index| index.transaction_ids(height)).await?;
    let header = block.as_ref().map(|block| block.header());
    let value = build!(Block {
        height: row.height,
        time_ms: row.time_ms,
        digest: row.digest,
        transactions,
        events: row.events,
        epoch: header.map(|header| header.epoch),
        view: header.map(|header| header.view),
        leader: header.map(|header| hex::encode(header.leader.as_ref())),
        parent: header.map(|header| Digest(header.parent.0)),
        state_root: header.map(|header| Digest(header.state_root.0)),
        transaction_root: header.map(|header| Digest(header.transaction_root.0)),
        receipt_root: header.map(|header| Digest(header.receipt_root.0)),
        event_root: header.map(|header| Digest(header.event_root.0)),
    });
    let Some(block) = block else {
        if wanted.is_wanted() {
            return Err(Problem::of(if height == 0 { "proof.nothing" } else { "block.not_kept" }));
        }
        return Ok(reply::json(&value));
    };
    let evidence = if wanted.is_wanted() {
        // A header alone proves nothing, so the proof is about the entries of the block.
        let body = block.body();
        let (kind, count) = match (body.transactions.len(), body.events.len()) {
            (0, 0) => return Err(Problem::of("proof.nothing").detail("the block is empty")),
            (0, events) => (EntryKind::Event, events),
            (transactions, _) => (EntryKind::Transaction, transactions),
        };
        let count = count.min(MAX_CLAIMS) as u32;
        Some(proof::entries(&app, &block, (0..count).map(|index| (kind, index))).await?)
    } else {
        None
    };
    Ok(proof::answer(value, evidence, wanted))
}

fn brief(row: &BlockRow) -> BlockSummary {
    let BlockRow { height, time_ms, digest, transactions, events } = *row;
    build!(BlockSummary { height, time_ms, digest, transactions, events })
}
