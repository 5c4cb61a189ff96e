//! Turns a new export of a source into the next version of its dataset.
//!
//! Corrections, deletions, another order and new columns need no person. Their counts go on the
//! ledger. An export that seems incomplete, or has a new column without a data class, waits for
//! the steward, and releases go on from the last good version.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use medveil_deid_core::action::Change as Effect;
use medveil_ledger::action::dataset_update::Changes;
use medveil_ledger::state::dataset::{Dataset as Registered, Fingerprint};
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::release::Release;
use medveil_ledger::{DatasetId, ObjectRef, Slug, Versioned};
use medveil_run::Source;
use rusqlite::{OptionalExtension as _, params};

use crate::changes::{self, Snapshot};
use crate::common_model::is_same_binding;
use crate::comparison::{Change, compare};
use crate::conversion::Conversion;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError, file_fault};
use crate::files::remove;
use crate::interrupt::Interrupt;
use crate::layout::SchemaFile;
use crate::ledger::{Ledger, latest};
use crate::live_source::sources_text;
use crate::reason::Reason;
use crate::settings::DatasetSettings;
use crate::source::{Dataset, live};
use crate::source_fault::SourceFault;
use crate::store::{Store, StoreError, integer};
use crate::vault::Vault;
use crate::{plans, record_order};

/// The changes of the latest version, as JSON. An interrupted registration needs them again.
pub(crate) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS version_changes (
        label TEXT PRIMARY KEY, version INTEGER NOT NULL, changes TEXT NOT NULL
    ) WITHOUT ROWID;
";

/// An export, with what it is compared to.
pub(crate) struct Export<'a> {
    pub(crate) id: DatasetId,
    pub(crate) source: &'a Conversion<'a>,
    /// The latest version with a copy, and its schema. After a restore, it is older than
    /// `registered`.
    pub(crate) base: (u64, &'a str),
    pub(crate) registered: &'a Versioned<Registered>,
    /// The details of a fault that the steward has accepted.
    pub(crate) accepted: Option<&'a str>,
    /// The damaged tables whose loss the steward has accepted.
    pub(crate) lost: &'a [String],
}

/// The result of examining the copy of an export.
enum Verdict {
    /// It is no new version.
    Unchanged,
    Waits(SourceFault),
    /// It has the changes, unless the version before is lost.
    Version(Fingerprint, String, Option<Changes>),
}

