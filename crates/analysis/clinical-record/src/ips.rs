//! Fits a resource to the International Patient Summary 2.0, without changing what it says.
//!
//! A required element that the source lacks is marked as unknown, and never made up.

use medveil_fhir::model::TypeId;
use serde_json::{Value, json};

use crate::builder::{
    DETAIL, OWN, PATIENT, STATE, TERMINOLOGY, UNREAD, absent, concept, labelled, push,
};
use crate::json::{self, is_number, items, member_type, model_type, resource_type, type_name};
use crate::resources::target;
use crate::{ClinicalTime, Standing, State, fhir};

const ORIGINAL_TEXT: &str = "http://hl7.org/fhir/StructureDefinition/originalText";

/// What a reference in a summary leads to.
#[derive(Clone, Copy, Debug)]
pub enum Target {
    Patient,
    Resource(usize),
}

/// Whether a resource in these states can be imported without being taken for something else.
pub fn is_importable(resource: &Value, states: &[State]) -> bool {
    // A document has only one Composition.
    !matches!(resource_type(resource), "" | "Composition")
        && states.iter().all(|state| match state {
            // The profile of requests forbids `doNotPerform`.
            State::Forbidden => false,
            // As text alone, it would become an allergy to "none".
            State::NoneKnown => fhir::concept(resource).coding().is_some(),
            _ if state.standing() >= Standing::Uncertain => false,
            _ if state.standing() <= Standing::Current => true,
            _ => !own_states(resource).contains(state) || status(resource, *state).is_some(),
        })
}

/// The resource as it stands in a summary. `url` is `None` for a target that is not in it.
pub fn conform(source: &Value, states: &[State], url: &dyn Fn(Target) -> Option<String>) -> Value {
    let mut resource = source.clone();
    for (name, value) in own_states(source).into_iter().filter_map(|it| status(source, it)) {
        resource[name] = value;
    }
    if let Some((name, value)) =
        status(source, State::Ended).filter(|_| states.contains(&State::Ended))
        && resource[name].is_null()
    {
        resource[name] = value;
    }
    move_columns_to_text(&mut resource);
    move_words_out_of_quantities(&mut resource);
    make_valid(&mut resource, model_type(source), url);
    json::prune(&mut resource);
    add_required(&mut resource, url(Target::Patient));
    json::prune(&mut resource);
    resource
}

/// A narrative with a paragraph for each text.
pub fn narrative<'a>(status: &str, paragraphs: impl IntoIterator<Item = &'a str>) -> Value {
    wrap(status, &elements("p", paragraphs))
}

/// A narrative with a paragraph for each note, and then a table.
pub fn table_narrative<'a>(
    notes: impl IntoIterator<Item = &'a str>,
    headers: &[String],
    rows: &[Vec<String>],
) -> Value {
    let mut content = elements("p", notes);
    content.extend(["<table><tr>", &elements("th", headers.iter().map(String::as_str)), "</tr>"]);
    for cells in rows {
        content.extend(["<tr>", &elements("td", cells.iter().map(String::as_str)), "</tr>"]);
    }
    wrap("additional", &(content + "</table>"))
}

fn wrap(status: &str, content: &str) -> Value {
    let div = format!("<div xmlns=\"http://www.w3.org/1999/xhtml\">{content}</div>");
    json!({ "status": status, "div": div })
}

/// An XHTML element for each text.
fn elements<'a>(tag: &str, texts: impl IntoIterator<Item = &'a str>) -> String {
    let mut xhtml = String::new();
    for text in texts {
        let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        let text = text.replace('\n', "<br/>").replace(char::is_control, " ");
        xhtml.extend(["<", tag, ">", &text, "</", tag, ">"]);
    }
    xhtml
}

/// The states that a message gave.
fn own_states(resource: &Value) -> Vec<State> {
    let own = items(&resource["modifierExtension"]).iter().filter(|it| it["url"] == STATE);
    let mut states =
        Vec::from_iter(own.filter_map(|it| State::from_code(it["valueCode"].as_str()?)));
    states.sort_by_key(|state| state.standing());
    states
}

