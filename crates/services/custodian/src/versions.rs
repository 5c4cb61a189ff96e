//! Versions of datasets. Each is copied before it is registered. So releases are made from exactly
//! the bytes whose fingerprint is on the ledger.
//!
//! A source whose listing has changed is an [export](crate::exports), which may become the next
//! version. A version that somebody else has registered is copied from the source, if it matches.

use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use medveil_errors::Message;
use medveil_ledger::action::dataset_update::Changes;
use medveil_ledger::action::{DatasetRegister, DatasetUpdate};
use medveil_ledger::state::dataset::{Dataset as Registered, Fingerprint, Level};
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::trail::TrailEntry;
use medveil_ledger::{Action, DatasetId, Digest, Outcome, Slug, Versioned};
use medveil_omop::{Binding, Mapping};
use medveil_run::formats::RecordFault;
use medveil_run::{Converted, DatasetError, Source, fingerprint};

use medveil_scratch::SealedNames;
use medveil_table::{Hints, Job};

use crate::classes::corrections::Corrections;
use crate::common_model;
use crate::comparison::same_bytes;
use crate::confirmed_schema::read_dictionary;
use crate::conversion::{Conversion, has_telling_name};
use crate::copies;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError, file_fault};
use crate::exports::{Export, acceptance, acceptance_file};
use crate::files::{make_private, remove};
use crate::interrupt::{Interrupt, Point};
use crate::layout::SchemaFile;
use crate::ledger::{Ledger, latest};
use crate::live_source::{self, Listing};
use crate::losses::SourceLosses;
use crate::persons::MappedSource;
use crate::reason::Reason;
use crate::records::MAX_RECORD;
use crate::records::images::{self, MAX_IMAGE};
use crate::settings::{DatasetSettings, Place, Settings};
use crate::source::{Dataset, live};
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
            let found = self.matching_schema(id, settings, version, fingerprint);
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

    /// Registers the latest copy again, converted, if a release would show names that could
    /// identify: those of partition folders, or of patients' own files.
    fn register_renamed(
        &mut self,
        id: DatasetId,
        settings: &DatasetSettings,
    ) -> Result<(), JobError> {
        let Some((version, _, schema)) = self.store.versions(settings.label)?.pop() else {
            return Ok(());
        };
        let files = SchemaFile::parse(&schema).unwrap_or_default();
        if !files.iter().any(has_telling_name) {
            return Ok(());
        }
        let (copy, scratch) = (self.copy(settings, version), &self.settings.folder.clone());
        let source = Conversion {
            dataset: settings,
            input: &copy,
            sources: &live(&copy)?,
            dictionary: &Default::default(),
            naming: Some(&self.dataset(id)?.1),
            scratch,
        };
        let Some(converted) = source.all()? else { return Ok(()) };
        self.begin_derived_version(settings, version + 1)?;
        self.copy_converted(&source, Some(&converted), version + 1, Some(&copy))?;
        self.register(id, settings, version + 1)
    }

    /// Clears the place of a version that has the records of the one before. An interrupted export
    /// may have left its copy and its changes there.
    fn begin_derived_version(
        &self,
        settings: &DatasetSettings,
        version: u64,
    ) -> Result<(), CustodianError> {
        remove(&self.copy(settings, version))?;
        self.store.inherit_losses(settings.label, version)?;
        Ok(self.store.set_changes(settings.label, version, Some(Changes::default()))?)
    }

    /// Like [`Self::copy_source`], from the converted source if there is one.
    pub(crate) fn copy_converted(
        &self,
        source: &Conversion<'_>,
        converted: Option<&Converted>,
        version: u64,
        before: Option<&Path>,
    ) -> Result<(), JobError> {
        let Some(folder) = converted.map(Converted::path) else {
            return self.copy_source(source.dataset, version, source.sources, before);
        };
        let local =
            DatasetSettings { path: Place::Folder(folder.into()), ..source.dataset.clone() };
        self.copy_source(&local, version, &live(folder)?, before)
    }

    /// Registers the latest copy again if the steward's classes have changed.
    fn reclassify(
        &mut self,
        id: DatasetId,
        settings: &DatasetSettings,
        corrections: &Corrections,
    ) -> Result<(), JobError> {
        let Some((version, _, schema)) = self.store.versions(settings.label)?.pop() else {
            return Ok(());
        };
        if corrections.apply(&schema)? == schema {
            return Ok(());
        }
        let before = self.copy(settings, version);
        let from_copy = DatasetSettings { path: Place::Folder(before.clone()), ..settings.clone() };
        self.begin_derived_version(settings, version + 1)?;
        self.copy_source(&from_copy, version + 1, &live(&before)?, Some(&before))?;
        self.register(id, settings, version + 1)
    }

    /// Copies the live source beside the other versions, as a whole or not at all. Files that are
    /// the same in `before`, the copy of another version, are shared with it.
    fn copy_source(
        &self,
        settings: &DatasetSettings,
        version: u64,
        sources: &[Source],
        before: Option<&Path>,
    ) -> Result<(), JobError> {
        let to = self.copy(settings, version);
        if to.exists() {
            return Ok(());
        }
        let partial = to.with_extension("partial");
        remove(&partial)?;
        make_private(&partial)?;
        let storage = self.storage(settings)?;
        let take = |from: &Path, name: &str, to: &Path| {
            if let Some(known) = before.map(|before| before.join(name))
                && same_bytes(from, &known)
            {
                return images::link(&known, to);
            }
            storage.copy(from, to)?.sync_all()
        };

        // Files are often named after their patients.
        let mut hidden = SealedNames::new(&partial).map_err(file_fault(&partial))?;
        for source in sources.iter().filter(|source| !source.format.is_folder()) {
            let place = hidden.place(&source.name).map_err(file_fault(&partial))?;
            take(&source.path, &source.name, &place).map_err(source_file_fault(source))?;
        }
        for (record, image) in (0..).zip(sources.iter().flat_map(Source::images)) {
            let place = hidden.place(&image.name).map_err(file_fault(&partial))?;
            take(&image.path, &image.name, &place).map_err(|error| image_fault(record, error))?;
        }
        hidden.finish(&storage).map_err(file_fault(&partial))?;

        if let Some(binding) = common_model::binding_beside(sources) {
            take(&binding, Binding::FILE, &partial.join(Binding::FILE))
                .map_err(file_fault(&binding))?;
        }
        std::fs::rename(&partial, &to).map_err(file_fault(&to))?;
        Ok(self.interrupt.at(Point::Copied)?)
    }

    /// Registers the copy of a version, and notes it.
    fn register(
        &mut self,
        id: DatasetId,
        settings: &DatasetSettings,
        version: u64,
    ) -> Result<(), JobError> {
        let (fingerprint, schema) = match self.inspect(id, settings, version) {
            Ok(found) => found,
            // An unreadable copy is removed, since the source may be repaired.
            Err(stop) => {
                remove(&self.copy(settings, version))?;
                return Err(stop);
            }
        };
        // The version is noted before it is registered. So a version on the ledger always has its
        // copy here.
        self.note_version(settings, version, &fingerprint, &schema)?;
        self.post_version(id, settings.label, version, fingerprint)
    }

    /// The fingerprint and the schema of a copy from which releases can be made.
    pub(crate) fn inspect(
        &self,
        id: DatasetId,
        settings: &DatasetSettings,
        version: u64,
    ) -> Result<(Fingerprint, String), JobError> {
        let (fingerprint, schema) = self.fingerprint(id, settings, version)?;
        if fingerprint.count == 0 {
            return Err(Reason::Source { fault: "it has no records".into() }.into());
        }
        // A source that cannot be released in parts is not registered. An example is a Bundle
        // with several patients.
        let copy = self.copy(settings, version);
        let mixed =
            Dataset::read_some(&copy, &schema, |layout| layout.format().facts().may_mix_patients)?;
        mixed.patients(&settings.patient)?;
        check_whole_files(&copy, &schema)?;
        Ok((fingerprint, schema))
    }

    /// Puts a noted version on the ledger, with its changes if the rules in force take them.
    pub(crate) fn post_version(
        &self,
        id: DatasetId,
        label: Slug,
        version: u64,
        fingerprint: Fingerprint,
    ) -> Result<(), JobError> {
        let mut action =
            Action::from(DatasetRegister { label, version, fingerprint: fingerprint.clone() });
        if let Some(before) = latest::<Registered>(&self.ledger, &id)? {
            let (count, count_before) = (fingerprint.count, before.value.fingerprint.count);
            let changes = self.store.changes(label, version)?;
            let changes =
                changes.filter(|changes| changes.count_before(count) == Some(count_before));
            let rules =
                latest::<Parameters>(&self.ledger, &())?.map_or(1, |found| found.value.rules);
            let update = changes.map(|changes| {
                Action::from(DatasetUpdate {
                    label,
                    version,
                    fingerprint: fingerprint.clone(),
                    changes,
                })
            });
            match update.filter(|update| update.spec().edition() <= rules) {
                Some(update) => action = update,
                None if changes.is_none_or(|changes| changes.is_unusual(count)) => {
                    self.announce_unusual(id, before.height)?;
                }
                None => {}
            }
        }
        let Outcome::Refused(refusal) = self.act(action)? else { return Ok(()) };
        // It may have been registered before the custodian was stopped.
        match crate::ledger::version::<Registered>(&self.ledger, &id, version)? {
            Some(found) if found.value.fingerprint == fingerprint => Ok(()),
            _ => Err(Reason::Ledger { name: refusal.name.into_owned() }.into()),
        }
    }

    /// Notes on a dataset's audit log that its next version is unusual, unless that was done after
    /// the height of the latest one.
    fn announce_unusual(&self, id: DatasetId, height: u64) -> Result<(), CustodianError> {
        let note = Changes::unusual_note(id);
        let is_noted = latest::<TrailEntry>(&self.ledger, &note.object)?.is_some_and(|entry| {
            entry.height > height
                && (entry.value.organisation, entry.value.details)
                    == (self.ledger.organisation(), note.details)
        });
        if !is_noted {
            self.act(note)?;
        }
        Ok(())
    }

    /// Verifies and notes the copy of an earlier version, if the operator has put it back.
    pub(crate) fn adopt_copy(&self, id: DatasetId, version: u64) -> Result<(), JobError> {
        let (settings, _) = self.dataset(id)?;
        if self.copy(settings, version).exists()
            && self.store.versions(settings.label)?.iter().all(|noted| noted.0 != version)
            && let Some(registered) =
                crate::ledger::version::<Registered>(&self.ledger, &id, version)?
        {
            self.seal_copies(settings, &self.copy(settings, version))?;
            self.seal_names(settings, version)?;
            let fingerprint = &registered.value.fingerprint;
            let Some(schema) = self.matching_schema(id, settings, version, fingerprint)? else {
                let label = settings.label;
                tracing::warn!(%label, version, "a copy is useless without its registered schema");
                return Ok(());
            };
            self.note_version(settings, version, fingerprint, &schema)?;
        }
        Ok(())
    }

    pub(crate) fn note_version(
        &self,
        settings: &DatasetSettings,
        version: u64,
        fingerprint: &Fingerprint,
        schema: &str,
    ) -> Result<(), CustodianError> {
        let print = serde_json::to_string(fingerprint).expect("a fingerprint has string keys only");
        note_beside_key(settings, schema);
        Ok(self.store.add_version(settings.label, version, &print, schema)?)
    }

    /// The fingerprint of a copy, with the schema that it refers to.
    fn fingerprint(
        &self,
        id: DatasetId,
        settings: &DatasetSettings,
        version: u64,
    ) -> Result<(Fingerprint, String), JobError> {
        let (_, study) = self.dataset(id)?;
        let inputs = [self.copy(settings, version)];
        let job = reading(&inputs[0], &self.settings)?;
        let dictionary = read_dictionary(&self.settings.plans, settings.label)?;
        let found = fingerprint(&inputs, &dictionary, &study, &job).map_err(unreadable)?;
        let default = if found.has_direct_identifiers() { 4 } else { 3 };
        let level = settings.level.or(Level::new(default)).expect("3 and 4 are levels");
        let schema = found.schema(&inputs, Some(&settings.patient), &job).map_err(unreadable)?;
        let schema = common_model::inherit(schema, &inputs[0])?;
        let schema = Corrections::read(&self.settings.plans, settings.label)?.apply(&schema)?;
        let schema = common_model::bind(schema, &inputs[0])?;
        let fingerprint = Fingerprint {
            root: Digest(found.root),
            count: found.records,
            schema: schema_digest(&schema),
            level,
            suite: settings.hashes,
        };
        Ok((fingerprint, schema))
    }

    /// The schema that opens the digest in somebody else's registration of a copy. With any other,
    /// an honest release would fail its audit. `None` if it is neither stored nor inferred here.
    fn matching_schema(
        &self,
        id: DatasetId,
        settings: &DatasetSettings,
        version: u64,
        registered: &Fingerprint,
    ) -> Result<Option<String>, JobError> {
        let (_, study) = self.dataset(id)?;
        let inputs = [self.copy(settings, version)];
        let job = reading(&inputs[0], &self.settings)?;
        let dictionary = read_dictionary(&self.settings.plans, settings.label)?;
        let found = fingerprint(&inputs, &dictionary, &study, &job).map_err(unreadable)?;
        if found.root != registered.root.0 {
            return Err(Reason::SourceChanged { file: settings.label.to_string() }.into());
        }

        // The versions of a dataset often have the same schema.
        let mut stored =
            self.store.versions(settings.label)?.into_iter().map(|(.., schema)| schema);
        if let Some(schema) = stored.find(|schema| schema_digest(schema) == registered.schema) {
            return Ok(Some(schema));
        }

        // As the command registers it, or a custodian.
        let corrections = Corrections::read(&self.settings.plans, settings.label)?;
        for patient in [None, Some(settings.patient.as_str())] {
            let schema = found.schema(&inputs, patient, &job).map_err(unreadable)?;
            let corrected =
                corrections.apply(&common_model::inherit(schema.clone(), &inputs[0])?)?;
            for schema in [common_model::bind(corrected.clone(), &inputs[0])?, corrected, schema] {
                if schema_digest(&schema) == registered.schema {
                    return Ok(Some(schema));
                }
            }
        }
        Ok(None)
    }
}

