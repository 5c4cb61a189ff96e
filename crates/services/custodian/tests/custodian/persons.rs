//! A refusal follows its person to every record number, and a pseudonym survives a correction.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use medveil_custodian::project::WITHDRAWN;
use medveil_custodian::register::HoldCause;
use medveil_deid_core::plan::builtin;
use medveil_ledger::RequestId;
use medveil_ledger::terms::ConsentMode;
use serde_json::json;

use crate::challenge::audited;
use crate::latest_refusal::{causes, record, release, row};
use crate::linkage::{LINKED, identity_number, requested, study, turn};
use crate::projects::order;
use crate::restores::{absent, deny};
use crate::world::*;

pub const PEOPLE: &str = "patient_id,resident_id,name,birth_date\n";

/// A row of a table of people. `identity` and `name` are numbers of persons.
pub fn person_row(id: &str, identity: u8, name: u8) -> String {
    let given = char::from_u32(0x5b89 + u32::from(name)).unwrap();
    format!("{id},{},林{given},1970-03-04\n", identity_number(identity))
}

/// A Patient resource, and the one that has replaced it.
pub fn fhir_merge(retired: &str, survivor: &str) -> String {
    let other = json!({ "reference": format!("Patient/{survivor}") });
    let mut resource = fhir_patient(retired);
    resource["link"] = json!([{ "type": "replaced-by", "other": other }]);
    format!("{resource}\n{}\n", fhir_patient(survivor))
}

fn fhir_patient(id: &str) -> serde_json::Value {
    json!({ "resourceType": "Patient", "id": id, "gender": "female", "birthDate": "1970-03-04" })
}

pub fn hl7_merge(retired: &str, survivor: &str) -> String {
    format!(
        "MSH|^~\\&|ADT|H|||20250105||ADT^A40|1|P|2.5\rPID|1||{survivor}^^^H^PI\r\
         MRG|{retired}^^^H^PI\r"
    )
}

/// Twenty people, of whom the second has this identity number and name.
fn people(identity: u8, name: u8) -> String {
    let row = |number| match number {
        2 => person_row("P0002", identity, name),
        _ => person_row(&patient(number), number, number),
    };
    PEOPLE.to_owned() + &(1..=20).map(row).collect::<String>()
}

/// A hospital with twenty patients, which says in another dataset who they are.
fn hospital(name: &str, text: &str) -> World {
    let world = World::new(20);
    world.chain().adopt_newest_rules();
    world.write_admissions(name, text);
    assert_eq!(world.keeper().turn().unwrap().faulty, []);
    world
}

#[test]
fn an_online_withdrawal_ends_the_consent_under_another_number_and_orders_both_deleted() {
    let mut world = hospital("people.csv", &people(1, 1)).consenting(1..=20);
    let request = world.granted();
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    world.withdraw(1);
    keeper.turn().unwrap();
    assert_eq!(absent(&world, request, 2), [1, 2]);
    assert_eq!(withdrawn(&world, request, 2).len(), 2);
    assert_eq!(audited(&world, request, 200).findings, []);

    // Both numbers now wait as newcomers, and the auditor is shown why.
    world.consent(1);
    world.withdraw(3);
    keeper.turn().unwrap();
    assert_eq!(absent(&world, request, 3), [1, 2, 3]);
    assert_eq!(audited(&world, request, 200).findings, []);
}

#[test]
fn a_narrower_form_ends_an_online_consent_under_another_number() {
    let world = hospital("people.csv", &people(1, 1)).consenting(2..=20);
    let request = release(&world, ConsentMode::Required);
    record(&world, &row("P0001", "consent", 0).replace("health", "genetic"));
    assert_eq!(absent(&world, request, 2), [1, 2]);
}

#[test]
fn a_later_merge_renews_a_release_which_still_passes_its_audit() {
    let world = hospital("adt.hl7", &hl7_merge("P0007", "P0008")).consenting([1]);
    deny(&world, world.handles[&1], 1);
    let request = release(&world, ConsentMode::OptOut);
    assert_eq!(absent(&world, request, 1), [1]);
    let feed = hl7_merge("P0007", "P0008") + &hl7_merge("P0001", "P0002");
    world.write_admissions("adt.hl7", &feed);
    assert_eq!(audited(&world, request, 200).findings, []);
    assert_eq!(absent(&world, request, 2), [1, 2]);
    assert_eq!(audited(&world, request, 200).findings, []);
}

#[test]
fn an_identity_number_joins_records_of_fhir_and_hl7() {
    let message = "MSH|^~\\&|ADT|H|||20250105||ADT^A08|1|P|2.5\rPID|1||P0001||Lee^Ann||19700304\
                   ||||||||||||078-05-1120\r";
    let world = World::new(20);
    world.chain().adopt_newest_rules();
    let mut resource = fhir_patient("P0002");
    resource["name"] = json!([{ "family": "LEE", "given": ["ANN"] }]);
    resource["identifier"] =
        json!([{ "system": "http://hl7.org/fhir/sid/us-ssn", "value": "078051120" }]);
    world.write_admissions("adt.hl7", message);
    world.write_admissions("Patient.json", &resource.to_string());
    record(&world, &row("p0002", "objection", 0));
    assert_eq!(absent(&world, release(&world, ConsentMode::OptOut), 1), [1, 2]);
}

