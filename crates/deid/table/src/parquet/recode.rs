//! Counts the tuples of Parquet files, and writes generalised ones.

use std::fs::File;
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

use super::file::{BatchReader, NumberedBatch, ParquetSink, ParquetSource, schema};
use super::record::TypedColumn;
use super::run::{next, width};
use super::{text, values};
use crate::block::TextRows;
use crate::recode::{
    CodedBlock, Counted, Recoded, RoleIndices, Roles, TupleCollector, encode, is_suppressed, labels,
};
use crate::survey::{Sought, Survey, SurveyPart};
use crate::watch::{Hidden, IdentifierWatch, hidden_in};

/// Surveys a Parquet file as it stands, and looks for identifiers in the watched columns.
///
/// # Errors
/// The first fault in source order, with its place. A value that its hierarchy does not have is a
/// fault.
pub(super) fn survey(
    file: File,
    sought: &Sought<'_>,
    job: &Job<'_>,
) -> Result<(Survey, Vec<Hidden>), TableError> {
    let source = ParquetSource::open(file)?;
    let names = source.names()?;
    let watched = names.iter().enumerate().filter(|(_, name)| (sought.watched)(name));
    for (column, name) in watched {
        // Nobody could look into it.
        let of = source.schema().field(column).data_type();
        if !values::is_readable(source.schema(), of) {
            let trouble = Trouble::Type(text::name(of));
            return Err(TableError::at_column(column + 1, name, trouble));
        }
    }
    // Only the columns that are read are decoded, and they have other places among themselves.
    let (parts, subject) = sought.places(&names)?;
    let mut columns: Vec<usize> = parts.columns().chain(subject).collect();
    columns.extend((0..names.len()).filter(|column| (sought.watched)(&names[*column])));
    columns.sort_unstable();
    columns.dedup();
    let among: Vec<String> = columns.iter().map(|column| names[*column].clone()).collect();
    let (focus, subject) = sought.places(&among)?;
    let name = |c: usize| (columns[c] + 1, among[c].clone());
    let mut survey = Survey::as_it_stands(&focus, sought, focus.columns().map(name).collect());
    let mut watch = IdentifierWatch::new(&among, sought.watched);
    let watched = watch.columns();
    let cut = source.cut(0);
    let mut batches = source.batches_of(&columns, cut.batch_rows)?;
    pipeline::run(
        width(job, cut),
        || next(&mut batches, job),
        |batch| {
            let text = BatchTexts::new(&batch, job.max_record, |_| true)?;
            let hidden = hidden_in(&text, &watched);
            let row = |r: usize| batch.first + 1 + r as u64;
            Ok((SurveyPart::as_it_stands(&focus, subject, &text, row), hidden, batch.bytes))
        },
        |(part, hidden, bytes)| {
            (job.progress)(bytes);
            watch.absorb(hidden);
            survey.absorb(part)
        },
    )?;
    Ok((survey.finish(), watch.finish()))
}

/// Turns a survey into the tuples of `roles`, and counts the population.
pub(super) fn count(
    survey: &Survey,
    population: Option<File>,
    roles: &Roles,
    job: &Job<'_>,
) -> Result<Counted, TableError> {
    let mut collector = TupleCollector::new(survey, roles)?;
    if let Some(population) = population {
        let counted = ParquetSource::open(population).and_then(|source| {
            each_batch(&source, &roles.of_population(), job, |block| {
                collector.absorb_population(block);
                Ok(())
            })
        });
        counted.map_err(TableError::of_population)?;
    }
    Ok(collector.finish())
}

fn each_batch(
    source: &ParquetSource,
    roles: &Roles,
    job: &Job<'_>,
    mut sink: impl FnMut(&CodedBlock) -> Result<(), TableError>,
) -> Result<(), TableError> {
    let names = source.names()?;
    let wanted = roles.places(&names)?;
    // Only the columns with a role are decoded, so their indices differ from those in the file.
    let parts = wanted.quasi_identifiers.iter().chain(&wanted.sensitive).chain(&wanted.subject);
    let mut columns: Vec<usize> = parts.copied().collect();
    columns.sort_unstable();
    columns.dedup();
    let among: Vec<String> = columns.iter().map(|column| names[*column].clone()).collect();
    let counted = Roles { dropped: Vec::new(), ..roles.clone() };
    let places = counted.places(&among)?;
    let cut = source.cut(0);
    let mut batches: BatchReader = source.batches_of(&columns, cut.batch_rows)?;
    pipeline::run(
        width(job, cut),
        || next(&mut batches, job),
        |batch| {
            let text = BatchTexts::new(&batch, job.max_record, |_| true)?;
            let encoded = encode(roles, &places, &text, batch.first + 1).map_err(|mut error| {
                if let Some((number, _)) = &mut error.place.column {
                    *number = columns[*number - 1] + 1;
                }
                error
            })?;
            Ok((encoded, batch.bytes))
        },
        |(block, bytes)| {
            (job.progress)(bytes);
            sink(&block)
        },
    )
}

/// Writes a generalised Parquet file. The quasi-identifiers become text by `recoding`, dropped
/// columns are left out, and all others leave unchanged.
///
/// # Errors
/// The first fault in source order, with its place. The output is incomplete then, and the caller
/// must throw it away.
pub(super) fn recode(
    file: File,
    output: &mut (dyn Write + Send),
    roles: &Roles,
    recoding: &Recoding,
    job: &Job<'_>,
) -> Result<Recoded, TableError> {
    let source = ParquetSource::open(file)?;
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
                BatchTexts::new(&batch, job.max_record, |column| plays_a_part(&places, column))?;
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

pub(super) fn released_schema(input: &SchemaRef, places: &RoleIndices) -> SchemaRef {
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

/// The text of the columns that are read from a batch.
struct BatchTexts {
    columns: Vec<Option<TypedColumn>>,
    rows: usize,
}

impl BatchTexts {
    fn new(
        batch: &NumberedBatch,
        max_record: usize,
        wanted: impl Fn(usize) -> bool,
    ) -> Result<BatchTexts, TableError> {
        let table = batch.records.schema_ref();
        let column =
            |(c, array)| wanted(c).then(|| TypedColumn::in_table(table, array)).transpose();
        let columns: Result<Vec<_>, _> =
            batch.records.columns().iter().enumerate().map(column).collect();
        let columns = columns.map_err(|_| {
            TableError::at_row(batch.first + 1, Trouble::TooLong { limit: max_record })
        })?;
        Ok(BatchTexts { columns, rows: batch.records.num_rows() })
    }
}

impl TextRows for BatchTexts {
    fn rows(&self) -> usize {
        self.rows
    }

    fn text(&self, row: usize, column: usize) -> &str {
        self.columns[column].as_ref().map_or("", |column| column.text(row))
    }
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
