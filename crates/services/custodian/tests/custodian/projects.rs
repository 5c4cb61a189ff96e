//! Projects: deliveries over a year, withdrawals, renewals and repeated requests.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::rc::Rc;

use medveil_custodian::project::{Note, WITHDRAWN, delivery_in, update};
use medveil_custodian::{Point, bundle};
use medveil_deid_core::plan::builtin;
use medveil_ledger::action::*;
use medveil_ledger::state::assumptions::{Assumptions, Controls, Knowledge};
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::project::{Deliveries, PatientChanges};
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::*;

use crate::challenge::audited;
use crate::common::key;
use crate::restores::lose_folder;
use crate::scene::{DAY_MS, set};
use crate::world::*;

/// Keeps results exact, so that each row can be traced to its source.
const EXACT: &str = r#"
plan = { name = "exact", version = 1, release-model = "controlled", subject = "patient_id" }
rule = [
    { match = { column = "patient_id" }, action = "pseudonymize" },
    { match = { column = "visit_date" }, action = { shift-date = { max-days = 100 } } },
    { match = { column = "result" }, action = "keep" },
]
"#;

/// The results of each patient. A result is unique, and tells its patient.
type Results = BTreeMap<u8, BTreeSet<u32>>;

fn result(patient: u8, serial: u32) -> u32 {
    serial * 1000 + u32::from(patient)
}

fn export(results: &Results, is_reversed: bool) -> String {
    let rows = results.iter().flat_map(|(number, results)| {
        results.iter().map(|result| format!("{},2025-03-01,{result}.5\n", patient(*number)))
    });
    let mut rows: Vec<String> = rows.collect();
    if is_reversed {
        rows.reverse();
    }
    format!("patient_id,visit_date,result\n{}", rows.concat())
}

/// The results in a folder, and each patient's pseudonym with the shifted date.
fn read(folder: &Path) -> (Results, BTreeMap<u8, (String, String)>) {
    let (mut results, mut aliases) = (Results::new(), BTreeMap::new());
    for line in fs::read_to_string(folder.join("visits.csv")).unwrap().lines().skip(1) {
        let cells: Vec<&str> = line.split(',').collect();
        let result: u32 = cells[2].trim_end_matches(".5").parse().unwrap();
        let (patient, alias) = ((result % 1000) as u8, (cells[0].to_owned(), cells[1].to_owned()));
        results.entry(patient).or_default().insert(result);
        assert_eq!(aliases.entry(patient).or_insert(alias.clone()), &alias);
    }
    (results, aliases)
}

pub fn write_source(world: &World, text: &str) {
    fs::write(world.home.path().join("data/visits.csv"), text).unwrap();
}

/// Unpacks the latest delivery from custody into a new folder.
fn fetch(world: &World, request: RequestId, folder: &Path) {
    let object = world.posted(request).unwrap().value.figures.custody.unwrap();
    let kept = world.safe.kept.borrow();
    fs::create_dir_all(folder).unwrap();
    for (name, bytes) in kept.range((object, 0)..=(object, u64::MAX)).next_back().unwrap().1 {
        fs::write(folder.join(name), bytes).unwrap();
    }
}

pub fn order(world: &World, project: RequestId) {
    world.chain().apply_action(&key(RESEARCHER), ProjectOrder { project });
}

fn note(world: &World, request: RequestId, number: u64) -> Note {
    Note::read(&world.release_folder(request, number)).unwrap()
}

fn deliveries(world: &World, request: RequestId) -> Deliveries {
    world.chain().latest::<Deliveries>(&world.release_id(request)).unwrap().value
}

/// A project with its first delivery, of the patients from 1 to `consenting`.
pub fn project(patients: u8, consenting: u8) -> (World, RequestId) {
    let world = World::new(patients).consenting(1..=consenting);
    world.chain().adopt_newest_rules();
    let request = world.granted();
    world.keeper().turn().unwrap();
    (world, request)
}

