//! What could not be read from a source. The steward has accepted it, and recipients are told.

use std::path::Path;

use medveil_deid_core::job::Job;
use medveil_errors::{Message, phrase};
use medveil_ledger::{Digest, Slug};
use medveil_run::{Loss, Source, damaged_tables, lost_images, missing_parts};
use medveil_scratch::Content;
use medveil_words::Language;
use rusqlite::{OptionalExtension as _, params};

use crate::confirmed_schema::{ConfirmedSchema, read_dictionary};
use crate::error::{JobError, file_fault};
use crate::reason::Reason;
use crate::records::images::MAX_IMAGE;
use crate::settings::Settings;
use crate::source_fault::SourceFault;
use crate::store::{Store, StoreError, integer};
use crate::versions::{reading_tables, unreadable};

/// The file in a release that lists them. Its extension is not that of data.
pub const LOSSES: &str = "delivery-losses.lst";

/// A version without a row has the records of the one before, and so its losses. The files that
/// `dataset accept` has covered are known by digests, since their names may name patients.
pub(crate) const TABLE: &str = "
    CREATE TABLE IF NOT EXISTS version_losses (
        label TEXT NOT NULL, version INTEGER NOT NULL, lines TEXT NOT NULL,
        PRIMARY KEY (label, version)
    );
    CREATE TABLE IF NOT EXISTS accepted_losses (loss TEXT PRIMARY KEY) WITHOUT ROWID;";

/// What a source lacks, or has in files that cannot be read.
pub(crate) struct SourceLosses {
    images: usize,
    tables: usize,
    /// Those that nobody has accepted, and the names of all damaged tables.
    open: Vec<Loss>,
    damaged: Vec<String>,
    /// The missing parts whose names free text may need. Nobody can accept them.
    needed: Vec<Loss>,
}

impl SourceLosses {
    /// The lost images and the missing parts of tables. A loss is accepted if the dataset's
    /// dictionary says so, or if `before`, the copy of the latest version, has it already.
    pub(crate) fn find(
        (folder, sources): (&Path, &[Source]),
        before: Option<&Path>,
        label: Slug,
        settings: &Settings,
    ) -> Result<SourceLosses, Reason> {
        let job = Job { memory: MAX_IMAGE, ..reading_tables(settings) };
        // The error would name a file, and the names of images often name patients.
        let unopened = |_| Reason::Source { fault: "an image cannot be opened".into() };
        let mut open = lost_images(folder, sources, &job).map_err(unopened)?;
        let parts = missing_parts(folder, sources);
        let images = open.len();
        let tables = parts.len();
        let mut needed = Vec::new();
        if !parts.is_empty() {
            let dictionary = read_dictionary(&settings.plans, label)?;
            for part in parts {
                let list = if part.is_needed(&dictionary) { &mut needed } else { &mut open };
                list.push(part);
            }
        }

        if !open.is_empty() {
            let dictionary = ConfirmedSchema::read(&settings.plans, label)?;
            let is_old = |loss: &Loss| {
                let copy = before.and_then(|before| Content::open(before.join(&loss.file)).ok());
                copy.is_some_and(|copy| copy.size().is_ok_and(|size| size == loss.bytes))
            };
            open.retain(|loss| !dictionary.accepts(loss) && !is_old(loss));
        }
        Ok(SourceLosses { images, tables, open, damaged: Vec::new(), needed })
    }

    /// The damaged tables, if the source can do without all of them.
    pub(crate) fn of_tables(
        sources: &[Source],
        label: Slug,
        settings: &Settings,
    ) -> Result<SourceLosses, Reason> {
        let dictionary = read_dictionary(&settings.plans, label)?;
        let mut open =
            damaged_tables(sources, &dictionary, &reading_tables(settings)).map_err(unreadable)?;
        let damaged = Vec::from_iter(open.iter().map(|loss| loss.file.clone()));
        open.retain(|loss| loss.accepted_by(&dictionary).is_none());
        Ok(SourceLosses { images: 0, tables: damaged.len(), open, damaged, needed: Vec::new() })
    }

    /// The names of the damaged tables.
    pub(crate) fn files(&self) -> Vec<String> {
        self.damaged.clone()
    }

