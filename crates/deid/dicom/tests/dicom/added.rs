//! Tests the rules that add attributes.

use medveil_dicom::{Executor, attributes};

use crate::common::{element, plan, released, rule, run, study, value, with};

fn set(place: &str, setting: &str) -> String {
    rule(&format!("dicom = \"{place}\""), &format!("{{ set = {{ {setting} }} }}"))
}

#[test]
fn attributes_are_added_in_tag_order_around_large_values() {
    let rules = [
        set("ApprovalStatus", "value = 'UNAPPROVED'"),
        set("ClinicalTrialSeriesID", "value = ''"),
        set("ClinicalTrialSponsorName", "value = '肿瘤协作组'"),
        set("ClinicalTrialSubjectID", "from = 'PatientName'"),
        set("PatientName", "from = 'PatientID'"),
        rule("dicom = \"PatientID\"", "\"pseudonymize\""),
    ];
    let large = vec![7; 20_000];
    let image = with(&[element(0x0028_1201, "OW", &large), element(0x5600_0020, "OW", &large)]);
    let (_, out) = released(&plan(&rules.concat()), &image);
    // Reading fails if an element is out of order.
    let all = attributes(&out, 0).unwrap();
    assert_eq!(all.iter().filter(|(_, value)| *value == large).count(), 2);
    let text = |tag| value(&out, tag).unwrap();
    let pseudonym = text(0x0010_0020);
    assert!(pseudonym.len() > "P0001".len());
    assert_eq!([0x0010_0010, 0x0012_0040].map(text), [pseudonym.as_str(); 2]);
    assert_eq!([0x0012_0010, 0x0012_0071, 0x300e_0002].map(text), ["肿瘤协作组", "", "UNAPPROVED"]);
}

#[test]
fn a_removed_identifier_is_not_copied_and_an_earlier_rule_wins() {
    let rules = [
        rule("kind = \"institution\"", "\"redact\""),
        set("InstitutionName", "value = 'Site 4'"),
        set("StudyID", "from = 'PatientName'"),
    ];
    let (_, out) = released(&plan(&rules.concat()), &with(&[]));
    assert_eq!([0x0008_0080, 0x0020_0010].map(|tag| value(&out, tag)), [None, Some(String::new())]);
}

#[test]
fn a_rule_that_would_write_an_invalid_image_is_refused() {
    for rule in [
        set("Rows", "value = '1'"),
        set("SOPInstanceUID", "value = '1.2'"),
        set("BurnedInAnnotation", "value = 'NO'"),
        set("ContentSequence.TextValue", "value = 'a'"),
        set("StudyID", "value = 'more than sixteen characters'"),
        set("StudyDate", "value = 'today'"),
        set("StudyDate", "from = 'PatientID'"),
        set("StudyID", "from = 'PatientBirthDate'"),
    ] {
        assert!(Executor::new(&plan(&rule), &study(), 0).is_err(), "{rule}");
    }
}

#[test]
fn text_outside_the_character_set_of_an_image_is_refused() {
    let plan = plan(&set("ClinicalTrialSponsorName", "value = '肿瘤协作组'"));
    let error = run(&plan, &with(&[element(0x0008_0005, "CS", b"ISO_IR 100")])).unwrap_err();
    assert!(error.to_string().contains("character set"), "{error}");
}
