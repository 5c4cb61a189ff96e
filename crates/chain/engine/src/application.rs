//! Makes and checks blocks: the state machine in the form that consensus needs.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use commonware_consensus::{marshal::ancestry::Ancestry, simplex::types::Context as Round};
use commonware_cryptography::{
    Blake3, Digestible as _, Hasher as _, blake3, certificate::Scheme as _,
};
use commonware_glue::stateful::{
    self, Finality, Input, Proposed,
    db::{DatabaseSet, Merkleized as _, Unmerkleized as _},
};
use commonware_macros::select;
use commonware_runtime::{Clock, Handle, Spawner};
use commonware_storage::{Context, qmdb::sync::Target};
use commonware_utils::{SystemTimeExt as _, range::NonEmptyRange, sync::Mutex};
use foldhash::{HashMap, HashSet};
use futures::StreamExt as _;
use medveil_chain::{
    Block, Body, Bytes, Digest, EntryKind, Genesis, Header, MAX_BLOCK_BYTES, OperationsRange,
    PublicKey, ValidatorSet, VoteScheme,
};
use tokio::sync::Notify;
use tracing::{debug, info, warn};

use crate::{
    BlockContext, Executed, Mode, Refusal, StateMachine, TransactionInfo,
    backoff::Backoff,
    config::{BlockLimits, ChainConfig, Pacing},
    epochs::Epochs,
    execution::{LoadedState, Speculative, with_state, writes_fit},
    mempool::Mempool,
    rest::{AWAKE_INTERVAL, Rest},
    store::{Databases, Location},
    tip::Tip,
    turnout::Turnout,
};

/// The number of recent final blocks that are kept in memory.
const RECENT_BLOCKS: usize = 32;

/// The maximum number of transactions in one call of the state machine's `verify`. A larger batch
/// of signatures costs less for each.
const VERIFY_CHUNK: usize = 512;

/// The number of verified transactions that are remembered.
const VERIFIED: usize = 1 << 17;

/// State that the parts of a node share.
pub(crate) struct Core {
    pub(crate) genesis: Genesis,
    pub(crate) genesis_digest: Digest,
    pub(crate) machine: Arc<dyn StateMachine>,
    pacing: Mutex<Pacing>,
    pub(crate) limits: BlockLimits,
    pub(crate) clock_offset: i64,
    /// See [`ChainConfig::votes_from`].
    votes_from: Option<u64>,
    abstains: AtomicBool,
    /// By leader, the difference between the time of its last proposal in this epoch and this
    /// node's clock, as far as a delay cannot explain it.
    pub(crate) clocks: Mutex<BTreeMap<PublicKey, i64>>,
    pub(crate) backoff: Arc<Backoff>,
    pub(crate) epochs: Epochs,
    pub(crate) mempool: Mutex<Mempool>,
    pub(crate) activity: Arc<Activity>,
    /// The last block whose state is applied.
    pub(crate) tip: Tip,
    /// The last final blocks.
    recent: Mutex<VecDeque<Arc<Block>>>,
    verified: Mutex<Verified>,
}

/// The part of a node's state that its handles use directly, without a request.
#[derive(Default)]
pub(crate) struct Activity {
    pub(crate) rest: Rest,
    /// Holds a permit if this node should wake the other members.
    pub(crate) requested: Notify,
    pub(crate) turnout: Mutex<Turnout>,
}

/// Transactions whose signatures were checked, by the hash of all their bytes. It never leaves the
/// process, and is computed several times for each, so it is the fast BLAKE3 under either suite.
#[derive(Default)]
struct Verified {
    /// Only used for lookups and never iterated, so its order has no effect.
    infos: HashMap<blake3::Digest, TransactionInfo>,
    order: VecDeque<blake3::Digest>,
}

impl Core {
    pub(crate) fn new(
        config: &ChainConfig,
        machine: Arc<dyn StateMachine>,
        epochs: Epochs,
        activity: Arc<Activity>,
    ) -> Self {
        Self {
            genesis_digest: config.genesis.digest(),
            genesis: config.genesis.clone(),
            machine,
            pacing: Mutex::new(config.pacing),
            limits: config.limits,
            clock_offset: config.clock_offset,
            votes_from: config.votes_from,
            abstains: AtomicBool::new(false),
            clocks: Mutex::default(),
            backoff: Arc::default(),
            epochs,
            mempool: Mutex::new(Mempool::new(config.mempool)),
            activity,
            tip: Tip::default(),
            recent: Mutex::default(),
            verified: Mutex::default(),
        }
    }

