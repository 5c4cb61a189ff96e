//! The ways to split a class by one attribute.
//!
//! # What the recoding reveals
//! A recipient who knows the algorithm can ask why a value was generalised (a minimality attack).
//!
//! - `*` suggests a rare value. So `*` never counts as a match for other values: the units that
//!   show it form a class of their own, filled up with units of common values.
//! - If a group of k or more persons is generalised, its sensitive values must have failed a model.
//!   So each such group takes with it a decoy: the acceptable group that is closest in size.

use std::collections::BinaryHeap;

use foldhash::HashMap;

use super::requirement::by_person;
use super::{Attribute, Domain, Requirement, Units};

type Parts = Vec<Vec<u32>>;

/// The number of cuts of a range of numbers that are tried, besides the median.
const CUTS: usize = 6;

/// For each person to be borrowed, this many are compared with [`COMPARED`] units of the class.
const OFFERS: usize = 64;
const COMPARED: usize = 4;

/// The ways to split one class.
pub(super) struct Splitter<'a> {
    pub(super) units: &'a Units<'a>,
    pub(super) requirement: &'a Requirement,
    pub(super) attribute: &'a Attribute<'a>,
    pub(super) class: &'a [u32],
    /// The node that covers the class.
    pub(super) top: u32,
}

/// The units of a class that have one category.
type Group = (u32, Vec<u32>);

