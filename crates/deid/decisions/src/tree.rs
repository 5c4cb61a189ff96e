//! The Merkle tree over a run's entries, from which an auditor is shown single ones.
//!
//! ```text
//!  root      a sparse tree of height 64; a file's position is a hash of its path
//!   \-- file     node(records, leaf of the file's entry); the run's entry has the empty path
//!        \-- records    a sparse tree of height 40; a record's position is its number
//! ```
//!
//! A position has one leaf, so an owner cannot commit to two entries for a record and choose after
//! the draw. An empty subtree is a *filler*: the owner's secret function of its sibling. It looks
//! like any other hash, so a path does not tell whether the neighbouring records have decisions.
//! Nor can it prove that they have none. That is never needed, since a decision only excuses.

use std::collections::BTreeMap;

use medveil_deid_core::merkle::{self, Hash};
use medveil_deid_core::study::{Prf, Study, Suite};
use sha2::{Digest, Sha256};

use crate::entry::{Salt, Salts};

pub(crate) const FILE_HEIGHT: usize = 64;
pub(crate) const RECORD_HEIGHT: usize = 40;

/// For each watched position, the siblings from its leaf upwards.
pub(crate) type Paths = BTreeMap<u64, Vec<Hash>>;

/// Takes the entries of one file after the other. It holds one hash for each file, and none for a
/// record.
pub(crate) struct EntryTree {
    salts: Salts,
    files: Vec<Node>,
    /// The key of the present file's leaves.
    key: Prf,
    position: u64,
    records: SparseTree,
    batch: Batch,
}

/// What proves the entries of a file up to its own node.
pub(crate) struct EndedFile {
    pub(crate) salt: Salt,
    pub(crate) records_root: Hash,
    pub(crate) paths: Paths,
}

/// Salted entries that wait, because many are hashed several times faster together.
#[derive(Default)]
struct Batch {
    bytes: Vec<u8>,
    ends: Vec<usize>,
    records: Vec<u64>,
}

/// A tree of a fixed height that takes its leaves in the order of their positions.
struct SparseTree {
    suite: Suite,
    fillers: Prf,
    /// For each level, a left node whose sibling may still come.
    waiting: Vec<Option<Node>>,
    root: Option<Hash>,
    paths: Paths,
}

/// A hash, after its position within its level.
type Node = (u64, Hash);

impl EntryTree {
    pub(crate) fn new(study: &Study) -> EntryTree {
        let suite = study.suite();
        let fillers = Prf::new(suite, &study.private_prf().tag(&[b"decisions/fillers"]));
        EntryTree {
            salts: Salts::new(study),
            files: Vec::new(),
            key: leaf_key(suite, ""),
            position: file_position(""),
            records: SparseTree {
                suite,
                fillers,
                waiting: Vec::new(),
                root: None,
                paths: Paths::new(),
            },
            batch: Batch::default(),
        }
    }

    /// Begins a file, and collects the paths of its `watched` records.
    pub(crate) fn begin(&mut self, path: &str, watched: impl IntoIterator<Item = u64>) {
        self.key = leaf_key(self.records.suite, path);
        self.position = file_position(path);
        self.records.begin(RECORD_HEIGHT, watched);
    }

    /// Adds the entry of a record. The numbers must ascend.
    pub(crate) fn add_record(&mut self, record: u64, entry: &[u8]) -> Salt {
        let salt = self.salts.next();
        self.batch.bytes.extend_from_slice(&salt);
        self.batch.bytes.extend_from_slice(entry);
        self.batch.ends.push(self.batch.bytes.len());
        self.batch.records.push(record);
        if self.batch.records.len() == Batch::FULL {
            let leaves = self.batch.take(&self.key);
            self.records.climb(leaves, false);
        }
        salt
    }

    /// Ends a file with its own entry.
    pub(crate) fn end(&mut self, entry: &[u8]) -> EndedFile {
        let salt = self.salts.next();
        let leaf = leaf(&self.key, &salt, entry);
        let (root, paths) = self.records.finish(self.batch.take(&self.key));
        let records_root = root.unwrap_or_else(|| self.records.fillers.tag(&[&leaf]));
        self.files.push((self.position, merkle::node(self.records.suite, &records_root, &leaf)));
        EndedFile { salt, records_root, paths }
    }

