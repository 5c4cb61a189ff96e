//! Describes the patients and the earlier classes of a study in the terms of
//! [`cover`](crate::bands::cover).

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use foldhash::HashMap;
use medveil_anonymity::partition::Domain;
use medveil_treatment::labels::band;

use crate::attributes::Attribute;
use crate::bands::cover::{HIDDEN, Mark, Patient, TraitValue};
use crate::bands::life;
use crate::labels::is_hidden;
use crate::problem::RecodingProblem;
use crate::register::LabelClass;
use crate::scale::range_text;
use crate::true_labels::stated_width;

/// A class of an earlier delivery that newcomers may join.
#[derive(Clone)]
pub(crate) struct OpenClass {
    pub(crate) group: u64,
    /// By attribute; `None` if its members have no cell.
    pub(crate) labels: Vec<Option<String>>,
}

/// One attribute of the patients.
pub(super) struct Trait<'a> {
    at: usize,
    attribute: &'a Attribute,
    marks: HashMap<String, Mark>,
    /// The ranges of ages that a class may show, the narrowest first.
    ranges: Vec<(u8, u8)>,
    /// The patients of each ethnic group in a first delivery, by node.
    group_sizes: HashMap<u32, usize>,
    /// The size from which a group is not merged for the sake of other traits.
    large_group: usize,
    /// By node: the value of the first patient who was described with it.
    values: Vec<OnceCell<TraitValue>>,
}

/// The labels that at least k patients have been delivered with, whether or not they have left.
pub(super) fn open_classes(problem: &RecodingProblem<'_>) -> Vec<OpenClass> {
    let Some(earlier) = problem.settings.frozen() else { return Vec::new() };
    let mut sizes = vec![0; earlier.classes.len()];
    earlier.members.iter().for_each(|member| sizes[member.class as usize] += 1);
    let mut by_labels = BTreeMap::new();
    for (class, size) in earlier.classes.iter().zip(sizes) {
        let labels = Vec::from_iter(problem.attributes.iter().map(|own| shown_label(class, own)));
        by_labels.entry(labels).or_insert((class.group, 0)).1 += size;
    }
    by_labels.retain(|_, (_, size)| *size >= problem.settings.least_class());
    by_labels.into_iter().map(|(labels, (group, _))| OpenClass { group, labels }).collect()
}

/// A small table may hide a label that another one shows.
pub(crate) fn shown_label(class: &LabelClass, attribute: &Attribute) -> Option<String> {
    let labels = attribute.positions.iter().filter_map(|position| class.label(*position));
    labels.min_by_key(|label| is_hidden(label)).map(str::to_owned)
}