impl Splitter<'_> {
    /// Splits whose parts all meet the requirement: by values, by the branches below the top, and
    /// into the majority and the rest.
    pub(super) fn splits(&self) -> Vec<Parts> {
        if self.top == Domain::NUMBERS {
            return Vec::from_iter(self.cut());
        }
        let values = self.groups();
        let mut splits = Vec::from_iter(self.climb(&values, &|node| node));
        let mut branches = Vec::from_iter(values.iter().map(|(node, _)| self.branch(*node)));
        branches.sort_unstable();
        if branches.windows(2).any(|pair| pair[0] == pair[1]) {
            splits.extend(self.climb(&values, &|node| self.branch(node)));
        }
        let majority = values.iter().find(|(_, group)| 2 * group.len() > self.class.len());
        if let Some((common, _)) = majority.filter(|_| values.len() > 2) {
            splits
                .extend(self.climb(&values, &|node| if node == *common { node } else { self.top }));
        }
        splits
    }

    fn accepts(&self, part: &[u32]) -> bool {
        self.requirement.accepts(self.units, part)
    }

    fn branch(&self, mut node: u32) -> u32 {
        while node != self.top && self.attribute.domain.parent(node) != self.top {
            node = self.attribute.domain.parent(node);
        }
        node
    }

    fn groups(&self) -> Vec<Group> {
        let mut groups: HashMap<u32, Vec<u32>> = HashMap::default();
        for (unit, node) in self.class.iter().zip(self.attribute.nodes(self.class)) {
            groups.entry(self.attribute.domain.category(node)).or_default().push(*unit);
        }
        groups.into_iter().collect()
    }

    /// Each value begins at the node that `start` gives it. Groups that are too small climb the
    /// hierarchy until they meet enough others.
    fn climb(&self, values: &[Group], start: &dyn Fn(u32) -> u32) -> Option<Parts> {
        let mut open = BinaryHeap::from_iter(
            values.iter().enumerate().map(|(at, (node, _))| (start(*node), at)),
        );
        let (mut parts, mut rest, mut revealing) = (Parts::new(), Vec::new(), Vec::new());
        let (mut met, mut group) = (Vec::new(), Vec::new());
        while let Some((node, value)) = open.pop() {
            met.push(value);
            group.extend_from_slice(&values[value].1);
            if open.peek().is_some_and(|(next, _)| *next == node) {
                continue;
            }
            if met.len() > 1 && node != self.top && group.len() >= self.requirement.k() {
                group.sort_unstable();
            }
            if node == self.top {
                rest.append(&mut group);
            } else if group.len() < self.requirement.k()
                || self.requirement.missing_persons(self.units, &group) > 0
            {
                let wider = self.attribute.wider[node as usize];
                open.extend(met.iter().map(|value| (wider, *value)));
            } else if self.accepts(&group) {
                parts.push(group.clone());
            } else {
                revealing.push(group.len());
                rest.append(&mut group);
            }
            met.clear();
            group.clear();
        }
        if parts.is_empty() {
            return None;
        }
        for size in revealing {
            let decoy = (0..parts.len()).min_by_key(|at| parts[*at].len().abs_diff(size))?;
            rest.extend(parts.swap_remove(decoy));
        }
        rest.sort_unstable();
        parts.sort_by_key(|part| std::cmp::Reverse(part.len()));
        while !rest.is_empty() && !self.accepts(&rest) {
            if !parts.iter_mut().take(2).any(|donor| self.borrow(donor, &mut rest)) {
                rest.extend(parts.pop()?);
            }
            rest.sort_unstable();
        }
        parts.extend((!rest.is_empty()).then_some(rest));
        (parts.len() > 1).then_some(parts)
    }

    /// Moves as many persons from `donor` as `rest` lacks, if the donor can spare them. It gives
    /// those who resemble `rest` most, so that their other values can stay.
    fn borrow(&self, donor: &mut Vec<u32>, rest: &mut Vec<u32>) -> bool {
        let missing = self.requirement.missing_persons(self.units, rest);
        if missing == 0 || donor.len() < self.requirement.k() + missing {
            return false;
        }
        let person = |unit: u32| self.units.persons[unit as usize];
        let present: Vec<u32> = by_person(self.units, rest).map(|own| person(own[0])).collect();
        // A person with several units stays in the donor too.
        let mut offers: Vec<(bool, f64, u32)> = by_person(self.units, donor)
            .filter(|own| !present.contains(&person(own[0])))
            .take(OFFERS * missing)
            .map(|own| (own.len() == 1, 0.0, own[0]))
            .collect();
        if offers.len() < missing {
            return false;
        }
        let (sample, mut losses) = (&rest[..rest.len().min(COMPARED)], HashMap::default());
        let mut joined = [sample, &[0]].concat();
        for attribute in &self.units.attributes {
            losses.clear();
            for (_, distance, unit) in &mut offers {
                joined[sample.len()] = *unit;
                let loss = losses.entry(attribute.values[*unit as usize]);
                *distance += *loss.or_insert_with(|| attribute.loss(&joined));
            }
        }
        offers.sort_by(|a, b| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1)));
        let mut taken: Vec<u32> = offers.iter().take(missing).map(|offer| offer.2).collect();
        taken.sort_unstable();
        let stays = |unit: &u32| taken.binary_search(unit).is_err();
        let left: Vec<u32> = donor.iter().copied().filter(stays).collect();
        if !self.accepts(&left) {
            return false;
        }
        *donor = left;
        rest.extend(taken);
        true
    }

    /// Cuts a range of numbers in two, where that explains most of their variance.
    fn cut(&self) -> Option<Parts> {
        let node = |unit: &u32| {
            &self.attribute.domain.nodes[self.attribute.values[*unit as usize] as usize]
        };
        let mut sorted: Vec<(f64, bool)> =
            self.class.iter().map(node).map(|node| (node.number, node.is_round)).collect();
        sorted.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (count, k) = (sorted.len(), self.requirement.k());
        let mean = sorted.iter().map(|(number, _)| number).sum::<f64>() / count as f64;
        let (mut cuts, mut deviation) = (Vec::new(), 0.0);
        for at in 1..=count - k {
            deviation += sorted[at - 1].0 - mean;
            if at >= k && sorted[at - 1].0 < sorted[at].0 {
                cuts.push((at, deviation * deviation / (at as f64 * (count - at) as f64)));
            }
        }
        let median = cuts.iter().map(|(at, _)| *at).min_by_key(|at| at.abs_diff(count / 2));
        cuts.sort_by(|a, b| sorted[b.0].1.cmp(&sorted[a.0].1).then(b.1.total_cmp(&a.1)));
        cuts.iter().map(|(at, _)| *at).take(CUTS).chain(median).find_map(|at| {
            let (low, high): (Vec<u32>, Vec<u32>) =
                self.class.iter().partition(|unit| node(unit).number < sorted[at].0);
            (self.accepts(&low) && self.accepts(&high)).then(|| vec![low, high])
        })
    }
}
