//! Calendar dates as hospitals write them. They are read, shifted or truncated, and written in the
//! same spelling.
//!
//! Programs must be able to read a shifted column like the original. So [`Date::parse`] keeps the
//! [`Spelling`] of a date, and its time of day unchanged. [`Parsed::write_shifted`] drops only what
//! would tell the true day: the season in a time zone, and a style that only some days show.
//!
//! Some texts are not accepted as dates, and callers then suppress the value:
//!
//! - days that do not exist (2023-02-30),
//! - dates that can be read in two ways (03/04/2024 without a declared order),
//! - dates followed by anything but a time.
//!
//! | written | spelling |
//! |---|---|
//! | `2024-01-05`, `2024/1/5`, `2024.01.05`, `2024-01`, `2024` | [`Spelling::YearFirst`] |
//! | `20240105`, `20240105101112.5+0800` (HL7 v2, DICOM) | [`Spelling::Compact`] |
//! | `2024年1月5日`, `2024年1月`, `2024年` | [`Spelling::Chinese`] |
//! | `01/05/2024` declared, or `01/31/2024` | [`Spelling::MonthFirst`] |
//! | `05/01/2024` declared, or `05.01.2024` | [`Spelling::DayFirst`] |
//! | `5-Jan-2024`, `05JAN2024`, `5 January 2024` | [`Spelling::DayMonthName`] |
//! | `Jan 5, 2024` | [`Spelling::MonthNameDay`] |
//!
//! Day numbers count from 1970-01-01 in the proleptic Gregorian calendar, by the algorithms of
//! Howard Hinnant, *chrono-Compatible Low-Level Date Algorithms*
//! (<https://howardhinnant.github.io/date_algorithms.html>), `days_from_civil` and
//! `civil_from_days`.
//!
//! ```
//! use medveil_identifiers::code::calendar::Date;
//!
//! let mut out = String::new();
//! let parsed = Date::parse("2024年2月28日 10:11").expect("a date");
//! assert!(parsed.write_shifted(2, &mut out));
//! assert_eq!(out, "2024年3月1日 10:11");
//! ```
//!
//! `parse` reads dates, and `local` those that need the order of their column or are written in
//! another country's way. `time_of_day` checks the time. `spelling` writes dates, and `zone` their
//! times.

mod local;
mod parse;
mod spelling;
mod time_of_day;
mod zone;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use local::{Local, Orders, year_of};
pub use parse::Parsed;
pub use spelling::{Case, DaySign, NameStyle, Padding, Spelling};
pub use zone::{without_zone_name, write_without_season};

/// A day that exists, in the years 1 to 9999. Its `Debug` shows nothing of the value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Date {
    year: i32,
    month: u8,
    day: u8,
}

/// The precision of a date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Precision {
    /// `2024`
    Year,
    /// `2024-01`
    Month,
    /// `2024-01-05`
    Day,
}

/// The reading of `03/04/2024`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Order {
    /// Only dates with a single possible reading are accepted: `03/31/2024`.
    #[default]
    Undeclared,
    /// 4 March.
    MonthFirst,
    /// 3 April.
    DayFirst,
    /// `03/04/05` is 5 April 2003. This has no effect on dates whose year has four digits.
    YearFirst,
}

impl Date {
    /// The day, if it exists.
    pub const fn new(year: i32, month: u8, day: u8) -> Option<Self> {
        if is_valid(year, month, day) { Some(Self { year, month, day }) } else { None }
    }

    /// The last day of its year.
    #[must_use]
    pub fn end_of_year(self) -> Self {
        Self { month: 12, day: 31, ..self }
    }

    /// The date in ISO 8601, such as `2024-01-05`. Use it only for days that belong to no patient.
    pub fn to_iso(self) -> String {
        format!("{:04}-{:02}-{:02}", self.year, self.month, self.day)
    }

    pub fn year(self) -> i32 {
        self.year
    }

    /// The month, from 1.
    pub fn month(self) -> u8 {
        self.month
    }

    /// The day of the month, from 1.
    pub fn day(self) -> u8 {
        self.day
    }

