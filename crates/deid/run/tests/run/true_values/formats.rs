//! Writes a seeded population in each format, and reads back what a release shows of it.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use medveil_deid_core::code::calendar::Date;
use serde_json::{Value, json};

use crate::one_population::contents;

pub struct Patient {
    pub id: String,
    pub is_male: bool,
    pub birth: i32,
    pub town: &'static str,
    pub postcode: &'static str,
    pub visits: Vec<i32>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shown {
    pub sex: String,
    pub birth: Option<i32>,
    pub town: String,
    pub postcode: String,
    /// The age on each day.
    pub visits: BTreeMap<i32, Option<i32>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Births,
    Fhir,
    Hl7,
    Ages,
    Dicom,
    Cda,
}

/// Infants, children, adults and the very old, who came between 2003 and 2013.
pub fn population(seed: u64, count: u64) -> Vec<Patient> {
    let mut state = seed;
    let mut draw = |count: u64| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        ((state >> 33) % count) as i32
    };
    Vec::from_iter((0..count).map(|number| {
        let first = day("2003-01-01") + draw(1400);
        let days_old = match draw(8) {
            0 => draw(360),
            1 => 370 + draw(6000),
            2 => 30_000 + draw(5000),
            _ => 6600 + draw(23_000),
        };
        let (town, postcode) = [("York", "YO1 7HH"), ("St Albans", "AL1 3JE")][draw(2) as usize];
        let visits = vec![first, first + 30 + draw(2500)];
        let (id, is_male) = (format!("P73{number:04}"), draw(2) == 1);
        Patient { id, is_male, birth: first - days_old, town, postcode, visits }
    }))
}

impl Patient {
    pub fn months_at(&self, day: i32) -> i32 {
        (day - self.birth) * 48 / 1461
    }
}

impl Format {
    pub fn write(self, patients: &[Patient], folder: &Path) {
        let mut files = BTreeMap::<String, Vec<u8>>::new();
        let mut add = |file: &str, header: &str, bytes: &[u8]| {
            files.entry(file.to_owned()).or_insert_with(|| header.into()).extend(bytes);
        };
        for patient @ Patient { id, town, postcode, .. } in patients {
            let (sex, birth) =
                (if patient.is_male { "M" } else { "F" }, date(patient.birth).to_iso());
            if self == Format::Births {
                let row = format!("{id},{sex},{birth},{town},{postcode}\n");
                add("patients.csv", "patient_id,sex,birth_date,city,postcode\n", row.as_bytes());
            } else if self == Format::Fhir {
                let resource = json!({
                    "resourceType": "Patient", "id": id, "birthDate": birth,
                    "gender": if patient.is_male { "male" } else { "female" },
                    "address": [{ "city": town, "postalCode": postcode }],
                });
                add("Patient.ndjson", "", format!("{resource}\n").as_bytes());
            }
            for visit in patient.visits.iter().rev() {
                let (file, header, record) = self.visit(patient, sex, *visit);
                add(&file, header, record.as_bytes());
            }
        }
        files.iter().for_each(|(file, bytes)| fs::write(folder.join(file), bytes).unwrap());
    }

    /// The file, its header and the record.
    fn visit(self, patient: &Patient, sex: &str, day: i32) -> (String, &'static str, String) {
        let Patient { id, town, postcode, .. } = patient;
        let (iso, months) = (date(day).to_iso(), patient.months_at(day));
        let [birth, compact] = [patient.birth, day].map(|it| date(it).to_iso().replace('-', ""));
        let (age, number) = (months / 12, format!("{}{compact}", &id[1..]));
        match self {
            Format::Births => {
                ("visits.csv".into(), "patient_id,visit_date\n", format!("{id},{iso}\n"))
            }
            Format::Ages => (
                "scans.csv".into(),
                "patient_id,visit_date,sex,age\n",
                format!("{id},{iso},{sex},{age}\n"),
            ),
            Format::Fhir => {
                let resource = json!({
                    "resourceType": "Encounter", "id": number, "period": { "start": iso },
                    "subject": { "reference": format!("Patient/{id}") },
                });
                ("Encounter.ndjson".into(), "", format!("{resource}\n"))
            }
            Format::Hl7 => {
                let gap = "|".repeat(43);
                let message = format!(
                    "MSH|^~\\&|HIS||||||ADT^A01|1|P|2.5\r\
                     PID|1||{id}||||{birth}|{sex}|||^^{town}^^{postcode}\rPV1|1{gap}{compact}\r"
                );
                ("adt.hl7".into(), "", message)
            }
            Format::Dicom => {
                let age = if age < 4 { format!("{months:03}M") } else { format!("{age:03}Y") };
                let uid = format!("1.2.{number}");
                let elements = [
                    (SYNTAX, "1.2.840.10008.1.2.1\0"),
                    (INSTANCE, &uid),
                    (DATE, &compact),
                    (ID, id),
                    (SEX, sex),
                    (AGE, &age),
                ];
                (
                    format!("{number}.dcm"),
                    "",
                    "\0".repeat(128) + "DICM" + &elements.map(element).concat(),
                )
            }
            Format::Cda => {
                let document = format!(
                    "<ClinicalDocument xmlns='urn:hl7-org:v3'><recordTarget><patientRole>\
                     <id root='2.16.156.10011.1.2' extension='{id}'/><patient>\
                     <administrativeGenderCode code='{sex}'/><age value='{age}' unit='a'/>\
                     </patient></patientRole></recordTarget><componentOf><encompassingEncounter>\
                     <effectiveTime><low value='{compact}'/></effectiveTime>\
                     </encompassingEncounter></componentOf></ClinicalDocument>"
                );
                (format!("{number}.xml"), "", document)
            }
        }
    }
}

