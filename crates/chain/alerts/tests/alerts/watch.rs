//! Tests of the alerts that the built-in rules raise.

use std::borrow::Cow;

use medveil_alerts::{Alert, Entry, Place, Rules, Watch, lost_shard, reason_digest};
use medveil_ledger::{
    AccessId, AccountId, Action, ContractId, CustodyId, DatasetId, Digest, Event, Fact, ObjectRef,
    OrganisationId, ReleaseId, RequestId, Slug,
    action::{AccessRequest, CareOpen, RequestSubmit},
    bounded::BoundedSet,
    refusal::fact,
    state::request::{Ask, Subject},
    vocabulary::{DataClass, Purpose},
};
use proptest::prelude::*;

const MINUTE: u64 = 60_000;
const DAY: u64 = 24 * 60 * MINUTE;
const DATASET: DatasetId = DatasetId([7; 32]);

/// An event with what caused it, and its time.
type Deed = (u64, Event, Option<Action>);

fn account(number: u8) -> AccountId {
    AccountId([number; 32])
}

fn event(kind: &'static str, by: u8, object: ObjectRef, facts: Vec<Fact>) -> Event {
    Event {
        kind: Cow::Borrowed(kind),
        height: 0,
        transaction: Some(Digest([by; 32])),
        actor: Some(account(by)),
        organisation: Some(organisation(by)),
        object,
        facts,
    }
}

fn organisation(number: u8) -> OrganisationId {
    OrganisationId::new(&format!("member-{number}")).unwrap()
}

fn submit(purpose: Purpose, subject: Subject) -> Action {
    let ask = Ask {
        contract: ContractId([3; 32]),
        revision: 1,
        datasets: BoundedSet::new([DATASET]).unwrap(),
        purposes: BoundedSet::new([purpose]).unwrap(),
        classes: BoundedSet::new([DataClass::Conditions]).unwrap(),
        commercial: false,
        undertakings: BoundedSet::new([]).unwrap(),
        ethics: None,
        abroad: None,
        subject,
        query: Digest([0; 32]),
        epsilon: 0,
    };
    RequestSubmit { ask }.into()
}

fn look_up(time_ms: u64, by: u8, patient: u8) -> Deed {
    let subject = Subject::Patient { patient: account(patient), salt: None };
    let object = ObjectRef::request(RequestId([patient; 32]));
    let submitted = event("request.submitted", by, object, Vec::new());
    (time_ms, submitted, Some(submit(Purpose::NoRestriction, subject)))
}

/// The node of member 9 shows a patient's records to an account.
fn referral(time_ms: u64, viewer: u8, patient: u8) -> Deed {
    let opening = CareOpen {
        referral: Digest([patient; 32]),
        contract: ContractId([3; 32]),
        datasets: BoundedSet::new([DATASET]).unwrap(),
        patient: account(patient),
        viewer: account(viewer),
        purpose: Purpose::Referral,
        classes: BoundedSet::new([DataClass::Conditions]).unwrap(),
        on_paper: true,
        summary: false,
    };
    let facts = vec![fact("member", organisation(viewer))];
    let opened = event("care.opened", 9, ObjectRef::external(opening.referral), facts);
    (time_ms, opened, Some(opening.into()))
}

fn refused(time_ms: u64, by: u8, purpose: Purpose) -> Deed {
    let facts = vec![fact("action", "request.submit"), fact("reason", "decision.purpose")];
    let object = ObjectRef::transaction(Digest([by; 32]));
    let refused = event("transaction.refused", by, object, facts);
    (time_ms, refused, Some(submit(purpose, Subject::Cohort)))
}

/// Gives each deed to the watch as a block of its own. Returns the last form of each alert.
fn watch(watch: &mut Watch, from: u64, deeds: &[Deed]) -> Vec<Alert> {
    let mut alerts: Vec<Alert> = Vec::new();
    for ((time_ms, event, action), height) in deeds.iter().zip(from..) {
        let entry = Entry { at: Place { height, index: 0 }, event, action: action.as_ref() };
        for alert in watch.block(*time_ms, [entry]) {
            alerts.retain(|known| known.id != alert.id);
            alerts.push(alert);
        }
    }
    alerts
}

