//! Decisions that the hospital records: their effect, their proofs, and their recovery.

use std::rc::Rc;

use medveil_custodian::audit::Fault;
use medveil_custodian::register::{Defaults, Recorder, RegisterError, Row, Summary, View, read};
use medveil_custodian::*;
use medveil_ledger::action::ContractRequireSignatures;
use medveil_ledger::state::Record as _;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::consent::Answer;
use medveil_ledger::state::register::Register;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::{DataClass, Purpose, StudyId, Use};
use medveil_ledger::{ChainId, Digest, RequestId, role::Role};
use medveil_protocol::register::{answer, tree};
use medveil_table::Job;
use serde_json::{Value, json};

use crate::challenge::{audited, caught};
use crate::common::{key, organisation};
use crate::restores::{absent, deny, lose_folder};
use crate::scene::set;
use crate::world::*;

const HEADER: &str = "patient,decision,date,purpose,study\n";
const NOW_MS: u64 = 1_767_225_600_000;
const CHAIN: ChainId = ChainId([1; 32]);

pub fn parse(text: &str) -> Result<Vec<Row>, RegisterError> {
    parse_confirming(text, true, &["hospital-1"])
}

/// Reads a file with what its steward confirms about MII consents.
pub fn parse_confirming(
    text: &str,
    collection: bool,
    eu_recipients: &[&str],
) -> Result<Vec<Row>, RegisterError> {
    let file = tempfile::Builder::new().suffix(".csv").tempfile().unwrap();
    std::fs::write(&file, text).unwrap();
    let mut defaults = Defaults::new(CHAIN, NOW_MS);
    defaults.is_collection_confirmed = collection;
    defaults.eu_recipients = eu_recipients.iter().map(|name| name.parse().unwrap()).collect();
    (defaults.form, defaults.digest) = (Some("v1".into()), Some(Digest([2; 32])));
    let job = Job {
        threads: std::num::NonZeroUsize::MIN,
        memory: 64 << 20,
        max_record: 1 << 20,
        hints: Default::default(),
        cancelled: &false.into(),
        progress: &|_| (),
    };
    let mut rows = Vec::new();
    read(file.path(), &defaults, &job, &mut |_, row| {
        rows.push(row);
        Ok(())
    })?;
    Ok(rows)
}

/// The answer of a file's valid rows for genetic research in the study `hospital-1/a`.
pub fn decide(text: &str) -> Answer {
    let valid = |row| if let Row::Valid(_, decision) = row { Some(decision) } else { None };
    let decisions: Vec<_> = parse(text).unwrap().into_iter().filter_map(valid).collect();
    let recipient = organisation("hospital-1");
    let used = Use {
        purposes: &[Purpose::GeneticResearch],
        recipient,
        role: Role::Hospital,
        classes: &set([DataClass::Conditions]),
        commercial: false,
        study: None,
        from_ms: NOW_MS,
        until_ms: NOW_MS + 1,
    };
    answer(&decisions, &used, Some(StudyId::derive(CHAIN, recipient, "a".parse().unwrap())))
}

pub fn rows(decision: &str, patients: impl IntoIterator<Item = u8>) -> String {
    let row = |number| format!("{},{decision},2025-03-01,health-research,\n", patient(number));
    patients.into_iter().map(row).collect()
}

/// Stores a batch without posting it, like a command that is killed.
pub fn store(world: &World, rows: &str, accept_loss: bool) -> Result<Summary, RegisterError> {
    let recorder = Recorder::open(&world.settings(), &world.book, world.book.organisation())?;
    let mut batch = recorder.begin()?;
    for row in parse(&format!("{HEADER}{rows}"))? {
        let Row::Valid(patient, decision) = row else { panic!("invalid row") };
        batch.add(&patient, &decision)?;
    }
    batch.store(accept_loss)
}

pub fn record(world: &World, rows: &str) -> Summary {
    let summary = store(world, rows, false).unwrap();
    world.keeper().turn().unwrap();
    summary
}

pub fn hospital(rows: &str) -> World {
    let world = World::new(20);
    world.chain().adopt_newest_rules();
    record(&world, rows);
    world
}

pub fn release(world: &World, mode: ConsentMode) -> RequestId {
    let request = world.request("research", |terms| terms.consent = mode);
    world.keeper().turn().unwrap();
    request
}

