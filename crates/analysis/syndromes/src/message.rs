//! Visits in HL7 v2 messages and in FHIR.

use chrono::{DateTime, FixedOffset};
use medveil_hl7::{Fault, Place, Reading};
use serde_json::Value;

use crate::syndrome::Presentation;
use crate::visit::{Address, Stamp, UNKNOWN, Visit, VisitFault, hour};

/// The usable content of a message.
pub enum Content {
    /// A visit to count.
    Visit(Visit),
    /// A message for tests, or about something else: it is accepted, and not counted.
    Other,
}

/// The parts of a message that its acknowledgement repeats.
#[derive(Clone, Debug, Default)]
pub struct Header {
    /// The sender: application and facility.
    pub sender: [String; 2],
    /// The receiver: application and facility.
    pub receiver: [String; 2],
    /// Its number.
    pub control: String,
    /// Its event, such as `A01`.
    pub event: String,
    /// Processing (`P`, `T` or `D`) and version.
    pub processing: String,
    /// The version of HL7.
    pub version: String,
    /// When the sender wants to be answered: MSH-15 and MSH-16.
    pub wanted: [String; 2],
}

/// Reads the header of a message, and what it says about a visit.
///
/// # Errors
/// Bytes that are no message. There is no header then.
pub fn read(
    bytes: &[u8],
    now: DateTime<FixedOffset>,
) -> Result<(Header, Result<Content, VisitFault>), Fault> {
    let reading = Reading::open(bytes, None)?;
    let places = places();
    let value = |at: usize| reading.values(&places[at]).into_iter().next().unwrap_or_default();
    let [
        app,
        facility,
        to_app,
        to_facility,
        event,
        control,
        processing,
        version,
        accept,
        application,
    ] = std::array::from_fn(value);
    let header = Header {
        sender: [app, facility],
        receiver: [to_app, to_facility],
        control,
        event,
        processing,
        version,
        wanted: [accept, application],
    };
    let content = visit(&reading, &header, now);
    Ok((header, content))
}

fn visit(
    reading: &Reading<'_>,
    header: &Header,
    now: DateTime<FixedOffset>,
) -> Result<Content, VisitFault> {
    let all =
        |place: &str| place.parse::<Place>().map_or(Vec::new(), |place| reading.values(&place));
    let one = |place: &str| all(place).into_iter().next().unwrap_or_default();
    // Messages for training and tests are about nobody; a cancelled visit was none.
    let is_real = matches!(header.processing.as_str(), "" | "P");
    let is_cancelled = matches!(header.event.as_str(), "A11" | "A13" | "A23" | "A27" | "A38");
    let is_visit = !all("PV1-2").is_empty() || !all("DG1-1").is_empty() || !all("DG1-3").is_empty();
    // These events maintain a person's record, and may repeat old diagnoses.
    let is_about_person = matches!(header.event.as_str(), "A28" | "A29" | "A31" | "A40" | "A47");
    if !is_real || is_cancelled || is_about_person || !is_visit {
        return Ok(Content::Other);
    }
    let patient = reading.patient().ok_or(VisitFault::NoPatient)?;
    let patient = qualified(&patient, &authority(reading, &patient).unwrap_or_default());
    // The zone of MSH-7 is the default for the whole message.
    let sent = one("MSH-7");
    let zone = sent.find(['+', '-']).filter(|_| Stamp::parse(&sent, now).is_some());
    let zone = zone.map_or("", |at| &sent[at..]);
    let stamps: Vec<Stamp> = ["PV1-44", "EVN-2", "MSH-7"]
        .into_iter()
        .map(one)
        .map(|time| if time.contains(['+', '-']) { time } else { time + zone })
        .filter_map(|time| Stamp::parse(&time, now))
        .collect();
    let presentation = presentation(reading, one("PV1-2") == "I");
    let address = Address {
        district: one("PID-11.9"),
        line: one("PID-11.1"),
        city: one("PID-11.3"),
        state: one("PID-11.4"),
    };
    match counted(patient, &stamps, &address, &presentation, now) {
        // A transfer, discharge or update during a long stay is no error of the sender.
        Err(VisitFault::Past)
            if matches!(header.event.as_str(), "A02" | "A03" | "A08")
                && hour(Stamp::parse(&sent, now).as_slice(), now).is_ok() =>
        {
            Ok(Content::Other)
        }
        other => other,
    }
}

