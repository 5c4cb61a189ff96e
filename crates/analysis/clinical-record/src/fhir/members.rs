//! What a result inherits from the reports and panels that list it.

use std::collections::{BTreeMap, BTreeSet};

use medveil_words::words;
use serde_json::Value;

use super::vocabulary::verbatim;
use crate::json::items;
use crate::resources::target;
use crate::{Detail, Entry, Prominence, Standing, State};

/// A report lists a culture, which lists isolates, which list panels of susceptibilities.
const MAX_DEPTH: usize = 4;

pub(super) struct Reports<'a> {
    resources: &'a [Value],
    /// For each resource, those that list it.
    parents: BTreeMap<usize, BTreeSet<usize>>,
}

impl<'a> Reports<'a> {
    pub(super) fn new(resources: &'a [Value]) -> Self {
        let mut parents = BTreeMap::<usize, BTreeSet<usize>>::new();
        for (number, resource) in resources.iter().enumerate() {
            let members = items(&resource["result"]).iter().chain(items(&resource["hasMember"]));
            for member in members.filter_map(|member| target(&member["reference"])) {
                parents.entry(member).or_default().insert(number);
            }
        }
        Self { resources, parents }
    }

    /// Completes an entry of the resource with this number.
    pub(super) fn pass_on(&self, number: usize, entry: &mut Entry) {
        let mut level = BTreeSet::from([number]);
        for _ in 0..MAX_DEPTH {
            level = level.iter().filter_map(|it| self.parents.get(it)).flatten().copied().collect();
            let parents = Vec::from_iter(level.iter().map(|at| &self.resources[*at]));

            // A report that was issued again keeps its results valid.
            let states: Option<Vec<State>> = parents.iter().map(|it| void_state(it)).collect();
            for state in states.into_iter().flatten() {
                entry.add_state(state);
            }
            if let [parent] = parents[..] {
                self.pass_on_sample(parent, entry);
            }
        }
    }

    fn pass_on_sample(&self, parent: &Value, entry: &mut Entry) {
        let prominence = Prominence::Normal;
        if let [specimen] = items(&parent["specimen"])
            && let Some(specimen) =
                target(&specimen["reference"]).and_then(|at| self.resources.get(at))
            && entry.sample.is_empty()
        {
            super::concept(specimen).name().clone_into(&mut entry.sample);
            let (label, value) = (words("specimen", "标本"), verbatim(&entry.sample));
            entry.details.push(Detail { label, value, prominence });
        }

        // An observation with a finding and members is an isolate with its susceptibilities.
        let finding = super::Element::new(&mut parent["valueCodeableConcept"].clone()).concept();
        if !finding.name().is_empty() {
            let (label, value) = (words("parent result", "所属检出结果"), verbatim(finding.name()));
            entry.details.push(Detail { label, value, prominence });
            entry.has_isolate = true;
        }
    }
}

fn void_state(resource: &Value) -> Option<State> {
    State::parse(resource["status"].as_str()?).filter(|state| state.standing() == Standing::Void)
}
