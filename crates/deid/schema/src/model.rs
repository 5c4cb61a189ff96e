//! The schema and its file, the source dictionary.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Not;

use medveil_errors::{Coded, Message, parser_error, phrase};
use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::{Date, Order};
use medveil_identifiers::kind::{Class, Kind};
use serde::{Deserialize, Serialize};

use crate::clinical::{ClinicalCodes, ClinicalRoles, EntryType, VariableClasses};
use crate::dates::day;
use crate::evidence::Assessment;
use crate::forms::Form;
use crate::layout::StatedLayout;
use crate::relations::{Derivation, RowUnit, Stability};
use crate::roles::{KnownAs, Role};
use crate::value_type::{DatePrecision, ValueType};
use crate::variables::{Notation, Place};

/// The model of all tables of a run.
#[derive(Clone, Debug, Default, Eq)]
pub struct Schema {
    /// Sorted by file.
    pub tables: Vec<Table>,
    pub assessments: Vec<Assessment>,
    /// Sorted by file.
    pub(crate) losses: Vec<AcceptedLoss>,
}

/// Schemas are equal if they give the same release, however they were reached.
impl PartialEq for Schema {
    fn eq(&self, other: &Schema) -> bool {
        self.tables == other.tables && self.losses == other.losses
    }
}

/// The model of one table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Table {
    /// The path in the release.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub file: String,
    /// Its lasting name: its path in each release, without the extension.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// How it lies in its file.
    #[serde(default, skip_serializing_if = "StatedLayout::is_empty")]
    pub layout: StatedLayout,
    /// The known schema that the table follows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub standard: Option<String>,
    /// The column that identifies the patient.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub patient: Option<String>,
    /// The key column by which the patient is looked up in other tables.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub through: Option<String>,
    /// Whether this is a reference table, such as a vocabulary.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub reference: bool,
    /// Whether released values must fit the source's types: integer keys, whole dates.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub keep_types: bool,
    /// How the extract writes dates such as `03/04/2024`, where the table leaves it open.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date_order: Option<Order>,
    /// What one row describes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub row: Option<RowUnit>,
    /// The classes of data that any of its rows reveals.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_class: Option<VariableClasses>,
    /// What its rows are on a doctor's page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entries: Option<EntryType>,
    /// The meanings of codes, by column. They stand with the table, so that the loss of a column
    /// of statuses is noticed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub codes: BTreeMap<String, ClinicalCodes>,
    /// The `table.column` in which a column finds its row's report, order or code.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub belongs_to: BTreeMap<String, String>,
    /// Who has confirmed its patient and its joins.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub confirmed_by: Option<String>,
    /// In the order of the file, and then the variables that are no columns of it.
    #[serde(default)]
    pub columns: Vec<Column>,
}

/// The entry of one variable: where it is and how it is written, and what it means.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Column {
    /// The header, or any other name for a variable that is no column.
    pub name: String,
    /// Where it is, if it is no column of the file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub place: Option<Place>,
    /// How its values are written, beyond their type.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notation: Option<Notation>,
    /// How its values are written.
    #[serde(rename = "type", default)]
    pub value_type: ValueType,
    /// What its values mean. A column without a kind is study content.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<Kind>,
    /// Who could know its values without the release.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub known_as: Option<KnownAs>,
    /// What it means in its table, beyond its kind.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub roles: BTreeSet<Role>,
    /// Whether it is a fixed trait, or a state that changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stability: Option<Stability>,
    /// The traits that can be computed back from it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub derived_from: Option<Derivation>,
    /// The classes of data that a grant needs for it, beside those of its table.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_class: Option<VariableClasses>,
    /// Its part in a clinical statement.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clinical_role: Option<ClinicalRoles>,
    /// Columns with the same fact repeat each other in different tables.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fact: Option<String>,
    /// The name that it shares with its numbered siblings, and its own number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub series: Option<(String, u32)>,
    /// Columns with the same key join.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Whether the other columns of its key reference this one.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub primary: bool,
    /// Whether a person has said that it joins no other column. No join is then proposed.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub joins_nothing: bool,
    /// The pseudonym space of its key, if not that of its kind.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub space: Option<String>,
    /// Whether the pseudonyms of its key are integers.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub integer: bool,
    /// The width to which lost leading zeros are restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pad: Option<u8>,
    /// Whether leading zeros beyond the width of `pad` are removed.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub trim: bool,
    /// For ages: `days`, `weeks`, `months`, or the column that has the unit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unit: Option<String>,
    /// For a year: the column with the whole date. For results: the column that names the item.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub of: Option<String>,
    /// For an age: the column with the date on which the patient had it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<String>,
    /// For the date on which a stay ends: the column with the date on which it began.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// For results: the identifying kind that each code in the column `of` stands for.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub items: BTreeMap<String, Kind>,
    /// Whether a released cell must not be empty.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub required: bool,
    /// For dates: the finest part that is true, if the rest is filled in. The default is the day.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub precision: Option<DatePrecision>,
    /// For dates: the source's own days for "none", as `1970-01-01`. They are never shifted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub placeholders: BTreeSet<String>,
    /// For dates: whether they tell when the data were exported. They are never shifted.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub export_stamp: bool,
    /// Whether dates that many patients share are shifted too.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub shift_all: bool,
    /// Whether it is emptied whatever the plan says, because it discloses a protected column.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub remove: bool,
    /// Whether a draft has emptied it, because it may identify and nobody has answered for it.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub open: bool,
    /// Whether the steward has answered a question about it. A run then asks and changes nothing.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub reviewed: bool,
    /// Who has confirmed the whole entry: a person, or `standard: NAME`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub confirmed_by: Option<String>,
    /// What its values looked like when it was confirmed. It is withheld if they change.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub forms: BTreeSet<Form>,
    /// The steward's reason to release it, although the check objects.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overruled: Option<String>,
    /// For codes: their system, such as `ICD10`. A mapping to the common model reads it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code_system: Option<String>,
    /// The description for the data dictionary.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
}

