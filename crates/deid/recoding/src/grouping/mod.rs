//! Forms the classes of the patients who have no labels yet.

mod regroup;
mod windows;

use medveil_anonymity::partition::{NONE, Partitioner, Requirement, Units};
use medveil_treatment::labels::ONE_MAY_WAIT_IN;

use self::regroup::{Prices, Regrouping};
use self::windows::Sizes;
use super::traits::{self, OpenClass, Trait, describe};
use crate::attributes::Attribute;
use crate::bands::cover::{OpenLabels, Patient};
use crate::parallel;
use crate::problem::RecodingProblem;

/// Where the new patients go.
#[derive(Default)]
pub(crate) struct Grouping {
    pub(crate) classes: Vec<Vec<u32>>,
    /// Each with the class of an earlier delivery that covers them.
    pub(crate) joining: Vec<(u32, OpenClass)>,
    pub(crate) waiting: Vec<u32>,
}

/// The ages and births by which patients are divided first, so that each class fits a band.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Windows {
    OfAllAges,
    /// Any other age is missing in a class that is too wide for a band.
    OfNeededAges,
}

pub(crate) struct Grouper<'a> {
    pub(crate) problem: &'a RecodingProblem<'a>,
    pub(crate) requirement: &'a Requirement,
    pub(crate) units: &'a Units<'a>,
    /// The person that each patient counts as.
    pub(crate) persons: &'a [u32],
    /// The attributes of `units`, by their indices in the problem.
    pub(crate) attributes: &'a [usize],
    pub(crate) windows: Windows,
}

