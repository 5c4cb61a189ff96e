//! Makes FHIR resources from sources that are not FHIR.
//!
//! They keep what R4 has no room for, such as a time without a zone or a column without a known
//! meaning. [`ips`](crate::ips) makes them strictly valid.

use serde_json::{Value, json};

use crate::entry::Doubt;
use crate::{Section, State, json};

/// What the URLs of Medveil's own extensions begin with.
pub(crate) const OWN: &str = "urn:medveil:source:";
/// A [code](State::code), or the source's word for a state that has none.
pub(crate) const STATE: &str = "urn:medveil:source:state";
/// The [code](Doubt::code) of a reason why an entry's state is not known.
pub(crate) const DOUBT: &str = "urn:medveil:source:doubt";
/// A labelled value that is shown.
pub(crate) const DETAIL: &str = "urn:medveil:source:detail";
/// A labelled value that makes its entry incomplete.
pub(crate) const UNREAD: &str = "urn:medveil:source:unread";
/// Marks an attachment whose text is not all of it.
pub const PARTIAL_TEXT: &str = "urn:medveil:source:partial-text";
/// Stands in the place of text that must not be shown.
pub const WITHHELD: &str = "[withheld]";
/// The reference to the record's patient.
pub const PATIENT: &str = "Patient/patient";
pub(crate) const ABSENT: &str = "http://hl7.org/fhir/StructureDefinition/data-absent-reason";
pub(crate) const TERMINOLOGY: &str = "http://terminology.hl7.org/CodeSystem";

/// A resource that is being made. Empty values may be set, and are removed at the end.
pub struct ResourceBuilder {
    section: Section,
    resource: Value,
    note: String,
}

/// What a labelled value holds, which decides how it is masked.
#[derive(Clone, Copy, Debug)]
pub enum DetailType {
    Text,
    Narrative,
    /// The code of a diagnosis or a drug.
    Code,
}

impl ResourceBuilder {
    /// The usual resource of a section, about a [`concept`].
    pub fn new(section: Section, concept: Value) -> Self {
        let (kind, name) = match section {
            Section::Alerts => ("Flag", "code"),
            Section::Allergies => ("AllergyIntolerance", "code"),
            Section::Diagnoses => ("Condition", "code"),
            Section::Medications => ("MedicationStatement", "medicationCodeableConcept"),
            Section::Results => ("Observation", "code"),
            Section::Visits => ("Encounter", "serviceType"),
            Section::Procedures => ("Procedure", "code"),
            Section::Reports => ("DiagnosticReport", "code"),
            Section::Other => ("Basic", "code"),
        };
        let subject = if section == Section::Allergies { "patient" } else { "subject" };
        let resource =
            json!({ "resourceType": kind, subject: { "reference": PATIENT }, name: concept });
        Self { section, resource, note: String::new() }
    }

    pub fn set(&mut self, name: &str, value: impl Into<Value>) {
        self.resource[name] = value.into();
    }

    pub fn push(&mut self, name: &str, item: Value) {
        push(&mut self.resource, name, item);
    }

    /// Sets its time. Only diagnoses, drugs and visits have an end.
    pub fn set_period(&mut self, start: &str, end: &str) {
        let period = json!({ "start": start, "end": end });
        match self.section {
            Section::Allergies => self.set("recordedDate", start),
            Section::Diagnoses => {
                self.set("recordedDate", start);
                self.set("abatementDateTime", end);
            }
            Section::Medications if !end.is_empty() => self.set("effectivePeriod", period),
            Section::Alerts | Section::Visits => self.set("period", period),
            Section::Procedures => self.set("performedDateTime", start),
            Section::Other => self.set("created", start),
            _ => self.set("effectiveDateTime", start),
        }
    }

    /// Sets a result or a dose, as the source spelt it.
    pub fn set_value(&mut self, text: &str, unit: &str) {
        let quantity = quantity(text, unit);
        let is_numeric = quantity["value"]
            .as_str()
            .is_some_and(|number| number.replace(',', ".").parse::<f64>().is_ok());
        if self.section == Section::Medications {
            self.set("dosage", json!([{ "doseAndRate": [{ "doseQuantity": quantity }] }]));
        } else if is_numeric || !unit.is_empty() {
            self.set("valueQuantity", quantity);
        } else {
            self.set("valueString", text);
        }
    }

    pub fn add_state(&mut self, state: State) {
        self.push("modifierExtension", json!({ "url": STATE, "valueCode": state.code() }));
    }

