//! The hierarchy `dates`: days become months, quarters, years, five years, decades.
//!
//! Dates are read in every spelling of [`calendar`](crate::code::calendar). Labels have a single
//! form: `2024-01`, `2024-Q1`, `2024`, `2020-2024`, `2020s`. A value that is coarser than a level
//! stays as it is at that level: `2024` has no month. The same holds for values that were
//! generalised before. Calendar periods are nested, so the hierarchy is monotone.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use super::builder::{BuildError, LabelBuilder, Reason, build};
use super::{Hierarchy, HierarchySpec, Method};
use crate::code::calendar::{Date, Local, Order, Precision, days_from_civil};
use crate::kind::Text;
use crate::parameter::{AgeDay, Parameter, ParameterError, Shape, parameters};
use crate::refusal::Refusal;

pub use crate::code::calendar::Order as DateOrder;

/// Dates as periods.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Dates {
    /// The period of each level, the finest first.
    pub levels: Vec<Period>,
    /// The reading of `03/04/2024`.
    pub order: DateOrder,
    /// The birth years of everyone who has reached this age at `as-of` form one class.
    pub top: Option<u8>,
    /// The day for which ages are computed. The default stands for the day of the run, which
    /// [`HierarchySpec::at`] puts in its place.
    pub as_of: String,
    /// The label for values that are no date.
    pub other: Option<String>,
}

impl Default for Dates {
    fn default() -> Self {
        use Period::{Decade, FiveYears, Month, Quarter, Year};
        Dates {
            levels: vec![Month, Quarter, Year, FiveYears, Decade],
            order: DateOrder::default(),
            top: None,
            as_of: crate::parameter::AS_OF.to_owned(),
            other: None,
        }
    }
}

/// A period of the calendar, the shortest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Period {
    /// `2024-01-05`
    #[serde(rename = "day")]
    Day,
    /// `2024-01`
    #[serde(rename = "month")]
    Month,
    /// `2024-Q1`
    #[serde(rename = "quarter")]
    Quarter,
    /// `2024`
    #[serde(rename = "year")]
    Year,
    /// `2020-2024`
    #[serde(rename = "5-years")]
    FiveYears,
    /// `2020s`
    #[serde(rename = "decade")]
    Decade,
}

pub(super) const METHOD: Method = Method {
    name: "dates",
    summary: Text {
        en: "dates to month, quarter, year, five years and decade, then `*`",
        zh: "日期逐级归入月、季、年、五年、十年，最后为 `*`",
    },
    parameters: &[
        Parameter {
            name: "levels",
            shape: Shape::List(&Shape::Choice(&[
                "day", "month", "quarter", "year", "5-years", "decade",
            ])),
            default: Some("[\"month\", \"quarter\", \"year\", \"5-years\", \"decade\"]"),
            doc: Text {
                en: "the period of each level, finest first; `day` takes off the time of day",
                zh: "各级的时段，由细到粗；`day` 去掉时刻",
            },
        },
        Parameter {
            name: "order",
            shape: Shape::Choice(&["undeclared", "month-first", "day-first", "year-first"]),
            default: Some("\"undeclared\""),
            doc: Text {
                en: "how 03/04/2024 is read; undeclared, it is refused",
                zh: "如何解读 03/04/2024；未声明则拒绝",
            },
        },
        Parameter {
            name: "top",
            shape: Shape::Integer(1, 150),
            default: None,
            doc: Text {
                en: "an age: the years of birth of all who have reached it in the year of `as-of` \
                    become one class, such as `<=1936`",
                zh: "年龄：在 `as-of` 当年已达此年龄者的出生年归为一类，如 `<=1936`",
            },
        },
        Parameter {
            name: "as-of",
            shape: Shape::Text,
            default: None,
            doc: Text {
                en: "the reference date for ages; by default the date of the run. A later date \
                     pools more",
                zh: "计算年龄的基准日（默认为运行之日）；越晚则归并越多",
            },
        },
        super::OTHER,
    ],
    citation: "ISO/IEC 20889:2018, 9.3; 45 CFR 164.514(b)(2)(i)(C); GB/T 37964-2019, A.5",
    short: None,
    parse: |value| {
        let spec: Dates = parameters(value)?;
        spec.label_builder()?;
        Ok(HierarchySpec::Dates(spec))
    },
};

