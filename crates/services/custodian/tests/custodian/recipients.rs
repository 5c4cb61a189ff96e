//! Several projects of one recipient: their common labels, and its account.

use std::collections::BTreeMap;

use medveil_custodian::project::Note;
use medveil_custodian::recipient_accounts::recipient_accounts;
use medveil_deid_core::plan::builtin;
use medveil_ledger::action::{DestructionAttest, RequestCancel};
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::terms::{ConsentMode, Terms};
use medveil_ledger::{ObjectRef, RequestId};
use medveil_protocol::{Disclosed, RecipientAccount};

use crate::challenge::audited;
use crate::common::{key, organisation};
use crate::projects::{order, write_source};
use crate::restores::{lose_folder, lose_private_parts};
use crate::world::*;

pub fn export(patients: impl Iterator<Item = u8>) -> String {
    let row = |number: u8| {
        // Those from 101 are older than all others.
        let first = if number > 100 { 1936 } else { 1950 };
        let year = first + u32::from(number).pow(2) % if number > 100 { 5 } else { 47 };
        format!(
            "{},{},{year}-03-01,{number}.5\n",
            patient(number),
            ["F", "M"][usize::from(number % 2)]
        )
    };
    format!("patient_id,sex,birth_date,glucose\n{}", String::from_iter(patients.map(row)))
}

/// A hospital with the patients up to `last`.
pub fn hospital(last: u8, has_consented: fn(&u8) -> bool) -> World {
    hospital_with("research-cohort", last, has_consented)
}

fn hospital_with(plan: &str, last: u8, has_consented: fn(&u8) -> bool) -> World {
    let files = [("visits.csv".to_owned(), export(1..=last))];
    let world = World::new(1).holding(files, builtin::text(plan).unwrap());
    let world = world.consenting((1..=160).filter(has_consented));
    world.chain().adopt_newest_rules();
    world.keeper().turn().unwrap();
    world
}

pub fn everybody(terms: &mut Terms) {
    terms.consent = ConsentMode::OptOut;
}

/// The labels of each patient, by their exact result.
fn labels(world: &World, project: RequestId, delivery: u64) -> BTreeMap<String, Vec<String>> {
    let rows = world.released(project, delivery).into_iter();
    rows.map(|row| (row[3].clone(), row[1..3].to_vec())).collect()
}

fn smallest_class(labels: &BTreeMap<String, Vec<String>>) -> usize {
    let size = |own| labels.values().filter(|other| *other == own).count();
    labels.values().map(size).min().unwrap()
}

fn account(world: &World, projects: &[RequestId]) -> RecipientAccount {
    let found =
        recipient_accounts(world.settings(), &world.book, organisation("hospital-1"), projects);
    <[_; 1]>::try_from(found.unwrap()).map(|[account]| account).unwrap()
}

#[test]
fn a_second_project_keeps_the_labels_of_the_first_or_is_refused() {
    let world = hospital(60, |number| number % 3 == 0);
    let first = world.request("first", everybody);
    world.keeper().turn().unwrap();

    write_source(&world, &export(1..=100));
    world.keeper().turn().unwrap();
    let second = world.request("second", everybody);
    world.keeper().turn().unwrap();
    let (before, after) = (labels(&world, first, 1), labels(&world, second, 1));
    assert!(after.len() == 100 && before.iter().all(|(patient, own)| after[patient] == *own));
    assert_eq!(audited(&world, second, 100).verdict, Verdict::Passed);

    // Only a third of the patients have consented, so this cohort cuts across the groups.
    let third = world.request("third", |_| {});
    let turn = world.keeper().turn().unwrap();
    assert!(world.posted(third).is_none());
    assert_eq!(turn.ended.last().unwrap().3, "custodian.other_project");

    let account = account(&world, &[third, second, first]);
    let listed = account.disclosures.iter().map(|own| match own.content {
        Disclosed::Records { patients, .. } => (own.request, patients),
        other => panic!("{other:?}"),
    });
    assert_eq!(Vec::from_iter(listed), [(first, 60), (second, 100)]);
    let highest = account.disclosures.iter().map(|own| own.content.held_risk()).max();
    assert_eq!(Some(account.risk_ppm), highest);
}

