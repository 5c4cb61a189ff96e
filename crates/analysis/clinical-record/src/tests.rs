//! Whole records, from their sources to a chart.

use medveil_identifiers::value::DateFormat;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::builder::{PATIENT, ResourceBuilder, concept};
use crate::resources::ResourceSet;
use crate::*;

/// 2026-03-09T00:00:00Z.
const DAY: i64 = 1_773_014_400;

pub(crate) fn chart_from(records: impl IntoIterator<Item = Value>) -> Vec<ChartEntry> {
    let mut set = ResourceSet::default();
    records.into_iter().for_each(|record| set.add(record, 0, |_, _| ()));
    let resources = Vec::from_iter(set.link().into_iter().map(|resource| resource.value));
    let now = ClinicalTime::parse("2026-06-01T00:00:00Z").unwrap();
    chart(fhir::read_all(&resources), now)
}

fn entry_from(resource: Value) -> Entry {
    chart_from([resource]).remove(0).entry
}

pub(crate) fn from_messages(messages: &[String]) -> Vec<Value> {
    let messages = Vec::from_iter(messages.iter().map(String::as_bytes));
    hl7::convert(&messages).resources.into_iter().map(|converted| converted.resource).collect()
}

fn potassium(time: &str, value: &str, status: &str) -> Value {
    json!({
        "resourceType": "Observation", "status": status, "code": { "text": "Potassium" },
        "effectiveDateTime": time, "valueQuantity": { "value": value, "unit": "mmol/L" },
    })
}

fn with(mut resource: Value, members: Value) -> Value {
    resource.as_object_mut().unwrap().extend(members.as_object().unwrap().clone());
    resource
}

fn latest(chart: &[ChartEntry]) -> Vec<String> {
    let latest = chart.iter().filter(|placed| placed.is_latest);
    latest.map(|placed| placed.entry.quantity().unwrap().amount()).collect()
}

#[test]
fn every_reaction_is_kept_and_the_severe_one_leads() {
    let entry = entry_from(json!({
        "resourceType": "AllergyIntolerance", "code": { "text": "Cefazolin" },
        "reaction": [
            { "manifestation": [{ "text": "Hives" }, { "text": "Nausea" }], "severity": "mild" },
            { "manifestation": [{ "text": "Anaphylaxis" }] },
        ],
    }));
    let reactions = Vec::from_iter(entry.reactions.iter().map(|it| it.description.en.as_str()));
    assert_eq!(reactions, ["Anaphylaxis", "Hives; Nausea, mild"]);
    assert!(entry.unread.is_empty());
}

#[test]
fn a_drug_is_found_by_any_reference_or_flagged() {
    let drug =
        |name: &str| json!({ "resourceType": "Medication", "id": "m", "code": { "text": name } });
    let order = |reference: &str| {
        json!({
            "resourceType": "MedicationRequest", "status": "active",
            "medicationReference": { "reference": reference },
        })
    };
    let bundle = json!({ "resourceType": "Bundle", "entry": [
        { "resource": order("urn:uuid:7") },
        { "fullUrl": "urn:uuid:7", "resource": drug("Apixaban") },
    ]});
    for records in [
        vec![order("https://example.org/fhir/Medication/m/_history/2"), drug("Apixaban")],
        vec![with(order("#m"), json!({ "contained": [drug("Apixaban")] })), drug("Digoxin")],
        vec![bundle, drug("Digoxin")],
    ] {
        let entry = &chart_from(records)[0].entry;
        assert_eq!((entry.concept.name(), entry.standing()), ("Apixaban", Standing::Current));
    }
    for drugs in [vec![], vec![drug("Apixaban"), drug("Digoxin")]] {
        let entry = &chart_from(drugs.into_iter().chain([order("Medication/m")]))[0].entry;
        assert!(entry.warnings.contains(&Warning::UnresolvedReference));
        assert_eq!(entry.standing(), Standing::Uncertain);
    }
    let own_ingredient =
        json!({ "ingredient": [{ "itemReference": { "reference": "Medication/m" } }] });
    assert_eq!(chart_from([order("Medication/m"), with(drug("Mix"), own_ingredient)]).len(), 1);
}