#[test]
fn the_later_decision_wins_and_doubt_protects_the_patient() {
    use Answer::*;
    let broad = "P1,consent,2025-03-01,health-research,";
    for (first, second, expected) in [
        (broad, "P1,withdrawal,2025-03-02,,", Denied),
        (broad, "P1,withdrawal,2025-03-01,,", Denied),
        (broad, "P1,withdrawal,2025-02-28,,", Permitted),
        (broad, "P1,撤回,2099年1月1日,,", Denied),
        (broad, "P1,objection,2024-01-01,general-research,", Permitted),
        (broad, "P1,objection,2024-01-01,genetic-research,", Denied),
        (broad, "P1,objection,2025-06-01,,hospital-1/a", Denied),
        (broad, "P1,objection,2025-06-01,,hospital-1/b", Permitted),
        ("P1,consent,2025-03-01,health-research,hospital-1/a", ",,,,", Permitted),
        ("P1,consent,2025-03-01,health-research,hospital-1/b", ",,,,", Silent),
        ("P1,consent,2014-03-01,health-research,", ",,,,", Silent),
    ] {
        assert_eq!(decide(&format!("{HEADER}{first}\n{second}\n")), expected, "{first} {second}");
        assert_eq!(decide(&format!("{HEADER}{second}\n{first}\n")), expected, "{second} {first}");
    }
}

#[test]
fn only_an_invalid_consent_may_be_skipped() {
    let rows = [
        "P1,consent,2099-01-01,health-research,",
        "P1,consent,2025-01-01,,",
        "P1,objection,2025-02-30,,",
        ",withdrawal,2025-01-01,,",
        "P1,no,2025-01-01,,",
    ];
    let rows = parse(&format!("{HEADER}{}\n", rows.join("\n"))).unwrap();
    assert!(matches!(rows[..2], [Row::Skipped("date"), Row::Skipped("purpose")]));
    for (row, expected) in rows[2..5].iter().zip(["date", "patient", "decision"]) {
        assert!(matches!(row, Row::Unreadable(field) if *field == expected), "{expected}");
    }
    let misspelt = parse("patient,decision,date,untill\nP1,consent,2025-01-01,2025-02-01\n");
    assert!(misspelt.err().unwrap().to_string().contains("column 4"));
}

#[test]
fn fhir_provisions_never_permit_more_than_they_say() {
    use Answer::*;
    let consent = |status: &str, provision: &Value| {
        json!({
            "resourceType": "Consent", "status": status, "dateTime": "2025-03-01T09:00:00+08:00",
            "scope": { "coding": [{ "code": "research" }] },
            "patient": { "reference": "Patient/P1" }, "provision": provision,
        })
    };
    let permit = json!({ "type": "permit", "purpose": [{ "code": "HRESCH" }] });
    let except = |code| {
        let denial = json!({ "type": "deny", "purpose": [{ "code": code }] });
        json!({ "type": "permit", "purpose": permit["purpose"], "provision": [denial] })
    };
    for (provision, expected) in [
        (permit.clone(), Permitted),
        (json!({ "type": "deny" }), Denied),
        (json!({ "type": "deny", "provision": [permit] }), Permitted),
        (except("CLINTRCH"), Permitted),
        (except("DUO:0000038"), Denied),
        (except("unknown"), Denied),
        (json!({ "type": "permit", "dataPeriod": { "end": "2020-01-01" } }), Silent),
        (
            json!({
                "type": "permit", "purpose": permit["purpose"], "period": { "end": "2025-06-01" },
            }),
            Silent,
        ),
    ] {
        let (active, ended) = (consent("active", &provision), consent("inactive", &provision));
        let bundle = json!({ "resourceType": "Bundle", "entry": [{ "resource": active }] });
        assert_eq!(decide(&bundle.to_string()), expected, "{provision}");
        assert_eq!(decide(&format!("{active}\n{ended}\n")), Denied, "{provision}");
    }
}

fn fhir_consent(indexed: &str, provision: Value) -> String {
    let consent = json!({
        "resourceType": "Consent", "status": "active", "dateTime": indexed,
        "scope": { "coding": [{ "code": "research" }] },
        "patient": { "reference": "Patient/P1" }, "provision": provision,
    });
    format!("{consent}\n")
}

