//! A running node.

use std::{
    net::SocketAddr,
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use medveil_custodian::payroll::{self, Earning};
use medveil_custodian::register::{View, patient_with_handle};
use medveil_custodian::store::StoreError;
use medveil_engine::{
    AWAKE_INTERVAL, BlockLimits, ChainConfig, Engine, MempoolLimits, NodeKey, Peer, Retention,
    Snapshot,
};
use medveil_ledger::state::register::Register;
use medveil_ledger::{ChallengeId, Genesis};
use medveil_protocol::register::RegisterEntry;
use medveil_transport::Identity;

use crate::{
    Alerts, Rules, Unready,
    duties::{Agenda, RunReports},
    index::{Follower, Index, IndexError},
    oidc::OidcSettings,
    readiness::Watch,
    rules::OwnPacing,
    sources::Source,
    staff::Directory,
    warnings::{Figures, Monitor, Monitored, Warning},
};

/// The configuration of a node.
#[derive(Clone, Debug)]
pub struct Config {
    /// The genesis of the chain.
    pub genesis: Genesis,
    /// The member's key for votes and connections.
    pub key: NodeKey,
    /// Addresses that take precedence over those in the genesis and in the state.
    pub addresses: Vec<Peer>,
    /// Other nodes that may connect and follow the chain.
    pub followers: Vec<Peer>,
    /// The folder for all data of the node.
    pub data: PathBuf,
    /// The address on which it listens for peers.
    pub listen: SocketAddr,
    /// The number of threads that run consensus.
    pub threads: usize,
    /// The pace of this member's blocks, if it differs from the ledger's parameters.
    pub pacing: OwnPacing,
    /// The size limits of blocks.
    pub limits: BlockLimits,
    /// The limits of the mempool.
    pub mempool: MempoolLimits,
    /// The part of the past that is kept.
    pub retention: Retention,
    /// The maximum difference between a block's time and this node's clock.
    pub clock_drift: Duration,
    /// An offset in milliseconds that is added to this node's clock. It is for tests of wrong
    /// clocks and otherwise 0.
    pub clock_offset: i64,
    /// The memory for the page cache, in bytes.
    pub page_cache: usize,
    /// For a node that has lost its votes. See [`ChainConfig::votes_from`].
    pub votes_from: Option<u64>,
    /// The parts that the node monitors besides its data.
    pub monitored: Monitored,
}

impl Config {
    /// The default settings, apart from these. The ledger then sets the pace of blocks.
    pub fn new(genesis: Genesis, key: NodeKey, data: PathBuf, listen: SocketAddr) -> Self {
        Self {
            pacing: OwnPacing::default(),
            genesis,
            key,
            addresses: Vec::new(),
            followers: Vec::new(),
            data,
            listen,
            threads: 2,
            limits: BlockLimits::default(),
            mempool: MempoolLimits::default(),
            retention: Retention::default(),
            clock_drift: Duration::from_secs(5),
            clock_offset: 0,
            page_cache: 12 << 20,
            votes_from: None,
            monitored: Monitored::default(),
        }
    }
}

/// The reason why a node does not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// No chain can begin with this genesis.
    #[error("the genesis is not valid: {0}")]
    Genesis(String),
    /// The read model cannot be used.
    #[error(transparent)]
    Index(#[from] IndexError),
    /// The engine does not start.
    #[error(transparent)]
    Engine(#[from] medveil_engine::StartError),
}

/// A running node. Clones are handles on the same one.
#[derive(Clone)]
pub struct Node {
    rules: Arc<Rules>,
    chain_genesis: medveil_chain::Genesis,
    engine: Engine,
    tls_identity: Option<Identity>,
    index: Index,
    follower: Arc<Follower>,
    watch: Arc<Watch>,
    openings: Arc<OnceLock<PathBuf>>,
    alerts: Arc<OnceLock<Alerts>>,
    agenda: Arc<Agenda>,
    run_reports: Arc<RunReports>,
    staff: Arc<Directory>,
    data: Arc<PathBuf>,
    oidc: Option<Arc<OidcSettings>>,
}

impl Node {
    /// Starts a node. If it has no data, it takes its state from the snapshot, if there is one.
    ///
    /// # Errors
    /// Fails if the folder cannot be used, or if the genesis is not valid.
    pub fn start(config: Config, snapshot: Option<Snapshot>) -> Result<Self, StartError> {
        let pacing = config.pacing.over(&config.genesis.parameters);
        let rules = Arc::new(Rules::new(config.genesis).with_pacing(config.pacing));
        let chain_genesis = rules.chain_genesis().map_err(StartError::Genesis)?;
        let mut peers = Vec::new();
        for validator in rules.genesis().validators().validators {
            let key = crate::rules::key(&validator.key).map_err(StartError::Genesis)?;
            peers.push(Peer { key, address: validator.address.to_string() });
        }
        let tls_identity = rules.genesis().is_national().then(|| Identity::new(config.key.sm2()));
        let mut chain = ChainConfig::new(chain_genesis.clone(), config.key, peers);
        chain.addresses = config.addresses;
        chain.followers = config.followers;
        chain.clock_drift = config.clock_drift;
        chain.clock_offset = config.clock_offset;
        chain.pacing = pacing;
        chain.limits = config.limits;
        chain.mempool = config.mempool;
        chain.retention = config.retention;
        chain.page_cache = config.page_cache;
        chain.votes_from = config.votes_from;
        let monitor = Monitor::new(&config.data, config.monitored);
        let engine = medveil_engine::Config {
            chain,
            directory: config.data.join("engine"),
            listen: config.listen,
            threads: config.threads,
        };
        // The index is opened first, so that one of another chain is noticed before anything
        // starts.
        let (index, writer) =
            Index::open(config.data.join("index.sqlite"), &rules, &chain_genesis)?;
        let engine = Engine::start(engine, rules.clone(), snapshot)?;
        let follower = Arc::new(Follower::start(engine.clone(), writer, index.progress())?);
        let stall_timeout =
            pacing.idle.min(AWAKE_INTERVAL).max(pacing.busy) * 10 + Duration::from_secs(10);
        let watch = Watch::start(
            (engine.clone(), index.clone()),
            monitor,
            config.clock_drift,
            config.clock_offset,
            stall_timeout,
        )
        .map_err(medveil_engine::StartError::System)?;
        let (openings, alerts) = (Arc::default(), Arc::default());
        let (staff, oidc) = (Arc::new(Directory::new(&config.data)), None);
        Ok(Self {
            rules,
            chain_genesis,
            engine,
            tls_identity,
            index,
            follower,
            watch,
            openings,
            alerts,
            agenda: Arc::default(),
            run_reports: Arc::default(),
            staff,
            data: Arc::new(config.data),
            oidc,
        })
    }

    pub(crate) fn with_oidc(self, oidc: Option<OidcSettings>) -> Self {
        Self { oidc: oidc.map(Arc::new), ..self }
    }

    /// The member's identity provider, if it has one.
    pub fn oidc(&self) -> Option<Arc<OidcSettings>> {
        self.oidc.clone()
    }

    /// The holders of accounts.
    pub fn staff(&self) -> Arc<Directory> {
        self.staff.clone()
    }

    pub(crate) fn agenda(&self) -> &Agenda {
        &self.agenda
    }

    pub(crate) fn run_reports(&self) -> &RunReports {
        &self.run_reports
    }

    pub(crate) fn data(&self) -> &std::path::Path {
        &self.data
    }

    /// The rules of the chain.
    pub fn rules(&self) -> &Rules {
        &self.rules
    }

    /// The genesis that headers and evidence name.
    pub fn chain_genesis(&self) -> &medveil_chain::Genesis {
        &self.chain_genesis
    }

    pub fn engine(&self) -> &Engine {
        &self.engine
    }

    /// The node's identity in national TLS; `None` on an international chain.
    pub fn tls_identity(&self) -> Option<&Identity> {
        self.tls_identity.as_ref()
    }

    /// The reasons why the node is not ready; empty if it is.
    pub async fn readiness(&self) -> Vec<Unready> {
        let status = self.engine.status().await;
        let progress = self.index.progress().borrow().clone();
        self.watch.judge(status.as_ref(), &self.engine.turnout(), &progress)
    }

    /// Warnings of problems that will stop the node, or a part of it, unless somebody acts.
    pub async fn warnings(&self) -> Vec<Warning> {
        let monitor = &self.watch.monitor;
        let mut warnings = monitor.warnings(crate::clock::now_ms());
        if self.engine.status().await.is_some_and(|status| status.abstains) {
            warnings.push(Warning::VotesMissing {});
        }
        if let Some((report, voting)) = self.report().await.zip(self.voting().await) {
            warnings.extend(monitor.members_away(&report, &voting));
        }
        warnings
    }

    /// The figures behind the warnings, which are at most a minute old.
    pub fn figures(&self) -> Figures {
        self.watch.monitor.figures()
    }

    /// The sources of the member's custodian. A node without one has none.
    pub fn sources(&self) -> Vec<Source> {
        self.monitor().with_sources(|sources| sources.clone())
    }

    pub(crate) fn monitor(&self) -> &Monitor {
        &self.watch.monitor
    }

    /// Sets the folder in which the member's custodian stores the sealed openings of challenges.
    /// Can be called only once.
    pub(crate) fn set_openings(&self, folder: PathBuf) {
        let _ = self.openings.set(folder);
    }

    /// The folder of the member's custodian, if it has one.
    pub(crate) fn custodian_folder(&self) -> Option<&PathBuf> {
        self.openings.get()
    }

    /// The sealed openings with which the member's custodian answered a challenge. Only the auditor
    /// can open them. `None` if this node has none.
    pub async fn openings(&self, challenge: ChallengeId) -> Option<Vec<u8>> {
        let path = medveil_custodian::openings_file(self.openings.get()?, challenge);
        tokio::task::spawn_blocking(move || std::fs::read(path).ok()).await.ok()?
    }

    /// A patient's earnings, by settlement. `None` if this node has no custodian, or one that
    /// does not know the handle.
    ///
    /// # Errors
    /// [`StoreError`] if the custodian's private file cannot be read.
    pub async fn earnings(
        &self,
        handle: medveil_ledger::AccountId,
    ) -> Result<Option<Vec<(medveil_ledger::Digest, Earning)>>, StoreError> {
        let Some(folder) = self.openings.get().cloned() else { return Ok(None) };
        let read = tokio::task::spawn_blocking(move || payroll::earnings(&folder, handle));
        read.await.map_err(std::io::Error::other)?
    }

    /// A patient's entry in the consent register, with the batch of each decision and the index
    /// digest. `None` if this node has no custodian, or one that does not know the handle.
    ///
    /// # Errors
    /// If the register cannot be read, or does not match `posted`.
    pub async fn register_entry(
        &self,
        handle: medveil_ledger::AccountId,
        posted: medveil_ledger::Versioned<Register>,
    ) -> std::io::Result<Option<(RegisterEntry, Vec<u64>, medveil_ledger::Digest)>> {
        let Some(folder) = self.openings.get().cloned() else { return Ok(None) };
        let read = tokio::task::spawn_blocking(move || {
            let Some(patient) = patient_with_handle(&folder, handle)? else { return Ok(None) };
            let view = View::open(&folder, &posted)?;
            view.entry(&patient).map(|(entry, batches)| Some((entry, batches, view.index())))
        });
        read.await?.map_err(std::io::Error::other)
    }

    /// Sets the node's early warning. Can be called only once.
    pub(crate) fn set_alerts(&self, alerts: Alerts) {
        let _ = self.alerts.set(alerts);
    }

    /// The node's early warning, if it watches the ledger.
    pub fn alerts(&self) -> Option<&Alerts> {
        self.alerts.get()
    }

    /// The read model.
    pub fn index(&self) -> &Index {
        &self.index
    }

    /// Stops the node and returns when everything is on disk. Blocks the thread.
    ///
    /// Tasks that submit transactions must end first. Then the engine stops, and last the read
    /// model, which still adds the engine's last blocks.
    pub fn stop(&self) {
        self.engine.clone().stop();
        self.follower.join();
    }
}
