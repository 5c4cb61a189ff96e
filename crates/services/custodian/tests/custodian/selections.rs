//! A release has only the selected patients, rows and columns.

use std::collections::BTreeSet;
use std::fs;
use std::rc::Rc;

use medveil_custodian::delivery::Obstacle;
use medveil_custodian::selection::{Feasibility, Selection};
use medveil_ledger::action::RequestCancel;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::trail::TrailEntry;
use medveil_ledger::state::{Record as _, request::Request};
use medveil_ledger::template::Template;
use medveil_ledger::terms::{ConsentMode, OnWithdrawal};
use medveil_ledger::{Canonical as _, Digest, ObjectRef, RequestId, Versioned};
use medveil_protocol::document::{Document, DocumentKind};

use crate::anchors::import_faulty;
use crate::challenge::audited;
use crate::common::key;
use crate::latest_refusal::{import, record, row};
use crate::restores::lose_folder;
use crate::world::*;

const RULES: &str = "
    plan = { name = 'study', version = 1, release-model = 'controlled', order = 'random' }
    rule = [
        { match = { column = 'patient_id' }, action = 'pseudonymize' },
        { match = { column = 'birth_date' }, action = { generalize = { to = 'year' } } },
        { match = { column = 'visit_date' }, action = 'shift-date' },
        { match = { column = 'occupation' }, action = 'redact' },
        { match = { column = 'sex' }, action = 'keep' },
        { match = { column = 'diagnosis_code' }, action = 'keep' },
        { match = { column = 'score' }, action = 'keep' },
    ]\n";
const RECODING: &str = "privacy = { models = ['k=5'], knows = 'one-visit', recoding = 'local' }";
const DIABETES: &str = "
    period = { from = 2018-01-01, to = '2022-12-31' }
    [release.visits]
    columns = ['visit_date', 'diagnosis_code', 'score']
    date = 'visit_date'
    where = { diagnosis_code = ['E11*'] }
    required = true";

/// Of 60 patients, the first 30 were born in 1950, and every third has diabetes. `score` is the
/// patient's number.
pub fn hospital(privacy: &str) -> World {
    hospital_under(&format!("{RULES}{privacy}"))
}

fn hospital_under(plan: &str) -> World {
    let mut patients = "patient_id,sex,birth_date,occupation,ethnicity\n".to_owned();
    let mut visits = "patient_id,visit_date,diagnosis_code,score,sex\n".to_owned();
    for n in 1..=60 {
        let (id, sex) = (patient(n), ["female", "male"][usize::from(n % 2)]);
        let (year, day) = (if n <= 30 { 1950 } else { 1980 }, n % 28 + 1);
        patients += &format!("{id},{sex},{year}-06-{day:02},teacher,Han\n");
        let code = if n % 3 == 0 { "E11.9" } else { "J45.9" };
        // The check would take a visit on the day of the birth for derived from it.
        let day = u32::from(n).pow(2) % 23 + 1;
        for (year, code) in [(2010, code), (2020, code), (2021, "I10")] {
            visits += &format!("{id},{year}-05-{day:02},{code},{n},{sex}\n");
        }
    }
    let files = [("patients.csv".into(), patients), ("visits.csv".into(), visits)];
    let world = World::new(1).holding(files, plan);
    world.chain().adopt_newest_rules();
    world.keeper().turn().unwrap();
    world
}

pub fn criteria(expressions: &[&str]) -> String {
    let include = expressions.iter().enumerate();
    let include = include.map(|(at, sql)| format!("{{ name = 'c{at}', sql = \"{sql}\" }}"));
    format!(
        "release = {{ patients = {{}}, visits = {{}} }}
         [analysis-set]
         name = 'study'
         from = 'patients'
         tables.patients.columns = {{ sex = 'text', birth_date = 'date' }}
         tables.codes = {{ from = 'visits', columns = {{ diagnosis_code = 'text' }} }}
         tables.visits.columns = {{ score = 'number' }}
         variables = [
             {{ name = 'n', sql = '(SELECT max(score) FROM visits)' }},
             {{ name = 'born', sql = 'year(birth_date)' }},
         ]
         include = [{}]",
        include.collect::<Vec<_>>().join(", ")
    )
}

