//! Handles requests to a running node.

use std::{path::PathBuf, sync::Arc, time::Duration};

use commonware_codec::{Copying, DecodeExt as _};
use commonware_consensus::{
    marshal::{core::Mailbox as MarshalMailbox, standard::Standard},
    types::Height,
};
use commonware_glue::stateful::Mailbox as StatefulMailbox;
use commonware_macros::select_loop;
use commonware_p2p::AddressableManager;
use commonware_runtime::Handle;
use commonware_utils::channel::{fallible::OneshotExt as _, mpsc, oneshot};
use medveil_chain::{
    Block, Bytes, Claim, Digest, EntryKind, Evidence, Finality, Header, MAX_DESCENDANTS, PublicKey,
    StateProof, VoteScheme,
};
use tracing::warn;

use crate::{
    Key, MempoolStatus, NotQueued, Refusal, Whereabouts,
    admission::{Admission, admit},
    application::{Application, Core},
    execution::{LoadedState, ReadState as _, with_state},
    gossip::Gossip,
    history,
    journal::Journal,
    links::Links,
    node::Runtime,
    peers::Peers,
    snapshot::{self, Head, SnapshotError},
    store::Databases,
};

/// The reason why a transaction was not accepted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    /// The rules refuse it.
    #[error("{0}")]
    Refused(Refusal),
    /// It cannot wait, since it is known, conflicts with another, or finds no room.
    #[error(transparent)]
    NotQueued(#[from] NotQueued),
    /// The node has no final block yet, so it does not know who may sign for an account.
    #[error("the node has no final block yet")]
    NoBlock,
    /// The node is not running.
    #[error("the node is not running")]
    Stopped,
}

/// The reason why there is no proof.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProveError {
    /// The node has no final block yet.
    #[error("the chain has no final block yet")]
    NoBlock,
    /// The block does not exist or is no longer kept.
    #[error("block {0} is not here")]
    NoSuchBlock(u64),
    /// The block has no such entry.
    #[error("block {height} has no such entry {index}")]
    NoSuchEntry {
        /// The height of the block.
        height: u64,
        /// The requested index.
        index: u32,
    },
    /// The block is final, but its certificate has not arrived.
    #[error("the certificate of block {0} has not arrived yet")]
    NoCertificate(u64),
    /// The state changed again and again while it was being read.
    #[error("the state changes too fast to be proven")]
    TooFast,
    /// The node is not running.
    #[error("the node is not running")]
    Stopped,
}

/// The status of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The digest of the genesis.
    pub genesis: Digest,
    /// This member's key.
    pub key: PublicKey,
    /// The header of the last final block whose state is applied.
    pub tip: Option<Header>,
    /// Whether this node is a validator in the tip's epoch.
    pub validator: bool,
    /// Whether it has a seat in that epoch but does not vote, since it may have forgotten some of
    /// its votes. See [`ChainConfig::votes_from`](crate::ChainConfig::votes_from).
    pub abstains: bool,
    /// The validators of the tip's epoch.
    pub validators: Vec<PublicKey>,
    /// The peers that may connect.
    pub peers: Vec<PeerStatus>,
    /// The differences between other validators' last proposals and this node's clock, in
    /// milliseconds, as far as a delay cannot explain them. They are positive if this clock is
    /// slow.
    pub clocks: Vec<i64>,
    /// The size of the mempool.
    pub mempool: MempoolStatus,
}

/// The status of a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    pub key: PublicKey,
    /// The address on which it listens.
    pub address: String,
    /// Its height in its last message.
    pub height: Option<u64>,
    /// The milliseconds since its last message. Peers send one every two seconds.
    pub silent_for: Option<u64>,
}

/// The number of attempts to write a snapshot.
const SNAPSHOT_TRIES: usize = 4;

/// How long a snapshot waits for a certified block.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(120);

/// Values of the state after a header's block, in the requested order.
pub type Values = (Header, Vec<Option<Bytes>>);

