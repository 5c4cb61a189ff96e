//! The written form of a selection.

use std::collections::BTreeMap;

use medveil_cohort::{AnalysisSet, CohortError, TableView};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::needs::Needs;
use medveil_errors::{Coded, Message, ThroughSerde, phrase};
use medveil_ledger::state::request::Ask;
use medveil_protocol::document::{Document, DocumentKind};
use medveil_schema::table_name;
use serde::{Deserialize, Deserializer, de};

use crate::layout::SchemaFile;

/// The part of a dataset that a request asks for.
pub struct Selection {
    pub(crate) document: Document,
    pub(super) definition: Definition,
    pub(super) needs: Needs,
}

/// Why a text is not a selection.
#[derive(Debug, thiserror::Error, Coded)]
pub enum SelectionError {
    /// Invalid TOML, or an unknown key.
    #[error(transparent)]
    Syntax(#[from] Message),
    /// An invalid analysis set.
    #[error(transparent)]
    Criteria(#[from] CohortError),
    /// Missing or contradictory settings.
    #[error("{0}")]
    #[coded("selection.invalid", "队列筛选无效：{_0}")]
    Invalid(Message),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Definition {
    #[serde(default)]
    count_only: bool,
    pub(super) period: Option<Period>,
    /// By the name of the table or file. If it is empty, only the needs limit the release.
    #[serde(default)]
    pub(super) release: BTreeMap<String, Part>,
    pub(super) analysis_set: Option<AnalysisSet>,

    // The keys of a file of needs. Earlier custodians refuse them as unknown.
    calendar: Option<toml::Value>,
    max_waiting: Option<toml::Value>,
    others: Option<toml::Value>,
    variables: Option<toml::Value>,
}

/// Both days are included.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Period {
    #[serde(deserialize_with = "day")]
    pub(super) from: Date,
    #[serde(deserialize_with = "day")]
    pub(super) to: Date,
}

/// The requested columns and rows of a table.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Part {
    /// By default, all.
    pub(super) columns: Option<Vec<String>>,
    /// The column that must are in the period.
    pub(super) date: Option<String>,
    #[serde(default, rename = "where")]
    pub(super) filters: BTreeMap<String, Vec<String>>,
    /// Whether patients without a remaining row are excluded.
    #[serde(default)]
    pub(super) required: bool,
}

impl Selection {
    /// The edition of the ledger's rules from which every custodian applies selections.
    pub const RULES: u64 = 3;

    /// Whether a request binds a selection.
    pub fn is_bound_to(ask: &Ask) -> bool {
        DocumentKind::from_digest(ask.query) == Some(DocumentKind::Selection)
    }

    /// Parses a document with TOML, and compiles its criteria.
    ///
    /// # Errors
    /// The first invalid part.
    pub fn new(document: Document) -> Result<Selection, SelectionError> {
        // Reviewers must read the same text as custodians, so a stored document is UTF-8.
        let text = str::from_utf8(document.content()).map_err(|_| {
            SelectionError::Invalid(phrase!("save the file as UTF-8", "请将文件保存为 UTF-8"))
        })?;
        let definition: Definition = medveil_deid_core::input::parse_toml(text)?;
        let needs = definition.needs()?;
        definition.check(&needs)?;
        Ok(Selection { document, definition, needs })
    }

    /// The document whose digest is the request's `query`.
    pub fn document(&self) -> &Document {
        &self.document
    }

    /// Whether it asks for a feasibility count instead of a release.
    pub fn is_count(&self) -> bool {
        self.definition.count_only
    }

    /// Whether it can exclude patients.
    pub(crate) fn has_criteria(&self) -> bool {
        let Definition { analysis_set, release, .. } = &self.definition;
        analysis_set.is_some() || release.values().any(|part| part.required)
    }

    /// Whether it can exclude patients or rows, and not only tables and columns.
    pub(crate) fn depends_on_values(&self) -> bool {
        let mut parts = self.definition.release.values();
        self.has_criteria() || parts.any(|part| part.filtered_columns().next().is_some())
    }

    /// The same tables and columns, with all rows of each patient. Its document is unchanged.
    pub(crate) fn without_row_filters(&self) -> Selection {
        let mut copy = Selection::new(self.document.clone()).expect("it was parsed before");
        copy.definition.period = None;
        for part in copy.definition.release.values_mut() {
            part.date = None;
            part.filters.clear();
        }
        copy
    }

    pub(crate) fn has_file(&self, file: &SchemaFile) -> bool {
        (self.definition.release.is_empty() || self.part(file).is_some()) && self.lists_file(file)
    }