/// With a fixed salt, so that ids, keys and draws repeat.
pub fn document(text: &str) -> Document {
    let mut bytes = Document::new(DocumentKind::Selection, &[]).unwrap().as_bytes().to_vec();
    bytes[4..].fill(0);
    Document::from_bytes([&bytes, text.as_bytes()].concat()).unwrap()
}

pub fn submit(world: &World, text: &str) -> RequestId {
    let mut chain = world.chain();
    let mut terms = research(&chain, [world.dataset]);
    (terms.template, terms.plan) = (Template::Custom, Digest(world.plan.digest()));
    (terms.max_risk_ppm, terms.min_cohort) = (200_000, 5);
    terms.on_withdrawal = OnWithdrawal::Refresh;
    if world.consents.is_empty() {
        terms.consent = ConsentMode::OptOut;
    }
    let label = format!("study-{}", chain.height);
    let mut ask = ask(chain.publish(HOSPITAL, &label, terms), [world.dataset]);
    (ask.query, ask.epsilon) = (document(text).digest(), 0);
    let request = chain.request(RESEARCHER, ask);
    world.safe.documents.borrow_mut().insert(request, document(text));
    request
}

/// The numbers of the released patients, or the reason on the audit log.
fn outcome(world: &World, request: RequestId) -> Result<BTreeSet<u8>, &'static str> {
    world.keeper().turn().unwrap();
    if let Some(posted) = world.posted(request) {
        let rows = world.released(request, posted.version);
        return Ok(rows.iter().map(|row| row[3].parse().unwrap()).collect());
    }
    let entry = world.chain().latest::<TrailEntry>(&ObjectRef::request(request)).unwrap().value;
    let obstacle = Obstacle::decode(entry.details, world.release_id(request), 1).unwrap();
    Err(obstacle.name.trim_start_matches("custodian."))
}

fn select(world: &World, text: &str) -> Result<BTreeSet<u8>, &'static str> {
    outcome(world, submit(world, text))
}

pub fn count(world: &World, text: &str) -> Feasibility {
    let text = format!("count-only = true\n{text}");
    let request = submit(world, &text);
    world.keeper().turn().unwrap();
    assert!(world.posted(request).is_none());
    world.chain().apply_action(&key(RESEARCHER), RequestCancel { request });
    let selection = Selection::new(document(&text)).unwrap();
    Feasibility::read(&world.book, request, world.dataset, &selection).unwrap().unwrap()
}

#[test]
fn every_version_has_only_the_selected_data_of_consenting_patients() {
    let mut world = hospital("").consenting(1..=30);
    let request = submit(&world, DIABETES);
    assert_eq!(outcome(&world, request), Ok((3..=30).step_by(3).collect()));
    assert_eq!(audited(&world, request, 200).findings, []);

    let visits = world.home.path().join("data/visits.csv");
    let new_case = format!("{},2020-07-07,E11.9,1,male\n", patient(1));
    fs::write(&visits, fs::read_to_string(&visits).unwrap() + &new_case).unwrap();
    world = world.consenting(31..=50);
    world.withdraw(3);
    assert_eq!(outcome(&world, request), Ok((6..=30).step_by(3).collect()));
    let rows = world.released(request, 2);
    assert_eq!(rows.len(), 9);
    assert!(rows.iter().all(|row| row.len() == 4 && row[2] == "E11.9" && *row[1] > *"2018"));
    assert!(!world.release_folder(request, 2).join("patients.csv").exists());
    assert_eq!(audited(&world, request, 600).findings, []);
}

#[test]
fn a_count_leaves_out_held_patients_and_gives_no_number_while_a_hold_may_be_about_anybody() {
    let (world, everyone) = (hospital(""), criteria(&["n > 0"]));
    assert!(matches!(count(&world, &everyone), Feasibility::About(40..)));
    let undated = String::from_iter((1..=55).map(|n| format!("{},withdrawal,x\n", patient(n))));
    import(&world, "undated.csv", &format!("patient,decision,date\n{undated}")).unwrap_err();
    assert!(matches!(count(&world, &everyone), Feasibility::Below(_) | Feasibility::About(..=20)));
    record(&world, &row("X9999", "withdrawal", 0));
    let Feasibility::Refused(obstacle, _) = count(&world, &everyone) else { panic!("counted") };
    assert_eq!(obstacle.name, "custodian.unresolved_refusals");
}