    /// The pace of blocks while the chain is awake.
    pub(crate) fn pacing(&self) -> Pacing {
        let Pacing { idle, busy } = *self.pacing.lock();
        Pacing { idle: idle.min(AWAKE_INTERVAL).max(busy.min(idle)), busy }
    }

    pub(crate) fn set_pacing(&self, pacing: Pacing, clock: &impl Clock) {
        *self.pacing.lock() = pacing;
        self.activity.rest.set_idle_interval(pacing.idle, clock.current());
    }

    /// The time by which the least interval between blocks exceeds what the timeouts allow for.
    pub(crate) fn slowness(&self) -> Duration {
        self.pacing().busy.saturating_sub(AWAKE_INTERVAL)
    }

    pub(crate) fn begin_epoch(&self, epoch: u64) {
        self.clocks.lock().clear();
        if let Some(validators) = self.epochs.validators(epoch) {
            self.activity.turnout.lock().begin_epoch(epoch, validators.keys());
        }
    }

    /// The scheme with which the node takes part in an epoch, which began at the given time, if
    /// that is known. The node does not vote if it may have forgotten some of its votes.
    pub(crate) fn part_in(&self, epoch: u64, began: Option<u64>) -> Option<VoteScheme> {
        let scheme = self.epochs.scheme_of(epoch)?;
        let forgot = self.votes_from.is_some_and(|from| began.is_none_or(|began| began < from));
        let abstains = forgot && scheme.me().is_some();
        self.abstains.store(abstains, Ordering::Relaxed);
        if abstains { self.epochs.observer_of(epoch) } else { Some(scheme.as_ref().clone()) }
    }

    /// Whether the node has a seat in this epoch but does not vote, since it may have forgotten
    /// some of its votes.
    pub(crate) fn abstains(&self) -> bool {
        self.abstains.load(Ordering::Relaxed)
    }

    /// This node's clock, in milliseconds since 1970 (UTC).
    pub(crate) fn now(&self, clock: &impl Clock) -> u64 {
        clock.current().epoch_millis().saturating_add_signed(self.clock_offset)
    }

    /// Makes a final block the tip, once its state is applied.
    pub(crate) fn set_tip(&self, block: Arc<Block>) {
        let mut recent = self.recent.lock();
        recent.push_back(block.clone());
        if recent.len() > RECENT_BLOCKS {
            recent.pop_front();
        }
        drop(recent);
        if let Some(next) = &block.body().next_validators {
            self.epochs.insert(block.header().epoch + 1, next);
        }
        self.tip.set(block);
    }

    /// The height of the tip, or 0 if there is none.
    pub(crate) fn height(&self) -> u64 {
        self.tip.height()
    }

    /// The recent final block after which the state has this root, if there is one.
    pub(crate) fn block_of_state(&self, root: &Digest) -> Option<Arc<Block>> {
        self.recent.lock().iter().rev().find(|block| block.header().state_root == *root).cloned()
    }

    /// The context of the next block, as if it were proposed at `now`. Used to check transactions.
    pub(crate) fn next_context(&self, now: u64) -> Option<BlockContext> {
        let tip = self.tip.get()?;
        let height = tip.height() + 1;
        let epoch = self.genesis.epoch_of(height);
        Some(self.context(
            height,
            now.max(tip.header().time + 1),
            tip.header().leader.clone(),
            self.epochs.validators(epoch)?,
        ))
    }

    fn context(
        &self,
        height: u64,
        time: u64,
        leader: PublicKey,
        validators: ValidatorSet,
    ) -> BlockContext {
        BlockContext {
            genesis: self.genesis_digest,
            height,
            time,
            epoch: self.genesis.epoch_of(height),
            epoch_end: self.genesis.is_last_of_epoch(height),
            leader,
            validators,
        }
    }

    /// Whether exactly these bytes are a transaction that already waits. It then needs no further
    /// work.
    pub(crate) fn waits(&self, bytes: &Bytes) -> bool {
        let verified = self.verified.lock();
        let Some(info) = verified.infos.get(&Blake3::hash(&[bytes])) else { return false };
        let id = info.id;
        drop(verified);
        self.mempool.lock().contains(&id)
    }

