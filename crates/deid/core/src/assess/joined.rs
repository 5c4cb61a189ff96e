//! Worst-case uniqueness of patients across joined tables or releases.
//!
//! In one table, a patient hides among the records that agree with his own. Someone who holds
//! several tables with the same pseudonyms can join them. Then the patient must hide in all of them
//! at once: among patients who have the same quasi-identifiers in every table, and as many records.
//! The same holds for several releases to one recipient (intersection attack; Ganta,
//! Kasiviswanathan and Smith, *Composition attacks and auxiliary information in data privacy*, KDD
//! 2008).
//!
//! # The measure
//! The *joined class* of a patient has all patients whose released records agree with his. In each
//! table, they have the same multiset of quasi-identifier tuples. A patient who is missing from one
//! of the tables agrees only with others who are missing there, too.
//!
//! This is the worst case: an attacker who knows the quasi-identifiers of every visit of his
//! target, and the number of visits. Patients are distinguished by 64-bit fingerprints. With ten
//! million patients, chance makes a class seem too large with a probability below 10^-5.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_words::counted;
use serde::{Deserialize, Serialize};

use super::cell_size;
use super::fingerprint::spread;
use super::tally::FingerprintMap;
use crate::detect::Language;
use crate::merkle::{Hash, hex_hash};
use crate::model::{Model, ModelKind};
use crate::persons::Persons;
use crate::plan::Privacy;

/// The joined classes of patients over several tables or releases.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(deny_unknown_fields)]
pub struct Joined {
    /// The names of the joined parts: files of tables, or roots of releases.
    pub parts: Vec<String>,
    /// The number of patients in any of the parts.
    pub patients: u64,
    /// The number of joined classes.
    pub classes: u64,
    /// The number of patients in the smallest joined class.
    pub min_class: u64,
    /// The number of patients in joined classes that are smaller than required.
    pub below: u64,
    /// The plan's k, or the class size that follows from its `max-risk`. `None` if the plan has
    /// neither.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub required: Option<u64>,
}

/// The earlier releases to the same recipient.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Earlier {
    /// The releases, in the given order.
    pub releases: Vec<EarlierRelease>,
    /// The joined classes over all of these releases and this one.
    pub joined: Joined,
    /// The sum of epsilon over all of these releases and this one.
    pub epsilon: f64,
    /// The sum of delta over all of these releases and this one.
    pub delta: f64,
}

/// An earlier release, as described by its receipt.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EarlierRelease {
    #[serde(with = "hex_hash")]
    pub output_root: Hash,
    pub study: String,
    /// The number of its patients.
    pub patients: u64,
    /// The number of its patients who are in this release, too.
    pub tied: u64,
    /// The epsilon that it spent for each record.
    pub epsilon: f64,
    /// The delta that it spent for each record.
    pub delta: f64,
}

/// The class size that a plan requires.
pub fn required_class(privacy: &Privacy) -> Option<u64> {
    let of_model = |model: &String| match model.parse::<Model>().ok()?.kind {
        ModelKind::K(k) => Some(k),
        ModelKind::MaxRisk(risk) => Some(cell_size(risk)),
        _ => None,
    };
    privacy.models.iter().filter_map(of_model).chain(privacy.max_risk.map(cell_size)).max()
}

/// The patients of all parts that were added, each with a fingerprint of all released records.
#[derive(Debug, Default)]
pub struct Join {
    parts: Vec<String>,
    patients: FingerprintMap<u64>,
}

impl Join {
    /// Adds the patients of one part under its name.
    pub fn add(&mut self, name: &str, patients: impl Iterator<Item = (u64, u64)>) {
        self.parts.push(name.to_owned());
        let part = spread(self.parts.len() as u64);
        for (patient, signature) in patients {
            let known = self.patients.entry(patient).or_insert(0);
            *known = known.wrapping_add(spread(signature ^ part));
        }
    }

    /// Adds the patients of a table.
    pub fn add_table(&mut self, name: &str, persons: &Persons) {
        self.add(
            name,
            persons.signatures.iter().map(|(patient, signature)| (*patient, *signature)),
        );
    }

    /// Whether a patient is in any part.
    pub fn has(&self, patient: u64) -> bool {
        self.patients.contains_key(&patient)
    }

    /// Each patient with the fingerprint of all released records.
    pub fn signatures(&self) -> impl Iterator<Item = (u64, u64)> {
        self.patients.iter().map(|(patient, signature)| (*patient, *signature))
    }

