//! A column as its distinct values, with a code for each row.

use arrow_array::{Array, StringArray};
use arrow_buffer::ScalarBuffer;

/// The code of an empty cell, in every column.
pub const EMPTY_CODE: u32 = 0;

/// The cells of one column in a block of records. It holds patient data, which its clones
/// share.
///
/// Two cells have the same code exactly if they have the same text. After [`EMPTY_CODE`], codes
/// are numbered in the order of their first rows.
#[derive(Clone)]
pub struct EncodedColumn {
    pub(crate) values: StringArray,
    pub(crate) codes: ScalarBuffer<u32>,
}

impl EncodedColumn {
    /// The code of each row.
    #[inline]
    pub fn codes(&self) -> &[u32] {
        &self.codes
    }

    /// The number of codes, including that of the empty cell.
    pub fn value_count(&self) -> usize {
        self.values.len()
    }

    /// The text of each code.
    pub fn values(&self) -> Vec<&str> {
        self.distinct().collect()
    }

    /// The texts of all codes one after the other, and the offsets that bound them.
    pub fn joined_values(&self) -> (&[u8], impl Iterator<Item = usize>) {
        let offsets = self.values.value_offsets().iter().map(|offset| *offset as usize);
        (self.values.value_data(), offsets)
    }

    /// The text of a row.
    #[inline]
    pub fn text(&self, row: usize) -> &str {
        self.values.value(self.codes[row] as usize)
    }

    /// Calls `compute` once for each distinct value, and returns its result for each row.
    pub fn map<'a, T: Copy>(&'a self, compute: impl FnMut(&'a str) -> T) -> Vec<T> {
        let by_code: Vec<T> = self.distinct().map(compute).collect();
        self.codes.iter().map(|code| by_code[*code as usize]).collect()
    }

    /// The codes of some rows in another dictionary. `new_code` is asked once for each value that
    /// they have, with its first row among them, and in the order of those rows.
    pub fn translate(
        &self,
        rows: impl Iterator<Item = usize>,
        mut new_code: impl FnMut(&str, usize) -> u32,
    ) -> impl Iterator<Item = u32> {
        let mut by_code = vec![None; self.value_count()];
        rows.map(move |row| {
            *by_code[self.codes[row] as usize].get_or_insert_with(|| new_code(self.text(row), row))
        })
    }

    /// The filled rows whose value passes a test, which sees each distinct value once.
    pub fn rows_where(&self, test: &mut dyn FnMut(&str) -> bool) -> Vec<usize> {
        let passes: Vec<bool> =
            self.distinct().map(|value| !value.is_empty() && test(value)).collect();
        if !passes.contains(&true) {
            return Vec::new();
        }
        (0..self.codes.len()).filter(|row| passes[self.codes[*row] as usize]).collect()
    }

    /// The number of empty cells.
    pub fn empty_cells(&self) -> usize {
        self.codes.iter().filter(|code| **code == EMPTY_CODE).count()
    }

    /// The same as [`values`](Self::values), one after the other.
    #[inline]
    pub fn distinct(&self) -> impl Iterator<Item = &str> {
        (0..self.values.len()).map(|code| self.values.value(code))
    }
}
