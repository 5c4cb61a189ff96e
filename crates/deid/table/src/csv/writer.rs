//! Encodes a released table as delimited text, in the dialect of its source.

use std::io::Write;

use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::RawBlock;
use medveil_deid_core::csv::write::write_field;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::leaf;
use medveil_deid_core::order::Outgoing;

use super::formulas;
use super::reader::CsvReader;
use super::records::RecordWriter;
use crate::bind::Binding;
use crate::shared_facts::Terms;

/// Writes the header of the release of a file with `size` bytes. Returns what encodes the records,
/// and what takes them.
pub(crate) fn begin<'a>(
    reader: &CsvReader,
    size: u64,
    output: &'a mut dyn Write,
    binding: &'a Binding,
    terms: &Terms<'a>,
    job: &Job<'_>,
) -> Result<(RecordWriter<'a>, Outgoing<'a>), TableError> {
    let dialect = reader.0.dialect;
    let mut outgoing = Outgoing::new(output, terms.study.suite());
    let mut missing_end: &[u8] = b"";
    if terms.plan.shuffles() {
        // The output is about as long as the input.
        outgoing = outgoing.shuffled(size, job.memory, terms.beside.scratch);
        missing_end = line_end(reader)?;
    }
    outgoing.head(&b"\xef\xbb\xbf"[..dialect.mark_len()], None).map_err(write_error)?;
    if let Some(header) = &reader.0.header {
        let new = new_header(header, reader, binding, terms)?;
        outgoing.head(&new, Some(leaf(&terms.keys.output_leaves, &new))).map_err(write_error)?;
    }
    Ok((RecordWriter { binding, dialect, missing_end }, outgoing))
}

fn new_header(
    header: &[u8],
    CsvReader(opened): &CsvReader,
    binding: &Binding,
    terms: &Terms<'_>,
) -> Result<Vec<u8>, TableError> {
    let raw = RawBlock::of_record(header);
    let block = Block::parse(&raw, &opened.dialect, Some(opened.names.len()))?;
    let mut out = Vec::with_capacity(header.len());
    let released = (0..binding.columns.len()).filter(|c| binding.is_written(*c));
    for (i, c) in released.enumerate() {
        if i > 0 {
            out.push(opened.dialect.delimiter);
        }
        let appended = (c >= opened.names.len()).then(|| binding.columns[c].finding.name.clone());
        let name = appended.as_deref().unwrap_or_else(|| block.text(0, c));
        match formulas::header(terms, name).or(appended) {
            Some(name) => write_field(&name, &opened.dialect, false, &mut out),
            None => out.extend_from_slice(block.raw_field(0, c)),
        }
    }
    out.extend_from_slice(block.line_end(0));
    Ok(out)
}

/// The line end of the file. A last record without one gets it when records change their order.
fn line_end(reader: &CsvReader) -> Result<&'static [u8], TableError> {
    let has_return = |record: &[u8]| record.ends_with(b"\r\n");
    let has_return = match &reader.0.header {
        Some(header) => has_return(header),
        None => reader
            .first_block()?
            .is_some_and(|block| block.records() > 0 && has_return(block.record(0))),
    };
    Ok(if has_return { b"\r\n" } else { b"\n" })
}

pub(crate) fn write_error(error: std::io::Error) -> TableError {
    TableError::new(Trouble::Write(error))
}
