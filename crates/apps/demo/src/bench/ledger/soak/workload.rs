//! The shared part of a soak's load. Accounts submit transactions, and a thread follows the blocks
//! until each acknowledged transaction is in one.
//!
//! A client without an answer tries another node.

use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use medveil_ledger::{
    AccountId, Action, Body, ChainId, Digest, OrganisationId, RequestId, SigningKey,
};
use medveil_node::OperatorToken;
use medveil_protocol::Block;
use serde::de::DeserializeOwned;
use ureq::Agent;

use super::super::load::{agent, frame, post};

/// The number of heights after which a transaction expires: nearly the maximum in a new network.
const EXPIRES: u64 = 900;

/// The time limit for a node's answer, before another node is tried.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The state that all members' threads share.
pub(super) struct Workload {
    pub(super) chain: ChainId,
    pub(super) organisations: Vec<OrganisationId>,
    urls: Vec<String>,
    /// Transactions that are in no block yet, and whether a node has acknowledged them.
    open: Mutex<HashMap<Digest, bool>>,
    /// The step of the request for each member's dataset.
    request_steps: Vec<Mutex<RequestStep>>,
    /// The errors that nodes returned, with their numbers.
    answers: Mutex<BTreeMap<String, u64>>,
    acknowledged: AtomicU64,
    /// The last block that was seen.
    height: AtomicU64,
    time_ms: AtomicU64,
    /// The longest time without a new block, in milliseconds.
    longest_gap_ms: AtomicU64,
    /// The number of members whose patients, dataset and contract exist.
    settled: AtomicU64,
    is_over: AtomicBool,
}

/// The steps of a request for a dataset.
#[derive(Clone, Copy)]
pub(super) enum RequestStep {
    Nothing,
    Asked(RequestId),
    Released(RequestId, Digest),
    Used(RequestId),
}

/// An account with its key.
pub(super) struct Account {
    pub(super) id: AccountId,
    pub(super) key: SigningKey,
    pub(super) nonce: u64,
}

impl Workload {
    pub(super) fn new(
        chain: ChainId,
        organisations: Vec<OrganisationId>,
        urls: Vec<String>,
        (height, time_ms): (u64, u64),
    ) -> Self {
        Workload {
            request_steps: urls.iter().map(|_| Mutex::new(RequestStep::Nothing)).collect(),
            chain,
            organisations,
            urls,
            open: Mutex::default(),
            answers: Mutex::default(),
            acknowledged: AtomicU64::new(0),
            height: AtomicU64::new(height),
            time_ms: AtomicU64::new(time_ms),
            longest_gap_ms: AtomicU64::new(0),
            settled: AtomicU64::new(0),
            is_over: AtomicBool::new(false),
        }
    }

    /// The number of members whose patients, dataset and contract exist.
    pub(super) fn settled(&self) -> u64 {
        self.settled.load(Relaxed)
    }

    /// Notes that a member's patients, dataset and contract exist.
    pub(super) fn note_settled(&self) {
        self.settled.fetch_add(1, Relaxed);
    }

    /// The number of transactions that nodes have acknowledged.
    pub(super) fn acknowledged(&self) -> u64 {
        self.acknowledged.load(Relaxed)
    }

    /// The number of acknowledged transactions that are in no block yet.
    pub(super) fn outstanding(&self) -> u64 {
        lock(&self.open).values().filter(|acknowledged| **acknowledged).count() as u64
    }

    /// The height of the last block that was seen.
    pub(super) fn height(&self) -> u64 {
        self.height.load(Relaxed)
    }

    /// The longest time without a new block.
    pub(super) fn longest_gap(&self) -> Duration {
        Duration::from_millis(self.longest_gap_ms.load(Relaxed))
    }

    /// The errors that nodes returned, with their numbers.
    pub(super) fn answers(&self) -> BTreeMap<String, u64> {
        lock(&self.answers).clone()
    }

    /// Ends the load of all members.
    pub(super) fn end(&self) {
        self.is_over.store(true, Relaxed);
    }

    pub(super) fn is_over(&self) -> bool {
        self.is_over.load(Relaxed)
    }

    /// The time of the last block that was seen, in milliseconds since 1970.
    pub(super) fn now_ms(&self) -> u64 {
        self.time_ms.load(Relaxed)
    }

    /// Whether a submitted transaction is in a block.
    pub(super) fn is_final(&self, id: &Digest) -> bool {
        !lock(&self.open).contains_key(id)
    }

