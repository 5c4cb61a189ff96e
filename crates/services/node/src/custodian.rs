//! Runs the member's custodian on its node. It makes releases, answers challenges and destroys
//! objects as the ledger decides.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use medveil_custodian::{
    Custodian, Done, Ledger, LedgerError, Reader, Settings, StudyWithdrawal, Tip, Vault,
    VaultError,
    bundle::{self, Contents},
};
use medveil_ledger::{
    Action, ChainId, CustodyId, Digest, Event, Key, OrganisationId, Outcome, Refusal, RequestId,
    Slug,
};
use medveil_protocol::document::Document;
use medveil_vault::envelope::Suite;
use tokio::{runtime::Handle, task::JoinHandle};

use crate::{
    Agent, Custody, Folder,
    agent::ActError,
    clock::now_ms,
    custody::{self, CustodyClient, Deposit, Fetch, LocalCustodyClient},
    files::create_private,
    index::{EventFilter, Place},
    sources,
};

/// The ledger of a node in the form that a custodian needs. Its calls block, so use it on a
/// separate thread.
#[derive(Clone, Debug)]
pub struct NodeLedger {
    agent: Agent,
    runtime: Handle,
    /// Whether reading the tip wakes a resting chain, and waits for its next block.
    is_prompt: bool,
}

/// The longest time after which the index has a block that the engine has.
const INDEXED: Duration = Duration::from_secs(5);

/// The age up to which a tip counts as the present.
const FRESH_MS: u64 = 1_500;

/// The longest wait for the first block after a rest.
const WAKING: Duration = Duration::from_secs(10);

/// The interval at which sources and the steward's decisions are checked between blocks.
const SOURCE_INTERVAL: Duration = Duration::from_secs(1);

/// How long nothing must be written to a folder with changed records before it counts as an export.
const QUIET_TIME: Duration = Duration::from_secs(3);

/// How often a node without datasets looks for its first.
const DATASET_INTERVAL: Duration = Duration::from_millis(500);

/// The pause after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

fn fault(error: &dyn std::fmt::Display) -> LedgerError {
    LedgerError(error.to_string())
}

impl NodeLedger {
    /// The ledger of the agent's node. Call it within a tokio runtime.
    pub fn new(agent: Agent) -> Self {
        Self { agent, runtime: Handle::current(), is_prompt: false }
    }

    /// The ledger for a person's request. The tip of a resting chain may be minutes old, so this
    /// one gets a new block before it tells the time.
    pub(crate) fn prompt(agent: Agent) -> Self {
        Self { is_prompt: true, ..Self::new(agent) }
    }

    /// Waits for the block after this one. A chain that has halted makes none.
    async fn next_tip(&self, height: u64) -> Option<Tip> {
        let engine = self.agent.node().engine();
        engine.wake();
        let mut blocks = engine.blocks(height + 1).await;
        let block = tokio::time::timeout(WAKING, blocks.next()).await.ok()??;
        Some(Tip { height: block.header().height, time_ms: block.header().time })
    }
}

impl Reader for NodeLedger {
    fn chain(&self) -> ChainId {
        self.agent.node().rules().chain()
    }

    fn tip(&self) -> Result<Tip, LedgerError> {
        let read = self.agent.node().engine().get(Vec::new());
        let (header, _) = self.runtime.block_on(read).map_err(|error| fault(&error))?;
        let tip = Tip { height: header.height, time_ms: header.time };
        if !self.is_prompt || now_ms() <= tip.time_ms + FRESH_MS {
            return Ok(tip);
        }

        // Permissions must end on time, also while no block comes.
        let waits = self.agent.node().engine().is_resting();
        let next = waits.then(|| self.runtime.block_on(self.next_tip(tip.height))).flatten();
        Ok(next.unwrap_or(Tip { time_ms: now_ms(), ..tip }))
    }

    fn time_ms(&self, height: u64) -> Result<u64, LedgerError> {
        let node = self.agent.node().clone();
        self.runtime.block_on(async move {
            let mut progress = node.index().progress();
            let indexed = progress.wait_for(|progress| progress.height >= height);
            let indexed = tokio::time::timeout(INDEXED, indexed).await.map(|found| found.map(drop));
            if !matches!(indexed, Ok(Ok(()))) {
                return Err(LedgerError(format!(
                    "the block at height {height} is not in the index yet"
                )));
            }
            let block = node
                .ask_index(move |index| index.block(height))
                .await
                .map_err(|error| fault(&error))?;
            Ok(block
                .ok_or_else(|| {
                    LedgerError(format!("the node does not have the block at height {height}"))
                })?
                .time_ms)
        })
    }

