//! The cells of a [table that is read by value](crate::ParquetTable), where they differ from the
//! [text of stored types](super::text).
//!
//! | type | actions see | the leaf holds |
//! |---|---|---|
//! | decimal | no trailing zeros, like integers and floats | the same |
//! | timestamp | the wall-clock time in its zone | the time in UTC; midnight as a date |
//! | duration | days | nanoseconds |
//!
//! Leaves hold no zone, because Spark and DuckDB drop it when they write. So roots also survive
//! updates of the zone database.

use std::collections::HashMap;
use std::sync::Arc;

use arrow_array::cast::AsArray;
use arrow_array::types::{Float64Type, Int64Type};
use arrow_array::{Array, ArrayRef, Float64Array, Int64Array, StringArray};
use arrow_cast::cast;
use arrow_schema::{ArrowError, DataType, Field, Schema, SchemaRef, TimeUnit};

use super::convert::convert;
use super::record::TypedColumn;
use super::text;
use super::zone::{TimeZone, UTC};

/// Marks the schema of such a table in memory. It is never read from or written to a file.
const MARK: &str = "medveil:by-value";

/// The types of a table's columns, if it is read by value.
#[derive(Debug, Default)]
pub struct ColumnTypes(Option<SchemaRef>);

impl ColumnTypes {
    pub(crate) fn of(schema: &SchemaRef) -> ColumnTypes {
        ColumnTypes(is_by_value(schema).then(|| Arc::clone(schema)))
    }

    /// The time that a column holds in place of `time`. A zone lacks the hour that its clocks skip,
    /// and a duration has whole ticks. `None` for other types, or a text that does not fit.
    pub fn stored_time(&self, column: usize, time: &str) -> Option<String> {
        let of = self.0.as_ref()?.fields().get(column)?.data_type();
        if !matches!(of, DataType::Timestamp(_, Some(_)) | DataType::Duration(_)) {
            return None;
        }
        let stored = write(&StringArray::from(vec![time]), of).ok()?;
        Some(read(&stored).ok().flatten()?.text(0).to_owned())
    }
}

/// The schema of a table that is read by value.
pub(super) fn schema(fields: Vec<Field>) -> SchemaRef {
    Arc::new(Schema::new_with_metadata(fields, HashMap::from([(MARK.into(), String::new())])))
}

pub(super) fn is_by_value(schema: &Schema) -> bool {
    schema.metadata().contains_key(MARK)
}

/// Whether actions can read a column of this type in a table with this schema.
pub(super) fn is_readable(table: &Schema, of: &DataType) -> bool {
    text::is_readable(of) || matches!(of, DataType::Duration(_)) && is_by_value(table)
}

/// The cells of a column; `None` if they are those of its stored type.
pub(super) fn read(array: &ArrayRef) -> Result<Option<TypedColumn>, ArrowError> {
    Ok(Some(match array.data_type() {
        DataType::Decimal128(..) | DataType::Decimal256(..) => {
            TypedColumn::Text(text::read(array)?.iter().map(|cell| cell.map(text::plain)).collect())
        }
        // Within lists and structs, NaN has not become null yet.
        of if of.is_floating() => {
            TypedColumn::Text(text::read(convert(array, of).as_ref().unwrap_or(array))?)
        }
        DataType::Timestamp(unit, zone) => {
            let show =
                |ticks: &Int64Array| text::read(&cast(ticks, &DataType::Timestamp(*unit, None))?);
            let ticks = ticks(array)?;
            let leaves = show(&ticks)?;
            let texts = match zone.as_deref().filter(|zone| *zone != UTC) {
                Some(zone) => {
                    let zone = parse(zone)?;
                    show(&shifted(&ticks, *unit, |instant| zone.offset_at(instant)))?
                }
                None => leaves.clone(),
            };
            TypedColumn::Time { texts, leaves }
        }
        DataType::Duration(unit) => {
            let tick = i128::from(1_000_000_000 / per_second(*unit));
            let (ticks, nanos) = (ticks(array)?, |ticks: i64| i128::from(ticks) * tick);
            let days: Float64Array = ticks.unary(|ticks| nanos(ticks) as f64 / 86_400e9);
            TypedColumn::Time {
                texts: text::read(&(Arc::new(days) as ArrayRef))?,
                leaves: ticks.iter().map(|cell| cell.map(|it| nanos(it).to_string())).collect(),
            }
        }
        _ => return Ok(None),
    }))
}

/// The inverse of [`read`]. The error is the first row whose text does not fit the type.
pub(super) fn write(texts: &StringArray, to: &DataType) -> Result<ArrayRef, usize> {
    let ticks = match to {
        DataType::Timestamp(unit, Some(zone)) => {
            let local = text::write(texts, &DataType::Timestamp(*unit, None))?;
            parse(zone).and_then(|zone| {
                Ok(shifted(&ticks(&local)?, *unit, |local| -zone.offset_of_local(local)))
            })
        }
        DataType::Duration(unit) => {
            let days = text::write(texts, &DataType::Float64)?;
            let day = 86_400.0 * per_second(*unit) as f64;
            let exact: Float64Array =
                days.as_primitive::<Float64Type>().unary(|days| (days * day).round());
            ticks(&exact)
        }
        _ => return text::write(texts, to),
    };
    let array = ticks.and_then(|ticks| cast(&ticks, to)).map_err(|_| 0_usize)?;
    let overflow = (0..texts.len()).find(|row| texts.is_valid(*row) && array.is_null(*row));
    overflow.map_or(Ok(array), Err)
}

/// The integers behind timestamps or durations.
pub(super) fn ticks(array: &dyn Array) -> Result<Int64Array, ArrowError> {
    Ok(cast(array, &DataType::Int64)?.as_primitive::<Int64Type>().clone())
}

pub(super) fn per_second(unit: TimeUnit) -> i64 {
    match unit {
        TimeUnit::Second => 1,
        TimeUnit::Millisecond => 1_000,
        TimeUnit::Microsecond => 1_000_000,
        TimeUnit::Nanosecond => 1_000_000_000,
    }
}

/// Adds to each time the seconds that `by` gives for its second.
pub(super) fn shifted(ticks: &Int64Array, unit: TimeUnit, by: impl Fn(i64) -> i64) -> Int64Array {
    let second = per_second(unit);
    ticks.unary(|ticks| ticks.saturating_add(by(ticks.div_euclid(second)) * second))
}

pub(super) fn parse(zone: &str) -> Result<TimeZone, ArrowError> {
    zone.parse().map_err(|error| ArrowError::ExternalError(Box::new(error)))
}
