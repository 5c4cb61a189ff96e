//! A table of counts and means: every cell that may leave, and the reason for each that may not.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::answer::line;
use crate::cell_key::MARGIN;
use crate::counts::{Amounts, Counts, Figure};
use crate::people::{APART, UNRELEASED};
use crate::precision::{self, CellPrecision};
use crate::quantiles::Quantile;
use crate::question::{Measure, Question};
use crate::rules::Rules;
use crate::totals::{self, Key};

/// A checked table.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Table {
    /// The columns by which records are grouped.
    pub groups: Vec<String>,
    /// The cells, totals first.
    pub cells: Vec<Cell>,
    /// Always 0 for each column: the number of small groups would tell one patient from none.
    pub unnamed: Vec<usize>,
    /// The number of records that name no patient, rounded down to a power of ten, or 0 if they
    /// are few. They are left out.
    #[serde(skip_serializing_if = "is_zero")]
    pub nobody: u64,
}

/// A cell of an answer.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Cell {
    /// The group in each column. `None` stands for all groups, an empty name for missing values.
    pub by: Vec<Option<String>>,
    /// The figures, or the reason why there are none.
    #[serde(flatten)]
    pub figures: Figures,
}

/// The figures of a cell, or the reason why there are none.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Figures {
    /// The figures.
    Shown(Shown),
    /// The reason.
    Hidden {
        /// The reason.
        hidden: Hidden,
    },
}

/// The figures of a cell.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Shown {
    /// Distinct patients.
    pub patients: u64,
    pub records: u64,
    /// The amounts, by column.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub measures: BTreeMap<String, Measured>,
    /// The quantiles of the amounts that are shown, by column.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub quantiles: BTreeMap<String, Vec<Quantile>>,
}

/// The figures of an amount.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Measured {
    /// The figures.
    Shown {
        /// The mean over records.
        mean: f64,
        /// The standard deviation over records.
        sd: f64,
        /// The mean times the number of records with a value, as it is shown.
        sum: f64,
    },
    /// The reason why there are none.
    Hidden {
        /// The reason.
        hidden: Hidden,
    },
}

/// The reason why something is not shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Hidden {
    /// It is about too few patients.
    Few,
    /// All or nearly all patients of its group are alike. It does not say in what.
    Uniform,
    /// It would follow from this that something hidden is.
    Total,
    /// Beside an earlier answer or release it would tell about too few patients.
    Earlier,
    /// One patient makes too large a part of the sum.
    Dominated,
}

/// What a table is checked against.
#[derive(Clone, Copy)]
pub(crate) struct Policy<'a> {
    pub(crate) question: &'a Question,
    pub(crate) rules: Rules,
    /// Whether to hide that all patients of a group share a trait.
    pub(crate) hides_uniform: bool,
}

