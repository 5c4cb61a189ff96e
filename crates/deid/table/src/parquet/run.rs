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

use arrow_array::{Array, ArrayRef, BooleanArray, RecordBatch, StringArray, new_null_array};
use arrow_schema::{DataType, Field, SchemaRef};
use arrow_select::filter::filter_record_batch;
use arrow_select::zip::zip;
use medveil_deid_core::action::Output;
use medveil_deid_core::assess::Spec;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::merkle;
use medveil_deid_core::merkle::{Builder, Hash, leaf};
use medveil_deid_core::order::Order;
use medveil_deid_core::pipeline::Width;
use medveil_deid_core::study::Prf;
use medveil_errors::phrase;
use medveil_treatment::Fate;
use medveil_treatment::{TableSpelling, TableTreatment};
use sha2::{Digest as _, Sha256};

pub(super) use super::description::receipt_format;
use super::file::{
    BatchReader, BatchSizes, NumberedBatch, ParquetSink, ParquetSource, compression_name, schema,
};
use super::look::ParquetHead;
use super::order::OutgoingBatches;
use super::reader::ParquetReader;
use super::record::{TypedColumn, header};
use super::{text, values};
use crate::bind::Binding;
use crate::block::{BlockOrigin, ColumnBlock, NewColumn, NewValue, StoredTable, TextRows};
use crate::checked::TreatedTable;
use crate::column_kinds;
use crate::generalise::Generalisation;
use crate::outcome::{Protection, TableOutcome};
use crate::pass::BoundTable;
use crate::release::{BlockExecutor, BlockFigures, UTILITY_ROWS};
use crate::shared_facts::Terms;
use crate::summary::TableSummary;
use crate::survey::{SearchColumns, Survey, survey_release};
use crate::transformed::TransformedBlock;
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