fn found(deeds: &[Deed]) -> Vec<Alert> {
    watch(&mut Watch::new(Rules::built_in()), 1, deeds)
}

fn rules(alerts: &[Alert]) -> Vec<&str> {
    alerts.iter().map(|alert| alert.rule.as_str()).collect()
}

#[test]
fn an_account_that_looks_patients_up_one_by_one_is_named_with_its_events() {
    let deeds: Vec<Deed> =
        (0..14).map(|it| look_up(u64::from(it) * MINUTE / 2, 1, 100 + it)).collect();
    assert!(found(&deeds[..11]).is_empty());
    let alerts = found(&deeds);
    assert_eq!(rules(&alerts), ["one-by-one"]);
    assert_eq!(alerts[0].about, ObjectRef::account(account(1)));
    assert_eq!((alerts[0].found, alerts[0].total, alerts[0].events.len()), (12, 14, 14));
    assert_eq!(alerts[0].events[13], Place { height: 14, index: 0 });
}

#[test]
fn opened_referrals_add_to_the_look_ups_of_their_viewer_across_a_restart() {
    let mut before = Watch::new(Rules::built_in());
    let requests: Vec<Deed> = (100..106).map(|patient| look_up(0, 1, patient)).collect();
    assert!(watch(&mut before, 1, &requests).is_empty());
    let mut after = Watch::load(Rules::built_in(), &before.save()).unwrap();
    let referrals: Vec<Deed> = (106..112).map(|patient| referral(MINUTE, 1, patient)).collect();
    let alerts = watch(&mut after, 7, &referrals);
    assert_eq!(rules(&alerts), ["one-by-one"]);
    assert_eq!((alerts[0].about, alerts[0].found), (ObjectRef::account(account(1)), 12));
}

#[test]
fn referrals_count_for_their_patient_and_not_for_the_node_that_shows_them() {
    let busy_day: Vec<Deed> = (10..40).map(|doctor| referral(0, doctor, 100 + doctor)).collect();
    assert!(found(&busy_day).is_empty());
    let curious: Vec<Deed> = (10..17).map(|doctor| referral(0, doctor, 100)).collect();
    assert_eq!(rules(&found(&curious)), ["celebrity"]);
}

#[test]
fn a_lost_shard_counts_for_the_member_that_notes_it_and_other_notes_do_not() {
    let note = lost_shard(CustodyId([5; 32]));
    let noted = event("audit.notarised", 2, note.object, Vec::new());
    let alerts = found(&[(0, noted.clone(), Some(note.clone().into()))]);
    assert_eq!(rules(&alerts), ["lost-shards"]);
    assert_eq!(alerts[0].about, ObjectRef::organisation(organisation(2)));
    let other = medveil_ledger::action::AuditNotarise { details: Digest([1; 32]), ..note };
    assert!(found(&[(0, noted, Some(other.into()))]).is_empty());
}

#[test]
fn a_version_with_many_edits_or_a_lost_column_raises_an_alert() {
    use medveil_ledger::action::dataset_update::{Changes, DatasetUpdate};
    use medveil_ledger::state::dataset::{Fingerprint, HashSuite, Level};
    let object = ObjectRef::dataset(DATASET);
    let update = |changes| {
        let (root, level, suite) = (Digest([1; 32]), Level::new(4).unwrap(), HashSuite::National);
        let fingerprint = Fingerprint { root, count: 1000, schema: root, level, suite };
        let label = Slug::new("visits").unwrap();
        let action = DatasetUpdate { label, version: 2, fingerprint, changes };
        found(&[(0, event("dataset.updated", 2, object, Vec::new()), Some(action.into()))])
    };
    let usual = Changes { added: 200, changed: 30, removed: 5, ..Changes::default() };
    assert!(update(Changes { reordered: true, columns_added: 2, ..usual }).is_empty());
    for changes in [Changes { changed: 40, ..usual }, Changes { columns_removed: 1, ..usual }] {
        let alerts = update(changes);
        assert_eq!(rules(&alerts), ["unusual-export"]);
        assert_eq!(alerts[0].about, ObjectRef::organisation(organisation(2)));
    }
    let noted = event("audit.notarised", 2, object, Vec::new());
    let alerts = found(&[(0, noted, Some(Changes::unusual_note(DATASET).into()))]);
    assert_eq!(rules(&alerts), ["unusual-export"]);
}

