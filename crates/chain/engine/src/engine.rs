//! Runs a node in this process.

use std::{
    num::NonZeroUsize,
    sync::Arc,
    thread,
    time::{Duration, SystemTime},
};

use commonware_p2p::authenticated::lookup;
use commonware_runtime::{Runner as _, Spawner as _, Supervisor as _, tokio};
use commonware_utils::{
    NZUsize,
    channel::{mpsc, oneshot},
};
use medveil_chain::{Block, Bytes, CryptoSuite, Digest, EntryKind, Evidence, Finality, Header};
use medveil_transport::{Directory, HANDSHAKE_TIMEOUT, Identity, Transport};

use crate::{
    Config, Key, ProveError, Request, Snapshot, SnapshotError, StateMachine, Status, SubmitError,
    Turnout, Values, Whereabouts,
    application::Activity,
    node::{self, Network},
};

/// The number of requests that can wait before [`Engine`]'s methods must wait.
const REQUESTS: usize = 1024;

/// The number of final blocks that can wait for a subscriber.
const BLOCKS: usize = 16;

/// The reason why a node does not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The genesis commits to another state machine.
    #[error("the application's genesis is {found}, the chain's is {expected}")]
    OtherApplication {
        /// The commitment of the state machine.
        found: Digest,
        /// The commitment in the genesis.
        expected: Digest,
    },
    /// The system did not provide the folder or a thread.
    #[error("the node cannot be started: {0}")]
    System(#[from] std::io::Error),
    /// The snapshot belongs to another chain or is not final.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
}

/// A running node. Clones are handles on the same one.
///
/// The node has its own threads, and its methods can be awaited on any executor. It stops with
/// [`Engine::stop`], or when the last handle is dropped.
#[derive(Clone)]
pub struct Engine {
    requests: mpsc::Sender<Request>,
    ended: Arc<Ended>,
    activity: Arc<Activity>,
}

struct Ended(std::sync::Mutex<Option<thread::JoinHandle<()>>>);

impl Engine {
    /// Starts a node. If its folder is empty, it takes its state from the snapshot, if there is
    /// one.
    ///
    /// # Errors
    /// Fails if the genesis commits to another state machine, or if the system returns an error.
    pub fn start(
        config: Config,
        machine: Arc<dyn StateMachine>,
        snapshot: Option<Snapshot>,
    ) -> Result<Self, StartError> {
        let (suite, writes) = (config.chain.genesis.suite(), machine.genesis_writes());
        let found = medveil_chain::Genesis::commit_application_with(suite, &writes);
        let expected = *config.chain.genesis.application();
        if found != expected {
            return Err(StartError::OtherApplication { found, expected });
        }
        std::fs::create_dir_all(&config.directory)?;
        let (requests, receiver) = mpsc::channel(REQUESTS);
        let activity = Arc::<Activity>::default();
        let shared = activity.clone();
        let thread = thread::Builder::new()
            .name("medveil-engine".into())
            .spawn(move || run(config, machine, receiver, snapshot, shared))?;
        Ok(Self { requests, ended: Arc::new(Ended(std::sync::Mutex::new(Some(thread)))), activity })
    }

    /// A handle on a node that was started with
    /// [`node::start`], as in simulations. [`stop`](Self::stop) does not wait for such a node.
    pub fn attach(requests: mpsc::Sender<Request>) -> Self {
        Self {
            requests,
            ended: Arc::new(Ended(std::sync::Mutex::new(None))),
            activity: Arc::default(),
        }
    }

    /// Submits transactions. Each answer is the transaction's id, once it waits in the mempool. It
    /// may still expire or be refused in a block.
    pub async fn submit(&self, transactions: Vec<Bytes>) -> Vec<Result<Digest, SubmitError>> {
        let count = transactions.len();
        self.ask(|answer| Request::Submit(transactions, answer))
            .await
            .unwrap_or_else(|| vec![Err(SubmitError::Stopped); count])
    }

    /// The place of a transaction. `None` if the node does not know it, or if it was included long
    /// ago.
    pub async fn find(&self, transaction: Digest) -> Option<Whereabouts> {
        self.ask(|answer| Request::Find(transaction, answer)).await.flatten()
    }

    /// The node's status; `None` if it has stopped.
    pub async fn status(&self) -> Option<Status> {
        self.ask(Request::Status).await
    }

    /// The final block at a height from 1 on. `None` if there is none, or if it is no longer kept.
    pub async fn block(&self, height: u64) -> Option<Block> {
        self.ask(|answer| Request::Block(height, answer)).await.flatten()
    }

    /// The header at a height, with the proof that it is final.
    ///
    /// # Errors
    /// Names what is missing.
    pub async fn finality(&self, height: u64) -> Result<(Header, Finality), ProveError> {
        self.ask(|answer| Request::Finality(height, answer))
            .await
            .unwrap_or(Err(ProveError::Stopped))
    }

    /// Reads values from the state after the tip. Returns them with the tip's header.
    ///
    /// # Errors
    /// Names what is missing.
    pub async fn get(&self, keys: Vec<Key>) -> Result<Values, ProveError> {
        self.ask(|answer| Request::Get(keys, answer)).await.unwrap_or(Err(ProveError::Stopped))
    }

    /// Proves values, or their absence, in the state after the tip, all under one header.
    ///
    /// # Errors
    /// Names what is missing.
    pub async fn prove(&self, keys: Vec<Key>) -> Result<Evidence, ProveError> {
        self.ask(|answer| Request::Prove(keys, answer)).await.unwrap_or(Err(ProveError::Stopped))
    }

