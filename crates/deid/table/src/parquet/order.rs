//! Writes the records of a Parquet file, in their own order or by their
//! [ranks](medveil_deid_core::order).

use std::ops::Range;
use std::sync::Arc;

use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::{Builder, Hash};
use medveil_deid_core::order::{RankSort, SortedRecords};
use medveil_deid_core::pipeline;
use medveil_errors::phrase;

use super::coded_rows::RowDecoder;
use super::file::ParquetSink;
use crate::record_bytes::RecordBytes;

/// Writes records, and builds the Merkle tree over them.
pub(crate) struct OutgoingRows<'a> {
    pub(super) sink: ParquetSink<'a>,
    /// It begins with the leaf of the header.
    pub(super) tree: Builder,
    pub(super) route: Route<'a>,
}

/// How rows reach the writer.
pub(super) enum Route<'a> {
    /// Each block is written as it comes.
    Direct(RowDecoder),
    Shuffled(RankSort<'a>),
}

/// Some consecutive rows of one or more sorted buckets.
type SortedBatch = Vec<(Arc<SortedRecords>, Range<usize>)>;

impl OutgoingRows<'_> {
    /// Adds [rows of codes](super::coded_rows) with their leaves and, if they are shuffled, their
    /// ranks.
    pub(crate) fn write(
        &mut self,
        rows: &RecordBytes,
        leaves: &[Hash],
        ranks: &[u128],
    ) -> Result<(), TableError> {
        match &mut self.route {
            Route::Direct(decoder) => {
                self.tree.extend(leaves);
                self.sink.write(&decoder.decode(rows.iter().collect()).map_err(lost)?)
            }
            Route::Shuffled(sort) => {
                let mut all = rows.iter().zip(leaves).zip(ranks);
                let added = all.try_for_each(|((row, leaf), rank)| sort.add(row, leaf, *rank));
                added.map_err(|error| TableError::new(Trouble::Write(error)))
            }
        }
    }

    /// Writes the waiting records, so many at a time, and the footer. Returns the tree and the
    /// number of bytes of the file.
    pub(super) fn finish(
        self,
        decoder: &RowDecoder,
        batch_rows: usize,
        job: &Job<'_>,
    ) -> Result<(Builder, u64), TableError> {
        let OutgoingRows { mut sink, mut tree, route } = self;
        if let Route::Shuffled(sort) = route {
            let mut batches = batches(sort, batch_rows);
            pipeline::run(
                job.width(),
                || job.check().and_then(|()| batches()),
                |batch: SortedBatch| {
                    let (mut rows, mut leaves) = (Vec::new(), Vec::new());
                    for (bucket, range) in &batch {
                        rows.extend(range.clone().map(|at| bucket.record(at)));
                        leaves.extend_from_slice(&bucket.leaves[range.clone()]);
                    }
                    Ok((decoder.decode(rows).map_err(lost)?, leaves))
                },
                |(records, leaves)| {
                    tree.extend(&leaves);
                    sink.write(&records)
                },
            )?;
        }
        Ok((tree, sink.finish()?))
    }
}

/// Gives the sorted rows in batches of one size. The writer cuts pages where batches end, and the
/// pages must not depend on the buckets, whose number follows the memory.
fn batches(
    sort: RankSort<'_>,
    rows: usize,
) -> impl FnMut() -> Result<Option<SortedBatch>, TableError> + Send + use<> {
    let mut buckets = sort.into_sorted();
    let (mut bucket, mut next) = (Arc::<SortedRecords>::default(), 0);
    move || {
        let (mut batch, mut missing) = (SortedBatch::new(), rows);
        while missing > 0 {
            let end = bucket.ends.len().min(next + missing);
            if end > next {
                batch.push((Arc::clone(&bucket), next..end));
                missing -= end - next;
                next = end;
            } else if let Some(sorted) = buckets.next() {
                (bucket, next) = (Arc::new(sorted?), 0);
            } else {
                break;
            }
        }
        Ok((!batch.is_empty()).then_some(batch))
    }
}

pub(crate) fn lost<E>(_: E) -> TableError {
    TableError::new(Trouble::Parquet(phrase!("its records cannot be reordered", "无法重排记录")))
}
