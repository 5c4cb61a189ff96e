//! The consortium blockchain's state machine: membership, consents, smart contracts and the audit
//! log.
//!
//! **For users** of `medveil-client`, who build transactions and read state with these types.
//!
//! [`execute_block`] takes a block's transactions and the state before it. It returns the changes
//! of the state, the outcome of each transaction, and the events. The result is the same on every
//! replica. For this reason, the crate uses no clock, random numbers, floating-point numbers or
//! hash-ordered maps, and does no I/O.
//!
//! ```text
//!  bytes --Transaction::decode--> --verify_signatures--> Verified
//!
//!  Verified -------------------------+
//!                                    +--execute_block--> writes · receipts · events
//!  Snapshot: the state before -------+                   · next validators
//!  the block (missing keys are
//!  reported, never awaited)          if refused: the nonce is used, the reason is recorded
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | [`transaction`] | transactions |
//! | [`signature`], [`public_key`], [`passkeys`] | signatures of transactions, and their keys |
//! | [`execute`] | the transactions that a block may have, and their execution |
//! | `call` | one transaction while it runs: its caller, and the state that it sees |
//! | [`action`] | the actions of members and patients, one file each |
//! | [`extension`] | the envelope of actions added since rules 3 |
//! | [`measure`] | the measures on which members vote, one file each |
//! | [`governance`] | counting votes |
//! | [`vocabulary`], [`terms`], [`template`] | the words of consents, contracts and requests |
//! | [`decision`], [`policy`] | whether a request is granted; the policies of its contract |
//! | [`view`] | the stage of a contract, request or release, and what an account may do next |
//! | `charge`, [`fen`] | what a use costs, and who gets it; amounts |
//! | `withdrawal` | the consequences of a change of consents |
//! | `border` | whether data may leave the country |
//! | [`answer_rules`] | the rules of a contract for the answers of jobs |
//! | [`state`] | the records of the state and their keys, one file each |
//! | [`event`], [`refusal`] | events for people; named reasons of refusals |
//! | [`role`] | the roles of organisations and accounts, and what they may do |
//! | [`x509`] | certificates of organisations' SM2 keys |
//! | [`genesis`] | the beginning of a chain |
//! | [`id`], [`bounded`] | ids and names; collections with bounds |
//! | [`encoding`] | the canonical encoding |
//!
//! `docs/spec/` describes the rules in words.
//!
//! # Example
//! ```
//! use medveil_ledger::action::AuditNotarise;
//! use medveil_ledger::state::trail::{Reason, Step};
//! use medveil_ledger::*;
//!
//! // The key of an administrator, and a consortium with one hospital.
//! let key = SigningKey::ed25519([7; 32]);
//! let genesis = Genesis::from_toml(&format!(r#"
//!     chain = "example"
//!     time-ms = 1767225600000
//!     [relying-party]
//!     id = "wallet.example.cn"
//!     origins = ["https://wallet.example.cn"]
//!     [parameters]
//!     min-validators = 1
//!     [[member]]
//!     organisation = "hospital-1"
//!     name = "第一医院"
//!     role = "hospital"
//!     accounts = {{ "{}" = "administrator" }}
//!     seat.key = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"
//!     seat.address = "10.0.0.1:7001"
//! "#, key.public()))?;
//! let (chain, state) = (genesis.chain_id(), genesis.writes());
//!
//! // The administrator notes that a record was captured. The details stay in the hospital.
//! let body = Body {
//!     chain,
//!     account: AccountId::derive(chain, &key.public()),
//!     signer: key.public(),
//!     nonce: 0,
//!     expires: 100,
//!     action: AuditNotarise {
//!         object: ObjectRef::external(Digest([1; 32])),
//!         step: Step::Capture,
//!         reason: Reason::Treatment,
//!         details: Digest([2; 32]),
//!     }
//!     .into(),
//! };
//! let transaction = Transaction::decode(&body.sign(&key).encode())?;
//! let transaction = Verified::check(transaction, &genesis.relying_party)?;
//!
//! let block =
//!     BlockContext { chain, height: 1, epoch: 0, time_ms: 1_767_225_601_000, epoch_end: false };
//! let outcome = execute_block(&block, &[transaction], &state)?;
//! assert_eq!(outcome.receipts[0].outcome, Outcome::Applied);
//! assert_eq!(outcome.events[0].kind, "audit.notarised");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod action;
pub mod answer_rules;
mod border;
pub mod bounded;
mod call;
mod charge;
pub mod decision;
pub mod encoding;
pub mod event;
pub mod execute;
pub mod extension;
mod facts;
pub mod fen;
pub mod genesis;
pub mod governance;
pub mod id;
#[cfg(feature = "schema")]
mod json_schema;
pub mod measure;
pub mod passkeys;
pub mod policy;
pub mod public_key;
pub mod refusal;
pub mod role;
pub mod signature;
pub mod state;
pub mod template;
pub mod terms;
pub mod transaction;
pub mod view;
pub mod vocabulary;
mod withdrawal;
pub mod x509;

pub use action::Action;
pub use encoding::{Canonical, DecodeError};
pub use event::Event;
pub use execute::{
    AdmissionError, BlockContext, BlockOutcome, ExecuteError, Inadmissible, Outcome, Receipt,
    admissible, block_reads, execute_block, propose_block, reads, try_action,
};
pub use facts::Facts;
pub use genesis::Genesis;
pub use id::{
    AccessId, AccountId, CertificateId, ChainId, ChallengeId, ConsentId, ContractId, CustodyId,
    DatasetId, Digest, IncidentId, IssuerId, ObjectKind, ObjectRef, OrganisationId, ReleaseId,
    RequestId, Slug,
};
pub use measure::Measure;
pub use medveil_words::Text;
pub use public_key::{PublicKey, Suite};
pub use refusal::{Fact, FactValue, Named, Refusal};
pub use signature::{RelyingParty, Signature, SignatureRefusal, SigningKey, verify_signatures};
pub use state::key::Key;
pub use state::{Missing, Snapshot, Versioned};
pub use transaction::{Body, MAX_TRANSACTION_BYTES, Transaction, Verified};
