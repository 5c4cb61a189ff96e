//! Finds the kept columns that repeat a protected column, in any stretch of the written rows.
//!
//! A sample misses a copy that only a few rows have. Here, a copy is a stretch of a column's filled
//! cells that all equal the input of a protected column, with [`DISTINCT`] different values. So it
//! is enough to probe one row in that many. Stretches are joined across blocks and partitions,
//! whose sizes therefore change nothing, and memory does not grow with the rows.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::fingerprint::{SEED, push};
use medveil_deid_core::extract::Notice;
use medveil_deid_core::kind::{Class, Kind};
use medveil_schema::ValueType;

use crate::bind::Binding;
use crate::block::{ColumnBlock, TextRows};
use crate::transformed::TransformedBlock;
use crate::watch::is_watched;

/// Unrelated columns do not agree in so many different values without one exception.
const DISTINCT: usize = 12;

/// Shorter identifiers are running numbers, and any two counters agree for a while.
const SHORTEST_IDENTIFIER: usize = 4;

/// The columns of a table that are compared.
#[derive(Default)]
pub(crate) struct CopyTest {
    kept: Vec<usize>,
    /// Each with the length of the shortest value that counts.
    protected: Vec<(usize, usize)>,
    /// Whether every protected value counts as hidden, because no action has run.
    assumes_hidden: bool,
}

/// The stretches in some consecutive rows, for each kept column that has a value in them.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct CopiedStretches(BTreeMap<usize, Vec<CopiedStretch>>);

#[derive(BorshSerialize, BorshDeserialize)]
struct CopiedStretch {
    protected: usize,
    first_record: u64,
    /// Fingerprints of its first few values.
    values: BTreeSet<u64>,
    /// Whether it has a value that the protected column does not release.
    discloses: bool,
    /// Whether it may continue in earlier rows, and in later ones.
    open_start: bool,
    open_end: bool,
}

impl CopyTest {
    pub(crate) fn new(binding: &Binding) -> CopyTest {
        let mut test = CopyTest::default();
        let model = binding.model.as_ref();
        let Some((model, screen)) = model.zip(binding.screen.as_ref()) else { return test };
        let columns = model.table.columns.iter().enumerate().filter(|_| !model.table.reference);
        for (at, column) in columns.filter(|(_, column)| column.value_type != ValueType::Public) {
            match column.kind.map(Kind::class) {
                _ if column.kind == Some(Kind::Sex) => {}
                Some(Class::DirectIdentifier) => test.protected.push((at, SHORTEST_IDENTIFIER)),
                Some(Class::QuasiIdentifier) => test.protected.push((at, 1)),
                _ if screen.is_kept_by_name(at) => {}
                _ => test.kept.extend(is_watched(&binding.columns[at]).then_some(at)),
            }
        }
        test
    }

    /// A test that finds every copy that any actions would leave, and perhaps more.
    pub(crate) fn before_actions(binding: &Binding) -> CopyTest {
        CopyTest { assumes_hidden: true, ..CopyTest::new(binding) }
    }

    /// Compares a block whose first record has this number.
    pub(crate) fn block(
        &self,
        binding: &Binding,
        rows: &ColumnBlock,
        done: &TransformedBlock,
        first: u64,
    ) -> CopiedStretches {
        let written = |row: usize, column: usize| match done.dropped[row] {
            true => "",
            false => done.released(binding, rows, row, column),
        };
        self.compare(rows, written, first)
    }

    fn compare<'a>(
        &self,
        input: &impl TextRows,
        written: impl Fn(usize, usize) -> &'a str,
        first: u64,
    ) -> CopiedStretches {
        let (mut copies, rows) = (CopiedStretches::default(), input.rows());
        for &kept in &self.kept {
            let is_filled = |row: &usize| !written(*row, kept).is_empty();
            let Some(last) = (0..rows).rfind(is_filled) else { continue };
            let next = |row: &usize| (row + DISTINCT..last).find(is_filled);
            let probes = std::iter::successors((0..last).find(is_filled), next).chain([last]);
            let probes: Vec<(usize, &str)> = probes.map(|row| (row, written(row, kept))).collect();
            let stretches = copies.0.entry(kept).or_default();
            for &(protected, shortest) in &self.protected {
                let agrees = |row: usize, text: &str| {
                    text.len() >= shortest && text == input.text(row, protected)
                };
                let differs = |row: &usize| is_filled(row) && !agrees(*row, written(*row, kept));
                let mut end = 0;
                for &(probe, text) in &probes {
                    if probe < end || !agrees(probe, text) {
                        continue;
                    }
                    let start = (0..probe).rfind(differs).map_or(0, |row| row + 1);
                    end = (probe..rows).find(differs).unwrap_or(rows);
                    let filled = || (start..end).filter(is_filled);
                    let is_hidden = |row| written(row, protected) != input.text(row, protected);
                    let mut stretch = CopiedStretch {
                        protected,
                        first_record: first + filled().next().unwrap_or(probe) as u64,
                        values: BTreeSet::new(),
                        discloses: self.assumes_hidden || filled().any(is_hidden),
                        open_start: start == 0,
                        open_end: end == rows,
                    };
                    stretch.add_values(filled().map(|row| push(SEED, written(row, kept))));
                    stretches.push(stretch);
                }
            }
            prune(stretches);
        }
        copies
    }
}

