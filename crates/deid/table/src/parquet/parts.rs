//! Reads a table that was released as several Parquet files.
//!
//! The files in order are one table. It has the root of a single file with the same records.

use std::fs::File;
use std::io;

use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::merkle::{Builder, Hash, leaf};

use medveil_deid_core::pipeline;
use medveil_deid_core::study::{Prf, Suite};
use medveil_errors::phrase;

use super::batch::BatchText;
use super::file::ParquetSource;

use super::batch::{next, width};
use super::record::header;

/// The format of such a table in a receipt. Its path is that of the folder with the files.
pub const IN_PARTS: &str = "parquet (zstd) in parts";

/// Recomputes the root of a table from its files, to check it against a receipt.
///
/// # Errors
/// The first fault in the order of the files. Files with other columns than the first are one.
pub fn hash_parts(
    files: &mut dyn Iterator<Item = io::Result<File>>,
    key: &Prf,
    suite: Suite,
    job: &Job<'_>,
) -> Result<Side, TableError> {
    let (mut tree, mut columns, mut bytes) = (Builder::new(suite), None, 0);
    for file in files {
        let source = ParquetSource::open(file?)?;
        let own = header(source.schema());
        if columns.is_none() {
            tree.push(leaf(key, &own));
        }
        if *columns.get_or_insert_with(|| own.clone()) != own {
            return Err(other_columns());
        }
        leaves(&source, key, job, &mut |leaves| tree.extend(leaves))?;
        bytes += source.size;
    }
    let records = tree.count().checked_sub(1).ok_or_else(|| TableError::new(Trouble::Empty))?;
    Ok(Side::new(&tree, records, bytes))
}

/// Passes the leaves of a file's records to `each`, in order.
pub(crate) fn leaves(
    source: &ParquetSource,
    key: &Prf,
    job: &Job<'_>,
    each: &mut dyn FnMut(&[Hash]),
) -> Result<(), TableError> {
    let cut = source.cut(0);
    let mut batches = source.batches(cut.batch_rows)?;
    pipeline::run(
        width(job, cut),
        || next(&mut batches, job),
        |batch| {
            let text = BatchText::new(&batch, job.max_record)?;
            Ok((text.leaves(key, batch.first, job.max_record)?, batch.bytes))
        },
        |(leaves, bytes)| {
            each(&leaves);
            (job.progress)(bytes);
            Ok(())
        },
    )
}

pub(crate) fn other_columns() -> TableError {
    TableError::new(Trouble::Parquet(phrase!(
        "its parts have different columns",
        "各分片的列不一致"
    )))
}
