//! A member's folder, which contains all files of its node.
//!
//! ```text
//! hospital-1/
//!   node.toml                the operator's settings
//!   datasets.d/              the settings of datasets that were added by command
//!   card.toml                the public keys with which the member joined
//!   genesis.toml             the genesis of the chain
//!   keys/node.key            votes and connects to peers
//!   keys/node.starts         shows whether data, and with them votes, were lost
//!   keys/custodian.key       signs the node's own actions on the ledger; may name a token
//!   keys/custodian.next.key  the account's next key, used once it is on the ledger
//!   keys/custody/            the node's custody key and share, written by the node: keep a copy
//!   keys/administrator.key   signs for the organisation; the node does not read it
//!   keys/recovery.pub        the public keys to which backups are encrypted
//!   keys/recovery.paths      where their secrets were written
//!   node-records/            consents, holds and all else that the ledger cannot rebuild
//!   data/                    the chain and shards; written only by the node
//! ```

use std::{
    fs::{File, TryLockError},
    net::{SocketAddr, TcpListener},
    path::{Path, PathBuf},
    time::Duration,
};

use medveil_engine::{BlockLimits, MempoolLimits, Peer, Retention, Snapshot};
use medveil_errors::{Message, phrase};
use medveil_ledger::{AccountId, ChainId, Genesis, OrganisationId, PublicKey};
use medveil_vault::store::MemberStore;

use crate::{
    AccountKey, Agent, OperatorToken, Rules, backup,
    config::{Api, Bounded, Settings},
    custody, disk_check,
    files::create_private,
    keys::{KeyFile, Kind, passphrase_of},
    marker::Marker,
    node::{Config, Node, StartError},
    oidc::OidcSettings,
    records,
    refusal::Refusal,
    rules::OwnPacing,
    start_count,
    warnings::Monitored,
};

/// The folder of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Folder {
    root: PathBuf,
}

impl Folder {
    /// The name of the genesis file in the folder.
    pub const GENESIS: &str = "genesis.toml";

    /// Files that may be written to `data` before the marker.
    const BEFORE_MARKER: &[&str] =
        &["lock", "control.sock", OperatorToken::FILE, disk_check::FILE, backup::history::FILE];

    /// The folder at `root`, which need not exist yet.
    pub fn new(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }

    /// The path of the folder.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// `node.toml`.
    pub fn settings_file(&self) -> PathBuf {
        self.root.join(Settings::FILE)
    }

    /// `genesis.toml`.
    pub fn genesis_file(&self) -> PathBuf {
        self.root.join(Self::GENESIS)
    }

    /// `keys/node.key`.
    pub fn node_key_file(&self) -> PathBuf {
        self.root.join("keys").join("node.key")
    }

    /// `keys/node.starts`: the number of starts with the node's key.
    fn starts_file(&self) -> PathBuf {
        self.root.join("keys").join("node.starts")
    }

    /// `keys/custodian.key`.
    pub fn custodian_key_file(&self) -> PathBuf {
        self.root.join("keys").join("custodian.key")
    }

    /// `keys/custodian.next.key`: the key that replaces `keys/custodian.key` once it is on the
    /// ledger.
    pub fn next_custodian_key_file(&self) -> PathBuf {
        self.root.join("keys").join("custodian.next.key")
    }

    /// `keys/custody`: the secrets of the node for custody.
    pub fn custody_secrets(&self) -> PathBuf {
        self.root.join("keys").join("custody")
    }

    /// `keys/administrator.key`.
    pub fn administrator_key_file(&self) -> PathBuf {
        self.root.join("keys").join("administrator.key")
    }

    /// `data`.
    pub fn data(&self) -> PathBuf {
        self.root.join("data")
    }

    /// `data/engine`: blocks, state and votes.
    pub(crate) fn engine(&self) -> PathBuf {
        self.data().join("engine")
    }

    /// The socket for requests that only the node's own machine may make.
    pub fn control_socket(&self) -> PathBuf {
        self.data().join("control.sock")
    }

    /// The snapshot from which the next start takes its state.
    fn restored_snapshot(&self) -> PathBuf {
        self.data().join("restored.snapshot")
    }

