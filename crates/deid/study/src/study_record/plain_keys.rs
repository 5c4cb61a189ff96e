//! Keeps the pseudonyms and date shifts of a study whose first tables were released without a
//! schema.
//!
//! Those releases took each column for what the detector proposed, and pseudonymised it in the
//! common space of that kind. Their record names only the columns of patients, so the detector's
//! proposals are the one trace of the others.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Plan;
use medveil_drafting::input_tables::InputTables;
use medveil_intake::error::DatasetError;
use medveil_schema::{Column, Schema, Table};
use medveil_table::subject_of;

use super::choices::patient_column;

/// The detector's proposals for the columns of each file.
pub struct PlainKeys<'a> {
    plan: &'a Plan,
    findings: BTreeMap<String, Vec<ColumnFinding>>,
}

impl<'a> PlainKeys<'a> {
    pub fn new(plan: &'a Plan, tables: &InputTables<'_>) -> Result<Self, DatasetError> {
        let mut findings = BTreeMap::new();
        tables.profile(&mut |file, profile| {
            let columns = profile.unread_columns().map(|(_, finding)| finding.clone());
            findings.insert(file.to_owned(), columns.collect());
        })?;
        Ok(PlainKeys { plan, findings })
    }

    /// The files whose dates were shifted by another column than the schema's, with that column.
    pub(super) fn patient_columns(&self, schema: &Schema) -> Vec<(String, String)> {
        let mut others = Vec::new();
        for table in schema.tables().iter().filter(|table| !table.reference) {
            let findings = self.findings.get(&table.file).map_or(&[][..], Vec::as_slice);
            let Some(former) = subject_of(findings) else { continue };
            if patient_column(table).is_none_or(|column| column.name != former) {
                others.push((table.file.clone(), former.to_owned()));
            }
        }
        others
    }

    /// The schema in which every column that had pseudonyms gets the same ones again.
    pub fn restore(&self, schema: &Schema) -> Schema {
        let mut tables = schema.tables().to_vec();
        let mut keys = BTreeSet::new();
        for table in &mut tables {
            for at in 0..table.columns.len() {
                let Some(former) = self.pseudonymised(table, &table.columns[at]) else { continue };
                let kind = table.columns[at].kind;
                let is_same = self.is_token(table, &table.columns[at].name, kind)
                    && namespace(kind) == namespace(former.kind);
                let column = &mut table.columns[at];
                // Only the steward's word makes it another kind.
                if !is_same && !column.reviewed && !column.is_confirmed() {
                    column.kind = former.kind;
                }
                make_plain(column);
                keys.extend(column.key.clone());
            }
        }

        // A column that is pseudonymised for the first time must still join those.
        let columns = tables.iter_mut().flat_map(|table| &mut table.columns);
        columns
            .filter(|column| column.key.as_ref().is_some_and(|key| keys.contains(key)))
            .for_each(make_plain);
        Schema::new(tables).with_assessments(schema)
    }

    /// The proposal for a column, if the plan gives pseudonyms by it.
    fn pseudonymised(&self, table: &Table, column: &Column) -> Option<&ColumnFinding> {
        let mut findings = self.findings.get(&table.file)?.iter();
        let finding = findings.find(|finding| finding.name == column.name)?;
        self.is_token(table, &finding.name, finding.kind).then_some(finding)
    }

    fn is_token(&self, table: &Table, name: &str, kind: Option<Kind>) -> bool {
        let rule = self.plan.rule_in_table(&table.file, name, kind);
        rule.is_some_and(|rule| self.plan.rules[rule].action.method().change.is_token())
    }
}

fn make_plain(column: &mut Column) {
    column.space = None;
    column.integer = false;
    column.pad = None;
}

/// Values without a kind are record numbers.
fn namespace(kind: Option<Kind>) -> &'static str {
    kind.unwrap_or(Kind::UniqueId).namespace()
}
