//! Flattening: the most extreme patients count only about as much as the next ones.
//!
//! A derived variable can multiply one patient's value. Noise that grew with that value would
//! reveal it, so the limits come from order statistics, which one patient cannot move far. They
//! are found over all hospitals in the same way as quantiles.

use borsh::{BorshDeserialize, BorshSerialize};

use crate::counts::{Numbered, Places};
use crate::observations::Observations;
use crate::quantiles::Ranked;
use crate::question::Question;
use crate::selection::Selection;

/// The ranks, counted from either end, of which one sets a limit.
pub(super) const RANKS: [u64; 3] = [3, 4, 5];
const KEPT: usize = RANKS[2] as usize;

/// The lists of a figure's [`Extremes`].
pub(super) const LOW: usize = 0;
pub(super) const HIGH: usize = 1;
pub(super) const RECORDS: usize = 2;
pub(super) const SIDES: usize = 3;

/// The lowest values, highest values and largest numbers of records, one of each per patient. The
/// last two are negated, so that rank 1 is always the most extreme.
#[derive(Clone)]
struct Extremes([[f64; KEPT]; SIDES]);

impl Extremes {
    const EMPTY: Extremes = Extremes([[f64::INFINITY; KEPT]; SIDES]);

    fn add(&mut self, values: impl Iterator<Item = f64>) {
        let widen = |[low, high, records]: [f64; SIDES], value: f64| {
            [low.min(value), high.min(-value), records - 1.0]
        };
        let patient = values.fold([f64::INFINITY, f64::INFINITY, 0.0], widen);
        for (list, value) in self.0.iter_mut().zip(patient) {
            if value < list[KEPT - 1] {
                list[KEPT - 1] = value;
                list.sort_by(f64::total_cmp);
            }
        }
    }

    fn ranked(self) -> [Ranked; SIDES] {
        self.0.map(|list| Ranked::rounded_down(&list))
    }
}

/// What one patient may contribute to a figure.
#[derive(Clone, Copy, BorshSerialize, BorshDeserialize)]
pub(crate) struct Limits {
    pub(super) center: f64,
    /// The largest distance of a value from the center.
    pub(super) radius: f64,
    /// A patient with more records has the weight of this many.
    pub(super) records: f64,
}

/// The weight of some flattened values, their sum and their sum of squares. Values are scaled so
/// that the limits are -1 and 1.
pub(crate) type Moments = [f64; 3];

/// One hospital's records in the figures of a table.
pub(crate) struct Contributions<'a> {
    pub(crate) selection: &'a Selection,
    pub(crate) places: &'a Places,
    pub(crate) measures: Vec<Numbered<'a>>,
    /// The name of the table in the data.
    pub(crate) file: &'a str,
}

impl Contributions<'_> {
    /// The lists of extremes of each figure.
    pub(crate) fn extremes(&self) -> Vec<Ranked> {
        let mut extremes = vec![Extremes::EMPTY; self.places.cells() * (1 + self.measures.len())];
        self.each_patient(|figure, values| extremes[figure].add(values.iter().copied()));
        extremes.into_iter().flat_map(Extremes::ranked).collect()
    }

    /// The moments of each figure that has limits.
    pub(crate) fn moments(&self, limits: &[Option<Limits>]) -> Vec<Moments> {
        let mut moments = vec![[0.0; 3]; limits.len()];
        self.each_patient(|figure, values| {
            let Some(Some(limits)) = limits.get(figure) else { return };
            let weight = (limits.records / values.len() as f64).min(1.0);
            let [total, sum, squares] = &mut moments[figure];
            for value in values {
                let scaled = (value - limits.center) / limits.radius.max(f64::MIN_POSITIVE);
                let scaled = scaled.clamp(-1.0, 1.0);
                *total += weight;
                *sum += weight * scaled;
                *squares += weight * scaled * scaled;
            }
        });
        moments
    }

    /// Visits each patient's values in each figure. In a count, every record has the value 0.
    fn each_patient(&self, mut visit: impl FnMut(usize, &[f64])) {
        let stride = 1 + self.measures.len();
        let (mut values, mut used) = (vec![Vec::new(); self.places.cells() * stride], Vec::new());
        let mut cells = self.places.of_record.iter();
        for records in self.selection.by_patient() {
            for ((_, row), cell) in records.iter().zip(&mut cells) {
                let amount = |(column, amounts): &Numbered<'_>| {
                    amounts[column.codes[*row as usize] as usize]
                };
                let amounts = std::iter::once(Some(0.0)).chain(self.measures.iter().map(amount));
                for (offset, amount) in amounts.enumerate() {
                    let Some(amount) = amount else { continue };
                    for figure in self.places.with_totals(*cell).map(|cell| cell * stride + offset)
                    {
                        used.extend(values[figure].is_empty().then_some(figure));
                        values[figure].push(amount);
                    }
                }
            }
            for figure in used.drain(..) {
                visit(figure, &values[figure]);
                values[figure].clear();
            }
        }
    }
}

/// The lists and ranks that set the limits of a model's numeric columns. `amounts` says which
/// predictors are numeric.
pub(crate) fn model_ranks(question: &Question, amounts: &[bool]) -> Vec<(u32, u64)> {
    let predictors = amounts.iter().filter(|is_amount| **is_amount).count();
    let columns = 0..predictors + usize::from(!question.is_yes_or_no());
    let sides = |column| [LOW, HIGH].map(|side| ((column * SIDES + side) as u32, RANKS[0]));
    columns.flat_map(sides).collect()
}

impl Observations {
    /// The lists of extremes of each numeric predictor, then of the outcome.
    pub(crate) fn extremes(&self) -> Vec<Ranked> {
        let column = |values: &mut dyn Iterator<Item = f64>| {
            let mut extremes = Extremes::EMPTY;
            for records in self.selection.by_patient() {
                extremes.add((&mut *values).take(records.len()));
            }
            extremes.ranked()
        };
        let predictors = self.measured.iter().flat_map(|(amounts, labels)| {
            column(&mut labels.iter().map(|label| amounts[*label as usize]))
        });
        predictors.chain(column(&mut self.outcomes.iter().copied())).collect()
    }

    /// Flattens values that are far out, given the values `found` at the [`model_ranks`]. The
    /// limits are wide, so that ordinary data keep their estimates.
    pub(crate) fn flatten(&mut self, found: &[f64]) {
        let limits = found.as_chunks::<2>().0;
        let predictors = self.measured.iter_mut().map(|(amounts, _)| amounts);
        for (values, limits) in predictors.chain([&mut self.outcomes]).zip(limits) {
            values.iter_mut().for_each(|value| *value = cap(*value, *limits).unwrap_or(*value));
        }
    }
}

/// What a value is replaced by, if it is far out.
fn cap(value: f64, [low, negated]: [f64; 2]) -> Option<f64> {
    let (high, width) = (-negated, -negated - low);
    // Too few patients have no limits, and are refused later.
    let is_far = width >= 0.0 && (value > high + width || value < low - width);
    is_far.then(|| value.clamp(low, high))
}
