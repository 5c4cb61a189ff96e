//! The result of scanning the input: its tables, their links, and the files that were left out.

use std::collections::{BTreeMap, BTreeSet};

use medveil_identifiers::kind::{Class, Kind};
use medveil_run::{
    Loss, Source,
    formats::{Format, Structure},
};
use medveil_schema::{Schema, table_name};
use serde_json::Value;

use crate::{
    parts,
    plan::{Column, Model},
};

#[derive(Default)]
pub(crate) struct Scan {
    pub(crate) tables: Vec<Table>,
    pub(crate) skipped: Vec<String>,
    pub(crate) unreadable: Vec<Loss>,
    /// The unpacked content, in the order of `tables`.
    pub(crate) sources: Vec<Source>,
}

/// A file, a sheet, or all images together.
#[derive(Clone, Debug, Default)]
pub(crate) struct Table {
    pub(crate) path: String,
    pub(crate) format: String,
    pub(crate) columns: Vec<Column>,
    pub(crate) model: Option<medveil_schema::Table>,
}

impl Scan {
    /// `files` is as in the output of `scan --json`.
    pub(crate) fn new(files: &Value, schema: &Schema) -> Self {
        let mut kinds: BTreeMap<&str, BTreeSet<Option<Kind>>> = BTreeMap::new();
        for column in schema.tables().iter().flat_map(|table| &table.columns) {
            kinds.entry(&column.name).or_default().insert(column.kind);
        }
        let table = |file: &Value| {
            let path = parts::text(&file["path"]);
            let model = schema.table(&path);
            let column = |(at, column): (usize, &Value)| Column {
                name: parts::text(&column["name"]),
                kind: column["kind"].as_str().and_then(Kind::from_name),
                confidence: column["confidence"].as_u64().unwrap_or_default(),
                facts: column.clone(),
                model: model.and_then(|model| model.columns.get(at)).map(|column| Model {
                    table: table_name(&path).to_owned(),
                    is_key: column.key.is_some(),
                    is_ambiguous: kinds[column.name.as_str()].len() > 1,
                }),
            };
            let columns = parts::items(&file["columns"]).iter().enumerate().map(column).collect();
            Table { format: parts::text(&file["format"]), columns, model: model.cloned(), path }
        };
        Self { tables: parts::items(files).iter().map(table).collect(), ..Self::default() }
    }

    /// The columns of all tables. Those that share a rule appear once.
    pub(crate) fn columns(&self) -> Vec<Column> {
        let mut seen = BTreeSet::new();
        let tables = self.tables.iter().filter(|table| table.has_columns());
        let columns = tables.flat_map(|table| &table.columns);
        columns.filter(|column| seen.insert(column.rule_name())).cloned().collect()
    }

    /// The positions of a table and of a column in it.
    pub(crate) fn locate(&self, file: &str, header: &str) -> Option<(usize, usize)> {
        let table = self.tables.iter().position(|table| table.path == file)?;
        Some((table, self.tables[table].columns.iter().position(|it| it.name == header)?))
    }

    /// The [name in a rule](Column::rule_name) of a column, or of a variable within one.
    pub(crate) fn rule_name(&self, file: &str, header: &str) -> String {
        match self.locate(file, header) {
            Some((table, at)) => self.tables[table].columns[at].rule_name(),
            None => header.to_owned(),
        }
    }

    pub(crate) fn has_tables(&self) -> bool {
        self.tables.iter().any(Table::has_columns)
    }

    pub(crate) fn has_only_images(&self) -> bool {
        self.tables.iter().all(|table| Format::described(&table.format) == Some(Format::Dicom))
    }

    pub(crate) fn has_text_files(&self) -> bool {
        self.tables.iter().any(|table| Format::described(&table.format) == Some(Format::Text))
    }

    /// The unpacked size.
    pub(crate) fn bytes(&self) -> u64 {
        self.sources.iter().map(|source| source.size).sum()
    }
}

impl Table {
    /// False for FHIR, messages, images and notes.
    pub(crate) fn has_columns(&self) -> bool {
        Format::described(&self.format).is_none_or(|it| it.facts().structure == Structure::Columns)
    }

    pub(crate) fn rows(&self) -> u64 {
        let rows = |column: &Column| column.facts["statistics"]["rows"].as_u64();
        self.columns.iter().filter_map(rows).max().unwrap_or_default()
    }
}

pub(crate) fn is_identifier(kind: Option<Kind>) -> bool {
    kind.map(Kind::class) == Some(Class::DirectIdentifier)
}