#[test]
fn twelve_monthly_deliveries_hold_exactly_the_patients_and_results_that_belong_in_them() {
    let mut seed = 62_u64;
    let mut draw = |below: usize| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (seed >> 33) as usize % below
    };
    let mut source: Results = (1..=24).map(|number| (number, [result(number, 1)].into())).collect();
    let files = [("visits.csv".to_owned(), export(&source, false))];
    let mut world = World::new(1).holding(files, EXACT).consenting(1..=24);
    world.chain().adopt_newest_rules();
    let project = world.granted();
    let (release, home) = (world.release_id(project), world.home.path().to_owned());
    let [leaver, successor] = [30, 31].map(|number| {
        let create = AccountCreate { key: key(number).public(), capacity: role::Capacity::Staff };
        world.chain().apply_action(&key(RESEARCHER), create);
        world.chain().account(&key(number))
    });
    world.chain().apply_action(&key(RESEARCHER), ProjectSetTeam { project, team: set([leaver]) });
    world.chain().apply_action(&key(30), ProjectSchedule { project, every_ms: Some(30 * DAY_MS) });
    world.keeper().turn().unwrap();
    let (copy, backup) = (home.join("copy"), home.join("backup.tar"));
    fetch(&world, project, &copy);
    fs::write(copy.join("analysis.R"), "").unwrap();

    // The statement of what belongs in a delivery, which shares no code with the custodian.
    let (mut expected, mut aliases) = read(&copy);
    assert_eq!(expected, source);
    let (mut left, mut member, mut waited) = (BTreeSet::new(), 30, 0);
    for month in 1..=12_u32 {
        for _ in 0..draw(4) {
            let newcomer = source.keys().max().unwrap() + 1;
            source.insert(newcomer, [result(newcomer, 1)].into());
            world = world.consenting([newcomer]);
        }
        let present: Vec<u8> = expected.keys().copied().collect();
        let [visited, corrected, withdrawn] = [(); 3].map(|()| present[draw(present.len())]);
        source.get_mut(&visited).unwrap().insert(result(visited, 10 + month));
        let results = source.get_mut(&corrected).unwrap();
        results.pop_first();
        results.insert(result(corrected, 30 + month));
        write_source(&world, &export(&source, month % 2 == 0));
        world.chain().wait_ms(30 * DAY_MS);
        if month % 3 != 0 {
            world.withdraw(withdrawn);
            left.insert(withdrawn);
        }
        if month % 5 == 0 {
            world.chain().apply_action(&key(member), ProjectRenew { project, approve: false });
        }
        if month == 6 {
            let team = ProjectSetTeam { project, team: set([successor]) };
            world.chain().apply_action(&key(RESEARCHER), team);
            member = 31;
        }
        world.chain().block(&[]);
        world.keeper().turn().unwrap();
        match month {
            7 => bundle::pack(&world.settings().folder, &backup).unwrap(),
            8 => {
                lose_folder(&world);
                bundle::unpack(&backup, &world.settings().folder).unwrap();
            }
            _ => {}
        }
        world.keeper().turn().unwrap();

        let before = expected.clone();
        expected = source.clone();
        expected.retain(|number, _| !left.contains(number));
        let newcomers = expected.keys().filter(|number| !before.contains_key(number)).count();
        if newcomers < 5 {
            expected.retain(|number, _| before.contains_key(number));
            waited += newcomers;
        }
        let number = u64::from(month) + 1;
        assert_eq!(world.posted(project).unwrap().version, number, "month {month}");
        let access = AccessRequest { release, version: number, keys: Default::default() };
        world.chain().apply_action(&key(member), access.clone());
        assert_eq!(world.chain().refused(&key(61 - member), access).name, "access.not_yours");
        let delivery = home.join(format!("delivery-{month}"));
        fetch(&world, project, &delivery);
        let (found, their_aliases) = read(&delivery);
        assert_eq!(found, expected, "month {month}");
        for (patient, alias) in their_aliases {
            assert_eq!(aliases.entry(patient).or_insert(alias.clone()), &alias);
        }
        let missing = |all: &Results, other: &Results| {
            all.keys().filter(|number| !other.contains_key(number)).count() as u64
        };
        let differs = |(number, results): &(&u8, &BTreeSet<u32>)| {
            before.get(number).is_some_and(|earlier| earlier != *results)
        };
        let changed = expected.iter().filter(differs).count() as u64;
        let changes =
            PatientChanges::new(missing(&expected, &before), changed, missing(&before, &expected));
        assert_eq!(deliveries(&world, project).patients, changes, "month {month}");
        let listed = fs::read_to_string(delivery.join(WITHDRAWN)).unwrap();
        let pseudonyms: BTreeSet<&str> = left.iter().map(|left| aliases[left].0.as_str()).collect();
        assert_eq!(listed.lines().collect::<BTreeSet<_>>(), pseudonyms, "month {month}");
        // The recipient skips every other delivery.
        if month % 2 == 0 {
            assert_eq!(update(&copy, &delivery).unwrap().other_files, 1);
            world.chain().apply_action(&key(member), DeliveryAttest { release, number });
        }
    }
    assert!(waited > 0 && expected.keys().any(|number| *number > 24));
    assert_eq!((read(&copy).0, delivery_in(&copy)), (expected, Some(13)));
    assert!(deliveries(&world, project).deletions.is_empty());
    assert_eq!(audited(&world, project, 200).verdict, Verdict::Passed);
}

