//! A table with differential privacy.
//!
//! A patient counts in one cell, that of the first record, and with at most `records` records in
//! it. Amounts lie on a grid over their range. So a patient changes one number of each kind, by at
//! most the width of that kind: see [`crate::noise`]. Totals are sums of cells with their noise.
//!
//! Quantiles are read off a histogram over the range, which is one more kind: a patient is in one
//! of its bins.

use std::collections::BTreeMap;

use medveil_run::TableColumns;
use rand_core::CryptoRng;

use crate::counts::{Amounts, grouped, measured};
use crate::error::JobError;
use crate::noise::{Privacy, Sampler};
use crate::prepared::declared;
use crate::quantiles::rounded;
use crate::question::{Group, Measure, Question};
use crate::rules::Rules;
use crate::selection::Selection;
use crate::table::{Cell, Figures, Hidden, Measured, Shown, Table};
use crate::totals::{self, Key};

/// The steps from the middle of a range to its limit.
const GRID: u64 = 10_000;

/// The bins of a histogram.
const BINS: usize = 32;

/// The kinds of numbers of a cell, by how much a patient can change them: patients, records unless
/// they are the same, and for each measure its values, their sum and their squares.
fn widths(question: &Question) -> Vec<u64> {
    let records = most_records(question) as u64;
    let measures = question.measure.iter().flat_map(|_| [records, records * GRID, records * GRID]);
    [1].into_iter().chain((records > 1).then_some(records)).chain(measures).collect()
}

fn most_records(question: &Question) -> usize {
    question.privacy.as_ref().and_then(|privacy| privacy.records).unwrap_or(1) as usize
}

/// The declared groups, then that of missing values.
fn names(group: &Group) -> Vec<Option<String>> {
    declared(group).into_iter().chain([String::new()]).map(Some).collect()
}

fn has_quantiles(measure: &Measure) -> bool {
    !measure.quantiles.is_empty()
}

fn histograms(question: &Question) -> usize {
    question.measure.iter().filter(|measure| has_quantiles(measure)).count()
}

/// The noise for each number of a cell: those with [`widths`], then the bins of the histograms.
pub(super) fn samplers(question: &Question, privacy: &Privacy) -> Result<Vec<Sampler>, JobError> {
    let widths = widths(question);
    let kinds = (widths.len() + histograms(question)) as u64;
    let bins = std::iter::repeat_n(1, histograms(question) * BINS);
    widths.into_iter().chain(bins).map(|width| privacy.sampler(width, kinds)).collect()
}

/// The numbers of a cell.
fn stride(question: &Question) -> usize {
    widths(question).len() + histograms(question) * BINS
}

pub(super) fn length(question: &Question) -> usize {
    question.by.iter().map(|by| names(by).len()).product::<usize>() * stride(question)
}

/// A hospital's numbers, without their noise.
fn bounded(
    question: &Question,
    tables: &[TableColumns],
    selection: &Selection,
) -> Result<Vec<i128>, JobError> {
    let by = grouped(question, tables, selection)?.into_iter().zip(&question.by);
    let by: Vec<_> = by.map(|((column, own, _), by)| (column, own.renamed(&names(by)))).collect();
    let measures = measured(question, tables)?;
    let cell_of = |row: u32| {
        by.iter().fold(0, |cell, (column, groups)| {
            let group = groups.of_label[column.codes[row as usize] as usize];
            cell * groups.names.len() + group as usize
        })
    };
    let (kinds, most) = (widths(question).len(), most_records(question));
    let (mut numbers, stride) = (vec![0; length(question)], stride(question));
    for records in selection.by_patient() {
        let cell = cell_of(records[0].1);
        let (numbers, bins) = numbers[cell * stride..][..stride].split_at_mut(kinds);
        let (counts, amounts) = numbers.split_at_mut(kinds - 3 * measures.len());
        let rows = records.iter().map(|(_, row)| *row).filter(|row| cell_of(*row) == cell);
        let rows: Vec<u32> = rows.take(most).collect();
        counts[0] += 1;
        counts[1..].iter_mut().for_each(|records| *records += rows.len() as i128);
        let mut histograms = bins.chunks_mut(BINS);
        for (((column, of_label), measure), sums) in
            measures.iter().zip(&question.measure).zip(amounts.chunks_mut(3))
        {
            let ((middle, half), mut count, mut all) = (middle(measure.range), 0.0, 0.0);
            for amount in
                rows.iter().filter_map(|row| of_label[column.codes[*row as usize] as usize])
            {
                let place = ((amount - middle) / half).clamp(-1.0, 1.0);
                for (sum, part) in sums[1..].iter_mut().zip([place, place * place]) {
                    *sum += (part * GRID as f64).round() as i128;
                }
                sums[0] += 1;
                (count, all) = (count + 1.0, all + place);
            }
            let bins = if has_quantiles(measure) { histograms.next() } else { None };
            if let Some(bins) = bins.filter(|_| count > 0.0) {
                bins[(((all / count + 1.0) / 2.0 * BINS as f64) as usize).min(BINS - 1)] += 1;
            }
        }
    }
    Ok(numbers)
}