    /// Adds a status whose meaning is not known.
    pub fn add_unknown_state(&mut self, word: &str) {
        self.push("modifierExtension", json!({ "url": STATE, "valueString": word }));
    }

    pub(crate) fn add_doubt(&mut self, doubt: Doubt) {
        self.push("modifierExtension", json!({ "url": DOUBT, "valueCode": doubt.code() }));
    }

    /// Takes over the details and the note of an earlier version.
    pub(crate) fn inherit(&mut self, earlier: &Self) {
        let own = self.resource["extension"].clone();
        for detail in json::items(&earlier.resource["extension"]) {
            if json::items(&own).iter().all(|own| labelled(own).0 != labelled(detail).0) {
                self.push("extension", detail.clone());
            }
        }
        if !self.note.contains(&earlier.note) {
            self.note.insert_str(0, &earlier.note);
        }
    }

    /// Adds a value that is shown under this label.
    pub fn add_detail(&mut self, label: &str, text: &str, detail_type: DetailType) {
        self.add_labelled(DETAIL, label, text, detail_type);
    }

    /// Adds a line to its note. Not every type of resource has an element for that.
    pub(crate) fn add_note(&mut self, line: &str) {
        self.note.extend([line, "\n"]);
    }

    /// Gives it an id, and returns a reference to it.
    pub(crate) fn identify(&mut self, id: &str) -> Value {
        self.set("id", id);
        json!({ "reference": crate::resources::own_name(&self.resource) })
    }

    /// Adds a value that cannot be put into clinical words.
    pub fn add_unread(&mut self, label: &str, text: &str, detail_type: DetailType) {
        self.add_labelled(UNREAD, label, text, detail_type);
    }

    pub fn build(mut self) -> Value {
        let note = std::mem::take(&mut self.note);
        self.add_detail("note", note.trim(), DetailType::Narrative);
        json::prune(&mut self.resource);
        self.resource
    }

    fn add_labelled(&mut self, url: &str, label: &str, text: &str, detail_type: DetailType) {
        let value = match detail_type {
            _ if text.trim().is_empty() => return,
            DetailType::Text => json!({ "url": "value", "valueString": text }),
            DetailType::Narrative => json!({ "url": "value", "valueMarkdown": text }),
            DetailType::Code => json!({ "url": "value", "valueCoding": { "code": text } }),
        };
        let label = json!({ "url": "label", "valueCode": label });
        self.push("extension", json!({ "url": url, "extension": [label, value] }));
    }
}

/// A `CodeableConcept`. Any part may be empty.
pub fn concept(text: &str, system: &str, code: &str) -> Value {
    let coding = (!code.is_empty()).then(|| json!({ "system": system, "code": code }));
    json!({ "coding": [coding], "text": text })
}

/// A `Quantity` from a text such as `<0.5`. Null if the text is empty.
pub fn quantity(text: &str, unit: &str) -> Value {
    const SIGNS: [(&str, &str); 8] = [
        ("<=", "<="),
        ("≤", "<="),
        (">=", ">="),
        ("≥", ">="),
        ("<", "<"),
        ("＜", "<"),
        (">", ">"),
        ("＞", ">"),
    ];
    let signed = SIGNS.iter().find_map(|(sign, code)| Some((*code, text.strip_prefix(sign)?)));
    match signed.unwrap_or(("", text)) {
        ("", "") => Value::Null,
        (sign, number) => json!({ "value": number.trim(), "comparator": sign, "unit": unit }),
    }
}

/// An element that has no value, for a reason such as `masked` or `unknown`.
pub fn absent(reason: &str) -> Value {
    json!({ "extension": [{ "url": ABSENT, "valueCode": reason }] })
}

/// Appends to a list in an object.
pub(crate) fn push(object: &mut Value, name: &str, item: Value) {
    match &mut object[name] {
        Value::Array(items) => items.push(item),
        other => *other = json!([other.take(), item]),
    }
}

/// The label and the text of one of Medveil's labelled values.
pub(crate) fn labelled(extension: &Value) -> (&str, &str) {
    let part = |name: &str| {
        let part = json::items(&extension["extension"]).iter().find(|it| it["url"] == name)?;
        let plain = ["valueCode", "valueString", "valueMarkdown"].map(|name| &part[name]);
        let coded = ["code", "display"].map(|name| &part["valueCoding"][name]);
        plain.into_iter().chain(coded).find_map(Value::as_str)
    };
    (part("label").unwrap_or_default(), part("value").unwrap_or_default())
}
