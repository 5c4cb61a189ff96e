//! A number has an issuer, and a consent admits only the person who gave it.

use std::collections::BTreeSet;
use std::fs;

use medveil_custodian::persons::{Declaration, Found, Numbering, Survey};
use medveil_custodian::register::{HoldCause, View};
use medveil_custodian::source_check::{accept, check_numbers, registration};
use medveil_custodian::*;
use medveil_ledger::state::register::Register;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::{RequestId, Slug};

use crate::challenge::audited;
use crate::latest_refusal::{access_after_turns, causes, record, release, row};
use crate::persons::{PEOPLE, person_row};
use crate::restores::deny;
use crate::world::*;

const PLAN: &str = r#"
    plan = { name = "labs", version = 1, release-model = "controlled", subject = "patient_id" }
    rule = [
        { match = { column = "patient_id" }, action = "pseudonymize" },
        { match = { column = "glucose" }, action = "keep" },
    ]
"#;

/// A hospital whose requested dataset has twenty patients, each with the `cells` of a number.
fn hospital(header: &str, cells: impl Fn(u8) -> String) -> World {
    let world = World::new(0).holding([("visits.csv".to_owned(), visits(header, cells))], PLAN);
    world.chain().adopt_newest_rules();
    world
}

fn visits(header: &str, cells: impl Fn(u8) -> String) -> String {
    let rows = (1..=20).map(|number| format!("{},{number}.5\n", cells(number).trim_end()));
    format!("{},glucose\n{}", header.trim_end(), String::from_iter(rows))
}

/// Adds a second dataset, in which person `n` has the id `id(n)`. Only it states its issuer.
fn admit(world: &World, id: impl Fn(u8) -> String) {
    declare(world, "");
    let rows = (1..=20).map(|person| person_row(&id(person), person, person));
    world.write_admissions("people.csv", &format!("{PEOPLE}{}", String::from_iter(rows)));
}

fn declare(world: &World, text: &str) {
    let file = Declaration::file(&world.settings().plans, Slug::new(LABEL).unwrap());
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, text).unwrap();
}

fn consent(world: &World, ids: impl IntoIterator<Item = String>) {
    record(world, &String::from_iter(ids.into_iter().map(|id| row(&id, "consent", 0))));
}

/// The rows of the latest delivery, by their number.
fn delivered(world: &World, request: RequestId) -> BTreeSet<u8> {
    let mut keeper = world.keeper();
    for _ in 0..2 {
        keeper.turn().unwrap();
    }
    let rows = world.released(request, world.posted(request).unwrap().version).into_iter();
    rows.map(|row| row[1].split_once('.').unwrap().0.parse().unwrap()).collect()
}

fn survey(world: &World) -> Survey {
    let settings = world.settings();
    let dataset = &settings.datasets[0];
    let declaration = Declaration::read(&settings.plans, dataset.label).unwrap();
    let (_, roster) = check_numbers(&settings, dataset, &declaration).unwrap();
    let owner = (world.book.chain(), world.book.organisation());
    Survey::new(&settings, owner, (dataset.label, &declaration, roster)).unwrap()
}

/// The requested dataset gives the number of each admitted person to the next one.
fn with_shifted_numbers() -> World {
    let world = hospital(PEOPLE, |number| person_row(&patient(number), number + 1, number + 1));
    admit(&world, patient);
    world
}

#[test]
fn a_consent_does_not_release_a_stranger_with_the_same_number() {
    let world = with_shifted_numbers();
    consent(&world, (1..=20).map(patient));
    let request = release(&world, ConsentMode::Required);
    assert_eq!(causes(&world, request), [HoldCause::SharedNumbers]);
    let shared = &survey(&world).shared[0];
    assert_eq!((shared.count, shared.numbering), (20, Numbering::Contradicted));
}

#[test]
fn with_its_own_issuer_a_dataset_has_its_own_consents_and_everybodys_refusals() {
    let world = with_shifted_numbers();
    declare(&world, "issuer = 'checkups'");
    consent(
        &world,
        (1..=20).map(patient).chain((1..=10).map(|n| format!("checkups:{}", patient(n)))),
    );
    record(&world, &row(&patient(4), "withdrawal", 0));
    let request = release(&world, ConsentMode::Required);
    assert_eq!(delivered(&world, request), [1, 2, 4, 5, 6, 7, 8, 9, 10].into());
    assert_eq!(audited(&world, request, 200).findings, []);
    let found = survey(&world);
    assert_eq!(
        (found.consents, found.refusals),
        (Found { found: 10, total: 30 }, Found { found: 1, total: 1 })
    );
}

