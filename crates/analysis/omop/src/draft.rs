//! Drafts a mapping from the schema of a source. It maps tables and columns, and never a code.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

use medveil_cohort::sql::quoted;
use medveil_identifiers::kind::Kind;
use medveil_schema::clinical::{ClinicalRole, ClinicalRoles, is_personal};
use medveil_schema::{Column, Schema, Table, ValueType, table_name};

use crate::completion;
use crate::entry_rules::EntryRules;
use crate::model::{Domain, Field};
use crate::source::mentions;

const PREAMBLE: &str = "\
# A draft. Check each rule, then run `medveil omop map`.
# 草稿。请逐条核对，再运行 `medveil omop map`。
version = 2
";
const ACCEPT: &str = "
# The percentage of each table's rows that may be lost.
# 各表允许丢失的行所占的百分比。
[accept]
";

/// The text of a mapping with a rule for each fact that the schema shows. `dictionary` is the file
/// of the schema, if it has one.
pub fn draft(schema: &Schema, dictionary: Option<&Path>) -> String {
    let tables = schema.tables().iter().filter_map(|table| Source::new(table, schema));
    let tables: Vec<Source<'_>> = tables.collect();
    let mut text = PREAMBLE.to_owned();
    if let Some(path) = dictionary {
        text += &format!("dictionary = {}\n", toml::Value::from(&*path.to_string_lossy()));
    }
    let demographics = |source: &&Source<'_>| {
        let kinds = [Kind::Sex, Kind::BirthDate, Kind::CnResidentId];
        let count = kinds.into_iter().filter(|kind| source.first(*kind).is_some()).count();
        (count, source.table.link().is_some_and(|link| link.primary))
    };
    if let Some(source) = tables.iter().rev().max_by_key(demographics) {
        source.person(&mut text);
    }

    // What a steward has said about a table's rows is not guessed again.
    let confirmed = EntryRules::new(schema);
    for table in schema.tables() {
        let source = tables.iter().find(|source| source.table.file == table.file);
        match (confirmed.rules(table), source) {
            (Some(rules), Some(source)) => {
                source.death(&mut text);
                text += &rules;
            }
            (Some(rules), None) => text += &rules,
            (None, Some(source)) => source.events(&mut text),
            (None, None) => {}
        }
    }
    let rules = text.lines().filter(|line| line.starts_with("from = "));
    let rules = String::from_iter(rules.map(str::to_lowercase));
    let names = schema.tables().iter().map(|table| table_name(&table.file));
    text += ACCEPT;
    for name in BTreeSet::from_iter(names.filter(|name| !mentions(&rules, name))) {
        text += &format!("{} = {{ unread = 100 }}\n", toml::Value::from(name));
    }
    text
}

/// A table whose rows reach a patient.
struct Source<'a> {
    table: &'a Table,
    /// Those of each column.
    roles: Vec<ClinicalRoles>,
    from: String,
    person: String,
}

