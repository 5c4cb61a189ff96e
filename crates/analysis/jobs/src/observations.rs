//! The observations of a model: the selected records in which no value is missing.
//!
//! For survival each patient counts once: with the first event, or else with the longest time
//! without one.

use std::borrow::Cow;
use std::sync::OnceLock;

use medveil_deid_core::study::Prf;
use medveil_deid_core::utility::{Column, Lifetime};
use medveil_run::TableColumns;

use crate::census::{Census, OutcomeCell, Spread};
use crate::counts::Numbered;
use crate::design::{Design, Matrix, Source};
use crate::error::JobError;
use crate::fit::RiskSets;
use crate::people::{People, Share};
use crate::prepared::{
    Groups, check_distinct, days, groups, holds, holds_as_text, numbers, places, within,
};
use crate::question::{Condition, Group, Outcome, Question, Time};
use crate::selection::{Seen, Selection};
use crate::variables::Variables;

/// The names of the groups of some columns: that of `by`, then the predictors that are no amounts,
/// then the [crossings](Variables::crossings).
pub(crate) type Names = Vec<Vec<Option<String>>>;

/// The observations at one hospital.
#[derive(Clone)]
pub(crate) struct Observations {
    pub(crate) selection: Selection,
    /// Which predictors are amounts.
    pub(crate) amounts: Vec<bool>,
    pub(crate) outcomes: Vec<f64>,
    /// The times of survival.
    pub(crate) times: Vec<f64>,
    /// The risk sets of this hospital's own event times, once a Cox model has needed them.
    pub(crate) risk_sets: OnceLock<RiskSets>,
    /// The cluster of each observation, if the query names a column for it.
    pub(crate) clusters: Option<Vec<u32>>,
    crossings: Vec<Vec<usize>>,
    /// Whether the first of `grouped` is that of `by`.
    has_by: bool,
    /// The groups of some columns, and the group of each observation.
    pub(crate) grouped: Vec<(Groups, Vec<u32>)>,
    /// For each amount, that of each label, and the label of each observation.
    pub(crate) measured: Vec<(Vec<f64>, Vec<u32>)>,
    /// The name of the table in the data.
    file: String,
    /// The names under which the outcome and each amount are compared, with their ranges.
    compared: Vec<(String, Option<[f64; 2]>)>,
}

/// Which predictors are amounts, by the look of their columns.
pub(crate) fn are_amounts(
    variables: &Variables,
    tables: &[TableColumns],
) -> Result<Vec<bool>, JobError> {
    let seen = Seen::new(tables, &variables.question.from)?;
    let is_numeric = |(group, declared): (&Group, Option<bool>)| {
        let column = seen.column(&group.column)?;
        Ok(declared.unwrap_or_else(|| has_amounts(column)))
    };
    variables.question.predictors.iter().zip(variables.declared_numeric()).map(is_numeric).collect()
}

/// Whether nearly all values are numbers, and at least three differ. Two numbers give the same fit
/// either way, and are usually codes.
pub(crate) fn has_amounts(column: &Column) -> bool {
    let amounts = numbers(column);
    let mut distinct = Vec::new();
    let has_three = amounts.iter().flatten().any(|amount| {
        if !distinct.contains(amount) {
            distinct.push(*amount);
        }
        distinct.len() == 3
    });
    let is_present = holds_as_text(&Condition::default());
    let labels = column.labels.iter().zip(&amounts);
    let texts = labels.filter(|(label, amount)| amount.is_none() && is_present(label)).count();
    has_three && amounts.iter().flatten().count() >= 19 * texts
}

impl Group {
    /// Whether a predictor is an amount, if the question says so.
    pub(crate) fn is_amount(&self) -> Option<bool> {
        let has_groups = self.is_declared() || self.first.is_some() || self.period.is_some();
        (has_groups || self.range.is_some()).then_some(!has_groups)
    }
}

impl Question {
    pub(crate) fn is_yes_or_no(&self) -> bool {
        self.outcome.as_ref().is_some_and(|outcome| !outcome.is.is_empty())
    }

    pub(crate) fn outcome_column(&self) -> String {
        self.outcome.as_ref().map(|outcome| outcome.column.clone()).unwrap_or_default()
    }

    /// The columns that have [`Names`].
    pub(crate) fn grouped<'a>(&'a self, amounts: &'a [bool]) -> impl Iterator<Item = &'a Group> {
        let predictors = self.predictors.iter().zip(amounts).filter(|(_, amount)| !**amount);
        self.by.iter().chain(predictors.map(|(group, _)| group))
    }
}

