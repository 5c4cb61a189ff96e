//! Fits a rule to the tables and columns that a source has.

use medveil_cohort::sql::quoted;
use medveil_errors::{Message, message};
use medveil_identifiers::cell;

use super::database::Database;
use super::statement::Statement;
use super::tokens::{Join, bare_name, is_any, tokens};
use super::typing::{as_date, typed};
use super::{Row, Table, no_column};
use crate::confirmation::Confirmation;
use crate::mapping::Rule;
use crate::model::{Domain, Field};

/// One application of a rule. A rule with patterns has several.
pub(super) struct Query<'a> {
    rule: &'a Rule,
    /// `None` for a join, and for FHIR resources.
    pub(super) table: Option<&'a Table>,
    /// All tables of the source.
    tables: &'a [Table],
    fields: Vec<(Field, Vec<String>)>,
}

/// A query that needs no SQL: the choices for each field.
pub(super) struct Stream(Vec<(Field, Vec<Choice>)>);

enum Choice {
    Column(usize),
    Literal(String),
}

/// The queries of a rule: one for each table that `from` matches, and each column that `code` does.
pub(super) fn expand<'a>(
    rule: &'a Rule,
    tables: &'a [Table],
    has_resources: bool,
) -> Result<Vec<Query<'a>>, Message> {
    let from = &rule.from;
    let choices = |field| rule.fields.get(&field).into_iter().flat_map(|choices| choices.all());
    let has_person =
        |table: &Table| choices(Field::Person).any(|name| table.position(name).is_some());
    let is_meant = |table: &&Table| match wildcard(from, &table.name) {
        Some(_) => has_person(table),
        None => table.name.to_lowercase() == from.to_lowercase(),
    };
    let mut found: Vec<_> = tables.iter().filter(is_meant).map(Some).collect();
    let is_resource = has_resources && super::fhir::TABLES.contains(&from.as_str());
    let has_alias = tokens(from).iter().any(|token| is_any(token, "as"));
    if found.is_empty() && (is_resource || has_alias || is_join(from)) {
        found.push(None);
    }
    let pattern = choices(Field::Code).find(|code| code.contains('*') && is_name(code));
    let mut queries = Vec::new();
    for table in &found {
        let headers = table.iter().flat_map(|table| &table.headers);
        let parts = match pattern {
            Some(pattern) => headers.filter_map(|name| wildcard(pattern, name)).collect(),
            None => vec!["*".to_owned()],
        };
        queries.extend(parts.iter().map(|part| Query { tables, ..Query::new(rule, *table, part) }));
    }
    match pattern.filter(|_| !found.is_empty()) {
        _ if rule.optional || !queries.is_empty() => Ok(queries),
        Some(pattern) => Err(no_column(pattern, from)),
        None => Err(message!(
            "mapping.source",
            "the source has no table `{from}` with the rule's `person`",
            "数据源中没有含规则所列 `person` 的表 `{from}`"
        )),
    }
}

pub(super) fn is_join(from: &str) -> bool {
    from.split_whitespace().any(|word| word.eq_ignore_ascii_case("join"))
}

/// Whether a rule may need the table with this name in lower case.
pub(crate) fn may_read(rule: &Rule, table: &str) -> bool {
    wildcard(&rule.from, table).is_some() || mentions(&Query::new(rule, None, "*").text(), table)
}

/// Whether SQL in lower case has a name as a whole word.
pub(crate) fn mentions(sql: &str, name: &str) -> bool {
    let name = cell::header(name).to_lowercase();
    !name.is_empty()
        && sql.match_indices(&name).any(|(at, _)| {
            !sql[..at].ends_with(is_word) && !sql[at + name.len()..].starts_with(is_word)
        })
}

/// The text of a simple SQL string.
pub(super) fn literal(choice: &str) -> Option<&str> {
    let text = choice.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\''));
    text.filter(|text| !text.contains('\'')).or(choice.eq_ignore_ascii_case("null").then_some(""))
}

