//! Counts the differences between the copies of two versions of a dataset.
//!
//! Sources have no common notion of a record's key, so records are matched by their content. Of
//! those that remain, an old and a new record of the same patient count as one changed record.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::path::Path;

use medveil_ledger::action::dataset_update::Changes;
use medveil_run::formats::{Extent, Structure};

use crate::comparison::same_bytes;
use crate::layout::{Layout, SchemaFile};
use crate::reason::Reason;
use crate::records::{Records, patient_of};
use crate::source::Dataset;

/// The copy of a version.
#[derive(Clone, Copy)]
pub(crate) struct Snapshot<'a> {
    pub(crate) folder: &'a Path,
    pub(crate) schema: &'a [SchemaFile],
}

/// The result of a comparison.
#[derive(Default)]
pub(crate) struct Comparison {
    pub(crate) changes: Changes,
    /// The tables that have lost records.
    pub(crate) sizes: Vec<TableSize>,
    /// Whether unchanged records have other columns, another format or another file's name. Their
    /// noise follows from all of these.
    pub(crate) rewrites_records: bool,
}

/// The numbers of records of a table in both versions.
pub(crate) struct TableSize {
    /// Its name in messages.
    pub(crate) name: String,
    pub(crate) before: u64,
    pub(crate) after: u64,
}

/// The old and the new files of one table. Exports often have the date in their file names, so
/// files with the same columns belong together.
#[derive(Default)]
struct Table<'a> {
    old: Vec<&'a SchemaFile>,
    new: Vec<&'a SchemaFile>,
}

/// Compares two versions. `patient` is the patient column of tables.
pub(crate) fn count(
    old: Snapshot<'_>,
    new: Snapshot<'_>,
    patient: &str,
) -> Result<Comparison, Reason> {
    let mut tables = BTreeMap::<_, Table<'_>>::new();
    for file in old.schema {
        tables.entry(shape(file)).or_default().old.push(file);
    }
    for file in new.schema {
        let earlier = file_at(old.schema, &file.path);
        tables.entry(shape(earlier.unwrap_or(file))).or_default().new.push(file);
    }
    let mut comparison = Comparison::default();
    for table in tables.values() {
        table.compare((old, new), patient, &mut comparison)?;
    }
    Ok(comparison)
}

/// The file with this path. The files of a schema are ordered by it.
pub(crate) fn file_at<'a>(schema: &'a [SchemaFile], path: &str) -> Option<&'a SchemaFile> {
    schema.binary_search_by(|file| file.path.as_str().cmp(path)).ok().map(|at| &schema[at])
}

/// What the files of one table share: their columns, their resource types, or just their format.
fn shape(file: &SchemaFile) -> BTreeSet<&str> {
    let facts = file.layout().map(|layout| layout.format().facts());
    match facts.map(|facts| (facts.structure, facts.extent, facts.name)) {
        Some((Structure::Columns, ..)) | None => file.column_names().collect(),
        Some((Structure::Resources, Extent::Sequence, _)) => {
            file.column_names().filter_map(|path| path.split('.').next()).collect()
        }
        Some((.., format)) => [format].into(),
    }
}

impl Table<'_> {
    fn compare(
        &self,
        (old, new): (Snapshot<'_>, Snapshot<'_>),
        patient: &str,
        Comparison { changes, sizes, rewrites_records }: &mut Comparison,
    ) -> Result<(), Reason> {
        let columns = self.compare_columns(changes);
        let is_same = |file: &&&SchemaFile| {
            same_bytes(&old.folder.join(&file.path), &new.folder.join(&file.path))
        };
        let (same, old_files): (Vec<&SchemaFile>, Vec<&SchemaFile>) =
            self.old.iter().partition(is_same);
        let same_paths: BTreeSet<&str> = same.iter().map(|file| file.path.as_str()).collect();
        let new_files = self.new.iter().filter(|file| !same_paths.contains(file.path.as_str()));
        let new_files: Vec<&SchemaFile> = new_files.copied().collect();
        if old_files.is_empty() && new_files.is_empty() {
            return Ok(());
        }
        let (old_side, new_side) = (Side(old.folder, &old_files), Side(new.folder, &new_files));
        let (before, after) =
            (old_side.digests(columns.as_deref())?, new_side.digests(columns.as_deref())?);
        let origins = match_records(&before, &after);
        changes.reordered |= !origins.iter().flatten().is_sorted();
        let mut is_kept = vec![false; before.len()];
        origins.iter().flatten().for_each(|origin| is_kept[*origin as usize] = true);
        let kept = origins.iter().flatten().count();
        let is_renamed = |file: &&SchemaFile| file_at(new.schema, &file.path).is_none();
        *rewrites_records |= kept > 0
            && (columns.is_some() || old_files.iter().any(is_renamed) && self.is_sequence());
        let (gone, come) = ((before.len() - kept) as u64, (after.len() - kept) as u64);
        let mut changed = 0;
        if gone > 0 && come > 0 {
            let left = old_side.patients(patient, |record| !is_kept[record])?;
            let arrived = new_side.patients(patient, |record| origins[record].is_none())?;
            let pairs = left.iter().filter_map(|(id, count)| Some(count.min(arrived.get(id)?)));
            changed = pairs.sum();
        }
        changes.added += come - changed;
        changes.changed += changed;
        changes.removed += gone - changed;
        if let Some(first) = old_files.first().filter(|_| after.len() < before.len()) {
            let mut unchanged = 0;
            for file in same {
                unchanged += Dataset::read_file(old.folder, file)?.len();
            }
            let (before, after) = (unchanged + before.len() as u64, unchanged + after.len() as u64);
            sizes.push(TableSize { name: display_name(first), before, after });
        }
        Ok(())
    }

    fn is_sequence(&self) -> bool {
        let layout = self.old.first().and_then(|file| file.layout());
        layout.is_some_and(|layout| layout.format().facts().extent == Extent::Sequence)
    }

    /// Counts new and lost columns. Returns those by which rows must be compared, or `None` if
    /// all files are written alike, so that their bytes can be compared.
    fn compare_columns(&self, changes: &mut Changes) -> Option<Vec<&str>> {
        let first = self.old.first().filter(|file| file.layout().is_some_and(Layout::is_table))?;
        let before: BTreeSet<&str> = first.column_names().collect();
        let after: BTreeSet<&str> = self.new.iter().flat_map(|file| file.column_names()).collect();
        let is_kept = |name: &&str| {
            self.new.iter().all(|file| file.column_names().any(|column| column == *name))
        };
        let common: Vec<&str> = before.iter().copied().filter(is_kept).collect();
        changes.columns_added += after.difference(&before).count() as u64;
        changes.columns_removed += (before.len() - common.len()) as u64;
        let is_alike = |file: &&SchemaFile| {
            file.format == first.format && file.column_names().eq(first.column_names())
        };
        (!self.old.iter().chain(&self.new).all(is_alike)).then_some(common)
    }
}

