//! Completes a dictionary with what all rows of an extract show.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_identifiers::cell::identity;
use medveil_identifiers::kind::Kind;

use super::first_values::{FirstValues, PatientValues, Variable, item_columns};
use super::rows::layout_id;
use super::{RowCounts, derivation};
use crate::block_keys::BlockKeys;
use crate::block_patients::BlockPatients;
use crate::cells::Cells;
use crate::model::{Column, Schema, Table};
use crate::variables::{ItemCodes, Place};

/// The evidence on rows and on derived columns. It holds patient data.
#[derive(BorshSerialize, BorshDeserialize)]
pub struct Survey {
    rows: RowCounts,
    /// `None` if the extract has no age to give back.
    values: Option<FirstValues>,
    #[borsh(skip)]
    derived: OnceLock<BTreeMap<Variable, Kind>>,
}

/// What the rows show against the dictionary, or beyond what it can say.
pub enum SurveyConflict {
    /// The patients or visits of this file recur, although a row is said to be one.
    Row(String),
    /// This `table.column` gives back a trait, although it is said not to.
    Derived(String),
    /// This `table.column` counts as derived for the sake of the item with this name.
    Item(String, String),
}

/// What becomes of a derived item that has no entry of its own.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum DerivedItems {
    /// It gets one, so that recoding can give it up without the other results.
    Separate,
    /// Its whole column counts as derived.
    WithColumn,
    /// It is left to the release.
    Deferred,
}

impl Survey {
    pub(crate) fn new(schema: &Schema) -> Survey {
        let mut columns = schema.tables().iter().flat_map(|table| &table.columns);
        let has_ages = columns.any(|own| matches!(own.kind, Some(Kind::Age | Kind::BirthDate)));
        Survey {
            rows: RowCounts::new(schema),
            values: has_ages.then(FirstValues::new),
            derived: OnceLock::new(),
        }
    }

    pub(crate) fn add(
        &mut self,
        table: &Table,
        block: &dyn Cells,
        keys: &BlockKeys<'_>,
        patients: &BlockPatients<'_>,
    ) {
        self.rows.add_keys(table, keys);
        if let Some(values) = &mut self.values {
            values.add(table, block, patients);
        }
    }

    pub(crate) fn absorb(&mut self, other: Survey) {
        self.rows.absorb(other.rows);
        if let Some((own, more)) = self.values.as_mut().zip(other.values) {
            own.absorb(more);
        }
    }

    /// The derived variables, each with its trait. They are searched for once.
    fn derived(&self, schema: &Schema) -> &BTreeMap<Variable, Kind> {
        self.derived.get_or_init(|| {
            let patients = self.values.as_ref().map(FirstValues::patients).unwrap_or_default();
            let mut seen = BTreeSet::new();
            let all =
                schema.tables.iter().flat_map(variables).flatten().chain(common_items(&patients));

            derivation::find(&patients, &Vec::from_iter(all.filter(|it| seen.insert(*it))))
        })
    }

    pub(crate) fn find_derived_columns(&self, schema: &Schema) {
        self.derived(schema);
    }

    /// Fills in `row` and `derived_from` where they are open, and corrects a refuted `row`.
    pub fn complete(&self, schema: &mut Schema, items: DerivedItems) -> Vec<SurveyConflict> {
        let derived = self.derived(schema);
        let mut conflicts = Vec::new();
        for table in &mut schema.tables {
            let row = self.rows.unit(table);
            if table.confirmed_by.is_some() && table.row.is_some() && table.row != row {
                conflicts.push(SurveyConflict::Row(table.file.clone()));
            }
            table.row = row;

            for (at, variable) in variables(table).into_iter().enumerate() {
                for (found, kind) in derived {
                    let item = match *found {
                        Variable::Item(host, item) if variable == Some(Variable::Number(host)) => {
                            self.values.as_ref().and_then(|values| values.items.get(&item))
                        }
                        found if variable == Some(found) => None,
                        _ => continue,
                    };
                    let own = item.and_then(|item| item_entry(table, at, item, items));
                    if item.is_some() && own.is_none() && items == DerivedItems::Deferred {
                        continue;
                    }
                    let at = own.unwrap_or(at);
                    let name = table.qualify(&table.columns[at].name);
                    table.columns[at].derived_from.get_or_insert_with(|| [*kind].into());
                    if !table.columns[at].is_derived() {
                        conflicts.push(SurveyConflict::Derived(name));
                    } else if let (Some(item), None) = (item, own) {
                        conflicts.push(SurveyConflict::Item(name, item.chars().take(60).collect()));
                    }
                }
            }
        }
        conflicts
    }
}

/// The entry of one item in the column `host`. A new one means what its column means.
fn item_entry(table: &mut Table, host: usize, code: &str, items: DerivedItems) -> Option<usize> {
    let values = Some(&table.columns[host]).filter(|values| values.derived_from.is_none())?;
    let item = table.columns[*item_columns(table).get(&host)?].name.clone();
    let codes = ItemCodes { exact: [identity(code).into_owned()].into(), ..ItemCodes::default() };
    let place = Some(Place::Item { value: values.name.clone(), item, codes });
    let listed = table.columns.iter().position(|column| column.place == place);
    let name = format!("{}[{code}]", values.name);
    if listed.is_some() || items != DerivedItems::Separate || table.position(&name).is_some() {
        return listed;
    }
    let roles = BTreeSet::new();
    let entry = Column { name, place, roles, of: None, fact: None, label: None, ..values.clone() };
    table.columns.push(entry);
    Some(table.columns.len() - 1)
}

/// The items that enough patients have, the commonest first.
fn common_items(patients: &[&PatientValues]) -> Vec<Variable> {
    let mut counts = BTreeMap::<Variable, usize>::new();
    for item in patients.iter().flat_map(|patient| patient.items()) {
        *counts.entry(item).or_default() += 1;
    }
    counts.retain(|_, patients| *patients >= derivation::FEWEST_CASES);
    let mut items = Vec::from_iter(counts.keys().copied());
    items.sort_unstable_by_key(|item| (Reverse(counts[item]), *item));
    items
}

/// By column.
fn variables(table: &Table) -> Vec<Option<Variable>> {
    let layout = layout_id(table);
    table.columns.iter().enumerate().map(|(at, own)| Variable::new(own, (at, layout))).collect()
}
