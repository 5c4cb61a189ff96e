//! Custody: a member's part in encrypted distributed storage.
//!
//! ```text
//!  final events  --> ceremony   makes and reshares the committee's key --> committee.post
//!                --> release    posts partials for granted requests    --> custody.post-partial
//!                               destroys objects                       --> destruction.attest
//!  shards       <--> upkeep     checks and rebuilds this member's shards, with other members' help
//!  HTTP          --> shards     checks the signer (auth), sends and receives segments
//!  owner, reader --> client     puts an object into custody (deposit), or fetches it (fetch)
//! ```
//!
//! A node acts only on final events, in the order of the chain. It saves the place of an event
//! after the work is on the ledger or on the disk, and repeating the work changes nothing. So a
//! crash at any moment neither loses nor repeats anything. `crates/chain/vault/README.md` describes
//! custody as a whole.
//!
//! | module | subject |
//! |---|---|
//! | [`auth`] | signatures of requests between members |
//! | `ceremony`, [`session`] | making the committee's key over the ledger |
//! | `local_client` | the [`CustodyClient`] of owners and readers within a node |
//! | `deposit`, `fetch` | putting objects into custody, and fetching them |
//! | `progress`, `error` | the state files of both, which survive interruptions; their errors |
//! | `front_desk` | paper forms and invitations, for this member's staff |
//! | `care` | referral codes and care views, between a doctor's node and the source |
//! | `health` | the number of further losses that an object can bear |
//! | `job_messages` | the sealed messages of jobs, on their way between members |
//! | `recipient_accounts` | what each recipient has of this member's datasets |
//! | `job_reviews` | held answers of jobs, for this member's reviewers |
//! | `peers`, `plans` | requests to other members' nodes; the plans of their contracts |
//! | `documents`, `search` | documents between members; finding a member that has a file |
//! | `deletions` | the lists of withdrawn patients, from their owners to their recipients |
//! | `recipient` | decrypting releases and answers for a browser |
//! | `release`, `release_list` | partials for granted requests; the keys that may be released |
//! | `secrets` | this member's key, share and seeds |
//! | `shards`, `shard_exchange` | the shards of this member; access to those of the others |
//! | `studies`, `evaluation`, `sums` | making the keys of studies; using this member's shares |
//! | `surveillance` | syndrome counts, from hospitals to the health office |
//! | `upkeep` | regular checks and repairs |

pub mod auth;
pub(crate) mod care;
mod ceremony;
mod deletions;
mod deposit;
mod documents;
mod error;
mod evaluation;
mod fetch;
mod front_desk;
mod health;
mod job_messages;
mod job_reviews;
mod local_client;
mod peers;
mod plans;
mod previews;
mod progress;
mod recipient;
mod recipient_accounts;
mod release;
mod release_list;
mod search;
mod secrets;
pub mod session;
mod shard_exchange;
mod shards;
mod statements;
mod studies;
mod sums;
pub mod surveillance;
mod upkeep;

use std::{
    collections::BTreeMap,
    fmt,
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard},
};

use chacha20::ChaCha20Rng;
use medveil_custodian::PlanStore;
use medveil_ledger::{
    ChainId, CustodyId, OrganisationId, Versioned,
    state::{custody::Custody as Registered, validators::Address},
};
use medveil_vault::{
    Digest, ObjectId,
    committee::{Identity, KeyShare},
    envelope::Subject,
    keys::Passphrase,
    store::MemberStore,
    upkeep::Placement,
};
use rand_core::SeedableRng as _;
use tokio::{
    sync::{mpsc, watch},
    task::JoinHandle,
};
use zeroize::Zeroizing;

use crate::{
    Agent, Refusal, clock, config, documents::DocumentStore, files::create_private, mutex::lock,
};

pub use deposit::{Deposit, Deposited, deposit, deposit_from};
pub use error::CustodyError;
pub use evaluation::EvaluationError;
pub(crate) use fetch::fetch_own;
pub use fetch::{Fetch, Fetched, fetch, fetch_into};
pub use job_messages::MessageError;
pub use local_client::LocalCustodyClient;
pub use medveil_protocol::custody::{
    CustodyClient, CustodyClientError, ObjectHealth, Offered, Roster, ShardCheck,
};
pub use peers::PeerError;
pub use previews::Reviewers;
pub use recipient::Download;
pub use shards::{ShardError, Shards};
pub use studies::StudyError;

use auth::{AuthError, Caller, Line, Nonces};
use peers::Peers;
use release_list::ReleaseListFile;
use secrets::Secrets;
use shards::Incoming;

/// A member's part in custody. Clones are handles on the same one.
#[derive(Clone)]
pub struct Custody(Arc<Inner>);

