//! Groups keys by their names and values alone, to name their pseudonym spaces.
//!
//! A space's name is part of each pseudonym in it. So this grouping is frozen, while the
//! [`classifier`](crate::classifier) is free to find more joins or fewer.

use std::collections::BTreeMap;

use crate::draft::{Draft, Field};
use crate::keys::{Key, Keys, by_values};

/// The keys after which spaces are named.
pub(crate) fn namesakes(tables: &mut [Draft]) -> Keys {
    Keys::find(tables, |keys, tables| {
        [by_values(keys, tables), by_stems(keys), by_generic_name(keys, tables)].concat()
    })
}

/// Pairs with related names and common values: `prior_visit_id` and `visit_id`, `enc` and
/// `encounter_id`, `pid` and `patient_no`.
fn by_stems(keys: &[Key]) -> Vec<(usize, usize)> {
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
        let roles = cuts().flat_map(|cut| named(&stem[cut..]));
        pairs.extend(roles.filter(|other| key.is_within(&keys[**other])).map(|other| (at, *other)));
        let synonyms = (cuts().take(4).flat_map(|cut| named(&stem[..cut])))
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
fn by_generic_name(keys: &[Key], tables: &[Draft]) -> Vec<(usize, usize)> {
    let is_candidate = |key: &Key| {
        !key.header.names_provider()
            && key.members.iter().all(|(table, at)| {
                let fields = &tables[*table].fields;
                let is_key = |field: &&Field| field.header.is_key();
                let Field { header, values, .. } = &fields[*at];
                header.is_generic()
                    && !header.numbers_rows()
                    && (!values.is_unique || fields.iter().filter(is_key).count() <= 1)
            })
    };
    let candidates: Vec<usize> = (0..keys.len()).filter(|at| is_candidate(&keys[*at])).collect();
    let Some(parent) = candidates.iter().copied().max_by_key(|at| keys[*at].values.distinct())
    else {
        return Vec::new();
    };
    let children = candidates.into_iter().filter(|at| keys[*at].is_within(&keys[parent]));
    children.map(|child| (child, parent)).collect()
}
