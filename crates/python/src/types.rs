//! The types of columns that Parquet does not hold as they are.

use std::sync::Arc;

use arrow_array::cast::AsArray as _;
use arrow_array::types::{
    Date32Type, Date64Type, Time32MillisecondType, Time32SecondType, TimestampMillisecondType,
    TimestampSecondType,
};
use arrow_array::{
    Array as _, ArrayRef, LargeStringArray, RecordBatch, RecordBatchOptions, new_empty_array,
};
use arrow_schema::{DataType, Field, Schema, SchemaRef, TimeUnit};
use parquet::arrow::ArrowSchemaConverter;

use crate::fault::Fault;

const DAY_MS: i64 = 86_400_000;

/// The columns as they are written. Refuses those that would not be read as they are meant.
pub fn written_schema(schema: &Schema) -> Result<SchemaRef, Fault> {
    let mut fields: Vec<Field> = Vec::new();
    for (at, field) in schema.fields().iter().enumerate() {
        check(field).map_err(|fault| in_column(at, field, &fault))?;
        let empty = written(&new_empty_array(field.data_type()));
        let empty = empty.map_err(|fault| in_column(at, field, fault))?;
        fields.push(field.as_ref().clone().with_data_type(empty.data_type().clone()));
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
    // Categories count as their values.
    let (of, are_categories) = match field.data_type() {
        DataType::Dictionary(_, values) => (&**values, true),
        other => (other, false),
    };
    if let DataType::Timestamp(_, Some(zone)) = of
        && !matches!(&**zone, "UTC" | "Etc/UTC" | "GMT" | "Z" | "+00:00")
    {
        return Err(format!(
            "its times are those of the zone {zone}, and would move to another day in UTC; make \
             them local times without a zone (in pandas: `.dt.tz_localize(None)`)"
        ));
    }
    let unread =
        |name: &str| format!("values of the type {name} are not read; turn them into text");
    // It would be read as a count of days or months.
    if field.metadata().get("ARROW:extension:name").is_some_and(|name| name == "pandas.period") {
        return Err(unread("period"));
    }
    if matches!(of, DataType::Duration(_) | DataType::Interval(_) | DataType::Union(..))
        || (are_categories && of.is_nested())
        || ArrowSchemaConverter::new().convert(&Schema::new(vec![field.clone()])).is_err()
    {
        return Err(unread(&of.to_string()));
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

fn in_column(at: usize, field: &Field, fault: &str) -> Fault {
    Fault::data(format!("column {} `{}`: {fault}", at + 1, field.name().escape_debug()))
}