/// A hospital's numbers.
pub(super) fn write(
    question: &Question,
    privacy: &Privacy,
    tables: &[TableColumns],
    selection: &Selection,
    random: &mut impl CryptoRng,
) -> Result<Vec<i128>, JobError> {
    let mut numbers = bounded(question, tables, selection)?;
    for (number, sampler) in numbers.iter_mut().zip(samplers(question, privacy)?.iter().cycle()) {
        *number += sampler.sample(random);
    }
    Ok(numbers)
}

/// The table from the sum of the hospitals' numbers.
pub(super) fn read(question: &Question, rules: Rules, sum: &[i128]) -> Table {
    let names: Vec<_> = question.by.iter().map(names).collect();
    let keys = totals::cells(&names.iter().map(Vec::len).collect::<Vec<_>>());
    let (kinds, stride) = (widths(question).len(), stride(question));
    let mut all: BTreeMap<Key, Vec<f64>> = BTreeMap::new();
    let inner = keys.iter().filter(|key| key.iter().all(Option::is_some));
    for (key, numbers) in inner.zip(sum.chunks(stride)) {
        for shown in 0..1_u32 << key.len() {
            let total = key.iter().enumerate().map(|(at, of)| of.filter(|_| shown >> at & 1 == 1));
            let sums = all.entry(total.collect()).or_insert_with(|| vec![0.0; stride]);
            sums.iter_mut().zip(numbers).for_each(|(sum, number)| *sum += *number as f64);
        }
    }
    let is_few = |count: f64| count < rules.fewest as f64;
    let count = |count: f64| count.min(1e15) as u64;
    let of_measure = |(measure, sums): (&Measure, &[f64])| {
        let (middle, half) = middle(measure.range);
        let place = (sums[1] / sums[0] / GRID as f64).clamp(-1.0, 1.0);
        let variance = (sums[2] / sums[0] / GRID as f64 - place * place).clamp(0.0, 1.0);
        let amounts = Amounts {
            values: count(sums[0]),
            mean: middle + half * place,
            squares: variance * half * half * sums[0],
            ..Amounts::default()
        };
        let measured = match is_few(sums[0]) {
            true => Measured::Hidden { hidden: Hidden::Few },
            false => Measured::of(&amounts, rules),
        };
        (measure.column.clone(), measured)
    };
    let cell = |(key, sums): (Key, Vec<f64>)| {
        let (sums, bins) = sums.split_at(kinds);
        let (counts, amounts) = sums.split_at(kinds - 3 * question.measure.len());
        let by = key.iter().zip(&names).map(|(group, names)| names[(*group)? as usize].clone());
        let figures = match is_few(counts[0]) {
            true => Figures::Hidden { hidden: Hidden::Few },
            false => {
                let mut shown = Shown {
                    patients: rules.rounded(count(counts[0])),
                    records: rules.rounded(count(counts[0].max(counts[counts.len() - 1]))),
                    measures: question
                        .measure
                        .iter()
                        .zip(amounts.chunks(3))
                        .map(of_measure)
                        .collect(),
                    ..Shown::default()
                };
                let measures = question.measure.iter().filter(|measure| has_quantiles(measure));
                for (measure, bins) in measures.zip(bins.chunks(BINS)) {
                    let value = |rank| quantile(bins, rank, measure.range);
                    shown.add_quantiles(measure, count(bins.iter().sum()), rules, value);
                }
                Figures::Shown(shown)
            }
        };
        Cell { by: by.collect(), figures }
    };
    Table {
        groups: question.by.iter().map(|by| by.column.clone()).collect(),
        cells: all.into_iter().map(cell).collect(),
        unnamed: vec![0; names.len()],
        nobody: 0,
    }
}

/// The amount with a rank in a histogram, whose patients are spread evenly in each bin.
fn quantile(bins: &[f64], rank: u64, range: Option<[f64; 2]>) -> f64 {
    let (mut rest, mut place) = (rank as f64 - 0.5, 0.0);
    for patients in bins {
        // Bins below 0 stay so, or the noise of empty bins would add up.
        if *patients >= rest {
            place += rest / patients;
            break;
        }
        (rest, place) = (rest - patients, place + 1.0);
    }
    let (middle, half) = middle(range);
    rounded(middle + half * (2.0 * place / BINS as f64 - 1.0))
}

/// The middle of a range, and half of its width.
fn middle(range: Option<[f64; 2]>) -> (f64, f64) {
    let [low, high] = range.expect("with noise a measure was checked to have a range");
    (low + (high - low) / 2.0, (high - low) / 2.0)
}