#[test]
fn a_patient_whose_records_disagree_is_held_until_the_steward_has_looked() {
    let person = |number| if number == 7 { 77 } else { number };
    let world = hospital(PEOPLE, |n| person_row(&patient(n), person(n), person(n)));
    admit(&world, patient);
    consent(&world, (1..=20).map(patient));
    let request = release(&world, ConsentMode::Required);
    assert_eq!(causes(&world, request), [HoldCause::ConflictingRecords]);
    assert_eq!(survey(&world).shared[0].examples, [patient(7)]);
    let keeper = world.keeper();
    keeper.store().dismiss_holds(&[&keeper.store().holds().unwrap()[0]]).unwrap();
    assert_eq!(delivered(&world, request).len(), 20);
}

#[test]
fn a_declared_column_carries_consents_and_refusals_of_every_channel() {
    let mut world = hospital("patient_id,ref", |n| format!("{},{}", 21 - n, patient(n)));
    declare(&world, "issuer = 'warehouse'\ncolumns = { ref = 'hospital' }");
    consent(&world, (1..=10).map(patient));
    world = world.consenting([11, 12]);
    deny(&world, world.handles[&12], 12);
    record(&world, &row("p0003", "objection", 0));
    let request = release(&world, ConsentMode::Required);
    assert_eq!(delivered(&world, request), [1, 2, 4, 5, 6, 7, 8, 9, 10, 11].into());
    assert_eq!(audited(&world, request, 200).findings, []);

    // The consents leave with the declaration.
    declare(&world, "issuer = 'warehouse'");
    let posted = world.chain().latest::<Register>(&world.book.organisation()).unwrap();
    world.keeper().turn().unwrap();
    let latest = world.chain().latest::<Register>(&world.book.organisation()).unwrap();
    let count = |batch| {
        let view = View::open(&world.settings().folder, batch).unwrap();
        view.entry("warehouse:20").unwrap().0.decisions.len()
    };
    assert_eq!((count(&posted), count(&latest)), (1, 0));
}

#[test]
fn a_dataset_without_names_releases_nothing_under_opt_out_until_its_numbers_are_settled() {
    let world = hospital("patient_id", |number| format!("S{number:03}"));
    admit(&world, patient);
    record(&world, &row(&patient(3), "objection", 0));
    let request = release(&world, ConsentMode::OptOut);
    assert_eq!(causes(&world, request), [HoldCause::UnsearchableDataset]);
    assert_eq!(survey(&world).unsearchable, 1);
    world.keeper().store().confirm_duplicate("S003", &patient(3)).unwrap();
    assert_eq!(delivered(&world, request), (1..=20).filter(|number| *number != 3).collect());
}

#[test]
fn a_withdrawal_under_the_hospitals_number_holds_a_nameless_dataset_with_other_numbers() {
    let number = |number: u8| format!("S{number:03}");
    let world = hospital("patient_id", number);
    admit(&world, patient);
    consent(&world, (1..=20).map(number));
    record(&world, &row(&patient(3), "withdrawal", 0));
    let request = release(&world, ConsentMode::Required);
    assert_eq!(causes(&world, request), [HoldCause::UnsearchableDataset]);
    assert!(world.posted(request).is_none() && survey(&world).is_held);
    world.keeper().store().confirm_duplicate("S003", &patient(3)).unwrap();
    assert_eq!(delivered(&world, request), (1..=20).filter(|number| *number != 3).collect());
}

#[test]
fn a_withdrawal_under_a_nameless_datasets_number_holds_the_consented_release_of_a_named_one() {
    let world = hospital(PEOPLE, |number| person_row(&patient(number), number, number));
    declare(&world, "");
    world.write_admissions("people.csv", &visits("patient_id", |number| format!("S{number:03}")));
    consent(&world, (1..=20).map(patient));
    record(&world, &row("S003", "withdrawal", 0));
    let request = release(&world, ConsentMode::Required);
    assert_eq!(causes(&world, request), [HoldCause::UnsearchableDataset]);
    assert!(world.posted(request).is_none());
    world.keeper().store().confirm_duplicate(&patient(3), "S003").unwrap();
    assert_eq!(delivered(&world, request), (1..=20).filter(|number| *number != 3).collect());
}

