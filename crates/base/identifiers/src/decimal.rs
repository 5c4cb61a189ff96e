//! Exact decimal numbers. So no float rounds a boundary or differs between machines.

use std::cmp::Ordering;
use std::fmt::{self, Write as _};

/// The reason why a text or a result is no [`Decimal`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecimalError {
    /// The text is no decimal number.
    #[error("not a plain decimal number")]
    NotANumber,
    /// The number has too many digits.
    #[error("number too large")]
    Overflow,
}

/// An exact decimal number: `mantissa / 10^scale`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Decimal {
    /// The number without its point.
    pub mantissa: i128,
    /// The number of decimal places.
    pub scale: u32,
}

impl Decimal {
    /// The highest number of decimal places.
    pub const FINEST: u32 = 18;

    /// The highest number of digits before the point.
    const LARGEST: u32 = 18;

    pub const ZERO: Self = Decimal { mantissa: 0, scale: 0 };

    /// A whole number.
    pub fn from_whole(mantissa: i128) -> Self {
        Decimal { mantissa, scale: 0 }
    }

    /// Reads an optional sign, digits and at most one point. Surrounding space is ignored.
    ///
    /// # Errors
    /// A text that is no such number, or one with more than 18 digits before or after the point.
    pub fn parse(text: &str) -> Result<Self, DecimalError> {
        let bytes = text.trim().as_bytes();
        let (negative, digits) = match bytes {
            [b'-', rest @ ..] => (true, rest),
            [b'+', rest @ ..] => (false, rest),
            rest => (false, rest),
        };
        let (mut mantissa, mut scale, mut whole, mut seen, mut point) = (0i128, 0, 0, false, false);
        for byte in digits {
            match byte {
                b'0'..=b'9' => {
                    seen = true;
                    if point {
                        scale += 1;
                    } else if whole > 0 || *byte != b'0' {
                        whole += 1;
                    }
                    // A number that is too large is still read to its end, because the text may be
                    // no number.
                    if whole <= Self::LARGEST && scale <= Self::FINEST {
                        mantissa = mantissa * 10 + i128::from(byte - b'0');
                    }
                }
                b'.' if !point => point = true,
                _ => return Err(DecimalError::NotANumber),
            }
        }
        if !seen {
            return Err(DecimalError::NotANumber);
        }
        if whole > Self::LARGEST || scale > Self::FINEST {
            return Err(DecimalError::Overflow);
        }
        Ok(Decimal { mantissa: if negative { -mantissa } else { mantissa }, scale })
    }

    /// The same number without zeros at the end of its fraction.
    pub fn trimmed(mut self) -> Self {
        while self.scale > 0 && self.mantissa % 10 == 0 {
            self = Decimal { mantissa: self.mantissa / 10, scale: self.scale - 1 };
        }
        self
    }

    /// The mantissa at another scale. Refused if digits would be lost.
    pub fn at_scale(self, scale: u32) -> Result<i128, DecimalError> {
        let up = scale.checked_sub(self.scale).ok_or(DecimalError::Overflow)?;
        10i128
            .checked_pow(up)
            .and_then(|unit| self.mantissa.checked_mul(unit))
            .ok_or(DecimalError::Overflow)
    }

    /// Both mantissas at the finer scale of the two, and that scale.
    pub fn align(self, other: Self) -> Result<(i128, i128, u32), DecimalError> {
        let scale = self.scale.max(other.scale);
        Ok((self.at_scale(scale)?, other.at_scale(scale)?, scale))
    }

    /// The order of two numbers.
    pub fn compare(self, other: Self) -> Result<Ordering, DecimalError> {
        self.align(other).map(|(l, r, _)| l.cmp(&r))
    }

    /// The number with the other sign.
    pub fn negate(self) -> Self {
        // The mantissa is never `i128::MIN`. Parsing gives at most 36 digits, and the operations
        // are checked and limited by `fit`.
        Decimal { mantissa: self.mantissa.saturating_neg(), scale: self.scale }
    }

    /// The number without its sign.
    pub fn magnitude(self) -> Self {
        Decimal { mantissa: self.mantissa.saturating_abs(), ..self }
    }

    /// The sum.
    pub fn plus(self, other: Self) -> Result<Self, DecimalError> {
        let (l, r, scale) = self.align(other)?;
        Ok(Decimal { mantissa: l.checked_add(r).ok_or(DecimalError::Overflow)?, scale })
    }

    /// The product.
    pub fn multiply(self, other: Self) -> Result<Self, DecimalError> {
        let mantissa = self.mantissa.checked_mul(other.mantissa).ok_or(DecimalError::Overflow)?;
        Ok(Decimal { mantissa, scale: self.scale + other.scale }.fit())
    }

    /// The quotient, rounded to eight places, with halves away from zero. `None` for a divisor of
    /// zero (FHIRPath 6.6.2).
    pub fn divide(self, other: Self) -> Result<Option<Self>, DecimalError> {
        const PLACES: u32 = 8;
        let (l, r, _) = self.align(other)?;
        if r == 0 {
            return Ok(None);
        }
        let l = l.checked_mul(10i128.pow(PLACES + 1)).ok_or(DecimalError::Overflow)?;
        Ok(Some(Decimal { mantissa: l / r, scale: PLACES + 1 }.round(PLACES).trimmed()))
    }

