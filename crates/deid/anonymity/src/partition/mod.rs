//! Top-down partitioning for local recoding.
//!
//! All units start in one class. A class is split for as long as every part meets the
//! [`Requirement`]. Each final class is then released with the most specific values that its
//! members share, so a rare person costs detail in one class and not in the whole column.
//!
//! The order of splits decides what survives. Each candidate has a gain, the detail that it adds to
//! its own attribute, and a cost, the detail that the other attributes can no longer reach. The
//! best ratio wins. This is a heuristic: finding the optimum is NP-hard.
//!
//! | module | job |
//! |---|---|
//! | `domain` | the values of an attribute, as a tree |
//! | `requirement` | the privacy models that a class must meet |
//! | `loss` | the information that a class loses |
//! | `forecast` | the loss that further splits cannot avoid |
//! | `split` | the ways to split a class by one attribute |

mod domain;
mod forecast;
mod loss;
mod requirement;
mod split;
#[cfg(test)]
mod tests;

pub use domain::Domain;
use forecast::Forecast;
pub use requirement::Requirement;
use split::Splitter;

/// Marks a unit that counts as no person, or has no sensitive value.
pub const NONE: u32 = u32::MAX;

/// The things to be partitioned, such as patients or visits.
#[derive(Default)]
pub struct Units<'a> {
    persons: Vec<u32>,
    attributes: Vec<Attribute<'a>>,
    sensitive: Vec<Vec<u32>>,
}

struct Attribute<'a> {
    domain: &'a Domain,
    weight: f64,
    /// The node of each unit.
    values: Vec<u32>,
    /// By node: the next wider category that has more units. Those between need no visit.
    wider: Vec<u32>,
}

/// Units that are partitioned later, within the class of their owner. The owners' classes are split
/// only where that is worth its cost to them.
#[derive(Clone)]
struct Dependents<'a> {
    /// By attribute.
    forecasts: Vec<Forecast<'a>>,
    /// Owner `i` has the units from `starts[i]` up to `starts[i + 1]`.
    starts: &'a [u32],
    /// Room for the units of a class of owners.
    class: Vec<u32>,
}

/// A class that may be split further.
struct Class {
    members: Vec<u32>,
    /// The forecast for its dependents, once it is known.
    dependents_loss: Option<f64>,
}

/// A way to split a class.
struct Candidate {
    gain: f64,
    /// Whether it cuts a range of numbers.
    is_cut: bool,
    parts: Vec<Vec<u32>>,
}

impl<'a> Units<'a> {
    /// Units with the person behind each. The units of one person must be adjacent. `sensitive` has
    /// the code of each unit for each sensitive attribute of the requirement.
    pub fn new(persons: Vec<u32>, sensitive: Vec<Vec<u32>>) -> Self {
        Units { persons, attributes: Vec::new(), sensitive }
    }

    /// Adds a quasi-identifier with the node of each unit.
    pub fn add(&mut self, domain: &'a Domain, weight: f64, values: Vec<u32>) {
        let wider = domain.wider_categories(&values);
        self.attributes.push(Attribute { domain, weight, values, wider });
    }

    /// The node of each unit in the quasi-identifier that was added as number `attribute`.
    #[inline]
    pub fn values(&self, attribute: usize) -> &[u32] {
        &self.attributes[attribute].values
    }

    fn forecasts(&self, k: usize) -> Vec<Forecast<'_>> {
        self.attributes.iter().map(|own| Forecast::new(own, &self.persons, k)).collect()
    }
}

/// Splits classes of units.
#[derive(Clone)]
pub struct Partitioner<'a> {
    units: &'a Units<'a>,
    requirement: &'a Requirement,
    dependents: Option<Dependents<'a>>,
    /// By attribute.
    forecasts: Vec<Forecast<'a>>,
}

/// The number of candidates whose cost is computed for one class.
const CANDIDATES: usize = 12;

/// A cost per unit that every split has. Among splits that cost little, the larger gain wins.
const BASE_COST: f64 = 0.05;

/// Numbers weigh little, so that they are cut last. A cut that is refused for the sake of
/// dependents is lost for good, so only this share of their loss counts against it.
const CUT_DISCOUNT: f64 = 0.01;

impl<'a> Partitioner<'a> {
    /// A partitioner for these units.
    pub fn new(units: &'a Units<'a>, requirement: &'a Requirement) -> Self {
        let forecasts = units.forecasts(requirement.k());
        Partitioner { units, requirement, dependents: None, forecasts }
    }

    /// Weighs each split against the detail that it takes from `units`, which are partitioned later
    /// within these classes. Unit `i` owns those from `starts[i]` up to `starts[i + 1]`.
    #[must_use]
    pub fn with_dependents(self, units: &'a Units<'a>, starts: &'a [u32]) -> Self {
        let forecasts = units.forecasts(self.requirement.k());
        let dependents =
            (!forecasts.is_empty()).then_some(Dependents { forecasts, starts, class: Vec::new() });
        Partitioner { dependents, ..self }
    }

