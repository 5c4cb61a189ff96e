//! Amounts as whole numbers, so that their sum is exact and does not depend on the order.
//!
//! An amount takes several numbers, each with 70 of its bits. Numbers are added place by place,
//! and carries stay in the room above these bits.
//!
//! ```
//! use medveil_masks::fixed::REAL;
//!
//! let mut numbers = Vec::new();
//! REAL.push(&mut numbers, &[1e18, 0.25, -1e18])?;
//! assert_eq!(REAL.read(&numbers), 0.25);
//! # Ok::<(), medveil_masks::MaskError>(())
//! ```

use crate::round::MaskError;

/// The bits of an amount in one number.
const BITS: i32 = 70;

/// A range and a precision.
#[derive(Clone, Copy, Debug)]
pub struct Format {
    /// The numbers of one amount.
    pub numbers: usize,
    /// The power of two that is the unit of the last of them.
    lowest: i32,
}

/// Amounts below 10^21, to 10^-21.
pub const REAL: Format = Format { numbers: 2, lowest: -BITS };

/// Amounts below 10^63, to 10^-42: for higher powers.
pub const WIDE: Format = Format { numbers: 5, lowest: -2 * BITS };

impl Format {
    /// Appends the exact sum of a few amounts.
    ///
    /// # Errors
    /// [`MaskError::Overflow`] for an amount that is too large or not finite.
    pub fn push(self, numbers: &mut Vec<i128>, parts: &[f64]) -> Result<(), MaskError> {
        let start = numbers.len();
        numbers.resize(start + self.numbers, 0);
        for part in parts {
            if !part.is_finite() || part.abs() >= self.unit(0) * 2_f64.powi(BITS) {
                return Err(MaskError::Overflow);
            }
            self.add(&mut numbers[start..], *part);
        }
        Ok(())
    }

    /// The amount at the start of `numbers`.
    pub fn read(self, numbers: &[i128]) -> f64 {
        // Carries go up first, so that large parts with opposite signs cancel exactly.
        let (mut amount, mut carry) = (0.0, 0);
        for at in (0..self.numbers).rev() {
            let number = numbers[at] + carry;
            carry = if at == 0 { 0 } else { (number + (1 << (BITS - 1))) >> BITS };
            amount += (number - (carry << BITS)) as f64 * self.unit(at);
        }
        amount
    }

    /// The amount at the start of `numbers`, and what a float cannot hold of it.
    pub fn read_closely(self, numbers: &[i128]) -> (f64, f64) {
        let amount = self.read(numbers);
        let mut rest = numbers[..self.numbers].to_vec();
        self.add(&mut rest, -amount);
        (amount, self.read(&rest))
    }

    fn add(self, numbers: &mut [i128], mut amount: f64) {
        for (at, number) in numbers.iter_mut().enumerate() {
            // Units are powers of two, so only the last step rounds.
            let units = (amount / self.unit(at)).round();
            amount -= units * self.unit(at);
            *number += units as i128;
        }
    }

    fn unit(self, at: usize) -> f64 {
        2_f64.powi(self.lowest + BITS * (self.numbers - 1 - at) as i32)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn an_amount_comes_back_with_all_its_digits(digits in -10.0..10.0_f64, power in -3..20) {
            let amount = digits * 10_f64.powi(power);
            for format in [REAL, WIDE] {
                let mut numbers = Vec::new();
                format.push(&mut numbers, &[amount]).unwrap();
                let (found, rest) = format.read_closely(&numbers);
                prop_assert!((found - amount).abs() <= 1e-21 + amount.abs() * f64::EPSILON);
                prop_assert!((found - amount + rest).abs() <= 1e-21);
            }
        }
    }

    #[test]
    fn what_is_too_large_or_no_number_is_refused() {
        for amount in [2e21, -2e21, f64::NAN, f64::INFINITY] {
            assert_eq!(REAL.push(&mut Vec::new(), &[amount]), Err(MaskError::Overflow));
        }
    }
}