#[test]
fn a_count_waits_for_a_hold_and_is_then_answered() {
    let (world, text) = (hospital(""), format!("count-only = true\n{}", criteria(&["n > 0"])));
    record(&world, &row("X9999", "withdrawal", 0));
    let (request, selection) = (submit(&world, &text), Selection::new(document(&text)).unwrap());
    let answer = || {
        world.keeper().turn().unwrap();
        Feasibility::read(&world.book, request, world.dataset, &selection).unwrap().unwrap()
    };
    assert!(matches!(answer(), Feasibility::Refused(obstacle, _) if !obstacle.is_final));
    let height = world.chain().height;
    answer();
    assert_eq!(world.chain().height, height);

    let keeper = world.keeper();
    keeper.store().dismiss_holds(&[&keeper.store().holds().unwrap()[0]]).unwrap();
    assert!(matches!(answer(), Feasibility::About(40..)));
}

#[test]
fn a_count_gives_no_number_while_a_restore_has_lost_a_hold() {
    let (world, everyone) = (hospital(""), criteria(&["n > 0"]));
    import_faulty(&world, 2);
    lose_folder(&world);
    let Feasibility::Refused(obstacle, _) = count(&world, &everyone) else { panic!("counted") };
    assert_eq!(obstacle.name, "custodian.unresolved_refusals");
}

#[test]
fn a_hospital_without_codes_of_the_selections_system_is_not_counted_as_zero() {
    let world = hospital("");
    let snomed = "EXISTS (SELECT 1 FROM codes WHERE diagnosis_code = '44054006')";
    for text in [DIABETES.replace("E11*", "44054006"), criteria(&[snomed])] {
        let Feasibility::Refused(obstacle, name) = count(&world, &text) else { panic!("counted") };
        assert_eq!(
            (obstacle.name, name.unwrap().as_str()),
            ("custodian.selection_codes", "diagnosis_code")
        );
    }
    assert!(matches!(count(&world, &DIABETES.replace("E11*", "C50*")), Feasibility::Below(_)));
}

#[test]
fn a_project_gains_the_patients_who_come_to_meet_its_criteria_once_they_are_many() {
    let world = hospital("").consenting(1..=40);
    let request = submit(&world, DIABETES);
    let mut expected: BTreeSet<u8> = (3..=39).step_by(3).collect();
    assert_eq!(outcome(&world, request), Ok(expected.clone()));
    let deliver_with = |new_cases: &[u8]| {
        let path = world.home.path().join("data/visits.csv");
        let sex = |n: u8| ["female", "male"][usize::from(n % 2)];
        let row = |n: &u8| format!("{},2020-07-07,E11.9,{n},{}\n", patient(*n), sex(*n));
        let rows: String = new_cases.iter().map(row).collect();
        fs::write(&path, fs::read_to_string(&path).unwrap() + &rows).unwrap();
        crate::projects::order(&world, request);
        let patients = outcome(&world, request);
        assert_eq!(audited(&world, request, 200).findings, []);
        patients
    };
    // Patient 41 has not consented.
    assert_eq!(deliver_with(&[1, 2, 4, 5, 41]), Ok(expected.clone()));
    expected.extend([1, 2, 4, 5, 7]);
    assert_eq!(deliver_with(&[7]), Ok(expected.clone()));
    // With these, the few who are left out would stand out.
    let nearly_all: Vec<u8> = (8..=37).filter(|n| n % 3 != 0).collect();
    assert_eq!(deliver_with(&nearly_all), Ok(expected));
}

#[test]
fn criteria_and_periods_see_only_generalised_and_shifted_dates() {
    let world = hospital("");
    let by_day = criteria(&["born = 1980 OR birth_date = date('1950-06-08')"]);
    assert_eq!(select(&world, &by_day), Ok((31..=60).collect()));

    let world = hospital("");
    let period = "period = { from = 2020-01-01, to = 2020-12-31 }";
    let request = submit(&world, &format!("{period}\nrelease.visits.date = 'visit_date'"));
    assert!(outcome(&world, request).unwrap().len() < 60);
    assert!(world.released(request, 1).iter().all(|row| row[1].starts_with("2020")));
    assert_eq!(audited(&world, request, 60).findings, []);
}

