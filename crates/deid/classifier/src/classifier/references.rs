//! Finds the keys that join although their names differ.
//!
//! Running numbers are always included in each other, so inclusion alone proves nothing. It must
//! come with a name that points to the parent: `drug_id` references `his_drug_dict.id`, and at most
//! that one table.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use medveil_identifiers::kind::Kind;
use medveil_schema::ValueType;
use medveil_schema::evidence::Clue;
use medveil_schema::header::{Header, compact};
use medveil_schema::sample::Sample;

use super::code_lists;
use super::words::{lists, words};
use crate::draft::{Draft, Field, Origin, is_record_number};
use crate::keys::{Key, Place, by_values};

/// Makes a key of each kept column that has the name and the values of a key in another table.
/// Judged alone, a column with few or untidy values may pass for study content.
pub(super) fn adopt_namesakes(tables: &mut [Draft]) {
    let mut keys: BTreeMap<String, Sample<()>> = BTreeMap::new();
    for Field { verdict, header, values, .. } in tables.iter().flat_map(|draft| &draft.fields) {
        if is_record_number(verdict.column.kind)
            && verdict.if_shared.is_none()
            && !header.is_generic()
        {
            let key = keys.entry(compact(&verdict.column.name));
            key.or_insert_with(|| Sample::new(4096)).merge(&values.sample);
        }
    }
    for field in tables.iter_mut().flat_map(|draft| &mut draft.fields) {
        let is_kept = field.origin == Origin::Inferred
            && matches!(field.verdict.column.kind, None | Some(Kind::Measure));
        let Some(key) = keys.get(&compact(&field.verdict.column.name)) else { continue };
        let (found, compared) = field.values.sample.found_in(key);
        if is_kept && found > 0 && found * 3 >= compared {
            field.verdict.revise(ValueType::Code, Some(Kind::UniqueId), &[Clue::Included]);
        }
    }
}

/// Names the parts of a table that has lost its name after the foreign key that matches their `id`,
/// if neither has another match. The key must cover half of the rows, since any short run of
/// numbers is included in a longer one.
pub(super) fn name_renamed_tables(tables: &mut [Draft]) {
    let mut layouts: BTreeMap<Vec<&str>, (Vec<usize>, Sample<()>)> = BTreeMap::new();
    for (at, draft) in tables.iter().enumerate().filter(|(_, draft)| draft.is_nameless) {
        let Some(id) = draft.fields.iter().find(|field| is_own_id(field)) else { continue };
        let headers = draft.fields.iter().map(|field| field.verdict.column.name.as_str());
        let entry = layouts.entry(headers.collect());
        let (parts, ids) = entry.or_insert_with(|| (Vec::new(), Sample::new(4096)));
        if id.values.sample.found_in(ids).0 > 0 {
            // These may be different tables, and any of them the parent.
            return;
        }
        parts.push(at);
        ids.merge(&id.values.sample);
    }
    if layouts.is_empty() {
        return;
    }
    let mut matches: Vec<(String, Vec<usize>)> = Vec::new();
    for (name, values) in keys_without_table(tables) {
        for (parts, ids) in layouts.values() {
            let (found, compared) = values.found_in(ids);
            let is_included = found > 0 && found * 10 >= compared * 9;
            let is_own = tables[parts[0]].fields.iter().any(|field| stem_name(field) == name);
            if is_included && !is_own && values.distinct() * 2 >= ids.distinct() {
                matches.push((name.clone(), parts.clone()));
            }
        }
    }
    for (name, parts) in &matches {
        if matches.iter().filter(|other| other.0 == *name || other.1 == *parts).count() == 1 {
            for part in parts {
                tables[*part].name.clone_from(name);
                tables[*part].is_nameless = false;
            }
        }
    }
}

/// By stem, the values of each key that names no table and is unique in none.
fn keys_without_table(tables: &[Draft]) -> BTreeMap<String, Sample<()>> {
    let names = Vec::from_iter(tables.iter().map(|draft| super::header(&draft.name).words));
    let fields = tables.iter().flat_map(|draft| &draft.fields).filter(|field| {
        let stem = stem_words(&field.header);
        is_record_number(field.verdict.column.kind)
            && field.header.is_key()
            && !field.header.is_generic()
            && !stem.is_empty()
            && names.iter().all(|name| fit(&stem, name).is_none())
    });
    let (unique, foreign): (Vec<&Field>, Vec<&Field>) = fields.partition(|it| it.values.is_unique);
    let mut keys: BTreeMap<String, Sample<()>> = BTreeMap::new();
    for field in foreign {
        let values = keys.entry(stem_name(field)).or_insert_with(|| Sample::new(4096));
        values.merge(&field.values.sample);
    }
    for field in unique {
        keys.remove(&stem_name(field));
    }
    keys
}

