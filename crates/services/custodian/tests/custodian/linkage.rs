//! Tests of releases with the pseudonyms of a study, which seven members compute.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::rc::Rc;

use medveil_custodian::audit::Fault;
use medveil_custodian::bundle::Contents;
use medveil_custodian::trace::Confidence;
use medveil_custodian::*;
use medveil_deid_core::code::resident_id::compose;
use medveil_ledger::action::*;
use medveil_ledger::bounded::OpaqueBytes;
use medveil_ledger::state::Record as _;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::study::*;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::StudyId;
use medveil_ledger::*;
use medveil_quorum::Batch;
use medveil_quorum::ceremony::{Ceremony, Player};

use crate::challenge::{audited, caught};
use crate::common::{Chain, MEMBERS, key, organisation};
use crate::scene::DAY_MS;
use crate::world::*;

pub const LINKED: &str = r#"
[plan]
name = "linked"
version = 1
release-model = "controlled"
subject = "patient_id"

[[rule]]
match = { column = "patient_id" }
action = { pseudonymize = { linkage = "consortium" } }

[[rule]]
match = { column = "note" }
action = "keep"

[[rule]]
match = { fhir = "Patient.id" }
action = { pseudonymize = { linkage = "consortium" } }
"#;

fn name(number: u8) -> OrganisationId {
    organisation(MEMBERS[usize::from(number) - 1])
}

fn ceremony(chain: &Chain, study: Digest) -> Ceremony {
    let bytes = &chain.state[&state::key::study_ceremony(&ceremony_id(study, 1))];
    StudyCeremony::decode(bytes).unwrap().ceremony
}

fn player(holder: OrganisationId, study: Digest) -> Player {
    Player::new(member(holder), &Digest::of("test", &[holder.padded(), &study.0]).0)
}

/// Grants the first two hospitals a quota in the study with this label.
fn grant(chain: &mut Chain, label: &str, quota: u64) -> Digest {
    let label = Slug::new(label).unwrap();
    let (study, quotas) =
        (study_id(chain.id, name(1), label), [(name(1), quota), (name(2), quota)]);
    let terms =
        StudyTerms { quotas: quotas.into(), until_ms: chain.now_ms() + DAY_MS, variants: None };
    chain.apply_action(&key(1), StudyPropose { label, terms });
    let revision = chain.latest::<Study>(&study).unwrap().value.revision;
    (1..=2).for_each(|number| chain.apply_action(&key(number), StudyApprove { study, revision }));
    study
}

/// A study whose key the members have made.
pub fn study(world: &World, label: &str, quota: u64) -> Digest {
    let mut chain = world.chain();
    let study = grant(&mut chain, label, quota);
    for number in (0..3).flat_map(|_| 1..=7) {
        let message =
            player(name(number), study).message(&ceremony(&chain, study), None, &[number; 32]);
        let message = Some(OpaqueBytes::new(message.unwrap()).unwrap());
        chain.apply_action(&key(number), StudyPost { study, ceremony: 1, message });
    }
    study
}

fn spent(world: &World, study: Digest) -> u64 {
    let spent = world.chain().latest::<Study>(&study).unwrap().value.spent;
    spent.get(&world.book.organisation()).copied().unwrap_or(0)
}

/// Custody whose members evaluate the batches that the ledger has granted.
#[derive(Clone)]
struct Members {
    safe: Safe,
    down: &'static [u8],
    lying: &'static [u8],
    /// The custodians' folders of the other hospitals that answer.
    hospitals: BTreeMap<OrganisationId, PathBuf>,
}

impl Vault for Members {
    fn keep(
        &self,
        at: Contents<'_>,
        label: Slug,
        n: u64,
        policy: Digest,
    ) -> Result<CustodyId, VaultError> {
        self.safe.keep(at, label, n, policy)
    }

    fn fetch(&self, object: CustodyId, n: u64, to: Contents<'_>) -> Result<bool, VaultError> {
        self.safe.fetch(object, n, to)
    }