/// Why a schema cannot be used.
#[derive(Debug, thiserror::Error, Coded)]
pub enum SchemaError {
    /// The file is malformed.
    #[error("invalid schema: {0}")]
    #[coded("schema.syntax", "结构文件无效：{_0}")]
    Syntax(Message),
    /// The file is from a later version.
    #[error("schema version {0} is not supported; upgrade Medveil")]
    #[coded("schema.version", "不支持第 {_0} 版结构文件；请升级 Medveil")]
    Version(u32),
    /// A table or column is listed twice.
    #[error("the schema lists `{0}` twice")]
    #[coded("schema.duplicate", "结构文件重复列出了 `{_0}`")]
    Duplicate(String),
    /// A confirmed entry does not say who could know its values.
    #[error("`{0}` is confirmed, but lacks `known-as`: write `demographic`, `visit` or `chart`")]
    #[coded(
        "schema.incomplete",
        "`{_0}` 已确认，但缺少 `known-as`；请填写 `demographic`、`visit` 或 `chart`"
    )]
    Incomplete(String),
    /// The schema names a file that the input lacks, and leaves out one that it has.
    #[error("the input has no table {0}; correct `file` in the schema, or remove that table")]
    #[coded("schema.no_table", "输入中没有表 {_0}；请更正结构文件中的 `file`，或删除该表")]
    UnknownTable(String),
    /// The schema names a column that the table lacks.
    #[error("{0} has no column `{1}`; correct the schema")]
    #[coded("schema.no_column", "{_0} 没有列 `{_1}`；请更正结构文件")]
    UnknownColumn(String, String),
    /// The patient's column was named, and is in no table.
    #[error("no column is called `{0}`; `medveil scan` lists the columns")]
    #[coded("table.no_column", "没有名为 `{_0}` 的列；可用 `medveil scan` 查看各列")]
    UnknownPatient(String),
    /// A `through` column leads to no patient.
    #[error(
        "{0}: `{1}` leads to no patient; give it the `key` of a column in a table with `patient`"
    )]
    #[coded(
        "schema.no_patient",
        "{_0}：无法通过 `{_1}` 关联到患者；请使其 `key` 与某个设有 `patient` 的表中的列一致"
    )]
    NoPath(String, String),
    /// Two columns of one key would get different pseudonyms.
    #[error("{0} and {1} have the same `key`; give them the same `kind`, `space` and `integer`")]
    #[coded(
        "schema.key_mismatch",
        "{_0} 与 {_1} 的 `key` 相同；两者的 `kind`、`space` 和 `integer` 也须相同"
    )]
    KeyMismatch(String, String),
    /// A placeholder is no day.
    #[error("{0}: write each of `placeholders` as a day, such as \"1970-01-01\"")]
    #[coded("schema.syntax", "{_0}：`placeholders` 的每一项须写成日期，如 \"1970-01-01\"")]
    Placeholder(String),
    /// A data dictionary describes none of the tables beside it.
    #[error(
        "the data dictionary {0} describes no table of the input, so the identifiers that it \
         flags cannot be found; add its export, or leave the dictionary out"
    )]
    #[coded(
        "schema.unused_dictionary",
        "数据字典 {_0} 与输入中的任何表都不对应，无法找到其标记的标识符；\
         请加入对应的导出文件，或去掉该字典"
    )]
    UnusedDictionary(String),
}