#[test]
fn each_challenge_raises_an_alert_about_its_auditor_and_counts_as_an_access() {
    let challenged = |minute| {
        let object = ObjectRef::challenge(medveil_ledger::ChallengeId([minute; 32]));
        (u64::from(minute) * 1_000, event("audit.challenged", 6, object, Vec::new()), None)
    };
    let alerts = found(&[challenged(1), challenged(2)]);
    assert_eq!(rules(&alerts), ["raw-rows"; 2]);
    assert_eq!(alerts[0].about, ObjectRef::account(account(6)));
    let many: Vec<Deed> = (0..20).map(challenged).collect();
    assert!(rules(&found(&many)).contains(&"in-bulk"));
}

#[test]
fn the_same_patient_again_is_nobody_new() {
    let deeds: Vec<Deed> = (0..20).map(|minute| look_up(minute * MINUTE, 1, 100)).collect();
    assert!(found(&deeds).is_empty());
}

#[test]
fn what_is_usual_for_an_account_raises_no_alert() {
    // Six patients each morning, two a minute, and once ten.
    let morning = |day: u64, patients: u8| {
        (0..patients)
            .map(move |it| look_up(day * DAY + u64::from(it) * MINUTE / 2, 1, 100 + it))
            .collect::<Vec<_>>()
    };
    let mut days: Vec<Deed> = (1..40).flat_map(|day| morning(day, 6)).collect();
    assert!(found(&days).is_empty());
    days.extend(morning(40, 10));
    assert!(found(&days).is_empty(), "less than twice the usual number");
    days.extend(morning(41, 12));
    assert_eq!(rules(&found(&days)), ["one-by-one"]);
}

#[test]
fn patients_who_agree_after_a_refusal_do_not_count_as_strangers() {
    let tried = |by: u8, agree: bool| -> Vec<Deed> {
        let refusal = |at: u64, patient: u8| {
            let (_, _, action) = look_up(0, by, patient);
            let facts = vec![fact("reason", "decision.no_consent")];
            let object = ObjectRef::transaction(Digest([by; 32]));
            (at, event("transaction.refused", by, object, facts), action)
        };
        let each = (0..4u8).flat_map(|it| {
            let at = u64::from(it) * 12 * MINUTE;
            let later = agree.then(|| look_up(at + MINUTE, by, 100 + it));
            std::iter::once(refusal(at, 100 + it)).chain(later)
        });
        each.collect()
    };
    assert_eq!(rules(&found(&tried(1, false))), ["without-consent"]);
    assert!(found(&tried(1, true)).is_empty());
}

#[test]
fn many_accounts_that_look_up_one_patient_are_an_alert_about_the_patient() {
    let deeds: Vec<Deed> = (1..9).map(|by| look_up(u64::from(by) * MINUTE, by, 100)).collect();
    let alerts = found(&deeds);
    assert_eq!(rules(&alerts), ["celebrity"]);
    assert_eq!(alerts[0].about, ObjectRef::account(account(100)));
}

