//! Looks up the labels that earlier deliveries have given to the patients of a cohort.

use std::collections::BTreeMap;

use super::attributes::Attribute;
use super::cohort::Cohort;
use super::observe::ObservedColumn;
use crate::register::{ClassMember, FrozenLabels, LabelClass};

/// The patients of a cohort whom earlier deliveries have labelled.
#[derive(Default)]
pub(super) struct ReturningPatients<'a> {
    /// By patient; empty in a first delivery.
    entries: Vec<Option<(&'a ClassMember, &'a LabelClass)>>,
    /// The earlier labels, if an added column may have split their groups.
    refined: Option<&'a FrozenLabels>,
}

impl<'a> ReturningPatients<'a> {
    pub(super) fn new(cohort: &Cohort, earlier: Option<&'a FrozenLabels>) -> Self {
        let Some(earlier) = earlier else { return ReturningPatients::default() };
        let entry = |key: &u64| earlier.member(*key).map(|member| (member, earlier.class(member)));
        let refined = earlier.is_refined.then_some(earlier);
        ReturningPatients { entries: cohort.keys.iter().map(entry).collect(), refined }
    }

    pub(super) fn count(&self) -> usize {
        self.entries.iter().flatten().count()
    }

    pub(super) fn class(&self, patient: usize) -> Option<&'a LabelClass> {
        self.entry(patient).map(|(_, class)| class)
    }

    /// Their classes in a column that they have no label for, without the patients who have left.
    /// `split` divides patients who hide each other.
    pub(super) fn classes(
        &self,
        mut split: impl FnMut(Vec<u32>) -> Vec<Vec<u32>>,
    ) -> Vec<Vec<u32>> {
        let mut groups: BTreeMap<u64, Vec<u32>> = BTreeMap::new();
        for (patient, entry) in (0..).zip(&self.entries) {
            if let Some((_, class)) = entry {
                groups.entry(class.group).or_default().push(patient);
            }
        }
        let Some(earlier) = self.refined else {
            return groups.into_values().flat_map(split).collect();
        };

        // Two splits of one group would cross each other, so the next stays within the last.
        let (parts, mut classes) = (earlier.parts(), Vec::new());
        for group in groups.into_values() {
            let (mut by_part, mut is_small) = (BTreeMap::<u64, Vec<u32>>::new(), false);
            for &patient in &group {
                let Some((member, _)) = self.entry(patient as usize) else { continue };
                let part = parts[member.class as usize];
                by_part.entry(part.id).or_default().push(patient);
                is_small |= part.size < earlier.class_size;
            }
            // A label of its own would describe too few patients.
            if is_small {
                classes.push(group);
            } else {
                classes.extend(by_part.into_values().flat_map(&mut split));
            }
        }
        classes
    }

    pub(super) fn has_label(&self, attribute: &Attribute, patient: u32) -> bool {
        self.any_label(attribute, patient as usize).is_some()
    }

    /// The frozen label in any of the attribute's columns.
    pub(super) fn any_label(&self, attribute: &Attribute, patient: usize) -> Option<&'a str> {
        let is_own = |position: &u32| attribute.positions.binary_search(position).is_ok();
        let mut labels = self.class(patient)?.labels.iter();
        labels.find(|(position, _)| is_own(position)).map(|(_, text)| text.as_str())
    }

    /// The frozen label of a cell. A patient who is new to a table brings that of another.
    pub(super) fn label(
        &self,
        attribute: &Attribute,
        column: &ObservedColumn,
        patient: usize,
    ) -> Option<&'a str> {
        let class = self.class(patient).filter(|_| attribute.of_patient)?;
        class.label(column.position?).or_else(|| self.any_label(attribute, patient))
    }

    pub(super) fn entry(&self, patient: usize) -> Option<(&'a ClassMember, &'a LabelClass)> {
        self.entries.get(patient).copied().flatten()
    }
}
