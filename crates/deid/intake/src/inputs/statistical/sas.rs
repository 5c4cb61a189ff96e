//! SAS transport files (XPORT versions 5 and 8), which may hold several data sets.

use std::io::{self, BufReader, Read, Seek};

use medveil_scratch::Content;
use sas_xport::sas::xport::{XportReader, XportValue, XportVariable};

use super::table::{Correction, DAY, EPOCH, NumberMeaning, SECOND, TableBuilder, Variable};
use super::{bytes, damaged};

/// Reads all data sets, each with its name.
pub(super) fn read(file: Content) -> io::Result<Vec<(String, TableBuilder)>> {
    let size = file.size()?;
    let reader = XportReader::options()
        .encoding(encoding_rs::WINDOWS_1252)
        .from_reader(BufReader::new(file.try_clone()?));
    let mut next = reader.and_then(XportReader::next_dataset).map_err(damaged)?;
    let (mut tables, mut width) = (Vec::new(), 0);
    while let Some(mut dataset) = next {
        let variables = dataset.schema().variables();
        width = variables.iter().map(|variable| u64::from(variable.value_length())).sum();
        let variables = variables.iter().map(variable).collect();
        let mut table = TableBuilder::new(variables, size)?;
        while let Some(record) = dataset.next_record().map_err(damaged)? {
            for value in record.iter() {
                match value {
                    XportValue::Character(text) => table.text(&bytes(text))?,
                    XportValue::Number(number) => table.number(Some(*number))?,
                }
            }
        }
        tables.push((dataset.schema().dataset_name().to_owned(), table));
        next = dataset.next_dataset().map_err(damaged)?;
    }
    if is_complete(file, width).map_err(damaged)? { Ok(tables) } else { Err(damaged(())) }
}

/// Whether only padding follows the last record of `width` bytes. The format consists of 80-byte
/// cards and does not count its records, so nothing else shows that a file was cut off.
fn is_complete(mut file: Content, width: u64) -> io::Result<bool> {
    file.rewind()?;
    let cards = file.size()?.div_ceil(80);
    let (mut file, mut card, mut data) = (BufReader::new(file), [0; 80], 0u64);
    for _ in 0..cards {
        file.read_exact(&mut card)?;
        data = if card.starts_with(b"HEADER RECORD*******OBS") { 0 } else { data + 80 };
    }
    let start = data.checked_rem(width).and_then(|padding| 80u64.checked_sub(padding));
    Ok(start
        .is_some_and(|start| card[start as usize..].iter().all(|byte| matches!(byte, b' ' | 0))))
}

fn variable(variable: &XportVariable) -> Variable {
    let format = variable.full_format().trim().to_ascii_uppercase();
    let format = format.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.');
    let is_among = |families: &str| families.split(' ').any(|family| format.starts_with(family));
    let meaning = match format {
        "Z" => NumberMeaning::Padded(variable.format_length().min(32) as u8),
        _ if is_among(DATE_TIMES) => NumberMeaning::DateTime(EPOCH, SECOND),
        _ if is_among(DATES) => NumberMeaning::Date(EPOCH, DAY),
        "DAY" | "MONTH" | "QTR" | "YEAR" => NumberMeaning::Date(EPOCH, DAY),
        "TIME" | "TIMEAMPM" | "TOD" | "HHMM" | "E8601TM" | "IS8601TM" => NumberMeaning::Time,
        _ => NumberMeaning::Number,
    };
    let (name, label) = (bytes(variable.full_name()).into(), bytes(variable.full_label()).into());
    let correction = matches!(meaning, NumberMeaning::Number).then(|| rarer_date(format)).flatten();
    Variable { name, label, meaning, correction: correction.map(Correction::Meaning) }
}

/// The meaning of the rarer date formats. A number that is no such date is no fault here.
fn rarer_date(format: &str) -> Option<NumberMeaning> {
    let is_among = |families: &str| families.split(' ').any(|family| format.starts_with(family));
    // International formats begin with a language, as in `DEUDFDD`.
    match format.get(3..) {
        Some("DFDT") => Some(NumberMeaning::DateTime(EPOCH, SECOND)),
        _ if is_among("DTWKDATX DTYYQC DTWEEKV E8601LX B8601LX JDATEYT") => {
            Some(NumberMeaning::DateTime(EPOCH, SECOND))
        }
        Some("DFDD" | "DFDE" | "DFDN" | "DFDWN" | "DFMN" | "DFMY" | "DFWDX" | "DFWKX") => {
            Some(NumberMeaning::Date(EPOCH, DAY))
        }
        _ => is_among(
            "WEEKU WEEKV WEEKW WEEKDAY YYWEEK JULDAY PDJUL QTRR HDATE HEBDATE JDATE JNENGO",
        )
        .then_some(NumberMeaning::Date(EPOCH, DAY)),
    }
}

/// The beginnings of the names of formats.
const DATE_TIMES: &str = "DATETIME DATEAMPM DTDATE DTMONYY DTYEAR MDYAMPM NLDATM EURDFDT E8601DT \
    E8601DN E8601DZ E8601DX B8601DT B8601DN B8601DZ B8601DX IS8601DT IS8601DN IS8601DZ";
const DATES: &str = "DATE DDMMYY MMDDYY YYMM MMYY MONYY YYMON YYQ JULIAN WEEKDAT WORDDAT MONNAME \
    DOWNAME NLDATE EURDF MINGUO NENGO E8601DA B8601DA IS8601DA";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weeks_and_international_formats_are_dates() {
        for format in ["WEEKV", "DEUDFDD", "FRADFWDX", "JULDAY"] {
            assert!(matches!(rarer_date(format), Some(NumberMeaning::Date(..))), "{format}");
        }
        assert!(matches!(rarer_date("DEUDFDT"), Some(NumberMeaning::DateTime(..))));
        assert!(["", "BEST", "COMMA", "PERCENT"].iter().all(|format| rarer_date(format).is_none()));
    }
}
