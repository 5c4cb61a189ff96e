//! Copies some rows and columns of delimited text, with the bytes of their cells unchanged.

use std::io::{self, BufWriter, Read, Write};

use medveil_deid_core::csv::rows::split;
use medveil_scratch::Spool;

use crate::formats::MAX_RECORD;
use crate::spool::SpoolFile;

/// What becomes of a row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RowFate {
    Copied,
    /// It leaves a blank line, so that the rows below keep their numbers.
    Emptied,
    Removed,
}

/// A copy, and what it lacks.
pub(crate) struct Cut {
    pub(crate) text: SpoolFile,
    /// The number of rows with values that were left out, and that of all such values.
    pub(crate) rows: u64,
    pub(crate) values: u64,
}

/// Copies the columns that `has_column` accepts. Rows and columns are counted from 0.
pub(crate) fn cut(
    mut input: impl Read,
    delimiter: u8,
    fate: impl Fn(u32) -> RowFate,
    has_column: impl Fn(usize) -> bool,
) -> io::Result<Cut> {
    let mut out = BufWriter::new(Spool::temporary());
    let mut buffer = Vec::new();
    let mut at = 0;
    let mut has_ended = false;
    let mut fields = Vec::new();
    let mut rows = 0;
    let mut values = 0;
    for number in 0.. {
        // With the longest record ahead, the end of the buffer cuts no quoted cell.
        if !has_ended && buffer.len() - at < MAX_RECORD {
            buffer.drain(..std::mem::take(&mut at));
            has_ended = input.by_ref().take(STEP as u64).read_to_end(&mut buffer)? < STEP;
        }
        if at == buffer.len() {
            break;
        }
        let row = &buffer[at..];
        at += split(row, delimiter, &mut fields);

        let fate = fate(number);
        let values_before = values;
        let mut is_first = true;
        for (column, field) in fields.iter().enumerate() {
            let cell = &row[field.clone()];
            if fate != RowFate::Copied || !has_column(column) {
                values += u64::from(!matches!(cell.trim_ascii(), b"" | b"\"\""));
                continue;
            }
            if !std::mem::take(&mut is_first) {
                out.write_all(&[delimiter])?;
            }
            out.write_all(cell)?;
        }
        rows += u64::from(fate != RowFate::Copied && values > values_before);
        if fate != RowFate::Removed {
            out.write_all(b"\n")?;
        }
    }
    let text = out.into_inner().map_err(io::IntoInnerError::into_error)?.finish()?;
    Ok(Cut { text: SpoolFile::new(text), rows, values })
}

/// The number of bytes that are read at once.
const STEP: usize = 2 * MAX_RECORD;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_keep_their_bytes_and_what_is_lost_is_counted() {
        let text = "title\r\nid;note;x\r\n007;\"a;\nb\";1\r\n;;\r\n8;c;2\r\n9;d";
        let fate = |row| match row {
            0 => RowFate::Emptied,
            3 | 4 => RowFate::Removed,
            _ => RowFate::Copied,
        };
        let cut = cut(text.as_bytes(), b';', fate, |column| column < 2).unwrap();
        let copy = io::read_to_string(cut.text.open()).unwrap();
        assert_eq!(copy, "\nid;note\n007;\"a;\nb\"\n9;d\n");
        assert_eq!((cut.rows, cut.values), (2, 6));
    }
}