    /// The figures. `required` is the class size that the plan requires.
    pub fn finish(&self, required: Option<u64>) -> Joined {
        let mut classes: FingerprintMap<u64> = FingerprintMap::default();
        for signature in self.patients.values() {
            *classes.entry(*signature).or_insert(0) += 1;
        }
        let below = |size: &&u64| required.is_some_and(|k| **size < k);
        Joined {
            parts: self.parts.clone(),
            patients: self.patients.len() as u64,
            classes: classes.len() as u64,
            min_class: classes.values().copied().min().unwrap_or(0),
            below: classes.values().filter(below).sum(),
            required,
        }
    }
}

impl Joined {
    /// Whether a patient stands out more than the plan allows.
    pub fn breaches(&self) -> bool {
        self.below > 0
    }

    /// Describes the breach in a sentence, for tables or for releases.
    pub fn explain(&self, language: Language, over_releases: bool) -> String {
        let (required, min, below) = (self.required.unwrap_or(1), self.min_class, self.below);
        let smallest = counted(min, "patient", "patients");
        let are = if below == 1 { "is" } else { "are" };
        match (language, over_releases) {
            (Language::En, false) => format!(
                "linked: joined over {}, the smallest class has {smallest} and {below} of {} \
                 {are} in classes of fewer than {required}; drop what joins the tables, release \
                 fewer of them, or set linked = \"report\" under [privacy]",
                self.parts.join(", "),
                self.patients
            ),
            (Language::Zh, false) => format!(
                "联表（linked）：{} 联合后，最小等价类为 {min} 名患者，共 {} 名患者中有 {below} \
                 名所在等价类小于 {required}；请删除可用于联表的列、减少发布的表，或在 [privacy] \
                 中设 linked = \"report\"",
                self.parts.join("、"),
                self.patients
            ),
            (Language::En, true) => format!(
                "earlier: together with {}, the smallest class has {smallest} and {below} of {} \
                 {are} in classes of fewer than {required}",
                counted(self.parts.len().saturating_sub(1), "earlier release", "earlier releases"),
                self.patients
            ),
            (Language::Zh, true) => format!(
                "历次发布（earlier）：与此前 {} 次发布联合后，最小等价类为 {min} 名患者，共 {} \
                 名患者中有 {below} 名所在等价类小于 {required}",
                self.parts.len().saturating_sub(1),
                self.patients
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(records: &[(&str, &str)]) -> Persons {
        let mut persons = Persons::default();
        for (patient, quasi_identifier) in records {
            persons.add(patient, std::iter::once(*quasi_identifier));
        }
        persons
    }

    fn join(tables: &[&Persons]) -> Joined {
        let mut join = Join::default();
        tables.iter().for_each(|table| join.add_table("t", table));
        join.finish(Some(2))
    }

    #[test]
    fn who_hides_in_each_table_may_stand_out_in_both() {
        let patients = table(&[("1", "F"), ("2", "F"), ("3", "M"), ("4", "M")]);
        let visits = table(&[("1", "30"), ("2", "40"), ("3", "30"), ("4", "40")]);
        assert_eq!((join(&[&patients]).min_class, join(&[&visits]).min_class), (2, 2));
        let both = join(&[&patients, &visits]);
        assert_eq!((both.min_class, both.below, both.classes), (1, 4, 4));
        assert!(both.breaches());
    }

    #[test]
    fn visits_are_a_multiset_whose_order_tells_nothing() {
        let visits = table(&[("1", "a"), ("1", "b"), ("2", "b"), ("2", "a")]);
        assert_eq!(join(&[&visits]).min_class, 2);
        let more = table(&[("1", "a"), ("1", "a"), ("2", "a")]);
        assert_eq!(join(&[&more]).min_class, 1, "how many visits there were is known, too");
        let swapped = [table(&[("1", "a"), ("2", "b")]), table(&[("1", "b"), ("2", "a")])];
        assert_eq!(
            join(&[&swapped[0], &swapped[1]]).min_class,
            1,
            "the same values in other tables"
        );
    }

    #[test]
    fn a_patient_whom_a_table_lacks_agrees_with_no_one_whom_it_has() {
        let patients = table(&[("1", "F"), ("2", "F"), ("3", "F")]);
        let visits = table(&[("1", "x"), ("2", "x")]);
        assert_eq!(join(&[&patients, &visits]).min_class, 1);
        assert!(!join(&[&patients]).breaches());
    }

    #[test]
    fn the_largest_class_that_is_asked_for_counts() {
        let privacy = |models: &[&str], max_risk| Privacy {
            models: models.iter().map(|model| (*model).to_owned()).collect(),
            max_risk,
            ..Privacy::default()
        };
        assert_eq!(required_class(&privacy(&["k=5", "distinct-l=9"], Some(0.05))), Some(20));
        assert_eq!(required_class(&privacy(&["k=5"], Some(0.5))), Some(5));
        assert_eq!(required_class(&privacy(&["t=0.2"], None)), None);
    }
}
