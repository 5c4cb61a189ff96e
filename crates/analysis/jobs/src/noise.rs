//! Differential privacy for a job: how much noise each of its sums needs.
//!
//! # Guarantee
//! > All that a hospital sends in a job is `(epsilon, delta)`-private for adding or removing one of
//! > its patients, with all their records.
//!
//! **Proof.** A job has `k` parts: the kinds of figures of a table, or the rounds of learning. A
//! part is a list of whole numbers, which one patient changes by at most `width`.
//! - Without delta, `width` bounds the sum of the changes. Discrete Laplace noise of the scale
//!   `k width / epsilon` makes a part `epsilon / k`-private, and the parts add up.
//! - With delta, `width` bounds the Euclidean length of the changes. [`zcdp`] gives a
//!   variance `v` for which `rho = width^2 / (2 v)`-zCDP implies `(epsilon, delta)`. Discrete
//!   Gaussian noise of the variance `k v` makes a part `rho / k`-zCDP (Canonne, Kamath and Steinke,
//!   2020), and zCDP adds up, also if a part depends on those before it (Bun and Steinke, 2016). ∎
//!
//! Scale and variance are exact fractions. Every hospital adds all the noise itself, so the
//! guarantee needs no trust in the combiner or in other hospitals, and holds if some leave. The
//! price is that the noise in a sum grows with the root of the number of hospitals.

use medveil_errors::{Coded, phrase};
use medveil_privacy::{
    Delta, DiscreteGaussian, DiscreteLaplace, Epsilon, MechanismError, Scale, Spend,
};
use rand_core::CryptoRng;
use serde::{Deserialize, Serialize};

use crate::counts::check_size;
use crate::error::JobError;
use crate::prepared::declared;
use crate::question::{Kind, Question};
use crate::zcdp;

/// The privacy loss of a job.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Privacy {
    /// Epsilon, for the whole job.
    pub epsilon: f64,
    /// With delta the noise is Gaussian, and otherwise Laplace's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delta: Option<f64>,
    /// The maximum number of records of one patient that count in a table; 1 if it is not said.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records: Option<u32>,
}

/// The noise in an answer.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Noise {
    /// The epsilon that was spent.
    pub epsilon: f64,
    /// The delta that was spent.
    pub delta: f64,
    /// `discrete Laplace` or `discrete Gaussian`.
    pub mechanism: &'static str,
    /// The standard deviation of the noise in the patients of one cell, or of one round.
    pub count_sd: f64,
}

/// The noise of one part of a job.
#[derive(Clone, Copy)]
pub(crate) enum Sampler {
    Laplace(DiscreteLaplace),
    Gaussian(DiscreteGaussian),
}

impl Privacy {
    pub(crate) fn check(&self, question: &Question) -> Result<(), JobError> {
        let refuse = |place: &str, problem| Err(JobError::question(place, problem));
        self.spend().map_err(named)?;
        if self.delta.is_some_and(|delta| delta > 1e-5) {
            return refuse(
                "privacy",
                phrase!("`delta` is at most 0.00001", "`delta` 不能超过 0.00001"),
            );
        }
        match question.kind {
            Kind::Regression | Kind::Survival => {
                return refuse(
                    "privacy",
                    phrase!(
                        "noise is for tables and for the kind `learning`",
                        "加噪仅适用于统计表和 `learning` 类型",
                    ),
                );
            }
            Kind::Learning if self.delta.is_none() || self.records.is_some() => {
                return refuse(
                    "privacy",
                    phrase!(
                        "learning needs `delta`, and has no `records`",
                        "模型训练须设置 `delta`，且不能设置 `records`",
                    ),
                );
            }
            Kind::Table if self.records.is_some_and(|records| !(1..=1000).contains(&records)) => {
                return refuse(
                    "privacy",
                    phrase!("`records` is from 1 to 1000", "`records` 须在 1 至 1000 之间"),
                );
            }
            Kind::Table | Kind::Learning => {}
        }
        if let Some(at) = question.by.iter().position(|group| !group.is_declared()) {
            return refuse(
                &format!("by {}", at + 1),
                phrase!(
                    "with noise it needs `bands` or `values`",
                    "加噪时须设置 `bands` 或 `values`"
                ),
            );
        }
        if let Some(at) = question.measure.iter().position(|measure| measure.range.is_none()) {
            return refuse(
                &format!("measure {}", at + 1),
                phrase!("with noise it needs a `range`", "加噪时须设置 `range`"),
            );
        }
        check_size(question.by.iter().map(|group| declared(group).len() + 1))?;
        crate::joint::check_noise(question, self)
    }

