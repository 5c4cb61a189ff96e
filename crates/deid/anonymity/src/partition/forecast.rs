//! Estimates the loss that would remain in an attribute if all further splits served it alone.

use super::loss::MEAN;
use super::{Attribute, Domain, NONE};

/// The forecasts for one attribute.
#[derive(Clone)]
pub(super) struct Forecast<'a> {
    attribute: &'a Attribute<'a>,
    persons: &'a [u32],
    k: u32,
    /// By node.
    tallies: Vec<Tally>,
    /// The categories at which persons were counted.
    counted: Vec<u32>,
    /// Room for the nodes of a class, without repeats.
    distinct: Vec<u32>,
}

/// What a class has at one node. Both counts are 0 between classes.
#[derive(Clone, Copy)]
struct Tally {
    category: u32,
    /// The next wider category that may have more persons.
    wider: u32,
    /// The units with this very value, and the loss of each.
    units: u32,
    loss: f64,
    /// The persons at or below it, up to k, and the last of them.
    persons: u32,
    last: u32,
}

impl<'a> Forecast<'a> {
    pub(super) fn new(attribute: &'a Attribute<'a>, persons: &'a [u32], k: usize) -> Self {
        let tallies = Vec::from_iter((0..).zip(&attribute.wider).map(|(node, &wider)| {
            let category = attribute.domain.category(node);
            Tally { category, wider, units: 0, loss: 0.0, persons: 0, last: NONE }
        }));
        let (k, distinct) = (u32::try_from(k).unwrap_or(u32::MAX), vec![0; tallies.len() + 1]);
        Forecast { attribute, persons, k, tallies, counted: Vec::new(), distinct }
    }

    pub(super) fn loss(&mut self, class: &[u32]) -> f64 {
        let found = self.count(class);
        let Forecast { attribute, k, .. } = *self;
        let (domain, tallies, distinct) =
            (attribute.domain, &mut self.tallies[..], &self.distinct[..found]);

        // Each value gets the finest label that k persons share.
        let top = domain.category(domain.cover(distinct.iter().copied()));
        let (mut at_top, mut cheapest, mut loses) = (0, f64::INFINITY, false);
        for &node in distinct {
            let mut label = tallies[node as usize].category;
            while label != Domain::ROOT && tallies[label as usize].persons < k {
                label = tallies[label as usize].wider;
            }
            let own = &mut tallies[node as usize];
            own.loss = domain.worth(node) * domain.category_loss(node, label);
            loses |= own.loss > 0.0;
            if label <= top {
                at_top += own.units as usize;
            } else {
                cheapest = cheapest.min(domain.worth(node) * domain.category_loss(node, top));
            }
            own.units = 0;
        }

        let (k, mut loss) = (k as usize, 0.0);
        if loses {
            // Unit by unit: a sum in another order would round differently, and change releases.
            loss = attribute.nodes(class).fold(0.0, |sum, node| sum + tallies[node as usize].loss);
        }
        if at_top > 0 && at_top < class.len() {
            // The units that stay at the top must form a class, and so must the others.
            let least = if class.len() < 2 * k { class.len() } else { k };
            loss += cheapest * least.saturating_sub(at_top) as f64;
        }
        if tallies[Domain::NUMBERS as usize].persons > 0 && found > 1 {
            // Cutting a range into n pieces leaves about 1/n² of its squared deviations.
            let (count, squares) = domain.spread(attribute.nodes(class));
            let pieces = (count as usize / k).max(1) as f64;
            loss += MEAN * squares / domain.variance / (pieces * pieces);
        }
        for node in self.counted.drain(..) {
            let own = &mut tallies[node as usize];
            (own.persons, own.last) = (0, NONE);
        }
        attribute.weight * loss
    }

    /// Counts the units and persons of a class, and returns the number of its distinct nodes.
    fn count(&mut self, class: &[u32]) -> usize {
        let (values, tallies) = (&self.attribute.values[..], &mut self.tallies[..]);
        let (distinct, mut found) = (&mut self.distinct[..], 0);
        for &unit in class {
            let node = values[unit as usize];
            let own = &mut tallies[node as usize];
            distinct[found] = node;
            found += usize::from(own.units == 0);
            own.units += 1;

            let mut category = own.category;
            while category != Domain::ROOT {
                let own = &mut tallies[category as usize];
                if own.persons >= self.k || own.last == self.persons[unit as usize] {
                    break;
                }
                if own.persons == 0 {
                    self.counted.push(category);
                }
                (own.persons, own.last) = (own.persons + 1, self.persons[unit as usize]);
                category = own.wider;
            }
        }
        found
    }
}
