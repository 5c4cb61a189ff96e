//! The schema of a registered version: its files, their formats, and the kinds of their columns.

use std::collections::BTreeMap;
use std::path::{Component, Path};
use std::sync::Arc;

use medveil_clinical::dataset::Format;
use medveil_deid::kind::Kind;
use medveil_deid::table::{Dialect, Hints};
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
        Dialect::of_source(&self.format).map(Layout::Csv).or_else(|| self.layout())
    }

    /// The layout of the records, both opened and released ones; `None` if this version cannot read
    /// it.
    pub(crate) fn layout(&self) -> Option<Layout> {
        match self.format.as_str() {
            "fhir r4 (ndjson)" => Some(Layout::Ndjson),
            "fhir r4 (json)" => Some(Layout::Json),
            medveil_hl7::FORMAT => Some(Layout::Messages),
            medveil_dicom::FORMAT => Some(Layout::Images),
            text if text.starts_with("parquet (") => Some(Layout::Parquet),
            text => Dialect::from_description(text).map(Layout::Csv),
        }
    }
}

/// The format of a file's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Layout {
    Csv(Dialect),
    /// A record is a row. The header contains names and types, and leaves are made from values.
    Parquet,
    /// A record is a line, with a resource or a Bundle.
    Ndjson,
    /// A record is the whole file, with a resource or a Bundle.
    Json,
    /// A record is a message of HL7 v2, with the text around it.
    Messages,
    /// A record is a DICOM file. All of them together count as one file of the dataset.
    Images,
}

impl Layout {
    /// Whether the first leaf of a file is its header.
    pub(crate) fn has_header(self) -> bool {
        match self {
            Layout::Csv(dialect) => dialect.header,
            Layout::Parquet => true,
            Layout::Ndjson | Layout::Json | Layout::Messages | Layout::Images => false,
        }
    }

    pub(crate) fn format(self) -> Format {
        match self {
            Layout::Csv(_) => Format::Csv,
            Layout::Parquet => Format::Parquet,
            Layout::Ndjson => Format::FhirNdjson,
            Layout::Json => Format::FhirJson,
            Layout::Messages => Format::Hl7,
            Layout::Images => Format::Dicom,
        }
    }

    /// The layout after the parts that are no records have been removed.
    pub(crate) fn released(self) -> Layout {
        match self {
            Layout::Csv(dialect) => Layout::Csv(dialect.released()),
            other => other,
        }
    }

    pub(crate) fn is_table(self) -> bool {
        matches!(self, Layout::Csv(_) | Layout::Parquet)
    }

    /// Whether a record may name several patients.
    pub(crate) fn may_mix_patients(self) -> bool {
        matches!(self, Layout::Ndjson | Layout::Json | Layout::Messages)
    }

    /// Whether the records count where the share of suppressed ones is limited. Messages and images
    /// are never suppressed for a table, and their number would void the limit.
    pub(crate) fn counts_for_suppression(self) -> bool {
        !matches!(self, Layout::Messages | Layout::Images)
    }

    /// The positions from which the noise of these records follows. The place of an image changes
    /// when others are added, and its noise must not: it follows from the image's bytes alone.
    pub(crate) fn positions(self, records: &[u64]) -> Arc<[u64]> {
        match self {
            Layout::Images => vec![0; records.len()].into(),
            _ => records.into(),
        }
    }

    /// The number of bytes before the first record.
    pub(crate) fn mark_len(self) -> usize {
        match self {
            Layout::Csv(dialect) => dialect.mark_len(),
            _ => 0,
        }
    }

    pub(crate) fn hints(self) -> Hints {
        match self {
            Layout::Csv(dialect) => Hints { clean: true, ..dialect.hints() },
            _ => Hints::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schema_names_files_of_the_source_and_no_others() {
        let schema = |paths: &[&str]| {
            let files = paths
                .iter()
                .map(|path| serde_json::json!({ "path": path, "format": "fhir r4 (ndjson)", "columns": [] }));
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
