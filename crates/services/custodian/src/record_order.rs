//! Keeps the records of a new version at the positions that they had in the one before.
//!
//! Noise follows from a record and its position. If a sorted export moved the records, each
//! version of a release would have fresh noise, and a recipient could average it away.

use std::borrow::Cow;
use std::fs::{self, File};

use medveil_run::formats::Extent;
use medveil_scratch::{Storage, stored_path};

use crate::changes::{Snapshot, file_at, has_lines, match_records, record_digests};
use crate::comparison::same_bytes;
use crate::error::{JobError, file_fault};
use crate::reason::Reason;
use crate::records::{Records, write_opened};
use crate::source::Dataset;

/// Rewrites the files of `new` whose records have moved. Returns whether there were any.
pub(crate) fn restore(
    old: Snapshot<'_>,
    new: Snapshot<'_>,
    storage: &Storage,
) -> Result<bool, JobError> {
    let mut has_rewritten = false;
    for file in new.schema {
        let path = new.folder.join(&file.path);
        let is_sequence =
            file.layout().is_some_and(|layout| layout.format().facts().extent == Extent::Sequence);
        let Some(earlier) = file_at(old.schema, &file.path) else { continue };
        if !is_sequence || same_bytes(&old.folder.join(&file.path), &path) {
            continue;
        }
        let before = record_digests(&Dataset::read_file(old.folder, earlier)?)?;
        let records = Dataset::read_file(new.folder, file)?;
        let order = order(&match_records(&before, &record_digests(&records)?));
        if order.is_sorted() {
            continue;
        }
        let path = stored_path(&path).into_owned();
        let partial = path.with_extension("partial");
        let mut all = Vec::new();
        records.each(|_, record| all.push(record.to_vec()))?;
        let whole = whole_lines(&records, &all);
        let ordered: Vec<&[u8]> = order.iter().map(|number| &*whole[*number]).collect();
        write_opened(records.layout, records.header(), &ordered, &partial, storage)
            .map_err(|fault| Reason::Source { fault: format!("{}: {fault}", file.path) })?;
        File::open(&partial).and_then(|file| file.sync_all()).map_err(file_fault(&partial))?;
        fs::rename(&partial, &path).map_err(file_fault(&path))?;
        has_rewritten = true;
    }
    Ok(has_rewritten)
}

/// For each position, the number of the new record that takes it. New and changed records fill the
/// gaps. If gaps remain, the last records move into them, which moves as few as possible.
fn order(origins: &[Option<u32>]) -> Vec<usize> {
    let (mut places, mut unplaced) = (vec![None; origins.len()], Vec::new());
    for (number, origin) in origins.iter().enumerate() {
        match origin.and_then(|origin| places.get_mut(origin as usize)) {
            Some(place) => *place = Some(number),
            None => unplaced.push(number),
        }
    }
    let mut unplaced = unplaced.into_iter();
    places.into_iter().filter_map(|place| place.or_else(|| unplaced.next())).collect()
}

/// The records, with a line break after a last line that has none.
fn whole_lines<'a>(file: &Records, records: &'a [Vec<u8>]) -> Vec<Cow<'a, [u8]>> {
    let first = records.first().map_or(&[][..], Vec::as_slice);
    let line_break = ["\r\n", "\r"].into_iter().find(|end| first.ends_with(end.as_bytes()));
    let complete = |record: &'a Vec<u8>| match record.last() {
        Some(last) if has_lines(file.layout) && !b"\r\n".contains(last) => {
            Cow::Owned([record.as_slice(), line_break.unwrap_or("\n").as_bytes()].concat())
        }
        _ => Cow::Borrowed(record.as_slice()),
    };
    records.iter().map(complete).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_keep_their_positions_and_others_fill_the_gaps() {
        assert_eq!(order(&[Some(2), None, Some(0), None]), [2, 1, 0, 3]);
        // The first of four records is gone, so the last takes its place.
        assert_eq!(order(&[Some(1), Some(2), Some(3)]), [2, 0, 1]);
    }
}