impl<'a> Query<'a> {
    /// `part` replaces the `*` in names of columns.
    fn new(rule: &'a Rule, table: Option<&'a Table>, part: &str) -> Query<'a> {
        let fill = |choice: &String| match is_name(choice) {
            true => choice.replace('*', part),
            false => choice.clone(),
        };
        let fields =
            rule.fields.iter().map(|(field, of)| (*field, of.all().iter().map(fill).collect()));
        Query { rule, table, tables: &[], fields: fields.collect() }
    }

    /// All that it says, in lower case, to find the names that it mentions.
    pub(super) fn text(&self) -> String {
        let from = self.table.map_or(&self.rule.from, |table| &table.name);
        let choices = self.fields.iter().flat_map(|(_, choices)| choices);
        let parts = choices.chain([from]).chain(&self.rule.filter);
        parts.flat_map(|part| [cell::header(part).to_lowercase(), " ".to_owned()]).collect()
    }

    pub(super) fn needs_sql(&self) -> bool {
        let is_plain = |choice: &String| {
            is_name(choice) || literal(choice).is_some() || self.column(choice).is_some()
        };
        self.table.is_none()
            || self.rule.filter.is_some()
            || !self.fields.iter().flat_map(|(_, choices)| choices).all(is_plain)
    }

    pub(super) fn stream(&self, table: &Table) -> Result<Stream, Message> {
        let choice = |choice: &String| match (table.position(choice), literal(choice)) {
            (Some(at), _) => Some(Choice::Column(at)),
            (None, text) => text.map(|text| Choice::Literal(text.to_owned())),
        };
        let field = |(field, choices): &(Field, Vec<String>)| {
            let found = Vec::from_iter(choices.iter().filter_map(choice));
            let missing = || no_column(&choices.join("`, `"), &table.name);
            if found.is_empty() { Err(missing()) } else { Ok((*field, found)) }
        };
        self.fields.iter().map(field).collect::<Result<_, _>>().map(Stream)
    }

    pub(super) fn statement(&self, database: &Database) -> Result<Statement, Message> {
        let from = self.table.map_or_else(|| self.rule.from.clone(), |table| quoted(&table.name));
        let mut fields = Vec::new();
        for (field, choices) in &self.fields {
            let (mut found, mut fault) = (Vec::new(), None);
            for choice in choices.iter().filter(|choice| literal(choice) != Some("")) {
                let computed = || typed(choice, &database.columns, *field as usize);
                let sql = self.column(choice).unwrap_or_else(computed);
                match database.check(&format!("SELECT ({sql}) FROM {from}")) {
                    Ok(()) if field.is_date() => found.push(as_date(&sql)),
                    Ok(()) => found.push(format!("({sql})")),
                    Err(error) if is_name(choice) => fault = Some(error),
                    Err(error) => return Err(error),
                }
            }
            let is_optional = choices.iter().any(|choice| literal(choice).is_some());
            if !found.is_empty() {
                fields.push((*field, format!("coalesce({}, NULL)", found.join(", "))));
            } else if let Some(error) = fault.filter(|_| !is_optional) {
                return Err(error);
            }
        }
        Statement::new(fields, &from, self.rule.filter.as_deref(), database)
    }

    /// The code systems that the source dictionary gives to the columns of `code`.
    pub(super) fn declared_systems(&self) -> Vec<&'a str> {
        let codes = self.fields.iter().filter(|(field, _)| *field == Field::Code);
        let from = self.table.map_or(&self.rule.from, |table| &table.name).to_lowercase();
        let mut systems = Vec::new();
        for code in codes.flat_map(|(_, choices)| choices) {
            for table in self.tables.iter().filter(|table| mentions(&from, &table.name)) {
                let entry = table.entry(code).or_else(|| table.entry(&bare_name(code)));
                systems.extend(entry.and_then(|entry| entry.code_system.as_deref()));
            }
        }
        systems
    }

    /// Notes the columns that fill each field. `place` is the rule's name.
    pub(super) fn trace(&self, (domain, place): (Domain, &str), found: &mut Confirmation) {
        let Some(tables) = self.named_tables() else {
            return found.add_obstacle(place.to_owned());
        };
        for (field, choices) in &self.fields {
            for choice in choices {
                if let Some(table) = self.table.filter(|table| table.position(choice).is_some()) {
                    table.trace(choice, (domain, *field), found);
                    continue;
                }
                for token in tokens(choice) {
                    // A name that begins with no known alias may be that of any table.
                    let is_of = |alias: &str| token.starts_with(&format!("{alias}."));
                    let is_bare = !tables.iter().any(|(_, alias)| is_of(alias));
                    for (table, _) in tables.iter().filter(|(_, alias)| is_bare || is_of(alias)) {
                        table.trace(&bare_name(token), (domain, *field), found);
                    }
                }
            }
        }
    }

    /// The tables that fill its fields, with their aliases. `None` for FHIR resources, and where a
    /// subquery could rename columns.
    fn named_tables(&self) -> Option<Vec<(&'a Table, &'a str)>> {
        let choices = self.fields.iter().flat_map(|(_, choices)| choices);
        let mut words = choices.chain([&self.rule.from]).flat_map(|sql| tokens(sql));
        if words.any(|word| is_any(word, "select")) {
            return None;
        }
        if let Some(table) = self.table {
            return Some(vec![(table, table.name.as_str())]);
        }

        let mut named = Vec::new();
        for (name, alias) in Join::parse(&self.rule.from).tables {
            named.push((self.tables.iter().find(|it| it.name.to_lowercase() == name)?, alias));
        }
        // The parser does not look into a join in brackets.
        let joins = tokens(&self.rule.from).into_iter().filter(|it| is_any(it, "join")).count();
        (named.len() > joins).then_some(named)
    }

    /// The column that a choice names, as SQL writes it.
    fn column(&self, choice: &str) -> Option<String> {
        let table = self.table?;
        Some(quoted(&cell::header(&table.headers[table.position(choice)?])))
    }
}