fn stem_name(field: &Field) -> String {
    stem_words(&field.header).join("_")
}

fn is_own_id(Field { header, values, .. }: &Field) -> bool {
    header.is_generic() && !header.numbers_rows() && values.is_unique
}

/// The pairs of keys that join. Columns with several likely parents are added to `ambiguous`.
pub(super) fn pairs(
    keys: &[Key],
    tables: &[Draft],
    ambiguous: &mut Vec<Place>,
) -> Vec<(usize, usize)> {
    let parents = by_table_name(keys, tables, ambiguous);
    // The `id` of a table, or the `id` that a key references.
    let anchor = |at: usize| parents.get(&at).copied().or(own_table(&keys[at], tables).map(|_| at));
    let mut pairs = by_values(keys, tables);
    pairs.extend(parents.iter().map(|(child, parent)| (*child, *parent)));
    let agree = |(a, b): &(usize, usize)| {
        anchor(*a).zip(anchor(*b)).is_none_or(|(a, b)| a == b)
            || keys[*a].names_patient() && keys[*b].names_patient()
    };
    pairs.extend(by_stems(keys, tables).into_iter().filter(agree));
    pairs.extend(by_generic_name(keys, tables, &parents));
    pairs
}

/// The table in which this key is the unique column `id`.
fn own_table(key: &Key, tables: &[Draft]) -> Option<usize> {
    let is_id = |(table, at): &&Place| is_own_id(&tables[*table].fields[*at]);
    key.members.iter().find(is_id).map(|(table, _)| *table)
}

/// For each foreign key, the `id` of the table that its name points to.
fn by_table_name(
    keys: &[Key],
    tables: &[Draft],
    ambiguous: &mut Vec<Place>,
) -> BTreeMap<usize, usize> {
    let names: Vec<Vec<String>> =
        tables.iter().map(|draft| super::header(&draft.name).words).collect();
    let ids: Vec<(usize, usize)> =
        (0..keys.len()).filter_map(|at| Some((at, own_table(&keys[at], tables)?))).collect();
    let mut parents = BTreeMap::new();
    for (at, key) in keys.iter().enumerate().filter(|(_, key)| own_table(key, tables).is_none()) {
        let (home, column) = key.members[0];
        let stem = stem_words(&tables[home].fields[column].header);
        let rank = |(id, table): &(usize, usize)| {
            let is_own = *table == home && stem == ["parent"];
            let fit = if is_own { (1, true, Reverse(0)) } else { fit(&stem, &names[*table])? };
            // `patients` may have both a surrogate `id` and a `patient_id`.
            let is_rival = fit.0 == stem.len()
                && key
                    .members
                    .iter()
                    .any(|(t, c)| t == table && tables[*t].fields[*c].values.is_unique)
                && !is_own;
            // The sample of a long list may have none of a few values.
            let is_unsampled = key.values.found_in(&keys[*id].values).1 == 0;
            let is_included =
                key.is_within(&keys[*id]) || fit.1 && (is_unsampled || keys[*id].is_within(key));
            let kinship = names[*table].iter().filter(|word| names[home].contains(word)).count();
            (is_included && !is_rival).then_some(((fit, kinship), Reverse(*id)))
        };
        let mut ranked: Vec<_> = ids.iter().filter_map(rank).collect();
        ranked.sort_unstable();
        if let [.., (second, _), (best, _)] = ranked[..]
            && second == best
        {
            ambiguous.extend(&key.members);
        }
        parents.extend(ranked.last().map(|(_, Reverse(id))| (at, *id)));
    }
    parents
}

/// The words of a key's name, without its word for "id".
fn stem_words(header: &Header) -> Vec<&str> {
    let mut left = header.stem().len();
    let mut stem = Vec::new();
    for word in &header.words {
        let length = word.len().min(left);
        stem.extend((length > 0).then(|| &word[..length]));
        left -= length;
    }
    stem
}

/// How well a stem names a table: the number of last words that agree, whether the last is spelt
/// in full, and the number of the table's other words.
fn fit(stem: &[&str], table: &[String]) -> Option<(usize, bool, Reverse<usize>)> {
    let is_filler = |word: &&String| lists(&words().table_filler, singular(word));
    let fillers = table.iter().rev().take_while(is_filler).count();
    let fit = |table: &[String]| {
        let pairs = stem.iter().rev().zip(table.iter().rev()).enumerate();
        let agreeing =
            pairs.take_while(|(at, (short, long))| abbreviates(short, long, *at > 0)).count();
        let is_full = singular(stem.last()?) == singular(table.last()?);
        (agreeing > 0).then_some((agreeing, is_full, Reverse(table.len() - agreeing)))
    };
    (0..=fillers).filter_map(|dropped| fit(&table[..table.len() - dropped])).max()
}

