//! The steward's corrections, `classes/LABEL.toml` in the folder of plans.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::Path;

use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text};
use medveil_ledger::Slug;
use medveil_ledger::vocabulary::DataClass;
use serde_json::{Map, Value, json};

use crate::confirmed_schema::ConfirmedSchema;
use crate::layout::{Layout, SchemaFile};
use crate::persons::{Declaration, Issuer, StoredIssuer as _};
use crate::reason::Reason;

/// Classes by column, resource type or segment. `*` stands for the file itself.
type Section = BTreeMap<String, BTreeSet<DataClass>>;

/// Sections by file, where `*` stands for every file, the confirmed schema, and the issuers.
#[derive(Default)]
pub(crate) struct Corrections(BTreeMap<String, Section>, ConfirmedSchema, Declaration);

impl Corrections {
    pub(crate) fn read(plans: &Path, label: Slug) -> Result<Self, Reason> {
        let confirmed = ConfirmedSchema::read(plans, label)?;
        let declaration = Declaration::read(plans, label)?;
        let text = match read_text(&plans.join(format!("classes/{label}.toml")), MAX_TEXT_BYTES) {
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            text => text.map_err(invalid)?,
        };
        // The parser's message quotes the input, which is patient data in the wrong file.
        toml::from_str(&text).map(|sections| Self(sections, confirmed, declaration)).map_err(
            |error| {
                let before =
                    error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
                let line = before.matches('\n').count() + 1;
                invalid(format!("line {line}: expected `[\"FILE\"]` or `COLUMN = [\"CLASS\"]`"))
            },
        )
    }

    /// Text that changes with the corrections; empty if there are none.
    pub(crate) fn stamp(&self) -> String {
        let sections = self.0.iter().map(|section| json!(section).to_string());
        sections.chain([self.1.stamp(), self.2.to_toml()]).collect()
    }

    pub(crate) fn issuer(&self) -> Issuer {
        self.2.own_issuer()
    }

    /// The schema with these corrections in place of its own. If they agree, it is unchanged.
    pub(crate) fn apply(&self, schema: &str) -> Result<String, Reason> {
        let schema = &self.issuer().bind(self.1.bind(schema)?)?;
        let files = SchemaFile::parse(schema).unwrap_or_default();
        self.check(&files)?;
        if files.iter().all(|file| file.classes == self.for_file(file)) {
            return Ok(schema.to_owned());
        }
        let mut objects: Vec<Map<String, Value>> = serde_json::from_str(schema).map_err(invalid)?;
        for (object, file) in objects.iter_mut().zip(&files) {
            object.insert("classes".to_owned(), json!(self.for_file(file)));
        }
        Ok(json!(objects).to_string())
    }

    fn for_file(&self, file: &SchemaFile) -> Section {
        ["*", &file.path].into_iter().filter_map(|key| self.0.get(key).cloned()).flatten().collect()
    }

    /// A misspelt name must not leave a column in a weaker class.
    fn check(&self, files: &[SchemaFile]) -> Result<(), Reason> {
        for (path, section) in &self.0 {
            for name in section.keys() {
                let has_name = |file: &SchemaFile| {
                    name == "*"
                        || !file.layout().is_some_and(Layout::is_table)
                        || file.entry_names().any(|column| column == name)
                };
                if !files.iter().filter(|file| path == "*" || file.path == *path).any(has_name) {
                    return Err(invalid(format!("the dataset has no `{name}` in `{path}`")));
                }
            }
        }
        Ok(())
    }
}

fn invalid(fault: impl std::fmt::Display) -> Reason {
    Reason::Source { fault: format!("invalid class corrections: {fault}") }
}
