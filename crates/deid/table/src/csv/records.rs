//! Notes how the cells of a block are written, and writes its released records in the same way.

use medveil_columns::EMPTY_CODE;
use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::{QUOTE, RawBlock};
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::csv::encoding::Encoding;
use medveil_deid_core::csv::write::{is_verbatim, write_field, write_field_as};

use crate::bind::Binding;
use crate::block::{BlockForms, CodeMap, ColumnBlock, ColumnForms, NewColumn, NewValue};
use crate::record_bytes::{RecordBytes, Spellings, SpeltColumn};
use crate::transformed::TransformedBlock;

/// The ends that a record can have. Only the last record of a file has one of the last two.
const LINE_ENDS: [&[u8]; 4] = [b"\n", b"\r\n", b"\r", b""];

/// For each column, whether its cells have quotes. A further column has each record's index in
/// [`LINE_ENDS`].
pub(super) fn forms(raw: &RawBlock, block: &Block<'_>) -> BlockForms {
    let has = |byte: u8| memchr::memchr(byte, &raw.bytes).is_some();
    let rows_if = |is_needed: bool| if is_needed { 0..block.records() } else { 0..0 };
    let with_quotes = rows_if(has(QUOTE));
    let quotes = (0..block.columns()).map(|column| {
        let is_quoted = |row| block.raw_field(row, column).first() == Some(&QUOTE);
        ColumnForms::of_marks(with_quotes.clone().map(|row| is_quoted(row).into()))
    });
    let ends = rows_if(has(b'\r') || !raw.bytes.ends_with(b"\n"))
        .map(|row| LINE_ENDS.iter().position(|end| *end == block.line_end(row)).unwrap_or(0) as u8);
    quotes.chain([ColumnForms::of_marks(ends)]).collect()
}

/// Writes the released records of blocks.
pub(crate) struct RecordWriter<'a> {
    pub(super) binding: &'a Binding,
    pub(super) dialect: Dialect,
    /// What a record without a line end gets. That is empty unless records change their order.
    pub(super) missing_end: &'a [u8],
}

impl RecordWriter<'_> {
    pub(crate) fn write(&self, source: &ColumnBlock, done: &TransformedBlock) -> RecordBytes {
        let written = (0..self.binding.columns.len()).filter(|at| self.binding.is_written(*at));
        let written = Vec::from_iter(written);
        let columns = written.iter().enumerate().map(|(position, at)| {
            let delimiter = (position > 0).then_some(self.dialect.delimiter);
            let (map, is_alone) = (done.written(source, *at), written.len() == 1);
            let verbatim = if is_alone { None } else { self.verbatim(map) };
            verbatim
                .unwrap_or_else(|| self.spell(map, *at, source.rows(), is_alone))
                .after(delimiter)
        });
        let columns = Vec::from_iter(columns.chain([self.line_ends(source)]));
        RecordBytes::join(&columns, &done.dropped)
    }

    /// The column's own texts, if they are its fields: all are old or all are new, and none needs
    /// quotes or another encoding. That is the usual case.
    fn verbatim<'b>(&self, map: CodeMap<'b>) -> Option<SpeltColumn<'b>> {
        let raw = map.raw.filter(|_| map.forms.is_empty())?;
        let Some(new) = map.new else {
            let (texts, offsets) = raw.joined_values();
            let is_encoded = self.dialect.encoding != Encoding::Gb18030 || texts.is_ascii();
            return is_encoded
                .then(|| Spellings::verbatim(texts, offsets).with_codes(raw.codes().into()));
        };
        let (texts, offsets) = new.joined_values();
        let cells = raw.codes().iter().zip(new.codes());
        // No early return, so that the compiler compares many rows at once.
        let keeps_any = cells
            .fold(false, |any, (old, new)| any | (*old != EMPTY_CODE) & (*new == NewColumn::KEPT));
        (!keeps_any && is_verbatim(texts, &self.dialect))
            .then(|| Spellings::verbatim(texts.as_bytes(), offsets).with_codes(new.codes().into()))
    }

    /// The fields of any column with so many `rows`.
    fn spell<'b>(
        &self,
        map: CodeMap<'b>,
        at: usize,
        rows: usize,
        is_alone: bool,
    ) -> SpeltColumn<'b> {
        // The quotes of unchanged cells would tell them apart within a class.
        let is_recoded = self.binding.columns[at].level > 0 || self.binding.is_rewritten(at);
        let keeps_quotes = !is_recoded || map.new.is_none();
        let mut spellings = Spellings::new();
        let codes = map.codes(rows, &[0..rows], |cell| {
            spellings.add(|out| match cell.new {
                NewValue::Kept if keeps_quotes => {
                    write_field_as(cell.raw, &self.dialect, cell.form == [1], out);
                }
                _ => write_field(cell.released(), &self.dialect, is_alone, out),
            });
        });
        spellings.with_codes(codes)
    }

    fn line_ends(&self, source: &ColumnBlock) -> SpeltColumn<'static> {
        let mut spellings = Spellings::new();
        for end in LINE_ENDS {
            let end = if end.is_empty() { self.missing_end } else { end };
            spellings.add(|out| out.extend_from_slice(end));
        }
        let forms = source.forms.column(source.columns.len());
        let index = |row: usize| forms.get(row).first().map_or(0, |index| u32::from(*index));
        spellings.with_codes((0..source.rows()).map(index).collect())
    }
}