    /// Reads `node.toml` and `datasets.d`.
    ///
    /// # Errors
    /// [`Refusal`] if this is not a member's folder, or if a setting is wrong.
    pub fn settings(&self) -> Result<Settings, Refusal> {
        self.require(Settings::FILE)?;
        self.with_added_datasets(Settings::read(&self.settings_file())?)
    }

    /// The settings of `[api.oidc]`, if its secret can be read.
    fn oidc(&self, api: &Api) -> Result<Option<OidcSettings>, Refusal> {
        let Some(mut oidc) = api.oidc.clone() else { return Ok(None) };
        oidc.client_secret_file = oidc.client_secret_file.map(|path| self.root.join(path));
        oidc.client_secret()?;
        Ok(Some(oidc))
    }

    /// Reads `genesis.toml`.
    ///
    /// # Errors
    /// [`Refusal`] if this is not a member's folder, or if no chain can begin with the genesis.
    pub fn genesis(&self) -> Result<Genesis, Refusal> {
        self.require(Self::GENESIS)?;
        read_genesis(&self.genesis_file())
    }

    fn require(&self, name: &str) -> Result<(), Refusal> {
        if self.root.join(name).is_file() {
            return Ok(());
        }
        Err(Refusal::NotAFolder { path: self.root.display().to_string(), missing: name.to_owned() })
    }

    /// Locks the folder for this process, and checks that genesis, key, data and clock belong
    /// together.
    ///
    /// `now_ms` is this machine's clock, in milliseconds since 1970.
    ///
    /// # Errors
    /// [`Refusal`] for the first fault that prevents a start.
    pub fn open(&self, now_ms: u64) -> Result<Opened, Refusal> {
        let settings = self.settings()?;
        let genesis = self.genesis()?;
        self.require("keys/node.key")?;
        let key = KeyFile::read(&self.node_key_file(), Kind::Node)?;
        if key.public() != settings.key {
            return Err(Refusal::WrongKey {
                path: self.node_key_file().display().to_string(),
                found: key.public().to_string(),
                named: settings.key.to_string(),
            });
        }
        let chain = genesis.chain_id();
        let custodian = settings.custodian.map(|named| self.custodian(chain, named)).transpose()?;
        let lock = self.lock()?;
        backup::remove_staged_snapshots(&self.data());
        self.check_disk()?;
        self.claim(&Marker::new(chain, key.public()))?;
        self.separate_records()?;
        self.forget_removed_chain()?;
        let (behind_ms, drift_ms) =
            (genesis.time_ms.saturating_sub(now_ms), settings.clock.drift_ms.get());
        if behind_ms > drift_ms {
            return Err(Refusal::ClockBeforeGenesis { behind_ms, drift_ms });
        }
        let forgot_ms =
            start_count::count(&self.data(), &self.starts_file(), (chain, key.public()), now_ms)?;
        Ok(Opened {
            folder: self.clone(),
            settings,
            genesis,
            key,
            custodian,
            forgot_ms,
            _lock: lock,
        })
    }

    /// Ensures that `data` belongs to this node. Only the votes in the engine bind it to a key.
    fn claim(&self, marker: &Marker) -> Result<(), Refusal> {
        let data = self.data();
        let has_other_key = Marker::read(&data)?
            .is_some_and(|found| found.chain == marker.chain && found.key != marker.key);
        if has_other_key && !self.engine().exists() {
            marker.write(&data)?;
        }
        marker.claim(&data, &[Self::BEFORE_MARKER, &records::NAMES].concat())
    }

    /// Removes what belongs to an engine that the operator has moved away.
    fn forget_removed_chain(&self) -> Result<(), Refusal> {
        // Only a node that has run has an index.
        if self.has_chain() || !self.data().join("index.sqlite").exists() {
            return Ok(());
        }

        // Without its count of starts, the node knows that it has lost its votes. The index goes
        // last, so that the next start finishes an interrupted removal.
        let names =
            [start_count::FILE, "agent", "index.sqlite-wal", "index.sqlite-shm", "index.sqlite"];
        for path in names.map(|name| self.data().join(name)).iter().filter(|path| path.exists()) {
            let removed = match path.is_dir() {
                true => std::fs::remove_dir_all(path),
                false => std::fs::remove_file(path),
            };
            removed.map_err(|error| Refusal::file(path, error))?;
        }
        Ok(())
    }

