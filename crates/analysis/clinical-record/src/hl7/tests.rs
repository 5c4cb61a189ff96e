//! Orders and cultures over several messages.

use crate::Standing::{Current, Past, Paused, Planned, Uncertain, Unstated, Void};
use crate::tests::{chart_from, from_messages};
use crate::{Doubt, Entry, Section, Warning};

const ORDER: &str = "ORC|NW|7|||||^QD\rRXO|L^Lithium|400||mg";

/// The entries of a section, from a message on each day of May 2026.
fn entries(section: Section, bodies: &[&str]) -> Vec<Entry> {
    let messages = (10..).zip(bodies).map(|(day, body)| {
        format!("MSH|^~\\&|HIS||||202605{day}0800||ORM^O01|{day}|P|2.5\rPID|||1\r{body}\r")
    });
    let chart = chart_from(from_messages(&Vec::from_iter(messages))).into_iter();
    chart.map(|placed| placed.entry).filter(|entry| entry.section == section).collect()
}

fn has_detail(entry: &Entry, text: &str) -> bool {
    entry.details.iter().any(|detail| detail.value.en == text)
}

#[test]
fn an_order_follows_the_controls_that_have_only_its_number() {
    let dialogues = [
        ("OK|7", Current),
        ("DC|7", Past),
        ("OK|7|F OD||F", Past),
        ("SC|7|||DC", Past),
        ("DC|7 OK|7 RL|7", Past),
        ("DC|7 UD|7", Current),
        ("DC|7|||||||||||||20260701", Current),
        ("HD|7", Paused),
        ("HD|7 RL|7", Current),
        ("CA|7", Void),
        ("Z9|7", Uncertain),
        ("XO|7", Uncertain),
    ];
    for (controls, standing) in dialogues {
        let later = Vec::from_iter(controls.split(' ').map(|control| format!("ORC|{control}")));
        let bodies = Vec::from_iter([ORDER].into_iter().chain(later.iter().map(String::as_str)));
        let drugs = entries(Section::Medications, &bodies);
        assert_eq!(Vec::from_iter(drugs.iter().map(Entry::standing)), [standing], "{controls}");
        assert_eq!(drugs[0].doses[0].instruction.en, "400 mg, QD");
    }
}

#[test]
fn a_change_replaces_the_dose_and_a_repeated_order_revives_nothing() {
    let drugs = entries(Section::Medications, &[ORDER, "ORC|XO|7\rRXO|L^Lithium|200||mg"]);
    let doses = drugs.iter().map(|drug| (drug.doses[0].instruction.en.as_str(), drug.standing()));
    assert_eq!(Vec::from_iter(doses), [("200 mg, QD", Current), ("400 mg, QD", Past)]);
    let drugs = entries(Section::Medications, &[ORDER, "ORC|DC|7", ORDER]);
    assert!(drugs.iter().all(|drug| drug.standing() >= Past));
}

#[test]
fn timing_decides_whether_an_order_runs_now() {
    let timings = [
        ("^BID^D5", Past),
        ("^BID^W8", Current),
        ("^Once", Past),
        ("^BID^X6", Unstated),
        ("^BID^^20260801", Planned),
        ("\rTQ1|1||BID|||5^d", Past),
        ("\rTQ1|1||BID|||||20260520", Past),
    ];
    for (timing, standing) in timings {
        let drugs = entries(Section::Medications, &[&ORDER.replace("^QD", timing)]);
        assert_eq!(drugs[0].standing(), standing, "{timing}");
    }
}

#[test]
fn a_stop_without_its_order_is_shown_and_stops_no_other() {
    let drugs = entries(Section::Medications, &[ORDER, "ORC|DC|8\rNTE|||tremor"]);
    assert_eq!([drugs[0].standing(), drugs[1].standing()], [Uncertain, Current]);
    assert!(drugs[0].warnings.contains(&Warning::Doubt(Doubt::MissingOrder)));
    assert!(has_detail(&drugs[0], "tremor"));
}

#[test]
fn a_susceptibility_has_the_organism_specimen_and_fate_of_its_culture() {
    let culture = "OBR|1||C|^Culture|||20260501||||||||Bile\r\
                   OBX|1|CE|O|1|^Proteus||||||F\rOBX|2|CE|O|2|^Serratia||||||F";
    let panel = "OBR|1||S|^MIC|||20260501|||||||||||||||||||O^1|||^C\rOBX|1|NM|AMK||64||||||F";
    for (last, standing) in [("ORC|SC||C", Current), ("ORC|OC||C", Void)] {
        let results = entries(Section::Results, &[culture, panel, last]);
        let result = results.iter().find(|entry| entry.concept.name() == "AMK").unwrap();
        assert!(has_detail(result, "Proteus") && has_detail(result, "Bile"));
        assert_eq!(result.standing(), standing);
    }
}

#[test]
fn a_number_that_a_drug_and_a_test_share_cancels_neither() {
    let bodies = [ORDER, "OBR|1|7||^Panel\rOBX|1|NM|Li||1.9||||||F", "ORC|CA|7"];
    assert_eq!(entries(Section::Medications, &bodies)[0].standing(), Uncertain);
    assert_eq!(entries(Section::Results, &bodies)[0].standing(), Current);
}

#[test]
fn a_change_counts_unless_it_is_refused() {
    for (answers, old, new) in [
        (&["ORC|XR|7"][..], Past, Current),
        (&["ORC|UX|7"], Current, Void),
        (&["ORC|UX|7\rRXO|L^Lithium|900||mg"], Current, Void),
        (&["ORC|UX|7", "ORC|DC|7"], Past, Void),
    ] {
        let bodies = [&[ORDER, "ORC|XO|7\rRXO|L^Lithium|900||mg"], answers].concat();
        for drug in entries(Section::Medications, &bodies) {
            let is_old = drug.doses[0].instruction.en.starts_with("400");
            assert_eq!(drug.standing(), if is_old { old } else { new }, "{answers:?}");
        }
    }
    assert_eq!(entries(Section::Medications, &[ORDER, "ORC|UX|7"])[0].standing(), Uncertain);
}

#[test]
fn an_infusion_keeps_all_its_ingredients_when_it_is_encoded() {
    let order = "ORC|NW|7\rRXO|^Drip\rRXC|B|^Saline|1|L\rRXC|A|^KCl|20|mmol";
    let drugs = entries(Section::Medications, &[order, "ORC|OK|7\rRXE||^Drip"]);
    assert!(drugs.iter().all(|it| has_detail(it, "Saline 1 L") && has_detail(it, "KCl 20 mmol")));
}

#[test]
fn an_allergy_names_the_allergen_of_its_panel() {
    let test = "OBR|1||T|^Latex skin test\rOBX|1|ST|^Reading||positive||||||F";
    assert_eq!(entries(Section::Allergies, &[test])[0].concept.name(), "Reading (Latex skin test)");
}

#[test]
fn a_result_needs_its_report_unless_its_message_has_none_by_design() {
    for (kind, standing) in [("ORU^R01", Uncertain), ("ADT^A01", Current)] {
        let message = format!("MSH|^~\\&|LAB||||20260501||{kind}\rOBX|1|NM|^Weight||70||||||F\r");
        assert_eq!(chart_from(from_messages(&[message]))[0].entry.standing(), standing);
    }
}
