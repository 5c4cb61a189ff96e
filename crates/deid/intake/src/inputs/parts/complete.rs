//! Finds out whether a folder lacks parts, from what their writer left beside them.

use std::collections::{BTreeMap, BTreeSet};

use medveil_errors::Coded;
use medveil_scratch::stored_path;

use super::names::{PartNumbering, PartPath};
use super::{PartFolder, label};
use crate::inputs::entry::InputFile;

#[derive(Debug, thiserror::Error, Coded)]
pub(super) enum IncompleteTable {
    #[error("{0} is missing, although {1} shows that it was written; copy the folder again")]
    #[coded("input.part_missing", "{_1} 表明 {_0} 已写出，但该分片缺失；请重新复制整个文件夹")]
    Listed(String, &'static str),
    #[error("part number {0} is missing; restore it, or renumber the parts if this is intended")]
    #[coded("input.part_missing", "缺少编号为 {_0} 的分片；请补齐，若属有意删除，请重新连续编号")]
    Gap(u32),
    #[error("parts are missing: the folder has {0} of {1}")]
    #[coded("input.part_missing", "分片不全：应有 {_1} 个，实有 {_0} 个")]
    Count(usize, u32),
    #[error("parts may be missing: `_temporary` shows that the writer has not finished")]
    #[coded("input.part_missing", "分片可能不全：存在 `_temporary`，说明写入尚未完成")]
    Unfinished,
}

/// Fails if a part is missing. Returns a gap in the numbers that may have another cause.
pub(super) fn check(table: &PartFolder) -> Result<Option<u32>, IncompleteTable> {
    check_lists(table)?;
    let (mut consecutive, mut series) = (BTreeSet::new(), BTreeMap::<_, BTreeSet<u32>>::new());
    for path in table.parts.iter().map(|part| PartPath::new(&part.name)) {
        let is_flat = path.keys.is_empty();
        let (number, job) = match path.numbering() {
            Some(PartNumbering::Counted(_, total))
                if is_flat && table.parts.len() < total as usize =>
            {
                return Err(IncompleteTable::Count(table.parts.len(), total));
            }
            Some(PartNumbering::Consecutive(number)) if is_flat => {
                consecutive.insert(number);
                continue;
            }
            // PyArrow counts anew in each partition. Dask and Spark skip numbers there.
            Some(PartNumbering::Consecutive(number)) if path.file.starts_with("part-") => {
                (number, "")
            }
            Some(PartNumbering::Polars(number)) => (number, ""),
            Some(PartNumbering::Spark(number, job)) if is_flat => (number, job),
            _ => continue,
        };
        series.entry((path.keys, job)).or_default().insert(number);
    }
    if let Some(number) = gap(&consecutive) {
        return Err(IncompleteTable::Gap(number));
    }
    // Spark writes part 0 of a flat folder even if it is empty, and PyArrow counts from 0. But
    // people count from 1, and bucketed or partitioned output may start anywhere.
    let flat = series.iter().filter(|((keys, _), _)| keys.is_empty()).map(|(_, numbers)| numbers);
    let lacks_first = flat.chain([&consecutive]).any(|it| !it.is_empty() && !it.contains(&0));
    Ok(lacks_first.then_some(0).or_else(|| series.values().find_map(gap)))
}

fn check_lists(table: &PartFolder) -> Result<(), IncompleteTable> {
    if stored_path(&table.path.join("_temporary")).is_dir() {
        return Err(IncompleteTable::Unfinished);
    }
    let present: BTreeSet<&str> = table.parts.iter().map(|part| part.name.as_str()).collect();
    let require = |path: String, witness| match present.contains(path.as_str()) {
        true => Ok(()),
        false => Err(IncompleteTable::Listed(label(&path, None), witness)),
    };
    for marker in &table.markers {
        let (folder, file) = marker.name.split_at(marker.name.rfind('/').map_or(0, |at| at + 1));
        if file == "_metadata" {
            let mut listed = marker.as_part().listed_paths().into_iter();
            listed.try_for_each(|path| require(format!("{folder}{path}"), "`_metadata`"))?;
        } else if let Some(part) = checksummed(file)
            && PartPath::new(part).numbering().is_some()
        {
            require(format!("{folder}{part}"), "`.crc`")?;
        }
    }
    Ok(())
}

/// Whether a writer put this file beside its parts.
pub(in crate::inputs) fn is_marker(entry: &InputFile) -> bool {
    const STARTS: [&str; 5] =
        ["_SUCCESS", "_metadata", "_common_metadata", "_committed_", "_started_"];
    let file = PartPath::new(&entry.name).file;
    checksummed(file).is_some() || STARTS.iter().any(|start| file.starts_with(start))
}

/// The file of which Hadoop keeps a checksum under this name.
fn checksummed(file: &str) -> Option<&str> {
    file.strip_prefix('.')?.strip_suffix(".crc")
}

/// The first number that is skipped. Counting may start at 0 or 1.
fn gap(numbers: &BTreeSet<u32>) -> Option<u32> {
    (1..*numbers.last()?).find(|number| !numbers.contains(number))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warning(pattern: &str, numbers: [&str; 2]) -> Option<u32> {
        let names = numbers.map(|number| pattern.replace('#', number));
        let parts = names.map(|name| InputFile::new(name.clone().into(), name)).to_vec();
        check(&PartFolder { parts, ..PartFolder::default() }).unwrap()
    }

    #[test]
    fn a_lost_first_part_is_a_gap_where_writers_start_at_zero() {
        let spark = "part-0000#-3f2b8c1e-1111-4222-8333-444455556666-c000.parquet";
        for pattern in [spark, "part-#.parquet", "0000000#.parquet"] {
            assert_eq!(warning(pattern, ["0", "1"]), None);
            assert_eq!(warning(pattern, ["1", "2"]), Some(0));
            assert_eq!(warning(&format!("site=a/{pattern}"), ["1", "2"]), None);
        }
        // Hive on Tez writes no file for a task without rows.
        assert_eq!(warning("00000#_0", ["1", "2"]), None);
    }
}
