//! Keeps the observations and labels of a large table in an encrypted temporary file.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::{Arc, PoisonError, RwLock};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_scratch::{SpillStore, StoredBytes};

use super::labels::UNCHANGED;
use super::observe::Observations;

#[derive(Clone)]
pub(super) struct SpillFile(Arc<SpillStore>);

/// The first records of a table's observations, in pieces.
#[derive(Clone)]
pub struct SpilledRecords {
    file: SpillFile,
    pieces: Vec<StoredBytes>,
    records: u64,
}

/// The codes of the labels of a table, record by record.
#[derive(Clone)]
pub struct StoredCodes {
    file: SpillFile,
    pieces: Arc<RwLock<CodePieces>>,
}

/// By column and stretch of records: the rows that each shard has changed, with their codes.
type CodePieces = BTreeMap<(usize, u64), Vec<StoredBytes>>;

/// The number of records of a stretch.
const STRETCH: u64 = 1 << 13;

fn failed(error: io::Error) -> TableError {
    TableError::new(Trouble::Write(error))
}

impl SpillFile {
    pub(super) fn new() -> Self {
        SpillFile(Arc::new(SpillStore::temporary(0)))
    }

    pub(super) fn append(&self, value: &impl BorshSerialize) -> Result<StoredBytes, TableError> {
        borsh::to_vec(value).and_then(|bytes| self.0.put(bytes)).map_err(failed)
    }

    pub(super) fn load<T: BorshDeserialize>(&self, piece: &StoredBytes) -> Result<T, TableError> {
        self.0.get(piece).and_then(|bytes| borsh::from_slice(&bytes)).map_err(failed)
    }
}

impl Observations {
    /// The number of all records, in memory or not.
    pub(super) fn len(&self) -> u64 {
        self.spilled.as_ref().map_or(0, |spilled| spilled.records) + self.released.len() as u64
    }

    /// Moves the records that are in memory to the file.
    pub fn spill(&mut self) -> Result<(), TableError> {
        let records = self.len();
        let (file, mut pieces) = match self.spilled.take() {
            Some(SpilledRecords { file, pieces, .. }) => (file, pieces),
            None => (SpillFile::new(), Vec::new()),
        };
        pieces.push(file.append(&self.take_records())?);
        self.spilled = Some(SpilledRecords { file, pieces, records });
        Ok(())
    }

    /// Passes all records to `each`, in order and a piece at a time.
    pub(super) fn each_piece(
        mut self,
        mut each: impl FnMut(Observations) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        if let Some(SpilledRecords { file, pieces, .. }) = self.spilled.take() {
            pieces.iter().try_for_each(|piece| each(file.load(piece)?))?;
        }
        each(self)
    }

    /// Like [`each_piece`](Self::each_piece), but keeps the records.
    pub(super) fn read_pieces(
        &self,
        mut each: impl FnMut(&Observations),
    ) -> Result<(), TableError> {
        if let Some(SpilledRecords { file, pieces, .. }) = &self.spilled {
            for piece in pieces {
                each(&file.load(piece)?);
            }
        }
        each(self);
        Ok(())
    }

    /// The same observations, with all records in memory.
    pub fn into_memory(self) -> Result<Observations, TableError> {
        if self.spilled.is_none() {
            return Ok(self);
        }
        let mut all = Observations::empty(&self.file);
        self.each_piece(|piece| {
            all.absorb(piece);
            Ok(())
        })?;
        Ok(all)
    }
}

impl StoredCodes {
    /// At first, all cells are unchanged.
    pub(super) fn new() -> Self {
        StoredCodes { file: SpillFile::new(), pieces: Arc::default() }
    }

    /// Writes the codes of some records. `codes` has a column and a code for each of the `rows`.
    pub(super) fn write(
        &self,
        rows: &[u32],
        codes: &[(usize, Vec<u32>)],
    ) -> Result<(), TableError> {
        let mut pieces = self.pieces.write().unwrap_or_else(PoisonError::into_inner);
        let stretch = |cell: &(u32, u32)| u64::from(cell.0) / STRETCH;
        for (column, codes) in codes {
            let cells = rows.iter().copied().zip(codes.iter().copied());
            let changed: Vec<(u32, u32)> = cells.filter(|(_, code)| *code != UNCHANGED).collect();
            for cells in changed.chunk_by(|a, b| stretch(a) == stretch(b)) {
                let piece = self.file.append(&cells)?;
                pieces.entry((*column, stretch(&cells[0]))).or_default().push(piece);
            }
        }
        Ok(())
    }

    /// The codes of these records in a column.
    pub fn read(&self, column: usize, records: Range<u64>) -> Result<Vec<u32>, TableError> {
        let pieces = self.pieces.read().unwrap_or_else(PoisonError::into_inner);
        let stretches = (column, records.start / STRETCH)..(column, records.end.div_ceil(STRETCH));
        let mut codes = vec![UNCHANGED; (records.end - records.start) as usize];
        for piece in pieces.range(stretches).flat_map(|(_, own)| own) {
            for (row, code) in self.file.load::<Vec<(u32, u32)>>(piece)? {
                if records.contains(&u64::from(row)) {
                    codes[(u64::from(row) - records.start) as usize] = code;
                }
            }
        }
        Ok(codes)
    }
}
