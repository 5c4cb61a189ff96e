//! Shows a study's register the patients of a block, with their pseudonyms.

use medveil_deid_core::assess::NOBODY;
use medveil_deid_core::kind::Kind;
use medveil_recoding::register::roll::RollCall;

use crate::SUBJECT_KINDS;
use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::transformed::TransformedBlock;

/// The column by which a recipient knows a table's patients. If the plan removes their key, such as
/// a resident id, it is another of their numbers.
pub(crate) fn pseudonym_column(binding: &Binding) -> Option<usize> {
    let columns = &binding.columns;
    let of_kind = |kind: &Kind| columns.iter().position(|own| own.finding.kind == Some(*kind));
    let others = SUBJECT_KINDS.iter().filter_map(of_kind);
    std::iter::once(binding.patient?).chain(others).find(|at| columns[*at].is_joinable())
}

/// Adds the released records of a block. `people` are their patients.
pub(crate) fn call_roll(
    roll_call: &RollCall,
    binding: &Binding,
    rows: &ColumnBlock,
    (people, done): (&[u64], &TransformedBlock),
) {
    // The table that leads to these patients has them too.
    if binding.model.as_ref().is_some_and(|model| model.table.through.is_some()) {
        return;
    }
    if done.dropped.contains(&true) {
        let excluded = binding.excluded_rows(&rows.columns);
        let rows = (0..people.len()).filter(|row| done.dropped[*row] && !excluded[*row]);
        roll_call.add_dropped(rows.map(|row| people[row]));
    }
    let column = pseudonym_column(binding);
    let pair = |row: usize| {
        let pseudonym = column.map_or("", |at| done.released(binding, rows, row, at));
        (people[row], pseudonym)
    };
    let is_released = |row: usize| people[row] != NOBODY && !done.dropped[row];
    let mut pairs = Vec::new();
    let mut last = None;
    for row in (0..people.len()).filter(|row| is_released(*row)) {
        // Most records repeat the cell before, which shows without reading its text.
        let cell = column.map(|at| {
            let new = done.columns[at].as_ref().and_then(|new| new.place(row));
            (rows.columns[at].codes()[row], new)
        });
        let own = Some((people[row], cell));
        if last != own {
            last = own;
            pairs.push(pair(row));
        }
    }
    pairs.dedup();
    roll_call.add_released(pairs);
}