    /// Days since 1970-01-01.
    pub fn day_number(self) -> i32 {
        days_from_civil(self.year, self.month, self.day)
    }

    /// The day with this number, in the years 1 to 9999.
    pub fn from_day_number(days: i32) -> Option<Self> {
        let (year, month, day) = civil_from_days(days);
        (1..=9999).contains(&year).then_some(Self { year, month, day })
    }

    /// The day that is this number of days later.
    pub fn shifted(self, days: i32) -> Option<Self> {
        Self::from_day_number(self.day_number().checked_add(days)?)
    }

    /// The number of full years from this day to `later`: the age of a person born on this day. It
    /// is negative if `later` is earlier.
    pub fn years_until(self, later: Self) -> i32 {
        later.year - self.year - i32::from((later.month, later.day) < (self.month, self.day))
    }
}

impl fmt::Debug for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Date(..)")
    }
}

/// The number of days from 1970-01-01 to a date of the proleptic Gregorian calendar. The date must
/// be one that [`is_valid`] accepts.
pub fn days_from_civil(year: i32, month: u8, day: u8) -> i32 {
    let y = if month <= 2 { year - 1 } else { year };
    let era = y.div_euclid(400);
    // Numbers without a sign are divided faster.
    let year_of_era = y.rem_euclid(400) as u32;
    // March is month 0, so that the leap day is the last day of its year.
    let shifted_month = (u32::from(month) + 9) % 12;
    let day_of_year = (153 * shifted_month + 2) / 5 + u32::from(day);
    let day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
    // An `i64` avoids overflow in intermediate results. The days above count from 1.
    (i64::from(era) * 146_097 + i64::from(day_of_era) - 719_469) as i32
}

/// The date with a day number. This is the inverse of [`days_from_civil`].
pub fn civil_from_days(days: i32) -> (i32, u8, u8) {
    // An `i64` avoids overflow.
    let z = i64::from(days) + 719_468;
    let era = z.div_euclid(146_097);
    let day_of_era = z.rem_euclid(146_097) as u32;
    let year_of_era =
        (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let shifted_month = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * shifted_month + 2) / 5 + 1;
    let month = if shifted_month < 10 { shifted_month + 3 } else { shifted_month - 9 };
    let year = i64::from(year_of_era) + era * 400 + i64::from(month <= 2);
    (year as i32, month as u8, day as u8)
}

/// Whether this year has a 29 February in the Gregorian calendar.
pub const fn is_leap(year: i32) -> bool {
    year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
}

/// The number of days in a month, or 0 if there is no such month.
pub const fn days_in_month(year: i32, month: u8) -> u8 {
    match month {
        1 | 3 | 5 | 7 | 8 | 10 | 12 => 31,
        4 | 6 | 9 | 11 => 30,
        2 if is_leap(year) => 29,
        2 => 28,
        _ => 0,
    }
}

/// Whether the date exists, in the years 1 to 9999.
pub const fn is_valid(year: i32, month: u8, day: u8) -> bool {
    1 <= year && year <= 9999 && day >= 1 && day <= days_in_month(year, month)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn day_numbers_are_hinnants() {
        assert_eq!(days_from_civil(1970, 1, 1), 0);
        assert_eq!(days_from_civil(2000, 3, 1), 11_017);
        assert_eq!(days_from_civil(1, 1, 1), -719_162);
        assert_eq!(days_from_civil(9999, 12, 31), 2_932_896);
        assert_eq!(civil_from_days(i32::MAX).1, 7);
        assert_eq!(civil_from_days(-1), (1969, 12, 31));
    }

    #[test]
    fn ages_turn_on_the_birthday() {
        let born = Date::new(2000, 2, 29).unwrap();
        assert_eq!(born.years_until(Date::new(2024, 2, 28).unwrap()), 23);
        assert_eq!(born.years_until(Date::new(2024, 2, 29).unwrap()), 24);
    }

    proptest! {
        #[test]
        fn day_numbers_round_trip(days in any::<i32>()) {
            let (year, month, day) = civil_from_days(days);
            prop_assert_eq!(days_from_civil(year, month, day), days);
        }
    }
}