/// How a copy is read.
pub(crate) fn reading(copy: &Path, settings: &Settings) -> Result<Job<'static>, Reason> {
    let job = reading_tables(settings);
    let has_images = live(copy)?.iter().any(|source| source.format.is_folder());
    Ok(if has_images { Job { memory: MAX_IMAGE, ..job } } else { job })
}

/// How files without images are read.
pub(crate) fn reading_tables(settings: &Settings) -> Job<'static> {
    static NEVER: AtomicBool = AtomicBool::new(false);
    Job {
        threads: settings.threads,
        memory: settings.memory_mib.get() << 20,
        max_record: MAX_RECORD,
        hints: Hints::default(),
        cancelled: &NEVER,
        progress: &|_| (),
    }
}

fn schema_digest(schema: &str) -> Digest {
    Digest::of("medveil/schema/1", &[schema.as_bytes()])
}

pub(crate) fn unreadable(error: DatasetError) -> Reason {
    Reason::Source { fault: error.to_string() }
}

/// Checks what only whole files show. A release has only parts of them.
pub(crate) fn check_whole_files(copy: &Path, schema: &str) -> Result<(), JobError> {
    for file in SchemaFile::parse(schema).unwrap_or_default() {
        let (Some(layout), path) = (file.layout(), copy.join(&file.path)) else { continue };
        let checked = layout.access().check_whole(&path);
        checked.map_err(|fault| record_fault(fault, &file.path, &path))?;
    }
    Ok(())
}

