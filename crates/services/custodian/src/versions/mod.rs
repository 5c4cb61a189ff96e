//! Versions of datasets. Each is copied before it is registered. So releases are made from exactly
//! the bytes whose fingerprint is on the ledger.
//!
//! A source whose listing has changed is an [export](crate::exports), which may become the next
//! version. A version that somebody else has registered is copied from the source, if it matches.

mod copy;
mod derived;
mod inspect;
mod register;

use std::path::Path;
use std::time::Instant;

use medveil_errors::Message;
use medveil_ledger::action::dataset_update::Changes;
use medveil_ledger::state::dataset::{Dataset as Registered, Fingerprint};
use medveil_ledger::{DatasetId, Slug, Versioned};
use medveil_omop::Mapping;
use medveil_run::{Converted, Source};

pub(crate) use self::copy::{image_fault, source_file_fault};
pub(crate) use self::inspect::{
    check_whole_files, reading, reading_tables, record_fault, unreadable,
};
pub(crate) use self::register::note_beside_key;
use crate::classes::corrections::Corrections;
use crate::common_model;
use crate::confirmed_schema::read_dictionary;
use crate::conversion::Conversion;
use crate::copies;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::exports::{Export, acceptance, acceptance_file};
use crate::files::remove;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::live_source::{self, Listing};
use crate::losses::SourceLosses;
use crate::persons::MappedSource;
use crate::reason::Reason;
use crate::settings::DatasetSettings;
use crate::source::live;
use crate::source_fault::SourceFault;
use crate::vault::Vault;

/// What a live source has now.
#[derive(Clone, Copy)]
pub(crate) struct Reading<'a> {
    pub(crate) id: DatasetId,
    pub(crate) settings: &'a DatasetSettings,
    pub(crate) mapping: Option<&'a Mapping>,
    pub(crate) registered: Option<&'a Versioned<Registered>>,
    /// The details of a fault that the steward has accepted.
    pub(crate) accepted: Option<&'a str>,
    /// The local file or folder, and its data files.
    pub(crate) input: &'a Path,
    pub(crate) sources: &'a [Source],
    /// What recipients are told that it lacks, and the damaged tables that were taken out of it.
    pub(crate) losses: &'a [Message],
    pub(crate) lost: &'a [String],
}

/// What became of a version that somebody else has registered from the same records.
enum Adoption {
    Adopted,
    /// The ledger has only the digest of its schema, and this program infers another.
    UnknownSchema,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Updates the ledger's version of a dataset and its copy to the live source.
    pub(crate) fn sync(&mut self, id: DatasetId) -> Result<(), CustodianError> {
        let Ok((settings, _)) = self.dataset(id) else { return Ok(()) };
        let settings = settings.clone();
        let (label, accepted) = (settings.label, acceptance(&self.settings.folder, &settings));
        if let Some(fault) = as_fault(self.sync_source(id, &settings, accepted.as_deref()))? {
            let before = self.store.source(label)?.and_then(|(_, details)| details);
            if before.as_ref() != Some(&fault.details) {
                tracing::warn!(%label, reason = fault.name, "{}", fault.message);
                // The listing is not stored, so the next turn checks the source again.
                self.store.set_source(label, "", Some(&fault.details))?;
            }
            self.turn.faulty.push((id, fault.name.to_owned()));
            // The steward's classes also apply to the version that stays in use.
            if self.has_latest_copy(id, label)?
                && let Ok(corrections) = Corrections::read(&self.settings.plans, label)
                && corrections.issuer() == self.store.issuer(id)?
            {
                as_fault(self.reclassify(id, &settings, &corrections).map(|()| None))?;
            }
        }
        if accepted.is_some() && !self.live_sources.is_arriving(label) {
            remove(&acceptance_file(&self.settings.folder, label))?;
        }
        Ok(())
    }