#[test]
fn a_withdrawal_suspends_what_a_nameless_dataset_has_released() {
    let number = |number: u8| format!("S{number:03}");
    let world = hospital("patient_id", number);
    admit(&world, patient);
    consent(&world, (1..=20).map(number));
    let request = release(&world, ConsentMode::Required);
    assert_eq!(access_after_turns(&world, request, 1), Ok(()));
    record(&world, &row(&patient(3), "withdrawal", 0));
    assert!(access_after_turns(&world, request, 1).is_err());
}

#[test]
fn the_survey_names_the_patient_with_nothing_to_compare_and_knows_of_a_dismissal() {
    let cells = |n| if n == 7 { "S007,,,".into() } else { person_row(&format!("S{n:03}"), n, n) };
    let world = hospital(PEOPLE, cells);
    admit(&world, patient);
    record(&world, &row(&patient(7), "objection", 0));
    let request = release(&world, ConsentMode::OptOut);
    assert_eq!(causes(&world, request), [HoldCause::UnsearchableDataset]);
    let found = survey(&world);
    assert_eq!((found.incomparable, found.is_held), (["S007".to_owned()].into(), true));
    let keeper = world.keeper();
    keeper.store().dismiss_holds(&[&keeper.store().holds().unwrap()[0]]).unwrap();
    assert!(!survey(&world).is_held);
}

#[test]
fn the_survey_does_not_count_a_refusal_across_a_split() {
    let world = hospital(PEOPLE, |n| person_row(&format!("S{n:03}"), n, n));
    admit(&world, patient);
    record(&world, &row(&patient(7), "objection", 0));
    world.keeper().turn().unwrap();
    assert_eq!(survey(&world).refusals, Found { found: 1, total: 1 });
    world.keeper().store().split_records("S007", &patient(7)).unwrap();
    assert_eq!(survey(&world).refusals, Found { found: 0, total: 1 });
}

#[test]
fn numbers_that_nothing_confirms_wait_for_the_steward_whatever_their_form() {
    for prefix in ["1", "0000", "MZ", "202500"] {
        let number = |number: u8| format!("{prefix}{number:02}");
        let world = hospital("patient_id", number);
        admit(&world, number);
        consent(&world, (1..=20).map(number));
        let request = release(&world, ConsentMode::Required);
        assert_eq!(causes(&world, request), [HoldCause::SharedNumbers], "{prefix}");
        declare(&world, "issuer = 'hospital'");
        assert_eq!(delivered(&world, request).len(), 20, "{prefix}");
    }
}

/// Makes the requested dataset the hospital's second. The first has the ids `id(n)`.
fn admit_first(world: &World, id: impl Fn(u8) -> String) {
    admit(world, id);
    let mut settings = world.settings();
    settings.datasets.remove(0);
    let (book, vault) = (world.book.clone(), world.safe.clone());
    Custodian::open_with(settings, book, vault, Hook::default()).unwrap().turn().unwrap();
}

/// The hospital has forms of many patients who are in no dataset.
#[test]
fn a_further_dataset_without_an_issuer_borrows_no_consent_although_it_shares_no_number() {
    let world = hospital("patient_id", |number| patient(number + 100));
    admit_first(&world, patient);
    consent(&world, (1..=120).map(patient));
    let request = release(&world, ConsentMode::Required);
    assert_eq!(causes(&world, request), [HoldCause::SharedNumbers]);
    assert!(survey(&world).needs_issuer);

    // The forms stay in the register when their dataset leaves the settings.
    fs::remove_dir_all(world.home.path().join("admissions")).unwrap();
    assert_eq!(causes(&world, request), [HoldCause::SharedNumbers]);

    declare(&world, "issuer = 'checkups'");
    consent(&world, (101..=110).map(|number| format!("checkups:{}", patient(number))));
    assert_eq!(delivered(&world, request), (1..=10).collect());
}

#[test]
fn a_further_dataset_whose_records_agree_needs_no_statement() {
    let world = hospital(PEOPLE, |number| person_row(&patient(number), number, number));
    admit_first(&world, patient);
    consent(&world, (1..=20).map(patient));
    let request = release(&world, ConsentMode::Required);
    assert_eq!(delivered(&world, request).len(), 20);
    assert!(!survey(&world).needs_issuer);
}