struct Inner {
    agent: Agent,
    secrets: Secrets,
    store: MemberStore,
    release_list: Mutex<ReleaseListFile>,
    ceremony_results: watch::Sender<CeremonyResults>,
    peers: Peers,
    nonces: Nonces,
    incoming: Incoming,
    settings: config::Custody,
    plans: PlanStore,
    folder: crate::Folder,
    /// Its lock also lets the front desk serve one request at a time.
    patients: Arc<tokio::sync::Mutex<medveil_custodian::front_desk::PatientIndex>>,
    care: care::Care,
    preview: previews::Running,
    documents: DocumentStore,
    surveillance: surveillance::Surveillance,
    tickets: Mutex<recipient::Tickets>,
    /// Files that no member had, with the time of the search.
    failed_searches: Mutex<BTreeMap<medveil_ledger::Digest, std::time::Instant>>,
    /// Objects that must be checked soon.
    checks: mpsc::UnboundedSender<Subject>,
    /// The result of the last check of each object.
    checked: Mutex<BTreeMap<(ObjectId, u64), ShardCheck>>,
    /// When the loss of a shard was last noted on the ledger.
    loss_noted: Mutex<Option<tokio::time::Instant>>,
    /// Held while the destruction of retired versions is noted on the ledger.
    noting_retired: tokio::sync::Mutex<()>,
}

impl fmt::Debug for Custody {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Custody").field("secrets", &self.0.secrets).finish_non_exhaustive()
    }
}

/// The results of ceremonies, as far as this node has read the chain.
#[derive(Clone, Default)]
struct CeremonyResults {
    /// Whether everything that the node knew at its start has been read.
    read: bool,
    rosters: Vec<Arc<Roster>>,
    /// This member's share in the last committee.
    share: Option<Arc<KeyShare>>,
}

