//! The information that a class loses, in cells.
//!
//! A suppressed cell counts 1. A generalised category counts between [`GENERALISED`] and 1, by the
//! share of the data that its label covers. A number counts its squared distance from the class
//! mean, divided by the column's variance.
//!
//! To choose splits, this loss is weighted by what analyses suffer. Each category needs cases of
//! its own, so a rare one is worth more per cell. A class mean keeps its record usable and
//! regression slopes nearly unbiased, so it counts only [`MEAN`].

use super::Domain;

/// The least loss of a category that is not released exactly.
const GENERALISED: f64 = 0.4;

/// The weight of a number's loss, relative to that of a category.
pub(super) const MEAN: f64 = 0.1;

impl Domain {
    /// The loss if these values are released as one.
    pub fn loss(&self, nodes: impl Iterator<Item = u32> + Clone) -> f64 {
        let cover = self.cover(nodes.clone());
        let numbers = self.spread(nodes.clone()).1 / self.variance;
        numbers + nodes.map(|node| self.category_loss(node, cover)).sum::<f64>()
    }

    /// The same, weighted for analyses.
    pub(super) fn weighted_loss(&self, nodes: impl Iterator<Item = u32> + Clone) -> f64 {
        let cover = self.cover(nodes.clone());
        let numbers = MEAN * self.spread(nodes.clone()).1 / self.variance;
        if cover == Domain::NUMBERS {
            return numbers;
        }
        numbers + nodes.map(|node| self.worth(node) * self.category_loss(node, cover)).sum::<f64>()
    }

    #[inline]
    pub(super) fn worth(&self, node: u32) -> f64 {
        self.nodes[node as usize].worth
    }

    #[inline]
    pub(super) fn category_loss(&self, node: u32, label: u32) -> f64 {
        if node == label || node == Domain::ABSENT || label == Domain::NUMBERS {
            return 0.0;
        }
        if label == Domain::ROOT {
            1.0
        } else {
            GENERALISED + (1.0 - GENERALISED) * self.share(label)
        }
    }
}
