//! Reads a copy for its fingerprint and schema, and checks that it can be released.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use medveil_ledger::state::dataset::{Fingerprint, Level};
use medveil_ledger::{DatasetId, Digest};
use medveil_run::formats::RecordFault;
use medveil_run::{DatasetError, fingerprint};
use medveil_table::{Hints, Job};

use crate::classes::corrections::Corrections;
use crate::common_model;
use crate::confirmed_schema::read_dictionary;
use crate::custodian::Custodian;
use crate::error::{JobError, file_fault};
use crate::interrupt::Interrupt;
use crate::layout::SchemaFile;
use crate::ledger::Ledger;
use crate::reason::Reason;
use crate::records::MAX_RECORD;
use crate::records::images::MAX_IMAGE;
use crate::settings::{DatasetSettings, Settings};
use crate::source::{Dataset, live};
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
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
    pub(super) fn matching_schema(
        &self,
        id: DatasetId,
        settings: &DatasetSettings,
        version: u64,
        registered: &Fingerprint,
        restored: Option<String>,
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
        let stored = self.store.versions(settings.label)?.into_iter().map(|(.., schema)| schema);
        let mut known = stored.chain(restored);
        if let Some(schema) = known.find(|schema| schema_digest(schema) == registered.schema) {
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
