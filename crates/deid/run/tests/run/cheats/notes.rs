//! Cheats in note files, in a column of notes and in CDA documents.

use std::collections::BTreeSet;
use std::fs;
use std::sync::atomic::AtomicBool;

use medveil_checker::Fault;
use medveil_decisions::{Decision, Withheld};
use medveil_deid_core::plan::Plan;
use medveil_deid_core::spans::Span;
use medveil_run::verify;

use super::{Case, Forgery};
use crate::common::runs;

const NAME: &str = "Ilse Brandvold";
const NAME_TAG: &str = "[person-name]";
const WORDS: &str = "Mrs Ilse Brandvold was seen on Monday and has no fever.";

const TABLE: &str = "visits.csv";
const DOCUMENT: &str = "summary.xml";

/// With a rule of each sort: one that keeps, removes, derives, draws noise and cleans.
const PLAN: &str = r#"
[plan]
name = "notes"
version = 1
release-model = "controlled"
[[rule]]
match.kind = "patient-id"
action = "pseudonymize"
[[rule]]
match.kind = "person-name"
action = "redact"
[[rule]]
match.kind = "event-date"
action = "shift-date"
[[rule]]
match.kind = "sex"
action = "keep"
[[rule]]
match.kind = "diagnosis-code"
action.truncate.length = 3
[[rule]]
match.kind = "laboratory-value"
action.perturb.span = 20
[[rule]]
match.kind = "free-text"
action = "clean-text"
"#;

const SUMMARY: &str = r##"<?xml version="1.0"?>
<!-- Exported for Ilse Brandvold. -->
<ClinicalDocument xmlns="urn:hl7-org:v3" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance">
  <effectiveTime value="20240305101500-0500"/>
  <recordTarget><patientRole>
    <id root="2.16.840.1.113883.19.77" extension="K4471902"/>
    <patient>
      <name><prefix>Prof</prefix><given>Ilse</given><family>Brandvold</family></name>
      <administrativeGenderCode code="F"/>
    </patient>
  </patientRole></recordTarget>
  <component><structuredBody><component><section>
    <text>
      <paragraph>Mrs Ilse <content>Brand</content>vold was seen on Monday and has no
        fever. Platelets 210 x 10<sup>9</sup>/L.</paragraph>
      <paragraph><content ID="a">Wheezing</content>, <content ID="b">cough</content></paragraph>
      <table><tbody><tr><td/><td>improved</td></tr></tbody></table>
    </text>
    <entry><observation classCode="OBS" negationInd="true">
      <text><reference value="#a"/></text>
      <value xsi:type="CD" code="J45.9" codeSystem="2.16.840.1.113883.6.3" displayName="Asthma"/>
    </observation></entry>
    <entry><observation classCode="OBS">
      <code code="777-3"/><value xsi:type="PQ" value="210.5" unit="10*9/L"/>
    </observation></entry>
  </section></component></structuredBody></component>
</ClinicalDocument>"##;

/// A release with a text about the patient: its file, and the number of its record.
struct Note {
    case: Case,
    file: String,
    record: u64,
}

impl Note {
    fn new(files: &[(&str, &str)]) -> Note {
        let case = Case::new(Plan::from_toml(PLAN).unwrap(), files);
        let forgery = case.forge();
        let file = forgery.files.keys().find(|file| forgery.text(file).contains("fever"));
        let file = file.unwrap().clone();
        drop(forgery);
        Note { case, file, record: 0 }
    }

    /// The faults after a piece of the released file was replaced.
    fn faults_with(&self, old: &str, new: &str) -> BTreeSet<Fault> {
        let forgery = self.case.forge();
        forgery.edit(&self.file, |text| text.replacen(old, new, 1));
        forgery.faults()
    }

    /// The spans of the detectors in the text about the patient.
    fn spans<'a>(&self, forgery: &'a mut Forgery<'_>) -> &'a mut Vec<Span> {
        let passes =
            forgery.decisions(&self.file, self.record).iter_mut().flat_map(
                |decision| match decision {
                    Decision::Cleaned(text) => std::slice::from_mut(text),
                    Decision::CleanedCell { passes, .. } => passes.as_mut_slice(),
                    _ => &mut [],
                },
            );
        let mut spans = passes.map(|pass| &mut pass.spans);
        spans.find(|spans| spans.iter().any(|span| span.stand_in == NAME_TAG)).unwrap()
    }
}

