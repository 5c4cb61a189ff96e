//! Referrals between nodes: a doctor's node asks the patient's hospital, which answers from its
//! own records.
//!
//! Requests between nodes are signed but not encrypted, so an answer is sealed to a one-time key.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use medveil_custodian::Settings;
use medveil_custodian::care::{CareDesk, CareError, Code, Subject, Viewer, update_index};
use medveil_ledger::state::care::allows_views;
use medveil_ledger::state::contract::{Contract, Standing};
use medveil_ledger::state::{account::Account, dataset::Dataset};
use medveil_ledger::vocabulary::{DataClass, Purpose};
use medveil_ledger::{AccountId, ContractId, DatasetId, Digest, OrganisationId, Slug};
use medveil_protocol::build;
use medveil_protocol::care::{CareView, Referral, ReferralSlip};
use medveil_vault::committee::{OneTimeSecret, SealKey, Sealed};
use serde::{Deserialize, Serialize};
use tokio::{runtime::Handle, task::spawn_blocking};

use super::{Custody, lock, random, rng};
use crate::custodian::NodeLedger;
use crate::index::{EventFilter, Place};

/// The folder of the indexes, within the node's data. They can be made again.
pub(crate) const INDEXES: &str = "care";

const PATH: &str = "/internal/v1/care";
const PURPOSE: &str = "medveil/care-transfer/1";

/// An account may enter so many wrong codes within [`TRIES_WINDOW`].
const MAX_TRIES: usize = 5;
const TRIES_WINDOW: Duration = Duration::from_secs(15 * 60);

/// The time after which an index that failed is tried again.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// What a node remembers about referrals.
#[derive(Default)]
pub(super) struct Care {
    /// The last event that was read, and the care contracts with own datasets, the newest first.
    contracts: tokio::sync::Mutex<(Option<Place>, Vec<ContractId>)>,
    /// Codes that this node's visitors have entered.
    entered: Tries,
    /// Codes that other nodes have sent, which need not count them.
    received: Tries,
}

