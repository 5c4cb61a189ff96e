//! Finds the patient's key, and each table's path to it.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use medveil_identifiers::kind::{Class, Kind};

use crate::draft::{Draft, Field, Origin};
use crate::header::compact;
use crate::keys::{Key, Keys};
use crate::model::ValueType;
use crate::sample::{Map, Sample, determines};

/// Links every table that has a path to a patient, and marks the reference tables.
pub(crate) fn link(tables: &mut [Draft], keys: &Keys) {
    let mut candidates: Vec<_> =
        keys.keys.iter().filter_map(|key| Some((rank(key, tables)?, key))).collect();
    candidates.sort_by_key(|(rank, _)| *rank);
    // A later candidate serves only the tables that no path reaches.
    for (_, key) in candidates {
        let mut members = key.members.clone();
        members.sort_by_cached_key(|(table, at)| {
            let Field { verdict, values, .. } = &tables[*table].fields[*at];
            (values.sample.distinct() == 0, verdict.column.kind != Some(key.kind))
        });
        let mut is_used = false;
        for (table, at) in members {
            let draft = &mut tables[table];
            if is_open(draft) {
                draft.table.patient = Some(draft.fields[at].verdict.column.name.clone());
                draft.link = Some(at);
            }
            is_used |= draft.link == Some(at);
        }
        while is_used && tables.iter().any(is_open) && extend_paths(tables, keys) {}
    }
    for table in 0..tables.len() {
        if is_open(&tables[table]) && is_reference(table, tables, keys) {
            tables[table].table.reference = true;
        }
    }
    tables.iter_mut().for_each(mark_copies);
}

fn is_open(draft: &Draft) -> bool {
    draft.link.is_none() && !draft.table.reference
}

/// Why a key may be the patient's, the best reason first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    Declared,
    Standard,
    Name,
    Admission,
    Demographics,
    OnlyKey,
}

fn rank(key: &Key, tables: &[Draft]) -> Option<impl Ord + Copy + use<>> {
    const KINDS: [Kind; 3] = [Kind::PatientId, Kind::MedicalRecordNumber, Kind::CnResidentId];
    let any = |test: &dyn Fn(&Draft, usize) -> bool| {
        key.members.iter().any(|(table, at)| test(&tables[*table], *at))
    };
    let is_standard = |draft: &Draft, _| {
        let patient = draft.standard.and_then(|standard| standard.patient.as_deref());
        patient.is_some_and(|patient| compact(patient) == key.name)
    };
    let distinct = key.fields(tables).map(|field| field.values.sample.distinct()).max()?;
    let reason = if any(&|draft, at| draft.link == Some(at) && draft.table.through.is_none()) {
        Reason::Declared
    } else if distinct == 0 {
        return None;
    } else if any(&is_standard) {
        Reason::Standard
    } else if KINDS.contains(&key.kind) || key.names_patient() {
        Reason::Name
    } else if key.kind == Kind::InpatientNumber {
        Reason::Admission
    } else if key.kind == Kind::VisitNumber || key.header.names_provider() {
        return None;
    } else if any(&identifies_people) {
        Reason::Demographics
    } else if any(&is_only_key) {
        Reason::OnlyKey
    } else {
        return None;
    };
    // Of the keys that fix sex and birth, the coarsest is the person's; others are stays.
    let size = if reason == Reason::Demographics { distinct } else { 0 };
    let kind = KINDS.iter().position(|kind| *kind == key.kind).unwrap_or(KINDS.len());
    let reach = key.members.chunk_by(|a, b| a.0 == b.0).count();
    Some((reason, size, Reverse(reach), kind, key.members[0]))
}

/// Whether a column is the key of the people whom its table describes.
fn identifies_people(draft: &Draft, at: usize) -> bool {
    let field = &draft.fields[at];
    let has = |kinds: [Kind; 2]| {
        let fields = draft.fields.iter();
        fields.filter(move |other| other.verdict.column.kind.is_some_and(|k| kinds.contains(&k)))
    };
    field.origin != Origin::Standard
        && !field.header.numbers_rows()
        && field.rows.iter().flatten().count() * 10 >= field.rows.len() * 9
        && field.values.sample.distinct() * 20 >= field.rows.len() as u64
        && has([Kind::BirthDate, Kind::Age]).next().is_some()
        && has([Kind::BirthDate, Kind::Sex]).all(|fact| determines(&field.rows, &fact.rows, 97))
}

