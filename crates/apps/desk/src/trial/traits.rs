//! Each trait's distribution before and after, and what it adds to the risk.
//!
//! Whoever guesses among the patients who look alike is right once in each such group. So the share
//! of patients found is the number of groups over the number of patients.

use std::{collections::BTreeMap, hash::BuildHasher as _};

use foldhash::{HashMap, HashSet, fast::FixedState};
use medveil_identifiers::kind::Kind;

use super::observed::{Observed, Values};
use crate::{
    distribution::Distribution,
    needs::{Offer, Variable},
    panel::traits::Trait,
};

pub(crate) struct TraitEffect {
    pub(crate) distribution: Distribution,
    /// Its part of the share of patients whom all released traits find.
    pub(crate) added_risk: f64,
}

/// A trait before and after.
struct Change<'a> {
    name: &'a str,
    kind: Option<Kind>,
    before: &'a Values,
    /// Its released columns. The first is that of `before`.
    after: Vec<&'a Values>,
}

pub(super) fn measure(observed: &Observed, offer: &Offer<'_>) -> BTreeMap<String, TraitEffect> {
    let column =
        |variable: &Variable<'_>| observed.column(&variable.table.file, &variable.column.name);
    let traits = Trait::released(offer);
    let changes = traits.iter().filter_map(|personal| {
        let first = personal.variables[0];
        let columns = personal.variables.iter().filter_map(|variable| column(variable));
        Some(Change {
            name: personal.name,
            kind: first.column.kind,
            before: &column(first)?.before,
            after: columns.map(|column| &column.after).collect(),
        })
    });
    effects(&Vec::from_iter(changes))
}

fn effects(changes: &[Change<'_>]) -> BTreeMap<String, TraitEffect> {
    let signed = Vec::from_iter(changes.iter().map(signatures));
    let mut effects = BTreeMap::new();
    for (at, change) in changes.iter().enumerate() {
        let (old, new) = (change.before, change.after[0]);
        let (mut groups, mut group) = (HashSet::default(), Vec::new());
        for patient in new.keys() {
            group.clear();
            group.extend(signed.iter().map(|all| all.get(patient).map_or(0, |own| *own)));
            if !groups.contains(&group) {
                groups.insert(group.clone());
            }
        }
        let [old, new] = [old, new].map(|all| Vec::from_iter(all.values().map(|value| &**value)));
        let effect = TraitEffect {
            distribution: Distribution::new(change.kind, &old, &new),
            added_risk: added_groups(&groups, at, changes.len()) / new.len().max(1) as f64,
        };
        effects.insert(change.name.to_owned(), effect);
    }
    effects
}

/// For each patient, a number that those share who look alike in this trait.
fn signatures(change: &Change<'_>) -> HashMap<u64, u64> {
    let mut signatures = HashMap::default();
    for (at, values) in change.after.iter().enumerate() {
        for (patient, value) in *values {
            *signatures.entry(*patient).or_default() ^=
                FixedState::default().hash_one((change.name, at, value));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn five_decades_and_two_sexes_share_the_risk_of_ten_groups() {
        let column = |cell: fn(u64) -> String| -> Values {
            (0..200).map(|patient| (patient, cell(patient).into())).collect()
        };
        let decades = column(|patient| (30 + patient % 5 * 10).to_string());
        let sexes = column(|patient| if patient < 100 { "F" } else { "M" }.into());
        let changes = [("age", &decades), ("sex", &sexes)].map(|(name, values)| Change {
            name,
            kind: None,
            before: values,
            after: vec![values],
        });
        let found = effects(&changes);
        assert!((found["age"].added_risk - 0.03).abs() < 1e-9);
        assert!((found["sex"].added_risk - 0.015).abs() < 1e-9);
    }
}
