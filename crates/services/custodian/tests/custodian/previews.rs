//! Faults show before a contract is signed and before its committee votes.

use std::fs;

use medveil_custodian::preview::{preview_for_committee, preview_terms};
use medveil_custodian::statement::release_statement;
use medveil_custodian::{Ledger as _, ledger};
use medveil_deid_core::plan::builtin;
use medveil_ledger::state::parameters::NEWEST_RULES;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Ask;
use medveil_ledger::template::Template;
use medveil_ledger::terms::{Approvals, ConsentMode, Terms};
use medveil_ledger::vocabulary::StudyId;
use medveil_ledger::{ContractId, Digest, RequestId};
use medveil_protocol::document::Document;
use medveil_protocol::{PreviewVerdict, ReleasePreview};
use medveil_report::Statement;

use crate::common::organisation;
use crate::holders::{list, turns};
use crate::images::passes;
use crate::latest_refusal::import;
use crate::latest_refusal::{record, row};
use crate::projects::order;
use crate::scene::{particulars, set};
use crate::world::*;

/// A clinic whose columns are confirmed.
fn clinic() -> World {
    let world = unconfirmed_clinic();
    confirm(&world);
    world.keeper().turn().unwrap();
    world
}

/// Confirms the export for the built-in plans. The world's own plan needs no dictionary.
fn confirm(world: &World) {
    let plan = builtin::find("research-cohort").unwrap().plan();
    world.confirm_tables(&plan, world.home.path().join("data")).unwrap();
}

/// One visit of each of 120 patients.
fn unconfirmed_clinic() -> World {
    let mut table = "patient_id,sex,age,visit_date,diagnosis_code,glucose,hba1c\n".to_owned();
    for n in 1..=120_u8 {
        let (sex, age) = (["male", "female"][usize::from(n % 2)], 30 + n % 47);
        let (day, code) = (format!("2023-{:02}-{:02}", n % 12 + 1, n % 27 + 1), n % 3);
        let results = format!("{}.{},{}.{}", 4 + n % 7, n % 10, 5 + n % 4, n % 9);
        table += &format!("{},{sex},{age},{day},E11.{code},{results}\n", patient(n));
    }
    let world = World::new(1).holding([("visits.csv".to_owned(), table)], PLAN);
    world.chain().adopt_newest_rules();
    world.keeper().turn().unwrap();
    world
}

fn digest(plan: &str) -> Digest {
    Digest(builtin::find(plan).unwrap().plan().digest())
}

fn tried(world: &World, terms: &Terms) -> Option<ReleasePreview> {
    let (owner, contract) = (world.book.organisation(), ContractId([7; 32]));
    preview_terms(world.settings(), &world.book, owner, contract, terms).unwrap().pop()
}

#[test]
fn every_template_agrees_with_its_plan() {
    let world = clinic();
    for template in Template::ALL {
        let mut particulars = particulars(&world.chain(), "hospital-1", [world.dataset]);
        particulars.plan = digest(template.plan(NEWEST_RULES));
        let mut terms = template.terms_for_own_plan(&particulars);
        (terms.consent, terms.study) = (ConsentMode::OptOut, Some(StudyId([9; 32])));
        let Some(preview) = tried(&world, &terms) else {
            assert!(terms.is_about_one_patient() && terms.max_risk_ppm == 1_000_000, "{template}");
            continue;
        };
        assert_eq!(preview.verdict, PreviewVerdict::Passes, "{template}: {preview:?}");
    }
}

#[test]
fn a_preview_of_terms_says_that_a_held_release_would_wait() {
    let world = clinic();
    let template = Template::ClinicalResearch;
    let mut particulars = particulars(&world.chain(), "hospital-1", [world.dataset]);
    particulars.plan = digest(template.plan(NEWEST_RULES));
    let mut terms = template.terms_for_own_plan(&particulars);
    terms.consent = ConsentMode::OptOut;
    assert_eq!(tried(&world, &terms).unwrap().verdict, PreviewVerdict::Passes);
    record(&world, &row("P9999", "objection", 0));
    assert_eq!(tried(&world, &terms).unwrap().verdict, PreviewVerdict::Waits);
}

#[test]
fn the_k_of_a_built_in_plan_follows_the_contract_and_the_auditor_agrees() {
    for plan in ["gbt-37964-controlled", "public-health-report"] {
        let world = clinic();
        let request = world.request("research", |terms| {
            (terms.plan, terms.max_risk_ppm) = (digest(plan), 90_910);
            terms.consent = ConsentMode::OptOut;
        });
        let turn = world.keeper().turn().unwrap();
        let posted = world.posted(request).unwrap_or_else(|| panic!("{plan}: {turn:?}"));
        assert_eq!(posted.value.figures.plan, digest(plan));
        assert!((1..=90_910).contains(&posted.value.figures.risk_ppm), "{plan}");
        passes(&world, request, 20);
    }
}