    fn destroy(&self, object: CustodyId) -> Result<(), VaultError> {
        self.safe.destroy(object)
    }

    fn evaluate(
        &self,
        holders: &[OrganisationId],
        study: Digest,
        request: &[u8],
    ) -> Vec<Result<Vec<u8>, VaultError>> {
        let (chain, elements) = (self.safe.book.chain.borrow(), &request[8..]);
        let granted = chain.latest::<Evaluation>(&evaluation_id(study, batch_digest(elements)));
        assert_eq!(granted.unwrap().value.count * 32, elements.len() as u64);
        let (batch, ceremony) = (Batch::decode(elements).unwrap(), ceremony(&chain, study));
        let answer = |holder: &OrganisationId| {
            let among = |numbers: &[u8]| numbers.iter().any(|number| name(*number) == *holder);
            let whose = if among(self.lying) { name(7) } else { *holder };
            let answer = player(whose, study).share(&ceremony).unwrap().answer(&batch, &[1; 32]);
            if among(self.down) { Err(VaultError("down".into())) } else { Ok(answer.encode()) }
        };
        holders.iter().map(answer).collect()
    }

    fn study_withdrawals(
        &self,
        hospital: OrganisationId,
        study: Digest,
    ) -> Result<Vec<StudyWithdrawal>, VaultError> {
        let folder = self.hospitals.get(&hospital).ok_or_else(|| VaultError("down".into()))?;
        study_withdrawals(folder, study).map_err(|error| VaultError(error.to_string()))
    }
}

fn turn_with(world: &World, down: &'static [u8], lying: &'static [u8]) -> Turn {
    let members = Members { safe: world.safe.clone(), down, lying, hospitals: BTreeMap::new() };
    Custodian::open(world.settings(), world.book.clone(), members).unwrap().turn().unwrap()
}

pub fn turn(world: &World) -> Turn {
    turn_with(world, &[], &[])
}

/// A turn of a hospital that can reach another.
pub fn turn_beside(world: &World, other: &World) -> Turn {
    let hospitals = [(other.book.organisation(), other.settings().folder)].into();
    let members = Members { safe: world.safe.clone(), down: &[], lying: &[], hospitals };
    Custodian::open(world.settings(), world.book.clone(), members).unwrap().turn().unwrap()
}

pub fn identity_number(person: u8) -> String {
    String::from_utf8(compose(110_105, (1970, 3, 4), person.into()).to_vec()).unwrap()
}

/// The tables of a hospital. `people.csv` says who each patient is, and `note` in the visits tells
/// the tests. Person 20 has no identity number, and person 21 has no name either.
pub fn tables(people: RangeInclusive<u8>, number: impl Fn(u8) -> String) -> [(String, String); 2] {
    let who = |person| match person {
        20 => format!("{},,赵敏,1991-05-06\n", number(person)),
        21 => format!("{},,无名氏,\n", number(person)),
        _ => format!("{},{},王强,1970-03-04\n", number(person), identity_number(person)),
    };
    let visit = |person| format!("{},n{person}\n", number(person));
    let (who, visits): (String, String) = people.map(|it| (who(it), visit(it))).unzip();
    [
        ("people.csv".into(), format!("patient_id,身份证号,姓名,出生日期\n{who}")),
        ("visits.csv".into(), format!("patient_id,note\n{visits}")),
    ]
}

/// The first hospital, with these people.
pub fn first(people: RangeInclusive<u8>) -> World {
    let world = World::new(0).holding(tables(people, patient), LINKED);
    world.chain().adopt_newest_rules();
    turn(&world);
    world
}

