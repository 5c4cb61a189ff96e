//! A small linear program over unknowns that are not negative: two phases, and Bland's rule.

const ZERO: f64 = 1e-7;

/// Equations in a feasible basis. The last number of a row is its right-hand side.
pub(super) struct Program {
    rows: Vec<Vec<f64>>,
    /// The unknown that each row gives. `None` is the artificial one of the first phase.
    basis: Vec<Option<usize>>,
}

impl Program {
    /// The equations must have a solution, and no negative right-hand side.
    pub(super) fn new(rows: Vec<Vec<f64>>, unknowns: usize) -> Program {
        let mut program = Program { basis: vec![None; rows.len()], rows };
        assert!(program.minimise(&vec![0.0; unknowns], 1.0) < 1e-4, "the equations contradict");
        for row in 0..program.rows.len() {
            let entering = (0..unknowns).find(|at| program.rows[row][*at].abs() > ZERO);
            if let (None, Some(column)) = (program.basis[row], entering) {
                program.pivot(row, column);
            }
        }
        program
    }

    /// The lowest and the highest value of a weighted sum of the unknowns.
    pub(super) fn range(&mut self, weights: &[f64]) -> [f64; 2] {
        let negated = Vec::from_iter(weights.iter().map(|weight| -weight));
        [self.minimise(weights, 0.0), -self.minimise(&negated, 0.0)]
    }

    fn minimise(&mut self, costs: &[f64], artificial: f64) -> f64 {
        loop {
            let prices =
                Vec::from_iter(self.basis.iter().map(|at| at.map_or(artificial, |at| costs[at])));
            let worth =
                |at: usize| self.rows.iter().zip(&prices).map(|(row, price)| row[at] * price).sum();
            let Some(column) = (0..costs.len()).find(|at| costs[*at] + ZERO < worth(*at)) else {
                return worth(costs.len());
            };
            let leaving = (0..self.rows.len())
                .filter(|row| self.rows[*row][column] > ZERO)
                .min_by_key(|row| {
                    let ratio = self.rows[*row][costs.len()] / self.rows[*row][column];
                    ((ratio / ZERO).round() as i64, self.basis[*row])
                });
            let Some(row) = leaving else { return f64::NEG_INFINITY };
            self.pivot(row, column);
        }
    }

    fn pivot(&mut self, row: usize, column: usize) {
        let scaled =
            Vec::from_iter(self.rows[row].iter().map(|cell| cell / self.rows[row][column]));
        for other in &mut self.rows {
            let factor = other[column];
            other.iter_mut().zip(&scaled).for_each(|(cell, own)| *cell -= factor * own);
        }
        (self.rows[row], self.basis[row]) = (scaled, Some(column));
    }
}

#[test]
fn the_margins_of_a_table_give_its_frechet_bounds() {
    let margins = [[1, 1, 0, 0, 10], [0, 0, 1, 1, 5], [1, 0, 1, 0, 12], [0, 1, 0, 1, 3]];
    let mut program = Program::new(margins.map(|row| row.map(f64::from).to_vec()).to_vec(), 4);
    assert_eq!(program.range(&[1.0, 0.0, 0.0, 0.0]), [7.0, 10.0]);
}
