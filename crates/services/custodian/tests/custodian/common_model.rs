//! A dataset with a mapping is registered, released and audited in the common model.

use std::fs;

use medveil_custodian::audit::Fault;
use medveil_custodian::common_model::stated_shares;
use medveil_custodian::source_check::check;
use medveil_custodian::trace::Confidence;
use medveil_deid_core::plan::builtin;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::dataset::Dataset;
use medveil_omop::{PoolOptions, Site, pool};
use medveil_scratch::NameList;

use crate::challenge::{audited, caught};
use crate::traces::{findings, job};
use crate::world::*;

const MAPPING: &str = "version = 1
    person = [{ from = 'people', person = 'id', sex = 'sex', birth = 'born' }]
    [[measurement]]
    from = 'labs'
    person = 'id'
    date = 'day'
    code = 'code'
    value = 'result'
    unit = 'unit'
    [units.'LOINC:14771-0']
    unit = 'mmol/L'
    convert = { 'mg/dL' = 0.05 }
    [codes.measurement]
    GLU1 = 'LOINC:14771-0'\n";

/// Each of twenty patients has glucose in mg/dL, and HbA1c under a code that is not mapped.
fn hospital(labs_name: &str) -> World {
    let (mut people, mut labs) =
        ("id,sex,born\n".to_owned(), "id,day,code,result,unit\n".to_owned());
    for n in 1..=20 {
        let (id, glucose) = (patient(n), 100 + n);
        people += &format!("{id},F,1960-03-{n:02}\n");
        labs += &format!(
            "{id},2024-05-{n:02},GLU1,{glucose},mg/dL\n{id},2024-06-{n:02},A1C2,6.{n},%\n"
        );
    }
    let files = [("people.csv".into(), people), (format!("{labs_name}.csv"), labs)];
    let world = World::new(1).holding(files, builtin::text("research-cohort").unwrap());
    world.chain().adopt_newest_rules();
    fs::create_dir(world.home.path().join("plans/mappings")).unwrap();
    set_mapping(&world, &MAPPING.replace("'labs'", &format!("'{labs_name}'")));
    world
}

fn set_mapping(world: &World, text: &str) {
    fs::write(world.home.path().join(format!("plans/mappings/{LABEL}.toml")), text).unwrap();
}

fn turn(world: &World) -> Option<String> {
    world.keeper().turn().unwrap().faulty.pop().map(|(_, name)| name)
}

fn stated(world: &World, version: u64) -> String {
    stated_shares(&world.book, world.dataset, version).unwrap().unwrap().lines()[0].to_string()
}

#[test]
fn a_release_has_the_models_tables_of_consenting_patients_and_passes_its_audit() {
    let world = hospital("labs").consenting(1..=15);
    confirm_source(&world, "known-as = 'chart', OK");
    let request = world.granted();
    turn(&world);
    let read =
        |name: &str| fs::read_to_string(world.release_folder(request, 1).join(name)).unwrap();
    let results = read("measurement.csv");
    assert_eq!((results.lines().count(), results.matches(",14771-0,LOINC,").count()), (31, 15));
    assert!(results.contains(",5.05,mmol/L,101 mg/dL,") && !results.contains("P00"), "{results}");
    assert!(read("coverage.toml").contains("unmapped-percent = 50"));
    assert!(read("coverage.toml").contains("[balance.percent-by-table.labs]\nmapped = 100"));
    assert_eq!(audited(&world, request, 100).findings, []);
}

/// Gives the mapping a dictionary that Lin has confirmed, with this entry for the results.
fn confirm_source(world: &World, result: &str) {
    let dictionary = "version = 3
        [[table]]
        file = 'people.csv'
        patient = 'id'
        OK
        columns = [
            { name = 'id', type = 'code', kind = 'patient-id', key = 'id', primary = true, OK },
            { name = 'sex', type = 'category', kind = 'sex', OK },
            { name = 'born', type = 'date', kind = 'birth-date', OK },
        ]
        [[table]]
        file = 'labs.csv'
        patient = 'id'
        OK
        columns = [
            { name = 'id', type = 'code', kind = 'patient-id', key = 'id', OK },
            { name = 'day', type = 'date', kind = 'event-date', known-as = 'visit', OK },
            { name = 'code', type = 'code', known-as = 'chart', forms = ['code'], OK },
            { name = 'unit', type = 'category', known-as = 'chart', OK },
            { name = 'result', type = 'number', forms = ['number'], RESULT },
        ]";
    let text = dictionary.replace("RESULT", result).replace("OK", "confirmed-by = 'Lin'");
    fs::write(world.home.path().join("dictionary.toml"), text).unwrap();
    set_mapping(world, &format!("dictionary = '../../dictionary.toml'\n{MAPPING}"));
}

