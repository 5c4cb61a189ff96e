//! Decides which columns are open: they may identify, so nothing is proposed for them.
//!
//! The sheet demands an answer about each of them, and a draft leaves them out.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::action::Change;
use medveil_schema::{Assessment, Clue, Form, Schema, Table, dates, is_snomed};
use medveil_words::{Text, Words};

use super::exposure as doubts;
use super::exposure::ExposedColumn;
use crate::check::{CheckFindings, ColumnDoubt, ColumnHandling, DoubtSubject, TableSamples};

/// The evidence about an export's columns, by the file in the release and the header.
pub struct OpenColumns<'a> {
    samples: &'a TableSamples,
    pub doubts: BTreeMap<(&'a str, &'a str), ColumnDoubt>,
    pub assessments: BTreeMap<(&'a str, &'a str), &'a Assessment>,
}

/// What speaks against one column.
pub struct Standing<'a> {
    pub is_open: bool,
    /// Whether its proposed meaning protects it.
    pub is_precaution: bool,
    /// Why it may identify.
    pub suspicion: Option<Words>,
    /// The check's doubt, unless the suspicion says more.
    pub doubt: Option<&'a ColumnDoubt>,
}

impl<'a> OpenColumns<'a> {
    pub fn new(
        model: &'a Schema,
        samples: &'a TableSamples,
        findings: &'a CheckFindings,
    ) -> OpenColumns<'a> {
        let assessments = model.assessments().iter();
        OpenColumns {
            samples,
            doubts: findings.doubts(),
            assessments: assessments
                .map(|assessment| ((&*assessment.file, &*assessment.column.name), assessment))
                .collect(),
        }
    }

    /// Judges a table's column, which the plan gives this `handling`.
    pub fn standing(
        &self,
        (table, at): (&'a Table, usize),
        handling: &ColumnHandling,
        is_confirmed: bool,
    ) -> Standing<'_> {
        let model = &table.columns[at];
        let key = (table.file.as_str(), model.name.as_str());
        let distinct = self.samples.distinct(&table.file, at);
        let is_exposed =
            handling.is_readable && distinct > 0 && !model.follows_host() && !is_confirmed;

        // The classifier's precaution comes first, then what the values show.
        let assessment = self.assessments.get(&key).copied();
        let precaution = assessment
            .filter(|found| found.sign == Some(Clue::Precaution) && !is_confirmed && !model.remove);
        let precaution = precaution.and_then(doubts::sign);
        let is_precaution = precaution.is_some();
        let suspicion =
            precaution.or_else(|| is_exposed.then(|| self.suspicion(table, at, assessment))?);
        let is_stamp = handling.change == Change::Shifted
            && distinct == 1
            && table.link().is_some()
            && !model.export_stamp
            && self.samples.filled(&table.file, at) >= MANY_ROWS
            && !self.has_only_placeholders(table, at);
        let suspicion = suspicion.or((is_stamp && !is_confirmed).then(|| ONE_DAY.into()));

        // The table's line has the doubts about a key.
        let doubt = self.doubts.get(&key);
        let doubt =
            doubt.filter(|doubt| doubt.subject != DoubtSubject::Join || model.key.is_none());
        let doubt = doubt.filter(|doubt| doubt.subject != DoubtSubject::Guess && !is_precaution);
        let may_leak = doubt
            .is_some_and(|doubt| matches!(doubt.subject, DoubtSubject::Leak | DoubtSubject::Join));
        Standing {
            is_open: suspicion.is_some() || is_exposed && may_leak,
            is_precaution,
            doubt: doubt
                .filter(|doubt| doubt.subject != DoubtSubject::Other || suspicion.is_none()),
            suspicion,
        }
    }

    /// A day that means "none" is never shifted, and so reveals no shift.
    fn has_only_placeholders(&self, table: &Table, at: usize) -> bool {
        let mut values = self.samples.values(&table.file, at).into_iter();
        values.all(|value| dates::day(value).is_some_and(dates::is_placeholder))
    }

    /// Why a column that leaves readable may identify.
    fn suspicion(&self, table: &Table, at: usize, found: Option<&Assessment>) -> Option<Words> {
        let mut forms: BTreeSet<Form> = self.samples.forms(&table.file, at).usual();

        // A long SNOMED CT code looks like an identity number, but only codes all pass its check.
        let is_coded = || self.samples.values(&table.file, at).into_iter().all(is_snomed);
        if forms.contains(&Form::Identifier) && is_coded() {
            forms.remove(&Form::Identifier);
        }

        let column = ExposedColumn {
            model: &table.columns[at],
            forms: &forms,
            assessment: found,
            is_rare: !table.reference && self.samples.is_rare(&table.file, at),
            is_numeric: self.samples.median(&table.file, at).is_some(),
        };
        let evidence = column.evidence().or_else(|| self.samples.stray_identifier(table, at));
        evidence.or_else(|| has_blank_header(table, at).then(|| UNNAMED.into()))
    }
}

/// Whether a column is only numbered, although an earlier one has a name. It may continue that
/// one, as under a merged cell, or hold anything else.
fn has_blank_header(table: &Table, at: usize) -> bool {
    let mut earlier = table.columns[..at].iter();
    is_numbered(&table.columns[at].name) && earlier.any(|column| !is_numbered(&column.name))
}

fn is_numbered(name: &str) -> bool {
    name.strip_prefix("column").is_some_and(|number| number.parse::<usize>().is_ok())
}

const MANY_ROWS: usize = 20;

const UNNAMED: Text = Text::new("has no header that says what it holds", "没有说明其内容的表头");

const ONE_DAY: Text = Text::new(
    "has one date for all patients, which reveals their shifts; it may be the time of the export",
    "所有患者的日期相同，会暴露各自的平移量；可能是导出时间",
);
