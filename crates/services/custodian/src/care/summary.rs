//! A care view as a FHIR R4 document, with the sections of a patient summary.

use medveil_ledger::Digest;
use medveil_protocol::care::{CareEntry, CarePatient, CareSection, CareView};
use serde_json::{Value, json};

const LOINC: &str = "http://loinc.org";
const TERMINOLOGY: &str = "http://terminology.hl7.org/CodeSystem";

/// The document. `source` is the name of the source hospital.
pub fn summary(view: &CareView, source: &str) -> Value {
    let url = |number: usize| uuid(view.transaction, number);
    let reference = |number: usize| json!({ "reference": url(number) });
    let (subject, author, first_entry) = (reference(1), reference(2), 3);
    let mut sections = vec![notes(view, source)];
    for section in CareSection::ALL {
        let entries = (first_entry..).zip(&view.entries);
        let entries: Vec<_> = entries.filter(|(_, entry)| entry.section == section).collect();
        let is_withheld = section.class().is_some_and(|class| view.withheld.contains(&class));
        let (reason, said) = match is_withheld {
            true => ("withheld", "Withheld by consent or contract."),
            false => ("unavailable", "No entries were shared. This does not mean none."),
        };
        let lines = entries.iter().map(|(_, entry)| line(entry));
        sections.push(json!({
            "title": section.title().en,
            "code": section_code(section).map(|code| concept(LOINC, code)),
            "text": narrative(lines.chain(entries.is_empty().then(|| said.to_owned()))),
            "entry": Vec::from_iter(entries.iter().map(|(number, _)| reference(*number))),
            "emptyReason": entries.is_empty()
                .then(|| concept(&format!("{TERMINOLOGY}/list-empty-reason"), reason)),
        }));
    }
    let composition = json!({
        "resourceType": "Composition",
        "status": "final",
        "type": concept(LOINC, "60591-5"),
        "subject": subject,
        "date": instant(view.data_ms),
        "author": [author],
        "title": "Patient summary",
        "confidentiality": "R",
        "custodian": author,
        "section": sections,
    });
    let hospital = json!({ "resourceType": "Organization", "name": source });
    let resources = [composition, patient(&view.patient), hospital]
        .into_iter()
        .chain(view.entries.iter().map(|entry| resource(entry, &subject)));
    let entry = |(number, resource)| json!({ "fullUrl": url(number), "resource": resource });
    let mut bundle = json!({
        "resourceType": "Bundle",
        "identifier": { "system": "urn:medveil:transaction", "value": view.transaction },
        "type": "document",
        "timestamp": instant(view.opened_ms),
        "entry": Vec::from_iter(resources.enumerate().map(entry)),
    });
    prune(&mut bundle);
    bundle
}

/// What a reader must know about the summary's age and gaps.
fn notes(view: &CareView, source: &str) -> Value {
    let mut lines = vec![format!("Records of {source} as of {}.", instant(view.data_ms))];
    if view.outdated {
        lines.push("The source may have newer records, which are missing here.".to_owned());
    }
    let withheld = view.withheld.iter().map(|class| class.name().to_owned());
    let withheld: Vec<_> = withheld.chain(view.unclassified.iter().cloned()).collect();
    if !withheld.is_empty() {
        lines.push(format!("Withheld, whether or not they exist: {}.", withheld.join(", ")));
    }
    if view.unshown > 0 {
        lines.push(format!("Records in other formats, which are missing here: {}.", view.unshown));
    }
    json!({ "title": "About this summary", "text": narrative(lines.into_iter()) })
}

const fn section_code(section: CareSection) -> Option<&'static str> {
    Some(match section {
        CareSection::Allergies => "48765-2",
        CareSection::Diagnoses => "11450-4",
        CareSection::Medications => "10160-0",
        CareSection::Results => "30954-2",
        CareSection::Visits => "46240-8",
        CareSection::Procedures => "47519-4",
        _ => return None,
    })
}

fn patient(patient: &CarePatient) -> Value {
    let gender = patient.sex.as_deref().map(|sex| match sex.to_lowercase().as_str() {
        "m" | "male" | "男" | "男性" => "male",
        "f" | "female" | "女" | "女性" => "female",
        _ => "unknown",
    });
    json!({
        "resourceType": "Patient",
        "name": [{ "text": patient.name }],
        "gender": gender,
        "birthDate": patient.birth_date,
    })
}

