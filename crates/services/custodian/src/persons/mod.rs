//! Stores the hospital's patient index, from which `medveil-persons` tells who is one person.
//!
//! ```text
//!  identity numbers, names, births, further columns --> `demographics` --+
//!                                                                        +--> `index`
//!  FHIR links, HL7 merges, further identifiers      --> `links` ---------+
//! ```
//!
//! The review of the consent register applies each refusal to all numbers of its person, so
//! whatever reads consents agrees. The index spans all datasets. It remembers numbers that have
//! left them, because a project may still deliver an older version.

mod card;
mod declaration;
mod demographics;
mod index;
mod issuer;
mod links;
mod mapped_source;
mod numbers;
mod survey;

use std::path::Path;

pub use declaration::Declaration;
pub(crate) use index::TABLES;
use index::source_label;
pub(crate) use issuer::StoredIssuer;
pub(crate) use mapped_source::MappedSource;
use medveil_ledger::state::dataset::Dataset as Registered;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::release::Release;
use medveil_ledger::{ChainId, DatasetId, ObjectRef, OrganisationId, Slug};
use medveil_persons::Side;
pub(crate) use medveil_persons::{Comparison, Gap, Person};
pub use medveil_persons::{Issuer, Numbering, Roster};
use medveil_run::Source;
pub(crate) use numbers::{DeclaredLinks, TABLES as NUMBER_TABLES, numbers_of};
pub use survey::{Found, SharedNumbers, Survey};

use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::files::private_file;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, Reader, latest};
use crate::preview::read_only;
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::register::{deciders, shared_numbers_hold};
use crate::settings::Settings;
use crate::source::{Dataset, live};
use crate::store::{Store, StoreError};
use crate::vault::Vault;
use crate::versions::reading;

/// Whether a dataset may have this issuer: it has it already, or all its releases are to be
/// destroyed. Their patients were selected by the ids that they had then.
///
/// # Errors
/// [`CustodianError`] if the custodian's files or the ledger cannot be read.
pub fn may_have_issuer(
    settings: Settings,
    ledger: &dyn Reader,
    (owner, label): (OrganisationId, Slug),
    issuer: Issuer,
) -> Result<bool, CustodianError> {
    let dataset = DatasetId::derive(ledger.chain(), owner, label);
    read_only(settings, ledger, owner)?.may_have_issuer(dataset, issuer)
}

/// The label of the hospital's first dataset, if that is another than `label`. The dataset with
/// that label must then state its issuer.
///
/// # Errors
/// [`StoreError`].
pub fn earlier_dataset(
    settings: &Settings,
    (chain, owner): (ChainId, OrganisationId),
    label: Slug,
) -> Result<Option<Slug>, StoreError> {
    let store = Store::open(&private_file(&settings.folder), chain, owner)?;
    Ok(first_dataset(&store, settings)?.filter(|first| *first != label))
}

/// The patients of a dataset's records. Mapped tables have none of the declared columns.
pub(crate) fn roster(
    dataset: &Dataset,
    patients: &RecordPatients,
    declaration: &Declaration,
) -> Result<Roster, Reason> {
    if dataset.schema.iter().any(|file| file.mapping.is_some()) {
        let declaration = Declaration { issuer: declaration.issuer, ..Declaration::default() };
        return demographics::read(dataset, patients, &declaration);
    }
    demographics::read(dataset, patients, declaration)
}

/// The first dataset. The order of the settings decides until the custodian has noted it.
fn first_dataset(store: &Store, settings: &Settings) -> Result<Option<Slug>, StoreError> {
    Ok(store.first_dataset(settings)?.or(settings.datasets.first().map(|first| first.label)))
}

