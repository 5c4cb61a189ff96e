//! What a delivery has removed to protect date shifts stays removed in the project's later ones.

use std::fs;

use medveil_custodian::bundle;
use medveil_deid_core::code::calendar::Date;

use medveil_ledger::RequestId;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::DataClass;
use medveil_run::{RunOptions, recall_file};
use medveil_schema::Schema;

use crate::images::passes;
use crate::models::secret_shifts;
use crate::projects::order;
use crate::restores::lose_folder;
use crate::world::*;

const PATIENTS: u8 = 28;

/// A table in which each patient enters on that day of March 2023.
fn table(header: &str, cell: impl Fn(u32) -> String) -> String {
    let row = |day: u8| format!("{},2023-03-{day:02},{}\n", patient(day), cell(day.into()));
    format!("patient_id,entry_date,{header}\n{}", (1..=PATIENTS).map(row).collect::<String>())
}

/// The first `open` patients are followed until the closing day.
fn exits(open: u32) -> String {
    table(
        "exit_date",
        |day| if day <= open { "2024-12-31".into() } else { format!("2025-07-{day:02}") },
    )
}

/// The same, as the days from entry.
fn durations(open: u32) -> String {
    table("fu_days", |day| {
        if day <= open { 672 - day } else { 700 + day * day % 97 * 9 }.to_string()
    })
}

fn hospital(table: String) -> World {
    let plan = &secret_shifts("hipaa-limited-data-set");
    let files = [("visits.csv".to_owned(), table)];
    let world = World::new(1).holding(files, plan).consenting(1..=PATIENTS);
    world.chain().adopt_newest_rules();
    world.keeper().turn().unwrap();
    world
}

fn project(table: String) -> (World, RequestId) {
    let world = hospital(table);
    let project = crate::classes::request(&world, DataClass::ALL, ConsentMode::Required);
    world.keeper().turn().unwrap();
    (world, project)
}

fn deliver(world: &World, project: RequestId, table: &str) {
    fs::write(world.home.path().join("data/visits.csv"), table).unwrap();
    if !world.keeper().turn().unwrap().faulty.is_empty() {
        crate::exports::accept(world);
        world.keeper().turn().unwrap();
    }
    order(world, project);
    world.keeper().turn().unwrap();
}

/// The number of empty cells in the third column of a delivery.
fn removed(world: &World, project: RequestId, delivery: u64) -> usize {
    let figures = world.posted(project).unwrap().value.figures;
    assert_eq!((figures.dataset_version, figures.records), (delivery, PATIENTS.into()));
    world.released(project, delivery).iter().filter(|row| row[2].is_empty()).count()
}

#[test]
fn a_day_of_few_patients_is_not_removed_from_a_first_delivery() {
    for table in [exits(3), durations(3)] {
        let (world, project) = project(table);
        assert_eq!(removed(&world, project, 1), 0);
    }
}

#[test]
fn a_closing_day_stays_removed_when_few_patients_are_left_on_it() {
    let (world, project) = project(exits(20));
    assert_eq!(removed(&world, project, 1), 20);
    deliver(&world, project, &exits(3));
    assert_eq!(removed(&world, project, 2), 3);
    passes(&world, project, PATIENTS.into());
}

#[test]
fn a_duration_that_is_new_in_a_later_export_holds_the_delivery_until_it_is_removed() {
    let days = |day: u32| if day <= 3 { 672 - day } else { 700 + day * day % 97 * 9 };
    let exit = |day| Date::new(2023, 3, day as u8).unwrap().shifted(days(day) as i32).unwrap();
    let weeks = |day| days(day) / 7;
    for (first, later) in [
        (exits(20), table("zq,exit_date", |day| format!("{},{}", weeks(day), exit(day).to_iso()))),
        (durations(20), table("zq,fu_days", |day| format!("{},{}", weeks(day), days(day)))),
        (exits(20), table("zq", |day| weeks(day).to_string())),
        (durations(20), durations(3).replace("fu_days", "zq")),
    ] {
        let (alone, first_project) = project(later.clone());
        assert_eq!(removed(&alone, first_project, 1), 0);
        let (mut world, project) = project(first);
        deliver(&world, project, &later);
        let held = world.posted(project).unwrap();
        assert_eq!(held.value.figures.dataset_version, 1, "{later}");

        fs::remove_file(world.dictionary()).unwrap();
        world.answers.extend([("visits.zq", "remove"), ("visits.fu_days", "remove")]);
        deliver(&world, project, &later);
        let rows = world.released(project, held.version + 1);
        assert!(rows.len() == usize::from(PATIENTS) && rows.iter().all(|row| row[2].is_empty()));
        passes(&world, project, PATIENTS.into());
    }
}

