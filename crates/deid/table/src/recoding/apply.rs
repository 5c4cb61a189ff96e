//! Writes what a search has chosen into the blocks of a table.

use medveil_deid_core::error::{TableError, Trouble};
use medveil_recoding::generalisation::{ChosenRecoding, GlobalLevels};

use super::labels;
use crate::bind::Binding;
use crate::block::{ColumnBlock, NewColumn, NewValue};
use crate::transformed::TransformedBlock;

/// Tells the binding which columns change.
pub(crate) fn mark(chosen: &ChosenRecoding, binding: &mut Binding) {
    match chosen {
        ChosenRecoding::Global(levels) => mark_levels(levels, binding),
        ChosenRecoding::Local(labels) => labels::mark(labels, binding),
    }
}

/// Generalises a block after its actions. Errors count records from 1.
pub(crate) fn apply(
    chosen: &ChosenRecoding,
    binding: &Binding,
    rows: &ColumnBlock,
    done: &mut TransformedBlock,
) -> Result<(), TableError> {
    match chosen {
        ChosenRecoding::Global(levels) => {
            apply_levels(levels, binding, rows, done, rows.origin.first + 1)
        }
        ChosenRecoding::Local(labels) => {
            labels::apply(labels, binding, rows, done, rows.origin.first)
        }
    }
}

/// Writes the chosen levels into the binding.
fn mark_levels(global: &GlobalLevels, binding: &mut Binding) {
    for (c, level) in global.columns.iter().zip(&global.levels) {
        binding.columns[*c].level = *level;
    }
}

/// Generalises a block after its actions, and drops the records of suppressed classes. Error
/// messages count rows from `first_row`, the row of the first record.
fn apply_levels(
    global: &GlobalLevels,
    binding: &Binding,
    rows: &ColumnBlock,
    done: &mut TransformedBlock,
    first_row: u64,
) -> Result<(), TableError> {
    let Some(recoding) = &global.recoding else { return Ok(()) };
    let (n, q) = (rows.rows(), global.columns.len());
    let mut codes = vec![0_u32; n * q];
    for (i, c) in global.columns.iter().enumerate() {
        // Neighbouring records often have the same value.
        let mut last: Option<(&str, u32)> = None;
        for r in (0..n).filter(|r| done.is_somebody(*r)) {
            let text = done.released(binding, rows, r, *c);
            let code = match last {
                Some((known, code)) if known == text => code,
                _ => recoding
                    .code(i, text)
                    .ok_or_else(|| TableError::at_row(first_row + r as u64, Trouble::Changed))?,
            };
            last = Some((text, code));
            codes[r * q + i] = code;
        }
    }
    for r in 0..n {
        if done.is_somebody(r) {
            done.dropped[r] = recoding.levels(&codes[r * q..(r + 1) * q]).is_none();
        }
    }
    let somebody: Vec<bool> = (0..n).map(|r| done.is_somebody(r)).collect();
    for (i, (c, level)) in
        global.columns.iter().zip(&global.levels).enumerate().filter(|(_, (_, l))| **l > 0)
    {
        let mut new = NewColumn::unchanged(n);
        let old = done.columns[*c].as_ref();
        for r in 0..n {
            let before = old.map_or(NewValue::Kept, |old| old.get(r));
            if !somebody[r] {
                new.set(r, NewValue::Removed);
                continue;
            }
            let label = recoding.label(i, *level, codes[r * q + i]);
            let text = match before {
                NewValue::Kept => rows.text(r, *c),
                NewValue::Removed => "",
                NewValue::New(text) => text,
            };
            match (label.is_empty(), label == text, before) {
                (_, true, NewValue::Kept) => {}
                (true, _, _) => new.set(r, NewValue::Removed),
                _ => new.set(r, NewValue::New(label)),
            }
        }
        done.columns[*c] = Some(new);
    }
    Ok(())
}
