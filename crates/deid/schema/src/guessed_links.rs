//! The other ways in which the rows of a table may belong to a patient, while its own link is only
//! a guess. A withdrawal follows all of them.

use medveil_identifiers::kind::{Class, Kind};

use crate::model::{Column, Schema, Table, table_name};
use crate::spelling::header_key;

/// The values of a column by which a row may belong to a patient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PossibleLink {
    /// None: the link is taken for what its header says, or the values number the table's rows.
    None,
    /// The numbers of visits.
    Visits,
    /// Numbers of patients or visits that are too long to be there by chance.
    LongNumbers,
    /// All numbers of patients or visits.
    Numbers,
}

impl Schema {
    /// How each of a table's columns may lead to a patient. It is empty if the link can be trusted:
    /// it is confirmed, or the table lists the patients themselves.
    pub fn possible_links(&self, table: &Table) -> Vec<PossibleLink> {
        let link = table.link();
        let is_alone = self.tables().iter().filter(|other| other.link().is_some()).count() == 1;
        let lists_patients =
            table.through.is_none() && link.is_some_and(|link| link.primary || is_alone);
        if table.confirmed_by.is_some() || lists_patients {
            return Vec::new();
        }

        let possible = |column: &Column| {
            let is_number = column.key.is_some()
                || column.kind.map(Kind::class) == Some(Class::DirectIdentifier);
            let is_link = link == Some(column);
            let is_relative = !is_link && link.is_some_and(|link| link.key == column.key);
            match self.is_named_join(table, column) {
                true if is_link => PossibleLink::None,
                true if column.kind == Some(Kind::VisitNumber) => PossibleLink::Visits,
                true if !is_relative => PossibleLink::LongNumbers,
                false if column.primary && !is_link => PossibleLink::None,
                _ if is_number => PossibleLink::Numbers,
                _ => PossibleLink::LongNumbers,
            }
        };
        table.columns.iter().map(possible).collect()
    }

    /// Whether a row for which the table's link finds no patient may still be that of one. The link
    /// may be wrong or missing, or lead through a table that the export has left empty.
    pub fn may_hide_patients(&self, table: &Table) -> bool {
        // A list of codes or staff references nothing but other such lists.
        let may_lead_on = |column: &Column| {
            let is_number = column.key.is_some()
                || matches!(column.kind, Some(Kind::PatientId | Kind::VisitNumber));
            let mut parents = self.partners(table, column).filter(|(_, other)| other.primary);
            is_number && !column.primary && !parents.any(|(parent, _)| parent.reference)
        };
        let has_own_number = table.patient.is_some() && table.through.is_none();
        table.confirmed_by.is_none()
            && !has_own_number
            && (!table.reference || table.columns.iter().any(may_lead_on))
    }

    /// Whether the header says what a key references, as `visit_id` does for `visits.id`.
    fn is_named_join(&self, table: &Table, column: &Column) -> bool {
        let header = header_key(&column.name);
        let stem = header.strip_suffix("id").unwrap_or(&header);
        let is_named = |(parent, other): (&Table, &Column)| {
            header_key(&other.name) == header
                || other.primary && header_key(table_name(&parent.file)).contains(stem)
        };
        !stem.is_empty() && !column.primary && self.partners(table, column).any(is_named)
    }

    /// The columns of other tables that a column joins.
    fn partners<'a>(
        &'a self,
        table: &'a Table,
        column: &'a Column,
    ) -> impl Iterator<Item = (&'a Table, &'a Column)> {
        let others = self
            .tables()
            .iter()
            .filter(move |other| column.key.is_some() && other.file != table.file);
        let columns =
            others.flat_map(|other| other.columns.iter().map(move |column| (other, column)));
        columns.filter(move |(_, other)| other.key == column.key)
    }
}