    /// Whether `data` has blocks, or a snapshot for the next start.
    fn has_chain(&self) -> bool {
        self.engine().exists() || self.restored_snapshot().exists()
    }

    /// Checks whether the data folder can be written.
    ///
    /// # Errors
    /// [`Refusal`] if the disk is full or read-only.
    pub fn check_disk(&self) -> Result<(), Refusal> {
        disk_check::check_writable(&self.data())
    }

    /// The key of the account whose first key is in `node.toml`. If the account has another key
    /// now, the key file must name the account.
    fn custodian(&self, chain: ChainId, named: PublicKey) -> Result<AccountKey, Refusal> {
        self.require("keys/custodian.key")?;
        let path = self.custodian_key_file();
        let key = AccountKey::open(&path)?;
        if key.public() != named && key.named_account() != Some(AccountId::derive(chain, &named)) {
            let (found, named) = (key.public().to_string(), named.to_string());
            return Err(Refusal::WrongKey { path: path.display().to_string(), found, named });
        }
        Ok(key)
    }

    /// Ensures that only one process uses the folder. The system releases the lock when the process
    /// ends, for whatever reason.
    fn lock(&self) -> Result<File, Refusal> {
        let data = self.data();
        create_private(&data)?;
        let path = data.join("lock");
        let file = File::options().write(true).create(true).truncate(false).open(&path);
        let file = file.map_err(|error| disk_check::refusal(&data, &error))?;
        match file.try_lock() {
            Ok(()) => Ok(file),
            Err(TryLockError::WouldBlock) => {
                Err(Refusal::InUse { path: data.display().to_string() })
            }
            Err(TryLockError::Error(error)) => Err(Refusal::file(&path, error)),
        }
    }

    /// Prepares a snapshot for the next start and returns its height. Its block is checked against
    /// the genesis now. Its state is checked when the node takes it over.
    ///
    /// # Errors
    /// [`Refusal`] if the folder contains a chain, or if the snapshot is damaged, not final or of
    /// another chain.
    pub fn restore(&self, from: &Path, now_ms: u64) -> Result<u64, Refusal> {
        let data = self.data();
        if self.has_chain() {
            return Err(Refusal::NotEmpty { path: data.display().to_string() });
        }
        self.stage_snapshot(from, now_ms)
    }

    /// Copies a snapshot to where the next start finds it, and returns its height.
    pub(crate) fn stage_snapshot(&self, from: &Path, now_ms: u64) -> Result<u64, Refusal> {
        let data = self.data();
        let opened = self.open(now_ms)?;
        let snapshot = open_snapshot(from, &opened.genesis)?;
        let partial = data.join("restored.partial");
        let copy = || -> std::io::Result<()> {
            std::fs::copy(from, &partial)?;
            File::open(&partial)?.sync_all()?;
            std::fs::rename(&partial, self.restored_snapshot())?;
            File::open(&data)?.sync_all()
        };
        copy().map_err(|error| {
            // An incomplete file would count as data.
            let _ = std::fs::remove_file(&partial);
            disk_check::refusal(&partial, &error)
        })?;
        Ok(snapshot.height())
    }
}

/// Reads a genesis file.
///
/// # Errors
/// [`Refusal`] if it cannot be read, or if no chain can begin with it.
pub fn read_genesis(path: &Path) -> Result<Genesis, Refusal> {
    let text = crate::config::read_text(path)?;
    Genesis::from_toml(&text).map_err(|error| Refusal::Genesis {
        path: path.display().to_string(),
        faults: error.to_string(),
    })
}

/// A folder that this process has locked, with the files that were read.
#[derive(Debug)]
pub struct Opened {
    pub folder: Folder,
    /// `node.toml`. Options of the command line may replace settings here.
    pub settings: Settings,
    /// `genesis.toml`.
    pub genesis: Genesis,
    key: KeyFile,
    custodian: Option<AccountKey>,
    /// The time at which missing votes were noticed, if votes of the key are missing in the data.
    forgot_ms: Option<u64>,
    _lock: File,
}