/// The indexed datasets among those of the settings.
fn sides(
    store: &Store,
    settings: &Settings,
    (chain, owner): (ChainId, OrganisationId),
) -> Result<Vec<Side>, StoreError> {
    let (mut rosters, first) = (store.rosters()?, first_dataset(store, settings)?);
    let mut sides = Vec::new();
    for label in settings.datasets.iter().map(|dataset| dataset.label) {
        let Some(roster) = rosters.remove(label.as_str()) else { continue };
        // A declaration vouches for nothing if it is invalid, or its issuer is not in force. Both
        // are reported as faults of its source.
        let mut declaration = Declaration::read(&settings.plans, label).unwrap_or_default();
        let in_force = store.issuer(DatasetId::derive(chain, owner, label))?;
        if declaration.own_issuer() != in_force {
            declaration.issuer = (!in_force.is_hospital()).then_some(in_force);
        }
        sides.push(declaration.side(label, roster, first));
    }
    Ok(sides)
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Indexes the new versions of all datasets. Returns whether each could be read.
    pub(crate) fn index_persons(&self) -> Result<bool, CustodianError> {
        self.note_first_dataset()?;
        let mut is_complete = true;
        for (id, (settings, _)) in &self.datasets {
            let (label, declaration) = (settings.label, self.declaration(*id, settings.label)?);
            for (version, fingerprint, schema) in self.store.versions(label)? {
                // Earlier programs noted the fingerprint alone, and indexed less.
                let stamp = format!("{fingerprint} numbers {}", declaration.to_toml());
                if self.store.has_indexed_persons(label, version, &stamp)? {
                    continue;
                }
                let copy = self.copy(settings, version);
                match self.index_version(*id, (&copy, &schema), &declaration) {
                    Ok(()) => self.store.note_indexed_persons(label, version, &stamp)?,
                    Err(JobError::Error(error)) => return Err(error),
                    Err(JobError::Reason(reason)) => {
                        tracing::warn!(%label, version, %reason, "cannot index the patients");
                        is_complete = false;
                    }
                }
            }
        }
        Ok(is_complete)
    }

    /// Indexes the identity numbers, further numbers and merges in the `files` of a source, which
    /// its mapped tables no longer show. The steward may have `accepted` a fault.
    pub(crate) fn index_mapped_source(
        &mut self,
        (id, label): (DatasetId, Slug),
        (source, files): (&MappedSource<'_>, &[Source]),
        accepted: Option<&str>,
    ) -> Result<(), JobError> {
        let (declaration, job) =
            (self.declaration(id, label)?, reading(source.tables, &self.settings)?);
        let roster = source.roster(&declaration, &job)?;
        if let Some(fault) = self.renumbering(label, &roster)? {
            let reason = Reason::Source { fault };
            if accepted != Some(&reason.to_string()) {
                return Err(reason.into());
            }
        }
        self.store.keep_columns(&source_label(label), &declaration.columns)?;
        self.store.set_roster(&source_label(label), &roster)?;
        if files.iter().any(|file| links::has_links(file.format)) {
            self.store.add_links(&links::read(
                files,
                (&roster, declaration.own_issuer()),
                &job,
            )?)?;
        }
        self.review.invalidate();
        Ok(())
    }

    /// The finding, if an export gives indexed numbers to other people. Their consents and their
    /// pseudonyms would pass to strangers.
    pub(crate) fn check_export(
        &self,
        id: DatasetId,
        export: &Dataset,
    ) -> Result<Option<String>, JobError> {
        let (settings, _) = self.dataset(id)?;
        let patients = RecordPatients::read(export, &settings.patient)?;
        let roster = roster(export, &patients, &self.declaration(id, settings.label)?)?;
        Ok(self.renumbering(settings.label, &roster)?)
    }

    /// Gives a dataset the issuer that the steward has declared.
    pub(crate) fn adopt_issuer(
        &mut self,
        (id, label): (DatasetId, Slug),
        issuer: Issuer,
    ) -> Result<(), JobError> {
        self.note_first_dataset()?;
        if self.store.issuer(id)? == issuer {
            return Ok(());
        }
        if !self.may_have_issuer(id, issuer)? {
            let fault = "its issuer cannot change until the destruction of its releases is ordered";
            return Err(Reason::Source { fault: fault.into() }.into());
        }
        let fault = |error| Reason::Source { fault: format!("its issuer cannot change: {error}") };
        let (mut decided, refusing) = deciders(&self.settings.folder).map_err(fault)?;
        decided.extend(refusing.into_iter().chain(self.store.tied_patients()?));
        self.store.change_issuer((id, label), issuer, &decided)?;
        self.review.invalidate();
        Ok(())
    }

    /// Compares the indexed datasets. Most hospitals have one, with nothing to compare.
    pub(crate) fn compare_datasets(&self) -> Result<Comparison, StoreError> {
        let first = first_dataset(&self.store, &self.settings)?;
        let has_further = self.settings.datasets.iter().any(|it| Some(it.label) != first);
        if !has_further && !self.store.has_ambiguous_ids()? {
            return Ok(Comparison::default());
        }
        let hospital = (self.ledger.chain(), self.ledger.organisation());
        let sides = sides(&self.store, &self.settings, hospital)?;
        let dismissed = self.store.dismissed_holds()?;
        Ok(Comparison::new(&sides, |labels| dismissed.contains(&shared_numbers_hold(labels).id)))
    }

    /// Notes the dataset that was registered first, or else the first in the settings.
    fn note_first_dataset(&self) -> Result<(), CustodianError> {
        if self.store.first_dataset(&self.settings)?.is_some() {
            return Ok(());
        }
        let (chain, owner) = (self.ledger.chain(), self.ledger.organisation());
        let mut heights = Vec::new();
        for dataset in &self.settings.datasets {
            let id = DatasetId::derive(chain, owner, dataset.label);
            let registered = crate::ledger::version::<Registered>(&self.ledger, &id, 1)?;
            heights.push((registered.map_or(u64::MAX, |it| it.height), dataset.label));
        }
        if let Some((_, label)) = heights.into_iter().min_by_key(|(height, _)| *height) {
            self.store.set_first_dataset(label)?;
        }
        Ok(())
    }

    fn may_have_issuer(&self, id: DatasetId, issuer: Issuer) -> Result<bool, CustodianError> {
        if self.store.issuer(id)? == issuer {
            return Ok(true);
        }
        for (release, _) in self.store.posted()? {
            let posted = latest::<Release>(&self.ledger, &release)?;
            if posted.is_some_and(|posted| posted.value.dataset == id)
                && latest::<Destruction>(&self.ledger, &ObjectRef::release(release))?.is_none()
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// A dataset's declaration, with the issuer that is in force.
    fn declaration(&self, id: DatasetId, label: Slug) -> Result<Declaration, StoreError> {
        let mut declaration = Declaration::read(&self.settings.plans, label).unwrap_or_default();
        let issuer = self.store.issuer(id)?;
        if declaration.own_issuer() != issuer {
            declaration.issuer = Some(issuer);
        }
        Ok(declaration)
    }

    fn renumbering(&self, label: Slug, roster: &Roster) -> Result<Option<String>, StoreError> {
        let earlier = self.store.rosters()?.remove(label.as_str()).unwrap_or_default();
        let count = roster.count_renumbered(&earlier);
        Ok((count > 0).then(|| {
            format!(
                "{count} numbers belong to other people than before; if the system has numbered \
                 its patients anew, add it as another dataset with its own issuer"
            )
        }))
    }

    fn index_version(
        &self,
        id: DatasetId,
        (copy, schema): (&Path, &str),
        declaration: &Declaration,
    ) -> Result<(), JobError> {
        let (settings, _) = self.dataset(id)?;
        let dataset = Dataset::read(copy, schema)?;
        let patients = RecordPatients::read(&dataset, &settings.patient)?;
        let roster = roster(&dataset, &patients, declaration)?;
        self.store.keep_columns(settings.label.as_str(), &declaration.columns)?;
        self.store.set_roster(settings.label.as_str(), &roster)?;
        if dataset.files.iter().any(|file| links::has_links(file.layout.format())) {
            let (sources, job) = (live(copy)?, reading(copy, &self.settings)?);
            self.store.add_links(&links::read(
                &sources,
                (&roster, declaration.own_issuer()),
                &job,
            )?)?;
        }
        let count = self.store.count_shared_identities()?;
        if count > 0 {
            tracing::warn!(count, "identity numbers occur with several names or birth dates");
        }
        Ok(())
    }
}