/// A request to the node.
pub enum Request {
    /// See [`Engine::submit`](crate::Engine::submit).
    Submit(Vec<Bytes>, oneshot::Sender<Vec<Result<Digest, SubmitError>>>),
    /// See [`Engine::find`](crate::Engine::find).
    Find(Digest, oneshot::Sender<Option<Whereabouts>>),
    /// See [`Engine::status`](crate::Engine::status).
    Status(oneshot::Sender<Status>),
    /// See [`Engine::block`](crate::Engine::block).
    Block(u64, oneshot::Sender<Option<Block>>),
    /// See [`Engine::finality`](crate::Engine::finality).
    Finality(u64, oneshot::Sender<Result<(Header, Finality), ProveError>>),
    /// See [`Engine::get`](crate::Engine::get).
    Get(Vec<Key>, oneshot::Sender<Result<Values, ProveError>>),
    /// See [`Engine::prove`](crate::Engine::prove).
    Prove(Vec<Key>, oneshot::Sender<Result<Evidence, ProveError>>),
    /// See [`Engine::prove_entry`](crate::Engine::prove_entry).
    ProveEntry(u64, EntryKind, u32, oneshot::Sender<Result<Evidence, ProveError>>),
    /// See [`Engine::blocks`](crate::Engine::blocks).
    Blocks(u64, mpsc::Sender<Arc<Block>>),
    /// See [`Engine::snapshot`](crate::Engine::snapshot).
    Snapshot(PathBuf, oneshot::Sender<Result<u64, SnapshotError>>),
    /// See [`Engine::metrics`](crate::Engine::metrics).
    Metrics(oneshot::Sender<String>),
    /// See [`Engine::stop`](crate::Engine::stop).
    Stop,
}

/// The parts of a node that answer requests.
pub(crate) struct Service<E: Runtime, M> {
    pub(crate) key: PublicKey,
    pub(crate) core: Arc<Core>,
    pub(crate) marshal: MarshalMailbox<VoteScheme, Standard<Block>>,
    pub(crate) history: history::Reader<E>,
    pub(crate) stateful: StatefulMailbox<E, Application>,
    pub(crate) links: Links<E>,
    pub(crate) peers: Arc<Peers<M>>,
    pub(crate) gossip: Gossip,
    pub(crate) journal: Journal,
}

impl<E: Runtime, M: AddressableManager<PublicKey = PublicKey> + Sync> Service<E, M> {
    /// Answers requests until the node stops or is asked to stop.
    pub(crate) fn start(self, context: E, mut requests: mpsc::Receiver<Request>) -> Handle<()> {
        context.spawn(move |context| async move {
            let service = Arc::new(self);
            let watcher = service.clone();
            context
                .child("peers")
                .spawn(move |context| async move { watcher.watch_peers(context).await });
            select_loop! {
                context,
                on_stopped => {},
                Some(request) = requests.recv() else break => {
                    if matches!(request, Request::Stop) {
                        break;
                    }
                    // Each request has its own task, so that a slow one does not delay others.
                    let service = service.clone();
                    // A snapshot writes a large file, which must not block a thread of consensus.
                    let blocks = matches!(request, Request::Snapshot(..));
                    context.child("request").shared(blocks).spawn(move |context| async move {
                        service.answer(context, request).await;
                    });
                },
            }
        })
    }

