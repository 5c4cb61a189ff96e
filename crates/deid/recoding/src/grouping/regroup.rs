//! Finds classes for a few hundred patients whom partitioning serves badly.
//!
//! Splitting from the top leaves rare patients for last, when those who could hide them are taken.
//! Here the rarest choose first. Each joins a class, founds one with its nearest neighbours, or
//! waits. Single moves and swaps then lower the loss. This is a heuristic.

use crate::bands::cover::{Patient, class_loss};

/// What a class and a wait cost, in the unit of the patients' losses.
#[derive(Clone, Copy)]
pub(crate) struct Prices {
    /// The size that a class should have, and the size that it must have.
    pub(crate) size: usize,
    pub(crate) least_size: usize,
    /// For each class, since more classes mean more risk.
    pub(crate) class: f64,
    /// For each member that a class lacks of `size`.
    pub(crate) vacancy: f64,
    pub(crate) wait: f64,
    /// How many patients may wait although a class could be formed for them.
    pub(crate) most_waiting: usize,
}

/// The new classes. Any other patient joins an earlier class if one covers them, or else waits.
pub(crate) struct Regrouping<'a> {
    patients: &'a [Patient],
    /// By patient: the loss in the best earlier class.
    offers: &'a [Option<f64>],
    prices: Prices,
    /// By patient: all others, the most alike first.
    neighbours: Vec<Vec<usize>>,
    class_of: Vec<Option<usize>>,
    /// Each with its cost.
    classes: Vec<(Vec<usize>, f64)>,
}

impl Prices {
    pub(crate) fn cost(&self, patients: &[Patient], members: &[usize]) -> f64 {
        let vacancies = self.size.saturating_sub(members.len());
        class_loss(patients, members) + self.class + self.vacancy * vacancies as f64
    }
}

impl<'a> Regrouping<'a> {
    pub(crate) fn new(patients: &'a [Patient], offers: &'a [Option<f64>], prices: Prices) -> Self {
        let neighbours = (0..patients.len()).map(|own| by_likeness(patients, own)).collect();
        let class_of = vec![None; patients.len()];
        let mut regrouping =
            Regrouping { patients, offers, prices, neighbours, class_of, classes: Vec::new() };
        regrouping.place_rarest_first();
        for _ in 0..PASSES {
            (0..patients.len()).for_each(|patient| regrouping.improve(patient));
        }
        regrouping
    }

    pub(crate) fn cost(&self) -> f64 {
        let outside = self.class_of.iter().zip(self.offers).filter(|(class, _)| class.is_none());
        let outside: f64 = outside.map(|(_, offer)| offer.unwrap_or(self.prices.wait)).sum();
        outside + self.classes.iter().map(|(_, cost)| cost).sum::<f64>()
    }

    pub(crate) fn into_classes(self) -> Vec<Vec<usize>> {
        self.classes.into_iter().map(|(members, _)| members).collect()
    }

    fn place_rarest_first(&mut self) {
        let mut expected = Vec::from_iter((0..self.patients.len()).map(|own| self.outlook(own)));
        let mut order = Vec::from_iter(0..self.patients.len());
        order.sort_by(|a, b| expected[*b].total_cmp(&expected[*a]));
        let mut waiting = 0;
        for patient in order {
            if self.class_of[patient].is_some() {
                continue;
            }
            let wait = (waiting < self.prices.most_waiting).then_some(self.prices.wait);
            let outside = self.offers[patient].or(wait).unwrap_or(f64::INFINITY);
            let joined = (0..self.classes.len()).map(|class| {
                let members = self.changed(class, None, Some(patient));
                (self.extra_cost(class, &members), class, members)
            });
            let founded = self.found(patient, &expected);
            let founded = founded.map(|(cost, members)| (cost, self.classes.len(), members));
            match joined.chain(founded).min_by(|a, b| a.0.total_cmp(&b.0)) {
                Some((cost, class, members)) if cost < outside => self.set(class, members),
                _ => {
                    expected[patient] = self.offers[patient].unwrap_or(self.prices.wait);
                    waiting += usize::from(self.offers[patient].is_none());
                }
            }
        }
    }

    /// About what a patient will cost.
    fn outlook(&self, patient: usize) -> f64 {
        let nearest = self.neighbours[patient].iter().copied().take(self.prices.size - 1);
        let members = Vec::from_iter(nearest.chain([patient]));
        let among_nearest = self.prices.cost(self.patients, &members) / members.len() as f64;
        self.offers[patient].map_or(among_nearest, |offer| offer.min(among_nearest))
    }