impl Dates {
    /// The day for which ages are computed, if the oldest form a class.
    pub(crate) fn age_day(&self) -> Option<AgeDay<'_>> {
        self.top.and(AgeDay::of(&self.as_of, true))
    }

    pub(super) fn build(&self, values: &[&str]) -> Result<Hierarchy, BuildError> {
        let builder = self
            .label_builder()
            .map_err(|error| BuildError::Settings { hierarchy: METHOD.name, error })?;
        build(METHOD.name, &builder, self.other.as_deref(), values)
    }

    fn label_builder(&self) -> Result<DateLabels<'_>, ParameterError> {
        if self.levels.is_empty() || !self.levels.is_sorted_by(|finer, coarser| finer < coarser) {
            return Err(invalid_parameter!(
                "`levels` must be periods that get longer, such as [\"month\", \"year\"]",
                "`levels` 须为由短到长的时间单位，如 [\"month\", \"year\"]"
            ));
        }
        let as_of = crate::parameter::day("as-of", &self.as_of)?;
        let newest = match self.top {
            None => None,
            Some(top @ 1..=150) => Some(as_of.year() - i32::from(top)),
            Some(_) => {
                return Err(invalid_parameter!(
                    "`top` must be an age in whole years, from 1 to 150",
                    "`top` 须为 1 到 150 之间的整数年龄"
                ));
            }
        };
        Ok(DateLabels { levels: &self.levels, order: self.order, newest })
    }
}

struct DateLabels<'a> {
    levels: &'a [Period],
    order: Order,
    /// The latest birth year in the class of the very old.
    newest: Option<i32>,
}

impl LabelBuilder for DateLabels<'_> {
    fn steps(&self) -> usize {
        self.levels.len()
    }

    fn append_labels(&self, value: &str, labels: &mut Vec<String>) -> Result<(), Reason> {
        if let Some(year) = value.strip_prefix("<=").and_then(whole_year) {
            let label = match self.newest {
                Some(newest) if year <= newest => pool(newest),
                Some(_) => return Err(Reason::Across),
                None => value.to_owned(),
            };
            labels.resize(self.levels.len(), label);
            return Ok(());
        }
        let span = Span::read(value, self.order).ok_or(Refusal::NotADate)?;
        if let Some(newest) = self.newest.filter(|newest| span.last_year() <= *newest) {
            labels.resize(self.levels.len(), pool(newest));
            return Ok(());
        }
        labels.extend(self.levels.iter().map(|level| span.label(*level)));
        Ok(())
    }
}

fn pool(newest: i32) -> String {
    format!("<={newest:04}")
}

/// The period that a text means, with its start.
pub(super) struct Span {
    start: Date,
    pub(super) period: Period,
    /// Whether a time of day follows the date.
    pub(super) timed: bool,
}

impl Span {
    /// Reads a date, or a period in the form that [`Span::label`] writes.
    pub(super) fn read(text: &str, order: Order) -> Option<Span> {
        if let Some(parsed) = Date::parse_as(text, order) {
            let period = match parsed.precision {
                Precision::Day => Period::Day,
                Precision::Month => Period::Month,
                Precision::Year => Period::Year,
            };
            return Some(Span { start: parsed.date, period, timed: !parsed.time.is_empty() });
        }
        let of = |year, month, period| {
            Date::new(year, month, 1).map(|start| Span { start, period, timed: false })
        };
        if let Some((year, quarter)) = text.split_once("-Q") {
            let quarter: u8 = quarter.parse().ok().filter(|quarter| (1..=4).contains(quarter))?;
            return of(whole_year(year)?, quarter * 3 - 2, Period::Quarter);
        }
        if let Some(year) = text.strip_suffix('s').and_then(whole_year) {
            return if year % 10 == 0 { of(year, 1, Period::Decade) } else { None };
        }
        let (first, last) = text.split_once('-')?;
        let (first, last) = (whole_year(first)?, whole_year(last)?);
        if first % 5 == 0 && last == first + 4 { of(first, 1, Period::FiveYears) } else { None }
    }

