//! Finds the columns that include another column's values, and judges whether that is chance.

use std::collections::BTreeSet;

use foldhash::{HashMap, HashMapExt};
use medveil_math::PortableMath;

use super::ColumnId;
use super::sample::{ColumnSample, DistinctSample};

/// A column that may take part in a join.
pub(super) struct JoinCandidate<'a> {
    pub(super) place: ColumnId,
    pub(super) values: &'a DistinctSample,
    /// Whether other columns may reference it.
    pub(super) is_parent: bool,
    exposure: KeyExposure,
    /// The sorted values, if all are whole numbers.
    integers: Option<Vec<u64>>,
    /// Whether it numbers all rows consecutively.
    is_counter: bool,
}

/// What the plan does with a column that may take part in a join.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum KeyExposure {
    Kept,
    /// It was taken for text. Cleaning lets short codes through.
    Cleaned,
    /// It has identifiers, which the plan replaces or removes.
    Secret,
    Other,
}

/// How much an inclusion says, the strongest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum JoinStrength {
    /// Unrelated columns do not share such values.
    Distinctive,
    /// The numbers lie in a narrow block far from zero, such as 70001 to 70500.
    SameBlock,
    /// The numbers reach from the first to the last of the parent's running numbers.
    SameRange,
    /// Any small numbers lie within running numbers.
    Chance,
}

pub(super) struct ValueInclusion {
    /// The index of the including candidate.
    pub(super) parent: usize,
    pub(super) strength: JoinStrength,
    /// The number of sampled values that both columns have.
    pub(super) shared: usize,
    /// Whether the parent lacks more than a tenth of the values.
    pub(super) is_partial: bool,
}

/// The candidates, with an index from values to the parents that have them.
pub(super) struct CandidateIndex<'a> {
    pub(super) all: Vec<JoinCandidate<'a>>,
    parents: HashMap<u64, Vec<usize>>,
}

/// Bounds the work for each column where many tables number their rows from 1.
const PARENTS_PER_VALUE: usize = 64;

/// The number of values by which the parents of a column are looked up, also if they have a part.
const PROBES: usize = 4;
const PARTIAL_PROBES: usize = 24;

impl<'a> JoinCandidate<'a> {
    pub(super) fn new(
        place: ColumnId,
        sample: &'a ColumnSample,
        is_key: bool,
        exposure: KeyExposure,
    ) -> Self {
        let values = &sample.values;
        let mut integers: Option<Vec<u64>> = values.texts.iter().map(integer).collect();
        integers.iter_mut().for_each(|integers| integers.sort_unstable());
        let range = integers.as_ref().and_then(|all| Some(all.last()? - all.first()?));
        let is_counter = values.is_unique
            && sample.rows.len() >= 3
            && sample.rows.iter().all(Option::is_some)
            && range.is_some_and(|range| range < values.distinct() * 5 / 4);
        let is_parent = exposure != KeyExposure::Cleaned && (is_key || values.is_unique);
        JoinCandidate { place, values, is_parent, exposure, integers, is_counter }
    }
}

impl<'a> CandidateIndex<'a> {
    pub(super) fn new(all: Vec<JoinCandidate<'a>>) -> Self {
        let mut parents: HashMap<u64, Vec<usize>> = HashMap::new();
        for (at, parent) in all.iter().enumerate().filter(|(_, column)| column.is_parent) {
            for hash in &parent.values.hashes {
                let holders = parents.entry(*hash).or_default();
                holders.extend((holders.len() < PARENTS_PER_VALUE).then_some(at));
            }
        }
        CandidateIndex { all, parents }
    }

