//! Recognises the tables that list drugs, departments or types. Their keys identify nobody, so they
//! stay as they are, and their entries say what the values of an attribute table are.

use std::collections::{BTreeMap, BTreeSet};

use medveil_identifiers::kind::{Class, Kind};
use medveil_identifiers::name;
use medveil_schema::ValueType;
use medveil_schema::evidence::{Clue, Topic};
use medveil_schema::header::compact;
use medveil_schema::model::{Column, table_name};

use super::weigh::is_identifying;
use super::words::words;
use crate::draft::{Draft, Field, Origin, Verdict, is_record_number};
use crate::keys::{Key, Keys};

/// Whether a table has a name for each of its rows, and nothing about people or their events.
pub(super) fn is_list(draft: &Draft, is_referenced: bool) -> bool {
    let (table, words) = (super::header(table_name(&draft.table.file)), words());
    let is_personal = |field: &Field| match field.verdict.column.kind {
        _ if field.values.sample.distinct() == 0 => false,
        Some(Kind::EventDate) => !field.header.has(&words.housekeeping),
        Some(Kind::PersonName) => {
            !field.header.has(&words.housekeeping) && !field.header.ends("by")
        }
        Some(Kind::UniqueId) => field.header.names_patient(),
        Some(Kind::Employer | Kind::Url) | None => false,
        Some(kind) => is_identifying(kind),
    };
    let names_rows = |field: &Field| {
        let is_name = |value: &str| !value.is_ascii() && name::whole(value).is_some();
        (field.header.is_description() || medveil_detect::names_values(&field.verdict.column.name))
            && field.rows.iter().flatten().collect::<BTreeSet<_>>().len() * 10
                >= field.rows.len() * 3
            && field.glimpse.percent(is_name) < 60
    };
    // A list may have a remark. Several notes in a row are somebody's history.
    let notes =
        draft.fields.iter().filter(|field| is_note(field) && field.values.sample.distinct() > 0);
    let names_list = table.has(&words.code_list) || has_templates(draft);
    let names_people = table.names_provider()
        || !names_list
            && (table.has(&table.roles.patient)
                || table.ends(&table.roles.entity) && !table.ends("item"));
    draft.standard.is_none()
        && draft.link.is_none()
        && (is_referenced || names_list)
        && !names_people
        && (notes.count() <= 1 || has_templates(draft))
        && !draft.fields.iter().any(is_personal)
        && draft.fields.iter().any(names_rows)
}

/// Whether a table has the texts from which staff start a record.
fn has_templates(draft: &Draft) -> bool {
    super::header(table_name(&draft.table.file)).ends(&words().template)
}

