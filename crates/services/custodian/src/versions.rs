//! Versions of datasets. Each is copied before it is registered. So releases are made from exactly
//! the bytes whose fingerprint is on the ledger.
//!
//! Additions to a source become new versions automatically: new files, or records after the last
//! one. If registered records have changed or are missing, nothing is released from the source.
//! Somebody must first register its present state (`medveil dataset register`), and the custodian
//! then copies that version.

use std::fs::File;
use std::io::{BufReader, Read};
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use medveil_dicom::Image;
use medveil_ledger::action::DatasetRegister;
use medveil_ledger::state::dataset::{Dataset as Registered, Fingerprint, Level};
use medveil_ledger::{DatasetId, Digest, Outcome, Versioned};
use medveil_run::formats::RecordFault;
use medveil_run::{Converted, DatasetError, Source, fingerprint};
use medveil_schema::Classifier;
use medveil_table::{Hints, Job};

use crate::classes::corrections::Corrections;
use crate::conversion::{Conversion, is_partition};
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError, file_fault};
use crate::files::{make_private, remove};
use crate::interrupt::{Interrupt, Point};
use crate::layout::SchemaFile;
use crate::ledger::{Ledger, latest};
use crate::live_source::{self, Listing};
use crate::reason::Reason;
use crate::records::MAX_RECORD;
use crate::records::images::{self, MAX_IMAGE};
use crate::settings::{DatasetSettings, Place, Settings};
use crate::source::{Dataset, live};
use crate::vault::Vault;