    /// Waits until these transactions are in blocks, since the next action builds on them.
    pub(super) fn settle(&self, ids: &[Digest]) -> UntilEnd {
        while !ids.iter().all(|id| self.is_final(id)) {
            if self.is_over() {
                return None;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Some(())
    }

    /// The step of the request for a member's dataset.
    pub(super) fn request_step(&self, owner: usize) -> RequestStep {
        *lock(&self.request_steps[owner])
    }

    pub(super) fn set_request_step(&self, owner: usize, request_step: RequestStep) {
        *lock(&self.request_steps[owner]) = request_step;
    }

    /// Follows the blocks until `done` is set, at any node that answers.
    pub(super) fn watch(&self, done: &AtomicBool) {
        let agent = agent(TIMEOUT);
        let (mut node, mut block_at) = (0, Instant::now());
        while !done.load(Relaxed) {
            let height = self.height() + 1;
            let Some(block) =
                get::<Block>(&agent, &format!("{}/api/v1/blocks/{height}", self.urls[node]))
            else {
                // The block does not exist yet, or this node does not answer.
                node = (node + 1) % self.urls.len();
                std::thread::sleep(Duration::from_millis(50));
                continue;
            };
            let gap = u64::try_from(block_at.elapsed().as_millis()).unwrap_or(u64::MAX);
            self.longest_gap_ms.fetch_max(gap, Relaxed);
            block_at = Instant::now();
            // The height comes first, since the next action refers to it.
            self.time_ms.store(block.time_ms, Relaxed);
            self.height.store(height, Relaxed);
            let mut open = lock(&self.open);
            for id in block.transactions {
                open.remove(&id);
            }
        }
    }
}

/// `None` if the load has ended.
pub(super) type UntilEnd<T = ()> = Option<T>;

/// Signs and submits the transactions of a member's accounts.
pub(super) struct Submitter<'a> {
    workload: &'a Workload,
    /// The member whose node is tried first.
    home: usize,
    agent: Agent,
}

impl<'a> Submitter<'a> {
    pub(super) fn new(workload: &'a Workload, home: usize) -> Self {
        Submitter { workload, home, agent: agent(TIMEOUT) }
    }

    /// Signs an action of an account, and submits it until a node accepts it. Returns its id.
    pub(super) fn act(&self, account: &mut Account, action: impl Into<Action>) -> UntilEnd<Digest> {
        let (workload, action) = (self.workload, action.into());
        loop {
            let body = Body {
                chain: workload.chain,
                account: account.id,
                signer: account.key.public(),
                nonce: account.nonce,
                expires: workload.height() + EXPIRES,
                action: action.clone(),
            };
            let transaction = body.sign(&account.key);
            let (id, mut frames) = (transaction.digest(), Vec::new());
            frame(&transaction.encode(), &mut frames);
            lock(&workload.open).insert(id, false);
            if self.hand_over(id, &frames)? {
                account.nonce += 1;
                return Some(id);
            }
            lock(&workload.open).remove(&id);
        }
    }

    /// Tries one node after the other until one accepts the transaction. Returns `false` if it has
    /// expired and must be signed again.
    fn hand_over(&self, id: Digest, frames: &[u8]) -> UntilEnd<bool> {
        let workload = self.workload;
        let mut node = self.home;
        while !workload.is_over() {
            let answer = post(&self.agent, &workload.urls[node], frames);
            let said = match answer.as_deref() {
                Ok([answer]) => answer.error.as_ref().map(|error| error.code.as_str()),
                _ => Some("no answer"),
            };
            match said {
                None | Some("mempool.duplicate") => {
                    workload.acknowledged.fetch_add(1, Relaxed);
                    if let Some(acknowledged) = lock(&workload.open).get_mut(&id) {
                        *acknowledged = true;
                    }
                    return Some(true);
                }
                // An earlier attempt, whose answer was lost, has submitted it, and it is in a
                // block.
                Some("transaction.nonce_used") => return Some(true),
                Some("mempool.expired" | "transaction.expired") => return Some(false),
                Some(code) => *lock(&workload.answers).entry(code.to_owned()).or_default() += 1,
            }
            node = (node + 1) % workload.urls.len();
            std::thread::sleep(Duration::from_millis(200));
        }
        None
    }
}

/// The JSON of a successful answer of one of the soak's own nodes. Unlike a `Client`, this does not
/// wait for a node that is behind.
pub(super) fn get<T: DeserializeOwned>(agent: &Agent, url: &str) -> Option<T> {
    let mut answer = agent.get(url).call().ok()?;
    if let Some(hint) = answer.headers().get(OperatorToken::HEADER) {
        let token = OperatorToken::from_hint(hint.to_str().ok()?)?;
        let bearer = format!("Bearer {}", token.expose_secret());
        // Reading the body keeps the connection open.
        answer.body_mut().read_to_vec().ok()?;
        answer = agent.get(url).header("authorization", bearer).call().ok()?;
    }
    if answer.status() != 200 {
        return None;
    }
    let bytes = answer.body_mut().with_config().limit(16 << 20).read_to_vec().ok()?;
    serde_json::from_slice(&bytes).ok()
}

/// Locks a mutex. If a thread has panicked, its parent reports that when it waits for the thread.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