#[test]
fn a_taper_has_all_its_steps_and_periods() {
    let step = |sequence: u8, amount: &str, repeat: Value| {
        let dose = json!({ "doseQuantity": { "value": amount, "unit": "mg" } });
        json!({ "sequence": sequence, "doseAndRate": [dose], "timing": { "repeat": repeat } })
    };
    let entry = entry_from(json!({
        "resourceType": "MedicationRequest", "medicationCodeableConcept": { "text": "A" },
        "dosageInstruction": [
            step(2, "7.50", json!({ "frequency": 1, "period": 1, "periodUnit": "wk" })),
            step(1, "20", json!({ "period": 4, "periodMax": 6, "periodUnit": "h" })),
        ],
    }));
    let steps = Vec::from_iter(entry.doses.iter().map(|dose| dose.instruction.en.as_str()));
    assert_eq!(steps, ["20 mg, every 4–6 hours", "7.50 mg, once a week"]);
    assert_eq!(entry.doses[1].instruction.zh, "7.50 mg，每周 1 次");
}

#[test]
fn no_modifier_leaves_an_order_current() {
    let order = json!({
        "resourceType": "MedicationStatement", "status": "active",
        "medicationCodeableConcept": { "text": "A" },
    });
    let nested = json!([{ "modifierExtension": [{ "url": "x", "valueBoolean": true }] }]);
    for (members, standing) in [
        (json!({}), Standing::Current),
        (json!({ "doNotPerform": true }), Standing::Negated),
        (json!({ "intent": "proposal" }), Standing::Planned),
        (json!({ "status": "on-hold" }), Standing::Paused),
        (json!({ "status": "Entered in Error" }), Standing::Void),
        (json!({ "status": "not cancelled" }), Standing::Uncertain),
        (json!({ "taken": "n" }), Standing::Uncertain),
        (json!({ "dosage": nested }), Standing::Uncertain),
        (json!({ "subject": { "display": "donor" } }), Standing::Uncertain),
        (json!({ "effectivePeriod": { "start": "2027" } }), Standing::Planned),
        (json!({ "effectivePeriod": { "end": "2025" } }), Standing::Uncertain),
        (json!({ "effectivePeriod": { "end": "2025" }, "status": "unknown" }), Standing::Past),
    ] {
        assert_eq!(
            entry_from(with(order.clone(), members.clone())).standing(),
            standing,
            "{members}"
        );
    }
}

#[test]
fn a_later_version_withdraws_a_result() {
    let version = |number: &str, status| {
        let members = json!({ "id": "k", "meta": { "versionId": number } });
        with(potassium("2026-03-09", "6.1", status), members)
    };
    assert!(
        latest(&chart_from([version("10", "entered-in-error"), version("9", "final")])).is_empty()
    );
}

#[test]
fn a_doubtful_result_is_never_the_latest_alone() {
    let known = || potassium("2026-03-09T08:00:00Z", "6.1", "final");
    for doubtful in [
        potassium("yesterday", "4.0", "final"),
        potassium("2062-03-09", "4.0", "final"),
        potassium("2026-03-10", "", "final"),
    ] {
        let chart = chart_from([known(), doubtful]);
        assert_eq!(latest(&chart), ["6.1"]);
        assert!(chart.iter().any(|placed| placed.entry.standing() == Standing::Uncertain));
    }
    for time in ["2026-03-09", "2026-03", "2026-03-09T15:00", ""] {
        let chart = chart_from([known(), potassium(time, "4.0", "final")]);
        assert_eq!(latest(&chart).len(), 2, "{time}");
        assert!(chart[0].entry.warnings.contains(&Warning::UnknownOrder));
    }
    let other_unit = json!({ "valueQuantity": { "value": 16, "unit": "mg/dL" } });
    let chart = chart_from([known(), with(potassium("2026-01-01", "", "final"), other_unit)]);
    assert!(chart.iter().all(|placed| placed.entry.warnings == [Warning::SeveralUnits]));
    assert!(chart[0].series != chart[1].series && latest(&chart).len() == 2);
}

#[test]
fn a_result_is_abnormal_only_outside_all_its_ranges() {
    let judge = |value: &str, ranges: &[&str]| {
        let mut result = ResourceBuilder::new(Section::Results, concept("Hb", "", ""));
        result.set_value(value, "g/L");
        ranges.iter().for_each(|text| result.push("referenceRange", json!({ "text": text })));
        entry_from(result.build()).abnormality()
    };
    assert_eq!(judge("125", &["130-175", "115-150"]), None);
    assert_eq!(judge("98,5", &["130--175", "115~150 g/L"]), Some(Abnormality::Low));
    assert_eq!(judge("阳性", &["阴性"]), Some(Abnormality::Abnormal));
    assert_eq!(judge("<10", &["<5"]), None);
    assert_eq!(judge(">5", &["≤5"]), Some(Abnormality::High));
}

