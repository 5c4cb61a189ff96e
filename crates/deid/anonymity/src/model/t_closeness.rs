//! The model of t-closeness, with three distances.

use std::sync::Arc;

use super::{Histogram, SensitiveCriterion};
use crate::hierarchy::Hierarchy;

/// In each class, the distribution of the sensitive attribute is close to that in the table. The
/// earth mover's distance between them is at most t (Li, Li and Venkatasubramanian, *t-closeness:
/// privacy beyond k-anonymity and l-diversity*, ICDE 2007).
#[derive(Clone, Debug, PartialEq)]
pub struct TCloseness {
    t: f64,
    distance: Distance,
    tree: Option<Tree>,
}

/// The distance between two values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Distance {
    /// All values have the same distance. The result is half the sum of the differences (section
    /// 4.1).
    Equal,
    /// The difference of the ranks, divided by the number of values minus one (section 4.2). The
    /// rank is the order in the attribute's hierarchy file. Without a file, numbers are ranked by
    /// size, and words by letters.
    Ordered,
    /// The level of the lowest common ancestor in the attribute's hierarchy, divided by its height
    /// (section 4.3).
    Hierarchical,
}

/// For each level of the hierarchy, from the leaves up, the parent of each node on the level below.
#[derive(Clone, Debug, PartialEq)]
struct Tree {
    parents: Vec<Vec<u32>>,
    nodes: Vec<usize>,
}

impl TCloseness {
    /// The model with a distance from 0 to 1. A hierarchical model gets its
    /// [hierarchy](TCloseness::with_hierarchy) later.
    pub fn new(t: f64, distance: Distance) -> Option<TCloseness> {
        (0.0..=1.0).contains(&t).then_some(TCloseness { t, distance, tree: None })
    }

    /// Sets the hierarchy of the sensitive attribute. Its rows are the codes.
    pub fn with_hierarchy(self, hierarchy: &Arc<Hierarchy>) -> TCloseness {
        let levels = hierarchy.levels();
        let mut parents: Vec<Vec<u32>> =
            (0..levels.saturating_sub(1)).map(|level| hierarchy.parents(level).to_vec()).collect();
        let mut nodes: Vec<usize> =
            (0..levels).map(|level| hierarchy.labels(level).len()).collect();
        // A hierarchy without a root gets one, because frequencies may have to move between any two
        // values.
        if nodes.last().is_some_and(|last| *last > 1) {
            parents.push(vec![0; nodes[levels - 1]]);
            nodes.push(1);
        }
        TCloseness { tree: Some(Tree { parents, nodes }), ..self }
    }

    /// The highest allowed distance.
    pub fn t(&self) -> f64 {
        self.t
    }

    /// The kind of distance.
    pub fn distance(&self) -> Distance {
        self.distance
    }
}

impl SensitiveCriterion for TCloseness {
    fn figure(&self, class: &Histogram<'_>) -> f64 {
        match (&self.distance, &self.tree) {
            (Distance::Equal, _) => equal(class),
            (Distance::Ordered, _) => ordered(class),
            (Distance::Hierarchical, Some(tree)) => tree.distance(class),
            // Without a hierarchy, the distance is unknown, so the model doesn't hold.
            (Distance::Hierarchical, None) => f64::INFINITY,
        }
    }

    fn satisfied(&self, figure: f64) -> bool {
        // A sum of rounded differences may slightly exceed a limit that it equals.
        figure <= self.t + 1e-12
    }

    fn larger_is_worse(&self) -> bool {
        true
    }
}

/// Half the sum of |q - p|. Both distributions sum to 1, so this is the sum over the values that
/// are more frequent in the class.
fn equal(class: &Histogram<'_>) -> f64 {
    class.shares().map(|(code, q)| (q - class.table_share(code)).max(0.0)).sum()
}

/// The sum over all ranks of |sum of q - p up to that rank|, divided by the number of values minus
/// one.
fn ordered(class: &Histogram<'_>) -> f64 {
    if class.table.len() < 2 {
        return 0.0;
    }
    let mut present = class.shares().peekable();
    let (mut moved, mut distance) = (0.0, 0.0_f64);
    for code in 0..class.table.len() as u32 {
        let q = present.next_if(|(at, _)| *at == code).map_or(0.0, |(_, q)| q);
        moved += q - class.table_share(code);
        distance += f64::abs(moved);
    }
    distance / (class.table.len() - 1) as f64
}