#[test]
fn a_refused_request_in_other_words_is_noticed_and_a_repeated_one_is_not() {
    let purposes = &Purpose::ALL[..5];
    let others: Vec<Deed> =
        purposes.iter().zip(1..).map(|(it, at)| refused(10 * at * MINUTE, 1, *it)).collect();
    assert_eq!(rules(&found(&others)), ["other-words"]);
    let same: Vec<Deed> = (1..9).map(|at| refused(at * MINUTE, 1, purposes[0])).collect();
    assert!(found(&same).is_empty());
}

#[test]
fn a_quick_rule_warns_first_and_the_rule_that_it_joins_adds_to_its_alert() {
    let minutes = [0, 1, 2, 3, 60, 120].into_iter().zip(Purpose::ALL);
    let deeds: Vec<Deed> = minutes.map(|(at, purpose)| refused(at * MINUTE, 1, *purpose)).collect();
    let alerts = found(&deeds);
    assert_eq!(rules(&alerts), ["quick-other-words"]);
    assert_eq!((alerts[0].raised_ms, alerts[0].total), (2 * MINUTE, 6));
    assert!(alerts[0].events.iter().map(|at| at.height).eq(1..=6));
}

/// Account 1 has looked one patient up at noon of each of 30 days.
fn known() -> Vec<Deed> {
    (0..30).map(|day| look_up(day * DAY + DAY / 2, 1, 100)).collect()
}

#[test]
fn two_patients_within_minutes_are_an_alert_at_night_and_four_by_day() {
    for (start, patients, rule) in [(0, 2, "quick-at-night"), (DAY / 2, 4, "quick-look-ups")] {
        let mut deeds = known();
        for patient in 0..patients {
            assert!(found(&deeds).is_empty());
            deeds.push(look_up(30 * DAY + start + u64::from(patient) * MINUTE, 1, 100 + patient));
        }
        assert_eq!(rules(&found(&deeds)), [rule]);
    }
}

#[test]
fn an_alert_of_a_lower_level_does_not_hide_a_later_one() {
    let mut deeds = known();
    let minutes = (0..10).map(|it| it * 20).chain(200..204);
    let noon = 30 * DAY + DAY / 2;
    deeds.extend(minutes.zip(100..).map(|(at, patient)| look_up(noon + at * MINUTE, 1, patient)));
    let alerts = found(&deeds);
    let mut names = rules(&alerts);
    names.sort_unstable();
    assert_eq!(names, ["many-patients", "quick-look-ups"]);
}

/// Requests of account 1 for data of member 9, which a custodian of `by` declines for its reason.
fn declined(by: u8) -> Vec<Deed> {
    let object = ObjectRef::dataset(DATASET);
    let label = vec![fact("label", Slug::new("visits").unwrap())];
    let mut deeds = vec![(0, event("dataset.registered", 9, object, label), None)];
    for number in [50, 51] {
        let request = RequestId([number; 32]);
        let object = ObjectRef::request(request);
        let submitted = event("request.submitted", 1, object, Vec::new());
        let action = submit(Purpose::NoRestriction, Subject::Cohort);
        deeds.push((MINUTE, submitted, Some(action)));
        let details = reason_digest("custodian.differencing", ReleaseId::derive(request, DATASET));
        let facts = vec![fact("step", "incident"), fact("details", details)];
        deeds.push((2 * MINUTE, event("audit.notarised", by, object, facts), None));
    }
    deeds
}

#[test]
fn groups_that_differ_by_few_patients_are_known_from_the_notes_of_their_owner_alone() {
    let alerts = found(&declined(9));
    assert_eq!(rules(&alerts), ["small-differences"]);
    assert_eq!(alerts[0].about, ObjectRef::organisation(organisation(1)));
    assert!(found(&declined(8)).is_empty(), "another member must not accuse anybody");
}

