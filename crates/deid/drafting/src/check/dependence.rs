//! Statistical tests of whether one column follows from another.
//!
//! Each test demands more agreement than chance gives, so a small table, a unique column or a
//! nearly constant one proves nothing. Each gives up after a few counterexamples, so unrelated
//! columns cost little.

/// The labels of two columns in one row.
pub(super) type LabelPair = (u16, u16);

/// How many of the compared rows support a finding.
#[derive(Clone, Copy)]
pub(super) struct RowSupport {
    pub(super) agreeing: usize,
    pub(super) compared: usize,
}

/// The number of counterexamples that independent columns must be expected to give. Seeing none
/// then has a probability of about 6 in a million, or less.
const EXPECTED_ERRORS: f64 = 12.0;

/// The counterexamples after which a test gives up, unless as many rows agreed.
pub(super) const EARLY_ERRORS: usize = 4;

/// The number of points to which a line is fitted, and on which bands are tried first.
pub(super) const FIRST_POINTS: usize = 32;

/// Whether four in five rows pass a test, with `distinct` different first labels among them. The
/// test returns `None` for a row that says nothing.
pub(super) fn mostly(
    pairs: &[LabelPair],
    distinct: usize,
    test: impl Fn(LabelPair) -> Option<bool>,
) -> Option<RowSupport> {
    let (mut agreeing, mut errors) = (Vec::new(), 0);
    for pair in pairs {
        match test(*pair) {
            Some(true) => agreeing.push(pair.0),
            Some(false) if errors >= EARLY_ERRORS + agreeing.len() => return None,
            Some(false) => errors += 1,
            None => {}
        }
    }
    let support = RowSupport { agreeing: agreeing.len(), compared: agreeing.len() + errors };
    (errors * 4 <= agreeing.len() && count_distinct(agreeing) >= distinct).then_some(support)
}

/// Whether rows with the same first label have the same second one. It allows a tenth of the
/// errors that independent columns would give (Goodman and Kruskal's tau is at least 0.9).
pub(super) fn determines(pairs: impl Iterator<Item = LabelPair> + Clone) -> Option<RowSupport> {
    // Nearly all pairs of columns fail within a few rows, so the rest is counted afterwards.
    let mut last: Vec<Option<u16>> = Vec::with_capacity(64);
    let (mut predictions, mut errors) = (Vec::<u16>::with_capacity(32), 0);
    for (from, to) in pairs.clone() {
        if let Some(predicted) = Option::replace(slot(&mut last, from), to) {
            predictions.push(predicted);
            errors += usize::from(predicted != to);
            if errors > EARLY_ERRORS + predictions.len() / 8 {
                return None;
            }
        }
    }
    let mut counts: Vec<u32> = Vec::new();
    pairs.for_each(|(_, to)| *slot(&mut counts, to) += 1);
    let rows = f64::from(counts.iter().sum::<u32>());
    let expected: f64 =
        predictions.iter().map(|to| 1.0 - f64::from(counts[usize::from(*to)]) / rows).sum();
    let support = RowSupport { agreeing: predictions.len() - errors, compared: predictions.len() };
    is_significant(errors, expected).then_some(support)
}

/// Whether labels repeat often enough to [determine](determines) anything, or to [form
/// bands](forms_bands), in any of their rows. Asking once saves a test for each other column.
pub(super) fn has_repeats(labels: impl Iterator<Item = u16>) -> bool {
    let labels: Vec<u16> = labels.collect();
    (labels.len() - count_distinct(labels)) as f64 >= EXPECTED_ERRORS
}

