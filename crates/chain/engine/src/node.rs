//! Puts a node together: the actors of commonware, those of this crate, and the channels between
//! them.
//!
//! The code is generic over the runtime and the network, so a simulation runs the same code as a
//! process.

use std::{sync::Arc, time::Duration};

use commonware_broadcast::buffered;
use commonware_consensus::{
    Heightable as _,
    marshal::{
        self,
        core::{Actor as Marshal, Mailbox as MarshalMailbox},
        resolver::p2p as backfill,
        standard::{Deferred, Standard},
        store::Blocks,
    },
    simplex::{self, Floor},
    types::{FixedEpocher, Height, ViewDelta},
};
use commonware_cryptography::{Digested, Digestible as _};
use commonware_glue::stateful::{
    Config as StatefulConfig, PruneConfig, Stateful, SyncPlan, db::SyncEngineConfig,
};
use commonware_p2p::{AddressableManager, Blocker, Receiver, Sender, utils::mux};
use commonware_parallel::Sequential;
use commonware_runtime::{Clock, Handle, Metrics, Quota, Spawner, Storage};
use commonware_utils::{NZDuration, NZU32, NZU64, NZUsize};
use medveil_chain::{Block, Digest, MAX_VALIDATORS, PublicKey, VoteScheme};
use medveil_transport::Directory;
use rand_core::CryptoRng;
use tracing::{error, info};

use crate::{
    StateMachine,
    application::{Activity, Application, Core},
    archive::Archive,
    config::ChainConfig,
    epochs::Epochs,
    extended::Extended,
    gate::Gate,
    gossip::{Gossip, MAX_GOSSIP_BYTES},
    history::{self, SECTION},
    journal::Journal,
    links::Links,
    orchestrator::{MAILBOX, Orchestrator, Settings, Start},
    peers::Peers,
    service::{Request, Service},
    snapshot::{Base, Head, NoPeers, Snapshot},
    store::{self, REPLAY_BUFFER, WRITE_BUFFER},
};

/// The runtime that the engine needs.
pub trait Runtime: Spawner + Metrics + CryptoRng + Clock + Storage {}

impl<T: Spawner + Metrics + CryptoRng + Clock + Storage> Runtime for T {}

/// A network: its lists of allowed and blocked peers, and a sender and a receiver for each channel
/// of [`CHANNELS`].
pub struct Network<M, B, S, R> {
    /// Receives the list of the peers that may connect.
    pub manager: M,
    /// Receives the peers that misbehaved.
    pub blocker: B,
    /// The senders and receivers of the channels, in the order of [`CHANNELS`].
    pub channels: Vec<(S, R)>,
}

/// The channels of a node. Each has a limit for the messages that a peer may send per second, and
/// for those that it may send at once.
///
/// Mailboxes have room for all messages that peers may send at once. So the second limit also
/// bounds memory: a peer costs about 60 KB.
pub const CHANNELS: [(u64, Quota); 6] = [
    (0, Quota::per_second(NZU32!(128)).allow_burst(NZU32!(24))), // votes
    (1, Quota::per_second(NZU32!(128)).allow_burst(NZU32!(24))), // certificates
    (2, Quota::per_second(NZU32!(128)).allow_burst(NZU32!(16))), // certificates asked for
    (3, Quota::per_second(NZU32!(256)).allow_burst(NZU32!(32))), // blocks asked for
    (4, Quota::per_second(NZU32!(64)).allow_burst(NZU32!(8))),   // blocks
    (5, Quota::per_second(NZU32!(128)).allow_burst(NZU32!(16))), // transactions
];

/// The maximum number of nodes that connect, including this one. It allows for the validators of
/// two epochs, which can all differ, and for the configured peers.
pub fn max_peers(config: &ChainConfig) -> usize {
    1 + 2 * MAX_VALIDATORS + config.followers.len() + config.peers.len() + config.addresses.len()
}

/// The channels of consensus. All epochs use the same ones.
pub(crate) struct Channels<S, R> {
    pub(crate) votes: (S, R),
    pub(crate) certificates: (S, R),
    pub(crate) resolver: (S, R),
}

