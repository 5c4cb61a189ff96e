//! Writes the variables and values of a statistical package as CSV.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;

use chrono::{Datelike, NaiveDate, NaiveTime, TimeDelta};
use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_deid_core::csv::encoding::Encoding;

use super::{Fault, damaged};
use crate::formats::Format;
use crate::packing::{ANY, RATIO};
use crate::source::{Source, invalid};
use crate::spool::Spool;

/// A column. Its texts are in the encoding of the file.
pub(super) struct Variable {
    pub(super) name: Vec<u8>,
    pub(super) label: Vec<u8>,
    pub(super) meaning: Meaning,
}

/// What the numbers of a column stand for.
#[derive(Clone, Copy)]
pub(super) enum Meaning {
    Number,
    /// A code that is shown with leading zeros, up to this width.
    Padded(u8),
    /// Units of so many milliseconds since a day.
    Date(NaiveDate, f64),
    DateTime(NaiveDate, f64),
    /// Seconds since midnight.
    Time,
    /// Weeks, months, quarters or half-years since 1960, with so many to a year.
    Period(i32),
}

/// The epoch of SAS and Stata.
pub(super) const EPOCH: NaiveDate = NaiveDate::from_ymd_opt(1960, 1, 1).expect("a valid date");
pub(super) const SECOND: f64 = 1000.0;
pub(super) const DAY: f64 = 86_400.0 * SECOND;

/// A table while it is written, cell by cell.
pub(super) struct Table {
    /// The encoding, if the file states it.
    pub(super) encoding: Option<Encoding>,
    variables: Vec<Variable>,
    out: BufWriter<File>,
    column: usize,
    record: u64,
    /// The bytes that may still be written.
    budget: u64,
    /// Texts that are not ASCII, from which the encoding is detected.
    sample: Vec<u8>,
}

impl Table {
    /// Writes the header of a table from a file of `size` bytes.
    pub(super) fn new(variables: Vec<Variable>, size: u64) -> io::Result<Table> {
        if variables.is_empty() {
            return Err(damaged(()));
        }
        let texts: Vec<_> = variables
            .iter()
            .map(|variable| (variable.name.clone(), variable.label.clone()))
            .collect();
        let mut table = Table {
            encoding: None,
            variables,
            out: BufWriter::new(tempfile::tempfile()?),
            column: 0,
            record: 0,
            budget: size.saturating_mul(RATIO).saturating_add(ANY),
            sample: Vec::new(),
        };
        for (name, label) in texts {
            table.text(&name)?;
            table.add_to_sample(&label);
        }
        Ok(table)
    }

    /// Writes the next cell, without its padding.
    pub(super) fn text(&mut self, text: &[u8]) -> io::Result<()> {
        let end = text.iter().rposition(|byte| !matches!(byte, b' ' | 0));
        let text = &text[..end.map_or(0, |last| last + 1)];
        let budget = self.budget.checked_sub(text.len() as u64 + 1);
        self.budget = budget.ok_or_else(|| invalid(Fault::TooLarge))?;
        self.add_to_sample(text);
        if text.iter().any(|byte| b",\"\r\n".contains(byte)) {
            // Two adjacent pieces leave a doubled mark between them.
            for piece in text.split(|byte| *byte == b'"') {
                self.out.write_all(&[b"\"", piece, b"\""].concat())?;
            }
        } else {
            self.out.write_all(text)?;
        }
        self.column = (self.column + 1) % self.variables.len();
        self.record += u64::from(self.column == 0);
        self.out.write_all(if self.column == 0 { b"\n" } else { b"," })
    }

    /// Writes the next cell. A missing value leaves it empty.
    pub(super) fn number(&mut self, number: Option<f64>) -> io::Result<()> {
        let Some(number) = number.filter(|number| number.is_finite()) else {
            return self.text(b"");
        };
        let text = self.variables[self.column].meaning.format(number);
        let fault = Fault::Date { record: self.record, column: self.column + 1 };
        self.text(text.ok_or_else(|| invalid(fault))?.as_bytes())
    }

    pub(super) fn finish(self, path: PathBuf, name: String) -> io::Result<Source> {
        let encoding = self.encoding.unwrap_or_else(|| match std::str::from_utf8(&self.sample) {
            Ok(_) => Encoding::Utf8,
            Err(_) => Dialect::detect(&self.sample, true, Hints::default())
                .map_or(Encoding::Other(encoding_rs::WINDOWS_1252), |dialect| dialect.encoding),
        });
        let decoder = match encoding {
            Encoding::Utf8 => encoding_rs::UTF_8,
            Encoding::Gb18030 => encoding_rs::GB18030,
            Encoding::Other(other) => other,
        };
        let decode = |text: &[u8]| decoder.decode_without_bom_handling(text).0.trim().to_owned();
        let labels =
            self.variables.iter().map(|variable| (decode(&variable.name), decode(&variable.label)));
        let labels = labels.filter(|(_, label)| !label.is_empty()).collect();
        let text = self.out.into_inner().map_err(io::IntoInnerError::into_error)?;
        let source = Source::new(path, name, Format::Csv, text.metadata()?.len());
        let (text, encoding) = (Some(Spool::new(text)), Some(encoding));
        Ok(Source { text, encoding, labels, is_converted: true, ..source })
    }

    fn add_to_sample(&mut self, text: &[u8]) {
        if !text.is_ascii() && self.sample.len() < 128 << 10 {
            self.sample.extend(text.iter().chain(b"\n"));
        }
    }
}

impl Meaning {
    /// The text of a number; `None` for a date outside the years 1 to 9999.
    fn format(self, number: f64) -> Option<String> {
        let moment = |epoch: NaiveDate, unit: f64| {
            let since = TimeDelta::try_milliseconds((number * unit).round() as i64)?;
            let moment = epoch.and_time(NaiveTime::MIN).checked_add_signed(since)?;
            (1..=9999).contains(&moment.year()).then_some(moment)
        };
        Some(match self {
            Meaning::Date(epoch, unit) => moment(epoch, unit)?.date().to_string(),
            Meaning::DateTime(epoch, unit) => moment(epoch, unit)?.to_string(),
            Meaning::Time if (0.0..86_400.0).contains(&number) => {
                moment(EPOCH, SECOND)?.time().to_string()
            }
            Meaning::Period(per_year) => {
                let year = 1960 + (number as i32).div_euclid(per_year);
                let period = (number as i32).rem_euclid(per_year);
                let first_day = match per_year {
                    52 => NaiveDate::from_yo_opt(year, (period * 7 + 1) as u32),
                    _ => NaiveDate::from_ymd_opt(year, (period * 12 / per_year + 1) as u32, 1),
                };
                first_day.filter(|_| (1..=9999).contains(&year))?.to_string()
            }
            Meaning::Padded(width) => format!("{number:0width$}", width = usize::from(width)),
            Meaning::Number | Meaning::Time => number.to_string(),
        })
    }
}