/// What a release shows, by pseudonym.
pub fn read(folder: &Path) -> BTreeMap<String, Shown> {
    let mut all = BTreeMap::<String, Shown>::new();
    let mut add = |values: [&str; 7]| {
        let [id, visit, sex, age, birth, town, postcode] = values.map(|it| it.trim_matches('*'));
        let shown = all.entry(id.replace("Patient/", "")).or_default();
        let sex = sex.get(..1).unwrap_or("").to_uppercase();
        for (known, new) in
            [(&mut shown.sex, &*sex), (&mut shown.town, town), (&mut shown.postcode, postcode)]
        {
            if !new.is_empty() {
                new.clone_into(known);
            }
        }
        shown.birth = shown.birth.or((!birth.is_empty()).then(|| birth.parse().unwrap()));
        if !visit.is_empty() {
            shown.visits.insert(day(visit), age.trim_end_matches(['+', 'Y']).parse().ok());
        }
    };
    for table in contents(folder, "csv") {
        for row in rows(&table) {
            let names =
                ["patient_id", "visit_date", "sex", "age", "birth_date", "city", "postcode"];
            add(names.map(|name| row.get(name).copied().unwrap_or("")));
        }
    }
    for line in contents(folder, "ndjson").concat().lines() {
        let resource: Value = serde_json::from_str(line).unwrap();
        let id = if resource["subject"].is_null() { "/id" } else { "/subject/reference" };
        let paths = [
            id,
            "/period/start",
            "/gender",
            "/age",
            "/birthDate",
            "/address/0/city",
            "/address/0/postalCode",
        ];
        add(paths.map(|path| resource.pointer(path).and_then(Value::as_str).unwrap_or("")));
    }
    for message in contents(folder, "hl7").concat().split("MSH|").skip(1) {
        let places =
            [(1, 3, 0), (2, 44, 0), (1, 8, 0), (3, 0, 0), (1, 7, 0), (1, 11, 2), (1, 11, 4)];
        add(places.map(|(segment, field, part)| {
            piece(piece(piece(message, '\r', segment), '|', field), '^', part)
        }));
    }
    for image in contents(folder, "dcm") {
        let [id, visit, sex, age] = [ID, DATE, SEX, AGE].map(|tag| {
            image
                .split_once(tag)
                .map_or("", |(_, rest)| rest[2..][..rest.as_bytes()[0].into()].trim())
        });
        add([id, visit, sex, age, "", "", ""]);
    }
    for document in contents(folder, "xml") {
        let places = [
            ("<id ", "extension="),
            ("<low ", "value="),
            ("GenderCode ", "code="),
            ("<age ", "value="),
        ];
        let [id, visit, sex, age] = places.map(|(element, name)| {
            piece(after(piece(after(&document, element), '>', 0), name), '"', 1)
        });
        add([id, visit, sex, age, "", "", ""]);
    }
    all
}

pub fn rows(table: &str) -> Vec<BTreeMap<&str, &str>> {
    let mut lines = table.trim_start_matches('\u{feff}').lines();
    let header = lines.next().unwrap();
    lines.map(|line| header.split(',').zip(line.split(',')).collect()).collect()
}

pub fn date(day: i32) -> Date {
    Date::from_day_number(day).unwrap()
}

fn day(text: &str) -> i32 {
    Date::parse(text).unwrap().date.day_number()
}

fn piece(text: &str, separator: char, at: usize) -> &str {
    text.split(separator).nth(at).unwrap_or("")
}

fn after<'a>(text: &'a str, mark: &str) -> &'a str {
    text.split_once(mark).map_or("", |(_, rest)| rest)
}

fn element((tag, value): (&str, &str)) -> String {
    let length = value.len().next_multiple_of(2);
    format!("{tag}{}\0{value:length$}", char::from(length as u8))
}

const SYNTAX: &str = "\x02\0\x10\0UI";
const INSTANCE: &str = "\x08\0\x18\0UI";
const DATE: &str = "\x08\0\x20\0DA";
const ID: &str = "\x10\0\x20\0LO";
const SEX: &str = "\x10\0\x40\0CS";
const AGE: &str = "\x10\0\x10\x10AS";
