//! What a Medveil node and its clients share: the requests and responses of the HTTP API, account
//! keys, and the interfaces to the ledger and to custody.
//!
//! **For users** of `medveil-client`, whose requests and responses are these types.
//!
//! The node serialises these types, clients deserialise them, and the OpenAPI description is
//! derived from them (feature `schema`). A response may gain members in a later version, so
//! responses are `#[non_exhaustive]` and ignore unknown members.
//!
//! ```
//! use medveil_ledger::state::export::Outflow;
//! use medveil_protocol::Record;
//!
//! let json = r#"{"id": "hospital-1", "version": 2, "height": 40, "time_ms": null, "versions": 2,
//!                "value": {"year": 2026, "ordinary": 120, "sensitive": 8}}"#;
//! let outflow: Record<Outflow> = serde_json::from_str(json)?;
//! assert_eq!(outflow.value.sensitive, 8);
//! # Ok::<(), serde_json::Error>(())
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `endpoints`, `paths` | the table of endpoints; their paths for clients |
//! | `record`, `list`, `proof`, `problem` | envelopes of responses; errors |
//! | `block`, `transaction`, `event`, `audit` | the chain and its audit trails |
//! | `request`, `patient`, `study`, `alert` | data requests, patients, studies, misuse alerts |
//! | `contract`, [`front_desk`] | titles and plans of contracts; paper forms and invitations |
//! | [`card`], `case`, `backup` | members' public keys; incident statements; the backup history |
//! | `care` | referral codes, and a doctor's view of one patient |
//! | `recipient_account` | all that a recipient has of a dataset |
//! | `job_review`, `duty` | answers that await output checking; what waits for a person |
//! | `session`, `staff`, [`status`] | signing in; the staff directory; the node's own state |
//! | `voting` | which validators vote |
//! | [`custody`] | the custody interface, its messages and request signatures |
//! | [`document`], `catalogue`, `application` | what the ledger binds by salted digests |
//! | `profile`, `overview` | the protected figures of a dataset; who sends what to whom |
//! | `surveillance` | syndrome counts, and the health office's view |
//! | [`choices`] | a person's decisions, and the rule that combines them |
//! | [`reader`] | reading the ledger's state by key |
//! | `account_key`, [`keys`], `operator_token`, `refusal` | credentials, and their errors |
//! | `message`, `system` | how messages are declared; the clock and atomic file writes |

mod account_key;
mod alert;
mod application;
mod audit;
mod backup;
mod block;
pub mod card;
pub mod care;
mod case;
mod catalogue;
pub mod choices;
mod contract;
pub mod custody;
pub mod document;
mod duty;
mod endpoints;
pub mod enrolment;
mod event;
pub mod front_desk;
mod holder;
mod hosting;
mod job_review;
pub mod keys;
mod list;
mod message;
mod operator_token;
mod overview;
pub mod paths;
mod patient;
mod preview;
mod problem;
mod profile;
mod proof;
pub mod reader;
mod recipient;
mod recipient_account;
mod record;
mod refusal;
pub mod register;
mod request;
mod session;
mod staff;
pub mod status;
mod study;
pub mod surveillance;
mod system;
mod transaction;
mod view;
mod voting;

pub use account_key::{AccountKey, TokenPlace};
pub use alert::{Alert, AlertDetail, Dismissal};
pub use application::{Application, Attachment, CommitteeVote, Dossier, VoteReason};
pub use audit::{AuditEntry, AuditValue, Trail, TrailItem};
pub use backup::Backup;
pub use block::{Block, BlockSummary};
pub use case::{CaseFile, CaseRevision};
pub use catalogue::{CatalogueEntry, Description, UnmappedShare, Variable, Years};
pub use contract::{ContractPlan, ContractTitle};
pub use custody::{Committee, Partials};
pub use duty::{Duty, DutyKind};
pub use event::Event;
pub use holder::{Attestation, DeletionList, DeletionListRequest};
pub use hosting::{HostedProject, OpenRun, RunnerCall, RunnerMessage, RunnerReply, RunnerReport};
pub use job_review::{HeldAnswer, HoldReason, SmallSelections};
pub use list::List;
pub use medveil_ledger::Facts;
pub use message::Empty;
pub use operator_token::OperatorToken;
pub use overview::{
    Activity, CountRange, CountedEvent, DataFlow, MonthlyCounts, OverdueDeletion, Overview,
};
pub use patient::{Earning, Earnings, EnrolmentSignIn, Inclusion, PatientConsents, StudySummary};
pub use preview::{
    CONFIRM_DICTIONARY, DraftContract, PreviewVerdict, Previews, QueryTrial, ReleasePreview,
    ReleaseStatement,
};
pub use problem::Problem;
pub use profile::{CommonRange, CommonValue, DatasetProfile, VariableProfile};
pub use proof::{EVIDENCE_MAGIC, MAX_EVIDENCE_BYTES, Proof, WithProof};
pub use recipient::{AnswerKey, AnswerKeyRequest, CohortCount, DownloadKeys, EncodedDocument};
pub use recipient_account::{Disclosed, Disclosure, RecipientAccount};
pub use record::{
    AccountRecord, BookBalance, Created, InForce, OutflowRecord, ProposalRecord, Record,
    SandboxRecord, StateValue, TariffRecord, WithBook, WithNonce, WithRecords, WithStatus,
    WithThisYear,
};
pub use refusal::Refusal;
pub use request::{
    DatasetDelivery, Delivery, DeliveryStatus, Forecast, ForecastRequest, RequestRecord,
    WithDelivery,
};
pub use session::{
    Passkey, Session, SessionChallenge, SessionToken, SignIn, Visitor, session_digest,
};
pub use staff::{Person, StaffAccount};
pub use status::{Liveness, NodeStatus, Notice, Readiness, Source};
pub use study::{Study, StudyCeremony, StudyKey};
pub use transaction::{
    ActionFields, BatchError, BatchResult, BatchResults, Included, Outcome, Refused, Submission,
    Transaction, TransactionState, Waiting,
};
pub use view::{ListedContract, ListedRelease, OfferedStep, RefusedStep, View, WithStage};
pub use voting::{Voter, VoterState, Voting};

/// Shared with the other crates of this workspace. Not a stable interface.
pub mod internal {
    pub use crate::message::Message;
    pub use crate::refusal::{line_at, parse_toml, toml_fault};
    pub use crate::system::{now_ms, replace};
}
