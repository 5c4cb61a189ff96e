//! Tests how a plan treats attributes.

use medveil_deid_core::plan::{Plan, builtin};
use medveil_dicom::Outcome;

use crate::common::{
    EXPLICIT, element, file, holds, item, patient, plan, released, rule, run, value, with,
};

#[test]
fn without_rules_the_basic_profile_holds() {
    let image = file(EXPLICIT, &patient().concat());
    let (name, out) = released(&plan(""), &image);
    assert!(
        !holds(&out, "王")
            && !holds(&out, "P0001")
            && !holds(&out, "20240105")
            && !holds(&out, "1.2.3.4")
    );
    assert_eq!(value(&out, 0x0010_0010).as_deref(), Some(""));
    assert_eq!(value(&out, 0x0008_0060).as_deref(), Some("CT"));
    assert_eq!(value(&out, 0x0012_0062).as_deref(), Some("YES"));
    assert!(holds(&out, "113100") && !holds(&out, "113108"));
    let instance = value(&out, 0x0008_0018).unwrap();
    assert!(name.ends_with(&format!("/{instance}.dcm")), "{name}");
    assert_eq!(value(&out, 0x0002_0003), Some(instance), "the file says which object it holds");
}

#[test]
fn curves_are_removed_with_all_their_attributes() {
    let mut set = patient();
    set.push(element(0x5000_0022, "LO", b"OF NOVAK"));
    set.push(element(0x5002_3000, "OB", b"OF NOVAK"));
    let (_, out) = released(&plan(""), &file(EXPLICIT, &set.concat()));
    assert!(!holds(&out, "NOVAK"));
}

#[test]
fn rules_decide_by_kind_and_by_place_and_options_are_claimed() {
    let rules = [
        rule("dicom = \"PatientSex\"", "\"keep\""),
        rule("kind = \"patient-id\"", "\"pseudonymize\""),
        rule("kind = \"event-date\"", "\"shift-date\""),
    ];
    let (_, out) = released(&plan(&rules.concat()), &file(EXPLICIT, &patient().concat()));
    assert_eq!(value(&out, 0x0010_0040).as_deref(), Some("F"));
    let id = value(&out, 0x0010_0020).unwrap();
    assert!(id.len() > 8 && id != "P0001");
    let day = value(&out, 0x0008_0020).unwrap();
    assert!(day.len() == 8 && day != "20240105", "{day}");
    assert_eq!(value(&out, 0x0028_0303), None, "an image without a study has no dates to speak of");
    assert!(holds(&out, "113107") && holds(&out, "113108"));
}

#[test]
fn a_plan_that_keeps_everything_keeps_every_byte_of_the_data_set() {
    let sequence =
        element(0x0008_1140, "SQ", &item(&[element(0x0008_1155, "UI", b"1.2.3.5")], true));
    let mut elements = patient();
    elements.insert(5, sequence);
    elements.push(element(0x0011_0010, "LO", b"ACME"));
    elements.push(element(0x0011_1001, "LO", b"anything"));
    let before: Vec<u8> = elements.concat();
    let (_, out) = released(&plan(&rule("dicom = \"*\"", "\"keep\"")), &file(EXPLICIT, &before));
    let stamp = element(0x0012_0062, "CS", b"NO");
    let start = out.len() - before.len() - stamp.len();
    assert_eq!(out[start..], [before, stamp].concat());
}

#[test]
fn sequences_are_cleaned_at_any_depth_and_keep_their_form() {
    for delimited in [false, true] {
        let inner = item(&[element(0x0010_0010, "PN", b"DOE^JANE")], delimited);
        let outer = item(
            &[element(0x0008_1155, "UI", b"1.2.3.4"), element(0x0040_a170, "SQ", &inner)],
            delimited,
        );
        let mut elements = patient();
        elements.insert(5, element(0x0008_1140, "SQ", &outer));
        let (_, out) = released(&plan(""), &file(EXPLICIT, &elements.concat()));
        assert!(!holds(&out, "DOE"));
        let instance = value(&out, 0x0008_0018).unwrap();
        assert_eq!(value(&out, 0x0008_1155), Some(instance), "references still resolve");
        // The output is readable as input.
        released(&plan(""), &out);
    }
}