impl Opened {
    /// Whether the genesis gives the node's key a seat. Later, the ledger decides this.
    pub fn has_seat(&self) -> bool {
        self.genesis
            .validators()
            .validators
            .iter()
            .any(|validator| validator.key.0 == *self.key.public().bytes())
    }

    /// The account with which the node acts on the ledger; `None` if `node.toml` names none.
    /// `data/agent` contains the places from which its services continue.
    pub fn agent(&self, node: &Node) -> Option<Agent> {
        let key = self.custodian.clone()?;
        let (organisation, place) = (self.settings.organisation, self.folder.data().join("agent"));
        Some(Agent::with_keys(node.clone(), organisation, key, place, Some(self.folder.clone())))
    }

    /// The custodian's settings, or their defaults, with paths that start at the folder.
    pub(crate) fn releases(&self) -> medveil_custodian::Settings {
        self.settings.releases.clone().unwrap_or_default().within(self.folder.root())
    }

    /// The configuration of custody.
    ///
    /// # Errors
    /// [`Refusal`] if the node's key was locked after it was read, and no passphrase is available.
    pub(crate) fn custody(&self, store: MemberStore) -> Result<custody::Config, Refusal> {
        Ok(custody::Config {
            secrets: self.folder.custody_secrets(),
            passphrase: passphrase_of(&self.folder.node_key_file())?,
            data: self.folder.data().join("custody"),
            store,
            members: self.settings.members.clone(),
            settings: self.settings.custody.clone(),
            plans: medveil_custodian::PlanStore::new(&self.releases()),
            folder: self.folder.clone(),
        })
    }

    /// Starts the node. Call it within a tokio runtime. `clock_offset` is added to this machine's
    /// clock, and is 0 except in tests.
    ///
    /// # Errors
    /// [`Refusal`] for a fault that prevents the start.
    pub async fn start(&self, now_ms: u64, clock_offset: i64) -> Result<Node, Refusal> {
        let listen = self.settings.listen;
        // If the address were in use, the engine would panic. So it is tested here, shortly before
        // the engine binds it.
        drop(bind("listen", listen)?);
        let oidc = self.folder.oidc(&self.settings.api)?;
        let mut config = self.config()?;
        config.clock_offset = clock_offset;
        let path = self.folder.restored_snapshot();
        let snapshot = path.exists().then(|| open_snapshot(&path, &self.genesis)).transpose()?;
        let restored = snapshot.as_ref().map(Snapshot::height);
        let engine = |error: &dyn std::fmt::Display| Refusal::Engine { error: error.to_string() };
        let node = Node::start(config, snapshot).map_err(|error| match error {
            StartError::Genesis(faults) => {
                Refusal::Genesis { path: self.folder.genesis_file().display().to_string(), faults }
            }
            StartError::Index(error) => engine(&error),
            StartError::Engine(error) => engine(&error),
        })?;
        let Some(status) = node.engine().status().await else {
            return Err(match restored {
                Some(_) => Refusal::Snapshot {
                    path: path.display().to_string(),
                    error: phrase!("its state does not match its block", "其状态与区块不符"),
                },
                None => match self.folder.check_disk() {
                    Err(refusal) => refusal,
                    Ok(()) => {
                        Refusal::DataDamaged { path: self.folder.data().display().to_string() }
                    }
                },
            });
        };
        if let Some(tip) = &status.tip {
            let (behind_ms, drift_ms) =
                (tip.time.saturating_sub(now_ms), self.settings.clock.drift_ms.get());
            if behind_ms > drift_ms {
                let height = tip.height;
                stop(node).await;
                return Err(Refusal::ClockBeforeTip { behind_ms, drift_ms, height });
            }
            if restored.is_some_and(|height| tip.height >= height) {
                std::fs::remove_file(&path).map_err(|error| Refusal::file(&path, error))?;
            }
        }
        Ok(node.with_oidc(oidc))
    }

