//! Carries the confirmation of a source over to its mapped tables.
//!
//! The model fixes what its columns mean. So they need no second look if each is filled from
//! confirmed columns of that meaning. One column that does not fit leaves all tables unconfirmed.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::kind::Kind;
use medveil_schema::{Column, DatePrecision, Form, KnownAs, Schema, Table, ValueType, table_name};
use serde::{Deserialize, Serialize};

use crate::model::{Domain, Field, TEXT};

/// What a person has confirmed of the columns that fill the model.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Confirmation {
    by: BTreeSet<String>,
    /// By the mapped `table.column`.
    columns: BTreeMap<String, Inherited>,
    /// The source's columns that are not confirmed for their use, and rules with unknown columns.
    #[serde(skip)]
    obstacles: BTreeSet<String>,
}

/// What a mapped column takes from those that fill it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Inherited {
    known_as: KnownAs,
    remove: bool,
    /// Empty unless it passes the source's text on.
    forms: BTreeSet<Form>,
}

impl Confirmation {
    /// What keeps it from being carried over.
    pub fn obstacles(&self) -> &BTreeSet<String> {
        &self.obstacles
    }

    /// Confirms the proposed model of a mapped table.
    pub fn confirm(&self, table: &mut Table) {
        let is_person = |name: &&str| !name.starts_with("standard:");
        let people = Vec::from_iter(self.by.iter().map(String::as_str).filter(is_person));
        let by = if people.is_empty() { STANDARD.to_owned() } else { people.join(", ") };
        table.confirmed_by = Some(by);

        for column in &mut table.columns {
            // Nobody has seen these cells, so the check before a release may still protect them.
            column.confirmed_by = Some(STANDARD.to_owned());
            let name = format!("{}.{}", table_name(&table.file), column.name);
            let Some(inherited) = self.columns.get(&name) else { continue };
            column.known_as = Some(column.known_as.unwrap_or_default().min(inherited.known_as));
            column.remove |= inherited.remove;
            column.forms.clone_from(&inherited.forms);
        }
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.obstacles.is_empty() && !self.by.is_empty()
    }

    pub(crate) fn add_obstacle(&mut self, name: String) {
        self.obstacles.insert(name);
    }

    /// Notes that a field reads a column of a table in the source dictionary.
    pub(crate) fn add(&mut self, (domain, field): (Domain, Field), table: &Table, header: &str) {
        let entry = table.position(header).map(|at| &table.columns[at]);
        let Some((entry, by)) = entry.zip(table.confirmed_by.as_ref()) else {
            return self.add_obstacle(table.qualify(header));
        };
        self.by.insert(by.clone());
        self.by.extend(entry.confirmed_by.clone());

        // A variable that is set apart is emptied in its host. The others come along.
        let within = table.placed_in(header).map(|(variable, _)| variable);
        for column in within.filter(|variable| !variable.is_set_apart()).chain([entry]) {
            if !column.is_confirmed() || !fits(column, domain, field) {
                self.add_obstacle(table.qualify(&column.name));
            }
        }

        let code = domain.code_columns().map(|columns| columns.code);
        for target in targets(domain, field) {
            let inherited = self.columns.entry(format!("{}.{target}", domain.table())).or_default();
            inherited.known_as = inherited.known_as.min(entry.known_as.unwrap_or_default());
            inherited.remove |= entry.remove;
            if !entry.forms.is_empty() && (target == TEXT || Some(target) == code) {
                inherited.forms.extend(entry.forms.iter().chain(&MAPPED_FORMS));
            }
        }
    }
}

/// Whether a dictionary is that of mapped tables, rather than that of their source.
pub fn describes_mapped_tables(dictionary: &Schema) -> bool {
    let mut namesakes = dictionary.tables().iter().filter(|it| domain_of(it).is_some()).peekable();
    dictionary.tables().is_empty() || namesakes.peek().is_some() && namesakes.all(is_mapped_table)
}

/// Whether a table has the name of one of the model's, and no other columns than that.
pub fn is_mapped_table(table: &Table) -> bool {
    let Some(domain) = domain_of(table) else { return false };
    let mut known = Vec::from_iter(domain.columns().into_iter().map(str::to_owned));
    known.extend(Field::DETAILS.into_iter().filter_map(|field| domain.detail_column(field)));
    table.columns.iter().all(|column| column.place.is_some() || known.contains(&column.name))
}

fn domain_of(table: &Table) -> Option<Domain> {
    Domain::ALL.into_iter().find(|domain| table.file.strip_suffix(".csv") == Some(domain.table()))
}

/// Whether the model protects a column's values in this field as well as their own entry does.
fn fits(column: &Column, domain: Domain, field: Field) -> bool {
    let is_content = !column.is_set_apart()
        && column.key.is_none()
        && column.items.is_empty()
        && column.value_type != ValueType::Narrative
        && column.derived_from.as_ref().is_none_or(BTreeSet::is_empty);
    let is_day = column.kind == Some(Kind::EventDate)
        && !column.export_stamp
        && column.precision.is_none_or(|precision| precision == DatePrecision::Day);
    match field {
        Field::Name | Field::IdentityNumber => true,
        _ if column.remove => false,
        _ if domain == Domain::Person => true,
        Field::Person | Field::Visit | Field::Type => true,
        Field::Date | Field::End => is_day || is_content,
        Field::Code | Field::Label | Field::Concept | Field::SourceConcept => is_content,
        // One column has the results of all tests, so it cannot be known for some of them.
        _ => is_content && column.known_as.unwrap_or_default() == KnownAs::Chart,
    }
}

/// The mapped columns that inherit from a field's.
fn targets(domain: Domain, field: Field) -> Vec<&'static str> {
    match field {
        Field::Name => vec!["patient_name"],
        Field::IdentityNumber => vec!["resident_id"],
        Field::Type => vec!["visit_concept_id"],
        Field::Date => Vec::from_iter(domain.dates().first().copied()),
        Field::End => Vec::from_iter(domain.dates().get(1).copied()),
        Field::Value | Field::SourceValue => vec![TEXT],
        Field::Code | Field::Label | Field::Concept | Field::SourceConcept => domain
            .code_columns()
            .map_or_else(Vec::new, |columns| vec![columns.concept, columns.code]),
        _ => Vec::new(),
    }
}

const STANDARD: &str = "standard: OMOP CDM";

/// What a code map or a conversion may make of any cell. Names and identifiers are not among it.
const MAPPED_FORMS: [Form; 6] =
    [Form::Number, Form::LongNumber, Form::Date, Form::Code, Form::Term, Form::Prose];
