//! The schema of a registered version: its files, their formats, and the kinds of their columns.

use std::collections::BTreeMap;
use std::path::{Component, Path};
use std::sync::Arc;

pub(crate) use medveil_clinical::dataset::formats::Layout;
use medveil_deid::kind::Kind;
use serde::Deserialize;

/// A file in the registered schema.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct SchemaFile {
    pub(crate) path: String,
    pub(crate) format: String,
    columns: Vec<SchemaColumn>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct SchemaColumn {
    name: String,
    kind: Option<String>,
}

impl SchemaFile {
    /// Reads the text of a schema; `None` if it is invalid. The paths must lie within the source,
    /// in order.
    pub(crate) fn parse(text: &str) -> Option<Vec<SchemaFile>> {
        let files: Vec<SchemaFile> = serde_json::from_str(text).ok()?;
        let inside = |path: &str| {
            !path.is_empty()
                && Path::new(path).components().all(|part| matches!(part, Component::Normal(_)))
        };
        let fit = files.iter().all(|file| inside(&file.path))
            && files.windows(2).all(|pair| pair[0].path < pair[1].path);
        fit.then_some(files)
    }

    /// The kinds of the columns.
    pub(crate) fn kinds(&self) -> Arc<BTreeMap<String, Option<Kind>>> {
        let kind = |column: &SchemaColumn| {
            (column.name.clone(), column.kind.as_deref().and_then(Kind::from_name))
        };
        Arc::new(self.columns.iter().map(kind).collect())
    }

    /// The name of the first column of a kind.
    pub(crate) fn first(&self, kind: Kind) -> Option<&str> {
        let found = self.columns.iter().find(|column| column.kind.as_deref() == Some(kind.name()));
        found.map(|column| column.name.as_str())
    }

    /// The layout of the original file. [`SchemaFile::layout`] is the layout without the parts that
    /// are no records.
    pub(crate) fn source(&self) -> Option<Layout> {
        Layout::of_source(&self.format)
    }

    /// The layout of the records, both opened and released ones; `None` if this version cannot read
    /// it.
    pub(crate) fn layout(&self) -> Option<Layout> {
        self.source().map(Layout::released)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schema_names_files_of_the_source_and_no_others() {
        let schema = |paths: &[&str]| {
            let files = paths.iter().map(|path| {
                serde_json::json!({ "path": path, "format": "fhir r4 (ndjson)",
                    "columns": [] })
            });
            SchemaFile::parse(&serde_json::to_string(&files.collect::<Vec<_>>()).unwrap())
                .map(|files| files.len())
        };
        assert_eq!((schema(&[]), schema(&["a.csv", "b/c.csv"])), (Some(0), Some(2)));
        for paths in [
            &["/etc/passwd"][..],
            &["../a.csv"],
            &["a/../../b.csv"],
            &[""],
            &["a", "a"],
            &["b", "a"],
        ] {
            assert_eq!(schema(paths), None, "{paths:?}");
        }
    }
}