#[test]
fn terms_are_tried_before_anybody_has_consented() {
    let world = clinic();
    let terms = |plan| Terms { plan: digest(plan), ..research(&world.chain(), [world.dataset]) };
    let fitting = tried(&world, &terms("gbt-37964-controlled")).unwrap();
    assert_eq!((fitting.verdict, fitting.patients), (PreviewVerdict::Waits, Some(0)));
    let risky = tried(&world, &terms("hipaa-limited-data-set")).unwrap();
    assert_eq!(risky.verdict, PreviewVerdict::Fails);
    assert!(risky.advice().is_some() && risky.summary(true).en.contains("custodian.risk"));
}

/// Submits a request that stays pending, and returns a function that previews it.
fn for_committee(world: &World, plan: &str, criteria: Option<&str>) -> impl Fn() -> ReleasePreview {
    let (document, mut chain) = (criteria.map(crate::selections::document), world.chain());
    let terms = Terms {
        plan: digest(plan),
        consent: ConsentMode::OptOut,
        approvals: Approvals { committee: set([organisation("hospital-2")]), needed: 1 },
        ..research(&chain, [world.dataset])
    };
    let whole = ask(chain.publish(HOSPITAL, "study", terms), [world.dataset]);
    let query = document.as_ref().map_or(whole.query, Document::digest);
    let request = chain.request(RESEARCHER, Ask { query, ..whole });
    move || {
        let (owner, criteria) = (world.book.organisation(), document.clone());
        let found = preview_for_committee(world.settings(), &world.book, owner, request, criteria);
        found.unwrap().remove(0)
    }
}

#[test]
fn the_committee_sees_a_rounded_size_and_risk_the_verdict_and_the_lost_columns_once() {
    let world = clinic();
    let preview = for_committee(&world, "gbt-37964-controlled", None);
    let first = preview();
    assert_eq!(first.verdict, PreviewVerdict::Passes);
    assert_eq!(first.risk_ppm, Some(90_910), "rounded up, as far as the contract's limit");
    assert!(first.patients.is_some_and(|size| size % 10 == 0 && size.abs_diff(120) <= 60));
    let stated = statement(&first);
    let size = stated.manifest.patients.map(|patients| patients.count);
    assert!(size == first.patients && stated.manifest.contents[0].records.is_none());
    assert!(stated.conclusion.grades.iter().all(|grade| grade.sought == 0));
    assert!(stated.conclusion.further_risk().is_some() && columns(&stated).contains(&"hba1c"));
    fs::write(world.home.path().join("data/more.csv"), "patient_id,sex\nP0200,male\n").unwrap();
    world.keeper().turn().unwrap();
    assert_eq!(serde_json::json!(preview()), serde_json::json!(first));

    let world = clinic();
    let risky = for_committee(&world, "hipaa-limited-data-set", None)();
    assert_eq!(risky.obstacle.unwrap().reason, "custodian.risk");
}

#[test]
fn criteria_that_select_few_patients_get_the_worst_case_without_a_trial() {
    let criteria = "[release.visits]\nwhere = { diagnosis_code = ['C50*'] }\nrequired = true";
    let world = clinic();
    let preview = for_committee(&world, "gbt-37964-controlled", Some(criteria))();
    assert_eq!(preview.verdict, PreviewVerdict::Untried, "{preview:?}");
    assert_eq!(preview.risk_ppm, None);
    assert!(preview.obstacle.is_none() && preview.lost_columns.is_empty());
    let stated = statement(&preview);
    let conclusion = &stated.conclusion;
    assert!(conclusion.guess.is_some_and(|risk| risk < 0.091));
    assert_eq!(conclusion.further_grade().map(|grade| grade.guess), Some(1.0));
    assert!(columns(&stated).contains(&"hba1c"));
}

#[test]
fn the_verdict_does_not_tell_the_committee_whether_any_row_matches() {
    for code in ["C50*", "E11*"] {
        let filter = format!("[release.visits]\nwhere = {{ diagnosis_code = ['{code}'] }}");
        let preview = for_committee(&clinic(), "research-cohort", Some(&filter))();
        assert_eq!((preview.verdict, preview.risk_ppm), (PreviewVerdict::Passes, Some(90_910)));
    }
}

#[test]
fn a_preview_waits_for_held_patients_or_under_criteria_leaves_them_out() {
    let everyone = "[release.visits]\nwhere = { diagnosis_code = ['E11*'] }\nrequired = true";
    let undated = String::from_iter((1..=115).map(|n| format!("{},withdrawal,x\n", patient(n))));
    let [whole, selected] = [None, Some(everyone)].map(|criteria| {
        let world = clinic();
        import(&world, "undated.csv", &format!("patient,decision,date\n{undated}")).unwrap_err();
        let preview = for_committee(&world, "research-cohort", criteria);
        preview()
    });
    assert_eq!((whole.verdict, whole.patients), (PreviewVerdict::Waits, None));
    assert_eq!(whole.obstacle.unwrap().reason, "custodian.unresolved_refusals");
    assert!(selected.patients.or(selected.below).is_some_and(|size| size <= 60), "{selected:?}");
}

