//! The columns of one file as its writer meant them.
//!
//! Parquet has no zones, durations or periods, and pandas stores a range index without a column.
//! Writers describe these in the footer. What they say about layout (dictionaries, views, large
//! offsets) is ignored.

use std::sync::Arc;

use arrow_schema::{DataType, Field, Schema, TimeUnit};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use chrono::{NaiveDate, NaiveDateTime, Timelike as _};
use medveil_deid_core::error::TableError;
use medveil_errors::phrase;
use parquet::arrow::ARROW_SCHEMA_META_KEY;
use parquet::basic::{ConvertedType, LogicalType, Type as Physical};
use parquet::errors::ParquetError;
use parquet::file::metadata::{FileMetaData, KeyValue, ParquetMetaData};
use parquet::schema::types::{SchemaDescriptor, Type};
use serde_json::Value;

use super::convert::ValueDecoding;
use super::file::guard;
use super::zone::UTC;

const FRAME_SCHEMA: &str = "medveil:schema";
const SPARK_SCHEMA: &str = "org.apache.spark.sql.parquet.row.metadata";
const SPARK_ZONE: &str = "org.apache.spark.timeZone";

/// A column of one part of a table.
pub(super) struct LogicalColumn {
    pub(super) name: String,
    pub(super) of: DataType,
    pub(super) content: ColumnSource,
    /// Whether it has only nulls. Writers guess the type of such a column.
    pub(super) is_empty: bool,
    /// Whether it holds instants for which the writer names no zone.
    pub(super) lacks_zone: bool,
}

/// Where the values of a column come from.
pub(super) enum ColumnSource {
    /// The file's column with this index.
    Stored(usize, ValueDecoding),
    /// A range index of pandas.
    Range { start: i64, step: i64 },
    /// A partition key.
    Constant(Option<String>),
}

impl LogicalColumn {
    pub(super) fn new(name: &str, of: DataType, content: ColumnSource) -> LogicalColumn {
        LogicalColumn { name: name.to_owned(), of, content, is_empty: false, lacks_zone: false }
    }

    /// Whether pandas or Dask added it for an unnamed index. It tells each row's original place.
    pub(super) fn is_row_label(&self) -> bool {
        let level = self.name.strip_prefix("__index_level_").and_then(|it| it.strip_suffix("__"));
        level.is_some_and(|level| level.parse::<u8>().is_ok()) || self.name == "__null_dask_index__"
    }
}

/// A footer entry with a data frame's own types. Unlike Arrow's entry, it leaves the stored types
/// alone, which earlier receipts bind.
pub fn frame_types(schema: &Schema) -> KeyValue {
    KeyValue::new(FRAME_SCHEMA.to_owned(), parquet::arrow::encode_arrow_schema(schema))
}

/// The columns of a file. `plain` has the types that follow from Parquet's schema alone.
pub(super) fn columns(
    footer: &ParquetMetaData,
    plain: &Schema,
) -> Result<Vec<LogicalColumn>, TableError> {
    let (arrow, spark) = (arrow_schema(footer)?, json(entry(footer, SPARK_SCHEMA)));
    let stored = footer.file_metadata().schema().get_fields();
    let mut columns = Vec::new();
    for (at, (field, stored)) in plain.fields().iter().zip(stored).enumerate() {
        let declared = arrow.field_with_name(field.name()).ok();
        let in_spark = spark["fields"][at]["type"].as_str().unwrap_or_default();
        let (mut of, decoding) = logical_type(field.data_type(), stored, declared, in_spark);
        let mut lacks_zone = false;
        if let (DataType::Timestamp(_, zone), None) = (&mut of, declared)
            && (zone.is_some() || stored.get_physical_type() == Physical::INT96)
        {
            let named = entry(footer, SPARK_ZONE);
            lacks_zone = named.is_none();
            if in_spark == "timestamp" {
                *zone = Some(named.unwrap_or(UTC).into());
            }
        }
        let column = LogicalColumn::new(field.name(), of, ColumnSource::Stored(at, decoding));
        columns.push(LogicalColumn { is_empty: has_only_nulls(footer, at), lacks_zone, ..column });
    }
    columns.extend(range_index(footer).filter(|index| plain.index_of(&index.name).is_err()));
    Ok(columns)
}

