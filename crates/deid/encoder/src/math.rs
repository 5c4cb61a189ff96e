//! A deterministic `exp` and the functions built on it. The system's differs between machines.
//!
//! The functions are plain arithmetic on slices, so the compiler makes vectors of them.

/// A sum is kept in so many parts, whatever the processor's vectors hold.
const PARTS: usize = 16;

/// Adding this leaves no fraction, and the low bits of the sum are the rounded number.
const ROUNDER: f32 = 12_582_912.0;

/// The nearest integer of a number between -2^22 and 2^22.
#[inline(always)]
pub(crate) fn nearest(x: f32) -> i32 {
    (x + ROUNDER).to_bits().wrapping_sub(ROUNDER.to_bits()).cast_signed()
}

/// e to the power of `x`, right to five digits from -40 to 40. Beyond these it stays level.
#[inline(always)]
pub fn exp(x: f32) -> f32 {
    let x = x.clamp(-40.0, 40.0);
    let twos = nearest(x * std::f32::consts::LOG2_E);
    let rest = x - twos as f32 * std::f32::consts::LN_2;
    let series = [1.0 / 24.0, 1.0 / 6.0, 0.5, 1.0, 1.0]
        .into_iter()
        .fold(1.0 / 120.0, |sum, coefficient| sum * rest + coefficient);
    series * f32::from_bits((twos.wrapping_add(127) << 23).cast_unsigned())
}

/// The Gaussian error linear unit, in the approximation of Hendrycks and Gimpel (2016).
#[inline(always)]
pub(crate) fn gelu(x: f32) -> f32 {
    x / (1.0 + exp(-1.595_769 * (x + 0.044_715 * x * x * x)))
}

/// Combines what `of` makes of each value. 0 must change nothing in `with`.
#[inline(always)]
fn gather(values: &[f32], of: impl Fn(f32) -> f32, with: impl Fn(f32, f32) -> f32) -> f32 {
    let mut parts = [0.0; PARTS];
    let (whole, rest) = values.as_chunks::<PARTS>();
    for chunk in whole {
        for (part, value) in parts.iter_mut().zip(chunk) {
            *part = with(*part, of(*value));
        }
    }
    for (part, value) in parts.iter_mut().zip(rest) {
        *part = with(*part, of(*value));
    }
    parts.into_iter().fold(0.0, with)
}

/// The largest absolute value.
#[inline(always)]
pub(crate) fn largest(values: &[f32]) -> f32 {
    gather(values, f32::abs, |a, b| if a > b { a } else { b })
}

/// Turns scores into shares that add up to 1.
#[inline(always)]
pub fn softmax(scores: &mut [f32]) {
    let top = scores.iter().copied().fold(f32::MIN, f32::max);
    for score in scores.iter_mut() {
        *score = exp(*score - top);
    }
    let each = 1.0 / gather(scores, |share| share, |a, b| a + b);
    for score in scores {
        *score *= each;
    }
}

/// Gives values the mean 0 and the variance 1.
#[inline(always)]
pub(crate) fn standardise(values: &mut [f32]) {
    let count = values.len() as f32;
    let mean = gather(values, |value| value, |a, b| a + b) / count;
    let variance = gather(values, |value| (value - mean) * (value - mean), |a, b| a + b) / count;
    let each = 1.0 / (variance + 1e-12).sqrt();
    for value in values {
        *value = (*value - mean) * each;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_exponential_function_is_right_to_five_digits() {
        for x in (-4_000..=4_000).map(|hundredths| hundredths as f32 / 100.0) {
            assert!((f64::from(exp(x)) / f64::from(x).exp() - 1.0).abs() < 1e-5, "{x}");
        }
        assert_eq!(exp(f32::MAX), exp(40.0));
    }

    #[test]
    fn the_unit_follows_the_normal_distribution() {
        // x times the probability of a value below x.
        for (x, expected) in [(-2.0, -0.0455), (0.0, 0.0), (1.0, 0.8413), (50.0, 50.0)] {
            assert!((gelu(x) - expected).abs() < 3e-4, "{x}");
        }
    }

    #[test]
    fn shares_and_standard_scores_are_those_of_the_textbook() {
        let mut scores = [1_000.0, 1_000.0 + 3.0_f32.ln()];
        softmax(&mut scores);
        assert!((scores[0] - 0.25).abs() < 1e-4 && (scores[1] - 0.75).abs() < 1e-4);
        let mut values = [[3.0, 7.0]; 9].concat();
        standardise(&mut values);
        assert_eq!(values, [[-1.0, 1.0]; 9].concat());
    }
}
