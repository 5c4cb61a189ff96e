//! A release has exactly the granted classes, of exactly the patients who allow them.

use std::collections::BTreeSet;
use std::fs;
use std::rc::Rc;

use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::{Record as _, request::Request};
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::DataClass::{self, *};
use medveil_ledger::vocabulary::{Effect, Provision, Purpose};
use medveil_ledger::{Canonical as _, Digest, RequestId, Versioned};
use proptest::prelude::*;
use proptest::sample::subsequence;

use crate::challenge::audited;
use crate::images::passes;
use crate::refusals::refused;
use crate::scene::{permit, set};
use crate::world::*;

const KEEP: &str = "[plan]\nname = 'keep'\nversion = 1\nrelease-model = 'controlled'\n\
    unmatched = 'keep'\n\
     [[rule]]\nmatch = { column = 'patient_id' }\naction = 'pseudonymize'\n\
     [[rule]]\nmatch = { fhir = \"nodesByType('Reference').reference\" }\n\
     action = 'pseudonymize'\n";
const USED: &[DataClass] = &[Demographics, Conditions, Observations, Medications];
const PATIENTS: u8 = 11;

/// A file, a text that only one of its columns or record types has, and the classes of that text.
const FACTS: [(&str, &str, &[DataClass]); 9] = [
    ("visits.csv", "female", &[Demographics]),
    ("visits.csv", "E11.9", &[Conditions]),
    ("visits.csv", "7.25", &[Observations]),
    ("visits.csv", ",ZZQ,", DataClass::ALL),
    ("prescriptions.csv", "oral", &[Medications]),
    ("prescriptions.csv", "J45.9", &[Medications, Conditions]),
    ("all.ndjson", "\"Condition\"", &[Conditions]),
    ("all.ndjson", "\"Observation\"", &[Observations]),
    ("all.ndjson", "\"Basic\"", DataClass::ALL),
];

/// A value in each record that tells the test whose it is.
fn arm(number: u8) -> String {
    format!("arm-{}", char::from(b'a' + number))
}

/// The first five patients permit everything, so that there is always a cohort.
fn hospital(rules: &str) -> World {
    let file = |name: &str, header: &str, row: &str| {
        let rows: String =
            (1..=PATIENTS).map(|n| row.replace('@', &patient(n)).replace('#', &arm(n))).collect();
        (name.to_owned(), format!("{header}{rows}"))
    };
    let resources = ["Condition", "Observation", "Basic"].map(|name| {
        let rest = r##""code":{"coding":[{"code":"#"}]},"subject":{"reference":"Patient/@"}"##;
        format!("{{\"resourceType\":\"{name}\",{rest}}}\n")
    });
    let files = [
        file(
            "visits.csv",
            "patient_id,sex,diagnosis_code,hba1c,q7,arm\n",
            "@,female,E11.9,7.25,ZZQ,#\n",
        ),
        file("prescriptions.csv", "patient_id,route,diagnosis_code,arm\n", "@,oral,J45.9,#\n"),
        file("all.ndjson", "", &resources.concat()),
    ];
    let plan = format!("{KEEP}{rules}\n[[rule]]\nmatch = {{ column = '*' }}\naction = 'keep'");
    let world = World::new(1).holding(files, &plan).consenting(1..=5);
    world.keeper().turn().unwrap();
    world
}

pub fn request(world: &World, classes: &[DataClass], consent: ConsentMode) -> RequestId {
    let mut chain = world.chain();
    let mut terms = research(&chain, [world.dataset]);
    terms.template = medveil_ledger::template::Template::Custom;
    (terms.plan, terms.max_risk_ppm) = (Digest(world.plan.digest()), 200_000);
    (terms.consent, terms.classes) = (consent, set(DataClass::ALL.iter().copied()));
    let mut asked = ask(chain.publish(HOSPITAL, "study", terms), [world.dataset]);
    asked.classes = set(classes.iter().copied());
    chain.request(RESEARCHER, asked)
}

/// The patients for whom a released file has this text.
fn disclosed(world: &World, request: RequestId, file: &str, text: &str) -> BTreeSet<u8> {
    let all = fs::read_to_string(world.release_folder(request, 1).join(file)).unwrap_or_default();
    let owner = |line: &str| (1..=PATIENTS).find(|n| line.contains(&arm(*n))).unwrap();
    all.lines().filter(|line| line.contains(text)).map(owner).collect()
}

