//! What the pages are told about a person's decisions.

use medveil_ledger::role::Role;
use medveil_ledger::vocabulary::Purpose::{
    self, DiseaseResearch, GeneralResearch, GeneticResearch, HealthResearch, Referral,
};
use medveil_ledger::vocabulary::{Provisions, Purposes, Recipients, StudyId, Use};

use super::*;

const DAY_MS: u64 = 86_400_000;

fn provision(effect: Effect, purpose: Purpose) -> Provision {
    Provision {
        effect,
        purposes: Purposes::new([purpose]).unwrap(),
        recipients: Recipients::anyone(),
        classes: DataClasses::new([DataClass::Conditions, DataClass::Genomics]).unwrap(),
        commerce: Commerce::Excluded,
        study: None,
        from_ms: 0,
        until_ms: 100 * DAY_MS,
    }
}

/// A form of a day, which was recorded at the height of that day's number.
fn form(kind: DecisionKind, purpose: Purpose, day: u64) -> FiledForm {
    let (provision, digest) = (provision(kind.effect(), purpose), Digest([1; 32]));
    let (date_ms, form) = (day * DAY_MS, "v1".to_owned());
    let decision = build!(RecordedDecision { kind, date_ms, form, digest, provision });
    FiledForm::new(decision, day)
}

fn signed(number: u32, provision: Provision, day: u64) -> SignedChoice {
    let consent = Consent {
        patient: AccountId([1; 32]),
        organisation: "hospital-1".parse().unwrap(),
        number,
        provisions: Provisions::new(vec![provision]).unwrap(),
        form: Digest([0; 32]),
        signed_by: AccountId([1; 32]),
        since: day,
        withdrawn: None,
    };
    let versions = vec![build!(ChoiceVersion { height: day, consent })];
    build!(SignedChoice { signed_ms: day * DAY_MS, versions })
}

fn withdrawn(mut choice: SignedChoice, height: u64) -> SignedChoice {
    let consent = Consent { withdrawn: Some(height), ..choice.versions[0].consent.clone() };
    choice.versions.push(build!(ChoiceVersion { height, consent }));
    choice
}

/// A person with one number, whose consents are those of the first account.
fn person(forms: &[&FiledForm], accounts: Vec<Vec<SignedChoice>>) -> Choices {
    let (record, forms) = ("P1".to_owned(), forms.iter().copied().cloned().collect());
    let numbers = vec![build!(NumberChoices { record, account: Some(0), forms })];
    let accounts = accounts.into_iter().map(|consents| build!(AccountChoices { consents }));
    build!(Choices { numbers, accounts: accounts.collect() })
}

fn assess(choices: &Choices) -> Assessment {
    let members = [("hospital-2".parse().unwrap(), Role::Hospital)];
    Assessment::new(choices.now(), &members, 50 * DAY_MS)
}

fn standing(force: Force, causes: &[Cause]) -> Standing {
    Standing { force, causes: causes.to_vec() }
}

fn ruling(snapshot: &Snapshot, study: Option<StudyId>) -> Ruling {
    let used = Use {
        purposes: &[DiseaseResearch],
        recipient: "institute-1".parse().unwrap(),
        role: Role::Research,
        classes: &DataClasses::new([DataClass::Conditions]).unwrap(),
        commercial: false,
        study: study.map(|study| Digest(study.0)),
        from_ms: 50 * DAY_MS,
        until_ms: 51 * DAY_MS,
    };
    snapshot.verdict(&used, study, true).unwrap().ruling
}

#[test]
fn an_online_objection_ends_as_much_of_a_paper_consent_as_it_names() {
    let consent = form(DecisionKind::Consent, HealthResearch, 1);
    let objection = [Cause::Objection { account: 0, number: 1 }];
    for (purpose, expected) in [
        (GeneralResearch, standing(Force::Overruled, &objection)),
        (GeneticResearch, standing(Force::Part, &objection)),
        (Referral, standing(Force::Whole, &[])),
    ] {
        let denial = signed(1, provision(Effect::Deny, purpose), 5);
        let choices = person(&[&consent], vec![vec![denial]]);
        assert_eq!(assess(&choices).form(&consent.decision), expected, "{purpose}");
    }
}

