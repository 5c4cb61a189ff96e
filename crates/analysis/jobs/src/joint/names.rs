//! The hospitals agree on the groups, which each knows only from its own data.
//!
//! The names go into a [`Bag`], each counted by its patients. So the combiner learns the names and
//! their totals, and not which hospital has which. Names of too few patients go no further.

use std::collections::BTreeMap;

use medveil_cohort::value::meaning;
use medveil_errors::phrase;
use medveil_masks::Bag;

use super::numbers::impossible_sum;
use crate::error::JobError;
use crate::prepared::Groups;

/// The first bag. A key is the column, the rank of the group, and up to 121 bytes of its name.
pub(super) const FIRST: Bag = Bag { keys: 64, longest: 124, salt: 0 };

/// The bags that are tried before a sum counts as false.
const TRIES: u32 = 6;

/// A hospital's bag for the groups of some columns, with their patients.
pub(super) fn fill<'a>(
    bag: Bag,
    columns: impl Iterator<Item = (&'a Groups, Vec<u64>)>,
) -> Result<Vec<i128>, JobError> {
    let mut counts = BTreeMap::new();
    for (column, (groups, patients)) in (0_u8..).zip(columns) {
        for ((name, rank), patients) in groups.names.iter().zip(&groups.ranks).zip(patients) {
            if patients > 0 {
                let key = [&[column][..], &rank.to_be_bytes(), name.as_bytes()].concat();
                counts.insert(key, patients);
            }
        }
    }
    let problem = phrase!(
        "the name of a group is longer than 121 bytes; use `first`",
        "分组名称超过 121 字节；请使用 `first`",
    );
    bag.fill(&counts).ok_or(JobError::TooLarge(problem))
}

/// The groups of each column in their order, with their patients.
pub(super) fn read(
    counts: &BTreeMap<Vec<u8>, u64>,
    columns: usize,
) -> Result<Vec<Vec<(String, u64)>>, JobError> {
    let mut found = vec![BTreeMap::new(); columns];
    for (key, patients) in counts {
        let ([column, rank @ ..], name) =
            key.split_first_chunk::<3>().ok_or_else(impossible_sum)?;
        let name = std::str::from_utf8(name).map_err(|_| impossible_sum())?;
        let groups = found.get_mut(usize::from(*column)).ok_or_else(impossible_sum)?;
        // Spellings with one meaning are one group. The first in the alphabet comes first here.
        let group = groups.entry((*rank, meaning(name))).or_insert((name.to_owned(), 0));
        group.1 += patients;
    }
    Ok(found.into_iter().map(|groups| groups.into_values().collect()).collect())
}

/// The bag to try after this sum of bags could not be read.
pub(super) fn larger(bag: Bag, sum: &[i128]) -> Result<Bag, JobError> {
    let all = u32::try_from(sum[0]).map_err(|_| impossible_sum())?;
    // Hospitals have most keys in common, so far fewer than all of theirs may do.
    let keys = all.min(bag.keys.saturating_mul(16)).max(bag.keys);
    (bag.salt < TRIES).then_some(Bag { keys, salt: bag.salt + 1, ..bag }).ok_or_else(impossible_sum)
}
