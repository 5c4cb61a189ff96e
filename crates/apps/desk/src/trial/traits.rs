//! Each trait's distribution before and after, and what it adds to the risk.
//!
//! Whoever guesses among the patients who look alike is right once in each such group. So the share
//! of patients found is the number of groups over the number of patients.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    hash::{DefaultHasher, Hash, Hasher as _},
    sync::{Arc, atomic::AtomicBool},
};

use super::{Files, Rows};
use crate::{
    distribution::Distribution,
    needs::{Offer, Variable},
    panel::traits::Trait,
    tools::Failed,
};

pub(crate) struct TraitEffect {
    pub(crate) distribution: Distribution,
    /// Its part of the share of patients whom all released traits find.
    pub(crate) added_risk: f64,
}

/// One value of a column for each patient, by the hash of the patient's number.
type Values = HashMap<u64, Arc<str>>;

pub(super) fn measure(
    files: &Files,
    offer: &Offer<'_>,
    cancelled: &AtomicBool,
) -> Result<BTreeMap<String, TraitEffect>, Failed> {
    let mut traits = Trait::all(offer);
    traits.retain(|personal| personal.level.is_some());

    let (mut before, mut after) = (BTreeMap::new(), BTreeMap::new());
    for (line, model) in offer.sheet.tables.iter().zip(offer.sheet.models()) {
        let is_here = |variable: &&Variable<'_>| variable.line.file == line.file;
        let charted = Vec::from_iter(traits.iter().map(|it| it.variables[0]).filter(is_here));
        let all = traits.iter().flat_map(|it| it.variables.iter().copied());
        before.extend(read(files.input(&line.file, model), &charted, cancelled)?);
        after.extend(read(files.released(model), &Vec::from_iter(all.filter(is_here)), cancelled)?);
    }

    let mut signed = Vec::new();
    for personal in &traits {
        signed.push(signatures(
            personal.variables.iter().filter_map(|it| after.get_key_value(&it.name)),
        ));
    }

    let mut effects = BTreeMap::new();
    for (at, personal) in traits.iter().enumerate() {
        let first = personal.variables[0];
        let Some((old, new)) = before.get(&first.name).zip(after.get(&first.name)) else {
            continue;
        };
        let groups: HashSet<Vec<u64>> = new
            .keys()
            .map(|patient| signed.iter().map(|it| it.get(patient).map_or(0, |own| *own)).collect())
            .collect();
        let [old, new] = [old, new].map(|it| Vec::from_iter(it.values().map(|value| &**value)));
        let effect = TraitEffect {
            distribution: Distribution::new(first.column.kind, &old, &new),
            added_risk: added_groups(&groups, at, traits.len()) / new.len().max(1) as f64,
        };
        effects.insert(personal.name.to_owned(), effect);
    }
    Ok(effects)
}

/// The variables' values by name. A release is shuffled, so a patient's lowest value is taken.
fn read(
    rows: Option<Rows<'_>>,
    variables: &[&Variable<'_>],
    cancelled: &AtomicBool,
) -> Result<Vec<(String, Values)>, Failed> {
    let Some(rows) = rows.filter(|_| !variables.is_empty()) else { return Ok(Vec::new()) };
    let positions = Vec::from_iter(variables.iter().map(|it| rows.model.position(&it.column.name)));
    let mut columns = Vec::from_iter(variables.iter().map(|it| (it.name.clone(), Values::new())));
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

/// For each patient, a number that those share who look alike in these columns.
fn signatures<'a>(columns: impl Iterator<Item = (&'a String, &'a Values)>) -> HashMap<u64, u64> {
    let mut signatures = HashMap::new();
    for (name, values) in columns {
        for (patient, value) in values {
            *signatures.entry(*patient).or_default() ^= hash((name, value));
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
