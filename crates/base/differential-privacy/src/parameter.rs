//! Epsilon and delta as exact numbers. They are rounded down once, when a plan is read.
//!
//! A plan contains `0.1`, but the float for it is slightly larger. The written decimal counts: the
//! shortest one that identifies the float, which Rust prints. It is cut after the last digit of the
//! resolution. So both parameters can only become smaller, which means more noise.

use medveil_errors::Coded;

use crate::decimal;

/// The privacy-loss parameter epsilon, in millionths.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Epsilon(u64);

/// The failure probability delta, in units of `10^-12`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Delta(u64);

/// The reason why a parameter is invalid: it would protect nothing, or cannot be represented.
#[derive(Debug, thiserror::Error, Coded, PartialEq)]
pub enum ParameterError {
    /// Epsilon is below the resolution, above a million, or not a number.
    #[error("epsilon {epsilon} is out of range: from 0.000001 to 1000000")]
    #[coded("plan.parameter", "epsilon {epsilon} 超出范围：应在 0.000001 到 1000000 之间")]
    Epsilon {
        /// The requested value.
        epsilon: f64,
    },
    /// Delta is below the resolution, at least 1, or not a number.
    #[error("delta {delta} is out of range: from 0.000000000001 to less than 1")]
    #[coded("plan.parameter", "delta {delta} 超出范围：应不小于 0.000000000001 且小于 1")]
    Delta {
        /// The requested value.
        delta: f64,
    },
}

impl Epsilon {
    /// The number of units in 1.
    pub const RESOLUTION: u64 = 1_000_000;
    const LARGEST: u64 = 1_000_000 * Self::RESOLUTION;

    /// The epsilon of a plan, rounded down to a millionth.
    pub fn new(epsilon: f64) -> Result<Self, ParameterError> {
        match round_down(epsilon, 6) {
            Some(micros @ 1..=Self::LARGEST) => Ok(Epsilon(micros)),
            _ => Err(ParameterError::Epsilon { epsilon }),
        }
    }

    /// Epsilon in exact millionths, at least 1.
    pub fn micros(self) -> u64 {
        self.0
    }

    /// Epsilon for display.
    pub fn to_f64(self) -> f64 {
        self.0 as f64 / Self::RESOLUTION as f64
    }
}

impl Delta {
    /// The number of units in 1.
    pub const RESOLUTION: u64 = 1_000_000_000_000;

    /// The delta of a plan, rounded down to `10^-12`.
    pub fn new(delta: f64) -> Result<Self, ParameterError> {
        match round_down(delta, 12) {
            Some(picos @ 1..Self::RESOLUTION) => Ok(Delta(picos)),
            _ => Err(ParameterError::Delta { delta }),
        }
    }

    /// Delta in exact units of `10^-12`, at least 1.
    pub fn picos(self) -> u64 {
        self.0
    }

    /// Delta for display.
    pub fn to_f64(self) -> f64 {
        self.0 as f64 / Self::RESOLUTION as f64
    }
}

/// A non-negative float in units of `10^-decimals`, rounded down. `None` if it is negative, too
/// large or not a number.
pub(crate) fn round_down(number: f64, decimals: u8) -> Option<u64> {
    // `Display` writes the shortest decimal that identifies the float, and never an exponent.
    let scaled = decimal::scale(&number.to_string(), decimals).ok()?;
    scaled.magnitude.filter(|magnitude| !scaled.negative || (*magnitude == 0 && number == 0.0))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_decimal_that_was_written_counts() {
        // the float is 0.29999999999999998...
        assert_eq!(Epsilon::new(0.3).unwrap().micros(), 300_000);
        // the float is 0.1000000000000000055...
        assert_eq!(Epsilon::new(0.1).unwrap().micros(), 100_000);
        assert_eq!(Delta::new(1e-9).unwrap().picos(), 1_000);
        assert_eq!(Epsilon::new(1e6).unwrap().to_f64(), 1e6);
    }

    #[test]
    fn parameters_are_rounded_down() {
        assert_eq!(Epsilon::new(1.999_999_9).unwrap().micros(), 1_999_999);
        assert_eq!(Epsilon::new(std::f64::consts::LN_2).unwrap().micros(), 693_147);
        assert_eq!(Delta::new(1.9e-12).unwrap().picos(), 1);
    }

    #[test]
    fn parameters_out_of_range_are_refused() {
        for epsilon in [
            0.0,
            -0.0,
            -1.0,
            9.9e-7,
            1_000_000.1,
            f64::MAX,
            f64::NAN,
            f64::INFINITY,
            f64::NEG_INFINITY,
        ] {
            assert!(
                matches!(Epsilon::new(epsilon), Err(ParameterError::Epsilon { .. })),
                "{epsilon}"
            );
        }
        for delta in [0.0, -1e-6, 9.9e-13, 1.0, 2.0, f64::NAN, f64::INFINITY, f64::MIN_POSITIVE] {
            assert!(matches!(Delta::new(delta), Err(ParameterError::Delta { .. })), "{delta}");
        }
    }

    proptest! {
        #[test]
        fn no_epsilon_grows(epsilon in 1e-6..1e6f64) {
            let rounded = Epsilon::new(epsilon).unwrap();
            prop_assert!(rounded.to_f64() <= epsilon);
            prop_assert!(rounded.to_f64() + 1.1e-6 > epsilon);
        }
    }
}
