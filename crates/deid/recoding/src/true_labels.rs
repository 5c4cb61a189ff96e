//! Finds the labels that are true of the values of an attribute.

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::needs::Precision;
use medveil_treatment::labels::OLDEST;

use crate::attributes::Attribute;
use crate::bands::banding::{BandedValue, Banding, LEAST_VARIANCE};
use crate::bands::cover::{Mark, Tolerance};
use crate::bands::life::{self, Years};
use crate::bands::ruler::Ruler;
use crate::births::FirstDays;
use crate::scale::LabelForm;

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

pub(crate) fn variance(values: &[Option<BandedValue>]) -> f64 {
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

impl Banding {
    /// `first_days` is by patient, and empty unless births are recoded.
    pub(crate) fn new(
        attribute: &Attribute,
        first_days: &[FirstDays],
        today: Date,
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

        let today = today.day_number();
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
}
