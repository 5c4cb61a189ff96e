//! Works out which labels are true of each number or date of an attribute.

use medveil_deid_core::code::calendar::civil_from_days;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::needs::Precision;
use medveil_treatment::labels::{MEAN_EXCESS, OLDEST};

use super::cover::{Mark, Tolerance};
use super::life::{self, ADULT_REACH, Years};
use super::ruler::Ruler;
use crate::attributes::Attribute;
use crate::births::FirstDays;
use crate::scale::{LabelForm, POOLED};
use crate::solve::RecodingProblem;

#[derive(Clone)]
pub(crate) struct Banding {
    pub(super) ruler: Ruler,
    /// Whether it has ages or births, whose bands have a greatest width.
    pub(super) is_bounded: bool,
    /// The width in years that the study states.
    pub(super) width: Option<i64>,
    /// The step and the text of the oldest ages, such as `90+`.
    pub(super) top: Option<(Mark, String)>,
    /// By item of the attribute; `None` if it is no number.
    pub(super) values: Vec<Option<BandedValue>>,
    /// That of the values, in squared steps.
    pub(super) variance: f64,
}

#[derive(Clone, Copy)]
pub(super) struct BandedValue {
    pub(super) tolerance: Tolerance,
    /// The steps that its band must contain. An open end is [`Mark::MIN`] or [`Mark::MAX`].
    pub(super) truth: [Mark; 2],
}

impl Banding {
    /// `first_days` is by patient, and empty unless births are recoded.
    pub(crate) fn new(
        problem: &RecodingProblem<'_>,
        attribute: &Attribute,
        first_days: &[FirstDays],
    ) -> Option<Banding> {
        let (scale, ruler) = (&attribute.scale, Ruler::new(&attribute.scale)?);
        let steps = Vec::from_iter(scale.texts().map(|text| ruler.read(text)));
        let years = || steps.iter().flatten().map(|step| ruler.year(*step));
        // A plan that keeps its values may have ages in days, or births as day numbers.
        let is_age = attribute.kind == Some(Kind::Age) && years().all(|age| age <= OLDEST.into());
        let is_birth = attribute.kind == Some(Kind::BirthDate) && years().all(|year| year <= 9999);
        let tops = scale.texts().zip(&steps).filter(|(text, _)| is_age && is_open_above(text));
        let top = tops.filter_map(|(text, step)| Some(((*step)?, text.to_owned()))).min();
        let (is_bounded, width) = (is_age || is_birth, stated_width(attribute));
        let values = Vec::with_capacity(attribute.entries.nodes.len());
        let mut banding = Banding { ruler, is_bounded, width, top, values, variance: 0.0 };

        let today = problem.settings.day.day_number();
        for (item, node) in attribute.entries.nodes.iter().enumerate() {
            let text = scale.text(*node);
            let value = match steps[*node as usize] {
                Some(step) if is_age => banding.age(step, text),
                Some(step) if is_birth => {
                    let days = first_days.get(item).filter(|_| attribute.of_patient);
                    Some(banding.birth(step, text, days.copied().unwrap_or_default(), today))
                }
                step => step.map(|step| unbounded(step, text)),
            };
            banding.values.push(value);
        }
        Some(Banding { variance: variance(&banding.values), ..banding })
    }

    /// The label of some ages or births; `None` if no band may contain them all.
    pub(super) fn label(&self, items: impl Iterator<Item = usize>) -> Option<String> {
        self.write(Tolerance::common(items.map(|item| Some(self.values[item]?.tolerance)))?)
    }

    pub(super) fn write(&self, step: Mark) -> Option<String> {
        match &self.top {
            Some((top, text)) if step >= *top => Some(text.clone()),
            _ => self.ruler.write(step),
        }
    }

