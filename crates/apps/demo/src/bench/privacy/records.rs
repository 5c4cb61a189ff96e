//! Joins the tables into one record for each visit.

use std::collections::{BTreeMap, HashMap};

use super::label::{self, Span};
use super::tables::{Table, Tables};

const DEMOGRAPHICS: [&str; 6] =
    ["sex", "district_code", "postcode", "ethnicity", "marital_status", "occupation"];
const CLINICAL: [&str; 3] = ["diagnosis_code", "department", "diagnosis"];

/// A visit, with its rows in all tables. Categories are numbers in a [`Vocabulary`].
pub(super) struct Visit<'a> {
    pub(super) demographics: Vec<usize>,
    /// The department and the main diagnosis.
    pub(super) clinical: Vec<usize>,
    /// The departments and diagnoses in the visit's rows of other tables.
    pub(super) joined: Vec<usize>,
    /// The number of the visit's rows in the table of diagnoses, or their highest rank.
    pub(super) diagnoses: usize,
    pub(super) birth: Option<Span>,
    pub(super) age: Option<Span>,
    pub(super) admission: Option<Span>,
    pub(super) discharge: Option<Span>,
    /// The date of the last diagnosis, prescription or test.
    pub(super) last_entry: Option<Span>,
    pub(super) cost: Option<f64>,
    pub(super) drugs: Vec<&'a str>,
    pub(super) results: Vec<&'a str>,
}

/// Numbers the distinct pairs of a column and a value.
#[derive(Default)]
pub(super) struct Vocabulary<'a> {
    numbers: HashMap<(&'static str, &'a str), usize>,
    pub(super) terms: Vec<Term<'a>>,
}

/// A value of a column, and how often it occurs.
pub(super) struct Term<'a> {
    pub(super) column: &'static str,
    pub(super) text: &'a str,
    pub(super) count: f64,
}

impl<'a> Vocabulary<'a> {
    /// The distinct values of `columns` in some rows, without blank cells.
    fn add(&mut self, columns: &[&'static str], rows: &[(&'a Table, usize)]) -> Vec<usize> {
        let mut numbers = Vec::new();
        for &column in columns {
            for text in cells(rows, column) {
                let number = *self.numbers.entry((column, text)).or_insert_with(|| {
                    self.terms.push(Term { column, text, count: 0.0 });
                    self.terms.len() - 1
                });
                if !numbers.contains(&number) {
                    self.terms[number].count += 1.0;
                    numbers.push(number);
                }
            }
        }
        numbers
    }
}

/// The visits in the order of their table.
pub(super) fn join(tables: &Tables) -> (Vec<Visit<'_>>, Vocabulary<'_>) {
    let patients = Index::new(&tables.patients, "patient_id");
    let events = [&tables.diagnoses, &tables.medications, &tables.labs]
        .map(|table| Index::new(table, "visit_id"));
    let mut vocabulary = Vocabulary::default();
    let mut visits = Vec::new();
    for row in 0..tables.visits.rows() {
        let cell = |name| tables.visits.cell(name, row);
        let own = [(&tables.visits, row)];
        let person = [&own[..], &patients.rows(cell("patient_id"))].concat();
        let [diagnoses, drugs, labs] = events.each_ref().map(|index| index.rows(cell("visit_id")));
        let dates = cells(&diagnoses, "recorded_date")
            .chain(cells(&drugs, "prescribed_date"))
            .chain(cells(&labs, "collected_date"));
        visits.push(Visit {
            demographics: vocabulary.add(&DEMOGRAPHICS, &person),
            clinical: vocabulary.add(&CLINICAL, &own),
            joined: vocabulary.add(&CLINICAL, &[&diagnoses[..], &drugs].concat()),
            diagnoses: cells(&diagnoses, "rank")
                .filter_map(|rank| rank.parse().ok())
                .fold(diagnoses.len(), usize::max),
            birth: cells(&person, "birth_date")
                .filter_map(label::period)
                .min_by_key(|(from, to)| to - from),
            age: label::ages(cell("age")),
            admission: label::period(cell("admit_date")),
            discharge: label::period(cell("discharge_date")),
            last_entry: dates.filter_map(label::period).max(),
            cost: cell("cost").parse().ok(),
            drugs: cells(&drugs, "drug").collect(),
            results: cells(&labs, "value")
                .chain(cells(&own, "glucose"))
                .chain(cells(&own, "hba1c"))
                .collect(),
        });
    }
    (visits, vocabulary)
}

fn cells<'a>(rows: &[(&'a Table, usize)], column: &str) -> impl Iterator<Item = &'a str> {
    rows.iter()
        .map(move |&(table, row)| table.cell(column, row))
        .filter(|text| !label::is_blank(text))
}

struct Index<'a> {
    table: &'a Table,
    groups: BTreeMap<&'a str, Vec<usize>>,
}

impl<'a> Index<'a> {
    fn new(table: &'a Table, key: &str) -> Index<'a> {
        Index { table, groups: table.group_by(key) }
    }

    fn rows(&self, key: &str) -> Vec<(&'a Table, usize)> {
        let rows = self.groups.get(key).filter(|_| !label::is_blank(key));
        rows.into_iter().flatten().map(|row| (self.table, *row)).collect()
    }
}