    fn config(&self) -> Result<Config, Refusal> {
        let settings = &self.settings;
        let key = self.key.node_key().expect("it was read as the key of a node");
        let mut config =
            Config::new(self.genesis.clone(), key, self.folder.data(), settings.listen);
        config.addresses = self.addresses()?;
        config.followers = self.followers()?;
        config.threads = settings.resources.threads.size();
        config.page_cache = settings.resources.page_cache_mib.size() << 20;
        config.pacing = OwnPacing {
            idle: settings.pacing.idle_ms.map(|ms| Duration::from_millis(ms.get())),
            busy: settings.pacing.busy_ms.map(|ms| Duration::from_millis(ms.get())),
        };
        config.limits = BlockLimits {
            bytes: settings.blocks.bytes.size(),
            transactions: settings.blocks.transactions.size(),
        };
        config.mempool = MempoolLimits {
            transactions: settings.mempool.transactions.size(),
            bytes: settings.mempool.mib.size() << 20,
            per_account: settings.mempool.per_account.size(),
        };
        config.retention = Retention { blocks: settings.retention.blocks.map(Bounded::get) };
        config.clock_drift = Duration::from_millis(settings.clock.drift_ms.get());
        // The clocks of this node and of the proposer of an epoch's first block may each differ by
        // the drift.
        config.votes_from = self
            .forgot_ms
            .map(|forgot_ms| forgot_ms.saturating_add(2 * settings.clock.drift_ms.get()));
        let releases = settings.releases.is_some().then(|| self.releases().folder);
        config.monitored = Monitored {
            folders: releases.into_iter().chain([self.folder.data().join("custody")]).collect(),
            certificate: settings.tls.as_ref().map(|tls| self.folder.root().join(&tls.certificate)),
            organisation: Some(settings.organisation),
        };
        Ok(config)
    }

    /// The addresses in `[peers]`, by key.
    fn addresses(&self) -> Result<Vec<Peer>, Refusal> {
        let validators = self.genesis.validators().validators;
        let peer = |(name, address): (&String, &_)| {
            let unknown = || Refusal::UnknownPeer { peer: name.clone() };
            let key = match name.parse::<PublicKey>() {
                Ok(PublicKey::Ed25519(key)) => key,
                Ok(_) => return Err(unknown()),
                Err(_) => {
                    let organisation = OrganisationId::new(name).map_err(|_| unknown())?;
                    let seat =
                        validators.iter().find(|validator| validator.organisation == organisation);
                    seat.ok_or_else(unknown)?.key.0
                }
            };
            let key = medveil_chain::public_key(&key).map_err(|_| unknown())?;
            Ok(Peer { key, address: ToString::to_string(address) })
        };
        self.settings.peers.iter().map(peer).collect()
    }

    fn followers(&self) -> Result<Vec<Peer>, Refusal> {
        let follower = |(key, address): (&PublicKey, &_)| {
            let unknown = || Refusal::UnknownPeer { peer: key.to_string() };
            let PublicKey::Ed25519(bytes) = key else { return Err(unknown()) };
            let key = medveil_chain::public_key(bytes).map_err(|_| unknown())?;
            Ok(Peer { key, address: ToString::to_string(address) })
        };
        self.settings.followers.iter().map(follower).collect()
    }
}

/// Reads a snapshot, and checks it against a genesis.
pub(crate) fn open_snapshot(path: &Path, genesis: &Genesis) -> Result<Snapshot, Refusal> {
    let fault = |error: &dyn std::fmt::Display| Refusal::Snapshot {
        path: path.display().to_string(),
        error: Message::verbatim(error),
    };
    let genesis = Rules::new(genesis.clone()).chain_genesis().map_err(|error| fault(&error))?;
    Snapshot::open(path, &genesis).map_err(|error| fault(&error))
}

/// Stops a node on a thread outside the runtime.
pub async fn stop(node: Node) {
    // If the engine panicked, it has already been logged.
    let _ = tokio::task::spawn_blocking(move || node.stop()).await;
}