#[test]
fn labels_stay_through_newcomers_withdrawals_corrections_and_a_restore() {
    let export = |patients: u8, corrected: u8| {
        let row = |number: u8| {
            let sex = ["F", "M"][usize::from(number + u8::from(number == corrected)) % 2];
            let year = 1950 + u32::from(number).pow(2) % 47;
            format!("{},{sex},{year}-03-{:02}\n", patient(number), 1 + number % 28)
        };
        format!("patient_id,sex,birth_date\n{}", (1..=patients).map(row).collect::<String>())
    };
    let (files, plan) =
        ([("visits.csv".to_owned(), export(44, 0))], builtin::text("research-cohort"));
    let world = World::new(1).holding(files, plan.unwrap()).consenting(1..=66);
    world.chain().adopt_newest_rules();
    let project = world.granted();
    let (mut labels, mut number) = (BTreeMap::new(), 0);
    let mut deliver = |patients: usize| {
        world.keeper().turn().unwrap();
        number += 1;
        let rows = world.released(project, number);
        assert_eq!(rows.len(), patients);
        // The sex of one patient is corrected after the first delivery, and so is left empty.
        assert_eq!(rows.iter().filter(|row| row[1].is_empty()).count(), usize::from(number > 1));
        for row in rows {
            let first = labels.entry(row[0].clone()).or_insert(row[1..].to_vec());
            assert!(first[1] == row[2] && (first[0] == row[1] || row[1].is_empty()));
        }
    };
    deliver(44);
    let backup = world.home.path().join("backup.tar");
    bundle::pack(&world.settings().folder, &backup).unwrap();
    write_source(&world, &export(66, 7));
    order(&world, project);
    deliver(66);
    (1..=6).for_each(|patient| world.withdraw(patient));
    deliver(60);
    lose_folder(&world);
    bundle::unpack(&backup, &world.settings().folder).unwrap();
    assert_eq!(audited(&world, project, 66).verdict, Verdict::Passed);
    world.withdraw(60);
    deliver(59);
    // Newcomers join earlier classes, so a class counts over all deliveries.
    assert!(labels.values().all(|own| labels.values().filter(|other| *other == own).count() >= 5));
    assert!(labels.values().all(|own| own[0] != "*" && !own[1].is_empty()));
}