/// Those who are left out of a mapped dataset after the first patient's objection.
fn absent_when_mapped(files: &[(&str, &str)], person_rule: &str) -> Vec<u8> {
    let files = files.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned()));
    let world = World::new(0).holding(files, builtin::text("research-cohort").unwrap());
    world.chain().adopt_newest_rules();
    let mappings = world.home.path().join("plans/mappings");
    let mapping =
        format!("version = 1\nperson = [{{ {person_rule}, sex = 'gender', birth = 'birth' }}]");
    fs::create_dir(&mappings).unwrap();
    fs::write(mappings.join(format!("{LABEL}.toml")), mapping).unwrap();
    record(&world, &row("P0001", "objection", 0));

    // The steward reviews the mapped tables in the node's copy.
    world.keeper().turn().unwrap();
    let mapped = world.settings().folder.join(format!("sources/{LABEL}/1"));
    world.confirm_tables(&world.plan, mapped).unwrap();
    absent(&world, release(&world, ConsentMode::OptOut), 1)
}

#[test]
fn an_objection_follows_fhir_merges_and_numbers_that_the_common_model_does_not_show() {
    let others: String = (3..=20).map(|n| format!("{}\n", fhir_patient(&patient(n)))).collect();
    let with_ssn = |id| {
        let mut resource = fhir_patient(id);
        resource["identifier"] =
            json!([{ "system": "http://hl7.org/fhir/sid/us-ssn", "value": "078051120" }]);
        format!("{resource}\n")
    };
    for pair in [fhir_merge("P0001", "P0002"), ["P0001", "P0002"].map(with_ssn).concat()] {
        let files = [("Patient.ndjson", &*(pair + &others))];
        assert_eq!(absent_when_mapped(&files, "from = 'Patient', person = 'id'"), [1, 2]);
    }
}

#[test]
fn an_identity_number_joins_the_records_of_a_mapped_dataset_whether_it_is_mapped_or_not() {
    let table = |column: &str, number: fn(u8) -> String| {
        let row = |n: u8| format!("{},F,1970-03-04,{}\n", patient(n), number(n.max(2)));
        format!("patient_id,gender,birth,{column}\n{}", String::from_iter((1..=20).map(row)))
    };
    let rule = "from = 'people', person = 'patient_id'";
    let cryptic = table("a20", |n| format!("ZX{n:02}4711Q"));
    let declared = format!("{rule}, identity-number = 'a20'");
    assert_eq!(absent_when_mapped(&[("people.csv", &cryptic)], &declared), [1, 2]);
    let ssn = table("ssn", |n| format!("078-05-11{n:02}"));
    assert_eq!(absent_when_mapped(&[("people.csv", &ssn)], rule), [1, 2]);
    let (people, cards) = (table("ward", |_| "B".into()), table("resident_id", identity_number));
    let message = |id| {
        format!("MSH|^~\\&|ADT|H|||20250105||ADT^A08|1|P|2.5\rPID|1||{id}{:|>27}\r", "078-05-1120")
    };
    let feed = ["P0001", "P0002"].map(message).concat();
    assert_eq!(absent_when_mapped(&[("people.csv", &people), ("adt.hl7", &feed)], rule), [1, 2]);
    for (unread, expected) in [("cards.csv", &[1, 2][..]), ("guardians.csv", &[1])] {
        let files = [("people.csv", people.as_str()), (unread, cards.as_str())];
        assert_eq!(absent_when_mapped(&files, rule), expected, "{unread}");
    }
}

#[test]
fn a_mistyped_number_or_a_shared_medical_record_number_is_put_to_the_steward() {
    for (column, first, second) in [
        ("ssn", "078-05-1120,Ann Lee", "078-05-1121,Ann Lee"),
        ("medical_record_no", "20190712,Ann Lee", "20190712,Anne Lee"),
    ] {
        let people = format!(
            "patient_id,{column},name,birth_date\nP0001,{first},1970-03-04\n\
             P0002,{second},1970-03-04\n"
        );
        let world = hospital("people.csv", &people);
        record(&world, &row("P0001", "withdrawal", 0));
        let request = release(&world, ConsentMode::OptOut);
        assert_eq!(causes(&world, request), [HoldCause::PossibleDuplicate], "{column}");
    }
}

#[test]
fn a_shared_identity_number_holds_releases_until_the_steward_decides_or_corrects_it() {
    for (decision, expected) in [("one", &[1, 2][..]), ("two", &[1]), ("corrected", &[1])] {
        let world = hospital("people.csv", &people(1, 2));
        record(&world, &row("P0001", "withdrawal", 0));
        let request = release(&world, ConsentMode::OptOut);
        assert_eq!(causes(&world, request), [HoldCause::PossibleDuplicate]);
        let mut keeper = world.keeper();
        keeper.turn().unwrap();
        let store = keeper.store();
        match decision {
            "one" => store.confirm_duplicate("P0002", "P0001").unwrap(),
            "two" => store.dismiss_holds(&[&store.holds().unwrap()[0]]).unwrap(),
            _ => world.write_admissions("people.csv", &people(2, 2)),
        }
        keeper.turn().unwrap();
        assert_eq!(absent(&world, request, 1), expected, "{decision}");
        assert!(keeper.store().holds().unwrap().is_empty(), "{decision}");
        assert_eq!(audited(&world, request, 100).findings, []);
    }
}

