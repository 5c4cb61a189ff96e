//! The configuration of a node.

use std::{fmt, net::SocketAddr, path::PathBuf, time::Duration};

use commonware_codec::{Copying, DecodeExt as _};
use commonware_cryptography::{Signer as _, ed25519::PrivateKey};
use medveil_chain::{Digest, Genesis, PublicKey, ValidatorSet, VoteScheme};
use medveil_sm2::SigningKey;

use crate::{Peer, mempool::MempoolLimits};

/// A member's key, which signs votes and authenticates connections. One seed gives the key of each
/// suite, so there is one secret to keep.
#[derive(Clone)]
pub struct NodeKey {
    pub(crate) ed25519: PrivateKey,
    sm2: SigningKey,
}

impl NodeKey {
    /// The key of this seed (RFC 8032: the private key's 32 bytes). Any 32 bytes are valid.
    pub fn from_seed(seed: [u8; 32]) -> Self {
        Self {
            ed25519: PrivateKey::decode(Copying(&seed)).expect("any 32 bytes are an Ed25519 seed"),
            sm2: SigningKey::derive(&seed, "medveil/node-key/1"),
        }
    }

    /// The public key, by which others know the member.
    pub fn public(&self) -> PublicKey {
        self.ed25519.public_key()
    }

    /// The key that votes and connects on a national chain.
    pub fn sm2(&self) -> &SigningKey {
        &self.sm2
    }

    /// The scheme that signs this member's votes; `None` if it is not among the validators.
    pub(crate) fn voter(&self, genesis: &Digest, validators: &ValidatorSet) -> Option<VoteScheme> {
        VoteScheme::signer(genesis, validators, &self.ed25519, &self.sm2)
    }
}

impl fmt::Debug for NodeKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("NodeKey").field(&self.public()).finish()
    }
}

/// The pace of blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pacing {
    /// The time between two blocks while no transactions wait, and no member needs a block.
    pub idle: Duration,
    /// The least time between two blocks while transactions wait.
    pub busy: Duration,
}

impl Default for Pacing {
    fn default() -> Self {
        Self { idle: Duration::from_secs(1), busy: Duration::from_millis(250) }
    }
}

/// The time limits of consensus. They do not run while an idle chain rests. Otherwise a leader
/// waits up to a second for transactions, which is added to the limits. They also grow while
/// validators are too slow for them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// The limit for a leader's proposal.
    pub leader: Duration,
    /// The limit for the votes of a quorum after the proposal.
    pub votes: Duration,
    /// The time after which a silent leader is skipped without waiting.
    pub silent_leader: Duration,
    /// The limit for a peer's answer to a request.
    pub fetch: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            leader: Duration::from_secs(2),
            votes: Duration::from_secs(2),
            silent_leader: Duration::from_secs(10),
            fetch: Duration::from_secs(2),
        }
    }
}

/// The size limits of blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockLimits {
    /// The bytes of transactions that a proposer puts into a block. Receipts and events can take
    /// the same size again.
    pub bytes: usize,
    /// The number of transactions that a proposer puts into a block.
    pub transactions: usize,
}

impl Default for BlockLimits {
    fn default() -> Self {
        Self { bytes: 1536 * 1024, transactions: 8192 }
    }
}

/// The part of the past that is kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    /// The number of final blocks that are kept; `None` keeps all. At least an epoch is always
    /// kept. A member that is further behind needs a snapshot.
    pub blocks: Option<u64>,
}

/// The settings that are the same in a process and in a simulation.
#[derive(Clone, Debug)]
pub struct ChainConfig {
    /// The genesis of the chain.
    pub genesis: Genesis,
    /// This member's key.
    pub key: NodeKey,
    /// Peers that are allowed before the state lists any, and again while the tip is old.
    pub peers: Vec<Peer>,
    /// Addresses that take precedence over those in the state and in `peers`. Their keys are
    /// allowed in the same way as those of `peers`.
    pub addresses: Vec<Peer>,
    /// Other peers that may connect to this node and follow the chain without a vote.
    pub followers: Vec<Peer>,
    /// The pace of blocks.
    pub pacing: Pacing,
    /// The time limits of consensus.
    pub timeouts: Timeouts,
    /// The size limits of blocks.
    pub limits: BlockLimits,
    /// The limits of the mempool.
    pub mempool: MempoolLimits,
    /// The part of the past that is kept.
    pub retention: Retention,
    /// The maximum difference between a proposal's time and this node's clock for which the node
    /// votes.
    pub clock_drift: Duration,
    /// An offset in milliseconds that is added to this node's clock. It simulates wrong clocks and
    /// is otherwise 0.
    pub clock_offset: i64,
    /// The memory for the page cache, in bytes.
    pub page_cache: usize,
    /// Set this on a node that has lost its votes, in milliseconds since 1970. It then does not
    /// vote in epochs that began before this time, since it may have voted there already.
    pub votes_from: Option<u64>,
}

impl ChainConfig {
    /// The default settings, apart from these three.
    pub fn new(genesis: Genesis, key: NodeKey, peers: Vec<Peer>) -> Self {
        Self {
            genesis,
            key,
            peers,
            addresses: Vec::new(),
            followers: Vec::new(),
            pacing: Pacing::default(),
            timeouts: Timeouts::default(),
            limits: BlockLimits::default(),
            mempool: MempoolLimits::default(),
            retention: Retention::default(),
            clock_drift: Duration::from_secs(5),
            clock_offset: 0,
            page_cache: 16 << 20,
            votes_from: None,
        }
    }
}

/// The configuration of a node in its own process.
#[derive(Clone, Debug)]
pub struct Config {
    /// The chain and the settings for it.
    pub chain: ChainConfig,
    /// The folder for all data of the node. Only one process at a time may use it.
    pub directory: PathBuf,
    /// The address on which it listens for peers.
    pub listen: SocketAddr,
    /// The number of threads that run the node.
    pub threads: usize,
}
