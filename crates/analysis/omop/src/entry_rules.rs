//! Drafts the rules of a table from the entries, statuses and parents that a doctor's page reads.

use medveil_clinical_record::tables::{RowMeaning, inherited_roles, meanings};
use medveil_cohort::sql::quoted;
use medveil_identifiers::kind::Kind;
use medveil_schema::clinical::{ClinicalRole, CodeMeaning, EntryType};
use medveil_schema::{Column, Schema, Table, table_name};
use medveil_words::Words;

use crate::draft::system_line;
use crate::model::{Domain, Field};

/// The entries that the model has a table for, each with the code system that is proposed.
const DOMAINS: [(EntryType, Domain, &str); 5] = [
    (EntryType::Visit, Domain::Visit, ""),
    (EntryType::Diagnosis, Domain::Condition, "ICD10"),
    (EntryType::Procedure, Domain::Procedure, "ICD9Proc"),
    (EntryType::Medication, Domain::Drug, "ATC"),
    (EntryType::Result, Domain::Measurement, "LOINC"),
];

/// SQLite joins no more tables.
const MAX_JOINED: usize = 64;

pub(crate) struct EntryRules<'a> {
    models: Vec<&'a Table>,
    meanings: Vec<Result<RowMeaning<'a>, Words>>,
}

/// A table with all that it belongs to. The one at position `n` has the alias `tn`.
struct JoinedRows<'a> {
    tables: Vec<&'a RowMeaning<'a>>,
    from: String,
    /// What a row must meet to be a fact.
    conditions: Vec<String>,
    /// In a wide table, the column that the rule is for.
    item: Option<usize>,
}

impl<'a> EntryRules<'a> {
    pub(crate) fn new(schema: &'a Schema) -> Self {
        let models = Vec::from_iter(schema.tables());
        Self { meanings: meanings(&models, &|_, _| true), models }
    }

    /// The rules of a table, or a comment on why it has none. `None` if nobody has described it.
    pub(crate) fn rules(&self, table: &Table) -> Option<String> {
        table.entries.filter(|entries| *entries != EntryType::Plain)?;
        match &self.meanings[self.models.iter().position(|it| it.file == table.file)?] {
            Ok(meaning) => {
                let (mut rows, mut text) = (self.join(meaning), String::new());
                let items = match meaning.repeated.filter(|_| meaning.is_divisible()) {
                    Some(role) => meaning.with_role(role).map(Some).collect(),
                    None => vec![None],
                };
                for item in items {
                    rows.item = item;
                    text.extend(DOMAINS.into_iter().filter_map(|target| rows.rule(target)));
                }
                Some(text)
            }
            Err(cause) => Some(comment(table, &cause.en, &cause.zh)),
        }
    }

    fn join(&'a self, own: &'a RowMeaning<'a>) -> JoinedRows<'a> {
        let from = format!("{} AS t0", quoted(table_name(&own.model.file)));
        let mut rows = JoinedRows { tables: vec![own], from, conditions: Vec::new(), item: None };
        for child in 0..MAX_JOINED {
            let Some(&meaning) = rows.tables.get(child) else { break };
            for status in meaning.statuses() {
                rows.conditions.push(rows.is_fact(child, status));
            }
            for link in &meaning.parents {
                let Ok(parent) = &self.meanings[link.table] else { continue };
                let (alias, name) = (rows.tables.len(), quoted(table_name(&parent.model.file)));
                rows.tables.push(parent);
                let keys = link.columns.iter().map(|(own, other)| {
                    format!("{} = {}", rows.cell(alias, *other), rows.cell(child, *own))
                });
                let keys = Vec::from_iter(keys).join(" AND ");

                // A row without its report is no fact, and the balance counts it as unjoined.
                let join = if parent.model.reference { "LEFT JOIN" } else { "JOIN" };
                rows.from = format!("{} {join} {name} AS t{alias} ON {keys}", rows.from);
            }
        }
        rows
    }
}

impl JoinedRows<'_> {
    fn rule(&self, (entry, domain, system): (EntryType, Domain, &str)) -> Option<String> {
        let (own, mut conditions) = (self.tables[0], self.conditions.clone());
        if own.model.entries != Some(entry) {
            let column = own.type_columns().next()?;
            let codes =
                own.codes(column)?.iter().filter(|(_, it)| **it == CodeMeaning::Entry(entry));
            let codes = Vec::from_iter(codes.map(|(code, _)| code.as_str()));
            conditions.push((!codes.is_empty()).then(|| is_among(&self.cell(0, column), &codes))?);
        }

        let mut text = format!("\n[[{}]]\n{}", domain.name(), setting("from", self.from.as_str()));
        if !conditions.is_empty() {
            text += &setting("where", conditions.join(" AND "));
        }
        let (required, optional) = domain.fields();
        for field in required.iter().chain(optional) {
            let name = field.name();
            match &self.expressions(*field)[..] {
                [] if required.contains(field) => {
                    let (en, zh) = (format!("no column gives `{name}`"), format!("缺少 `{name}`"));
                    return Some(comment(own.model, &en, &zh));
                }
                [] => {}
                [only] => text += &setting(&name, only.as_str()),
                several => text += &setting(&name, several.to_vec()),
            }
        }
        if domain != Domain::Visit {
            let code = self.cells(Field::Code).first().map(|(table, at)| self.column(*table, *at));
            text.extend([system_line(code, system).as_str(), "\n"]);
        }
        Some(text)
    }