    /// Proves a transaction, receipt or event of any block that is kept.
    ///
    /// # Errors
    /// Names what is missing.
    pub async fn prove_entry(
        &self,
        height: u64,
        kind: EntryKind,
        index: u32,
    ) -> Result<Evidence, ProveError> {
        self.ask(|answer| Request::ProveEntry(height, kind, index, answer))
            .await
            .unwrap_or(Err(ProveError::Stopped))
    }

    /// Returns the final blocks from a height on, as they arrive, in order and without gaps. A
    /// reader that restarts must remember its height, and may see a block twice. A slow reader
    /// delays nobody.
    pub async fn blocks(&self, from: u64) -> Blocks {
        let (sender, receiver) = mpsc::channel(BLOCKS);
        // If the node has stopped, the receiver reports it.
        let _ = self.requests.send(Request::Blocks(from, sender)).await;
        Blocks(receiver)
    }

    /// Writes a snapshot of a recent state to a file and returns its height.
    ///
    /// # Errors
    /// Fails if the file cannot be written, or no certified block arrives in about two minutes.
    pub async fn snapshot(&self, path: std::path::PathBuf) -> Result<u64, SnapshotError> {
        self.ask(|answer| Request::Snapshot(path, answer))
            .await
            .unwrap_or(Err(SnapshotError::Stopped))
    }

    /// The node's metrics in the text format of Prometheus.
    pub async fn metrics(&self) -> String {
        self.ask(Request::Metrics).await.unwrap_or_default()
    }

    /// Asks all members for a block now, and for one a second during the next three seconds.
    pub fn wake(&self) {
        self.activity.requested.notify_one();
    }

    /// Whether no block is due, because the chain is idle.
    pub fn is_resting(&self) -> bool {
        self.activity.rest.ends(SystemTime::now()).is_some()
    }

    /// The votes that this node has seen.
    pub fn turnout(&self) -> Turnout {
        self.activity.turnout.lock().clone()
    }

    /// Whether the node runs.
    pub fn is_running(&self) -> bool {
        !self.requests.is_closed()
    }

    /// Stops the node and waits until everything is on disk. This blocks the calling thread for
    /// some seconds at most.
    pub fn stop(&self) {
        while let Err(mpsc::error::TrySendError::Full(_)) = self.requests.try_send(Request::Stop) {
            thread::sleep(Duration::from_millis(1));
        }
        let thread = self.ended.0.lock().ok().and_then(|mut thread| thread.take());
        if let Some(thread) = thread {
            // If the node panicked, it has already been logged.
            let _ = thread.join();
        }
    }

    async fn ask<T>(&self, request: impl FnOnce(oneshot::Sender<T>) -> Request) -> Option<T> {
        let (sender, receiver) = oneshot::channel();
        self.requests.send(request(sender)).await.ok()?;
        receiver.await.ok()
    }
}

/// Final blocks in order.
pub struct Blocks(mpsc::Receiver<Arc<Block>>);

impl Blocks {
    /// The next block. `None` if the node has stopped, or if the block is no longer kept.
    pub async fn next(&mut self) -> Option<Arc<Block>> {
        self.0.recv().await
    }
}

/// Runs a node on this thread and on those of its runtime, until it ends.
fn run(
    config: Config,
    machine: Arc<dyn StateMachine>,
    requests: mpsc::Receiver<Request>,
    snapshot: Option<Snapshot>,
    activity: Arc<Activity>,
) {
    let Config { chain, directory, listen, threads } = config;
    let runtime = tokio::Config::new()
        .with_storage_directory(directory)
        .with_worker_threads(threads.max(1))
        .with_max_blocking_threads(64)
        .with_tcp_nodelay(Some(true));
    tokio::Runner::new(runtime).start(|context| async move {
        let is_national = chain.genesis.suite() == CryptoSuite::National;
        let identity = is_national.then(|| Identity::new(chain.key.sm2()));
        let peers = Directory::default();
        let transport = Transport::new(chain.key.ed25519.clone(), identity, peers.clone());
        let mut namespace = b"medveil/network/1/".to_vec();
        namespace.extend_from_slice(chain.genesis.digest().as_ref());
        // The members of a consortium know each other. The limits only guard against accidents, and
        // the allow-list against others.
        let mut network = lookup::Config::local(
            transport,
            &namespace,
            listen,
            NonZeroUsize::new(node::max_peers(&chain)).unwrap_or(NonZeroUsize::MIN),
            node::max_message_size(),
            NZUsize!(1024),
        );
        // Peers prove their identity with a key. The source address behind a host name is unknown,
        // and a member may change from an address to a name at any time.
        network.bypass_ip_check = true;
        // The node always gives the network a complete list, which includes members that leave.
        network.tracked_peer_sets = NZUsize!(1);
        // A consortium starts once a quorum has connected, so peers are dialled often.
        network.dial_frequency = Duration::from_millis(200);
        // The transport's own limit comes first, since it logs the cause.
        network.handshake_timeout = 2 * HANDSHAKE_TIMEOUT;
        network.block_duration = Duration::from_secs(600);
        let (mut network, manager) = lookup::Network::new(context.child("network"), network);
        let channels = node::CHANNELS
            .iter()
            .map(|(channel, quota)| network.register(*channel, *quota))
            .collect();
        let blocker = manager.clone();
        network.start();
        let ends = Network { manager, blocker, channels };
        let node = node::start_with(
            context.child("engine"),
            "medveil".into(),
            chain,
            machine,
            (ends, peers, activity),
            requests,
            snapshot,
        )
        .await;
        let result = node.await;
        tracing::info!(?result, "the node stops");
        let _ = context.stop(0, Some(Duration::from_secs(10))).await;
    });
}