/// The maximum length of a message.
pub fn max_message_size() -> u32 {
    let validators = u32::try_from(MAX_VALIDATORS).expect("there are at most 128 validators");
    let consensus = mux::prefixed(simplex::max_payload_size::<VoteScheme, Digest>(validators));
    let blocks = marshal::max_payload_size::<Standard<Block>, VoteScheme>(validators, &());
    commonware_p2p::max_message_size(&[consensus, blocks, MAX_GOSSIP_BYTES])
}

/// The least number of past blocks that are kept for peers that restart.
const MIN_RETAINED_BLOCKS: u64 = 256;

/// The number of recent blocks outside the files of the past. For these, the state can still be
/// written to a snapshot.
const RECENT_BLOCKS: usize = 128;

/// Starts a node and returns its task, which ends with the node.
///
/// The node stores its data in partitions whose names begin with `prefix`. `requests` delivers the
/// requests to it. If the node is empty, it takes its state from `snapshot`, if there is one.
pub async fn start<E, M, B, S, R>(
    context: E,
    prefix: String,
    config: ChainConfig,
    machine: Arc<dyn StateMachine>,
    network: Network<M, B, S, R>,
    requests: commonware_utils::channel::mpsc::Receiver<Request>,
    snapshot: Option<Snapshot>,
) -> Handle<()>
where
    E: Runtime,
    M: AddressableManager<PublicKey = PublicKey> + Sync,
    B: Blocker<PublicKey = PublicKey>,
    S: Sender<PublicKey = PublicKey>,
    R: Receiver<PublicKey = PublicKey>,
{
    let network = (network, Directory::default(), Arc::default());
    start_with(context, prefix, config, machine, network, requests, snapshot).await
}

