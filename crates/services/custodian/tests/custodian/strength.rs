//! Tests of releases whose strength follows the case.

use std::collections::BTreeMap;
use std::rc::Rc;

use medveil_custodian::audit::Fault;
use medveil_deid_core::plan::{Case, Circumstance};
use medveil_deid_core::receipt::Receipt;
use medveil_ledger::state::Record as _;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::dataset::{Dataset, Level};
use medveil_ledger::state::exposure::{self, Exposure};
use medveil_ledger::state::request::Ask;
use medveil_ledger::template::Template;
use medveil_ledger::terms::{ConsentMode, ExportRule, ReleaseModel};
use medveil_ledger::vocabulary::{Condition, DataClass};
use medveil_ledger::*;

use crate::challenge::{audited, caught};
use crate::common::organisation;
use crate::projects::write_source;
use crate::scene::set;
use crate::world::*;

const FOLLOWING: &str = r#"
[plan]
name = "following"
version = 1
release-model = "controlled"
subject = "patient_id"

[privacy]
strength = "case"
quasi-identifiers = ["sex", "age"]
models = ["k=2"]

[[rule]]
match = { column = "patient_id" }
action = "pseudonymize"

[[rule]]
match = { column = "sex" }
action = "keep"

[[rule]]
match = { column = "age" }
action = "keep"
"#;

/// A hospital with 204 patients: six of each sex and age.
fn hospital(plan: &str) -> World {
    let world = World::new(0).holding([("visits.csv".into(), table(1..=204))], plan);
    world.keeper().turn().unwrap();
    world
}

/// A request under a contract with a risk of 0.2, which allows commercial uses and uses abroad.
fn request(world: &World, label: &str, change: impl FnOnce(&mut Ask)) -> RequestId {
    let mut chain = world.chain();
    let mut terms = research(&chain, [world.dataset]);
    (terms.template, terms.plan) = (Template::Custom, Digest(world.plan.digest()));
    (terms.max_risk_ppm, terms.consent) = (200_000, ConsentMode::OptOut);
    (terms.commercial, terms.export) = (true, ExportRule::Assessed);
    terms.conditions = set([Condition::EthicsApproval]);
    terms.classes = set(DataClass::ALL.iter().copied());
    if chain.latest::<Dataset>(&world.dataset).unwrap().value.fingerprint.level.number() == 5 {
        // The ledger allows no other release of such data.
        terms.release = ReleaseModel::Enclave;
    }
    let mut asked = ask(chain.publish(HOSPITAL, label, terms), [world.dataset]);
    change(&mut asked);
    chain.request(RESEARCHER, asked)
}

/// Replaces them by as many others. One recipient cannot have the same patients in two recodings.
fn admit_other_patients(world: &World) {
    let patients = (205..=408).map(|number| (number, format!("Q{number:04}")));
    write_source(world, &medveil_synth::tumours::table(patients));
    world.keeper().turn().unwrap();
}

fn read(world: &World, request: RequestId, version: u64, name: &str) -> String {
    std::fs::read_to_string(world.release_folder(request, version).join(name)).unwrap()
}

/// The case in the receipt, and the patients of the smallest class in the released table.
fn found(world: &World, request: RequestId, version: u64) -> (Case, usize) {
    let plan = Receipt::parse(&read(world, request, version, "receipt.json")).unwrap().plan();
    let mut classes = BTreeMap::<Vec<String>, usize>::new();
    for row in world.released(request, version) {
        *classes.entry(row[1..].to_vec()).or_default() += 1;
    }
    // Each patient has two records.
    (plan.unwrap().case().unwrap().clone(), classes.into_values().min().unwrap() / 2)
}

#[test]
fn one_plan_gives_larger_classes_for_each_circumstance_and_the_auditor_agrees() {
    use Circumstance::*;
    type Change = fn(&mut Ask);
    let cases: [(Change, &[Circumstance], u64); 4] = [
        (|_| {}, &[], 5),
        (|ask| ask.commercial = true, &[Commercial], 8),
        (|ask| ask.classes = set([DataClass::Demographics, DataClass::Genomics]), &[Sensitive], 8),
        (
            |ask| (ask.commercial, ask.abroad) = (true, Some(Digest([3; 32]))),
            &[Commercial, Abroad],
            11,
        ),
    ];
    for (change, circumstances, k) in cases {
        let world = hospital(FOLLOWING);
        let request = request(&world, "research", change);
        world.keeper().turn().unwrap();
        let (case, smallest) = found(&world, request, 1);
        assert!(case.circumstances.iter().eq(circumstances), "{case:?}");
        assert_eq!((case.k_before, case.k), (2, k));
        // The plain case needs no generalisation, and gets none.
        assert!(smallest as u64 >= k && (smallest == 6) == (k == 5), "{smallest} for {k}");
        assert_eq!(world.posted(request).unwrap().value.figures.plan.0, world.plan.digest());
        assert_eq!(audited(&world, request, 20).verdict, Verdict::Passed);
    }
}