/// The column of a partition key. A folder names an instant in UTC; only pandas records its zone.
pub(super) fn partition_key(
    footer: &ParquetMetaData,
    name: &str,
    value: Option<&str>,
) -> LogicalColumn {
    let content = ColumnSource::Constant(value.map(str::to_owned));
    let Some(instant) = value.and_then(utc_instant) else {
        return LogicalColumn::new(name, value.map_or(DataType::Null, key_type), content);
    };
    let pandas = json(entry(footer, "pandas"));
    let column = pandas["columns"].as_array().into_iter().flatten().find(|it| it["name"] == name);
    let zone = column.and_then(|column| column["metadata"]["timezone"].as_str());
    let unit = match instant.nanosecond() % 1000 {
        0 => TimeUnit::Microsecond,
        _ => TimeUnit::Nanosecond,
    };
    let of = DataType::Timestamp(unit, Some(zone.unwrap_or(UTC).into()));
    LogicalColumn { lacks_zone: zone.is_none(), ..LogicalColumn::new(name, of, content) }
}

/// An instant that is spelled in UTC. With another offset, the text already has the local day.
fn utc_instant(value: &str) -> Option<NaiveDateTime> {
    let time = value.strip_suffix('Z').or_else(|| value.strip_suffix("+00"))?;
    NaiveDateTime::parse_from_str(time, "%Y-%m-%d %H:%M:%S%.f").ok()
}

/// The type of a partition value. It is text unless another type spells it the same way.
fn key_type(value: &str) -> DataType {
    if value.parse::<i64>().is_ok_and(|number| number.to_string() == value) {
        DataType::Int64
    } else if value.parse::<NaiveDate>().is_ok_and(|day| day.to_string() == value) {
        DataType::Date32
    } else if value.parse::<bool>().is_ok() {
        DataType::Boolean
    } else {
        DataType::Utf8
    }
}

fn logical_type(
    plain: &DataType,
    stored: &Type,
    declared: Option<&Field>,
    in_spark: &str,
) -> (DataType, ValueDecoding) {
    use DataType::*;
    use TimeUnit::{Microsecond, Millisecond, Second};
    let extension = declared.and_then(Field::extension_type_name).unwrap_or_default();
    let meant = match declared.map_or(plain, Field::data_type) {
        Dictionary(_, values) => values,
        other => other,
    };
    let info = stored.get_basic_info();
    let is_uuid = extension == "arrow.uuid" || info.logical_type_ref() == Some(&LogicalType::Uuid);
    let integers = ValueDecoding::Integers(meant.clone());
    match (plain, meant) {
        (FixedSizeBinary(16), _) if is_uuid => (Utf8, ValueDecoding::Uuid),
        (FixedSizeBinary(12), _) if is_interval(stored) => {
            (Duration(Microsecond), ValueDecoding::Interval)
        }
        (Binary, _) if info.converted_type() == ConvertedType::ENUM => (Utf8, ValueDecoding::Plain),
        (Int8, _) if extension == "arrow.bool8" => (Boolean, ValueDecoding::Plain),
        (Int64, _) if extension == "pandas.period" => {
            let details = json(declared.and_then(Field::extension_type_metadata));
            ValueDecoding::of_period(details["freq"].as_str().unwrap_or_default())
        }
        (Int64, _) if in_spark.starts_with("interval ") => {
            (Duration(Microsecond), ValueDecoding::Integers(Duration(Microsecond)))
        }
        (Timestamp(unit, _), Timestamp(_, zone)) => {
            (Timestamp(*unit, zone.clone()), ValueDecoding::Plain)
        }
        (Int64, Timestamp(Second, zone)) => (Timestamp(Millisecond, zone.clone()), integers),
        (Int64, Duration(_)) => (meant.clone(), integers),
        (Int64, Date64) => (Date32, integers),
        (Int32, Time32(Second)) => (Time32(Millisecond), integers),
        _ => (plain.clone(), ValueDecoding::Plain),
    }
}

