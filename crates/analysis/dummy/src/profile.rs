//! The differentially private description of the tables.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::num::NonZeroU16;
use std::rc::Rc;

use chrono::NaiveDate;
use serde::{Deserialize, Serialize};

use crate::cell::Cell;
use crate::histogram::{Histogram, Mechanism, Random};
use crate::sample::{self, Contribution, Sample};
use crate::{Link, PatientFinder, Source, Table, Values, dates};

/// All that dummy tables know of the real ones.
pub struct Profile<'a> {
    pub(crate) tables: Vec<TableProfile<'a>>,
    /// The table that gives each patient an index date.
    pub(crate) index_table: Option<usize>,
    /// The table to which each key refers.
    pub(crate) parents: HashMap<&'a str, usize>,
    threshold: usize,
}

pub(crate) struct TableProfile<'a> {
    pub(crate) table: &'a Table,
    pub(crate) event_columns: Vec<usize>,
    /// The noisy number of sampled patients who have a row.
    pub(crate) patients: usize,
    /// The years of the patients' index dates. All tables share it.
    pub(crate) period: Rc<Histogram>,
    histograms: BTreeMap<Question, Histogram>,
}

/// What a histogram counts. The numbers are columns.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Question {
    RowsPerPatient,
    Value(usize),
    ValueByItem(usize),
    DateOrder,
    /// The days since the row's previous date, or the year if there is none.
    Time(usize),
    /// The days from the patient's index date to the row's first.
    SinceIndex,
}

/// What the dummy tables invent of a column, because too few patients show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Invented {
    Values,
    Years,
    /// The place of its dates among the patient's others.
    Order,
    /// Each patient has a key of their own, though real ones may share it.
    Keys,
}

impl<'a> Profile<'a> {
    /// Counts the real tables. The seed must be secret, and used once.
    pub fn measure(
        tables: &'a [Table],
        source: &dyn Source,
        epsilon: NonZeroU16,
        seed: [u8; 32],
    ) -> io::Result<Self> {
        let index_table = dates::index_table(tables);
        let asked = |(at, table)| questions(table, index_table.is_some_and(|index| index != at));
        let asked = Vec::from_iter(tables.iter().enumerate().map(asked));

        // The sample's rate, the period and the number of each table's patients take a share too.
        let shares = 2 + asked.iter().map(|questions| 1 + questions.len()).sum::<usize>();
        let mut random = Random::new(seed);
        let mut mechanism = Mechanism::new(epsilon, shares, Random::new(random.seed()));
        let sample = Sample::new(tables, source, &mut mechanism, &mut random)?;
        let index_dates =
            sample.index_dates(&tables[..index_table.map_or(0, |at| at + 1)], source)?;
        let spans = index_dates.values().map(|day| dates::span_of(*day, dates::PERIOD_YEARS));
        let period = Rc::new(mechanism.histogram(spans, vec![dates::axis(dates::PERIOD_YEARS)]));

        let mut finder = PatientFinder::new(tables, |patient: &str| sample.has(patient));
        let (mut profiles, mut parents) = (Vec::new(), HashMap::new());
        for (table, questions) in tables.iter().zip(asked) {
            let patients = sample::contributions(table, source, &mut finder, &mut random)?;
            let mut histograms = BTreeMap::new();
            for question in questions {
                let cells = patients.iter().filter_map(|(patient, own)| {
                    question.answer(table, own, || index_dates.get(patient).copied())
                });
                histograms.insert(question, mechanism.histogram(cells, question.axes(table)));
            }
            let keys = table.columns.iter().filter(|column| column.is_primary);
            for key in keys.filter_map(|column| column.key.as_deref()) {
                parents.entry(key).or_insert(profiles.len());
            }
            profiles.push(TableProfile {
                table,
                event_columns: dates::event_columns(table),
                patients: mechanism.count(patients.len()),
                period: Rc::clone(&period),
                histograms,
            });
        }
        Ok(Self { tables: profiles, index_table, parents, threshold: mechanism.threshold })
    }

    /// For each column of each table, the estimated percentage of values that are too rare to show.
    pub fn hidden_percentages(&self) -> Vec<Vec<Option<usize>>> {
        self.for_each_column(TableProfile::hidden_percentage)
    }

    /// For each column of each table, what its dummy values do not take from the real ones.
    pub fn inventions(&self) -> Vec<Vec<Option<Invented>>> {
        self.for_each_column(|profile, at| profile.invention(at, self.parent(profile.table, at)))
    }

    /// The noisy count from which a category appears.
    pub fn threshold(&self) -> usize {
        self.threshold
    }

    /// The table to which a column refers.
    pub(crate) fn parent(&self, table: &Table, column: usize) -> Option<usize> {
        let column = &table.columns[column];
        self.parents.get(column.key.as_deref().filter(|_| !column.is_primary)?).copied()
    }