    /// Verifies transactions on all threads, each only once.
    pub(crate) async fn verify<E: Spawner>(
        self: &Arc<Self>,
        context: &E,
        transactions: &[Bytes],
    ) -> Vec<Result<TransactionInfo, Refusal>> {
        let hashes: Vec<_> = transactions.iter().map(|bytes| Blake3::hash(&[bytes])).collect();
        let mut results: Vec<Option<Result<TransactionInfo, Refusal>>> = {
            let verified = self.verified.lock();
            hashes.iter().map(|hash| verified.infos.get(hash).cloned().map(Ok)).collect()
        };
        let unknown: Vec<usize> =
            (0..results.len()).filter(|index| results[*index].is_none()).collect();
        let tasks: Vec<(&[usize], Handle<Vec<_>>)> = unknown
            .chunks(VERIFY_CHUNK)
            .map(|indices| {
                let machine = self.machine.clone();
                let chunk: Vec<Bytes> =
                    indices.iter().map(|index| transactions[*index].clone()).collect();
                let worker = context.child("verify").shared(true);
                (indices, worker.spawn(move |_| async move { machine.verify(&chunk) }))
            })
            .collect();
        for (indices, task) in tasks {
            let chunk = task.await.expect("checking transactions does not fail");
            assert_eq!(
                chunk.len(),
                indices.len(),
                "the state machine answers for each transaction"
            );
            for (index, result) in indices.iter().zip(chunk) {
                results[*index] = Some(result);
            }
        }
        let mut verified = self.verified.lock();
        for index in unknown {
            if let Some(Ok(info)) = &results[index]
                && verified.infos.insert(hashes[index], info.clone()).is_none()
            {
                verified.order.push_back(hashes[index]);
            }
        }
        while verified.order.len() > VERIFIED {
            if let Some(oldest) = verified.order.pop_front() {
                verified.infos.remove(&oldest);
            }
        }
        results.into_iter().map(|result| result.expect("each was known or was checked")).collect()
    }

    /// Waits until a block of `epoch` after `parent` is due.
    pub(crate) async fn pace(&self, clock: &impl Clock, parent: &Header, epoch: u64) {
        // The last block of an epoch is proposed again, without a pause, until it is final.
        if self.genesis.is_last_of_epoch(parent.height) && parent.epoch == epoch {
            return;
        }
        loop {
            // Registers before it looks at the mempool, so that no arrival is missed in between.
            let work = self.activity.rest.changed.notified();
            let idle = self.mempool.lock().is_idle();
            let pacing = self.pacing();
            let due = if idle { pacing.idle } else { pacing.busy };
            let since = Duration::from_millis(self.now(clock).saturating_sub(parent.time));
            let now = clock.current();
            let wait = match self.activity.rest.ends(now) {
                Some(end) if idle => end.duration_since(now).unwrap_or_default(),
                _ => due.saturating_sub(since),
            };
            if wait.is_zero() {
                return;
            }
            if idle {
                select! {
                    _ = work => {},
                    _ = clock.sleep(wait) => {},
                }
            } else {
                clock.sleep(wait).await;
            }
        }
    }
}

/// The application that consensus drives.
#[derive(Clone)]
pub struct Application {
    pub(crate) core: Arc<Core>,
}

/// A block that is being built or checked: its context and the result of executing it.
struct Execution {
    body: Body,
    writes: Vec<(Vec<u8>, Option<Bytes>)>,
}

