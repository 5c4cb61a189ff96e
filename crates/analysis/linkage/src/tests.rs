//! Hospitals with untidy tables, from their files to the persons. SHA-512 stands for the members.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_deid_core::detect::Language;
use medveil_deid_core::linked_codes::LinkedPatients;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::{MasterKey, Study};
use medveil_run::key_file;
use medveil_run::{self as dataset, DatasetError, Released, Request};
use medveil_table::{Hints, Job};
use sha2::{Digest as _, Sha512};

use crate::*;

const PLAN: &str = r#"
[plan]
name = "linked"
version = 1
release-model = "controlled"
unmatched = "drop"

[[rule]]
match = { kind = "patient-id" }
action = { pseudonymize = { linkage = "consortium" } }
"#;

fn job() -> Job<'static> {
    static CANCELLED: AtomicBool = AtomicBool::new(false);
    Job {
        threads: NonZeroUsize::MIN,
        memory: 64 << 20,
        max_record: 1 << 20,
        hints: Hints::default(),
        cancelled: &CANCELLED,
        progress: &|_| (),
    }
}

fn file(folder: &Path, name: &str, text: &str) -> PathBuf {
    std::fs::write(folder.join(name), text).unwrap();
    folder.join(name)
}

fn register(folder: &Path, rows: &str) -> Result<Register, LinkageError> {
    let table = file(folder, "table.csv", &format!("patient_id,身份证号,姓名,出生日期\n{rows}"));
    let [id, name, born] = ["身份证号", "姓名", "出生日期"].map(|it| Some(it.to_owned()));
    Register::read(table, &Columns { subject: None, id, name, born }, &job())
}

fn link(folder: &Path, hospital: u8, rows: &str) -> Coded {
    let key =
        file(folder, &format!("{hospital}.key"), &MasterKey::from_bytes([hospital; 32]).to_text());
    let (register, plan) = (register(folder, rows).unwrap(), Plan::from_toml(PLAN).unwrap());
    Coding::new(&plan, &key, "study").unwrap().link(&register, &outputs(register.inputs())).unwrap()
}

fn outputs(inputs: Vec<Vec<u8>>) -> Outputs {
    let outputs = inputs.iter().map(|it| Sha512::digest(it).into()).collect();
    Outputs::new(inputs, outputs)
}

const FIRST: &str = "A1,11010519491231002X,张丽,1949-12-31
A1,,张丽,
A2,440524197001010019,王强,
A3,110105198002030019,李伟,1980-02-03
A4,110105198002030035,李伟,1980-02-03
A5,,赵敏,1991-05-06
A6,,无名氏,
";

const SECOND: &str = "B1,110105491231002,張麗,
B2,,李伟,1980/2/3
B3,,赵 敏,1991年5月6日
B4,110105198002030019,李玮,
B5,,无名氏,
";

#[test]
fn hospitals_with_other_keys_and_numbers_write_the_same_pseudonyms() {
    let folder = tempfile::tempdir().unwrap();
    let [first, second] =
        [(1, FIRST), (2, SECOND)].map(|(it, rows)| link(folder.path(), it, rows).links);
    let is_shared = |link: &&Link| second.iter().any(|other| other.pseudonym == link.pseudonym);
    assert_eq!((first.len(), first.iter().filter(is_shared).count()), (6, 3));
    let again = link(folder.path(), 1, FIRST);
    assert_eq!((again.links, again.kept), (first, 0));
}

