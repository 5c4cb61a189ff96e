//! The figures of a table as sums over hospitals.
//!
//! The largest patient's amount is no sum. The fourth root of the sum of all patients' fourth
//! powers is at least as large, so it stands in for it: a dominated cell is always hidden, and now
//! and then one that is nearly so.

use medveil_deid_core::study::Prf;
use medveil_masks::fixed::{REAL, WIDE};

use super::numbers::{Numbers, PEOPLE, SPREAD, Sums};
use crate::census::Spread;
use crate::counts::{Amounts, Counts, Tally};
use crate::error::JobError;
use crate::observations::Names;
use crate::people::People;
use crate::question::Question;
use crate::totals;

/// More than can be lost when the hospitals round their sums of fourth powers.
const ROUNDED: f64 = 1e-40;

/// The numbers of one measure in one cell.
pub(super) const MEASURE: usize = PEOPLE + 1 + SPREAD + REAL.numbers + WIDE.numbers;

pub(super) fn length(question: &Question, names: &Names) -> usize {
    let cells: usize = names.iter().map(|names| names.len() + 1).product();
    1 + cells * (PEOPLE + 1 + question.measure.len() * MEASURE)
}

/// A hospital's numbers.
pub(super) fn write(counts: &Counts, key: &Prf) -> Result<Vec<i128>, JobError> {
    let mut numbers = Numbers::default();
    numbers.count(counts.nobody);
    let measures = vec![Amounts::default(); counts.measures.len()];
    let mut empty = Tally { measures, ..Tally::default() };
    for cell in totals::cells(&counts.sizes()) {
        // Otherwise the cells that keep their noise would be those without patients here.
        counts.versions.mark(&cell, &mut empty);
        let tally = counts.cells.get(&cell).unwrap_or(&empty);
        numbers.people(&tally.people, key);
        numbers.count(tally.records);
        for of in &tally.measures {
            numbers.people(&of.people, key);
            numbers.count(of.values);
            numbers.spread(of.values, Spread { mean: of.mean, squares: of.squares })?;
            numbers.amounts(&[of.whole])?;
            WIDE.push(&mut numbers.0, &[of.fourth])?;
        }
    }
    Ok(numbers.0)
}

/// The joint counts, and what stands for the patients of each of their figures.
pub(super) fn read(
    question: &Question,
    (names, joined): (&Names, &[u32]),
    fewest: u64,
    sum: &[i128],
) -> Result<(Counts, Vec<Option<u64>>), JobError> {
    let (mut sums, mut figures) = (Sums(sum), Vec::new());
    let named = |names: &Vec<Option<String>>| {
        names.iter().map(|name| name.clone().unwrap_or_default()).collect()
    };
    let mut counts = Counts {
        groups: question
            .by
            .iter()
            .map(|by| by.column.clone())
            .zip(names.iter().map(named))
            .collect(),
        joined: joined.iter().map(|groups| *groups as usize).collect(),
        measures: question.measure.clone(),
        headers: vec![String::new(); question.measure.len()],
        nobody: sums.count()?,
        ..Counts::default()
    };
    let mut people = |sums: &mut Sums<'_>| {
        let (people, figure) = sums.people(fewest)?;
        figures.push(figure);
        Ok::<People, JobError>(people)
    };
    for cell in totals::cells(&counts.sizes()) {
        let mut tally =
            Tally { people: people(&mut sums)?, records: sums.count()?, ..Tally::default() };
        for _ in &question.measure {
            let (people, values) = (people(&mut sums)?, sums.count()?);
            let Spread { mean, squares } = sums.spread(values);
            let (whole, fourth) = (sums.amount(REAL), sums.amount(WIDE).abs());
            let largest = (fourth + ROUNDED).sqrt().sqrt().min(whole);
            let amounts = Amounts {
                people,
                values,
                mean,
                squares,
                largest,
                whole,
                fourth,
                ..Amounts::default()
            };
            tally.measures.push(amounts);
        }
        if tally.people.count > 0 {
            counts.cells.insert(cell, tally);
        }
    }
    Ok((counts, figures))
}
