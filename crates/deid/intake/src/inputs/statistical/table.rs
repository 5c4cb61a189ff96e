//! Writes the variables and values of a statistical package as CSV.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Write};
use std::ops::RangeInclusive;
use std::path::PathBuf;

use chrono::{Datelike, NaiveDate, NaiveTime, TimeDelta};
use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_deid_core::csv::encoding::Encoding;
use medveil_scratch::Spool;

use super::{ReadFault, damaged};
use crate::format::Format;
use crate::packing::{ANY, RATIO};
use crate::source::Source;
use crate::source_error::invalid;
use crate::spool::SpoolFile;

/// A column. Its texts are in the encoding of the file.
pub(super) struct Variable {
    pub(super) name: Vec<u8>,
    pub(super) label: Vec<u8>,
    pub(super) meaning: NumberMeaning,
    pub(super) correction: Option<Correction>,
}

/// What a run changes in a column before it reads the table.
pub(super) enum Correction {
    /// Its numbers are dates.
    Meaning(NumberMeaning),
    /// The file declares that these numbers or texts stand for missing values.
    MissingNumbers(Vec<RangeInclusive<f64>>),
    MissingTexts(Vec<Vec<u8>>),
}

/// What the numbers of a column stand for.
#[derive(Clone, Copy)]
pub(super) enum NumberMeaning {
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
pub(super) struct TableBuilder {
    /// The encoding, if the file states it.
    pub(super) encoding: Option<Encoding>,
    variables: Vec<Variable>,
    out: Spool,
    /// The same table with the corrections of its variables, if there are any.
    corrected: Option<Spool>,
    column: usize,
    record: u64,
    /// The bytes that may still be written.
    budget: u64,
    /// Texts that are not ASCII, from which the encoding is detected.
    sample: Vec<u8>,
}

impl TableBuilder {
    /// Writes the header of a table from a file of `size` bytes.
    pub(super) fn new(variables: Vec<Variable>, size: u64) -> io::Result<TableBuilder> {
        if variables.is_empty() {
            return Err(damaged(()));
        }
        let texts: Vec<_> = variables
            .iter()
            .map(|variable| (variable.name.clone(), variable.label.clone()))
            .collect();
        let is_corrected = variables.iter().any(|variable| variable.correction.is_some());
        let mut table = TableBuilder {
            encoding: None,
            corrected: is_corrected.then(Spool::temporary),
            variables,
            out: Spool::temporary(),
            column: 0,
            record: 0,
            budget: size.saturating_mul(RATIO).saturating_add(ANY),
            sample: Vec::new(),
        };
        for (name, label) in texts {
            table.cell(unpadded(&name), unpadded(&name))?;
            table.add_to_sample(&label);
        }
        Ok(table)
    }

    /// Writes the next cell, without its padding.
    pub(super) fn text(&mut self, text: &[u8]) -> io::Result<()> {
        let text = unpadded(text);
        let is_missing = matches!(
            &self.variables[self.column].correction,
            Some(Correction::MissingTexts(codes)) if codes.iter().any(|code| unpadded(code) == text)
        );
        self.cell(text, if is_missing { b"" } else { text })
    }

    /// Writes the next cell. A missing value leaves it empty.
    pub(super) fn number(&mut self, number: Option<f64>) -> io::Result<()> {
        let Some(number) = number.filter(|number| number.is_finite()) else {
            return self.cell(b"", b"");
        };
        let Variable { meaning, correction, .. } = &self.variables[self.column];
        let fault = ReadFault::Date { record: self.record, column: self.column + 1 };
        let text = meaning.format(number).ok_or_else(|| invalid(fault))?;
        let corrected = match correction {
            // A number beyond the years 1 to 9999 is nobody's date, and stays.
            Some(Correction::Meaning(meaning)) => meaning.format(number),
            Some(Correction::MissingNumbers(codes)) => {
                codes.iter().any(|code| code.contains(&number)).then(String::new)
            }
            _ => None,
        };
        self.cell(text.as_bytes(), corrected.as_ref().unwrap_or(&text).as_bytes())
    }