    /// The final classes of `members`, which must be ascending and meet the requirement together.
    pub fn classes(&mut self, members: Vec<u32>) -> Vec<Vec<u32>> {
        let (mut open, mut done) = (vec![Class::new(members)], Vec::new());
        while let Some(mut class) = open.pop() {
            match self.best_split(&mut class) {
                Some(parts) => open.extend(parts),
                None => done.push(class.members),
            }
        }
        done
    }

    fn best_split(&mut self, class: &mut Class) -> Option<Vec<Class>> {
        if class.members.len() < 2 * self.requirement.k() {
            return None;
        }
        let mut varying = Vec::from_iter(0..self.forecasts.len());
        varying.retain(|at| self.units.attributes[*at].varies(&class.members));
        let candidates = self.candidates(&class.members, &varying);
        let is_only_one = candidates.len() == 1;

        let mut before = vec![None; varying.len()];
        let mut best: Option<(f64, Vec<Class>)> = None;
        for Candidate { gain, is_cut, parts } in candidates {
            let mut cost = BASE_COST * class.members.len() as f64;
            // The cost only grows, so a candidate that is beaten needs no further forecasts.
            let to_beat = best.as_ref().map(|(ratio, _)| *ratio);
            let is_beaten = |cost: f64| to_beat.is_some_and(|ratio| gain / cost <= ratio);
            if is_beaten(cost) {
                break;
            }
            let mut parts = Vec::from_iter(parts.into_iter().map(Class::new));
            if let Some(dependents) = &mut self.dependents {
                let after: f64 = parts.iter_mut().map(|part| dependents.loss(part)).sum();
                let discount = if is_cut { CUT_DISCOUNT } else { 1.0 };
                let to_dependents = discount * (after - dependents.loss(class)).max(0.0);
                if to_dependents > gain {
                    continue;
                }
                cost += to_dependents;
            }
            for (at, before) in varying.iter().zip(&mut before) {
                if is_only_one || is_beaten(cost) {
                    break;
                }
                let forecast = &mut self.forecasts[*at];
                let after: f64 = parts.iter().map(|part| forecast.loss(&part.members)).sum();
                if after > 0.0 {
                    let before = *before.get_or_insert_with(|| forecast.loss(&class.members));
                    cost += (after - before).max(0.0);
                }
            }
            if to_beat.is_none_or(|ratio| gain / cost > ratio) {
                best = Some((gain / cost, parts));
            }
        }
        best.map(|(_, parts)| parts)
    }

    /// The splits by these attributes that gain the most, the best first.
    fn candidates(&self, class: &[u32], attributes: &[usize]) -> Vec<Candidate> {
        let mut candidates = Vec::new();
        for attribute in attributes.iter().map(|at| &self.units.attributes[*at]) {
            let (top, mut before) = (attribute.domain.cover(attribute.nodes(class)), None);
            let (units, requirement) = (self.units, self.requirement);
            let splitter = Splitter { units, requirement, attribute, class, top };
            for parts in splitter.splits() {
                let before = *before.get_or_insert_with(|| attribute.loss(class));
                let after: f64 = parts.iter().map(|part| attribute.loss(part)).sum();
                let (gain, is_cut) = ((before - after).max(0.0), top == Domain::NUMBERS);
                candidates.push(Candidate { gain, is_cut, parts });
            }
        }
        candidates.sort_by(|a, b| b.gain.total_cmp(&a.gain));
        candidates.truncate(CANDIDATES);
        candidates.dedup_by(|a, b| a.is_cut == b.is_cut && a.parts == b.parts);
        candidates
    }
}

impl Class {
    fn new(members: Vec<u32>) -> Class {
        Class { members, dependents_loss: None }
    }
}

impl Dependents<'_> {
    fn loss(&mut self, owners: &mut Class) -> f64 {
        *owners.dependents_loss.get_or_insert_with(|| {
            self.class.clear();
            for owner in owners.members.iter().map(|owner| *owner as usize) {
                self.class.extend(self.starts[owner]..self.starts[owner + 1]);
            }
            self.forecasts.iter_mut().map(|forecast| forecast.loss(&self.class)).sum()
        })
    }
}

impl Attribute<'_> {
    fn nodes(&self, class: &[u32]) -> impl Iterator<Item = u32> + Clone {
        class.iter().map(|unit| self.values[*unit as usize])
    }

    fn varies(&self, class: &[u32]) -> bool {
        self.nodes(class).any(|node| node != self.values[class[0] as usize])
    }

    fn loss(&self, class: &[u32]) -> f64 {
        self.weight * self.domain.weighted_loss(self.nodes(class))
    }
}