    async fn answer(self: Arc<Self>, context: E, request: Request) {
        match request {
            Request::Submit(transactions, answer) => {
                answer.send_lossy(self.submit(&context, transactions).await);
            }
            Request::Find(id, answer) => {
                answer.send_lossy(self.core.mempool.lock().find(&id));
            }
            Request::Status(answer) => {
                answer.send_lossy(self.status(&context));
            }
            Request::Block(height, answer) => {
                answer.send_lossy(self.block(height).await.map(Arc::unwrap_or_clone));
            }
            Request::Finality(height, answer) => {
                answer.send_lossy(self.header_and_finality(&context, height).await);
            }
            Request::Get(keys, answer) => {
                answer.send_lossy(self.get(keys).await);
            }
            Request::Prove(keys, answer) => {
                answer.send_lossy(self.prove(&context, keys).await);
            }
            Request::ProveEntry(height, kind, index, answer) => {
                answer.send_lossy(self.prove_entry(&context, height, kind, index).await);
            }
            Request::Blocks(from, blocks) => self.stream(from, blocks).await,
            Request::Snapshot(path, answer) => {
                answer.send_lossy(self.snapshot(&context, path).await);
            }
            Request::Metrics(answer) => {
                answer.send_lossy(context.encode());
            }
            Request::Stop => {}
        }
    }

    async fn submit(
        &self,
        context: &E,
        transactions: Vec<Bytes>,
    ) -> Vec<Result<Digest, SubmitError>> {
        // Transactions that were acknowledged before a restart go first.
        self.journal.restored().await;
        if self.core.tip.get().is_none() {
            return vec![Err(SubmitError::NoBlock); transactions.len()];
        }
        let verdicts = admit(context, &self.core, &self.stateful, &transactions).await;
        let mut taken = Vec::new();
        let mut answers = Vec::with_capacity(transactions.len());
        for (bytes, verdict) in transactions.into_iter().zip(verdicts) {
            answers.push(match verdict {
                Admission::Forged(refusal) | Admission::Refused(refusal) => {
                    Err(SubmitError::Refused(refusal))
                }
                Admission::Admitted(info) => {
                    let id = info.id;
                    self.core
                        .mempool
                        .lock()
                        .submit(info, bytes)
                        .map(|waiting| taken.push(waiting))
                        .map(|()| id)
                        .map_err(SubmitError::from)
                }
            });
        }
        if taken.is_empty() {
            return answers;
        }
        for waiting in &taken {
            self.gossip.send(waiting.clone());
        }
        self.core.activity.rest.wake(context.current());
        // An acknowledged transaction must not be lost, so it is written to disk first.
        if !self.journal.append(taken).await {
            return vec![Err(SubmitError::Stopped); answers.len()];
        }
        answers
    }

    fn status(&self, context: &E) -> Status {
        let tip = self.core.tip.get().map(|block| block.header().clone());
        let validators = tip.as_ref().and_then(|tip| self.core.epochs.validators(tip.epoch));
        let heard = self.gossip.heard();
        let now = context.current();
        let peers =
            self.peers.current().into_iter().filter(|peer| peer.key != self.key).map(|peer| {
                let heard = heard.get(&peer.key);
                PeerStatus {
                    height: heard.map(|heard| heard.height),
                    silent_for: heard.map(|heard| {
                        now.duration_since(heard.at)
                            .unwrap_or_default()
                            .as_millis()
                            .try_into()
                            .unwrap_or(u64::MAX)
                    }),
                    key: peer.key,
                    address: peer.address,
                }
            });
        Status {
            genesis: self.core.genesis_digest,
            key: self.key.clone(),
            validator: validators.as_ref().is_some_and(|validators| validators.contains(&self.key)),
            abstains: self.core.abstains(),
            validators: validators
                .iter()
                .flat_map(|validators| validators.keys())
                .cloned()
                .collect(),
            tip,
            peers: peers.collect(),
            clocks: self.core.clocks.lock().values().copied().collect(),
            mempool: self.core.mempool.lock().status(),
        }
    }

    async fn block(&self, height: u64) -> Option<Arc<Block>> {
        if height == 0 || height > self.core.height() {
            return None;
        }
        self.marshal.get_block(Height::new(height)).await.map(|block| block.inner_shared())
    }

    async fn header_and_finality(
        &self,
        context: &E,
        height: u64,
    ) -> Result<(Header, Finality), ProveError> {
        let block = self.block(height).await.ok_or(ProveError::NoSuchBlock(height))?;
        let finality = self.finality(context, height).await?;
        Ok((block.header().clone(), finality))
    }

