//! Completes the dictionary of a table with drafts of what it does not state.
//!
//! Nothing else in this crate interprets a header. Owner and auditor complete the same registered
//! schema, and so agree.

use std::collections::{BTreeMap, BTreeSet};

use medveil_classifier::drafting::{self, Consumer};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::value;
use medveil_deid_core::kind::Kind;
use medveil_identifiers::number::Mark;
use medveil_ledger::vocabulary::DataClass;
use medveil_schema::clinical::{
    ClinicalRole, ClinicalRoles, EntryType, VariableClass, VariableClasses, is_personal,
};
use medveil_schema::variables::Notation;
use medveil_schema::{Column, Role, Schema, Table, ValueType, table_name};

use crate::confirmed_schema::names_link;
use crate::layout::SchemaFile;
use crate::placed::is_compound;

/// The complete dictionary of a registered table.
#[derive(Clone, Debug)]
pub(crate) struct Completed {
    /// The classes that any of its rows reveals.
    pub(crate) topics: BTreeSet<DataClass>,
    /// Whether it has no stated class, and its name speaks of a restricted disease.
    pub(crate) seems_restricted: bool,
    entries: BTreeMap<String, Entry>,
}

/// What a column means, as it is stated or drafted.
#[derive(Clone, Debug, Default)]
pub(crate) struct Entry {
    /// Its classes beside those of the table.
    pub(crate) classes: BTreeSet<DataClass>,
    /// Whether those come from the dictionary.
    pub(crate) is_stated: bool,
    /// Whether the export has gained it since its table was described.
    pub(crate) is_new: bool,
    /// The further classes that a referral needs, if none is stated.
    pub(crate) cautions: BTreeSet<DataClass>,
    /// The identifier that an unconfirmed measure may really hold.
    pub(crate) suspected: Option<Kind>,
    /// Whether the length of a stay seems to follow from it. Confirmed roles say that themselves.
    pub(crate) seems_stay: bool,
    pub(crate) in_referrals: ClinicalRoles,
    pub(crate) in_catalogue: ClinicalRoles,
}

impl Completed {
    pub(crate) fn new(file: &SchemaFile) -> Self {
        let (mut table, name) = (stated(file), table_name(&file.path));
        let seems_restricted =
            table.data_class.is_none() && !drafting::cautions(name, None).is_empty();
        let topics = file.classes.get("*").map(in_dictionary).or(table.data_class.take());
        let topics = topics.unwrap_or_else(|| drafting::topics(name));

        let mut entries = Vec::new();
        for column in &mut table.columns {
            let entry = Entry::new(file, column, !topics.is_empty());
            let classes = file.classes.get(&column.name).unwrap_or(&entry.classes);
            column.data_class = Some(in_dictionary(classes));
            entries.push(entry);
        }

        // The draft of a profile's roles follows the classes.
        table.data_class = Some(topics.clone());
        let referrals = drafting::clinical_roles(&table, Consumer::Referrals);
        let catalogue = drafting::clinical_roles(&table, Consumer::Catalogue);
        for (entry, roles) in entries.iter_mut().zip(referrals.into_iter().zip(catalogue)) {
            (entry.in_referrals, entry.in_catalogue) = roles;
        }
        let names = table.columns.into_iter().map(|column| column.name);
        Self { topics: on_ledger(&topics), seems_restricted, entries: names.zip(entries).collect() }
    }

    pub(crate) fn entry(&self, name: &str) -> Option<&Entry> {
        let respelt = || self.entries.iter().find(|(own, _)| same_header(own, name));
        self.entries.get(name).or_else(|| Some(respelt()?.1))
    }
}

impl Entry {
    fn new(file: &SchemaFile, column: &Column, has_topic: bool) -> Self {
        let name = column.name.as_str();
        let mut entry = Self { seems_stay: drafting::tells_stay_length(name), ..Self::default() };
        let confirmed = file.confirmed.as_ref().filter(|table| table.is_described());
        entry.is_new = confirmed.is_some_and(|table| table.position(name).is_none());
        let is_measure =
            column.kind == Some(Kind::LaboratoryValue) || column.value_type == ValueType::Number;
        if is_measure && !column.is_described() {
            entry.suspected = drafting::announced(name);
        }
        if let Some(classes) = &column.data_class {
            return Self { classes: on_ledger(classes), is_stated: true, ..entry };
        }

        // Drafted classes follow the oldest model, which may not have seen that this is free text.
        let classes = drafting::column_classes(name, file.content_kind(name), has_topic);
        let kind = column.kind.filter(|_| !file.classes.contains_key(name));
        let cautions = on_ledger(&drafting::cautions(name, kind));
        Self { classes: on_ledger(&classes), cautions, ..entry }
    }
}

/// An entry for each column of a registered table, even if the registration has no model.
pub(crate) fn stated(file: &SchemaFile) -> Table {
    file.latest_model().cloned().unwrap_or_else(|| {
        let columns = file.column_names().map(|name| bare(name, file.content_kind(name)));
        table_with(&file.path, columns.collect())
    })
}

