//! Proposes the data classes and clinical roles that a person then confirms.

use std::collections::BTreeMap;

use medveil_identifiers::cell;
use medveil_identifiers::kind::Kind;
use medveil_schema::ValueType;
use medveil_schema::clinical::ClinicalRole::{self, *};
use medveil_schema::clinical::{ClinicalRoles, VariableClasses, is_personal};
use medveil_schema::model::{Column, Schema, Table, table_name};
use medveil_schema::variables::Notation;

use super::persons::{is_short_name_part, lists_other_people};
use super::{Consumer, SINGLE, cautions, clinical_roles, column_classes, topics, unit_headers};

/// Fills in the classes and roles that are missing. What a person has confirmed without them stays
/// so, since nobody would see the proposal before a grant rests on it.
#[must_use]
pub fn propose_clinical(mut schema: Schema) -> Schema {
    for table in &mut schema.tables {
        let mut proposed = table.clone();
        propose_classes(&mut proposed);
        let roles = propose_roles(&proposed);

        let has_older_entries =
            table.columns.iter().any(|it| it.is_confirmed_by_person() && !it.is_described());
        if table.confirmed_by.is_none() || !has_older_entries {
            table.data_class = proposed.data_class;
        }
        for ((column, proposal), roles) in table.columns.iter_mut().zip(proposed.columns).zip(roles)
        {
            if !column.is_confirmed_by_person() {
                column.data_class = proposal.data_class;
                column.clinical_role.get_or_insert(roles);
            }
        }
        propose_units(table);
    }
    super::entries::propose(&mut schema.tables);
    schema
}

/// Pairs numbers with a column such as `glucose_unit`, unless the roles already give their unit.
fn propose_units(table: &mut Table) {
    let is_open = |it: &Column| it.notation.is_none() && !it.is_confirmed_by_person();
    let open = table.columns.iter().enumerate().filter(|(_, column)| is_open(column));
    let open =
        BTreeMap::from_iter(open.map(|(at, it)| (cell::header(&it.name).to_lowercase(), at)));

    let mut numbers = BTreeMap::<usize, Vec<String>>::new();
    for column in table.columns.iter().filter(|it| it.place.is_none() && !it.is_date()) {
        let headers = unit_headers(&cell::header(&column.name).to_lowercase());
        let may_be_numeric = matches!(column.value_type, ValueType::Number | ValueType::Mixed)
            || matches!(column.kind, Some(Kind::LaboratoryValue | Kind::Measure));
        if let Some(&unit) = headers.iter().find_map(|header| open.get(header))
            && may_be_numeric
            && table.columns[unit].name != column.name
            && table.unit_of(&column.name).is_none()
        {
            numbers.entry(unit).or_default().push(column.name.clone());
        }
    }
    for (unit, names) in numbers {
        table.columns[unit].notation = Some(Notation::UnitOf(names));
    }
}

fn propose_classes(table: &mut Table) {
    let name = table_name(&table.file);
    let has_topic = !table.data_class.clone().unwrap_or_else(|| topics(name)).is_empty();

    // A caution alone must not give a class to what would otherwise need all of them.
    let of_table = if table.data_class.is_none() { cautions(name, None) } else { [].into() };
    table.data_class.get_or_insert_with(|| topics(name));
    let link = table.link().map(|link| link.name.clone());
    for column in table.columns.iter_mut().filter(|column| column.data_class.is_none()) {
        let mut classes = VariableClasses::new();
        if link.as_ref() != Some(&column.name) {
            classes = column_classes(&column.name, column.kind, has_topic);
            if has_topic || !classes.is_empty() {
                classes.extend(&cautions(&column.name, column.kind) | &of_table);
            }
        }
        column.data_class = Some(classes);
    }
}

/// Joins the drafts of all consumers. For a role that only one column has, the strictest decides.
fn propose_roles(table: &Table) -> Vec<ClinicalRoles> {
    use Consumer::{Catalogue, Credentials, Mappings, PatientIndex, Referrals};

    let mut all = vec![ClinicalRoles::new(); table.columns.len()];
    let mut taken = ClinicalRoles::new();
    for consumer in [Credentials, Catalogue, Mappings, Referrals, PatientIndex] {
        let drafts = clinical_roles(table, consumer);
        let has = |role| drafts.iter().any(|draft| draft.contains(&role));
        let has_results = has(Value) && (has(ItemName) || has(ItemCode));
        for ((column, roles), draft) in table.columns.iter().zip(&mut all).zip(&drafts) {
            for role in draft.iter().filter(|role| matters(**role, column)) {
                // Without results beside it, a `unit` may be a ward.
                let is_stray = consumer == Credentials && *role != Date && !has_results;
                let is_free = !SINGLE.contains(role)
                    || !taken.contains(role) && !SINGLE.iter().any(|it| roles.contains(it));
                if is_free && !is_stray {
                    roles.insert(*role);
                    taken.insert(*role);
                }
            }
        }
    }

    // A table of contacts or doctors has names that are not the patient's.
    let lists_others = lists_other_people(table_name(&table.file));
    for (column, roles) in table.columns.iter().zip(&mut all) {
        if roles.contains(&ItemName) {
            roles.remove(&Term);
        }
        roles.extend(is_short_name_part(column).then_some(NamePart));
        if lists_others && column.key.is_none() && matters(OtherPerson, column) {
            *roles = [OtherPerson].into();
        }
    }
    all
}

/// Whether a role would have an effect on such a column. A person need not read the others.
fn matters(role: ClinicalRole, column: &Column) -> bool {
    let is_personal = column.kind.is_some_and(is_personal);
    let is_event = column.kind == Some(Kind::EventDate);
    match role {
        OtherPerson => is_personal,
        Test | Diagnosis | Range | Remark | Allergy | Time => !is_personal && !is_event,
        Term | Code | StandardCode => !is_event && (!is_personal || column.key.is_some()),
        _ => true,
    }
}
