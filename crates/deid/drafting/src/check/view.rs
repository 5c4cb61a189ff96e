//! What the confirmation sheet and later exports need of the check's samples and findings.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::action::Change;
use medveil_deid_core::plan::Plan;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_report::Warning;
use medveil_schema::{Column, FormCounts, Schema, Table, table_name};
use medveil_words::{Words, words};

use super::answers::describe_treatment;
use super::doubt::{ColumnDoubt, DoubtSubject};
use super::inclusion::lookups;
use super::sample::{ColumnSample, number};
use super::treatment::ColumnTreatment;
use super::{CheckFindings, Question, TableSamples};

/// What the plan does to a column.
pub struct ColumnHandling {
    pub change: Change,
    /// Whether a recipient can read its values, and no privacy model counts them.
    pub(crate) is_readable: bool,
    pub description: Words,
}

impl ColumnHandling {
    pub fn new(plan: &Plan, table: &Table, column: &Column) -> ColumnHandling {
        if let Some(date) = table.date_with_part(column).filter(|_| !column.remove) {
            let name = table.columns[date].name.escape_debug();
            let description = words!("it is a part of {name}", "是 {name} 的一部分");
            return ColumnHandling { change: Change::Kept, is_readable: false, description };
        }
        let treatment = ColumnTreatment::new(plan, table, column);
        let (change, plain) = (treatment.change, describe_treatment(&treatment, column));
        let description = match (change, &plain) {
            (Change::Shifted, _) if column.export_stamp => words!("it is emptied", "清空该列"),
            (Change::Shifted, _) if table.link().is_none() => words!(
                "without a patient's column, its dates keep only their year",
                "没有患者列，日期仅保留年份"
            ),
            _ if !treatment.is_modelled => plain,
            (Change::Removed, _) => plain,
            (Change::Kept, _) => {
                words!("it is kept, and made coarser where it is rare", "保留，罕见的取值会被泛化")
            }
            (_, Words { en, zh }) => {
                words!("{en}, and made coarser where it is rare", "{zh}，罕见的取值会进一步泛化")
            }
        };
        let is_cleaned = treatment.action.is_some_and(|action| action.is_heuristic());
        ColumnHandling { change, is_readable: treatment.is_kept() || is_cleaned, description }
    }
}

impl ColumnDoubt {
    /// The evidence, with the tables' names in the input.
    pub fn in_input(&self, sources: &[Source]) -> Words {
        let Words { en, zh } = &self.evidence;
        Words { en: with_input_names(en, sources), zh: with_input_names(zh, sources) }
    }
}

impl CheckFindings {
    /// The doubts and the objections, by the file in the release and the header.
    pub(crate) fn doubts(&self) -> BTreeMap<(&str, &str), ColumnDoubt> {
        let doubts = self.doubts.iter().map(|((file, header), it)| (file, header, it.clone()));
        let objections = self.disputes.iter().map(|(file, header, evidence)| {
            let (subject, evidence) = (DoubtSubject::Objection, evidence.clone());
            (file, header, ColumnDoubt { subject, parents: Vec::new(), evidence })
        });
        doubts.chain(objections).map(|(file, header, it)| ((&**file, &**header), it)).collect()
    }

    /// The questions as the steward gets them. Without a key file, a replaced file name is new in
    /// each run, so they then have the names of the input.
    pub fn answerable(
        &self,
        request: &Request<'_>,
        sources: &[Source],
        model: &Schema,
    ) -> Vec<Question> {
        let renamed = if request.study.record_place().is_some() { &[] } else { sources };
        let mut questions = self.questions().to_vec();
        for question in &mut questions {
            question.prepare(model, sources, &|text| with_input_names(text, renamed));
        }
        questions
    }

    pub(crate) fn warn(&mut self, file: &str, warning: Warning) {
        self.warnings.push((file.to_owned(), warning));
    }
}

impl TableSamples {
    pub fn forms(&self, file: &str, column: usize) -> FormCounts {
        let sample = &self.table(file)[column];
        match filled(sample).next() {
            Some(_) => FormCounts::new(filled(sample).map(|(_, text)| text)),
            None => FormCounts::new(sample.examples()),
        }
    }

    /// The estimated number of a column's distinct values.
    pub fn distinct(&self, file: &str, column: usize) -> u64 {
        self.table(file)[column].distinct
    }

    /// The number of sampled rows in which a column has a value.
    pub(crate) fn filled(&self, file: &str, column: usize) -> usize {
        filled(&self.table(file)[column]).count()
    }

    /// The median of a column's distinct values, if most are numbers.
    pub fn median(&self, file: &str, column: usize) -> Option<f64> {
        let sample = &self.table(file)[column];
        let mut numbers: Vec<f64> = sample.examples().filter_map(number).collect();
        numbers.sort_by(f64::total_cmp);
        (numbers.len() * 2 > sample.examples().count()).then(|| numbers[numbers.len() / 2])
    }

    pub fn is_unique(&self, file: &str, column: usize) -> bool {
        self.table(file)[column].values.is_unique
    }

    /// Whether a column has many values, each in fewer than two rows on average.
    pub(crate) fn is_rare(&self, file: &str, column: usize) -> bool {
        let sample = &self.table(file)[column];
        sample.labels.len() >= 10 && sample.labels.len() * 2 > filled(sample).count()
    }

    /// The percentage of a column's sampled values that its parent has.
    pub fn matched(&self, child: (&str, usize), parent: (&str, usize)) -> Option<u8> {
        let [own, other] = [child, parent].map(|(file, at)| &self.table(file)[at].values);
        let found = lookups(own, other).filter(|(_, found)| found.is_some()).count();
        (found * 100).checked_div(lookups(own, other).count()).map(|percent| percent as u8)
    }

    /// Sampled rows that show `values` distinct values of each column. A column that is empty in
    /// all sampled rows lends its values from other rows.
    pub fn varied_rows(&self, file: &str, values: usize) -> Vec<Vec<&str>> {
        let (columns, mut chosen) = (self.table(file), BTreeSet::new());
        for column in columns {
            let mut seen = BTreeSet::new();
            let firsts = filled(column).filter(|(_, text)| seen.insert(*text));
            chosen.extend(firsts.take(values).map(|(row, _)| row));
        }
        let cells = |(nth, row): (usize, usize)| {
            let cells = columns.iter().map(|column| match column.labels.len() {
                0 => column.examples().nth(nth).unwrap_or_default(),
                _ => column.text(row),
            });
            cells.collect()
        };
        chosen.into_iter().enumerate().map(cells).collect()
    }
}

fn filled(sample: &ColumnSample) -> impl Iterator<Item = (usize, &str)> {
    (0..sample.rows.len()).map(|row| (row, sample.text(row))).filter(|(_, text)| !text.is_empty())
}

fn with_input_names(text: &str, sources: &[Source]) -> String {
    let renamed = sources.iter().filter(|it| it.origin.is_some() && it.format.table().is_some());
    renamed.fold(text.to_owned(), |text, source| {
        let input = table_name(source.input_name()).escape_debug();
        text.replace(&format!("{}.", table_name(&source.name)), &format!("{input}."))
    })
}
