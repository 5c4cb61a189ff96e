//! An application lists its variables with their precisions, and gets them or the ways out.

use std::fs;

use medveil_custodian::delivery::Obstacle;
use medveil_custodian::selection::{Feasibility, Selection};
use medveil_deid_core::plan::builtin;
use medveil_ledger::state::{Record as _, trail::TrailEntry};
use medveil_ledger::{Canonical as _, ObjectRef, RequestId, Versioned};

use crate::challenge::audited;
use crate::dictionaries::PLAN;
use crate::selections::{count, document, submit};
use crate::variables::long;
use crate::world::*;

/// Two of its 60 patients have each age from 30 to 59.
fn hospital(plan: &str) -> World {
    let mut patients = "patient_id,sex,age,ethnicity\n".to_owned();
    let mut visits = "patient_id,visit_date,diagnosis_code,glucose\n".to_owned();
    for n in 0..60 {
        let (id, at) = (patient(n + 1), usize::from(n));
        let (sex, group) = (["female", "male"][at % 2], ["Han", "Hui", "Han", "Miao"][at % 4]);
        patients += &format!("{id},{sex},{},{group}\n", 30 + n / 2);
        visits += &format!("{id},2020-05-{:02},I10,5.{}\n", 1 + at * 11 % 28, at * 7 % 10);
    }
    let files = [("patients.csv".into(), patients), ("visits.csv".into(), visits)];
    let world = World::new(1).holding(files, plan);
    world.chain().adopt_newest_rules();
    world.keeper().turn().unwrap();
    world
}

fn research_plan() -> &'static str {
    builtin::text("research-cohort").unwrap()
}

/// The request after its audit, or the code and the text that the applicant sees.
fn apply(world: &World, selection: &str) -> Result<RequestId, String> {
    let request = submit(world, selection);
    world.keeper().turn().unwrap();
    if world.posted(request).is_some() {
        assert_eq!(audited(world, request, 60).findings, []);
        return Ok(request);
    }
    let (release, object) = (world.release_id(request), ObjectRef::request(request));
    let chain = world.chain();
    let last = chain.latest::<TrailEntry>(&object).unwrap();
    let trail =
        (1..last.version).filter_map(|at| chain.state.get(&TrailEntry::version_key(&object, at)));
    let trail = trail.map(|bytes| Versioned::<TrailEntry>::decode(bytes).unwrap());
    let obstacle = Obstacle::decode(last.value.details, release, 1).unwrap();
    let text = obstacle.explain(trail.map(|entry| entry.value.details), (release, 1));
    Err(format!("{}: {}", obstacle.name, text.en))
}

/// The lines of a released table, without the patient.
fn table(world: &World, request: RequestId, file: &str) -> Vec<String> {
    let text = fs::read_to_string(world.release_folder(request, 1).join(file)).unwrap_or_default();
    text.lines().map(|line| line.split_once(',').unwrap().1.to_owned()).collect()
}

#[track_caller]
fn assert_refused(world: &World, selection: &str, expected: &str) {
    let text = apply(world, selection).unwrap_err();
    assert!(text.contains(expected), "{text}");
}

fn plan_with_true_months() -> String {
    research_plan().replace("rules = 6", "rules = 6, finest-calendar = 'month'")
}

#[test]
fn an_applicant_cannot_lift_a_shift_unless_the_plan_says_so() {
    let world = hospital(research_plan());
    assert_refused(&world, "calendar = 'day'\nothers = 'keep'", "the calendar `interval`");
}

#[test]
fn only_the_listed_variables_leave_at_their_precisions() {
    let world = hospital(&plan_with_true_months());
    let list = "calendar = 'month'
        [variables]
        age = '10 years'
        ethnicity = { groups = { Han = ['Han'] }, other = 'Minority' }
        visits.visit_date = 'default'";
    let request = apply(&world, list).unwrap();
    let patients = table(&world, request, "patients.csv");
    assert_eq!(patients[0], "age,ethnicity");
    assert_eq!(patients.iter().filter(|row| row.ends_with(",Minority")).count(), 30);
    let mut visits = table(&world, request, "visits.csv");
    visits.dedup();
    assert_eq!(visits, ["visit_date", "2020-05-15"]);
}

#[test]
fn a_conflict_reaches_the_applicant_with_a_way_out_that_works() {
    let world = hospital(research_plan());
    let text = apply(&world, "variables.age = '1 year'").unwrap_err();
    assert!(text.starts_with("custodian.selection_needs") && text.contains("query"), "{text}");
    let (before, _) = text.split_once("` for the age").expect(&text);
    let precision = before.rsplit_once('`').unwrap().1;
    let request = apply(&world, &format!("variables.age = '{precision}'")).unwrap();
    assert_eq!(table(&world, request, "patients.csv").len(), 61);
    assert!(table(&world, request, "visits.csv").is_empty());
}

#[test]
fn the_contracts_plan_caps_the_needs_and_a_count_names_the_variable() {
    let world = hospital(&PLAN.replace("rules = 6", "rules = 6, finest-calendar = 'season'"));
    assert_refused(&world, "calendar = 'day'\nothers = 'keep'", "the calendar `season`");
    assert_refused(&world, "variables.age = '5 years'", "take the age off the list");
    assert_refused(&world, "variables.height = 'exact'", "selection_mismatch");
    let answer = count(&world, "variables.age = '5 years'");
    assert!(matches!(answer, Feasibility::Refused(_, Some(name)) if name == "age"));
}

#[test]
fn precisions_cannot_be_collected_release_by_release() {
    let world = hospital(&plan_with_true_months());
    apply(&world, "variables.age = '10 years'").unwrap();
    assert_refused(&world, "variables.age = '7 years'", "selection_columns");
    assert_refused(&world, "calendar = 'month'\nvariables.visit_date = 'default'", "_columns");
}

#[test]
fn a_listed_item_or_field_leaves_without_its_neighbours() {
    let world = long("@,T5,44.4,\n").hospital();
    world.keeper().turn().unwrap();
    let request = apply(&world, "variables = { tests = 'exact', arm = 'default' }").unwrap();
    let text = table(&world, request, "facts.csv").join("\n");
    assert!(text.contains("T1,7.01") && text.contains("left"), "{text}");
    assert!(!["T9", "T7", "44.4", "carrier", "2025"].iter().any(|it| text.contains(it)), "{text}");
}

#[test]
fn an_empty_or_misspelt_list_is_no_selection() {
    for text in ["[variables]", "calendar = 'month'", "others = 'keep'", "variables.age = 'old'"] {
        assert!(Selection::new(document(text)).is_err(), "{text}");
    }
}