fn classes() -> impl Strategy<Value = Vec<DataClass>> {
    prop_oneof![5 => subsequence(USED, 1..=3), 1 => Just(DataClass::ALL.to_vec())]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn a_release_has_exactly_what_the_request_and_the_consents_allow(
        granted in classes(),
        mode in prop_oneof![
            2 => Just(ConsentMode::Required),
            2 => Just(ConsentMode::OptOut),
            1 => Just(ConsentMode::Waiver { ethics: Digest([1; 32]) }),
        ],
        corrected in prop::option::of(subsequence(USED, 1..=2)),
        wishes in prop::collection::vec(prop::collection::vec((any::<bool>(), classes()), 0..3), 6),
    ) {
        let mut world = hospital("");
        let q7 = corrected.as_ref().map(|classes| format!("q7 = {}", serde_json::json!(classes)));
        world.classify(&format!("['visits.csv']\narm = []\n{}", q7.unwrap_or_default()));
        let mut keeper = world.keeper();
        let mut cohort: BTreeSet<u8> = (1..=5).collect();
        for (number, wishes) in (6..).zip(&wishes) {
            world.enrol(&mut keeper, number);
            let (mut permits, mut objects) = (false, false);
            for (is_denial, classes) in wishes {
                let shared = granted.iter().filter(|class| classes.contains(class)).count();
                objects |= *is_denial && shared > 0;
                permits |= !is_denial && shared == granted.len();
                let base = permit(&world.chain(), Purpose::HealthResearch);
                let effect = if *is_denial { Effect::Deny } else { Effect::Permit };
                let provision = Provision { effect, classes: set(classes.clone()), ..base };
                world.chain().consent(world.handles[&number], number, provision);
            }
            let is_included = match mode {
                ConsentMode::Required => permits && !objects,
                ConsentMode::OptOut => !objects,
                ConsentMode::Waiver { .. } => true,
            };
            cohort.extend(is_included.then_some(number));
        }
        let request = request(&world, &granted, mode);
        let turn = keeper.turn().unwrap();
        prop_assert!(world.posted(request).is_some(), "{turn:?}");
        for (file, text, classes) in FACTS {
            let classes = corrected.as_deref().filter(|_| text == ",ZZQ,").unwrap_or(classes);
            let is_granted = classes.iter().all(|class| granted.contains(class));
            let expected = if is_granted { cohort.clone() } else { BTreeSet::new() };
            prop_assert_eq!(disclosed(&world, request, file, text), expected, "{}", text);
        }
        passes(&world, request, 20);
    }
}

#[test]
fn a_release_names_its_omitted_tables_and_the_class_that_they_need() {
    let world = hospital("");
    let request = request(&world, &[Demographics], ConsentMode::OptOut);
    world.keeper().turn().unwrap();
    let omitted = medveil_custodian::bundle::omitted_tables(&world.release_folder(request, 1));
    let lines: Vec<_> = omitted.unwrap().iter().map(ToString::to_string).collect();
    assert_eq!(lines.len(), 2, "{lines:?}");
    assert!(lines[0].ends_with("`medications` is not granted): prescriptions"), "{lines:?}");
    assert!(lines[1].ends_with("(outside the granted data classes): *"), "{lines:?}");
}

#[test]
fn an_audit_finds_columns_tables_and_resources_outside_the_grant() {
    let world = hospital("");
    let request = request(&world, &[Demographics], ConsentMode::OptOut);
    let widen: Lie = Rc::new(move |key, bytes| {
        if *key != Request::head_key(&request) {
            return bytes;
        }
        let mut found = Versioned::<Request>::decode(&bytes?).unwrap();
        found.value.ask.classes = set(USED.iter().copied());
        Some(found.encode())
    });
    world
        .keeper_with(Hook::default(), Book { lie: Some(widen), ..world.book.clone() })
        .turn()
        .unwrap();
    let found = audited(&world, request, 40);
    let beyond = found.findings.iter().filter(|finding| finding.verdict == Verdict::NoConsent);
    let places: BTreeSet<_> = beyond
        .filter_map(|finding| finding.column.as_deref().or(finding.file.as_deref()))
        .collect();
    assert!(places.is_superset(&["hba1c", "prescriptions.csv", "all.ndjson"].into()), "{places:?}");
}

#[test]
fn a_release_waits_for_valid_corrections() {
    let world = hospital("");
    let request = request(&world, &[Procedures], ConsentMode::OptOut);
    for text in ["['visits.csv']\nq8 = []", "['visit.csv']\nq7 = []", "['*']\nq7 = ['x']", "\0"] {
        world.classify(text);
        assert_eq!(refused(&world, request), "custodian.source_changed");
        assert_eq!(world.keeper().backlog().unwrap().waiting, 1);
    }
    world.classify("\u{feff}['*']\r\nq7 = ['procedures']\r\narm = []");
    world.keeper().turn().unwrap();
    assert_eq!(disclosed(&world, request, "visits.csv", "ZZQ").len(), 11);
    assert_eq!(world.keeper().backlog().unwrap().waiting, 0);
}

#[test]
fn a_failed_release_is_counted_until_its_request_is_cancelled() {
    let world = hospital("");
    let request = request(&world, &[Imaging], ConsentMode::OptOut);
    assert_eq!(refused(&world, request), "custodian.empty");
    assert_eq!(world.keeper().backlog().unwrap().failed, 1);
    let cancel = medveil_ledger::action::RequestCancel { request };
    world.chain().apply_action(&crate::common::key(RESEARCHER), cancel);
    assert_eq!(world.keeper().backlog().unwrap().failed, 0);
}

#[test]
fn a_failed_release_ends_its_grant_after_the_vote_and_warns_for_a_week() {
    let world = hospital("");
    world.chain().adopt_newest_rules();
    let request = request(&world, &[Imaging], ConsentMode::OptOut);
    assert_eq!(refused(&world, request), "custodian.empty");
    assert!(world.chain().decided(request).status.failed_at().is_some());
    assert_eq!(world.keeper().backlog().unwrap().failed, 1);
    world.chain().wait_ms(8 * crate::scene::DAY_MS);
    assert_eq!(world.keeper().backlog().unwrap().failed, 0);
}

#[test]
fn a_plan_cannot_filter_by_a_class_that_is_not_granted() {
    let world = hospital("[[rule]]\nmatch = { column = 'hba1c' }\naction = 'drop-row'");
    let request = request(&world, &[Demographics], ConsentMode::OptOut);
    assert_eq!(refused(&world, request), "custodian.plan_refused");
}