/// The authority that assigned a number in PID-3: its name, or else its universal id.
fn authority(reading: &Reading<'_>, number: &str) -> Option<String> {
    let components = reading.components().into_iter();
    let (_, authority) = components
        .filter(|(place, _)| place.segment == *b"PID" && place.field == 3)
        .skip_while(|(place, value)| place.component != 1 || *value != number.as_bytes())
        .skip(1)
        .take_while(|(place, _)| place.component != 1)
        .find(|(place, _)| place.component == 4)?;
    let name = authority.split(|byte| *byte == b'&').find(|part| !part.is_empty())?;
    Some(name.escape_ascii().to_string())
}

/// A number with its authority, since two hospitals may give one number to two people.
fn qualified(number: &str, authority: &str) -> String {
    if authority.is_empty() { number.to_owned() } else { format!("{authority}|{number}") }
}

/// The diagnoses, the reason for the visit, and the chief complaints among the observations.
fn presentation(reading: &Reading<'_>, admitted: bool) -> Presentation {
    let each = |place: &str| {
        place.parse::<Place>().map_or(Vec::new(), |place| reading.values_by_segment(&place))
    };
    // DG1-21 `D` deletes a diagnosis.
    let actions = each("DG1-21");
    let diagnoses = |place: &str| -> Vec<Vec<String>> {
        let all = each(place).into_iter().zip(&actions);
        all.filter(|(_, action)| **action != ["D"]).map(|(values, _)| values).collect()
    };
    let codes = [("DG1-3.1", "DG1-3.3"), ("DG1-3.4", "DG1-3.6")]
        .into_iter()
        .flat_map(|(code, system)| diagnoses(code).into_iter().zip(diagnoses(system)))
        .filter(|(_, systems)| systems.iter().all(|system| may_be_icd10(system)))
        .flat_map(|(codes, _)| codes)
        .collect();
    let mut texts = ["DG1-3.2", "DG1-3.5", "DG1-3.9", "DG1-4"].map(diagnoses).concat().concat();
    texts.extend(["PV2-3.1", "PV2-3.2", "PV2-3.5", "PV2-3.9"].map(each).concat().concat());
    // Plain text is in component 1. A coded value has texts in components 2, 5 and 9.
    let observed = each("OBX-3.1");
    for place in ["OBX-5.1", "OBX-5.2", "OBX-5.5", "OBX-5.9"] {
        for (values, codes) in each(place).into_iter().zip(&observed) {
            if codes.iter().any(|code| CHIEF_COMPLAINT.contains(&code.as_str())) {
                texts.extend(values);
            }
        }
    }
    Presentation { codes, texts, admitted }
}

/// The codes of LOINC for a chief complaint.
const CHIEF_COMPLAINT: [&str; 2] = ["8661-1", "10154-3"];

/// Whether a coding system may be ICD-10. Hospitals call their editions by many local names, so
/// only systems known to be something else are ruled out. GB/T 15657 is for Chinese medicine.
fn may_be_icd10(system: &str) -> bool {
    let mut name = system.to_ascii_lowercase();
    name.retain(|letter| letter.is_ascii_alphanumeric());
    let abbreviations = ["ic2", "i9", "i9c", "i9cdx", "i11", "sct", "snm", "ln", "rc", "wc", "atc"];
    let names = ["icpc", "icd9", "icd11", "snomed", "loinc", "readv2", "ctv3", "whocc", "15657"];
    !abbreviations.contains(&name.as_str()) && !names.iter().any(|other| name.contains(other))
}

/// Whether the patient has a Condition now, as far as its two modifiers tell.
fn is_present(condition: &Value) -> bool {
    let statuses = [&condition["verificationStatus"], &condition["clinicalStatus"]].into_iter();
    let mut codings = statuses.flat_map(|status| status["coding"].as_array().into_iter().flatten());
    let absent = ["refuted", "entered-in-error", "inactive", "remission", "resolved"];
    !codings.any(|coding| absent.iter().any(|code| coding["code"] == *code))
}

/// The places of a header, read once.
fn places() -> &'static [Place; 10] {
    static PLACES: std::sync::OnceLock<[Place; 10]> = std::sync::OnceLock::new();
    PLACES.get_or_init(|| {
        [
            "MSH-3", "MSH-4", "MSH-5", "MSH-6", "MSH-9.2", "MSH-10", "MSH-11", "MSH-12", "MSH-15",
            "MSH-16",
        ]
        .map(|place| place.parse().expect("these are places"))
    })
}