/// A file's name in messages. Files of other formats than tables are often named after patients.
pub(crate) fn display_name(file: &SchemaFile) -> String {
    match file.layout().is_some_and(Layout::is_table) {
        true => file.path.clone(),
        false => Vec::from_iter(shape(file)).join(", "),
    }
}

/// Some files of one version. They are read one at a time, and their records numbered through.
struct Side<'a>(&'a Path, &'a [&'a SchemaFile]);

impl Side<'_> {
    /// The digest of each record, over some columns or else over its bytes.
    fn digests(&self, columns: Option<&[&str]>) -> Result<Vec<u64>, Reason> {
        let mut digests = Vec::new();
        for file in self.1 {
            let records = Dataset::read_file(self.0, file)?;
            let Some(columns) = columns else {
                digests.extend(record_digests(&records)?);
                continue;
            };
            let place = |name: &&str| file.column_names().position(|column| column == *name);
            let places: Vec<usize> = columns.iter().filter_map(place).collect();
            records.each(|_, record| {
                let cells = records.layout.access().cells(records.layout, record);
                let cells = cells.unwrap_or_default();
                let text = |place: &usize| cells.get(*place).and_then(Option::as_deref);
                let values: Vec<&str> = places.iter().map(|at| text(at).unwrap_or("")).collect();
                digests.push(digest(values));
            })?;
        }
        Ok(digests)
    }

    /// The number of chosen records of each patient.
    fn patients(
        &self,
        column: &str,
        is_chosen: impl Fn(usize) -> bool,
    ) -> Result<HashMap<u64, u64>, Reason> {
        let (mut counts, mut first) = (HashMap::new(), 0);
        for file in self.1 {
            let (records, column) =
                (Dataset::read_file(self.0, file)?, file.patient_column(column));
            records.each(|number, record| {
                if is_chosen(first + number as usize) {
                    let patient = patient_of(records.layout, records.header(), record, column);
                    *counts.entry(digest(patient)).or_default() += 1;
                }
            })?;
            first += records.len() as usize;
        }
        Ok(counts)
    }
}

/// Whether the records of a layout are text that ends with a line break.
pub(crate) fn has_lines(layout: Layout) -> bool {
    let facts = layout.format().facts();
    facts.extent == Extent::Sequence && (facts.is_delimited || !layout.is_table())
}

/// The digest of each record's bytes. The last line of a file may lack its line break.
pub(crate) fn record_digests(records: &Records) -> Result<Vec<u64>, Reason> {
    let (mut digests, has_lines) = (Vec::new(), has_lines(records.layout));
    records.each(|_, record| {
        let breaks = record.iter().rev().take_while(|byte| has_lines && b"\r\n".contains(byte));
        digests.push(digest(&record[..record.len() - breaks.count()]));
    })?;
    Ok(digests)
}

/// A short digest. A collision miscounts one record, and the fingerprint still binds all of them.
fn digest(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// For each new record, the number of an old one with the same digest. Equal records are matched
/// in their order.
pub(crate) fn match_records(old: &[u64], new: &[u64]) -> Vec<Option<u32>> {
    let sorted = |digests: &[u64]| {
        let mut numbers: Vec<u32> = (0..).take(digests.len()).collect();
        numbers.sort_unstable_by_key(|number| (digests[*number as usize], *number));
        numbers
    };
    let mut origins = vec![None; new.len()];
    let mut candidates = sorted(old).into_iter().peekable();
    for number in sorted(new) {
        let digest = new[number as usize];
        while candidates.next_if(|origin| old[*origin as usize] < digest).is_some() {}
        origins[number as usize] = candidates.next_if(|origin| old[*origin as usize] == digest);
    }
    origins
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_records_are_matched_once_and_in_order() {
        let origins = match_records(&[7, 5, 7, 1], &[7, 9, 7, 7, 1]);
        assert_eq!(origins, [Some(0), None, Some(2), None, Some(3)]);
    }
}