impl Table {
    /// Checks every cell, and hides those that may not leave. `tells` says whether a figure would
    /// tell about few patients beside earlier answers. `quantile` gives the amount with a rank in a
    /// figure. The second result has the shown figures.
    pub(crate) fn new(
        counts: &Counts,
        policy: Policy<'_>,
        tells: &dyn Fn(&Figure) -> bool,
        quantile: &mut dyn FnMut(&Figure, u64) -> f64,
    ) -> (Table, Vec<Figure>) {
        let (sizes, rules) = (counts.sizes(), policy.rules);
        let check = Check { keys: totals::cells(&sizes), sizes, counts, rules, tells };
        let tally = |key: &Key| counts.cells.get(key);
        let groups: Vec<String> = counts.groups.iter().map(|(column, _)| column.clone()).collect();
        let unnamed = vec![0; groups.len()];
        if check.patients(&check.keys[0]) < rules.fewest {
            // One fixed answer, which does not tell an empty selection from a small one.
            let figures = Figures::Hidden { hidden: Hidden::Few };
            let cells = vec![Cell { by: vec![None; groups.len()], figures }];
            return (Table { groups, cells, unnamed, nobody: 0 }, Vec::new());
        }
        let uniform = check.uniform(policy);
        let hidden =
            check.hidden(None, uniform.iter().map(|key| (key.clone(), Hidden::Uniform)).collect());
        let of_measure = |at: usize| {
            let amounts = |key: &Key| tally(key).map(|tally| &tally.measures[at]);
            let mut already = hidden.clone();
            for key in &check.keys {
                if amounts(key).is_some_and(|of| of.largest > rules.largest_share * of.whole) {
                    already.entry(key.clone()).or_insert(Hidden::Dominated);
                }
                let is_uniform = amounts(key).is_some_and(|amounts| match amounts.noisy {
                    Some([mean, sd, _]) => sd == 0.0 && (mean == 0.0 || mean == 1.0),
                    None => !rules.is_noisy() && amounts.people.is_uniform(),
                });
                if is_uniform && policy.protects(key, &counts.measures[at].column)
                    || amounts(key).is_some_and(|amounts| amounts.has_rare_value)
                {
                    already.entry(key.clone()).or_insert(Hidden::Uniform);
                }
            }
            check.hidden(Some(at), already)
        };
        let measures: Vec<BTreeMap<Key, Hidden>> =
            (0..counts.measures.len()).map(of_measure).collect();

        // A group of few patients is not even named: its name is a value of theirs.
        let patients_of = |column: usize, group: usize| {
            let mut key: Key = vec![None; counts.groups.len()];
            key[column] = Some(group as u32);
            let is_last = group + 1 == counts.groups[column].1.len();
            if counts.joined[column] > 0 && is_last || uniform.contains(&key) {
                return 0;
            }
            check.patients(&key)
        };
        let is_named = |key: &Key| {
            key.iter().enumerate().all(|(column, group)| {
                group.is_none_or(|group| patients_of(column, group as usize) >= rules.fewest)
            })
        };

        let (mut cells, mut figures) = (Vec::new(), Vec::new());
        for key in check.keys.iter().filter(|key| is_named(key)) {
            let name = |(group, (_, names)): (&Option<u32>, &(String, Vec<String>))| {
                group.map(|group| names[group as usize].clone())
            };
            let by = key.iter().zip(&counts.groups).map(name).collect();
            if let Some(hidden) = hidden.get(key) {
                cells.push(Cell { by, figures: Figures::Hidden { hidden: *hidden } });
                continue;
            }
            let mut shown = Shown::default();
            if let Some(tally) = tally(key) {
                figures.push((key.clone(), None));
                shown.patients = rules.rounded(tally.people.count);
                shown.records = rules.rounded(tally.records);
                for (at, ((measure, amounts), hidden)) in
                    counts.measures.iter().zip(&tally.measures).zip(&measures).enumerate()
                {
                    let measured = match hidden.get(key) {
                        Some(hidden) => Measured::Hidden { hidden: *hidden },
                        None if amounts.values == 0 => continue,
                        None => {
                            let (figure, patients) =
                                ((key.clone(), Some(at)), amounts.people.count);
                            shown.add_quantiles(measure, patients, rules, |rank| {
                                let noisy =
                                    amounts.rank_noise.map(|noise| noise.apply(rank, rules));
                                quantile(&figure, noisy.unwrap_or(rank))
                            });
                            figures.push(figure);
                            Measured::of(amounts, rules)
                        }
                    };
                    shown.measures.insert(measure.column.clone(), measured);
                }
            }
            cells.push(Cell { by, figures: Figures::Shown(shown) });
        }

        // These records have no patient, so the history cannot compare their number with another.
        let nobody = counts.nobody.checked_ilog10().filter(|_| counts.nobody >= rules.fewest);
        let nobody = nobody.map_or(0, |digits| 10_u64.pow(digits));
        (Table { groups, cells, unnamed, nobody }, figures)
    }

    /// Whether this is the fixed answer for a selection below the minimum.
    pub(crate) fn is_below_minimum(&self) -> bool {
        matches!(self.cells[..], [Cell { figures: Figures::Hidden { hidden: Hidden::Few }, .. }])
    }

    fn shown(&self) -> impl Iterator<Item = &Shown> {
        self.cells.iter().filter_map(|cell| match &cell.figures {
            Figures::Shown(shown) => Some(shown),
            Figures::Hidden { .. } => None,
        })
    }

    /// The columns that are measured.
    pub(crate) fn measures(&self) -> BTreeSet<&str> {
        self.shown().flat_map(|shown| shown.measures.keys().map(String::as_str)).collect()
    }

    /// The quantiles that cells have: the column, the place among its quantiles, and the name.
    pub(crate) fn quantiles(&self) -> Vec<(&str, usize, String)> {
        let columns: BTreeMap<_, _> = self.shown().flat_map(|shown| &shown.quantiles).collect();
        let mut all = Vec::new();
        for (column, quantiles) in columns {
            let named = |(at, of): (usize, &Quantile)| (&**column, at, Quantile::name(of.share));
            all.extend(quantiles.iter().enumerate().map(named));
        }
        all
    }

    /// The reason for everything that is hidden: a cell, an amount or a quantile.
    pub(crate) fn hidden(&self) -> impl Iterator<Item = Hidden> {
        let cells = self.cells.iter().filter_map(|cell| match cell.figures {
            Figures::Hidden { hidden } => Some(hidden),
            Figures::Shown(_) => None,
        });
        let measures = self.shown().flat_map(|shown| shown.measures.values());
        let measures = measures.filter_map(|measured| match measured {
            Measured::Hidden { hidden } => Some(*hidden),
            Measured::Shown { .. } => None,
        });
        let quantiles = self.shown().flat_map(|shown| shown.quantiles.values().flatten());
        cells.chain(measures).chain(quantiles.filter_map(|quantile| quantile.hidden))
    }

