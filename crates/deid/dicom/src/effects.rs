//! What the actions of a run did that no comparison of source and release shows.

use medveil_deid_core::loss::Loss;

/// The effects of a plan's rules on images, without values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RuleEffects {
    /// Whether each rule has selected an image to stay behind.
    pub has_selected: Vec<bool>,
    /// The number of values that each rule's action could not read. Those of the profile's options
    /// come last.
    unreadable: Vec<u64>,
    /// The highest privacy loss from noise of an image: in millionths of epsilon, and delta in
    /// units of `10^-12`.
    most: (u64, u64),
}

impl RuleEffects {
    pub(crate) fn new(rules: usize) -> RuleEffects {
        let has_selected = vec![false; rules];
        RuleEffects { has_selected, unreadable: vec![0; rules + 1], most: (0, 0) }
    }

    /// The number of values that a rule could not read; `None` stands for the profile.
    pub fn unreadable(&self, rule: Option<usize>) -> u64 {
        self.unreadable[rule.unwrap_or(self.has_selected.len())]
    }

    /// The highest privacy loss that noise causes for one image; `None` without noise.
    pub fn loss(&self) -> Option<Loss> {
        (self.most != (0, 0)).then(|| Loss::of(self.most))
    }

    pub(crate) fn count_unreadable(&mut self, rule: Option<u16>) {
        self.unreadable[rule.map_or(self.has_selected.len(), usize::from)] += 1;
    }

    pub(crate) fn spend(&mut self, (epsilon, delta): (u64, u64)) {
        self.most = (self.most.0.max(epsilon), self.most.1.max(delta));
    }

    /// Adds those of another thread.
    pub(crate) fn add(&mut self, other: &RuleEffects) {
        for (any, more) in self.has_selected.iter_mut().zip(&other.has_selected) {
            *any |= more;
        }
        for (sum, more) in self.unreadable.iter_mut().zip(&other.unreadable) {
            *sum += more;
        }
        self.spend(other.most);
    }
}