#[test]
fn a_corrected_row_counts_for_the_patient_of_its_visit() {
    let rows = |row: fn(u8) -> String| (1..=24).map(row).collect::<String>();
    let visits =
        rows(|number| format!("V{:05},{},2025-03-01\n", 700 + u32::from(number), patient(number)));
    let labs = rows(|number| format!("V{:05},{number}.5\n", 700 + u32::from(number)));
    let labs = format!("visit_id,result\n{labs}");
    let files = [
        ("labs.csv".to_owned(), labs.clone()),
        ("visits.csv".to_owned(), format!("visit_id,patient_id,visit_date\n{visits}")),
    ];
    let plan = builtin::text("gbt-37964-controlled").unwrap();
    let world = World::new(1).holding(files, plan).consenting(1..=24);
    world.chain().adopt_newest_rules();
    let request = world.granted();
    world.keeper().turn().unwrap();
    fs::write(world.home.path().join("data/labs.csv"), labs.replace(",7.5", ",7.9")).unwrap();
    order(&world, request);
    world.keeper().turn().unwrap();
    assert_eq!(note(&world, request, 2).patients, PatientChanges::new(0, 1, 0));
}

#[test]
fn a_crash_at_any_point_neither_skips_nor_doubles_a_delivery() {
    let (world, request) = project(30, 30);
    for stop in 0..20 {
        world.chain().wait_ms(DAY_MS);
        world.withdraw(stop + 1);
        order(&world, request);
        let count = Rc::new(Cell::new(0));
        let hook = Hook(Some(Rc::new(move |_| count.replace(count.get() + 1) == stop)));
        let has_crashed = world.keeper_with(hook, world.book.clone()).turn().is_err();
        for _ in 0..2 {
            world.keeper().turn().unwrap();
        }
        let (number, described) = (u64::from(stop) + 2, deliveries(&world, request));
        assert_eq!((world.posted(request).unwrap().version, described.number), (number, number));
        assert_eq!(described.deletions.len() as u64, number - 1);
        if !has_crashed {
            return;
        }
    }
    panic!("not every point was tried");
}

#[test]
fn new_data_come_when_they_are_ordered_and_not_with_a_withdrawal() {
    let (world, request) = project(20, 20);
    write_source(&world, &table(1..=30));
    let world = world.consenting(21..=30);
    world.withdraw(1);
    world.keeper().turn().unwrap();
    assert_eq!(note(&world, request, 2).patients, PatientChanges::new(0, 0, 1));
    lose_folder(&world);
    let copy = world.settings().folder.join("sources/tumours/1");
    fs::create_dir_all(&copy).unwrap();
    fs::write(copy.join("visits.csv"), table(1..=20)).unwrap();
    assert_eq!(audited(&world, request, 50).verdict, Verdict::Passed);
    order(&world, request);
    world.keeper().turn().unwrap();
    assert_eq!(note(&world, request, 3).patients, PatientChanges::new(10, 0, 0));
}

#[test]
fn an_export_that_would_draw_the_noise_again_is_held_back_and_the_withdrawal_is_not() {
    let (world, request) = project(30, 30);
    write_source(&world, &table(1..=30).replacen(",IV,", ",I,", 1));
    world.withdraw(30);
    order(&world, request);
    world.keeper().turn().unwrap();
    let note = note(&world, request, 2);
    assert_eq!(note.held_back.as_deref(), Some("custodian.epsilon"));
    assert_eq!(note.patients, PatientChanges::new(0, 0, 1));
    assert_eq!(world.keeper().turn().unwrap().ended, []);
}

#[test]
fn an_order_waits_for_a_broken_source_and_a_withdrawal_does_not() {
    let (world, request) = project(20, 20);
    let world = world.consenting(21..=30);
    let copy = world.settings().folder.join("sources/tumours/2/visits.csv");
    write_source(&world, &table(1..=30));
    world.keeper().turn().unwrap();
    let copy = medveil_scratch::stored_path(&copy).into_owned();
    let hidden = world.home.path().join("hidden");
    fs::rename(&copy, &hidden).unwrap();
    order(&world, request);
    assert_eq!(world.keeper().turn().unwrap().waiting.len(), 1);
    world.withdraw(1);
    world.keeper().turn().unwrap();
    assert_eq!(note(&world, request, 2).patients, PatientChanges::new(0, 0, 1));
    fs::rename(&hidden, &copy).unwrap();
    world.keeper().turn().unwrap();
    assert_eq!(note(&world, request, 3).patients, PatientChanges::new(10, 0, 0));
    assert_eq!(world.keeper().turn().unwrap().ended, []);
}