impl Schema {
    /// A schema of these tables.
    pub fn new(mut tables: Vec<Table>) -> Schema {
        tables.sort_by(|a, b| a.file.cmp(&b.file));
        Schema { tables, ..Schema::default() }
    }

    /// Parses a schema file. It may leave out tables and columns.
    pub fn from_toml(text: &str) -> Result<Schema, SchemaError> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct File {
            version: u32,
            #[serde(default)]
            table: Vec<Table>,
            #[serde(default)]
            loss: Vec<AcceptedLoss>,
        }
        // The parser's own message quotes the line, which is patient data in the wrong file.
        let mut file: File = toml::from_str(text).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            let line = before.matches('\n').count() + 1;
            let cause = parser_error(error.message().trim());
            SchemaError::Syntax(phrase!("line {line}: {cause}", "第 {line} 行：{cause}"))
        })?;
        if !(1..=VERSION).contains(&file.version) {
            return Err(SchemaError::Version(file.version));
        }
        let mut seen = BTreeSet::new();
        for table in &file.table {
            let columns = table.columns.iter().map(|column| table.qualify(&column.name));
            let mut own = BTreeSet::new();
            let twice = columns.into_iter().find(|name| !own.insert(name.clone()));
            if let Some(name) = seen.replace(table.file.clone()).or(twice) {
                return Err(SchemaError::Duplicate(name));
            }
        }
        file.table.iter_mut().try_for_each(Table::complete_confirmed)?;
        Ok(Schema::new(file.table).accepting(file.loss))
    }

    /// The schema file, with one line for each column.
    pub fn to_toml(&self) -> String {
        let mut out = format!("{PREAMBLE}\nversion = {VERSION}\n");
        for table in &self.tables {
            let mut head = Table { columns: Vec::new(), ..table.clone() };
            let codes = inline_setting("codes", &std::mem::take(&mut head.codes));
            let parents = inline_setting("belongs-to", &std::mem::take(&mut head.belongs_to));
            let layout = inline_setting("layout", &std::mem::take(&mut head.layout));
            let head = toml::to_string(&head).expect("a table has only strings and booleans");
            // It ends in the empty list of columns, which is reopened.
            let (settings, list) =
                head.trim_end().rsplit_once('\n').unwrap_or(("", head.trim_end()));
            out.extend([
                "\n[[table]]\n",
                settings,
                "\n",
                &layout,
                list.trim_end_matches(']'),
                "\n",
            ]);
            for mut column in table.columns.iter().cloned() {
                // A proposal that follows from the kind must not outlast a correction of the kind.
                if !column.is_confirmed() && column.known_as == KnownAs::implied_by(column.kind) {
                    column.known_as = None;
                }
                out.push_str("    ");
                let written = column.serialize(toml::ser::ValueSerializer::new(&mut out));
                written.expect("a column has only strings, numbers and booleans");
                out.push_str(",\n");
            }
            out.extend(["]\n", &codes, &parents]);
        }
        for loss in &self.losses {
            let entry = toml::to_string(loss).expect("a loss has only strings and a size");
            out.extend(["\n[[loss]]\n", &entry]);
        }
        out
    }

    /// The tables, sorted by file.
    pub fn tables(&self) -> &[Table] {
        &self.tables
    }

    /// The table in this file.
    pub fn table(&self, file: &str) -> Option<&Table> {
        let at = self.tables.binary_search_by(|table| table.file.as_str().cmp(file)).ok()?;
        Some(&self.tables[at])
    }

    /// Whether every table and every column is confirmed or removed, so that no plan makes a draft.
    pub fn is_confirmed(&self) -> bool {
        self.tables.iter().all(Table::is_confirmed)
    }

    /// The tables, each after those in which its patients are looked up.
    ///
    /// # Errors
    /// A `through` column leads nowhere, or in a circle.
    pub fn parents_first(&self) -> Result<Vec<&Table>, SchemaError> {
        let (mut done, mut waiting): (Vec<_>, Vec<_>) =
            self.tables.iter().partition(|table| table.through.is_none());
        while let Some(first) = waiting.first().copied() {
            let linked = done.iter().filter(|table| table.link().is_some());
            let keys: BTreeSet<&String> =
                linked.flat_map(|table| &table.columns).flat_map(|column| &column.key).collect();
            let is_ready = |table: &mut &Table| {
                table.link().and_then(|link| link.key.as_ref()).is_some_and(|k| keys.contains(k))
            };
            let ready: Vec<_> = waiting.extract_if(.., is_ready).collect();
            if ready.is_empty() {
                let column = first.through.clone().unwrap_or_default();
                return Err(SchemaError::NoPath(first.file.clone(), column));
            }
            done.extend(ready);
        }
        Ok(done)
    }

    /// Checks the references within a complete schema.
    pub fn check(&self) -> Result<(), SchemaError> {
        let mut keys = BTreeMap::new();
        for table in &self.tables {
            let others = table.columns.iter().flat_map(|c| [&c.of, &c.at, &c.since]).flatten();
            let mut named = table.patient.iter().chain(&table.through).chain(others);
            if let Some(name) = named.find(|name| table.position(name).is_none()) {
                return Err(SchemaError::UnknownColumn(table.file.clone(), name.clone()));
            }
            for column in &table.columns {
                if placeholders(column).len() < column.placeholders.len() {
                    return Err(SchemaError::Placeholder(table.qualify(&column.name)));
                }
                let Some(key) = &column.key else { continue };
                let pseudonyms = (column.kind.map(Kind::namespace), &column.space, column.integer);
                let name = || table.qualify(&column.name);
                let (first, expected) = keys.entry(key).or_insert_with(|| (name(), pseudonyms));
                if *expected != pseudonyms {
                    return Err(SchemaError::KeyMismatch(first.clone(), name()));
                }
            }
        }
        self.parents_first().map(drop)
    }
}

