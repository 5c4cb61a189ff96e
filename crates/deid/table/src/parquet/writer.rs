//! Encodes a released table as Parquet.
//!
//! Kept columns leave unchanged. Columns that an action changes keep their type, or become text if
//! the action writes text. Removed values become null. The output has the compression of the input,
//! but none of its metadata.
//!
//! Leaves are made from the values (see [`super::record`]), not from the bytes of the file.
//! So a file keeps its root if another program writes it again. The leaves
//! cover every column of the input, even those that are dropped.

use std::io::Write;

use arrow_schema::{DataType, Field, SchemaRef};
use medveil_deid_core::action::Output;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::merkle::{Builder, Hash, leaf};
use medveil_deid_core::order::{Order, RankSort};
use medveil_deid_core::study::Prf;
use medveil_treatment::Fate;
use sha2::{Digest as _, Sha256};

use super::coded_rows::RowEncoder;
use super::encode::TypedBlock;
use super::file::{ParquetSink, ParquetSource, schema};
use super::look::ParquetHead;
use super::order::{OutgoingRows, Route};
use super::record::header;
use super::{text, values};
use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::record_bytes::RecordBytes;
use crate::shared_facts::Terms;
use crate::transformed::TransformedBlock;
use crate::watch::is_watched;

/// Encodes the released records of blocks as rows of codes, on any thread.
pub(crate) struct RowWriter<'a> {
    binding: &'a Binding,
    released: SchemaRef,
    encoder: RowEncoder,
    batch_rows: usize,
}

/// Begins the release of a file. Returns what encodes the records, and what takes them.
pub(crate) fn begin<'a>(
    source: &ParquetSource,
    output: &'a mut (dyn Write + Send),
    binding: &'a Binding,
    terms: &Terms<'a>,
    job: &Job<'_>,
) -> Result<(RowWriter<'a>, OutgoingRows<'a>), TableError> {
    let sizes = ParquetHead::new(source, job).batch_sizes()?;
    let released = released_schema(source.schema(), binding)?;
    let mut tree = Builder::new(terms.study.suite());
    tree.push(leaf(&terms.keys.output_leaves, &header(&released)));
    let sink = ParquetSink::new(output, released.clone(), source.compression, sizes.group_rows)?;
    let (encoder, route) = if terms.plan.shuffles() {
        let size = source.rows.saturating_mul((sizes.batch_bytes / sizes.batch_rows) as u64);
        let sort = RankSort::new(size, job.memory, terms.beside.scratch);
        (RowEncoder::new(&released), Route::Shuffled(sort))
    } else {
        let encoder = RowEncoder::without_dictionaries(&released);
        let decoder = encoder.decoder();
        (encoder, Route::Direct(decoder))
    };
    let writer = RowWriter { binding, released, encoder, batch_rows: sizes.batch_rows };
    Ok((writer, OutgoingRows { sink, tree, route }))
}

impl RowWriter<'_> {
    /// The released rows of a block, and their leaves under `key`.
    pub(crate) fn write(
        &self,
        source: &ColumnBlock,
        done: &TransformedBlock,
        key: &Prf,
    ) -> Result<(RecordBytes, Vec<Hash>), TableError> {
        let block = TypedBlock::new(self.binding, &self.released, source, done)?;
        Ok((block.rows(&self.encoder), block.leaves(key)?))
    }

    /// Writes the rows that still wait, and the footer.
    pub(crate) fn finish(
        self,
        outgoing: OutgoingRows<'_>,
        job: &Job<'_>,
    ) -> Result<Side, TableError> {
        let decoder = self.encoder.decoder();
        drop(self.encoder);
        let (tree, bytes) = outgoing.finish(&decoder, self.batch_rows, job)?;
        // The header is a leaf, too.
        Ok(Side::new(&tree, tree.count() - 1, bytes))
    }
}

/// The order of the released records, if the plan shuffles them.
pub(crate) fn order_of_release(source: &ParquetSource, terms: &Terms<'_>) -> Order {
    let keys = terms.keys;
    match terms.beside.in_parts {
        true => Order::of_parts(keys),
        false if values::is_by_value(source.schema()) => order(keys, source.schema(), source.rows),
        false => Order::new(&keys.noise, source.size),
    }
}

/// The order of a table that is read by value. It depends on the column names too, so that two
/// selections of columns cannot be joined by row number.
pub(crate) fn order(keys: &FileKeys, schema: &SchemaRef, records: u64) -> Order {
    let digest = Sha256::new_with_prefix(records.to_be_bytes()).chain_update(header(schema));
    let digest = digest.finalize();
    Order::new(&keys.noise, u64::from_be_bytes(std::array::from_fn(|at| digest[at])))
}

/// The released columns, with their types after the actions.
pub(crate) fn released_schema(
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
