//! The label of every value, and the class of every event.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::HashSet;
use medveil_anonymity::fingerprint::both;
use medveil_anonymity::partition::Domain;
use medveil_deid_core::assess::Joined;
use medveil_deid_core::plan::required_class;

use super::attributes::Attribute;
use super::cohort::Cohort;
use crate::problem::RecodingProblem;
use crate::traits::label_loss;

/// The label of every value.
pub(super) struct RecodingSolution {
    /// By attribute.
    pub(super) recoded: Vec<RecodedAttribute>,
    /// The class of each event, by its patient's attributes and its main values.
    pub(super) classes: Vec<u32>,
    /// The number of persons in each such class.
    sizes: Vec<u64>,
    /// The class of each event by its further values too, as a fingerprint.
    pub(super) refined: Vec<u64>,
    /// The newcomers who join an earlier class, each with its group.
    pub(super) joining: BTreeMap<u32, u64>,
    pub(super) waiting: BTreeSet<u32>,
}

pub(super) struct RecodedAttribute {
    /// The text of each label, and the mean loss of its cells. The first is the suppressed cell.
    pub(super) labels: Vec<(String, f64)>,
    /// The label of each item. A further value of an event is omitted if it has the first label.
    pub(super) items: Vec<u32>,
    /// The events that omit even their main value.
    pub(super) emptied: HashSet<u32>,
}

impl RecodingSolution {
    pub(super) fn suppressed(problem: &RecodingProblem<'_>) -> RecodingSolution {
        let recoded = problem.attributes.iter().map(|attribute| RecodedAttribute {
            labels: vec![(attribute.scale.suppressed().to_owned(), 1.0)],
            items: vec![0; attribute.entries.nodes.len()],
            emptied: HashSet::default(),
        });
        let classes = vec![0; problem.cohort.patients.len()];
        RecodingSolution {
            recoded: recoded.collect(),
            classes,
            sizes: Vec::new(),
            refined: Vec::new(),
            joining: BTreeMap::new(),
            waiting: problem.held.clone(),
        }
    }

    pub(super) fn refine(&mut self, classes: &[Vec<u32>]) {
        self.refined = self.classes.iter().map(|class| both(1, u64::from(*class) + 1)).collect();
        for (number, class) in (1..).zip(classes) {
            for event in class.iter().map(|event| *event as usize) {
                self.refined[event] = both(self.refined[event], number);
            }
        }
    }

    /// With the patients who have left, the class has at least `least` persons.
    pub(super) fn add_class(&mut self, cohort: &Cohort, events: &[u32], least: usize) {
        events.iter().for_each(|event| self.classes[*event as usize] = self.sizes.len() as u32);
        let same_person =
            |a: &u32, b: &u32| cohort.person_of_event(*a) == cohort.person_of_event(*b);
        self.sizes.push(events.chunk_by(same_person).count().max(least) as u64);
    }

    /// The figures of the classes over all tables.
    pub(super) fn joined(&self, problem: &RecodingProblem<'_>) -> Joined {
        let required = required_class(problem.settings.privacy);
        Joined {
            parts: problem
                .tables
                .iter()
                .filter(|table| table.has_quasi_identifiers())
                .map(|table| table.file.clone())
                .collect(),
            patients: (problem.cohort.count() - self.waiting.len()) as u64,
            classes: self.sizes.len() as u64,
            min_class: self.sizes.iter().copied().min().unwrap_or(0),
            below: self.sizes.iter().filter(|size| Some(**size) < required).sum(),
            required,
        }
    }
}

impl RecodedAttribute {
    pub(super) fn text(&self, item: usize) -> &str {
        &self.labels[self.items[item] as usize].0
    }

    /// Gives a patient a label of an earlier delivery.
    pub(super) fn adopt(&mut self, attribute: &Attribute, patient: u32, label: &str) {
        self.items[patient as usize] = self.labels.len() as u32;
        self.labels.push((label.to_owned(), label_loss(attribute, patient, label)));
    }

    /// Gives the item of this rank of each owner the label for `nodes`, at most `limit`.
    pub(super) fn label(
        &mut self,
        attribute: &Attribute,
        nodes: impl Iterator<Item = u32>,
        owners: &[u32],
        rank: usize,
        limit: Option<f64>,
    ) {
        let items = owners.iter().filter_map(|owner| attribute.items_of(*owner).nth(rank));
        items.clone().for_each(|item| self.items[item] = self.labels.len() as u32);
        if attribute.is_bounded() {
            return self.labels.push(attribute.true_label(&Vec::from_iter(items)));
        }
        let nodes = Vec::from_iter(nodes);
        let nodes = nodes.iter().copied();
        let cells = nodes.clone().filter(|node| *node != Domain::ABSENT).count().max(1);
        let loss = attribute.scale.domain.loss(nodes.clone()) / cells as f64;
        self.labels.push((attribute.scale.label(nodes, limit), loss.min(1.0)));
    }
}
