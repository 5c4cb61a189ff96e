//! A program makes and checks the deliveries of a study with this crate's own types.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::path::PathBuf;

use medveil_deid::{Error, Exports, Language, Plan, Study, Verdict, create_key, verify};

struct Hospital(tempfile::TempDir);

impl Hospital {
    fn new() -> Hospital {
        let hospital = Hospital(tempfile::tempdir().unwrap());
        let key = format!("medveil-key-v1\n{}\n", "07".repeat(32));
        fs::write(hospital.path("key"), key).unwrap();
        hospital
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn study(&self, plan: &str) -> Study {
        Study::new("heart", self.path("key"), Plan::built_in(plan).unwrap())
    }

    fn export(&self, patients: Range<u32>) -> [PathBuf; 1] {
        let rows = patients.map(|at| {
            format!("P73{at:03},{},{}-03-14\n", ["F", "M"][at as usize % 2], 1950 + at % 30)
        });
        let path = self.path("patients.csv");
        fs::write(&path, format!("patient_id,sex,birth_date\n{}", rows.collect::<String>()))
            .unwrap();
        [path]
    }

    fn rows(&self, release: &str) -> BTreeSet<String> {
        let text = fs::read_to_string(self.path(release).join("patients.csv")).unwrap();
        text.lines().skip(1).map(str::to_owned).collect()
    }
}

#[test]
fn a_second_delivery_keeps_its_patients_and_lists_the_one_who_has_gone() {
    let hospital = Hospital::new();
    let study = hospital.study("research-cohort").with_exports(Exports::Complete);
    let first = study.deliver(hospital.export(0..40), hospital.path("first")).unwrap();
    assert!(first.is_draft() && first.risk().is_some_and(|risk| risk <= 0.2), "{:?}", first.risk());

    let second = study.deliver(hospital.export(1..60), hospital.path("second")).unwrap();
    let gone = Vec::from_iter(&hospital.rows("first") - &hospital.rows("second"));
    assert_eq!((gone.len(), second.deletions().len()), (1, 1));
    assert!(gone[0].starts_with(&second.deletions()[0]));
}

#[test]
fn an_edited_release_and_another_export_are_noticed() {
    let hospital = Hospital::new();
    let (study, out) = (hospital.study("hipaa-limited-data-set"), hospital.path("out"));
    study.deliver(hospital.export(0..10), &out).unwrap();
    assert_eq!(study.verify(&out, hospital.export(0..10)), Ok(Verdict::Draft));
    assert!(matches!(study.verify(&out, hospital.export(1..11)), Ok(Verdict::Differs(_))));

    let table = out.join("patients.csv");
    fs::write(&table, fs::read_to_string(&table).unwrap().replacen(",F,", ",M,", 1)).unwrap();
    assert!(matches!(verify(&out), Ok(Verdict::Differs(_))));
}

#[test]
fn too_few_patients_are_refused_and_nothing_is_written() {
    let hospital = Hospital::new();
    let plan = Plan::parse(
        "plan = { name = 'own', version = 1, release-model = 'controlled' }\n\
         privacy = { models = ['k=5'], search = false }\n\
         rule = [{ match = { column = 'sex' }, action = 'keep' }]",
    );
    let study = Study::new("heart", hospital.path("key"), plan.unwrap());
    let result = study.deliver(hospital.export(0..3), hospital.path("out"));
    assert!(matches!(result, Err(Error::Refused(_))), "{result:?}");
    assert!(!hospital.path("out").exists());
}

#[test]
fn an_error_has_a_code_and_both_languages() {
    let error = Plan::built_in("reserch").unwrap_err();
    assert_eq!(error.message().code(), "plan.not_found");
    assert!(error.message().in_language(Language::Zh).contains("不是内置方案"));
}

#[test]
fn a_key_is_never_replaced() {
    let hospital = Hospital::new();
    let before = fs::read(hospital.path("key")).unwrap();
    assert!(create_key(hospital.path("key")).is_err());
    assert_eq!(fs::read(hospital.path("key")).unwrap(), before);
}
