//! BFT consensus, networking and authenticated storage for a deterministic state machine.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! This is the only crate that runs commonware. It receives the rules as an
//! [`Arc<dyn StateMachine>`](StateMachine), so a change of the rules does not compile it again. It
//! returns [`Engine`], a running node, whose interface has only plain types.
//!
//! ```text
//!  submit --> mempool <--> gossip                  network (authenticated, members only)
//!               |                                    ^
//!            propose --> gate ------> consensus <----+   one engine per epoch
//!               |                          |
//!         StateMachine::execute      final blocks --> archive of blocks and certificates
//!               |                          |                 |
//!             state (QMDB) <-- apply ------+                 +--> blocks(from), finality, evidence
//! ```
//!
//! # Guarantees
//!
//! - If fewer than a third of the validators are faulty, no two honest nodes apply different blocks
//!   at the same height.
//! - If more than two thirds run and can communicate, blocks become final. If they are slow, the
//!   timeouts grow by up to two minutes.
//! - Final blocks survive a crash at any moment. A crashed validator does not contradict its
//!   earlier votes, as long as it still has its folder.
//! - A node halts if its execution differs from the commitments of a final block: see
//!   [`StateMachine`].
//!
//! # Example
//!
//! ```no_run
//! # async fn example(
//! #     genesis: medveil_chain::Genesis,
//! #     machine: std::sync::Arc<dyn medveil_engine::StateMachine>,
//! # ) -> Result<(), Box<dyn std::error::Error>> {
//! use medveil_engine::{ChainConfig, Config, Engine, NodeKey};
//!
//! let chain = ChainConfig::new(genesis, NodeKey::from_seed([7; 32]), vec![]);
//! let config = Config {
//!     chain,
//!     directory: "data".into(),
//!     listen: "127.0.0.1:7000".parse()?,
//!     threads: 2,
//! };
//! let engine = Engine::start(config, machine, None)?;
//! let mut blocks = engine.blocks(1).await;
//! while let Some(block) = blocks.next().await {
//!     println!("{} transactions at height {}", block.body().transactions.len(), block.height());
//! }
//! # Ok(()) }
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `engine`, `service` | a node in this process, and the requests to it |
//! | [`node`], `config` | how the actors of a node are put together, and their configuration |
//! | `machine`, `execution` | the interface to the rules; calls of it with the state loaded |
//! | `mempool`, `admission` | transactions that wait for a block; the checks before they may wait |
//! | `gossip`, `journal` | passing transactions on to other members; storing them on disk |
//! | `application`, `gate` | making and checking blocks; when to propose and when not to vote |
//! | `orchestrator`, `epochs` | one consensus engine for each epoch; the validators of each epoch |
//! | `backoff`, `extended` | longer timeouts for slow validators; the runtime that applies them |
//! | `rest`, `wake_calls` | the pause of an idle chain; ending it at the other members |
//! | `turnout` | which validators really vote |
//! | `links` | the changes of the validators since genesis |
//! | `peers` | the peers that may connect |
//! | `store` | the state's database |
//! | `archive`, `past` | recent blocks and certificates; all earlier ones |
//! | `tip` | the last final block whose state is applied |
//! | `snapshot`, `history` | a state with its proof in one file; the blocks before it |
//! | `idle_chain` | a long chain for benchmarks |

mod admission;
mod application;
mod archive;
mod backoff;
mod config;
// This module makes commonware's generic code concrete, which takes minutes to compile. Unit tests
// do not start a node, so they leave it out.
#[cfg(not(test))]
mod engine;
mod epochs;
mod execution;
mod extended;
mod gate;
mod gossip;
mod history;
#[cfg(not(test))]
mod idle_chain;
mod journal;
mod links;
mod machine;
mod mempool;
pub mod node;
mod orchestrator;
mod past;
mod peers;
mod rest;
mod service;
mod snapshot;
mod store;
mod tip;
mod turnout;
mod wake_calls;

pub use config::{BlockLimits, ChainConfig, Config, NodeKey, Pacing, Retention, Timeouts};
#[cfg(not(test))]
pub use engine::{Blocks, Engine, StartError};
#[cfg(not(test))]
pub use idle_chain::IdleChain;
pub use machine::{
    BlockContext, Executed, Key, Missing, Mode, Peer, Refusal, StateMachine, StateSnapshot, Stop,
    TransactionInfo,
};
pub use mempool::{MAX_TRANSACTION_BYTES, MempoolLimits, MempoolStatus, NotQueued, Whereabouts};
pub use rest::AWAKE_INTERVAL;
pub use service::{PeerStatus, ProveError, Request, Status, SubmitError, Values};
pub use snapshot::{Snapshot, SnapshotError};
pub use turnout::Turnout;
