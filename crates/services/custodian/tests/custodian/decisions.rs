//! The decisions of a release in an audit: they are bound before the draw, and opened by rows.

use std::collections::BTreeSet;

use medveil_custodian::audit::{AuditError, Fault, judge};
use medveil_custodian::openings::{Fate, Openings};
use medveil_decisions::{Decision, Decisions, DecisionsError, Withheld};
use medveil_deid_core::receipt::Receipt;
use medveil_deid_core::study::{MasterKey, Study};
use medveil_ledger::RequestId;
use medveil_ledger::state::challenge::Verdict;
use serde_json::{Value, json};

use crate::challenge::*;
use crate::cheat::{Output, cheated, cheated_as};
use crate::committed::Committed;
use crate::disclosure::readable;
use crate::world::*;

const ENGINES: [&str; 3] = ["medveil-0-4-0", "medveil-9-9-9", "unheard-of"];

fn hospital(has_newest_rules: bool) -> World {
    let world = World::new(20).consenting(1..=20);
    if has_newest_rules {
        world.chain().adopt_newest_rules();
    }
    world
}

/// A release that commits to no decisions, as one of Medveil 0.4. Its pseudonyms are today's,
/// so it is honest only under a name that implies no earlier rules.
fn without_decisions(
    world: World,
    engine: &'static str,
    cheat: fn(&mut Output, &mut Value),
) -> (World, RequestId) {
    cheated_as(Some(engine), world, "visits.csv", move |output, private| {
        output.decisions = None;
        cheat(output, private);
    })
}

fn edit_stages(output: &mut Output, _: &mut Value) {
    for line in output.lines.iter_mut().skip(1).step_by(3) {
        *line = line.replace(",IV,", ",I,").replace(",III,", ",I,");
    }
}

#[test]
fn missing_decisions_convict_under_rules_6_whichever_engine_is_named() {
    for engine in ENGINES {
        let (world, request) = without_decisions(hospital(true), engine, |_, _| {});
        caught(&world, request, 5, Verdict::OtherPlan, Fault::Decisions);
    }
}

#[test]
fn a_release_from_before_rules_6_passes_without_decisions_also_after_the_vote() {
    let (world, request) = without_decisions(hospital(false), ENGINES[1], |_, _| {});
    world.chain().adopt_newest_rules();
    let found = audited(&world, request, 60);
    assert_eq!(found.findings, []);
    assert!(found.checked.run_again > 30, "{:?}", found.checked);
}

#[test]
fn no_engine_name_excuses_an_edited_value() {
    for engine in ENGINES {
        let (world, request) = cheated_as(Some(engine), hospital(false), "visits.csv", edit_stages);
        caught(&world, request, 100, Verdict::AlteredValue, Fault::Value);
    }
}

#[test]
fn a_restored_name_convicts_a_release_from_before_rules_6() {
    let (world, request) = without_decisions(hospital(false), ENGINES[2], |output, _| {
        for (row, line) in output.lines.iter_mut().skip(1).enumerate() {
            let name = format!("王某{:02}", row / 2 + 1);
            let mut cells: Vec<&str> = line.split(',').collect();
            cells[1] = &name;
            *line = cells.join(",");
        }
    });
    caught(&world, request, 10, Verdict::UnmaskedField, Fault::Value);
}

#[test]
fn only_a_release_without_decisions_gets_no_verdict_where_the_rules_may_have_changed() {
    fn amend(_: &mut Output, private: &mut Value) {
        let unknown = json!([[{ "name": "unknown", "remove": true }, []]]);
        private["amendments"] = json!({ "visits.csv": { "columns": unknown, "outliving": [] } });
    }

    for change in [amend, edit_stages] {
        let (world, request) = without_decisions(hospital(false), ENGINES[1], change);
        let id = challenge(&world, request, 100);
        world.keeper().turn().unwrap();
        let found = judge(&world.book, id, &sealed(&world, id), &secret(), world.home.path());
        assert!(matches!(found, Err(AuditError::OtherRules { .. })), "{found:?}");
    }

    let (world, request) = cheated_as(Some(ENGINES[0]), hospital(false), "visits.csv", amend);
    caught(&world, request, 5, Verdict::OtherPlan, Fault::Plan);
}