    fn get(&self, key: &Key) -> Result<Option<Vec<u8>>, LedgerError> {
        Ok(self.get_all(std::slice::from_ref(key))?.pop().flatten())
    }

    fn get_all(&self, keys: &[Key]) -> Result<Vec<Option<Vec<u8>>>, LedgerError> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        let keys = keys.iter().map(|key| key.as_ref().to_vec()).collect();
        let read = self.agent.node().engine().get(keys);
        let (_, values) = self.runtime.block_on(read).map_err(|error| fault(&error))?;
        Ok(values.into_iter().map(|value| value.map(|bytes| bytes.to_vec())).collect())
    }
}

impl Ledger for NodeLedger {
    fn organisation(&self) -> OrganisationId {
        self.agent.organisation()
    }

    fn events(&self, after: u64, limit: usize) -> Result<Vec<(u64, Event)>, LedgerError> {
        let after = i64::try_from(after).map_err(|error| fault(&error))?;
        let limit = u32::try_from(limit).unwrap_or(u32::MAX);
        let read = self.agent.node().ask_index(move |index| {
            index.events_after(&EventFilter::default(), Place::of_number(after), limit)
        });
        let rows = self.runtime.block_on(read).map_err(|error| fault(&error))?;
        Ok(rows.into_iter().map(|row| (row.place.number() as u64, row.event)).collect())
    }

    fn wake(&self) {
        self.agent.node().engine().wake();
    }

    fn has_all_events(&self) -> bool {
        self.agent.node().index().progress().borrow().since <= 1
    }

    fn act(&self, action: Action) -> Result<Done, LedgerError> {
        match self.runtime.block_on(self.agent.act(action)) {
            Ok(done) => Ok(Done {
                height: done.place.height,
                transaction: done.id,
                outcome: Outcome::Applied,
            }),
            Err(ActError::Refused { name, facts, id, place }) => {
                let refusal = Refusal { name: name.into(), facts };
                Ok(Done {
                    height: place.height,
                    transaction: id,
                    outcome: Outcome::Refused(refusal),
                })
            }
            Err(error) => Err(fault(&error)),
        }
    }
}

/// The node's custody in the form that a custodian needs.
struct NodeVault {
    client: LocalCustodyClient,
    custody: Custody,
    ledger: NodeLedger,
    /// The folder of bundles while they are being put into custody.
    work: PathBuf,
}

impl Vault for NodeVault {
    fn keep(
        &self,
        contents: Contents<'_>,
        label: Slug,
        version: u64,
        policy: Digest,
    ) -> Result<CustodyId, VaultError> {
        deposit_folder(&self.client, &self.work, contents, label, version, policy)
    }

    fn fetch(&self, object: CustodyId, version: u64, to: Contents<'_>) -> Result<bool, VaultError> {
        // A restored node knows the committee only after it has read the ceremonies.
        if !self.ledger.runtime.block_on(self.custody.caught_up()) {
            return Err(VaultError("the node is stopping".into()));
        }
        let (out, state) = (to.folder.with_extension("tar"), to.folder.with_extension("state"));
        let wanted = Fetch { object, version, out, state };
        let found = custody::fetch_own(&self.client, &wanted);
        if !found.map_err(|error| VaultError(error.to_string()))? {
            return Ok(false);
        }
        bundle::unpack_contents(&wanted.out, to).map_err(|error| VaultError(error.to_string()))?;
        Ok(true)
    }

    fn destroy(&self, object: CustodyId) -> Result<(), VaultError> {
        remove_bundles(&self.work, self.ledger.chain(), self.ledger.organisation(), object)
            .map_err(|error| VaultError(format!("{}: {error}", self.work.display())))?;
        let shredded =
            self.ledger.runtime.block_on(self.custody.shred_object(object)).map_err(VaultError)?;
        tracing::info!(%object, segments = shredded.0, bytes = shredded.1, "shredded");
        Ok(())
    }

    fn request_document(&self, request: RequestId, digest: Digest) -> Option<Document> {
        self.ledger.runtime.block_on(self.custody.request_document(request, digest)).ok()
    }

    fn fetch_plan(&self, digest: Digest) -> bool {
        self.ledger.runtime.block_on(self.custody.plan(digest)).is_some()
    }

