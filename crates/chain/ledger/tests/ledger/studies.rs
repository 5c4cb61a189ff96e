//! Tests of STU: studies, their keys and their quotas.

use medveil_identifiers::code::{calendar::civil_from_days, resident_id::compose};
use medveil_ledger::action::*;
use medveil_ledger::bounded::OpaqueBytes;
use medveil_ledger::state::study::*;
use medveil_ledger::*;
use medveil_quorum::ceremony::{Phase, Player};
use medveil_quorum::oprf::Blinded;
use medveil_quorum::{MAX_BATCH, Share, Tally};

use crate::common::{Chain, MEMBERS, grounds, key, organisation};

const ALL: &[u8] = &[1, 2, 3, 4, 5, 6, 7];

fn name(number: u8) -> OrganisationId {
    organisation(MEMBERS[usize::from(number) - 1])
}

/// Terms for these members, for a day after the genesis.
pub fn terms(hospitals: &[u8], quota: u64) -> StudyTerms {
    let quotas = hospitals.iter().map(|number| (name(*number), quota)).collect();
    StudyTerms { quotas, until_ms: 1_767_312_000_000, variants: None }
}

fn propose(label: &str, terms: StudyTerms) -> StudyPropose {
    StudyPropose { label: Slug::new(label).unwrap(), terms }
}

/// Proposes a study of the first hospital, and lets all its hospitals approve it.
fn grant(chain: &mut Chain, label: &str, terms: StudyTerms) -> Digest {
    let study = study_id(chain.id, name(1), Slug::new(label).unwrap());
    chain.apply_action(&key(1), propose(label, terms.clone()));
    let revision = record(chain, study).revision;
    for number in ALL.iter().filter(|it| terms.quotas.contains_key(&name(**it))) {
        chain.apply_action(&key(*number), StudyApprove { study, revision });
    }
    study
}

fn record(chain: &Chain, study: Digest) -> Study {
    chain.latest::<Study>(&study).unwrap().value
}

fn ceremony(chain: &Chain, study: Digest, number: u64) -> medveil_quorum::ceremony::Ceremony {
    let bytes = &chain.state[&state::key::study_ceremony(&ceremony_id(study, number))];
    StudyCeremony::decode(bytes).unwrap().ceremony
}

fn player(number: u8, ceremony: u64) -> Player {
    Player::new(member(name(number)), &[number + 16 * ceremony as u8; 32])
}

fn share(chain: &Chain, study: Digest, number: u8) -> Option<Share> {
    let (of, _) = record(chain, study).key?;
    player(number, of).share(&ceremony(chain, study, of))
}

/// The next message of an honest member.
fn post(chain: &Chain, study: Digest, number: u8) -> StudyPost {
    let last = record(chain, study).ceremonies;
    let (running, share) = (ceremony(chain, study, last), share(chain, study, number));
    let message = player(number, last).message(&running, share.as_ref(), &[number; 32]).unwrap();
    StudyPost { study, ceremony: last, message: Some(OpaqueBytes::new(message).unwrap()) }
}

fn play(chain: &mut Chain, study: Digest, members: &[u8]) {
    for number in members {
        chain.apply_action(&key(*number), post(chain, study, *number));
    }
}

fn evaluate(study: Digest, batch: u8, count: u64) -> StudyEvaluate {
    StudyEvaluate { study, batch: Digest([batch; 32]), count }
}

/// A chain with a study of three hospitals that has its key.
pub fn keyed() -> (Chain, Digest) {
    let mut chain = Chain::under_rules_2();
    let study = grant(&mut chain, "diabetes", terms(&[1, 2, 3], 1000));
    play(&mut chain, study, &ALL.repeat(3));
    (chain, study)
}

