//! Turns the FHIR resources of a source into the entries of a history.

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::input::value::DateFormat;
use medveil_protocol::care::{CareEntry, CareSection};
use serde_json::Value;

use super::rows::{detail, entry, range, time_of_day};

const DATES: [&str; 10] = [
    "/effectiveDateTime",
    "/effectivePeriod/start",
    "/performedDateTime",
    "/performedPeriod/start",
    "/occurrenceDateTime",
    "/period/start",
    "/authoredOn",
    "/recordedDate",
    "/onsetDateTime",
    "/issued",
];

const CONCEPTS: [&str; 4] = ["/code", "/medicationCodeableConcept", "/vaccineCode", "/type/0"];

/// Elements that qualify an entry: a refuted diagnosis must not pass for a confirmed one.
const DETAILS: [(&str, &str); 10] = [
    ("status", "/status"),
    ("status", "/clinicalStatus"),
    ("verification", "/verificationStatus"),
    ("do not perform", "/doNotPerform"),
    ("criticality", "/criticality"),
    ("reaction", "/reaction/0/manifestation/0"),
    ("dosage", "/dosageInstruction/0/text"),
    ("dosage", "/dosage/0/text"),
    ("reason", "/reasonCode/0"),
    ("conclusion", "/conclusion"),
];

/// The entries of a resource; `None` if it cannot be shown.
pub(super) fn entries(resource: &Value) -> Option<Vec<CareEntry>> {
    let kind = resource["resourceType"].as_str()?;
    let section = match kind {
        "AllergyIntolerance" => CareSection::Allergies,
        "Condition" => CareSection::Diagnoses,
        "Observation" => CareSection::Results,
        "Encounter" => CareSection::Visits,
        "Procedure" | "Immunization" => CareSection::Procedures,
        "DiagnosticReport" => CareSection::Reports,
        "MedicationRequest" | "MedicationStatement" | "MedicationAdministration" => {
            CareSection::Medications
        }
        _ => return None,
    };
    if resource.get("modifierExtension").is_some() {
        return None;
    }
    let written = DATES.iter().find_map(|path| resource.pointer(path)?.as_str());
    let qualifiers = DETAILS.iter().filter_map(|(label, path)| {
        Some(detail(label, text(resource.pointer(path)?)?)).filter(|found| found.value != "final")
    });
    let qualifiers: Vec<_> = qualifiers.collect();
    if qualifiers.iter().any(|qualifier| qualifier.value == "entered-in-error") {
        return Some(Vec::new());
    }
    let read = |part: &Value| {
        let concept = CONCEPTS.iter().find_map(|path| part.pointer(path));
        let title = concept.and_then(text).or_else(|| text(&part["medicationReference"]));
        let mut entry = entry(section, title.or((kind == "Encounter").then(|| kind.to_owned()))?);
        entry.date =
            written.and_then(|text| DateFormat::default().day(text).ok()).map(Date::to_iso);
        entry.time = written.and_then(time_of_day);
        entry.code = concept.and_then(|concept| text(&concept["coding"][0]["code"]));
        entry.system = concept.and_then(|concept| text(&concept["coding"][0]["system"]));
        let mut values = part.as_object()?.iter().filter(|(name, _)| name.starts_with("value"));
        entry.value = values.find_map(|(_, value)| text(value));
        entry.unit = text(&part["valueQuantity"]["unit"]);
        let limits = &part["referenceRange"][0];
        entry.range =
            text(&limits["text"]).or_else(|| range(text(&limits["low"]), text(&limits["high"])));
        entry.flag = text(&part["interpretation"][0]);
        entry.details.clone_from(&qualifiers);
        Some(entry)
    };
    let components = resource["component"].as_array().into_iter().flatten();
    let mut found =
        std::iter::once(resource).chain(components).map(read).collect::<Option<Vec<_>>>()?;
    if found.len() > 1 && found[0].value.is_none() {
        found.remove(0);
    }
    Some(found)
}

/// A primitive, a quantity or a concept as text.
fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.trim().to_owned()).filter(|text| !text.is_empty()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Object(_) if value["value"].is_number() => {
            Some(format!("{}{}", value["comparator"].as_str().unwrap_or_default(), value["value"]))
        }
        Value::Object(_) => ["/text", "/display", "/coding/0/display", "/coding/0/code"]
            .iter()
            .find_map(|path| text(value.pointer(path)?)),
        Value::Null | Value::Array(_) => None,
    }
}