impl Table {
    /// Whether its patient and joins are confirmed, and each column is confirmed or removed.
    pub fn is_confirmed(&self) -> bool {
        self.confirmed_by.is_some() && !self.columns.iter().any(Column::awaits_confirmation)
    }

    /// The index of the column with this name.
    pub fn position(&self, name: &str) -> Option<usize> {
        let exact = self.columns.iter().position(|column| column.name == name);
        exact.or_else(|| self.columns.iter().position(|c| cell::same_header(&c.name, name)))
    }

    /// The column that leads to the patient: `through`, or else `patient`.
    pub fn link(&self) -> Option<&Column> {
        Some(&self.columns[self.position(self.through.as_ref().or(self.patient.as_ref())?)?])
    }

    /// The other columns with numbers of patients, such as that of a mother or a contact.
    pub fn relatives(&self) -> impl Iterator<Item = usize> {
        let own = self.link().filter(|own| self.through.is_none() && own.key.is_some());
        (0..self.columns.len()).filter(move |at| {
            let other = &self.columns[*at];
            own.is_some_and(|own| own.key == other.key && own.name != other.name)
        })
    }

    /// The model that an entry of a schema file declares, with the kind that it implies. `None` if
    /// it says neither what the column is nor how it is written, so that these are inferred.
    pub fn declaration(&self, entry: &Column) -> Option<Column> {
        let is_link = [&self.patient, &self.through].contains(&&Some(entry.name.clone()));
        let implied = match entry.value_type {
            _ if entry.key.is_some() => Some(Kind::UniqueId),
            ValueType::Mixed if entry.kind.is_none() && !entry.is_confirmed() => return None,
            _ if is_link => Some(Kind::UniqueId),
            ValueType::Mixed
            | ValueType::Number
            | ValueType::Code
            | ValueType::Category
            | ValueType::Text
            | ValueType::Narrative
            | ValueType::Public => None,
            _ => Some(Kind::EventDate),
        };
        Some(Column { kind: entry.kind.or(implied), ..entry.clone() })
    }

    /// Gives each confirmed entry the `known_as` that its kind implies, so that none is guessed.
    fn complete_confirmed(&mut self) -> Result<(), SchemaError> {
        for at in 0..self.columns.len() {
            let column = &self.columns[at];
            if column.is_confirmed() && column.known_as.is_none() {
                let kind = self.declaration(column).and_then(|declared| declared.kind);
                let tells_nothing = (column.remove || self.reference).then_some(KnownAs::Chart);
                let known_as = KnownAs::implied_by(kind).or(tells_nothing);
                let incomplete = || SchemaError::Incomplete(self.qualify(&column.name));
                self.columns[at].known_as = Some(known_as.ok_or_else(incomplete)?);
            }
        }
        Ok(())
    }

