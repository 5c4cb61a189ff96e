//! The values of one column of a block, after its action.

use std::ops::Range;

use borsh::{BorshDeserialize, BorshSerialize};

/// The new values of a column: each result once, and a code for each row.
#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) struct NewColumn {
    /// The new texts, one after the other.
    text: String,
    /// The text of code `n` lies between the offsets `n` and `n + 1`.
    offsets: Vec<u32>,
    codes: Vec<u32>,
}

/// A value after its action.
#[derive(Clone, Copy)]
pub(crate) enum NewValue<'a> {
    /// The value is unchanged.
    Kept,
    /// The value is removed.
    Removed,
    /// The value is replaced by this text.
    New(&'a str),
}

impl NewColumn {
    /// The codes of values that get no new text.
    pub(crate) const KEPT: u32 = 0;
    const REMOVED: u32 = 1;

    /// A column in which every value is kept.
    pub(crate) fn unchanged(rows: usize) -> NewColumn {
        NewColumn { text: String::new(), offsets: vec![0; 3], codes: vec![Self::KEPT; rows] }
    }

    /// Returns a code that any number of rows may get.
    #[inline]
    pub(crate) fn add(&mut self, value: NewValue<'_>) -> u32 {
        match value {
            NewValue::Kept => Self::KEPT,
            NewValue::Removed => Self::REMOVED,
            NewValue::New(text) => {
                self.text.push_str(text);
                let end = u32::try_from(self.text.len());
                self.offsets.push(end.expect("a block's new text stays below 4 GiB"));
                self.offsets.len() as u32 - 2
            }
        }
    }

    /// Gives every row one of the codes that [`add`](Self::add) has returned.
    pub(crate) fn with_codes(self, codes: Vec<u32>) -> NewColumn {
        NewColumn { codes, ..self }
    }

    /// The code of each row. Rows with one code have the same result.
    pub(crate) fn codes(&self) -> &[u32] {
        &self.codes
    }

    #[inline]
    pub(crate) fn set_code(&mut self, row: usize, code: u32) {
        self.codes[row] = code;
    }

    #[inline]
    pub(crate) fn set(&mut self, row: usize, value: NewValue<'_>) {
        self.codes[row] = self.add(value);
    }

    #[inline(always)]
    pub(crate) fn get(&self, row: usize) -> NewValue<'_> {
        match self.codes[row] {
            Self::KEPT => NewValue::Kept,
            Self::REMOVED => NewValue::Removed,
            code => NewValue::New(&self.text[self.range(code)]),
        }
    }

    /// The texts of all codes one after the other, and the offsets that bound them. Kept and
    /// removed values have an empty text.
    pub(crate) fn joined_values(&self) -> (&str, impl Iterator<Item = usize>) {
        (&self.text, self.offsets.iter().map(|offset| *offset as usize))
    }

    /// The place of a value among the new texts; `None` if the value is unchanged.
    #[inline]
    pub(crate) fn place(&self, row: usize) -> Option<Range<usize>> {
        let code = self.codes[row];
        (code != Self::KEPT).then(|| self.range(code))
    }

    #[inline]
    fn range(&self, code: u32) -> Range<usize> {
        self.offsets[code as usize] as usize..self.offsets[code as usize + 1] as usize
    }
}
