//! Logarithms and powers with the same bits on every platform.
//!
//! **Internal:** this crate has no stable API.
//!
//! IEEE 754 fixes the results of arithmetic and `sqrt`, but not those of `ln`, `exp` or `pow`. The
//! standard library takes these from the system's C library, and their last bit differs between
//! Windows, macOS and versions of glibc. One bit can break a tie in a search, so code that decides
//! a release, a receipt or a report calls these methods instead.

/// Portable counterparts of the methods of [`f64`].
pub trait PortableMath {
    fn portable_ln(self) -> Self;
    fn portable_ln_1p(self) -> Self;
    fn portable_log2(self) -> Self;
    fn portable_log10(self) -> Self;
    fn portable_exp(self) -> Self;
    fn portable_exp_m1(self) -> Self;
    fn portable_powi(self, exponent: i32) -> Self;

    /// `self.powf(1.0 / degree)` of a positive, finite number.
    fn portable_root(self, degree: usize) -> Self;
}

impl PortableMath for f64 {
    fn portable_ln(self) -> f64 {
        libm::log(self)
    }

    fn portable_ln_1p(self) -> f64 {
        libm::log1p(self)
    }

    fn portable_log2(self) -> f64 {
        libm::log2(self)
    }

    fn portable_log10(self) -> f64 {
        libm::log10(self)
    }

    fn portable_exp(self) -> f64 {
        libm::exp(self)
    }

    fn portable_exp_m1(self) -> f64 {
        libm::expm1(self)
    }

    /// Squares and multiplies, as `powi` does on Linux. On Windows, `powi` calls `pow`.
    fn portable_powi(self, exponent: i32) -> f64 {
        let (mut product, mut square, mut bits) = (1.0, self, exponent.unsigned_abs());
        while bits != 0 {
            if bits & 1 == 1 {
                product *= square;
            }
            square *= square;
            bits >>= 1;
        }
        if exponent < 0 { 1.0 / product } else { product }
    }

    /// `libm::pow` misrounds one root in seven, and would break ties otherwise than in releases
    /// made with glibc's `pow`. One step of Newton's method in twice the precision corrects it.
    fn portable_root(self, degree: usize) -> f64 {
        let exponent = 1.0 / degree as f64;
        let root = libm::pow(self, exponent);
        if root == 1.0 {
            return root;
        }
        let (power, power_error) = (0..degree).fold((1.0, 0.0), |(power, error), _| {
            let next = power * root;
            (next, error * root + libm::fma(power, root, -next))
        });
        let exponent_error = libm::fma(degree as f64, exponent, -1.0);
        let excess = (power - self + power_error) / self - exponent_error * libm::log(self);
        root - root * excess * exponent
    }
}
