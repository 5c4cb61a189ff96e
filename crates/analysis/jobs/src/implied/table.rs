//! The cells that the means of a table imply.

use super::codes::{Codes, SOLVED};
use super::{Entries, Implied, Plan, Source};
use crate::cell_key::flatten::Contributions;
use crate::counts::Counts;
use crate::people::{People, Share};
use crate::rules::Rules;

/// With more cells than this for one score, its means are rounded instead.
const MOST_SCORE_CELLS: usize = 4096;

impl Implied {
    /// The cells of a table, still uncounted. `codes` has those of each measure.
    pub(crate) fn of_table(counts: &Counts, mut codes: Vec<Codes>, rules: Rules) -> Implied {
        let mut implied = Implied::default();
        // A further round would tell a small selection from an empty one.
        let total = counts.cells.values().next().filter(|total| total.people.count >= rules.fewest);
        let Some(total) = total else { return implied };
        let (cells, stride): (usize, _) =
            (counts.sizes().iter().map(|size| size + 1).product(), 1 + codes.len());
        for (at, (amounts, codes)) in total.measures.iter().zip(&mut codes).enumerate() {
            if codes.count() > SOLVED && cells * codes.count() > MOST_SCORE_CELLS {
                *codes = Codes::default();
                implied.rounded.insert(at);
            }
            if codes.count() == 0 && total.records == amounts.values {
                continue;
            }
            implied.plan.measures.push(at as u8);
            let figures = (0..cells).map(|cell| cell * stride + 1 + at);
            implied.sources.extend(figures.clone().map(Source::Missing));
            if codes.count() > SOLVED {
                let first = implied.length();
                let mut values = (first..first + cells)
                    .map(|start| Vec::from_iter((start..).step_by(cells).take(codes.count())));
                // The grand total may have no rare value although its parts do.
                implied.scores.push(Vec::from_iter(values.next()));
                implied.scores.push(values.collect());
                if !counts.measures[at].quantiles.is_empty() {
                    implied.ranked.insert(at);
                }
            }
            for is_last in (1..=codes.count()).map(|number| number == codes.count()) {
                implied
                    .sources
                    .extend(figures.clone().map(|figure| Source::Value { figure, is_last }));
            }
        }
        implied.plan.codes = codes;
        implied
    }
}

impl Plan {
    /// The number of implied cells for a table with so many cells of its own.
    pub(crate) fn table_length(&self, cells: usize) -> usize {
        self.measured().map(|(_, codes)| cells * (1 + codes.count())).sum()
    }

    /// One hospital's patients in each implied cell of a table.
    pub(crate) fn table_cells(&self, records: &Contributions<'_>) -> Entries {
        let Contributions { selection, places, measures, file } = records;
        let mut entries = Entries::new();
        for (measure, codes) in self.measured() {
            let Some((column, amounts)) = measures.get(measure) else { continue };
            let indices =
                Vec::from_iter(amounts.iter().map(|amount| Some(codes.index((*amount)?))));
            for index in std::iter::once(None).chain((0..codes.count()).map(Some)) {
                let empty = People { cuts_own_answer: index.is_some(), ..People::of_records(file) };
                let mut cells = vec![empty; places.cells()];
                places.each_patient(
                    selection,
                    |row| (indices[column.codes[row] as usize] == index).then_some(Share::RECORD),
                    |cell, patient, share| selection.add(&mut cells[cell], patient, share),
                );
                entries.extend(cells.into_iter().map(|people| (String::new(), people)));
            }
        }
        entries
    }

    fn measured(&self) -> impl Iterator<Item = (usize, &Codes)> {
        let indices = self.measures.iter().map(|at| usize::from(*at));
        indices.filter_map(|at| Some((at, self.codes.get(at)?)))
    }
}