impl Grouper<'_> {
    /// Only the patients of one stratum can hide each other.
    pub(crate) fn group(&self, strata: Vec<Vec<u32>>, partitioner: &Partitioner<'_>) -> Grouping {
        let problem = self.problem;
        let least = problem.relaxed(self.requirement);
        let least = least.as_ref().unwrap_or(self.requirement);
        let leading = self.leading_units();
        let mut grouping = Grouping::default();
        for stratum in strata {
            let mut parts = Partitioner::new(&leading, least).classes(stratum);
            for attribute in self.bounded() {
                parts =
                    parts.iter().flat_map(|part| self.windows(attribute, part, least)).collect();
            }
            let classes = self.classes(partitioner, &parts);
            match problem.has_only_traits() {
                true => self.improve(classes, least.k(), &mut grouping),
                false => grouping.classes.extend(classes),
            }
        }
        grouping
    }

    fn classes(&self, partitioner: &Partitioner<'_>, groups: &[Vec<u32>]) -> Vec<Vec<u32>> {
        let all = parallel::classes(partitioner, groups, self.problem.settings.threads);
        all.into_iter().flatten().collect()
    }

    fn all(&self) -> impl Iterator<Item = &Attribute> {
        self.attributes.iter().map(|at| &self.problem.attributes[*at])
    }

    /// The ages and births that decide the windows, the heaviest first.
    fn bounded(&self) -> Vec<&Attribute> {
        let mut all = Vec::from_iter(self.all());
        all.retain(|own| own.of_patient && own.is_bounded() && !own.is_redundant());
        all.retain(|own| own.is_needed || self.windows == Windows::OfAllAges);
        all.sort_by(|a, b| b.weight.total_cmp(&a.weight));
        all
    }

    /// The patients with the traits that weigh no less than age, and so are split before it.
    fn leading_units(&self) -> Units<'_> {
        let problem = self.problem;
        let mut units = Units::new(self.persons.to_vec(), problem.sensitive_by_patient());
        let age_weight = self.bounded().first().map(|age| age.weight);
        for (number, own) in self.all().enumerate() {
            // These splits ignore their cost to other attributes, so the default weight is too low.
            let is_heavy = own.weight > 1.0 && age_weight.is_some_and(|age| own.weight >= age);
            let is_category = own.banding.is_none() && !own.is_bounded();
            if own.of_patient && is_category && (own.is_needed || is_heavy) {
                units.add(&own.scale.domain, own.weight, self.units.values(number).to_vec());
            }
        }
        units
    }

    fn windows(&self, attribute: &Attribute, part: &[u32], least: &Requirement) -> Vec<Vec<u32>> {
        let sizes = Sizes { wanted: self.requirement.k(), least: least.k() };
        let labels = |patient: u32| attribute.window(patient as usize);
        windows::cut(part, labels, sizes, |window| least.accepts(self.units, window))
    }

    /// Dissolves the classes whose members are better off in earlier ones, and regroups the worst.
    fn improve(&self, classes: Vec<Vec<u32>>, least_size: usize, grouping: &mut Grouping) {
        let problem = self.problem;
        let open = if problem.lets_join { traits::open_classes(problem) } else { Vec::new() };
        let traits =
            Vec::from_iter(self.attributes.iter().map(|at| Trait::new(*at, problem, &open)));
        let marks = |class| traits.iter().map(|own| own.mark(class)).collect();
        let labels = OpenLabels::new(open.iter().map(marks));
        let prices = self.prices(least_size);

        let (mut costed, mut outside) = (Vec::new(), Vec::new());
        for class in classes {
            if !class.iter().all(|patient| self.counts(*patient)) {
                grouping.classes.push(class);
                continue;
            }
            let members = Vec::from_iter(class.iter().map(|own| describe(&traits, *own)));
            costed.push(CostedClass::new(class, &members, &labels, &prices));
        }
        costed.sort_by(|a, b| b.cost_per_member().total_cmp(&a.cost_per_member()));

        let mut room = if prices.size <= MOST_SIZE { MOST_REGROUPED } else { 0 };
        let count = costed.iter().take_while(|class| {
            room = room.saturating_sub(class.members.len());
            room > 0
        });
        let worst = &costed[..count.count()];
        let numbers = Vec::from_iter(worst.iter().flat_map(|class| &class.members).copied());
        let patients = Vec::from_iter(numbers.iter().map(|own| describe(&traits, *own)));
        let offers = Vec::from_iter(patients.iter().map(|own| Some(labels.best(own)?.1)));
        let regrouping = Regrouping::new(&patients, &offers, prices);
        if regrouping.cost() < WORTHWHILE * worst.iter().map(|class| class.cost).sum::<f64>() {
            costed.drain(..worst.len());
            outside.clone_from(&numbers);
            for class in regrouping.into_classes() {
                let mut class = Vec::from_iter(class.into_iter().map(|at| numbers[at]));
                class.sort_unstable();
                outside.retain(|patient| class.binary_search(patient).is_err());
                grouping.classes.push(class);
            }
        }

        for CostedClass { members, is_dissolved, .. } in costed {
            if is_dissolved { outside.extend(members) } else { grouping.classes.push(members) }
        }
        outside.sort_unstable();
        for patient in outside {
            match labels.best(&describe(&traits, patient)) {
                Some((class, _)) => grouping.joining.push((patient, open[class].clone())),
                None => grouping.waiting.push(patient),
            }
        }
    }

    /// Whether a patient counts as one person towards k.
    fn counts(&self, patient: u32) -> bool {
        self.problem.cohort.is_named(patient as usize) && self.persons[patient as usize] != NONE
    }

    fn prices(&self, least_size: usize) -> Prices {
        let RecodingProblem { settings, lets_join, .. } = self.problem;
        let heaviest = self.all().map(|own| own.weight).fold(1.0, f64::max);
        let heaviest_stated = self.all().map(|own| own.stated_weight).fold(1.0, f64::max);
        let delivered = settings.frozen().map_or(0, |earlier| earlier.members.len());
        let most_waiting = match settings.max_waiting {
            _ if !lets_join || !settings.may_hold() => 0,
            Some(most) => (most as usize).saturating_sub(self.problem.held.len()),
            None => delivered / ONE_MAY_WAIT_IN,
        };
        Prices {
            size: self.requirement.k(),
            least_size,
            class: CLASS * heaviest_stated,
            vacancy: VACANCY * heaviest_stated,
            wait: WAIT * heaviest,
            most_waiting,
        }
    }
}

struct CostedClass {
    members: Vec<u32>,
    cost: f64,
    /// Whether it is too small, or costs more than joining earlier classes.
    is_dissolved: bool,
}

impl CostedClass {
    fn new(members: Vec<u32>, patients: &[Patient], labels: &OpenLabels, prices: &Prices) -> Self {
        let offers = patients.iter().map(|patient| Some(labels.best(patient)?.1));
        let apart = offers.sum::<Option<f64>>().unwrap_or(f64::INFINITY);
        let together = match members.len() < prices.least_size {
            true => f64::INFINITY,
            false => prices.cost(patients, &Vec::from_iter(0..patients.len())),
        };
        CostedClass { members, cost: apart.min(together), is_dissolved: apart <= together }
    }

    fn cost_per_member(&self) -> f64 {
        self.cost / self.members.len() as f64
    }
}

/// The [`Prices`], relative to the loss of one value of the heaviest trait.
const CLASS: f64 = 0.004;
const VACANCY: f64 = 0.15;
const WAIT: f64 = 0.3;

/// Regrouping takes quadratic time in the patients and in the size of a class.
const MOST_REGROUPED: usize = 200;
const MOST_SIZE: usize = 20;

/// Regrouping makes smaller classes, which raise the risk. It must cut the loss to this share.
const WORTHWHILE: f64 = 0.9;
