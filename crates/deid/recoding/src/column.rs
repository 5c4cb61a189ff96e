//! The recoded cells of one column, and their figures for the report.

use std::collections::BTreeMap;

use foldhash::HashMap;
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::cell::is_missing;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::search::SearchedColumn;

use super::attributes::Attribute;
use super::labels::{ColumnLabels, UNCHANGED};
use super::observe::{Observations, ObservedColumn, Role};
use super::scale::LabelForm;

pub(super) struct RecodedColumn<'a> {
    pub(super) observed: &'a ObservedColumn,
    /// `None` for a column that repeats another.
    pub(super) attribute: Option<&'a Attribute>,
    /// Whether the table's classes are formed by it.
    pub(super) is_key: bool,
    /// The observed values, then the other labels.
    pub(super) texts: Vec<&'a str>,
    index: HashMap<&'a str, u32>,
    /// The text and the loss of each record.
    pub(super) cells: Vec<(u32, f32)>,
    /// The records that show no entry, in ascending order.
    pub(super) omitted: Vec<u32>,
}

impl<'a> RecodedColumn<'a> {
    pub(super) fn new(
        observed: &'a ObservedColumn,
        attribute: Option<&'a Attribute>,
    ) -> RecodedColumn<'a> {
        let texts: Vec<&str> = observed.values.iter().map(String::as_str).collect();
        let index = texts.iter().copied().zip(0..).collect();
        let cells = observed.codes.iter().map(|code| (*code, 0.0)).collect();
        RecodedColumn {
            observed,
            attribute,
            is_key: false,
            texts,
            index,
            cells,
            omitted: Vec::new(),
        }
    }

    pub(super) fn code(&mut self, text: &'a str) -> u32 {
        let is_hidden = text.is_empty() || text == SUPPRESSED;
        let text = self.observed.filler.as_deref().filter(|_| is_hidden).unwrap_or(text);
        *self.index.entry(text).or_insert_with(|| {
            self.texts.push(text);
            self.texts.len() as u32 - 1
        })
    }

    /// Writes the column's usual mark for a missing value into these records, so that an omitted
    /// entry looks like one that was never made.
    pub(super) fn clear(&mut self, rows: &[u32]) {
        if rows.is_empty() {
            return;
        }
        let ObservedColumn { values, codes, .. } = self.observed;
        let mut counts = vec![0_u32; values.len()];
        codes.iter().for_each(|code| counts[*code as usize] += 1);
        let missing: Vec<bool> = values.iter().map(|value| is_missing(value)).collect();
        let usual = (0..values.len()).filter(|at| missing[*at]).max_by_key(|at| counts[*at]);
        let blank = usual.map_or_else(|| self.code(""), |at| at as u32);
        for row in rows.iter().map(|row| *row as usize) {
            self.cells[row] = (blank, f32::from(!missing[codes[row] as usize]));
        }
    }

    /// Gives a record the label of an earlier delivery.
    pub(super) fn freeze(&mut self, row: usize, label: &'a str) {
        let is_hidden = label.is_empty() || label == SUPPRESSED;
        self.cells[row] = (self.code(label), if is_hidden { 1.0 } else { self.cells[row].1 });
    }

    pub(super) fn is_changed(&self) -> bool {
        self.cells.iter().zip(&self.observed.codes).any(|(cell, code)| cell.0 != *code)
    }

    fn method(&self) -> &'static str {
        let Some(attribute) = self.attribute else {
            return match self.observed.role {
                Role::Rank => "renumbered",
                Role::Detail => "detail",
                _ => "follows",
            };
        };
        let is_first =
            attribute.of_patient && attribute.varies && attribute.kind == Some(Kind::Age);
        match attribute.scale.form {
            _ if self.observed.role == Role::Stay => "stay",
            LabelForm::Band if is_first => "first-age-range",
            LabelForm::Band => "range",
            LabelForm::Category(hierarchy) => hierarchy,
            LabelForm::Number(_) | LabelForm::Date(_) if is_first => "first-age-band",
            LabelForm::Number(_) | LabelForm::Date(_) => "band",
        }
    }

    pub(super) fn figures(&self, table: &Observations) -> SearchedColumn {
        // Receipts state the loss of an empty column as -0, the sum of nothing.
        let (mut filled, mut loss, mut used) = (0_usize, -0.0, vec![false; self.texts.len()]);
        let is_filled = Vec::from_iter(self.observed.values.iter().map(|text| !text.is_empty()));
        for row in table.rows() {
            used[self.cells[row].0 as usize] = true;
            if is_filled[self.observed.codes[row] as usize] {
                filled += 1;
                loss += f64::from(self.cells[row].1);
            }
        }
        SearchedColumn {
            column: self.observed.name.clone(),
            hierarchy: self.method().to_owned(),
            level: self.is_changed().into(),
            highest: 1,
            values: self.observed.values.len() as u64,
            labels: used.iter().filter(|used| **used).count() as u64,
            // An exact figure would tell about the hidden values.
            loss: (100.0 * loss / filled.max(1) as f64).round() / 100.0,
        }
    }

    pub(super) fn into_labels(self) -> Option<ColumnLabels> {
        let is_stay = self.observed.role == Role::Stay;
        let cells = self.cells.iter().zip(&self.observed.codes);
        let label = |(cell, code): (&(u32, f32), &u32)| {
            if cell.0 == *code && !(is_stay && cell.1 > 0.0) { UNCHANGED } else { cell.0 }
        };
        let labels = &self.texts[self.observed.values.len()..];
        self.is_changed().then(|| ColumnLabels {
            at: self.observed.at,
            is_stay,
            keeps_type: self.attribute.is_some_and(|attribute| attribute.scale.keeps_type())
                || matches!(self.observed.role, Role::Rank | Role::Detail)
                || labels.iter().all(|label| Some(*label) == self.observed.filler.as_deref()),
            texts: self.texts.iter().map(|text| (*text).to_owned()).collect(),
            codes: cells.map(label).collect(),
            first_ages: BTreeMap::new(),
        })
    }
}