    /// `table.column`, as rules and messages write it.
    pub fn qualify(&self, column: &str) -> String {
        format!("{}.{column}", table_name(&self.file))
    }
}

impl Column {
    /// The identifier in a cell, with lost zeros restored. It is empty for a null marker.
    pub fn identity<'a>(&self, cell: &'a str) -> Cow<'a, str> {
        let identity = cell::identity(cell);
        match self.pad.map(usize::from) {
            _ if cell::is_missing(&identity) => Cow::Borrowed(""),
            Some(width) if crate::text::is_digits(&identity) => {
                let digits = if self.trim { identity.trim_start_matches('0') } else { &identity };
                Cow::Owned(format!("{digits:0>width$}"))
            }
            _ => identity,
        }
    }

    /// Whether a person or a standard has confirmed this entry.
    pub fn is_confirmed(&self) -> bool {
        self.confirmed_by.as_ref().is_some_and(|name| !name.trim().is_empty())
    }

    /// Whether it is neither confirmed nor removed for good.
    pub fn awaits_confirmation(&self) -> bool {
        !self.is_confirmed() && (!self.remove || self.open)
    }

    /// Whether a person has confirmed this entry. A standard cannot vouch for one site's cells.
    pub fn is_confirmed_by_person(&self) -> bool {
        self.is_confirmed() && !self.confirmed_by.iter().any(|name| name.starts_with("standard:"))
    }

    /// Whether the steward has given a reason to release it against the check.
    pub fn is_overruled(&self) -> bool {
        self.is_confirmed_by_person() && self.overruled.iter().any(|why| !why.trim().is_empty())
    }

    /// Whether the entry says that its cells are of several kinds, each to be treated as its own.
    pub fn is_screened_by_cell(&self) -> bool {
        let has_results = self.of.is_some() || self.roles.contains(&Role::Results);
        self.value_type == ValueType::Narrative
            || self.value_type == ValueType::Mixed && has_results
    }

    /// Whether its kind allows it to hold the results of several items.
    pub fn may_hold_results(&self) -> bool {
        let class = self.kind.map(Kind::class);
        matches!(class, None | Some(Class::Sensitive | Class::Other | Class::FreeText))
    }

    /// Whether its kind is a date of birth or of an event.
    pub fn is_date(&self) -> bool {
        matches!(self.kind, Some(Kind::BirthDate | Kind::EventDate))
    }
}

/// The name of the table in a file: `visits` for `2024/visits.csv.gz`.
pub fn table_name(file: &str) -> &str {
    let name = file.rsplit('/').next().unwrap_or(file);
    let name =
        [".gz", ".zst", ".zstd"].iter().find_map(|end| name.strip_suffix(end)).unwrap_or(name);
    name.rsplit_once('.').map_or(name, |(stem, _)| stem)
}

/// The path of a table and its whole extension: `2024/visits` and `.csv.gz`.
pub fn split_extension(file: &str) -> (&str, &str) {
    let folder = file.rfind('/').map_or(0, |slash| slash + 1);
    file.split_at(folder + table_name(file).len())
}

/// The line of a setting that is a map, unless that is empty.
fn inline_setting<T: Serialize + Default + PartialEq>(name: &str, map: &T) -> String {
    if *map == T::default() {
        return String::new();
    }
    let mut line = format!("{name} = ");
    let written = map.serialize(toml::ser::ValueSerializer::new(&mut line));
    written.expect("the map has only strings and numbers");
    line + "\n"
}

const VERSION: u32 = 4;

const PREAMBLE: &str = "\
# A source dictionary. Confirm it with `medveil review`, and pass it to `deid --schema`.
# Columns with the same `key` join. A column without a `kind` is study content.
# 源数据字典。请用 `medveil review` 确认，再交给 `deid --schema`。
# `key` 相同的列相互关联；没有 `kind` 的列视为研究内容。
";

/// The days that the source dictionary lists as a column's own placeholders.
pub fn placeholders(column: &Column) -> Vec<Date> {
    column.placeholders.iter().filter_map(|text| day(text)).collect()
}

/// A person's decision to release without one file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct AcceptedLoss {
    /// The file's name in the input.
    pub file: String,
    /// Its size. A later export under the same name is another loss.
    pub bytes: u64,
    pub accepted_by: String,
}
