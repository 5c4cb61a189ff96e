//! Submits many transactions at once: signs them, submits them in batches, and checks that each is
//! final and applied.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use medveil_client::{Client, ClientError};
use medveil_commands::command::consortium::output;
use medveil_commands::node_failure::{IntoFailure as _, problem_text};
use medveil_ledger::{AccountId, Action, Body, ChainId, SigningKey, Transaction};
use medveil_protocol::List;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_words::words;
use serde_json::json;

/// The number of heights after which they expire: half of the maximum in a new network.
const EXPIRES: u64 = 500;

/// The number of transactions in one request.
const BATCH: usize = 1000;

/// The longest wait for progress. All of them together may take much longer on a slow machine.
const FINAL: Duration = Duration::from_secs(150);

/// One account's transaction.
pub(super) struct Order<'a> {
    pub(super) account: AccountId,
    pub(super) key: &'a SigningKey,
    pub(super) nonce: u64,
    pub(super) action: Action,
}

/// Signs orders of one kind, submits them to a node and waits until all are final. Returns the
/// height of the last one.
///
/// # Errors
/// An order is not accepted, not final in time, or refused by a rule.
pub(super) fn carry_out(
    client: &Client,
    chain: ChainId,
    orders: Vec<Order<'_>>,
    console: &Console,
) -> Result<u64, Failure> {
    let failed = |error: ClientError| error.failure(console);
    let Some(action) = orders.first().map(|order| order.action.spec().name) else { return Ok(0) };
    let from = client.status().map_err(failed)?;
    let sign = |order: Order<'_>| -> Transaction {
        let Order { account, key, nonce, action } = order;
        let expires = from.height + EXPIRES;
        Body { chain, account, signer: key.public(), nonce, expires, action }.sign(key)
    };
    let signed: Vec<Transaction> = orders.into_iter().map(sign).collect();
    let mut missing: HashMap<String, ()> =
        signed.iter().map(|transaction| (transaction.digest().to_string(), ())).collect();
    for batch in signed.chunks(BATCH) {
        hand_over(client, batch.iter().map(Transaction::encode).collect(), console)?;
    }
    let mut progressed = Instant::now();
    let (mut last, mut looked) = (0, from.height);
    while !missing.is_empty() {
        if progressed.elapsed() > FINAL {
            return Err(Failure::Refused(
                words!(
                    "{} of the transactions `{action}` are not final",
                    "有 {} 笔 `{action}` 交易未最终确认",
                    missing.len()
                )
                .into_language(console.language()),
            ));
        }
        std::thread::sleep(Duration::from_millis(200));
        // Transactions up to this height need not be checked again.
        let upto = client.status().map_err(failed)?.indexed;
        let before = missing.len();
        collect_final(client, action, looked, &mut missing, &mut last, console)?;
        if missing.len() < before {
            progressed = Instant::now();
        }
        looked = upto.max(looked);
    }
    Ok(last)
}

/// Submits a batch. If the node's queue is full, the rest is submitted again.
fn hand_over(client: &Client, mut batch: Vec<Vec<u8>>, console: &Console) -> Result<(), Failure> {
    let start = Instant::now();
    while !batch.is_empty() {
        let results = match client.submit_all(&batch) {
            // A signed transaction takes effect only once, however often it is submitted.
            Err(ClientError::Unreachable(_)) if start.elapsed() < FINAL => {
                std::thread::sleep(Duration::from_millis(300));
                continue;
            }
            results => results.map_err(|error| error.failure(console))?,
        };
        let mut rest = Vec::new();
        for (bytes, result) in batch.into_iter().zip(results) {
            match result {
                None => {}
                // An earlier attempt, whose answer was lost, has submitted it.
                Some(problem)
                    if ["mempool.duplicate", "transaction.nonce_used"]
                        .contains(&problem.code.as_str()) => {}
                Some(problem)
                    if problem.code.starts_with("mempool.") && start.elapsed() < FINAL =>
                {
                    rest.push(bytes)
                }
                Some(problem) => return Err(Failure::Refused(problem_text(&problem, console))),
            }
        }
        batch = rest;
        if !batch.is_empty() {
            std::thread::sleep(Duration::from_millis(300));
        }
    }
    Ok(())
}

/// Removes the transactions in the node's list from the missing ones. The list is read from the
/// newest down to a height.
fn collect_final(
    client: &Client,
    action: &str,
    from: u64,
    missing: &mut HashMap<String, ()>,
    last: &mut u64,
    console: &Console,
) -> Result<(), Failure> {
    let mut cursor = String::new();
    loop {
        let page = output::get::<List<medveil_protocol::Transaction>>(
            client,
            &format!("/api/v1/transactions?action={action}&limit=500{cursor}"),
            console,
        )?;
        for item in &page.items {
            let height = item.height;
            if height <= from {
                return Ok(());
            }
            if missing.remove(&item.id.to_string()).is_none() {
                continue;
            }
            if item.outcome.refused().is_some() {
                return Err(refused(item, console));
            }
            *last = (*last).max(height);
        }
        match page.next.as_deref() {
            Some(next) if !missing.is_empty() => cursor = format!("&cursor={next}"),
            _ => return Ok(()),
        }
    }
}

fn refused(item: &medveil_protocol::Transaction, console: &Console) -> Failure {
    let (id, outcome) = (item.id, json!(item.outcome));
    Failure::Refused(
        words!("transaction {id} was refused: {outcome}", "交易 {id} 被拒绝：{outcome}")
            .into_language(console.language()),
    )
}