impl Stream {
    /// The fields that can have a value.
    pub(super) fn fields(&self) -> impl Iterator<Item = Field> {
        let is_null = |choice: &Choice| matches!(choice, Choice::Literal(text) if text.is_empty());
        self.0.iter().filter(move |(_, all)| !all.iter().all(is_null)).map(|(field, _)| *field)
    }

    pub(super) fn reads(&self, column: usize) -> bool {
        let mut choices = self.0.iter().flat_map(|(_, choices)| choices);
        choices.any(|choice| matches!(choice, Choice::Column(at) if *at == column))
    }

    pub(super) fn row<'a>(&'a self, cells: &[&'a str]) -> Row<'a> {
        let mut row = Row::EMPTY;
        for (field, choices) in &self.0 {
            let mut texts = choices.iter().map(|choice| match choice {
                Choice::Column(at) => cells[*at].trim(),
                Choice::Literal(text) => text,
            });
            row.cells[*field as usize] = texts.find(|text| !text.is_empty()).unwrap_or_default();
        }
        row
    }
}

/// The part of a name that the `*` of a pattern stands for.
pub(crate) fn wildcard(pattern: &str, name: &str) -> Option<String> {
    let (pattern, name) = (pattern.to_lowercase(), cell::header(name).to_lowercase());
    let (start, end) = pattern.split_once('*')?;
    Some(name.strip_prefix(start)?.strip_suffix(end)?.to_owned())
}

/// Whether a choice is the bare name or pattern of a column, which a source may lack.
fn is_name(choice: &str) -> bool {
    choice.chars().all(|letter| is_word(letter) || letter == '*')
        && !choice.starts_with(|first: char| first.is_ascii_digit())
}

fn is_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}