/// The leaves cover every value of a batch, so they also serve for its checksum.
pub(super) fn origin(batch: &NumberedBatch, leaves: &[Hash]) -> BlockOrigin {
    let checksum = BlockOrigin::checksum(leaves.as_flattened());
    BlockOrigin { first: batch.first, bytes: batch.bytes, checksum, ..BlockOrigin::default() }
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
    let source = ParquetSource::open(file)?;
    let (mut binding, cut) = bind(&source, terms, job)?;
    if let Some(generalisation) = &generalisation {
        generalisation.chosen.mark(&mut binding);
    }
    let released = released_schema(source.schema(), &binding)?;
    let order = order_of_release(&source, terms);
    let mut tree = Builder::new(study.suite());
    tree.push(leaf(&keys.output_leaves, &header(&released)));
    let sink = ParquetSink::new(output, released.clone(), source.compression, cut.group_rows)?;
    let mut outgoing = OutgoingBatches::new(sink, tree);
    if order.is_some() {
        outgoing = outgoing.shuffled(&released, job.memory, beside.scratch);
    }

    let chosen = generalisation.as_ref().map(|found| &found.chosen);
    let spec = spec(&binding, source.rows);
    let (executor, assessor) = BlockExecutor::new(terms, &binding, (chosen, ties), spec, order);
    let header_leaf = leaf(&keys.input_leaves, &header(source.schema()));
    let mut totals = executor.totals(assessor, Some(header_leaf), beside);
    let stored = terms.stored_for(job);
    let codec = ParquetCodec { executor, stored, released: &released, max_record: job.max_record };
    let mut batches = source.batches(cut.batch_rows)?.counted_from(terms.beside.first);
    totals.release(
        (job, width(job, cut)),
        || next(&mut batches, job),
        |batch| {
            let (records, figures) = codec.process(&batch)?;
            // The leaves are made from the written values, because whoever checks the release will
            // read those.
            let out = NumberedBatch { records, first: batch.first, bytes: 0 };
            let text = BatchText::new(&out, usize::MAX)?;
            let leaves = text.leaves(&keys.output_leaves, out.first, usize::MAX)?;
            Ok(((out.records, leaves), figures))
        },
        |(records, leaves): (RecordBatch, Vec<Hash>), ranks| {
            outgoing.write(&records, &leaves, ranks)
        },
    )?;
    drop(codec);
    totals.check_unchanged(stored)?;
    // The header is a leaf, too.
    let finish =
        || outgoing.finish().map(|(tree, bytes)| Side::new(&tree, tree.count() - 1, bytes));
    let input = (receipt_format(&format(&source), &source), source.size);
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

/// A batch as text.
pub(crate) struct BatchText {
    pub(super) columns: Vec<Option<TypedColumn>>,
    pub(super) rows: usize,
}

impl BatchText {
    /// Reads all columns.
    pub(super) fn new(batch: &NumberedBatch, max_record: usize) -> Result<BatchText, TableError> {
        Self::of(batch, max_record, |_| true)
    }

    /// Reads the columns that detection can read.
    pub(super) fn of_readable(
        batch: &NumberedBatch,
        max_record: usize,
    ) -> Result<BatchText, TableError> {
        Self::of(batch, max_record, |of| values::is_readable(batch.records.schema_ref(), of))
    }

    fn of(
        batch: &NumberedBatch,
        max_record: usize,
        wanted: impl Fn(&DataType) -> bool,
    ) -> Result<BatchText, TableError> {
        // The text of a column can only be too long if its records exceed any sensible limit.
        let column = |array: &ArrayRef| match wanted(array.data_type()) {
            true => TypedColumn::in_table(batch.records.schema_ref(), array).map(Some),
            false => Ok(None),
        };
        let columns: Result<Vec<_>, _> = batch.records.columns().iter().map(column).collect();
        let columns = columns.map_err(|_| {
            TableError::at_row(batch.first + 1, Trouble::TooLong { limit: max_record })
        })?;
        let too_long = columns.iter().flatten().filter_map(|it| it.first_longer_than(max_record));
        if let Some(row) = too_long.min() {
            let trouble = Trouble::TooLong { limit: max_record };
            return Err(TableError::at_row(batch.first + row as u64 + 1, trouble));
        }
        Ok(BatchText { columns, rows: batch.records.num_rows() })
    }

    pub(super) fn bytes(&self) -> usize {
        let columns = self.columns.iter().flatten();
        columns
            .map(|column| (0..self.rows).map(|row| column.text(row).len() + 4).sum::<usize>())
            .sum()
    }

    /// The leaf of each record.
    pub(super) fn leaves(
        &self,
        key: &Prf,
        first: u64,
        max_record: usize,
    ) -> Result<Vec<Hash>, TableError> {
        // Hashes many records at a time, but not more than fit into the cache.
        const TOGETHER: usize = 64 << 10;
        let mut leaves = Vec::with_capacity(self.rows);
        let (mut bytes, mut ends) = (Vec::with_capacity(TOGETHER), Vec::new());
        self.records(first, max_record, |_, record| {
            if bytes.len() + record.len() > TOGETHER {
                leaves.extend(merkle::leaves(key, merkle::records(&bytes, &ends)));
                bytes.clear();
                ends.clear();
            }
            bytes.extend_from_slice(record);
            ends.push(bytes.len());
            Ok(())
        })?;
        leaves.extend(merkle::leaves(key, merkle::records(&bytes, &ends)));
        Ok(leaves)
    }

    /// Passes each record to `each`, as the bytes of its leaf, with its row in the batch.
    pub(super) fn records(
        &self,
        first: u64,
        max_record: usize,
        mut each: impl FnMut(usize, &[u8]) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let (mut record, mut total) = (Vec::new(), 0usize);
        for row in 0..self.rows {
            record.clear();
            self.columns.iter().flatten().for_each(|column| column.write(row, &mut record));
            total = total.saturating_add(record.len());
            // A dictionary can make a batch of any size from a small file.
            if record.len() > max_record || total > LARGEST_TEXT {
                let limit = max_record;
                return Err(TableError::at_row(first + row as u64 + 1, Trouble::TooLong { limit }));
            }
            each(row, &record)?;
        }
        Ok(())
    }
}

/// The highest size of a batch as text. New text is addressed by 32 bits, and actions may lengthen
/// it.
const LARGEST_TEXT: usize = 1 << 30;

impl TextRows for BatchText {
    fn rows(&self) -> usize {
        self.rows
    }

    fn text(&self, row: usize, column: usize) -> &str {
        self.columns[column].as_ref().map_or("", |column| column.text(row))
    }
}

/// Turns batches into text for the executor, and its results into Arrow columns.
pub(super) struct ParquetCodec<'a> {
    pub(super) executor: BlockExecutor<'a>,
    pub(super) stored: Option<&'a StoredTable>,
    pub(super) released: &'a SchemaRef,
    pub(super) max_record: usize,
}