    /// The label at a level. A period that is longer than the level keeps its own label.
    fn label(&self, level: Period) -> String {
        let (year, month) = (self.start.year(), self.start.month());
        match level.max(self.period) {
            Period::Day => format!("{year:04}-{month:02}-{:02}", self.start.day()),
            Period::Month => format!("{year:04}-{month:02}"),
            Period::Quarter => format!("{year:04}-Q{}", month.div_ceil(3)),
            Period::Year => format!("{year:04}"),
            Period::FiveYears => format!("{:04}-{:04}", year / 5 * 5, year / 5 * 5 + 4),
            Period::Decade => format!("{:03}0s", year / 10),
        }
    }

    /// The day numbers of the first and the last day.
    fn days(&self) -> (i32, i32) {
        let (first, months) = (self.start.day_number(), |months: u8| {
            let last = self.start.month() + months - 1;
            first_day(self.last_year() + i32::from(last) / 12, last % 12 + 1) - 1
        });
        match self.period {
            Period::Day => (first, first),
            Period::Month => (first, months(1)),
            Period::Quarter => (first, months(3)),
            Period::Year | Period::FiveYears | Period::Decade => {
                (first, first_day(self.last_year() + 1, 1) - 1)
            }
        }
    }

    fn last_year(&self) -> i32 {
        let year = self.start.year();
        match self.period {
            Period::FiveYears => year + 4,
            Period::Decade => year + 9,
            _ => year,
        }
    }
}

fn first_day(year: i32, month: u8) -> i32 {
    days_from_civil(year, month, 1)
}

/// The first and the last day of a date, or of a period in the form of these labels, and the time
/// of day after it.
pub fn days_of(text: &str) -> Option<((i32, i32), &str)> {
    let text = text.trim();
    let time = Date::parse(text).map_or("", |parsed| parsed.time);
    Some((Span::read(text, Order::Undeclared)?.days(), time))
}

/// Like [`days_of`]. Given the `order` of a column, it also reads dates such as `03/04/24`.
pub fn days_in(text: &str, order: Option<Order>) -> Option<((i32, i32), Cow<'_, str>)> {
    /// The latest year that two digits mean.
    const NEWEST: i32 = 2049;
    days_of(text).map(|(days, time)| (days, Cow::Borrowed(time))).or_else(|| {
        let local = Local::read(text, order?, NEWEST)?;
        days_of(local.plain()).map(|(days, time)| (days, Cow::Owned(time.to_owned())))
    })
}

