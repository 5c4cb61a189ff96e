//! How the cells of a column are written.

use serde::{Deserialize, Serialize};

/// How the values of a column are written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ValueType {
    /// Anything. Each cell is judged by itself.
    #[default]
    Mixed,
    /// Measurements, counts and scores.
    Number,
    /// Codes and keys.
    Code,
    /// Terms from a list, such as the names of codes.
    Category,
    /// Typed text.
    Text,
    /// Dates in any spelling.
    Date,
    /// Dates of six digits: `240131`.
    ShortDate,
    /// Dates that fall on the first or last day of a month.
    Month,
    /// Calendar years.
    Year,
    /// The month or day of a date, in a column of its own.
    DatePart,
    /// Days since an unknown epoch.
    DayNumber,
    /// Seconds or milliseconds since 1970.
    UnixTime,
    /// Times of day.
    Time,
    /// Published data, such as a vocabulary. Only the residual check applies.
    Public,
    /// A week, month or quarter with its year, in any order: `2023Q2`, `041968`.
    Period,
    /// Codes of small areas, such as census tracts. They cannot be made coarser.
    Area,
    /// Typed clinical text. A cell in which the text cleaner finds anything counts as free text.
    Narrative,
    /// Dates as years with a fraction: `2008.672`.
    DecimalYear,
}

/// How precisely a source knows the dates of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DatePrecision {
    /// The day is true.
    Day,
    /// The day is filled in, such as the 15th. A secret shift moves it by whole months.
    Month,
    /// The day and month are filled in, such as 1 July. A secret shift moves them by whole years.
    Year,
}