/// The element and the code by which a resource says that it is in a state.
fn status(resource: &Value, state: State) -> Option<(&'static str, Value)> {
    use State::*;
    let kind = resource_type(resource);
    let [clinical, verification] = match kind {
        "Condition" => ["condition-clinical", "condition-ver-status"],
        _ => ["allergyintolerance-clinical", "allergyintolerance-verification"],
    };
    let coded =
        |name, system, code| Some((name, concept("", &format!("{TERMINOLOGY}/{system}"), code)));
    let plain = |code: &str| Some(("status", json!(code)));
    match (kind, state) {
        ("Condition" | "AllergyIntolerance", Active | Inactive | Resolved)
        | ("Condition", Recurrent | InRemission) => coded("clinicalStatus", clinical, state.code()),
        ("Condition", Ended) => coded("clinicalStatus", clinical, "inactive"),
        ("Condition" | "AllergyIntolerance", Confirmed | Refuted)
        | ("Condition", Provisional | Differential) => {
            coded("verificationStatus", verification, state.code())
        }
        ("AllergyIntolerance", Provisional | Preliminary) | ("Condition", Preliminary) => {
            coded("verificationStatus", verification, "unconfirmed")
        }
        ("MedicationStatement", Active | Completed | Stopped | OnHold | NotTaken)
        | ("Observation" | "DiagnosticReport", Preliminary | Final | Corrected)
        | ("Procedure", InProgress | Completed | Stopped | OnHold | NotDone)
        | ("Encounter", InProgress | Planned) => plain(state.code()),
        ("MedicationStatement", Ended | Given) => plain("completed"),
        ("MedicationStatement", Inactive) => plain("stopped"),
        ("MedicationStatement", NotDone) => plain("not-taken"),
        ("MedicationStatement", Draft | Proposed | Planned | Preliminary | Pending) => {
            plain("intended")
        }
        ("Observation" | "DiagnosticReport", Completed) => plain("final"),
        ("Observation" | "DiagnosticReport", Pending | Ordered) => plain("registered"),
        ("Encounter", Completed) => plain("finished"),
        _ => None,
    }
}

/// An importing system would ignore Medveil's own extensions.
fn move_columns_to_text(resource: &mut Value) {
    let columns = items(&resource["extension"]).iter();
    let columns = columns.filter(|it| it["url"] == DETAIL || it["url"] == UNREAD).map(labelled);
    let text = Vec::from_iter(columns.map(|(label, text)| format!("{label}: {text}"))).join("; ");
    match resource_type(resource) {
        _ if text.is_empty() => {}
        "DiagnosticReport" => resource["conclusion"] = text.into(),
        "Encounter" | "Basic" => resource["text"] = json!({ "status": "additional", "div": text }),
        _ => push(resource, "note", json!({ "text": text })),
    }
}

/// A message may give a unit to a value that is not a number, such as `1-2` or `6,8`.
fn move_words_out_of_quantities(resource: &mut Value) {
    let take_words = |quantity: Option<&mut Value>| {
        let quantity =
            quantity.filter(|it| it["value"].as_str().is_some_and(|it| !is_number(it)))?;
        let quantity = quantity.take();
        let [sign, value, unit] =
            ["comparator", "value", "unit"].map(|name| quantity[name].as_str().unwrap_or_default());
        Some(json!(format!("{sign}{value} {unit}").trim()))
    };
    if let Some(text) = take_words(resource.get_mut("valueQuantity")) {
        resource["valueString"] = text;
    }
    if resource["dosage"].is_array()
        && resource["dosage"][0]["text"].is_null()
        && let Some(text) = take_words(resource.pointer_mut("/dosage/0/doseAndRate/0/doseQuantity"))
    {
        resource["dosage"][0]["text"] = text;
    }
}

/// Rewrites references and times, and removes what R4 does not define.
fn make_valid(value: &mut Value, ty: TypeId, url: &dyn Fn(Target) -> Option<String>) {
    if let Value::Array(items) = value {
        return items.iter_mut().for_each(|item| make_valid(item, ty, url));
    }
    match type_name(ty) {
        _ if !value.is_object() => return,
        "Narrative" => return *value = narrative("additional", value["div"].as_str()),
        "Extension" if value["url"].as_str().is_some_and(|url| url.starts_with(OWN)) => {
            return *value = Value::Null;
        }
        "Reference" if !value["reference"].is_null() => {
            let patient = (value["reference"] == PATIENT).then_some(Target::Patient);
            let found = patient.or(target(&value["reference"]).map(Target::Resource));
            value["reference"] = found.and_then(url).into();
            if value["reference"].is_null() && (found.is_some() || value["display"].is_null()) {
                *value = absent("unknown");
            }
        }
        _ => {}
    }
    let Value::Object(members) = value else { return };
    members.retain(|name, _| name == "resourceType" || member_type(ty, name) != TypeId::UNKNOWN);
    let mut originals = Vec::new();
    for (name, member) in members.iter_mut() {
        let ty = member_type(ty, name);
        make_valid(member, ty, url);
        if let Some(original) = make_primitive_valid(member, type_name(ty)) {
            let extension = json!({ "url": ORIGINAL_TEXT, "valueString": original });
            originals.push((format!("_{name}"), json!({ "extension": [extension] })));
        }
    }
    members.extend(originals);
}