#[test]
fn refusals_apply_to_a_further_dataset_before_it_states_its_issuer() {
    let cells = |number| person_row(&patient(number + 100), number + 100, number + 100);
    let world = hospital(PEOPLE, cells);
    admit_first(&world, patient);
    record(&world, &row(&patient(103), "objection", 0));
    let request = release(&world, ConsentMode::OptOut);
    assert_eq!(delivered(&world, request), (1..=20).filter(|number| *number != 3).collect());
    assert!(survey(&world).needs_issuer);
}

#[test]
fn a_release_that_rests_on_no_statement_is_suspended_and_outlasts_the_statement() {
    let world = hospital("patient_id", patient);
    admit_first(&world, patient);
    declare(&world, "issuer = 'hospital'");
    consent(&world, (1..=20).map(patient));
    let request = release(&world, ConsentMode::Required);
    assert_eq!(access_after_turns(&world, request, 1), Ok(()));

    // Earlier programs stored such releases.
    declare(&world, "");
    assert!(access_after_turns(&world, request, 1).is_err());
    record(&world, &row(&patient(3), "withdrawal", 0));

    // An issuer that cannot come into force vouches for nothing.
    declare(&world, "issuer = 'checkups'");
    world.keeper().turn().unwrap();
    assert_eq!(world.posted(request).unwrap().version, 1);

    declare(&world, "issuer = 'hospital'");
    assert_eq!(delivered(&world, request), (1..=20).filter(|number| *number != 3).collect());
    assert!(world.keeper().store().holds().unwrap().is_empty());
    assert_eq!(access_after_turns(&world, request, 2), Ok(()));
}

#[test]
fn an_export_that_gives_its_numbers_to_other_people_waits() {
    let world = hospital(PEOPLE, |number| person_row(&patient(number), number, number));
    assert_eq!(world.keeper().turn().unwrap().faulty, []);
    let renumbered =
        visits(PEOPLE, |number| person_row(&patient(number), 21 - number, 21 - number));
    fs::write(world.home.path().join("data/visits.csv"), renumbered.replace("1970-03", "1971-03"))
        .unwrap();
    assert_eq!(world.keeper().turn().unwrap().faulty[0].1, "custodian.source_renumbered");

    let (settings, label) = (world.settings(), Slug::new(LABEL).unwrap());
    let state = registration(&settings, world.book.chain(), world.book.organisation(), label);
    accept(&settings, label, &state.unwrap().unwrap().unwrap_err()).unwrap();
    assert_eq!(world.keeper().turn().unwrap().faulty, []);
}

#[test]
fn the_issuer_cannot_change_under_a_release() {
    let world = hospital("patient_id", patient);
    consent(&world, (1..=20).map(patient));
    let request = release(&world, ConsentMode::Required);
    declare(&world, "issuer = 'checkups'");
    assert_eq!(world.keeper().turn().unwrap().faulty.len(), 1);
    record(&world, &row(&patient(3), "withdrawal", 0));
    assert!(!delivered(&world, request).contains(&3));
}

#[test]
fn a_split_takes_back_the_refusal_that_a_wrong_merge_copied() {
    let world = hospital("patient_id", patient);
    consent(&world, (1..=20).map(patient));
    world.keeper().store().confirm_duplicate(&patient(1), &patient(2)).unwrap();
    world.keeper().store().confirm_duplicate(&patient(3), &patient(2)).unwrap();
    record(&world, &row(&patient(1), "withdrawal", 0));
    world.keeper().store().split_records(&patient(1), &patient(2)).unwrap();
    world.keeper().turn().unwrap();
    let request = release(&world, ConsentMode::Required);
    assert_eq!(delivered(&world, request), (2..=20).collect());
    assert_eq!(audited(&world, request, 200).findings, []);
}

#[test]
fn a_name_under_any_header_finds_a_duplicate() {
    let header = "patient_id,pt_name,birth_date";
    let given = |number: u8| char::from_u32(0x5b89 + u32::from(number.max(2))).unwrap();
    let world = hospital(header, |n| format!("{},林{},1970-03-04", patient(n), given(n)));
    record(&world, &row(&patient(1), "withdrawal", 0));
    let request = release(&world, ConsentMode::OptOut);
    assert_eq!(causes(&world, request), [HoldCause::PossibleDuplicate]);
}