    pub(crate) fn has_column(&self, file: &SchemaFile, column: &str) -> bool {
        let lists = |names: &Vec<String>| names.iter().any(|name| same_header(name, column));
        let is_named = match self.part(file) {
            Some(part) => part.columns.as_ref().is_none_or(lists),
            None => self.definition.release.is_empty(),
        };
        is_named && self.lists_column(file, column)
    }

    /// Whether some of a file's rows may be left out for a selected patient.
    pub(crate) fn filters_rows(&self, file: &SchemaFile) -> bool {
        self.part(file).is_some_and(|part| part.filtered_columns().next().is_some())
    }

    /// Whether a file's rows decide who is selected.
    pub(crate) fn decides_by(&self, file: &SchemaFile) -> bool {
        let mut views = self.definition.analysis_set.iter().flat_map(|set| &set.tables);
        self.part(file).is_some_and(|part| part.required)
            || views.any(|(name, view)| is_named(file, view.from.as_ref().unwrap_or(name)))
    }

    pub(super) fn part(&self, file: &SchemaFile) -> Option<&Part> {
        let mut parts = self.definition.release.iter();
        parts.find_map(|(name, part)| is_named(file, name).then_some(part))
    }
}

impl std::fmt::Debug for Selection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Selection").field(&self.document.digest()).finish()
    }
}

impl Definition {
    fn needs(&self) -> Result<Needs, Message> {
        let keys = [
            ("calendar", &self.calendar),
            ("max-waiting", &self.max_waiting),
            ("others", &self.others),
            ("variables", &self.variables),
        ];
        let stated =
            keys.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value.clone()?)));
        let stated = toml::Table::from_iter(stated);
        if stated.is_empty() { Ok(Needs::default()) } else { Needs::from_toml(&stated.to_string()) }
    }

    fn check(&self, needs: &Needs) -> Result<(), SelectionError> {
        self.analysis_set.iter().try_for_each(AnalysisSet::check)?;
        let parts = || self.release.values();
        let mut lists = parts().flat_map(|part| part.columns.iter().chain(part.filters.values()));
        let views = self.analysis_set.iter().flat_map(|set| set.tables.values());
        let mut values = views.clone().flat_map(TableView::filters).flat_map(|(_, values)| values);
        let mut formats = views.flat_map(|view| view.columns.values()).map(toml::Value::try_from);
        let problem = if self.release.is_empty() && needs.is_empty() {
            phrase!("`release` must name at least one table", "`release` 至少须指定一张表")
        } else if lists.any(Vec::is_empty) {
            phrase!(
                "`columns` and `where` need at least one value",
                "`columns` 和 `where` 至少需要一个取值",
            )
        } else if self.period.is_some() != parts().any(|part| part.date.is_some()) {
            phrase!(
                "`period` needs a table with `date`, and `date` needs a `period`",
                "`period` 与表的 `date` 须同时设置",
            )
        } else if self.period.as_ref().is_some_and(|period| period.to < period.from) {
            phrase!("the period ends before it begins", "时间段的结束早于开始")
        } else if values.any(|value| value.ends_with('*')) {
            phrase!(
                "`*` is no wildcard in `analysis-set`; use LIKE in the criterion",
                "`analysis-set` 中的 `*` 不是通配符；请在纳排标准中使用 LIKE",
            )
        } else if formats.any(|format| format.is_ok_and(|format| format.get("unit").is_some())) {
            phrase!(
                "a selection does not convert units; filter the unit's column with `where`",
                "队列筛选不换算单位；请用 `where` 筛选单位列",
            )
        } else {
            return Ok(());
        };
        Err(SelectionError::Invalid(problem))
    }
}

impl Part {
    pub(super) fn filtered_columns(&self) -> impl Iterator<Item = &String> {
        self.filters.keys().chain(&self.date)
    }
}

/// Whether `name` is a file's path, or its name without folder and extension.
pub(super) fn is_named(file: &SchemaFile, name: &str) -> bool {
    file.path == name || table_name(&file.path).eq_ignore_ascii_case(name)
}

/// Reads a TOML date, with or without quotes.
fn day<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Date, D::Error> {
    let text = match toml::Value::deserialize(deserializer)? {
        toml::Value::String(text) => text,
        toml::Value::Datetime(date) => date.to_string(),
        _ => String::new(),
    };
    let date = Date::parse(&text).map(|parsed| parsed.date).filter(|date| date.to_iso() == text);
    date.ok_or_else(|| {
        let expected = phrase!("expected a date such as 2024-01-31", "应为 2024-01-31 格式的日期");
        de::Error::custom(ThroughSerde::from(expected))
    })
}
