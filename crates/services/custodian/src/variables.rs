//! Drafts the variables of a dataset's description from its schema.
//!
//! No cell is copied. But file names and headers can be patient data too, as in a file for each
//! patient or a column for each sample. Heuristics leave such names out.

use std::collections::BTreeSet;

use medveil_deid_core::kind::Kind;
use medveil_protocol::{Variable, build};
use medveil_schema::table_name;

use crate::classes::columns::classify;
use crate::layout::{Layout, SchemaFile};

/// The variables of a dataset.
#[derive(Default)]
pub(crate) struct Draft {
    pub(crate) variables: Vec<Variable>,
    /// The tables and names of those that nobody has confirmed.
    pub(crate) unconfirmed: BTreeSet<(String, String)>,
    /// The number of columns left out.
    pub(crate) omitted: usize,
}

/// `ids` has the patients of each file.
pub(crate) fn draft(files: &[SchemaFile], ids: &[Vec<Option<String>>], patient: &str) -> Draft {
    let names = PublicNames::new(ids);
    let mut draft = Draft::default();
    let mut seen = BTreeSet::new();
    for (file, ids) in files.iter().zip(ids) {
        let is_table = file.layout().is_some_and(Layout::is_table);
        let table = names.table(file, ids);
        // The first record of a table without headers takes their place.
        let lacks_headers = is_table && names.is_value(file.patient_column(patient));
        for name in file.column_names().filter(|name| seen.insert((table.clone(), *name))) {
            let label =
                file.content_kind(name).filter(|kind| *kind != Kind::Measure).map(Kind::title);
            let classes = is_table.then(|| classify(file, name, patient)).flatten();
            let model =
                file.latest_model().and_then(|model| model.columns.get(model.position(name)?));
            let kind = model.map_or_else(|| file.content_kind(name), |model| model.kind);
            let is_patient = is_table && name == file.patient_column(patient);
            let kind = if is_patient { Some(as_patient(kind)) } else { kind };
            let variable = build!(Variable {
                table: table.clone(),
                name: name.to_owned(),
                label: label.map(|label| label.en.to_owned()),
                label_zh: label.map(|label| label.zh.to_owned()),
                classes: classes.into_iter().flatten().collect(),
                kind: kind.map(|kind| kind.name().to_owned()),
                unit: None,
                profile: None
            });
            if lacks_headers || names.is_value(name) || variable.validate().is_err() {
                draft.omitted += 1;
                continue;
            }
            // Other formats have the names of their standard.
            if is_table && !is_confirmed(file, name) {
                draft.unconfirmed.insert((table.clone(), name.to_owned()));
            }
            draft.variables.push(variable);
        }
    }
    draft
}

/// The kind whose rule treats the patient's column. It gets pseudonyms, even if it has e-mail
/// addresses or identity numbers, which plans remove elsewhere.
fn as_patient(kind: Option<Kind>) -> Kind {
    kind.filter(|kind| kind.namespace() == Kind::UniqueId.namespace()).unwrap_or(Kind::PatientId)
}

/// Whether the source dictionary has an answer for a column.
fn is_confirmed(file: &SchemaFile, name: &str) -> bool {
    let entry = file.confirmed.as_ref().and_then(|table| table.columns.get(table.position(name)?));
    entry.is_some_and(|entry| !entry.awaits_confirmation())
}

/// Decides which names of files and columns may be shown outside the hospital.
pub(crate) struct PublicNames<'a> {
    patients: BTreeSet<&'a str>,
}

impl<'a> PublicNames<'a> {
    pub(crate) fn new(ids: &'a [Vec<Option<String>>]) -> Self {
        Self { patients: ids.iter().flatten().flatten().map(String::as_str).collect() }
    }

    /// The name under which a file's variables are listed: its [stem](Self::stem), or its format.
    pub(crate) fn table(&self, file: &SchemaFile, ids: &[Option<String>]) -> String {
        let stem = self.stem(file, ids);
        let format = file.format.split(' ').next().unwrap_or_default();
        let stem = Some(stem.trim_matches(SEPARATORS)).filter(|stem| !stem.is_empty());
        stem.unwrap_or(format).to_owned()
    }

    /// A table's name, up to the first word that may be patient data.
    pub(crate) fn stem(&self, file: &SchemaFile, ids: &[Option<String>]) -> String {
        let is_table = file.layout().is_some_and(Layout::is_table);
        let is_personal = !is_table || BTreeSet::from_iter(ids.iter().flatten()).len() == 1;
        let words = table_name(&file.path).split_inclusive(SEPARATORS);
        words.take_while(|word| !is_personal && !self.is_value(word)).collect()
    }

    fn is_value(&self, text: &str) -> bool {
        self.patients.contains(text)
            || text.contains('@')
            || text.split(|letter: char| !letter.is_numeric()).any(|run| run.chars().count() >= 4)
            || text.split(SEPARATORS).any(|word| word.len() > 2 && self.patients.contains(word))
    }
}

const SEPARATORS: [char; 4] = [' ', '_', '-', '.'];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_patient_known_by_email_is_described_as_a_patient() {
        let files = serde_json::json!([{
            "path": "a.csv", "format": "csv (utf-8, comma, header)",
            "columns": [{ "name": "email", "kind": "email" }],
            "model": { "file": "a.csv", "columns": [{ "name": "email", "kind": "email" }] },
        }]);
        let files = SchemaFile::parse(&files.to_string()).unwrap();
        let kind = |patient| draft(&files, &[Vec::new()], patient).variables.remove(0).kind;
        assert_eq!(kind("email").as_deref(), Some("patient-id"));
        assert_eq!(kind("other").as_deref(), Some("email"));
    }
}
