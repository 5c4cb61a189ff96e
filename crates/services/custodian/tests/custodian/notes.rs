//! Notes in a release, and the list of the staff that they are searched for.

use std::fs;

use medveil_custodian::audit::Fault;
use medveil_deid_core::receipt::Receipt;
use medveil_ledger::RequestId;
use medveil_ledger::state::challenge::Verdict;

use crate::challenge::audited;
use crate::cheat::edited;
use crate::images::passes;
use crate::world::*;

const PLAN: &str = r#"
[plan]
name = "notes"
version = 1
release-model = "controlled"

[[rule]]
match = { kind = "patient-id" }
action = "pseudonymize"

[[rule]]
match = { hl7 = "NTE-3" }
action = "clean-text"
"#;

/// Only a list tells that these words are names.
const NOTE: &str = "winter bell agreed, and so did may field. Call 13812345678.";

fn ward(list: Option<&str>) -> World {
    let message = |number| {
        let head = format!("MSH|^~\\&|LAB|H|||20240105||ORU^R01|{number}|P|2.5");
        format!("{head}\rPID|1||{}^^^H^PI\rNTE|1||{NOTE}\r", patient(number))
    };
    let files = [("lab.hl7".to_owned(), (1..=20).map(message).collect())];
    let mut world = World::new(1).holding(files, PLAN);
    world.known = Some("staff.txt".into());
    list.into_iter().for_each(|list| write_list(&world, list));
    world.consenting(1..=20)
}

fn write_list(world: &World, list: &str) {
    fs::write(world.home.path().join("staff.txt"), list).unwrap();
}

fn released(world: &World, request: RequestId, version: u64, name: &str) -> String {
    fs::read_to_string(world.release_folder(request, version).join(name)).unwrap()
}

#[test]
fn notes_lose_the_listed_staff_and_pass_an_audit_after_the_list_has_changed() {
    let world = ward(Some("Winter Bell\n"));
    let request = world.granted();
    world.keeper().turn().unwrap();
    let first = released(&world, request, 1, "lab.hl7");
    assert!(!first.contains("winter") && !first.contains("138123") && first.contains("may field"));
    let commitment = |version| {
        let receipt = released(&world, request, version, "receipt.json");
        assert!(!receipt.contains("Winter"));
        Receipt::parse(&receipt).unwrap().known_commitment.unwrap()
    };
    let before = commitment(1);
    write_list(&world, "Winter Bell\nMay Field\n");
    assert!(passes(&world, request, 20).checked.run_again > 5);
    // The next version takes the list as it is now.
    world.withdraw(7);
    world.keeper().turn().unwrap();
    assert!(!released(&world, request, 2, "lab.hl7").contains("field"));
    assert_ne!(commitment(2), before);
    passes(&world, request, 20);
}

#[test]
fn a_list_that_is_missing_or_empty_is_waited_for() {
    for list in [None, Some("\n")] {
        let world = ward(list);
        let request = world.granted();
        assert_eq!(crate::refusals::refused(&world, request), "custodian.known_list");
        write_list(&world, "Winter Bell\n");
        world.keeper().turn().unwrap();
        assert!(!released(&world, request, 1, "lab.hl7").contains("winter"));
    }
}

#[test]
fn an_auditor_who_is_shown_another_list_or_none_finds_it_out() {
    for shown in [Some("May Field\nWinter Bell\n"), None] {
        let (world, request) =
            edited(ward(Some("Winter Bell\n")), move |_, private| private["known"] = shown.into());
        let found = audited(&world, request, 10);
        assert_ne!(found.verdict, Verdict::Passed);
        assert!(found.findings.iter().any(|it| it.fault == Fault::Commitment), "{found:?}");
    }
}