    /// Refuses to release from a dataset whose latest version has no copy, or lacks the steward's
    /// present classes. A fault of its source does not matter.
    pub(crate) fn check_usable(&self, id: DatasetId) -> Result<(), JobError> {
        let label = self.dataset(id)?.0.label;
        let Some((_, Some(_))) = self.store.source(label)? else { return Ok(()) };
        let has_classes = self.store.versions(label)?.pop().is_some_and(|(.., schema)| {
            let corrections = Corrections::read(&self.settings.plans, label);
            corrections.and_then(|corrections| corrections.apply(&schema)) == Ok(schema)
        });
        match has_classes && self.has_latest_copy(id, label)? {
            true => Ok(()),
            false => Err(Reason::SourceChanged { file: label.to_string() }.into()),
        }
    }

    fn has_latest_copy(&self, id: DatasetId, label: Slug) -> Result<bool, CustodianError> {
        let registered = latest::<Registered>(&self.ledger, &id)?;
        let copied = self.store.versions(label)?.pop().map(|(version, ..)| version);
        Ok(registered.is_some_and(|registered| Some(registered.version) == copied))
    }

    fn sync_source(
        &mut self,
        id: DatasetId,
        settings: &DatasetSettings,
        accepted: Option<&str>,
    ) -> Result<Option<SourceFault>, JobError> {
        let label = settings.label;
        let (registered, copied) = self.settle_registration(id, settings)?;
        let corrections = Corrections::read(&self.settings.plans, label)?;
        self.adopt_issuer((id, label), corrections.issuer())?;
        let listing = self.live_sources.listing(settings, &self.settings.buckets)?;
        // The marks make a source count as changed that was listed before parts were joined, or
        // before files were renamed.
        let mark = if listing.has_parts() { " joined" } else { "" };
        let renamed = if listing.may_be_renamed() { " renamed" } else { "" };
        let mapping = common_model::load(&self.settings.plans, label)?;
        // So does this one for a source that was mapped before its numbers were indexed.
        let mapped = mapping.as_ref().map(|mapping| mapping.stamp() + " numbers");
        let stamps = corrections.stamp() + &mapped.unwrap_or_default();
        let listed = listing.to_text() + mark + renamed + &stamps;
        let version = registered.as_ref().map_or(0, |registered| registered.version);
        let known = self.store.source(label)?;
        if copied == version && version > 0 && known == Some((listed.clone(), None)) {
            return Ok(None);
        }
        let earlier = self.live_sources.refused(label, &listed, version);
        if earlier.is_some() && accepted.is_none() {
            return Ok(earlier);
        }
        let arriving = live_source::copy_folder(&self.settings.folder, label);
        if !self.live_sources.is_ready(label, &listing, &arriving)? {
            return Ok(None);
        }
        let (since, is_costly) = (Instant::now(), listing.is_costly());
        let source = (listing, mapping.as_ref());
        let mut updated = self.update_versions(id, settings, source, registered, accepted);
        if matches!(updated, Ok(None)) {
            let hidden = self.register_renamed(id, settings);
            let classified = hidden.and_then(|()| self.reclassify(id, settings, &corrections));
            updated = classified.and_then(|()| self.state_shares(id, label)).map(|()| None);
        }
        remove(&arriving)?;
        let fault = as_fault(updated)?;
        match &fault {
            Some(fault) => self.live_sources.refuse(label, (listed, version), is_costly, fault),
            None => {
                self.store.set_source(label, &listed, None)?;
                self.record_step("source", since);
            }
        }
        Ok(fault)
    }

    /// Completes a registration that was interrupted, and drops a copy whose number somebody else
    /// has taken. Returns the ledger's latest version, and the number of the latest copy.
    fn settle_registration(
        &mut self,
        id: DatasetId,
        settings: &DatasetSettings,
    ) -> Result<(Option<Versioned<Registered>>, u64), JobError> {
        let label = settings.label;
        while let Some((copied, noted, _)) = self.store.versions(label)?.pop() {
            let noted: Fingerprint = serde_json::from_str(&noted)
                .map_err(|error| CustodianError::Job(error.to_string()))?;
            match crate::ledger::version::<Registered>(&self.ledger, &id, copied)? {
                None => self.post_version(id, label, copied, noted)?,
                Some(found) if found.value.fingerprint == noted => {}
                Some(_) => {
                    remove(&self.copy(settings, copied))?;
                    self.store.remove_version(label, copied)?;
                    continue;
                }
            }
            return Ok((latest::<Registered>(&self.ledger, &id)?, copied));
        }
        Ok((latest::<Registered>(&self.ledger, &id)?, 0))
    }

