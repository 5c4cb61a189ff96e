//! A table with differential privacy.
//!
//! At most `records` of a patient's records count, each in its own cell. Amounts lie on a grid over
//! their range. So a patient changes the numbers of each kind by at most its width in all: see
//! [`crate::noise`]. A hospital sends:
//!
//! 1. for each cell its patients, its records unless they are the same, and for each measure the
//!    values, their sum and their squares; then a histogram for each measure with quantiles, in
//!    which a patient is in one bin of one cell;
//! 2. the patients of each total, if one can be in several cells. Other totals are sums of cells;
//! 3. the patients whom the bounds affect. This count spends a tenth of epsilon.

mod bounding;
mod reading;

use medveil_privacy::Epsilon;

use crate::error::JobError;
use crate::noise::{Privacy, Sampler};
use crate::prepared::declared;
use crate::question::{Measure, Question};
use crate::totals::{self, Key};

/// The steps from the middle of a range to its limit.
const GRID: u64 = 10_000;
/// The bins of a histogram.
const BINS: usize = 32;

/// The numbers of a private table.
pub(super) struct Layout<'a> {
    question: &'a Question,
    privacy: &'a Privacy,
    /// For each column the declared groups, then that of missing values.
    names: Vec<Vec<Option<String>>>,
    cells: Vec<Key>,
    /// The totals whose patients are counted separately, in rising order.
    totals: Vec<Key>,
    /// The most records of a patient.
    records: usize,
}

/// The noise of a private table.
pub(super) struct Samplers {
    /// For each number of a cell.
    pub(super) cell: Vec<Sampler>,
    affected: Option<Sampler>,
}

impl<'a> Layout<'a> {
    pub(super) fn new(question: &'a Question, privacy: &'a Privacy) -> Self {
        let groups = question.by.iter().map(|by| declared(by).into_iter().chain([String::new()]));
        let names: Vec<Vec<_>> = groups.map(|names| names.map(Some).collect()).collect();
        let records = privacy.records.unwrap_or(1) as usize;
        let keys = totals::cells(&Vec::from_iter(names.iter().map(Vec::len)));
        let (mut totals, cells): (Vec<_>, _) =
            keys.into_iter().partition(|key| key.contains(&None));
        if records == 1 {
            totals.clear();
        }
        Layout { question, privacy, names, cells, totals, records }
    }

    pub(super) fn length(&self) -> usize {
        self.cells.len() * self.stride() + self.totals.len() + usize::from(self.reserved() > 0)
    }

    pub(super) fn samplers(&self) -> Result<Samplers, JobError> {
        let (mut main, mut affected) = (self.privacy.clone(), None);
        if let reserved @ 1.. = self.reserved() {
            let [rest, epsilon] = [self.epsilon() - reserved, reserved]
                .map(|micros| micros as f64 / Epsilon::RESOLUTION as f64);
            main.epsilon = rest;
            affected = Some(Privacy { epsilon, delta: None, records: None }.sampler(1, 1)?);
        }

        let records = self.records as u64;
        let mut widths = vec![self.patients_width()];
        widths.extend((records > 1).then_some(records));
        widths
            .extend([records, records * GRID, records * GRID].repeat(self.question.measure.len()));
        let kinds = (widths.len() + self.histograms()) as u64;
        let cell = widths.into_iter().map(|width| main.sampler(width, kinds));
        let mut cell = cell.collect::<Result<Vec<_>, _>>()?;
        if self.histograms() > 0 {
            cell.resize(self.stride(), main.sampler(1, kinds)?);
        }
        Ok(Samplers { cell, affected })
    }

    /// How far one patient can change all counts of patients, each by at most 1.
    fn patients_width(&self) -> u64 {
        if self.totals.is_empty() {
            return 1;
        }
        let mut counts = 0;
        for margin in with_totals(&self.cells[0]) {
            let columns = margin.iter().zip(&self.names).filter(|(group, _)| group.is_some());
            counts += columns.map(|(_, names)| names.len()).product::<usize>().min(self.records);
        }
        // Gaussian noise goes by the Euclidean length.
        if self.privacy.delta.is_some() {
            (counts as f64).sqrt().ceil() as u64
        } else {
            counts as u64
        }
    }

    /// Epsilon in millionths.
    fn epsilon(&self) -> u64 {
        self.privacy.spend().unwrap_or_default().epsilon_micros()
    }

    /// The part of it for the count of affected patients. The bounds do not affect a bare count.
    fn reserved(&self) -> u64 {
        let has_bounds = self.question.by.len() + self.question.measure.len() > 0;
        if has_bounds { self.epsilon() / 10 } else { 0 }
    }

    /// The index in a cell of the first of a measure's three sums.
    fn sums(&self, measure: usize) -> usize {
        1 + usize::from(self.records > 1) + 3 * measure
    }

    /// The index in a cell of the first bin of a measure, if it has a histogram.
    fn bins(&self, measure: usize) -> Option<usize> {
        let measures = &self.question.measure;
        let before = measures[..measure].iter().filter(|other| has_quantiles(other)).count();
        has_quantiles(&measures[measure]).then(|| self.sums(measures.len()) + before * BINS)
    }

    fn histograms(&self) -> usize {
        self.question.measure.iter().filter(|measure| has_quantiles(measure)).count()
    }

    /// The numbers of a cell.
    fn stride(&self) -> usize {
        self.sums(self.question.measure.len()) + self.histograms() * BINS
    }

    /// The index of the patients of a total, if they are counted separately.
    fn total(&self, key: &Key) -> Option<usize> {
        Some(self.cells.len() * self.stride() + self.totals.binary_search(key).ok()?)
    }
}

/// The totals of a cell, and the cell itself.
fn with_totals(cell: &Key) -> impl Iterator<Item = Key> {
    (0..1_u32 << cell.len()).map(|kept| {
        cell.iter().enumerate().map(|(at, group)| group.filter(|_| kept >> at & 1 == 1)).collect()
    })
}

fn has_quantiles(measure: &Measure) -> bool {
    !measure.quantiles.is_empty()
}

/// The middle of a measure's range, and half of its width.
fn middle(measure: &Measure) -> (f64, f64) {
    let [low, high] = measure.range.expect("with noise a measure was checked to have a range");
    (low + (high - low) / 2.0, (high - low) / 2.0)
}
