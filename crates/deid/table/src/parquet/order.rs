//! Writes the records of a Parquet file, in their own order or by their
//! [ranks](medveil_deid_core::order).
//!
//! Shuffled records have one more column in memory, with rank and leaf. When there are too many for
//! memory, they are sorted and written to an encrypted file. At the end, all of these files are
//! read together. Each is sorted, so one range of ranks after the other can be collected from all
//! of them.

use std::sync::Arc;

use arrow_array::{Array, ArrayRef, FixedSizeBinaryArray, RecordBatch};
use arrow_schema::{DataType, Field, SchemaRef};
use arrow_select::interleave::interleave_record_batch;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::merkle::{Builder, Hash};
use medveil_deid_core::order::Scratch;
use medveil_errors::phrase;
use medveil_scratch::{SpillStore, Spool, Spooled};
use parquet::basic::Compression;

use super::file::{BatchReader, ParquetSink, ParquetSource, schema};

/// Writes records, and builds the Merkle tree over them.
pub(super) struct OutgoingBatches<'a> {
    sink: ParquetSink<'a>,
    tree: Builder,
    shuffle: Option<ExternalSort<'a>>,
}

struct ExternalSort<'a> {
    /// The released columns, and the column of ranks and leaves.
    schema: SchemaRef,
    held: Vec<RecordBatch>,
    bytes: usize,
    records: u64,
    /// The highest number of bytes that are held in memory.
    room: usize,
    runs: Vec<Spooled>,
    scratch: Option<&'a Scratch<'a>>,
}

/// The number of bytes of a rank and a leaf.
const MARK: i32 = 16 + 32;
/// The number of rows that are written at once.
const ROWS: usize = 4096;

impl<'a> OutgoingBatches<'a> {
    /// Writes records in the order in which they come. `tree` already has the leaf of the header.
    pub(super) fn new(sink: ParquetSink<'a>, tree: Builder) -> Self {
        OutgoingBatches { sink, tree, shuffle: None }
    }

    /// Writes records in the order of their ranks, and holds at most `memory` bytes. Without
    /// `scratch`, all records are held in memory.
    pub(super) fn shuffled(
        self,
        released: &SchemaRef,
        memory: usize,
        scratch: Option<&'a Scratch<'a>>,
    ) -> Self {
        let mark = Field::new("rank", DataType::FixedSizeBinary(MARK), false);
        let fields = released.fields().iter().map(|field| field.as_ref().clone()).chain([mark]);
        let shuffle = ExternalSort {
            schema: schema(fields),
            held: Vec::new(),
            bytes: 0,
            records: 0,
            room: memory / 4,
            runs: Vec::new(),
            scratch,
        };
        OutgoingBatches { shuffle: Some(shuffle), ..self }
    }

    /// Adds records with their leaves and, if they are shuffled, their ranks.
    pub(super) fn write(
        &mut self,
        records: &RecordBatch,
        leaves: &[Hash],
        ranks: &[u128],
    ) -> Result<(), TableError> {
        match &mut self.shuffle {
            Some(shuffle) => shuffle.add(records, leaves, ranks),
            None => {
                self.tree.extend(leaves);
                self.sink.write(records)
            }
        }
    }

    /// Writes the waiting records and the footer. Returns the tree and the number of bytes of the
    /// file.
    pub(super) fn finish(mut self) -> Result<(Builder, u64), TableError> {
        if let Some(mut shuffle) = self.shuffle.take() {
            let last = shuffle.take_sorted()?;
            let released: Vec<usize> = (0..shuffle.schema.fields().len() - 1).collect();
            let mut write = |sorted: &RecordBatch| {
                let leaf = |mark: &[u8]| mark[16..].try_into().expect("a leaf has 32 bytes");
                let leaves: Vec<Hash> = marks(sorted).iter().flatten().map(leaf).collect();
                self.tree.extend(&leaves);
                self.sink.write(&sorted.project(&released).map_err(lost)?)
            };
            if shuffle.runs.is_empty() {
                last.iter().try_for_each(&mut write)?;
            } else {
                // Records that don't fill a batch wait for the next range. The writer cuts pages
                // where batches end, and the pages must not depend on the available memory.
                let mut rest: Option<RecordBatch> = None;
                let stretches = shuffle.records.div_ceil(ROWS as u64 * 4).max(1);
                let mut runs =
                    shuffle.runs.iter().map(SortedRun::open).collect::<Result<Vec<_>, _>>()?;
                runs.push(SortedRun { batches: None, next: last.into() });
                for stretch in 1..=stretches {
                    let end = match stretch == stretches {
                        true => u128::MAX,
                        false => u128::MAX / u128::from(stretches) * u128::from(stretch),
                    };
                    let mut found = Vec::from_iter(rest.take());
                    for run in &mut runs {
                        run.take_below(end, stretch == stretches, &mut found)?;
                    }
                    let mut found = sorted(&found)?;
                    if stretch < stretches
                        && found.last().is_some_and(|last| last.num_rows() < ROWS)
                    {
                        rest = found.pop();
                    }
                    found.iter().try_for_each(&mut write)?;
                }
            }
        }
        let bytes = self.sink.finish()?;
        Ok((self.tree, bytes))
    }
}

