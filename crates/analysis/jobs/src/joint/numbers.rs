//! Counts, amounts and groups of patients as whole numbers that can be added, and back.

use medveil_deid_core::study::Prf;
use medveil_errors::phrase;
use medveil_masks::fixed::{Format, REAL, WIDE};
use sha2::{Digest, Sha256};

use super::call::Call;
use crate::census::{Census, OutcomeCell, Spread};
use crate::doubt::Review;
use crate::error::JobError;
use crate::people::{APART, People};
use crate::query::Query;
use crate::rules::Rules;

/// The numbers of a set of patients, and of a mean with its squares.
pub(super) const PEOPLE: usize = 4 + APART;
pub(super) const SPREAD: usize = 2 * REAL.numbers;

pub(super) fn impossible_sum() -> JobError {
    JobError::Protocol(phrase!(
        "a sum is impossible: a hospital has sent false figures",
        "合计值不可能成立：有医院发送了错误的数字",
    ))
}

/// A hospital's numbers.
#[derive(Default)]
pub(super) struct Numbers(pub(super) Vec<i128>);

/// Their sum over all hospitals, which is read in the same order.
pub(super) struct Sums<'a>(pub(super) &'a [i128]);

impl Numbers {
    pub(super) fn count(&mut self, count: u64) {
        self.0.push(count.into());
    }

    pub(super) fn amounts(&mut self, amounts: &[f64]) -> Result<(), JobError> {
        Ok(amounts.iter().try_for_each(|amount| REAL.push(&mut self.0, &[*amount]))?)
    }

    /// The number of patients, those of the patients apart, their cell keys and their identifier.
    pub(super) fn people(&mut self, people: &People, key: &Prf) {
        self.count(people.count);
        people.apart.iter().for_each(|apart| self.count(*apart));
        people.keys().into_iter().for_each(|key| self.count(key));
        let tag = key.tag(&[b"figure", people.sketch.0.map(u64::to_be_bytes).as_flattened()]);
        self.count(u64::from_be_bytes(*tag.first_chunk().expect("32 bytes")));
    }

    /// The sum of `count` amounts, and that of their squares. Both have twice the digits of a
    /// float, so that the variance is left when the square of the mean is taken away.
    pub(super) fn spread(&mut self, count: u64, of: Spread) -> Result<(), JobError> {
        let product = |a: f64, b: f64| (a * b, a.mul_add(b, -(a * b)));
        let (sum, sum_rest) = product(count as f64, of.mean);
        let (square, square_rest) = product(sum, of.mean);
        REAL.push(&mut self.0, &[sum, sum_rest])?;
        Ok(REAL.push(&mut self.0, &[of.squares, square, square_rest, sum_rest * of.mean])?)
    }

    /// A census, then the patients behind the answer.
    pub(super) fn census(
        &mut self,
        census: &Census,
        figures: &[(String, People)],
        key: &Prf,
    ) -> Result<(), JobError> {
        let counts = [census.patients, census.records, census.with_outcome];
        counts.iter().chain(census.groups.iter().flatten()).for_each(|count| self.count(*count));
        census.amounts.iter().try_for_each(|of| self.spread(census.records, *of))?;
        for cell in &census.outcomes {
            cell.other_than.into_iter().for_each(|patients| self.count(patients));
            self.amounts(&[cell.whole])?;
            WIDE.push(&mut self.0, &[cell.fourth])?;
        }
        figures.iter().for_each(|(_, people)| self.people(people, key));
        Ok(())
    }
}

pub(super) fn census_length(call: &Call) -> usize {
    let (groups, amounts) = sizes(call);
    let outcomes = (1 + groups) * (2 + REAL.numbers + WIDE.numbers);
    3 + groups + outcomes + amounts * SPREAD + (2 + groups + amounts) * PEOPLE
}

/// The groups and the amounts of a model. Each is a figure, as are all patients and the outcome.
fn sizes(call: &Call) -> (usize, usize) {
    (call.names.iter().map(Vec::len).sum(), call.amounts.iter().filter(|is| **is).count())
}