/// Like [`start`], and keeps the transport's directory and the handles' activity up to date.
pub(crate) async fn start_with<E, M, B, S, R>(
    context: E,
    prefix: String,
    config: ChainConfig,
    machine: Arc<dyn StateMachine>,
    (network, directory, activity): (Network<M, B, S, R>, Directory, Arc<Activity>),
    requests: commonware_utils::channel::mpsc::Receiver<Request>,
    snapshot: Option<Snapshot>,
) -> Handle<()>
where
    E: Runtime,
    M: AddressableManager<PublicKey = PublicKey> + Sync,
    B: Blocker<PublicKey = PublicKey>,
    S: Sender<PublicKey = PublicKey>,
    R: Receiver<PublicKey = PublicKey>,
{
    let Network { manager, blocker, channels } = network;
    let mut channels = channels.into_iter();
    let mut channel = || channels.next().expect("there is a pair of ends for each channel");
    let consensus_channels =
        Channels { votes: channel(), certificates: channel(), resolver: channel() };
    let (backfill_channel, block_channel, gossip_channel) = (channel(), channel(), channel());

    let me = config.key.public();
    let genesis = config.genesis.clone();
    let cache = store::page_cache(config.page_cache);
    let epoch_length = NZU64!(genesis.epoch_length());
    let epocher = FixedEpocher::new(epoch_length);

    let epochs = Epochs::new(&genesis.digest(), config.key.clone());
    epochs.insert(0, genesis.validators());
    let core = Arc::new(Core::new(&config, machine, epochs.clone(), activity));
    core.set_pacing(config.pacing, &context);
    let peers = Arc::new(Peers::new(manager.clone(), directory, &config));
    peers.start();
    let links = Links::open(context.child("links"), &prefix).await;

    // Blocks and certificates.
    let resolver = backfill::init(
        Extended::new(context.child("backfill"), core.clone(), None),
        backfill::Config {
            public_key: me.clone(),
            peer_provider: manager.clone(),
            blocker: blocker.clone(),
            mailbox_size: MAILBOX,
            fetch_timeout: NZDuration!(config.timeouts.fetch),
            fetch_retry_delay: Duration::from_millis(100),
            priority_requests: false,
            priority_responses: false,
        },
        backfill_channel,
    );
    let (broadcast, buffer) = buffered::Engine::new(
        context.child("broadcast"),
        buffered::Config {
            public_key: me.clone(),
            mailbox_size: MAILBOX,
            deque_size: 16,
            priority: true,
            codec_config: (),
            peer_provider: manager,
            strategy: Sequential,
        },
    );
    broadcast.start(block_channel);
    let retained = config
        .retention
        .blocks
        .map(|blocks| blocks.max(genesis.epoch_length() + MIN_RETAINED_BLOCKS));
    let mut certificates = Archive::open(
        context.child("certificates"),
        store::archive_config(
            &prefix,
            "certificates",
            NZU64!(SECTION),
            cache.clone(),
            MAX_VALIDATORS,
        ),
        format!("{prefix}-certificates-past"),
        retained,
    )
    .await
    .expect("the archive of certificates can be opened");
    let mut blocks: Archive<_, Arc<Block>> = Archive::open(
        context.child("blocks"),
        store::archive_config(&prefix, "blocks", NZU64!(256), cache.clone(), ()),
        format!("{prefix}-blocks-past"),
        retained,
    )
    .await
    .expect("the archive of blocks can be opened");

    // A new node may start from a snapshot. All its data must be on disk before marshal starts.
    let base = Base::open(context.child("base"), &prefix).await;
    let last = Blocks::last_index(&blocks).map(|last| last.get());
    if let Some(snapshot) = snapshot.as_ref().filter(|_| last.is_none()) {
        snapshot
            .restore(context.child("restore"), store::state_config(&prefix, cache.clone()))
            .await;
        links.insert(snapshot.head.links.clone()).await;
        base.set(snapshot.head.clone()).await;
    }
    let base = base.get().await;
    // The head's block is stored last, so an interrupted import is repeated.
    if let Some(snapshot) = snapshot
        && base.as_ref() == Some(&snapshot.head)
        && last < Some(snapshot.height())
    {
        let mut history = snapshot.history.lock().await;
        let imported = history.import(&snapshot.head, blocks, certificates).await;
        (blocks, certificates) = imported.expect("a block and its certificate can be kept");
        info!(height = snapshot.height(), "the state was restored from a snapshot");
    }
    let (past_blocks, past_certificates) = (blocks.past.clone(), certificates.past.clone());
    if let Some(head) = &base {
        blocks.base = head.block.header().height;
        epochs.insert(head.block.header().epoch, &head.validators);
    }

    let plan =
        SyncPlan::<E, VoteScheme, Standard<Block>>::init(context.child("plan"), &prefix).await;
    let genesis_block = Block::genesis(&genesis);
    let genesis_digest = genesis_block.digest();
    let (journal_prefix, journal_cache) = (prefix.clone(), cache.clone());
    let max_pending_acks = NZUsize!(8);
    // The validators of an epoch must be known before marshal has to verify a certificate of the
    // epoch.
    let (actor, marshal, floor) = Marshal::<_, Standard<Block>, _, _, _, _, _>::init(
        context.child("marshal"),
        certificates,
        blocks,
        marshal::Config {
            provider: epochs.clone(),
            epocher: epocher.clone(),
            start: match &base {
                Some(head) => marshal::Start::Floor(head.certificate.to_finalization()),
                None => {
                    marshal::Start::Genesis(Digested::precomputed(genesis_block, genesis_digest))
                }
            },
            partition_prefix: prefix.clone(),
            mailbox_size: MAILBOX,
            view_retention: ViewDelta::new(64),
            prunable_items_per_section: NZU64!(64),
            page_cache: cache.clone(),
            replay_buffer: REPLAY_BUFFER,
            key_write_buffer: NZUsize!(64 * 1024),
            value_write_buffer: WRITE_BUFFER,
            block_codec_config: (),
            max_repair: NZUsize!(32),
            max_pending_acks,
            strategy: Sequential,
        },
    )
    .await;

    // The state and its application.
    let (stateful, stateful_mailbox) = Stateful::new(
        context.child("stateful"),
        StatefulConfig {
            application: Application { core: core.clone() },
            db_config: store::state_config(&prefix, cache.clone()),
            provider: (),
            marshal: (marshal.clone(), floor),
            mailbox_size: MAILBOX,
            plan,
            resolvers: NoPeers,
            sync_config: SyncEngineConfig {
                fetch_batch_size: crate::snapshot::BATCH,
                apply_batch_size: NZU64!(1024),
                max_outstanding_requests: NZUsize!(4),
            },
            // The interval counts from the start of the node. It is short, so that a node that
            // often restarts prunes too. The archives decide how many blocks are kept.
            prune_config: Some(PruneConfig {
                maintenance_interval: NZUsize!(32),
                retained_marshal_blocks: RECENT_BLOCKS,
                retained_qmdb_blocks: RECENT_BLOCKS,
            }),
            strategy: Sequential,
        },
    );
    let deferred = Deferred::new(
        context.child("deferred"),
        stateful_mailbox.clone(),
        marshal.clone(),
        epocher.clone(),
    );
    let gate = Gate::new(
        context.child("gate"),
        deferred,
        marshal.clone(),
        core.clone(),
        config.clock_drift,
    );

    // Consensus, one epoch at a time.
    let (orchestrator, finalized) = Orchestrator::new(
        context.child("orchestrator"),
        Settings {
            core: core.clone(),
            blocker: blocker.clone(),
            marshal: marshal.clone(),
            application: gate,
            links: links.clone(),
            prefix,
            page_cache: cache,
            timeouts: config.timeouts,
        },
    );
    let reporters = commonware_consensus::Reporters::from((stateful_mailbox.clone(), finalized));
    let mut marshal_task = actor.start(reporters, buffer, resolver);
    let start = commonware_macros::select! {
        _ = &mut marshal_task => None,
        start = recover(context.child("recover"), &core, &marshal, &epochs, base) => start,
    };
    let Some(start) = start else {
        error!("cannot resume from the blocks on disk");
        return context.child("node").spawn(|_| async {});
    };
    let stateful_task = stateful.start();
    let consensus_task = orchestrator.start(start, consensus_channels);

    // The parts of this crate: transactions, peers and requests.
    let gossip = Gossip::start(
        context.child("gossip"),
        core.clone(),
        stateful_mailbox.clone(),
        blocker,
        gossip_channel,
    );
    let journal = Journal::start(
        context.child("journal"),
        &journal_prefix,
        journal_cache,
        core.clone(),
        stateful_mailbox.clone(),
        gossip.clone(),
    )
    .await;
    let service = Service {
        key: me,
        core,
        history: history::Reader {
            marshal: marshal.clone(),
            blocks: past_blocks,
            certificates: past_certificates,
        },
        marshal,
        stateful: stateful_mailbox,
        links,
        peers,
        gossip,
        journal,
    };
    let service_task = service.start(context.child("service"), requests);

    context.child("node").spawn(move |context| async move {
        let mut stopped = context.stopped();
        let ended = commonware_macros::select! {
            _ = &mut stopped => { return; },
            result = marshal_task => ("blocks", result.err()),
            result = stateful_task => ("state", result.err()),
            result = consensus_task => ("consensus", result.err()),
            result = service_task => ("requests", result.err()),
        };
        info!(part = ended.0, error = ?ended.1, "the node ends");
    })
}