fn statement(preview: &ReleasePreview) -> Statement {
    serde_json::from_value(serde_json::json!(preview.statement)).unwrap()
}

fn columns(statement: &Statement) -> Vec<&str> {
    statement.manifest.contents[0].columns.iter().map(|column| column.name.as_str()).collect()
}

#[test]
fn under_criteria_the_committee_s_statement_does_not_depend_on_the_cohort() {
    let [first, second] = ["'E11.0', 'E11.1'", "'E11.1', 'E11.2'"].map(|codes| {
        let criteria =
            format!("[release.visits]\nwhere = {{ diagnosis_code = [{codes}] }}\nrequired = true");
        let mut stated = statement(&for_committee(&clinic(), "research-cohort", Some(&criteria))());
        (stated.manifest.patients, stated.conclusion.lost_columns) = (None, 0);
        stated
    });
    assert_eq!(first, second);
    assert!(first.conclusion.guess == Some(0.09091) && columns(&first).contains(&"glucose"));
}

/// The dictionary of [`clinic`], from before it exported `hba1c`.
const DICTIONARY: &str = r#"version = 2
[[table]]
file = "visits.csv"
patient = "patient_id"
confirmed-by = "Li"
columns = [
    { name = "patient_id", type = "code", kind = "patient-id" },
    { name = "sex", type = "category", kind = "sex" },
    { name = "age", type = "number", kind = "age" },
    { name = "visit_date", type = "date", kind = "event-date", known-as = "visit" },
    { name = "diagnosis_code", type = "code", kind = "diagnosis-code" },
    { name = "glucose", type = "number", known-as = "chart" },
]"#;

/// Grants a request under `research-cohort`, and lets the custodian work.
fn granted(world: &World) -> RequestId {
    let plan = digest("research-cohort");
    let request = world
        .request("research", |terms| (terms.plan, terms.consent) = (plan, ConsentMode::OptOut));
    world.keeper().turn().unwrap();
    request
}

fn posted_statement(world: &World, request: RequestId) -> Statement {
    let found = release_statement(&world.settings().folder, world.release_id(request), 1);
    serde_json::from_value(serde_json::json!(found)).unwrap()
}

#[test]
fn new_data_wait_for_the_dictionary_but_a_deletion_list_does_not() {
    let world = clinic().consenting(1..=40);
    let (plan, dictionary) = (digest("research-cohort"), format!("schemas/{LABEL}.toml"));
    let request = world.request("research", |terms| terms.plan = plan);
    turns(&world);
    fs::remove_file(world.settings().plans.join(dictionary)).unwrap();
    turns(&world);
    order(&world, request);
    turns(&world);
    assert_eq!(world.posted(request).unwrap().version, 1);

    world.withdraw(3);
    turns(&world);
    let versions = |number| {
        let posted = ledger::version::<Release>(&world.book, &world.release_id(request), number);
        posted.unwrap().map(|posted| posted.value.figures.dataset_version)
    };
    assert_eq!((versions(2), list(&world, request).unwrap().len()), (versions(1), 1));
    assert_eq!(world.keeper().backlog().unwrap().unconfirmed, [world.dataset].into());

    confirm(&world);
    turns(&world);
    assert!(versions(3) > versions(2));
}

#[test]
fn a_release_waits_for_the_dictionary_and_withholds_new_columns() {
    let world = unconfirmed_clinic();
    let request = granted(&world);
    assert!(world.posted(request).is_none());
    assert_eq!(world.keeper().backlog().unwrap().unconfirmed, [world.dataset].into());
    let folder = world.settings().plans.join("schemas");
    fs::create_dir_all(&folder).unwrap();
    let confirmed = DICTIONARY.replace(" }", ", confirmed-by = 'Li' }");
    fs::write(folder.join(format!("{LABEL}.toml")), confirmed).unwrap();
    let turn = world.keeper().turn().unwrap();
    assert!(world.posted(request).is_some(), "{turn:?}");
    assert!(world.keeper().backlog().unwrap().unconfirmed.is_empty());
    let stated = posted_statement(&world, request);
    assert!(stated.manifest.recipient.is_some() && stated.manifest.patients.unwrap().count == 120);
    assert!(!stated.conclusion.is_draft() && stated.conclusion.guess <= Some(0.2));
    assert!(columns(&stated).contains(&"glucose") && !columns(&stated).contains(&"hba1c"));
    passes(&world, request, 20);
}
