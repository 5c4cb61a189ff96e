//! The values of one column of a block, after its action.

use std::ops::Range;

use medveil_deid_core::action::{Effect, Refusal};

/// The new values of a column.
pub(super) struct NewColumn {
    /// The new texts, one after the other. A value that repeats the one before shares its text.
    text: String,
    cells: Vec<Entry>,
}

#[derive(Clone, Copy)]
struct Entry {
    effect: Effect,
    /// The place of the new text, which is empty unless the effect replaces the value.
    start: u32,
    end: u32,
}

/// A value after its action.
pub(super) enum Value<'a> {
    /// The value is unchanged.
    Kept,
    /// The value is removed.
    Removed,
    /// The value is replaced by this text.
    New(&'a str),
}

impl NewColumn {
    /// Makes an empty column with room for `rows` values.
    pub(super) fn with_capacity(rows: usize) -> NewColumn {
        NewColumn { text: String::with_capacity(rows * 16), cells: Vec::with_capacity(rows) }
    }

    /// Appends a value. `text` counts only if the effect replaces the value.
    #[inline]
    pub(super) fn push(&mut self, effect: Effect, text: &str) {
        let start = self.text.len();
        if effect == Effect::Replaced {
            self.text.push_str(text);
        }
        self.close(effect, start);
    }

    /// Appends the value that `action` writes. If it refuses, the value is removed.
    #[inline]
    pub(super) fn write(
        &mut self,
        action: impl FnOnce(&mut String) -> Result<Effect, Refusal>,
    ) -> Result<Effect, Refusal> {
        let start = self.text.len();
        let done = action(&mut self.text);
        if done != Ok(Effect::Replaced) {
            self.text.truncate(start);
        }
        self.close(done.unwrap_or(Effect::Removed), start);
        done
    }

    /// Appends the last value again.
    #[inline]
    pub(super) fn repeat(&mut self) {
        self.cells.push(*self.cells.last().expect("the first row repeats nothing"));
    }

    #[inline]
    fn close(&mut self, effect: Effect, start: usize) {
        let place = |at: usize| u32::try_from(at).expect("a block's new text stays below 4 GiB");
        self.cells.push(Entry { effect, start: place(start), end: place(self.text.len()) });
    }

    #[inline]
    pub(super) fn get(&self, row: usize) -> Value<'_> {
        let Entry { effect, start, end } = self.cells[row];
        match effect {
            Effect::Kept => Value::Kept,
            Effect::Replaced => Value::New(&self.text[start as usize..end as usize]),
            Effect::Removed | Effect::DropRecord => Value::Removed,
        }
    }

    /// All new texts.
    pub(super) fn text(&self) -> &str {
        &self.text
    }

    /// The place of a value in [`text`](NewColumn::text); `None` if the value is unchanged.
    #[inline]
    pub(super) fn place(&self, row: usize) -> Option<Range<usize>> {
        let Entry { effect, start, end } = self.cells[row];
        (effect != Effect::Kept).then_some(start as usize..end as usize)
    }
}