#[test]
fn private_attributes_go_unless_the_standard_or_a_rule_knows_them_as_safe() {
    let mut elements = patient();
    elements.extend([
        element(0x0019_0010, "LO", b"SIEMENS MR HEADER"),
        element(0x0019_0011, "LO", b"ACME"),
        element(0x0019_100c, "IS", b"4711"),
        element(0x0019_100f, "LO", b"secret"),
        element(0x0019_1101, "LO", b"mine"),
    ]);
    let image = file(EXPLICIT, &elements.concat());
    let (_, strict) = released(&plan(""), &image);
    assert!(!holds(&strict, "SIEMENS") && !holds(&strict, "4711"));
    let (_, safe) = released(&plan("[dicom]\nretain = [\"safe-private\"]\n"), &image);
    assert!(holds(&safe, "SIEMENS MR HEADER") && holds(&safe, "4711"));
    assert!(!holds(&safe, "secret") && !holds(&safe, "ACME"));
    let (_, own) = released(&plan(&rule(r#"dicom = '(0019,"ACME",01)'"#, "\"keep\"")), &image);
    assert!(holds(&own, "ACME") && holds(&own, "mine") && !holds(&own, "SIEMENS"));
}

#[test]
fn a_description_stays_unless_it_names_the_patient() {
    let plan = plan("[dicom]\nclean = [\"descriptors\"]\n");
    for (text, stays) in [
        ("CHEST", true),
        ("CHEST of P0001", false),
        ("胸部 小东", false),
        ("tel 13800138000", false),
    ] {
        let mut elements = patient();
        elements.insert(5, element(0x0008_1030, "LO", text.as_bytes()));
        let (_, out) = released(&plan, &file(EXPLICIT, &elements.concat()));
        assert_eq!(holds(&out, text), stays, "{text}");
    }
}

#[test]
fn safe_private_attributes_stay_within_sequences_too() {
    let private = [
        element(0x0019_0010, "LO", b"ACME"),
        element(0x0019_0011, "LO", b"SIEMENS MR HEADER"),
        element(0x0019_100c, "IS", b"1234"),
        element(0x0019_110c, "IS", b"4711"),
        element(0x0019_110f, "LO", b"secret"),
    ];
    let safe = plan("[dicom]\nretain = [\"safe-private\"]\n");
    for delimited in [false, true] {
        // The second item has no creator, so nobody knows whose attributes it holds.
        let items = [item(&private, delimited), item(&private[2..], delimited)].concat();
        let mut elements = patient();
        elements.insert(5, element(0x0008_1140, "SQ", &items));
        let image = file(EXPLICIT, &elements.concat());
        let (_, out) = released(&safe, &image);
        let kept = [private[1].clone(), private[3].clone()];
        let all = [item(&kept, delimited), item(&[], delimited)].concat();
        assert!(out.windows(all.len()).any(|bytes| bytes == all));
        let (_, strict) = released(&plan(""), &image);
        assert!(!holds(&strict, "SIEMENS") && !holds(&strict, "4711"));
    }
}

#[test]
fn a_creator_that_stands_twice_in_an_item_keeps_nothing() {
    let creator = |name: &str| element(0x0019_0010, "LO", name.as_bytes());
    let number = element(0x0019_100c, "IS", b"4711");
    let items = item(&[creator("SIEMENS MR HEADER"), creator("ACME"), number], false);
    let mut elements = patient();
    elements.insert(5, element(0x0008_1140, "SQ", &items));
    let safe = plan("[dicom]\nretain = [\"safe-private\"]\n");
    let (_, out) = released(&safe, &file(EXPLICIT, &elements.concat()));
    assert!(!holds(&out, "4711") && !holds(&out, "SIEMENS"));
}

#[test]
fn modified_dates_lose_the_offset_that_tells_their_season() {
    let plan = plan("[dicom]\nretain = [\"modified-dates\"]\n");
    let (_, out) = released(&plan, &with(&[element(0x0008_0201, "SH", b"-0400")]));
    assert_eq!(value(&out, 0x0008_0201), None);
    assert!(!holds(&out, "20240105") && holds(&out, "113107"));
}

#[test]
fn an_attribute_that_selects_images_is_left_to_the_profile() {
    let plan = plan(&rule("dicom = 'PatientComments'", "{ drop-row = { values = ['phantom'] } }"));
    let commented = |text: &[u8]| with(&[element(0x0010_4000, "LT", text)]);
    assert!(matches!(run(&plan, &commented(b"PHANTOM ")), Ok(Outcome::Dropped(_))));
    assert!(!holds(&released(&plan, &commented(b"Zarvath ")).1, "Zarvath"));
}

#[test]
fn a_uid_of_unknown_representation_names_the_file_like_any_other() {
    let (name, out) = released(&plan(""), &with(&[element(0x0008_0018, "UN", b"1.2.3.4\0")]));
    let (expected, usual) = released(&plan(""), &with(&[]));
    assert_eq!((name, value(&out, 0x0002_0003)), (expected, value(&usual, 0x0002_0003)));
}

#[test]
fn the_plan_dicom_basic_gives_the_pseudonym_of_other_plans_and_its_comments_are_all_options() {
    let (basic, image) = (builtin::find("dicom-basic").unwrap(), with(&[]));
    let (_, out) = released(&basic.plan(), &image);
    let (_, other) = released(&builtin::find("hipaa-safe-harbor").unwrap().plan(), &image);
    assert_eq!(value(&out, 0x0010_0020), value(&other, 0x0010_0020));
    assert!(holds(&out, "113100") && !holds(&out, "113108") && !holds(&out, "P0001"));
    let options =
        Plan::from_toml(&basic.text.replace("    # \"", "    \"")).unwrap().dicom.unwrap();
    assert_eq!((options.retain.len(), options.clean.len()), (7, 5));
}