/// Whether each label covers one interval of the numbers, as age groups do.
pub(super) fn forms_bands(points: impl Iterator<Item = (f64, u16)> + Clone) -> Option<RowSupport> {
    // The distinct points, their number of labels, and the changes of label beyond those of bands.
    let sorted = |limit: usize| {
        let mut points: Vec<_> = points.clone().take(limit).collect();
        points.sort_unstable_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1)));
        points.dedup();
        let labels = count_distinct(points.iter().map(|point| point.1).collect());
        let errors = points.chunk_by(|a, b| a.1 == b.1).count() - labels;
        (points, labels, errors)
    };
    if sorted(FIRST_POINTS).2 > EARLY_ERRORS {
        return None;
    }
    let (points, labels, errors) = sorted(usize::MAX);
    let mut shares: Vec<f64> = Vec::new();
    points.iter().for_each(|point| *slot(&mut shares, point.1) += 1.0 / points.len() as f64);
    let diversity = 1.0 - shares.iter().map(|share| share * share).sum::<f64>();
    let expected = (points.len() - labels) as f64 * diversity;
    let support = RowSupport { agreeing: points.len() - errors, compared: points.len() };
    is_significant(errors, expected).then_some(support)
}

/// A straight line through most of some points.
#[derive(Clone, Copy)]
pub(super) struct LinearFit {
    pub(super) slope: f64,
    pub(super) intercept: f64,
    /// The typical distance between a low and a high `x`.
    pub(super) spread: f64,
}

impl LinearFit {
    /// Fits by medians, so that codes such as 999 do not matter. `None` for too few points.
    pub(super) fn fit(points: impl Iterator<Item = (f64, f64)>) -> Option<LinearFit> {
        let mut points: Vec<_> = points.take(FIRST_POINTS).collect();
        points.sort_by(|a, b| a.0.total_cmp(&b.0));
        LinearFit::through_sorted(&points)
    }

    /// The same for first points that are sorted by `x`.
    pub(super) fn through_sorted(points: &[(f64, f64)]) -> Option<LinearFit> {
        let (low, high) = points.split_at(points.len() / 2);
        let steps = || low.iter().zip(high).map(|(a, b)| (b.0 - a.0, b.1 - a.1));
        let slope = median(steps().filter(|step| step.0 > 0.0).map(|(dx, dy)| dy / dx))?;
        let intercept = median(points.iter().map(|(x, y)| y - slope * x))?;
        let spread = median(steps().map(|step| step.0))?;
        (points.len() >= 12 && slope != 0.0).then_some(LinearFit { slope, intercept, spread })
    }

    /// The `x` that the line gives for `y`.
    pub(super) fn invert(self, y: f64) -> f64 {
        (y - self.intercept) / self.slope
    }
}

pub(super) fn count_distinct<T: Ord>(mut items: Vec<T>) -> usize {
    items.sort_unstable();
    items.dedup();
    items.len()
}

fn is_significant(errors: usize, expected: f64) -> bool {
    expected >= EXPECTED_ERRORS && errors as f64 * 10.0 <= expected - EXPECTED_ERRORS / 2.0
}

fn median(numbers: impl Iterator<Item = f64>) -> Option<f64> {
    let mut numbers: Vec<f64> = numbers.collect();
    let middle = numbers.len() / 2;
    (!numbers.is_empty()).then(|| *numbers.select_nth_unstable_by(middle, f64::total_cmp).1)
}

fn slot<T: Clone + Default>(slots: &mut Vec<T>, label: u16) -> &mut T {
    let label = usize::from(label);
    if slots.len() <= label {
        slots.resize(label + 1, T::default());
    }
    &mut slots[label]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unique_or_nearly_constant_columns_prove_no_dependence() {
        assert!(determines((0..1000).map(|row| (row, row % 2))).is_none());
        assert!(determines((0..1000).map(|row| (row % 7, u16::from(row == 500)))).is_none());
    }

    #[test]
    fn dependence_needs_enough_rows() {
        assert!(determines((0..10).map(|row| (row % 2, row % 2))).is_none());
        assert!(determines((0..60).map(|row| (row % 2, row % 2))).is_some());
    }

    #[test]
    fn bands_are_intervals() {
        let ages = || (0..70_u16).map(|row| row * 37 % 70);
        assert!(forms_bands(ages().map(|age| (age.into(), age / 10))).is_some());
        assert!(forms_bands(ages().map(|age| (age.into(), age % 7))).is_none());
    }
}