#[test]
fn a_selection_cannot_read_what_it_would_not_release() {
    let world = hospital("");
    for (part, reason) in [
        ("where.occupation = ['teacher']", "selection_hidden"),
        ("where.ethnicity = ['Han']", "selection_hidden"),
        ("where.patient_id = ['x']", "selection_hidden"),
        ("where.sex = ['male']\ncolumns = ['birth_date']", "selection_hidden"),
        ("columns = ['gender']", "selection_mismatch"),
        ("[release.labs]", "selection_mismatch"),
        ("[release.'patients.csv']", "selection_mismatch"),
        ("date = 'sex'\n[period]\nfrom = 2020-01-01\nto = 2021-01-01", "selection_mismatch"),
        ("date = 'birth_date'", "selection_invalid"),
        ("sample = 0.5", "selection_invalid"),
    ] {
        assert_eq!(select(&world, &format!("[release.patients]\n{part}")), Err(reason), "{part}");
    }
}

#[test]
fn a_recoded_column_needs_a_criterion_of_its_own() {
    let world = hospital(RECODING);
    let diabetes = "EXISTS (SELECT 1 FROM codes WHERE diagnosis_code LIKE 'E11%')";
    for sql in [
        "n > 40 OR born = 1950",
        "sex = 'male' OR born = 1950",
        &format!("{diabetes} OR n > 40"),
        "(SELECT count(*) > 3 OR max(diagnosis_code) = 'J45.9' FROM 'CODES')",
    ] {
        assert_eq!(select(&world, &criteria(&[sql])), Err("selection_combined"), "{sql}");
    }
    assert_eq!(select(&world, &DIABETES.replace("true", "false")), Err("selection_combined"));
    let separate = criteria(&[diabetes, "sex = 'male'", "born < 1990", "n > 3"]);
    // Among so few patients, a known date finds its patient.
    assert_eq!(select(&world, &separate), Err("risk"));
    let world = hospital_under(&format!("{RULES}{RECODING}").replace("shift-date", "redact"));
    let request = submit(&world, &separate);
    assert_eq!(outcome(&world, request), Ok((9..=60).step_by(6).collect()));
    assert_eq!(audited(&world, request, 60).findings, []);
}

#[test]
fn a_column_is_needed_only_if_it_is_selected() {
    let world =
        hospital(&RECODING.replace(" }", ", max-risk = 0.2, need = ['sex', 'birth_date'] }"));
    let request = submit(&world, DIABETES);
    assert_eq!(outcome(&world, request).unwrap().len(), 20);
    assert_eq!(audited(&world, request, 20).findings, []);
    // Three women and three men cannot form two classes of five.
    let few = criteria(&["n IN (1, 2, 4, 5, 7, 8)"]);
    assert_eq!(select(&world, &few), Err("needed_column"));
}

#[test]
fn risk_is_measured_on_the_selected_patients() {
    assert_eq!(select(&hospital(""), &criteria(&["n <= 31"])), Err("risk"));
}

#[test]
fn no_cohort_complement_or_combination_of_cohorts_is_small() {
    let world = hospital("");
    let select = |sql| select(&world, &criteria(&[sql])).map(|patients| patients.len());
    for sql in ["n = 0", "n <= 4", "n <> 7", "n <> 0"] {
        assert_eq!(select(sql), Err("selection_size"), "{sql}");
    }
    assert_eq!((select("n <= 10"), select("n BETWEEN 11 AND 20")), (Ok(10), Ok(10)));
    // A difference, an intersection, the rest of a union, and the complement of a union.
    for sql in ["n <= 11", "n BETWEEN 20 AND 30", "n <= 21", "n BETWEEN 21 AND 59"] {
        assert_eq!(select(sql), Err("differencing"), "{sql}");
    }
    assert_eq!(select("n <= 30"), Ok(30));
}

#[test]
fn demographics_cannot_be_collected_column_by_column() {
    let world = hospital("");
    let with = |column: &str| format!("release.patients.columns = ['{column}']\n{DIABETES}");
    assert!(select(&world, &with("sex")).is_ok());
    assert_eq!(select(&world, &with("birth_date")), Err("selection_columns"));
    let Feasibility::Refused(why, _) = count(&world, &with("birth_date")) else {
        panic!("counted")
    };
    assert_eq!(why.name, "custodian.selection_columns");
    assert!(select(&world, &with("sex")).is_ok());
}

