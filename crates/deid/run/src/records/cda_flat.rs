//! Flattens a released CDA document into the tables whose risk is measured. It is one visit.

use std::collections::BTreeMap;

use medveil_deid_core::flat::{Rows, Table};
use medveil_deid_core::kind::Kind;
use medveil_documents::cda::{Field, number_rank};

use super::cda_labels::{is_name_of_code, is_test};

type FlatCell = [String; 2];

/// The values of a document, in the input and in the release.
#[derive(Default)]
pub(super) struct FlatDocument {
    /// The patient's best released number, with its rank.
    pseudonym: Option<(usize, String)>,
    start: Option<FlatCell>,
    end: Option<FlatCell>,
    department: Option<FlatCell>,
    /// The released dates outside `encompassingEncounter`.
    dates: Vec<FlatCell>,
    entries: Vec<(Table, FlatCell)>,
    /// The names beside their codes, by the index of the entry.
    names: BTreeMap<usize, String>,
    follows_entry: bool,
}

impl FlatDocument {
    pub(super) fn add(&mut self, field: &Field<'_>, released: &str) {
        let count = self.entries.len();
        match field.kind {
            Some(kind) => self.add_value(kind, field, released),
            None if is_test(field) => {
                self.entries.push((Table::Results, [field.value, released].map(str::to_owned)))
            }
            None if self.follows_entry && is_name_of_code(field) => {
                _ = self.names.insert(count - 1, released.to_owned())
            }
            None => {}
        }
        self.follows_entry = self.entries.len() > count;
    }

    /// The number of its visit. The documents of a stay have its first day in common.
    pub(super) fn visit(&self) -> &str {
        self.start
            .as_ref()
            .or(self.dates.first())
            .and_then(|[raw, _]| raw.get(..8))
            .unwrap_or_default()
    }

    fn add_value(&mut self, kind: Kind, field: &Field<'_>, released: &str) {
        let cell = || [field.value, released].map(str::to_owned);
        match kind {
            Kind::DiagnosisCode | Kind::Procedure
                if matches!(field.place[1], "translation" | "text") => {}
            Kind::EventDate if field.is_of_encounter => {
                let date = if field.place[1] == "high" { &mut self.end } else { &mut self.start };
                date.get_or_insert_with(cell);
            }
            Kind::Department => _ = self.department.get_or_insert_with(cell),
            Kind::DiagnosisCode => self.entries.push((Table::Diagnoses, cell())),
            Kind::Procedure => self.entries.push((Table::Procedures, cell())),
            Kind::Drug => self.entries.push((Table::Drugs, cell())),
            _ if released.is_empty() => {}
            Kind::EventDate => self.dates.push(cell()),
            Kind::FreeText => self.entries.push((Table::Texts, cell())),
            _ => {
                if let Some(rank) = number_rank(kind).filter(|_| field.is_of_patient)
                    && self.pseudonym.as_ref().is_none_or(|(best, _)| rank < *best)
                {
                    self.pseudonym = Some((rank, released.to_owned()));
                }
            }
        }
    }

    pub(super) fn into_rows(mut self, patient: &str, attributes: &[[&String; 2]]) -> Rows {
        let (mut rows, number) = (Rows::default(), self.visit().to_owned());
        rows.push(Table::Patients, [patient, &self.pseudonym.unwrap_or_default().1], attributes);
        let start = self.start.or(self.dates.first().cloned()).unwrap_or_default();
        let keys = [patient, &number];
        let visit = [Some(start.clone()), None, self.end, self.department];
        rows.push(Table::Visits, keys, &visit.map(Option::unwrap_or_default));
        for (at, (table, cell)) in self.entries.into_iter().enumerate() {
            let name = [String::new(), self.names.remove(&at).unwrap_or_default()];
            let cells = [start.clone(), cell, [at.to_string(), String::new()], name];
            rows.push(table, keys, if table.is_list() { &cells[..] } else { &cells[..2] });
        }
        for date in self.dates {
            rows.push(Table::Others, [patient, ""], &[date]);
        }
        rows
    }
}