#[test]
fn a_review_shows_the_column_that_an_earlier_delivery_disputes() {
    let (world, project) = project(durations(20));
    deliver(&world, project, &durations(3).replace("fu_days", "zq"));
    assert_eq!(world.keeper().turn().unwrap().waiting[0].3, "custodian.disputed");
    assert_eq!(world.keeper().backlog().unwrap().unconfirmed, [world.dataset].into());

    let dictionary = fs::read_to_string(world.dictionary()).unwrap();
    let options = RunOptions {
        schema: Some(Schema::from_toml(&dictionary).unwrap()),
        recalled: recall_file::read(&world.dictionary()).unwrap(),
        ..RunOptions::default()
    };
    let sheet = review_sheet(&world.plan, world.home.path().join("data"), options).unwrap();
    let disputed = sheet.entries().filter(|entry| entry.is_disputed);
    assert_eq!(Vec::from_iter(disputed.map(|entry| entry.id.as_str())), ["visits.zq"]);
}

#[test]
fn the_rounds_of_a_survey_are_removed_beside_a_registered_common_day() {
    let round = |day| match day {
        ..=15 => "2024-12-31",
        16..=21 => "2025-04-08",
        _ => "2025-10-14",
    };
    let (world, project) = project(table("exam_date", |day| round(day).into()));
    assert_eq!(removed(&world, project, 1), usize::from(PATIENTS));
    passes(&world, project, PATIENTS.into());
}

#[test]
fn a_renamed_column_keeps_what_was_removed_from_it() {
    let (world, project) = project(exits(20));
    deliver(&world, project, &exits(3).replace("exit_date", "last_date"));
    assert_eq!(removed(&world, project, 2), 3);
}

#[test]
fn a_day_that_was_shifted_stays_shifted_when_another_column_is_dropped() {
    let seen = |day| if day == 1 { "2024-12-31".into() } else { format!("2024-05-{day:02}") };
    let exit = |day| format!("{},2024-12-31", seen(day));
    let (world, project) = project(table("visit_date,exit_date", exit));
    assert_eq!(removed(&world, project, 1), 0);
    deliver(&world, project, &table("visit_date", seen));
    assert_eq!(removed(&world, project, 2), 0);
}

#[test]
fn a_selection_does_not_see_a_day_that_stays_removed() {
    let world = hospital(exits(15));
    let selection = "period = { from = 2020-01-01, to = 2029-12-31 }
        release.visits = { date = 'exit_date', required = true }";
    let project = crate::selections::submit(&world, selection);
    let turn = world.keeper().turn().unwrap();
    assert!(world.posted(project).is_some(), "{turn:?}");
    assert_eq!(world.released(project, 1).len(), 13);
    // Five more have no date, since newcomers wait unless the criteria exclude enough of them.
    let later = (4..=8).fold(exits(3), |text, day| text.replace(&format!("2025-07-0{day}"), ""));
    deliver(&world, project, &later);
    assert_eq!(world.posted(project).unwrap().value.figures.patients, 20);
    passes(&world, project, PATIENTS.into());
}

#[test]
fn a_restored_custodian_keeps_removing_an_earlier_closing_day() {
    let (world, project) = project(exits(20));
    let backup = world.home.path().join("backup.tar");
    bundle::pack(&world.settings().folder, &backup).unwrap();
    deliver(&world, project, &exits(3));
    lose_folder(&world);
    bundle::unpack(&backup, &world.settings().folder).unwrap();
    world.keeper().turn().unwrap();
    assert_eq!(removed(&world, project, 2), 3);
    passes(&world, project, PATIENTS.into());

    // Without any backup, only custody knows of the first delivery.
    lose_folder(&world);
    world.keeper().turn().unwrap();
    deliver(&world, project, &exits(2));
    assert_eq!(removed(&world, project, 3), 2);
}

#[test]
fn a_follow_up_stays_removed_until_the_steward_keeps_it() {
    let (world, project) = project(durations(20));
    assert_eq!(removed(&world, project, 1), usize::from(PATIENTS));
    deliver(&world, project, &durations(3));
    assert_eq!(removed(&world, project, 2), usize::from(PATIENTS));
    passes(&world, project, PATIENTS.into());

    let folder = world.settings().plans.join("schemas");
    fs::create_dir_all(&folder).unwrap();
    let answer = "version = 1\n[[table]]\nfile = 'visits.csv'
        columns = [{ name = 'fu_days', type = 'number', reviewed = true }]";
    fs::write(folder.join(format!("{LABEL}.toml")), answer).unwrap();
    deliver(&world, project, &durations(3));
    assert_eq!(removed(&world, project, 3), 0);
}
