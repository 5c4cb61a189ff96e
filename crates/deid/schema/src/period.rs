//! The period of an extract, and the shifted dates that would show how far they have moved.
//!
//! A date that is released 100 days after the extract ends has moved by at least 100 days. A date
//! that lies a longest shift inside both ends fits every shift. This is shift and truncate
//! (Hripcsak et al., JAMIA 23(6), 2016).

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Fewer different days do not show where a period begins and ends.
const FEWEST_DAYS: usize = 100;

/// At each end, one date in so many counts as an outlier, such as a mistyped year.
const OUTLIERS: u64 = 200;

/// The first and last day of an extract, as day numbers.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Period {
    first: i32,
    last: i32,
    /// The percentage of dates that truncation is expected to remove.
    pub loss: u8,
}

impl Period {
    /// The period of days with so many dates each. `None` if truncation would remove most dates.
    pub(crate) fn to_truncate(days: &BTreeMap<i32, u64>, longest_shift: i32) -> Option<Period> {
        let total: u64 = days.values().sum();
        let first = first_after(days.iter(), total / OUTLIERS)?;
        let period =
            Period { first, last: first_after(days.iter().rev(), total / OUTLIERS)?, loss: 0 };
        let lost = days.iter().filter(|(day, _)| period.truncates(**day, longest_shift));
        let lost: u64 = lost.map(|(_, dates)| dates).sum();
        let loss = (100 * lost).div_ceil(total) as u8;
        (days.len() >= FEWEST_DAYS && loss <= 50).then_some(Period { loss, ..period })
    }

    /// Whether a shifted day is too near an end to be released. A day far outside the period, such
    /// as that of an illness in childhood, tells nothing about its shift.
    pub fn truncates(self, shifted: i32, longest_shift: i32) -> bool {
        let inside = shifted.saturating_sub(self.first).min(self.last.saturating_sub(shifted));
        (-2 * longest_shift..longest_shift).contains(&inside)
    }
}

/// The day that follows the first `skipped` dates.
fn first_after<'a>(
    mut days: impl Iterator<Item = (&'a i32, &'a u64)>,
    skipped: u64,
) -> Option<i32> {
    let mut seen = 0;
    days.find_map(|(day, dates)| {
        seen += dates;
        (seen > skipped).then_some(*day)
    })
}