fn patients() -> String {
    format!("patient_id,patient_name,sex\nK4471902,{NAME},F\nK5580013,Odile Marchetti,F\n")
}

fn note_file() -> Note {
    Note::new(&[("patients.csv", &patients()), ("K4471902.txt", WORDS)])
}

fn word_processor_file() -> Note {
    let rtf = format!(r"{{\rtf1 {WORDS}}}");
    Note::new(&[("patients.csv", &patients()), ("K4471902.rtf", &rtf)])
}

fn column_with(words: &str) -> Note {
    let table = format!(
        "patient_id,patient_name,clinical_note\nK4471902,{NAME},{words}\n\
         K5580013,Odile Marchetti,The wound has healed well and needs no dressing.\n"
    );
    Note::new(&[(TABLE, &table)])
}

fn document() -> Note {
    Note::new(&[(DOCUMENT, SUMMARY)])
}

fn all() -> [Note; 4] {
    [note_file(), word_processor_file(), column_with(WORDS), document()]
}

#[test]
fn edited_words_are_found() {
    for note in all() {
        assert_eq!(note.faults_with("has no", "has a"), [Fault::Value].into(), "{}", note.file);
        assert!(!note.faults_with(NAME_TAG, NAME).is_empty(), "{}", note.file);
    }
}

#[test]
fn a_restored_name_is_found_although_its_span_is_left_out() {
    for note in all() {
        let mut forgery = note.case.forge();
        note.spans(&mut forgery).retain(|span| span.stand_in != NAME_TAG);
        forgery.edit(&note.file, |text| text.replacen(NAME_TAG, NAME, 1));
        assert!(forgery.faults().contains(&Fault::Identifier), "{}", note.file);
    }
}

#[test]
fn a_stand_in_cannot_say_something_else() {
    for note in all() {
        let mut forgery = note.case.forge();
        note.spans(&mut forgery)[0].stand_in = "Nobody".to_owned();
        forgery.edit(&note.file, |text| text.replacen(NAME_TAG, "Nobody", 1));
        assert!(forgery.faults().contains(&Fault::Span), "{}", note.file);
    }
}

#[test]
fn a_dropped_note_needs_a_reason_that_holds() {
    for note in [note_file(), word_processor_file(), document()] {
        let mut forgery = note.case.forge();
        forgery.edit(&note.file, |_| String::new());
        assert_eq!(forgery.faults(), [Fault::MissingRecord].into(), "{}", note.file);

        for reason in [Withheld::Empty, Withheld::Rule, Withheld::Omitted, Withheld::Unusable] {
            let decisions = forgery.decisions(&note.file, note.record);
            decisions.retain(|decision| matches!(decision, Decision::Extracted(_)));
            decisions.push(Decision::Withheld(reason));
            assert_eq!(forgery.faults(), [Fault::Reason].into(), "{}: {reason:?}", note.file);
        }
    }
    let cell = column_with(WORDS);
    let forgery = cell.case.forge();
    forgery
        .edit(TABLE, |text| text.replace("The wound has healed well and needs no dressing.", ""));
    assert_eq!(forgery.faults(), [Fault::Missing].into());
}

#[test]
fn an_added_note_is_found() {
    for note in [note_file(), document()] {
        let forgery = note.case.forge();
        let own = forgery.path(&note.file);
        let added = own.with_file_name("second").with_extension(own.extension().unwrap());
        fs::copy(own, added).unwrap();

        let (receipt, cancelled) = (forgery.path("receipt.json"), AtomicBool::new(false));
        let checks = verify(&receipt, None, &runs::job(&cancelled)).unwrap().checks;
        let failed = checks.iter().filter_map(|check| check.difference.as_ref());
        assert_eq!(
            Vec::from_iter(failed.map(|difference| difference.code())),
            ["verify.extra_file"]
        );
    }
    let row = column_with(WORDS);
    let forgery = row.case.forge();
    forgery.edit(TABLE, |text| format!("{text}{}\n", text.lines().next_back().unwrap()));
    assert_eq!(forgery.faults(), [Fault::AddedRecord].into());
}