/// The footer with intervals declared as bytes. The library would drop their months.
pub(super) fn with_raw_intervals(
    footer: &Arc<ParquetMetaData>,
) -> Result<Arc<ParquetMetaData>, ParquetError> {
    let file = footer.file_metadata();
    let mut fields = file.schema().get_fields().to_vec();
    if !fields.iter().any(|field| is_interval(field)) {
        return Ok(footer.clone());
    }
    for field in fields.iter_mut().filter(|field| is_interval(field)) {
        let bytes = Type::primitive_type_builder(field.name(), Physical::FIXED_LEN_BYTE_ARRAY);
        let bytes = bytes.with_length(12).with_repetition(field.get_basic_info().repetition());
        *field = Arc::new(bytes.build()?);
    }
    let root = Type::group_type_builder("schema").with_fields(fields).build()?;
    let schema = Arc::new(SchemaDescriptor::new(Arc::new(root)));
    let file = FileMetaData::new(file.version(), file.num_rows(), None, None, schema, None);
    Ok(Arc::new(ParquetMetaData::new(file, footer.row_groups().to_vec())))
}

fn is_interval(stored: &Type) -> bool {
    stored.get_basic_info().converted_type() == ConvertedType::INTERVAL
}

fn has_only_nulls(footer: &ParquetMetaData, column: usize) -> bool {
    let schema = footer.file_metadata().schema_descr();
    let leaf = (column..schema.num_columns()).find(|at| schema.get_column_root_idx(*at) == column);
    footer.row_groups().iter().all(|group| {
        let nulls = leaf.and_then(|at| group.columns().get(at)?.statistics()?.null_count_opt());
        nulls == Some(group.num_rows().unsigned_abs())
    })
}

/// A named index of evenly spaced integers, such as patient numbers.
fn range_index(footer: &ParquetMetaData) -> Option<LogicalColumn> {
    let pandas = json(entry(footer, "pandas"));
    let index = &pandas["index_columns"][0];
    let number = |name: &str| index[name].as_i64();
    let (start, stop, step) = (number("start")?, number("stop")?, number("step")?);
    // After a filter or a split into parts, the entry is stale.
    let rows = (step != 0).then(|| stop.abs_diff(start).div_ceil(step.unsigned_abs()))?;
    let name = index["name"].as_str()?;
    (rows == footer.file_metadata().num_rows().unsigned_abs())
        .then(|| LogicalColumn::new(name, DataType::Int64, ColumnSource::Range { start, step }))
}

/// The writer's Arrow schema. The library applies it only where units agree, and so would lose the
/// zone of timestamps in seconds.
fn arrow_schema(footer: &ParquetMetaData) -> Result<Schema, TableError> {
    let encoded = entry(footer, FRAME_SCHEMA).or_else(|| entry(footer, ARROW_SCHEMA_META_KEY));
    let Some(encoded) = encoded else { return Ok(Schema::empty()) };
    let decode = || {
        let bytes = BASE64_STANDARD.decode(encoded).ok()?;
        // A continuation marker and a length may precede the message.
        let message = if bytes.starts_with(&[0xff; 4]) { bytes.get(8..)? } else { &bytes[..] };
        let schema = arrow_ipc::root_as_message(message).ok()?.header_as_schema()?;
        arrow_ipc::convert::try_fb_to_schema(schema).ok()
    };
    guard(
        || decode().ok_or_else(|| ParquetError::General(String::new())),
        phrase!(
            "its Arrow schema is damaged or has a non-standard type, such as Int128",
            "其 Arrow 结构已损坏，或含有 Int128 等非标准类型",
        ),
    )
}

fn entry<'a>(footer: &'a ParquetMetaData, key: &str) -> Option<&'a str> {
    let entries = footer.file_metadata().key_value_metadata()?;
    entries.iter().find(|entry| entry.key == key)?.value.as_deref()
}

fn json(text: Option<&str>) -> Value {
    text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
}
