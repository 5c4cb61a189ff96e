//! Maps the columns of an ODBC result set to Arrow types.

use std::sync::Arc;

use arrow_array::ArrayRef;
use arrow_array::builder::{
    BinaryBuilder, BooleanBuilder, Date32Builder, Decimal128Builder, Float32Builder,
    Float64Builder, Int32Builder, Int64Builder, StringBuilder, TimestampMicrosecondBuilder,
};
use arrow_array::cast::AsArray as _;
use arrow_schema::{DataType, Field, TimeUnit};
use chrono::{NaiveDate, NaiveDateTime};
use odbc_api::buffers::{AnyColumnBufferSlice, BufferDesc, TextColumnSlice};
use odbc_api::sys::{Date, Timestamp};
use odbc_api::{Bit, DataType as SqlType};

use crate::declared::Declared;
use crate::dialect::Dialect;

/// A column of an answer.
#[derive(Clone, Debug)]
pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) form: Form,
}

/// The type in which the values of a column are fetched and stored.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Form {
    Int32,
    Int64,
    Float32,
    /// The same, fetched in 64 bits. MariaDB's driver writes behind the end of a buffer of 32.
    Float32Wide,
    Float64,
    /// The same for Oracle's unsized `NUMBER`, which may have more digits than a float keeps.
    Number,
    Decimal {
        precision: u8,
        scale: i8,
    },
    Date,
    Timestamp,
    Boolean,
    /// A boolean that is fetched as a byte. MariaDB's driver leaves a bit marked as null.
    BooleanByte,
    /// A value of SQLite or a date or timestamp of PostgreSQL, fetched as text.
    Declared(Declared),
    /// Any other value has a text. With the room that each value has, in characters.
    Text {
        room: usize,
    },
    /// With the room that each value has, in bytes.
    Binary {
        room: usize,
    },
}

/// A batch cannot be stored as it came: its column has to be fetched in this form.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Misfit(pub(crate) Form);

/// A value that does not fit its type makes the column text: some databases have a day 0, or
/// decimals without end.
const OTHER: Misfit = Misfit(Form::Text { room: 64 });

/// Room for a text of which the driver does not say how long it may be, or says that it has no end.
const ROOM: usize = 1024;

impl Form {
    /// The form for a type that a driver names.
    pub(crate) fn of(sql: SqlType, unsigned: bool) -> Form {
        let room = |length: Option<std::num::NonZeroUsize>| {
            length.map_or(ROOM, |n| n.get().clamp(8, ROOM))
        };
        match sql {
            SqlType::TinyInt | SqlType::SmallInt => Form::Int32,
            SqlType::Integer if !unsigned => Form::Int32,
            SqlType::Integer => Form::Int64,
            SqlType::BigInt if !unsigned => Form::Int64,
            SqlType::BigInt => Form::Decimal { precision: 20, scale: 0 },
            SqlType::Real => Form::Float32,
            // Drivers state the precision of FLOAT in bits, in digits or not at all.
            SqlType::Double | SqlType::Float { .. } => Form::Float64,
            SqlType::Numeric { precision, scale } | SqlType::Decimal { precision, scale } => {
                match (u8::try_from(precision), i8::try_from(scale)) {
                    (Ok(precision @ 1..=38), Ok(scale @ 0..)) if scale as u8 <= precision => {
                        Form::Decimal { precision, scale }
                    }
                    _ => Form::Text { room: 64 },
                }
            }
            SqlType::Date => Form::Date,
            SqlType::Timestamp { .. } => Form::Timestamp,
            SqlType::Bit => Form::Boolean,
            SqlType::Binary { length }
            | SqlType::Varbinary { length }
            | SqlType::LongVarbinary { length } => Form::Binary { room: room(length) },
            SqlType::Char { length }
            | SqlType::WChar { length }
            | SqlType::Varchar { length }
            | SqlType::WVarchar { length }
            | SqlType::LongVarchar { length }
            | SqlType::WLongVarchar { length } => Form::Text { room: room(length) },
            _ => Form::Text { room: 64 },
        }
    }

    /// The same in a form that the driver of a database gives unchanged.
    pub(crate) fn in_dialect(self, dialect: Dialect) -> Form {
        match (self, dialect) {
            (Form::Boolean, Dialect::MySql) => Form::BooleanByte,
            (Form::Float32, Dialect::MySql) => Form::Float32Wide,
            (Form::Float64, Dialect::Oracle) => Form::Number,
            (_, Dialect::Sqlite) => Declared::of(self).map_or(self, Form::Declared),
            _ => self,
        }
    }

