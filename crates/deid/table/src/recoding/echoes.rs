//! Finds by their values the columns that repeat a stay, such as a claim's last day or its days.

use medveil_deid_core::action::Change;
use medveil_deid_core::kind::Kind;
use medveil_recoding::observe::StayCopies;

use super::dates;
use super::stay::StayColumns;
use crate::bind::Binding;
use crate::block::ColumnBlock;

/// The number of records that are compared.
const SAMPLE: u64 = 20_000;

/// Shorter stays agree with too many flags and dates by chance.
const SHORTEST: i32 = 3;

/// Compares a block, whose first record has the number `first`.
pub(super) fn count_copies(
    stay: &StayColumns,
    binding: &Binding,
    rows: &ColumnBlock,
    first: u64,
) -> StayCopies {
    let is_plain = |at: &usize| {
        let column = &binding.columns[*at];
        column.change() == Change::Kept && matches!(column.finding.kind, None | Some(Kind::Measure))
    };
    let candidates = (0..binding.columns.len()).filter(is_plain).chain(dates::columns(binding));
    let candidates: Vec<usize> =
        candidates.filter(|at| stay.columns().all(|known| known != *at)).collect();
    let mut counts = vec![(0, 0); binding.columns.len()];
    for row in 0..rows.rows().min(SAMPLE.saturating_sub(first) as usize) {
        let cell = |at: usize| rows.text(row, at);
        if stay.days(cell) < Some(SHORTEST) {
            continue;
        }
        for at in candidates.iter().copied().filter(|at| !cell(*at).is_empty()) {
            counts[at].0 += 1;
            counts[at].1 += u32::from(stay.echo(at, None, cell).is_some());
        }
    }
    StayCopies(counts)
}