    fn for_each_column<T>(&self, find: impl Fn(&TableProfile<'a>, usize) -> T) -> Vec<Vec<T>> {
        let of_table =
            |it: &TableProfile<'a>| (0..it.table.columns.len()).map(|at| find(it, at)).collect();
        self.tables.iter().map(of_table).collect()
    }
}

impl TableProfile<'_> {
    fn hidden_percentage(&self, column: usize) -> Option<usize> {
        let values = self.table.columns[column].values;
        let shown = self.histogram(Question::Value(column)).total() * 100 / self.patients.max(1);
        matches!(values, Values::Number | Values::Mixed | Values::Year | Values::Category)
            .then_some(100 - shown.min(100))
    }

    fn invention(&self, column: usize, parent: Option<usize>) -> Option<Invented> {
        let shows = |question| {
            let mut cells = self.histogram(question).cells.iter();
            cells.any(|(cell, _)| !matches!(cell, Cell::Exact(text) if text.is_empty()))
        };
        let is_linked = self.histograms.contains_key(&Question::SinceIndex);
        match self.table.columns[column].values {
            Values::Removed => None,
            values if values.is_pseudonym() => {
                let is_free =
                    parent.is_none() && self.histograms.contains_key(&Question::Value(column));
                (is_free && !shows(Question::Value(column))).then_some(Invented::Keys)
            }
            Values::Text => Some(Invented::Values),
            Values::BirthDate => (!shows(Question::Time(column))).then_some(Invented::Years),
            Values::Date | Values::DeathDate => {
                if !shows(Question::Time(column)) && self.period.cells.is_empty() {
                    return Some(Invented::Years);
                }
                let has_row_order = self.event_columns.len() == 1 || self.is_ordered(column);
                let is_kept = has_row_order && (!is_linked || shows(Question::SinceIndex));
                (!is_kept).then_some(Invented::Order)
            }
            _ => (!shows(Question::Value(column))).then_some(Invented::Values),
        }
    }

    /// The histogram of a question. It is empty if the question was not asked.
    pub(crate) fn histogram(&self, question: Question) -> &Histogram {
        static EMPTY: Histogram = Histogram { cells: Vec::new() };
        self.histograms.get(&question).unwrap_or(&EMPTY)
    }
}

impl Question {
    /// The cells that are known in advance. A variable's digits may be codes, so they are left to
    /// the threshold for categories.
    fn axes(self, table: &Table) -> Vec<Vec<Cell>> {
        match self {
            Self::RowsPerPatient => {
                vec![(1..10).map(Cell::Digit).chain(Cell::axis(false, true)).collect()]
            }
            Self::Value(at) if table.columns[at].values == Values::Number => {
                let forms = [(false, false), (false, true), (true, false), (true, true)];
                forms.map(|(is_negative, is_whole)| Cell::axis(is_negative, is_whole)).into()
            }
            Self::Time(at) if table.columns[at].values == Values::BirthDate => {
                vec![dates::axis(dates::BIRTH_YEARS)]
            }
            Self::Time(_) => {
                vec![
                    dates::axis(1),
                    (0..10).map(Cell::Digit).chain(Cell::axis(false, true)).collect(),
                ]
            }
            Self::SinceIndex => vec![dates::distances()],
            _ => Vec::new(),
        }
    }

    fn answer(
        self,
        table: &Table,
        Contribution { rows, row, events }: &Contribution,
        index_date: impl Fn() -> Option<NaiveDate>,
    ) -> Option<Cell> {
        match self {
            Self::RowsPerPatient => Some(Cell::of_number(*rows as f64)),
            Self::Value(at) => Some(Cell::of(table, at, &row[at])),
            Self::ValueByItem(at) => {
                Some(Cell::OfItem(row[table.item?].clone(), Cell::of(table, at, &row[at]).into()))
            }
            Self::DateOrder => {
                Some(Cell::Order(events.iter().map(|(column, _)| *column).collect()))
            }
            Self::Time(at) => dates::time_cell(row, events, at),
            Self::SinceIndex => Some(dates::days_between(index_date()?, events.first()?.1)),
        }
    }
}

/// INVARIANT: the questions depend only on the dictionary.
fn questions(table: &Table, follows_index: bool) -> Vec<Question> {
    if table.link == Link::Reference {
        return Vec::new();
    }
    let mut questions = vec![Question::RowsPerPatient];
    if !dates::event_columns(table).is_empty() {
        questions.push(Question::DateOrder);
        questions.extend(follows_index.then_some(Question::SinceIndex));
    }
    for (at, column) in table.columns.iter().enumerate() {
        let is_own_key = column.is_primary || table.link.column() == Some(at);
        if column.values == Values::Removed || is_own_key && column.values.is_pseudonym() {
            continue;
        }
        questions.push(Question::Value(at));
        if column.values.is_date() {
            questions.push(Question::Time(at));
        } else if table.item.is_some_and(|item| item != at) && !column.values.is_pseudonym() {
            questions.push(Question::ValueByItem(at));
        }
    }
    questions
}