/// Marks the code lists, and turns their keys into plain codes. Returns the other keys.
pub(super) fn release_keys(tables: &mut [Draft], keys: Keys) -> Keys {
    let homes: Vec<Option<usize>> =
        keys.keys.iter().map(|key| key.primary(tables).map(|(table, _)| table)).collect();
    let is_code = |key: &Key, table: usize| {
        let is_referenced = key.members.iter().any(|(other, _)| *other != table);
        let is_own = |(home, at): &(usize, usize)| {
            let field = &tables[*home].fields[*at];
            *home == table && (*at == 0 || field.header.is_generic())
        };
        key.kind == Kind::UniqueId
            && key.origin(tables) == Origin::Inferred
            && key.members.iter().any(is_own)
            && !key.fields(tables).any(|f| f.header.names_patient() || f.header.names_provider())
            && is_list(&tables[table], is_referenced)
    };
    let mut lists: BTreeMap<usize, usize> = (keys.keys.iter().zip(&homes).enumerate())
        .filter_map(|(at, (key, home))| Some((at, home.filter(|home| is_code(key, *home))?)))
        .collect();
    // A table that references a visit or a patient holds records, however it names them.
    let is_dated = |table: usize| {
        let is_event = |field: &Field| {
            field.verdict.column.is_date() && !field.header.has(&words().housekeeping)
                || field.header.names_patient()
        };
        tables[table].fields.iter().any(is_event)
    };
    lists.retain(|own, table| {
        let others = (0..tables[*table].fields.len()).filter_map(|at| keys.index((*table, at)));
        let mut others = others.filter(|key| key != own);
        !others.any(|key| {
            !keys.keys[key].header.names_provider()
                && homes[key].is_some_and(|home| home != *table && is_dated(home))
        })
    });
    let mut keys = keys.keys;
    for (key, list) in lists {
        for (table, at) in std::mem::take(&mut keys[key].members) {
            let verdict = &mut tables[table].fields[at].verdict;
            verdict.revise(ValueType::Code, None, &[Clue::CodeList]);
            (verdict.column.key, verdict.column.primary) = (None, false);
        }
        tables[list].table.reference = true;
        let name = table_name(&tables[list].table.file);
        let lists_drugs = medveil_detect::header_kind(name) == Some(Kind::Drug);
        let has_templates = has_templates(&tables[list]);
        for (at, field) in tables[list].fields.iter_mut().enumerate() {
            keep_terms(field, lists_drugs);
            let Column { kind, value_type, .. } = field.verdict.column;
            let is_text = kind == Some(Kind::FreeText)
                || value_type == ValueType::Mixed && !kind.is_some_and(is_identifying);
            if has_templates && is_text && field.origin == Origin::Inferred {
                // A template may have been saved from a patient's record.
                field.verdict.revise(ValueType::Narrative, None, &[Clue::CodeList]);
            }
            if field.verdict.grounds.clues == [Clue::CodeList] {
                keys.iter_mut().for_each(|key| key.members.retain(|member| *member != (list, at)));
            }
        }
    }
    // A type or class that only code lists use is a code, wherever its own list is.
    for key in &mut keys {
        let is_code = |(table, at): &(usize, usize)| {
            let field = &tables[*table].fields[*at];
            tables[*table].table.reference
                && field.origin == Origin::Inferred
                && field.header.names_category()
                && field.verdict.if_shared.is_some()
        };
        if key.members.iter().all(is_code) {
            for (table, at) in std::mem::take(&mut key.members) {
                tables[table].fields[at].verdict.revise(ValueType::Code, None, &[Clue::CodeList]);
            }
        }
    }
    Keys::new(keys)
}

/// Keeps the terms of the tables that describe things: they lead to no patient, although other
/// tables do, and have nothing about a person. Each entry of such a table is rare by nature.
pub(super) fn keep_terms_of_things(tables: &mut [Draft]) {
    let is_personal = |field: &Field| {
        let is_other = |kind| matches!(kind, Kind::UniqueId | Kind::EventDate | Kind::Employer);
        field.verdict.column.kind.is_some_and(|kind| is_identifying(kind) && !is_other(kind))
    };
    if tables.iter().all(|draft| draft.link.is_none()) {
        return;
    }
    let is_thing =
        |draft: &&mut Draft| draft.link.is_none() && !draft.fields.iter().any(is_personal);
    for field in tables.iter_mut().filter(is_thing).flat_map(|draft| &mut draft.fields) {
        let Field { verdict, header, origin: Origin::Inferred, glimpse: values, .. } = field else {
            continue;
        };
        if verdict.column.kind != Some(Kind::FreeText) || verdict.grounds.clues != [Clue::Rare] {
            continue;
        }
        if header.has(&words().maker) {
            verdict.revise(ValueType::Category, None, &[Clue::CodeList]);
        } else if values.percent(medveil_schema::text::has_finding) <= 10 {
            verdict.revise(ValueType::Narrative, None, &[Clue::Unrecognised]);
        }
    }
}

/// The names and specifications in a code list are terms, although each occurs once.
fn keep_terms(field: &mut Field, lists_drugs: bool) {
    if field.origin != Origin::Inferred {
        return;
    }
    let is_note = is_note(field);
    let Field { verdict, header, .. } = field;
    match verdict.column.kind {
        _ if is_note => verdict.if_shared = None,
        // Many herbs would pass for the names of people.
        None | Some(Kind::FreeText) if lists_drugs && header.is_description() => {
            verdict.revise(ValueType::Category, Some(Kind::Drug), &[Clue::CodeList]);
        }
        Some(Kind::FreeText) => verdict.revise(ValueType::Category, None, &[Clue::CodeList]),
        Some(Kind::UniqueId) if header.is_code() && header.is_generic() => {
            verdict.revise(ValueType::Code, None, &[Clue::CodeList]);
        }
        _ => {}
    }
}

/// Whether a column has sentences or is named as a note, and is not the name of an entry.
fn is_note(field: &Field) -> bool {
    let Verdict { column, grounds, .. } = &field.verdict;
    column.kind == Some(Kind::FreeText)
        && grounds.clues != [Clue::Rare]
        && !field.header.is_description()
}