#[test]
fn a_narrower_project_gets_no_class_below_k_from_the_first_or_from_its_newcomers() {
    let world =
        hospital(60, |number| *number <= 100 && number % 3 > 0 || (101..=124).contains(number));
    let first = world.request("first", everybody);
    world.keeper().turn().unwrap();
    write_source(&world, &export(1..=100));
    world.keeper().turn().unwrap();
    order(&world, first);
    world.keeper().turn().unwrap();

    let second = world.request("second", |_| {});
    world.keeper().turn().unwrap();
    let (all, some) = (labels(&world, first, 2), labels(&world, second, 1));
    assert!(some.len() == 67 && some.iter().all(|(patient, own)| all[patient] == *own));
    assert!(smallest_class(&some) >= 5);

    // The first project groups sixty newcomers, and the second would get a few of each group.
    write_source(&world, &export(1..=160));
    world.keeper().turn().unwrap();
    order(&world, first);
    world.keeper().turn().unwrap();
    assert_eq!(labels(&world, first, 3).len(), 160);
    order(&world, second);
    world.keeper().turn().unwrap();
    assert_eq!(labels(&world, second, 2), some);
    let note = Note::read(&world.release_folder(second, 2)).unwrap();
    assert_eq!(note.held_back.as_deref(), Some("custodian.other_project"));
}

/// Makes a request, and returns it with the reason for which it has failed.
pub fn attempt(world: &World, label: &str, terms: fn(&mut Terms)) -> (RequestId, Option<String>) {
    let project = world.request(label, terms);
    let turn = world.keeper().turn().unwrap();
    let failure = world.posted(project).is_none().then(|| turn.ended.last().unwrap().3.to_string());
    (project, failure)
}

#[test]
fn a_plan_that_recodes_afresh_gives_no_patient_twice_until_the_first_copy_is_destroyed() {
    let world = hospital_with("gbt-37964-controlled", 100, |_| false);
    let (first, _) = attempt(&world, "first", everybody);
    assert_eq!(attempt(&world, "second", everybody).1.unwrap(), "custodian.other_project");

    world.chain().apply_action(&key(RESEARCHER), RequestCancel { request: first });
    world.keeper().turn().unwrap();
    let object = ObjectRef::release(world.release_id(first));
    world.chain().apply_action(&key(RESEARCHER), DestructionAttest { object });
    let (third, failure) = attempt(&world, "third", everybody);
    assert_eq!(failure, None);
    assert!(account(&world, &[first, third]).risk_ppm.is_some());
}

#[test]
fn projects_with_other_patients_have_one_risk_and_never_come_to_share_any() {
    let world = hospital_with("gbt-37964-controlled", 60, |number| *number > 100);
    let (first, _) = attempt(&world, "first", everybody);
    write_source(&world, &export((1..=60).chain(101..=160)));
    world.keeper().turn().unwrap();
    let (second, failure) = attempt(&world, "second", |_| {});
    assert_eq!(failure, None);
    assert!(account(&world, &[first, second]).risk_ppm.is_some());

    order(&world, first);
    world.keeper().turn().unwrap();
    let note = Note::read(&world.release_folder(first, 2)).unwrap();
    assert_eq!(note.held_back.as_deref(), Some("custodian.other_project"));

    world.withdraw(101);
    world.keeper().turn().unwrap();
    assert_eq!(world.posted(second).unwrap().value.figures.patients, 59);
}

#[test]
fn a_restored_node_keeps_the_labels_of_another_project_or_gives_none() {
    for has_private_parts in [true, false] {
        let world = hospital(100, |_| false);
        let (first, _) = attempt(&world, "first", everybody);
        let before = labels(&world, first, 1);
        if !has_private_parts {
            lose_private_parts(&world);
        }
        lose_folder(&world);
        world.keeper().turn().unwrap();

        match attempt(&world, "second", everybody) {
            (second, None) => assert_eq!(labels(&world, second, 1), before),
            (_, Some(reason)) => {
                assert_eq!((&*reason, has_private_parts), ("custodian.other_project", false));
            }
        }
    }
}

#[test]
fn the_account_states_no_combined_risk_for_projects_that_recode_nothing() {
    let row = |number: u8| format!("{},{}\n", patient(number), ["F", "M"][usize::from(number % 2)]);
    let rows = String::from_iter((1..=100).map(row));
    let files = [("visits.csv".to_owned(), format!("patient_id,sex\n{rows}"))];
    let world = World::new(1).holding(files, builtin::text("hipaa-limited-data-set").unwrap());
    world.chain().adopt_newest_rules();
    world.keeper().turn().unwrap();
    let projects = ["first", "second"].map(|label| attempt(&world, label, everybody).0);
    assert!(account(&world, &projects[..1]).risk_ppm.is_some());
    let both = account(&world, &projects);
    assert_eq!((both.disclosures.len(), both.risk_ppm), (2, None));
}