    /// Updates the ledger's version and the copy to the live source. Returns why an export waits.
    fn update_versions(
        &mut self,
        id: DatasetId,
        settings: &DatasetSettings,
        (listing, mapping): (Listing, Option<&Mapping>),
        registered: Option<Versioned<Registered>>,
        accepted: Option<&str>,
    ) -> Result<Option<SourceFault>, JobError> {
        let base = self.store.versions(settings.label)?.pop();
        let folder = live_source::copy_folder(&self.settings.folder, settings.label);
        let before = base.as_ref().map(|(version, ..)| self.copy(settings, *version));
        let is_locked = before.as_deref().is_some_and(copies::is_locked);
        let before = before.filter(|_| !is_locked);
        let (buckets, before) = (&self.settings.buckets, before.as_deref());
        let (sources, mut losses) =
            self.live_sources.files(settings, listing, buckets, before, &folder)?;
        let latest = registered.as_ref().map_or(0, |registered| registered.version);
        let copied = base.as_ref().map_or(0, |(copied, ..)| *copied);
        let input = settings.path.local().unwrap_or(&folder);

        // A version that is already registered must be copied as it is, with all its losses.
        let mut found =
            SourceLosses::find((input, &sources), before, settings.label, &self.settings)?;
        found.settle(&self.store, settings.label, accepted)?;
        let fault = found.fault();
        if fault.is_some() && copied == latest {
            return Ok(fault);
        }
        losses.extend(found.messages());

        let reading = Reading {
            id,
            settings,
            mapping,
            registered: registered.as_ref(),
            accepted,
            input,
            sources: &sources,
            losses: &losses,
            lost: &[],
        };
        match self.take_reading(&reading) {
            Err(JobError::Reason(reason @ Reason::Source { .. })) if copied == latest => {
                self.take_readable(&reading, reason)
            }
            other => other,
        }
    }

    /// Updates the ledger's version and the copy to a reading. Returns why it waits instead.
    pub(crate) fn take_reading(
        &mut self,
        reading: &Reading<'_>,
    ) -> Result<Option<SourceFault>, JobError> {
        let Reading { id, settings, mapping, registered, accepted, losses, lost, .. } = *reading;
        let mut input = reading.input;
        let mut sources = reading.sources.to_vec();
        let base = self.store.versions(settings.label)?.pop();
        let latest = registered.map_or(0, |registered| registered.version);
        let copied = base.as_ref().map_or(0, |(copied, ..)| *copied);
        let is_locked = base.is_some() && copies::is_locked(&self.copy(settings, copied));

        // This reading becomes the next version, or the copy of one that is already registered.
        for version in [latest, latest + 1].into_iter().filter(|version| *version > copied) {
            self.store.set_losses(settings.label, version, losses)?;
        }

        let scratch = &self.settings.folder.clone();
        let dictionary = &read_dictionary(&self.settings.plans, settings.label)?;
        let (_, study) = self.dataset(id)?;
        let naming = Some(&study);
        let (tables, mapped);
        if let Some(mapping) = mapping {
            // The mapped tables are new, so the source itself must show that its export has ended.
            let original = Conversion {
                dataset: settings,
                input,
                sources: &sources,
                dictionary,
                naming,
                scratch,
            };
            let listed = live_source::sources_text(&sources);
            let check = || base.as_ref().map_or(Ok(()), |_| self.check_quiet(&original, &listed));
            check()?;
            (tables, mapped) = common_model::map((mapping, settings.label), input, &self.settings)?;
            check()?;
            let source = MappedSource { input, mapping, mapped: &mapped, tables: tables.path() };
            self.index_mapped_source((id, settings.label), (&source, &sources), accepted)?;
            (input, sources) = (tables.path(), live(tables.path())?);
        }
        let source = &Conversion {
            dataset: settings,
            input,
            sources: &sources,
            dictionary,
            naming,
            scratch,
        };
        let Some(registered) = registered else {
            self.copy_converted(source, source.all()?.as_ref(), 1, None)?;
            return self.register(id, settings, 1).map(|()| None);
        };
        // A copy under another key is of no use. It is kept, since that key may return.
        let base = base.filter(|_| !is_locked);
        if base.as_ref().is_none_or(|(copied, ..)| *copied < registered.version) {
            let adopted = match is_locked && copied == registered.version {
                true => Err(Reason::SourceChanged { file: settings.label.to_string() }.into()),
                false => self.adopt_source(id, source, registered),
            };
            match adopted {
                Err(JobError::Reason(Reason::SourceChanged { .. })) if base.is_some() => {}
                // Without any copy, the key may be the wrong one, so the steward must decide.
                Err(JobError::Reason(changed @ Reason::SourceChanged { .. }))
                    if accepted == Some(&changed.to_string()) =>
                {
                    let version = registered.version + 1;
                    self.copy_converted(source, source.all()?.as_ref(), version, None)?;
                    self.store.set_changes(settings.label, version, None)?;
                    return self.register(id, settings, version).map(|()| None);
                }
                Ok(Adoption::Adopted) => return Ok(None),
                Ok(Adoption::UnknownSchema) => {
                    return self.register_again(id, source, registered).map(|()| None);
                }
                Err(error) => return Err(error),
            }
        }
        let Some((copied, _, schema)) = &base else { return Ok(None) };
        self.take_export(&Export {
            id,
            source,
            base: (*copied, schema),
            registered,
            accepted,
            lost,
        })
    }

