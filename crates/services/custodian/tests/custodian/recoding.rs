//! Audits and previews of releases that are recoded locally.

use std::collections::BTreeSet;
use std::fs;

use medveil_custodian::audit::Fault;
use medveil_custodian::preview::{Estimate, preview};
use medveil_custodian::{Ledger as _, Reason, bundle};
use medveil_deid_core::plan::builtin;
use medveil_ledger::RequestId;
use medveil_ledger::action::{ContractExtend, ProjectRenew};
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::request::Request;
use medveil_ledger::terms::ConsentMode;

use crate::challenge::{audited, caught};
use crate::cheat::{TABLES, cheated, cheating_with};
use crate::common::key;
use crate::scene::DAY_MS;
use crate::world::*;

const MEANS: &str = r#"
plan = { name = "means", version = 1, release-model = "controlled", subject = "patient_id" }
privacy = { quasi-identifiers = ["sex", "age"], models = ["k=5"], recoding = "local" }
rule = [
    { match = { column = "patient_id" }, action = "pseudonymize" },
    { match = { column = "sex" }, action = "keep" },
    { match = { column = "age" }, action = "keep" },
]
"#;

/// A built-in plan, without the limit on risk that would cost so small a hospital its details.
fn controlled() -> String {
    let lines = builtin::text("gbt-37964-controlled").unwrap().lines();
    lines.filter(|line| !line.starts_with("max-risk")).collect::<Vec<_>>().join("\n")
}

/// One stay of each of 60 patients.
fn ward() -> World {
    let mut table =
        "patient_id,sex,age,admit_date,discharge_date,los,diagnosis_code,diagnosis\n".to_owned();
    for n in 1..=60_u8 {
        let (sex, age) = (["男", "女"][usize::from(n % 2)], 30 + n % 41);
        let (month, day, days) = (n % 12 + 1, n % 13 + 1, n % 11 + 1);
        let stay = format!("2023-{month:02}-{day:02},2023-{month:02}-{:02},{days}", day + days);
        // Six patients have rare codes, which must be generalised.
        let code = if n > 54 { n % 4 + 1 } else { 0 };
        let name = ["昏迷", "酮症", "肾病", "眼病", "神经病变"][usize::from(code)];
        table += &format!("{},{sex},{age},{stay},E11.{code},糖尿病{name}\n", patient(n));
    }
    World::new(1).holding([("visits.csv".to_owned(), table)], &controlled()).consenting(1..=60)
}

/// Asserts that an audit passes with labels in these columns.
fn passes(world: &World, request: RequestId, recoded: &[&str]) {
    let found = audited(world, request, 200);
    assert_eq!((found.verdict, found.findings.as_slice()), (Verdict::Passed, &[][..]));
    let listed: BTreeSet<&str> = found.unproven.iter().map(|column| &*column.column).collect();
    assert!(recoded.iter().all(|column| listed.contains(column)), "{listed:?}");
}

#[test]
fn means_pass_an_audit_in_both_table_formats() {
    for name in TABLES {
        let (world, request) = cheating_with(MEANS, name, 40, |_, _| {});
        passes(&world, request, &["age"]);
    }
}

#[test]
fn means_pass_an_audit_without_decisions_before_rules_6() {
    let (world, request) =
        cheating_with(MEANS, "visits.csv", 40, |output, _| output.decisions = None);
    passes(&world, request, &["age"]);
}

#[test]
fn recoded_stays_and_diagnoses_pass_an_audit() {
    let (world, request) = cheated(ward(), "visits.csv", |_, _| {});
    passes(&world, request, &["discharge_date", "diagnosis_code", "diagnosis"]);
}

#[test]
fn the_linked_tables_of_a_hospital_pass_an_audit() {
    let world = World::new(1).holding([], builtin::text("gbt-37964-controlled").unwrap());
    medveil_synth::csv::write_all(&world.home.path().join("data"), 80, 1, &mut |_| ()).unwrap();
    world.keeper().turn().unwrap();
    let request = world.request("research", |terms| terms.consent = ConsentMode::OptOut);
    let turn = world.keeper().turn().unwrap();
    assert!(world.posted(request).is_some(), "{turn:?}");
    passes(&world, request, &["age", "diagnosis_code"]);
}

#[test]
fn local_recoding_is_no_excuse_for_a_missing_visit() {
    let (world, request) = cheated(ward(), "visits.csv", |output, private| {
        output.lines.pop();
        private["dropped"]["visits.csv"] = vec![59].into();
    });
    caught(&world, request, 200, Verdict::DroppedRows, Fault::LeftOut);
}