/// A request to the patient's hospital.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Query {
    viewer: AccountId,
    summary: bool,
    step: Step,
    /// The key to which the answer is sealed.
    key: Digest,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Step {
    /// The digest of a code.
    Claim(Digest),
    /// The id of a referral.
    Open(Digest),
    /// The id of a referral whose page is open.
    Recheck(Digest),
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Reply {
    Claimed(Digest),
    Opened(Box<CareView>),
    /// The referral holds, except for these classes.
    Permitted(Vec<DataClass>),
}

impl Custody {
    /// Issues a referral code for a patient of this member.
    ///
    /// # Errors
    /// As [`CareDesk::refer`].
    pub async fn refer(
        &self,
        subject: Subject,
        to: (OrganisationId, Purpose),
    ) -> Result<ReferralSlip, CareError> {
        let contracts = self.care_contracts().await?;
        // The front desk also makes handles.
        let _one_at_a_time = self.0.patients.lock().await;
        let slip = self.care_desk(move |desk| desk.refer(&subject, to, &contracts)).await;
        slip.map_err(without_datasets)
    }

    /// Checks that a referral code could be issued.
    ///
    /// # Errors
    /// As [`CareDesk::check`].
    pub async fn check_referral(
        &self,
        subject: Subject,
        to: (OrganisationId, Purpose),
    ) -> Result<(), CareError> {
        let contracts = self.care_contracts().await?;
        let checked = self.care_desk(move |desk| desk.check(&subject, to, &contracts)).await;
        checked.map_err(without_datasets)
    }

    /// Binds a typed code to a viewer, at the one of `hospitals` that issued it.
    ///
    /// # Errors
    /// As [`CareDesk::claim`], or the viewer has entered too many wrong codes.
    pub async fn claim_referral(
        &self,
        typed: &str,
        viewer: Viewer,
        hospitals: &[OrganisationId],
    ) -> Result<Referral, CareError> {
        let claim = async {
            let code = Code::parse(typed).ok_or(CareError::Unknown)?;
            let mut refusal = CareError::Unknown;
            for &source in hospitals.iter().filter(|source| code.may_be_from(**source)) {
                match self.ask_source(source, viewer, Step::Claim(code.digest())).await {
                    Ok(Reply::Claimed(id)) => return Ok(build!(Referral { source, id })),
                    Ok(_) | Err(CareError::Unknown) => {}
                    Err(error) => refusal = error,
                }
            }
            Err(refusal)
        };
        self.0.care.entered.count(viewer.account, claim).await
    }

    /// The current view of a referral. Nothing of it is stored.
    ///
    /// # Errors
    /// As [`CareDesk::open`], or the source does not answer.
    pub async fn open_referral(
        &self,
        referral: &Referral,
        viewer: Viewer,
    ) -> Result<CareView, CareError> {
        match self.ask_source(referral.source, viewer, Step::Open(referral.id)).await? {
            // A hospital must not pass its records off as another's.
            Reply::Opened(view) if view.referral.source == referral.source => Ok(*view),
            _ => Err(CareError::Unreachable),
        }
    }

    /// The classes of data that a referral withholds now.
    ///
    /// # Errors
    /// As [`CareDesk::recheck`], or the source does not answer.
    pub async fn referral_permission(
        &self,
        referral: &Referral,
        viewer: Viewer,
    ) -> Result<Vec<DataClass>, CareError> {
        match self.ask_source(referral.source, viewer, Step::Recheck(referral.id)).await? {
            Reply::Permitted(withheld) => Ok(withheld),
            _ => Err(CareError::Unreachable),
        }
    }

    /// Answers the node of `member`, which vouches for its own accounts only. `None` if the
    /// request is malformed.
    pub async fn answer_care(&self, member: OrganisationId, body: &[u8]) -> Option<Vec<u8>> {
        let Query { viewer: account, summary, step, key } = serde_json::from_slice(body).ok()?;
        let viewer = Viewer { account, organisation: member, summary };
        let reply = async {
            let found = self.agent().node().latest::<Account>(&account).await?;
            found.filter(|found| found.value.organisation == member).ok_or(CareError::Unknown)?;
            match step {
                Step::Claim(_) => {
                    self.0.care.received.count(account, self.serve(viewer, step)).await
                }
                Step::Open(_) | Step::Recheck(_) => self.serve(viewer, step).await,
            }
        };
        let plain = zeroize::Zeroizing::new(serde_json::to_vec(&reply.await).ok()?);
        let sealed = Sealed::seal(&SealKey(key.0), PURPOSE, &account.0, &plain, &mut rng().ok()?);
        borsh::to_vec(&sealed.ok()?).ok()
    }

    async fn ask_source(
        &self,
        source: OrganisationId,
        viewer: Viewer,
        step: Step,
    ) -> Result<Reply, CareError> {
        if source == self.organisation() {
            return self.serve(viewer, step).await;
        }
        // No third member's node may see the records.
        if viewer.organisation != self.organisation() {
            return Err(CareError::OtherNode);
        }
        let secret = OneTimeSecret::from_bytes(&*random().map_err(CareError::failed)?);
        let Viewer { account, summary, .. } = viewer;
        let query = Query { viewer: account, summary, step, key: Digest(secret.key().0) };
        let (body, custody, runtime) =
            (serde_json::to_vec(&query)?, self.clone(), Handle::current());
        let ask = move || custody.0.peers.ask(&runtime, source, "POST", PATH, &body);
        let answer = spawn_blocking(ask).await?;
        let answer =
            answer.inspect_err(|error| tracing::warn!(%error, "a referral's source failed"));
        let reply = answer.ok().and_then(|answer| {
            let sealed = borsh::from_slice::<Sealed>(&answer).ok()?;
            serde_json::from_slice(&sealed.open(&secret, PURPOSE, &account.0)?).ok()
        });
        reply.unwrap_or(Err(CareError::Unreachable))
    }

    async fn serve(&self, viewer: Viewer, step: Step) -> Result<Reply, CareError> {
        self.care_desk(move |desk| match step {
            Step::Claim(code) => desk.claim(code, viewer).map(Reply::Claimed),
            Step::Open(id) => desk.open(id, viewer).map(|view| Reply::Opened(Box::new(view))),
            Step::Recheck(id) => desk.recheck(id, viewer).map(Reply::Permitted),
        })
        .await
    }

    /// Runs `work` on a blocking thread. A member without datasets knows no referral.
    async fn care_desk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut CareDesk<'_, NodeLedger>) -> Result<T, CareError> + Send + 'static,
    ) -> Result<T, CareError> {
        let (custody, ledger) = (self.clone(), NodeLedger::prompt(self.agent().clone()));
        spawn_blocking(move || {
            let settings = custody.release_settings()?.ok_or(CareError::Unknown)?;
            work(&mut CareDesk::new(settings, &ledger, custody.care_indexes())?)
        })
        .await?
    }

    fn release_settings(&self) -> Result<Option<Settings>, CareError> {
        let settings = self.0.folder.settings().map_err(CareError::failed)?.releases;
        let settings = settings.map(|settings| settings.within(self.0.folder.root()));
        Ok(settings.filter(|settings| settings.folder.is_dir()))
    }

    fn care_indexes(&self) -> PathBuf {
        self.agent().node().data().join(INDEXES)
    }

    /// The contracts that have allowed care views of this member's data, the newest first.
    async fn care_contracts(&self) -> Result<Vec<ContractId>, CareError> {
        let (node, mut known) = (self.agent().node(), self.0.care.contracts.lock().await);
        loop {
            let after = known.0.unwrap_or(Place::first(0));
            let kind = Some("contract.published".to_owned());
            let filter = EventFilter { kind, ..EventFilter::default() };
            let rows = node.ask_index(move |index| index.events_after(&filter, after, 256)).await?;
            if rows.is_empty() {
                return Ok(known.1.clone());
            }
            for row in rows {
                let id = ContractId(row.event.object.id);
                known.1.retain(|other| *other != id);
                if let Some(contract) = node.latest::<Contract>(&id).await?
                    && allows_views(&contract.value.terms)
                    && !self.own_datasets(&contract.value).await?.is_empty()
                {
                    known.1.insert(0, id);
                }
                known.0 = Some(row.place);
            }
        }
    }

    /// This member's datasets under a contract, with their labels and latest versions.
    async fn own_datasets(
        &self,
        contract: &Contract,
    ) -> Result<BTreeMap<DatasetId, (Slug, u64)>, CareError> {
        let mut own = BTreeMap::new();
        for id in contract.terms.datasets.iter() {
            let found = self.agent().node().latest::<Dataset>(id).await?;
            let found = found.filter(|found| found.value.organisation == self.organisation());
            own.extend(found.map(|found| (*id, (found.value.label, found.version))));
        }
        Ok(own)
    }

    /// Indexes the new versions of datasets under care contracts, and removes the other indexes.
    async fn update_indexes(&self, indexed: &mut Indexed) -> Result<(), CareError> {
        let mut wanted = BTreeMap::new();
        for id in self.care_contracts().await? {
            let contract = self.agent().node().latest::<Contract>(&id).await?;
            if let Some(contract) =
                contract.filter(|found| found.value.standing != Standing::Closed)
            {
                wanted.extend(self.own_datasets(&contract.value).await?.into_values());
            }
        }
        indexed.retain(|label, _| wanted.contains_key(label));
        for entry in std::fs::read_dir(self.care_indexes()).into_iter().flatten().flatten() {
            // Its links would keep the copy of an old version on the disk.
            if wanted.keys().all(|label| entry.file_name() != label.as_str()) {
                spawn_blocking(move || std::fs::remove_dir_all(entry.path())).await??;
            }
        }
        for (label, version) in wanted {
            let is_settled = |(known, retry): &(u64, Option<Instant>)| {
                *known == version && retry.is_none_or(|retry| Instant::now() < retry)
            };
            if indexed.get(&label).is_some_and(is_settled) {
                continue;
            }
            let (custody, ledger) = (self.clone(), NodeLedger::new(self.agent().clone()));
            let update = spawn_blocking(move || {
                let settings = custody.release_settings()?.ok_or(CareError::Preparing)?;
                let (owner, folder) = (custody.organisation(), custody.care_indexes());
                update_index(settings, &ledger, owner, label, &folder)
            });
            let pause = match update.await? {
                Ok(copied) if copied >= version => None,
                // The custodian has yet to copy this version.
                Ok(_) | Err(CareError::Preparing) => Some(Duration::from_secs(2)),
                Err(_) => Some(RETRY_INTERVAL),
            };
            indexed.insert(label, (version, pause.map(|pause| Instant::now() + pause)));
        }
        Ok(())
    }
}

