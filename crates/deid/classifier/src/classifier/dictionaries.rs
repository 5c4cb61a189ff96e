//! Applies REDCap's conventions and data dictionaries to its exports.

use std::collections::BTreeMap;

use medveil_identifiers::kind::Kind;
use medveil_schema::ValueType;
use medveil_schema::evidence::Clue;
use medveil_schema::header::compact;
use medveil_schema::model::{Column, SchemaError};

use super::weigh;
use crate::draft::{Draft, Field, Origin};
use crate::redcap::{Dictionary, field_name};

/// `dictionaries` come with their files.
///
/// # Errors
/// A dictionary describes none of the other tables. Its export may be there under other headers,
/// with identifiers that only the dictionary knows.
pub(crate) fn apply_dictionaries(
    dictionaries: &[(String, Dictionary)],
    tables: &mut [Draft],
) -> Result<(), SchemaError> {
    let is_export =
        |draft: &&mut Draft| dictionaries.iter().all(|(file, _)| *file != draft.table.file);
    let mut exports: Vec<&mut Draft> = tables.iter_mut().filter(is_export).collect();
    exports.iter_mut().for_each(|draft| mark_record_id(draft));
    for (file, dictionary) in dictionaries {
        let names = Names::new(dictionary);
        let applied =
            exports.iter_mut().map(|draft| usize::from(names.apply(draft))).sum::<usize>();
        if applied == 0 && !exports.is_empty() && !dictionary.fields.is_empty() {
            return Err(SchemaError::UnusedDictionary(file.clone()));
        }
    }
    Ok(())
}

/// An export shows by REDCap's own columns that its first column is the record.
fn mark_record_id(draft: &mut Draft) {
    let is_own = |field: &Field| {
        let joined = &field.header.joined;
        joined.starts_with("redcap") || matches!(&**joined, "repeatinstrument" | "dataaccessgroup")
    };
    let has_status = draft.fields.iter().any(|field| field.header.ends("complete"));
    let Some((first, others)) = draft.fields.split_first_mut() else { return };
    let is_export = others.iter().any(is_own) || has_status && first.header.joined == "recordid";
    let is_known =
        matches!(first.verdict.column.kind, Some(Kind::PatientId | Kind::MedicalRecordNumber));
    let has_patient = others.iter().any(|field| field.header.names_patient());
    if is_export && first.origin == Origin::Inferred && !is_own(first) && !is_known && !has_patient
    {
        first.verdict.revise(ValueType::Code, Some(Kind::PatientId), &[Clue::Standard]);
    }
}

/// The fields of a dictionary, by the headers that exports give them.
struct Names<'a> {
    dictionary: &'a Dictionary,
    by_name: BTreeMap<String, &'a str>,
    by_label: BTreeMap<String, &'a str>,
}

impl<'a> Names<'a> {
    fn new(dictionary: &'a Dictionary) -> Names<'a> {
        let mut fields: Vec<_> = dictionary.fields.iter().collect();
        // Of the fields with one label, the last counts, and that must be the most protected.
        fields.sort_by_key(|(name, field)| {
            (dictionary.record_id.as_ref() == Some(name), field.is_identifier)
        });
        let by_label = fields.iter().map(|(name, field)| (label_key(&field.label), name.as_str()));
        let by_label = by_label.filter(|(label, _)| !label.is_empty()).collect();
        let by_name = fields.iter().map(|(name, _)| (compact(name), name.as_str())).collect();
        Names { dictionary, by_name, by_label }
    }

    /// The field that a column holds, in a raw export or in one with labels.
    fn field(&self, column: &str) -> Option<&'a str> {
        // A box of a checkbox field is `Drugs (choice=Aspirin)`, and a repeated header `Name_2`.
        let label = column.split(" (choice=").next().unwrap_or(column);
        let first = || label.rsplit_once('_').filter(|(_, n)| n.parse::<u16>().is_ok());
        (self.by_name.get(&compact(field_name(column))))
            .or_else(|| self.by_label.get(&label_key(label)))
            .or_else(|| self.by_label.get(&label_key(first()?.0)))
            .copied()
    }

    /// Applies the dictionary if it describes the table, and returns whether it does.
    fn apply(&self, draft: &mut Draft) -> bool {
        let names: Vec<Option<&str>> =
            draft.fields.iter().map(|field| self.field(&field.verdict.column.name)).collect();
        let listed = names.iter().flatten().count();
        let has_record =
            names.iter().flatten().any(|name| Some(*name) == self.dictionary.record_id.as_deref());
        if !has_record && (listed < 2 || listed * 2 < names.len()) {
            return false;
        }
        for (Field { verdict, glimpse, .. }, name) in draft.fields.iter_mut().zip(names) {
            let Some(name) = name else { continue };
            let before = (verdict.column.value_type, verdict.column.kind, verdict.if_shared);
            self.dictionary.apply(name, verdict);
            let Column { value_type, kind, .. } = verdict.column;
            if before != (value_type, kind, verdict.if_shared) {
                verdict.revise(value_type, kind, &[Clue::Dictionary]);
            }
            weigh::by_label(glimpse, &self.dictionary.fields[name].label, verdict);
        }
        draft.table.standard = Some("REDCap".to_owned());
        true
    }
}

/// The start of a label without its markup. Exports strip the one and shorten long labels.
fn label_key(label: &str) -> String {
    let pieces = label.split('<').enumerate();
    let text: String = pieces
        .map(|(at, piece)| piece.split_once('>').filter(|_| at > 0).map_or(piece, |(_, text)| text))
        .collect();
    compact(&text).chars().take(40).collect()
}