#[test]
fn the_mapped_tables_of_a_confirmed_source_need_no_second_confirmation() {
    let world = hospital("labs").consenting(1..=15);
    turn(&world);
    confirm_source(&world, "known-as = 'chart', OK");
    assert!(check(&world.settings(), &world.settings().datasets[0]).unwrap().confirmed);
    let request = world.granted();
    turn(&world);
    let read =
        |name: &str| fs::read_to_string(world.release_folder(request, 1).join(name)).unwrap();
    assert!(read("measurement.csv").contains(",14771-0,LOINC,5.05,mmol/L,101 mg/dL,"));
    assert!(read("receipt.json").contains("standard: OMOP CDM"));
    assert_eq!(world.chain().latest::<Dataset>(&world.dataset).unwrap().version, 2);
    assert_eq!(audited(&world, request, 30).findings, []);
}

#[test]
fn a_column_that_was_not_confirmed_as_a_result_confirms_no_mapped_one() {
    let world = hospital("labs");
    for result in
        ["known-as = 'chart'", "remove = true, OK", "kind = 'age', OK", "known-as = 'visit', OK"]
    {
        confirm_source(&world, result);
        let found = check(&world.settings(), &world.settings().datasets[0]).unwrap();
        assert!(!found.confirmed, "{result}");
        assert!(found.mapped.unwrap().confirmation.obstacles().iter().eq(["labs.result"]));
    }
}

#[test]
fn pooled_measurements_lead_to_their_release() {
    let world = hospital("labs").consenting(1..=15);
    confirm_source(&world, "known-as = 'chart', OK");
    let request = world.granted();
    turn(&world);
    let site = Site::open("north", &world.release_folder(request, 1), &job()).unwrap();
    let out = tempfile::tempdir().unwrap();
    pool(vec![site], &PoolOptions::default(), out.path(), &job()).unwrap();
    let rows = fs::read(out.path().join("measurement.csv")).unwrap();
    let found = findings(&world, "found.csv", &rows).remove(0);
    assert_eq!(
        (found.request, found.pseudonyms, found.confidence),
        (request, 15, Confidence::Certain)
    );
}

#[test]
fn a_changed_mapping_is_a_new_version_whose_shares_all_members_can_read() {
    let world = hospital("labs");
    let version = || world.chain().latest::<Dataset>(&world.dataset).unwrap().version;
    assert_eq!((turn(&world), turn(&world), version()), (None, None, 1));
    set_mapping(&world, &format!("{MAPPING}A1C2 = 'LOINC:4548-4'"));
    assert_eq!((turn(&world), version()), (None, 2));
    assert_eq!(stated(&world, 1), "measurement (LOINC): 50 % unmapped");
    assert_eq!(stated(&world, 2), "measurement (LOINC): 0 % unmapped");

    set_mapping(&world, &MAPPING.replace("'result'", "'gone'"));
    assert_eq!((turn(&world).as_deref(), version()), (Some("custodian.source"), 2));

    let filter = "value = 'result'\nwhere = 'result < 120'";
    set_mapping(&world, &MAPPING.replace("value = 'result'", filter));
    assert_eq!((turn(&world), version()), (None, 3));
    let balance = |of| stated_shares(&world.book, world.dataset, of).unwrap().unwrap().balance();
    assert_eq!([2, 3].map(balance), [Some([100, 0, 0, 0, 0]), Some([98, 2, 0, 0, 0])]);
}

#[test]
fn rows_that_contradict_the_registered_mapping_fail_their_audit() {
    let world = hospital("labs");
    turn(&world);
    // The hospital now exports mapped tables itself, and claims another factor for them.
    let (home, copy) = (world.home.path(), format!("custodian/sources/{LABEL}/1"));
    fs::remove_file(home.join(format!("plans/mappings/{LABEL}.toml"))).unwrap();
    fs::remove_dir_all(home.join("data")).unwrap();
    fs::create_dir(home.join("data")).unwrap();
    let names = NameList::of_folder(&home.join(&copy)).unwrap().unwrap();
    let files = fs::read_dir(home.join(copy)).unwrap().flatten();
    for file in files.filter(|file| file.file_name() != NameList::FILE) {
        let text = String::from_utf8(medveil_scratch::read(file.path()).unwrap()).unwrap();
        let text = text.replace("= 0.05", "= 0.06");
        fs::write(home.join("data").join(names.readable(&file.file_name())), text).unwrap();
    }
    world.confirm().unwrap();
    let world = world.consenting(1..=15);
    let request = world.granted();
    turn(&world);
    caught(&world, request, 100, Verdict::AlteredValue, Fault::Value);
}

#[test]
fn restricted_data_do_not_lose_their_class_by_being_mapped() {
    let world = hospital("hiv_labs");
    assert_eq!(turn(&world).as_deref(), Some("custodian.source"));
    world.classify("['measurement.csv']\n'*' = ['restricted']");
    assert_eq!(turn(&world), None);
}