#[test]
fn a_fhir_code_is_narrow_in_a_permission_and_wide_in_a_denial() {
    let purposes = |effect: &str| {
        let provision = json!({ "type": effect, "purpose": [{ "code": "HRESCH" }] });
        let Row::Valid(_, decision) =
            parse(&fhir_consent("2025-03-01", provision)).unwrap().remove(0)
        else {
            panic!("invalid row")
        };
        decision.provision.purposes
    };
    assert_eq!(purposes("permit"), set([Purpose::HealthResearch]));
    assert_eq!(purposes("deny"), set([Purpose::GeneralResearch]));
    let one_protocol = parse(&fhir_consent("2025-03-01", json!({ "type": "permit" }))).unwrap();
    assert!(matches!(one_protocol[..], [Row::Skipped("purpose")]));
}

#[test]
fn an_old_form_that_was_indexed_later_does_not_beat_a_refusal() {
    let refusal = fhir_consent("2022-05-01", json!({ "type": "deny" }));
    for (start, expected) in [("2018-02-01", Answer::Denied), ("2023-02-01", Answer::Permitted)] {
        let permit = json!({
            "type": "permit", "purpose": [{ "code": "HRESCH" }], "period": { "start": start },
        });
        let exception = json!({ "type": "deny", "provision": [permit] });
        for form in [permit, exception] {
            assert_eq!(decide(&(fhir_consent("2025-03-01", form) + &refusal)), expected, "{start}");
        }
    }
}

#[test]
fn a_later_or_shorter_consent_replaces_one_of_the_same_scope() {
    let first = "patient,decision,date,purpose,until\nP1,consent,2025-03-01,health-research,\n";
    for (second, expected) in [
        ("2025-04-01,health-research", Answer::Silent),
        ("2025-03-01,health-research", Answer::Silent),
        ("2025-02-01,health-research", Answer::Permitted),
        ("2025-04-01,public-health", Answer::Permitted),
    ] {
        assert_eq!(
            decide(&format!("{first}P1,consent,{second},2025-06-01\n")),
            expected,
            "{second}"
        );
    }
}

#[test]
fn a_fhir_refusal_holds_whatever_surrounds_it() {
    let form = |scope: &str, rule: &str, effect: Option<&str>, purpose: &str| {
        let consent = json!({
            "resourceType": "Consent", "status": "active", "dateTime": "2025-03-01",
            "scope": { "coding": [{ "code": scope }] }, "patient": { "reference": "urn:uuid:7" },
            "policyRule": { "coding": [{ "code": rule }] },
            "provision": { "type": effect, "purpose": [{ "code": purpose }] },
        });
        let patient = json!({ "resourceType": "Patient", "id": "P1" });
        let entry =
            json!([{ "resource": consent }, { "fullUrl": "urn:uuid:7", "resource": patient }]);
        json!({ "resourceType": "Bundle", "entry": entry }).to_string()
    };
    for (form, expected) in [
        (form("patient-privacy", "OPTOUT", None, "ETREAT"), Answer::Denied),
        (form("patient-privacy", "OPTOUT", Some("permit"), "TREAT"), Answer::Denied),
        (form("patient-privacy", "OPTOUT", Some("permit"), "HRESCH"), Answer::Permitted),
        (form("treatment", "OPTIN", Some("deny"), "HRESCH"), Answer::Denied),
    ] {
        assert_eq!(decide(&form), expected, "{form}");
        assert!(matches!(&parse(&form).unwrap()[0], Row::Valid(patient, _) if patient == "P1"));
    }
    let ambiguous = parse(&form("research", "OPTIN", None, "HRESCH")).unwrap();
    assert!(matches!(ambiguous[..], [Row::Unreadable("provision.type")]));
}

#[test]
fn releases_follow_the_register_and_pass_their_audits() {
    let world = hospital(&rows("consent", 1..=18));
    let request = release(&world, ConsentMode::Required);
    assert_eq!(absent(&world, request, 1), [19, 20]);
    // One more patient is too few for a later version, which the auditor must see.
    let second = record(&world, &(rows("consent", 1..=19) + &rows("withdrawal", [3])));
    assert_eq!((second.recorded, second.duplicates, second.contradictory), (2, 18, 1));
    assert_eq!(absent(&world, request, 2), [3, 19, 20]);
    record(&world, &rows("consent", [20]));
    assert_eq!(record(&world, &rows("consent", [20])).batch, 3);
    assert_eq!(audited(&world, request, 200).verdict, Verdict::Passed);
}