/// The second hospital on the same chain, with another key.
pub fn second(first: &World, files: impl IntoIterator<Item = (String, String)>) -> World {
    let mut world = World::new(0).holding(files, LINKED);
    world.book = Book { member: 2, ..first.book.clone() };
    world.safe.book = world.book.clone();
    world.dataset = DatasetId::derive(world.book.chain(), name(2), Slug::new(LABEL).unwrap());
    let key = medveil_deid_core::study::MasterKey::from_bytes([6; 32]).to_text();
    std::fs::write(world.home.path().join("hospital.key"), key.as_bytes()).unwrap();
    turn(&world);
    world
}

fn request(world: &World, label: &str, study: Option<Digest>, consent: ConsentMode) -> RequestId {
    let mut chain = world.chain();
    let mut terms = research(&chain, [world.dataset]);
    (terms.plan, terms.consent) = (Digest(world.plan.digest()), consent);
    terms.max_risk_ppm = 200_000;
    terms.study = study.map(|it| StudyId(it.0));
    let contract = chain.publish(world.book.member, label, terms);
    chain.request(RESEARCHER, ask(contract, [world.dataset]))
}

pub fn requested(world: &World, label: &str, study: Digest) -> RequestId {
    request(world, label, Some(study), ConsentMode::OptOut)
}

/// The released visits: the pseudonym of each person, with the note that tells who it is.
fn visits(world: &World, request: RequestId, version: u64) -> BTreeSet<Vec<String>> {
    world.released(request, version).into_iter().collect()
}

#[test]
fn two_hospitals_release_one_pseudonym_for_a_patient_with_a_member_down_and_one_lying() {
    let one = first(1..=25);
    let other = second(&one, tables(11..=40, |person| format!("Z{}", 900 - u32::from(person))));
    let study = study(&one, "diabetes", 100);
    let requests = [requested(&one, "study", study), requested(&other, "study", study)];
    turn(&one);
    turn_with(&other, &[1], &[2]);
    let (here, there) = (visits(&one, requests[0], 1), visits(&other, requests[1], 1));
    // Fifteen are in both. One of them cannot be recognised.
    let shared: BTreeSet<&str> = here.intersection(&there).map(|row| row[1].as_str()).collect();
    assert!(shared.len() == 14 && shared.contains("n20") && !shared.contains("n21"), "{shared:?}");
    let pseudonyms: BTreeSet<&String> = here.iter().chain(&there).map(|row| &row[0]).collect();
    assert_eq!((pseudonyms.len(), spent(&one, study), spent(&other, study)), (41, 24, 29));
    let report = std::fs::read(one.release_folder(requests[0], 1).join("report.json")).unwrap();
    assert_eq!(
        serde_json::from_slice::<serde_json::Value>(&report).unwrap()["linkage"],
        serde_json::json!({ "by_id": 23, "by_name": 1, "unidentified": 1 })
    );

    // Leaked rows lead to one recipient only if the study has no other.
    let leak = String::from_iter(here.iter().map(|row| row.join(",") + "\n"));
    let mut found = crate::traces::findings(&one, "found.csv", leak.as_bytes()).remove(0);
    found.settle([found.recipient, organisation("another")].into());
    assert_eq!(found.confidence, Confidence::Shared);
    found.settle([found.recipient].into());
    assert_eq!(found.confidence, Confidence::Certain);

    // The auditor needs no member, and no quota.
    one.chain().apply_action(&key(1), StudyClose { study });
    for (world, request) in [(&one, requests[0]), (&other, requests[1])] {
        let found = audited(world, request, 100);
        assert_eq!((found.verdict, found.findings), (Verdict::Passed, vec![]));
    }
}

#[test]
fn a_restore_brings_back_the_evaluations_without_the_members() {
    let world = first(1..=12);
    let study = study(&world, "diabetes", 12);
    let request = requested(&world, "study", study);
    turn(&world);
    world.chain().apply_action(&key(1), StudyClose { study });
    crate::restores::lose_folder(&world);
    assert_eq!(audited(&world, request, 30).verdict, Verdict::Passed);
    assert_eq!((world.posted(request).unwrap().version, spent(&world, study)), (1, 12));
}