    /// The proof that the block at `height` is final: its own certificate, or that of the next
    /// block that has one.
    async fn finality(&self, context: &E, height: u64) -> Result<Finality, ProveError> {
        // The certificate of the tip may not have reached the archive yet.
        for _ in 0..50 {
            let mut descendants = Vec::new();
            for next in height..=height + MAX_DESCENDANTS as u64 {
                if next > height {
                    match self.block(next).await {
                        Some(block) => descendants.push(block.header().clone()),
                        None => break,
                    }
                }
                if let Some(finalization) = self.marshal.get_finalization(Height::new(next)).await {
                    return Ok(Finality { descendants, certificate: finalization.into() });
                }
            }
            context.sleep(Duration::from_millis(100)).await;
        }
        Err(ProveError::NoCertificate(height))
    }

    async fn get(&self, keys: Vec<Key>) -> Result<Values, ProveError> {
        let databases = self.stateful.subscribe_databases().await;
        let (root, values) = {
            let state = databases.read().await;
            (state.root(), state.read(&keys.iter().collect::<Vec<_>>()).await)
        };
        Ok((self.header_of(&root).await?, values))
    }

    /// The header after which the state has this root. A state is applied shortly before its block
    /// becomes the tip.
    async fn header_of(&self, root: &Digest) -> Result<Header, ProveError> {
        let mut tip = self.core.tip.follow();
        for _ in 0..4 {
            if let Some(block) = self.core.block_of_state(root) {
                return Ok(block.header().clone());
            }
            if self.core.height() == 0 {
                return Err(ProveError::NoBlock);
            }
            tip.changed().await;
        }
        Err(ProveError::TooFast)
    }

    async fn prove(&self, context: &E, keys: Vec<Key>) -> Result<Evidence, ProveError> {
        let databases: Databases<E> = self.stateful.subscribe_databases().await;
        if self.core.height() == 0 {
            return Err(ProveError::NoBlock);
        }
        let (root, claims) = {
            let state = databases.read().await;
            let mut claims = Vec::with_capacity(keys.len());
            for key in keys {
                let value = state.get(&key).await.expect("the state can be read");
                let proof = match value {
                    Some(value) => StateProof::Present {
                        value,
                        proof: state
                            .key_value_proof(key.clone())
                            .await
                            .expect("the key has a value")
                            .into(),
                    },
                    None => StateProof::Absent {
                        proof: state
                            .exclusion_proof(&key)
                            .await
                            .expect("the key has no value")
                            .into(),
                    },
                };
                claims.push(Claim::State { key, proof });
            }
            (state.root(), claims)
        };
        let header = self.header_of(&root).await?;
        self.evidence(context, header, claims).await
    }

    async fn prove_entry(
        &self,
        context: &E,
        height: u64,
        kind: EntryKind,
        index: u32,
    ) -> Result<Evidence, ProveError> {
        let block = self.block(height).await.ok_or(ProveError::NoSuchBlock(height))?;
        let missing = ProveError::NoSuchEntry { height, index };
        let entry =
            block.body().entries(kind).get(index as usize).cloned().ok_or(missing.clone())?;
        let proof = block.tree(kind).prove(index).ok_or(missing)?;
        let claims = vec![Claim::Entry { kind, index, entry, proof }];
        self.evidence(context, block.header().clone(), claims).await
    }

    async fn evidence(
        &self,
        context: &E,
        header: Header,
        claims: Vec<Claim>,
    ) -> Result<Evidence, ProveError> {
        let finality = self.finality(context, header.height).await?;
        let links = self.links.before(finality.epoch()).await;
        Ok(Evidence { genesis: self.core.genesis_digest, links, header, finality, claims })
    }