fn whole_year(text: &str) -> Option<i32> {
    (text.len() == 4 && text.bytes().all(|byte| byte.is_ascii_digit()))
        .then(|| text.parse().ok())?
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::builder::tests::{between, fault, row_of};
    use super::*;

    #[test]
    fn an_ambiguous_date_has_the_day_that_its_order_gives() {
        let day = days_in("2024-04-03", None).unwrap();
        assert_eq!(days_in("03/04/2024", Some(Order::DayFirst)).unwrap(), day);
        assert_eq!(days_in("04/03/24", Some(Order::MonthFirst)).unwrap(), day);
        assert_eq!(days_in("03/04/2024", None), None);
    }

    #[test]
    fn dates_of_any_spelling_climb_through_the_calendar() {
        let row = "2023-05 2023-Q2 2023 2020-2024 2020s";
        for value in
            ["2023-05-06", "2023/5/6", "2023年5月6日", "20230506", "2023-05-06 10:11", "6 May 2023"]
        {
            assert_eq!(between(&json!("dates"), value), row, "{value}");
        }
        let days = json!({ "dates": { "levels": ["day", "year"] } });
        assert_eq!(between(&days, "2023-05-06 10:11"), "2023-05-06 2023");
    }

    #[test]
    fn what_is_coarser_than_a_level_stands_as_it_is() {
        for (value, row) in [
            ("2023-05", "2023-05 2023-Q2 2023 2020-2024 2020s"),
            ("2023-Q2", "2023-Q2 2023-Q2 2023 2020-2024 2020s"),
            ("2023", "2023 2023 2023 2020-2024 2020s"),
            ("2020-2024", "2020-2024 2020-2024 2020-2024 2020-2024 2020s"),
            ("2020s", "2020s 2020s 2020s 2020s 2020s"),
            ("<=1936", "<=1936 <=1936 <=1936 <=1936 <=1936"),
        ] {
            assert_eq!(between(&json!("dates"), value), row, "{value}");
        }
    }

    #[test]
    fn births_of_the_very_old_are_one_class() {
        let given = json!({ "dates": { "levels": ["month", "decade"], "top": 90 } });
        for value in ["1936-12-31", "1900", "1920s", "1930-1934", "<=1936", "<=1930"] {
            assert_eq!(between(&given, value), "<=1936 <=1936", "{value}");
        }
        assert_eq!(between(&given, "1937-01-01"), "1937-01 1930s");
        assert_eq!(between(&given, "1930s"), "1930s 1930s", "some of it is not so old");
        assert_eq!(row_of(&given, "<=1940"), Err(Reason::Across));
        let earlier = json!({ "dates": { "levels": ["year"], "top": 90, "as-of": "2020-06-30" } });
        assert_eq!(between(&earlier, "1930-01-01"), "<=1930");
    }

    #[test]
    fn the_oldest_are_those_of_the_day_of_the_run_unless_the_plan_names_one() {
        let in_2027 = |settings| {
            let spec = HierarchySpec::from_json(json!({ "dates": settings })).unwrap();
            spec.at(Date::new(2027, 12, 31).unwrap()).to_json()
        };
        for value in ["1937-12-31", "<=1937", "<=1936"] {
            assert_eq!(
                between(&in_2027(json!({ "levels": ["year"], "top": 90 })), value),
                "<=1937"
            );
        }
        let named = in_2027(json!({ "levels": ["year"], "top": 90, "as-of": "2030-01-01" }));
        assert_eq!(between(&named, "1937-12-31"), "<=1940");
        assert_eq!(in_2027(json!({})), "dates", "it computes no ages");
    }

    #[test]
    fn a_period_has_a_first_and_a_last_day() {
        let length = |text| days_of(text).map(|((from, to), time)| (to - from + 1, time));
        for (text, days) in [
            ("2024-02-03", 1),
            ("2024-02", 29),
            ("2024-12", 31),
            ("2024-Q1", 91),
            ("2024-Q4", 92),
            ("2024", 366),
            ("2020-2024", 1827),
            ("2020s", 3653),
        ] {
            assert_eq!(length(text), Some((days, "")), "{text}");
        }
        assert_eq!(
            length("2024-02-03 08:30:05").map(|(days, time)| (days, time.trim())),
            Some((1, "08:30:05"))
        );
        assert_eq!(length("*"), None);
    }

    #[test]
    fn what_is_no_date_is_refused() {
        for text in ["2023-02-30", "soon", "03/04/2024", "2023-Q5", "2021s", "2021-2025", "<=x"] {
            assert_eq!(
                row_of(&json!("dates"), text),
                Err(Reason::Unreadable(Refusal::NotADate)),
                "{text}"
            );
        }
        let day_first = json!({ "dates": { "levels": ["month"], "order": "day-first" } });
        assert_eq!(between(&day_first, "03/04/2024"), "2024-04");
    }

    #[test]
    fn levels_that_do_not_rise_are_refused() {
        let given = |settings| fault(json!({ "dates": settings }));
        assert!(given(json!({ "levels": ["year", "month"] })).contains("get longer"));
        assert!(given(json!({ "levels": ["year", "year"] })).contains("get longer"));
        assert!(given(json!({ "levels": [] })).contains("get longer"));
        assert!(given(json!({ "levels": ["week"] })).contains("unknown variant `week`"));
        assert!(given(json!({ "top": 0 })).contains("from 1 to 150"));
        assert!(given(json!({ "as-of": "2024" })).contains("`as-of`"));
    }
}