    pub(super) fn age(&self, step: Mark, text: &str) -> Option<BandedValue> {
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

    fn birth(&self, step: Mark, text: &str, days: FirstDays, today: i32) -> BandedValue {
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

impl Attribute {
    /// Whether some of its values may never share a label.
    pub(crate) fn is_bounded(&self) -> bool {
        self.has_age_ranges || self.banding.as_ref().is_some_and(|banding| banding.is_bounded)
    }

    /// Items may share a label if these ranges overlap; `None` if the item has no age or birth.
    pub(super) fn window(&self, item: usize) -> Option<Years> {
        let Some(Banding { ruler, values, .. }) = &self.banding else {
            let (low, high) = self.scale.range(self.entries.nodes[item])?;
            return Some([life::family_of_range([low.into(), high.into()], stated_width(self)); 2]);
        };
        let Tolerance { low, high, .. } = values[item]?.tolerance;
        Some([ruler.year(low), ruler.year(high)])
    }

    /// The label of some items of a [bounded](Self::is_bounded) attribute, and its mean loss. It is
    /// missing if any other would be false or too wide.
    pub(crate) fn true_label(&self, items: &[usize]) -> (String, f64) {
        let mut nodes = items.iter().map(|item| self.entries.nodes[*item]);
        match self.common_label(items) {
            Some(label) => {
                let numbers = nodes.filter(|node| self.scale.domain.number(*node).is_some());
                (label, (self.scale.domain.loss(numbers) / items.len() as f64).min(1.0))
            }
            None if nodes.any(|node| self.scale.is_missing(node)) => (String::new(), 1.0),
            None => (self.scale.suppressed().to_owned(), 1.0),
        }
    }

    fn common_label(&self, items: &[usize]) -> Option<String> {
        let nodes = items.iter().map(|item| self.entries.nodes[*item]);
        let window = self.window(*items.first()?);
        let are_alike = match window {
            Some(_) if self.scale.form == LabelForm::Band => {
                items.iter().all(|item| self.window(*item) == window)
            }
            Some(_) => return self.banding.as_ref()?.label(items.iter().copied()),
            None => nodes.clone().all(|node| node == self.entries.nodes[items[0]]),
        };
        are_alike.then(|| self.scale.label(nodes, None))
    }

    /// Gives the patients of one stated band the same node, so that no class is split within it.
    pub(crate) fn level_stated_bands(&self, nodes: &mut [u32]) {
        if self.of_patient && self.is_bounded() && stated_width(self).is_some() {
            let mut firsts = foldhash::HashMap::default();
            for (item, node) in nodes.iter_mut().enumerate() {
                if let Some(window) = self.window(item) {
                    *node = *firsts.entry(window).or_insert(*node);
                }
            }
        }
    }
}

/// The width in whole years with which the study needs an age or a birth.
pub(super) fn stated_width(attribute: &Attribute) -> Option<i64> {
    match &attribute.need.as_ref()?.precision {
        Precision::Exact => Some(1),
        precision => precision.days().map(|days| i64::from(days / 365).max(1)),
    }
}

fn variance(values: &[Option<BandedValue>]) -> f64 {
    let values = values.iter().flatten().map(|value| value.tolerance.value as f64);
    let count = values.clone().count().max(1) as f64;
    let mean = values.clone().sum::<f64>() / count;
    let squares: f64 = values.map(|value| (value - mean) * (value - mean)).sum();
    (squares / count).max(LEAST_VARIANCE)
}

fn unbounded(value: Mark, text: &str) -> BandedValue {
    let low = if text.starts_with('<') { Mark::MIN } else { value };
    let high = if is_open_above(text) { Mark::MAX } else { value };
    let tolerance = Tolerance { low: Mark::MIN, high: Mark::MAX, value };
    BandedValue { tolerance, truth: [low, high] }
}

fn is_open_above(text: &str) -> bool {
    text.starts_with('>') || text.ends_with('+')
}

/// If the oldest are too few for a class, they may appear so many years younger than their bound.
const OLDEST_REACH: i64 = 5;

/// Even among patients of one age, a label that is ten steps off is better than none.
const LEAST_VARIANCE: f64 = 25.0;