impl Observations {
    /// `amounts` says which predictors are amounts. `key` makes the fingerprints of patients.
    pub(crate) fn new(
        variables: &Variables,
        tables: &[TableColumns],
        key: &Prf,
        amounts: &[bool],
    ) -> Result<Observations, JobError> {
        let question = &variables.question;
        let seen = Seen::new(tables, &question.from)?;
        let outcome = question.outcome.as_ref().expect("a model was checked to have an outcome");
        let column = seen.column(&outcome.column)?;
        // A yes or no is another amount than the column's own.
        let mark = if question.is_yes_or_no() { "\0is " } else { "" };
        let mut compared = vec![(format!("{mark}{}", seen.header(&outcome.column)?), None)];
        let outcome = (column, outcome.amounts(column)?);
        let times = question.time.as_ref().map_or(Ok(Vec::new()), |time| time.amounts(&seen))?;
        let (mut grouped, mut measured) = (Vec::new(), Vec::new());
        for group in question.grouped(amounts) {
            let column = seen.column(&group.column)?;
            grouped.push((column, groups(group, column)));
        }
        for (group, _) in question.predictors.iter().zip(amounts).filter(|(_, amount)| **amount) {
            let column = seen.column(&group.column)?;
            measured.push((column, within(numbers(column), group.range)));
            compared.push((seen.header(&group.column)?.to_owned(), group.range));
        }
        check_distinct("predictors", compared.iter().map(|(name, _)| name))?;
        let mut clusters = None;
        if let Some(name) = &variables.options.cluster {
            let (column, by) =
                (seen.column(name)?, Group { column: name.clone(), ..Group::default() });
            clusters = Some((column, groups(&by, column)));
        }

        let mut selection = Selection::new(question, tables, key)?;
        selection.version = selection.version.with_all(tables);
        let mut keep = |column: &Column, is_known: Vec<bool>| {
            if is_known.contains(&false) {
                selection.records.retain(|(_, row)| is_known[column.codes[*row as usize] as usize]);
            }
        };
        for (column, of_label) in std::iter::once(&outcome).chain(&times).chain(&measured) {
            keep(column, of_label.iter().map(|of| of.is_some_and(f64::is_finite)).collect());
        }
        for (column, groups) in grouped.iter().chain(&clusters) {
            // The empty name stands for missing values.
            let is_known = |group: &u32| !groups.names[*group as usize].is_empty();
            keep(column, groups.of_label.iter().map(is_known).collect());
        }
        let amount = |(column, of_label): &Numbered<'_>, row: u32| {
            of_label[column.codes[row as usize] as usize].unwrap_or_default()
        };
        // Adding 0 makes one time of 0 and -0.
        let time = |row: u32| match &times[..] {
            [since, until] => amount(until, row) - amount(since, row),
            [time] => amount(time, row) + 0.0,
            _ => 0.0,
        };
        if !times.is_empty() {
            selection.records.retain(|(_, row)| time(*row) >= 0.0);
            let rank = |row: u32| match amount(&outcome, row) == 1.0 {
                true => (0, time(row).to_bits()),
                false => (1, !time(row).to_bits()),
            };
            let first =
                |records: &[(u32, u32)]| records.iter().min_by_key(|(_, row)| rank(*row)).copied();
            selection.records = selection.by_patient().filter_map(first).collect();
        }

