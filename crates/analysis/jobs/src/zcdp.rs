//! Conversion between `rho`-zCDP and `(epsilon, delta)`-differential privacy.
//!
//! By [Canonne, Kamath and Steinke (2020)](https://arxiv.org/abs/2004.00010), every Rényi order
//! `a > 1` gives `epsilon = a rho + (ln(1/delta) - ln a) / (a - 1) + ln(1 - 1/a)`. So a search over
//! a grid of orders is safe however coarse it is.
//!
//! Plans keep the integer calibration of `medveil_privacy`, because receipts reproduce their noise.
//! No other machine repeats the noise of a job, so floats with a margin suffice here.

use medveil_privacy::{Variance, VarianceError};

/// Exceeds the rounding error of the formulas by several orders of magnitude.
const MARGIN: f64 = 1.0 + 1e-7;

/// Small variances are rounded up to multiples of the inverse of this.
const RESOLUTION: u64 = 4096;

/// The epsilon that `rho`-zCDP implies at `delta`.
pub(crate) fn epsilon(rho: f64, delta: f64) -> f64 {
    orders(delta).map(|(order, offset)| order * rho + offset).fold(f64::INFINITY, f64::min).max(0.0)
}

/// The variance of Gaussian noise that makes `parts` sums of Euclidean sensitivity `width`
/// `(epsilon, delta)`-private together.
pub(crate) fn variance(
    epsilon: f64,
    delta: f64,
    width: u64,
    parts: u64,
) -> Result<Variance, VarianceError> {
    let rho = orders(delta).map(|(order, offset)| (epsilon - offset) / order).fold(0.0, f64::max);
    let variance = MARGIN * parts as f64 * (width as f64).powi(2) / (2.0 * rho);
    let denominator = if variance < RESOLUTION as f64 { RESOLUTION } else { 1 };
    // The cast saturates at a value that `Variance` rejects.
    Variance::new((variance * denominator as f64).ceil() as u64, denominator)
}

/// Orders from `1 + 2^-10` to `1 + 2^28`, each with the part of epsilon that is free of `rho`.
fn orders(delta: f64) -> impl Iterator<Item = (f64, f64)> {
    (-10 * 16..=28 * 16).map(move |step| {
        let excess = (f64::from(step) / 16.0).exp2();
        (1.0 + excess, (-delta.ln() - excess.ln_1p()) / excess - excess.recip().ln_1p())
    })
}

#[cfg(test)]
mod tests {
    use medveil_privacy::GaussianMechanism;

    use super::*;

    fn sd(variance: Variance) -> f64 {
        (variance.num() as f64 / variance.den() as f64).sqrt()
    }

    #[test]
    fn the_noise_is_private_by_the_definition() {
        for (epsilon, delta, width) in
            [(1.0, 1e-6, 4), (0.05, 1e-5, 1), (4.0, 1e-12, 10), (12.0, 1e-9, 1), (30.0, 1e-5, 3)]
        {
            let sd = sd(variance(epsilon, delta, width, 1).unwrap());
            let weight = |value: f64| (-0.5 * (value / sd).powi(2)).exp();
            let values = || (-5000..=5000).map(f64::from);
            let excess = |value| weight(value) - f64::exp(epsilon) * weight(value - width as f64);
            let lost = values().map(|value| excess(value).max(0.0)).sum::<f64>()
                / values().map(weight).sum::<f64>();
            assert!(lost <= delta, "{lost} at epsilon {epsilon}");
        }
    }

    #[test]
    fn the_noise_is_12_to_19_percent_below_that_of_bun_and_steinke() {
        for epsilon in [0.5, 1.0, 2.0] {
            let before = GaussianMechanism::new(epsilon, 1e-6, 0.0, 100.0, 0).unwrap().variance();
            let ratio = sd(variance(epsilon, 1e-6, 100, 1).unwrap()) / sd(before);
            assert!((0.81..0.88).contains(&ratio), "{ratio} at epsilon {epsilon}");
        }
    }

    #[test]
    fn noise_beyond_the_sampler_is_refused() {
        assert_eq!(variance(1e-6, 1e-12, 1 << 41, 1), Err(VarianceError));
    }
}
