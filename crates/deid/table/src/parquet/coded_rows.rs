//! Released records as rows of codes, while they change their order.
//!
//! Each column of texts has one dictionary for the whole table, so a cell takes two bytes, and the
//! Parquet writer hashes each distinct text once. A column with more texts than its dictionary
//! holds, such as one of keys, bypasses it from then on.
//!
//! ```text
//! row  = cell*
//! cell = u16 code | NULL | INLINE, u32 length, bytes       all little-endian
//! ```
//!
//! No row outlives its run, so this layout has no version.

use std::sync::{Arc, Mutex, PoisonError};

use arrow_array::cast::AsArray;
use arrow_array::{ArrayRef, DictionaryArray, RecordBatch, StringArray, UInt16Array};
use arrow_buffer::NullBuffer;
use arrow_schema::{ArrowError, DataType, Schema, SchemaRef};
use foldhash::fast::RandomState;
use indexmap::IndexSet;

use super::cells::{ColumnBuilder, FixedCells};
use super::text::is_text;
use crate::record_bytes::Spellings;

const NULL: u16 = u16::MAX;
const INLINE: u16 = u16::MAX - 1;

/// The memory that the dictionaries of a table share. It is fixed, so that `--memory` changes no
/// byte of a release.
const ROOM: usize = 48 << 20;
/// About what a text takes in a dictionary, besides its bytes.
const ENTRY: usize = 48;

/// Writes the cells of rows, on any thread.
pub(crate) struct RowEncoder {
    schema: SchemaRef,
    dictionaries: Vec<Mutex<Dictionary>>,
}

/// Reads such rows.
pub(crate) struct RowDecoder {
    schema: SchemaRef,
    /// For each column: the texts of its codes, and whether every text has a code.
    dictionaries: Vec<(ArrayRef, bool)>,
}

struct Dictionary {
    texts: IndexSet<Box<str>, RandomState>,
    /// The number of bytes that it may still take.
    room: usize,
    /// Whether a text has found no room. That does not depend on the order of the texts.
    is_bypassed: bool,
}

impl RowEncoder {
    pub(super) fn new(schema: &SchemaRef) -> RowEncoder {
        RowEncoder::with_room(schema, ROOM / schema.fields().len().max(1))
    }

    /// An encoder for rows that are read while others are still written. It gives no codes.
    pub(crate) fn without_dictionaries(schema: &SchemaRef) -> RowEncoder {
        RowEncoder::with_room(schema, 0)
    }

    fn with_room(schema: &SchemaRef, room: usize) -> RowEncoder {
        let dictionaries = schema.fields().iter().map(|field| {
            let is_bypassed = room == 0 || !is_text(field.data_type());
            Mutex::new(Dictionary { texts: IndexSet::default(), room, is_bypassed })
        });
        RowEncoder { schema: schema.clone(), dictionaries: dictionaries.collect() }
    }

    /// The cell for each of some `values` of a column. Texts must be plain ones.
    pub(super) fn spell(&self, column: usize, values: &ArrayRef) -> Spellings {
        let mut spellings = Spellings::new();
        let Some(texts) = values.as_string_opt::<i32>() else {
            let cells = FixedCells::new(values);
            (0..values.len()).for_each(|at| spellings.add(|out| write_inline(cells.get(at), out)));
            return spellings;
        };
        let codes = self.codes(column, texts);
        for (at, text) in texts.iter().enumerate() {
            spellings.add(|out| match codes.get(at) {
                Some(code) => out.extend(code.to_le_bytes()),
                None => write_inline(text.map(str::as_bytes), out),
            });
        }
        spellings
    }

    /// The codes of the first texts, up to one that finds no room.
    fn codes(&self, column: usize, texts: &StringArray) -> Vec<u16> {
        let mut dictionary =
            self.dictionaries[column].lock().unwrap_or_else(PoisonError::into_inner);
        texts
            .iter()
            .map_while(|text| text.map_or(Some(NULL), |text| dictionary.code(text)))
            .collect()
    }

    /// The decoder for the rows that have been written so far.
    pub(crate) fn decoder(&self) -> RowDecoder {
        let dictionaries = self.dictionaries.iter().map(|dictionary| {
            let dictionary = dictionary.lock().unwrap_or_else(PoisonError::into_inner);
            let texts: ArrayRef = Arc::new(StringArray::from_iter_values(&dictionary.texts));
            (texts, !dictionary.is_bypassed)
        });
        RowDecoder { schema: self.schema.clone(), dictionaries: dictionaries.collect() }
    }
}

