//! What follows from the entries of a dictionary.

use std::collections::BTreeSet;

use medveil_identifiers::kind::Kind;

use crate::clinical::ClinicalRole;
use crate::model::{Column, Schema, Table};
use crate::relations::Stability;
use crate::roles::Role;

impl Column {
    /// Whether it is a demographic whose changes must reach the recipient.
    pub fn is_changing_state(&self) -> bool {
        self.stability == Some(Stability::Changing)
            && self.kind != Some(Kind::BirthDate)
            && self.is_demographic()
    }

    /// Whether it gives back an age or a date of birth.
    pub fn is_derived(&self) -> bool {
        self.derived_from.iter().flatten().any(|kind| matches!(kind, Kind::Age | Kind::BirthDate))
    }

    pub fn groups_patients(&self) -> bool {
        self.roles.contains(&Role::Group) && !self.remove
    }
}

impl Schema {
    pub fn has_groups(&self) -> bool {
        self.tables.iter().flat_map(|table| &table.columns).any(Column::groups_patients)
    }

    /// The keys whose values are numbers of patients.
    pub fn patient_keys(&self) -> BTreeSet<String> {
        let direct = self.tables.iter().filter(|table| table.through.is_none());
        direct.filter_map(|table| table.link()?.key.clone()).collect()
    }
}

impl Table {
    /// Removes what only referrals and mappings read. Its codes are values from the source.
    pub fn clear_entries(&mut self) {
        self.entries = None;
        self.codes.clear();
        self.belongs_to.clear();
    }
}

impl Column {
    /// Whether it is confirmed with its classes, so that nothing about it is inferred any more.
    pub fn is_described(&self) -> bool {
        self.is_confirmed() && self.data_class.is_some()
    }

    /// Whether the entry itself has this clinical role.
    pub fn states(&self, role: ClinicalRole) -> bool {
        self.clinical_role.as_ref().is_some_and(|roles| roles.contains(&role))
    }
}

impl Table {
    /// Whether the entry only says how to read or name its file, and so describes no table yet.
    pub fn is_layout_only(&self) -> bool {
        let is_stated = self.name.is_some() || !self.layout.is_empty();
        if !is_stated || !self.columns.is_empty() {
            return false;
        }
        let bare = Table {
            file: self.file.clone(),
            name: self.name.clone(),
            layout: self.layout.clone(),
            ..Table::default()
        };
        *self == bare
    }
}

impl Schema {
    /// The entries that describe a table.
    pub fn described_tables(&self) -> Vec<Table> {
        self.tables().iter().filter(|table| !table.is_layout_only()).cloned().collect()
    }
}
