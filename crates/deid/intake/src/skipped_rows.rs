//! Finds the rows of a table's file that its reader passes over.

use std::io::Read as _;
use std::ops::ControlFlow;

use medveil_deid_core::csv::dialect::{Dialect, said_delimiter};
use medveil_deid_core::csv::encoding::{TextReader, replace_returns};
use medveil_deid_core::csv::rows;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;

use crate::error::DatasetError;
use crate::format::Format;
use crate::skipped::{Part, Skipped};
use crate::source::Source;

impl Source {
    /// The rows with text that the table's reader takes for neither a header nor a record. They are
    /// found by comparing the file with its records, so no rule of that reader is repeated here.
    pub fn skipped_rows(&self, job: &Job<'_>) -> Result<Vec<Skipped>, DatasetError> {
        if self.format != Format::Csv {
            return Ok(Vec::new());
        }
        let fail = |error| DatasetError::Table { file: self.path.display().to_string(), error };
        let mut lines = (1..).zip(self.raw_rows(job).map_err(fail)?);
        let (mut header, mut others) = (None, Vec::new());
        self.read_rows(job, &mut |cells| {
            let record = letters(&cells.concat());
            if header.is_none() {
                header = Some(record);
            } else if !record.is_empty() {
                others.extend(lines.by_ref().take_while(|(_, line)| letters(line) != record));
            }
            ControlFlow::Continue(())
        })?;
        let (mut skipped, mut is_below_header) = (Vec::new(), false);
        for (row, line) in others.into_iter().chain(lines) {
            let own = letters(&line);
            if header.as_ref() == Some(&own) {
                is_below_header = true;
            } else if !own.is_empty() {
                let part = if is_below_header { Part::Remark(row) } else { Part::Title(row) };
                skipped.push(Skipped::row(self.path.clone(), part, line));
            }
        }
        Ok(skipped)
    }

    /// Every row of delimited text, with commas between its cells. A `sep=;` line is empty.
    fn raw_rows(&self, job: &Job<'_>) -> Result<impl Iterator<Item = String> + use<>, TableError> {
        const HEAD: usize = 1 << 20;
        let (mut file, mut head, mut text) = (self.content()?, Vec::new(), Vec::new());
        let is_whole = file.by_ref().take(HEAD as u64).read_to_end(&mut head)? < HEAD;
        let dialect = Dialect::detect(&head, is_whole, self.hints(job.hints))?;
        TextReader::new(file, head, dialect.encoding).read_to_end(&mut text)?;
        if dialect.around.returns {
            replace_returns(&mut text);
        }
        let (mut at, mut fields) = (dialect.mark_len(), Vec::new());
        let mut is_directive = said_delimiter(&text[at..]).is_some();
        Ok(std::iter::from_fn(move || {
            let rest = Some(&text[at..]).filter(|rest| !rest.is_empty())?;
            at += rows::split(rest, dialect.delimiter, &mut fields);
            if std::mem::take(&mut is_directive) {
                fields.clear();
            }
            let encoding = dialect.encoding.released();
            let cells = fields.drain(..).map(|field| rows::cell(&rest[field], encoding));
            Some(cells.collect::<Vec<_>>().join(","))
        }))
    }
}

/// What stays the same of a row, however it is quoted and trimmed.
fn letters(row: &str) -> String {
    row.chars().filter(|letter| letter.is_alphanumeric()).collect()
}