#[test]
fn a_later_signed_decision_overrules_the_register_in_both_directions() {
    let mut world = hospital(&(rows("consent", 2..=20) + &rows("objection", [1]))).consenting([1]);
    for number in [2, 3] {
        world.enrol(&mut world.keeper(), number);
    }
    deny(&world, world.handles[&2], 2);
    let request = release(&world, ConsentMode::Required);
    assert_eq!(absent(&world, request, 1), [2]);
    world.consent(3);
    world.withdraw(3);
    record(&world, "P0003,consent,2025-12-01,health-research,\n");
    assert_eq!(absent(&world, request, 2), [2, 3]);
    assert_eq!(audited(&world, request, 200).verdict, Verdict::Passed);
}

#[test]
fn a_contract_can_require_signed_consents() {
    let world = hospital(&rows("consent", 1..=20)).consenting(1..=18);
    world.chain().apply_action(
        &key(HOSPITAL),
        ContractRequireSignatures { label: "research".parse().unwrap() },
    );
    let request = release(&world, ConsentMode::Required);
    assert_eq!(absent(&world, request, 1), [19, 20]);
    assert_eq!(audited(&world, request, 200).verdict, Verdict::Passed);
}

#[test]
fn an_ignored_objection_is_caught_whether_or_not_the_register_is_opened() {
    for hides_register in [false, true] {
        let mut world = hospital(&rows("objection", [3]));
        let head = Register::head_key(&world.book.organisation());
        world.book.lie = Some(Rc::new(move |key, value| value.filter(|_| *key != head)));
        let request = release(&world, ConsentMode::OptOut);
        world.book.lie.take_if(|_| !hides_register);
        caught(&world, request, 200, Verdict::NoConsent, Fault::Consent);
    }
}

#[test]
fn a_lost_register_stops_releases_until_its_imports_are_repeated() {
    let world = hospital(&rows("objection", [3]));
    record(&world, &rows("objection", [4]));
    lose_folder(&world);
    let request = release(&world, ConsentMode::OptOut);
    let wrong = store(&world, &rows("objection", [5]), false);
    assert!(matches!(wrong, Err(RegisterError::Incomplete { batch: 2 })));
    assert_eq!(record(&world, &rows("objection", [3])).missing_batches, 1);
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    assert!(keeper.unrecovered().lacks_decisions && world.posted(request).is_none());
    record(&world, &rows("objection", [4]));
    assert_eq!(absent(&world, request, 1), [3, 4]);
    assert_eq!(world.applied("consent.record"), 2);
}

#[test]
fn an_accepted_loss_is_declared_on_the_ledger() {
    let world = hospital(&rows("objection", [3]));
    lose_folder(&world);
    store(&world, &rows("objection", [4]), true).unwrap();
    assert_eq!(absent(&world, release(&world, ConsentMode::OptOut), 1), [4]);
    assert!(world.chain().latest::<Register>(&world.book.organisation()).unwrap().value.after_loss);
}

#[test]
fn a_deleted_objection_stops_releases_and_imports() {
    let world = hospital(&rows("objection", [3, 4]));
    let file = rusqlite::Connection::open(world.settings().folder.join("register.sqlite")).unwrap();
    file.execute("DELETE FROM decision WHERE patient = 'P0003'", []).unwrap();
    assert!(world.posted(release(&world, ConsentMode::OptOut)).is_none());
    assert!(matches!(
        store(&world, &rows("consent", [3]), false),
        Err(RegisterError::Incomplete { batch: 1 })
    ));
}

#[test]
fn a_discarded_batch_leaves_no_trace() {
    let world = hospital(&rows("objection", [3]));
    store(&world, &rows("objection", [4]), false).unwrap();
    Recorder::open(&world.settings(), &world.book, world.book.organisation())
        .unwrap()
        .discard()
        .unwrap();
    assert_eq!(absent(&world, release(&world, ConsentMode::OptOut), 1), [3]);
}

#[test]
fn a_sample_is_fixed_by_its_seed_and_cannot_omit_a_decision() {
    let world = hospital(&(rows("consent", 1..=200) + &rows("withdrawal", 1..=200)));
    let posted = world.chain().latest::<Register>(&world.book.organisation()).unwrap();
    let view = View::open(&world.settings().folder, &posted).unwrap();
    let sample = view.sample("seed", 20).unwrap();
    assert_eq!(sample.len(), 20);
    for (number, mut entry) in (0..).zip(sample.clone()) {
        assert_eq!(entry.root(view.index()), Some(posted.value.root));
        for other in &sample {
            assert_eq!(other.is_drawn(tree::draw("seed", number)), other.key == entry.key);
        }
        while entry.decisions.pop().is_some() {
            assert_eq!(entry.root(view.index()), None);
        }
    }
}