#[test]
fn every_part_of_a_document_is_checked() {
    let note = document();
    for (old, new) in [
        (r#"code="F""#, r#"code="M""#),
        (r#"code="J45""#, r#"code="J45.9""#),
        (r#"code="J45""#, r#"code="J45" displayName="Asthma""#),
        (r#"unit="10*9/L" value=""#, r#"unit="10*9/L" value="1"#),
        (r#" negationInd="true""#, ""),
        (r##"value="#n1""##, r##"value="#n2""##),
        ("<sup>9</sup>", "9"),
        ("<td/>", ""),
        ("<td/><td>improved</td>", "<td>improved</td><td/>"),
        (r#"<name nullFlavor="MSK"/>"#, "<name><prefix>Prof</prefix></name>"),
        (r#"<name nullFlavor="MSK"/>"#, "<name>Ilse Brandvold</name>"),
        ("<section>", "<section><!-- Brandvold -->"),
        ("<section>", "<section><Brandvold/>"),
        ("<section>", "<section><br/>"),
        ("<section>", "<section>Brandvold"),
        ("<section>", r#"<section Brandvold="">"#),
        ("<section>", r#"<section ID="K4471902">"#),
        ("<section>", r#"<section xmlns:a="Brandvold">"#),
        ("</ClinicalDocument>", "</ClinicalDocument><?Brandvold?>"),
    ] {
        assert!(!note.faults_with(old, new).is_empty(), "{old} became {new}");
    }
}

/// A table and documents, with two records of each patient. One has two birth dates in both.
fn records_that_disagree() -> Vec<(String, String)> {
    let mut table = "patient_id,sex,birth_date,visit_date\n".to_owned();
    let mut files = Vec::new();
    for (patient, visit) in (0..40).flat_map(|patient| [(patient, 1), (patient, 2)]) {
        let year = 1940 + patient + if (patient, visit) == (3, 2) { 45 } else { 0 };
        table += &format!("P73{patient:03},F,{year}-04-12,2024-0{visit}-{}\n", 10 + patient % 17);
        let document = format!(
            r#"<ClinicalDocument xmlns="urn:hl7-org:v3"><recordTarget><patientRole>
               <id root="2.16.840.1.113883.19.77" extension="K58{patient:03}"/>
               <patient><birthTime value="{year}0412"/></patient>
               </patientRole></recordTarget></ClinicalDocument>"#
        );
        if patient < 12 {
            files.push((format!("{patient}-{visit}.xml"), document));
        }
    }
    files.push((TABLE.to_owned(), table));
    files
}

#[test]
fn only_a_patient_whose_records_disagree_may_get_the_label_of_an_earlier_birth() {
    let case = Case::new(crate::study_record::plan("research-cohort"), &records_that_disagree());
    let forgery = case.forge();
    assert!(forgery.proof().stated > 0);

    let start = r#"<birthTime value=""#;
    for file in forgery.files.keys().filter(|file| forgery.text(file).contains(start)) {
        forgery.edit(file, |text| text.replace(&format!("{start}19"), &format!("{start}18")));
    }
    assert!(forgery.faults().contains(&Fault::Label));
}

#[test]
fn a_text_that_the_run_has_extracted_differently_is_unproved_and_accuses_nobody() {
    for note in [word_processor_file(), document(), column_with(&format!(r"{{\rtf1 {WORDS}}}"))] {
        let mut forgery = note.case.forge();
        assert_eq!(forgery.proof().unproved, 0, "{}", note.file);

        forgery.edit(&note.file, |text| text.replacen("has no", "has - no", 1));
        for decision in forgery.decisions(&note.file, note.record) {
            match decision {
                Decision::Extracted(fingerprint) => *fingerprint += 1,
                Decision::Cleaned(pass) => pass.text += 1,
                Decision::CleanedCell { passes, .. } => {
                    passes.iter_mut().for_each(|pass| pass.text += 1);
                }
                _ => {}
            }
        }
        let proof = forgery.proof();
        assert!(proof.contradicted == 0 && proof.unproved > 0, "{}", note.file);
    }
}