/// The rows of a table whose results and tests a person confirmed before dictionaries had clinical
/// roles. Nothing is known of its other columns, so each of them tells results apart.
pub(crate) fn older_results(model: &Table) -> Option<Table> {
    let is_older = model.entries.is_none()
        && model.through.is_none()
        && model.columns.iter().all(|it| it.is_confirmed_by_person() && it.clinical_role.is_none());
    let results = model.columns.iter().find(|it| is_older && it.roles.contains(&Role::Results))?;
    let test = &model.columns[model.position(results.of.as_ref()?)?];
    let has_one_date = model.columns.iter().filter(|it| it.is_date()).count() == 1;

    let mut table = model.clone();
    table.entries = Some(EntryType::Result);
    for column in table.columns.iter_mut().filter(|it| !it.kind.is_some_and(is_personal)) {
        let role = match &*column {
            own if own == results => ClinicalRole::Value,
            own if own == test => ClinicalRole::ItemName,
            own if own.is_date() && has_one_date => ClinicalRole::Date,
            _ => ClinicalRole::Qualifier,
        };
        column.clinical_role = Some([role].into());
    }
    test.roles.contains(&Role::TestName).then_some(table)
}

/// The inferred models of mapped tables, with the roles that a review of them would propose.
pub(crate) fn proposed(files: &[SchemaFile]) -> Schema {
    let models = files.iter().map(|file| {
        let mut model = stated(file);
        model.file.clone_from(&file.path);
        model
    });
    Schema::new(models.collect()).with_proposed_roles()
}

/// The table of a dictionary that describes a file: by its path, or else by its name.
pub(crate) fn find<'a>(dictionary: &'a Schema, file: &str) -> Option<&'a Table> {
    let is_namesake =
        |table: &&Table| table_name(&table.file).eq_ignore_ascii_case(table_name(file));
    dictionary.table(file).or_else(|| dictionary.tables().iter().find(is_namesake))
}

/// An entry for each column of a table that is not registered. Detection supplies those that the
/// `dictionary` lacks, and the patient.
pub(crate) fn detected(
    file: &str,
    findings: &[ColumnFinding],
    dictionary: Option<&Table>,
) -> Table {
    let mut columns = Vec::new();
    for ColumnFinding { name, kind, .. } in findings {
        let entry = dictionary.and_then(|table| table.columns.get(table.position(name)?));
        let declared = dictionary.zip(entry).and_then(|(table, entry)| table.declaration(entry));
        let mut column = declared.unwrap_or_else(|| bare(name, *kind));
        column.name.clone_from(name);
        column.clinical_role = entry.and_then(|entry| entry.clinical_role.clone());
        columns.push(column);
    }
    let mut table = table_with(file, columns);
    table.patient = match dictionary.filter(|it| names_link(it) || it.confirmed_by.is_some()) {
        // A number that is unique only within a site would stand for several patients.
        Some(stated) => stated.patient.clone().filter(|_| !stated.link().is_some_and(is_compound)),
        None => medveil_table::subject_of(findings).map(str::to_owned),
    };
    table.date_order = dictionary.and_then(|table| table.date_order);
    table
}

/// The roles of each column, by which credentials find diagnoses and results.
pub(crate) fn roles_in_credentials(table: &Table) -> Vec<ClinicalRoles> {
    drafting::clinical_roles(table, Consumer::Credentials)
}

/// The decimal mark of a variable; `None` if its `cells` contradict the dictionary.
pub(crate) fn decimal_mark(table: &Table, name: &str, cells: &[String]) -> Option<Mark> {
    let shown = value::decimal_mark(cells);
    let is_described = table.position(name).is_some_and(|at| table.columns[at].is_described());
    match table.spelling(name) {
        Some(Notation::Decimal(mark)) => [*mark, Mark::Unknown].contains(&shown).then_some(*mark),
        _ if is_described => (shown != Mark::Comma).then_some(Mark::Unknown),
        _ => Some(shown),
    }
}

/// The roles of each column, by which consents and refusals find their patients.
pub(crate) fn roles_in_index(table: &Table) -> Vec<ClinicalRoles> {
    drafting::clinical_roles(table, Consumer::PatientIndex)
}

/// Whether a table lists relatives or staff. A dictionary says that for each column instead.
pub(crate) fn lists_others(file: &str, dictionary: Option<&Table>) -> bool {
    dictionary.is_none() && drafting::is_about_others(&table_name(file).to_lowercase())
}

fn table_with(file: &str, columns: Vec<Column>) -> Table {
    let mut table = Table::default();
    (table.file, table.columns) = (file.to_owned(), columns);
    table
}

fn bare(name: &str, kind: Option<Kind>) -> Column {
    let mut column = Column::default();
    (column.name, column.kind) = (name.to_owned(), kind);
    column
}

fn on_ledger(classes: &VariableClasses) -> BTreeSet<DataClass> {
    let is_listed = |class: &DataClass| classes.iter().any(|own| own.name() == class.name());
    DataClass::ALL.iter().copied().filter(is_listed).collect()
}

fn in_dictionary(classes: &BTreeSet<DataClass>) -> VariableClasses {
    classes.iter().filter_map(|class| VariableClass::from_name(class.name())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dictionaries_and_the_ledger_have_the_same_classes() {
        let names = VariableClass::ALL.iter().map(|class| class.name());
        assert!(names.eq(DataClass::ALL.iter().map(|class| class.name())));
    }
}