pub(crate) fn record_fault(fault: RecordFault, name: &str, path: &Path) -> JobError {
    match fault {
        RecordFault::Read(error) => file_fault(path)(error).into(),
        RecordFault::Content(fault) => Reason::Source { fault: format!("{name}: {fault}") }.into(),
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

/// A file of a source that cannot be read or copied. It may have been removed since it was listed.
pub(crate) fn source_file_fault(source: &Source) -> impl FnOnce(std::io::Error) -> JobError {
    move |error| match error.kind() {
        std::io::ErrorKind::NotFound => Reason::SourceUnsteady { file: source.name.clone() }.into(),
        _ => file_fault(&source.path)(error).into(),
    }
}

/// An image that cannot be read or copied. It may have been removed since it was listed.
pub(crate) fn image_fault(record: u64, error: std::io::Error) -> JobError {
    let image = images::shown(record);
    match error.kind() {
        std::io::ErrorKind::NotFound => Reason::SourceUnsteady { file: image }.into(),
        _ => CustodianError::File { path: image, error }.into(),
    }
}

/// Lets `deid` with the dataset's key and label give its receipt the registered root.
pub(crate) fn note_beside_key(dataset: &DatasetSettings, schema: &str) {
    let label = dataset.label;
    if let Err(error) = medveil_run::note_registration(&dataset.key, label.as_str(), schema) {
        tracing::warn!(%label, %error, "cannot note the label beside the dataset's key");
    }
}
