//! The data classes that a view needs for a resource.

use std::collections::BTreeSet;

use medveil_clinical_record::fhir;
use medveil_clinical_record::json::resource_type;
use medveil_ledger::vocabulary::DataClass::{self, *};
use medveil_ledger::vocabulary::DataClasses;
use serde_json::Value;

use crate::classes::records;
use crate::layout::SchemaFile;

/// What a record of mixed content may reveal, such as a care plan or an alert.
pub(super) const GENERAL: [DataClass; 6] =
    [Encounters, Conditions, Medications, Procedures, Observations, Notes];

/// The classes of a resource; `None` if it is unclassified. If it was made from HL7 v2 `segments`,
/// the steward's classes for those count too.
pub(super) fn needed(
    file: &SchemaFile,
    resource: &Value,
    segments: &BTreeSet<String>,
) -> Option<BTreeSet<DataClass>> {
    let (kind, of_file) = (resource_type(resource), file.classes.get("*"));
    let default = built_in(kind, resource).or(of_file.map(|_| &[][..]));
    let mut classes =
        file.classes.get(kind).cloned().or_else(|| Some(default?.iter().copied().collect()))?;
    classes
        .extend(segments.iter().filter_map(|name| file.classes.get(name)).chain(of_file).flatten());
    Some(classes)
}

/// The classes of a type of resource or of a segment, as far as its name tells them.
pub(super) fn needed_by_name(file: &SchemaFile, name: &str) -> BTreeSet<DataClass> {
    let default = built_in(name, &Value::Null).or(records::segment(name)).unwrap_or_default();
    let corrected = [name, "*"].into_iter().filter_map(|name| file.classes.get(name));
    corrected.flatten().chain(default).copied().collect()
}

pub(super) fn built_in(kind: &str, resource: &Value) -> Option<&'static [DataClass]> {
    records::resource(kind, resource).or(match kind {
        // These are shown only as a part of what refers to them.
        "Binary" | "Substance" => Some(&[]),
        _ if fhir::is_readable(kind) => Some(&GENERAL),
        _ => None,
    })
}

/// Unclassified data count as every class.
pub(super) fn permits(granted: &DataClasses, needed: Option<&BTreeSet<DataClass>>) -> bool {
    needed.map_or(granted.len() == DataClass::ALL.len(), |needed| needed.is_subset(granted))
}