impl Application {
    /// Executes transactions on the state before the block.
    async fn execute<E: Spawner + Context>(
        &self,
        context: &BlockContext,
        transactions: &[Bytes],
        state: &<Databases<E> as DatabaseSet<E>>::Unmerkleized,
        mode: Mode,
    ) -> Result<Execution, Refusal> {
        let machine = &self.core.machine;
        let mut loaded = LoadedState::default();
        // A later write to a key replaces an earlier one, and the database sorts them.
        let mut writes = Vec::new();
        if context.height == 1 {
            for (key, value) in machine.genesis_writes() {
                writes.push((key, Some(Bytes::from(value))));
            }
            loaded.overlay(writes.clone());
        }
        let state = Speculative::<E>(state);
        loaded.load(machine.reads(context, transactions), &state).await;
        let executed = with_state(&mut loaded, &state, |loaded| {
            machine.execute(context, transactions, loaded, mode)
        })
        .await?;
        let Executed { included, receipts, events, writes: new, next_validators } = executed;
        let complete = mode == Mode::Propose || included.len() == transactions.len();
        if !complete || receipts.len() != included.len() || !writes_fit(&new) {
            return Err(Refusal {
                code: "engine.execution".into(),
                message:
                    "the state machine broke its contract: receipts, inclusions or sizes of writes"
                        .into(),
            });
        }
        writes.extend(new.into_iter().map(|(key, value)| (key, value.map(Bytes::from))));
        let next_validators = context
            .epoch_end
            .then(|| next_validators.unwrap_or_else(|| context.validators.clone()));
        let body = Body {
            transactions: included.iter().map(|index| transactions[*index].clone()).collect(),
            receipts: receipts.into_iter().map(Bytes::from).collect(),
            events: events.into_iter().map(Bytes::from).collect(),
            next_validators,
        };
        Ok(Execution { body, writes })
    }

    /// Writes the changes into the state and computes its roots.
    pub(crate) async fn commit<E: Spawner + Context>(
        mut state: <Databases<E> as DatabaseSet<E>>::Unmerkleized,
        writes: Vec<(Vec<u8>, Option<Bytes>)>,
    ) -> <Databases<E> as DatabaseSet<E>>::Merkleized {
        for (key, value) in writes {
            state = state.write(key, value);
        }
        state.merkleize().await.expect("the state can be written, or the node cannot go on")
    }
}

/// The roots of a state: that of its keys and values, and that of its log, with the part of the log
/// that is needed.
pub(crate) fn roots<E: Spawner + Context>(
    state: &<Databases<E> as DatabaseSet<E>>::Merkleized,
) -> (Digest, Digest, OperationsRange) {
    let operations =
        OperationsRange { start: *state.sync_boundary(), end: *state.bounds().tip.size };
    (state.root(), state.ops_root(), operations)
}