#[test]
fn a_later_message_corrects_or_withdraws_a_result() {
    let message = |sent: &str, value: &str, status: &str| {
        format!(
            "MSH|^~\\&|LAB||||20260309{sent}+0800\rPID|||7\r\
             OBR|1||F1|E^Electrolytes|||202603090705\r\
             OBX|1|SN|K^Potassium||{value}|mmol/L|3.5-5.3||0.9||{status}\r\
             NTE|1||Haemolysed\rZK1|1\r"
        )
    };
    let first = message("0800", ">^9", "F");
    let chart = chart_from(from_messages(&[message("0900", "^4.4", "C"), first.clone()]));
    assert_eq!(latest(&chart), ["4.4"]);
    let entry = &chart.iter().find(|placed| placed.is_latest).unwrap().entry;
    assert_eq!(entry.start.unwrap().to_iso(), "2026-03-09T07:05:00+08:00");
    assert!(entry.details.iter().any(|detail| detail.value.en == "Haemolysed"));
    assert_eq!([&entry.unread[0].path, &entry.unread[0].value], ["OBX-9", "0.9"]);
    assert_eq!(hl7::convert(&[first.as_bytes()]).skipped, [(0, "ZK1".to_owned())]);
    assert!(latest(&chart_from(from_messages(&[first, message("0900", "", "W")]))).is_empty());
}

#[test]
fn the_wrapped_lines_of_a_report_stay_together() {
    for ty in ["TX", "ST"] {
        let message = format!(
            "MSH|^~\\&|RIS\rOBR|1||F2|^Head CT\r\
             OBX|1|{ty}|IMP|1|No sign of||||||F\rOBX|2|{ty}|IMP|2|bleeding.||||||F\r"
        );
        let chart = chart_from(from_messages(&[message]));
        assert!(
            chart.iter().any(|it| all_text(&it.entry).contains("No sign of\nbleeding.")),
            "{ty}"
        );
    }
}

#[test]
fn a_summary_keeps_states_and_decimals_and_invents_no_zone() {
    let mut drug = ResourceBuilder::new(Section::Medications, concept("A", "", ""));
    drug.set_value("2.50", "mg");
    drug.set_period("2026-03-09T07:05", "");
    drug.add_state(State::Stopped);
    let written = json::write(&ips::conform(&drug.build(), &[], &|_| Some("urn:uuid:1".into())));
    assert!(written.contains("\"value\": 2.50") && !written.contains("medveil"), "{written}");
    let read = json::parse(written.as_bytes()).unwrap();
    assert_eq!([&read["status"], &read["effectiveDateTime"]], ["stopped", "2026-03-09"]);
    assert_eq!(read["_effectiveDateTime"]["extension"][0]["valueString"], "2026-03-09T07:05");
    assert_eq!(json::write(&read), written);
}

/// A result at so many minutes after [`DAY`], from one of the three kinds of source.
fn spelt_result(minute: i64, offset: i64, spelling: u8, is_void: bool) -> Vec<Value> {
    let local = ClinicalTime::from_unix(DAY + 60 * (minute + offset)).unwrap().to_iso();
    let (day, hour) = (local[8..10].parse::<u8>().unwrap(), local[11..13].parse::<u8>().unwrap());
    let (minutes, sign) = (&local[14..16], if offset < 0 { '-' } else { '+' });
    let zone = format!("{sign}{:02}:{:02}", offset.abs() / 60, offset.abs() % 60);
    let half = if hour < 12 { "AM" } else { "PM" };
    let time = match spelling {
        0 => format!("{}.000{zone}", &local[..19]),
        1 => format!("2026/3/{day} {hour}:{minutes} {zone}"),
        2 => format!("Mar {day}, 2026 {}:{minutes} {half} {zone}", (hour + 11) % 12 + 1),
        3 => format!("2026年3月{day}日 {hour}:{minutes}{zone}"),
        _ => {
            let (zone, status) = (zone.replace(':', ""), if is_void { "W" } else { "F" });
            return from_messages(&[format!(
                "MSH|^~\\&|LAB||||202604010000{zone}\r\
                 OBX|1|NM|K^Potassium||{minute}|mmol/L|||||{status}|||\
                 202603{day:02}{hour:02}{minutes}\r"
            )]);
        }
    };
    let time = ClinicalTime::parse_cell(&time, DateFormat::default()).expect(&time).to_iso();
    vec![potassium(&time, &minute.to_string(), if is_void { "cancelled" } else { "final" })]
}