/// Returns the original text, if the value cannot hold all of it. FHIR has no time of day without a
/// zone, and a guessed zone would be a false statement.
fn make_primitive_valid(value: &mut Value, ty: &str) -> Option<String> {
    let text = value.as_str()?.to_owned();
    *value = match ty {
        "code" => Vec::from_iter(text.split_whitespace()).join(" ").into(),
        "decimal" if !is_number(&text) => Value::Null,
        "date" | "dateTime" | "instant" => match ClinicalTime::parse(&text) {
            Some(time) if ty != "date" && time.offset().is_some() => {
                let is_iso = text.starts_with(&time.to_iso()[..19]);
                if is_iso { return None } else { time.to_iso().into() }
            }
            Some(time) if ty != "instant" => time.date_text().into(),
            _ => Value::Null,
        },
        _ => return None,
    };
    (*value != text).then_some(text)
}

fn add_required(resource: &mut Value, patient: Option<String>) {
    let kind = resource_type(resource).to_owned();
    let is_refuted = items(&resource["verificationStatus"]["coding"])
        .iter()
        .any(|coding| coding["code"] == "refuted");
    let unknown = || absent("unknown");
    // Sets a property, unless another one that begins with one of these names is there.
    let mut require = |names: &[&str], property: &str, value: Value| {
        let mut present = resource.as_object().into_iter().flat_map(|members| members.keys());
        if !present.any(|key| names.iter().any(|name| key.trim_matches('_').starts_with(name))) {
            resource[property] = value;
        }
    };
    let subject = json!({ "reference": patient });
    match kind.as_str() {
        "AllergyIntolerance" => {
            // R4 demands a clinical status, and has no code for an unknown one. It is safer to
            // heed an allergy that has passed than to ignore one that has not.
            let code = if is_refuted { "inactive" } else { "active" };
            let system = format!("{TERMINOLOGY}/allergyintolerance-clinical");
            require(&["clinicalStatus"], "clinicalStatus", concept("", &system, code));
            require(&["patient"], "patient", subject.clone());
        }
        "Observation" => {
            let reason = concept("", &format!("{TERMINOLOGY}/data-absent-reason"), "unknown");
            require(&["value", "hasMember", "component", "dataAbsent"], "dataAbsentReason", reason);
            require(&["performer"], "performer", json!([unknown()]));
        }
        "Encounter" => {
            let system = format!("{TERMINOLOGY}/v3-NullFlavor");
            require(&["class"], "class", json!({ "system": system, "code": "UNK" }));
        }
        "Procedure" => require(&["performed"], "_performedDateTime", unknown()),
        "Immunization" => require(&["occurrence"], "_occurrenceDateTime", unknown()),
        "DeviceUseStatement" => require(&["timing"], "_timingDateTime", unknown()),
        "Specimen" => require(&["type"], "type", unknown()),
        _ => {}
    }
    let is_among = |kinds: &str| kinds.split(' ').any(|other| other == kind);
    if is_among("AllergyIntolerance Condition Medication Procedure Observation DiagnosticReport") {
        require(&["code"], "code", unknown());
    }
    if is_among("MedicationStatement MedicationRequest") {
        require(&["medication"], "medicationCodeableConcept", unknown());
    }
    if is_among("MedicationStatement Observation DiagnosticReport") {
        require(&["effective"], "_effectiveDateTime", unknown());
    }
    if is_among("MedicationStatement Observation DiagnosticReport Procedure Encounter") {
        require(&["status"], "status", json!("unknown"));
        require(&["subject"], "subject", subject);
    }
    let reactions = resource.get_mut("reaction").filter(|_| kind == "AllergyIntolerance");
    for reaction in reactions.and_then(Value::as_array_mut).into_iter().flatten() {
        if let Value::Object(members) = reaction {
            members.entry("manifestation").or_insert_with(|| json!([unknown()]));
        }
    }
}
