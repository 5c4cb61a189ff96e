//! [Converts](Converted) the tables of a live source, in agreement with its registered version.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use medveil_ledger::Digest;
use medveil_run::{Converted, Source, table_of_part};

use crate::error::{JobError, file_fault};
use crate::files::make_private;
use crate::layout::SchemaFile;
use crate::reason::Reason;
use crate::records::{Records, images};
use crate::settings::{DatasetSettings, Place};
use crate::source::live;

/// A source whose tables may need conversion.
pub(crate) struct Conversion<'a> {
    pub(crate) dataset: &'a DatasetSettings,
    /// The local file or folder, and its data files.
    pub(crate) input: &'a Path,
    pub(crate) sources: &'a [Source],
    pub(crate) scratch: &'a Path,
}

impl Conversion<'_> {
    /// Converts every table that needs it.
    pub(crate) fn all(&self) -> Result<Option<Converted>, Reason> {
        self.except(&BTreeSet::new())
    }

    /// Converts the tables for comparison with the `copy` of a version. Tables that the version
    /// holds unconverted stay so, which keeps their roots and their noise.
    pub(crate) fn after(&self, copy: &Path, schema: &str) -> Result<Option<Converted>, JobError> {
        if self.tables(self.sources).is_empty() {
            return Ok(None);
        }
        let Some(converted) = self.except(&self.tables(&live(copy)?))? else { return Ok(None) };
        for file in SchemaFile::parse(schema).unwrap_or_default() {
            if converted.tables().contains(&file.path) {
                self.keep_order(&file, &copy.join(&file.path), &converted.path().join(&file.path))?;
            }
        }
        Ok(Some(converted))
    }

    fn except(&self, kept: &BTreeSet<String>) -> Result<Option<Converted>, Reason> {
        if self.tables(self.sources).is_subset(kept) {
            return Ok(None);
        }
        self.convert(self.input, kept)
    }

    fn convert(&self, input: &Path, kept: &BTreeSet<String>) -> Result<Option<Converted>, Reason> {
        Converted::new(&[input.to_owned()], self.dataset.label.as_str(), kept, self.scratch)
            .map_err(|error| Reason::Source { fault: error.to_string() })
    }

    fn tables(&self, sources: &[Source]) -> BTreeSet<String> {
        // The result of a query is a whole table, whatever its name.
        let files = sources.iter().filter(|_| !matches!(self.dataset.path, Place::Database(_)));
        files.filter_map(|file| Converted::table_of(file, self.dataset.label.as_str())).collect()
    }

    /// Rewrites `new` as the records of `old`, followed by the added ones. A new part may sort
    /// anywhere, but noise depends on a record's position. If a record is missing, `new` stays.
    fn keep_order(&self, file: &SchemaFile, old: &Path, new: &Path) -> Result<(), JobError> {
        let Some(layout) = file.source() else { return Ok(()) };
        let records = Records::read(new, &file.path, layout)?;
        let Some(added) = added_records(&Records::read(old, &file.path, layout)?, &records)? else {
            return Ok(());
        };
        if added.is_empty() {
            return Ok(fs::copy(old, new).map(drop).map_err(file_fault(new))?);
        }
        let work = tempfile::Builder::new().prefix("run-").tempdir_in(self.scratch);
        let work = work.map_err(file_fault(self.scratch))?;
        let (parts, extension) = (work.path().join("table"), new.extension().unwrap_or_default());
        let [first, second] =
            ["part-0", "part-1"].map(|it| parts.join(it).with_extension(extension));
        make_private(&parts)?;
        images::link(old, &first).map_err(file_fault(old))?;
        records.write_part(&added, &second)?;
        if let Some(joined) = self.convert(work.path(), &BTreeSet::new())?
            && let Some(table) = joined.tables().first()
        {
            fs::rename(joined.path().join(table), new).map_err(file_fault(new))?;
        }
        Ok(())
    }
}

/// Whether a file is a part in a folder such as `patient_id=17`, whose name is patient data.
pub(crate) fn is_partition(name: &str) -> bool {
    name.rsplit('/').nth(1).is_some_and(|folder| folder.contains('='))
        && table_of_part("", name).is_some()
}

/// The numbers of the records that only `new` has; `None` if it lacks one of `old`.
fn added_records(old: &Records, new: &Records) -> Result<Option<Vec<u64>>, Reason> {
    let digest = |record: &[u8]| Digest::of("medveil/record/1", &[record]).0;
    let (mut counts, mut added) = (BTreeMap::<_, u64>::new(), Vec::new());
    old.each(|_, record| *counts.entry(digest(record)).or_default() += 1)?;
    new.each(|number, record| match counts.get_mut(&digest(record)) {
        Some(count) if *count > 0 => *count -= 1,
        _ => added.push(number),
    })?;
    let is_complete = old.header() == new.header() && counts.values().all(|count| *count == 0);
    Ok(is_complete.then_some(added))
}