#[test]
fn quotas_are_granted_by_all_hospitals_whose_patients_they_reach() {
    let mut chain = Chain::under_rules_2();
    let study = study_id(chain.id, name(1), Slug::new("diabetes").unwrap());
    let approve = |revision| StudyApprove { study, revision };
    assert_eq!(chain.refused(&key(2), approve(1)).name, "study.unknown");
    for (terms, reason) in [
        (terms(&[1], 10), "study.hospitals"),
        (terms(&[1, 6], 10), "study.no_hospital"),
        (StudyTerms { until_ms: 5, ..terms(&[1, 2], 10) }, "study.over"),
    ] {
        assert_eq!(chain.refused(&key(1), propose("diabetes", terms)).name, reason);
    }
    chain.apply_action(&key(1), propose("diabetes", terms(&[1, 2], 10)));
    chain.apply_action(&key(1), approve(1));
    assert_eq!(chain.refused(&key(1), approve(1)).name, "study.not_awaited");
    assert_eq!(chain.refused(&key(3), approve(1)).name, "study.not_awaited");
    assert_eq!(chain.refused(&key(2), approve(2)).name, "study.revision");
    assert_eq!(chain.refused(&key(1), evaluate(study, 1, 1)).name, "study.not_granted");
    chain.apply_action(&key(2), approve(1));
    assert_eq!(chain.last_kinds(2), ["study.approved", "study.granted"]);
    assert_eq!(chain.refused(&key(1), evaluate(study, 1, 1)).name, "study.no_key");

    // The sponsor gets no higher quota without the other hospital, nor past it.
    let refused = chain.refused(&key(1), propose("diabetes", terms(&[1, 3], u64::MAX)));
    assert_eq!(refused.name, "study.left_out");
    chain.apply_action(&key(1), propose("diabetes", terms(&[1, 2], u64::MAX)));
    chain.apply_action(&key(1), approve(2));
    assert_eq!(record(&chain, study).left(name(1)), 10);
    chain.apply_action(&key(2), approve(2));
    assert_eq!(
        (record(&chain, study).left(name(1)), record(&chain, study).ceremonies),
        (u64::MAX, 1)
    );
}

#[test]
fn evaluations_are_counted_and_end_with_the_quota_the_time_or_the_study() {
    let (mut chain, study) = keyed();
    let (_, made) = record(&chain, study).key.unwrap();
    assert_eq!((made.threshold, made.holders.len()), (5, 7));
    chain.apply_action(&key(2), evaluate(study, 1, 600));
    let event = chain.events.last().unwrap();
    assert_eq!(
        (event.fact("count"), event.fact("left")),
        (Some(&600u64.into()), Some(&400u64.into()))
    );
    for (by, asked, reason) in [
        (2, evaluate(study, 2, 401), "study.quota"),
        (4, evaluate(study, 2, 1), "study.quota"),
        (3, evaluate(study, 1, 600), "study.repeated"),
        (2, evaluate(study, 2, 0), "study.batch"),
        (2, evaluate(study, 2, MAX_BATCH as u64 + 1), "study.batch"),
    ] {
        assert_eq!(chain.refused(&key(by), asked).name, reason);
    }
    chain.apply_action(&key(2), evaluate(study, 2, 400));
    chain.height += 86_400;
    assert_eq!(chain.refused(&key(3), evaluate(study, 3, 1)).name, "study.over");
    assert_eq!(chain.refused(&key(4), StudyClose { study }).name, "study.not_yours");
    chain.apply_action(&key(3), StudyClose { study });
    let again = StudyTerms { until_ms: u64::MAX, ..terms(&[1, 2, 3], 1000) };
    assert_eq!(chain.refused(&key(1), propose("diabetes", again)).name, "study.closed");
    assert!(Agenda::decode(&chain.state[&state::key::agenda()]).unwrap().open.is_empty());
}

#[test]
fn a_ceremony_waits_for_missing_members_and_names_a_false_dealer() {
    let mut chain = Chain::under_rules_2();
    let study = grant(&mut chain, "diabetes", terms(&[1, 2], 10));
    let (proceed, present) = (StudyPost { study, ceremony: 1, message: None }, &ALL[..6]);
    assert_eq!(chain.refused(&key(2), post(&chain, study, 1)).name, "study.message");
    assert_eq!(chain.refused(&key(1), StudyReshare { study, ceremony: 2 }).name, "study.ceremony");
    play(&mut chain, study, present);
    assert_eq!(chain.refused(&key(1), proceed.clone()).name, "study.early");
    chain.height += 30;
    chain.apply_action(&key(1), proceed.clone());
    assert_eq!(ceremony(&chain, study, 1).phase(), Phase::Dealing);

    // The last piece of a deal stands before the 64 bytes of its proof.
    let mut bytes = post(&chain, study, 6).message.unwrap().as_ref().to_vec();
    let at = bytes.len() - 64 - 32;
    bytes[at] ^= 1;
    chain.apply_action(
        &key(6),
        StudyPost { message: OpaqueBytes::new(bytes).ok(), ..proceed.clone() },
    );
    play(&mut chain, study, &[&ALL[..5], present].concat());
    let caught = chain.events.iter().find(|event| event.kind == "study.dealer-caught").unwrap();
    assert_eq!(caught.fact("member"), Some(&name(6).into()));
    assert_eq!(record(&chain, study).key.unwrap().1.holders.len(), 6);
    assert_eq!(chain.refused(&key(1), proceed).name, "study.ceremony");
}

