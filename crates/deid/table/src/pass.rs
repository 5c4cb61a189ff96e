//! The passes of a run over a table. The first reads the file, and all others take its blocks from
//! the [`StoredTable`].

use medveil_deid_core::csv::dialect::Around;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::pipeline;
use medveil_schema::Cells;

use crate::bind::Binding;
use crate::block::{ColumnBlock, ReadExtent, StoredTable};
use crate::input::TableInput;
use crate::reader::TableReader;
use crate::shared_facts::Terms;
use crate::{column_kinds, inspect};

/// An open table, with the plan's decision for each column.
pub(crate) struct BoundTable<'a> {
    pub(crate) binding: Binding,
    pub(crate) reader: TableReader,
    terms: &'a Terms<'a>,
    /// With the plan's statements about the file.
    pub(crate) job: Job<'a>,
}

impl<'a> BoundTable<'a> {
    pub(crate) fn open(
        input: TableInput<'_>,
        terms: &'a Terms<'a>,
        job: &Job<'a>,
    ) -> Result<Self, TableError> {
        let job = Job { hints: job.hints.with(terms.plan), ..*job };
        let mut reader = TableReader::open(input, &job)?;
        reader.count_from(terms.beside.first);
        let binding = reader.with_head(&job, |head| column_kinds::bind(head, terms, &job))?;
        Ok(BoundTable { binding, reader, terms, job })
    }

    /// Runs `work` on each block, on all threads, and passes its results to `each` in order.
    /// Errors of `work` count records from 1.
    pub(crate) fn scan<T: Send>(
        &mut self,
        extent: ReadExtent,
        stored: Option<&StoredTable>,
        work: impl Fn(&Binding, &ColumnBlock) -> Result<T, TableError> + Sync,
        mut each: impl FnMut(T) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let BoundTable { binding, reader, terms, job } = self;
        let binding = &*binding;
        let work = |block: ColumnBlock| {
            let block = binding.read_variables(&block).unwrap_or(block);
            work(binding, &block).map_err(|error| block.origin.locate(error))
        };
        match stored.filter(|stored| stored.serves(job) && extent != ReadExtent::FirstBlock) {
            Some(stored) if stored.blocks().is_some() => {
                replay(stored, extent, job, &work, &mut each)
            }
            Some(stored) => read_and_store(reader, stored, job, &work, &mut each),
            None => reader.encode(extent, &terms.keys.input_leaves, job, &work, &mut each),
        }
    }
}

/// Runs the pass that writes a table. It reads the file only if no earlier pass has stored it.
/// Returns the counts of the rows that are no records.
pub(crate) fn for_release<T: Send>(
    reader: &mut TableReader,
    terms: &Terms<'_>,
    job: &Job<'_>,
    work: &(dyn Fn(ColumnBlock) -> Result<T, TableError> + Sync),
    each: &mut dyn FnMut(T) -> Result<(), TableError>,
) -> Result<Around, TableError> {
    let stored = terms.stored().filter(|stored| stored.serves(job) && stored.extent.has_leaves());
    if let Some((stored, other_rows)) = stored.zip(stored.and_then(StoredTable::other_rows)) {
        replay(stored, ReadExtent::Release, job, work, each)?;
        return Ok(other_rows);
    }
    reader.encode(ReadExtent::Release, &terms.keys.input_leaves, job, work, each)?;
    Ok(reader.other_rows())
}

/// Like [`cells`](crate::cells), but only the first call reads the file.
///
/// # Errors
/// The first fault in the order of the file.
pub fn stored_cells(
    input: TableInput<'_>,
    stored: &StoredTable,
    each: &mut (dyn FnMut(&dyn Cells) + Send),
    job: &Job<'_>,
) -> Result<(), TableError> {
    let mut reader = TableReader::open(input, job)?;
    let is_readable = (0..reader.names().len()).all(|at| reader.check_readable(at).is_ok());
    if !stored.serves(job) || !is_readable {
        return inspect::cells_of(reader, each, job);
    }
    let mut each = |block: ColumnBlock| {
        each(&block);
        Ok(())
    };
    match stored.blocks() {
        Some(_) => replay(stored, ReadExtent::Cells, job, &Ok, &mut each),
        None => read_and_store(&mut reader, stored, job, &Ok, &mut each),
    }
}

fn read_and_store<T: Send>(
    reader: &mut TableReader,
    stored: &StoredTable,
    job: &Job<'_>,
    work: &(dyn Fn(ColumnBlock) -> Result<T, TableError> + Sync),
    each: &mut dyn FnMut(T) -> Result<(), TableError>,
) -> Result<(), TableError> {
    let mut blocks = Vec::new();
    reader.encode(
        stored.extent,
        &stored.leaf_key,
        job,
        &|mut block| Ok((stored.put(&mut block)?, work(block)?)),
        &mut |(block, result)| {
            blocks.push(block);
            each(result)
        },
    )?;
    stored.complete(blocks, reader.other_rows());
    Ok(())
}

pub(crate) fn replay<T: Send>(
    stored: &StoredTable,
    extent: ReadExtent,
    job: &Job<'_>,
    work: &(dyn Fn(ColumnBlock) -> Result<T, TableError> + Sync),
    each: &mut dyn FnMut(T) -> Result<(), TableError>,
) -> Result<(), TableError> {
    let mut blocks = stored.blocks().unwrap_or_default().iter();
    pipeline::run(
        job.width().for_items(blocks.len()),
        || job.check().map(|()| blocks.next()),
        |block| work(stored.load(block, extent)?),
        each,
    )
}
