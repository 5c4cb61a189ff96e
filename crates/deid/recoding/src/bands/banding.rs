//! Works out which labels are true of each number or date of an attribute.

use medveil_deid_core::code::calendar::civil_from_days;
use medveil_treatment::labels::MEAN_EXCESS;

use super::cover::{Mark, Tolerance};
use super::life::{self, ADULT_REACH};
use super::ruler::Ruler;
use crate::births::FirstDays;
use crate::scale::POOLED;

#[derive(Clone)]
pub(crate) struct Banding {
    pub(crate) ruler: Ruler,
    /// Whether it has ages or births, whose bands have a greatest width.
    pub(crate) is_bounded: bool,
    /// The width in years that the study states.
    pub(crate) width: Option<i64>,
    /// The step and the text of the oldest ages, such as `90+`.
    pub(crate) top: Option<(Mark, String)>,
    /// By item of the attribute; `None` if it is no number.
    pub(crate) values: Vec<Option<BandedValue>>,
    /// That of the values, in squared steps.
    pub(crate) variance: f64,
}

#[derive(Clone, Copy)]
pub(crate) struct BandedValue {
    pub(crate) tolerance: Tolerance,
    /// The steps that its band must contain. An open end is [`Mark::MIN`] or [`Mark::MAX`].
    pub(crate) truth: [Mark; 2],
}

impl Banding {
    /// The label of some ages or births; `None` if no band may contain them all.
    pub(crate) fn label(&self, items: impl Iterator<Item = usize>) -> Option<String> {
        self.write(Tolerance::common(items.map(|item| Some(self.values[item]?.tolerance)))?)
    }

    pub(crate) fn write(&self, step: Mark) -> Option<String> {
        match &self.top {
            Some((top, text)) if step >= *top => Some(text.clone()),
            _ => self.ruler.write(step),
        }
    }

    pub(crate) fn age(&self, step: Mark, text: &str) -> Option<BandedValue> {
        let (ruler, age) = (&self.ruler, self.ruler.year(step));
        let top = self.top.as_ref().map_or(Mark::MAX, |(top, _)| *top);
        if step >= top {
            let reach = if self.width.is_some() { 0 } else { ruler.start(OLDEST_REACH) };
            let tolerance = Tolerance { low: top - reach, high: top, value: top };
            return Some(BandedValue { tolerance, truth: [top, Mark::MAX] });
        }
        if step < 0 || text.starts_with('<') {
            return None;
        }
        let years = self
            .width
            .map_or_else(|| life::labels_of_age(age), |width| life::band_of_age(age, width));
        let [low, high] = ruler.steps(years).map(|step| step.min(top - 1));
        Some(match self.width {
            Some(_) => BandedValue::fixed((low + high + 1) / 2, [low, high]),
            None => {
                BandedValue { tolerance: Tolerance { low, high, value: step }, truth: [step; 2] }
            }
        })
    }

    pub(crate) fn birth(&self, step: Mark, text: &str, days: FirstDays, today: i32) -> BandedValue {
        let (ruler, is_pooled) = (&self.ruler, text.starts_with(POOLED));
        let year = ruler.year(step);
        let (value, mut truth) = match is_pooled {
            true => (ruler.start(year - Mark::from(MEAN_EXCESS)), [Mark::MIN, step]),
            false => (step, [step; 2]),
        };

        // A shift may move a newborn's events before the birth, which then moves with them. An
        // event long before the birth is a placeholder or an error.
        let year_of = |day: i32| Mark::from(civil_from_days(day).0);
        let is_plausible = |day: &i32| year_of(*day) >= ruler.year(value) - 1;
        let visit = days.visit.filter(is_plausible);
        let event = days.event.filter(is_plausible).or(visit);
        let latest = event.map_or(Mark::MAX, |day| ruler.step_of_day(day));
        let value = value.min(latest);
        let (born, seen) = (ruler.year(value), year_of(visit.or(event).unwrap_or(today)));

        if let Some(width) = self.width {
            let [first, last] = ruler.steps(life::band_of_birth(born, seen, width));
            truth = [truth[0].min(first), truth[1].max(last)];
            return BandedValue::fixed((first + last).div_euclid(2).min(latest), truth);
        }
        let [low, high] = ruler.steps(match is_pooled {
            true => [year - ADULT_REACH, year + OLDEST_REACH],
            false => life::labels_of_birth(born, seen),
        });
        BandedValue { tolerance: Tolerance { low, high: high.min(latest), value }, truth }
    }
}

impl BandedValue {
    fn fixed(label: Mark, truth: [Mark; 2]) -> BandedValue {
        BandedValue { tolerance: Tolerance { low: label, high: label, value: label }, truth }
    }
}

/// If the oldest are too few for a class, they may appear so many years younger than their bound.
const OLDEST_REACH: i64 = 5;

/// Even among patients of one age, a label that is ten steps off is better than none.
pub(crate) const LEAST_VARIANCE: f64 = 25.0;
