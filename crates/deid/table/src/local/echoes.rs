//! Finds by their values the columns that repeat a stay, such as a claim's last day or its days.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::action::Change;
use medveil_deid_core::kind::Kind;

use super::dates;
use super::stay::StayColumns;
use crate::bind::Binding;
use crate::block::ColumnBlock;

/// The number of records that are compared.
const SAMPLE: u64 = 20_000;

/// Shorter stays agree with too many flags and dates by chance.
const SHORTEST: i32 = 3;

/// By column: its filled cells, and those that repeat the stay.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct StayCopies(Vec<(u32, u32)>);

impl StayCopies {
    /// Compares a block, whose first record has the number `first`.
    pub(super) fn new(
        stay: &StayColumns,
        binding: &Binding,
        rows: &ColumnBlock,
        first: u64,
    ) -> StayCopies {
        let is_plain = |at: &usize| {
            let column = &binding.columns[*at];
            column.change() == Change::Kept
                && matches!(column.finding.kind, None | Some(Kind::Measure))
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

    pub(super) fn absorb(&mut self, other: &StayCopies) {
        self.0.resize(self.0.len().max(other.0.len()), (0, 0));
        for (own, other) in self.0.iter_mut().zip(&other.0) {
            *own = (own.0 + other.0, own.1 + other.1);
        }
    }

    pub(super) fn columns(&self) -> Vec<usize> {
        let repeats = |(filled, agreeing): (u32, u32)| agreeing >= 5 && 3 * agreeing > 2 * filled;
        (0..self.0.len()).filter(|at| repeats(self.0[*at])).collect()
    }
}