    /// The table for spreadsheets. `precision` is in the order of the cells, or empty.
    pub(crate) fn to_csv(&self, precision: &[Option<CellPrecision>]) -> String {
        let (measures, quantiles) = (self.measures(), self.quantiles());
        let mut rows = vec![self.groups.clone()];
        rows[0].extend(["patients", "records"].map(ToOwned::to_owned));
        for column in &measures {
            rows[0].extend(["mean", "sd", "sum"].map(|figure| format!("{column} {figure}")));
        }
        rows[0].extend(quantiles.iter().map(|(column, _, name)| format!("{column} {name}")));
        rows[0].push("hidden".to_owned());
        for cell in &self.cells {
            let mut row: Vec<String> = cell
                .by
                .iter()
                .map(|group| match group.as_deref() {
                    None => "(all)".to_owned(),
                    Some("") => "(missing)".to_owned(),
                    Some(name) => name.to_owned(),
                })
                .collect();
            match &cell.figures {
                Figures::Hidden { hidden } => {
                    row.resize(row.len() + 2 + 3 * measures.len() + quantiles.len(), String::new());
                    row.push(hidden.name().to_owned());
                }
                Figures::Shown(shown) => {
                    row.extend([shown.patients, shown.records].map(|count| count.to_string()));
                    let mut reasons = BTreeSet::new();
                    for column in &measures {
                        match shown.measures.get(*column) {
                            Some(Measured::Shown { mean, sd, sum }) => {
                                row.extend([mean, sd, sum].map(|figure| figure.to_string()));
                            }
                            other => {
                                if let Some(Measured::Hidden { hidden }) = other {
                                    reasons.insert(format!("{column}: {}", hidden.name()));
                                }
                                row.resize(row.len() + 3, String::new());
                            }
                        }
                    }
                    for (column, at, name) in &quantiles {
                        let quantile = shown.quantiles.get(*column).map(|all| all[*at]);
                        let value = quantile.and_then(|quantile| quantile.value);
                        row.push(value.map(|value| value.to_string()).unwrap_or_default());
                        if let Some(hidden) = quantile.and_then(|quantile| quantile.hidden) {
                            reasons.insert(format!("{column} {name}: {}", hidden.name()));
                        }
                    }
                    row.push(reasons.into_iter().collect::<Vec<_>>().join("; "));
                }
            }
            rows.push(row);
        }
        if !precision.is_empty() {
            add_intervals(&mut rows, &measures, precision);
        }
        rows.iter().map(|row| line(row)).collect()
    }
}

/// Adds the limits of each count and mean to the rows of a CSV file, and their names to its header.
fn add_intervals(
    rows: &mut [Vec<String>],
    measures: &BTreeSet<&str>,
    precision: &[Option<CellPrecision>],
) {
    let means = measures.iter().map(|column| format!("{column} mean"));
    for figure in std::iter::once("patients".to_owned()).chain(means) {
        rows[0].extend(["lower", "upper"].map(|limit| format!("{figure} {limit}")));
    }
    for (row, own) in rows[1..].iter_mut().zip(precision) {
        let patients = own.as_ref().map(|own| own.patients_interval);
        let means = measures.iter().map(|column| own.as_ref()?.of_mean(column));
        row.extend(std::iter::once(patients).chain(means).flat_map(precision::fields));
    }
}

impl Policy<'_> {
    /// Whether to hide that all patients of a cell agree in a column. That is no secret if the
    /// cell is the whole dataset, or the question selects or groups them by that column.
    fn protects(&self, cell: &Key, column: &str) -> bool {
        let Question { conditions, by, patients_with, patients_without, .. } = self.question;
        let groups = by.iter().zip(cell).filter_map(|(by, group)| group.map(|_| &by.column));
        let mut known =
            conditions.iter().map(|condition| &condition.column).chain(groups).peekable();
        let is_subgroup =
            known.peek().is_some() || patients_with.len() + patients_without.len() > 0;
        self.hides_uniform && is_subgroup && known.all(|known| known != column)
    }
}

impl Shown {
    /// Adds the quantiles that a measure asks for. `value` gives the amount with a rank.
    pub(crate) fn add_quantiles(
        &mut self,
        measure: &Measure,
        patients: u64,
        rules: Rules,
        mut value: impl FnMut(u64) -> f64,
    ) {
        if !measure.quantiles.is_empty() {
            let of_share = |share: &f64| Quantile::new(*share, patients, rules, &mut value);
            let all = measure.quantiles.iter().map(of_share).collect();
            self.quantiles.insert(measure.column.clone(), all);
        }
    }
}