#[test]
fn a_member_that_has_lost_its_seat_is_left_out_of_the_same_key() {
    let (mut chain, study) = keyed();
    let (_, before) = record(&chain, study).key.unwrap();
    chain.enact(measure::UnseatValidator { organisation: name(7), grounds: grounds() });
    chain.end_epoch();
    assert_eq!(chain.refused(&key(7), StudyReshare { study, ceremony: 2 }).name, "study.no_seat");

    // A ceremony that nobody joins fails, and changes nothing.
    chain.apply_action(&key(1), StudyReshare { study, ceremony: 2 });
    chain.height += 30;
    chain.apply_action(&key(1), StudyPost { study, ceremony: 2, message: None });
    assert_eq!(chain.last_kinds(1), ["study.ceremony-failed"]);
    assert_eq!(record(&chain, study).key, Some((1, before.clone())));

    chain.apply_action(&key(1), StudyReshare { study, ceremony: 3 });
    play(&mut chain, study, &ALL[..6].repeat(3));
    let (number, after) = record(&chain, study).key.unwrap();
    assert_eq!((number, after.public, after.holders.len()), (3, before.public, 6));
    assert!(share(&chain, study, 7).is_none() && share(&chain, study, 6).is_some());
}

#[test]
fn open_studies_and_the_seats_of_a_ceremony_are_bounded() {
    let mut chain = Chain::under_rules_2();
    for number in 0..MAX_OPEN {
        grant(&mut chain, &format!("s{number}"), terms(&[1, 2], 10));
    }
    let study = study_id(chain.id, name(1), Slug::new("more").unwrap());
    chain.apply_action(&key(1), propose("more", terms(&[1, 2], 10)));
    chain.apply_action(&key(1), StudyApprove { study, revision: 1 });
    assert_eq!(chain.refused(&key(2), StudyApprove { study, revision: 1 }).name, "study.too_many");

    let mut seats = chain.latest::<state::validators::ValidatorSet>(&()).unwrap();
    seats.value.validators = vec![seats.value.validators[0].clone(); MAX_SEATS + 1];
    chain.state.insert(state::key::head(state::key::Domain::Validators, &()), seats.encode());
    assert_eq!(chain.refused(&key(2), StudyApprove { study, revision: 1 }).name, "study.seats");
}

/// All identity numbers of one district, for those born on these days after 1930-01-01.
fn dictionary(days: std::ops::Range<i32>) -> Vec<Vec<u8>> {
    let of_day = |day| (0..1000).map(move |it| compose(110_105, civil_from_days(day - 14_610), it));
    days.flat_map(of_day).map(Vec::from).collect()
}