    /// Sends the final blocks from a height on, as long as the receiver exists.
    async fn stream(&self, from: u64, blocks: mpsc::Sender<Arc<Block>>) {
        let mut tip = self.core.tip.follow();
        let mut height = from.max(1);
        loop {
            while height <= self.core.height() {
                let filed = self.history.blocks.read(height, self.core.height() + 1).await;
                let filed = filed.unwrap_or_default();
                let recent = if filed.is_empty() { Some(self.block(height).await) } else { None };
                for block in filed.into_iter().map(decode_block).chain(recent) {
                    // The block was pruned, or is older than the snapshot. The stream ends here,
                    // and the reader can notice it.
                    let Some(block) = block else { return };
                    if blocks.send(block).await.is_err() {
                        return;
                    }
                    height += 1;
                }
            }
            commonware_macros::select! {
                _ = blocks.closed() => { return; },
                _ = tip.changed() => {},
            }
        }
    }

    async fn snapshot(&self, context: &E, path: PathBuf) -> Result<u64, SnapshotError> {
        let (mut from, mut tries) = (self.core.height(), 0);
        loop {
            let head = commonware_macros::select! {
                head = self.wait_for_head(context, from) => { head },
                _ = context.sleep(SNAPSHOT_TIMEOUT) => {
                    return Err(SnapshotError::Timeout { seconds: SNAPSHOT_TIMEOUT.as_secs() });
                },
            };
            let (height, databases) =
                (head.block.height(), self.stateful.subscribe_databases().await);
            tries += 1;
            match snapshot::write(&head, &databases, &self.history, &path).await {
                // The state's log was pruned in the meantime. A newer block still has all of its
                // log.
                Err(SnapshotError::State(error)) if tries < SNAPSHOT_TRIES => {
                    warn!(height, error, "restarting the snapshot");
                    from = height + 1;
                }
                written => return written.map(|()| height),
            }
        }
    }

    /// The newest applied block from this height on that can head a snapshot. It need not be the
    /// tip: a node that lags gets most blocks without a certificate of their own.
    async fn wait_for_head(&self, context: &E, from: u64) -> Head {
        loop {
            for height in (from..=self.core.height()).rev() {
                if let Some(head) = self.head_at(height).await {
                    return head;
                }
            }
            self.core.activity.requested.notify_one();
            // A certificate can arrive while the tip stays the same.
            context.sleep(Duration::from_millis(250)).await;
        }
    }

    async fn head_at(&self, height: u64) -> Option<Head> {
        let certificate = self.marshal.get_finalization(Height::new(height)).await?;
        // Skips the last block of an epoch. Consensus cannot continue after it without the
        // validators of the next epoch.
        let block = self.block(height).await.filter(|it| it.header().next_validators.is_none())?;
        let validators = self.core.epochs.validators(block.header().epoch)?;
        let links = self.links.before(block.header().epoch).await;
        let block = Arc::unwrap_or_clone(block);
        Some(Head::new(self.core.genesis_digest, links, block, certificate.into(), validators))
    }

    /// Applies the pace of blocks in the state after the tip.
    async fn update_pacing(&self, clock: &E, databases: &Databases<E>) {
        if self.core.height() == 0 {
            return;
        }
        let state = databases.read().await;
        let pacing = with_state(&mut LoadedState::default(), &*state, |loaded| {
            self.core.machine.pacing(loaded)
        })
        .await;
        if let Ok(Some(pacing)) = pacing {
            self.core.set_pacing(pacing, clock);
        }
    }

    async fn watch_peers(&self, context: E) {
        let databases = self.stateful.subscribe_databases().await;
        let mut tip = self.core.tip.follow();
        loop {
            self.peers.update(&context, &self.core, &databases).await;
            self.update_pacing(&context, &databases).await;
            tip.changed().await;
        }
    }
}

fn decode_block(encoded: Option<Bytes>) -> Option<Arc<Block>> {
    Block::decode(Copying(&encoded?[..])).ok().map(Arc::new)
}
