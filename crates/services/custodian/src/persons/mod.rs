//! The hospital's patient index: which record numbers belong to one person.
//!
//! ```text
//!  identity numbers, names, births, further columns --> `roster` --+             +--> `resolve`
//!                                                                  +--> `index` -+
//!  FHIR links, HL7 merges, further identifiers      --> `links` ---+             +--> `comparison`
//! ```
//!
//! A number is known by its [`Issuer`], since each system counts its patients from its own start.
//!
//! The review of the consent register applies each refusal to all numbers of its person, so
//! whatever reads consents agrees. The index spans all datasets. It remembers numbers that have
//! left them, because a project may still deliver an older version.

mod card;
mod comparison;
mod demographics;
mod index;
mod issuer;
mod links;
mod mapped_source;
mod numbers;
mod overlap;
mod resolve;
mod roster;
mod survey;

use std::path::Path;

use comparison::Side;
pub(crate) use comparison::{Comparison, Gap};
pub(crate) use index::TABLES;
use index::source_label;
pub use issuer::{Declaration, Issuer};
pub(crate) use mapped_source::MappedSource;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::release::Release;
use medveil_ledger::{DatasetId, ObjectRef, OrganisationId, Slug};
use medveil_run::Source;
pub(crate) use numbers::{DeclaredLinks, TABLES as NUMBER_TABLES, numbers_of};
pub use overlap::Numbering;
pub(crate) use resolve::Person;
pub use roster::Roster;
pub use survey::{Found, SharedNumbers, Survey};

use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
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

/// The indexed datasets among those of the settings.
fn sides(store: &Store, settings: &Settings) -> Result<Vec<Side>, StoreError> {
    let mut rosters = store.rosters()?;
    let sides = settings.datasets.iter().filter_map(|dataset| {
        let (label, roster) = rosters.remove_entry(dataset.label.as_str())?;
        // An invalid declaration vouches for nothing, and is reported as a fault of its source.
        let declaration = Declaration::read(&settings.plans, dataset.label).unwrap_or_default();
        Some(Side { label, declaration, roster })
    });
    Ok(sides.collect())
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Indexes the new versions of all datasets. Returns whether each could be read.
    pub(crate) fn index_persons(&self) -> Result<bool, CustodianError> {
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
        if self.datasets.len() < 2 && !self.store.has_ambiguous_ids()? {
            return Ok(Comparison::default());
        }
        let (sides, dismissed) =
            (sides(&self.store, &self.settings)?, self.store.dismissed_holds()?);
        Ok(Comparison::new(&sides, |labels| dismissed.contains(&shared_numbers_hold(labels).id)))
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
