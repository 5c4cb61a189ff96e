//! A client of a Medveil node: ledger queries, transactions and encrypted storage.
//!
//! **For users** who write programs that talk to a node.
//!
//! The `medveil` command is built on this crate. All calls block, and nothing is printed. A client
//! trusts its node, so use the node of your own organisation. [`Client::get_evidence`] returns
//! proofs that need no such trust. `docs/dev/api.md` lists the paths, and [`protocol`] has the
//! types of their responses.
//!
//! # Example
//! ```no_run
//! use medveil_client::{AccountKey, Client, Signer, protocol::Record};
//! use medveil_ledger::state::dataset::Dataset;
//!
//! let key = AccountKey::open("administrator.key".as_ref())?;
//! let signer = Signer::connect(Client::new("http://127.0.0.1:8080")?, key)?;
//! for dataset in signer.client().list_all::<Record<Dataset>>("/api/v1/datasets")? {
//!     println!("{}: {} records", dataset.value.label, dataset.value.fingerprint.count);
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `examples/notarise.rs` is a whole program that signs a transaction.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `client` | [`Client`]: HTTP requests, TLS, retries, and reads that never go back in time |
//! | `typed` | its methods that return the types of [`protocol`] |
//! | `documents` | its methods for the catalogue and applications |
//! | `session` | [`Identity`]: signing in when a node asks for it |
//! | `signer` | [`Signer`]: nonces, signatures, and waiting until a transaction is final |
//! | `ledger` | [`HttpLedger`]: the state by its keys, for auditors and custodians |
//! | `custody` | [`HttpCustodyClient`]: storing and fetching objects in custody |
//! | `error` | [`ClientError`]: the reasons why a request fails |

mod client;
mod custody;
mod documents;
mod error;
mod ledger;
mod operator;
mod session;
mod signer;
#[cfg(test)]
mod test_node;
mod typed;

pub use client::{AccountState, Client, Seen, Status};
pub use custody::{HttpCustodyClient, Submitter};
pub use error::{AddressError, ClientError, Problem};
pub use ledger::HttpLedger;
pub use medveil_protocol::{self as protocol, AccountKey, session_digest};
pub use session::{Identity, Key};
pub use signer::{Delay, RuleRefusal, Signer, SignerError};
