//! Stata data sets (`.dta`).

use std::io::{self, BufReader};

use dta::stata::dta::dta_reader::DtaReader;
use dta::stata::dta::long_string_table::LongStringTable;
use dta::stata::dta::value::Value;
use medveil_scratch::Content;

use super::table::{DAY, EPOCH, NumberMeaning, TableBuilder, Variable};
use super::{bytes, damaged};

/// The most variables that Stata allows.
const MAX_VARIABLES: u32 = 120_000;

pub(super) fn read(open: &dyn Fn() -> io::Result<Content>) -> io::Result<TableBuilder> {
    let begin = || {
        let reader = DtaReader::new()
            .encoding(encoding_rs::WINDOWS_1252)
            .from_reader(BufReader::new(open()?));
        let reader = reader.read_header().map_err(damaged)?;
        if reader.header().variable_count() > MAX_VARIABLES {
            return Err(damaged(()));
        }
        reader.read_schema().map_err(damaged)
    };
    // Long strings follow the records that refer to them.
    let (reader, mut long_strings) = (begin()?, LongStringTable::for_reading());
    if reader.header().release().supports_long_strings() {
        let mut reader = reader.seek_long_strings().map_err(damaged)?;
        reader.read_remaining_into(&mut long_strings).map_err(damaged)?;
    }
    let mut reader = begin()?;
    reader.skip_to_end().map_err(damaged)?;
    let mut reader = reader.into_record_reader().map_err(damaged)?;
    let variables = reader.schema().variables().iter().map(|variable| Variable {
        name: bytes(variable.name()).into(),
        label: bytes(variable.label()).into(),
        meaning: meaning(variable.format()),
        correction: None,
    });
    let mut table = TableBuilder::new(variables.collect(), open()?.size()?)?;
    while let Some(record) = reader.read_record().map_err(damaged)? {
        for value in record.values() {
            match value {
                Value::Byte(number) => table.number(number.present().map(f64::from)),
                Value::Int(number) => table.number(number.present().map(f64::from)),
                Value::Long(number) => table.number(number.present().map(f64::from)),
                Value::Float(number) => table.number(number.present().and_then(widen)),
                Value::Double(number) => table.number(number.present()),
                Value::String(text) => table.text(&bytes(text)),
                Value::LongStringRef(reference) => match long_strings.get(reference) {
                    Some(text) => table.text(text.data()),
                    None if reference.variable() == 0 => table.text(b""),
                    None => Err(damaged(())),
                },
            }?;
        }
    }
    Ok(table)
}

/// Keeps 5.1 from becoming 5.099999904632568.
fn widen(number: f32) -> Option<f64> {
    if number.fract() == 0.0 { Some(number.into()) } else { number.to_string().parse().ok() }
}

fn meaning(format: &str) -> NumberMeaning {
    let format = format.trim_start_matches(['%', '-']);
    match format.as_bytes() {
        [b't', b'd', ..] | [b'd', ..] => NumberMeaning::Date(EPOCH, DAY),
        [b't', b'c' | b'C', ..] => NumberMeaning::DateTime(EPOCH, 1.0),
        [b't', b'w', ..] => NumberMeaning::Period(52),
        [b't', b'm', ..] => NumberMeaning::Period(12),
        [b't', b'q', ..] => NumberMeaning::Period(4),
        [b't', b'h', ..] => NumberMeaning::Period(2),
        [b'0', ..] => {
            let width = format.strip_suffix(".0f").and_then(|width| width.parse().ok());
            width.map_or(NumberMeaning::Number, NumberMeaning::Padded)
        }
        _ => NumberMeaning::Number,
    }
}