impl Export<'_> {
    /// Whether the ledger's latest version has no copy here.
    fn is_after_loss(&self) -> bool {
        self.base.0 < self.registered.version
    }

    /// The fault, unless the steward has accepted exactly this one.
    fn unless_accepted(&self, fault: impl Into<SourceFault>) -> Option<SourceFault> {
        Some(fault.into()).filter(|fault| self.accepted != Some(&fault.details))
    }

    /// The fault of a source that differs from the registered version, and may not replace it.
    fn changed(&self) -> Option<SourceFault> {
        self.unless_accepted(Reason::SourceChanged { file: self.source.dataset.label.to_string() })
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Registers an export, if it differs from the latest version. Returns why it waits instead.
    pub(crate) fn take_export(
        &mut self,
        export: &Export<'_>,
    ) -> Result<Option<SourceFault>, JobError> {
        let Export { id, source, registered, .. } = *export;
        let (settings, base) = (source.dataset, self.copy(source.dataset, export.base.0));
        let converted = source.after(&base)?;
        let files = converted.as_ref().map(|converted| live(converted.path())).transpose()?;
        let listed = sources_text(source.sources);
        let mut change = compare(&base, files.as_deref().unwrap_or(source.sources))?;
        if change == Change::None && !is_same_binding(&base, source.input)? {
            change = Change::Altered;
        }
        match change {
            // Somebody has registered other data, and the source gives no cause to replace them.
            Change::None if export.is_after_loss() => {
                if let Some(fault) = export.changed() {
                    return Ok(Some(fault));
                }
            }
            Change::None => return Ok(None),
            Change::Added if !settings.watch && !export.is_after_loss() => return Ok(None),
            Change::Added => {}
            Change::Altered => self.check_quiet(source, &listed)?,
        }
        let version = registered.version + 1;
        let copy = self.copy(settings, version);
        // An interrupted attempt may have left the copy of an older export.
        remove(&copy)?;
        self.copy_converted(source, converted.as_ref(), version, Some(&base))?;
        let quiet = match change {
            Change::Altered => self.check_quiet(source, &listed),
            Change::None | Change::Added => Ok(()),
        };
        let verdict = quiet.and_then(|()| self.examine(export, converted.is_some()));
        if !matches!(verdict, Ok(Verdict::Version(..))) {
            remove(&copy)?;
        }
        match verdict? {
            Verdict::Unchanged => {}
            Verdict::Waits(fault) => return Ok(Some(fault)),
            Verdict::Version(fingerprint, schema, _)
                if fingerprint == registered.value.fingerprint =>
            {
                // The export is the version whose copy was lost.
                let lost = self.copy(settings, registered.version);
                remove(&lost)?;
                std::fs::rename(&copy, &lost).map_err(file_fault(&lost))?;
                self.note_version(settings, registered.version, &fingerprint, &schema)?;
            }
            Verdict::Version(fingerprint, schema, changes) => {
                self.store.set_changes(settings.label, version, changes)?;
                self.note_version(settings, version, &fingerprint, &schema)?;
                self.post_version(id, settings.label, version, fingerprint)?;
            }
        }
        Ok(None)
    }

    /// Refuses a folder that is still being written. Its tables would not belong together.
    pub(crate) fn check_quiet(
        &self,
        source: &Conversion<'_>,
        listed: &str,
    ) -> Result<(), JobError> {
        if source.dataset.path.local() != Some(source.input) {
            return Ok(());
        }
        let files = live(source.input)?;
        if sources_text(&files) != listed || was_written_within(&files, self.quiet_time) {
            return Err(Reason::SourceUnsteady { file: source.dataset.label.to_string() }.into());
        }
        Ok(())
    }

    /// Compares the copy of an export with the latest one before it.
    fn examine(&self, export: &Export<'_>, is_converted: bool) -> Result<Verdict, JobError> {
        let Export { id, registered, base: (base, base_schema), .. } = *export;
        let (settings, version) = (export.source.dataset, registered.version + 1);
        let (old_folder, new_folder) = (self.copy(settings, base), self.copy(settings, version));
        let old_files = SchemaFile::parse(base_schema).unwrap_or_default();
        let old = Snapshot { folder: &old_folder, schema: &old_files };
        let (mut fingerprint, mut schema) = self.inspect(id, settings, version)?;
        let mut new_files = SchemaFile::parse(&schema).unwrap_or_default();
        let new = Snapshot { folder: &new_folder, schema: &new_files };
        let mut comparison = changes::count(old, new, &settings.patient)?;
        comparison.sizes.retain(|size| !export.lost.contains(&size.name));
        let is_noisy = self.has_noisy_release(id)?;
        let (sizes, redraws_noise) = (&comparison.sizes, is_noisy && comparison.rewrites_records);
        let checked = self.check_export(id, &Dataset::read(&new_folder, &schema)?);
        let renumbering = checked.as_ref().ok().cloned().flatten();
        let fault = SourceFault::of_export(
            (old, new),
            sizes,
            &settings.patient,
            redraws_noise,
            renumbering,
        );
        let fault = fault.and_then(|fault| export.unless_accepted(fault));
        if fault.is_none() {
            // A table whose rows reach no patient would stop all releases.
            checked?;
        }
        let storage = self.storage(settings)?;
        // Tables in parts have no order of their own.
        if fault.is_none()
            && (is_converted || is_noisy)
            && record_order::restore(old, new, &storage)?
        {
            (fingerprint, schema) = self.inspect(id, settings, version)?;
            new_files = SchemaFile::parse(&schema).unwrap_or_default();
            comparison.changes.reordered = false;
        }
        let changes = comparison.changes;
        if export.is_after_loss() {
            // Its schema differs if another version of Medveil has registered it.
            let is_lost_version = fingerprint.root == registered.value.fingerprint.root;
            let fault = fault.or_else(|| export.changed().filter(|_| !settings.watch));
            return Ok(match fault.filter(|_| !is_lost_version) {
                Some(fault) => Verdict::Waits(fault),
                None => Verdict::Version(fingerprint, schema, None),
            });
        }
        let paths =
            |files: &[SchemaFile]| Vec::from_iter(files.iter().map(|file| file.path.clone()));
        let is_same = changes == Changes::default() && paths(&old_files) == paths(&new_files);
        if is_same && is_same_binding(&old_folder, &new_folder)?
            || fingerprint == registered.value.fingerprint
        {
            return Ok(Verdict::Unchanged);
        }
        let fault = if settings.watch { fault } else { export.changed() };
        Ok(fault.map_or(Verdict::Version(fingerprint, schema, Some(changes)), Verdict::Waits))
    }

    /// Whether a recipient may hold a release of the dataset with noise.
    fn has_noisy_release(&self, id: DatasetId) -> Result<bool, CustodianError> {
        let mut digests = BTreeSet::new();
        for (release, _) in self.store.posted()? {
            if let Some(posted) = latest::<Release>(&self.ledger, &release)?
                && posted.value.dataset == id
                && latest::<Destruction>(&self.ledger, &ObjectRef::release(release))?.is_none()
            {
                digests.insert(posted.value.figures.plan);
            }
        }
        // A plan that cannot be found may have noise.
        Ok(digests.into_iter().any(|digest| {
            plans::find(&self.settings, &self.vault, digest).ok().is_none_or(|plan| {
                plan.rules.iter().any(|rule| rule.action.method().change == Effect::Noised)
            })
        }))
    }
}

