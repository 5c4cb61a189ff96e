//! Finds the columns that hold another patient's number: a mother, a donor, a merged record.
//!
//! Left as study content, such a column releases real numbers. As a key of its own, it no longer
//! joins. So it becomes a member of the patient's key. Long numbers of visits are found likewise.

use medveil_identifiers::kind::Kind;
use medveil_schema::ValueType;
use medveil_schema::evidence::Clue;

use super::words::{lists, words};
use crate::draft::{Draft, Field, Origin, is_record_number};
use crate::keys::{Key, Keys, Place};

pub(super) fn adopt(tables: &mut [Draft], keys: Keys) -> Keys {
    let patients: Vec<usize> =
        (0..keys.keys.len()).filter(|at| keys.keys[*at].is_patient(tables)).collect();
    // The numbers of visits and cases, where they are too long to be anything else.
    let is_long = |field: &Field| {
        field.verdict.if_shared.is_none()
            && field.verdict.grounds.clues != [Clue::Rare]
            && field.values.range.is_some_and(|(low, _)| low >= 100_000)
    };
    let episodes: Vec<usize> = (0..keys.keys.len())
        .filter(|at| {
            is_record_number(Some(keys.keys[*at].kind))
                && keys.keys[*at].fields(tables).any(is_long)
        })
        .collect();
    let mut moves: Vec<(Place, usize)> = Vec::new();
    let mut suspects: Vec<Place> = Vec::new();
    for (table, draft) in tables.iter().enumerate().filter(|(_, draft)| !draft.table.reference) {
        for (at, field) in draft.fields.iter().enumerate() {
            let own = keys.index((table, at)).map(|key| &keys.keys[key]);
            if !is_open(field, own, tables) || draft.link == Some(at) && !names_relative(field) {
                continue;
            }
            let is_other = |key: &&usize| keys.index((table, at)) != Some(**key);
            let is_loose = own.is_none() || field.verdict.if_shared.is_some();
            let has_long_numbers =
                is_loose && field.values.range.is_some_and(|(low, _)| low >= 100_000);
            let episodes = episodes.iter().filter(|_| has_long_numbers);
            let mut candidates = patients.iter().chain(episodes).filter(is_other);
            let Some(key) = candidates.find(|key| includes(&keys.keys[**key], field)) else {
                continue;
            };
            if names_relative(field) || is_loose && is_no_accident(&keys.keys[*key], field, tables)
            {
                moves.push(((table, at), *key));
            } else if own.is_none()
                && field.values.is_unique
                && field.values.sample.distinct() >= 10
            {
                suspects.push((table, at));
            }
        }
    }
    for (table, at) in suspects {
        let runner_up =
            ((ValueType::Code, Some(Kind::UniqueId)), vec![Clue::Possible, Clue::Neighbours]);
        tables[table].fields[at].verdict.grounds.runner_up = Some(runner_up);
    }
    let former: Vec<Option<usize>> = moves.iter().map(|(place, _)| keys.index(*place)).collect();
    let mut keys = keys.keys;
    for ((place, key), former) in moves.into_iter().zip(former) {
        // Two patient keys may each include the other.
        if keys[key].members.is_empty() {
            continue;
        }
        former
            .into_iter()
            .for_each(|former| keys[former].members.retain(|member| *member != place));
        keys[key].members.push(place);
        keys[key].members.sort_unstable();
        let verdict = &mut tables[place.0].fields[place.1].verdict;
        verdict.revise(ValueType::Code, Some(Kind::UniqueId), &[Clue::Included]);
    }
    Keys::new(keys)
}

/// Whether a column is study content, or a key that references no table.
fn is_open(field: &Field, key: Option<&Key>, tables: &[Draft]) -> bool {
    let is_free = |key: &Key| {
        key.kind == Kind::UniqueId
            && key.fields(tables).all(|other| other.header.joined == field.header.joined)
            && (!field.header.is_generic() || field.header.is_code())
    };
    field.origin == Origin::Inferred
        && field.verdict.grounds.clues != [Clue::CodeList]
        && key.map_or(field.verdict.column.kind.is_none(), is_free)
}

fn includes(key: &Key, field: &Field) -> bool {
    let (found, compared) = field.values.sample.found_in(&key.values);
    // A relative may be missing from the extract, and `0` may stand for none.
    let needed = if names_relative(field) { 6 } else { 9 };
    found > 0 && found * 10 >= compared * needed
}

/// Whether the header says whose number it is, and nothing else: `mother_id`, `merged_into`.
fn names_relative(field: &Field) -> bool {
    let (header, words) = (&field.header, words());
    let is_relative = |word: &String| lists(&words.relative, word);
    let is_beside = |word: &String| {
        [&words.beside_relative, &header.roles.key, &header.roles.number]
            .iter()
            .any(|list| lists(list, word))
    };
    // Under a bare `twin` or `mother`, a few small numbers are answers.
    let is_varied = field.values.range.is_none_or(|(_, high)| high > 9)
        && field.values.sample.distinct() > 2
        || field.values.range.is_some_and(|(low, _)| low >= 100)
        || header.is_key();
    let is_named = lists(&words.relative, header.stem())
        || header.words.iter().any(is_relative)
            && header.words.iter().all(|word| is_relative(word) || is_beside(word));
    is_named && is_varied
}

/// Whether a measurement would hardly fall among these numbers: they are sparse, or lie in a narrow
/// band far from zero.
fn is_no_accident(key: &Key, field: &Field, tables: &[Draft]) -> bool {
    let ranges = key.fields(tables).filter_map(|member| member.values.range);
    let range = ranges.reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)));
    let distinct = field.values.sample.distinct();
    let is_round = |value: &str| value.ends_with("00") || value.ends_with("50");
    match range.zip(field.values.range) {
        _ if field.glimpse.all(is_round) => false,
        Some(((low, high), (own_low, _))) => {
            let is_sparse = high - low > 5 * u128::from(key.values.distinct());
            low >= 1000 && high - low < low / 2 && distinct >= 2
                || is_sparse && own_low >= 1000 && distinct >= 3
        }
        None => {
            let is_number =
                |value: &str| medveil_schema::text::count_digits(value) >= 2 && value.len() >= 4;
            field.glimpse.all(is_number)
        }
    }
}
