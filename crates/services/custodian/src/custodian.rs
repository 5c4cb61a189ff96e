//! The state of the custodian, which all steps of its work share.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use medveil_deid_core::study::{MasterKey, Study};
use medveil_ledger::{Action, ChallengeId, DatasetId, Digest, Outcome, ReleaseId};
use medveil_run::copies;

use crate::error::CustodianError;
use crate::files::{make_private, private_file, read_key, remove_leftovers};
use crate::interrupt::{Interrupt, Never, Point};
use crate::joint_memory::Memory;
use crate::keys::dataset_study;
use crate::ledger::Ledger;
use crate::live_source::LiveSources;
use crate::reason::Reason;
use crate::settings::{DatasetSettings, Settings};
use crate::store::{JobKind, Store};
use crate::vault::Vault;

/// Carries out the ledger's decisions for an organisation.
pub struct Custodian<L, V, I = Never> {
    pub(crate) settings: Settings,
    pub(crate) ledger: L,
    pub(crate) vault: V,
    pub(crate) interrupt: I,
    pub(crate) store: Store,
    /// The datasets of the settings, with their keys.
    pub(crate) datasets: BTreeMap<DatasetId, (DatasetSettings, MasterKey)>,
    pub(crate) live_sources: LiveSources,
    /// How long a folder with changed records must be unchanged before it is copied.
    pub(crate) quiet_time: Duration,
    pub(crate) joint: Memory,
    pub(crate) linkage: crate::linkage::Linkage,
    pub(crate) recovery: crate::recovery::Attempts,
    pub(crate) review: crate::register::Review,
    pub(crate) stops: crate::project::stopped::Stops,
    pub(crate) turn: Turn,
}

impl<L, V, I> std::fmt::Debug for Custodian<L, V, I> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Custodian").field("datasets", &self.datasets.keys()).finish_non_exhaustive()
    }
}

/// The result of a turn.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Turn {
    /// The duration of each step, in order.
    pub steps: Vec<(&'static str, Duration)>,
    /// Ended jobs: kind, release or challenge, version, and `done` or the name of a reason.
    pub ended: Vec<(JobKind, Digest, u64, String)>,
    /// Waiting jobs, with the name of the reason.
    pub waiting: Vec<(JobKind, Digest, u64, String)>,
    /// Sources whose latest export is not in use, with the name of the reason.
    pub faulty: Vec<(DatasetId, String)>,
}