impl CopiedStretches {
    /// Adds the stretches of the rows that follow.
    pub(crate) fn append(&mut self, later: CopiedStretches) {
        for (kept, mut later) in later.0 {
            let Some(own) = self.0.get_mut(&kept) else {
                self.0.insert(kept, later);
                continue;
            };
            for stretch in own.iter_mut().filter(|stretch| stretch.open_end) {
                let continues =
                    |next: &CopiedStretch| next.open_start && next.protected == stretch.protected;
                match later.iter().position(continues) {
                    Some(at) => stretch.join(later.remove(at)),
                    None => stretch.open_end = false,
                }
            }
            own.extend(
                later.into_iter().map(|stretch| CopiedStretch { open_start: false, ..stretch }),
            );
            prune(own);
        }
    }

    /// Notes the copies of a whole table for the run's check.
    pub(crate) fn report(&self, binding: &Binding) {
        let Some(model) = &binding.model else { return };
        for (kept, stretch) in self.found() {
            let (name, notice) = (&model.table.columns[kept].name, Notice::Copy(stretch.protected));
            model.extract.notice(&model.table.file, name, notice, stretch.first_record);
        }
    }

    pub(crate) fn has_copy(&self) -> bool {
        self.found().next().is_some()
    }

    fn found(&self) -> impl Iterator<Item = (usize, &CopiedStretch)> {
        let all = self.0.iter().flat_map(|(kept, all)| all.iter().map(move |one| (*kept, one)));
        all.filter(|(_, stretch)| stretch.is_copy())
    }
}

impl CopiedStretch {
    fn is_copy(&self) -> bool {
        self.discloses && self.values.len() >= DISTINCT
    }

    fn add_values(&mut self, mut values: impl Iterator<Item = u64>) {
        while self.values.len() < DISTINCT
            && let Some(value) = values.next()
        {
            self.values.insert(value);
        }
    }

    fn join(&mut self, next: CopiedStretch) {
        self.add_values(next.values.into_iter());
        self.discloses |= next.discloses;
        self.open_end = next.open_end;
    }
}

/// Keeps the first copy of each protected column, and the stretches that may still grow.
fn prune(stretches: &mut Vec<CopiedStretch>) {
    let mut copied = BTreeSet::new();
    stretches.retain(|stretch| {
        stretch.is_copy() && copied.insert(stretch.protected)
            || stretch.open_start
            || stretch.open_end
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Block<'a>(&'a [[String; 2]]);

    impl TextRows for Block<'_> {
        fn rows(&self) -> usize {
            self.0.len()
        }

        fn text(&self, row: usize, column: usize) -> &str {
            &self.0[row][column]
        }
    }

    #[test]
    fn the_shortest_copy_is_found_in_blocks_of_any_size() {
        let test = CopyTest { kept: vec![1], protected: vec![(0, 1)], ..CopyTest::default() };
        for (length, gap) in [(DISTINCT, 1), (DISTINCT, 5), (DISTINCT - 1, 1), (DISTINCT - 1, 5)] {
            let copy = |row: usize| match row.is_multiple_of(gap) {
                true if (25..25 + length * gap).contains(&row) => row.to_string(),
                true => "other".to_owned(),
                false => String::new(),
            };
            let rows: Vec<_> = (0..100).map(|row| [row.to_string(), copy(row)]).collect();
            for size in 1..=rows.len() {
                let mut copies = CopiedStretches::default();
                for (first, block) in (0..).step_by(size).zip(rows.chunks(size)) {
                    let written = |row: usize, column: usize| ["", &block[row][1]][column];
                    copies.append(test.compare(&Block(block), written, first));
                }
                let found = copies.found().next().map(|(_, stretch)| stretch.first_record);
                assert_eq!(found, (length == DISTINCT).then_some(25), "{gap} {size}");
            }
        }
    }
}
