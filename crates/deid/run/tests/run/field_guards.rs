//! A field's own guard comes before the rule for its kind.

use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::{Plan, builtin};

use crate::common::runs;

const TABLE: &str = "mrn,city,state\n510001,Delaware,Ohio\n510002,Washington,Utah\n";

const MESSAGE: &str = "MSH|^~\\&|A||||20240305||ADT^A01|77|P|2.5\r\
                       PID|1||510001||Novak^Ann||19800102|F|||^^Delaware^Ohio^^^^^Washington\r";

const DOCUMENT: &str = r#"<ClinicalDocument xmlns="urn:hl7-org:v3"><recordTarget><patientRole>
    <id root="1.2.3" extension="510001"/>
    <addr><city>Delaware</city><county>Washington</county><state>Ohio</state></addr>
    </patientRole></recordTarget></ClinicalDocument>"#;

const RESOURCE: &str = r#"{"resourceType":"Patient","id":"p",
    "address":[{"city":"Delaware","district":"Washington","state":"Ohio"}]}"#;

fn release(plan: &str, name: &str, content: &str) -> String {
    let plan = Plan::from_toml(builtin::text(plan).unwrap()).unwrap();
    let home = tempfile::tempdir().unwrap();
    let (input, out) = (home.path().join(name), home.path().join("out"));
    std::fs::write(&input, content).unwrap();
    let cancelled = AtomicBool::new(false);
    runs::release(&plan, "guards", [0; 32], &[input], &out, &runs::job(&cancelled));
    std::fs::read_to_string(out.join(name)).unwrap()
}

#[test]
fn a_town_does_not_pass_for_the_state_of_its_name() {
    let files = [("a.csv", TABLE), ("a.hl7", MESSAGE), ("a.xml", DOCUMENT), ("a.json", RESOURCE)];
    for (name, content) in files {
        let released = release("hipaa-safe-harbor", name, content);
        let left = ["Delaware", "Washington", "Ohio"].map(|place| released.contains(place));
        assert_eq!(left, [false, false, true], "{released}");
    }
}

#[test]
fn a_removed_name_leaves_a_null_in_its_required_field() {
    let name = |plan| {
        let released = release(plan, "a.hl7", MESSAGE);
        released.split_once("PID").unwrap().1.split('|').nth(5).unwrap().to_owned()
    };
    assert_eq!(name("hipaa-safe-harbor"), "\"\"");
}