impl Dictionary {
    fn code(&mut self, text: &str) -> Option<u16> {
        if self.is_bypassed {
            return None;
        }
        if let Some(code) = self.texts.get_index_of(text) {
            return Some(code as u16);
        }
        let room = self.room.checked_sub(text.len() + ENTRY);
        let room = room.filter(|_| self.texts.len() < usize::from(INLINE));
        self.is_bypassed = room.is_none();
        self.room = room?;
        Some(self.texts.insert_full(text.into()).0 as u16)
    }
}

#[inline]
fn write_inline(cell: Option<&[u8]>, out: &mut Vec<u8>) {
    let Some(bytes) = cell else { return out.extend(NULL.to_le_bytes()) };
    out.extend(INLINE.to_le_bytes());
    out.extend((bytes.len() as u32).to_le_bytes());
    out.extend_from_slice(bytes);
}

impl RowDecoder {
    /// The records of some rows, for the Parquet writer. Columns of texts may come as dictionaries,
    /// which it takes for any type of text.
    pub(crate) fn decode(&self, mut rows: Vec<&[u8]>) -> Result<RecordBatch, ArrowError> {
        let (mut fields, mut arrays) = (Vec::new(), Vec::new());
        for (field, (texts, is_complete)) in self.schema.fields().iter().zip(&self.dictionaries) {
            let array = match is_complete {
                true => take_codes(&mut rows, texts)?,
                false => take_values(&mut rows, texts.as_string(), field.data_type())?,
            };
            fields.push(field.as_ref().clone().with_data_type(array.data_type().clone()));
            arrays.push(array);
        }
        let schema = Schema::new_with_metadata(fields, self.schema.metadata().clone());
        RecordBatch::try_new(Arc::new(schema), arrays)
    }
}

/// Takes the first cell of each row, which is a code or a null.
fn take_codes(rows: &mut [&[u8]], texts: &ArrayRef) -> Result<ArrayRef, ArrowError> {
    let mut codes = vec![0; rows.len()];
    for (code, row) in codes.iter_mut().zip(rows) {
        *code = u16::from_le_bytes(take(row).ok_or_else(cut_off)?);
    }
    let nulls = codes
        .contains(&NULL)
        .then(|| NullBuffer::from_iter(codes.iter().map(|code| *code != NULL)));
    codes.iter_mut().for_each(|code| *code = if *code == NULL { 0 } else { *code });
    Ok(Arc::new(DictionaryArray::try_new(UInt16Array::new(codes.into(), nulls), texts.clone())?))
}

/// Takes the first cell of each row, whatever it is.
fn take_values(
    rows: &mut [&[u8]],
    texts: &StringArray,
    of: &DataType,
) -> Result<ArrayRef, ArrowError> {
    let mut column = ColumnBuilder::new(of);
    for row in rows {
        column.push(match u16::from_le_bytes(take(row).ok_or_else(cut_off)?) {
            NULL => None,
            INLINE => {
                let length = u32::from_le_bytes(take(row).ok_or_else(cut_off)?);
                Some(row.split_off(..length as usize).ok_or_else(cut_off)?)
            }
            code => Some(texts.value(code.into()).as_bytes()),
        });
    }
    column.finish(of)
}

#[inline]
fn take<const N: usize>(row: &mut &[u8]) -> Option<[u8; N]> {
    row.split_off(..N)?.first_chunk().copied()
}

fn cut_off() -> ArrowError {
    ArrowError::InvalidArgumentError(String::new())
}

#[cfg(test)]
mod tests {
    use arrow_cast::cast;
    use arrow_schema::Field;

    use super::*;
    use crate::record_bytes::RecordBytes;

    #[test]
    fn texts_come_back_whether_or_not_their_dictionary_has_room() {
        let schema = Arc::new(Schema::new(vec![Field::new("text", DataType::Utf8, true)]));
        let blocks = [[Some("b"), None, Some("")], [Some("糖尿病"), Some("b"), None]];
        let blocks = blocks.map(|texts| Arc::new(StringArray::from_iter(texts)) as ArrayRef);
        for (room, is_coded) in [(0, false), (2 * ENTRY + 1, false), (ROOM, true)] {
            let encoder = RowEncoder::with_room(&schema, room);
            let rows = blocks.each_ref().map(|texts| {
                let column = encoder.spell(0, texts).with_codes(vec![0, 1, 2].into());
                RecordBytes::join(&[column], &[false; 3])
            });
            for (rows, texts) in rows.iter().zip(&blocks) {
                let records = encoder.decoder().decode(rows.iter().collect()).unwrap();
                assert_eq!(records.column(0).as_any_dictionary_opt().is_some(), is_coded);
                assert_eq!(&cast(records.column(0), &DataType::Utf8).unwrap(), texts);
            }
        }
    }
}
