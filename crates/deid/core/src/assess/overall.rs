//! The overall re-identification risk of GB/T 42460-2023, Annex D.
//!
//! The formulas follow the mapping of the standard in the IHE De-Identification Handbook's
//! references, because the standard's own text was not available. That source prints a minimum for
//! Rb; the maximum is the cautious reading.

use std::fmt;

use serde::Serialize;

use super::threshold::{Level, convention};
use super::{Grade, Joined, Risk};
use crate::recipient::{Recipient, ReleaseModel};

/// The figures of Annex D for one table or join.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct OverallRisk {
    /// The share of classes above the release model's limit; `None` if only known to exceed 0.
    pub ra: Option<f64>,
    /// The highest risk of a class.
    pub rb: f64,
    /// The mean risk over classes, not over persons.
    pub rc: f64,
    /// pr(context), the probability of an attack.
    pub context: f64,
    /// The overall risk.
    pub r: f64,
    pub basis: Basis,
}

/// How the figures were obtained.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Basis {
    Exact,
    /// From a sample of classes, which may miss the smallest one.
    Sample,
    /// From the smallest class alone, so Rc and R are upper bounds.
    UpperBound,
}

impl OverallRisk {
    /// Level 3 requires an overall risk below this threshold (D.1.5).
    pub const THRESHOLD: f64 = 0.05;

    /// The overall risk of a table.
    pub fn new(risk: &Risk, model: ReleaseModel, recipient: &Recipient) -> Self {
        let (sizes, classes) = (risk.sizes.by_size(), risk.sizes.known() as f64);
        let small: u64 = sizes.range(..convention(model).cell_size).map(|(_, count)| count).sum();
        let total: f64 = sizes.iter().map(|(size, count)| *count as f64 / *size as f64).sum();
        let basis = if risk.exact { Basis::Exact } else { Basis::Sample };
        let risks = (Some(small as f64 / classes), risk.prosecutor.maximum, total / classes);
        Self::combine(risks, basis, model, recipient)
    }

    pub fn from_join(joined: &Joined, model: ReleaseModel, recipient: &Recipient) -> Self {
        let ra = (joined.min_class >= convention(model).cell_size).then_some(0.0);
        let highest = 1.0 / joined.min_class.max(1) as f64;
        Self::combine((ra, highest, highest), Basis::UpperBound, model, recipient)
    }

    /// The overall risk of a whole release. The best match of each search stands for a class.
    pub fn from_grade(grade: &Grade, model: ReleaseModel, recipient: &Recipient) -> Self {
        let basis = if grade.complete { Basis::Exact } else { Basis::Sample };
        Self::combine((Some(grade.exposed), grade.highest, grade.guess), basis, model, recipient)
    }

    fn combine(
        (ra, rb, rc): (Option<f64>, f64, f64),
        basis: Basis,
        model: ReleaseModel,
        recipient: &Recipient,
    ) -> Self {
        let context = recipient.context(model).probability;
        let r = match model {
            _ if ra != Some(0.0) => 1.0,
            ReleaseModel::Public => rb * context,
            _ => rc * context,
        };
        OverallRisk { ra, rb, rc, context, r, basis }
    }

    /// The level of data without direct identifiers.
    pub fn level(&self) -> Level {
        // Rounding must not take a risk that equals the threshold below it.
        if self.basis != Basis::Sample && self.r < Self::THRESHOLD - 1e-12 {
            Level::AcceptableRisk
        } else {
            Level::WithoutDirectIdentifiers
        }
    }
}

impl Basis {
    /// The sign between the name of a figure and its value.
    pub fn sign(self) -> char {
        match self {
            Basis::Exact => '=',
            Basis::Sample => '≈',
            Basis::UpperBound => '≤',
        }
    }
}

impl fmt::Display for OverallRisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let OverallRisk { ra, rb, rc, context, r, basis } = *self;
        match ra.filter(|ra| *ra == 0.0 || *ra >= 0.001) {
            Some(ra) => write!(f, "Ra = {ra:.3}")?,
            None => f.write_str("Ra > 0")?,
        }
        let sign = basis.sign();
        write!(f, ", Rb = {rb:.3}, Rc {sign} {rc:.3}, pr(context) = {context:.3}, R {sign} {r:.4}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::assess::Classes;

    fn overall(sizes: &[u64], sampling: u32, model: ReleaseModel) -> OverallRisk {
        let classes = Classes::sampled(sizes, sampling, sizes.iter().sum()).unwrap();
        let recipient = "controls=high,prevalence=1e-6".parse().unwrap();
        OverallRisk::new(&Risk::new(classes, Vec::new()), model, &recipient)
    }

    #[test]
    fn the_mean_is_over_classes_and_not_persons() {
        assert_eq!(
            overall(&[5, 5, 10, 50], 0, ReleaseModel::Controlled).to_string(),
            "Ra = 0.000, Rb = 0.200, Rc = 0.130, pr(context) = 0.200, R = 0.0260"
        );
    }

    #[test]
    fn one_class_above_the_limit_makes_the_risk_certain() {
        for (model, limit) in
            [(ReleaseModel::Public, 20), (ReleaseModel::Controlled, 5), (ReleaseModel::Enclave, 3)]
        {
            let found = overall(&[limit - 1, limit, 900, 900], 0, model);
            assert_eq!((found.ra, found.r), (Some(0.25), 1.0));
        }
    }

    #[test]
    fn level_three_needs_a_counted_risk_below_the_threshold() {
        let level = |size, sampling| overall(&[size, 900], sampling, ReleaseModel::Public).level();
        assert_eq!([level(20, 0), level(21, 0), level(21, 1)].map(Level::number), [2, 3, 2]);
    }
}
