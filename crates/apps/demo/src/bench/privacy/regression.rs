//! Confidence intervals of a linear regression, and their overlap.

/// The lower and the upper limit of a confidence interval.
pub(super) type Interval = (f64, f64);

/// The 95 % intervals (normal approximation) of the least-squares coefficients. Each row holds the
/// predictors and then the outcome. A predictor that depends on earlier ones gets `None`.
pub(super) fn intervals<const N: usize>(rows: &[[f64; N]]) -> Vec<Option<Interval>> {
    use std::array::from_fn;
    let outcome = N - 1;
    let products: [[f64; N]; N] =
        from_fn(|i| from_fn(|j| rows.iter().map(|row| row[i] * row[j]).sum()));
    // The sweep operator leaves the coefficients in the last column, the residual sum of squares in
    // its last cell, and the negated inverse of X'X in the rest.
    let (mut matrix, mut swept) = (products, Vec::new());
    for k in 0..outcome {
        let pivot = matrix[k][k];
        if pivot > 1e-9 * products[k][k] {
            matrix = from_fn(|i| {
                from_fn(|j| {
                    if i == k && j == k {
                        -1.0 / pivot
                    } else if i == k || j == k {
                        matrix[i][j] / pivot
                    } else {
                        matrix[i][j] - matrix[i][k] * matrix[k][j] / pivot
                    }
                })
            });
            swept.push(k);
        }
    }
    let variance = matrix[outcome][outcome] / (rows.len() as f64 - swept.len() as f64);
    let interval = |k: usize| {
        let (estimate, margin) = (matrix[k][outcome], 1.96 * (-matrix[k][k] * variance).sqrt());
        (swept.contains(&k) && margin.is_normal()).then_some((estimate - margin, estimate + margin))
    };
    (0..outcome).map(interval).collect()
}

/// The common length of two intervals, as the mean of its shares of both.
pub(super) fn overlap(a: Interval, b: Interval) -> f64 {
    let common = (a.1.min(b.1) - a.0.max(b.0)).max(0.0);
    f64::midpoint(common / (a.1 - a.0), common / (b.1 - b.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slope_has_its_closed_form_interval_and_a_constant_has_none() {
        let points = [(1.0, 2.0), (2.0, 4.0), (3.0, 5.0), (4.0, 4.0), (5.0, 5.0)];
        let fitted = intervals(&points.map(|(x, y)| [1.0, x, 7.0, y]));
        let margin = 1.96 * 0.08_f64.sqrt();
        assert!(overlap(fitted[1].unwrap(), (0.6 - margin, 0.6 + margin)) > 1.0 - 1e-9);
        assert_eq!(fitted[2], None);
        assert_eq!(overlap((0.0, 2.0), (1.0, 5.0)), 0.375);
    }
}
