//! The action `age-from-date`: the age in whole years on a given day.
//!
//! If only the year or the month of birth is known, the age counts from its first day. So everyone
//! who may be among the very old is put into their class. The class also has those who join it by
//! the day of the run, even if the plan names an earlier day.

use std::fmt::Write as _;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Action, Cell, Method, Output, Reads, Site, Takes, Transform};
use crate::code::calendar::Date;
use crate::effect::{Change, Effect};
use crate::kind::Text;
use crate::parameter::{AgeDay, Parameter, ParameterError, Shape};
use crate::refusal::Refusal;

/// Replaces a birth date by an age.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct AgeFromDate {
    at: String,
    top: u32,
}

impl Default for AgeFromDate {
    fn default() -> Self {
        AgeFromDate { at: crate::parameter::AS_OF.to_owned(), top: 90 }
    }
}

pub(super) const METHOD: Method = Method {
    name: "age-from-date",
    title: Some(Text { en: "Write the age instead", zh: "改为年龄" }),
    summary: Text {
        en: "replaces a birth date by the age in whole years",
        zh: "以周岁代替出生日期",
    },
    parameters: &[
        Parameter {
            name: "at",
            shape: Shape::Text,
            default: None,
            doc: Text {
                en: "the reference date for ages; by default the date of the run",
                zh: "计算年龄的日期（默认为运行之日）",
            },
        },
        Parameter {
            name: "top",
            shape: Shape::Integer(1, 150),
            default: Some("90"),
            doc: Text {
                en: "this age and above become one class, such as `90+`",
                zh: "达到此年龄者归为一类 `90+`",
            },
        },
    ],
    guarantee: Text {
        en: "the birth date is known to within a year; the very old are one class",
        zh: "出生日期仅知到一年以内；高龄者归为一类",
    },
    citation: "45 CFR 164.514(b)(2)(i)(C)",
    output: Output::Text,
    change: Change::Coarser,
    takes: Takes::Dates,
    first: super::by_default,
    parse: |value| {
        let action: AgeFromDate = crate::parameter::parameters(value)?;
        crate::parameter::day("at", &action.at)?;
        match action.top {
            1..=150 => Ok(Box::new(action)),
            _ => Err(invalid_parameter!("`top` must be from 1 to 150", "`top` 须在 1 到 150 之间")),
        }
    },
};

impl Action for AgeFromDate {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::beyond_default(self)
    }

    fn age_day(&self) -> Option<AgeDay<'_>> {
        // `at` may be any date, because the day of the run is considered too.
        Some(AgeDay::OfRun)
    }

    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        let at = super::day_of_reckoning("at", &self.at, site.study)?;
        Ok(Box::new(AgeFromDateTransform { at, run: site.study.day(), top: self.top }))
    }
}

struct AgeFromDateTransform {
    at: Date,
    run: Date,
    top: u32,
}

impl Transform for AgeFromDateTransform {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let birth = Date::parse(&cell.value.text()).ok_or(Refusal::NotADate)?.date;
        let age = u32::try_from(birth.years_until(self.at))
            .map_err(|_| Refusal::Unknown("birth date: it lies after the day of reckoning"))?;
        let top = i32::try_from(self.top).unwrap_or(i32::MAX);
        let is_old = age >= self.top || birth.years_until(self.run) >= top;
        let (shown, sign) = if is_old { (self.top, "+") } else { (age, "") };
        write!(out, "{shown}{sign}").expect("a string takes all text");
        Ok(Effect::Replaced)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }

    fn takes(&self) -> Takes {
        Takes::Dates
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::tests::run;
    use crate::refusal::Refusal;

    #[test]
    fn ages_are_whole_years_and_the_very_old_are_pooled() {
        let age = |value| {
            run("age-from-date", json!({ "at": "2024-06-30" }), None, value).map(Option::unwrap)
        };
        assert_eq!(age("1990-06-30").unwrap(), "34");
        assert_eq!(age("1990-07-01").unwrap(), "33");
        assert_eq!(age("1930-01-01").unwrap(), "90+");
        assert_eq!(age("1990-13-01"), Err(Refusal::NotADate));
        assert!(matches!(age("2024-07-01"), Err(Refusal::Unknown(_))));
        assert_eq!(age("2024-06-30").unwrap(), "0");
        assert_eq!(age("1934-06-30").unwrap(), "90+");
        assert_eq!(age("1934年7月1日").unwrap(), "90+", "89 then, and 92 at the day of the run");
        assert_eq!(age("1937年1月1日").unwrap(), "87");
        assert_eq!(age("1934").unwrap(), "90+", "may be 90");
        assert_eq!(age(" 2000-02-29 ").unwrap(), "24");
    }

    #[test]
    fn settings_that_are_none_are_refused() {
        for value in [
            json!({ "at": "2024" }),
            json!({ "at": "soon" }),
            json!({ "top": 0 }),
            json!({ "top": 151 }),
        ] {
            assert!((super::METHOD.parse)(value.clone()).is_err(), "{value}");
        }
    }
}