    /// What may fill a field, the best first. In a wide table, the header names the test.
    fn expressions(&self, field: Field) -> Vec<String> {
        let own = self.tables[0];
        let test = self.item.filter(|_| own.repeated == Some(ClinicalRole::Value));
        match (test.map(|at| &self.column(0, at).name), field) {
            (Some(header), Field::Code) => vec![literal(header)],
            (Some(header), Field::Unit) => Vec::from_iter(own.model.unit_of(header).map(|unit| {
                own.model.position(unit).map_or_else(|| literal(unit), |at| self.cell(0, at))
            })),
            _ => self.cells(field).into_iter().map(|(table, at)| self.cell(table, at)).collect(),
        }
    }

    /// The tables and columns that may fill a field, the best first.
    fn cells(&self, field: Field) -> Vec<(usize, usize)> {
        let mut models = self.tables.iter().map(|meaning| meaning.model).enumerate();
        let roles: &[ClinicalRole] = match field {
            Field::Person => {
                let found =
                    models.find_map(|(at, it)| Some((at, it.position(it.patient.as_ref()?)?)));
                return Vec::from_iter(found);
            }
            Field::Visit => {
                return Vec::from_iter(models.find_map(|(at, model)| {
                    Some((
                        at,
                        model.columns.iter().position(|it| it.kind == Some(Kind::VisitNumber))?,
                    ))
                }));
            }
            Field::Date => &[ClinicalRole::Date, ClinicalRole::Reported],
            Field::End => &[ClinicalRole::End],
            Field::Code => &[ClinicalRole::ItemCode, ClinicalRole::ItemName],
            Field::Label => &[ClinicalRole::ItemName],
            Field::Value => &[ClinicalRole::Value],
            Field::Unit => &[ClinicalRole::Unit],
            _ => &[],
        };

        let mut cells = Vec::new();
        for &role in roles {
            if let Some(item) = self.item.filter(|_| self.tables[0].repeated == Some(role)) {
                return vec![(0, item)];
            }
            for (table, meaning) in self.tables.iter().enumerate() {
                // The model needs a date, so here that of a visit stands in too.
                let is_own = table == 0 || role == ClinicalRole::Date;
                if is_own || inherited_roles(role, meaning.model.entries).contains(&role) {
                    cells.extend(meaning.with_role(role).map(|at| (table, at)));
                }
            }
        }
        cells
    }

    /// The statuses of facts are listed, so that a new one is left out.
    fn is_fact(&self, table: usize, column: usize) -> String {
        let (meaning, mut cell) = (self.tables[table], self.cell(table, column));
        if meaning.codes(column).is_none() {
            cell = format!("trim(replace(replace(lower({cell}), ' ', '-'), '_', '-'), '已')");
        }
        is_among(&cell, &meaning.factual_statuses(column))
    }

    fn cell(&self, table: usize, column: usize) -> String {
        format!("t{table}.{}", quoted(&self.column(table, column).name))
    }

    fn column(&self, table: usize, column: usize) -> &Column {
        &self.tables[table].model.columns[column]
    }
}

fn is_among(cell: &str, codes: &[&str]) -> String {
    let literals = Vec::from_iter(codes.iter().map(|code| literal(code)));
    let test = format!("{cell} IN ({})", literals.join(", "));
    if codes.contains(&"") { format!("({cell} IS NULL OR {test})") } else { test }
}

fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

fn setting(name: &str, value: impl Into<toml::Value>) -> String {
    format!("{name} = {}\n", value.into())
}

fn comment(table: &Table, en: &str, zh: &str) -> String {
    let [name, en, zh] =
        [table_name(&table.file), en, zh].map(|it| it.replace(char::is_control, " "));
    format!("\n# No rule for {name}: {en}.\n# 未为 {name} 生成规则：{zh}。\n")
}