        let rows = || selection.records.iter().map(|(_, row)| *row);
        let of_groups = |(column, groups): (&Column, Groups)| {
            let of_record = selection.labels(column).map(|label| groups.of_label[label]).collect();
            (groups, of_record)
        };
        let of_amounts = |(column, of_label): Numbered<'_>| {
            let labels = selection.labels(column).map(|label| label as u32).collect();
            (of_label.into_iter().map(Option::unwrap_or_default).collect(), labels)
        };
        Ok(Observations {
            amounts: amounts.to_vec(),
            outcomes: rows().map(|row| amount(&outcome, row)).collect(),
            times: if times.is_empty() { Vec::new() } else { rows().map(time).collect() },
            risk_sets: OnceLock::new(),
            clusters: clusters.map(of_groups).map(|(_, of_record)| of_record),
            crossings: variables.crossings(amounts),
            has_by: !question.by.is_empty(),
            grouped: grouped.into_iter().map(of_groups).collect(),
            measured: measured.into_iter().map(of_amounts).collect(),
            file: seen.file().to_owned(),
            compared,
            selection,
        })
    }

    /// The patients in each of the own groups of a column.
    pub(crate) fn patients(&self, column: usize) -> Vec<u64> {
        let (groups, of_record) = &self.grouped[column];
        self.selection.patients(groups.names.len(), of_record.iter().copied())
    }

    /// The groups that have patients.
    pub(crate) fn names(&self) -> Names {
        let of_column = |(at, (groups, _)): (usize, &(Groups, Vec<u32>))| {
            let present = groups.names.iter().zip(self.patients(at)).filter(|(_, of)| *of > 0);
            present.map(|(name, _)| Some(name.clone())).collect()
        };
        self.grouped.iter().enumerate().map(of_column).collect()
    }

    /// Whether every observation is in one of these groups.
    pub(crate) fn fits(&self, names: &Names) -> bool {
        let has_all = |(own, names): (&Vec<Option<String>>, &Vec<Option<String>>)| {
            let own: Vec<String> = own.iter().flatten().cloned().collect();
            places(&own, names).iter().all(Option::is_some)
        };
        let is_crossed = |(columns, cells): (&Vec<usize>, &Vec<Option<String>>)| {
            let sizes = columns.iter().map(|column| names[*column].len());
            sizes.fold(1, usize::saturating_mul) == cells.len()
        };
        names.len() == self.grouped.len() + self.crossings.len()
            && self.names().iter().zip(names).all(has_all)
            && self.crossings.iter().zip(&names[self.grouped.len()..]).all(is_crossed)
    }

    /// The place of each observation among the `names` of a column, which must [fit](Self::fits).
    pub(crate) fn places(&self, column: usize, names: &Names) -> impl Iterator<Item = usize> {
        let crossing = column.checked_sub(self.grouped.len()).map(|at| &self.crossings[at][..]);
        let mut cells = vec![0; self.outcomes.len()];
        for column in crossing.unwrap_or(&[column]) {
            let ((groups, of_record), names) = (&self.grouped[*column], &names[*column]);
            let places = places(&groups.names, names);
            for (cell, group) in cells.iter_mut().zip(of_record) {
                *cell = *cell * names.len() + places[*group as usize].unwrap_or_default();
            }
        }
        cells.into_iter()
    }

    /// The values of a numeric variable.
    pub(crate) fn values(&self, variables: &Variables, variable: usize) -> Vec<f64> {
        let (of_label, labels) = &self.measured[variables.position(&self.amounts, variable)];
        labels.iter().map(|label| of_label[*label as usize]).collect()
    }

    /// Counts the observations, in the groups with these names.
    pub(crate) fn census(&self, names: &Names) -> Census {
        let of_column = |at: usize| {
            let of_record = self.places(at, names).map(|place| place as u32);
            self.selection.patients(names[at].len(), of_record)
        };
        let of_amount = |(of_label, labels): &(Vec<f64>, Vec<u32>)| {
            Spread::of(labels.iter().map(|label| of_label[*label as usize]))
        };
        let is_yes = self.outcomes.iter().map(|outcome| u32::from(*outcome == 1.0));
        let mut outcomes = OutcomeCell::tabulate(self, 1, std::iter::repeat(0));
        for (column, groups) in names.iter().enumerate() {
            outcomes.extend(OutcomeCell::tabulate(self, groups.len(), self.places(column, names)));
        }
        Census {
            patients: self.selection.by_patient().count() as u64,
            records: self.outcomes.len() as u64,
            with_outcome: self.selection.patients(2, is_yes)[1],
            groups: (0..names.len()).map(of_column).collect(),
            amounts: self.measured.iter().map(of_amount).collect(),
            outcomes,
            ..Census::default()
        }
    }

    /// The figures behind a model, each with the name under which it is compared: all patients,
    /// those of each group, the outcome, and each amount.
    pub(crate) fn figures(&self, names: &Names) -> Vec<(String, People)> {
        let (selection, key) = (&self.selection, &self.selection.share_key);
        let mut counts = vec![selection.all(self.empty_cell(), std::iter::repeat(Share::RECORD))];
        for (at, groups) in names.iter().enumerate() {
            counts.extend(selection.people(groups.len(), self.places(at, names)));
        }
        let mut figures: Vec<_> = counts.into_iter().map(|of| (String::new(), of)).collect();
        let all = figures[0].1.clone();
        let name = self.outcome_name();
        let outcomes = self.outcomes.iter().map(|outcome| key.amount(*outcome, None));
        figures.push((name.to_owned(), self.with_amounts(&all, name, outcomes)));
        for ((name, range), (of_label, labels)) in self.compared[1..].iter().zip(&self.measured) {
            let shares: Vec<Share> = of_label.iter().map(|of| key.amount(*of, *range)).collect();
            let shares = labels.iter().map(|label| shares[*label as usize]);
            figures.push((name.clone(), self.with_amounts(&all, name, shares)));
        }
        figures
    }

    /// The name under which the outcome is compared.
    pub(crate) fn outcome_name(&self) -> &str {
        &self.compared[0].0
    }

    /// A count without patients. Survival has one record of each, however many there are.
    pub(crate) fn empty_cell(&self) -> People {
        if self.times.is_empty() { People::of_records(&self.file) } else { People::default() }
    }

    /// The set of `all` patients with their shares of a column. The set itself is not rebuilt.
    fn with_amounts(
        &self,
        all: &People,
        column: &str,
        mut shares: impl Iterator<Item = Share>,
    ) -> People {
        let mut people = People { shares: People::of_amounts(column).shares, ..all.clone() };
        for records in self.selection.by_patient() {
            let share = shares.by_ref().take(records.len()).fold(Share::default(), Share::and);
            let fingerprint = self.selection.fingerprints[records[0].0 as usize];
            people.add_share(&self.selection.share_key, fingerprint, share);
        }
        people
    }

    /// The lives of survival.
    pub(crate) fn lives(&self, names: &Names) -> Vec<Lifetime> {
        let life =
            |(time, event): (&f64, &f64)| Lifetime { time: *time, event: *event == 1.0, group: 0 };
        let mut lives: Vec<Lifetime> = self.times.iter().zip(&self.outcomes).map(life).collect();
        if self.has_by {
            lives.iter_mut().zip(self.places(0, names)).for_each(|(life, at)| life.group = at);
        }
        lives
    }

    /// The values of the terms of a design.
    pub(crate) fn matrix(&self, design: &Design) -> Result<Matrix<'_>, JobError> {
        let mut columns: Vec<(Vec<f64>, Cow<'_, [u32]>)> = Vec::new();
        for term in &design.terms {
            let scaled = |value: f64| (value - term.center) / term.spread;
            let column = match &term.source {
                Source::Constant => Some((Vec::new(), Cow::default())),
                Source::Product(factors) => {
                    let multiply = |mut products: Vec<f64>, factor: &u32| {
                        let (values, codes) = columns.get(*factor as usize)?;
                        for (product, code) in products.iter_mut().zip(codes.iter()) {
                            *product *= values[*code as usize];
                        }
                        Some(products)
                    };
                    let length = self.outcomes.len();
                    let products = factors.iter().try_fold(vec![1.0; length], multiply);
                    products.map(|products| (products, (0..length as u32).collect()))
                }
                Source::Amount { at } => {
                    self.measured.get(*at as usize).map(|(of_label, labels)| {
                        (of_label.iter().copied().map(scaled).collect(), labels.into())
                    })
                }
                Source::Group { at, name, .. } => {
                    self.grouped.get(*at as usize).map(|(groups, of_record)| {
                        let is_it = places(&groups.names, &[Some(name.clone())]).into_iter();
                        let value = |place: Option<usize>| f64::from(u8::from(place.is_some()));
                        (is_it.map(value).map(scaled).collect(), of_record.into())
                    })
                }
            };
            columns.push(column.ok_or_else(|| {
                JobError::Protocol(medveil_errors::phrase!(
                    "a term has no column",
                    "某个模型项没有对应的列",
                ))
            })?);
        }
        Ok(Matrix { columns, length: self.outcomes.len() })
    }
}

