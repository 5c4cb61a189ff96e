//! A hospital's side of a private table: bounds each patient's part, and adds the noise.

use std::collections::BTreeSet;

use medveil_run::TableColumns;
use rand_core::CryptoRng;

use super::{BINS, GRID, Layout, middle, with_totals};
use crate::counts::grouped;
use crate::error::JobError;
use crate::prepared::numbers;
use crate::selection::{Seen, Selection};

/// All that the table uses of a record.
#[derive(Clone, PartialEq, PartialOrd)]
struct Record {
    cell: usize,
    /// Each amount, scaled so that its range is from -1 to 1.
    places: Vec<Option<f64>>,
}

impl Layout<'_> {
    /// A hospital's numbers, with their noise.
    pub(in crate::joint) fn write(
        &self,
        tables: &[TableColumns],
        selection: &Selection,
        random: &mut impl CryptoRng,
    ) -> Result<Vec<i128>, JobError> {
        let (read, mut numbers) = (self.reader(tables, selection)?, vec![0; self.length()]);
        let (samplers, mut affected) = (self.samplers()?, 0);
        for rows in selection.by_patient() {
            let records = rows.iter().map(|(_, row)| read(*row as usize)).collect();
            let fingerprint = selection.fingerprints[rows[0].0 as usize];
            let (kept, is_affected) =
                self.bound(records, |step| selection.share_key.draw(fingerprint, step));
            self.add(&kept, &mut numbers);
            affected += i128::from(is_affected);
        }
        if samplers.affected.is_some() {
            numbers[self.length() - 1] = affected;
        }

        let of_cells = self.cells.iter().flat_map(|_| &samplers.cell);
        let of_totals = self.totals.iter().map(|_| &samplers.cell[0]);
        for (number, sampler) in
            numbers.iter_mut().zip(of_cells.chain(of_totals).chain(&samplers.affected))
        {
            *number += sampler.sample(random);
        }
        Ok(numbers)
    }

    /// A function that reads the record in a row.
    fn reader<'a>(
        &'a self,
        tables: &'a [TableColumns],
        selection: &Selection,
    ) -> Result<impl Fn(usize) -> Record, JobError> {
        let by = grouped(self.question, tables, selection)?.into_iter().zip(&self.names);
        let by = Vec::from_iter(by.map(|((column, own, _), names)| (column, own.renamed(names))));
        let (seen, mut measures) = (Seen::new(tables, &self.question.from)?, Vec::new());
        for measure in &self.question.measure {
            let (column, (middle, half)) = (seen.column(&measure.column)?, middle(measure));
            let places = numbers(column).into_iter().map(|amount| Some((amount? - middle) / half));
            measures.push((column, Vec::from_iter(places)));
        }
        Ok(move |row: usize| Record {
            cell: by.iter().fold(0, |cell, (column, groups)| {
                cell * groups.names.len() + groups.of_label[column.codes[row] as usize] as usize
            }),
            places: measures
                .iter()
                .map(|(column, places)| places[column.codes[row] as usize])
                .collect(),
        })
    }

    /// The records of a patient that count, and whether a cell is lost or an amount is cut.
    ///
    /// INVARIANT: `draw` depends on this patient alone, so nobody else changes the choice.
    fn bound(&self, mut records: Vec<Record>, draw: impl Fn(usize) -> u64) -> (Vec<Record>, bool) {
        // Sorting first makes the shuffle independent of the order of the rows.
        records.sort_by(|one, other| one.partial_cmp(other).unwrap_or(std::cmp::Ordering::Equal));
        for step in 0..self.records.min(records.len() - 1) {
            let chosen = step + (draw(step) % (records.len() - step) as u64) as usize;
            records.swap(step, chosen);
        }

        let dropped = records.split_off(self.records.min(records.len()));
        let mut is_affected =
            dropped.iter().any(|lost| records.iter().all(|kept| kept.cell != lost.cell));
        for place in records.iter_mut().flat_map(|record| &mut record.places).flatten() {
            is_affected |= place.abs() > 1.0 + 1e-9;
            *place = place.clamp(-1.0, 1.0);
        }
        (records, is_affected)
    }

    /// Adds the bounded records of a patient.
    fn add(&self, records: &[Record], numbers: &mut [i128]) {
        let (stride, mut counts) = (self.stride(), BTreeSet::new());
        for Record { cell, places } in records {
            if counts.insert(cell * stride) && !self.totals.is_empty() {
                counts.extend(with_totals(&self.cells[*cell]).filter_map(|key| self.total(&key)));
            }
            if self.records > 1 {
                numbers[cell * stride + 1] += 1;
            }
            for (measure, place) in places.iter().enumerate() {
                let Some(place) = place else { continue };
                let sums = &mut numbers[cell * stride + self.sums(measure)..];
                sums[0] += 1;
                sums[1] += (place * GRID as f64).round() as i128;
                sums[2] += (place * place * GRID as f64).round() as i128;
            }
        }
        counts.into_iter().for_each(|count| numbers[count] += 1);

        let first = records[0].cell;
        for measure in 0..self.question.measure.len() {
            let own = records.iter().filter(|record| record.cell == first);
            let places = own.filter_map(|record| record.places[measure]);
            if let (Some(bins), count @ 1..) = (self.bins(measure), places.clone().count()) {
                let share = f64::midpoint(places.sum::<f64>() / count as f64, 1.0);
                numbers[first * stride + bins + ((share * BINS as f64) as usize).min(BINS - 1)] +=
                    1;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::noise::Sampler;
    use crate::question::Question;

    #[test]
    fn a_patient_in_many_cells_costs_at_most_epsilon() {
        for records in [1, 2, 5, 40] {
            let text = format!(
                "kind = 'table'\ntitle = 't'\nfrom = 't'\n\
                 by = [{{ column = 'a', bands = [1] }}, {{ column = 'b', bands = [1, 2] }}]\n\
                 measure = [{{ column = 'c', range = [0, 1], quantiles = [0.5] }}]\n\
                 privacy = {{ epsilon = 1, records = {records} }}"
            );
            let question = Question::parse(&text).unwrap();
            let layout = Layout::new(&question, question.privacy.as_ref().unwrap());
            let samplers = layout.samplers().unwrap();
            let all = (0..48).map(|at| Record { cell: at % 12, places: vec![Some(9.0)] });
            let (kept, _) = layout.bound(all.collect(), |step| 19 * step as u64);
            let mut numbers = vec![0; layout.length() - 1];
            layout.add(&kept, &mut numbers);

            let rate = |sampler: &Sampler| match sampler {
                Sampler::Laplace(noise) => noise.scale().den() as f64 / noise.scale().num() as f64,
                Sampler::Gaussian(_) => f64::NAN,
            };
            let all =
                samplers.cell.repeat(12).into_iter().chain(std::iter::repeat(samplers.cell[0]));
            let spent: f64 =
                numbers.iter().zip(all).map(|(change, noise)| *change as f64 * rate(&noise)).sum();
            let spent = spent + rate(&samplers.affected.unwrap());
            assert!((0.9..1.000_001).contains(&spent), "{spent} with {records} records");
        }
    }
}
