//! Writes a CSV file with the labels that a search has chosen.

use std::io::Write;

use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::RawBlock;
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::csv::write::{neutralised, write_field};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::pipeline;
use medveil_deid_core::search::Recoding;
use sha2::{Digest, Sha256};

use super::formulas::has_sign;
use super::reader::CsvReader;
use super::writer::write_error;
use crate::execute::is_empty;
use crate::recode::{Recoded, RoleIndices, Roles, encode, is_suppressed, labels};

/// Writes a generalised CSV file. `recoding` gives the quasi-identifiers, dropped columns are left
/// out, and all others leave unchanged, except that formulas get a leading apostrophe.
///
/// # Errors
/// The first fault in source order, with its place. The output is incomplete then, and the caller
/// must throw it away.
pub(crate) fn recode(
    CsvReader(mut opened): CsvReader,
    output: &mut dyn Write,
    roles: &Roles,
    recoding: &Recoding,
    job: &Job<'_>,
) -> Result<Recoded, TableError> {
    let dialect = opened.dialect;
    let places = roles.places(&opened.names)?;
    let columns = opened.names.len();
    let parts = RecordPart::of_columns(columns, &places);
    let writer =
        RecodedWriter { roles, places: &places, recoding, dialect: &dialect, parts: &parts };
    let mut hash = Sha256::new();
    let mut recoded = Recoded {
        rows: 0,
        suppressed_rows: 0,
        empty_rows: 0,
        output_sha256: [0; 32],
        format: String::new(),
    };
    let mut write = |bytes: &[u8]| {
        hash.update(bytes);
        output.write_all(bytes).map_err(write_error)
    };
    write(&b"\xef\xbb\xbf"[..dialect.mark_len()])?;
    if let Some(header) = &opened.header {
        write(&writer.header(header, columns)?)?;
    }
    pipeline::run(
        job.width(),
        || opened.next_block(job),
        |raw: RawBlock| {
            let size = raw.bytes.len() as u64;
            let block = Block::parse(&raw, &dialect, Some(columns))?;
            let (out, suppressed, empty) = writer.records(&block)?;
            Ok((out, suppressed, empty, block.records() as u64, size))
        },
        |(out, suppressed, empty, rows, size)| {
            recoded.rows += rows - empty;
            recoded.suppressed_rows += suppressed;
            recoded.empty_rows += empty;
            (job.progress)(size);
            write(&out)
        },
    )?;
    output.flush().map_err(write_error)?;
    recoded.output_sha256 = hash.finalize().into();
    recoded.format = opened.describe();
    Ok(recoded)
}

/// A part of a released record.
#[derive(Clone, Copy)]
enum RecordPart {
    /// Neighbouring columns that are copied, from the first to the last.
    Copied(usize, usize),
    /// A quasi-identifier: its column, and its place among the quasi-identifiers.
    New(usize, usize),
}

impl RecordPart {
    /// The parts of a record of so many columns.
    fn of_columns(columns: usize, places: &RoleIndices) -> Vec<RecordPart> {
        let mut parts = Vec::new();
        for column in (0..columns).filter(|column| !places.dropped.contains(column)) {
            match (places.quasi_identifiers.iter().position(|c| *c == column), parts.last_mut()) {
                (Some(at), _) => parts.push(RecordPart::New(column, at)),
                (None, Some(RecordPart::Copied(_, last))) if *last + 1 == column => *last = column,
                (None, _) => parts.push(RecordPart::Copied(column, column)),
            }
        }
        parts
    }
}

struct RecodedWriter<'a> {
    roles: &'a Roles,
    places: &'a RoleIndices,
    recoding: &'a Recoding,
    dialect: &'a Dialect,
    parts: &'a [RecordPart],
}

impl RecodedWriter<'_> {
    fn header(&self, header: &[u8], columns: usize) -> Result<Vec<u8>, TableError> {
        let raw = RawBlock::of_record(header);
        let block = Block::parse(&raw, self.dialect, Some(columns))?;
        let mut out = Vec::with_capacity(header.len());
        self.record(&block, 0, None, &mut out);
        Ok(out)
    }

    /// The records of a block as they are written, the number of suppressed records, and the number
    /// of records left out for lack of any value.
    fn records(&self, block: &Block<'_>) -> Result<(Vec<u8>, u64, u64), TableError> {
        let encoded = encode(self.roles, self.places, block, block.first_record + 1);
        let encoded = encoded.map_err(|error| block.locate(error))?;
        let size: usize = (0..block.records()).map(|r| block.record(r).len()).sum();
        let (mut out, mut suppressed, mut empty) = (Vec::with_capacity(size + size / 8), 0, 0);
        let mut new: Vec<&str> = Vec::new();
        let mut last = None;
        for (r, codes) in encoded.records(self.places.quasi_identifiers.len()).enumerate() {
            if codes.is_none() && is_empty(block, r, block.columns()) {
                empty += 1;
                continue;
            }
            // Neighbouring records often agree.
            if last != Some(codes) {
                labels(self.recoding, codes, &mut new);
                last = Some(codes);
            }
            suppressed += u64::from(is_suppressed(&new));
            self.record(block, r, Some(&new), &mut out);
        }
        Ok((out, suppressed, empty))
    }

    /// Appends one record, with `new` quasi-identifiers if there are any.
    fn record(&self, block: &Block<'_>, r: usize, new: Option<&[&str]>, out: &mut Vec<u8>) {
        let alone = block.columns() - self.places.dropped.len() == 1;
        let copy = |column: usize, out: &mut Vec<u8>| match neutralised(block.text(r, column)) {
            Some(safe) => write_field(&safe, self.dialect, alone, out),
            None => out.extend_from_slice(block.raw_field(r, column)),
        };
        for (i, part) in self.parts.iter().enumerate() {
            if i > 0 {
                out.push(self.dialect.delimiter);
            }
            match (*part, new) {
                (RecordPart::New(_, at), Some(new)) => {
                    let safe = has_sign(new[at]).then(|| neutralised(new[at])).flatten();
                    write_field(safe.as_deref().unwrap_or(new[at]), self.dialect, alone, out);
                }
                (RecordPart::New(column, _), None) => copy(column, out),
                (RecordPart::Copied(first, last), _)
                    if (first..=last).any(|column| has_sign(block.text(r, column))) =>
                {
                    for column in first..=last {
                        out.extend((column > first).then_some(self.dialect.delimiter));
                        copy(column, out);
                    }
                }
                (RecordPart::Copied(first, last), _) => {
                    out.extend_from_slice(block.raw_fields(r, first, last))
                }
            }
        }
        out.extend_from_slice(block.line_end(r));
    }
}