    /// The best new class for a patient, with its cost beyond what the others would cost anyway.
    fn found(&self, patient: usize, expected: &[f64]) -> Option<(f64, Vec<usize>)> {
        let free = self.neighbours[patient].iter().filter(|own| self.class_of[**own].is_none());
        let mut candidates = Vec::from_iter(free.copied().take(REACH * self.prices.size));
        let (mut members, mut saved) = (vec![patient], 0.0);
        let mut best: Option<(f64, Vec<usize>)> = None;
        loop {
            let cost = self.prices.cost(self.patients, &members) - saved;
            if members.len() >= self.prices.least_size && best.as_ref().is_none_or(|b| cost < b.0) {
                best = Some((cost, members.clone()));
            }
            if members.len() >= self.prices.size {
                return best;
            }
            let costs = candidates.iter().map(|candidate| {
                let larger = [&members[..], &[*candidate]].concat();
                class_loss(self.patients, &larger) - expected[*candidate]
            });
            let Some((at, _)) = costs.enumerate().min_by(|a, b| a.1.total_cmp(&b.1)) else {
                return best;
            };
            saved += expected[candidates[at]];
            members.push(candidates.remove(at));
        }
    }

    /// Lets a patient move to a neighbour's class or swap places, wherever that lowers the cost.
    fn improve(&mut self, patient: usize) {
        let mut tried = vec![None];
        self.exchange(patient, None, None);
        for rank in 0..self.neighbours[patient].len().min(REACH * self.prices.least_size) {
            let other = self.neighbours[patient][rank];
            let class = self.class_of[other];
            if !tried.contains(&class) {
                tried.push(class);
                self.exchange(patient, class, None);
            }
            self.exchange(patient, class, Some(other));
        }
    }

    /// Moves a patient to `target`, and `other` from there in return, if that lowers the cost.
    fn exchange(&mut self, patient: usize, target: Option<usize>, other: Option<usize>) {
        let source = self.class_of[patient];
        if source == target {
            return;
        }
        let (mut extra, mut changes) = (0.0, Vec::new());
        for (class, leaving, coming) in
            [(source, Some(patient), other), (target, other, Some(patient))]
        {
            if let Some(class) = class {
                let members = self.changed(class, leaving, coming);
                extra += self.extra_cost(class, &members);
                changes.push((class, members));
            } else {
                extra += coming.map_or(0.0, |own| self.offers[own].unwrap_or(f64::INFINITY));
                extra -= leaving.map_or(0.0, |own| self.offers[own].unwrap_or(self.prices.wait));
            }
            if extra.is_infinite() {
                return;
            }
        }
        if extra < -ROUNDING {
            other.into_iter().chain([patient]).for_each(|own| self.class_of[own] = None);
            changes.into_iter().for_each(|(class, members)| self.set(class, members));
        }
    }

    fn changed(&self, class: usize, leaving: Option<usize>, coming: Option<usize>) -> Vec<usize> {
        let mut members = self.classes[class].0.clone();
        members.retain(|member| Some(*member) != leaving);
        members.extend(coming);
        members
    }

    fn extra_cost(&self, class: usize, members: &[usize]) -> f64 {
        if members.len() < self.prices.least_size {
            return f64::INFINITY;
        }
        self.prices.cost(self.patients, members) - self.classes[class].1
    }

    fn set(&mut self, class: usize, members: Vec<usize>) {
        members.iter().for_each(|member| self.class_of[*member] = Some(class));
        let cost = self.prices.cost(self.patients, &members);
        self.classes.resize_with(self.classes.len().max(class + 1), Default::default);
        self.classes[class] = (members, cost);
    }
}

fn by_likeness(patients: &[Patient], own: usize) -> Vec<usize> {
    let others = (0..patients.len()).filter(|other| *other != own);
    // Losses are not negative, so their bits have the same order.
    let mut others =
        Vec::from_iter(others.map(|other| (class_loss(patients, &[own, other]).to_bits(), other)));
    others.sort_unstable();
    others.into_iter().map(|(_, other)| other).collect()
}

/// A patient considers as many neighbours as would fill this number of classes.
const REACH: usize = 3;

const PASSES: usize = 2;

/// A smaller gain may be an error of rounding.
const ROUNDING: f64 = 1e-6;