    /// The buffer into which the driver writes the values. Every column may be null: drivers do not
    /// always know.
    pub(crate) fn buffer(self, encoding: Encoding) -> BufferDesc {
        let nullable = true;
        let text = |room| match encoding {
            Encoding::Utf16 => BufferDesc::WText { max_str_len: room },
            Encoding::Utf8 => BufferDesc::Text { max_str_len: room * UTF8 },
        };
        match self {
            Form::Int32 => BufferDesc::I32 { nullable },
            Form::Int64 => BufferDesc::I64 { nullable },
            Form::Float32 => BufferDesc::F32 { nullable },
            Form::Float32Wide | Form::Float64 | Form::Number => BufferDesc::F64 { nullable },
            Form::Date => BufferDesc::Date { nullable },
            Form::Timestamp => BufferDesc::Timestamp { nullable },
            Form::Boolean => BufferDesc::Bit { nullable },
            Form::BooleanByte => BufferDesc::Binary { max_bytes: 2 },
            // With sign and point.
            Form::Decimal { precision, .. } => text(usize::from(precision) + 3),
            Form::Declared(_) => text(64),
            Form::Text { room } => text(room),
            Form::Binary { room } => BufferDesc::Binary { max_bytes: room },
        }
    }

    /// The same with no more room than this.
    pub(crate) fn within(self, longest: usize) -> Form {
        match self {
            Form::Text { room } => Form::Text { room: room.min(longest) },
            Form::Binary { room } => Form::Binary { room: room.min(longest) },
            other => other,
        }
    }

    /// The room of a value whose length varies.
    pub(crate) fn room(self) -> usize {
        match self {
            Form::Text { room } | Form::Binary { room } => room,
            _ => 0,
        }
    }

    pub(crate) fn field(self, name: &str) -> Field {
        let kept = match self {
            Form::Int32 => DataType::Int32,
            Form::Int64 => DataType::Int64,
            Form::Float32 | Form::Float32Wide => DataType::Float32,
            Form::Float64 | Form::Number => DataType::Float64,
            Form::Decimal { precision, scale } => DataType::Decimal128(precision, scale),
            Form::Date => DataType::Date32,
            Form::Timestamp => DataType::Timestamp(TimeUnit::Microsecond, None),
            Form::Boolean | Form::BooleanByte => DataType::Boolean,
            Form::Declared(declared) => return declared.form().field(name),
            Form::Text { .. } => DataType::Utf8,
            Form::Binary { .. } => DataType::Binary,
        };
        Field::new(name, kept, true)
    }