#[test]
fn departures_block_nothing_until_too_few_remain_and_the_release_is_destroyed() {
    // Five women and five men are at the limit of the risk.
    let (world, request) = project(10, 10);
    let object = ObjectRef::release(world.release_id(request));
    for patient in 1..=6 {
        assert!(world.chain().latest::<Destruction>(&object).is_none());
        assert_eq!(world.posted(request).unwrap().version, u64::from(patient));
        world.withdraw(patient);
        for _ in 0..2 {
            world.keeper().turn().unwrap();
        }
    }
    assert!(world.chain().latest::<Destruction>(&object).is_some());
}

#[test]
fn a_withdrawal_outside_the_cohort_does_not_repeat_the_run() {
    let world = World::new(20).consenting(1..=21);
    let request = world.granted();
    let hook = Hook(Some(Rc::new(|point| point == Point::Kept)));
    world.keeper_with(hook, world.book.clone()).turn().unwrap_err();
    world.withdraw(21);
    let steps = world.keeper().turn().unwrap().steps;
    assert!(steps.iter().all(|(step, _)| *step != "run the plan"));
    assert_eq!(world.applied("custody.register"), 1);
    assert_eq!(audited(&world, request, 20).verdict, Verdict::Passed);
}

#[test]
fn a_repeated_request_keeps_the_pseudonyms_under_any_rules_and_a_few_newcomers_wait() {
    let world = World::new(30).consenting(1..=30);
    world.keeper().turn().unwrap();
    let first = world.request("research", |terms| terms.consent = ConsentMode::OptOut);
    world.keeper().turn().unwrap();
    crate::restores::deny(&world, world.handles[&1], 1);
    write_source(&world, &table(1..=32));
    let ask = world.chain().decided(first).ask;
    let second = world.chain().request(RESEARCHER, ask.clone());
    world.keeper().turn().unwrap();
    assert_eq!(world.released(second, 1), world.released(first, 1)[2..]);
    assert_eq!(audited(&world, second, 200).verdict, Verdict::Passed);
    // Another selection gets other pseudonyms.
    write_source(&world, &table(1..=40));
    let other = state::request::Ask { query: Digest([1; 32]), ..ask };
    let third = world.chain().request(RESEARCHER, other);
    world.keeper().turn().unwrap();
    assert_ne!(world.released(third, 1)[0][0], world.released(second, 1)[0][0]);
}

#[test]
fn the_ledger_gets_the_measured_risk_of_any_plan_that_is_granted_under_the_new_rules() {
    // All patients form one class, but each date stays within days of the true one.
    let plan = EXACT.replace("100", "7").replace(r#""result" }"#, r#""sex" }"#);
    let plan = format!("{plan}privacy = {{ models = ['k=5'], knows = 'one-visit' }}");
    let row = |n: u8| format!("{},20{:02}-{:02}-01,female\n", patient(n), 10 + n / 12, n % 12 + 1);
    let table = format!("patient_id,visit_date,sex\n{}", (1..=40).map(row).collect::<String>());
    for (has_voted, ending) in [(false, "done"), (true, "custodian.risk")] {
        let files = [("visits.csv".to_owned(), table.clone())];
        let world = World::new(1).holding(files, &plan).consenting(1..=40);
        if has_voted {
            world.chain().adopt_newest_rules();
        }
        world.granted();
        assert_eq!(world.keeper().turn().unwrap().ended[0].3, ending);
    }
}

#[test]
fn a_plan_that_assumes_less_than_its_contract_is_refused() {
    for (knows, ending) in
        [(Knowledge::OneVisit, "custodian.plan_refused"), (Knowledge::Demographics, "done")]
    {
        let world = World::new(20).consenting(1..=20);
        world.chain().adopt_newest_rules();
        let (label, assumptions) =
            ("research".parse().unwrap(), Assumptions::new(knows, Controls::High));
        let assume = ContractAssume { label, revision: 1, assumptions };
        world.chain().apply_action(&key(HOSPITAL), assume);
        world.granted();
        assert_eq!(world.keeper().turn().unwrap().ended[0].3, ending);
    }
}
