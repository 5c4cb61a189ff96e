//! A patient who has withdrawn is left out of every format, as if the export lacked them.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use medveil_errors::Coded as _;
use medveil_report::Warning;
use medveil_run::{DatasetError, RawData, Released, RunOptions, StudyHistory, key_file, verify};

use crate::common::runs;
use crate::deliveries::{birth, demographics, export, sex, table};
use crate::one_patient::image;
use crate::study_record::{Hospital, Input, plan, warnings};

const COHORT: &str = "research-cohort";
const LIMITED: &str = "hipaa-limited-data-set";

/// Patient 7 withdraws, and the front desk knows her by this number.
const HER_RECORD: &str = "640007";

impl Hospital {
    pub(crate) fn withdrawing(&self, lines: &[&str]) -> RunOptions {
        let mut options = self.options();
        options.withdrawn = lines.iter().map(|line| (*line).to_owned()).collect();
        options
    }

    fn send(&self, name: &str, files: &[Input], lines: &[&str]) -> Result<Released, DatasetError> {
        self.try_release(name, files, plan(LIMITED), self.withdrawing(lines))
    }

    /// Writes an image, a note and a bundle for each patient.
    fn add_files(&self, name: &str, patients: &[u32]) {
        let [folder] = self.write(name, &[]);
        for at in patients {
            let number = format!("P73{at:03}");
            let write = |name: String, bytes: &[u8]| fs::write(folder.join(name), bytes).unwrap();
            write(format!("{number}.dcm"), &image(&number, &format!("202403{:02}", 1 + at % 28)));
            write(format!("{number}.txt"), format!("Troponin was {at}.5 ng/L.\n").as_bytes());
            let drug = format!(r#"{{"resourceType":"Medication","id":"drug-{at}"}}"#);
            let entries =
                [resource(*at), drug].map(|it| format!(r#"{{"resource":{it}}}"#)).join(",");
            let bundle =
                format!(r#"{{"resourceType":"Bundle","type":"collection","entry":[{entries}]}}"#);
            write(format!("{number}.json"), bundle.as_bytes());
        }
    }

    /// The records of each released file, in any order.
    fn records(&self, release: &str) -> BTreeMap<String, Vec<Vec<u8>>> {
        let mut all = BTreeMap::new();
        read_records(&self.path(release), "", &mut all);
        all.retain(|name, _| !name.starts_with("/re") && !name.ends_with(".md"));
        // The decisions say who has withdrawn, and only the key holder can read them.
        all.remove(&format!("/{}", medveil_decisions::FILE_NAME));
        all
    }

    pub(crate) fn verifies(&self, name: &str) -> bool {
        let key = &key_file::read(&self.path("key")).unwrap();
        let inputs = &[self.path(&format!("{name}.in"))];
        let raw = RawData { inputs, key, seed: None, folder: None };
        let receipt = self.path(name).join("receipt.json");
        verify(&receipt, Some(&raw), &runs::job(&AtomicBool::new(false))).unwrap().holds()
    }
}

fn read_records(path: &Path, name: &str, all: &mut BTreeMap<String, Vec<Vec<u8>>>) {
    if path.is_file() {
        let bytes = fs::read(path).unwrap();
        let mut lines = Vec::from_iter(bytes.split(|byte| b"\r\n".contains(byte)).map(Vec::from));
        lines.sort();
        all.insert(name.to_owned(), lines);
        return;
    }
    for entry in path.read_dir().unwrap().map(Result::unwrap) {
        read_records(&entry.path(), &format!("{name}/{}", entry.file_name().display()), all);
    }
}

fn resource(at: u32) -> String {
    let gender = if sex(at) == "F" { "female" } else { "male" };
    let born = &demographics(at)[2..];
    format!(
        r#"{{"resourceType":"Patient","id":"P73{at:03}","gender":"{gender}","birthDate":"{born}"}}"#
    )
}

/// Tables, of which one names only visits, with FHIR resources and HL7 messages.
fn records_of(patients: &[u32]) -> Vec<Input> {
    let all = || patients.iter().copied();
    let observation = |at| {
        format!(
            "{{\"resourceType\":\"Observation\",\"id\":\"o{at}\",\"status\":\"final\",\
             \"code\":{{\"text\":\"Weight\"}},\"subject\":{{\"reference\":\"Patient/P73{at:03}\"}},\
             \"valueQuantity\":{{\"value\":{}}}}}\n",
            60 + at
        )
    };
    let message = |at| {
        format!(
            "MSH|^~\\&|HIS||||20240301||ADT^A01|M{at}|P|2.5.1\r\
             PID|1||P73{at:03}^^^HIS^PI||||{}03{:02}|{}\r",
            birth(at),
            1 + at % 28,
            sex(at)
        )
    };
    let results = all().map(|at| format!("V88{at:04},{}.25\n", 70 + at)).collect::<String>();
    let patient = |at| format!("{},{}", 640_000 + at, demographics(at));
    vec![
        table("patients.csv", "mrn,sex,birth_date", all(), patient),
        table("visits.csv", "visit_id", all(), |at| format!("V88{at:04}")),
        ("labs.csv", format!("visit_id,creatinine\n{results}")),
        ("Observation.ndjson", all().map(observation).collect()),
        ("adt.hl7", all().map(message).collect()),
    ]
}

fn everybody() -> Vec<u32> {
    (0..40).collect()
}

fn the_others() -> Vec<u32> {
    (0..40).filter(|at| *at != 7).collect()
}

#[test]
fn a_release_equals_that_of_an_export_without_the_patient() {
    for name in [COHORT, LIMITED] {
        let (listing, editing) = (Hospital::new(), Hospital::new());
        listing.add_files("a", &everybody());
        let options = listing.withdrawing(&[HER_RECORD]);
        let released = listing.try_release("a", &records_of(&everybody()), plan(name), options);
        editing.add_files("a", &the_others());
        editing
            .try_release("a", &records_of(&the_others()), plan(name), editing.options())
            .unwrap();

        let notes = warnings(&released.unwrap(), Warning::STUDY_FOLLOWED);
        assert!(notes.contains("line 1: the patient") && notes.contains("by `mrn`"), "{notes}");
        let (listed, edited) = (listing.records("a"), editing.records("a"));
        assert_eq!(Vec::from_iter(listed.keys()), Vec::from_iter(edited.keys()), "{name}");
        for (file, records) in &listed {
            assert!(*records == edited[file], "{name}: {file}");
        }
        assert!(listing.verifies("a"), "{name}");
    }
}

#[test]
fn what_an_edited_export_has_left_of_the_patient_stays_behind() {
    let (listing, editing) = (Hospital::new(), Hospital::new());
    for hospital in [&listing, &editing] {
        hospital.add_files("a", &everybody());
        hospital.send("a", &records_of(&everybody()), &[]).unwrap();
    }

    // Only her rows with the patient's key are gone. Her results name just a visit.
    let mut leftovers = records_of(&everybody());
    leftovers[..2].clone_from_slice(&records_of(&the_others())[..2]);
    listing.add_files("b", &everybody());
    fs::write(listing.path("b.in/V880007.txt"), "Her visit went well.\n").unwrap();
    listing.send("b", &leftovers, &[HER_RECORD]).unwrap();
    editing.add_files("b", &the_others());
    editing.send("b", &records_of(&the_others()), &["P73007"]).unwrap();

    assert!(listing.records("b") == editing.records("b"));
    assert_eq!(listing.last().deletions, editing.last().deletions);
    assert_eq!(listing.last().counts.unwrap().gone, 1);
}

#[test]
fn a_line_that_names_nobody_holds_every_run_until_it_is_settled() {
    let hospital = Hospital::new();
    hospital.send("a", &export(0..20), &[]).unwrap();
    let hold = |lines| hospital.send("b", &export(0..21), lines).err().unwrap().to_message();
    let (first, again) = (hold(&["P73003", "P7304 Alda Marrowby"]), hold(&[]));
    assert!(first.to_string().contains("line 2:") && !first.to_string().contains("P730"));
    assert_eq!([first.code(), again.code()], ["study.withdrawn"; 2]);
    assert!(!hospital.path("b").exists());

    let findings = StudyHistory::withdrawals(&hospital.path("key"), "heart").unwrap();
    assert_eq!(findings[0].patients[0].number, "P73003");
    assert!(!fs::read_to_string(hospital.record()).unwrap().contains("P7300"));

    // The line that has found its patient is not forgotten with the other.
    hospital.send("b", &export(0..21), &["p73004"]).unwrap();
    assert_eq!((hospital.counts(), hospital.last().deletions.len()), ([19, 1, 0, 2, 0], 2));
}

#[test]
fn a_rebuilt_record_lists_a_patient_who_withdraws_by_number_or_pseudonym() {
    for is_by_number in [true, false] {
        let hospital = Hospital::new();
        hospital.send("a", &export(0..20), &[]).unwrap();
        hospital.send("b", &export(0..20), &["P73007"]).unwrap();
        let pseudonyms = hospital.last().deletions;
        hospital.forget();

        let mut options = hospital.after("a");
        options.withdrawn = if is_by_number { vec!["P73007".into()] } else { pseudonyms.clone() };
        hospital.try_release("c", &export(0..21), plan(LIMITED), options).unwrap();
        assert_eq!(hospital.last().deletions, pseudonyms);
        let released = hospital.rows("c/patients.csv", &[0]);
        assert!(released.len() == 20 && !released.contains(&pseudonyms));
    }
}

#[test]
fn a_record_without_a_roll_warns_that_the_deletion_list_may_be_short() {
    let hospital = Hospital::new();
    let without_patients = [("wards.csv", "ward,beds\nEast,12\nWest,20\n".to_owned())];
    hospital.send("a", &without_patients, &[]).unwrap();
    let released = hospital.send("b", &export(0..20), &["P73007"]).unwrap();
    assert!(warnings(&released, Warning::STUDY_RECORD).contains("no list of the earlier patients"));
}

#[test]
fn without_its_record_a_release_with_withdrawals_is_neither_proven_nor_continued() {
    let hospital = Hospital::new();
    hospital.send("a", &export(0..20), &["P73007"]).unwrap();
    hospital.send("b", &export(0..30), &["+P73007"]).unwrap();
    assert!(hospital.verifies("a"));
    hospital.forget();
    assert!(!hospital.verifies("a"));

    let rebuilt = hospital.try_release("c", &export(0..20), plan(LIMITED), hospital.after("a"));
    assert!(rebuilt.err().unwrap().to_string().contains("give all withdrawals again"));
}
