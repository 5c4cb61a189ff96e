//! Reads a REDCap data dictionary, and applies it to the export beside it.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_detect::ColumnFinding;
use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::ValueType;
use medveil_schema::cells::Cells;
use medveil_schema::header::compact;

use crate::draft::Verdict;

#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct Dictionary {
    /// The positions of [`COLUMNS`].
    positions: Vec<usize>,
    /// The first field, which identifies the record.
    pub(crate) record_id: Option<String>,
    pub(crate) fields: BTreeMap<String, Field>,
}

#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct Field {
    widget: String,
    pub(crate) label: String,
    choices: String,
    validation: String,
    pub(crate) is_identifier: bool,
}

/// The field that a column of a raw export holds. Each box of a checkbox field is a column:
/// `meds___2`.
pub(crate) fn field_name(column: &str) -> &str {
    column.split("___").next().unwrap_or_default()
}

/// Whether a row is the header of a REDCap data dictionary.
pub fn is_dictionary_header(cells: &[&str]) -> bool {
    positions(cells).is_some()
}

fn positions(names: &[&str]) -> Option<Vec<usize>> {
    let position = |starts: &&[&str]| {
        let mut names = names.iter().map(|name| compact(name));
        names.position(|name| starts.iter().any(|start| name.starts_with(start)))
    };
    COLUMNS.iter().map(position).collect()
}

/// How the headers begin, in a download and from the API.
const COLUMNS: [&[&str]; 6] = [
    &["variablefieldname", "fieldname"],
    &["fieldtype"],
    &["fieldlabel"],
    &["choicescalculations", "selectchoices"],
    &["textvalidationtype"],
    &["identifier"],
];

impl Dictionary {
    pub(crate) fn recognise(findings: &[ColumnFinding]) -> Option<Dictionary> {
        let names: Vec<&str> = findings.iter().map(|finding| &*finding.name).collect();
        let positions = positions(&names)?;
        Some(Dictionary { positions, record_id: None, fields: BTreeMap::new() })
    }

    pub(crate) fn add(&mut self, block: &dyn Cells) {
        for row in 0..block.rows() {
            let [name, widget, label, choices, validation, flag] =
                std::array::from_fn(|at| block.text(row, self.positions[at]).trim().to_owned());
            self.record_id.get_or_insert_with(|| name.clone());
            let is_identifier = flag.starts_with(['y', 'Y', '1']);
            self.fields.insert(name, Field { widget, label, choices, validation, is_identifier });
        }
    }

    pub(crate) fn absorb(&mut self, later: Dictionary) {
        self.record_id = self.record_id.take().or(later.record_id);
        self.fields.extend(later.fields);
    }

    /// Corrects the verdict on a column, if it holds the field with this name.
    pub(crate) fn apply(&self, name: &str, verdict: &mut Verdict) {
        let Some(field) = self.fields.get(name) else { return };
        let (kind, is_date) = (verdict.column.kind, verdict.column.is_date());
        let class = kind.map(Kind::class);
        let is_choice = matches!(&*field.widget, "radio" | "dropdown" | "checkbox");
        match (field.widget.as_str(), field.validation.split('_').next().unwrap_or_default()) {
            _ if self.record_id.as_deref() == Some(name) => {
                verdict.set(ValueType::Code, Some(Kind::PatientId));
            }
            _ if is_date => {}
            (_, "date" | "datetime") => verdict.set(ValueType::Date, Some(Kind::EventDate)),
            (_, "phone") => verdict.set(ValueType::Text, Some(Kind::Phone)),
            (_, "email") => verdict.set(ValueType::Text, Some(Kind::Email)),
            ("file", _) => verdict.set(ValueType::Text, Some(Kind::Url)),
            _ if field.is_identifier => {
                let kind = kind.filter(|_| class == Some(Class::DirectIdentifier));
                verdict.set(ValueType::Text, kind.or(Some(Kind::UniqueId)));
            }
            (_, "zipcode") => verdict.set(ValueType::Code, Some(Kind::Postcode)),
            ("notes", _) => verdict.set(ValueType::Text, Some(Kind::FreeText)),
            _ if is_choice && verdict.if_shared.is_some() => verdict.set(ValueType::Category, None),
            _ => {}
        }
        let choices = if is_choice { format!(" ({})", field.choices) } else { String::new() };
        verdict.column.label = Some(format!("{}{choices}", field.label));
    }
}