    fn evaluate(
        &self,
        holders: &[OrganisationId],
        study: Digest,
        request: &[u8],
    ) -> Vec<Result<Vec<u8>, VaultError>> {
        let (runtime, asker) = (&self.ledger.runtime, self.ledger.organisation());
        let ask = |holder: &OrganisationId| {
            let (custody, holder, request) = (self.custody.clone(), *holder, request.to_vec());
            runtime.spawn(async move { custody.evaluate_at(holder, asker, study, &request).await })
        };
        // All are asked before the first answer is awaited.
        let asked: Vec<_> = holders.iter().map(ask).collect();
        let answers = asked.into_iter().map(|task| match runtime.block_on(task) {
            Ok(answer) => answer.map_err(|error| VaultError(error.to_string())),
            Err(error) => Err(VaultError(error.to_string())),
        });
        answers.collect()
    }

    fn study_withdrawals(
        &self,
        hospital: OrganisationId,
        study: Digest,
    ) -> Result<Vec<StudyWithdrawal>, VaultError> {
        self.custody.ask_for_withdrawals(&self.ledger.runtime, hospital, study).map_err(VaultError)
    }

    fn message(
        &self,
        _: OrganisationId,
        job: RequestId,
        message: Digest,
    ) -> Result<Vec<u8>, VaultError> {
        let found = self.ledger.runtime.block_on(self.custody.job_message(job, message));
        found.map_err(|error| VaultError(error.to_string()))
    }
}

/// Puts a folder into custody as one bundle, which becomes a version of an object. Meanwhile, the
/// bundle is in `work`. A version that exists already stays unchanged. Blocks the thread.
///
/// # Errors
/// [`VaultError`]. The next call continues from there.
pub fn deposit_folder(
    client: &dyn CustodyClient,
    work: &Path,
    contents: Contents<'_>,
    label: Slug,
    version: u64,
    policy: Digest,
) -> Result<CustodyId, VaultError> {
    let fault = |error: &dyn std::fmt::Display| VaultError(error.to_string());
    let object = CustodyId::derive(client.chain(), client.organisation(), label);
    let (bundle, state) = (
        work.join(format!("{label}-{version}.tar")),
        work.join(format!("{label}-{version}.state")),
    );
    let kept = client.registered(object, None).map_err(|error| fault(&error))?;
    if kept.map_or(0, |kept| kept.version) < version || state.exists() {
        create_private(work).map_err(|error| fault(&error))?;
        if !bundle.exists() {
            bundle::pack_contents(contents, &bundle).map_err(|error| fault(&error))?;
        }
        let is_national = client.is_national().map_err(|error| fault(&error))?;
        let suite = if is_national { Suite::Sm4Gcm } else { Suite::Aes256Gcm };
        let options = Deposit { label, policy, suite, state };
        custody::deposit(client, &bundle, &options).map_err(|error| fault(&error))?;
    }
    match std::fs::remove_file(&bundle) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(fault(&error)),
        _ => Ok(object),
    }
}

/// Removes the files that an interrupted [`deposit_folder`] has left: the bundles of an object and
/// their keys.
fn remove_bundles(
    work: &Path,
    chain: ChainId,
    organisation: OrganisationId,
    object: CustodyId,
) -> std::io::Result<()> {
    let entries = match std::fs::read_dir(work) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let path = entry?.path();
        let label =
            path.file_stem().and_then(|stem| stem.to_str()).and_then(|stem| stem.rsplit_once('-'));
        let of = label
            .and_then(|(label, _)| Slug::new(label).ok())
            .map(|label| CustodyId::derive(chain, organisation, label));
        if of == Some(object) {
            std::fs::remove_file(&path)?;
        }
    }
    Ok(())
}

/// Starts the custodian on its own thread. Without `[releases]`, it waits for the first added
/// dataset. Call it within a tokio runtime.
pub(crate) fn start(
    folder: Folder,
    settings: Settings,
    agent: &Agent,
    custody: &Custody,
) -> JoinHandle<()> {
    let ledger = NodeLedger::new(agent.clone());
    let vault = NodeVault {
        client: LocalCustodyClient::new(custody.clone(), Handle::current()),
        custody: custody.clone(),
        ledger: ledger.clone(),
        work: settings.folder.join("custody"),
    };
    let agent = agent.clone();
    tokio::task::spawn_blocking(move || {
        while agent.node().custodian_folder().is_none() && !agent.is_closing() {
            if folder.added_datasets().is_ok_and(|added| added.is_empty()) {
                let pause = async { tokio::time::timeout(DATASET_INTERVAL, agent.closed()).await };
                let _ = ledger.runtime.block_on(pause);
            } else {
                agent.node().set_openings(settings.folder.clone());
            }
        }
        work(&folder, &settings, &agent, &ledger, vault);
    })
}