impl Tree {
    /// At each inner node, frequency moves from children with too much to children with too little.
    /// The cost is the node's height divided by that of the tree. The remainder moves to the next
    /// node above.
    fn distance(&self, class: &Histogram<'_>) -> f64 {
        let mut extra: Vec<f64> =
            (0..class.table.len() as u32).map(|code| -class.table_share(code)).collect();
        class.shares().for_each(|(code, q)| extra[code as usize] += q);
        let height = self.parents.len().max(1) as f64;
        let mut cost = 0.0;
        for (level, parents) in self.parents.iter().enumerate() {
            let nodes = self.nodes[level + 1];
            let (mut surplus, mut deficit) = (vec![0.0; nodes], vec![0.0; nodes]);
            for (node, parent) in extra.iter().zip(parents) {
                if *node > 0.0 {
                    surplus[*parent as usize] += node
                } else {
                    deficit[*parent as usize] -= node
                }
            }
            let moved: f64 =
                surplus.iter().zip(&deficit).map(|(more, less)| f64::min(*more, *less)).sum();
            cost += moved * (level + 1) as f64 / height;
            extra = surplus.iter().zip(&deficit).map(|(more, less)| more - less).collect();
        }
        cost
    }
}

#[cfg(test)]
mod tests {
    use super::super::histogram::testing::with;
    use super::*;

    fn distance(distance: Distance, class: &[u32], table: &[u64]) -> f64 {
        with(class, table, |class| TCloseness::new(1.0, distance).unwrap().figure(class))
    }

    /// Li et al. 2007, section 4.2: each salary from 3k to 11k occurs once in the table. {3k, 4k,
    /// 5k} has the distance 0.375, and {6k, 8k, 11k} has 0.167.
    #[test]
    fn li_2007_salaries() {
        let table = [1; 9];
        let figure = distance(Distance::Ordered, &[1, 1, 1, 0, 0, 0, 0, 0, 0], &table);
        assert!((figure - 0.375).abs() < 1e-12);
        let figure = distance(Distance::Ordered, &[0, 0, 0, 1, 0, 1, 0, 0, 1], &table);
        assert!((figure - 1.0 / 6.0).abs() < 1e-12);
    }

    #[test]
    fn with_equal_distance_it_is_total_variation() {
        let figure = distance(Distance::Equal, &[2, 0, 0, 2], &[1, 1, 1, 1]);
        assert!((figure - 0.5).abs() < 1e-12);
        assert_eq!(distance(Distance::Equal, &[1, 1, 1, 1], &[5, 5, 5, 5]), 0.0);
    }

    #[test]
    fn in_a_hierarchy_near_values_are_cheap_to_move_between() {
        let row =
            |value: &str, group: &str| vec![value.to_owned(), group.to_owned(), "*".to_owned()];
        let rows = vec![row("a", "ab"), row("b", "ab"), row("c", "cd"), row("d", "cd")];
        let tree = Arc::new(Hierarchy::from_rows(rows).unwrap());
        let model = TCloseness::new(1.0, Distance::Hierarchical).unwrap().with_hierarchy(&tree);
        let figure = |class: &[u32]| with(class, &[1, 1, 1, 1], |class| model.figure(class));
        // A quarter moves within each pair, at half the height.
        assert!((figure(&[1, 0, 1, 0]) - 0.25).abs() < 1e-12);
        // The pair a, b has too much of both, so half moves over the root.
        assert!((figure(&[1, 1, 0, 0]) - 0.5).abs() < 1e-12);
        // A quarter moves from a to b at half the height, and half over the root.
        assert!((figure(&[1, 0, 0, 0]) - (0.125 + 0.5)).abs() < 1e-12);
    }

    #[test]
    fn without_a_hierarchy_the_hierarchical_distance_holds_for_nothing() {
        let model = TCloseness::new(1.0, Distance::Hierarchical).unwrap();
        assert!(!with(&[1, 1], &[1, 1], |class| model.holds(class)));
    }
}