/// Whether a word of a key stands for a word of a table's name: `cat` for `catalog`, `dept` for
/// `departments`, `药品` for `药品字典表`. A qualifier may be shorter than the main word.
fn abbreviates(short: &str, long: &str, is_qualifier: bool) -> bool {
    if !short.is_ascii() {
        let fillers = || words().table_filler.split_whitespace().filter(|word| !word.is_ascii());
        let mut core = long;
        while let Some(rest) = fillers().find_map(|filler| core.strip_suffix(filler)) {
            core = rest;
        }
        return core.chars().count() >= 2 && (short.ends_with(core) || core.ends_with(short));
    }
    let (short, long) = (singular(short), singular(long));
    let mut letters = long.chars();
    let is_contraction = short.len() == 4
        && long.get(..3) == short.get(..3)
        && (short == "dept" || !medveil_schema::text::is_common(short))
        && short.chars().all(|letter| letters.any(|other| other == letter));
    short == long
        || short.len() >= if is_qualifier { 2 } else { 3 }
            && long.starts_with(short)
            && long.len() <= 3 * short.len() + 1
        || short.len() >= 4 && long.ends_with(short) && !medveil_schema::text::is_common(long)
        || is_contraction
}

/// A word without the ending that its singular and plural differ in.
fn singular(word: &str) -> &str {
    let stem = ["ies", "y", "ses", "sis", "s"].iter().find_map(|end| word.strip_suffix(end));
    let is_listed = lists(&words().table_filler, word);
    stem.filter(|stem| stem.len() >= 3 && !is_listed).unwrap_or(word)
}

/// Pairs with related names and common values: `prior_visit_id` and `visit_id`, `enc` and
/// `encounter_id`, `pid` and `patient_no`.
fn by_stems(keys: &[Key], tables: &[Draft]) -> Vec<(usize, usize)> {
    let mut stems: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (at, key) in keys.iter().enumerate() {
        stems.entry(key.header.stem()).or_default().push(at);
    }
    let patients: Vec<usize> = (0..keys.len()).filter(|at| keys[*at].names_patient()).collect();
    let named = |stem: &str| stems.get(stem).filter(|_| stem.len() >= 3).into_iter().flatten();
    let mut pairs = Vec::new();
    for (at, key) in keys.iter().enumerate() {
        let stem = key.header.stem();
        let cuts = || stem.char_indices().skip(1).map(|(cut, _)| cut);
        // The `id` of a table is no role of another key.
        if own_table(key, tables).is_none() {
            let roles = cuts().flat_map(|cut| named(&stem[cut..]));
            pairs.extend(
                roles.filter(|other| key.is_within(&keys[**other])).map(|other| (at, *other)),
            );
        }
        // `drug_type_id` is no longer spelling of `drug_id`.
        let shorter = cuts().take(if key.header.names_category() { 0 } else { 4 });
        let synonyms = (shorter.flat_map(|cut| named(&stem[..cut])))
            .chain(named(stem))
            .chain(patients.iter().filter(|_| key.names_patient()));
        for other in synonyms.filter(|other| !key.shares_table(&keys[**other])) {
            if key.is_within(&keys[*other]) || keys[*other].is_within(key) {
                pairs.push((at, *other));
            }
        }
    }
    pairs
}

/// Pairs of columns called `id` that mean the same thing in each table, as in study exports.
fn by_generic_name(
    keys: &[Key],
    tables: &[Draft],
    parents: &BTreeMap<usize, usize>,
) -> Vec<(usize, usize)> {
    let is_candidate = |at: &usize| {
        let key = &keys[*at];
        let is_referenced = parents.values().any(|parent| parent == at);
        !key.header.names_provider()
            && key.members.iter().all(|(table, at)| {
                let draft = &tables[*table];
                let is_key = |field: &&Field| field.header.is_key();
                let Field { header, values, .. } = &draft.fields[*at];
                header.is_generic()
                    && !header.numbers_rows()
                    && (!values.is_unique || draft.fields.iter().filter(is_key).count() <= 1)
                    && !code_lists::is_list(draft, is_referenced)
            })
    };
    let candidates: Vec<usize> = (0..keys.len()).filter(is_candidate).collect();
    let Some(parent) = candidates.iter().copied().max_by_key(|at| keys[*at].values.distinct())
    else {
        return Vec::new();
    };
    // Where keys name their tables, as `patient_id` does, each table counts its own `id`.
    let is_named = |at: usize| parents.values().any(|named| *named == at);
    let is_own = |at: usize| {
        let is_twin = keys[parent].is_within(&keys[at]) && keys[at].values.distinct() >= 10;
        own_table(&keys[at], tables).is_some() && (is_named(at) || is_named(parent) && !is_twin)
    };
    let children = candidates.into_iter().filter(|at| keys[*at].is_within(&keys[parent]));
    children.filter(|child| !is_own(*child)).map(|child| (child, parent)).collect()
}