    /// Copies a version that somebody else registered. It must match the local source, converted
    /// or, as earlier versions of Medveil registered it, unconverted.
    fn adopt_source(
        &self,
        id: DatasetId,
        source: &Conversion<'_>,
        registered: &Versioned<Registered>,
    ) -> Result<Adoption, JobError> {
        let (settings, version) = (source.dataset, registered.version);
        let fingerprint = &registered.value.fingerprint;
        let adopt = |converted: Option<&Converted>| -> Result<Adoption, JobError> {
            self.copy_converted(source, converted, version, None)?;
            let found = self.matching_schema(id, settings, version, fingerprint, None);
            if let Ok(Some(schema)) = &found {
                self.note_version(settings, version, fingerprint, schema)?;
                return Ok(Adoption::Adopted);
            }
            remove(&self.copy(settings, version))?;
            found.map(|_| Adoption::UnknownSchema)
        };
        let Some(converted) = source.all().transpose() else { return adopt(None) };
        match converted.map_err(JobError::from).and_then(|converted| adopt(Some(&converted))) {
            Err(JobError::Reason(first)) => adopt(None).map_err(|error| match error {
                JobError::Reason(_) => JobError::Reason(first),
                JobError::Error(_) => error,
            }),
            other => other,
        }
    }

    /// Registers the records of the latest version as the next one, with a schema that this node
    /// can show to an auditor.
    fn register_again(
        &mut self,
        id: DatasetId,
        source: &Conversion<'_>,
        registered: &Versioned<Registered>,
    ) -> Result<(), JobError> {
        let (label, version) = (source.dataset.label, registered.version + 1);
        tracing::warn!(
            %label,
            version,
            "the source is registered again, since another version of Medveil or other reading \
             options made its schema; run `medveil dataset register` with the node's version"
        );
        let level = source.dataset.level.or(Some(registered.value.fingerprint.level));
        remove(&self.copy(source.dataset, version))?;
        self.store.set_changes(label, version, Some(Changes::default()))?;
        self.copy_converted(source, source.all()?.as_ref(), version, None)?;
        self.register(id, &DatasetSettings { level, ..source.dataset.clone() }, version)
    }
}

/// The fault of a source in a result, or the error that stops the custodian.
fn as_fault(
    result: Result<Option<SourceFault>, JobError>,
) -> Result<Option<SourceFault>, CustodianError> {
    match result {
        Ok(fault) => Ok(fault),
        Err(JobError::Reason(reason)) => Ok(Some(reason.into())),
        Err(JobError::Error(error)) => Err(error),
    }
}
