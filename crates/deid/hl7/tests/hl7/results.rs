//! Tests that OBX-5 is judged by its content and its observation, not by its type alone.

use medveil_deid_core::plan::{Plan, builtin};

use crate::common::{plan, text};

fn built_in(name: &str) -> Plan {
    Plan::from_toml(builtin::text(name).unwrap()).unwrap()
}

/// The released OBX-5 of observations, each given from OBX-2 on.
fn released(plan: &Plan, observations: &[&str]) -> Vec<String> {
    let head = "MSH|^~\\&|LAB|H|||20240105||ORU^R01|7|P|2.5\r\
        PID|1||0073320418^^^H^MR~3150^^^H^PI||Brown^Ottilie~张^建国||19310506|F\rOBR|1||K660214";
    let out = text(plan, &([&[head], observations].concat().join("\rOBX|1|") + "\r"));
    let results = out.split('\r').filter(|line| line.starts_with("OBX"));
    results.map(|line| line.split('|').nth(5).unwrap().to_owned()).collect()
}

#[test]
fn results_stay_whatever_their_type() {
    let observations = [
        "ST|1^Sodium||141|mmol/L",
        "ST|1^INR||1.1",
        "ST|1^Prothrombin time||12.5|s",
        "ST|1^TSH||<0.005",
        "ST|1^Viral load||1250000|copies/mL",
        "ST|1^ANA titer||1:1280",
        "ST|1^Leukocytes||0-5",
        "ST|1^Blood pressure||120/80",
        "ST|1^Ketones||2+",
        "ST|1^Nodes involved||3/12",
        "TX|1^HIV||Non-Reactive",
        "FT|1^Culture||No growth after 48 hours.",
        "ST|1^Culture||>100,000 CFU/mL Escherichia coli",
        "ST|1^ABO group||AB Pos",
        "ST|1^Color of Urine||Brown",
        "ST|1^尿蛋白||弱阳性(±)",
        "ST|1^血培养||无细菌生长",
        "NM|1^Birth weight||3150|g",
        "NM|1^Newborn age||96|h",
        "CWE|1^Organism ID||112283007^Escherichia coli^SCT",
        "CWE|1^Admitted to hospital||Y^Yes^L",
    ];
    let values = observations.map(|fields| fields.split('|').nth(3).unwrap());
    for name in ["hipaa-safe-harbor", "hipaa-limited-data-set"] {
        assert_eq!(released(&built_in(name), &observations), values, "{name}");
    }
}

#[test]
fn identifiers_go_whatever_their_type() {
    let observations = [
        "NM|1^Q||73320418",
        "ST|1^Q||73320418|mg",
        "CE|1^Q||N^No^L~OTTILIE",
        "CE|1^Q||张^建国",
        "CE|1^Q||K660214",
        "CE|1^Verified by||Haddad^Yusuf",
        "NM|45396-9^^LN||4417",
        "NM|1^Insurance number||5520918",
        "NM|1^Q||523441870",
        "SN|35659-2^^LN||^93|a",
        "NM|1^Age at onset||93|yr",
        "NM|1^年龄||93|岁",
        "ST|1^Age||>93",
        "ST|1^Q||White",
        "ST|1^Q||Negative per Haddad",
        "ST|1^Q||Positive 3/14",
        "ST|1^Q||3-14-23",
        "ST|1^Q||555-1234",
        "ST|1^Q||60614",
        "ST|1^Room||412",
        "TX|1^Report||malignant cells.",
    ];
    let values = released(&built_in("hipaa-safe-harbor"), &observations);
    assert_eq!(values, observations.map(|_| ""));
}

#[test]
fn dates_postcodes_and_ages_follow_their_own_rules() {
    let observations = ["NM|1^Q||20231130", "NM|1^ZIP code||60614", "SN|1^Age||^45|a"];
    let values = released(&built_in("hipaa-safe-harbor"), &observations);
    assert_eq!([&values[0], &values[2]], ["2023", "^45"]);
    assert!(values[1].starts_with("606") && values[1] != "60614", "{values:?}");
}

#[test]
fn an_action_for_results_also_changes_numbers_sent_as_text() {
    let plan = plan("", &[("kind = \"laboratory-value\"", "{ round = { to = 10 } }")]);
    assert_eq!(released(&plan, &["ST|1^Q||141", "ST|1^Q||Negative"]), ["140", ""]);
}

#[test]
fn a_rule_for_the_field_overrides_the_content() {
    let plan = plan("", &[("hl7 = \"OBX-5\"", "\"keep\"")]);
    assert_eq!(released(&plan, &["NM|1^Q||523441870"]), ["523441870"]);
}

#[test]
fn dates_that_can_be_looked_up_do_not_reveal_the_shift() {
    let message = "MSH|^~\\&|||||||VXU^V04|7|P|2.5\rPID|1||3150\r\
        RXA|0|1|20240105||||||||||||L7|20250630\rOBX|1|TS|29768-9^VIS^LN||20210806\r";
    let out = text(&built_in("gbt-37964-controlled"), message);
    let field = |line, at| out.split('\r').nth(line).unwrap().split('|').nth(at).unwrap();
    assert_eq!((field(2, 3).len(), field(2, 16), field(3, 5)), (8, "", ""));
    assert!(text(&built_in("hipaa-safe-harbor"), message).contains("||2021\r"));
}

#[test]
fn a_telephone_number_is_found_without_its_area_code() {
    let message = "MSH|^~\\&|||||||ORU^R01|7|P|2.5\rPID|1||3150||||||||||(617)555-0142\r\
        OBX|1|NM|1^Answer||5550142\r";
    assert!(!text(&built_in("hipaa-safe-harbor"), message).contains("0142"));
}

#[test]
fn a_reference_range_keeps_its_components() {
    let message = "MSH|^~\\&|||||||ORU^R01|7|P|2.5\rOBX|1|NM|1^Haemoglobin||12|g/dL|>^11.0\r";
    let out = text(&built_in("hipaa-safe-harbor"), message);
    assert!(out.contains("|12|g/dL|>^11.0"), "{out}");
}
