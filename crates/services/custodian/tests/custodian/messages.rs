//! Messages of HL7 v2 as a source. Only those of consenting patients are released, they are opened
//! for an auditor, and false releases are detected.

use std::collections::BTreeSet;

use medveil_custodian::audit::Fault;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::*;

use crate::challenge::*;
use crate::cheat::{edited, records_of, replace};
use crate::images::passes;
use crate::world::*;

const RULES: &str = r#"
[[rule]]
match = { kind = "patient-id" }
action = "pseudonymize"

[[rule]]
match = { hl7 = "PID-8" }
action = "keep"

[[rule]]
match = { hl7 = "OBX-5" }
action = { laplace = { epsilon = 1.0, lower = 0.0, upper = 40.0, decimals = 1 } }
"#;

fn message(number: u8) -> String {
    format!(
        "MSH|^~\\&|LAB|H|||20240105||ORU^R01|{number}|P|2.5\rPID|1||{}^^^H^PI||王某\
         |||F\rOBX|1|NM|1554-5^^LN||7.{number}\r",
        patient(number)
    )
}

pub fn batch(patients: u8) -> String {
    format!("BHS|^~\\&|LAB\r{}BTS|{patients}\r", (1..=patients).map(message).collect::<String>())
}

pub fn feed(text: String, order: &str) -> World {
    let head = "[plan]\nname = \"feed\"\nversion = 1\nrelease-model = \"controlled\"\n";
    World::new(1).holding([("lab.hl7".to_owned(), text)], &format!("{head}{order}\n{RULES}"))
}

#[test]
fn messages_of_those_who_consent_leave_their_batch_and_are_audited() {
    let framed = (1..=30).map(|number| format!("\x0b{}\x1c\r", message(number)));
    for (text, order) in [(batch(30), ""), (framed.collect(), "order = \"random\"")] {
        let world = feed(text, order).consenting((1..=30).filter(|number| number % 6 != 3));
        let request = world.granted();
        assert_eq!(world.keeper().turn().unwrap().ended.last().unwrap().3, "done");
        let figures = world.posted(request).unwrap().value.figures;
        assert_eq!((figures.patients, figures.records, figures.epsilon), (25, 25, 1_000_000));
        let messages = |version| -> BTreeSet<String> {
            let all = records_of(&world.release_folder(request, version), "lab.hl7").into_iter();
            all.map(|message| String::from_utf8(message).unwrap()).collect()
        };
        let before = messages(1);
        for gone in ["P00", "王某", "BHS", "BTS"] {
            assert!(before.iter().all(|message| !message.contains(gone)), "{gone}");
        }
        let checked = passes(&world, request, 150).checked;
        assert!(checked.outside > 2 && checked.run_again > 20, "{checked:?}");
        // Patients who stay in the release keep their noise.
        world.withdraw(7);
        world.keeper().turn().unwrap();
        assert!(messages(2).len() == 24 && messages(2).is_subset(&before));
        passes(&world, request, 50);
    }
}

#[test]
fn messages_after_the_last_are_added_and_a_longer_last_one_is_changed() {
    let world = feed(message(1), "");
    world.chain().adopt_newest_rules();
    let count = || world.chain().latest::<Dataset>(&world.dataset).unwrap().value.fingerprint.count;
    let (file, two) = (world.home.path().join("data/lab.hl7"), message(1) + &message(2));
    world.keeper().turn().unwrap();
    std::fs::write(&file, &two).unwrap();
    world.keeper().turn().unwrap();
    assert_eq!(count(), 2);
    std::fs::write(&file, two + "OBX|2|NM|1554-5^^LN||9\r").unwrap();
    world.keeper().turn().unwrap();
    assert_eq!(crate::exports::changes(&world), "changed 1");
}

#[test]
fn messages_of_several_patients_and_batches_that_are_not_whole_are_not_registered() {
    for (text, said) in [
        (message(1) + &message(2) + "PID|2||P0003\r", "lab.hl7: message 2: a message of several"),
        (batch(3).replace("BTS|3", "BTS|4"), "BTS-1 counts 4 messages"),
    ] {
        let world = feed(text, "");
        assert_eq!(world.keeper().turn().unwrap().faulty[0].1, "custodian.source");
        assert!(world.chain().latest::<Dataset>(&world.dataset).is_none());
        let fault = world.keeper().store().source(Slug::new(LABEL).unwrap()).unwrap();
        let fault = fault.unwrap().1.unwrap();
        assert!(fault.contains(said) && !fault.contains("P00"), "{fault}");
    }
}

#[test]
fn messages_with_a_raw_name_or_other_noise_are_caught() {
    for (from, to, verdict, place) in [
        (r#"||""|||F"#, "||王某|||F", Verdict::UnmaskedField, "PID-5"),
        ("\rMSH", "1\rMSH", Verdict::ForeignNoise, "OBX-5"),
    ] {
        let (world, request) = edited(feed(batch(20), "").consenting(1..=20), move |release, _| {
            replace(&release.join("lab.hl7"), from.as_bytes(), to.as_bytes());
        });
        let found = caught(&world, request, 20, verdict, Fault::Value);
        assert_eq!(found.findings[0].column.as_deref(), Some(place));
    }
}
