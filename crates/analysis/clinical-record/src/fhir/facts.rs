//! The typed part of an entry: what it is about, its times and its value.

use serde_json::Value;

use super::element::Element;
use super::states;
use crate::json::{items, resource_type};
use crate::value::interval;
use crate::{ClinicalTime, Concept, Entry, Quantity, ResultValue, Section, Warning};

const STARTS: [&str; 12] = [
    "effectiveDateTime",
    "effectiveInstant",
    "performedDateTime",
    "onsetDateTime",
    "occurrenceDateTime",
    "timingDateTime",
    "whenHandedOver",
    "authoredOn",
    "started",
    "startDate",
    "createdDateTime",
    "dateTime",
];
const PERIODS: [&str; 5] =
    ["effectivePeriod", "performedPeriod", "occurrencePeriod", "timingPeriod", "period"];
const RECORDED: [&str; 8] = [
    "recordedDate",
    "issued",
    "dateAsserted",
    "recorded",
    "recordedOn",
    "date",
    "created",
    "authored",
];

/// The section of a type of resource, and the elements that can name it, the best first.
pub(super) fn layout(kind: &str) -> Option<(Section, &'static [&'static str])> {
    Some(match kind {
        "Flag" | "DetectedIssue" => (Section::Alerts, &["code"]),
        "AllergyIntolerance" => (Section::Allergies, &["code"]),
        "Condition" => (Section::Diagnoses, &["code"]),
        "MedicationRequest"
        | "MedicationStatement"
        | "MedicationAdministration"
        | "MedicationDispense" => (Section::Medications, &["medicationCodeableConcept"]),
        "Observation" => (Section::Results, &["code"]),
        "Encounter" => (Section::Visits, &["type", "serviceType"]),
        "Procedure" => (Section::Procedures, &["code"]),
        "Immunization" => (Section::Procedures, &["vaccineCode"]),
        "DiagnosticReport" | "ClinicalImpression" => (Section::Reports, &["code"]),
        "DocumentReference" | "Composition" | "Media" => (Section::Reports, &["title", "type"]),
        "ImagingStudy" => (Section::Reports, &["description", "procedureCode"]),
        "FamilyMemberHistory" => (Section::Other, &["relationship"]),
        "Device" | "Specimen" => (Section::Other, &["type"]),
        "CarePlan" => (Section::Other, &["title"]),
        "Goal" => (Section::Other, &["description"]),
        "AdverseEvent" => (Section::Other, &["event"]),
        "ServiceRequest" | "Basic" => (Section::Other, &["code"]),
        "DeviceUseStatement" | "NutritionOrder" => (Section::Other, &[]),
        _ => return None,
    })
}

/// The element that names a resource.
pub(super) fn naming_element(resource: &Value) -> Option<&'static str> {
    let names = layout(resource_type(resource)).map_or(&["code"][..], |(_, names)| names);
    names.iter().copied().find(|name| !resource[name].is_null())
}

/// Reads a title, a concept, or the first of several concepts.
pub(super) fn read_name(element: Element<'_>) -> Concept {
    match element.items().next() {
        Some(title) if title.peek().is_string() => Concept { text: title.text(), codings: vec![] },
        concept => concept.map(Element::concept).unwrap_or_default(),
    }
}

pub(super) fn read(resource: &mut Element<'_>) -> Entry {
    let kind = resource_type(resource.peek()).to_owned();
    let section = layout(&kind).map(|(section, _)| section).unwrap_or_default();
    let name = naming_element(resource.peek());
    let concept = name.map(|name| read_name(resource.get(name))).unwrap_or_default();
    let mut entry = Entry { section, concept, ..Entry::default() };
    for name in ["category", "class"] {
        entry.categories.extend(resource.get(name).items().map(Element::concept));
    }
    states::read(resource, &kind, &mut entry);
    read_times(resource, &mut entry);
    if section == Section::Results {
        entry.value = read_value(resource);
    }
    entry
}

/// Reads a component, which has the times and states of its observation.
pub(super) fn read_component(component: &mut Element<'_>, whole: &Entry) -> Entry {
    Entry {
        section: whole.section,
        concept: component.get("code").concept(),
        parent: Some(whole.concept.clone()),
        categories: whole.categories.clone(),
        states: whole.states.clone(),
        start: whole.start,
        end: whole.end,
        recorded: whole.recorded,
        value: read_value(component),
        parent_abnormality: whole.abnormality().filter(|_| whole.value.is_none()),
        sample: whole.sample.clone(),
        warnings: whole.warnings.clone(),
        ..Entry::default()
    }
}

