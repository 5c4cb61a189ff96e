//! The date offsets that patients of a release share with their groups, as its owner keeps them
//! and states them to an auditor.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::plan::Plan;
use medveil_schema::meaning::GroupShifts;
use serde::{Deserialize, Serialize};

/// Days, by their [keys](GroupShifts::key).
#[derive(
    Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
#[serde(from = "Stored")]
pub(crate) struct StatedShifts {
    days: BTreeMap<u64, i32>,
}

/// Today's form, or the lookups of Medveil 0.4, of which nothing else is needed any more.
#[derive(Deserialize)]
struct Stored {
    #[serde(default)]
    days: BTreeMap<u64, i32>,
    #[serde(default)]
    substitutes: Substitutes,
}

#[derive(Default, Deserialize)]
struct Substitutes {
    #[serde(default, rename = "patient groups")]
    of_groups: BTreeMap<String, BTreeMap<u64, String>>,
}

impl StatedShifts {
    /// Takes what a run has noted.
    pub(crate) fn take(noted: &GroupShifts) -> Self {
        StatedShifts { days: noted.take() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.days.is_empty()
    }

    /// Only those of these patients.
    pub(crate) fn of_patients(&self, plan: &Plan, patients: &BTreeSet<String>) -> Self {
        let keys = patients.iter().flat_map(|patient| plan.group_shift_keys(patient));
        StatedShifts { days: keys.filter_map(|key| Some((key, *self.days.get(&key)?))).collect() }
    }

    pub(crate) fn for_check(&self) -> GroupShifts {
        GroupShifts::new(self.days.clone())
    }
}

impl From<Stored> for StatedShifts {
    fn from(Stored { mut days, substitutes }: Stored) -> Self {
        let earlier = substitutes.of_groups.into_values().flatten();
        days.extend(earlier.filter_map(|(key, text)| Some((key, text.parse::<i32>().ok()?))));
        StatedShifts { days }
    }
}

#[cfg(test)]
mod tests {
    use crate::run::Private;

    #[test]
    fn notes_with_lookups_open_and_keep_the_shifts_of_groups() {
        let notes = r#"{"given":{},"dropped":{},"generalised":{"a.csv":["age"]},"lookups":{
            "hits":{"1":[{"start":0,"end":4},"phone"]},"labels":{"FHIR":{"2":["F"]}},
            "substitutes":{"a.csv":{"x":{"3":"4.5"}},
            "patient groups":{"date shifts":{"7":"-12"}}}}}"#;
        let private: Private = serde_json::from_str(notes).unwrap();
        assert_eq!(private.group_shifts.days, [(7, -12)].into());

        let stored = serde_json::to_string(&private).unwrap();
        assert_eq!(serde_json::from_str::<Private>(&stored).unwrap(), private);
    }
}