/// Gives the custodian the datasets that were added to the folder while it ran.
fn add_datasets<V: Vault>(
    folder: &Folder,
    custodian: &mut Custodian<NodeLedger, V>,
) -> Result<(), Box<dyn std::error::Error>> {
    let ledger = custodian.ledger().clone();
    let added = Settings { datasets: folder.added_datasets()?, ..Settings::default() };
    let sources = sources::of(&added, ledger.chain(), ledger.organisation());
    let node = ledger.agent.node();
    for (dataset, source) in added.within(folder.root()).datasets.into_iter().zip(sources) {
        if node.sources().iter().all(|known| known.label != source.label) {
            custodian.add_dataset(dataset)?;
            node.monitor().with_sources(|known| known.push(source));
        }
    }
    Ok(())
}

/// Works as long as the node's services run. It takes a turn whenever a block becomes final, and
/// regularly for the sources. Blocks the thread.
fn work<V: Vault>(
    folder: &Folder,
    settings: &Settings,
    agent: &Agent,
    ledger: &NodeLedger,
    vault: V,
) {
    let vault = Arc::new(vault);
    let mut custodian: Option<Custodian<NodeLedger, Arc<V>>> = None;
    let mut progress = agent.node().index().progress();
    let monitor = agent.node().monitor();
    let named = sources::of(settings, ledger.chain(), ledger.organisation());
    monitor.with_sources(|known| *known = named);
    let started_ms = now_ms();
    while !agent.is_closing() {
        progress.mark_unchanged();
        if let Some(Err(error)) = custodian.as_mut().map(|open| add_datasets(folder, open)) {
            tracing::warn!(%error, "an added dataset cannot be used");
        }
        // A node that catches up would repeat work that later blocks have settled.
        let index = agent.node().index();
        let is_current = index.time_of(index.height()).is_ok_and(|time| time >= Some(started_ms));
        if !is_current {
            // A resting chain would make the next block only in a minute.
            ledger.wake();
        }
        let lock = crate::backup::try_lock(&settings.folder);
        let turned = match &mut custodian {
            Some(_) if !is_current || matches!(lock, Ok(None)) => Ok(()),
            Some(custodian) => custodian.turn().map(|turn| {
                monitor.with_sources(|known| sources::note(known, &turn.faulty, now_ms()));
                for (step, took) in &turn.steps {
                    tracing::info!(
                        step,
                        ms = took.as_millis() as u64,
                        "the custodian has done a step"
                    );
                }
                for (kind, id, version, how) in &turn.ended {
                    tracing::info!(
                        job = ?kind, %id, version, how, "the custodian has finished a job"
                    );
                }
            }),
            None => {
                Custodian::open(settings.clone(), ledger.clone(), vault.clone()).map(|opened| {
                    custodian = Some(opened.with_quiet_time(QUIET_TIME));
                })
            }
        };
        drop(lock);
        let lost = custodian.as_ref().map(Custodian::unrecovered).unwrap_or_default();
        let before = monitor.with_unrecovered(|known| std::mem::replace(known, lost.clone()));
        for handle in lost.denials.iter().filter(|handle| !before.denials.contains(handle)) {
            tracing::warn!(%handle, "a handle has a denial, and is linked to no record");
        }
        if let Some(Ok(backlog)) = custodian.as_ref().map(Custodian::backlog) {
            monitor.set_backlog(backlog);
        }
        let pause = match turned {
            Ok(()) => SOURCE_INTERVAL,
            // Before the chain has begun, there is nothing to read.
            Err(error) => {
                tracing::warn!(%error, "the custodian will retry");
                RETRY_INTERVAL
            }
        };
        let waits = async {
            tokio::select! {
                () = agent.closed() => {}
                _ = tokio::time::timeout(pause, progress.changed()) => {}
            }
        };
        ledger.runtime.block_on(waits);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_left_of_a_destroyed_release_goes_and_nothing_else() {
        let work = tempfile::tempdir().unwrap();
        let (chain, owner) = (ChainId([1; 32]), OrganisationId::new("hospital-1").unwrap());
        let label = Slug::new("r-0123456789ab").unwrap();
        let names = [
            format!("{label}-1.tar"),
            format!("{label}-2.state"),
            "r-other-1.tar".to_owned(),
            "x".into(),
        ];
        for name in &names {
            std::fs::write(work.path().join(name), "left").unwrap();
        }
        let object = CustodyId::derive(chain, owner, label);
        remove_bundles(work.path(), chain, owner, object).unwrap();
        let there = |name: &String| work.path().join(name).exists();
        assert_eq!(names.each_ref().map(there), [false, false, true, true]);
        remove_bundles(&work.path().join("none"), chain, owner, object).unwrap();
    }
}