#[test]
fn nothing_is_released_until_the_bound_selection_arrives() {
    let world = hospital("");
    let request = submit(&world, DIABETES);
    world.safe.documents.borrow_mut().clear();
    assert_eq!(outcome(&world, request), Err("selection_unavailable"));
    world.safe.documents.borrow_mut().insert(request, document("[release.visits]"));
    assert_eq!(outcome(&world, request), Err("selection_unavailable"));
    world.safe.documents.borrow_mut().insert(request, document(DIABETES));
    assert_eq!(outcome(&world, request).unwrap().len(), 20);
}

#[test]
fn a_lost_release_is_restored_with_its_selection() {
    let world = hospital("");
    let request = submit(&world, DIABETES);
    let first = outcome(&world, request).unwrap();
    fs::remove_dir_all(world.settings().folder).unwrap();
    assert_eq!(outcome(&world, request), Ok(first));
    assert_eq!(audited(&world, request, 20).findings, []);
}

#[test]
fn an_audit_finds_other_patients_rows_columns_and_tables() {
    let (some, more) = (criteria(&["n <= 10"]), criteria(&["n <= 30"]));
    for (requested, applied, verdict) in [
        (&*some, more.clone(), Verdict::NoConsent),
        (&*more, some.clone(), Verdict::DroppedRows),
        (DIABETES, DIABETES.replace("2018", "2000"), Verdict::NoConsent),
        (DIABETES, DIABETES.replace("'score'", "'score', 'sex'"), Verdict::NoConsent),
        (DIABETES, format!("{DIABETES}\n[release.patients]"), Verdict::NoConsent),
    ] {
        let world = hospital("");
        let request = submit(&world, requested);
        let query = document(&applied).digest();
        let lie: Lie = Rc::new(move |key, bytes| {
            if *key != Request::head_key(&request) {
                return bytes;
            }
            let mut found = Versioned::<Request>::decode(&bytes?).unwrap();
            found.value.ask.query = query;
            Some(found.encode())
        });
        world.safe.documents.borrow_mut().insert(request, document(&applied));
        let book = Book { lie: Some(lie), ..world.book.clone() };
        world.keeper_with(Hook::default(), book).turn().unwrap();
        world.safe.documents.borrow_mut().insert(request, document(requested));
        assert_eq!(audited(&world, request, 40).verdict, verdict, "{applied}");
    }
}

#[test]
fn counts_are_noisy_rounded_and_rationed() {
    let world = hospital("");
    let refusal = |text: &str| match count(&world, text) {
        Feasibility::Refused(obstacle, name) => (obstacle.name, name),
        other => panic!("{other:?}"),
    };
    let misspelt = refusal("release.patients.columns = ['gender']");
    assert_eq!(misspelt, ("custodian.selection_mismatch", Some("gender".into())));
    let about = |_| match count(&world, &criteria(&["n <= 45"])) {
        Feasibility::About(count) => count,
        other => panic!("{other:?}"),
    };
    let counts: Vec<u64> = (0..10).map(about).collect();
    assert!(counts.iter().all(|count| count % 10 == 0), "{counts:?}");
    assert!(counts.iter().any(|count| *count != counts[0]), "{counts:?}");
    assert!((370..=530).contains(&counts.iter().sum::<u64>()), "{counts:?}");
    assert_eq!(refusal(DIABETES).0, "custodian.selection_quota");
    world.chain().wait_ms(31 * crate::scene::DAY_MS);
    assert!((0..4).any(|_| matches!(count(&world, &criteria(&["n = 1"])), Feasibility::Below(10))));
}

#[test]
fn a_parquet_table_is_selected_by_its_age_bands() {
    let mut world = World::new(60);
    let plan = PLAN.replace("bin = 20", "bin = 10").replace("column = \"glucose\"", "column = 'x'");
    world = world.holding([("visits.csv".into(), table(1..=60))], &plan);
    world.in_parquet();
    world.keeper().turn().unwrap();
    let text = "release.visits.columns = ['age', 'stage']
        [analysis-set]
        name = 'older'
        from = 'visits'
        tables.visits.columns = { age = 'number' }
        include = [{ name = 'older', sql = 'age >= 47' }]";
    let request = submit(&world, text);
    world.keeper().turn().unwrap();
    let in_fifties = (1..=60).filter(|n| 42 + n % 17 >= 50).count() as u64;
    assert_eq!(world.posted(request).unwrap().value.figures.patients, in_fifties);
    assert_eq!(audited(&world, request, 40).findings, []);
}
