//! Writes a Parquet file with the labels that a search has chosen.

use std::io::Write;
use std::sync::Arc;

use arrow_array::builder::StringBuilder;
use arrow_array::{ArrayRef, RecordBatch};
use arrow_schema::{DataType, Field, SchemaRef};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::pipeline;
use medveil_deid_core::search::Recoding;
use medveil_errors::phrase;
use sha2::{Digest, Sha256};

use super::batch::{BatchText, next, width};
use super::file::{NumberedBatch, ParquetSink, ParquetSource, schema};
use crate::recode::{CodedBlock, Recoded, RoleIndices, Roles, encode, is_suppressed, labels};

/// Writes a generalised Parquet file. The quasi-identifiers become text by `recoding`, dropped
/// columns are left out, and all others leave unchanged.
///
/// # Errors
/// The first fault in source order, with its place. The output is incomplete then, and the caller
/// must throw it away.
pub(crate) fn recode(
    source: &ParquetSource,
    output: &mut (dyn Write + Send),
    roles: &Roles,
    recoding: &Recoding,
    job: &Job<'_>,
) -> Result<Recoded, TableError> {
    let places = roles.places(&source.names()?)?;
    let released = released_schema(source.schema(), &places);
    let cut = source.cut(0);
    let mut hashed = HashingWriter { inner: output, hash: Sha256::new() };
    let mut sink =
        ParquetSink::new(&mut hashed, released.clone(), source.compression, cut.group_rows)?;
    let mut batches = source.batches(cut.batch_rows)?;
    let (mut rows, mut suppressed_rows) = (0, 0);
    pipeline::run(
        width(job, cut),
        || next(&mut batches, job),
        |batch| {
            let text =
                BatchText::of_some(&batch, job.max_record, |column| plays_a_part(&places, column))?;
            let encoded = encode(roles, &places, &text, batch.first + 1)?;
            let (columns, suppressed) = new_columns(&encoded, recoding, batch.records.num_rows());
            let records = replace(&batch, &columns, &places, &released)?;
            Ok((records, suppressed, batch.bytes))
        },
        |(records, suppressed, bytes)| {
            rows += records.num_rows() as u64;
            suppressed_rows += suppressed;
            (job.progress)(bytes);
            sink.write(&records)
        },
    )?;
    sink.finish()?;
    let output_sha256 = hashed.hash.finalize().into();
    Ok(Recoded { rows, suppressed_rows, empty_rows: 0, output_sha256, format: String::new() })
}

fn plays_a_part(places: &RoleIndices, column: usize) -> bool {
    let parts = places.quasi_identifiers.iter().chain(&places.sensitive).chain(&places.subject);
    parts.copied().any(|part| part == column)
}

pub(crate) fn released_schema(input: &SchemaRef, places: &RoleIndices) -> SchemaRef {
    let field = |(c, field): (usize, &Arc<Field>)| match places.quasi_identifiers.contains(&c) {
        true => Field::new(field.name(), DataType::Utf8, false),
        false => Field::new(field.name(), field.data_type().clone(), field.is_nullable()),
    };
    schema(
        input.fields().iter().enumerate().filter(|(c, _)| !places.dropped.contains(c)).map(field),
    )
}

/// The released quasi-identifiers of a batch, and the number of suppressed records.
fn new_columns(encoded: &CodedBlock, recoding: &Recoding, rows: usize) -> (Vec<ArrayRef>, u64) {
    let attributes = recoding.attributes();
    let mut columns: Vec<StringBuilder> =
        (0..attributes).map(|_| StringBuilder::with_capacity(rows, rows * 8)).collect();
    let (mut suppressed, mut new) = (0, Vec::new());
    for codes in encoded.records(attributes) {
        labels(recoding, codes, &mut new);
        suppressed += u64::from(is_suppressed(&new));
        columns.iter_mut().zip(&new).for_each(|(column, label)| column.append_value(label));
    }
    (
        columns.into_iter().map(|mut column| Arc::new(column.finish()) as ArrayRef).collect(),
        suppressed,
    )
}

fn replace(
    batch: &NumberedBatch,
    new: &[ArrayRef],
    places: &RoleIndices,
    released: &SchemaRef,
) -> Result<RecordBatch, TableError> {
    let column = |c: usize| match places.quasi_identifiers.iter().position(|place| *place == c) {
        Some(at) => new[at].clone(),
        None => batch.records.column(c).clone(),
    };
    let columns =
        (0..batch.records.num_columns()).filter(|c| !places.dropped.contains(c)).map(column);
    RecordBatch::try_new(released.clone(), columns.collect()).map_err(|_| {
        TableError::at_row(
            batch.first + 1,
            Trouble::Parquet(phrase!(
                "a column does not match its declared type",
                "某列与其声明的类型不符"
            )),
        )
    })
}

/// A writer that hashes the bytes that pass through it.
struct HashingWriter<'a> {
    inner: &'a mut (dyn Write + Send),
    hash: Sha256,
}

impl Write for HashingWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.hash.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        self.inner.flush()
    }
}
