//! Reads the numbers and dates of an attribute as whole steps, and writes steps in its notation.

use medveil_deid_core::code::calendar::{Date, Order, civil_from_days, days_from_civil};

use super::cover::Mark;
use crate::scale::{LabelForm, POOLED, ValueScale};

#[derive(Clone)]
pub(crate) enum Ruler {
    /// `per_unit` is 1 if all numbers are whole, however they are written.
    Numbers { per_unit: Mark, decimals: usize },
    /// A step is a year if all dates are a first of January, and otherwise a day.
    Dates { in_years: bool, example: String, order: Order },
}

impl Ruler {
    /// `None` for categories and for ranges such as `40-49`.
    pub(crate) fn new(scale: &ValueScale) -> Option<Ruler> {
        match scale.form {
            LabelForm::Number(decimals) => {
                let mut numbers = scale.texts().filter_map(|text| scale.form.read(text));
                let are_whole = numbers.all(|number| number.fract() == 0.0);
                let per_unit = if are_whole { 1 } else { Mark::pow(10, decimals as u32) };
                Some(Ruler::Numbers { per_unit, decimals })
            }
            LabelForm::Date(order) => {
                let texts = scale.texts().map(|text| text.trim_start_matches(POOLED));
                let mut dates =
                    texts.filter_map(|text| Some((text, Date::parse_as(text, order)?.date)));
                let example = dates.clone().next()?.0.to_owned();
                let in_years = dates.all(|(_, date)| (date.month(), date.day()) == (1, 1));
                Some(Ruler::Dates { in_years, example, order })
            }
            LabelForm::Band | LabelForm::Category(_) => None,
        }
    }

    /// An open class, such as `90+`, stands at its bound.
    pub(crate) fn read(&self, text: &str) -> Option<Mark> {
        match self {
            Ruler::Numbers { per_unit, .. } => {
                let steps = LabelForm::Number(0).read(text)? * *per_unit as f64;
                (steps.abs() < MOST_STEPS).then(|| steps.round() as Mark)
            }
            Ruler::Dates { order, .. } => {
                let date = Date::parse_as(text.trim_start_matches(POOLED), *order)?.date;
                Some(self.step_of_day(date.day_number()))
            }
        }
    }

    pub(crate) fn write(&self, step: Mark) -> Option<String> {
        match self {
            Ruler::Numbers { per_unit, decimals } => {
                Some(format!("{:.decimals$}", step as f64 / *per_unit as f64))
            }
            Ruler::Dates { in_years, example, order } => {
                let (mut written, mut text) = (Date::parse_as(example, *order)?, String::new());
                written.date = match in_years {
                    true => Date::new(step as i32, 1, 1)?,
                    false => Date::from_day_number(step as i32)?,
                };
                written.write_truncated(written.precision, &mut text);
                Some(text)
            }
        }
    }

    /// The completed years of an age, or the calendar year of a birth.
    pub(crate) fn year(&self, step: Mark) -> Mark {
        match self {
            Ruler::Numbers { per_unit, .. } => step.div_euclid(*per_unit),
            Ruler::Dates { in_years: true, .. } => step,
            Ruler::Dates { .. } => civil_from_days(step as i32).0.into(),
        }
    }

    /// The first and the last step of a range of years.
    pub(crate) fn steps(&self, [first, last]: [Mark; 2]) -> [Mark; 2] {
        [self.start(first), self.start(last + 1) - 1]
    }

    pub(crate) fn start(&self, year: Mark) -> Mark {
        match self {
            Ruler::Numbers { per_unit, .. } => year * per_unit,
            Ruler::Dates { in_years: true, .. } => year,
            Ruler::Dates { .. } => days_from_civil(year as i32, 1, 1).into(),
        }
    }

    pub(crate) fn steps_per_year(&self) -> Mark {
        self.start(2001) - self.start(2000)
    }

    /// The last step that does not follow a day.
    pub(crate) fn step_of_day(&self, day: i32) -> Mark {
        match self {
            Ruler::Dates { in_years: false, .. } => day.into(),
            _ => self.start(civil_from_days(day).0.into()),
        }
    }
}

/// Leaves room to add and subtract bands.
const MOST_STEPS: f64 = 1e17;
