//! Keeps the blocks of a table from the first pass of a run for all later ones.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::{fmt, io, ptr};

use medveil_columns::{EncodedColumn, PackedColumn, SpillStore, StoredBytes};
use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::study::Prf;

use super::action_cache::ActionCache;
use super::encoded::{BlockOrigin, ColumnBlock};
use crate::reader::ReadExtent;

/// One table during one run. It is empty until a pass has read the whole file.
pub struct StoredTable {
    store: Arc<SpillStore>,
    /// The key of the leaves in the Merkle tree of the input.
    pub(crate) leaf_key: Prf,
    pub(crate) extent: ReadExtent,
    /// The settings that decide how the file is cut into blocks.
    settings: (Hints, usize),
    blocks: OnceLock<Vec<StoredBlock>>,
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
    },
    /// The leaves are stored apart, because most passes need none.
    Spilled {
        columns: StoredBytes,
        leaves: StoredBytes,
    },
}

impl StoredTable {
    /// `job` has the settings with which the run reads the file.
    pub fn new(store: &Arc<SpillStore>, leaf_key: Prf, job: &Job<'_>) -> StoredTable {
        let (store, settings) = (Arc::clone(store), settings(job));
        StoredTable {
            store,
            leaf_key,
            extent: ReadExtent::CellsAndLeaves,
            settings,
            blocks: OnceLock::new(),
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
        self.blocks.get().map(Vec::as_slice)
    }

    /// Stores a block that has its leaves, and gives it a cache for the results of actions.
    pub(crate) fn put(&self, block: &mut ColumnBlock) -> Result<StoredBlock, TableError> {
        let columns = Vec::from_iter(block.columns.iter().map(PackedColumn::new));
        let size: usize = columns.iter().map(PackedColumn::size).sum();
        let content = if self.store.reserve(size + size_of_val(&*block.leaves)) {
            BlockContent::InMemory { columns, leaves: Arc::clone(&block.leaves) }
        } else {
            let mut bytes = Vec::with_capacity(size);
            columns.iter().for_each(|column| column.write(&mut bytes));
            let failed = |error| TableError::new(Trouble::Write(error));
            BlockContent::Spilled {
                columns: self.store.put(bytes).map_err(failed)?,
                leaves: self.store.put(block.leaves.as_flattened().to_vec()).map_err(failed)?,
            }
        };
        let cache = Arc::new(ActionCache::new(Arc::clone(&self.store)));
        block.cache = Some(Arc::clone(&cache));
        Ok(StoredBlock {
            origin: block.origin.clone(),
            records: block.rows() as u64,
            kept: Mutex::new(Some((Arc::new(content), cache))),
        })
    }

    /// Declares that these are all blocks of the file.
    pub(crate) fn complete(&self, blocks: Vec<StoredBlock>) {
        self.blocks.get_or_init(|| blocks);
    }

    pub(crate) fn load(&self, block: &StoredBlock, with_leaves: bool) -> io::Result<ColumnBlock> {
        let kept = block.kept.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let (content, cache) = kept.ok_or(io::ErrorKind::NotFound)?;
        let (columns, leaves) = match &*content {
            BlockContent::InMemory { columns, leaves } => {
                (columns.iter().map(PackedColumn::unpack).collect(), Arc::clone(leaves))
            }
            BlockContent::Spilled { columns, leaves } => {
                let leaves = with_leaves.then(|| self.store.get(leaves)).transpose()?;
                let leaves = leaves.as_deref().unwrap_or_default().as_chunks().0.into();
                (read_columns(&self.store.get(columns)?)?, leaves)
            }
        };
        let origin = block.origin.clone();
        Ok(ColumnBlock { columns, origin, leaves, cache: Some(cache), unselected: Vec::new() })
    }

    /// The stored form of a block that has just been read again, to be written.
    ///
    /// # Errors
    /// The file has changed. The run's decisions were then made for other records.
    pub(crate) fn load_unchanged(&self, origin: &BlockOrigin) -> Result<ColumnBlock, TableError> {
        let blocks = self.blocks().unwrap_or_default();
        let index = blocks.binary_search_by_key(&origin.first, |block| block.origin.first).ok();
        let block = index
            .map(|index| &blocks[index])
            .filter(|block| block.origin.checksum == origin.checksum)
            .ok_or_else(|| TableError::new(Trouble::Changed))?;
        let columns = self.load(block, true)?;
        if self.is_written_once.load(Ordering::Relaxed) {
            self.is_spent.store(true, Ordering::Relaxed);
            columns.cache.iter().for_each(|cache| cache.begin_last_pass());
            *block.kept.lock().unwrap_or_else(PoisonError::into_inner) = None;
        }
        Ok(columns)
    }

    /// The number of its records, once a pass has read the whole file.
    pub fn known_records(&self) -> Option<u64> {
        self.is_complete().then(|| self.records())
    }

    /// The number of stored records.
    pub(crate) fn records(&self) -> u64 {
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