    /// Closes the losses that the steward has accepted earlier, or does now with the details of
    /// their fault. They must stay closed, since the source shows them at every reading.
    pub(crate) fn settle(
        &mut self,
        store: &Store,
        label: Slug,
        accepted: Option<&str>,
    ) -> Result<(), StoreError> {
        let digest = |loss: &Loss| {
            let parts =
                [label.as_str().as_bytes(), loss.file.as_bytes(), &loss.bytes.to_be_bytes()];
            Digest::of("medveil/accepted-loss/1", &parts).to_string()
        };
        for loss in std::mem::take(&mut self.open) {
            let sql = "SELECT 1 FROM accepted_losses WHERE loss = ?1";
            if store.db.query_row(sql, [digest(&loss)], |_| Ok(())).optional()?.is_none() {
                self.open.push(loss);
            }
        }

        if self.fault().is_some_and(|fault| accepted == Some(&fault.details)) {
            for loss in std::mem::take(&mut self.open) {
                store.db.execute(
                    "INSERT OR IGNORE INTO accepted_losses VALUES (?1)",
                    [digest(&loss)],
                )?;
            }
        }
        Ok(())
    }

    /// Why the export waits. Only the details, which are for the steward, name the files.
    pub(crate) fn fault(&self) -> Option<SourceFault> {
        let line = |loss: &Loss| {
            format!("{}, {} bytes: {}", loss.file.escape_debug(), loss.bytes, loss.cause)
        };
        let mut files: Vec<String> = self.open.iter().map(line).collect();
        files.extend(self.needed.iter().map(|loss| format!("{}, {NEEDED}", line(loss))));
        let finding = format!("unreadable or missing files: {}", files.len());
        (!files.is_empty()).then(|| SourceFault::incomplete(&finding, &files.join("; ")))
    }

    /// The lines for recipients.
    pub(crate) fn messages(&self) -> Vec<Message> {
        let SourceLosses { images, tables, .. } = *self;
        let of_images = phrase!("unreadable images: {images}", "无法读取的图像：{images} 幅");
        let of_tables = phrase!(
            "unreadable or incomplete tables: {tables}",
            "无法读取或不完整的表：{tables} 张"
        );
        let lines = [(images > 0).then_some(of_images), (tables > 0).then_some(of_tables)];
        lines.into_iter().flatten().collect()
    }
}

impl Store {
    /// Notes the losses of the reading that may become this version.
    pub(crate) fn set_losses(
        &self,
        label: Slug,
        version: u64,
        losses: &[Message],
    ) -> Result<(), StoreError> {
        let lines = losses.iter().flat_map(|loss| {
            [Language::En, Language::Zh].map(|language| loss.in_language(language).to_string())
        });
        let lines = Vec::from_iter(lines).join("\n");
        let sql = "INSERT OR REPLACE INTO version_losses VALUES (?1, ?2, ?3)";
        self.db.execute(sql, params![label.as_str(), integer(version), lines])?;
        Ok(())
    }

    /// Lets a version have the losses of the one before.
    pub(crate) fn inherit_losses(&self, label: Slug, version: u64) -> Result<(), StoreError> {
        let sql = "DELETE FROM version_losses WHERE label = ?1 AND version = ?2";
        self.db.execute(sql, params![label.as_str(), integer(version)])?;
        Ok(())
    }

    /// Writes the losses of a version, if it has any, into the folder of a release.
    pub(crate) fn write_losses(
        &self,
        label: Slug,
        version: u64,
        folder: &Path,
    ) -> Result<(), JobError> {
        let lines = self.losses(label, version)?;
        if lines.is_empty() {
            return Ok(());
        }
        let (path, text) = (folder.join(LOSSES), format!("{HEADING}{lines}\n"));
        let written =
            crate::durable::write(&path, &path.with_extension("partial"), text.as_bytes());
        Ok(written.map_err(file_fault(&path))?)
    }

    fn losses(&self, label: Slug, version: u64) -> Result<String, StoreError> {
        let sql = "SELECT lines FROM version_losses WHERE label = ?1 AND version <= ?2
                   ORDER BY version DESC LIMIT 1";
        let key = params![label.as_str(), integer(version)];
        let found = self.db.query_row(sql, key, |row| row.get::<_, String>(0));
        Ok(found.optional()?.unwrap_or_default())
    }
}

const NEEDED: &str = "\
    which cannot be accepted, since free text may need its names: restore the part, or renumber \
    the parts if it was never written";

const HEADING: &str = "\
    The hospital could not read these parts of its source. The counts cover all its patients.\n\
    医院未能读取源数据的以下部分。数量按整个数据源统计，不限于本队列。\n\n";