    /// The whole number of times that `other` fits in. `None` for a divisor of zero.
    pub fn quotient(self, other: Self) -> Result<Option<Self>, DecimalError> {
        let (l, r, _) = self.align(other)?;
        Ok(l.checked_div(r).map(Decimal::from_whole))
    }

    /// The remainder of a division. `None` for a divisor of zero.
    pub fn remainder(self, other: Self) -> Result<Option<Self>, DecimalError> {
        let (l, r, scale) = self.align(other)?;
        Ok(l.checked_rem(r).map(|mantissa| Decimal { mantissa, scale }))
    }

    /// The whole part.
    pub fn whole(self) -> Result<i128, DecimalError> {
        Ok(self.mantissa / 10i128.pow(self.scale))
    }

    /// The next whole number below, or this one.
    pub fn floor(self) -> Self {
        Decimal::from_whole(self.mantissa.div_euclid(10i128.pow(self.scale)))
    }

    /// Rounds towards zero, to this number of places. A number with fewer places stays as it is.
    pub fn cut(self, places: u32) -> Self {
        let Some(more) = self.scale.checked_sub(places) else { return self };
        Decimal { mantissa: self.mantissa / 10i128.pow(more), scale: places }
    }

    /// Rounds to this number of places, with halves away from zero. A number with fewer places
    /// stays as it is.
    pub fn round(self, places: u32) -> Self {
        match self.scale.checked_sub(places) {
            None | Some(0) => self,
            Some(more) => {
                Decimal { mantissa: nearest(self.mantissa, 10i128.pow(more)), scale: places }
            }
        }
    }

    /// Limits the scale, so that powers of ten stay in range.
    fn fit(self) -> Self {
        self.round(Self::FINEST)
    }

    /// Appends the number with all decimals of its scale. Zero has no sign.
    pub fn write(self, out: &mut String) {
        write!(out, "{self}").expect("a string takes all text");
    }
}

/// The nearest multiple of `unit` (which is above zero), as a number of units. Halves are rounded
/// away from zero.
pub fn nearest(mantissa: i128, unit: i128) -> i128 {
    let (quotient, rest) = (mantissa / unit, mantissa % unit);
    // `2 * rest` might overflow.
    if rest.unsigned_abs() >= unit.unsigned_abs() - rest.unsigned_abs() {
        quotient + rest.signum()
    } else {
        quotient
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Room for the 39 digits of an `i128`, a sign, a point, and the zeros of a fraction.
        let mut buffer = [b'0'; 64];
        let (mut at, mut rest, scale) =
            (buffer.len(), self.mantissa.unsigned_abs(), self.scale as usize);
        let mut written = 0;
        while rest > 0 || written <= scale {
            if written == scale && scale > 0 {
                at -= 1;
                buffer[at] = b'.';
            }
            at -= 1;
            // Division with 128 bits takes many times as long.
            let digit = match u64::try_from(rest) {
                Ok(small) => {
                    rest = (small / 10).into();
                    small % 10
                }
                Err(_) => {
                    let digit = rest % 10;
                    rest /= 10;
                    digit as u64
                }
            };
            buffer[at] = b'0' + digit as u8;
            written += 1;
        }
        if self.mantissa < 0 {
            at -= 1;
            buffer[at] = b'-';
        }
        f.write_str(
            std::str::from_utf8(&buffer[at..]).expect("digits, a point and a sign are ASCII"),
        )
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn decimal(text: &str) -> Decimal {
        Decimal::parse(text).unwrap_or_else(|refusal| panic!("{text}: {refusal}"))
    }

    #[test]
    fn plain_decimals_are_read_exactly_and_nothing_else() {
        for (text, written) in [
            ("7.35", "7.35"),
            (" -0.50 ", "-0.50"),
            ("+007.30", "7.30"),
            (".5", "0.5"),
            ("12.", "12"),
            ("-0.0", "0.0"),
            ("000000000000000000000000001", "1"),
            ("999999999999999999.999999999999999999", "999999999999999999.999999999999999999"),
        ] {
            assert_eq!(decimal(text).to_string(), written, "{text}");
        }
        for text in [
            "",
            "-",
            ".",
            "1e5",
            "7,3",
            "7.3.1",
            "<0.5",
            "NaN",
            "inf",
            "７",
            "1 2",
            "9999999999999999999x",
        ] {
            assert!(matches!(Decimal::parse(text), Err(DecimalError::NotANumber)), "{text}");
        }
        for text in ["1000000000000000000", "0.0000000000000000001"] {
            assert!(matches!(Decimal::parse(text), Err(DecimalError::Overflow)), "{text}");
        }
    }

    #[test]
    fn middles_go_away_from_zero() {
        for (mantissa, expected) in
            [(25, 3), (35, 4), (-25, -3), (24, 2), (26, 3), (-24, -2), (0, 0)]
        {
            assert_eq!(nearest(mantissa, 10), expected, "{mantissa}");
        }
        assert_eq!(nearest(i128::MAX, i128::MAX), 1);
    }

    proptest! {
        #[test]
        fn what_is_written_is_read_the_same(
            mantissa in -1_000_000_000_000_000_000i128..1_000_000_000_000_000_000,
            scale in 0..=18u32
        ) {
            let written = Decimal { mantissa, scale }.to_string();
            let read = decimal(&written);
            prop_assert_eq!((read.mantissa, read.scale), (mantissa, scale));
        }

        #[test]
        fn no_text_panics(text in "[-+]?[0-9.eE ]{0,50}|.{0,8}") {
            let _ = Decimal::parse(&text);
        }
    }
}
