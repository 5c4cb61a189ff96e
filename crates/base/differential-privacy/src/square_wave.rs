//! The square wave mechanism: usually returns a number near the true one, and sometimes any other
//! number of the range.

use std::num::NonZero;

use rand_core::CryptoRng;

use crate::bernoulli::bernoulli_exp;
use crate::budget::Spend;
use crate::grid::GridError;
use crate::interval::Interval;
use crate::mechanism::MechanismError;
use crate::parameter::Epsilon;
use crate::uniform::below;

/// Releases a number of the range with `(epsilon, 0)` differential privacy. Each number in a window
/// around the true one is `e^epsilon` times as likely as each other number ([LWLSL20], on a grid,
/// with a window that stays within the range).
///
/// For a single number, this keeps more information than Laplace noise with the same epsilon, and
/// no numbers accumulate at the bounds.
///
/// [LWLSL20]: https://arxiv.org/abs/1912.01051
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SquareWaveMechanism {
    epsilon: Epsilon,
    range: Interval,
    /// The number of values in the window.
    window: u64,
}

impl SquareWaveMechanism {
    /// The mechanism for numbers in `lower..=upper` with `decimals` fraction digits. `window` is
    /// the width of the window around each number.
    pub fn new(
        epsilon: f64,
        lower: f64,
        upper: f64,
        decimals: u8,
        window: f64,
    ) -> Result<Self, MechanismError> {
        let epsilon = Epsilon::new(epsilon)?;
        let range = Interval::new(lower, upper, decimals)?;
        // `Display` writes the shortest decimal that identifies the float, and never an exponent.
        let steps = range
            .grid()
            .parse(&window.to_string())
            .ok()
            .and_then(|steps| u64::try_from(steps).ok());
        match steps.filter(|steps| (1..=range.width()).contains(steps)) {
            Some(window) => Ok(SquareWaveMechanism { epsilon, range, window }),
            None => Err(MechanismError::Window),
        }
    }

    /// Draws a number for this one. The result is in grid steps and within the range. `rng` must be
    /// a stream that is used only for this number.
    pub fn release<R: CryptoRng + ?Sized>(&self, rng: &mut R, steps: i64) -> i64 {
        let numbers = self.range.width() + 1;
        let truth = self.range.clamp(steps).abs_diff(self.range.lower());
        let first = truth.saturating_sub(self.window / 2).min(numbers - self.window);
        let numbers = NonZero::new(numbers).expect("a range has two numbers at least");
        loop {
            let drawn = below(rng, numbers);
            let is_near = (first..first + self.window).contains(&drawn);
            if is_near || bernoulli_exp(rng, self.epsilon.micros().into(), RESOLUTION) {
                return self.range.lower() + drawn as i64;
            }
        }
    }

    /// Reads a decimal number, rounds it to the nearest step, and appends a number for it to
    /// `out`. Other texts are refused, and leave `out` and the stream unchanged.
    pub fn release_text<R: CryptoRng + ?Sized>(
        &self,
        rng: &mut R,
        text: &str,
        out: &mut String,
    ) -> Result<(), GridError> {
        let grid = self.range.grid();
        let steps = grid.nearest(text)?;
        grid.write(self.release(rng, steps), out);
        Ok(())
    }

    /// The real epsilon: the requested one, rounded down.
    pub fn epsilon(&self) -> Epsilon {
        self.epsilon
    }

    /// The privacy loss of one release.
    pub fn spend(&self) -> Spend {
        Spend::of(self.epsilon, None)
    }

    /// The declared range.
    pub fn range(&self) -> Interval {
        self.range
    }
}

const RESOLUTION: NonZero<u128> =
    NonZero::new(Epsilon::RESOLUTION as u128).expect("a million is not zero");

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{assert_fits, stream};

    /// `P[M(x) = y]` for every `y`, from the definition.
    fn law(mechanism: &SquareWaveMechanism, x: i64) -> Vec<f64> {
        let numbers = mechanism.range.width() as i64 + 1;
        let window = mechanism.window as i64;
        let first = (x - window / 2).clamp(0, numbers - window);
        let rest = (-mechanism.epsilon.to_f64()).exp();
        let weights: Vec<f64> = (0..numbers)
            .map(|y| if (first..first + window).contains(&y) { 1.0 } else { rest })
            .collect();
        let total: f64 = weights.iter().sum();
        weights.into_iter().map(|weight| weight / total).collect()
    }

    #[test]
    fn it_is_private_by_the_definition_and_tight() {
        for (epsilon, upper, window) in
            [(1.0, 6.0, 2.0), (0.3, 2.0, 1.0), (4.0, 9.0, 3.0), (2.0, 5.0, 5.0)]
        {
            let mechanism = SquareWaveMechanism::new(epsilon, 0.0, upper, 0, window).unwrap();
            let laws: Vec<_> = (0..=upper as i64).map(|x| law(&mechanism, x)).collect();
            let ratios = laws.iter().flat_map(|p| laws.iter().flat_map(|q| p.iter().zip(q)));
            let worst = ratios.map(|(p, q)| (p / q).ln()).fold(0.0, f64::max);
            assert!((worst - epsilon).abs() < 1e-9, "{worst} is not {epsilon}");
        }
    }

    #[test]
    fn releases_follow_the_distribution_that_the_proof_speaks_of() {
        let mechanism = SquareWaveMechanism::new(1.5, -0.3, 0.3, 1, 0.3).unwrap();
        for x in [-9_i64, -3, 0, 2, 3, 7] {
            let mut rng = stream(x.unsigned_abs());
            let mut counts = vec![0_u64; 7];
            for _ in 0..40_000 {
                counts[(mechanism.release(&mut rng, x) + 3) as usize] += 1;
            }
            assert_fits(&counts, &law(&mechanism, x.clamp(-3, 3) + 3));
        }
    }

    #[test]
    fn a_window_is_part_of_the_range() {
        let new = |window| SquareWaveMechanism::new(1.0, 0.0, 4.0, 1, window);
        assert!(new(0.1).is_ok() && new(4.0).is_ok());
        for window in [0.0, -1.0, 4.1, 0.05, f64::NAN, f64::INFINITY] {
            assert_eq!(new(window), Err(MechanismError::Window), "{window}");
        }
    }
}