    /// The values of a batch. Invalid text becomes null, and its row is added to `invalid`.
    pub(crate) fn to_array(
        self,
        values: AnyColumnBufferSlice<'_>,
        invalid: &mut Vec<usize>,
    ) -> Result<ArrayRef, Misfit> {
        /// Appends each value, changed by a function that may find that it does not fit.
        macro_rules! each {
            ($builder:expr, $values:expr, $change:expr) => {{
                let (mut builder, change) = ($builder, $change);
                for value in $values {
                    match value {
                        None => builder.append_null(),
                        Some(value) => builder.append_value(change(value).ok_or(OTHER)?),
                    }
                }
                Ok(Arc::new(builder.finish()))
            }};
        }
        macro_rules! fixed {
            ($builder:ty, $type:ty, $change:expr) => {{
                let values = values.as_nullable_slice::<$type>().expect("it was bound so");
                each!(<$builder>::with_capacity(values.len()), values, $change)
            }};
        }
        match self {
            Form::Int32 => fixed!(Int32Builder, i32, |value: &i32| Some(*value)),
            Form::Int64 => fixed!(Int64Builder, i64, |value: &i64| Some(*value)),
            Form::Float32 => fixed!(Float32Builder, f32, |value: &f32| Some(*value)),
            Form::Float32Wide => fixed!(Float32Builder, f64, |value: &f64| Some(*value as f32)),
            Form::Float64 => fixed!(Float64Builder, f64, |value: &f64| Some(*value)),
            Form::Number => fixed!(Float64Builder, f64, |value: &f64| unrounded(*value)),
            Form::Boolean => fixed!(BooleanBuilder, Bit, |value: &Bit| Some(value.0 != 0)),
            Form::BooleanByte => {
                let values = values.as_binary().expect("it was bound so");
                each!(BooleanBuilder::new(), values.iter(), boolean)
            }
            Form::Declared(declared) => {
                let texts = Form::Text { room: 64 }.to_array(values, invalid)?;
                let wider = declared.wider().map(Form::Declared);
                declared.parse(texts.as_string()).ok_or(wider.map_or(OTHER, Misfit))
            }
            Form::Date => fixed!(Date32Builder, Date, day),
            Form::Timestamp => fixed!(TimestampMicrosecondBuilder, Timestamp, time),
            Form::Binary { room } => {
                let values = values.as_binary().expect("it was bound so");
                if let Some(found) = values.has_truncated_values() {
                    let needed = found.length().unwrap_or(0);
                    return Err(Misfit(Form::Binary { room: needed.max(room * 4) }));
                }
                each!(BinaryBuilder::new(), values.iter(), Some)
            }
            Form::Decimal { precision, scale } => {
                let texts = Texts::of(values);
                if texts.cut_off().is_some() {
                    return Err(OTHER);
                }
                let builder = Decimal128Builder::with_capacity(texts.len());
                let mut builder =
                    builder.with_precision_and_scale(precision, scale).map_err(|_| OTHER)?;
                texts.each(invalid, |text| {
                    builder.append_option(match text {
                        None => None,
                        Some(text) => Some(decimal(text, precision, scale).ok_or(OTHER)?),
                    });
                    Ok(())
                })?;
                Ok(Arc::new(builder.finish()))
            }
            Form::Text { room } => {
                let texts = Texts::of(values);
                if let Some(needed) = texts.cut_off() {
                    return Err(Misfit(Form::Text { room: needed.max(room * 4) }));
                }
                let mut builder = StringBuilder::with_capacity(texts.len(), texts.len() * 8);
                texts.each(invalid, |text| {
                    builder.append_option(text);
                    Ok(())
                })?;
                Ok(Arc::new(builder.finish()))
            }
        }
    }
}

/// In which encoding a driver gives texts as it should.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Encoding {
    Utf16,
    Utf8,
}

/// Bytes of UTF-8 for a unit of UTF-16, at most.
const UTF8: usize = 3;

/// The texts of a batch.
enum Texts<'a> {
    Utf16(TextColumnSlice<'a, u16>),
    Utf8(TextColumnSlice<'a, u8>),
}

impl Texts<'_> {
    fn of(values: AnyColumnBufferSlice<'_>) -> Texts<'_> {
        match values.as_wide_text() {
            Some(texts) => Texts::Utf16(texts),
            None => Texts::Utf8(values.as_text().expect("it was bound so")),
        }
    }

    fn len(&self) -> usize {
        match self {
            Texts::Utf16(texts) => texts.len(),
            Texts::Utf8(texts) => texts.len(),
        }
    }

    /// The room that a text needs which was cut off; 0 where the driver does not tell.
    fn cut_off(&self) -> Option<usize> {
        let (found, unit) = match self {
            Texts::Utf16(texts) => (texts.has_truncated_values()?, 2),
            Texts::Utf8(texts) => (texts.has_truncated_values()?, UTF8),
        };
        Some(found.length().unwrap_or(0).div_ceil(unit))
    }

    /// Calls `take` with each text, or none where it is null or `invalid`.
    fn each(
        &self,
        invalid: &mut Vec<usize>,
        mut take: impl FnMut(Option<&str>) -> Result<(), Misfit>,
    ) -> Result<(), Misfit> {
        let mut bytes = Vec::new();
        // The iterator takes for granted that nothing is damaged.
        for row in 0..self.len() {
            let buffer = &mut bytes;
            let text = match self {
                Texts::Utf16(texts) => texts.get(row).map(move |units| decode(units, buffer)),
                Texts::Utf8(texts) => texts.get(row).map(decode_utf8),
            };
            if text == Some(None) {
                invalid.push(row);
            }
            take(text.flatten())?;
        }
        Ok(())
    }
}

fn decode_utf8(bytes: &[u8]) -> Option<&str> {
    std::str::from_utf8(bytes).ok().filter(|text| !text.contains(char::REPLACEMENT_CHARACTER))
}

/// A text in UTF-16, written into `bytes`; none where it is damaged.
fn decode<'a>(units: &[u16], bytes: &'a mut Vec<u8>) -> Option<&'a str> {
    bytes.clear();
    // Most texts are ASCII. These two loops take many units at a time.
    if units.iter().fold(0, |all, unit| all | unit) < 0x80 {
        bytes.extend(units.iter().map(|unit| *unit as u8));
    } else {
        for letter in char::decode_utf16(units.iter().copied()) {
            // Drivers write this character for text that they cannot decode.
            let letter = letter.ok().filter(|letter| *letter != char::REPLACEMENT_CHARACTER)?;
            bytes.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes());
        }
    }
    std::str::from_utf8(bytes).ok()
}

