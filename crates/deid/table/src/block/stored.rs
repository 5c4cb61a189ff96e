//! Keeps the blocks of a table from the first pass of a run for all later ones.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::{fmt, io, ptr};

use medveil_columns::{EncodedColumn, PackedColumn, SpillStore, StoredBytes};
use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::csv::dialect::{Around, Hints};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::{Builder, Hash};
use medveil_deid_core::study::Prf;

use super::action_cache::ActionCache;
use super::encoded::{BlockOrigin, ColumnBlock};
use super::extent::ReadExtent;
use super::forms::BlockForms;

/// One table during one run, or several trials. It is empty until a pass has read the whole file.
pub struct StoredTable {
    store: Arc<SpillStore>,
    /// Where the results of actions wait.
    action_store: Mutex<Arc<SpillStore>>,
    /// The key of the leaves in the Merkle tree of the input.
    pub(crate) leaf_key: Prf,
    pub(crate) extent: ReadExtent,
    /// The settings that decide how the file is cut into blocks.
    settings: (Hints, usize),
    /// All blocks, and the counts of the rows between them that are no records.
    blocks: OnceLock<(Vec<StoredBlock>, Around)>,
    /// The Merkle tree of the input, once a release has built it.
    pub(crate) tree: OnceLock<Builder>,
    /// Whether the pass that writes the table may free its blocks, and whether it has begun to.
    is_written_once: AtomicBool,
    is_spent: AtomicBool,
}

pub(crate) struct StoredBlock {
    origin: BlockOrigin,
    records: u64,
    /// `None` once the block is written for good.
    kept: Mutex<Option<(Arc<BlockContent>, Arc<ActionCache>)>>,
}

enum BlockContent {
    InMemory {
        columns: Vec<PackedColumn>,
        leaves: Arc<[Hash]>,
        forms: Arc<BlockForms>,
    },
    /// Leaves and forms are stored apart, because most passes need neither.
    Spilled {
        columns: StoredBytes,
        leaves: StoredBytes,
        forms: StoredBytes,
    },
}

impl StoredTable {
    /// `job` has the settings with which the run reads the file.
    pub fn new(store: &Arc<SpillStore>, leaf_key: Prf, job: &Job<'_>) -> StoredTable {
        let (store, settings) = (Arc::clone(store), settings(job));
        StoredTable {
            action_store: Mutex::new(Arc::clone(&store)),
            store,
            leaf_key,
            extent: ReadExtent::CellsAndLeaves,
            settings,
            blocks: OnceLock::new(),
            tree: OnceLock::new(),
            is_written_once: AtomicBool::new(false),
            is_spent: AtomicBool::new(false),
        }
    }

    /// Saves hashing the records, if no pass will run an action or make a receipt.
    #[must_use]
    pub fn without_leaves(self) -> StoredTable {
        StoredTable { extent: ReadExtent::Cells, ..self }
    }

    /// Lets the pass that writes the table free each block, so that the output can wait in the
    /// same memory. Any later pass reads the file again.
    pub fn free_when_written(&self) {
        self.is_written_once.store(true, Ordering::Relaxed);
    }

    /// Whether it has the blocks that `other` would get from the same file.
    pub fn is_like(&self, other: &StoredTable) -> bool {
        let has_same_leaves =
            !self.extent.has_leaves() || self.leaf_key.tag(&[]) == other.leaf_key.tag(&[]);
        self.settings == other.settings && self.extent == other.extent && has_same_leaves
    }

    /// Prepares it for another plan: the results of actions go, and new ones wait in `store`.
    pub fn forget_actions(&self, store: &Arc<SpillStore>) {
        *self.action_store.lock().unwrap_or_else(PoisonError::into_inner) = Arc::clone(store);
        for block in self.blocks().unwrap_or_default() {
            let mut kept = block.kept.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some((_, cache)) = &mut *kept {
                *cache = self.new_cache();
            }
        }
    }

    fn new_cache(&self) -> Arc<ActionCache> {
        let store = self.action_store.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::new(ActionCache::new(Arc::clone(&store)))
    }

    /// Whether it can stand in for reading the file with these settings.
    pub(crate) fn serves(&self, job: &Job<'_>) -> bool {
        self.settings == settings(job) && !self.is_spent.load(Ordering::Relaxed)
    }

    /// Whether a pass has read the whole file.
    pub fn is_complete(&self) -> bool {
        self.blocks().is_some()
    }

    /// All blocks in order; `None` before the file has been read.
    pub(crate) fn blocks(&self) -> Option<&[StoredBlock]> {
        self.blocks.get().map(|(blocks, _)| blocks.as_slice())
    }

