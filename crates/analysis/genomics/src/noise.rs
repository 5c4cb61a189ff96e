//! Differential privacy for allele counts.
//!
//! # Guarantee
//! > All counts of a hospital in a job are `epsilon`-private for adding or removing one patient.
//!
//! **Proof.** A patient has one sample with at most two alleles of each of `v` variants. So the
//! counts change by at most `2 v` in all, and each gets discrete Laplace noise of the scale
//! `2 v / epsilon`. Every variant is counted, and the range of the encrypted values is fixed, so
//! neither depends on the patients. Nor do the alleles of others depend on whether the patient has
//! put a record into the file: see [`count_at_least`](crate::count_at_least). ∎

use std::collections::BTreeMap;

use medveil_privacy::{DiscreteLaplace, Scale};
use rand_core::CryptoRng;
use serde::Serialize;

use crate::Counts;

/// The noise of a job.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Noise {
    /// Epsilon, for all counts together.
    pub epsilon: f64,
    /// The standard deviation of the noise that one hospital adds to one count.
    pub hospital_sd: f64,
    #[serde(skip)]
    scale: (u64, u64),
}

impl Noise {
    /// The largest value that is encrypted.
    pub const MOST: u32 = (1 << 20) - 1;

    /// Noise may be negative, and only values from 0 can be encrypted. So this is added to each.
    const OFFSET: u32 = 1 << 19;

    pub(crate) fn new(epsilon_micros: u64, variants: usize) -> Self {
        let scale = (2 * variants as u64 * 1_000_000, epsilon_micros);
        let step = scale.1 as f64 / scale.0 as f64;
        let hospital_sd = (2.0 * (-step).exp()).sqrt() / -(-step).exp_m1();
        Self { epsilon: epsilon_micros as f64 / 1e6, hospital_sd, scale }
    }

    /// The values that a hospital encrypts, by their places. A variant without calls counts as 0.
    pub fn add(&self, counts: &Counts, random: &mut impl CryptoRng) -> BTreeMap<u16, u32> {
        let scale = Scale::new(self.scale.0, self.scale.1).expect("variants and epsilon above 0");
        let sampler = DiscreteLaplace::new(scale);
        let noisy = |count: u32| {
            let value = sampler.sample(random).saturating_add((count + Self::OFFSET).into());
            value.clamp(0, Self::MOST.into()) as u32
        };
        let all = counts.alleles.iter().flat_map(|it| it.unwrap_or_default());
        (0..=u16::MAX).zip(all.map(noisy)).collect()
    }

    /// The noisy count for a sum of the values of so many hospitals. It is not below 0.
    pub(crate) fn count(sum: u64, hospitals: usize) -> u64 {
        sum.saturating_sub(u64::from(Self::OFFSET) * hospitals as u64)
    }
}