#[test]
fn an_objection_to_hospitals_ends_a_referral_to_one_of_them() {
    let mut referral = form(DecisionKind::Consent, Referral, 1);
    referral.decision.provision.recipients =
        Recipients::new([], ["hospital-2".parse().unwrap()]).unwrap();
    let recipients = Recipients::new([Role::Hospital], []).unwrap();
    let denial = signed(1, Provision { recipients, ..provision(Effect::Deny, Referral) }, 5);
    let choices = person(&[&referral], vec![vec![denial]]);
    assert_eq!(assess(&choices).form(&referral.decision).force, Force::Overruled);
}

#[test]
fn withdrawing_online_ends_a_paper_consent_and_a_new_online_consent_does_not_revive_it() {
    let consent = form(DecisionKind::Consent, HealthResearch, 1);
    let permit = provision(Effect::Permit, HealthResearch);
    let mut consents = vec![withdrawn(signed(1, permit.clone(), 5), 6)];
    let ended = standing(Force::Overruled, &[Cause::Revocation]);
    let choices = person(&[&consent], vec![consents.clone()]);
    assert_eq!(assess(&choices).form(&consent.decision), ended);
    let rulings = [4, 5, 6].map(|height| ruling(&choices.at(height), None));
    assert_eq!(rulings, [Ruling::Recorded, Ruling::Signed(1), Ruling::Revoked]);

    consents.push(signed(2, permit, 7));
    let assessment = assess(&person(&[&consent], vec![consents]));
    assert_eq!(assessment.form(&consent.decision), ended);
    assert_eq!(assessment.consent(0, 2), Some(standing(Force::Whole, &[])));
}

#[test]
fn the_later_of_a_paper_withdrawal_and_an_online_consent_is_in_force() {
    let withdrawal = form(DecisionKind::Withdrawal, GeneralResearch, 5);
    let refusal = [Cause::Refusal(Box::new(withdrawal.decision.clone()))];
    for (day, of_consent, of_withdrawal) in [
        (2, standing(Force::Overruled, &refusal), standing(Force::Whole, &[])),
        (9, standing(Force::Whole, &[]), standing(Force::Part, &[Cause::LaterConsent])),
    ] {
        let consent = signed(1, provision(Effect::Permit, HealthResearch), day);
        let assessment = assess(&person(&[&withdrawal], vec![vec![consent]]));
        assert_eq!(assessment.consent(0, 1), Some(of_consent));
        assert_eq!(assessment.form(&withdrawal.decision), of_withdrawal);
    }
}

#[test]
fn an_objection_in_another_account_stops_sharing_and_overrules_a_new_consent() {
    let denial = provision(Effect::Deny, GeneralResearch);
    let consent = signed(1, provision(Effect::Permit, HealthResearch), 9);
    let assessment = assess(&person(&[], vec![vec![consent], vec![signed(3, denial.clone(), 2)]]));
    let overruled = standing(Force::Overruled, &[Cause::Objection { account: 1, number: 3 }]);
    assert_eq!(assessment.consent(0, 1), Some(overruled));
    assert!(assessment.refuses_all(&denial));
    assert!(!assessment.refuses_all(&provision(Effect::Deny, Referral)));
}

#[test]
fn a_form_that_was_undone_counts_only_until_then() {
    let mut slip = form(DecisionKind::Consent, HealthResearch, 1);
    slip.undone = Some(3);
    let choices = person(&[&slip], Vec::new());
    assert_eq!(ruling(&choices.at(2), None), Ruling::Recorded);
    assert_eq!(ruling(&choices.now(), None), Ruling::Silent);
}

#[test]
fn a_consent_to_one_study_may_be_the_reason_for_any() {
    let of_study =
        |effect| Provision { study: Some(Digest([5; 32])), ..provision(effect, HealthResearch) };
    let both = vec![signed(1, of_study(Effect::Permit), 1), signed(2, of_study(Effect::Deny), 1)];
    let (choices, study) = (person(&[], vec![both]), Some(StudyId([6; 32])));
    assert_eq!(ruling(&choices.now(), study), Ruling::Silent);
    assert_eq!(ruling(&choices.now().for_any_study(), study), Ruling::Signed(1));
}
