//! The terms `max(x - knot, 0)` of one predictor. Running sums serve all knots at once.

pub(super) struct Hinges {
    /// Cases with their `x`, the highest first. The terms are 0 for all other cases.
    points: Vec<(usize, f64)>,
    /// The highest first.
    knots: Vec<f64>,
}

impl Hinges {
    pub(super) fn new(points: impl Iterator<Item = (usize, f64)>, mut knots: Vec<f64>) -> Hinges {
        let mut points = Vec::from_iter(points);
        points.sort_by(|a, b| b.1.total_cmp(&a.1));
        knots.sort_by(|a, b| b.total_cmp(a));
        Hinges { points, knots }
    }

    pub(super) fn among(&self, is_wanted: impl Fn(usize) -> bool) -> Hinges {
        let mut points = self.points.clone();
        points.retain(|(case, _)| is_wanted(*case));
        Hinges { points, knots: self.knots.clone() }
    }

    /// The value of one hinge for each of so many cases.
    pub(super) fn term(&self, at: usize, cases: usize) -> Vec<f64> {
        let mut term = vec![0.0; cases];
        self.heights(self.knots[at]).for_each(|(case, height)| term[case] = height);
        term
    }

    pub(super) fn squared_lengths(&self) -> Vec<f64> {
        // The sums of different knots need not wait for each other.
        let mut sums = vec![0.0; self.knots.len()];
        for (_, x) in &self.points {
            for (sum, knot) in sums.iter_mut().zip(&self.knots) {
                let height = if x > knot { x - knot } else { 0.0 };
                *sum += height * height;
            }
        }
        sums
    }

    /// The dot product of each hinge with the values of all cases.
    pub(super) fn dots(&self, values: &[f64]) -> impl Iterator<Item = f64> {
        let mut below = self.points.as_slice();
        let (mut dot, mut sum_above, mut previous) = (0.0, 0.0, 0.0);
        self.knots.iter().map(move |knot| {
            // A lower knot raises all points above the previous one alike.
            dot += sum_above * (previous - knot);
            while let [(case, x), rest @ ..] = below
                && x > knot
            {
                dot += values[*case] * (x - knot);
                sum_above += values[*case];
                below = rest;
            }
            previous = *knot;
            dot
        })
    }

    fn heights(&self, knot: f64) -> impl Iterator<Item = (usize, f64)> {
        self.points.iter().map_while(move |(case, x)| (*x > knot).then_some((*case, x - knot)))
    }
}
