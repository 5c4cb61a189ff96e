//! The values of an attribute, as a tree.

/// Values and their generalisations. Nodes are numbered so that a parent precedes its children.
pub struct Domain {
    pub(super) nodes: Vec<Node>,
    /// The variance of the numbers in the data.
    pub(super) variance: f64,
    has_numbers: bool,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Node {
    pub(super) parent: u32,
    /// The share of the data at or below this node.
    pub(super) share: f64,
    /// What a cell with this value is worth, on average 1.
    pub(super) worth: f64,
    pub(super) number: f64,
    /// Whether a class should preferably begin at this number.
    pub(super) is_round: bool,
}

/// Each top-level category is worth the same in total, down to this share of the data.
const RARE: f64 = 0.01;

impl Default for Domain {
    fn default() -> Self {
        Domain { nodes: vec![Node::default(); 3], variance: 1.0, has_numbers: false }
    }
}

impl Domain {
    /// Any value: the cell is suppressed.
    pub const ROOT: u32 = 0;
    /// The value of a unit that has no cell for this attribute.
    pub const ABSENT: u32 = 1;
    /// The parent of all numbers. They are split by size, not by a hierarchy.
    pub const NUMBERS: u32 = 2;

    /// Adds a category, and returns its node.
    pub fn add(&mut self, parent: u32) -> u32 {
        self.nodes.push(Node { parent, ..Node::default() });
        self.nodes.len() as u32 - 1
    }

    /// Adds a number, and returns its node. Classes preferably begin at round numbers.
    pub fn add_number(&mut self, number: f64, is_round: bool) -> u32 {
        self.has_numbers = true;
        self.nodes.push(Node { parent: Domain::NUMBERS, number, is_round, ..Node::default() });
        self.nodes.len() as u32 - 1
    }

    /// Learns the distribution of the data, against which loss is measured. Call it once.
    pub fn calibrate(&mut self, data: impl Iterator<Item = u32> + Clone) {
        let share = 1.0 / data.clone().count() as f64;
        data.clone().for_each(|node| self.nodes[node as usize].share += share);
        for at in (1..self.nodes.len()).rev() {
            let Node { parent, share, .. } = self.nodes[at];
            self.nodes[parent as usize].share += share;
        }
        for at in 1..self.nodes.len() {
            let Node { parent, share, .. } = self.nodes[at];
            self.nodes[at].worth = if parent == Domain::ROOT {
                1.0 / share.max(RARE)
            } else {
                self.nodes[parent as usize].worth
            };
        }
        let mean = share * data.clone().map(|node| self.nodes[node as usize].worth).sum::<f64>();
        self.nodes.iter_mut().for_each(|node| node.worth /= mean.max(1.0));
        let (count, squares) = self.spread(data);
        if squares > 0.0 {
            self.variance = squares / count;
        }
    }

    /// The share of the data at or below a node.
    #[inline]
    pub fn share(&self, node: u32) -> f64 {
        self.nodes[node as usize].share
    }

    /// The number at a node, if it is one.
    #[inline]
    pub fn number(&self, node: u32) -> Option<f64> {
        let node = &self.nodes[node as usize];
        (node.parent == Domain::NUMBERS).then_some(node.number)
    }

    /// The lowest node that covers all of `nodes`.
    pub fn cover(&self, mut nodes: impl Iterator<Item = u32>) -> u32 {
        let mut cover = nodes.next().unwrap_or(Domain::ROOT);
        for mut node in nodes {
            while node != cover {
                (node, cover) = (self.parent(node.max(cover)), node.min(cover));
            }
            if cover == Domain::ROOT {
                break;
            }
        }
        cover
    }

    #[inline]
    pub(super) fn parent(&self, node: u32) -> u32 {
        self.nodes[node as usize].parent
    }

    /// The node itself, or [`Domain::NUMBERS`] for a number.
    #[inline]
    pub(super) fn category(&self, node: u32) -> u32 {
        if self.parent(node) == Domain::NUMBERS { Domain::NUMBERS } else { node }
    }

    /// By node: the nearest ancestor that covers more of these `values`.
    pub(super) fn wider_categories(&self, values: &[u32]) -> Vec<u32> {
        let mut branches = vec![0_u32; self.nodes.len()];
        values.iter().for_each(|node| branches[*node as usize] = 1);
        for (at, node) in self.nodes.iter().enumerate().skip(1).rev() {
            branches[node.parent as usize] += u32::from(branches[at] > 0);
        }
        let mut wider = vec![Domain::ROOT; branches.len()];
        for (at, node) in self.nodes.iter().enumerate().skip(1) {
            let parent = node.parent as usize;
            wider[at] = if branches[parent] > 1 { node.parent } else { wider[parent] };
        }
        wider
    }

    /// How many of the nodes are numbers, and the sum of their squared deviations.
    pub(super) fn spread(&self, nodes: impl Iterator<Item = u32>) -> (f64, f64) {
        if !self.has_numbers {
            return (0.0, 0.0);
        }
        let (mut first, mut count, mut sum, mut squares) = (None, 0.0_f64, 0.0, 0.0);
        for number in nodes.filter_map(|node| self.number(node)) {
            let offset = number - *first.get_or_insert(number);
            (count, sum, squares) = (count + 1.0, sum + offset, squares + offset * offset);
        }
        (count, (squares - sum * sum / count.max(1.0)).max(0.0))
    }
}
