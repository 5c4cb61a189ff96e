//! Finds the patient's key, and each table's path to it.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::ValueType;
use medveil_schema::evidence::{Clue, Topic};
use medveil_schema::header::compact;
use medveil_schema::model::table_name;
use medveil_schema::sample::{Map, Sample, determines};

use super::words::words;
use crate::draft::{Draft, Field, Origin};
use crate::keys::{Key, Keys, Place};

/// Links every table that has a path to a patient.
pub(super) fn link(tables: &mut [Draft], keys: &Keys) {
    let mut candidates: Vec<_> =
        keys.keys.iter().filter_map(|key| Some((rank(key, tables)?, key))).collect();
    candidates.sort_by_key(|(rank, _)| *rank);
    // A later candidate serves only the tables that no path reaches.
    for ((reason, ..), key) in candidates {
        // A guess from a table that has found its patient by now would only mislead others.
        let is_witness = |(table, at): &(usize, usize)| {
            let draft = &tables[*table];
            is_open(draft) && (identifies_people(draft, *at) || is_only_key(draft, *at))
        };
        if reason >= Reason::Demographics && !key.members.iter().any(is_witness) {
            continue;
        }
        let mut members = key.members.clone();
        members.sort_by_cached_key(|(table, at)| {
            let Field { verdict, values, header, .. } = &tables[*table].fields[*at];
            let is_relative = header.has(&words().relative) && !header.names_patient();
            (values.sample.distinct() == 0, verdict.column.kind != Some(key.kind), is_relative)
        });
        let mut is_used = false;
        for (table, at) in members {
            let draft = &mut tables[table];
            if is_open(draft) {
                draft.table.patient = Some(draft.fields[at].verdict.column.name.clone());
                draft.link = Some(at);
                if reason >= Reason::Demographics {
                    let reservation = (Topic::Patient, Clue::Neighbours, 65);
                    draft.fields[at].verdict.grounds.reservation = Some(reservation);
                }
            }
            is_used |= draft.link == Some(at);
        }
        while is_used && tables.iter().any(is_open) && extend_paths(tables, keys) {}
    }
}

/// Marks the reference tables, and draws what follows from each table's patient.
pub(super) fn complete(tables: &mut [Draft], keys: &Keys) {
    for table in 0..tables.len() {
        if is_open(&tables[table]) && is_reference(table, tables, keys) {
            tables[table].table.reference = true;
        }
    }
    // Thousands of tables may share a key, and finding its primary column reads them all.
    let has_primary = Vec::from_iter(keys.keys.iter().map(|key| key.primary(tables).is_some()));
    for (table, draft) in tables.iter_mut().enumerate() {
        let key = draft.link.and_then(|link| keys.index((table, link)));
        let is_listed = key.is_some_and(|key| has_primary[key]);
        mark_copies(draft);
        super::sites::question(draft, is_listed);
        date_ages(draft);
    }
}

pub(super) fn is_open(draft: &Draft) -> bool {
    draft.link.is_none() && !draft.table.reference && draft.table.confirmed_by.is_none()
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

/// The reason, then what decides among keys with the same reason.
type Rank = (Reason, u64, Reverse<usize>, usize, Place);

fn rank(key: &Key, tables: &[Draft]) -> Option<Rank> {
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
pub(super) fn identifies_people(draft: &Draft, at: usize) -> bool {
    let field = &draft.fields[at];
    let has = |kinds: [Kind; 2]| {
        let fields = draft.fields.iter();
        fields.filter(move |other| other.verdict.column.kind.is_some_and(|k| kinds.contains(&k)))
    };
    field.origin != Origin::Standard
        && !lists_staff(draft)
        && !field.header.numbers_rows()
        && field.rows.iter().flatten().count() * 10 >= field.rows.len() * 9
        && field.values.sample.distinct() * 20 >= field.rows.len() as u64
        && has([Kind::BirthDate, Kind::Age]).next().is_some()
        && has([Kind::BirthDate, Kind::Sex]).all(|fact| determines(&field.rows, &fact.rows, 97))
}

/// Whether a table is named after staff, and after nothing else: `doctors`, `nurse_info`.
fn lists_staff(draft: &Draft) -> bool {
    let (table, words) = (super::header(table_name(&draft.table.file)), words());
    let mut fillers = words.table_filler.split_whitespace();
    let name = fillers.find_map(|end| table.joined.strip_suffix(end)).unwrap_or(&table.joined);
    words.staff.split_whitespace().any(|staff| name.trim_end_matches('s').ends_with(staff))
}

/// Whether a column is called `id` or `record_id` and repeats, as in a long table of measurements.
/// A file's name counts too.
fn is_only_key(draft: &Draft, at: usize) -> bool {
    if draft.is_file_name(at) {
        return true;
    }
    let Field { header, values, .. } = &draft.fields[at];
    // Two values do not stand for people who have a hundred ages.
    let outnumbers = |other: &Field| {
        matches!(other.verdict.column.kind, Some(Kind::BirthDate | Kind::Age))
            && values.sample.distinct() < 5
            && other.values.sample.distinct() > 10 * values.sample.distinct()
    };
    (header.is_generic() && !header.numbers_rows() && !header.is_code()
        || at == 0 && header.stem() == "record")
        && !values.is_unique
        && !draft.fields.iter().any(outnumbers)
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
            // And a table, such as a roster, is not one patient's because a visit references a row.
            let is_own = field.header.is_generic() && field.values.is_unique;
            let needed = if is_own || keys.keys[key].names_patient() { filled / 2 } else { 0 };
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
            draft.fields[at].verdict.revise(
                ValueType::Code,
                Some(Kind::UniqueId),
                &[Clue::Derived],
            );
        }
    }
}

/// Ties each age to the date on which it was taken, since any later date then implies an age.
fn date_ages(draft: &mut Draft) {
    let is_occasion = |field: &&Field| {
        let column = &field.verdict.column;
        column.kind == Some(Kind::EventDate)
            && medveil_schema::lifespans::has_year(column.value_type)
            && field.values.sample.distinct() > 0
    };
    let is_age = |field: &Field| field.verdict.column.kind == Some(Kind::Age);
    for at in 0..draft.fields.len() {
        let age = &draft.fields[at];
        if draft.link.is_none() || !is_age(age) || age.origin == Origin::Declared {
            continue;
        }
        // `age_at_diagnosis` belongs to `diagnosis_date`; a plain `age` to the first event.
        let rank = |date: &&Field| {
            let is_shared = |word: &String| word.len() > 3 && date.header.joined.contains(word);
            let is_late =
                date.header.has(&words().late_date) || date.header.has(&words().housekeeping);
            (!age.header.words.iter().any(is_shared), is_late)
        };
        let date = draft.fields.iter().filter(is_occasion).min_by_key(rank);
        let date = date.map(|date| date.verdict.column.name.clone());
        let column = &mut draft.fields[at].verdict.column;
        column.at = column.at.take().or(date);
    }
}
