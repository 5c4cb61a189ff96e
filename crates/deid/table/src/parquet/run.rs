//! Runs a plan over Parquet files.
//!
//! Kept columns leave unchanged. Columns that an action changes keep their type, or become text if
//! the action writes text. Removed values become null. The output has the compression of the input,
//! but none of its metadata.
//!
//! A Parquet file has no header row: **row N in an error is record N, from 1**.
//!
//! Leaves are made from the values (see [`super::record`]), not from the bytes of the file.
//! So a file keeps its root if another program writes it again. The leaves
//! cover every column of the input, even those that are dropped.

use std::fs::File;
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::Path;

use arrow_schema::{DataType, Field, SchemaRef};
use medveil_deid_core::action::Output;
use medveil_deid_core::assess::Spec;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::{Job, Side};

use medveil_deid_core::merkle::{Builder, leaf};
use medveil_deid_core::order::{Order, RankSort};
use medveil_deid_core::pipeline::Width;

use medveil_treatment::Fate;
use medveil_treatment::{TableSpelling, TableTreatment};
use sha2::{Digest as _, Sha256};

use super::batch::BatchText;
use super::coded_rows::RowEncoder;
pub(super) use super::description::receipt_format;
use super::encode::TypedBlock;
use super::file::{
    BatchReader, BatchSizes, NumberedBatch, ParquetSink, ParquetSource, compression_name, schema,
};
use super::look::ParquetHead;
use super::order::{OutgoingRows, Route};
use super::reader::ParquetReader;
use super::record::header;
use super::{text, values};
use crate::bind::Binding;
use crate::checked::TreatedTable;
use crate::column_kinds;
use crate::generalise::Generalisation;
use crate::outcome::{Protection, TableOutcome};
use crate::pass::BoundTable;
use crate::reader::TableReader;
use crate::release::{BlockExecutor, UTILITY_ROWS};
use crate::shared_facts::Terms;
use crate::summary::TableSummary;
use crate::survey::{SearchColumns, Survey, survey_release};

use crate::watch::is_watched;
use crate::{generalise, local};

/// Makes the first pass over a Parquet file whose plan asks for a search.
///
/// # Errors
/// The first fault in source order, with its place; a hierarchy that does not fit.
pub(super) fn search(
    file: File,
    terms: &Terms<'_>,
    folder: Option<&Path>,
    job: &Job<'_>,
) -> Result<Option<Generalisation>, TableError> {
    if terms.plan.recodes_locally() {
        return local::search::<ParquetReader>(file, terms, folder, job);
    }
    let Some((binding, focus, survey)) = survey(file, terms, job)? else { return Ok(None) };
    Generalisation::search(terms, &binding, &focus, &survey, folder, job)
}

