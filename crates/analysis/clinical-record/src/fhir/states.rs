//! Reads the elements that can change a resource's meaning. FHIR calls them modifiers.

use serde_json::Value;

use super::element::Element;
use crate::builder::{DOUBT, STATE};
use crate::value::SNOMED;
use crate::{Concept, Doubt, Entry, Section, State, Warning};

const STATUSES: [&str; 5] =
    ["status", "lifecycleStatus", "docStatus", "clinicalStatus", "verificationStatus"];

/// The negations of earlier FHIR versions, and rules that only the source knows.
const FOREIGN_MODIFIERS: [&str; 7] =
    ["wasNotTaken", "wasNotGiven", "notGiven", "notDone", "notPerformed", "taken", "implicitRules"];

/// SNOMED CT's codes for no known allergy (of any kind, to drugs, to food, to the environment), no
/// current problem, and no known medication.
const NONE_KNOWN: [&str; 6] =
    ["716186003", "409137002", "429625007", "428607008", "160245001", "787481004"];

/// SNOMED CT's "patient not asked", and the codes of IPS 1 for a list that is not known.
const NO_INFORMATION: [&str; 4] =
    ["1631000175102", "no-allergy-info", "no-problem-info", "no-medication-info"];

/// Whole answers that deny. A longer one may go on to name an exception.
const DENIALS: &str = "no|n|0|false|none|nil|nka|nkda|denied|none known|no known allergy|\
                       no known allergies|no known drug allergy|no known drug allergies|\
                       无|否|否认|未发现";

pub(super) fn read(resource: &mut Element<'_>, kind: &str, entry: &mut Entry) {
    // An advance directive, such as one against resuscitation, is in force and not a plan.
    if kind == "ServiceRequest" && resource.peek()["intent"] == "directive" {
        entry.section = Section::Alerts;
    }
    for name in STATUSES {
        let status = resource.get(name).concept();
        match parse(&status) {
            Some(state) => add(state, kind, entry),
            None if resource.peek()[name].is_array() => reject(Warning::UnknownModifier, entry),
            None if status.name().is_empty() || status.has_code(&["unknown"]) => {}
            // A specimen that is used up, or a relative whose health is unknown.
            None if entry.section == Section::Other
                && status.has_code(&["unavailable", "health-unknown"]) =>
            {
                entry.categories.push(status);
            }
            None => reject(Warning::UnknownState(status.name().to_owned()), entry),
        }
    }
    for own in resource.extensions("modifierExtension", STATE) {
        let word = own["valueString"].as_str().unwrap_or_default();
        match own["valueCode"].as_str().and_then(State::from_code) {
            Some(state) => add(state, kind, entry),
            None => reject(Warning::UnknownState(word.to_owned()), entry),
        }
    }
    for own in resource.extensions("modifierExtension", DOUBT) {
        let doubt = Doubt::ALL.into_iter().find(|doubt| own["valueCode"] == doubt.code());
        reject(doubt.map_or(Warning::UnknownModifier, Warning::Doubt), entry);
    }
    // US Core records a drug that the patient takes on their own as a reported plan.
    let is_reported =
        resource.peek()["reportedBoolean"] == true || resource.has("reportedReference");
    match resource.get("intent").text().as_str() {
        "plan" if is_reported || kind == "CarePlan" => {}
        "plan" => entry.add_state(State::Planned),
        "proposal" | "option" => entry.add_state(State::Proposed),
        "" | "directive" => {}
        order if order.ends_with("order") => {}
        other => reject(Warning::UnknownState(other.to_owned()), entry),
    }
    match resource.get("doNotPerform").take() {
        Value::Bool(true) => entry.add_state(State::Forbidden),
        Value::Bool(false) | Value::Null => {}
        _ => reject(Warning::UnknownModifier, entry),
    }
    let is_set = |value: &Value| !value.is_null() && *value != false && *value != "y";
    if FOREIGN_MODIFIERS.iter().any(|name| is_set(&resource.peek()[name]))
        || has_modifier_extension(resource.peek())
    {
        reject(Warning::UnknownModifier, entry);
    }
    let lists = [Section::Allergies, Section::Diagnoses, Section::Medications];
    if lists.contains(&entry.section) && denies(&entry.concept) {
        entry.add_state(State::NoneKnown);
    }
    if entry.concept.has_code(&NO_INFORMATION) {
        entry.add_state(State::NoInformation);
    }
}

/// Marks an entry whose meaning is not known.
pub(super) fn reject(warning: Warning, entry: &mut Entry) {
    entry.add_state(State::Unrecognised);
    entry.warn(warning);
}

pub(super) fn has_modifier_extension(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(has_modifier_extension),
        Value::Object(members) => members.iter().any(|(name, member)| match name.as_str() {
            "modifierExtension" => crate::json::items(member).iter().any(|item| !item.is_null()),
            _ => has_modifier_extension(member),
        }),
        _ => false,
    }
}

/// The codes decide. Vendors word the display as they like.
fn parse(status: &Concept) -> Option<State> {
    let coded = status.codings.iter().filter_map(|coding| State::parse(&coding.code));
    coded.max_by_key(|state| state.standing()).or_else(|| State::parse(status.name()))
}

/// Adds a state, as this type of resource means it.
fn add(state: State, kind: &str, entry: &mut Entry) {
    entry.add_state(match (state, kind) {
        (State::Completed, "MedicationAdministration" | "Immunization") => State::Given,
        (State::Completed, "MedicationDispense") => State::Dispensed,
        (State::Completed, "Observation" | "DiagnosticReport") => State::Final,
        (State::Active, "ServiceRequest") if entry.section != Section::Alerts => State::Ordered,
        // These are about the record, and do not say that its content still applies.
        (State::Active, "DocumentReference" | "Observation") => return,
        (State::Completed | State::Preliminary, "FamilyMemberHistory") => return,
        (State::Final | State::Corrected, "MedicationStatement" | "Condition") => return,
        (State::Final, "AllergyIntolerance") => State::Confirmed,
        (State::Preliminary, "AllergyIntolerance" | "Condition") => State::Provisional,
        (State::Preliminary | State::Pending, "MedicationStatement") => State::Draft,
        _ => state,
    });
}

/// Whether a concept says that there is nothing to list.
fn denies(concept: &Concept) -> bool {
    let is_coded = concept.codings.iter().any(|coding| {
        coding.system == SNOMED && NONE_KNOWN.contains(&coding.code.as_str())
            || coding.code.starts_with("no-known-")
    });
    let answer = concept.text.rsplit(": ").next().unwrap_or_default().to_lowercase();
    let answer = answer.trim_end_matches(['.', '。']);
    let subject = ["否认", "无", "未发现"].iter().find_map(|word| answer.strip_prefix(word));
    let denies_allergies = subject
        .is_some_and(|it| it.chars().all(|letter| "食物药品及和与、已知过敏史".contains(letter)));
    is_coded || denies_allergies || DENIALS.split('|').any(|denial| denial == answer)
}