/// The difference between a live source and the copy of its latest version.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Change {
    None,
    Added,
    /// Registered records have changed or are missing.
    Altered {
        file: String,
    },
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Updates the ledger's version of a dataset and its copy to the live source.
    pub(crate) fn sync(&mut self, id: DatasetId) -> Result<(), CustodianError> {
        let Ok((settings, _)) = self.dataset(id) else { return Ok(()) };
        let settings = settings.clone();
        let fault = match self.sync_source(id, &settings) {
            Ok(()) => return Ok(()),
            Err(JobError::Error(error)) => return Err(error),
            Err(JobError::Reason(reason)) => reason,
        };
        let before = self.store.source(settings.label)?;
        if before.as_ref().and_then(|(_, fault)| fault.as_deref())
            != Some(fault.to_string().as_str())
        {
            tracing::warn!(label = %settings.label, reason = fault.name(), "{fault}");
        }
        // The listing is not stored, so the next turn checks the source again.
        self.store.set_source(settings.label, "", Some(&fault.to_string()))?;
        self.turn.faulty.push((id, fault.name().to_owned()));
        Ok(())
    }

    fn sync_source(&mut self, id: DatasetId, settings: &DatasetSettings) -> Result<(), JobError> {
        let label = settings.label;
        let listing = self.live_sources.listing(settings, &self.settings.buckets)?;
        let corrections = Corrections::read(&self.settings.plans, label)?;
        let has_parts = listing.has_parts();
        // The mark makes a source that was listed before parts were joined count as changed.
        let mark = if has_parts { " joined" } else { "" };
        let listed = listing.to_text() + mark + &corrections.stamp();
        let registered = latest::<Registered>(&self.ledger, &id)?;
        let version = registered.as_ref().map_or(0, |registered| registered.version);
        let copied = self.store.versions(label)?.last().map_or(0, |(version, ..)| *version);
        let known = self.store.source(label)?;
        if copied == version && version > 0 && known == Some((listed.clone(), None)) {
            return Ok(());
        }
        if let Some(reason) = self.live_sources.refused(label, &listed, version) {
            return Err(reason.into());
        }
        let since = Instant::now();
        let is_costly = listing.is_costly();
        let updated = self
            .update_versions(id, settings, listing, registered, copied)
            .and_then(|()| self.join_partitions(id, settings))
            .and_then(|()| self.reclassify(id, settings, &corrections));
        let is_changed = matches!(updated, Err(JobError::Reason(Reason::SourceChanged { .. })));
        if is_costly || has_parts && is_changed {
            remove(&live_source::copy_folder(&self.settings.folder, label))?;
            if let Err(JobError::Reason(reason)) = &updated {
                self.live_sources.refuse(label, listed.clone(), version, reason);
            }
        }
        updated?;
        self.store.set_source(label, &listed, None)?;
        self.record_step("source", since);
        Ok(())
    }

    /// Updates the ledger's version and the copy to the live source.
    fn update_versions(
        &mut self,
        id: DatasetId,
        settings: &DatasetSettings,
        listing: Listing,
        registered: Option<Versioned<Registered>>,
        copied: u64,
    ) -> Result<(), JobError> {
        let mut version = registered.as_ref().map_or(0, |registered| registered.version);
        if copied > version {
            // A version was copied, but not registered, or the registration did not become final.
            self.register(id, settings, copied)?;
            version = copied;
        }
        let folder = live_source::copy_folder(&self.settings.folder, settings.label);
        let before = (copied == version && version > 0).then(|| self.copy(settings, version));
        let (buckets, before) = (&self.settings.buckets, before.as_deref());
        let sources = self.live_sources.files(settings, listing, buckets, before, &folder)?;
        let input = if let Place::Folder(path) = &settings.path { path } else { &folder };
        let scratch = &self.settings.folder.clone();
        let source = Conversion { dataset: settings, input, sources: &sources, scratch };
        if let Some(registered) = registered.filter(|_| copied < version) {
            return self.adopt_source(id, &source, &registered);
        }
        let Some((.., schema)) = self.store.versions(settings.label)?.pop() else {
            self.copy_converted(&source, source.all()?.as_ref(), 1, None)?;
            return self.register(id, settings, 1);
        };
        let copy = self.copy(settings, version);
        let converted = source.after(&copy, &schema)?;
        let files = converted.as_ref().map(|converted| live(converted.path())).transpose()?;
        match compare(&copy, files.as_ref().unwrap_or(&sources))? {
            Change::Altered { file } => Err(Reason::SourceChanged { file }.into()),
            Change::Added if settings.watch => {
                self.copy_converted(&source, converted.as_ref(), version + 1, before)?;
                self.register(id, settings, version + 1)
            }
            Change::None | Change::Added => Ok(()),
        }
    }

    /// Copies a version that somebody else registered. It must match the local source, converted
    /// or, as earlier versions of Medveil registered it, unconverted.
    fn adopt_source(
        &self,
        id: DatasetId,
        source: &Conversion<'_>,
        registered: &Versioned<Registered>,
    ) -> Result<(), JobError> {
        let (settings, version) = (source.dataset, registered.version);
        let fingerprint = &registered.value.fingerprint;
        let adopt = |converted: Option<&Converted>| -> Result<(), JobError> {
            self.copy_converted(source, converted, version, None)?;
            match self.matching_schema(id, settings, version, fingerprint) {
                Ok(schema) => Ok(self.note_version(settings, version, fingerprint, &schema)?),
                Err(error) => {
                    remove(&self.copy(settings, version))?;
                    Err(error)
                }
            }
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

    /// Registers the latest copy again, converted, if it still has partition folders. A release
    /// would show their names.
    fn join_partitions(
        &mut self,
        id: DatasetId,
        settings: &DatasetSettings,
    ) -> Result<(), JobError> {
        let Some((version, _, schema)) = self.store.versions(settings.label)?.pop() else {
            return Ok(());
        };
        let files = SchemaFile::parse(&schema).unwrap_or_default();
        if !files.iter().any(|file| is_partition(&file.path)) {
            return Ok(());
        }
        let (copy, scratch) = (self.copy(settings, version), &self.settings.folder.clone());
        let source =
            Conversion { dataset: settings, input: &copy, sources: &live(&copy)?, scratch };
        let Some(converted) = source.all()? else { return Ok(()) };
        self.copy_converted(&source, Some(&converted), version + 1, Some(&copy))?;
        self.register(id, settings, version + 1)
    }

    /// Like [`Self::copy_source`], from the converted source if there is one.
    fn copy_converted(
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
        self.copy_source(&from_copy, version + 1, &live(&before)?, Some(&before))?;
        self.register(id, settings, version + 1)
    }

    /// Copies the live source beside the other versions, as a whole or not at all. `before` is the
    /// copy of a version whose images are unchanged. They are shared with it.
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
        let take = |from: &Path, to: &Path| {
            match settings.path {
                Place::Folder(_) => std::fs::copy(from, to).map(drop),
                // These files were written for this purpose, so they are moved.
                Place::Bucket(_) | Place::Database(_) | Place::Pacs(_) => std::fs::rename(from, to),
            }?;
            File::open(to)?.sync_all()
        };
        for source in sources.iter().filter(|source| !source.format.is_folder()) {
            let path = partial.join(&source.name);
            make_private(path.parent().unwrap_or(&partial))?;
            take(&source.path, &path).map_err(file_fault(&source.path))?;
        }
        for (record, image) in (0..).zip(sources.iter().flat_map(Source::images)) {
            let path = partial.join(&image.name);
            let known = before.map(|before| before.join(&image.name)).filter(|old| old.is_file());
            // The folder of the copy is private, and with it all that is below.
            std::fs::create_dir_all(path.parent().unwrap_or(&partial))
                .and_then(|()| match known {
                    Some(known) => images::link(&known, &path),
                    None => take(&image.path, &path),
                })
                .map_err(|error| image_fault(record, error))?;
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
        let found = self.fingerprint(id, settings, version).and_then(|(fingerprint, schema)| {
            // A source that cannot be released in parts is not registered. An example is a Bundle
            // with several patients.
            let copy = self.copy(settings, version);
            let mixed = Dataset::read_some(&copy, &schema, |layout| {
                layout.format().facts().may_mix_patients
            })?;
            mixed.patients(&settings.patient)?;
            check_whole_files(&copy, &schema)?;
            Ok((fingerprint, schema))
        });
        let (fingerprint, schema) = match found {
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
        let action =
            DatasetRegister { label: settings.label, version, fingerprint: fingerprint.clone() };
        match self.act(action)? {
            Outcome::Applied => Ok(()),
            // It was registered before the custodian was stopped.
            Outcome::Refused(refusal) => {
                let found = latest::<Registered>(&self.ledger, &id)?;
                let same = |found: &Versioned<Registered>| {
                    found.version == version && found.value.fingerprint == fingerprint
                };
                if found.as_ref().is_some_and(same) {
                    return Ok(());
                }
                Err(Reason::Ledger { name: refusal.name.into_owned() }.into())
            }
        }
    }

    /// Verifies and notes the copy of an earlier version, if the operator has put it back.
    pub(crate) fn adopt_copy(&self, id: DatasetId, version: u64) -> Result<(), JobError> {
        let (settings, _) = self.dataset(id)?;
        if self.copy(settings, version).exists()
            && self.store.versions(settings.label)?.iter().all(|noted| noted.0 != version)
            && let Some(registered) =
                crate::ledger::version::<Registered>(&self.ledger, &id, version)?
        {
            let fingerprint = &registered.value.fingerprint;
            let schema = self.matching_schema(id, settings, version, fingerprint)?;
            self.note_version(settings, version, fingerprint, &schema)?;
        }
        Ok(())
    }

    fn note_version(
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
        let found = fingerprint(&inputs, &study, &job).map_err(unreadable)?;
        let default = if found.has_direct_identifiers() { 4 } else { 3 };
        let level = settings.level.or(Level::new(default)).expect("3 and 4 are levels");
        let schema =
            found.schema_with_models(&inputs, Some(&settings.patient), &job).map_err(unreadable)?;
        let schema = Corrections::read(&self.settings.plans, settings.label)?.apply(&schema)?;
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
    /// an honest release would fail its audit.
    fn matching_schema(
        &self,
        id: DatasetId,
        settings: &DatasetSettings,
        version: u64,
        registered: &Fingerprint,
    ) -> Result<String, JobError> {
        let (_, study) = self.dataset(id)?;
        let inputs = [self.copy(settings, version)];
        let job = reading(&inputs[0], &self.settings)?;
        let found = fingerprint(&inputs, &study, &job).map_err(unreadable)?;
        if found.root != registered.root.0 {
            return Err(Reason::SourceChanged { file: settings.label.to_string() }.into());
        }
        let corrections = Corrections::read(&self.settings.plans, settings.label)?;
        // As registered by an earlier version, by the command, or by a custodian.
        let patients = [None, Some(settings.patient.as_str())];
        let modelled = [Classifier::Evidence, Classifier::Version3]
            .into_iter()
            .flat_map(|classifier| patients.map(|patient| (classifier, patient)))
            .map(|(classifier, patient)| {
                found.schema_with_models_up_to(classifier, &inputs, patient, &job)
            });
        for schema in std::iter::once(Ok(found.schema())).chain(modelled) {
            let schema = schema.map_err(unreadable)?;
            for schema in [corrections.apply(&schema)?, schema] {
                if schema_digest(&schema) == registered.schema {
                    return Ok(schema);
                }
            }
        }
        let fault = "the registered schema differs from the one found here; run `medveil dataset \
                     register` with the node's version of Medveil and no reading options";
        Err(Reason::Source { fault: fault.into() }.into())
    }
}

/// How a copy is read.
pub(crate) fn reading(copy: &Path, settings: &Settings) -> Result<Job<'static>, Reason> {
    static NEVER: AtomicBool = AtomicBool::new(false);
    let has_images = live(copy)?.iter().any(|source| source.format.is_folder());
    Ok(Job {
        threads: settings.threads,
        memory: if has_images { MAX_IMAGE } else { settings.memory_mib.get() << 20 },
        max_record: MAX_RECORD,
        hints: Hints::default(),
        cancelled: &NEVER,
        progress: &|_| (),
    })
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

fn record_fault(fault: RecordFault, name: &str, path: &Path) -> JobError {
    match fault {
        RecordFault::Read(error) => file_fault(path)(error).into(),
        RecordFault::Content(fault) => Reason::Source { fault: format!("{name}: {fault}") }.into(),
    }
}

/// An image that cannot be read or copied. It may have been removed since it was listed.
fn image_fault(record: u64, error: std::io::Error) -> JobError {
    let image = images::shown(record);
    match error.kind() {
        std::io::ErrorKind::NotFound => Reason::SourceUnsteady { file: image }.into(),
        _ => CustodianError::File { path: image, error }.into(),
    }
}

/// Compares the registered images with the present ones. Both are in the order of their names.
fn compare_images(old: &[Image], new: &[Image]) -> Result<Change, JobError> {
    for (record, old) in (0..).zip(old) {
        let found = new.binary_search_by(|new| new.name.cmp(&old.name)).map(|at| &new[at]);
        let same = match found {
            Ok(new) if new.size == old.size => begins_with(&new.path, &old.path)
                .map_err(|error| image_fault(record, error))?
                .is_some(),
            _ => false,
        };
        if !same {
            return Ok(Change::Altered { file: images::shown(record) });
        }
    }
    Ok(if new.len() > old.len() { Change::Added } else { Change::None })
}

/// Compares the copy of a version with the live source, which may have new files and additional
/// records at the ends of files.
fn compare(copy: &Path, sources: &[Source]) -> Result<Change, JobError> {
    let mut change = Change::None;
    let before = live(copy)?;
    if sources.iter().any(|source| before.iter().all(|old| old.name != source.name)) {
        change = Change::Added;
    }
    for old in &before {
        let altered = || Change::Altered { file: old.name.clone() };
        let Some(new) = sources.iter().find(|source| source.name == old.name) else {
            return Ok(altered());
        };
        if old.format.is_folder() {
            match compare_images(old.images(), new.images())? {
                Change::None => {}
                Change::Added => change = Change::Added,
                altered @ Change::Altered { .. } => return Ok(altered),
            }
            continue;
        }
        match more_than(new, old)? {
            None => return Ok(altered()),
            Some(true) => change = Change::Added,
            Some(false) => {}
        }
    }
    Ok(change)
}

/// Whether a file has more records than its old version; `None` if old records are missing.
fn more_than(new: &Source, old: &Source) -> Result<Option<bool>, JobError> {
    let boundary = begins_with(&new.path, &old.path).map_err(file_fault(&new.path))?;
    if boundary.is_some() && new.size <= old.size {
        return Ok(Some(false));
    }
    let Some(access) = old.format.access() else { return Ok(None) };
    access.has_more(old, new, boundary).map_err(|fault| record_fault(fault, &new.name, &new.path))
}

/// Whether a file begins with another one. If so, the result tells whether a line ends at that
/// point.
fn begins_with(longer: &Path, shorter: &Path) -> std::io::Result<Option<bool>> {
    let (mut a, mut b) =
        (BufReader::new(File::open(longer)?), BufReader::new(File::open(shorter)?));
    let (mut one, mut other) = ([0; 64 << 10], [0; 64 << 10]);
    let mut last = b'\n';
    loop {
        let read = b.read(&mut other)?;
        if read == 0 {
            break;
        }
        let same = match a.read_exact(&mut one[..read]) {
            Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => false,
            Err(error) => return Err(error),
            Ok(()) => one[..read] == other[..read],
        };
        if !same {
            return Ok(None);
        }
        last = other[read - 1];
    }
    let mut next = [0];
    let more = a.read(&mut next)? > 0;
    Ok(Some(last == b'\n' || !more || matches!(next[0], b'\n' | b'\r')))
}

/// Lets `deid` with the dataset's key and label give its receipt the registered root.
pub(crate) fn note_beside_key(dataset: &DatasetSettings, schema: &str) {
    let label = dataset.label;
    if let Err(error) = medveil_run::note_registration(&dataset.key, label.as_str(), schema) {
        tracing::warn!(%label, %error, "cannot note the label beside the dataset's key");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_parquet_records_are_compared_and_a_file_of_json_is_one() {
        use medveil_table::parquet_record::record;
        let home = tempfile::tempdir().unwrap();
        let (copy, now) = (home.path().join("copy"), home.path().join("now"));
        let write = |folder: &Path, rows: &[(&str, &str)], of: &str| {
            let header = record(["id", "text", "x", of].map(|word| Some(word.as_bytes())));
            let rows: Vec<_> = rows
                .iter()
                .map(|(id, x)| record([id, x].map(|cell| Some(cell.as_bytes()))))
                .collect();
            let rows: Vec<&[u8]> = rows.iter().map(Vec::as_slice).collect();
            let _ = std::fs::create_dir(folder);
            crate::records::write_opened(
                crate::layout::Layout::of_source("parquet (zstd)").unwrap(),
                Some(&header),
                &rows,
                &folder.join("a.parquet"),
            )
            .unwrap();
        };
        let change = || compare(&copy, &live(&now).unwrap()).unwrap();
        let altered = |file: &str| Change::Altered { file: file.into() };
        write(&copy, &[("P1", "1"), ("P2", "2")], "int32");
        write(&now, &[("P1", "1"), ("P2", "2")], "int32");
        assert_eq!(change(), Change::None);
        write(&now, &[("P1", "1"), ("P2", "2"), ("P3", "3")], "int32");
        assert_eq!(change(), Change::Added);
        write(&now, &[("P1", "1"), ("P2", "7"), ("P3", "3")], "int32");
        assert_eq!(change(), altered("a.parquet"));
        write(&now, &[("P1", "1")], "int32");
        assert_eq!(change(), altered("a.parquet"), "a record is gone");
        write(&now, &[("P1", "1"), ("P2", "2")], "int64");
        assert_eq!(change(), altered("a.parquet"), "a type is another");
        write(&now, &[("P1", "1"), ("P2", "2")], "int32");
        let json = |folder: &Path, name: &str, text: &str| {
            std::fs::write(folder.join(name), text).unwrap()
        };
        json(&copy, "b.json", "{\n\"resourceType\":\"Patient\"}");
        json(&now, "b.json", "{\n\"resourceType\":\"Patient\"}");
        json(&now, "c.json", "{\n\"resourceType\":\"Patient\"}");
        assert_eq!(change(), Change::Added);
        json(&now, "b.json", "{\n\"resourceType\":\"Patient\"}\n");
        assert_eq!(change(), altered("b.json"), "the record is not what it was");
    }

    #[test]
    fn additions_are_told_from_changes() {
        let home = tempfile::tempdir().unwrap();
        let (copy, now) = (home.path().join("copy"), home.path().join("now"));
        for folder in [&copy, &now] {
            std::fs::create_dir(folder).unwrap();
        }
        let write = |folder: &Path, name: &str, text: &str| {
            std::fs::write(folder.join(name), text).unwrap()
        };
        write(&copy, "a.csv", "id,x\nP1,1\n");
        write(&copy, "b.csv", "id,y\nP1,2");
        let change = || compare(&copy, &live(&now).unwrap()).unwrap();
        let altered = |file: &str| Change::Altered { file: file.into() };
        write(&now, "a.csv", "id,x\nP1,1\n");
        assert_eq!(change(), altered("b.csv"), "a file is gone");
        write(&now, "b.csv", "id,y\nP1,2");
        assert_eq!(change(), Change::None);
        write(&now, "b.csv", "id,y\nP1,25\n");
        assert_eq!(change(), altered("b.csv"), "the last value was continued");
        write(&now, "b.csv", "id,y\nP1,2\nP2,5\n");
        assert_eq!(change(), Change::Added);
        write(&now, "b.csv", "id,y\nP1,2");
        write(&now, "c.csv", "id,z\nP1,2\n");
        assert_eq!(change(), Change::Added);
        write(&now, "a.csv", "id,x\nP1,7\n");
        assert_eq!(change(), altered("a.csv"));
        write(&now, "a.csv", "id,x\n");
        assert_eq!(change(), altered("a.csv"), "a record is gone");
    }
}
