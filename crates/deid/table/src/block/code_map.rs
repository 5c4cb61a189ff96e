//! A released column as a map from code to code.
//!
//! The rows that have the same raw value, the same result and the same form share a code. So the
//! measures judge each such cell once, and the writers spell it once.

use std::borrow::Cow;
use std::ops::Range;

use medveil_columns::EncodedColumn;

use super::forms::ColumnForms;
use super::new_column::{NewColumn, NewValue};

/// One column of a block, before and after the plan.
#[derive(Clone, Copy)]
pub(crate) struct CodeMap<'a> {
    /// `None` for a column that the release appends.
    pub(crate) raw: Option<&'a EncodedColumn>,
    /// `None` if every value is kept.
    pub(crate) new: Option<&'a NewColumn>,
    pub(crate) forms: &'a ColumnForms,
}

/// What the rows with one code have in common.
#[derive(Clone, Copy)]
pub(crate) struct MappedCell<'a> {
    pub(crate) raw: &'a str,
    pub(crate) new: NewValue<'a>,
    pub(crate) form: &'a [u8],
}

/// The latest cell that had a raw value. A patient's rows mostly stand together, so comparing with
/// it finds nearly all equal cells without a hash table.
#[derive(Clone, Copy)]
struct LatestCell {
    result: u32,
    row: u32,
    code: u32,
}

impl<'a> CodeMap<'a> {
    /// The code of each of `rows` rows. `add` gets the cell of each code in turn, in the order of
    /// their first rows. Code 0 is an empty cell that is kept and has no form, and it stands for
    /// the rows that are not `taken`.
    pub(crate) fn codes(
        self,
        rows: usize,
        taken: &[Range<usize>],
        mut add: impl FnMut(MappedCell<'a>),
    ) -> Cow<'a, [u32]> {
        let kept = |raw| MappedCell { raw, new: NewValue::Kept, form: &[] };
        if let (Some(raw), None, true) = (self.raw, self.new, self.forms.is_empty()) {
            raw.distinct().for_each(|text| add(kept(text)));
            return raw.codes().into();
        }

        add(kept(""));
        let unseen = LatestCell { result: u32::MAX, row: 0, code: 0 };
        let mut latest = vec![unseen; self.raw.map_or(1, EncodedColumn::value_count)];
        if self.forms.is_empty() {
            latest[0].result = NewColumn::KEPT;
        }
        // Code 0 means both "empty" and "kept".
        let zeros = vec![0; if self.raw.is_some() && self.new.is_some() { 0 } else { rows }];
        let values = self.raw.map_or(&zeros[..], EncodedColumn::codes);
        let results = self.new.map_or(&zeros[..], NewColumn::codes);
        let (mut codes, mut count) = (vec![0; rows], 0);
        for row in taken.iter().cloned().flatten() {
            let (cell, result) = (&mut latest[values[row] as usize], results[row]);
            if cell.result != result || !self.has_same_form(row, cell.row as usize) {
                count += 1;
                *cell = LatestCell { result, row: row as u32, code: count };
                add(self.cell(row));
            }
            codes[row] = cell.code;
        }
        codes.into()
    }

    #[inline]
    fn has_same_form(self, row: usize, other: usize) -> bool {
        self.forms.is_empty() || self.forms.get(row) == self.forms.get(other)
    }

    #[inline]
    fn cell(self, row: usize) -> MappedCell<'a> {
        MappedCell {
            raw: self.raw.map_or("", |raw| raw.text(row)),
            new: self.new.map_or(NewValue::Kept, |new| new.get(row)),
            form: self.forms.get(row),
        }
    }
}

impl<'a> MappedCell<'a> {
    /// Its text after the plan.
    #[inline]
    pub(crate) fn released(self) -> &'a str {
        match self.new {
            NewValue::Kept => self.raw,
            NewValue::Removed => "",
            NewValue::New(text) => text,
        }
    }
}

#[cfg(test)]
mod tests {
    use medveil_columns::ColumnEncoder;

    use super::*;

    fn mapped(map: CodeMap<'_>, rows: usize) -> (Vec<u32>, Vec<[&str; 2]>) {
        let mut cells = Vec::new();
        let codes = map.codes(rows, &[0..rows], |cell| cells.push([cell.raw, cell.released()]));
        (codes.into(), cells)
    }

    #[test]
    fn rows_share_a_code_only_with_the_same_value_and_result() {
        let raw = ColumnEncoder::default().encode(&["a", "a", "b", "", "a", "b"]);
        let mut new = NewColumn::unchanged(6);
        let label = new.add(NewValue::New("x"));
        let removed = new.add(NewValue::Removed);
        let new = new.with_codes(vec![label, label, label, NewColumn::KEPT, removed, label]);
        let map = CodeMap { raw: Some(&raw), new: Some(&new), forms: ColumnForms::NONE };
        let (codes, cells) = mapped(map, 6);
        assert_eq!(codes, [1, 1, 2, 0, 3, 2]);
        assert_eq!(cells, [["", ""], ["a", "x"], ["b", "x"], ["a", ""]]);
    }

    #[test]
    fn equal_texts_in_different_forms_have_different_codes() {
        let raw = ColumnEncoder::default().encode(&["a", "a", "a", "", ""]);
        let forms = ColumnForms::of_marks([0, 1, 1, 0, 1].into_iter());
        let (codes, _) = mapped(CodeMap { raw: Some(&raw), new: None, forms: &forms }, 5);
        assert_eq!(codes, [1, 2, 2, 3, 4]);
    }
}