fn read_times(resource: &mut Element<'_>, entry: &mut Entry) {
    let mut first = |names: &[&str], entry: &mut Entry| {
        let name = names.iter().find(|name| resource.has(name))?;
        read_time(resource.get(name), entry)
    };
    entry.start = first(&STARTS, entry);
    entry.end = first(&["abatementDateTime"], entry);
    entry.recorded = first(&RECORDED, entry);
    if let Some(name) = PERIODS.iter().find(|name| resource.has(name)) {
        let start = read_time(resource.get(name).get("start"), entry);
        entry.end = read_time(resource.get(name).get("end"), entry);
        if start.is_some() {
            // An order was written at one time, for another.
            entry.recorded = entry.recorded.or(std::mem::replace(&mut entry.start, start));
        }
    }

    // These stay unread, to be shown with their context. The end of an onset is not a recovery.
    let resource = resource.peek();
    let time = |value: &Value| ClinicalTime::parse(value.as_str()?);
    let starts = [
        &resource["onsetPeriod"]["start"],
        &resource["context"]["period"]["start"],
        &resource["collection"]["collectedDateTime"],
    ];
    entry.start = entry.start.or_else(|| starts.into_iter().find_map(time));
    let doses = items(&resource["dosageInstruction"]).iter().chain(items(&resource["dosage"]));
    let ends: Option<Vec<_>> =
        doses.map(|dose| time(&dose["timing"]["repeat"]["boundsPeriod"]["end"])).collect();
    let last_dose = ends.into_iter().flatten().max_by_key(|end| end.span(0).end);
    entry.end = entry.end.or(last_dose).or_else(|| time(&resource["abatementPeriod"]["end"]));
}

fn read_time(element: Element<'_>, entry: &mut Entry) -> Option<ClinicalTime> {
    let text = element.text();
    let time = ClinicalTime::parse(&text);
    if time.is_none() && !text.is_empty() {
        entry.warn(Warning::UnreadableTime(text));
    }
    time
}

fn read_value(observation: &mut Element<'_>) -> Option<ResultValue> {
    let mut members = observation.peek().as_object()?.keys();
    let name = members.find(|name| name.starts_with("value"))?.clone();
    let value = observation.get(&name);
    let text = match &name["value".len()..] {
        "Quantity" => return value.quantity().map(ResultValue::Quantity),
        "Integer" if value.peek().is_number() => {
            let count = Quantity { number: value.text(), ..Quantity::default() };
            return Some(ResultValue::Quantity(count));
        }
        "CodeableConcept" => {
            let concept = Some(value.concept()).filter(|concept| !concept.name().is_empty());
            return concept.map(ResultValue::Concept);
        }
        "Boolean" if value.peek().is_boolean() => {
            return value.take().as_bool().map(ResultValue::Boolean);
        }
        "Range" => range(value),
        "Ratio" => ratio(value),
        "Period" => period(value),
        "DateTime" => time_text(value),
        _ => value.text(),
    };
    (!text.is_empty()).then_some(ResultValue::Text(text))
}

pub(super) fn range(mut range: Element<'_>) -> String {
    let [low, high] = ["low", "high"].map(|name| Some(range.get(name).quantity()?.describe()));
    interval(low, high)
}

/// `5 mg / 1 mL`, or the titre `1:320`.
pub(super) fn ratio(mut ratio: Element<'_>) -> String {
    match ["numerator", "denominator"].map(|name| ratio.get(name).quantity()) {
        [None, None] => String::new(),
        parts => {
            let is_titre = parts.iter().flatten().all(|part| part.unit_name().is_empty());
            let parts = parts.map(|part| part.map_or("?".to_owned(), |part| part.describe()));
            parts.join(if is_titre { ":" } else { " / " })
        }
    }
}

pub(super) fn period(mut period: Element<'_>) -> String {
    match ["start", "end"].map(|name| time_text(period.get(name))) {
        [start, end] if start == end => start,
        ends => ends.map(|end| if end.is_empty() { "…".to_owned() } else { end }).join(" – "),
    }
}

pub(super) fn time_text(time: Element<'_>) -> String {
    let text = time.text();
    ClinicalTime::parse(&text).map_or(text, ClinicalTime::describe)
}
