//! Timestamps of Spark, Hive and Impala. They have 96 bits: a Julian day, and the nanoseconds
//! within it.
//!
//! The library reads them as nanoseconds since 1970. That range ends in 2262, and later times wrap
//! around. The date 9999-12-31, which many systems write for "open", would become a day in 1816.
//! Microseconds reach far enough for every calendar. To find the values that don't fit even there,
//! the column is read once more in seconds. Those values are refused.

use std::sync::Arc;

use arrow_array::cast::AsArray;
use arrow_array::types::{TimestampMicrosecondType, TimestampSecondType};
use arrow_array::{Array, RecordBatch};
use arrow_schema::{DataType, Field, FieldRef, Fields, Schema, TimeUnit};
use parquet::arrow::arrow_reader::ArrowReaderMetadata;
use parquet::basic::Type;

/// The columns of the schema that are such timestamps, or contain them.
pub(super) fn columns(metadata: &ArrowReaderMetadata) -> Vec<usize> {
    let schema = metadata.parquet_schema();
    let mut found: Vec<usize> = (0..schema.num_columns())
        .filter(|leaf| schema.column(*leaf).physical_type() == Type::INT96)
        .map(|leaf| schema.get_column_root_idx(leaf))
        .collect();
    found.dedup();
    found
}

/// The schema with this unit for such timestamps.
pub(super) fn schema(metadata: &ArrowReaderMetadata, unit: TimeUnit) -> Schema {
    let leaves = metadata.parquet_schema().columns();
    let mut is_int96 = leaves.iter().map(|leaf| leaf.physical_type() == Type::INT96);
    let schema = metadata.schema();
    let fields: Vec<FieldRef> =
        schema.fields().iter().map(|field| retyped(field, unit, &mut is_int96)).collect();
    Schema::new_with_metadata(fields, schema.metadata().clone())
}

/// The field with its leaves retyped. `is_int96` follows the order of the leaves in the file.
fn retyped(field: &FieldRef, unit: TimeUnit, is_int96: &mut dyn Iterator<Item = bool>) -> FieldRef {
    let ty = match field.data_type() {
        DataType::List(item) => DataType::List(retyped(item, unit, is_int96)),
        DataType::LargeList(item) => DataType::LargeList(retyped(item, unit, is_int96)),
        DataType::FixedSizeList(item, size) => {
            DataType::FixedSizeList(retyped(item, unit, is_int96), *size)
        }
        DataType::Map(entries, sorted) => DataType::Map(retyped(entries, unit, is_int96), *sorted),
        DataType::Struct(fields) => DataType::Struct(
            fields.iter().map(|field| retyped(field, unit, is_int96)).collect::<Fields>(),
        ),
        leaf => match (is_int96.next(), leaf) {
            (Some(true), DataType::Timestamp(_, zone)) => DataType::Timestamp(unit, zone.clone()),
            _ => leaf.clone(),
        },
    };
    Arc::new(Field::clone(field).with_data_type(ty))
}

/// The first row, from 0, where the timestamps in microseconds and in seconds differ. Both
/// arguments have the same columns.
pub(super) fn overflow(micros: &[&dyn Array], seconds: &RecordBatch) -> Option<usize> {
    let of_column = |(micros, seconds): (&&dyn Array, &Arc<dyn Array>)| {
        // Timestamps within lists are read in the same way, but are not checked.
        let micros = micros.as_primitive_opt::<TimestampMicrosecondType>()?;
        let seconds = seconds.as_primitive_opt::<TimestampSecondType>()?;
        (0..micros.len()).find(|row| {
            micros.is_valid(*row) && micros.value(*row).div_euclid(1_000_000) != seconds.value(*row)
        })
    };
    micros.iter().zip(seconds.columns()).filter_map(of_column).min()
}
