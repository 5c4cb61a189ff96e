//! Known schemas. Each is a file in the folder `standards`.
//!
//! A table follows a standard if it has all columns of one of its `signatures`. Each column then
//! takes the first entry whose `name` lists it; `*` stands for any characters. Columns that no
//! entry lists are inferred.

use std::sync::LazyLock;

use medveil_schema::header::compact;
use medveil_schema::model::Column;
use serde::Deserialize;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Standard {
    pub(crate) name: String,
    #[serde(default)]
    pub(crate) keep_types: bool,
    /// The key of the patient.
    pub(crate) patient: Option<String>,
    /// A key whose columns may reference any of the keys that follow it.
    #[serde(default)]
    pub(crate) polymorphic: Vec<String>,
    signatures: Vec<String>,
    columns: Vec<Column>,
}

impl Standard {
    fn parse(text: &str) -> Standard {
        toml::from_str(text).expect("every test of a schema parses these files")
    }

    pub(crate) fn recognise(names: &[&str]) -> Option<&'static Standard> {
        let names: Vec<String> = names.iter().map(|name| name.trim().to_lowercase()).collect();
        let is_present = |pattern: &str| names.iter().any(|name| fits(pattern, name));
        STANDARDS.iter().find(|standard| {
            standard.signatures.iter().any(|columns| columns.split_whitespace().all(is_present))
        })
    }

    /// The standard's model of a column. A key of `*` is named after the column.
    pub(crate) fn column(&self, name: &str) -> Option<Column> {
        let lower = name.trim().to_lowercase();
        let lists = |entry: &&Column| entry.name.split_whitespace().any(|p| fits(p, &lower));
        let entry = self.columns.iter().find(lists)?.clone();
        let key = entry.key.as_deref().map(|key| compact(if key == "*" { name } else { key }));
        Some(Column { name: name.to_owned(), key, ..entry })
    }
}

fn fits(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        Some((start, end)) => name.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
        None => pattern == name,
    }
}

/// A table follows the first that it fits.
static STANDARDS: LazyLock<[Standard; 7]> = LazyLock::new(|| {
    [
        include_str!("../standards/omop.toml"),
        include_str!("../standards/omop-vocabulary.toml"),
        include_str!("../standards/hqms.toml"),
        include_str!("../standards/nhsa.toml"),
        include_str!("../standards/sdtm.toml"),
        include_str!("../standards/redcap-dictionary.toml"),
        include_str!("../standards/hes.toml"),
    ]
    .map(Standard::parse)
});