/// Reads a message of FHIR: a Bundle with an Encounter, its Patient and Conditions.
///
/// # Errors
/// A `VisitFault` names the missing part. A Bundle without an Encounter is [`Content::Other`].
pub fn read_fhir(bundle: &Value, now: DateTime<FixedOffset>) -> Result<Content, VisitFault> {
    let resources = || {
        let entries = bundle["entry"].as_array().into_iter().flatten();
        entries.map(|entry| &entry["resource"])
    };
    let of = |kind: &'static str| resources().filter(move |it| it["resourceType"] == kind);
    let Some(encounter) = of("Encounter").next() else { return Ok(Content::Other) };
    if encounter["status"] == "cancelled" || encounter["status"] == "entered-in-error" {
        return Ok(Content::Other);
    }
    let patient = of("Patient").next().ok_or(VisitFault::NoPatient)?;
    let id = text(&patient["identifier"][0]["value"]);
    let id = if id.is_empty() { text(&patient["id"]) } else { id };
    if id.is_empty() {
        return Err(VisitFault::NoPatient);
    }
    let id = qualified(&id, &text(&patient["identifier"][0]["system"]));
    let start = text(&encounter["period"]["start"]);
    let stamps: Vec<Stamp> = [start, text(&bundle["timestamp"])]
        .iter()
        .filter_map(|text| Stamp::of_fhir(text, now))
        .collect();
    let reasons = encounter["reasonCode"].as_array().into_iter().flatten();
    let concepts: Vec<&Value> = reasons
        .chain(
            of("Condition")
                .filter(|condition| is_present(condition))
                .map(|condition| &condition["code"]),
        )
        .collect();
    let codings = || concepts.iter().flat_map(|it| it["coding"].as_array().into_iter().flatten());
    let presentation = Presentation {
        codes: codings()
            .filter(|coding| may_be_icd10(&text(&coding["system"])))
            .map(|coding| text(&coding["code"]))
            .collect(),
        texts: concepts
            .iter()
            .map(|concept| text(&concept["text"]))
            .chain(codings().map(|coding| text(&coding["display"])))
            .collect(),
        admitted: matches!(encounter["class"]["code"].as_str(), Some("IMP" | "ACUTE" | "NONAC")),
    };
    let address = &patient["address"][0];
    let address = Address {
        district: text(&address["district"]),
        line: text(&address["line"][0]),
        city: text(&address["city"]),
        state: text(&address["state"]),
    };
    counted(id, &stamps, &address, &presentation, now)
}

