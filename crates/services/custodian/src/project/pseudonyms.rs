//! Finds the pseudonym of each row of a released table, also through a key such as a visit's.

use std::collections::HashMap;

use medveil_deid_core::action::Change;
use medveil_deid_core::cell::same_header;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::{FileReceipt, RuleReceipt};

use crate::layout::{Layout, SchemaFile, parents};

/// One value for each row.
type Values = Vec<Option<String>>;

/// The longest chain of tables that is followed to a patient.
const MAX_DEPTH: usize = 8;

/// A recipient has no schema, and finds only the patient columns that the receipt names.
#[derive(Default)]
pub(super) struct Pseudonyms<'a> {
    schema: &'a [SchemaFile],
    /// The dataset's patient column.
    named: &'a str,
    /// A plan that links shows the patient column of every table.
    plan: Option<&'a Plan>,
    /// For each key, the pseudonym that belongs to each of its released values.
    owners: HashMap<Option<String>, HashMap<String, String>>,
}

impl<'a> Pseudonyms<'a> {
    pub(super) fn new(schema: &'a [SchemaFile], named: &'a str) -> Self {
        Self { schema, named, ..Self::default() }
    }

    /// For a recipient of a release under this plan.
    pub(super) fn under(plan: &'a Plan) -> Self {
        Self { plan: Some(plan), ..Self::default() }
    }

    /// The files with their rules, each after those through which it reaches its patients.
    pub(super) fn parents_first(&self, files: &[FileReceipt]) -> Vec<FileReceipt> {
        let mut depths = vec![0; self.schema.len()];
        for _ in 0..MAX_DEPTH {
            for (at, file) in self.schema.iter().enumerate() {
                let Some(link) = file.through(self.named) else { continue };
                let above = parents(self.schema, link, self.named).into_iter();
                depths[at] = above.map(|(parent, _)| depths[parent] + 1).max().unwrap_or(0);
            }
        }
        let mut files =
            Vec::from_iter(files.iter().map(|file| FileReceipt {
                rules: file.detailed(files).rules.clone(),
                ..file.clone()
            }));
        files.sort_by_cached_key(|file| self.position(file).map_or(0_usize, |at| depths[at]));
        files
    }

    /// The pseudonyms of a file's records; empty if it has none. `read` returns a column.
    pub(super) fn in_file(
        &mut self,
        file: &FileReceipt,
        layout: Layout,
        read: impl Fn(&str) -> Result<Values, String>,
    ) -> Result<Values, String> {
        if layout.is_table() { self.in_table(file, read) } else { read("") }
    }

    fn in_table(
        &mut self,
        file: &FileReceipt,
        read: impl Fn(&str) -> Result<Values, String>,
    ) -> Result<Values, String> {
        let read = |name: &str| if is_joinable(file, name) { read(name) } else { Ok(Vec::new()) };
        let (schema, named) = (self.schema, self.named);
        let Some(at) = self.position(file) else {
            let stated = file.patients.as_ref().map(|own| own.subject.column.as_str());
            return self.linked_column(file).or(stated).map_or(Ok(Vec::new()), read);
        };
        let found = match schema[at].through(named) {
            Some(link) => {
                let owners = self.owners.get(&link.key);
                let owner = |value: Option<String>| owners?.get(&value?).cloned();
                read(&link.name)?.into_iter().map(owner).collect()
            }
            None => read(schema[at].patient_column(named))?,
        };
        let links = schema.iter().filter_map(|table| table.through(named));
        let above = links.flat_map(|link| parents(schema, link, named));
        let mut keys: Vec<_> = above.filter(|(parent, _)| *parent == at).collect();
        keys.sort_by_key(|(_, column)| &column.name);
        keys.dedup_by_key(|(_, column)| column.name.clone());
        for (_, column) in keys {
            let pairs = read(&column.name)?.into_iter().zip(&found);
            let pairs = pairs.filter_map(|(value, pseudonym)| value.zip(pseudonym.clone()));
            self.owners.entry(column.key.clone()).or_default().extend(pairs);
        }
        Ok(found)
    }

    fn linked_column<'f>(&self, file: &'f FileReceipt) -> Option<&'f str> {
        file.rules.iter().find_map(|applied| {
            let rule = self.plan?.rules.get(applied.rule?.checked_sub(1)?)?;
            rule.action.pseudonyms()?.linked.then(|| matched_column(applied))?
        })
    }

    fn position(&self, file: &FileReceipt) -> Option<usize> {
        self.schema.binary_search_by(|table| table.path.cmp(&file.path)).ok()
    }
}

fn matched_column(rule: &RuleReceipt) -> Option<&str> {
    rule.matched.split_once(" -> ").map_or(&*rule.matched, |(_, rest)| rest).strip_prefix("column ")
}

/// Whether a column was released so that its values still tell patients or visits apart.
fn is_joinable(file: &FileReceipt, name: &str) -> bool {
    file.rules.iter().any(|rule| {
        let change = Change::of(&rule.action);
        matched_column(rule).is_some_and(|column| same_header(column, name))
            && (change == Change::Kept || change.is_token())
    })
}
