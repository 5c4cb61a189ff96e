//! Two rounds that bound the [leverage](crate::influence) on a trained model. It has no information
//! matrix, so that of a linear regression on its inputs stands in.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::utility::invert_symmetric;
use medveil_masks::fixed::REAL;

use super::numbers::{Sums, impossible_sum};
use crate::census::Census;
use crate::design::{Design, Source, Term};
use crate::error::JobError;
use crate::influence::{self, Influence};
use crate::learning;
use crate::observations::Observations;
use crate::question::Question;
use crate::rules::Rules;

/// Added to the diagonal for each record, because a declared group may be empty.
const RIDGE: f64 = 1e-9;

#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) enum Screening {
    /// The products of the inputs.
    Products,
    /// The patients' influence, given the inverse of those products.
    Influence(Vec<f64>),
}

impl Screening {
    pub(super) fn belongs_to(&self, question: &Question) -> bool {
        let cells = design(question).terms.len().pow(2);
        !matches!(self, Screening::Influence(inverse) if inverse.len() != cells)
    }

    pub(super) fn length(&self, question: &Question) -> usize {
        let width = design(question).terms.len();
        match self {
            Screening::Products => width * (width + 1) / 2 * REAL.numbers,
            Screening::Influence(_) => influence::length(width) * REAL.numbers,
        }
    }

    /// A hospital's sums.
    pub(super) fn sums(
        &self,
        question: &Question,
        data: &Observations,
        rules: Rules,
    ) -> Result<Vec<f64>, JobError> {
        let matrix = data.matrix(&design(question))?;
        let Screening::Influence(inverse) = self else {
            let ones = vec![1.0; matrix.length];
            return Ok(matrix.sums(&ones, &ones).1);
        };
        let (mut influence, mut rows) = (Influence::new(inverse, rules), 0..);
        for records in data.selection.by_patient() {
            let values = rows.by_ref().take(records.len()).flat_map(|row| matrix.row(row));
            influence.add(&values.collect::<Vec<f64>>());
        }
        Ok(influence.sums())
    }

    /// Takes in the sum of this round, and returns the next one.
    pub(super) fn next(
        &self,
        sum: &[i128],
        census: &mut Census,
        rules: Rules,
    ) -> Result<Option<Screening>, JobError> {
        let mut sums = Sums(sum).amounts(sum.len() / REAL.numbers);
        if let Screening::Influence(inverse) = self {
            return census.screen(&sums, inverse, rules).map(|()| None);
        }
        let width = (2 * sums.len()).isqrt();
        (0..width).for_each(|row| sums[row * (row + 3) / 2] += RIDGE * census.records as f64);
        Ok(Some(Screening::Influence(invert_symmetric(&sums, width).ok_or_else(impossible_sum)?)))
    }
}

fn design(question: &Question) -> Design {
    let mut design = learning::design(question);
    design.terms.push(Term { source: Source::Constant, predictor: 0, center: 0.0, spread: 1.0 });
    design
}
