//! Each trait's distribution before and after, and what it adds to the risk.
//!
//! Whoever guesses among the patients who look alike is right once in each such group. So the share
//! of patients found is the number of groups over the number of patients.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    hash::{DefaultHasher, Hash, Hasher as _},
    sync::{Arc, Mutex, PoisonError, atomic::AtomicBool},
};

use medveil_identifiers::kind::Kind;

use super::{Files, Rows};
use crate::{
    distribution::Distribution,
    draft::Draft,
    needs::{Offer, Variable},
    panel::traits::Trait,
    scan::Scan,
    tools::Failed,
};

pub(crate) struct TraitEffect {
    pub(crate) distribution: Distribution,
    /// Its part of the share of patients whom all released traits find.
    pub(crate) added_risk: f64,
}

/// One value of a column for each patient, by the hash of the patient's number.
pub(super) type Values = HashMap<u64, Arc<str>>;

/// The input's values, by the name of their variable.
pub(crate) type InputValues = Mutex<BTreeMap<String, Arc<Values>>>;

/// A trait before and after.
pub(super) struct Change<'a> {
    pub(super) name: &'a str,
    pub(super) kind: Option<Kind>,
    pub(super) before: &'a Values,
    /// Its released columns. The first is that of `before`.
    pub(super) after: Vec<&'a Values>,
}

pub(super) fn measure(
    files: &Files,
    offer: &Offer<'_>,
    cancelled: &AtomicBool,
) -> Result<BTreeMap<String, TraitEffect>, Failed> {
    let traits = Trait::released(offer);
    let before = input_values(&files.scan, &files.draft, &traits, cancelled)?;
    let mut after = BTreeMap::new();
    for model in offer.sheet.models() {
        let all = traits.iter().flat_map(|it| it.variables.iter().copied());
        after.extend(read(files.released(model), &names_in(&model.file, all), cancelled)?);
    }

    let changes = traits.iter().filter_map(|personal| {
        let first = personal.variables[0];
        let before = before.get(&first.name).filter(|_| after.contains_key(&first.name))?;
        let after = personal.variables.iter().filter_map(|it| after.get(&it.name)).collect();
        Some(Change { name: personal.name, kind: first.column.kind, before, after })
    });
    Ok(effects(&Vec::from_iter(changes)))
}

/// The values of each trait's first variable. They are read once for all trials.
pub(super) fn input_values(
    scan: &Scan,
    draft: &Draft,
    traits: &[Trait<'_>],
    cancelled: &AtomicBool,
) -> Result<BTreeMap<String, Arc<Values>>, Failed> {
    let mut known = scan.traits.lock().unwrap_or_else(PoisonError::into_inner);
    let charted = traits.iter().map(|personal| personal.variables[0]);
    for Variable { line, table, .. } in charted.clone() {
        let names =
            names_in(&table.file, charted.clone().filter(|it| !known.contains_key(&it.name)));
        let found = read(Rows::input(scan, draft, &line.file, table), &names, cancelled)?;
        known.extend(found.into_iter().map(|(name, values)| (name, Arc::new(values))));
    }
    Ok(known.clone())
}

pub(super) fn effects(changes: &[Change<'_>]) -> BTreeMap<String, TraitEffect> {
    let signed = Vec::from_iter(changes.iter().map(signatures));
    let mut effects = BTreeMap::new();
    for (at, change) in changes.iter().enumerate() {
        let (old, new) = (change.before, change.after[0]);
        let groups: HashSet<Vec<u64>> = new
            .keys()
            .map(|patient| signed.iter().map(|it| it.get(patient).map_or(0, |own| *own)).collect())
            .collect();
        let [old, new] = [old, new].map(|it| Vec::from_iter(it.values().map(|value| &**value)));
        let effect = TraitEffect {
            distribution: Distribution::new(change.kind, &old, &new),
            added_risk: added_groups(&groups, at, changes.len()) / new.len().max(1) as f64,
        };
        effects.insert(change.name.to_owned(), effect);
    }
    effects
}

/// The name and the header of each variable of this file.
fn names_in<'a, 'b: 'a>(
    file: &str,
    variables: impl Iterator<Item = &'a Variable<'b>>,
) -> Vec<(&'a str, &'a str)> {
    let own = variables.filter(|it| it.table.file == file);
    own.map(|it| (it.name.as_str(), it.column.name.as_str())).collect()
}

/// The values under each header, by name. A release is shuffled, so a patient's lowest is taken.
pub(super) fn read(
    rows: Option<Rows<'_>>,
    names: &[(&str, &str)],
    cancelled: &AtomicBool,
) -> Result<Vec<(String, Values)>, Failed> {
    let Some(rows) = rows.filter(|_| !names.is_empty()) else { return Ok(Vec::new()) };
    let positions = Vec::from_iter(names.iter().map(|(_, header)| rows.model.position(header)));
    let mut columns =
        Vec::from_iter(names.iter().map(|&(name, _)| (name.to_owned(), Values::new())));
    let (link, mut texts, mut count) = (rows.link(), HashSet::<Arc<str>>::new(), 0_u64);
    rows.each(cancelled, |cells| {
        count += 1;
        let number = link.map(|link| cells[link]).filter(|number| !number.is_empty());
        let patient = number.map_or_else(|| hash((&rows.model.file, count)), hash);
        for (at, (_, values)) in positions.iter().zip(&mut columns) {
            let cell = at.map_or("", |at| cells[at]);
            if values.get(&patient).is_none_or(|known| rank(cell) < rank(known)) {
                let text = texts.get(cell).cloned().unwrap_or_else(|| cell.into());
                texts.insert(Arc::clone(&text));
                values.insert(patient, text);
            }
        }
    })?;
    Ok(columns)
}

/// Orders whole numbers by size, and empty cells last.
fn rank(cell: &str) -> (bool, usize, &str) {
    (cell.is_empty(), cell.len(), cell)
}

/// For each patient, a number that those share who look alike in this trait.
fn signatures(change: &Change<'_>) -> HashMap<u64, u64> {
    let mut signatures = HashMap::new();
    for (at, values) in change.after.iter().enumerate() {
        for (patient, value) in *values {
            *signatures.entry(*patient).or_default() ^= hash((change.name, at, value));
        }
    }
    signatures
}

/// The groups that trait `own` adds, on average over each rotation of the traits and its reverse.
/// Its effect as the last one would mislead, since each class has an age of its own and so tells
/// the sex too. For up to three traits, this is the Shapley value.
fn added_groups(groups: &HashSet<Vec<u64>>, own: usize, traits: usize) -> f64 {
    let mut added = 0;
    for step in [1, traits - 1] {
        let mut known = vec![0; groups.len()];
        for turn in 1..=traits {
            let with: HashSet<_> =
                groups.iter().map(|it| it[own]).zip(known.iter().copied()).collect();
            added += with.len() - known.iter().collect::<HashSet<_>>().len();
            for (group, known) in groups.iter().zip(&mut known) {
                *known ^= group[(own + turn * step) % traits];
            }
        }
    }
    added as f64 / (2 * traits) as f64
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