#[test]
fn a_missing_number_is_made_up_for_by_the_name_unless_two_bear_it() {
    let folder = tempfile::tempdir().unwrap();
    let third = "C1,,张丽,1949-12-31\nC2,110105194912310021,孙平,1960-01-01\n";
    let files = [(1, FIRST), (2, SECOND), (3, third)].map(|(it, rows)| {
        let text = write_links("s", &format!("h{it}"), &link(folder.path(), it, rows).links);
        assert!(text.is_ascii() && !text.contains("1949123"));
        file(folder.path(), &format!("{it}.csv"), &text)
    });
    let matches = Matches::new(&read_links(&files, &job()).unwrap());
    let shared_with = BTreeMap::from([("h1".to_owned(), 3), ("h3".to_owned(), 1)]);
    let expected = Rates {
        patients: 5,
        by_id: 2,
        by_name: 1,
        ambiguous: 1,
        unidentified: 1,
        matched: 3,
        shared_with,
    };
    assert_eq!(matches.hospitals["h2"], expected);
    assert_eq!((matches.persons, matches.in_several, matches.hospitals["h3"].matched), (9, 3, 1));
    assert_eq!(matches.to_csv().lines().count(), 1 + 6 + 5 + 2);
}

#[test]
fn a_released_pseudonym_stays_when_the_number_becomes_known() {
    let folder = tempfile::tempdir().unwrap();
    let before = link(folder.path(), 1, "A1,,张丽,1949-12-31\n").links;
    let after = link(folder.path(), 1, "A1,11010519491231002X,张丽,1949-12-31\n");
    assert_eq!((&after.links[0].pseudonym, after.kept), (&before[0].pseudonym, 1));
    let other = link(folder.path(), 2, "B1,11010519491231002X,,\n").links;
    let links = [("h1".to_owned(), [before, after.links].concat()), ("h2".to_owned(), other)];
    assert_eq!(Matches::new(&links.into()).persons, 1);
}

#[test]
fn two_identity_numbers_under_one_patient_number_link_to_nobody() {
    let folder = tempfile::tempdir().unwrap();
    let rows = "A1,110105198002030019,李伟,\nA1,110105198002030035,李伟,\nA1,,李伟,1980-02-03\n\
                ,,赵敏,\nA2,11010519491231002X,,\n";
    let register = register(folder.path(), rows).unwrap();
    assert!(register.patients["A1"].is_contradictory);
    assert_eq!((register.inputs().len(), register.unnamed), (1, 1));
}

#[test]
fn what_would_link_nobody_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    assert!(matches!(register(folder, "A1,,无名氏,\n"), Err(LinkageError::NoIdentity)));
    let keyed = Plan::from_toml(&PLAN.replace("linkage = \"consortium\"", "length = 20")).unwrap();
    let register = register(folder, FIRST).unwrap();
    let key = file(folder, "key", &MasterKey::from_bytes([1; 32]).to_text());
    let coding = Coding::new(&keyed, &key, "s").unwrap();
    assert!(matches!(coding.action(&register), Err(LinkageError::Rule(_))));

    let read = |rows: &str| {
        let text = format!("Study,hospital,PSEUDONYM,id_token,name_token\ns,h1,P1,,\n{rows}\n");
        read_links(&[file(folder, "links.csv", &text)], &job())
    };
    assert!(read("s,h2,P2,,").is_ok());
    assert!(matches!(read("other,h2,P2,,"), Err(LinkageError::OtherStudy(_))));
    for row in ["s,h2,P2,t12,", "s,h2,=1+1,,"] {
        assert!(matches!(read(row), Err(LinkageError::Link { record: 2, .. })), "{row}");
    }
}

/// A plan for tables and FHIR that removes values which it cannot read.
fn lenient() -> Plan {
    let rule = |path: &str| {
        format!(
            "[[rule]]\nmatch = {{ fhir = \"{path}\" }}\n\
             action = {{ pseudonymize = {{ linkage = \"consortium\" }} }}\n"
        )
    };
    let head = PLAN.replace("unmatched", "invalid = \"redact\"\nunmatched");
    Plan::from_toml(&[head, rule("Patient.id"), rule("Observation.subject.reference")].concat())
        .unwrap()
}

