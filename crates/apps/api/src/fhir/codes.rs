//! Code systems and identifiers.

use medveil_ledger::{ObjectKind, ObjectRef, OrganisationId, vocabulary::Purpose};
use serde_json::{Value, json};

/// The Data Use Ontology.
const DUO: &str = "http://purl.obolibrary.org/obo/duo.owl";

/// Reasons of acts, from HL7 version 3.
const ACT_REASON: &str = "http://terminology.hl7.org/CodeSystem/v3-ActReason";

pub(super) fn coding(system: &str, code: &str) -> Value {
    json!({ "system": system, "code": code })
}

pub(super) fn concept(system: &str, code: &str) -> Value {
    json!({ "coding": [coding(system, code)] })
}

/// The code of a purpose. Each purpose has one code, so that two different ones never look the
/// same.
pub(super) fn purpose(purpose: Purpose) -> Value {
    match (purpose.duo(), act_reason(purpose)) {
        (Some(term), _) => coding(DUO, term),
        (None, Some(reason)) => coding(ACT_REASON, reason),
        (None, None) => coding("urn:medveil:purpose", purpose.name()),
    }
}

/// The reason of HL7 with the same meaning.
fn act_reason(purpose: Purpose) -> Option<&'static str> {
    Some(match purpose {
        Purpose::ClinicalTrial => "CLINTRCH",
        Purpose::EmergencyCare => "ETREAT",
        Purpose::PublicHealth => "PUBHLTH",
        Purpose::Operations => "HOPERAT",
        Purpose::QualityControl => "HQUALIMP",
        _ => return None,
    })
}

/// A reference to something that has no resource here.
pub(super) fn logical(kind: Option<&str>, system: &str, value: &str) -> Value {
    let mut reference = json!({ "identifier": { "system": system, "value": value } });
    if let Some(kind) = kind {
        reference["type"] = json!(kind);
    }
    reference
}

pub(super) fn organisation(organisation: &OrganisationId) -> Value {
    logical(Some("Organization"), "urn:medveil:organisation", organisation.as_str())
}

/// A patient, by the handle.
pub(super) fn patient(handle: &impl ToString) -> Value {
    logical(Some("Patient"), "urn:medveil:patient", &handle.to_string())
}

/// A reference to an object of the ledger.
pub(super) fn object(object: &ObjectRef) -> Value {
    let text = object.to_string();
    let (kind, id) = text.split_once('/').unwrap_or(("external", &text));
    match object.kind {
        ObjectKind::Consent => json!({ "reference": format!("Consent/{id}"), "type": "Consent" }),
        _ => logical(None, &format!("urn:medveil:{kind}"), id),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_purpose_has_a_code_of_its_own() {
        let codes: BTreeSet<_> = Purpose::ALL.iter().map(|one| purpose(*one).to_string()).collect();
        assert_eq!(codes.len(), Purpose::ALL.len());
        let disease = purpose(Purpose::DiseaseResearch);
        assert_eq!((&disease["system"], &disease["code"]), (&json!(DUO), &json!("DUO:0000007")));
    }
}