/// Fills an element by the model of R4. Each text and number is a unique mark.
fn generate(
    ty: medveil_fhir::model::TypeId,
    depth: u32,
    rng: &mut impl FnMut() -> u32,
    marks: &mut Vec<String>,
) -> Value {
    let model = medveil_fhir::model::Model::r4();
    let mut mark = || {
        marks.push((700_000 + rng() % 100_000).to_string());
        json!(marks.last())
    };
    match json::type_name(ty) {
        "string" | "markdown" | "decimal" | "integer" | "positiveInt" | "unsignedInt" => mark(),
        "CodeableConcept" => json!({ "text": mark() }),
        "Coding" => json!({ "display": mark() }),
        "Extension" => json!({ "url": "x", "valueString": mark() }),
        "Annotation" => json!({ "text": mark() }),
        "Identifier" | "Reference" | "Meta" | "Resource" | "Attachment" => Value::Null,
        _ => {
            let mut object = json!({});
            for element in &model.get(ty).elements {
                let administrative = "id performer performerType education fundingSource \
                                      programEligibility sequence";
                let chance = if element.name.ends_with("xtension") { 16 } else { 2 };
                if depth > 0
                    && rng().is_multiple_of(chance)
                    && !administrative.split(' ').any(|name| name == element.name)
                {
                    let mut item = || generate(element.ty, depth - 1, rng, marks);
                    object[&element.property] =
                        if element.list { json!([item(), item()]) } else { item() };
                }
            }
            object
        }
    }
}

fn all_text(entry: &Entry) -> String {
    let concepts = [&entry.concept].into_iter().chain(&entry.parent).chain(&entry.categories);
    let mut text: String = concepts.chain(&entry.interpretations).map(Concept::name).collect();
    text.extend(entry.value.iter().map(|value| match value {
        ResultValue::Quantity(quantity) => quantity.describe(),
        ResultValue::Concept(concept) => concept.name().to_owned(),
        ResultValue::Boolean(truth) => truth.to_string(),
        ResultValue::Text(text) => text.clone(),
    }));
    text.extend(entry.ranges.iter().map(|range| range.describe(None) + &range.qualifiers.en));
    text.extend(entry.reactions.iter().map(|reaction| reaction.description.en.as_str()));
    text.extend(entry.doses.iter().map(|dose| dose.instruction.en.as_str()));
    text.extend(entry.details.iter().map(|detail| detail.value.en.as_str()));
    text.extend(entry.warnings.iter().map(|warning| warning.describe().en));
    text.extend(entry.unread.iter().map(|element| element.value.as_str()));
    text
}

proptest! {
    #[test]
    fn the_latest_valid_result_is_the_true_one_in_any_order_zone_and_spelling(
        results in prop::collection::btree_map(
            0..2880_i64, (-48..=56_i64, 0..5_u8, any::<bool>()), 1..8,
        ).prop_map(Vec::from_iter).prop_shuffle(),
    ) {
        let valid = results.iter().filter(|(_, (.., is_void))| !is_void);
        let last = valid.map(|(minute, _)| minute).max();
        let expected = Vec::from_iter(last.map(i64::to_string));
        let records = results.iter().flat_map(|&(minute, (quarters, spelling, is_void))| {
            spelt_result(minute, 15 * quarters, spelling, is_void)
        });
        prop_assert_eq!(latest(&chart_from(records)), expected);
    }

    #[test]
    fn every_clinical_element_is_shown_or_flagged(
        kind in prop::sample::select(&[
            "AllergyIntolerance", "Condition", "MedicationRequest", "MedicationStatement",
            "MedicationAdministration", "Observation", "Procedure", "Immunization",
            "DiagnosticReport", "FamilyMemberHistory",
        ][..]),
        random in prop::collection::vec(any::<u32>(), 499),
    ) {
        let mut resource = json!({ "resourceType": kind, "subject": { "reference": PATIENT } });
        let mut random = random.into_iter().cycle();
        let ty = json::model_type(&resource);
        let mut marks = Vec::new();
        resource = with(generate(ty, 4, &mut || random.next().unwrap(), &mut marks), resource);
        json::prune(&mut resource);
        let chart = chart_from([resource.clone()]);
        let shown: String = chart.iter().map(|placed| all_text(&placed.entry)).collect();
        for (name, element) in resource.as_object().unwrap() {
            let text = element.to_string();
            let lost = marks.iter().find(|mark| text.contains(*mark) && !shown.contains(*mark));
            prop_assert!(lost.is_none(), "{kind}.{name} lost {lost:?} of {text}");
        }
    }
}

#[test]
fn a_result_is_void_if_all_its_reports_are() {
    let result = with(potassium("2026-01-01", "4.0", "final"), json!({ "id": "k" }));
    let [void, valid] = ["entered-in-error", "final"].map(|status| {
        let results = json!([{ "reference": "Observation/k" }]);
        json!({ "resourceType": "DiagnosticReport", "status": status, "result": results })
    });
    assert!(latest(&chart_from([result.clone(), void.clone()])).is_empty());
    assert_eq!(latest(&chart_from([result, void, valid])), ["4.0"]);
}