/// A number of at most 15 whole digits. Longer ones, such as ids, may have been rounded.
fn unrounded(number: f64) -> Option<f64> {
    (number.abs() < 1e15).then_some(number)
}

/// A bit of MySQL: a byte from a column, a digit from an expression.
fn boolean(bytes: &[u8]) -> Option<bool> {
    match bytes {
        [0 | b'0'] => Some(false),
        [1 | b'1'] => Some(true),
        _ => None,
    }
}

fn calendar(year: i16, month: u16, day: u16) -> Option<NaiveDate> {
    NaiveDate::from_ymd_opt(year.into(), month.into(), day.into())
}

/// Days since 1970.
fn day(date: &Date) -> Option<i32> {
    let days = calendar(date.year, date.month, date.day)? - NaiveDate::default();
    i32::try_from(days.num_days()).ok()
}

/// Microseconds since 1970; none where the time has a finer part.
fn time(time: &Timestamp) -> Option<i64> {
    let day = calendar(time.year, time.month, time.day)?;
    let (hour, minute, second) = (time.hour.into(), time.minute.into(), time.second.into());
    let at: NaiveDateTime = day.and_hms_nano_opt(hour, minute, second, time.fraction)?;
    time.fraction.is_multiple_of(1000).then(|| at.and_utc().timestamp_micros())
}

/// A decimal number by its digits; none where it has more than its column should.
fn decimal(text: &str, precision: u8, scale: i8) -> Option<i128> {
    let (mut number, mut behind, mut point) = (0i128, 0i8, false);
    let (negative, digits) = text.strip_prefix('-').map_or((false, text), |digits| (true, digits));
    for byte in digits.bytes() {
        match byte {
            b'.' if !point => point = true,
            digit @ b'0'..=b'9' => {
                behind += i8::from(point);
                number = number.checked_mul(10)?.checked_add(i128::from(digit - b'0'))?;
            }
            _ => return None,
        }
    }
    let missing = u32::try_from(scale - behind).ok()?;
    let number = number.checked_mul(10i128.checked_pow(missing)?)?;
    let fits = !digits.is_empty() && number < 10i128.pow(precision.into());
    fits.then_some(if negative { -number } else { number })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wide(text: &str) -> Vec<u16> {
        text.encode_utf16().collect()
    }

    #[test]
    fn decimals_are_kept_exactly_or_not_at_all() {
        let of = |text: &str| decimal(text, 5, 2);
        assert_eq!(
            (of("5.6"), of("-12"), of(".05"), of("999.99")),
            (Some(560), Some(-1200), Some(5), Some(99999))
        );
        for text in ["1.234", "1000", "NaN", "", "1e3", "1.2.3"] {
            assert_eq!(of(text), None, "{text}");
        }
    }

    #[test]
    fn a_long_number_of_oracle_does_not_fit_a_float() {
        assert_eq!(Form::Float64.in_dialect(Dialect::Oracle), Form::Number);
        assert!(unrounded(999_999_999_999_999.0).is_some());
        assert!(unrounded(1e15).is_none() && unrounded(-1e17).is_none());
    }

    #[test]
    fn damaged_text_is_found() {
        let mut bytes = Vec::new();
        for text in ["", "Zhang", "张伟 😀"] {
            assert_eq!(decode(&wide(text), &mut bytes), Some(text));
        }
        for damaged in [&[0xd800, 0x41][..], &wide("a\u{fffd}")] {
            assert_eq!(decode(damaged, &mut bytes), None);
        }
    }

    #[test]
    fn days_that_never_come_are_no_dates() {
        let date = |year, month, day| Date { year, month, day };
        assert_eq!(day(&date(1970, 1, 2)), Some(1));
        assert_eq!(day(&date(0, 0, 0)), None);
        assert_eq!(day(&date(2023, 2, 29)), None);
    }
}