impl<E> stateful::Application<E> for Application
where
    E: Spawner + Context,
{
    type SigningScheme = VoteScheme;
    type Context = Round<Digest, PublicKey>;
    type Block = Block;
    type Databases = Databases<E>;
    type Captured = ();
    type Provider = ();
    type Input = ();

    fn sync_targets(block: &Block) -> <Self::Databases as DatabaseSet<E>>::SyncTargets {
        let OperationsRange { start, end } = block.header().operations;
        let range = NonEmptyRange::new(Location::new(start)..Location::new(end))
            .expect("headers with an empty range are not decoded");
        Target::new(block.header().operations_root, range)
    }

    async fn genesis(&mut self) -> Block {
        Block::genesis(&self.core.genesis)
    }

    async fn propose(
        &mut self,
        (runtime, round): (E, Self::Context),
        mut ancestry: impl Ancestry<Block>,
        state: <Self::Databases as DatabaseSet<E>>::Unmerkleized,
        _: Input<(), ()>,
    ) -> Option<Proposed<Self, E>> {
        let core = &self.core;
        let parent = ancestry.next().await?.inner_shared();

        // Transactions of ancestors that are not final are still in the mempool, and must be left
        // out.
        let mut pending = HashSet::default();
        let tip = core.height();
        let mut ancestor = parent.clone();
        while ancestor.height() > tip {
            for info in
                core.verify(&runtime, &ancestor.body().transactions).await.into_iter().flatten()
            {
                pending.insert(info.id);
            }
            if ancestor.height() == tip + 1 {
                break;
            }
            ancestor = ancestry.next().await?.inner_shared();
        }
        let candidates =
            core.mempool.lock().select(core.limits.bytes, core.limits.transactions, &pending);
        let mut transactions: Vec<Bytes> =
            candidates.iter().map(|waiting| waiting.bytes.clone()).collect();

        let epoch = round.round.epoch().get();
        let validators = core.epochs.validators(epoch)?;
        let height = parent.height() + 1;
        let time = core.now(&runtime).max(parent.header().time + 1);
        let context = core.context(height, time, round.leader.clone(), validators);
        let Execution { body, writes } = loop {
            let execution =
                match self.execute::<E>(&context, &transactions, &state, Mode::Propose).await {
                    Ok(execution) => execution,
                    Err(refusal) => {
                        warn!(height, %refusal, "no block is proposed");
                        return None;
                    }
                };
            if execution.body.fits() {
                break execution;
            }
            if transactions.is_empty() {
                warn!(height, "no block is proposed: an empty one exceeds {MAX_BLOCK_BYTES} bytes");
                return None;
            }
            // Receipts and events are too large for the block, so half of the transactions are
            // tried.
            transactions.truncate(transactions.len() / 2);
        };
        if body.transactions.is_empty() {
            core.mempool.lock().note_none_included();
        }
        let merkleized = Self::commit::<E>(state, writes).await;
        let (state_root, operations_root, operations) = roots::<E>(&merkleized);
        let suite = parent.header().suite();
        let header = Header {
            genesis: core.genesis_digest,
            epoch,
            view: round.round.view().get(),
            leader: round.leader,
            parent_view: round.parent.0.get(),
            parent: parent.digest(),
            height,
            time,
            transaction_root: body.root(suite, EntryKind::Transaction),
            receipt_root: body.root(suite, EntryKind::Receipt),
            event_root: body.root(suite, EntryKind::Event),
            state_root,
            operations_root,
            operations,
            validators: context.validators.digest(),
            next_validators: body.next_validators.as_ref().map(ValidatorSet::digest),
        };
        debug!(height, transactions = body.transactions.len(), "block proposed");
        let block = Block::new(header, body).expect("the header was made from the body");
        Some(Proposed { block, merkleized })
    }

    async fn process(
        &mut self,
        (runtime, _): (E, Self::Context),
        mut ancestry: impl Ancestry<Block>,
        state: <Self::Databases as DatabaseSet<E>>::Unmerkleized,
        finality: Finality,
    ) -> Option<<Self::Databases as DatabaseSet<E>>::Merkleized> {
        let core = &self.core;
        let block = ancestry.next().await?.inner_shared();
        let header = block.header();
        let invalid = |reason: &str| {
            warn!(height = header.height, leader = %header.leader, reason, "invalid block");
            None
        };
        let Some(validators) = core.epochs.validators(header.epoch) else {
            return invalid("the validators of its epoch are not known");
        };
        if finality == Finality::Candidate {
            let parent = ancestry.next().await?.inner_shared();
            if !header.fits(&core.genesis) {
                return invalid("it belongs to another chain or epoch");
            }
            if header.time <= parent.header().time {
                return invalid("its time is not after its parent's");
            }
            if header.validators != validators.digest() {
                return invalid("it names other validators");
            }
            let verified = core.verify(&runtime, &block.body().transactions).await;
            if let Some(refusal) = verified.into_iter().find_map(Result::err) {
                return invalid(&refusal.to_string());
            }
        }
        let context = core.context(header.height, header.time, header.leader.clone(), validators);
        let transactions = &block.body().transactions;
        let Execution { body, writes } =
            match self.execute::<E>(&context, transactions, &state, Mode::Validate).await {
                Ok(execution) => execution,
                Err(refusal) => return invalid(&refusal.to_string()),
            };
        if body != *block.body() {
            return invalid("its receipts, events or next validators do not match its execution");
        }
        let merkleized = Self::commit::<E>(state, writes).await;
        // The caller compares the roots of the log, but not the root of the state.
        if roots::<E>(&merkleized) != (header.state_root, header.operations_root, header.operations)
        {
            return invalid("its state root does not match its execution");
        }
        Some(merkleized)
    }

    async fn capture(
        &mut self,
        _: (E, Self::Context),
        _: &Block,
        _: &<Self::Databases as DatabaseSet<E>>::Merkleized,
        _: <Self::Databases as DatabaseSet<E>>::Readers,
    ) {
    }

    async fn finalized(
        &mut self,
        (runtime, _): (E, Self::Context),
        block: &Block,
        (): (),
        _: <Self::Databases as DatabaseSet<E>>::Readers,
    ) {
        let infos = self.core.verify(&runtime, &block.body().transactions).await;
        self.core.mempool.lock().finalized(block.height(), infos.iter().flatten());
        info!(
            height = block.height(),
            epoch = block.header().epoch,
            transactions = block.body().transactions.len(),
            "block final"
        );
        if !infos.is_empty() {
            self.core.activity.rest.wake(runtime.current());
        }
        self.core.activity.rest.record_block(runtime.current());
        self.core.set_tip(Arc::new(block.clone()));
    }
}