/// Listens on an address from `node.toml`.
///
/// # Errors
/// [`Refusal`] if it is in use or does not belong to this machine.
pub fn bind(setting: &'static str, address: SocketAddr) -> Result<TcpListener, Refusal> {
    TcpListener::bind(address).map_err(|error| match error.kind() {
        std::io::ErrorKind::AddrInUse => {
            Refusal::AddressInUse { setting, address: address.to_string() }
        }
        _ => Refusal::Address { setting, address: address.to_string(), error: error.to_string() },
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Members;

    const NOW: u64 = 1_767_225_600_000;

    fn network() -> (tempfile::TempDir, Folder) {
        let parent = tempfile::tempdir().unwrap();
        let list = r#"
            chain = "trial"
            [[member]]
            organisation = "hospital-1"
            name = "First"
            role = "hospital"
            address = "127.0.0.1:7001"
            [[member]]
            organisation = "regulator-1"
            name = "Second"
            role = "regulator"
            address = "127.0.0.1:7002"
            http = "127.0.0.1:8081"
            [parameters]
            min-validators = 2
        "#;
        Members::parse(list).unwrap().create(&parent.path().join("network"), NOW).unwrap();
        let folder = Folder::new(parent.path().join("network/hospital-1"));
        (parent, folder)
    }

    fn replace(path: &Path, was: &str, is: &str) {
        let text = std::fs::read_to_string(path).unwrap();
        assert!(text.contains(was), "{was}");
        std::fs::write(path, text.replace(was, is)).unwrap();
    }

    #[test]
    fn one_process_holds_a_folder() {
        let (_parent, folder) = network();
        let opened = folder.open(NOW).unwrap();
        assert_eq!(folder.open(NOW).unwrap_err().name(), "node.in_use");
        drop(opened);
        folder.open(NOW).unwrap();
    }

    #[test]
    fn a_start_removes_what_an_interrupted_backup_has_left() {
        let (_parent, folder) = network();
        drop(folder.open(NOW).unwrap());
        let left = folder.data().join("backup-71.partial");
        std::fs::write(&left, "half a snapshot").unwrap();
        folder.open(NOW).unwrap();
        assert!(!left.exists());
    }

    #[test]
    fn a_key_that_the_settings_do_not_name_is_refused() {
        let (parent, folder) = network();
        let other = Folder::new(parent.path().join("network/regulator-1"));
        std::fs::copy(other.node_key_file(), folder.node_key_file()).unwrap();
        assert_eq!(folder.open(NOW).unwrap_err().name(), "node.wrong_key");
    }

    #[test]
    fn an_acting_account_is_the_one_that_the_settings_name_or_none() {
        let (parent, folder) = network();
        let other = Folder::new(parent.path().join("network/regulator-1"));
        let own = std::fs::read(folder.custodian_key_file()).unwrap();
        std::fs::copy(other.custodian_key_file(), folder.custodian_key_file()).unwrap();
        assert_eq!(folder.open(NOW).unwrap_err().name(), "node.wrong_key");
        std::fs::copy(folder.node_key_file(), folder.custodian_key_file()).unwrap();
        assert_eq!(folder.open(NOW).unwrap_err().name(), "key.kind");
        std::fs::remove_file(folder.custodian_key_file()).unwrap();
        assert_eq!(folder.open(NOW).unwrap_err().name(), "node.not_a_folder");
        let custodian = folder.settings().unwrap().custodian.unwrap();
        replace(&folder.settings_file(), &format!("custodian = \"{custodian}\"\n"), "");
        assert!(folder.open(NOW).unwrap().custodian.is_none());
        std::fs::write(folder.custodian_key_file(), own).unwrap();
    }

    #[test]
    fn data_of_another_key_or_chain_are_refused() {
        let (parent, folder) = network();
        drop(folder.open(NOW).unwrap());
        let genesis = std::fs::read_to_string(folder.genesis_file()).unwrap();
        replace(&folder.genesis_file(), "chain = \"trial\"", "chain = \"other\"");
        assert_eq!(folder.open(NOW).unwrap_err().name(), "node.wrong_genesis");
        std::fs::write(folder.genesis_file(), genesis).unwrap();
        std::fs::create_dir(folder.engine()).unwrap();
        let other = Folder::new(parent.path().join("network/regulator-1"));
        std::fs::copy(other.node_key_file(), folder.node_key_file()).unwrap();
        let (own, new) = (folder.settings().unwrap().key, other.settings().unwrap().key);
        replace(&folder.settings_file(), &own.to_string(), &new.to_string());
        assert_eq!(folder.open(NOW).unwrap_err().name(), "node.data_of_other_key");
    }

    #[test]
    fn a_clock_before_the_genesis_is_refused_beyond_the_drift() {
        let (_parent, folder) = network();
        folder.open(NOW - 5_000).unwrap();
        let refusal = folder.open(NOW - 5_001).unwrap_err();
        assert_eq!(refusal, Refusal::ClockBeforeGenesis { behind_ms: 5_001, drift_ms: 5_000 });
    }

    #[test]
    fn a_folder_that_is_none_says_what_is_missing() {
        let (_parent, folder) = network();
        for name in ["keys/node.key", "genesis.toml", "node.toml"] {
            std::fs::remove_file(folder.root().join(name)).unwrap();
            match folder.open(NOW).unwrap_err() {
                Refusal::NotAFolder { missing, .. } => assert_eq!(missing, name),
                other => panic!("{other}"),
            }
        }
    }

    #[test]
    fn addresses_of_the_settings_name_organisations_or_keys() {
        let (_parent, folder) = network();
        let key = "ed25519:".to_owned()
            + &hex::encode(medveil_engine::NodeKey::from_seed([9; 32]).public());
        let peers = format!("[peers]\nregulator-1 = \"tunnel:1\"\n\"{key}\" = \"tunnel:2\"\n");
        replace(&folder.settings_file(), "[peers]\n", &peers);
        replace(
            &folder.settings_file(),
            "[followers]\n",
            &format!("[followers]\n\"{key}\" = \"reader:3\"\n"),
        );
        let opened = folder.open(NOW).unwrap();
        let config = opened.config().unwrap();
        let addresses: Vec<_> = config.addresses.iter().map(|peer| peer.address.as_str()).collect();
        assert_eq!(addresses.len(), 2);
        assert!(addresses.contains(&"tunnel:1") && addresses.contains(&"tunnel:2"));
        assert_eq!(config.followers[0].address, "reader:3");
        drop(opened);
        replace(&folder.settings_file(), "regulator-1 =", "hospital-9 =");
        assert_eq!(folder.open(NOW).unwrap().config().unwrap_err().name(), "node.unknown_peer");
    }

    #[test]
    fn a_snapshot_is_restored_into_an_empty_folder_and_checked_first() {
        let (parent, folder) = network();
        let file = parent.path().join("a.snapshot");
        std::fs::write(&file, "no snapshot").unwrap();
        assert_eq!(folder.restore(&file, NOW).unwrap_err().name(), "node.snapshot");
        assert!(!folder.restored_snapshot().exists());
        std::fs::create_dir(folder.data().join("custody")).unwrap();
        for name in [backup::history::FILE, "notified-mail.json"] {
            std::fs::write(folder.data().join(name), "").unwrap();
        }
        assert_eq!(folder.restore(&file, NOW).unwrap_err().name(), "node.snapshot");
        std::fs::create_dir_all(folder.data().join("engine")).unwrap();
        assert_eq!(folder.restore(&file, NOW).unwrap_err().name(), "node.not_empty");
    }

    #[test]
    fn an_address_in_use_is_told_as_such() {
        let taken = TcpListener::bind("127.0.0.1:0").unwrap();
        let refusal = bind("http", taken.local_addr().unwrap()).unwrap_err();
        assert_eq!(refusal.name(), "node.address_in_use");
        let refusal = bind("listen", "192.0.2.1:7001".parse().unwrap()).unwrap_err();
        assert_eq!(refusal.name(), "node.address_unavailable");
    }

    #[test]
    fn a_restored_folder_has_its_backup_on_record() {
        let (parent, folder) = network();
        drop(folder.open(NOW).unwrap());
        let backup = parent.path().join("monday");
        let key = parent.path().join("recovery.key");
        folder.add_recovery_key(&key).unwrap();
        folder.backup(&backup).unwrap();
        let restored = Folder::new(parent.path().join("restored"));
        let options = backup::RestoreOptions { key: Some(&key), snapshot: None };
        restored.restore_backup(&backup, options, NOW).unwrap();
        let history = backup::history::read(&restored.data()).unwrap();
        assert!(history.len() == 1 && history[0].is_complete() && history[0].has_recovery_key);
    }
}