impl Outcome {
    /// The amount for each label: a number, or 1 for yes and 0 for no.
    fn amounts(&self, column: &Column) -> Result<Vec<Option<f64>>, JobError> {
        if self.is.is_empty() {
            return Ok(numbers(column));
        }
        let is = |is: &[String], is_not: &[String]| {
            let column = self.column.clone();
            Condition { column, is: is.to_vec(), is_not: is_not.to_vec(), ..Condition::default() }
        };
        let (yes, no) = (holds(&is(&self.is, &[]), column)?, holds(&is(&[], &self.is), column)?);
        let amount = |(yes, no): (bool, bool)| (yes || no).then_some(f64::from(u8::from(yes)));
        Ok(yes.into_iter().zip(no).map(amount).collect())
    }
}

impl Time {
    /// The columns of the time, with a number for each label: one amount, or the two days between
    /// which it lies.
    pub(crate) fn amounts<'a>(&self, seen: &Seen<'a>) -> Result<Vec<Numbered<'a>>, JobError> {
        let day = |name: &String| {
            let column = seen.column(name)?;
            Ok((column, days(column)))
        };
        match self {
            Time::Amount { column: name } => {
                let column = seen.column(name)?;
                Ok(vec![(column, numbers(column))])
            }
            Time::Between { since, until } => [since, until].into_iter().map(day).collect(),
        }
    }
}
