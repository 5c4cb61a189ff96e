//! The types of columns that Parquet does not hold as they are.

use std::sync::Arc;

use arrow_array::cast::AsArray as _;
use arrow_array::types::{
    Date32Type, Date64Type, DurationMicrosecondType, IntervalMonthDayNanoType,
    Time32MillisecondType, Time32SecondType, TimestampMillisecondType, TimestampSecondType,
};
use arrow_array::{
    Array as _, ArrayRef, LargeStringArray, RecordBatch, RecordBatchOptions, new_empty_array,
};
use arrow_schema::{DataType, Field, IntervalUnit, Schema, SchemaRef, TimeUnit};
use parquet::arrow::ArrowSchemaConverter;

use crate::fault::Fault;

const DAY_MS: i64 = 86_400_000;

/// The columns as they are written. Refuses those that would not be read as they are meant.
pub fn written_schema(schema: &Schema) -> Result<SchemaRef, Fault> {
    let mut fields: Vec<Field> = Vec::new();
    for (at, field) in schema.fields().iter().enumerate() {
        let empty = written(&new_empty_array(field.data_type()));
        let empty = empty.map_err(|fault| in_column(at, field, fault))?;
        fields.push(field.as_ref().clone().with_data_type(empty.data_type().clone()));
        check(&fields[at]).map_err(|fault| in_column(at, field, &fault))?;
    }
    Ok(Arc::new(Schema::new(fields)))
}

/// The records in the types of [`written_schema`]. Only columns that change their type are copied.
pub fn written_batch(batch: &RecordBatch, schema: &SchemaRef) -> Result<RecordBatch, Fault> {
    let mut columns = Vec::new();
    for (at, column) in batch.columns().iter().enumerate() {
        columns.push(written(column).map_err(|fault| in_column(at, schema.field(at), fault))?);
    }
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    RecordBatch::try_new_with_options(schema.clone(), columns, &options)
        .map_err(|_| Fault::data("its records do not have the types of its columns"))
}

fn check(field: &Field) -> Result<(), String> {
    let of = field.data_type();
    if matches!(of, DataType::Union(..))
        || ArrowSchemaConverter::new().convert(&Schema::new(vec![field.clone()])).is_err()
    {
        return Err(format!("values of the type {of} are not supported; convert them to text"));
    }
    Ok(())
}

/// Parquet has neither seconds nor days in milliseconds, and would hold them as plain numbers. Its
/// writer does not take the categories of Polars, which are views.
fn written(column: &ArrayRef) -> Result<ArrayRef, &'static str> {
    const FAR: &str = "a time lies millions of years from today";
    let changed: ArrayRef = match column.data_type() {
        DataType::Timestamp(TimeUnit::Second, zone) => {
            let times = column
                .as_primitive::<TimestampSecondType>()
                .try_unary::<_, TimestampMillisecondType, _>(|it| {
                    it.checked_mul(1000).ok_or(FAR)
                })?;
            Arc::new(times.with_timezone_opt(zone.clone()))
        }
        DataType::Time32(TimeUnit::Second) => Arc::new(
            column
                .as_primitive::<Time32SecondType>()
                .unary::<_, Time32MillisecondType>(|it| it.saturating_mul(1000)),
        ),
        DataType::Date64 => {
            let day = |it: i64| i32::try_from(it.div_euclid(DAY_MS)).map_err(|_| FAR);
            Arc::new(column.as_primitive::<Date64Type>().try_unary::<_, Date32Type, _>(day)?)
        }
        DataType::Interval(IntervalUnit::MonthDayNano) => {
            let intervals = column.as_primitive::<IntervalMonthDayNanoType>();
            Arc::new(intervals.try_unary::<_, DurationMicrosecondType, _>(|it| {
                // A month has 30 days, as in a file.
                let days = i64::from(it.months) * 30 + i64::from(it.days);
                let micros = days.checked_mul(DAY_MS * 1000);
                micros.and_then(|micros| micros.checked_add(it.nanoseconds / 1000)).ok_or(FAR)
            })?)
        }
        DataType::RunEndEncoded(_, values) => expanded(column, values.data_type())?,
        DataType::Dictionary(_, values) if !values.is_string() => expanded(column, values)?,
        DataType::Dictionary(..) => {
            let categories = column.as_any_dictionary();
            let labels: ArrayRef = match categories.values().as_string_view_opt() {
                Some(views) => Arc::new(views.iter().collect::<LargeStringArray>()),
                None => written(categories.values())?,
            };
            categories.with_values(labels)
        }
        _ => column.clone(),
    };
    Ok(changed)
}

fn expanded(column: &ArrayRef, to: &DataType) -> Result<ArrayRef, &'static str> {
    written(&arrow_cast::cast(column, to).map_err(|_| "its encoding cannot be expanded")?)
}

fn in_column(at: usize, field: &Field, fault: &str) -> Fault {
    Fault::data(format!("column {} `{}`: {fault}", at + 1, field.name().escape_debug()))
}