    /// The root, and the paths of the files at the `watched` positions. There is no root without a
    /// file.
    pub(crate) fn finish(
        mut self,
        watched: impl IntoIterator<Item = u64>,
    ) -> (Option<Hash>, Paths) {
        self.files.sort_unstable();
        self.records.begin(FILE_HEIGHT, watched);
        self.records.finish(self.files)
    }
}

impl Batch {
    const FULL: usize = 256;

    fn take(&mut self, key: &Prf) -> Vec<Node> {
        let leaves = merkle::leaves(key, merkle::records(&self.bytes, &self.ends));
        self.bytes.clear();
        self.ends.clear();
        self.records.drain(..).zip(leaves).collect()
    }
}

impl SparseTree {
    fn begin(&mut self, height: usize, watched: impl IntoIterator<Item = u64>) {
        self.waiting.clear();
        self.waiting.resize(height, None);
        self.root = None;
        self.paths = watched.into_iter().map(|position| (position, Vec::new())).collect();
    }

    fn finish(&mut self, last_leaves: Vec<Node>) -> (Option<Hash>, Paths) {
        self.climb(last_leaves, true);
        (self.root, std::mem::take(&mut self.paths))
    }

    /// Hashes leaves upwards, as far as later ones cannot change the result.
    fn climb(&mut self, mut nodes: Vec<Node>, are_last: bool) {
        for level in 0..self.waiting.len() {
            if let Some(left) = self.waiting[level].take() {
                nodes.insert(0, left);
            }
            if !are_last {
                self.waiting[level] = nodes.pop_if(|(position, _)| position.is_multiple_of(2));
            }
            if !nodes.is_empty() {
                nodes = self.parents(level, &nodes);
            }
        }
        self.root = nodes.pop().map(|(_, root)| root).or(self.root);
    }

    fn parents(&mut self, level: usize, nodes: &[Node]) -> Vec<Node> {
        let families = Vec::from_iter(nodes.chunk_by(|left, right| left.0 / 2 == right.0 / 2));
        let single = families.iter().filter(|family| family.len() == 1);
        let single = Vec::from_iter(single.map(|family| family[0].1));
        let mut fillers = self.fillers.tags_of(&[], single.iter()).into_iter();

        let mut pairs = Vec::with_capacity(families.len());
        for family in &families {
            let (position, hash) = family[0];
            let sibling = family.get(1).map(|right| right.1).or_else(|| fillers.next());
            let sibling = sibling.expect("each single node has a filler");
            let pair = if position.is_multiple_of(2) { [hash, sibling] } else { [sibling, hash] };
            self.note_siblings(level, position / 2, &pair);
            pairs.push(pair);
        }
        let positions = families.iter().map(|family| family[0].0 / 2);
        positions.zip(merkle::above(self.suite, &pairs)).collect()
    }

    /// Extends the paths of the watched positions below a parent.
    fn note_siblings(&mut self, level: usize, parent: u64, children: &[Hash; 2]) {
        let below = self.paths.range_mut((parent * 2) << level..);
        for (position, path) in below.take_while(|(position, _)| **position >> level >> 1 == parent)
        {
            let is_left = (*position >> level).is_multiple_of(2);
            path.push(children[usize::from(is_left)]);
        }
    }
}

/// The key of the leaves about one file. It binds them to its path.
pub(crate) fn leaf_key(suite: Suite, path: &str) -> Prf {
    Prf::new(suite, &path_digest(path))
}

pub(crate) fn leaf(key: &Prf, salt: &Salt, entry: &[u8]) -> Hash {
    merkle::leaf(key, &[salt.as_slice(), entry].concat())
}

pub(crate) fn file_position(path: &str) -> u64 {
    let digest = path_digest(path);
    u64::from_be_bytes(std::array::from_fn(|at| digest[at]))
}

/// The root of a tree of this `height` that has a node at a position, according to its path.
pub(crate) fn root_above(suite: Suite, height: usize, node: Node, path: &[Hash]) -> Option<Hash> {
    let (mut position, mut hash) = node;
    for sibling in path {
        hash = match position.is_multiple_of(2) {
            true => merkle::node(suite, &hash, sibling),
            false => merkle::node(suite, sibling, &hash),
        };
        position /= 2;
    }
    (path.len() == height && position == 0).then_some(hash)
}

fn path_digest(path: &str) -> Hash {
    Sha256::new_with_prefix(b"medveil/decisions/v1").chain_update(path).finalize().into()
}
