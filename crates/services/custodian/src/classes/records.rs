//! Maps FHIR resources and HL7 v2 messages to classes. A record has those of all its parts.

use std::collections::BTreeSet;

use medveil_ledger::vocabulary::DataClass::{self, *};
use medveil_run::formats::Structure;
use serde_json::Value;

use crate::layout::SchemaFile;

/// The classes that a grant needs for a record; `None` if a part is unmapped or unreadable.
pub(crate) fn classify(file: &SchemaFile, record: &[u8]) -> Option<BTreeSet<DataClass>> {
    let layout = file.layout()?;
    let mut classes = BTreeSet::new();
    let mut add = |part: &str, built_in: Option<&[DataClass]>| {
        match file.classes.get(part) {
            Some(corrected) => classes.extend(corrected),
            None => classes.extend(built_in.or(file.classes.get("*").map(|_| &[][..]))?),
        }
        Some(())
    };
    if matches!(layout.format().facts().structure, Structure::Resources) {
        let text = record.strip_prefix(b"\xef\xbb\xbf").unwrap_or(record);
        let root: Value = serde_json::from_slice(text).ok()?;
        root.get("resourceType")?.as_str()?;
        let mut pending = vec![&root];
        while let Some(value) = pending.pop() {
            if let Some(name) = value.get("resourceType").and_then(Value::as_str) {
                add(name, resource(name, value))?;
            }
            pending.extend(value.as_array().into_iter().flatten());
            pending.extend(value.as_object().into_iter().flat_map(|object| object.values()));
        }
    } else {
        for (place, _) in layout.access().places(record)? {
            let name = place.get(..3)?;
            add(name, segment(name))?;
        }
    }
    classes.extend(file.classes.get("*").into_iter().flatten());
    Some(classes)
}

pub(crate) fn resource(name: &str, resource: &Value) -> Option<&'static [DataClass]> {
    let has_category = |code: &str| {
        let categories = resource["category"].as_array().into_iter().flatten();
        let mut codings = categories.filter_map(|concept| concept["coding"].as_array()).flatten();
        codings.any(|coding| coding["code"] == code)
    };
    Some(match name {
        "Bundle" | "Organization" | "Location" | "Practitioner" | "PractitionerRole" => &[],
        "Patient" | "Person" | "RelatedPerson" => &[Demographics],
        "Encounter" if resource.get("reasonCode").is_some() => &[Encounters, Conditions],
        "Encounter" | "EpisodeOfCare" | "Appointment" => &[Encounters],
        "Condition" | "AllergyIntolerance" | "FamilyMemberHistory" => &[Conditions],
        "Observation" if has_category("vital-signs") => &[VitalSigns],
        "Observation" if has_category("imaging") => &[Imaging],
        "DiagnosticReport" if has_category("RAD") => &[Imaging],
        "DiagnosticReport" if has_category("SP") || has_category("PAT") => &[Pathology],
        "Observation" | "DiagnosticReport" if has_category("GE") => &[Genomics],
        "DiagnosticReport" if resource.get("presentedForm").is_some() => &[Observations, Notes],
        "Observation" | "DiagnosticReport" | "Specimen" => &[Observations],
        "Procedure" if resource.get("reasonCode").is_some() => &[Procedures, Conditions],
        "Procedure" => &[Procedures],
        "ImagingStudy" | "Media" => &[Imaging],
        "MolecularSequence" => &[Genomics],
        "DocumentReference" | "Composition" => &[Notes],
        "Coverage" | "Account" | "Invoice" => &[Claims],
        "Claim" | "ExplanationOfBenefit" => &[Claims, Conditions, Procedures, Medications],
        _ if name.starts_with("Medication") || name == "Immunization" => {
            match resource.get("reasonCode") {
                Some(_) => &[Medications, Conditions],
                None => &[Medications],
            }
        }
        _ => return None,
    })
}

pub(crate) fn segment(name: &str) -> Option<&'static [DataClass]> {
    Some(match name {
        "FHS" | "BHS" | "BTS" | "FTS" => &[],
        "MSH" | "MSA" | "SFT" | "EVN" | "ORC" | "TQ1" | "ROL" => &[],
        "PID" | "PD1" | "NK1" | "MRG" => &[Demographics],
        "PV1" | "PV2" | "SCH" => &[Encounters],
        "DG1" | "PRB" | "AL1" | "IAM" => &[Conditions],
        "OBR" | "OBX" | "SPM" => &[Observations],
        "RXA" | "RXC" | "RXD" | "RXE" | "RXG" | "RXO" | "RXR" => &[Medications],
        "PR1" => &[Procedures],
        "NTE" | "TXA" => &[Notes],
        "IN1" | "IN2" | "IN3" | "GT1" | "FT1" | "DRG" => &[Claims],
        _ => return None,
    })
}
