//! A delivery as its recipient joins it with others. The tests of both programs share this file.
//!
//! Corrections change what a release keeps, so deliveries are compared by field and not by bytes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::Value;

use crate::names;

/// Fields with pseudonyms.
pub const PSEUDONYMS: &[&str] = &[
    "patient_id",
    "record_no",
    "resident_id",
    "insurance_no",
    "scan_id",
    "PID-3",
    "PV1-19",
    "MRG-1",
    "/subject/reference",
    "PatientID",
];

/// Fields with the shifted dates of events.
pub const DATES: &[&str] = &[
    "admit_date",
    "discharge_date",
    "admission_date",
    "admission_end",
    "EVN-2",
    "PV1-44",
    "/period/start",
    "StudyDate",
];

/// Fields with a patient's demographics.
pub const LABELS: &[&str] = &["sex", "birth_date", "district_code", "ethnicity", "marital_status"];

type Record = BTreeMap<String, String>;

/// The records of a release, by their file and their own pseudonym.
pub struct Delivery {
    name: String,
    records: BTreeMap<(String, String), Record>,
}

impl Delivery {
    pub fn read(folder: &Path) -> Delivery {
        let mut delivery =
            Delivery { name: folder.display().to_string(), records: BTreeMap::new() };
        delivery.add(folder, "");
        assert!(!delivery.records.is_empty(), "{} has no records", delivery.name);
        delivery
    }

    /// The pseudonyms of the patients in its tables.
    pub fn patients(&self) -> BTreeSet<&str> {
        let ids = self.records.values().filter_map(|record| record.get("patient_id"));
        ids.map(String::as_str).collect()
    }

    /// Leaves out the records of all but these patients.
    pub fn of_patients(mut self, patients: &BTreeSet<&str>) -> Delivery {
        self.records.retain(|_, record| patients.contains(record["patient_id"].as_str()));
        self
    }

    /// Leaves out the records that `other` lacks, which must be few. A plan with global recoding
    /// suppresses other records each time.
    #[track_caller]
    pub fn shared_with(mut self, other: &Delivery) -> Delivery {
        let all = self.records.len();
        self.records.retain(|key, _| other.records.contains_key(key));
        assert!(self.records.len() * 10 >= all * 9, "{} and {} differ", self.name, other.name);
        self
    }

    /// Each patient's first admission. Recoding a stay moves all later dates, so only this one
    /// shows the shift. If a patient lacks a date, the first is unknown.
    pub fn first_admissions(&self) -> BTreeMap<&str, &str> {
        let mut first = BTreeMap::new();
        for record in self.records.values() {
            if let Some(date) = record.get("admit_date") {
                let earliest = first.entry(record["patient_id"].as_str()).or_insert(date.as_str());
                *earliest = date.as_str().min(earliest);
            }
        }
        first.retain(|_, date| !date.is_empty());
        first
    }

    /// Checks that `self` has each record of `earlier`, with the same values in these fields.
    #[track_caller]
    pub fn assert_keeps(&self, earlier: &Delivery, fields: &[&str]) {
        for (key, was) in &earlier.records {
            let Some(is) = self.records.get(key) else {
                panic!("{} lacks {key:?} of {}", self.name, earlier.name);
            };
            for &field in fields {
                let [is, was] =
                    [is, was].map(|record| record.get(field).map_or("", String::as_str));
                assert_eq!(is, was, "{field} of {key:?} in {} and {}", self.name, earlier.name);
            }
        }
    }

    fn add(&mut self, path: &Path, name: &str) {
        if path.is_dir() {
            for entry in names(path) {
                self.add(&path.join(&entry), &format!("{name}/{entry}"));
            }
            return;
        }
        let bytes = std::fs::read(path).unwrap();
        let text = String::from_utf8_lossy(&bytes);
        let records = match path.extension().and_then(|extension| extension.to_str()) {
            Some("csv") => rows(&text),
            Some("hl7") => messages(&text),
            Some("ndjson") => text.lines().map(resource).collect(),
            // Its path consists of its UIDs.
            Some("dcm") => vec![(String::new(), image(&bytes))],
            _ => Vec::new(),
        };
        for (id, record) in records {
            let twin = self.records.insert((name.to_owned(), id), record);
            assert!(twin.is_none(), "{}{name} has two records with one id", self.name);
        }
    }
}

/// The stored tables have no quotes, and their first column is their key.
fn rows(text: &str) -> Vec<(String, Record)> {
    let mut lines = text.lines().map(|line| Vec::from_iter(line.split(',').map(str::to_owned)));
    let header = lines.next().unwrap();
    lines.map(|cells| (cells[0].clone(), header.iter().cloned().zip(cells).collect())).collect()
}

fn messages(text: &str) -> Vec<(String, Record)> {
    text.split("MSH|").skip(1).map(message).collect()
}

/// `text` begins with MSH-2.
fn message(text: &str) -> (String, Record) {
    let control_id = text.split('|').nth(8).unwrap();
    let mut record = Record::new();
    for segment in text.split(['\r', '\n']).skip(1) {
        let name = segment.split('|').next().unwrap();
        for (number, field) in segment.split('|').enumerate() {
            record.insert(format!("{name}-{number}"), field.to_owned());
        }
    }
    (control_id.to_owned(), record)
}

fn resource(line: &str) -> (String, Record) {
    let resource: Value = serde_json::from_str(line).unwrap();
    let mut record = Record::new();
    for pointer in ["/subject/reference", "/period/start"] {
        if let Some(value) = resource.pointer(pointer).and_then(Value::as_str) {
            record.insert(pointer.to_owned(), value.to_owned());
        }
    }
    (resource["id"].as_str().unwrap().to_owned(), record)
}

/// The stored images are in explicit little endian: a tag, its type, two bytes of length, a value.
fn image(bytes: &[u8]) -> Record {
    let mut record = Record::new();
    for (name, start) in [("PatientID", b"\x10\0\x20\0LO"), ("StudyDate", b"\x08\0\x20\0DA")] {
        let at = bytes.windows(start.len()).position(|window| window == start).unwrap();
        let length = u16::from_le_bytes([bytes[at + 6], bytes[at + 7]]);
        let value = &bytes[at + 8..][..length.into()];
        record.insert(name.to_owned(), String::from_utf8_lossy(value).into_owned());
    }
    record
}
