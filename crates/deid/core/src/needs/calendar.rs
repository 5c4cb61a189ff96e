//! How much of the calendar a study needs.
//!
//! A shift keeps intervals, but no shift of less than four years keeps every date in its month or
//! season: a later delivery may bring the first or the last day of one. So seasons and months are
//! bands, and a study that needs both them and exact intervals needs the day.

use std::fmt;

use serde::{Deserialize, Serialize};

/// What is true about the released dates of events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Calendar {
    /// The intervals between a patient's dates, which the plan shifts.
    #[default]
    Interval,
    /// The season: December to February, March to May, and so on. A date becomes its middle.
    Season,
    /// The year and the month. A date becomes the 15th.
    Month,
    /// The date itself.
    Day,
}

impl Calendar {
    pub const ALL: [Calendar; 4] =
        [Calendar::Interval, Calendar::Season, Calendar::Month, Calendar::Day];

    pub fn name(self) -> &'static str {
        match self {
            Calendar::Interval => "interval",
            Calendar::Season => "season",
            Calendar::Month => "month",
            Calendar::Day => "day",
        }
    }
}

impl fmt::Display for Calendar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