impl<'a> Source<'a> {
    fn new(table: &'a Table, schema: &Schema) -> Option<Source<'a>> {
        let (link, name) = (table.link()?, table_name(&table.file));
        let roles = completion::roles(table);
        if table.through.is_none() {
            return Some(Source { table, roles, from: name.to_owned(), person: link.name.clone() });
        }
        let (parent, key) = schema.tables().iter().find_map(|other| {
            let is_key = |column: &&Column| column.primary && column.key == link.key;
            let key = other.columns.iter().find(is_key).filter(|_| other.through.is_none())?;
            Some((other, key))
        })?;
        let [own, other, link, key] =
            [name, table_name(&parent.file), &link.name, &key.name].map(quoted);
        let from = format!("{own} AS t LEFT JOIN {other} AS p ON p.{key} = t.{link}");
        Some(Source { table, roles, from, person: format!("p.{}", quoted(&parent.link()?.name)) })
    }

    fn person(&self, text: &mut String) {
        let birth = self.first(Kind::BirthDate);
        let is_year = birth.is_some_and(|column| column.value_type == ValueType::Year);
        let fields = [
            (Field::Sex, self.first(Kind::Sex)),
            (if is_year { Field::BirthYear } else { Field::Birth }, birth),
            (
                Field::Name,
                self.with_role(ClinicalRole::PatientName).or(self.first(Kind::PersonName)),
            ),
            (Field::IdentityNumber, self.first(Kind::CnResidentId)),
        ];
        self.rule(Domain::Person, &fields, "", text);
    }

    fn days(&self) -> impl Iterator<Item = &'a Column> + use<'a> {
        self.all(Kind::EventDate).filter(|column| column.value_type == ValueType::Date)
    }

    fn death(&self, text: &mut String) {
        if let Some(death) = self.days().find(|column| self.has(column, ClinicalRole::Death)) {
            self.rule(Domain::Death, &[(Field::Date, Some(death))], "", text);
        }
    }

    fn events(&self, text: &mut String) {
        self.death(text);
        let mut dates = Vec::from_iter(self.days().filter(|it| !self.has(it, ClinicalRole::Death)));
        let is_end = |column: &Column| self.has(column, ClinicalRole::End);
        dates.sort_by_key(|column| (!self.has(column, ClinicalRole::Date), is_end(column)));
        let Some(date) = dates.first().copied() else { return };
        let (visit, end) = (self.first(Kind::VisitNumber), dates.into_iter().find(|of| is_end(of)));
        let event = [(Field::Visit, visit), (Field::Date, Some(date))];
        if visit.is_some_and(|visit| visit.primary) {
            self.rule(Domain::Visit, &[&event[..], &[(Field::End, end)]].concat(), "", text);
        }
        let mut fact = |domain, fields: &[(Field, Option<&Column>)], more: &str| {
            self.rule(domain, &[&event[..], fields].concat(), more, text);
        };
        let (coded, named): (Vec<_>, Vec<_>) =
            self.all(Kind::Diagnosis).partition(|of| is_coded(of));
        let codes: Vec<_> = self.all(Kind::DiagnosisCode).chain(coded).collect();
        for code in &codes {
            let label = named.first().copied().filter(|_| codes.len() == 1);
            fact(
                Domain::Condition,
                &[(Field::Code, Some(code)), (Field::Label, label)],
                &system_line(Some(code), "ICD10"),
            );
        }
        for (domain, kind, system) in [
            (Domain::Condition, Kind::Diagnosis, "ICD10"),
            (Domain::Procedure, Kind::Procedure, "ICD9Proc"),
            (Domain::Drug, Kind::Drug, "ATC"),
        ] {
            let (coded, named): (Vec<_>, Vec<_>) = self.all(kind).partition(|of| is_coded(of));
            let (code, label) = (coded.first().or(named.first()).copied(), named.first().copied());
            if code.is_some() && (domain != Domain::Condition || codes.is_empty()) {
                let system = system_line(code, system);
                fact(domain, &[(Field::Code, code), (Field::Label, label)], &system);
            }
        }
        let items = self.all(Kind::LaboratoryValue).find_map(|value| {
            Some((value, &self.table.columns[self.table.position(value.of.as_ref()?)?]))
        });
        let code = self.with_role(ClinicalRole::ItemCode);
        let item = self.with_role(ClinicalRole::ItemName).or(code);
        if let Some((value, item)) = self.with_role(ClinicalRole::Value).zip(item).or(items) {
            let fields = [
                (Field::Code, code.or(Some(item))),
                (Field::Label, Some(item)),
                (Field::Value, Some(value)),
                (Field::Unit, self.with_role(ClinicalRole::Unit)),
            ];
            return fact(Domain::Measurement, &fields, &system_line(code, "LOINC"));
        }
        for value in self.all(Kind::LaboratoryValue) {
            let code = toml::Value::from(format!("'{}'", value.name.replace('\'', "")));
            let more = format!("code = {code}\n# unit = \"'mmol/L'\"");
            fact(Domain::Measurement, &[(Field::Value, Some(value))], &more);
        }
    }

    fn rule(
        &self,
        domain: Domain,
        fields: &[(Field, Option<&Column>)],
        more: &str,
        text: &mut String,
    ) {
        let [from, person] =
            [&self.from, &self.person].map(|text| toml::Value::from(text.as_str()));
        // Writing to a string never fails.
        let _ = writeln!(text, "\n[[{}]]\nfrom = {from}\nperson = {person}", domain.name());
        for (field, column) in fields.iter().filter_map(|(field, column)| Some((field, (*column)?)))
        {
            let name = self.expression(column);
            let _ = writeln!(text, "{} = {}", field.name(), toml::Value::from(name));
        }
        text.extend(more.lines().flat_map(|line| [line, "\n"]));
    }

    /// How a rule reads a column. An item is in any one of its patient's rows.
    fn expression(&self, column: &Column) -> String {
        let (name, person) = match self.table.through {
            Some(_) => (format!("t.{}", quoted(&column.name)), self.person.clone()),
            None if is_item(column) => (quoted(&column.name), quoted(&self.person)),
            None => return column.name.clone(),
        };
        if is_item(column) { format!("max({name}) OVER (PARTITION BY {person})") } else { name }
    }

    fn all(&self, kind: Kind) -> impl Iterator<Item = &'a Column> + use<'a> {
        let table = self.table;
        let found = table.columns.iter().filter(move |column| column.kind == Some(kind));
        found.filter(move |column| {
            // A date is read as a whole, and clinical items are read in their rows.
            !column.states(ClinicalRole::OtherPerson)
                && table.date_with_part(column).is_none()
                && (!is_item(column) || is_personal(kind))
        })
    }

    fn first(&self, kind: Kind) -> Option<&'a Column> {
        self.all(kind).next()
    }

    fn with_role(&self, role: ClinicalRole) -> Option<&'a Column> {
        self.table.columns.get(self.roles.iter().position(|roles| roles.contains(&role))?)
    }

    fn has(&self, column: &Column, role: ClinicalRole) -> bool {
        self.table.position(&column.name).is_some_and(|at| self.roles[at].contains(&role))
    }
}

fn is_item(column: &Column) -> bool {
    column.place.as_ref().is_some_and(|place| place.item_column().is_some())
}

fn is_coded(column: &Column) -> bool {
    column.value_type == ValueType::Code
}

/// The system that the dictionary gives a column, or else a proposal.
pub(crate) fn system_line(column: Option<&Column>, usual: &str) -> String {
    let declared = column.and_then(|column| column.code_system.as_deref());
    format!("system = {}", toml::Value::from(declared.unwrap_or(usual)))
}