fn counted(
    patient: String,
    stamps: &[Stamp],
    address: &Address,
    presentation: &Presentation,
    now: DateTime<FixedOffset>,
) -> Result<Content, VisitFault> {
    let district = address.district();
    let says_nothing = presentation.codes.is_empty() && presentation.texts.is_empty();
    let poor = says_nothing || district == UNKNOWN;
    let (hour, syndromes) = (hour(stamps, now)?, presentation.syndromes());
    Ok(Content::Visit(Visit { patient, hour, district, syndromes, poor }))
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().trim().to_owned()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn now() -> DateTime<FixedOffset> {
        DateTime::parse_from_rfc3339("2026-12-24T18:05:00+08:00").unwrap()
    }

    fn visit(message: &str) -> Option<Visit> {
        match read(message.as_bytes(), now()).unwrap().1.unwrap() {
            Content::Visit(visit) => Some(visit),
            Content::Other => None,
        }
    }

    const MESSAGE: &str = "MSH|^~\\&|HIS|仁和|||202612241800||ADT^A04^ADT_A01|7|P|2.5.1\r\
        PID|1||7^^^HIS^PI||王^小明||1980|M|||朝阳区建国路1号^^北京市^北京市^100000\r\
        PV1|1|I|急诊科\rPV2|||^发热咳嗽3天\rDG1|1||J18.900^肺炎^I10\r";

    #[test]
    fn a_visit_is_read_from_hl7() {
        let visit = visit(MESSAGE).unwrap();
        assert_eq!((visit.patient.as_str(), visit.district.as_str()), ("HIS|7", "北京市朝阳区"));
        assert_eq!(visit.hour.to_iso(), "2026-12-24T18");
        let names: Vec<&str> = visit.syndromes.iter().map(|it| it.definition().name).collect();
        assert_eq!(names, ["fever", "respiratory", "influenza-like", "severe-respiratory"]);
    }

    #[test]
    fn messages_for_tests_and_cancelled_visits_are_not_counted() {
        assert!(visit(&MESSAGE.replace("|P|2.5.1", "|T|2.5.1")).is_none());
        assert!(visit(&MESSAGE.replace("^A04^", "^A11^")).is_none());
        assert!(visit("MSH|^~\\&|HIS||||2026||ADT^A31|7|P|2.5\rPID|1||7\r").is_none());
    }

    #[test]
    fn a_visit_is_read_from_fhir() {
        let bundle = json!({ "resourceType": "Bundle", "type": "message", "entry": [
            { "resource": { "resourceType": "MessageHeader" } },
            { "resource": { "resourceType": "Encounter", "class": { "code": "EMER" },
                "period": { "start": "2026-12-24T09:30:00Z" } } },
            { "resource": { "resourceType": "Patient", "identifier": [{ "value": "7" }],
                "address": [{ "city": "Leeds" }] } },
            {
                "resource": {
                    "resourceType": "Condition", "code": { "coding": [{ "code": "A09.9" }] }
                }
            },
        ] });
        let Ok(Content::Visit(visit)) = read_fhir(&bundle, now()) else { panic!("no visit") };
        assert_eq!(
            (visit.hour.to_iso().as_str(), visit.district.as_str()),
            ("2026-12-24T17", "Leeds")
        );
        assert_eq!(visit.syndromes.len(), 1);
        assert!(matches!(read_fhir(&json!({}), now()), Ok(Content::Other)));
    }

    fn syndromes(segments: &str) -> Vec<&'static str> {
        let head = MESSAGE.split_once("PV1").unwrap().0;
        let visit = visit(&format!("{head}PV1|1|E\r{segments}\r")).unwrap();
        visit.syndromes.iter().map(|syndrome| syndrome.definition().name).collect()
    }

    #[test]
    fn a_chief_complaint_counts_in_every_form_and_no_other_observation_does() {
        for value in ["腹泻", "^^^^^^^^腹泻", "1^腹泻^L", "^^^1^腹泻^L", "头晕~腹泻"] {
            let segments = format!("OBX|1||1-8\rOBX|2||8661-1||{value}\rOBX|3||2-6||发热");
            assert_eq!(syndromes(&segments), ["gastrointestinal"], "{value}");
        }
    }

    #[test]
    fn only_current_diagnoses_in_icd_10_count() {
        assert_eq!(syndromes("DG1|1||A97^^ICPC2^A09^^I10"), ["gastrointestinal"]);
        let deleted = format!("DG1|1||A09^腹泻{}D\rDG1|2||R50^^99LOCAL", "|".repeat(18));
        assert_eq!(syndromes(&deleted), ["fever"]);
        let count = |system: &str, modifier: &str, status: &str| {
            let mut condition = json!({ "resourceType": "Condition" });
            condition["code"] = json!({ "coding": [{ "system": system, "code": "A98" }] });
            condition[modifier] = json!({ "coding": [{ "code": status }] });
            let bundle = json!({ "timestamp": "2026-12-24", "entry": [
                { "resource": { "resourceType": "Encounter" } },
                { "resource": { "resourceType": "Patient", "id": "7" } },
                { "resource": condition },
            ] });
            let Ok(Content::Visit(visit)) = read_fhir(&bundle, now()) else { panic!("no visit") };
            visit.syndromes.len()
        };
        let icd = "http://hl7.org/fhir/sid/icd-10";
        assert_eq!(count(icd, "verificationStatus", "provisional"), 1);
        assert_eq!(count(icd, "verificationStatus", "refuted"), 0);
        assert_eq!(count(icd, "clinicalStatus", "resolved"), 0);
        assert_eq!(count("http://hl7.org/fhir/sid/icpc-2", "clinicalStatus", "active"), 0);
    }

    #[test]
    fn a_time_without_a_zone_has_that_of_the_header() {
        let message = MESSAGE.replace("202612241800", "202612241000+0000");
        let hour = |time| visit(&format!("{message}EVN||{time}\r")).unwrap().hour.to_iso();
        assert_eq!(hour("202612240900"), "2026-12-24T17");
        assert_eq!(hour("202612240900+0800"), "2026-12-24T09");
    }

    #[test]
    fn updates_of_a_person_or_a_long_stay_are_accepted_and_not_counted() {
        assert!(visit(&MESSAGE.replace("^A04^", "^A31^")).is_none());
        let admitted = format!("急诊科{}20261201", "|".repeat(41));
        assert!(visit(&MESSAGE.replace("^A04^", "^A08^").replace("急诊科", &admitted)).is_none());
    }

    #[test]
    fn equal_numbers_of_two_authorities_are_two_patients() {
        let patient = |id| visit(&MESSAGE.replace("7^^^HIS^PI", id)).unwrap().patient;
        assert_ne!(patient("7^^^A^PI"), patient("7^^^B^PI"));
        assert_eq!(patient("7^^^A^PI"), patient("9^^^B^SS~7^^^A&1.2&ISO^PI"));
        assert_eq!(patient("7~9^^^B^SS"), "7");
    }
}