    pub(crate) fn spend(&self) -> Result<Spend, MechanismError> {
        Ok(Spend::of(Epsilon::new(self.epsilon)?, self.delta.map(Delta::new).transpose()?))
    }

    /// The noise for one of `parts` parts, which a patient changes by at most `width`.
    pub(crate) fn sampler(&self, width: u64, parts: u64) -> Result<Sampler, JobError> {
        let sampler = || {
            let Some(delta) = self.delta else {
                let epsilon = Epsilon::new(self.epsilon)?.micros();
                let scale = Scale::new(parts * width * Epsilon::RESOLUTION, epsilon)?;
                return Ok(Sampler::Laplace(DiscreteLaplace::new(scale)));
            };
            let (epsilon, delta) = (Epsilon::new(self.epsilon)?, Delta::new(delta)?);
            let variance = zcdp::variance(epsilon.to_f64(), delta.to_f64(), width, parts)?;
            Ok(Sampler::Gaussian(DiscreteGaussian::new(variance)))
        };
        sampler().map_err(named)
    }

    /// Describes the noise of an answer, if each of `hospitals` adds that of `count` to a number in
    /// which a patient is `unit`.
    pub(crate) fn noise(&self, count: Sampler, unit: f64, hospitals: usize) -> Noise {
        let spend = self.spend().unwrap_or_default();
        Noise {
            epsilon: spend.epsilon_micros() as f64 / Epsilon::RESOLUTION as f64,
            delta: spend.delta_picos() as f64 / Delta::RESOLUTION as f64,
            mechanism: if self.delta.is_some() { "discrete Gaussian" } else { "discrete Laplace" },
            count_sd: (count.variance() * hospitals as f64).sqrt() / unit,
        }
    }

    /// The epsilon after some of the parts with this Gaussian noise.
    pub(crate) fn epsilon_after(&self, parts: usize, width: u64, sampler: Sampler) -> f64 {
        let rho = parts as f64 * (width as f64).powi(2) / (2.0 * sampler.variance());
        zcdp::epsilon(rho, self.spend().unwrap_or_default().delta_picos() as f64 * 1e-12)
    }
}

impl Sampler {
    pub(crate) fn sample(&self, random: &mut impl CryptoRng) -> i128 {
        match self {
            Sampler::Laplace(noise) => noise.sample(random),
            Sampler::Gaussian(noise) => noise.sample(random),
        }
    }

    pub(crate) fn variance(&self) -> f64 {
        match self {
            Sampler::Laplace(noise) => {
                let rate = noise.scale().den() as f64 / noise.scale().num() as f64;
                2.0 * (-rate).exp() / (-rate).exp_m1().powi(2)
            }
            Sampler::Gaussian(of) => of.variance().num() as f64 / of.variance().den() as f64,
        }
    }
}

fn named(error: MechanismError) -> JobError {
    match error {
        MechanismError::TooMuchNoise => JobError::question(
            "privacy",
            phrase!(
                "the noise would be too large: use a larger epsilon",
                "噪声过大：请增大 epsilon"
            ),
        ),
        error => JobError::question("privacy", error.to_message()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_parts_together_spend_epsilon_and_no_more() {
        for (epsilon, delta, parts) in [(1.0, 1e-6, 1), (2.0, 1e-6, 40), (0.1, 1e-9, 240)] {
            let privacy = Privacy { epsilon, delta: Some(delta), records: None };
            let sampler = privacy.sampler(1 << 18, parts).unwrap();
            let after = |parts: u64| privacy.epsilon_after(parts as usize, 1 << 18, sampler);
            assert!(after(parts) <= epsilon && after(parts) > epsilon * 0.9999, "{}", after(parts));
            assert!(after(parts + 1) > epsilon);
        }
        let privacy = Privacy { epsilon: 0.5, delta: None, records: None };
        let Ok(Sampler::Laplace(noise)) = privacy.sampler(3, 4) else { panic!("no Laplace") };
        assert_eq!((noise.scale().num(), noise.scale().den()), (24, 1));
    }
}
