//! The pass that releases a table, for every format.
//!
//! A format decodes blocks of records and encodes their results. All between is in `executor`.

pub(crate) mod executor;

use std::io::Write;

use medveil_deid_core::csv::dialect::Around;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::merkle::{Builder, Hash, leaf};

use self::executor::BlockExecutor;
use crate::block::ColumnBlock;
use crate::csv::formulas;
use crate::input::TableInput;
use crate::outcome::{Protection, TableOutcome};
use crate::parquet::description::receipt_format;
use crate::parquet::record::header;
use crate::parquet::writer::released_schema;
use crate::pass::BoundTable;
use crate::reader::TableReader;
use crate::recoding::apply;
use crate::shared_facts::Terms;
use crate::writer::{self, EncodedBlock};

/// Applies the plan to a table of `size` bytes, and writes the result.
///
/// Without an `output` it is a trial. That has the figures of the release, but encodes nothing: its
/// [output](TableOutcome::output) has the number of records, no bytes and the root of no leaves.
///
/// # Errors
/// The first fault in the order of the file, with its place. The output is incomplete then, and the
/// caller must throw it away.
pub fn release(
    input: TableInput<'_>,
    size: u64,
    output: Option<&mut (dyn Write + Send)>,
    terms: &Terms<'_>,
    Protection { generalisation, ties }: Protection<'_>,
    job: &Job<'_>,
) -> Result<TableOutcome, TableError> {
    let BoundTable { mut binding, mut reader, job, .. } = BoundTable::open(input, terms, job)?;
    let (job, keys) = (&job, terms.keys);
    let chosen = generalisation.as_ref().map(|found| &found.chosen);
    if let Some(chosen) = chosen {
        apply::mark(chosen, &mut binding);
    }
    let records = match &reader {
        TableReader::Csv(reader) => reader.estimated_records(size),
        TableReader::Parquet(reader) => {
            // A trial too must refuse a released column of a type that cannot be written.
            released_schema(reader.source.schema(), &binding)?;
            reader.source.rows
        }
    };
    let order = writer::order(&reader, size, terms).filter(|_| output.is_some());
    let writer = output.map(|output| writer::begin(&reader, size, output, &binding, terms, job));
    let (encoder, mut sink) = writer.transpose()?.unzip();

    let (executor, assessor) = BlockExecutor::new(terms, &binding, (chosen, ties), records, order);
    let mut totals = executor.totals(assessor, header_leaf(&reader, terms), terms, job);
    let is_text = matches!(reader, TableReader::Csv(_));
    let drops_empty = reader.drops_empty();
    let process = |source: ColumnBlock| {
        let (done, figures) = executor.apply(&source, drops_empty, |rows, done| {
            if is_text {
                formulas::check(terms, &binding, rows, done);
            }
        })?;
        let encoded = encoder.as_ref().map(|own| own.encode(&source, &done, &keys.output_leaves));
        Ok((encoded.transpose()?, figures))
    };
    let write = |encoded: Option<EncodedBlock>, ranks: &[u128]| match sink.as_mut().zip(encoded) {
        Some((sink, encoded)) => sink.write(&encoded, ranks),
        None => Ok(()),
    };
    let other_rows = totals.release(&mut reader, (terms, job), process, write)?;
    drop(executor);

    let input = describe_input(&reader, other_rows, totals.bytes);
    let released = totals.released;
    let finish = || match sink.zip(encoder) {
        Some((sink, encoder)) => sink.finish(encoder, job),
        None => Ok(Side::new(&Builder::new(terms.study.suite()), released, 0)),
    };
    let results = totals.finish(finish, job)?;
    Ok(totals.into_outcome(input, results, (binding, generalisation)))
}

/// The first leaf of the input, if it has a header.
fn header_leaf(reader: &TableReader, terms: &Terms<'_>) -> Option<Hash> {
    let key = &terms.keys.input_leaves;
    match reader {
        TableReader::Csv(reader) => reader.0.header.as_ref().map(|header| leaf(key, header)),
        TableReader::Parquet(reader) => Some(leaf(key, &header(reader.source.schema()))),
    }
}

/// The format and the size of the input, for the receipt. `bytes` are those of its records.
fn describe_input(reader: &TableReader, other_rows: Around, bytes: u64) -> (String, u64) {
    match reader {
        TableReader::Csv(reader) => {
            let opened = &reader.0;
            let head = opened.dialect.mark_len() + opened.header.as_ref().map_or(0, Vec::len);
            (opened.describe_with(other_rows), head as u64 + bytes)
        }
        TableReader::Parquet(reader) => {
            (receipt_format(&reader.describe(), &reader.source), reader.source.size)
        }
    }
}