impl Measured {
    pub(crate) fn of(amounts: &Amounts, rules: Rules) -> Measured {
        if let Some([mean, sd, sum]) = amounts.noisy.or(amounts.rounded) {
            return Measured::Shown { mean, sd, sum };
        }
        let values = amounts.values as f64;
        Measured::Shown {
            mean: amounts.mean,
            sd: (amounts.squares / (values - 1.0).max(1.0)).sqrt(),
            sum: amounts.mean * rules.rounded(amounts.values) as f64,
        }
    }
}

impl Hidden {
    /// The name of the reason.
    pub fn name(self) -> &'static str {
        match self {
            Hidden::Few => "few",
            Hidden::Uniform => "uniform",
            Hidden::Total => "total",
            Hidden::Earlier => "earlier",
            Hidden::Dominated => "dominated",
        }
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde calls it like this")]
fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// The counts and rules that the cells of an answer are checked against.
struct Check<'a> {
    keys: Vec<Key>,
    /// The number of groups in each column.
    sizes: Vec<usize>,
    counts: &'a Counts,
    rules: Rules,
    tells: &'a dyn Fn(&Figure) -> bool,
}

impl Check<'_> {
    fn patients(&self, key: &Key) -> u64 {
        self.counts.cells.get(key).map_or(0, |tally| tally.people.count)
    }

    /// The parts of each total whose patients are all in one part. The empty parts are hidden with
    /// the full one, or they would point to it.
    fn uniform(&self, policy: Policy<'_>) -> BTreeSet<Key> {
        // With noise, or without secondary suppression, "all" looks like "all but a few".
        let slack = match self.rules {
            rules if rules.is_noisy() => rules.fewest + MARGIN,
            rules if rules.round > 1 => rules.fewest - 1,
            _ => 0,
        };
        let mut uniform = BTreeSet::new();
        for totals::Sum { total, column, parts } in totals::sums(&self.sizes) {
            let (name, groups) = &self.counts.groups[column];
            let sizes = parts.iter().map(|part| self.patients(part)).zip(groups);
            let mut large = sizes.filter(|(patients, _)| *patients >= self.rules.fewest);
            if let (Some((patients, group)), None) = (large.next(), large.next())
                && patients + slack >= self.patients(&total)
                && !group.is_empty()
                && policy.protects(&total, name)
            {
                uniform.extend(parts);
            }
        }
        uniform
    }

    /// The hidden cells with their reasons, `already` hidden ones included: those of the counts,
    /// or of the measure in this place.
    fn hidden(
        &self,
        measure: Option<usize>,
        already: BTreeMap<Key, Hidden>,
    ) -> BTreeMap<Key, Hidden> {
        let people = |key: &Key| self.counts.people(&(key.clone(), measure)).1;
        let size = |key: &Key| people(key).map_or(0, |people| people.count);
        let apart = |key: &Key, at: usize| people(key).map_or(0, |people| people.apart[at]);
        let few = 1..self.rules.fewest;
        // Mostly all patients are apart in some way, or none is. Then it adds nothing to their
        // number.
        let matters = |at: &usize| {
            self.keys.iter().any(|key| apart(key, *at) > 0)
                && self.keys.iter().any(|key| apart(key, *at) < size(key))
        };
        let ways: Vec<usize> = (0..APART).filter(matters).collect();
        let protect = |hidden: &mut BTreeMap<Key, Hidden>| {
            // Sums of noisy figures or of rounded counts give no exact figure.
            if self.rules.is_noisy() || self.rules.round > 1 && measure.is_none() {
                return;
            }
            let mut all: BTreeSet<Key> = hidden.keys().cloned().collect();
            loop {
                all.extend(totals::protect(&self.sizes, &all, &size, &(0..few.end)));
                let before = all.len();
                for at in &ways {
                    all.extend(totals::protect(&self.sizes, &all, &|key| apart(key, *at), &few));
                }
                if all.len() == before {
                    break;
                }
            }
            for key in all {
                hidden.entry(key).or_insert(Hidden::Total);
            }
        };
        let mut hidden = already;
        for key in &self.keys {
            let reason = match ways.iter().find(|at| few.contains(&apart(key, **at))) {
                _ if !self.rules.allows(size(key)) => Hidden::Few,
                Some(&UNRELEASED) => Hidden::Earlier,
                Some(_) => Hidden::Uniform,
                None => continue,
            };
            hidden.entry(key.clone()).or_insert(reason);
        }
        protect(&mut hidden);
        // Earlier answers come last, so that a repeated question hides the same cells again.
        let before = hidden.len();
        for key in &self.keys {
            if !hidden.contains_key(key) && size(key) > 0 && (self.tells)(&(key.clone(), measure)) {
                hidden.insert(key.clone(), Hidden::Earlier);
            }
        }
        if hidden.len() > before {
            protect(&mut hidden);
        }
        hidden
    }
}