/// The source's tables do not say whether a record is final or a drug is still taken, so statuses
/// are `unknown`.
fn resource(entry: &CareEntry, subject: &Value) -> Value {
    let words = entry.code.as_ref().map(|code| Vec::from_iter(code.split_whitespace()).join(" "));
    let coding = words.map(|code| json!({ "system": entry.system, "code": code }));
    let code = json!({ "coding": [coding], "text": entry.title });
    let (date, details) = (&entry.date, details(entry));
    let note = json!([{ "text": details }]);
    match entry.section {
        // FHIR requires a clinical status. The safe one is `active`.
        CareSection::Allergies => json!({
            "resourceType": "AllergyIntolerance", "patient": subject, "code": code,
            "clinicalStatus":
                concept(&format!("{TERMINOLOGY}/allergyintolerance-clinical"), "active"),
            "recordedDate": date, "note": note,
        }),
        CareSection::Diagnoses => json!({
            "resourceType": "Condition", "subject": subject, "code": code, "recordedDate": date,
            "note": note,
        }),
        CareSection::Medications => json!({
            "resourceType": "MedicationStatement", "status": "unknown", "subject": subject,
            "medicationCodeableConcept": code, "effectiveDateTime": date, "note": note,
            "dosage": [{ "text": amount(entry) }],
        }),
        CareSection::Visits => json!({
            "resourceType": "Encounter", "status": "unknown", "subject": subject,
            "text": narrative([line(entry)].into_iter()),
            "class": { "system": format!("{TERMINOLOGY}/v3-NullFlavor"), "code": "UNK" },
            "type": [code], "period": { "start": date },
        }),
        CareSection::Procedures => json!({
            "resourceType": "Procedure", "status": "unknown", "subject": subject, "code": code,
            "performedDateTime": date, "note": note,
        }),
        CareSection::Reports => json!({
            "resourceType": "DiagnosticReport", "status": "unknown", "subject": subject,
            "code": code, "effectiveDateTime": date, "conclusion": details,
        }),
        _ => {
            let value = entry.value.as_deref();
            let number = value.and_then(|value| value.parse::<serde_json::Number>().ok());
            let text = amount(entry).filter(|_| number.is_none());
            json!({
                "resourceType": "Observation", "status": "unknown", "subject": subject,
                "code": code, "effectiveDateTime": date, "valueString": text,
                "valueQuantity": number.map(|value| json!({ "value": value, "unit": entry.unit })),
                "interpretation": [{ "text": entry.flag }],
                "referenceRange": [{ "text": entry.range }], "note": note,
            })
        }
    }
}

/// A value with its unit.
fn amount(entry: &CareEntry) -> Option<String> {
    let value = entry.value.clone()?;
    Some(entry.unit.iter().fold(value, |value, unit| format!("{value} {unit}")))
}

fn details(entry: &CareEntry) -> String {
    let time = entry.time.iter().map(|time| format!("time: {time}"));
    let details = entry.details.iter().map(|detail| format!("{}: {}", detail.label, detail.value));
    time.chain(details).collect::<Vec<_>>().join("; ")
}

fn line(entry: &CareEntry) -> String {
    let (title, details) = (Some(entry.title.clone()), Some(details(entry)));
    let parts = [&entry.date, &title, &entry.value, &entry.unit, &entry.flag, &details];
    parts.into_iter().flatten().map(String::as_str).collect::<Vec<_>>().join(" ")
}

fn narrative(lines: impl Iterator<Item = String>) -> Value {
    let escape = |line: String| {
        let line = line.replace(char::is_control, " ");
        line.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
    };
    let paragraphs = lines.map(escape).collect::<Vec<_>>().join("</p><p>");
    let div = format!("<div xmlns=\"http://www.w3.org/1999/xhtml\"><p>{paragraphs}</p></div>");
    json!({ "status": "generated", "div": div })
}

fn concept(system: &str, code: &str) -> Value {
    json!({ "coding": [{ "system": system, "code": code }] })
}

fn instant(ms: u64) -> String {
    let time = chrono::DateTime::from_timestamp_millis(ms as i64).unwrap_or_default();
    time.to_rfc3339_opts(chrono::SecondsFormat::Secs, true)
}

fn uuid(transaction: Digest, number: usize) -> String {
    let parts: [&[u8]; 2] = [&transaction.0, &(number as u64).to_be_bytes()];
    let hex = Digest::of("medveil/summary-entry/1", &parts).to_string();
    let groups = (&hex[..8], &hex[8..12], &hex[12..15], &hex[15..18], &hex[18..30]);
    format!("urn:uuid:{}-{}-4{}-8{}-{}", groups.0, groups.1, groups.2, groups.3, groups.4)
}

/// Removes nulls and empty values, which FHIR forbids. Returns whether anything is left.
fn prune(value: &mut Value) -> bool {
    match value {
        Value::Null => false,
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => {
            items.retain_mut(prune);
            !items.is_empty()
        }
        Value::Object(members) => {
            members.retain(|_, member| prune(member));
            !members.is_empty()
        }
        Value::Bool(_) | Value::Number(_) => true,
    }
}