#[test]
fn a_member_that_gives_no_keys_is_noticed_and_not_when_nobody_does() {
    let run = |answers: bool| {
        let mut deeds = Vec::new();
        for number in 1..=12u8 {
            let time_ms = u64::from(number) * 20 * MINUTE;
            let keys = [2, 3].map(|member| (organisation(member), Digest([1; 32])));
            let release = ReleaseId([1; 32]);
            let action = AccessRequest { release, version: 1, keys: keys.into() };
            let object = ObjectRef::access(AccessId([number; 32]));
            let mut access = event("access.granted", 1, object, Vec::new());
            access.transaction = Some(Digest([number; 32]));
            deeds.push((time_ms, access, Some(action.into())));
            if answers {
                let facts = vec![fact("request", Digest([number; 32]))];
                let object = ObjectRef::custody(CustodyId([0; 32]));
                let posted = event("custody.partial-posted", 2, object, facts);
                deeds.push((time_ms + 1000, posted, None));
            }
        }
        found(&deeds)
    };
    let alerts = run(true);
    assert_eq!(rules(&alerts), ["missing-keys"]);
    assert_eq!(alerts[0].about, ObjectRef::organisation(organisation(3)));
    assert!(run(false).is_empty());
}

#[test]
fn what_was_not_saved_by_a_watch_is_refused() {
    let saved = Watch::new(Rules::built_in()).save();
    for bad in [&[][..], &saved[..saved.len() - 1], &[9, 1], &[&saved[..], &[0]].concat()] {
        assert!(Watch::load(Rules::built_in(), bad).is_err());
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    /// A watch that is saved and loaded at any moment finds the same as one that went on.
    #[test]
    fn a_restart_changes_nothing(
        deeds in prop::collection::vec((0u64..40, 1u8..4, 100u8..115, any::<bool>()), 1..120),
        stop in any::<prop::sample::Index>(),
    ) {
        let mut time_ms = 0;
        let deeds: Vec<Deed> = deeds
            .into_iter()
            .map(|(minutes, by, patient, is_refused)| {
                time_ms += minutes * MINUTE / 2;
                match is_refused {
                    true => refused(time_ms, by, Purpose::ALL[usize::from(patient) % 7]),
                    false => look_up(time_ms, by, patient),
                }
            })
            .collect();
        let mut whole = Watch::new(Rules::built_in());
        let all = watch(&mut whole, 1, &deeds);
        let stop = stop.index(deeds.len());
        let mut first = Watch::new(Rules::built_in());
        let mut parts = watch(&mut first, 1, &deeds[..stop]);
        let mut second = Watch::load(Rules::built_in(), &first.save()).unwrap();
        let later = watch(&mut second, 1 + stop as u64, &deeds[stop..]);
        parts.retain(|alert| later.iter().all(|other| other.id != alert.id));
        parts.extend(later);
        let sorted = |mut alerts: Vec<Alert>| {
            alerts.sort_by_key(|alert| alert.id);
            alerts
        };
        prop_assert_eq!(sorted(all), sorted(parts));
        prop_assert_eq!(whole.save(), second.save());
    }
}

#[test]
fn a_deletion_that_is_not_attested_in_time_raises_an_alert_also_after_a_restart() {
    let release = ObjectRef::release(ReleaseId([4; 32]));
    let facts = vec![
        fact("version", 2_u64),
        fact("member", organisation(2)),
        fact("patients", 1_u64),
        fact("due_ms", 7 * DAY),
    ];
    let ordered = (0, event("deletion.ordered", 1, release, facts), None);
    let attested = |version: u64| {
        (DAY, event("deletion.attested", 2, release, vec![fact("version", version)]), None)
    };
    for (version, expected) in [(1, &["overdue-deletion"][..]), (2, &[])] {
        let mut first = Watch::new(Rules::built_in());
        assert!(watch(&mut first, 1, &[ordered.clone(), attested(version)]).is_empty());
        let alerts = Watch::load(Rules::built_in(), &first.save()).unwrap().block(8 * DAY, []);
        assert_eq!(rules(&alerts), expected);
        assert!(alerts.iter().all(|alert| alert.about == ObjectRef::organisation(organisation(2))));
    }
}