impl ParquetCodec<'_> {
    pub(super) fn process(
        &self,
        batch: &NumberedBatch,
    ) -> Result<(RecordBatch, BlockFigures), TableError> {
        let text = BatchText::new(batch, self.max_record)?;
        let key = &self.executor.terms.keys.input_leaves;
        let leaves = text.leaves(key, batch.first, self.max_record)?;
        let origin = origin(batch, &leaves);
        let columns = match self.stored {
            Some(stored) => stored.load_unchanged(&origin)?,
            None => ColumnBlock::encode(&text, text.columns.len(), origin, leaves),
        };
        let (done, figures) = self.executor.apply(&columns, false, |_, _| ())?;
        Ok((self.encode(batch, &text, &done)?, figures))
    }

    fn encode(
        &self,
        batch: &NumberedBatch,
        text: &BatchText,
        done: &TransformedBlock,
    ) -> Result<RecordBatch, TableError> {
        let mut arrays = Vec::with_capacity(self.released.fields().len());
        let write = if values::is_by_value(self.released) { values::write } else { text::write };
        let mut failure: Option<(usize, TableError)> = None;
        let binding = self.executor.binding;
        for (c, column) in
            binding.columns.iter().enumerate().filter(|(c, _)| binding.is_written(*c))
        {
            let to = self.released.field(arrays.len()).data_type();
            let old = batch.records.columns().get(c).cloned();
            let old = &old.unwrap_or_else(|| new_null_array(to, text.rows));
            let array = match &done.columns[c] {
                None => Ok(old.clone()),
                Some(new) => changed(old, |row| text.text(row, c), new, to, write),
            };
            arrays.push(array.unwrap_or_else(|row| {
                if failure.as_ref().is_none_or(|(first, _)| row < *first) {
                    let (number, name) = (batch.first + row as u64 + 1, &column.finding.name);
                    let trouble = Trouble::Fit(text::name(to));
                    failure = Some((row, TableError::at_cell(number, c + 1, name, trouble)));
                }
                old.clone()
            }));
        }
        if let Some((_, error)) = failure {
            return Err(error);
        }
        let mut records = RecordBatch::try_new(self.released.clone(), arrays).map_err(|_| {
            TableError::at_row(
                batch.first + 1,
                Trouble::Parquet(phrase!(
                    "a column does not match its declared type",
                    "某列与其声明的类型不符"
                )),
            )
        })?;
        if done.dropped.contains(&true) {
            let keep: BooleanArray = done.dropped.iter().map(|dropped| Some(!dropped)).collect();
            records = filter_record_batch(&records, &keep).expect("one entry a row");
        }
        Ok(records)
    }
}

/// The new column, made from `old` and the results in `new`. The error is the first row that
/// doesn't fit the type.
fn changed<'a>(
    old: &ArrayRef,
    text: impl Fn(usize) -> &'a str,
    new: &NewColumn,
    to: &DataType,
    write: fn(&StringArray, &DataType) -> Result<ArrayRef, usize>,
) -> Result<ArrayRef, usize> {
    let kept: Vec<bool> =
        (0..old.len()).map(|row| matches!(new.get(row), NewValue::Kept)).collect();
    if old.data_type() == to && !kept.contains(&false) {
        return Ok(old.clone());
    }
    let as_text = text::is_text(to);
    let nulls = old.logical_nulls();
    let texts: StringArray = (0..old.len())
        .map(|row| match new.get(row) {
            NewValue::New(text) => Some(text),
            NewValue::Removed => None,
            // Unless the new column is text, a kept value is taken from the old column.
            NewValue::Kept => (as_text && nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)))
                .then(|| text(row)),
        })
        .collect();
    let array = write(&texts, to)?;
    match as_text || !kept.contains(&true) {
        true => Ok(array),
        false => zip(&BooleanArray::from(kept), old, &array).map_err(|_| 0),
    }
}
