//! What a run states about its variables can be counted again in its files.

use std::fs;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::account::{Entry, Outcomes};
use medveil_deid_core::assess;
use medveil_deid_core::detect::Language;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::needs::Needs;
use medveil_deid_core::plan::Plan;
use medveil_report::{Document, Report, Treatment};
use medveil_run::{Run, deidentify_and_approve};

use super::{
    PLAN, add_documents_and_images, fhir, inpatients, messages, one_visit, population, tables,
};
use crate::common::runs;
use crate::study_record::{Hospital, Input, plan};

fn release(hospital: &Hospital, name: &str, files: &[Input], plan: Plan) -> (Document, Report) {
    let (inputs, stop) = (hospital.write(name, files), AtomicBool::new(false));
    let run = Run::new(plan, hospital.options()).unwrap();
    let request = run.request(&inputs, Language::En).unwrap();
    let (out, job) = (hospital.path(name), runs::job(&stop));
    let outcome = deidentify_and_approve(&request, &out, false, &job, &mut |_, _| Ok(())).unwrap();
    (outcome.document(request.study), outcome.released.report)
}

fn entry(document: &Document, kind: Kind) -> Entry {
    let variables = &document.conclusion.as_ref().unwrap().variables;
    variables.iter().find(|variable| variable.kind == Some(kind)).unwrap().entry
}

#[test]
fn recoded_diagnoses_are_counted_as_they_leave_in_every_format() {
    let (patients, mut expected) = (inpatients(90), None);
    for format in [tables, fhir, messages] {
        let hospital = Hospital::new();
        let (document, report) = release(&hospital, "a", &format(&patients), one_visit());
        let [exact, missing] = *expected.get_or_insert_with(|| {
            let rows = hospital.rows("a/visits.csv", &[0, 4]);
            [".", "*"].map(|mark| rows.iter().filter(|row| row[1].contains(mark)).count() as u64)
        });
        let all = entry(&document, Kind::DiagnosisCode).all;
        assert_eq!([all.values(), all.exact, all.missing()], [90, exact, missing]);
        assert!(all.changed > 0);

        let items = report.files.iter().flat_map(|file| &file.items);
        for item in items.filter(|item| item.place.contains("diagnosis")) {
            assert_eq!(item.counts.kept, exact, "{}", item.place);
        }
        let groups = document.treated_columns();
        let (_, names) = groups.iter().find(|it| it.0 == Treatment::Generalised.title()).unwrap();
        assert!(names.iter().any(|name| name.en.to_lowercase().contains("diagnosis")));
    }
}

#[test]
fn newcomers_are_counted_apart_and_only_the_steward_gets_exact_counts() {
    for format in [tables, fhir, messages] {
        let hospital = Hospital::new();
        let (first, _) = release(&hospital, "a", &format(&population(0..80)), plan(PLAN));
        assert_eq!(entry(&first, Kind::BirthDate).newcomers, Outcomes::default());

        let (second, _) = release(&hospital, "b", &format(&population(0..120)), plan(PLAN));
        let Entry { all, newcomers } = entry(&second, Kind::BirthDate);
        assert_eq!(all.compared - newcomers.compared, entry(&first, Kind::BirthDate).all.compared);
        let error = format!("off by {:.1} years", newcomers.mean_error().unwrap());
        let [dictionary, report] = ["b/data-dictionary.md", "b/report.json"]
            .map(|file| fs::read_to_string(hospital.path(file)).unwrap());
        assert!(dictionary.contains(&error), "{dictionary}");
        assert!(!report.contains("error_millionths"));
    }
}

#[test]
fn every_format_is_in_the_dictionary_and_a_kept_sex_is_called_kept() {
    let (hospital, patients) = (Hospital::new(), inpatients(12));
    add_documents_and_images(&hospital, "a", &patients);
    let files = [fhir(&patients), messages(&patients)].concat();
    let (_, report) = release(&hospital, "a", &files, plan("hipaa-limited-data-set"));
    let text = fs::read_to_string(hospital.path("a/data-dictionary.md")).unwrap();
    for place in ["Patient.gender | FHIR", "PID-8 | HL7 v2", "administrativeGenderCode | CDA"] {
        assert!(text.contains(&format!("{place} | Sex or gender | 100 % exact")), "{text}");
    }
    assert!(text.contains("| DICOM"), "{text}");
    let assessments = report.files.iter().flat_map(|file| &file.assessment);
    let mut sexes =
        assessments.flat_map(|it| &it.utility.columns).filter(|it| it.kind == Some(Kind::Sex));
    assert!(sexes.all(|column| column.treatment == assess::Treatment::Kept));
}

#[test]
fn a_needed_birth_has_its_bands_and_unlisted_columns_are_no_loss() {
    let needs = Needs::from_toml("[variables]\nage = \"20 years\"").unwrap();
    let (hospital, plan) = (Hospital::new(), plan(PLAN).with_needs(needs).unwrap());
    let (document, _) = release(&hospital, "a", &tables(&population(0..120)), plan);
    assert!(document.lost_columns.is_empty(), "{:?}", document.lost_columns);
    let lines = document.conclusion.unwrap().variable_lines();
    assert!(lines[0].en.starts_with("birth_date (needed: 20 years): "), "{lines:?}");

    let bands = fs::read_to_string(hospital.path("a/data-dictionary.json")).unwrap();
    for row in hospital.rows("a/patients.csv", &[1]) {
        assert!(bands.contains(&format!("\"value\": \"{}\"", row[0])), "{bands}");
    }
    hospital.prove("a");
}
