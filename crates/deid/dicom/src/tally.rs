//! Counts of a run, without values.

use medveil_deid_core::job::Counts;
use medveil_deid_core::loss::Loss;

use crate::rules::NO_RULE;

/// The counts of images and of their attributes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Images written.
    pub written: u64,
    /// Images dropped by a rule.
    pub dropped: u64,
    /// Images withheld because their pixels may name somebody.
    pub withheld: u64,
    /// The changes that each rule of the plan made to attributes.
    pub rules: Vec<Counts>,
    /// Whether each rule governed an attribute.
    pub met: Vec<bool>,
    /// The changes that the Basic Profile and its options made to all other attributes.
    pub profile: Counts,
    /// The highest privacy loss from noise of an image: in millionths of epsilon, and delta in
    /// units of `10^-12`.
    pub most: (u64, u64),
}

impl Tally {
    pub(crate) fn count(&mut self, rule: u16, which: impl Fn(&mut Counts) -> &mut u64) {
        match rule {
            NO_RULE => *which(&mut self.profile) += 1,
            rule => {
                let rule = usize::from(rule);
                *which(&mut self.rules[rule]) += 1;
                self.met[rule] = true;
            }
        }
    }

    pub(crate) fn spend(&mut self, (epsilon, delta): (u64, u64)) {
        self.most = (self.most.0.max(epsilon), self.most.1.max(delta));
    }

    /// Adds the figures of another thread.
    pub fn add(&mut self, other: &Tally) {
        self.written += other.written;
        self.dropped += other.dropped;
        self.withheld += other.withheld;
        self.rules.resize(self.rules.len().max(other.rules.len()), Counts::default());
        self.rules.iter_mut().zip(&other.rules).for_each(|(sum, more)| *sum += *more);
        self.met.resize(self.met.len().max(other.met.len()), false);
        self.met.iter_mut().zip(&other.met).for_each(|(met, too)| *met |= too);
        self.profile += other.profile;
        self.spend(other.most);
    }

    /// The highest privacy loss that noise causes for one image; `None` without noise.
    pub fn loss(&self) -> Option<Loss> {
        (self.most != (0, 0)).then(|| Loss::of(self.most))
    }
}