#[test]
fn resources_of_fhir_are_linked_with_tables() {
    let one = first(1..=10);
    let resource = |person: u8| {
        let number = identity_number(person);
        format!(
            r#"{{"resourceType":"Patient","id":"f{person}","identifier":[{{"value":"{number}"}}]}}"#
        ) + "\n"
    };
    let other = second(&one, [("Patient.ndjson".into(), (5..=15).map(resource).collect())]);
    let study = study(&one, "diabetes", 100);
    let requests = [requested(&one, "study", study), requested(&other, "study", study)];
    turn(&one);
    turn(&other);
    let path = other.release_folder(requests[1], 1).join("Patient.ndjson");
    let (there, here) = (std::fs::read_to_string(path).unwrap(), visits(&one, requests[0], 1));
    assert_eq!(here.iter().filter(|row| there.contains(&row[0])).count(), 6);
    assert_eq!(audited(&other, requests[1], 30).verdict, Verdict::Passed);
}

#[test]
fn only_consenting_patients_are_paid_for_and_each_once_in_a_study() {
    let world = first(1..=19).consenting(1..=12);
    let (study, another) = (study(&world, "diabetes", 12), study(&world, "sepsis", 12));
    let asked = |label, study| request(&world, label, Some(study), ConsentMode::Required);
    let released = [("a", study), ("b", study), ("c", another)].map(|(label, study)| {
        let request = asked(label, study);
        turn(&world);
        (request, visits(&world, request, 1))
    });
    assert_eq!((spent(&world, study), world.applied("study.evaluate")), (12, 2));
    assert!(released[0].1 == released[1].1 && released[0].1.is_disjoint(&released[2].1));

    // After the study is closed, a withdrawal still gives the next version.
    world.chain().apply_action(&key(1), StudyClose { study });
    world.withdraw(3);
    turn(&world);
    let next = visits(&world, released[0].0, 2);
    assert!(next.len() == 11 && next.is_subset(&released[0].1));
    assert_eq!(audited(&world, released[0].0, 40).verdict, Verdict::Passed);
}

#[test]
fn a_release_waits_for_its_study_its_quota_and_a_quorum_and_pays_once() {
    let world = first(1..=19);
    let id = study_id(world.book.chain(), name(1), Slug::new("diabetes").unwrap());
    let request = requested(&world, "study", id);
    let waits = |down: &'static [u8], expected: usize| {
        assert_eq!(turn_with(&world, down, &[]).waiting[0].3, "custodian.linkage_waits");
        assert!(!world.release_folder(request, 1).exists());
        assert_eq!(world.applied("study.evaluate"), expected);
    };
    waits(&[], 0);
    study(&world, "diabetes", 18);
    waits(&[], 0);
    grant(&mut world.chain(), "diabetes", 19);
    waits(&[1, 4, 6], 1);
    waits(&[2, 3, 5], 1);
    turn(&world);
    assert_eq!((visits(&world, request, 1).len(), spent(&world, id)), (19, 19));
}

#[test]
fn a_release_that_cannot_be_linked_ends_and_gets_no_local_pseudonyms() {
    let ends = |world: &World, study| {
        let request = request(world, "study", study, ConsentMode::OptOut);
        assert_eq!(turn(world).ended[0].3, "custodian.linkage_unfit");
        assert!(world.posted(request).is_none() && world.applied("study.evaluate") == 0);
    };
    ends(&first(1..=19), None);

    let world = first(1..=19);
    let (open, closed) = (study(&world, "open", 100), study(&world, "closed", 100));
    let [_, without_identities] = tables(1..=19, patient);
    ends(&second(&world, [without_identities]), Some(open));
    world.chain().apply_action(&key(1), StudyClose { study: closed });
    ends(&world, Some(closed));

    let wrong = LINKED.replace("\"keep\"", "{ pseudonymize = { linkage = \"consortium\" } }");
    // The first rule that matches counts, so the linking one would do nothing.
    let local =
        "[[rule]]\nmatch = { column = \"patient_id\" }\naction = \"pseudonymize\"\n[[rule]]";
    for plan in [wrong, LINKED.replacen("[[rule]]", local, 1)] {
        let world = World::new(0).holding(tables(1..=19, patient), &plan);
        world.chain().adopt_newest_rules();
        turn(&world);
        ends(&world, Some(study(&world, "open", 100)));
    }
}