impl<L: Ledger, V: Vault> Custodian<L, V> {
    /// Opens a custodian with its stored state.
    ///
    /// # Errors
    /// [`CustodianError`]: a key or the private file cannot be used.
    pub fn open(settings: Settings, ledger: L, vault: V) -> Result<Self, CustodianError> {
        Custodian::open_with(settings, ledger, vault, Never)
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Opens a custodian that `interrupt` may stop.
    ///
    /// # Errors
    /// [`CustodianError`].
    pub fn open_with(
        settings: Settings,
        ledger: L,
        vault: V,
        interrupt: I,
    ) -> Result<Self, CustodianError> {
        let folder = &settings.folder;
        for folder in [
            folder.clone(),
            folder.join("sources"),
            folder.join("releases"),
            folder.join("openings"),
        ] {
            make_private(&folder)?;
        }
        remove_leftovers(folder)?;
        let mut custodian = Custodian::attach(settings, ledger, vault, interrupt)?;
        for (id, (dataset, _)) in &custodian.datasets {
            custodian.store.seal_fields(dataset.label, *id)?;
        }
        for dataset in &custodian.settings.datasets {
            custodian.protect_copies(dataset)?;
            if let Some((_, _, schema)) = custodian.store.versions(dataset.label)?.last() {
                crate::versions::note_beside_key(dataset, schema);
            }
        }
        custodian.seal_private_notes()?;
        Ok(custodian)
    }

    /// Opens the stored state without tidying its folder, which another process may be using.
    pub(crate) fn attach(
        settings: Settings,
        ledger: L,
        vault: V,
        interrupt: I,
    ) -> Result<Self, CustodianError> {
        let folder = &settings.folder;
        let mut store = Store::open(&private_file(folder), ledger.chain(), ledger.organisation())?;
        let mut datasets = BTreeMap::new();
        for dataset in &settings.datasets {
            let key = read_key(&dataset.key)?;
            let id = DatasetId::derive(ledger.chain(), ledger.organisation(), dataset.label);
            store.storages.insert(dataset.label, copies::storage(&key));
            datasets.insert(id, (dataset.clone(), key));
        }
        let (live_sources, turn) = (LiveSources::default(), Turn::default());
        let joint = Memory::default();
        Ok(Custodian {
            settings,
            ledger,
            vault,
            interrupt,
            store,
            datasets,
            live_sources,
            quiet_time: Duration::ZERO,
            joint,
            linkage: Default::default(),
            recovery: Default::default(),
            review: Default::default(),
            stops: Default::default(),
            turn,
        })
    }

    /// Adds a dataset, which the next turn registers.
    ///
    /// # Errors
    /// [`CustodianError`]: its key cannot be used.
    pub fn add_dataset(&mut self, dataset: DatasetSettings) -> Result<(), CustodianError> {
        let id = DatasetId::derive(self.ledger.chain(), self.ledger.organisation(), dataset.label);
        let key = read_key(&dataset.key)?;
        self.store.storages.insert(dataset.label, copies::storage(&key));
        self.datasets.insert(id, (dataset.clone(), key));
        self.store.seal_fields(dataset.label, id)?;
        self.protect_copies(&dataset)?;
        self.settings.datasets.push(dataset);
        Ok(())
    }

    /// Takes a folder with changed records only after nothing was written to it for this time.
    #[must_use]
    pub fn with_quiet_time(self, quiet_time: Duration) -> Self {
        Custodian { quiet_time, ..self }
    }

    /// The custodian's ledger.
    pub fn ledger(&self) -> &L {
        &self.ledger
    }

    /// The private database, with handles, versions and jobs.
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// Submits an action to the ledger.
    pub(crate) fn act(&self, action: impl Into<Action>) -> Result<Outcome, CustodianError> {
        self.interrupt.at(Point::BeforeAct)?;
        let done = self.ledger.act(action.into())?;
        self.interrupt.at(Point::AfterAct)?;
        Ok(done.outcome)
    }

    /// The settings of a dataset, and the study of its leaves.
    pub(crate) fn dataset(&self, id: DatasetId) -> Result<(&DatasetSettings, Study), Reason> {
        let (settings, key) =
            self.datasets.get(&id).ok_or(Reason::DatasetUnknown { dataset: id })?;
        Ok((settings, dataset_study(key, settings.label, settings.hashes)))
    }

    /// The path of a version's copy.
    pub(crate) fn copy(&self, settings: &DatasetSettings, version: u64) -> PathBuf {
        self.copies_folder(settings).join(version.to_string())
    }

    /// The folder of a version of a release.
    pub(crate) fn release_folder(&self, release: ReleaseId, version: u64) -> PathBuf {
        self.releases(release).join(version.to_string())
    }

    /// The folder of all versions of a release.
    pub(crate) fn releases(&self, release: ReleaseId) -> PathBuf {
        releases_folder(&self.settings.folder, release)
    }

    /// Notes the duration of a step.
    pub(crate) fn record_step(&mut self, step: &'static str, since: Instant) {
        self.turn.steps.push((step, since.elapsed()));
    }

    /// The patients of a dataset's records, each once.
    pub(crate) fn distinct_patients(patients: &[Vec<Option<String>>]) -> BTreeSet<&str> {
        patients.iter().flatten().filter_map(Option::as_deref).collect()
    }
}

/// The digest of a reason on the audit log of a request or challenge. It covers the name of the
/// reason, the id of the release or challenge, and the version.
pub fn reason_digest(name: &str, of: Digest, version: u64) -> Digest {
    Digest::of("medveil/custodian-reason/1", &[name.as_bytes(), &of.0, &version.to_be_bytes()])
}

/// The file with the sealed openings of an answered challenge. They are sealed to the auditor, so
/// nobody else learns anything from the file.
pub fn openings_file(folder: &Path, challenge: ChallengeId) -> PathBuf {
    folder.join("openings").join(format!("{challenge}.sealed"))
}

/// The folder of all versions of a release, within a custodian's folder.
pub(crate) fn releases_folder(folder: &Path, release: ReleaseId) -> PathBuf {
    folder.join("releases").join(release.to_string())
}
