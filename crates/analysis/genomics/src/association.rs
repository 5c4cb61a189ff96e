//! The allelic test of one variant, as `plink --assoc` makes it.

use serde::Serialize;
use statrs::function::gamma::checked_gamma_ur;

/// The 97.5th percentile of the normal distribution.
const Z: f64 = 1.959_963_984_540_054;

/// The statistics of a two-by-two table of counts. A figure that it does not define is `None`.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Association {
    /// The variant's alleles and all others among the cases, then the same among the controls.
    pub alleles: [u64; 4],
    /// Pearson's chi-square, without a correction for continuity.
    pub chi_square: Option<f64>,
    /// Its p-value, for one degree of freedom.
    pub p: Option<f64>,
    /// The odds of the variant among the cases, divided by those among the controls.
    pub odds_ratio: Option<f64>,
    /// Woolf's interval of 95 % for it.
    pub interval: Option<[f64; 2]>,
}

impl Association {
    /// The test of these counts.
    pub fn of(alleles: [u64; 4]) -> Self {
        Self::with_noise(alleles, 0.0)
    }

    /// The test of counts that each have independent noise of this variance. Pearson's statistic is
    /// the squared difference of two frequencies divided by its variance. The noise's part is added
    /// to that variance, and to Woolf's, by the delta method.
    pub fn with_noise(alleles: [u64; 4], variance: f64) -> Self {
        let [a, b, c, d] = alleles.map(|count| count as f64);
        let finite = |value: f64| value.is_finite().then_some(value);
        let margins = (a + b) * (c + d) * (a + c) * (b + d);
        let (cases, controls, all) = (a + b, c + d, a + b + c + d);
        let squares = ((a + c).powi(2) + (b + d).powi(2)) * (cases.powi(2) + controls.powi(2));
        let chi_square =
            finite(all * (a * d - b * c).powi(2) / (margins + variance * squares / all));
        // The function refuses 0, whose p-value is 1.
        let p = chi_square.map(|it| checked_gamma_ur(0.5, it / 2.0).unwrap_or(1.0));
        let odds_ratio = finite(a * d / (b * c));
        let woolf: f64 = [a, b, c, d].iter().map(|it| (1.0 + variance / it) / it).sum();
        let spread = finite((Z * woolf.sqrt()).exp());
        let interval = odds_ratio.zip(spread).map(|(it, spread)| [it / spread, it * spread]);
        Self { alleles, chi_square, p, odds_ratio, interval }
    }
}