/// A member that knows no referral, since it has no dataset, has no contract for a new one.
fn without_datasets(error: CareError) -> CareError {
    if error == CareError::Unknown { CareError::NoContract } else { error }
}

/// For each dataset, the last version that was tried, and when to try again if it failed.
type Indexed = BTreeMap<Slug, (u64, Option<Instant>)>;

/// Keeps the indexes up to date, as long as the node's services run.
pub(super) async fn run(custody: Custody) {
    let (agent, mut indexed) = (custody.agent().clone(), Indexed::new());
    let mut progress = agent.node().index().progress();
    loop {
        progress.mark_unchanged();
        let turn = async {
            if agent.node().custodian_folder().is_some() {
                // The cause of an error is in the log, and the next block brings another try.
                let _ = custody.update_indexes(&mut indexed).await;
            }
            // A busy chain must not keep this task busy.
            tokio::time::sleep(Duration::from_millis(250)).await;
            progress.changed().await.is_ok()
        };
        tokio::select! {
            () = agent.closed() => return,
            goes_on = turn => if !goes_on { return agent.closed().await },
        }
    }
}

/// The times at which accounts have entered wrong codes.
#[derive(Default)]
struct Tries(Mutex<BTreeMap<AccountId, Vec<Instant>>>);

impl Tries {
    /// Runs an attempt unless there were too many. It counts from its start, so that parallel
    /// attempts cannot exceed the limit.
    async fn count<T>(
        &self,
        account: AccountId,
        attempt: impl Future<Output = Result<T, CareError>>,
    ) -> Result<T, CareError> {
        let now = Instant::now();
        self.begin(account, now)?;
        let result = attempt.await;
        if !matches!(result, Err(CareError::Unknown))
            && let Some(times) = lock(&self.0).get_mut(&account)
            && let Some(position) = times.iter().position(|time| *time == now)
        {
            times.remove(position);
        }
        result
    }

    fn begin(&self, account: AccountId, now: Instant) -> Result<(), CareError> {
        let mut all = lock(&self.0);
        all.retain(|_, times| {
            times.retain(|time| now.duration_since(*time) < TRIES_WINDOW);
            !times.is_empty()
        });
        let times = all.entry(account).or_default();
        if times.len() >= MAX_TRIES {
            return Err(CareError::TooManyTries);
        }
        times.push(now);
        Ok(())
    }
}