    /// The counts of the rows that are no records; `None` before the file has been read.
    pub(crate) fn other_rows(&self) -> Option<Around> {
        self.blocks.get().map(|(_, other_rows)| *other_rows)
    }

    /// Stores a block that has its leaves, and gives it a cache for the results of actions.
    pub(crate) fn put(&self, block: &mut ColumnBlock) -> Result<StoredBlock, TableError> {
        let columns = Vec::from_iter(block.columns.iter().map(PackedColumn::new));
        let size: usize = columns.iter().map(PackedColumn::size).sum();
        let beside = size_of_val(&*block.leaves) + block.forms.size();
        let content = if self.store.reserve(size + beside) {
            let forms = Arc::clone(&block.forms);
            BlockContent::InMemory { columns, leaves: Arc::clone(&block.leaves), forms }
        } else {
            let mut bytes = Vec::with_capacity(size);
            columns.iter().for_each(|column| column.write(&mut bytes));
            let failed = |error| TableError::new(Trouble::Write(error));
            BlockContent::Spilled {
                columns: self.store.put(bytes).map_err(failed)?,
                leaves: self.store.put(block.leaves.as_flattened().to_vec()).map_err(failed)?,
                forms: self.store.put(borsh::to_vec(&*block.forms)?).map_err(failed)?,
            }
        };
        let cache = self.new_cache();
        block.cache = Some(Arc::clone(&cache));
        Ok(StoredBlock {
            origin: block.origin.clone(),
            records: block.rows() as u64,
            kept: Mutex::new(Some((Arc::new(content), cache))),
        })
    }

    /// Declares that these are all blocks of the file.
    pub(crate) fn complete(&self, blocks: Vec<StoredBlock>, other_rows: Around) {
        self.blocks.get_or_init(|| (blocks, other_rows));
    }

    pub(crate) fn load(&self, block: &StoredBlock, extent: ReadExtent) -> io::Result<ColumnBlock> {
        let is_last_use =
            extent == ReadExtent::Release && self.is_written_once.load(Ordering::Relaxed);
        let mut kept = block.kept.lock().unwrap_or_else(PoisonError::into_inner);
        let loaded = if is_last_use { kept.take() } else { kept.clone() };
        drop(kept);
        let (content, cache) = loaded.ok_or(io::ErrorKind::NotFound)?;
        if is_last_use {
            self.is_spent.store(true, Ordering::Relaxed);
            cache.begin_last_pass();
        }

        let mut loaded = ColumnBlock {
            columns: Vec::new(),
            origin: block.origin.clone(),
            leaves: Arc::default(),
            forms: Arc::default(),
            cache: Some(cache),
            unselected: Vec::new(),
        };
        match &*content {
            BlockContent::InMemory { columns, leaves, forms } => {
                loaded.columns = columns.iter().map(PackedColumn::unpack).collect();
                loaded.leaves = Arc::clone(leaves);
                loaded.forms = Arc::clone(forms);
            }
            BlockContent::Spilled { columns, leaves, forms } => {
                loaded.columns = read_columns(&self.store.get(columns)?)?;
                if extent.has_leaves() {
                    loaded.leaves = self.store.get(leaves)?.as_chunks().0.into();
                }
                if extent == ReadExtent::Release {
                    loaded.forms = Arc::new(borsh::from_slice(&self.store.get(forms)?)?);
                }
            }
        }
        Ok(loaded)
    }

    /// The number of its records, once a pass has read the whole file.
    pub fn known_records(&self) -> Option<u64> {
        self.is_complete().then(|| self.records())
    }

    /// The number of stored records.
    fn records(&self) -> u64 {
        self.blocks().unwrap_or_default().iter().map(|block| block.records).sum()
    }
}

fn read_columns(mut bytes: &[u8]) -> io::Result<Vec<EncodedColumn>> {
    let mut columns = Vec::new();
    while !bytes.is_empty() {
        columns.push(PackedColumn::read(&mut bytes).ok_or(io::ErrorKind::InvalidData)?.unpack());
    }
    Ok(columns)
}

fn settings(job: &Job<'_>) -> (Hints, usize) {
    // The order of day and month matters only to actions.
    (Hints { dates: Order::Undeclared, ..job.hints }, job.block_size())
}

/// Shows nothing, because it holds patient data.
impl fmt::Debug for StoredTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoredTable").finish_non_exhaustive()
    }
}

impl PartialEq for StoredTable {
    fn eq(&self, other: &StoredTable) -> bool {
        ptr::eq(self, other)
    }
}

impl Eq for StoredTable {}