#[test]
fn labels_that_cannot_stand_for_their_values_are_caught() {
    const FORGED: [(&str, &str); 7] = [
        ("sex", "未说明"),
        ("age", "75-79"),
        ("admit_date", "2020-01-01"),
        ("discharge_date", "soon"),
        ("los", "99"),
        ("diagnosis_code", "C50"),
        ("diagnosis", "C50"),
    ];
    let (world, request) = cheated(ward(), "visits.csv", |output, _| {
        let recoded = &mut output.decisions.as_mut().unwrap().file.recoded;
        *recoded = FORGED.map(|(column, _)| column.to_owned()).into();
        let (header, rows) = output.lines.split_first_mut().unwrap();
        for (row, (column, label)) in rows.iter_mut().zip(FORGED.iter().cycle()) {
            let mut cells: Vec<&str> = row.split(',').collect();
            cells[header.split(',').position(|name| name == *column).unwrap()] = label;
            *row = cells.join(",");
        }
    });
    let found = caught(&world, request, 200, Verdict::AlteredValue, Fault::Label);
    let columns: BTreeSet<&str> =
        found.findings.iter().filter_map(|finding| finding.column.as_deref()).collect();
    assert_eq!(columns, FORGED.map(|(column, _)| column).into());
}

fn previewed(world: &World, request: RequestId) -> Result<Estimate, Reason> {
    let Request { ask, organisation, .. } =
        world.chain().latest::<Request>(&request).unwrap().value;
    let owner = world.book.organisation();
    preview(world.settings(), &world.book, owner, ask, organisation).unwrap().remove(0).outcome
}

#[test]
fn a_preview_tells_the_figures_of_the_release_and_leaves_nothing() {
    let world = World::new(1).holding([("visits.csv".to_owned(), table(1..=40))], MEANS);
    let world = world.consenting(1..=30);
    let (request, folder) = (world.granted(), world.settings().folder);
    fs::create_dir(folder.join("run-of-the-node")).unwrap();
    let entries = || ["", "releases"].map(|part| fs::read_dir(folder.join(part)).unwrap().count());
    let before = entries();
    let estimate = previewed(&world, request).unwrap();
    assert_eq!(entries(), before);

    world.keeper().turn().unwrap();
    let figures = world.posted(request).unwrap().value.figures;
    assert_eq!(
        (estimate.patients, estimate.records, estimate.risk_ppm),
        (30, figures.records, figures.risk_ppm)
    );
    assert!(estimate.lost_columns["visits.csv"].contains(&"glucose".to_owned()));
    assert_eq!(
        estimate.lost_columns,
        bundle::lost_columns(&world.release_folder(request, 1)).unwrap()
    );
}

#[test]
fn a_preview_names_the_reason_for_a_refusal() {
    let world = World::new(40).consenting(1..=30);
    world.keeper().turn().unwrap();
    let request = world.request("strict", |terms| terms.max_risk_ppm = 10_000);
    assert_eq!(previewed(&world, request).unwrap_err().name(), "custodian.risk");
}

#[test]
fn a_renewal_under_an_extended_contract_keeps_pseudonyms_and_labels() {
    let rows = (1..=44_u8).map(|n| format!("{},男,{}-03-01\n", patient(n), 1950 + u32::from(n)));
    let table = format!("patient_id,sex,birth_date\n{}", rows.collect::<String>());
    let plan = builtin::text("research-cohort").unwrap();
    let world = World::new(1).holding([("visits.csv".to_owned(), table)], plan).consenting(1..=44);
    world.chain().adopt_newest_rules();
    let project = world.granted();
    let delivery = |number| {
        world.chain().block(&[]);
        let turn = world.keeper().turn().unwrap();
        assert_eq!(world.posted(project).map(|it| it.version), Some(number), "{turn:?}");
        let text = fs::read_to_string(world.release_folder(project, number).join("visits.csv"));
        BTreeSet::from_iter(text.unwrap().lines().map(str::to_owned))
    };
    let first = delivery(1);

    world.chain().wait_ms(100 * DAY_MS);
    let contract = world.chain().decided(project).ask.contract;
    let until_ms = world.chain().now_ms() + 1000 * DAY_MS;
    world.chain().apply_action(&key(1), ContractExtend { contract, revision: 1, until_ms });
    world.chain().apply_action(&key(RESEARCHER), ProjectRenew { project, approve: false });
    world.chain().wait_ms(100 * DAY_MS);
    assert_eq!(delivery(2), first);
}