/// A background service, with its name.
pub(crate) type Task = (&'static str, JoinHandle<()>);

/// The configuration of custody.
pub(crate) struct Config {
    /// The folder of secrets, `keys/custody`.
    pub(crate) secrets: PathBuf,
    /// The passphrase that locks them, if the node's key is locked.
    pub(crate) passphrase: Option<Passphrase>,
    /// The folder of notes about shards, `data/custody`.
    pub(crate) data: PathBuf,
    /// The store of the shards: the same folder or a bucket.
    pub(crate) store: MemberStore,
    /// The HTTP addresses of other members.
    pub(crate) members: BTreeMap<OrganisationId, Address>,
    /// The limits.
    pub(crate) settings: config::Custody,
    /// The plans of contracts.
    pub(crate) plans: PlanStore,
    /// The member's folder.
    pub(crate) folder: crate::Folder,
}

impl Custody {
    /// Opens the member's store and secrets and starts its services. Call it within a tokio
    /// runtime.
    pub(crate) fn start(agent: Agent, config: Config) -> Result<(Self, Vec<Task>), Refusal> {
        let secrets = Secrets::open(config.secrets, config.passphrase)?;
        create_private(&config.data)?;
        let release_list = ReleaseListFile::open(config.data.join("willing"))?;
        let incoming = Incoming::open(config.data.join("unregistered"))?;
        let peers = Peers::new(agent.clone(), config.members);
        let (checks, queue) = mpsc::unbounded_channel();
        let custody = Self(Arc::new(Inner {
            agent,
            secrets,
            store: config.store,
            release_list: Mutex::new(release_list),
            ceremony_results: watch::Sender::new(CeremonyResults::default()),
            peers,
            nonces: Nonces::default(),
            incoming,
            settings: config.settings,
            plans: config.plans,
            folder: config.folder,
            patients: Arc::default(),
            care: care::Care::default(),
            preview: previews::Running::default(),
            documents: DocumentStore::new(config.data.with_file_name("documents")),
            surveillance: surveillance::Surveillance::new(&config.data.with_file_name("documents")),
            tickets: Mutex::default(),
            failed_searches: Mutex::default(),
            checks,
            checked: Mutex::default(),
            loss_noted: Mutex::default(),
            noting_retired: tokio::sync::Mutex::default(),
        }));
        let tasks = vec![
            ("key ceremonies", tokio::spawn(ceremony::run(custody.clone()))),
            ("key releases", tokio::spawn(release::run(custody.clone()))),
            ("studies", tokio::spawn(studies::run(custody.clone()))),
            ("care indexes", tokio::spawn(care::run(custody.clone()))),
            ("surveillance", tokio::spawn(surveillance::run(custody.clone()))),
            ("custody upkeep", tokio::spawn(upkeep::run(custody.clone(), queue))),
        ];
        Ok((custody, tasks))
    }

    /// Deletes this member's shards of an object whose destruction the custodian attests. Returns
    /// the number of segments and their bytes.
    pub(crate) async fn shred_object(&self, object: CustodyId) -> Result<(u64, u64), String> {
        release::shred(self, object).await
    }

    /// The account with which the node acts.
    pub fn agent(&self) -> &Agent {
        &self.0.agent
    }

    /// The organisation that runs the node.
    pub fn organisation(&self) -> OrganisationId {
        self.0.agent.organisation()
    }

    /// The present committee; `None` until the first ceremony is finished.
    pub fn roster(&self) -> Option<Arc<Roster>> {
        self.0.ceremony_results.borrow().rosters.last().cloned()
    }

    /// Whether this node has its share of the committee's key.
    pub fn has_share(&self) -> bool {
        self.0.ceremony_results.borrow().share.is_some()
    }

    fn chain(&self) -> ChainId {
        self.0.agent.node().rules().chain()
    }

    /// Returns the signer of a request to this node. `path` includes the query, and the header is
    /// [`auth::REQUEST_HEADER`].
    ///
    /// # Errors
    /// [`AuthError`] if the request cannot be trusted.
    pub async fn authenticate(
        &self,
        method: &str,
        path: &str,
        body: &[u8],
        header: Option<&str>,
    ) -> Result<Caller, AuthError> {
        let line = Line { chain: self.chain(), method, path, receiver: self.organisation(), body };
        auth::check_request(self.agent().node(), &self.0.nonces, &line, header, clock::now_ms())
            .await
    }

    /// The header [`auth::ANSWER_HEADER`] of the answer to a request.
    ///
    /// # Errors
    /// [`Refusal`] if the account's key does not sign.
    pub fn sign_answer(
        &self,
        caller: &Caller,
        status: u16,
        body: &[u8],
    ) -> Result<String, Refusal> {
        let agent = self.agent();
        auth::sign_answer(&caller.request, status, body, agent.account(), |digest| {
            agent.sign(digest)
        })
    }

    /// Waits until all ceremonies that the node knew at its start have been read. `false` means
    /// that the services are ending.
    pub(crate) async fn caught_up(&self) -> bool {
        let mut results = self.0.ceremony_results.subscribe();
        tokio::select! {
            read = results.wait_for(|results| results.read) => read.is_ok(),
            () = self.0.agent.closed() => false,
        }
    }

    /// The holder of each shard. It follows from the committee at the height at which the object
    /// was registered, and from all later committees. Without a height, the present committee
    /// decides.
    fn placement(
        &self,
        subject: &Subject,
        total: u8,
        registered: Option<u64>,
    ) -> Option<Placement> {
        let results = self.0.ceremony_results.borrow();
        let rosters = &results.rosters;
        let first = match registered {
            Some(height) => rosters.iter().rposition(|roster| roster.height <= height)?,
            None => rosters.len().checked_sub(1)?,
        };
        let members = |roster: &Roster| roster.members.values().copied().collect();
        let mut placement = Placement::new(&subject.object, &members(&rosters[first]), total);
        for roster in &rosters[first + 1..] {
            placement = placement.after(&subject.object, &members(roster)).0;
        }
        Some(placement)
    }

    /// The organisations that hold the shards.
    fn holders(
        &self,
        subject: &Subject,
        total: u8,
        registered: Option<u64>,
    ) -> BTreeMap<u8, Option<OrganisationId>> {
        let Some(placement) = self.placement(subject, total, registered) else {
            return (0..total).map(|shard| (shard, None)).collect();
        };
        let results = self.0.ceremony_results.borrow();
        let roster = results.rosters.last();
        let organisation = |member| roster.and_then(|roster| roster.organisation(&member));
        placement
            .holders()
            .into_iter()
            .map(|(shard, member)| (shard, member.and_then(organisation)))
            .collect()
    }

    fn release_list(&self) -> MutexGuard<'_, ReleaseListFile> {
        lock(&self.0.release_list)
    }
}

/// The identity to which the key of a version is wrapped. Everybody can compute it from the ledger.
pub fn identity(chain: ChainId, object: CustodyId, registered: &Versioned<Registered>) -> Identity {
    let subject = subject(object, registered.version);
    let Registered { manifest, policy, .. } = &registered.value;
    Identity::new(&Digest(chain.0), &subject, &Digest(manifest.0), &Digest(policy.0))
}

/// A version of an object in the types of the vault.
pub fn subject(object: CustodyId, version: u64) -> Subject {
    Subject { object: ObjectId(object.0), version }
}

/// Random bytes from the system.
fn random<const N: usize>() -> Result<Zeroizing<[u8; N]>, Refusal> {
    let mut bytes = Zeroizing::new([0; N]);
    getrandom::fill(bytes.as_mut_slice())
        .map_err(|error| Refusal::NoRandomness { error: error.to_string() })?;
    Ok(bytes)
}

/// A random generator that is seeded by the system.
pub(crate) fn rng() -> Result<ChaCha20Rng, Refusal> {
    Ok(ChaCha20Rng::from_seed(*random::<32>()?))
}

#[cfg(test)]
mod tests;
