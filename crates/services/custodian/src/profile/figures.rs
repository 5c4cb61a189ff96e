//! Turns exact numbers of patients into figures that may leave the hospital.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chacha20::ChaCha20Rng;
use medveil_privacy::{DiscreteLaplace, Scale};
use medveil_protocol::{CommonRange, CommonValue, DatasetProfile, VariableProfile, Years, build};
use rand_core::SeedableRng as _;

use super::ranges::{Grid, MEASUREMENTS};
use super::tally::{ColumnTally, PerPatient, Summary, Tally, Term};
use crate::error::CustodianError;

/// A count is shown if it reaches this number with its noise.
pub(super) const MIN_SHOWN: u64 = 25;
/// Whatever the noise, nothing is shown about fewer patients. A rare value may identify its holder.
const MIN_PATIENTS: usize = 10;
/// The scale of the noise, as for feasibility counts: epsilon is 0.2 for each figure.
const NOISE_SCALE: u64 = 5;
const MAX_VALUES: usize = 2000;
const MAX_RANGES: usize = 16;

pub(super) struct Noise {
    distribution: DiscreteLaplace,
    random: ChaCha20Rng,
}

impl Noise {
    pub(super) fn new() -> Result<Self, CustodianError> {
        let mut seed = [0; 32];
        getrandom::fill(&mut seed).map_err(|error| CustodianError::Job(error.to_string()))?;
        let scale = Scale::new(NOISE_SCALE, 1).expect("a positive scale");
        Ok(Self { distribution: DiscreteLaplace::new(scale), random: ChaCha20Rng::from_seed(seed) })
    }

    pub(super) fn protect(
        &mut self,
        tally: &Tally<'_>,
    ) -> (DatasetProfile, Vec<Option<VariableProfile>>) {
        let (mut variables, mut years) = (Vec::new(), Vec::<u16>::new());
        for column in &tally.columns {
            let profile = column.as_ref().map(|column| self.variable(column, tally));
            if column.as_ref().is_some_and(|column| column.summary == Summary::Years) {
                let ranges = profile.iter().flat_map(|profile| &profile.ranges);
                years.extend(ranges.filter_map(|year| year.range.parse::<u16>().ok()));
            }
            variables.push(profile);
        }
        let last = years.iter().max().copied();
        let period = years.iter().min().map(|first| build!(Years { from: *first, to: last }));
        (build!(DatasetProfile { patients: self.count(tally.ids.len()), period }), variables)
    }

    fn variable(&mut self, column: &ColumnTally, tally: &Tally<'_>) -> VariableProfile {
        let with_value = self.count(column.filled.len());
        let without_value = self.count(tally.tables[column.table].len() - column.filled.len());
        let terms = column.terms.iter();
        let mut values = Vec::from_iter(terms.filter_map(|(term, had)| self.value(term, had)));
        let ranges = match column.summary {
            Summary::Years => {
                let year = |year: CommonValue| range(year.value, year.patients);
                std::mem::take(&mut values).into_iter().map(year).collect()
            }
            Summary::Ages => self.ranges(&column.numbers, Grid::Ages),
            _ => self.distribution(&column.numbers, with_value.unwrap_or(0)),
        };
        values.sort_by_key(|value| Reverse(value.patients));
        values.truncate(MAX_VALUES);
        build!(VariableProfile { with_value, without_value, values, ranges })
    }

    fn value(&mut self, term: &Term, patients: &PerPatient<Option<f64>>) -> Option<CommonValue> {
        let count = self.count(patients.len())?;
        let block = term.category.and_then(|category| category.block());
        let value = build!(CommonValue {
            value: term.value.clone(),
            name: block.map(|block| block.title.to_owned()).or_else(|| term.name.clone()),
            name_zh: block.map(|block| block.title_zh.to_owned()),
            unit: term.unit.clone(),
            patients: count,
            ranges: self.distribution(patients, count)
        });
        value.validate().is_ok().then_some(value)
    }

    /// The ranges of the finest grid that shows most patients. Only noisy counts choose the grid.
    fn distribution(&mut self, numbers: &PerPatient<Option<f64>>, total: u64) -> Vec<CommonRange> {
        let mut ranges = Vec::new();
        for grid in MEASUREMENTS {
            ranges = self.ranges(numbers, grid);
            let shown: u64 = ranges.iter().map(|range| range.patients).sum();
            if ranges.len() <= MAX_RANGES && shown * 4 >= total * 3 {
                break;
            }
        }
        ranges
    }

    fn ranges(&mut self, numbers: &PerPatient<Option<f64>>, grid: Grid) -> Vec<CommonRange> {
        let mut counts = BTreeMap::<_, usize>::new();
        for number in numbers.iter().filter_map(|(_, number)| number) {
            *counts.entry(grid.range(number)).or_default() += 1;
        }
        let shown = counts.into_iter();
        shown.filter_map(|(at, count)| Some(range(at.to_string(), self.count(count)?))).collect()
    }

    /// A count with noise, rounded to tens and to three significant digits; `None` if it is small.
    fn count(&mut self, exact: usize) -> Option<u64> {
        if exact < MIN_PATIENTS {
            return None;
        }
        let noisy = exact as i128 + self.distribution.sample(&mut self.random);
        let noisy = u64::try_from(noisy).ok().filter(|noisy| *noisy >= MIN_SHOWN)?;
        let step = 10_u64.pow(noisy.ilog10().saturating_sub(2).max(1));
        Some((noisy + step / 2) / step * step)
    }
}

fn range(range: String, patients: u64) -> CommonRange {
    build!(CommonRange { range, patients })
}