    fn cell(&mut self, text: &[u8], corrected: &[u8]) -> io::Result<()> {
        let budget = self.budget.checked_sub(text.len() as u64 + 1);
        self.budget = budget.ok_or_else(|| invalid(ReadFault::TooLarge))?;
        self.add_to_sample(text);
        self.column = (self.column + 1) % self.variables.len();
        self.record += u64::from(self.column == 0);
        let end = if self.column == 0 { b'\n' } else { b',' };
        write_field(&mut self.out, text, end)?;
        self.corrected.as_mut().map_or(Ok(()), |out| write_field(out, corrected, end))
    }

    pub(super) fn finish(self, path: PathBuf, name: String) -> io::Result<Source> {
        let encoding = self.encoding.unwrap_or_else(|| match std::str::from_utf8(&self.sample) {
            Ok(_) => Encoding::Utf8,
            Err(_) => Dialect::detect(&self.sample, true, Hints::default())
                .map_or(Encoding::Other(encoding_rs::WINDOWS_1252), |dialect| dialect.encoding),
        });
        let labels = self.labels(encoding);
        let uncut = self.encoding.is_none().then(|| encoding_despite_cuts(&self.sample)).flatten();
        let uncut = uncut.map(|encoding| {
            let whole =
                |label: String| label.trim_end_matches(char::REPLACEMENT_CHARACTER).to_owned();
            (
                encoding,
                self.labels(encoding)
                    .into_iter()
                    .map(|(name, label)| (name, whole(label)))
                    .collect(),
            )
        });
        let text = self.out.finish()?;
        let source = Source::new(path, name, Format::Csv, text.size()?);
        let (text, encoding) = (Some(SpoolFile::new(text)), Some(encoding));
        let corrected = self.corrected.map(Spool::finish).transpose()?.map(SpoolFile::new);
        Ok(Source { text, encoding, labels, uncut, corrected, is_converted: true, ..source })
    }

    fn labels(&self, encoding: Encoding) -> BTreeMap<String, String> {
        let decoder = match encoding {
            Encoding::Utf8 => encoding_rs::UTF_8,
            Encoding::Gb18030 => encoding_rs::GB18030,
            Encoding::Other(other) => other,
        };
        let decode = |text: &[u8]| decoder.decode_without_bom_handling(text).0.trim().to_owned();
        let labels =
            self.variables.iter().map(|variable| (decode(&variable.name), decode(&variable.label)));
        labels.filter(|(_, label)| !label.is_empty()).collect()
    }

    fn add_to_sample(&mut self, text: &[u8]) {
        if !text.is_ascii() && self.sample.len() < 128 << 10 {
            self.sample.extend(text.iter().chain(b"\n"));
        }
    }
}

fn unpadded(text: &[u8]) -> &[u8] {
    let end = text.iter().rposition(|byte| !matches!(byte, b' ' | 0));
    &text[..end.map_or(0, |last| last + 1)]
}

/// Writes a CSV field, and the byte that ends it.
fn write_field(out: &mut impl Write, text: &[u8], end: u8) -> io::Result<()> {
    if text.iter().any(|byte| b",\"\r\n".contains(byte)) {
        // Two adjacent pieces leave a doubled mark between them.
        for piece in text.split(|byte| *byte == b'"') {
            out.write_all(&[b"\"", piece, b"\""].concat())?;
        }
    } else {
        out.write_all(text)?;
    }
    out.write_all(&[end])
}

/// The encoding of texts, one a line, some of which end inside a character. Fields have a fixed
/// number of bytes, and writers cut longer texts there. `None` if no text is cut.
fn encoding_despite_cuts(sample: &[u8]) -> Option<Encoding> {
    if std::str::from_utf8(sample).is_ok() {
        return None;
    }
    let lines = || sample.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end);
    let is_utf8 = |line: &[u8]| {
        std::str::from_utf8(line).err().is_none_or(|error| error.error_len().is_none())
    };
    // A Latin-1 `é` at the end also looks like the start of a character.
    let has_whole_character = sample.utf8_chunks().any(|chunk| !chunk.valid().is_ascii());
    if lines().all(is_utf8) && has_whole_character {
        return Some(Encoding::Utf8);
    }
    // Chinese characters have two bytes each in GBK.
    let is_cut = |line: &[u8]| {
        let high = line.iter().rev().take_while(|byte| !byte.is_ascii()).count();
        high >= 5 && high % 2 == 1
    };
    let whole = lines().map(|line| &line[..line.len() - usize::from(is_cut(line))]);
    let whole = whole.collect::<Vec<_>>().join(&b'\n');
    let detected = Dialect::detect(&whole, true, Hints::default()).ok()?.encoding;
    (lines().any(is_cut) && detected == Encoding::Gb18030).then_some(detected)
}