#[test]
fn namesakes_need_the_steward_only_if_no_identity_numbers_tell_them_apart() {
    let unnumbered = people(2, 1).replace(&identity_number(2), "");
    for (table, holds) in [(people(2, 1), 0), (unnumbered, 1)] {
        let world = hospital("people.csv", &table);
        record(&world, &row("P0001", "withdrawal", 0));
        assert_eq!(world.keeper().store().holds().unwrap().len(), holds);
    }
}

#[test]
fn neither_a_filler_nor_a_relatives_number_joins_patients() {
    let fillers: String = (1..=20).map(|number| person_row(&patient(number), 1, number)).collect();
    let siblings = people(1, 2).replace("resident_id", "mother_resident_id");
    for table in [PEOPLE.to_owned() + &fillers, siblings] {
        let world = hospital("people.csv", &table);
        record(&world, &row("P0001", "withdrawal", 0));
        let request = release(&world, ConsentMode::OptOut);
        assert_eq!(absent(&world, request, 1), [1]);
    }
}

/// A project with linked pseudonyms and shifted dates, after its first delivery.
fn linked_project(people: String) -> (World, RequestId) {
    let plan = LINKED.to_owned()
        + "[[rule]]\nmatch = { column = 'visit_date' }\naction = 'shift-date'\n\
           [[rule]]\nmatch = { column = '*' }\naction = { infer = { rules = 4 } }";
    let visit = |n| format!("{},n{n},2025-03-{n:02}\n", patient(n));
    let visits = format!("patient_id,note,visit_date\n{}", String::from_iter((1..=20).map(visit)));
    let files = [("people.csv".to_owned(), people), ("visits.csv".to_owned(), visits)];
    let world = World::new(0).holding(files, &plan);
    world.chain().adopt_newest_rules();
    turn(&world);
    let request = requested(&world, "study", study(&world, "diabetes", 100));
    assert_eq!(turn(&world).ended[0].3, "done");
    (world, request)
}

fn deliver_correction(world: &World, request: RequestId, people: &str) {
    fs::write(world.home.path().join("data/people.csv"), people).unwrap();
    order(world, request);
    turn(world);
    assert_eq!(world.posted(request).unwrap().value.figures.dataset_version, 2);
}

/// The pseudonym and shifted date of each visit, by its note.
fn visits(world: &World, request: RequestId, version: u64) -> BTreeMap<String, [String; 2]> {
    let rows = world.released(request, version).into_iter();
    rows.map(|row| (row[1].clone(), [row[0].clone(), row[2].clone()])).collect()
}

fn withdrawn(world: &World, request: RequestId, version: u64) -> BTreeSet<String> {
    let list = fs::read_to_string(world.release_folder(request, version).join(WITHDRAWN));
    list.unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn a_corrected_or_added_identity_number_keeps_pseudonym_and_date_shift() {
    let (world, request) = linked_project(people(77, 2).replace(&identity_number(3), ""));
    let mut first = visits(&world, request, 1);
    deliver_correction(&world, request, &people(2, 2));
    assert_eq!(visits(&world, request, 2), first);

    // The copy with the earlier numbers is gone by now.
    record(&world, &row("P0003", "withdrawal", 0));
    let [pseudonym, _] = first.remove("n3").unwrap();
    assert_eq!(withdrawn(&world, request, 3), [pseudonym].into());
    assert_eq!(visits(&world, request, 3), first);
    let judgement = audited(&world, request, 200);
    assert_eq!(judgement.findings, []);
    assert!(judgement.unproven.iter().any(|unproven| unproven.file == "linkage"));
}

#[test]
fn a_patient_does_not_keep_the_pseudonym_of_somebody_elses_number() {
    let (world, request) = linked_project(people(1, 2));
    deliver_correction(&world, request, &people(2, 2));
    let [before, after] = [1, 2].map(|version| visits(&world, request, version));
    assert!(before["n1"] == after["n1"] && after["n1"][0] != after["n2"][0]);
}

#[test]
fn a_pseudonym_that_two_people_shared_is_deleted_when_one_withdraws() {
    let (world, request) = linked_project(people(1, 2));
    record(&world, &row("P0001", "withdrawal", 0));
    let keeper = world.keeper();
    keeper.store().dismiss_holds(&[&keeper.store().holds().unwrap()[0]]).unwrap();
    turn(&world);
    let [before, after] = [1, 2].map(|version| visits(&world, request, version));
    assert_eq!(withdrawn(&world, request, 2), [before["n1"][0].clone()].into());
    assert!(after.contains_key("n2") && !after.contains_key("n1"));
    assert_eq!(audited(&world, request, 200).findings, []);
}
