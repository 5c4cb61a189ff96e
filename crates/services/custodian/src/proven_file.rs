//! Opens single records of a file with their Merkle proofs, without holding the whole tree.
//!
//! The tree of a large hospital's results would take gigabytes. So only the roots of its blocks of
//! leaves are kept, and a block is hashed again when one of its records is opened.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::merkle::{Hash, Tree, leaf};
use medveil_deid_core::study::{Prf, Suite};

use crate::layout::SchemaFile;
use crate::openings::{OpenedFile, OpenedRecord};
use crate::reason::Reason;
use crate::records::Records;

/// The number of leaves in a block. As a power of two, it makes each block a subtree.
const BLOCK: u64 = 1 << 6;

/// So many of the first blocks are kept, in 8 MB. Most files then need no second pass, which for
/// images would take as long as the first.
const KEPT_BLOCKS: u64 = if cfg!(test) { 1 } else { 1 << 11 };

/// A file of a source or a release, with its opened records.
pub(crate) struct ProvenFile {
    pub(crate) records: Records,
    suite: Suite,
    key: Prf,
    /// The tree above the roots of the blocks.
    top: Tree,
    /// By their numbers: the first blocks, and those with opened records.
    blocks: BTreeMap<u64, Tree>,
    opened: BTreeMap<u64, Vec<u8>>,
}

impl ProvenFile {
    pub(crate) fn new(records: Records, suite: Suite, key: Prf) -> Result<Self, Reason> {
        let (mut roots, mut blocks, mut block) = (Vec::new(), BTreeMap::new(), Vec::new());
        let mut close = |block: &mut Vec<Hash>| {
            let tree = Tree::new(suite, std::mem::take(block));
            let number = roots.len() as u64;
            roots.push(tree.root());
            blocks.extend((number < KEPT_BLOCKS).then_some((number, tree)));
        };
        records.each_leaf(&key, |leaves| {
            for leaf in leaves {
                block.push(*leaf);
                if block.len() as u64 == BLOCK {
                    close(&mut block);
                }
            }
        })?;
        if !block.is_empty() {
            close(&mut block);
        }
        let top = Tree::new(suite, roots);
        Ok(ProvenFile { records, suite, key, top, blocks, opened: BTreeMap::new() })
    }

    /// Reads these records in one pass, in place of those that were open.
    pub(crate) fn open(&mut self, wanted: &BTreeSet<u64>) -> Result<(), Reason> {
        self.opened = self.records.some(wanted)?;
        let numbers = self.opened.keys().map(|record| self.records.leaf_of(*record) / BLOCK);
        let missing = numbers.filter(|number| !self.blocks.contains_key(number));
        let mut blocks: BTreeMap<u64, Vec<Hash>> =
            missing.map(|number| (number, Vec::new())).collect();
        if !blocks.is_empty() {
            self.records.each(|record, bytes| {
                if let Some(block) = blocks.get_mut(&(self.records.leaf_of(record) / BLOCK)) {
                    block.push(leaf(&self.key, bytes));
                }
            })?;
        }
        let tree = |(number, leaves)| (number, Tree::new(self.suite, leaves));
        self.blocks.extend(blocks.into_iter().map(tree));
        Ok(())
    }

    /// An opened record, with its proof.
    pub(crate) fn record(&self, record: u64) -> Result<OpenedRecord, Reason> {
        let found = self.opened.get(&record).zip(self.path(self.records.leaf_of(record)));
        let missing =
            || Reason::Source { fault: format!("{}: a record is missing", self.records.name) };
        let (bytes, path) = found.ok_or_else(missing)?;
        Ok(OpenedRecord { record: bytes.clone(), path })
    }

    /// The description of the file, with the registered format.
    pub(crate) fn file(&self, leaf_key: Hash, schema: &[SchemaFile]) -> OpenedFile {
        let records = &self.records;
        let header = records.header().zip(self.path(0));
        let format = schema.iter().find(|file| file.path == records.name);
        OpenedFile {
            path: records.name.clone(),
            format: format.map_or(String::new(), |file| file.format.clone()),
            records: records.len(),
            root: self.top.root(),
            leaf_key,
            header: header.map(|(record, path)| OpenedRecord { record: record.to_vec(), path }),
        }
    }

    fn path(&self, leaf: u64) -> Option<Vec<Hash>> {
        let within = self.blocks.get(&(leaf / BLOCK))?.path(leaf % BLOCK)?;
        Some([within, self.top.path(leaf / BLOCK)?].concat())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::Layout;

    #[test]
    fn proofs_from_blocks_equal_those_of_the_whole_tree() {
        let (suite, home) = (Suite::International, tempfile::tempdir().unwrap());
        let (key, path) = (Prf::new(suite, &[1; 32]), home.path().join("t.csv"));
        let layout = Layout::of_source("csv (utf-8, comma, header)").unwrap();
        for count in [1, BLOCK - 1, BLOCK, 3 * BLOCK - 1, 4 * BLOCK + 2] {
            let lines: Vec<String> = (0..=count).map(|line| format!("a{line},b\n")).collect();
            std::fs::write(&path, lines.concat()).unwrap();
            let leaves = lines.iter().map(|line| leaf(&key, line.as_bytes()));
            let whole = Tree::new(suite, leaves.collect());
            let records = Records::read(&path, "t.csv", layout).unwrap();
            let mut file = ProvenFile::new(records, suite, key.clone()).unwrap();
            let wanted = BTreeSet::from([0, count / 2, count - 1]);
            file.open(&wanted).unwrap();
            for record in wanted {
                assert_eq!(Some(file.record(record).unwrap().path), whole.path(record + 1));
            }
            let described = file.file([0; 32], &[]);
            assert_eq!(described.root, whole.root());
            assert_eq!(described.header.map(|header| header.path), whole.path(0));
        }
    }
}