#[test]
fn the_dictionary_of_a_district_finds_no_more_than_the_quota_and_nobody_without_a_quorum() {
    let (mut chain, study) = keyed();
    let other = grant(&mut chain, "own", terms(&[2, 4], u64::MAX));
    play(&mut chain, other, &ALL.repeat(3));
    // The outputs that these members get if they act as a quorum.
    let outputs = |chain: &Chain, study, members: &[u8], blinded: &Blinded| {
        let (_, key) = record(chain, study).key.unwrap();
        let key = medveil_quorum::Key { threshold: members.len() as u32, ..key };
        let mut tally = Tally::new(&key, blinded.batch());
        for number in members {
            let answer = share(chain, study, *number).unwrap().answer(blinded.batch(), &[0; 32]);
            tally.add(member(name(*number)), &answer.encode()).unwrap();
        }
        blinded.finish(&tally).unwrap()
    };
    // The first hospital has released five patients of each of the first ten days.
    let patients: Vec<_> = dictionary(0..10).into_iter().step_by(200).collect();
    let released = outputs(&chain, study, &ALL[..5], &Blinded::new(&patients, &[1; 32]).unwrap());
    let found = |guesses: Vec<_>| released.iter().filter(|it| guesses.contains(*it)).count();

    // The second hospital goes through 95 years, a day at a time, until the ledger stops it.
    let guesses = Blinded::new(&dictionary(0..1), &[2; 32]).unwrap();
    let ask = |day: i32| {
        let blinded = Blinded::new(&dictionary(day..day + 1), &[2; 32]).unwrap();
        StudyEvaluate { study, batch: batch_digest(blinded.batch().as_bytes()), count: 1000 }
    };
    let days =
        (0..34_699).take_while(|day| chain.submit(&key(2), ask(*day)) == Outcome::Applied).count();
    assert_eq!(
        (days, chain.last_kinds(2)),
        (1, vec!["study.evaluation-granted", "transaction.refused"])
    );
    assert_eq!(found(outputs(&chain, study, &ALL[2..], &guesses)), 5);

    // Four members that conspire find none of these, and neither does the quota of another study.
    assert_eq!(found(outputs(&chain, study, &ALL[1..5], &guesses)), 0);
    assert_eq!(found(outputs(&chain, other, &ALL[2..], &guesses)), 0);
    println!("dictionary: the quota ends after {days} of 34,699 days of birth");
}

/// The contribution of the hospital with this number.
pub fn contribute(study: Digest, number: u8, people: u64) -> StudyContribute {
    let (summand, file) = (Digest([0x53; 32]), Digest([number; 32]));
    StudyContribute { study, contribution: Contribution { people, summand, file } }
}

/// Finalises with the contributions of these hospitals.
pub fn finalise(study: Digest, hospitals: &[u8]) -> StudyFinalise {
    StudyFinalise {
        study,
        files: hospitals.iter().map(|it| (name(*it), Digest([*it; 32]))).collect(),
    }
}

#[test]
fn the_key_of_an_association_opens_one_sum_of_all_its_hospitals_for_the_sponsor_alone() {
    let (mut chain, linkage) = keyed();
    let association =
        |hospitals| StudyTerms { variants: Some(Digest([7; 32])), ..terms(hospitals, 100) };
    for (hospitals, reason) in [(&ALL[1..3], "study.hospitals"), (&ALL[..4], "study.sponsor")] {
        assert_eq!(chain.refused(&key(1), propose("t2d", association(hospitals))).name, reason);
    }
    let study = grant(&mut chain, "t2d", association(&ALL[1..5]));
    play(&mut chain, study, &ALL.repeat(3));
    for number in 2..=4 {
        chain.apply_action(&key(number), contribute(study, 9, 50));
        chain.apply_action(&key(number), contribute(study, number, 100));
    }
    let reader = StudyNameReader { study, reader: Digest([8; 32]) };
    let refused: [(u8, Action, &str); 10] = [
        (2, evaluate(study, 1, 1).into(), "study.kind"),
        (1, propose("t2d", terms(&ALL[1..5], 100)).into(), "study.kind"),
        (1, contribute(linkage, 1, 10).into(), "study.kind"),
        (5, contribute(study, 5, 101).into(), "study.people"),
        (1, contribute(study, 1, 1).into(), "study.people"),
        (1, finalise(study, &[2, 3]).into(), "study.hospitals"),
        (1, finalise(study, &[2, 3, 4]).into(), "study.left_out"),
        (1, finalise(study, &ALL[1..5]).into(), "study.contribution"),
        (2, finalise(study, &[2, 3, 4]).into(), "study.not_yours"),
        (1, reader.clone().into(), "study.not_finalised"),
    ];
    for (by, action, reason) in refused {
        assert_eq!(chain.refused(&key(by), action).name, reason);
    }
    chain.apply_action(&key(5), contribute(study, 5, 100));
    chain.apply_action(&key(1), finalise(study, &ALL[1..5]));
    assert_eq!(chain.refused(&key(1), finalise(study, &ALL[1..5])).name, "study.finalised");
    assert_eq!(chain.refused(&key(3), contribute(study, 3, 10)).name, "study.finalised");
    assert_eq!(chain.refused(&key(2), reader.clone()).name, "study.not_yours");
    chain.apply_action(&key(1), reader.clone());
    assert_eq!(chain.latest::<Evaluation>(&reader.id()).unwrap().value.organisation, name(1));
    assert_eq!(chain.refused(&key(1), reader).name, "study.repeated");
}