/// Finds the block after which the node continues with consensus. Also sets the tip and the
/// validators of the epoch.
///
/// `None` if that block is missing. Then the folder is damaged, or marshal has ended.
async fn recover<E: Runtime>(
    context: E,
    core: &Arc<Core>,
    marshal: &MarshalMailbox<VoteScheme, Standard<Block>>,
    epochs: &Epochs,
    base: Option<Head>,
) -> Option<Start> {
    if base.is_some() {
        // The running actor must take over the snapshot's block first, since the state is opened at
        // the block that it reports.
        while marshal.get_anchor().await.is_none() {
            context.sleep(Duration::from_millis(10)).await;
        }
    }
    let genesis = &core.genesis;
    let anchor = marshal.get_anchor().await;
    let processed = anchor.as_ref().map_or(0, |(processed, _)| processed.height().get());
    let epoch = genesis.epoch_of(processed + 1);
    let boundary = (epoch * genesis.epoch_length()).saturating_sub(1);
    let (floor, began) = match (marshal.get_block(Height::new(boundary)).await, base) {
        (_, Some(head)) if head.block.header().epoch == epoch => {
            (Floor::Finalized(head.certificate.to_finalization()), None)
        }
        (Some(block), _) => {
            if epoch > 0 {
                let next = block
                    .inner()
                    .body()
                    .next_validators
                    .as_ref()
                    .expect("the last block of an epoch names validators");
                epochs.insert(epoch, next);
            }
            (Floor::Genesis(block.digest()), Some(block.inner().header().time))
        }
        (None, _) => {
            error!(block = boundary, epoch, "the epoch's parent block is missing");
            return None;
        }
    };
    if let Some((_, block)) = anchor
        && block.height().get() > 0
    {
        core.mempool.lock().finalized(block.height().get(), [].iter());
        core.set_tip(block.inner_shared());
    }
    info!(height = processed, epoch, "the node starts");
    Some(Start { epoch, began, floor })
}
