//! The differentially private description of the tables.

use std::io;
use std::num::NonZeroU16;

use crate::cell::Cell;
use crate::histogram::{Histogram, Mechanism, Random};
use crate::sample::{self, Contribution, Sample};
use crate::{Link, PatientFinder, Source, Table, Values, dates};

/// All that dummy tables know of the real ones.
pub struct Profile<'a> {
    pub(crate) tables: Vec<TableProfile<'a>>,
    threshold: usize,
}

pub(crate) struct TableProfile<'a> {
    pub(crate) table: &'a Table,
    /// The noisy number of sampled patients who have a row.
    pub(crate) patients: usize,
    histograms: Vec<(Question, Histogram)>,
}

/// What a histogram counts. The numbers are columns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Question {
    RowsPerPatient,
    Value(usize),
    ValueByItem(usize),
    DateOrder,
    /// The days since the row's previous date, or the year if there is none.
    Time(usize),
}

impl<'a> Profile<'a> {
    /// Counts the real tables. The seed must be secret, and used once.
    pub fn measure(
        tables: &'a [Table],
        source: &dyn Source,
        epsilon: NonZeroU16,
        seed: [u8; 32],
    ) -> io::Result<Self> {
        // The sample's rate and the number of each table's patients take a share too.
        let shares = 1 + tables.iter().map(|table| 1 + questions(table).len()).sum::<usize>();
        let mut random = Random::new(seed);
        let mut mechanism = Mechanism::new(epsilon, shares, Random::new(random.seed()));
        let sample = Sample::new(tables, source, &mut mechanism, &mut random)?;
        let mut finder = PatientFinder::new(tables, |patient: &str| sample.has(patient));

        let mut profiles = Vec::new();
        for table in tables {
            let patients = sample::contributions(table, source, &mut finder, &mut random)?;
            let mut histograms = Vec::new();
            for question in questions(table) {
                let cells = patients.iter().filter_map(|patient| question.answer(table, patient));
                histograms.push((question, mechanism.histogram(cells, question.axes(table))));
            }
            let patients = mechanism.count(patients.len());
            profiles.push(TableProfile { table, patients, histograms });
        }
        Ok(Self { tables: profiles, threshold: mechanism.threshold })
    }

    /// For each column of each table, the estimated percentage of values that are too rare to show.
    pub fn hidden_percentages(&self) -> Vec<Vec<Option<usize>>> {
        let tables = self.tables.iter();
        tables
            .map(|it| (0..it.table.columns.len()).map(|at| it.hidden_percentage(at)).collect())
            .collect()
    }

    /// The noisy count from which a category appears.
    pub fn threshold(&self) -> usize {
        self.threshold
    }
}

impl TableProfile<'_> {
    fn hidden_percentage(&self, column: usize) -> Option<usize> {
        let values = self.table.columns[column].values;
        let shown = self.histogram(Question::Value(column)).total() * 100 / self.patients.max(1);
        matches!(values, Values::Number | Values::Mixed | Values::Year | Values::Category)
            .then_some(100 - shown.min(100))
    }

    /// The histogram of a question. It is empty if the question was not asked.
    pub(crate) fn histogram(&self, question: Question) -> &Histogram {
        static EMPTY: Histogram = Histogram { cells: Vec::new() };
        let found = self.histograms.iter().find(|(asked, _)| *asked == question);
        found.map_or(&EMPTY, |(_, histogram)| histogram)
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
            _ => Vec::new(),
        }
    }

    fn answer(self, table: &Table, Contribution { rows, row }: &Contribution) -> Option<Cell> {
        match self {
            Self::RowsPerPatient => Some(Cell::of_number(*rows as f64)),
            Self::Value(at) => Some(Cell::of(table, at, &row[at])),
            Self::ValueByItem(at) => {
                Some(Cell::OfItem(row[table.item?].clone(), Cell::of(table, at, &row[at]).into()))
            }
            Self::DateOrder => Some(dates::order_cell(table, row)),
            Self::Time(at) => dates::time_cell(table, row, at),
        }
    }
}

/// INVARIANT: the questions depend only on the dictionary.
fn questions(table: &Table) -> Vec<Question> {
    if table.link == Link::Reference {
        return Vec::new();
    }
    let mut questions = vec![Question::RowsPerPatient];
    if !dates::event_columns(table).is_empty() {
        questions.push(Question::DateOrder);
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
