//! Quasi-Poisson regression with a logarithmic link, by iteratively reweighted least squares.
//!
//! McCullagh and Nelder, Generalized Linear Models, 1989, chapters 2.5 and 9. The first values and
//! the end of the iteration are those that R documents for `glm`, so that results are comparable to
//! the last digits.

use statrs::distribution::{ContinuousCDF, StudentsT};

/// One row for each observation: a value for each coefficient.
pub(crate) struct Design {
    rows: Vec<f64>,
    width: usize,
}

impl Design {
    pub(crate) fn new(width: usize, rows: impl IntoIterator<Item = f64>) -> Design {
        Design { rows: rows.into_iter().collect(), width }
    }

    fn len(&self) -> usize {
        self.rows.len() / self.width
    }

    fn row(&self, at: usize) -> &[f64] {
        &self.rows[at * self.width..][..self.width]
    }
}

/// A regression that was fitted.
pub(crate) struct Fit {
    coefficients: Vec<f64>,
    /// The upper triangle of the last least squares.
    triangle: Vec<Vec<f64>>,
    /// The fitted means.
    pub(crate) means: Vec<f64>,
    /// The weights of the last least squares.
    weights: Vec<f64>,
    /// How much each observation decides about its own mean.
    leverages: Vec<f64>,
    freedom: f64,
    /// Whether the iteration came to its end.
    pub(crate) converged: bool,
}

/// The highest number of iterations, and the relative change of the deviance that ends them.
const ITERATIONS: usize = 25;
const PRECISE: f64 = 1e-8;

/// The smallest mean.
const LEAST: f64 = f64::EPSILON;

/// Fits counts to a design. `None` if the coefficients cannot be told apart.
pub(crate) fn fit(design: &Design, counts: &[f64], prior: &[f64]) -> Option<Fit> {
    let n = design.len();
    let mean = |linear: f64| linear.exp().max(LEAST);
    let mut linear: Vec<f64> = counts.iter().map(|count| (count + 0.1).ln()).collect();
    let mut means: Vec<f64> = linear.iter().map(|linear| mean(*linear)).collect();
    let mut before = deviance(counts, &means, prior);
    let mut fit = None;
    for _ in 0..ITERATIONS {
        let weights: Vec<f64> = means.iter().zip(prior).map(|(mean, prior)| mean * prior).collect();
        let wanted: Vec<f64> =
            (0..n).map(|at| linear[at] + (counts[at] - means[at]) / means[at]).collect();
        let solved = least_squares(design, &wanted, &weights)?;
        for at in 0..n {
            linear[at] = dot(design.row(at), &solved.coefficients);
            means[at] = mean(linear[at]);
        }
        let now = deviance(counts, &means, prior);
        if !now.is_finite() {
            return None;
        }
        let converged = (now - before).abs() / (now.abs() + 0.1) < PRECISE;
        before = now;
        fit = Some((solved, weights, converged));
        if converged {
            break;
        }
    }
    let (solved, weights, converged) = fit?;
    let Solved { coefficients, triangle, leverages } = solved;
    let freedom = prior.iter().filter(|prior| **prior > 0.0).count() as f64 - design.width as f64;
    Some(Fit { coefficients, triangle, means, weights, leverages, freedom, converged })
}

impl Fit {
    /// The dispersion by Pearson's residuals. `weights` stand for those of the fit.
    pub(crate) fn dispersion(&self, counts: &[f64], weights: Option<&[f64]>) -> f64 {
        let weights = weights.unwrap_or(&self.weights);
        let residual = |at: usize| (counts[at] - self.means[at]) / self.means[at];
        let sum: f64 = (0..counts.len()).map(|at| weights[at] * residual(at).powi(2)).sum();
        sum / self.freedom
    }

    /// The mean at a row of the design, and its standard error at this dispersion.
    pub(crate) fn predict(&self, row: &[f64], dispersion: f64) -> (f64, f64) {
        let mean = dot(row, &self.coefficients).exp();
        (mean, mean * (dispersion * self.variance(row)).sqrt())
    }

    /// The probability of a coefficient as far from 0 as this one, if the true one is 0.
    pub(crate) fn probability(&self, coefficient: usize, dispersion: f64) -> f64 {
        let mut row = vec![0.0; self.coefficients.len()];
        row[coefficient] = 1.0;
        let t = self.coefficients[coefficient] / (dispersion * self.variance(&row)).sqrt();
        match StudentsT::new(0.0, 1.0, self.freedom) {
            Ok(students) if t.is_finite() => 2.0 * students.cdf(-t.abs()),
            _ => 1.0,
        }
    }

