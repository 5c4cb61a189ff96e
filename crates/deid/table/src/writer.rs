//! Encodes a released table in the format of its source.

use std::io::Write;

use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::order::{Order, Outgoing};
use medveil_deid_core::study::Prf;

use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::csv::records::RecordWriter;
use crate::csv::writer::write_error;
use crate::parquet::order::OutgoingRows;
use crate::parquet::writer::RowWriter;
use crate::reader::TableReader;
use crate::record_bytes::RecordBytes;
use crate::shared_facts::Terms;
use crate::transformed::TransformedBlock;
use crate::{csv, parquet};

/// The half of a writer that all threads share.
pub(crate) enum BlockEncoder<'a> {
    Csv(RecordWriter<'a>),
    Parquet(RowWriter<'a>),
}

/// The half that takes the encoded blocks in order.
pub(crate) enum BlockSink<'a> {
    Csv(Box<Outgoing<'a>>),
    Parquet(Box<OutgoingRows<'a>>),
}

/// The released records of a block, and their leaves.
pub(crate) struct EncodedBlock {
    records: RecordBytes,
    leaves: Vec<Hash>,
}

/// The order in which a table of `size` bytes leaves; `None` for that of the source.
pub(crate) fn order(reader: &TableReader, size: u64, terms: &Terms<'_>) -> Option<Order> {
    terms.plan.shuffles().then(|| match reader {
        TableReader::Csv(_) => Order::new(&terms.keys.noise, size),
        TableReader::Parquet(reader) => parquet::writer::order_of_release(&reader.source, terms),
    })
}

/// Begins the release of a table of `size` bytes.
pub(crate) fn begin<'a>(
    reader: &TableReader,
    size: u64,
    output: &'a mut (dyn Write + Send),
    binding: &'a Binding,
    terms: &Terms<'a>,
    job: &Job<'_>,
) -> Result<(BlockEncoder<'a>, BlockSink<'a>), TableError> {
    Ok(match reader {
        TableReader::Csv(reader) => {
            let (encoder, sink) = csv::writer::begin(reader, size, output, binding, terms, job)?;
            (BlockEncoder::Csv(encoder), BlockSink::Csv(sink.into()))
        }
        TableReader::Parquet(reader) => {
            let (encoder, sink) =
                parquet::writer::begin(&reader.source, output, binding, terms, job)?;
            (BlockEncoder::Parquet(encoder), BlockSink::Parquet(sink.into()))
        }
    })
}

impl BlockEncoder<'_> {
    /// The leaves are those under `key`.
    pub(crate) fn encode(
        &self,
        source: &ColumnBlock,
        done: &TransformedBlock,
        key: &Prf,
    ) -> Result<EncodedBlock, TableError> {
        match self {
            BlockEncoder::Csv(writer) => {
                let records = writer.write(source, done);
                Ok(EncodedBlock { leaves: records.leaves(key), records })
            }
            BlockEncoder::Parquet(writer) => {
                let (records, leaves) = writer.write(source, done, key)?;
                Ok(EncodedBlock { records, leaves })
            }
        }
    }
}

impl BlockSink<'_> {
    /// `ranks` is empty if the records keep their order.
    pub(crate) fn write(&mut self, block: &EncodedBlock, ranks: &[u128]) -> Result<(), TableError> {
        let EncodedBlock { records, leaves } = block;
        match self {
            BlockSink::Csv(sink) => {
                sink.records(&records.bytes, &records.ends, leaves, ranks).map_err(write_error)
            }
            BlockSink::Parquet(sink) => sink.write(records, leaves, ranks),
        }
    }

    /// Writes the records that still wait.
    pub(crate) fn finish(
        self,
        encoder: BlockEncoder<'_>,
        job: &Job<'_>,
    ) -> Result<Side, TableError> {
        match (self, encoder) {
            (BlockSink::Csv(sink), _) => sink.finish_on(job.threads).map_err(write_error),
            (BlockSink::Parquet(sink), BlockEncoder::Parquet(writer)) => writer.finish(*sink, job),
            (BlockSink::Parquet(_), _) => unreachable!("both halves are made together"),
        }
    }
}