fn release(key: &Path, study: &str, input: PathBuf, out: &Path) -> Result<Released, DatasetError> {
    let (plan, key) = (lenient(), key_file::read_to_draw(key).unwrap());
    let request = Request {
        inputs: &[input],
        plan: &plan,
        key: &key,
        study: &Study::new(&key, study, plan.head.suite, None),
        folder: None,
        output_leaf_key: [0; 32],
        earlier: &[],
        time: "",
        language: Language::En,
        settled: &BTreeMap::new(),
        trial: None,
    };
    dataset::deidentify(&request, out, true, &job())
}

fn observation(patient: &str) -> String {
    format!(
        r#"{{"resourceType":"Observation","status":"final","code":{{"text":"a"}},"subject":{{"reference":"Patient/{patient}"}}}}"#
    ) + "\n"
}

#[test]
fn a_patient_without_a_code_stops_the_run_even_if_the_plan_removes_bad_values() {
    let folder = tempfile::tempdir().unwrap();
    let (folder, out) = (folder.path(), folder.path().join("out"));
    link(folder, 1, FIRST);
    let run = |study, name, text: &str| {
        release(&folder.join("1.key"), study, file(folder, name, text), &out)
    };
    for (study, name, text) in [
        ("study", "visits.csv", "patient_id,n\nA1,1\nA7,2\n"),
        ("another", "visits.csv", "patient_id,n\nA1,1\n"),
        ("study", "visits.ndjson", observation("A7").as_str()),
    ] {
        let refused = run(study, name, text).err().unwrap().to_string();
        // The random name of the folder may hold anything.
        let refused = refused.replace(folder.to_str().unwrap(), "");
        assert!(refused.contains("no consortium pseudonym"), "{refused}");
        assert!(!refused.contains("A7") && !out.exists());
    }
    let released = run("study", "visits.csv", "patient_id,n\nA1,1\nA1,2\nA2,3\nA5,4\nA6,5\n");
    let expected = LinkedPatients { by_id: 2, by_name: 1, unidentified: 1 };
    assert_eq!(released.unwrap().report.linkage, Some(expected));
}

#[test]
fn resources_with_uuids_get_the_pseudonym_of_another_hospitals_table() {
    let folder = tempfile::tempdir().unwrap();
    let (folder, out) = (folder.path(), folder.path().join("out"));
    let pseudonym = link(folder, 1, "A1,11010519491231002X,,\n").links.remove(0).pseudonym;
    let id = "dc9335d0-bbdd-4120-8ae9-baa6604343b6";
    let patient = format!(
        r#"{{"resourceType":"Patient","id":"{id}","identifier":[{{"value":"110105491231002"}}]}}"#
    );
    let input = file(folder, "all.ndjson", &format!("{patient}\n{}", observation(id)));
    let (key, plan) = (file(folder, "2.key", &MasterKey::from_bytes([2; 32]).to_text()), lenient());
    let mut patients = gather(std::slice::from_ref(&input), &plan, &job()).unwrap();
    let inputs = patients.values().map(|it| it.input().unwrap().into()).collect();
    let coding = Coding::new(&plan, &key, "study").unwrap();
    coding.enter(&patients, &outputs(inputs)).unwrap();
    coding.retain_new(&mut patients).unwrap();
    assert!(patients.is_empty());
    release(&key, "study", input, &out).unwrap();
    let text = std::fs::read_to_string(out.join("all.ndjson")).unwrap();
    assert_eq!((text.matches(&pseudonym).count(), text.contains(id)), (2, false), "{text}");
}

#[test]
fn a_rule_that_hides_the_linking_one_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let input =
        file(folder.path(), "visits.csv", "patient_id,resident_id\nA1,11010519491231002X\n");
    let local =
        "[[rule]]\nmatch = { column = \"patient_id\" }\naction = \"pseudonymize\"\n[[rule]]";
    let plan = Plan::from_toml(&PLAN.replace("[[rule]]", local)).unwrap();
    let error = gather(&[input], &plan, &job()).err().unwrap();
    assert!(matches!(&error, LinkageError::Rule(column) if column == "patient_id"), "{error}");
}