#[test]
fn decisions_that_are_made_up_after_the_draw_convict() {
    let (world, request) = released(20);
    let id = challenge(&world, request, 20);
    let committed = Committed::new(&world, request);
    let mut entries = committed.read("visits.csv");
    entries.records.insert(3, vec![Decision::Withheld(Withheld::Suppressed)]);
    committed.replace("visits.csv", &entries);

    world.keeper().turn().unwrap();
    let found = verdict(&world, id);
    assert_eq!(
        (found.verdict, found.findings[0].fault),
        (Verdict::ForeignNoise, Fault::Commitment)
    );
}

#[test]
fn a_decision_does_not_excuse_a_row_that_the_plan_keeps() {
    for reason in [Withheld::Rule, Withheld::Empty, Withheld::Withdrawn, Withheld::Suppressed] {
        let (world, request) = cheated(hospital(true), "visits.csv", move |output, private| {
            output.lines.truncate(31);
            private["dropped"]["visits.csv"] = (30..40).collect();
            let records = &mut output.decisions.as_mut().unwrap().records;
            records.extend((30..40).map(|record| (record, vec![Decision::Withheld(reason)])));
        });
        caught(&world, request, 60, Verdict::DroppedRows, Fault::LeftOut);
    }
}

#[test]
fn an_answer_discloses_no_decision_of_another_row() {
    let (world, request) = cheated(hospital(true), "visits.csv", |output, _| {
        let records = &mut output.decisions.as_mut().unwrap().records;
        for record in 0..40 {
            let mark = Decision::ReleasedAs(format!("decided-{record}."));
            records.entry(record).or_default().push(mark);
        }
    });
    // The rows of these patients may be drawn, but stay at the hospital.
    (1..=5).for_each(|number| world.withdraw(number));
    let id = challenge(&world, request, 12);
    world.keeper().turn().unwrap();

    let openings = Openings::open(&sealed(&world, id), id, &secret()).unwrap();
    let rows = openings.rows.iter().chain(openings.made_of.iter().flatten());
    let rows = rows.filter(|row| row.fate != Fate::Outside && !row.raw.record.is_empty());
    let opened = BTreeSet::from_iter(rows.map(|row| row.row));
    let answer = readable(&world, id);
    let answer = String::from_utf8_lossy(&answer);
    let disclosed = (0..40).filter(|record| answer.contains(&format!("decided-{record}.")));
    assert_eq!(BTreeSet::from_iter(disclosed), opened);
    assert!(opened.first().is_some_and(|row| *row >= 10), "{opened:?}");
}

#[test]
fn neither_the_recipient_nor_the_auditor_can_read_the_stored_decisions() {
    let (world, request) = released(20);
    let delivered = world.safe.kept.borrow().values().next().unwrap().clone();
    assert!(delivered.contains_key("visits.csv"));
    assert!(!delivered.contains_key(medveil_decisions::FILE_NAME));

    let id = challenge(&world, request, 5);
    world.keeper().turn().unwrap();
    let openings = Openings::open(&sealed(&world, id), id, &secret()).unwrap();
    let receipt = Receipt::parse(str::from_utf8(&delivered["receipt.json"]).unwrap()).unwrap();
    let key = MasterKey::from_bytes(openings.key);
    let study = Study::new(&key, &openings.release.to_string(), receipt.suite, Some(openings.seed));
    let file =
        std::fs::read(world.owners_folder(request, 1).with_file_name("1.decisions")).unwrap();
    let opened = Decisions::open(file.as_slice(), &study, &receipt.decisions_root.unwrap().0);
    assert!(matches!(opened, Err(DecisionsError::Altered)));
}