    /// Residuals that are nearly normal (Anscombe), by which outbreaks of the past are found.
    pub(crate) fn residuals(&self, counts: &[f64], dispersion: f64) -> Vec<f64> {
        let residual = |at: usize| {
            let mean = self.means[at];
            let raw = 1.5 * (counts[at].powf(2.0 / 3.0) * mean.powf(-1.0 / 6.0) - mean.sqrt());
            raw / (dispersion * (1.0 - self.leverages[at])).sqrt()
        };
        (0..counts.len()).map(residual).collect()
    }

    /// The variance of the linear predictor at a row, without the dispersion.
    fn variance(&self, row: &[f64]) -> f64 {
        // Solves the transposed triangle for the row.
        let mut solved: Vec<f64> = Vec::with_capacity(row.len());
        for (at, value) in row.iter().enumerate() {
            let known: f64 = solved.iter().enumerate().map(|(k, x)| x * self.triangle[k][at]).sum();
            solved.push((value - known) / self.triangle[at][at]);
        }
        dot(&solved, &solved)
    }
}

struct Solved {
    coefficients: Vec<f64>,
    triangle: Vec<Vec<f64>>,
    leverages: Vec<f64>,
}

/// Weighted least squares by Gram-Schmidt. Each column is made orthogonal twice, which is as exact
/// as reflections (Giraud, Langou and Rozloznik, 2005).
fn least_squares(design: &Design, wanted: &[f64], weights: &[f64]) -> Option<Solved> {
    let (n, width) = (design.len(), design.width);
    let roots: Vec<f64> = weights.iter().map(|weight| weight.sqrt()).collect();
    let mut columns: Vec<Vec<f64>> = Vec::with_capacity(width);
    let mut triangle = vec![vec![0.0; width]; width];
    while columns.len() < width {
        let at = columns.len();
        let mut column: Vec<f64> = (0..n).map(|row| roots[row] * design.row(row)[at]).collect();
        let whole = dot(&column, &column).sqrt();
        for _ in 0..2 {
            for (k, other) in columns.iter().enumerate() {
                let along = dot(other, &column);
                triangle[k][at] += along;
                column.iter_mut().zip(other).for_each(|(x, other)| *x -= along * other);
            }
        }
        let rest = dot(&column, &column).sqrt();
        if rest.is_nan() || rest <= 1e-11 * whole {
            return None;
        }
        triangle[at][at] = rest;
        column.iter_mut().for_each(|x| *x /= rest);
        columns.push(column);
    }
    let wanted: Vec<f64> = wanted.iter().zip(&roots).map(|(wanted, root)| wanted * root).collect();
    let mut coefficients = vec![0.0; width];
    for at in (0..width).rev() {
        let known: f64 = (at + 1..width).map(|k| triangle[at][k] * coefficients[k]).sum();
        coefficients[at] = (dot(&columns[at], &wanted) - known) / triangle[at][at];
    }
    let leverage = |row: usize| columns.iter().map(|column| column[row].powi(2)).sum();
    Some(Solved { coefficients, triangle, leverages: (0..n).map(leverage).collect() })
}

fn dot(a: &[f64], b: &[f64]) -> f64 {
    a.iter().zip(b).map(|(a, b)| a * b).sum()
}

fn deviance(counts: &[f64], means: &[f64], prior: &[f64]) -> f64 {
    let part = |at: usize| {
        let (count, mean) = (counts[at], means[at]);
        let part = if count > 0.0 { count * (count / mean).ln() - (count - mean) } else { mean };
        2.0 * prior[at] * part
    };
    (0..counts.len()).map(part).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_constant_is_the_mean() {
        let counts = [3.0, 5.0, 7.0, 1.0];
        let fit = fit(&Design::new(1, [1.0; 4]), &counts, &[1.0; 4]).unwrap();
        assert!(fit.converged && (fit.predict(&[1.0], 1.0).0 - 4.0).abs() < 1e-9);
        // Pearson: (1 + 1 + 9 + 9) / 4 over three degrees of freedom.
        assert!((fit.dispersion(&counts, None) - 5.0 / 3.0).abs() < 1e-5);
    }

    #[test]
    fn columns_that_say_the_same_are_refused() {
        let design = Design::new(2, [1.0, 2.0, 1.0, 2.0, 1.0, 2.0]);
        assert!(fit(&design, &[1.0, 2.0, 3.0], &[1.0; 3]).is_none());
    }
}