    /// The parents that have nine in ten of a column's values: the strongest, then the smallest.
    ///
    /// A third is enough where the release shows distinctive identifiers. A list of contacts names
    /// many people who are not in the extract, and would still give away those who are. If it has
    /// pseudonyms, they must still join.
    pub(super) fn including(&self, child: usize) -> Vec<ValueInclusion> {
        // The smallest hashes are in the sample of every column that has the value.
        let own = &self.all[child];
        let is_loose_key = !own.is_parent && own.integers.is_none();
        let allows_part =
            matches!(own.exposure, KeyExposure::Kept | KeyExposure::Cleaned) || is_loose_key;
        let probes =
            own.values.hashes.iter().take(if allows_part { PARTIAL_PROBES } else { PROBES });
        let holders = probes.filter_map(|hash| self.parents.get(hash)).flatten();
        let parents: BTreeSet<usize> = holders.copied().filter(|at| *at != child).collect();
        let inclusion = |parent: usize| {
            let other = &self.all[parent];
            let may_be_partial = allows_part && other.exposure == KeyExposure::Secret;
            let patience = if may_be_partial { 4 } else { 1 };
            let (mut shared, mut missing) = (Vec::new(), 0);
            for (at, found) in lookups(own.values, other.values) {
                match found {
                    Some(_) => shared.push(own.values.texts.get(at)),
                    None if missing > patience * (4 + shared.len()) => return None,
                    None => missing += 1,
                }
            }
            let is_partial = missing * 9 > shared.len();
            let is_enough = may_be_partial && shared.len() >= 10 && missing <= 2 * shared.len();
            let strength = || strength(own, other, &shared);
            let strength = (!is_partial || is_enough).then(strength)??;
            let found = ValueInclusion { parent, strength, shared: shared.len(), is_partial };
            let needs_proof = is_partial || own.exposure == KeyExposure::Cleaned;
            (!needs_proof || may_be_partial && strength == JoinStrength::Distinctive)
                .then_some(found)
        };
        let mut found: Vec<ValueInclusion> = parents.into_iter().filter_map(inclusion).collect();
        found.sort_by_key(|found| {
            (found.strength, found.is_partial, self.all[found.parent].values.distinct())
        });
        found
    }
}

/// Each value of `child` that `parent` would have sampled, with its index there.
pub(super) fn lookups<'a>(
    child: &'a DistinctSample,
    parent: &'a DistinctSample,
) -> impl Iterator<Item = (u16, Option<u16>)> + 'a {
    let comparable = child.hashes.iter().take_while(|hash| hash.leading_zeros() >= parent.level);
    let find = |hash| parent.hashes.binary_search(hash).ok().map(|at| at as u16);
    (0..).zip(comparable.map(find))
}

/// `None` for two counters that start alike: one of them always includes the other.
fn strength(
    child: &JoinCandidate<'_>,
    parent: &JoinCandidate<'_>,
    shared: &[&str],
) -> Option<JoinStrength> {
    // Numbers among the child's other codes are still numbers: ICD-9 has `4019` beside `V5861`.
    let Some(all) = &parent.integers else {
        let is_long = shared.iter().all(|text| text.len() >= 3);
        return (is_long && shared.len() >= 3).then_some(JoinStrength::Distinctive);
    };
    let numbers = || shared.iter().filter_map(|text| integer(text));
    let (low, high) = numbers().min().zip(numbers().max())?;
    let (below, up_to) = (all.partition_point(|n| *n < low), all.partition_point(|n| *n <= high));
    let (count, scale) = (shared.len() as i32, (1_u64 << parent.values.level) as f64);
    let density = (up_to - below) as f64 * scale / (high - low + 1) as f64;
    if density <= 0.1 && low >= 100 && density.portable_powi(count - 1) <= 1e-5 {
        return Some(JoinStrength::Distinctive);
    }
    let is_from_start = below * 50 <= all.len() && (below == 0 || scale > 1.0);
    if child.is_counter && (is_from_start || low < 1000) {
        return None;
    }
    // The chance that as many values, drawn from the parent, stay within so many of its ranks.
    let chance = |ranks: usize| (ranks as f64 / all.len() as f64).portable_powi(count);
    Some(if count >= 3 && low >= 1000 && parent.values.distinct() * 2 <= low {
        JoinStrength::SameBlock
    } else if count >= 5 && chance(up_to).min(chance(all.len() - below)) >= 0.01 {
        JoinStrength::SameRange
    } else {
        JoinStrength::Chance
    })
}

fn integer(text: &str) -> Option<u64> {
    text.strip_suffix(".0").unwrap_or(text).parse().ok()
}