impl ExternalSort<'_> {
    fn add(
        &mut self,
        records: &RecordBatch,
        leaves: &[Hash],
        ranks: &[u128],
    ) -> Result<(), TableError> {
        if records.num_rows() == 0 {
            return Ok(());
        }
        let marks =
            ranks.iter().zip(leaves).map(|(rank, leaf)| [&rank.to_be_bytes()[..], leaf].concat());
        let marks = FixedSizeBinaryArray::try_from_iter(marks).map_err(lost)?;
        let columns = records.columns().iter().cloned().chain([Arc::new(marks) as ArrayRef]);
        let marked = RecordBatch::try_new(self.schema.clone(), columns.collect()).map_err(lost)?;
        self.records += marked.num_rows() as u64;
        self.bytes += marked.get_array_memory_size();
        self.held.push(marked);
        if let Some(scratch) = self.scratch.filter(|_| self.bytes > self.room) {
            let mut file = Spool::new(SpillStore::in_file(scratch()?));
            let mut sink =
                ParquetSink::new(&mut file, self.schema.clone(), Compression::UNCOMPRESSED, ROWS)?;
            self.take_sorted()?.iter().try_for_each(|batch| sink.write(batch))?;
            sink.finish()?;
            self.runs.push(file.finish()?);
        }
        Ok(())
    }

    fn take_sorted(&mut self) -> Result<Vec<RecordBatch>, TableError> {
        self.bytes = 0;
        sorted(&std::mem::take(&mut self.held))
    }
}

/// Sorted records, in a file or in memory.
struct SortedRun {
    batches: Option<BatchReader>,
    next: std::collections::VecDeque<RecordBatch>,
}

impl SortedRun {
    fn open(file: &Spooled) -> Result<SortedRun, TableError> {
        Ok(SortedRun {
            batches: Some(ParquetSource::open(file.handle()?)?.batches(ROWS)?),
            next: Default::default(),
        })
    }

    /// Moves the records with ranks below `end` to `found`. The `last` call moves all that remain.
    fn take_below(
        &mut self,
        end: u128,
        last: bool,
        found: &mut Vec<RecordBatch>,
    ) -> Result<(), TableError> {
        loop {
            let batch = match self.next.pop_front() {
                Some(batch) => batch,
                None => {
                    match self.batches.as_mut().map(BatchReader::next_batch).transpose()?.flatten()
                    {
                        Some(batch) => batch.records,
                        None => return Ok(()),
                    }
                }
            };
            let marks = marks(&batch);
            let rows = (0..batch.num_rows()).collect::<Vec<_>>();
            let below = rows.partition_point(|row| last || rank(marks.value(*row)) < end);
            found.push(batch.slice(0, below));
            if below < batch.num_rows() {
                self.next.push_front(batch.slice(below, batch.num_rows() - below));
                return Ok(());
            }
        }
    }
}

/// Sorts the records of several batches by rank, and cuts them into new batches.
fn sorted(batches: &[RecordBatch]) -> Result<Vec<RecordBatch>, TableError> {
    let mut places: Vec<(u128, (usize, usize))> = Vec::new();
    for (number, batch) in batches.iter().enumerate() {
        let marks = marks(batch);
        places.extend((0..batch.num_rows()).map(|row| (rank(marks.value(row)), (number, row))));
    }
    places.sort_unstable_by_key(|(rank, _)| *rank);
    let batches: Vec<&RecordBatch> = batches.iter().collect();
    let cut = places.chunks(ROWS).map(|chunk| {
        let chunk: Vec<(usize, usize)> = chunk.iter().map(|(_, place)| *place).collect();
        interleave_record_batch(&batches, &chunk).map_err(lost)
    });
    cut.collect()
}

/// The last column, with ranks and leaves.
fn marks(batch: &RecordBatch) -> &FixedSizeBinaryArray {
    let last = batch.column(batch.num_columns() - 1);
    last.as_any().downcast_ref().expect("the last column has ranks and leaves")
}

fn rank(mark: &[u8]) -> u128 {
    u128::from_be_bytes(mark[..16].try_into().expect("a rank has 16 bytes"))
}

fn lost<E>(_: E) -> TableError {
    TableError::new(Trouble::Parquet(phrase!("its records cannot be reordered", "无法重排记录")))
}