#[test]
fn a_second_release_is_stronger_and_says_why_but_a_second_version_is_not() {
    let world = hospital(FOLLOWING);
    let first = request(&world, "first", |_| {});
    world.keeper().turn().unwrap();
    let object = world.posted(first).unwrap().value.figures.custody.unwrap();
    world.chain().adopt_newest_rules();
    let retire = action::CustodyRetire { object, version: 1 };
    world.chain().apply_action(&crate::common::key(HOSPITAL), retire);
    world.keeper().turn().unwrap();
    assert_eq!(found(&world, first, 2), found(&world, first, 1));

    admit_other_patients(&world);
    let second = request(&world, "second", |_| {});
    world.keeper().turn().unwrap();
    let (case, smallest) = found(&world, second, 1);
    assert!(case.circumstances == [Circumstance::HasRecords].into() && smallest >= 8, "{case:?}");
    let page = read(&world, second, 1, "report.html");
    for words in ["raised from 2 to 8", "has had a release", "由 2 提高到 8", "已获得过该数据集"]
    {
        assert!(page.contains(words), "{words}");
    }
    let report: serde_json::Value =
        serde_json::from_str(&read(&world, second, 1, "report.json")).unwrap();
    assert_eq!(report["case"]["circumstances"], serde_json::json!(["has-records"]));
    // The first release is still judged by its own case.
    for request in [first, second] {
        assert_eq!(audited(&world, request, 20).verdict, Verdict::Passed);
    }
}

#[test]
fn a_dataset_of_the_highest_level_is_sensitive() {
    let world = World::new(0).holding([("visits.csv".into(), table(1..=204))], FOLLOWING);
    let mut settings = world.settings();
    settings.datasets[0].level = Level::new(5);
    let mut keeper =
        medveil_custodian::Custodian::open(settings, world.book.clone(), world.safe.clone())
            .unwrap();
    keeper.turn().unwrap();
    let request = request(&world, "research", |_| {});
    keeper.turn().unwrap();
    assert_eq!(found(&world, request, 1).0.circumstances, [Circumstance::Sensitive].into());
}

#[test]
fn a_custodian_that_overlooks_a_circumstance_is_caught() {
    let world = hospital(FOLLOWING);
    request(&world, "first", |_| {});
    world.keeper().turn().unwrap();
    admit_other_patients(&world);
    let second = request(&world, "second", |_| {});
    let hidden = Exposure::head_key(&exposure::id(organisation("hospital-3"), world.dataset));
    let lie: Lie = Rc::new(move |key, found| found.filter(|_| *key != hidden));
    let book = Book { lie: Some(lie), ..world.book.clone() };
    world.keeper_with(Hook::default(), book).turn().unwrap();
    assert_eq!(found(&world, second, 1).0.k, 5);
    caught(&world, second, 20, Verdict::OtherPlan, Fault::Strength);
}

#[test]
fn nothing_is_released_if_the_case_demands_more_than_the_plan_can_give() {
    let world = hospital(&FOLLOWING.replace("models", "search = false\nmodels"));
    let request = request(&world, "research", |ask| ask.commercial = true);
    assert_eq!(world.keeper().turn().unwrap().ended[0].3, "custodian.plan_refused");
    assert!(world.posted(request).is_none());
}

#[test]
fn a_plan_of_fixed_strength_is_run_as_it_is_written() {
    let world = hospital(&FOLLOWING.replace("strength = \"case\"\n", ""));
    let request = request(&world, "research", |ask| ask.commercial = true);
    world.keeper().turn().unwrap();
    let receipt = Receipt::parse(&read(&world, request, 1, "receipt.json")).unwrap();
    let figures = world.posted(request).unwrap().value.figures;
    assert_eq!((receipt.plan_sha256, figures.risk_ppm), (world.plan.digest(), 166_667));
}

#[test]
fn a_contract_on_an_earlier_built_in_plan_passes_its_audit_with_a_raised_k() {
    for name in ["gbt-37964-enclave@5", "research-cohort@5"] {
        let world = hospital(medveil_deid_core::plan::builtin::text(name).unwrap());
        let request = request(&world, "research", |_| {});
        let turn = world.keeper().turn().unwrap();
        assert!(world.posted(request).is_some(), "{name}: {turn:?}");
        assert_eq!(audited(&world, request, 20).findings, [], "{name}");
    }
}