/// Tells each column of results what the codes beside it stand for, where a lookup table names an
/// identifying item.
pub(super) fn resolve_items(tables: &mut [Draft], keys: &Keys) {
    let lookups: Vec<usize> =
        (0..tables.len()).filter(|at| !tables[*at].items.is_empty()).collect();
    for table in 0..tables.len() {
        let is_open = |field: &Field| {
            let column = &field.verdict.column;
            // OMOP's `unit_source_value` is the source's code, and no result.
            let is_source_code = column.value_type == ValueType::Code
                || field.header.ends("sourcevalue") && !field.header.joined.starts_with("value");
            field.origin != Origin::Declared
                && !is_source_code
                && (field.header.is_result() || medveil_detect::holds_values(&column.name))
                && column
                    .kind
                    .is_none_or(|kind| matches!(kind.class(), Class::Sensitive | Class::Other))
        };
        let fields = &tables[table].fields;
        let results: Vec<usize> = (0..fields.len()).filter(|at| is_open(&fields[*at])).collect();
        if results.is_empty() {
            continue;
        }
        let items = (0..fields.len()).map(|at| (at, items((table, at), &lookups, tables, keys)));
        let best =
            items.filter(|(_, items)| !items.is_empty()).max_by_key(|(_, items)| items.len());
        let best = best.map(|(at, items)| (fields[at].verdict.column.name.clone(), items));
        let has_codes = fields.iter().any(|field| {
            field.header.names_category() && is_record_number(field.verdict.column.kind)
        });
        for at in results {
            let Field { verdict, glimpse, .. } = &mut tables[table].fields[at];
            let has_words = glimpse.percent(medveil_schema::text::is_measurement) < 80
                && glimpse.values.distinct() > 0;
            match &best {
                Some((codes, items)) => {
                    verdict.column.of = Some(codes.clone());
                    verdict.column.items.extend(items.clone());
                }
                None if has_codes && has_words && verdict.column.of.is_none() => {
                    verdict.grounds.reservation = Some((Topic::Kind, Clue::UnknownItems, 55));
                }
                None => {}
            }
        }
    }
}

/// The identifying items among the codes of a column, from the tables that it references.
fn items(
    place: (usize, usize),
    lookups: &[usize],
    tables: &[Draft],
    keys: &Keys,
) -> BTreeMap<String, Kind> {
    let field = &tables[place.0].fields[place.1];
    let (key, name) = (keys.index(place), compact(&field.verdict.column.name));
    let mut found = BTreeMap::new();
    if !(field.header.is_key() || field.header.is_code()) || field.header.names_patient() {
        return found;
    }
    // The number of a visit is no item's code, whatever a diagnosis of that visit says.
    let numbers_visits = |(table, draft): (usize, &Draft)| {
        // In a few rows, the codes of items can all differ by chance.
        let is_own = |own: &Field| own.values.is_unique && own.values.sample.distinct() >= 20;
        let has = |kind| draft.fields.iter().any(|own| own.verdict.column.kind == Some(kind));
        // A patient column without a telling header is only found later.
        let has_patients =
            has(Kind::PatientId) || has(Kind::Sex) && (has(Kind::Age) || has(Kind::BirthDate));
        let mut fields = draft.fields.iter().enumerate();
        table != place.0
            && has_patients
            && fields.any(|(at, own)| is_own(own) && keys.index((table, at)) == key)
    };
    if key.is_some() && tables.iter().enumerate().any(numbers_visits) {
        return found;
    }
    for table in lookups.iter().copied().filter(|table| *table != place.0) {
        let list = &tables[table];
        let joins: Vec<bool> = (list.fields.iter().enumerate())
            .map(|(at, codes)| {
                key.is_some() && keys.index((table, at)) == key
                    || !field.header.is_generic() && compact(&codes.verdict.column.name) == name
                    || field.header.is_code()
                        && codes.header.is_code()
                        && codes.values.is_unique
                        && field.values.sample.found_in(&codes.values.sample).0 > 0
            })
            .collect();
        let is_used = |code: &str| field.values.sample.may_have(crate::profile::loose_hash(code));
        let used = list.items.iter().filter(|item| joins[item.column] && is_used(&item.code));
        found.extend(used.map(|item| (item.code.clone(), item.kind())));
    }
    found
}