/// Whether a column is called `id` and repeats, as in a long table of measurements.
fn is_only_key(draft: &Draft, at: usize) -> bool {
    let Field { header, values, .. } = &draft.fields[at];
    header.is_generic() && !header.numbers_rows() && !values.is_unique
}

/// Links the tables that are one join away from a linked one. Returns whether there were any.
fn extend_paths(tables: &mut [Draft], keys: &Keys) -> bool {
    let mut parents: Map<usize, Option<Sample<()>>> = Map::default();
    let mut found = Vec::new();
    for (table, draft) in tables.iter().enumerate().filter(|(_, draft)| is_open(draft)) {
        let coverage = |(at, field): (usize, &Field)| {
            let key = keys.index((table, at))?;
            let parent = parents.entry(key).or_insert_with(|| owned(&keys.keys[key], tables));
            let (found, compared) = field.values.sample.found_in(parent.as_ref()?);
            let filled = field.rows.iter().flatten().count();
            let rows = (filled * found).checked_div(compared).unwrap_or(filled);
            // A number of patients serves better by itself than through a partial list.
            let needed = if keys.keys[key].names_patient() { filled / 2 } else { 0 };
            (rows > needed).then_some((rows, Reverse(at)))
        };
        let best = draft.fields.iter().enumerate().filter_map(coverage).max();
        found.extend(best.map(|(_, Reverse(at))| (table, at)));
    }
    for (table, at) in &found {
        let draft = &mut tables[*table];
        draft.table.through = Some(draft.fields[*at].verdict.column.name.clone());
        draft.link = Some(*at);
    }
    !found.is_empty()
}

/// The values of a key in the linked tables, if each belongs to one patient.
fn owned(key: &Key, tables: &[Draft]) -> Option<Sample<()>> {
    if key.header.names_provider() || key.header.names_category() {
        return None;
    }
    let mut values = Sample::new(4096);
    for (table, at) in &key.members {
        let (draft, field) = (&tables[*table], &tables[*table].fields[*at]);
        let Some(link) = draft.link.filter(|_| field.rows.iter().any(Option::is_some)) else {
            continue;
        };
        if determines(&field.rows, &draft.fields[link].rows, 90) {
            values.merge(&field.values.sample);
        } else if draft.table.through.is_none() {
            return None;
        }
    }
    (values.distinct() > 0).then_some(values)
}

/// Whether a table without patients lists codes, staff or places that other tables use.
fn is_reference(table: usize, tables: &[Draft], keys: &Keys) -> bool {
    let draft = &tables[table];
    let is_personal = |field: &Field| {
        let column = &field.verdict.column;
        (column.is_date() || column.kind == Some(Kind::Age)) && field.values.sample.distinct() > 0
    };
    let kinds = || draft.fields.iter().filter_map(|field| field.verdict.column.kind);
    let is_code_list = tables.len() > 1
        && draft.fields.iter().any(|field| field.header.is_description())
        && !kinds().any(|kind| kind == Kind::PersonName || kind.class() == Class::QuasiIdentifier);
    let is_listed = |(at, field): (usize, &Field)| match keys.index((table, at)) {
        Some(key) => {
            let Key { header, members, .. } = &keys.keys[key];
            field.values.is_unique
                && (header.names_provider() || header.names_category())
                && members.iter().any(|(other, _)| tables[*other].link.is_some())
        }
        None => {
            is_code_list
                && field.header.is_code()
                && field.rows.iter().collect::<BTreeSet<_>>().len() * 10 >= field.rows.len() * 9
        }
    };
    draft.fields.iter().any(|field| field.verdict.column.value_type == ValueType::Public)
        || !draft.fields.iter().any(is_personal) && draft.fields.iter().enumerate().any(is_listed)
}

/// An unknown column that repeats the patient's number would undo its pseudonym.
fn mark_copies(draft: &mut Draft) {
    let Some(link) = draft.link else { return };
    for at in 0..draft.fields.len() {
        let field = &draft.fields[at];
        if field.origin == Origin::Inferred
            && field.verdict.column.kind.is_none()
            && field.values.sample.distinct() >= 10
            && field.rows == draft.fields[link].rows
        {
            draft.fields[at].verdict.set(ValueType::Code, Some(Kind::UniqueId));
        }
    }
}
