//! A member's blockchain node: consensus, indexing, encrypted storage and the custodian.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! It runs the [rules](Rules) of the ledger on the [engine](medveil_engine), with an [index](Index)
//! of the chain for searches. All files of a member are in one [folder](Folder). A new
//! [network](Members) has such a folder for each member.
//!
//! ```no_run
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! use medveil_node::{Folder, Members, clock};
//!
//! let members = Members::parse(&std::fs::read_to_string("members.toml")?)?;
//! members.create("network".as_ref(), clock::now_ms())?;
//! let opened = Folder::new("network/hospital-1").open(clock::now_ms())?;
//! let node = opened.start(clock::now_ms(), 0).await?;
//! println!("{:?}", node.readiness().await);
//! # Ok(()) }
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | [`folder`], [`config`] | a member's folder and its settings |
//! | [`card`], [`network`] | a member's public keys and how it joins; a new network |
//! | `datasets` | sources that were added by command |
//! | [`documents`] | descriptions of datasets, applications, and who may read them |
//! | [`staff`], [`oidc`] | the names of account holders; the settings of single sign-on |
//! | [`keys`], [`account_key`] | keys in files and tokens |
//! | [`marker`] | checks that a data folder belongs to this node |
//! | `start_count`, `disk_check` | checks before a start: lost votes and full disks |
//! | [`node`], [`rules`] | a running node; the ledger as the engine's state machine |
//! | [`read`], [`index`] | records of the state; lists and searches of everything on the chain |
//! | [`readiness`], [`clock`] | whether the node follows the chain and has the right time |
//! | `voting`, `open_challenges` | which validators vote; deadlines that keep the chain awake |
//! | [`warnings`] | problems that will soon stop the node |
//! | [`backup`], [`Degraded`] | backups of a folder; losses that a restore has left |
//! | [`status`], [`control`] | reports of the node; commands from its own machine |
//! | [`OperatorToken`] | how local programs prove themselves to the HTTP API |
//! | [`cases`], `json_file` | incident statements; their files |
//! | [`alerts`] | early warning of misuse |
//! | `duties`, `notifications` | what waits for people; telling them by e-mail and webhook |
//! | [`agent`] | the node's account, which acts on the ledger |
//! | [`services`], [`custody`], [`custodian`] | the services that use the account |
//! | [`delivery`] | whether the releases of a grant are made, wait or have failed |
//! | [`sources`] | whether the custodian can read the sources of its datasets |
//! | `attestations` | whether a node or a person has attested a destruction |
//! | `mutex` | locks that outlive a panic |
//! | [`stores`], `files` | the folders or buckets for shards; private files that survive a crash |
//! | [`refusal`] | the errors of all this, in both languages |

pub mod account_key;
pub mod agent;
pub mod alerts;
mod attestations;
pub mod backup;
pub mod card;
pub mod cases;
pub mod clock;
pub mod config;
#[cfg(unix)]
pub mod control;
pub mod custodian;
pub mod custody;
mod datasets;
mod degraded;
pub mod delivery;
mod disk_check;
pub mod documents;
pub mod duties;
mod files;
pub mod folder;
pub mod index;
mod json_file;
pub mod keys;
pub mod marker;
mod mutex;
pub mod network;
pub mod node;
mod notifications;
pub mod oidc;
mod open_challenges;
pub mod read;
pub mod readiness;
mod records;
pub mod refusal;
pub mod rules;
pub mod services;
pub mod sources;
pub mod staff;
mod start_count;
pub mod status;
pub mod stores;
mod voting;
pub mod warnings;

pub use account_key::{AccountKey, TokenPlace};
pub use agent::Agent;
pub use alerts::Alerts;
pub use card::Card;
pub use config::Settings;
pub use custody::Custody;
pub use degraded::Degraded;
pub use folder::{Folder, Opened};
pub use index::Index;
pub use keys::KeyFile;
pub use medveil_protocol::OperatorToken;
pub use network::Members;
pub use node::{Config, Node, StartError};
pub use notifications::Undelivered;
pub use readiness::Unready;
pub use refusal::Refusal;
pub use rules::{OwnPacing, Rules};
pub use services::Services;
pub use stores::Stores;
pub use warnings::Warning;
