//! Finds the patients whom group keys link, and says whose date shift each of them has.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};

use crate::block_patients::BlockPatients;
use crate::cells::Cells;
use crate::model::{Schema, Table};
use crate::roles::Role;
use crate::sample::hash;

/// One known date reveals the shift of a whole group, so a larger group shares none.
pub const LARGEST_GROUP: usize = 25;

/// The links of an extract. They hold numbers of patients.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct GroupLinks {
    patient_keys: BTreeSet<String>,
    /// By `table.column`: a patient, and what that patient's row names.
    links: BTreeMap<String, BTreeSet<(GroupNode, GroupNode)>>,
    /// For each filled column that may link patients, whether it names anything but its own.
    names_others: BTreeMap<String, bool>,
}

/// Patients who are linked, directly or through others.
#[derive(Default)]
pub struct PatientGroup<'a> {
    /// Their numbers. Those who name nobody, such as a mother, come first.
    pub members: Vec<&'a str>,
    /// The least of the keys that they share, such as that of a household.
    pub key: Option<&'a str>,
    /// The columns that link them.
    pub columns: BTreeSet<&'a str>,
}

/// For each grouped patient, the identity from which the date shift is derived. Registers of
/// studies store its Borsh encoding.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct ShiftOwners(BTreeMap<u64, String>);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
enum GroupNode {
    Key { value: String, space: u64 },
    Patient(String),
}

impl GroupLinks {
    pub(crate) fn new(schema: &Schema) -> GroupLinks {
        GroupLinks { patient_keys: schema.patient_keys(), ..GroupLinks::default() }
    }

    /// Many databases write 0 or -1 for "no such row".
    pub fn is_link(identity: &str) -> bool {
        !identity.trim_start_matches('0').is_empty() && identity != "-1"
    }

    pub(crate) fn add(&mut self, table: &Table, block: &dyn Cells, patients: &BlockPatients<'_>) {
        let relatives: Vec<usize> = table.relatives().collect();
        for (at, column) in table.columns.iter().enumerate() {
            if !column.groups_patients() && !relatives.contains(&at) {
                continue;
            }
            let mut names_others = None;
            let names_patients = column.key.iter().any(|key| self.patient_keys.contains(key));
            let space = hash(column.key.as_ref().unwrap_or(&column.name));
            let links = self.links.entry(table.qualify(&column.name)).or_default();
            let (cells, codes) = block.dictionary(at);
            for (cell, patient) in patients.pairs(&codes) {
                let patient = &patients.ids[patient];
                let value = column.identity(cells[cell]).into_owned();
                if patient.is_empty() || !GroupLinks::is_link(&value) {
                    continue;
                }
                let own = GroupNode::Patient(patient.to_string());
                let named = match names_patients {
                    true => GroupNode::Patient(value),
                    false => GroupNode::Key { value, space },
                };
                names_others = names_others.max(Some(own != named));
                links.extend((own != named && column.groups_patients()).then_some((own, named)));
            }
            if let Some(found) = names_others {
                *self.names_others.entry(table.qualify(&column.name)).or_default() |= found;
            }
        }
    }

    /// Whether this `table.column` only repeats the number of each row's own patient.
    pub fn repeats_patient(&self, column: &str) -> bool {
        self.names_others.get(column) == Some(&false)
    }

    /// Withdraws the proposal that such columns group patients.
    pub fn withdraw_repeats(&self, schema: &mut Schema) {
        for table in &mut schema.tables {
            for at in Vec::from_iter(table.relatives()) {
                let column = &table.columns[at];
                if !column.is_confirmed() && self.repeats_patient(&table.qualify(&column.name)) {
                    table.columns[at].roles.remove(&Role::Group);
                }
            }
        }
    }

    pub(crate) fn absorb(&mut self, other: GroupLinks) {
        for (column, found) in other.names_others {
            *self.names_others.entry(column).or_default() |= found;
        }
        for (column, links) in other.links {
            self.links.entry(column).or_default().extend(links);
        }
    }

    /// The connected components.
    pub fn groups(&self) -> Vec<PatientGroup<'_>> {
        let mut neighbours = BTreeMap::<&GroupNode, Vec<(&GroupNode, &str)>>::new();
        let mut naming = BTreeSet::new();
        for (column, links) in &self.links {
            for (own, named) in links {
                neighbours.entry(own).or_default().push((named, column));
                neighbours.entry(named).or_default().push((own, column));
                naming.insert(own);
            }
        }

        let mut groups = Vec::new();
        while let Some(first) = neighbours.keys().next().copied() {
            let mut group = PatientGroup::default();
            let mut members = BTreeSet::new();
            let mut waiting = vec![first];
            while let Some(node) = waiting.pop() {
                match node {
                    GroupNode::Key { value, .. } => group.key = group.key.or(Some(value.as_str())),
                    GroupNode::Patient(id) => _ = members.insert((naming.contains(node), id)),
                }
                for (next, column) in neighbours.remove(node).unwrap_or_default() {
                    group.columns.insert(column);
                    waiting.push(next);
                }
            }
            group.members = members.into_iter().map(|(_, id)| id.as_str()).collect();
            groups.push(group);
        }
        groups
    }
}

impl ShiftOwners {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn get(&self, patient: &str) -> Option<&str> {
        self.0.get(&hash(patient)).map(String::as_str)
    }

    /// Gives a patient an owner, unless the patient has one.
    pub fn settle(&mut self, patient: &str, owner: &str) {
        self.0.entry(hash(patient)).or_insert_with(|| owner.to_owned());
    }

    /// The fingerprints of the patients in ascending order, each with its owner.
    pub fn iter(&self) -> impl Iterator<Item = (u64, &str)> {
        self.0.iter().map(|(patient, owner)| (*patient, owner.as_str()))
    }
}

impl FromIterator<(u64, String)> for ShiftOwners {
    fn from_iter<T: IntoIterator<Item = (u64, String)>>(entries: T) -> Self {
        ShiftOwners(entries.into_iter().collect())
    }
}