#[test]
fn a_custodian_that_stops_after_paying_does_not_pay_again() {
    let world = first(1..=19);
    let study = study(&world, "diabetes", 19);
    let request = requested(&world, "study", study);
    let stop = Hook(Some(Rc::new(|point: Point| point == Point::AfterAct)));
    world.keeper_with(stop, world.book.clone()).turn().unwrap_err();
    assert_eq!(spent(&world, study), 19);
    turn(&world);
    assert_eq!((visits(&world, request, 1).len(), world.applied("study.evaluate")), (19, 1));
}

/// The evaluations that a custodian keeps for a study.
fn kept(world: &World, study: Digest) -> PathBuf {
    let folder = world.settings().folder.join(format!("linkage/{}-{study}", world.dataset));
    std::fs::read_dir(folder).unwrap().next().unwrap().unwrap().path()
}

#[test]
fn pseudonyms_that_the_members_did_not_compute_are_caught() {
    let world = first(1..=19);
    let study = study(&world, "diabetes", 100);
    requested(&world, "honest", study);
    turn(&world);
    // After the count, an entry has 132 bytes: a digest, a place, a blind and then the output.
    let mut bytes = std::fs::read(kept(&world, study)).unwrap();
    bytes[4 + 68] ^= 1;
    std::fs::write(kept(&world, study), bytes).unwrap();
    let request = requested(&world, "changed", study);
    turn(&world);
    let found = caught(&world, request, 100, Verdict::AlteredValue, Fault::Value);
    assert!(found.findings.iter().all(|it| it.column.as_deref() == Some("patient_id")));
}

#[test]
fn pseudonyms_under_another_key_than_the_studys_are_caught() {
    let world = first(1..=19);
    let (study, own) = (study(&world, "diabetes", 100), study(&world, "own", 100));
    let request = requested(&world, "study", study);
    // The hospital's node shows it the other study's key, and has that key's holders answer.
    let record = world.chain().state[&Study::head_key(&own)].clone();
    let lie: Lie =
        Rc::new(
            move |key, found| {
                if *key == Study::head_key(&study) { Some(record.clone()) } else { found }
            },
        );
    let forge: Forge = Rc::new(move |action| match action {
        Action::StudyEvaluate(asked) => StudyEvaluate { study: own, ..asked }.into(),
        other => other,
    });
    struct Elsewhere(Members, Digest);
    impl Vault for Elsewhere {
        fn keep(
            &self,
            at: Contents<'_>,
            label: Slug,
            n: u64,
            of: Digest,
        ) -> Result<CustodyId, VaultError> {
            self.0.keep(at, label, n, of)
        }

        fn destroy(&self, object: CustodyId) -> Result<(), VaultError> {
            self.0.destroy(object)
        }

        fn evaluate(
            &self,
            holders: &[OrganisationId],
            _: Digest,
            request: &[u8],
        ) -> Vec<Result<Vec<u8>, VaultError>> {
            self.0.evaluate(holders, self.1, request)
        }
    }
    let book = Book { lie: Some(lie), forge: Some(forge), ..world.book.clone() };
    let members =
        Members { safe: world.safe.clone(), down: &[], lying: &[], hospitals: BTreeMap::new() };
    Custodian::open(world.settings(), book, Elsewhere(members, own)).unwrap().turn().unwrap();
    caught(&world, request, 10, Verdict::OtherPlan, Fault::Link);
}