/// Whether a file was written in the last `time`. A time in the future comes from another clock.
fn was_written_within(sources: &[Source], time: Duration) -> bool {
    let files = sources.iter().filter(|source| !source.format.is_folder());
    let images = sources.iter().flat_map(Source::images).map(|image| &image.path);
    files.map(|file| &file.path).chain(images).any(|path| {
        let written = std::fs::metadata(path).and_then(|metadata| metadata.modified());
        written.is_ok_and(|written| written.elapsed().is_ok_and(|age| age < time))
    })
}

/// The file in which the steward accepts an export. It has the details of the fault.
pub(crate) fn acceptance_file(home: &Path, label: Slug) -> PathBuf {
    home.join("sources").join(format!("{label}.accepted"))
}

/// Reads the steward's acceptance.
pub(crate) fn acceptance(home: &Path, settings: &DatasetSettings) -> Option<String> {
    String::from_utf8(medveil_scratch::read(acceptance_file(home, settings.label)).ok()?).ok()
}

impl Store {
    /// Notes the changes of the version that is registered next; `None` if they are unknown.
    pub(crate) fn set_changes(
        &self,
        label: Slug,
        version: u64,
        changes: Option<Changes>,
    ) -> Result<(), StoreError> {
        let changes = serde_json::to_string(&changes).expect("names and numbers");
        let sql = "INSERT OR REPLACE INTO version_changes VALUES (?1, ?2, ?3)";
        self.db.execute(sql, params![label.as_str(), integer(version), changes])?;
        Ok(())
    }

    /// The noted changes of a version; `None` if they are unknown.
    pub(crate) fn changes(&self, label: Slug, version: u64) -> Result<Option<Changes>, StoreError> {
        let sql = "SELECT changes FROM version_changes WHERE label = ?1 AND version = ?2";
        let found = self.db.query_row(sql, params![label.as_str(), integer(version)], |row| {
            row.get::<_, String>(0)
        });
        let Some(text) = found.optional()? else { return Ok(None) };
        serde_json::from_str(&text).map_err(|_| StoreError::Damaged { table: "version_changes" })
    }
}