pub(super) fn describe(traits: &[Trait<'_>], patient: u32) -> Patient {
    traits.iter().map(|own| own.value(patient)).collect()
}

impl<'a> Trait<'a> {
    pub(super) fn new(
        at: usize,
        problem: &'a RecodingProblem<'_>,
        open: &[OpenClass],
    ) -> Trait<'a> {
        let (attribute, patients) = (&problem.attributes[at], problem.cohort.keys.len());
        let mut ranges = BTreeSet::new();
        if attribute.has_age_ranges {
            let own = Vec::from_iter(attribute.scale.texts().filter_map(band));
            ranges
                .extend(own.iter().flat_map(|a| own.iter().map(|b| (a.0.min(b.0), a.1.max(b.1)))));
            ranges.extend(open.iter().filter_map(|class| band(class.labels[at].as_ref()?)));
        }
        let mut ranges = Vec::from_iter(ranges);
        ranges.sort_by_key(|(low, high)| high - low);
        let texts = attribute.scale.texts().map(str::to_owned);
        let texts = texts.chain(ranges.iter().copied().map(range_text));
        let marks = texts.zip(FIRST_CATEGORY..).collect();
        let mut group_sizes = HashMap::default();
        if attribute.scale.majority.is_some() && open.is_empty() {
            for patient in 0..patients as u32 {
                *group_sizes.entry(attribute.main(patient)).or_default() += 1;
            }
        }
        let may_grow = problem.settings.has_one_class()
            && problem.settings.tightening.frozen.is_some()
            && patients < SMALL_COHORT;
        let large_group = if may_grow { usize::MAX } else { GROUP_OF_ITS_OWN };
        let values = vec![OnceCell::new(); attribute.scale.node_count()];
        Trait { at, attribute, marks, ranges, group_sizes, large_group, values }
    }

    pub(super) fn mark(&self, class: &OpenClass) -> Mark {
        let Some(label) = class.labels[self.at].as_deref() else {
            return if self.attribute.positions.is_empty() { HIDDEN } else { NO_CELL };
        };
        if is_hidden(label) {
            return HIDDEN;
        }
        // An open class such as `90+` must not pass for the number at its bound.
        let number = self.attribute.banding.as_ref().and_then(|banding| {
            let is_plain = !label.contains(['<', '>', '+']);
            let step = banding.ruler.read(label)?;
            (is_plain || banding.write(step)? == label).then_some(step)
        });
        number.or_else(|| self.marks.get(label).copied()).unwrap_or(UNKNOWN)
    }

    /// Patients with one node differ only in the labels that their first days allow.
    fn value(&self, patient: u32) -> TraitValue {
        let node = self.attribute.main(patient);
        let shared = self.values[node as usize].get_or_init(|| self.first_value(patient));
        let banding = self.attribute.banding.as_ref().filter(|_| shared.number.is_some());
        let number = banding.and_then(|all| Some(all.values[patient as usize]?.tolerance));
        TraitValue { number, ..shared.clone() }
    }

    fn first_value(&self, patient: u32) -> TraitValue {
        let Attribute { scale, weight, banding, .. } = self.attribute;
        let node = self.attribute.main(patient);
        if node == Domain::ABSENT || scale.is_missing(node) {
            let mark = if node == Domain::ABSENT { NO_CELL } else { self.marks[scale.text(node)] };
            return TraitValue { categories: [(mark, 0.0)].into(), ..TraitValue::default() };
        }
        if let Some(banding) = banding
            && let Some(value) = banding.values[patient as usize]
        {
            return TraitValue {
                categories: Rc::default(),
                number: Some(value.tolerance),
                step_loss: weight * NUMBER / banding.variance,
                hidden_loss: (weight * MISSING_NUMBER)
                    .max(self.attribute.stated_weight * MISSING_BIRTH),
            };
        }

        let hidden_loss = match scale.majority.filter(|_| !self.attribute.is_needed) {
            Some(majority) if majority == node => weight * HIDDEN_MAJORITY,
            Some(_) => weight * HIDDEN_MINORITY,
            None => *weight,
        };
        let is_small = self.group_sizes.get(&node).is_none_or(|size| *size < self.large_group);
        let may_merge = scale.majority.is_some() && is_small && !self.attribute.is_strict();
        let mut categories = Vec::new();
        for above in scale.ancestors(node) {
            let loss = scale.domain.loss([node, above].into_iter());
            let loss = match scale.majority {
                _ if may_merge => loss.min(MERGED_MINORITY),
                Some(_) if !self.attribute.is_needed => loss * HIDDEN_MINORITY,
                _ => loss,
            };
            categories.push((self.marks[scale.text(above)], weight * loss));
        }
        categories.extend(self.wider_ranges(scale.text(node)));
        TraitValue { categories: categories.into(), hidden_loss, ..TraitValue::default() }
    }

    fn wider_ranges(&self, text: &str) -> Vec<(Mark, f64)> {
        let Some((low, high)) = band(text) else { return Vec::new() };
        let width = stated_width(self.attribute);
        let family = |low: u8, high: u8| life::family_of_range([low.into(), high.into()], width);
        let mut wider = Vec::new();
        for &(first, last) in self.ranges.iter().filter(|(a, b)| *a <= low && high <= *b) {
            let length = high - low;
            let ends = [family(first, first + length), family(last - length, last)];
            if ends == [family(low, high); 2] {
                let loss = f64::from(last - first - length) / f64::from(u8::MAX);
                wider.push((self.marks[&range_text((first, last))], self.attribute.weight * loss));
            }
        }
        wider
    }
}

/// The share of a patient's value that a label of an earlier delivery loses.
pub(crate) fn label_loss(attribute: &Attribute, patient: u32, label: &str) -> f64 {
    let (scale, node) = (&attribute.scale, attribute.main(patient));
    if is_hidden(label) {
        return 1.0;
    }
    if let Some(banding) = &attribute.banding
        && let Some((value, label)) =
            banding.values[patient as usize].zip(banding.ruler.read(label))
    {
        let distance = (value.tolerance.value - label) as f64;
        return (distance * distance / banding.variance).min(1.0);
    }
    let above = scale.ancestors(node).find(|above| scale.text(*above) == label);
    above.map_or(0.0, |above| scale.domain.loss([node, above].into_iter()))
}

/// Marks that are no number. No ruler has steps so far below zero.
const NO_CELL: Mark = Mark::MIN / 2;
const UNKNOWN: Mark = NO_CELL + 1;
const FIRST_CATEGORY: Mark = NO_CELL + 2;

/// The losses of a number that is off by one standard deviation, and of one that is missing.
const NUMBER: f64 = 0.2;
const MISSING_NUMBER: f64 = 2.0;

/// The loss of a missing birth beside an age, relative to the weight that the plan states.
const MISSING_BIRTH: f64 = 0.25;

/// Comparing ethnic groups needs every minority patient, and can spare some of the others.
/// A class that hides minorities also hides those who join it in later deliveries.
const HIDDEN_MINORITY: f64 = 8.0;
const HIDDEN_MAJORITY: f64 = 0.3;
const MERGED_MINORITY: f64 = 0.05;

/// So many patients allow an estimate for their group, which merging it would take away.
const GROUP_OF_ITS_OWN: usize = 30;

/// Fewer patients cannot fill classes for every group, sex and age. If the study may grow, classes
/// of all minorities are worth more, because they cover any newcomer from one.
const SMALL_COHORT: usize = 500;