/// Counts what the rules release; `None` if the plan asks for no search.
pub(super) fn survey(
    file: File,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<Option<(Binding, SearchColumns, Survey)>, TableError> {
    let mut table = BoundTable::<ParquetReader>::open(file, terms, job)?;
    let Some(focus) = generalise::focus(terms.plan, &table.binding) else { return Ok(None) };
    // Only released columns need a supported type.
    released_schema(table.reader.source.schema(), &table.binding)?;
    let survey = survey_release(&mut table, terms, &focus, false, job)?;
    Ok(Some((table.binding, focus, survey)))
}

/// The decision for every column, and the sizes of batches and row groups.
pub(super) fn bind(
    source: &ParquetSource,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<(Binding, BatchSizes), TableError> {
    let head = ParquetHead::new(source, job);
    let mut binding = column_kinds::bind(&head, terms)?;
    read_as_typed(&mut binding, source, terms, job)?;
    Ok((binding, head.batch_sizes()?))
}

/// What the plan requires of a Parquet file.
pub(super) fn treat(
    file: File,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<TreatedTable, TableError> {
    let source = ParquetSource::open(file)?;
    let mut treatment = column_kinds::treat(&ParquetHead::new(&source, job), terms)?;
    read_as_typed(&mut treatment, &source, terms, job)?;
    let types = values::ColumnTypes::of(source.schema());
    Ok(TreatedTable { treatment, order: order_of_release(&source, terms), types })
}

fn read_as_typed(
    table: &mut TableTreatment,
    source: &ParquetSource,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<(), TableError> {
    TableSpelling::of_types(table.columns.len(), job.hints.with(terms.plan).dates)
        .with_rounded(&source.rounded()?)
        .following(table, b',')
        .wrap_actions(table, terms.study)
}

fn order_of_release(source: &ParquetSource, terms: &Terms<'_>) -> Option<Order> {
    let keys = terms.keys;
    terms.plan.shuffles().then(|| match terms.beside.in_parts {
        true => Order::of_parts(keys),
        false if values::is_by_value(source.schema()) => order(keys, source.schema(), source.rows),
        false => Order::new(&keys.noise, source.size),
    })
}

/// Describes a table by its first records.
pub(super) fn look(
    file: File,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<TableSummary, TableError> {
    let source = ParquetSource::open(file)?;
    let (binding, _) = bind(&source, terms, job)?;
    let Some(batch) = next(&mut source.head()?, job)? else {
        return Ok(TableSummary::default());
    };
    let text = BatchText::of_readable(&batch, job.max_record)?;
    Ok(TableSummary::new(&binding, &text))
}

/// De-identifies one Parquet file, and generalises it by the result of its [search].
///
/// # Errors
/// The first fault in source order, with its place. The output is incomplete then, and the caller
/// must throw it away.
pub(super) fn deidentify(
    file: File,
    output: &mut (dyn Write + Send),
    terms: &Terms<'_>,
    protection: Protection<'_>,
    job: &Job<'_>,
) -> Result<TableOutcome, TableError> {
    let Terms { study, keys, beside, .. } = *terms;
    let Protection { generalisation, ties } = protection;
    let mut reader = ParquetReader::open(file, job)?;
    let mut binding = reader.bind(terms, job)?;
    if let Some(generalisation) = &generalisation {
        generalisation.chosen.mark(&mut binding);
    }
    let (source, cut) = (&reader.source, reader.batch_sizes(job)?);
    let released = released_schema(source.schema(), &binding)?;
    let order = order_of_release(source, terms);
    let mut tree = Builder::new(study.suite());
    tree.push(leaf(&keys.output_leaves, &header(&released)));
    let sink = ParquetSink::new(output, released.clone(), source.compression, cut.group_rows)?;
    let (encoder, route) = if order.is_some() {
        let size = source.rows.saturating_mul((cut.batch_bytes / cut.batch_rows) as u64);
        let sort = RankSort::new(size, job.memory, beside.scratch);
        (RowEncoder::new(&released), Route::Shuffled(sort))
    } else {
        let encoder = RowEncoder::without_dictionaries(&released);
        let decoder = encoder.decoder();
        (encoder, Route::Direct(decoder))
    };
    let mut outgoing = OutgoingRows { sink, tree, route };

    let chosen = generalisation.as_ref().map(|found| &found.chosen);
    let spec = spec(&binding, source.rows);
    let (executor, assessor) = BlockExecutor::new(terms, &binding, (chosen, ties), spec, order);
    let header_leaf = leaf(&keys.input_leaves, &header(source.schema()));
    let mut totals = executor.totals(assessor, Some(header_leaf), beside);
    let input = (receipt_format(&format(source), source), source.size);
    totals.release(
        &mut reader,
        (terms, job),
        |source| {
            let (done, figures) = executor.apply(&source, false, |_, _| ())?;
            let block = TypedBlock::new(&binding, &released, &source, &done)?;
            Ok(((block.rows(&encoder), block.leaves(&keys.output_leaves)?), figures))
        },
        |(rows, leaves), ranks| outgoing.write(&rows, &leaves, ranks),
    )?;
    drop(executor);

    let decoder = encoder.decoder();
    drop(encoder);
    let finish = || {
        let (tree, bytes) = outgoing.finish(&decoder, cut.batch_rows, job)?;
        // The header is a leaf, too.
        Ok(Side::new(&tree, tree.count() - 1, bytes))
    };
    totals.into_outcome(input, finish, (binding, generalisation), job)
}

/// The order of a table that is read by value. It depends on the column names too, so that two
/// selections of columns cannot be joined by row number.
pub(super) fn order(keys: &FileKeys, schema: &SchemaRef, records: u64) -> Order {
    let digest = Sha256::new_with_prefix(records.to_be_bytes()).chain_update(header(schema));
    let digest = digest.finalize();
    Order::new(&keys.noise, u64::from_be_bytes(std::array::from_fn(|at| digest[at])))
}

/// Specifies the measurements for a table with this number of records.
pub(super) fn spec(binding: &Binding, records: u64) -> Spec {
    binding.spec((records / UTILITY_ROWS).max(1))
}

/// The format of a file, for reports and schemas.
pub(super) fn format(source: &ParquetSource) -> String {
    format!("parquet ({})", compression_name(source.compression))
}

pub(super) fn next(
    batches: &mut BatchReader,
    job: &Job<'_>,
) -> Result<Option<NumberedBatch>, TableError> {
    job.check()?;
    batches.next_batch()
}

/// The number of threads and of batches in flight. Batches have the same size on every machine, so
/// little memory means fewer of them in flight.
pub(super) fn width(job: &Job<'_>, cut: BatchSizes) -> Width {
    // A batch is held as columns and as text, both before and after its actions.
    let cost = cut.batch_bytes.saturating_mul(6).max(1);
    let room = NonZeroUsize::new(job.memory / cost).unwrap_or(NonZeroUsize::MIN);
    let width = job.width();
    Width { threads: width.threads.min(room), in_flight: width.in_flight.min(room) }
}

/// The released columns, with their types after the actions.
pub(super) fn released_schema(
    input: &SchemaRef,
    binding: &Binding,
) -> Result<SchemaRef, TableError> {
    let mut fields = Vec::new();
    for (c, (field, column)) in input.fields().iter().zip(&binding.columns).enumerate() {
        let of = field.data_type();
        if column.released() && !values::is_readable(input, of) {
            let trouble = Trouble::Type(text::name(of));
            return Err(TableError::at_column(c + 1, &column.finding.name, trouble));
        }
        match &column.fate {
            Fate::Drop => {}
            _ if binding.receives_text(c) => {
                fields.push(Field::new(field.name(), DataType::Utf8, true))
            }
            Fate::Keep if binding.is_rewritten(c) && column.level == 0 => {
                fields.push(Field::new(field.name(), text::changed(of), true));
            }
            Fate::Keep | Fate::Apply { output: Output::Same, .. } if binding.typed.contains(&c) => {
                fields.push(Field::new(field.name(), text::changed(of), true));
            }
            _ if column.level > 0 => fields.push(Field::new(field.name(), DataType::Utf8, true)),
            // A cell of a watched column may be removed.
            Fate::Keep => {
                let nullable = field.is_nullable() || is_watched(column);
                fields.push(Field::new(field.name(), of.clone(), nullable));
            }
            Fate::Apply { output: Output::Same, .. } => {
                fields.push(Field::new(field.name(), text::changed(of), true));
            }
            Fate::Apply { output: Output::Text, .. } => {
                fields.push(Field::new(field.name(), DataType::Utf8, true))
            }
        }
    }
    for c in (input.fields().len()..binding.columns.len()).filter(|c| binding.is_written(*c)) {
        fields.push(Field::new(&binding.columns[c].finding.name, DataType::Utf8, true));
    }
    Ok(if values::is_by_value(input) { values::schema(fields) } else { schema(fields.into_iter()) })
}