/// Reads a table with its [`Correction`]s, and in the encoding that a cut character has hidden,
/// without the fragments.
pub(crate) fn repair_text(source: &mut Source) -> io::Result<()> {
    if let Some(text) = source.corrected.take() {
        (source.size, source.text) = (text.size()?, Some(text));
    }
    let Some((encoding, labels)) = source.uncut.take() else { return Ok(()) };
    if encoding == Encoding::Utf8 {
        let mut out = Spool::temporary();
        for line in BufReader::new(source.content()?).split(b'\n') {
            line?.utf8_chunks().try_for_each(|chunk| out.write_all(chunk.valid().as_bytes()))?;
            out.write_all(b"\n")?;
        }
        let text = out.finish()?;
        (source.size, source.text) = (text.size()?, Some(SpoolFile::new(text)));
    }
    (source.encoding, source.labels) = (Some(encoding), labels);
    Ok(())
}

impl NumberMeaning {
    /// The text of a number; `None` for a date outside the years 1 to 9999.
    fn format(self, number: f64) -> Option<String> {
        let moment = |epoch: NaiveDate, unit: f64| {
            let since = TimeDelta::try_milliseconds((number * unit).round() as i64)?;
            let moment = epoch.and_time(NaiveTime::MIN).checked_add_signed(since)?;
            (1..=9999).contains(&moment.year()).then_some(moment)
        };
        Some(match self {
            NumberMeaning::Date(epoch, unit) => moment(epoch, unit)?.date().to_string(),
            NumberMeaning::DateTime(epoch, unit) => moment(epoch, unit)?.to_string(),
            NumberMeaning::Time if (0.0..86_400.0).contains(&number) => {
                moment(EPOCH, SECOND)?.time().to_string()
            }
            NumberMeaning::Period(per_year) => {
                let year = 1960 + (number as i32).div_euclid(per_year);
                let period = (number as i32).rem_euclid(per_year);
                let first_day = match per_year {
                    52 => NaiveDate::from_yo_opt(year, (period * 7 + 1) as u32),
                    _ => NaiveDate::from_ymd_opt(year, (period * 12 / per_year + 1) as u32, 1),
                };
                first_day.filter(|_| (1..=9999).contains(&year))?.to_string()
            }
            NumberMeaning::Padded(width) => format!("{number:0width$}", width = usize::from(width)),
            NumberMeaning::Number | NumberMeaning::Time => number.to_string(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cut_character_does_not_change_the_encoding() {
        let cut = [&"入院时的主要诊断".as_bytes()[..22], "\n高血压\n".as_bytes()].concat();
        assert_eq!(encoding_despite_cuts(&cut), Some(Encoding::Utf8));
        assert_eq!(encoding_despite_cuts(b"caf\xe9\n"), None);
    }
}
