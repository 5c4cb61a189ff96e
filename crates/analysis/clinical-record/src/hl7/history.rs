//! The segments that stand alone: people, allergies, diagnoses, procedures and drugs.

use serde_json::{Value, json};

use super::Draft;
use super::dosage::Dosage;
use super::segment::{Segment, component};
use crate::builder::DetailType;
use crate::{Section, State};

/// IAM-17, table 0438.
const ALLERGY_STATES: [(&str, State); 4] = [
    ("C", State::Confirmed),
    ("U P S D", State::Provisional),
    ("I", State::Inactive),
    ("E", State::EnteredInError),
];

/// The patient of a PID, or the relative of an NK1, so that their identifiers can be masked.
pub(super) fn person(segment: &mut Segment<'_>) -> Value {
    let is_patient = segment.name == "PID";
    let mut all = |fields: &[usize], read: fn(&[String]) -> Value| -> Vec<Value> {
        fields.iter().flat_map(|field| segment.repetitions(*field)).map(|it| read(&it)).collect()
    };
    let name = |parts: &[String]| {
        let surname = component(parts, 1).split('&').next();
        json!({ "family": surname, "given": [component(parts, 2)] })
    };
    let address = |parts: &[String]| json!({ "line": [component(parts, 1)] });
    let number = |parts: &[String]| json!({ "value": component(parts, 1) });
    let mut person = if is_patient {
        json!({
            "resourceType": "Patient",
            "name": all(&[5, 9], name),
            "address": all(&[11], address),
            "telecom": all(&[13, 14], number),
            "identifier": all(&[2, 3, 4, 18, 19], number),
            "birthDate": segment.time(7).split('T').next(),
            "gender": segment.code(8),
            "deceasedDateTime": segment.time(29),
            "deceasedBoolean": segment.code(30) == "Y",
        })
    } else {
        json!({
            "resourceType": "RelatedPerson",
            "name": all(&[2], name),
            "address": all(&[4], address),
            "telecom": all(&[5, 6], number),
        })
    };
    crate::json::prune(&mut person);
    person
}

pub(super) fn allergy(segment: &mut Segment<'_>) -> Draft {
    let mut draft = Draft::new(Section::Allergies, segment.concept(3));
    let allergy = &mut draft.builder;
    match segment.code(2).as_str() {
        "DA" => allergy.push("category", json!("medication")),
        "FA" => allergy.push("category", json!("food")),
        "EA" => allergy.push("category", json!("environment")),
        other => allergy.add_detail("type", other, DetailType::Text),
    }
    let severity = match segment.code(4).as_str() {
        "SV" => "severe",
        "MO" => "moderate",
        "MI" => "mild",
        other => {
            allergy.add_detail("severity", other, DetailType::Text);
            ""
        }
    };
    let signs = Vec::from_iter(segment.text(5).lines().map(|sign| json!({ "text": sign })));
    allergy.push("reaction", json!({ "manifestation": signs, "severity": severity }));
    if segment.name == "AL1" {
        allergy.set("recordedDate", segment.time(6));
    } else {
        allergy.set("onsetDateTime", segment.time(11));
        allergy.set("recordedDate", segment.time(13));
        draft.apply_status(&segment.code(17), &ALLERGY_STATES);
        draft.apply_action(&segment.code(6));
    }
    draft
}

pub(super) fn diagnosis(segment: &mut Segment<'_>) -> Draft {
    let mut draft = coded_event(Section::Diagnoses, segment);
    // Table 0052: final, admitting and working.
    match segment.code(6).as_str() {
        "F" => draft.apply_state(State::Confirmed),
        "A" | "W" => draft.apply_state(State::Provisional),
        other => draft.builder.add_detail("type", other, DetailType::Text),
    }
    draft.builder.add_detail("rank", &segment.code(15), DetailType::Text);
    draft.apply_action(&segment.code(21));
    draft
}

pub(super) fn procedure(segment: &mut Segment<'_>) -> Draft {
    let mut draft = coded_event(Section::Procedures, segment);
    draft.apply_action(&segment.code(20));
    draft
}

/// An order gets its state from [its controls](super::orders). A dispensing or a schedule does not
/// tell whether the order still runs, and stays unclear.
pub(super) fn drug(segment: &mut Segment<'_>, control: &str) -> Draft {
    let field = match segment.name.as_str() {
        "RXO" => 1,
        "RXG" => 4,
        "RXA" => 5,
        _ => 2,
    };
    let mut draft = Draft::new(Section::Medications, segment.concept(field));
    if matches!(segment.name.as_str(), "RXA" | "RXD") {
        draft.set_time(segment.time(3));
    }
    if segment.name == "RXA" {
        // 999 stands for an unknown amount.
        let amount = Some(segment.code(6)).filter(|amount| amount != "999");
        draft.builder.set_value(&amount.unwrap_or_default(), &segment.code(7));
        let states = [("CP", State::Given), ("RE NA", State::NotDone)];
        let status = Some(segment.code(20)).filter(|code| !code.is_empty());
        draft.apply_status(status.as_deref().unwrap_or("CP"), &states);
        draft.apply_action(&segment.code(21));
        return draft;
    }
    if matches!(segment.name.as_str(), "RXO" | "RXE") {
        (draft.dosage, draft.is_ordered) = (Some(Dosage::read(segment)), true);
    }
    if !draft.is_ordered || control.is_empty() {
        draft.unknown = Some(format!("{} {control}", segment.name).trim().to_owned());
    }
    draft
}

/// An RXC. The drug of an infusion is often only the additive of its order.
pub(super) fn ingredient(segment: &mut Segment<'_>, drug: &mut Draft) {
    // Whether it is the base or an additive.
    segment.repetitions(1);
    let mut parts = segment.components(2);
    parts.extend([segment.text(3), segment.names(4)]);
    parts.retain(|part| !part.is_empty());
    drug.builder.add_detail("ingredient", &parts.join(" "), DetailType::Code);
}

/// DG1 and PR1 both have a code, a description and a time in fields 3 to 5.
fn coded_event(section: Section, segment: &mut Segment<'_>) -> Draft {
    let mut concept = segment.concept(3);
    if concept["text"] == "" {
        concept["text"] = segment.text(4).into();
    }
    let mut draft = Draft::new(section, concept);
    draft.set_time(segment.time(5));
    draft
}
