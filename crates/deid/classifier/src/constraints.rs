//! The keys that a database declares.
//!
//! A constraint says that columns join, not that they identify anybody: diagnosis codes reference
//! their vocabulary too. So the referenced table decides whether they get pseudonyms.

use std::collections::{BTreeMap, BTreeSet};

use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::ValueType;
use medveil_schema::evidence::Clue;
use medveil_schema::header::compact;

use crate::draft::{Draft, Field, Origin, is_record_number};
use crate::keys::{Place, entity};

/// The primary and foreign keys of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Constraints {
    /// The name by which other tables reference it.
    pub table: String,
    /// The columns of the primary key.
    pub primary: Vec<String>,
    /// For each column of a foreign key, the referenced table and column.
    pub foreign: BTreeMap<String, (String, String)>,
}

/// Names the keys of constrained columns, before the others are inferred. `by_file` has the
/// constraints of the tables that come from a database.
pub(crate) fn apply(by_file: &BTreeMap<String, Constraints>, tables: &mut [Draft]) {
    let constrained = |(table, draft): (usize, &Draft)| {
        by_file.get(&draft.table.file).map(|own| (own.table.as_str(), (table, own)))
    };
    let by_name: BTreeMap<_, _> = tables.iter().enumerate().filter_map(constrained).collect();
    let place = |name: &str, column: &str| -> Option<Place> {
        let (table, _) = *by_name.get(name)?;
        Some((table, tables[table].position(column)?))
    };
    let mut primaries: Vec<Place> = Vec::new();
    let mut parents: BTreeMap<Place, Place> = BTreeMap::new();
    for (name, (_, own)) in &by_name {
        if let [column] = &own.primary[..] {
            primaries.extend(place(name, column));
        }
        for (column, (parent, referenced)) in &own.foreign {
            parents.extend(place(name, column).zip(place(parent, referenced)));
        }
    }
    for primary in primaries.into_iter().filter(|primary| !parents.contains_key(primary)) {
        mark_primary(primary, &parents, tables);
    }
    // The keys that the foreign keys of each name have joined.
    let mut joined: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for child in parents.keys().copied() {
        let name = key_name(child, tables);
        joined.entry(name).or_default().extend(join(child, root(child, &parents), tables));
    }
    // Views and queries have no constraints. Their columns follow the foreign keys of their name.
    for field in tables.iter_mut().flat_map(|draft| &mut draft.fields) {
        let column = &mut field.verdict.column;
        let is_open = field.origin == Origin::Inferred && column.key.is_none() && !column.primary;
        if let Some(keys) = joined.get(&compact(&column.name))
            && keys.len() == 1
            && is_open
        {
            column.key = keys.first().cloned();
            let kind = column.kind.filter(|kind| kind.class() == Class::DirectIdentifier);
            (column.value_type, column.kind) = (ValueType::Code, kind.or(Some(Kind::UniqueId)));
        }
    }
}

fn mark_primary((table, at): Place, parents: &BTreeMap<Place, Place>, tables: &mut [Draft]) {
    // If `visits` references `people.serial`, its own `serial` is another key.
    let name = key_name((table, at), tables);
    let mut referenced = parents.range((table, 0)..(table + 1, 0)).map(|(_, parent)| *parent);
    let is_namesake = referenced.any(|(parent, column)| {
        parent != table && compact(&tables[parent].fields[column].verdict.column.name) == name
    });
    let (is_personal, entity) = (is_personal(&tables[table]), entity(&tables[table]));
    let Field { verdict, header, origin: Origin::Inferred, .. } = &mut tables[table].fields[at]
    else {
        return;
    };
    if is_personal && verdict.column.kind.is_none() && !header.is_code() {
        verdict.revise(ValueType::Code, Some(Kind::UniqueId), &[Clue::Constraint]);
    }
    if is_record_number(verdict.column.kind) {
        verdict.column.primary = true;
        verdict.column.key = is_namesake.then(|| entity + &name);
    }
}

/// Gives a foreign key the key of the column that it references, if that is an identifier.
fn join(child: Place, parent: Place, tables: &mut [Draft]) -> Option<String> {
    let (key, is_personal) = (key_name(parent, tables), is_personal(&tables[parent.0]));
    let referenced = tables[parent.0].fields[parent.1].verdict.clone();
    let kind = referenced.column.kind.filter(|kind| kind.class() == Class::DirectIdentifier)?;
    let Field { verdict, origin, .. } = &mut tables[child.0].fields[child.1];
    let own = verdict.column.kind;
    // A pseudonym of a district would escape the risk figures, yet its list would reveal it.
    let describes = matches!(own.map(Kind::class), Some(Class::QuasiIdentifier | Class::Sensitive));
    if *origin != Origin::Inferred || describes && !is_personal {
        return None;
    }
    let are_numbers = is_record_number(own) && is_record_number(Some(kind));
    verdict.revise(
        ValueType::Code,
        if are_numbers { own } else { Some(kind) },
        &[Clue::Constraint],
    );
    verdict.if_shared = referenced.if_shared.filter(|_| !is_personal);
    verdict.column.key = Some(key.clone());
    Some(key)
}

/// The end of a chain of references, or the first column of the cycle that it runs into.
fn root(start: Place, parents: &BTreeMap<Place, Place>) -> Place {
    let mut chain = vec![start];
    while let Some(next) = chain.last().and_then(|last| parents.get(last)) {
        if let Some(cycle) = chain.iter().position(|seen| seen == next) {
            return chain.drain(cycle..).min().unwrap_or(start);
        }
        chain.push(*next);
    }
    chain.pop().unwrap_or(start)
}

/// The name under which inference will list a column's key.
fn key_name((table, at): Place, tables: &[Draft]) -> String {
    let Field { verdict, header, .. } = &tables[table].fields[at];
    let entity = if header.is_generic() { entity(&tables[table]) } else { String::new() };
    let column = &verdict.column;
    column.key.clone().unwrap_or_else(|| compact(&format!("{entity} {}", column.name)))
}

/// Whether a table lists people or events, rather than codes.
fn is_personal(draft: &Draft) -> bool {
    draft.fields.iter().map(|field| &field.verdict.column).any(|column| {
        column.is_date()
            || matches!(column.kind, Some(Kind::Age | Kind::PatientId | Kind::MedicalRecordNumber))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_columns_of_a_cycle_have_the_same_root() {
        let parents = BTreeMap::from([((0, 0), (2, 0)), ((2, 0), (1, 0)), ((1, 0), (2, 0))]);
        assert!(parents.keys().all(|start| root(*start, &parents) == (1, 0)));
    }
}
