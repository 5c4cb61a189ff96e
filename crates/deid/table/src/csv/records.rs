//! Writes the records of a block with their new values.

use medveil_columns::EncodedColumn;
use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::csv::write::{is_verbatim, write_field};

use crate::bind::Binding;
use crate::block::{ColumnBlock, NewColumn};
use crate::copy::copy;
use crate::transformed::TransformedBlock;

/// Writes the released records of one block.
pub(super) struct RecordWriter<'a> {
    block: &'a Block<'a>,
    dialect: &'a Dialect,
    pieces: Vec<RecordPiece<'a>>,
}

/// A part of a released record.
enum RecordPiece<'a> {
    /// The first and last of neighbouring columns that leave unchanged. They are copied at once.
    Kept(usize, usize),
    /// A column with new values, none of which needs quotes or another encoding.
    Verbatim(usize, &'a NewColumn),
    /// Another column with new values.
    Escaped(usize, &'a NewColumn),
    /// A recoded column. Its unchanged cells are written like the others, because their quotes
    /// would tell them apart within a class.
    Recoded(usize, &'a NewColumn),
    /// A recoded column in which no old or new value needs quotes or another encoding.
    RecodedVerbatim(&'a EncodedColumn, &'a NewColumn),
}

impl<'a> RecordWriter<'a> {
    pub(super) fn new(
        binding: &Binding,
        (block, columns): (&'a Block<'a>, &'a ColumnBlock),
        done: &'a TransformedBlock,
        dialect: &'a Dialect,
    ) -> Self {
        let released = || (0..binding.columns.len()).filter(|c| binding.is_written(*c));
        // An empty field that is alone in its record has quotes.
        let alone = released().count() == 1;
        let mut pieces = Vec::new();
        for c in released() {
            match (&done.columns[c], pieces.last_mut()) {
                (None, Some(RecordPiece::Kept(_, last))) if *last + 1 == c => *last = c,
                (None, _) => pieces.push(RecordPiece::Kept(c, c)),
                (Some(new), _) if binding.columns[c].level > 0 || binding.is_rewritten(c) => {
                    let old = columns.columns.get(c).filter(|old| {
                        let mut texts = old.values().into_iter().chain([new.text()]);
                        !alone && texts.all(|text| is_verbatim(text, dialect))
                    });
                    pieces.push(match old {
                        Some(old) => RecordPiece::RecodedVerbatim(old, new),
                        None => RecordPiece::Recoded(c, new),
                    });
                }
                (Some(new), _) if !alone && is_verbatim(new.text(), dialect) => {
                    pieces.push(RecordPiece::Verbatim(c, new));
                }
                (Some(new), _) => pieces.push(RecordPiece::Escaped(c, new)),
            }
        }
        RecordWriter { block, dialect, pieces }
    }

    /// Appends a record with its line end.
    pub(super) fn write(&self, record: usize, out: &mut Vec<u8>) {
        let row = self.block.raw_row(record);
        for (i, piece) in self.pieces.iter().enumerate() {
            if i > 0 {
                out.push(self.dialect.delimiter);
            }
            match *piece {
                RecordPiece::Kept(first, last) => copy(row.bytes, row.fields(first, last), out),
                RecordPiece::Verbatim(c, new) => match new.place(record) {
                    Some(place) => copy(new.text().as_bytes(), place, out),
                    None => copy(row.bytes, row.fields(c, c), out),
                },
                RecordPiece::Escaped(c, new) => match new.place(record) {
                    Some(place) => {
                        write_field(&new.text()[place], self.dialect, self.pieces.len() == 1, out);
                    }
                    None => copy(row.bytes, row.fields(c, c), out),
                },
                RecordPiece::RecodedVerbatim(old, new) => match new.place(record) {
                    Some(place) => copy(new.text().as_bytes(), place, out),
                    None => copy(old.value_bytes(), old.place(record), out),
                },
                RecordPiece::Recoded(c, new) => {
                    let text = new.place(record).map(|place| &new.text()[place]);
                    let text = text.unwrap_or_else(|| self.block.text(record, c));
                    write_field(text, self.dialect, self.pieces.len() == 1, out);
                }
            }
        }
        copy(row.bytes, row.line_end(), out);
    }
}