impl<'a> Sums<'a> {
    /// INVARIANT: a sum has the length that its call says, so there is enough to take.
    pub(super) fn take(&mut self, numbers: usize) -> &'a [i128] {
        let (taken, rest) = self.0.split_at(numbers);
        self.0 = rest;
        taken
    }

    pub(super) fn count(&mut self) -> Result<u64, JobError> {
        u64::try_from(self.take(1)[0])
            .ok()
            .filter(|count| *count < 1 << 40)
            .ok_or_else(impossible_sum)
    }

    pub(super) fn amount(&mut self, format: Format) -> f64 {
        format.read(self.take(format.numbers))
    }

    /// All amounts that are left.
    pub(super) fn rest(&mut self) -> Vec<f64> {
        self.amounts(self.0.len() / REAL.numbers)
    }

    pub(super) fn amounts(&mut self, count: usize) -> Vec<f64> {
        (0..count).map(|_| self.amount(REAL)).collect()
    }

    /// The counts of some patients and, unless they are too few, a number that stands for them.
    pub(super) fn people(&mut self, fewest: u64) -> Result<(People, Option<u64>), JobError> {
        let mut people = People { count: self.count()?, ..People::default() };
        for apart in &mut people.apart {
            *apart = self.count()?;
        }
        people.joint_keys = Some([self.take(1)[0] as u64, self.take(1)[0] as u64]);
        let digest: [u8; 32] = Sha256::digest(self.take(1)[0].to_be_bytes()).into();
        let figure = u64::from_be_bytes(*digest.first_chunk().expect("32 bytes"));
        let figure = (people.count >= fewest).then_some(figure);
        Ok((people, figure))
    }

    pub(super) fn spread(&mut self, count: u64) -> Spread {
        let (sum, sum_rest) = REAL.read_closely(self.take(REAL.numbers));
        let (squares, squares_rest) = REAL.read_closely(self.take(REAL.numbers));
        let count = count.max(1) as f64;
        let near = sum / count;
        // The sums of the distances from `near`, and of each amount times its distance.
        let off = (-count).mul_add(near, sum) + sum_rest;
        let products = (-near).mul_add(sum, squares) + squares_rest - near * sum_rest;
        let squares = products - near * off - off * off / count;
        Spread { mean: near + off / count, squares: squares.max(0.0) }
    }

    /// The census, and what stands for the patients of each figure, if the rules allow a model.
    pub(super) fn census(
        &mut self,
        query: &Query,
        call: &Call,
        rules: Rules,
        review: Review,
    ) -> Result<(Census, Vec<Option<u64>>), JobError> {
        let (patients, records, with_outcome) = (self.count()?, self.count()?, self.count()?);
        let mut groups = Vec::new();
        for names in &call.names {
            groups.push(names.iter().map(|_| self.count()).collect::<Result<_, _>>()?);
        }
        let amounts = call.amounts.iter().filter(|is_amount| **is_amount);
        let amounts = amounts.map(|_| self.spread(records)).collect();
        let mut census = Census {
            patients,
            records,
            with_outcome,
            groups,
            amounts,
            review,
            extremes: call.extremes.clone(),
            ..Census::default()
        };
        let (groups, amounts) = sizes(call);
        for _ in 0..=groups {
            let other_than = [self.count()?, self.count()?];
            let (whole, fourth) = (self.amount(REAL), self.amount(WIDE));
            census.outcomes.push(OutcomeCell { other_than, whole, fourth });
        }
        let figures = (0..2 + groups + amounts).map(|_| self.people(rules.fewest));
        let (people, mut ids): (Vec<People>, Vec<_>) = figures.collect::<Result<_, _>>()?;
        census.check(query, &Vec::from_iter(&people), rules)?;
        if let Some(seed) = census.seed {
            ids.fill(None);
            ids[0] = Some(seed.id());
        }
        Ok((census, ids))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_variance_is_kept_beside_a_large_mean() {
        let parts = [[1e8 + 1.0, 1e8 + 2.0], [1e8 + 3.5, 1e8 + 5.5]].map(|part| {
            let mut numbers = Numbers::default();
            numbers.spread(2, Spread::of(part.into_iter())).unwrap();
            numbers.0
        });
        let sum: Vec<i128> = parts[0].iter().zip(&parts[1]).map(|(a, b)| a + b).collect();
        let found = Sums(&sum).spread(4);
        assert_eq!(found.mean, 1e8 + 3.0);
        assert!((found.squares - 11.5).abs() < 1e-12, "{}", found.squares);
    }
}
