//! Tests of PRF: keys of credentials, offers, and the attacks on their proofs.

use medveil_facts::{Credentials, Day, Holder, Issuer, ProveError, Record, Subject};
use medveil_ledger::action::*;
use medveil_ledger::bounded::{BoundedList, OpaqueBytes};
use medveil_ledger::measure::{Freeze, SuspendOrganisation};
use medveil_ledger::role::KeyUse;
use medveil_ledger::state::account::KeySet;
use medveil_ledger::state::credential::*;
use medveil_ledger::state::offer::*;
use medveil_ledger::vocabulary::Purpose;
use medveil_ledger::*;

use crate::common::{Chain, grounds, key, organisation};

/// The hospital is member 5, and the asker member 2.
const HOSPITAL: &str = "hospital-5";

const DIABETES: [&str; 2] = ["diagnosis E10-E14", "HbA1c >= 6.5 %"];

fn subject(patient: &str) -> Subject {
    Subject::new(patient, &[3; 32])
}

fn holder() -> Holder {
    Holder::new(&[2; 32])
}

fn bytes<const MIN: usize, const MAX: usize>(bytes: impl Into<Vec<u8>>) -> OpaqueBytes<MIN, MAX> {
    OpaqueBytes::new(bytes.into()).unwrap()
}

fn terms(patient: &str, conditions: &[&str], until_ms: u64) -> OfferTerms {
    let conditions = conditions.iter().map(|it| id::BoundedText::new(*it).unwrap());
    OfferTerms {
        hospital: organisation(HOSPITAL),
        purpose: Purpose::HealthResearch,
        question: BoundedList::new(conditions.collect()).unwrap(),
        subject: bytes(subject(patient).commitment()),
        until_ms,
    }
}

/// An example of each action.
pub fn examples() -> [Action; 4] {
    [
        CredentialPublishKey { version: 1, key: bytes([0x60; 192]) }.into(),
        CredentialRevoke { version: 2, revocation: bytes([0x61; 80]) }.into(),
        ProofOffer { terms: terms("P1", &DIABETES, 1_767_312_000_000) }.into(),
        ProofVerify { offer: Digest([0x62; 32]), key_version: 2, proof: bytes([0x63; 9]) }.into(),
    ]
}

/// A chain on which the hospital has a key, and has signed the records of the patient `P1`.
struct Scene {
    chain: Chain,
    issuer: Issuer,
    credentials: Credentials,
    revoked: Vec<medveil_facts::Revocation>,
}

impl Scene {
    fn new() -> Self {
        let mut chain = Chain::under_rules_2();
        let issuer = Issuer::new(&[1; 32], key_context(chain.id, organisation(HOSPITAL), 1));
        let publish = CredentialPublishKey { version: 1, key: bytes(issuer.key().encode()) };
        chain.apply_action(&key(5), publish);
        let records = [
            Record::diagnosis("E11.900", Day::UNKNOWN).unwrap(),
            Record::result("HbA1c", "%", "7.9", Day::UNKNOWN).unwrap(),
        ];
        let credentials = issuer.issue(&holder().request(), "P1", "P1", &records, &[]).unwrap();
        Scene { chain, issuer, credentials, revoked: Vec::new() }
    }

    /// Makes an offer that lasts for 20 blocks.
    fn offer(&mut self, asker: u8, patient: &str, conditions: &[&str]) -> Digest {
        let terms = terms(patient, conditions, self.chain.next_block().time_ms + 20_000);
        self.chain.apply_action(&key(asker), ProofOffer { terms });
        self.chain.events.last().unwrap().transaction.unwrap()
    }

    fn key(&self) -> Versioned<CredentialKey> {
        self.chain.latest(&organisation(HOSPITAL)).unwrap()
    }

    /// The proof of `P1` for an offer, as the wallet would make it on the chain `chain`.
    fn prove_on(&self, chain: ChainId, id: Digest) -> Result<ProofVerify, ProveError> {
        let (offer, key) = (self.chain.latest::<Offer>(&id).unwrap().value, self.key());
        let question = offer.terms.read_question().unwrap();
        let issuer = key.value.open(self.chain.id, organisation(HOSPITAL)).unwrap();
        let claim = offer.claim(chain, id, &question, &issuer);
        let proof =
            claim.prove(&holder(), &self.credentials, &subject("P1"), &self.revoked, &[4; 32])?;
        Ok(ProofVerify { offer: id, key_version: key.version, proof: bytes(proof) })
    }

    fn prove(&self, id: Digest) -> Result<ProofVerify, ProveError> {
        self.prove_on(self.chain.id, id)
    }

    fn revoke(&mut self, patient: &str) {
        let revocation = self.issuer.revoke(patient, &self.revoked).unwrap();
        let revoke =
            CredentialRevoke { version: self.key().version + 1, revocation: bytes(revocation) };
        self.chain.apply_action(&key(5), revoke);
        self.revoked.push(revocation);
    }

    /// Hands in a proof that the nodes check. Returns whether they accepted it.
    fn is_accepted(&mut self, asker: u8, proof: ProofVerify) -> bool {
        let offer = proof.offer;
        self.chain.apply_action(&key(asker), proof);
        let is_proven = self.chain.latest::<Offer>(&offer).unwrap().value.proven.is_some();
        let kind = if is_proven { "proof.accepted" } else { "proof.rejected" };
        assert_eq!(self.chain.last_kinds(1), [kind]);
        is_proven
    }
}

#[test]
fn a_proof_is_accepted_once_and_from_its_asker_alone() {
    let mut scene = Scene::new();
    let offer = scene.offer(2, "P1", &DIABETES);
    let proof = scene.prove(offer).unwrap();
    assert_eq!(scene.chain.refused(&key(3), proof.clone()).name, "proof.not_yours");
    assert!(scene.is_accepted(2, proof.clone()));
    assert_eq!(scene.chain.refused(&key(2), proof.clone()).name, "proof.answered");
    let unknown = ProofVerify { offer: Digest([7; 32]), ..proof };
    assert_eq!(scene.chain.refused(&key(2), unknown).name, "proof.unknown");
}

#[test]
fn a_proof_cannot_be_replayed_for_another_offer_asker_patient_question_or_chain() {
    let mut scene = Scene::new();
    let first = scene.offer(2, "P1", &DIABETES);
    let proof = scene.prove(first).unwrap();
    let replays = [
        (2, "P1", DIABETES),
        (3, "P1", DIABETES),
        (2, "P2", DIABETES),
        (2, "P1", [DIABETES[0], "HbA1c >= 9 %"]),
        (2, "P1", ["diagnosis I10-I14", DIABETES[1]]),
    ];
    let is_accepted = |(asker, patient, conditions): &&(u8, &str, [&str; 2])| {
        let offer = scene.offer(*asker, patient, conditions);
        scene.is_accepted(*asker, ProofVerify { offer, ..proof.clone() })
    };
    let accepted = replays.iter().filter(is_accepted).count();
    println!("replay: {accepted} of {} are accepted", replays.len());
    assert_eq!(accepted, 0);
    let elsewhere = scene.prove_on(ChainId([7; 32]), first).unwrap();
    assert!(!scene.is_accepted(2, elsewhere));
}

#[test]
fn changed_bytes_are_rejected_and_leave_the_offer_open() {
    let mut scene = Scene::new();
    let offer = scene.offer(2, "P1", &DIABETES);
    let proof = scene.prove(offer).unwrap();
    let good = proof.proof.as_ref();
    let flipped = [0, 100, 400, good.len() - 1].map(|at| {
        let mut changed = good.to_vec();
        changed[at] ^= 0x20;
        changed
    });
    for bad in flipped.into_iter().chain([vec![0], vec![0xff; good.len()], good[1..].to_vec()]) {
        assert!(!scene.is_accepted(2, ProofVerify { proof: bytes(bad), ..proof.clone() }));
    }
    assert!(scene.is_accepted(2, proof));
}

#[test]
fn a_proof_after_the_end_of_its_offer_is_refused() {
    let mut scene = Scene::new();
    let offer = scene.offer(2, "P1", &DIABETES);
    let proof = scene.prove(offer).unwrap();
    (0..19).for_each(|_| drop(scene.chain.block(&[])));
    assert_eq!(scene.chain.refused(&key(2), proof).name, "proof.expired");
}

#[test]
fn a_revocation_ends_a_proof_that_was_made_before_it() {
    let mut scene = Scene::new();
    let offer = scene.offer(2, "P1", &DIABETES);
    let proof = scene.prove(offer).unwrap();
    scene.revoke("P1");
    assert_eq!(scene.chain.refused(&key(2), proof.clone()).name, "proof.outdated");
    assert!(!scene.is_accepted(2, ProofVerify { key_version: 2, ..proof.clone() }));
    assert_eq!(scene.prove(offer), Err(ProveError::Revoked));

    // The same key, published again, does not bring the credentials back.
    let again = CredentialPublishKey { version: 3, key: scene.key().value.key };
    scene.chain.apply_action(&key(5), again);
    assert!(!scene.is_accepted(2, ProofVerify { key_version: 3, ..proof }));
}

#[test]
fn an_everyday_key_revokes_no_credential() {
    let Scene { mut chain, issuer, .. } = Scene::new();
    let both = [(key(5).public(), KeyUse::Master), (key(41).public(), KeyUse::Everyday)];
    let (account, keys) = (chain.account(&key(5)), KeySet::new(both.into()).unwrap());
    chain.apply_action(&key(5), AccountSetKeys { account, keys });
    let revocation = bytes(issuer.revoke("P1", &[]).unwrap());
    let body = chain.body(&key(5), CredentialRevoke { version: 2, revocation });
    let revoke = chain.verified(Body { signer: key(41).public(), ..body }.sign(&key(41)));
    let outcome = chain.block(&[revoke]).receipts[0].outcome.clone();
    assert!(matches!(outcome, Outcome::Refused(reason) if reason.name == "authority.key"));
}

#[test]
fn other_wallets_outlast_revocations_which_are_kept_in_pages() {
    let mut scene = Scene::new();
    (0..PAGE + 2).for_each(|_| scene.revoke("P2"));
    assert_eq!(scene.key().value.revocations(), scene.revoked[PAGE..]);
    let offer = scene.offer(2, "P1", &DIABETES);
    assert!(scene.is_accepted(2, scene.prove(offer).unwrap()));
}

#[test]
fn the_credentials_of_a_frozen_or_suspended_hospital_do_not_count() {
    let mut scene = Scene::new();
    let offer = scene.offer(2, "P1", &DIABETES);
    let (proof, hospital) = (scene.prove(offer).unwrap(), organisation(HOSPITAL));
    let object = ObjectRef::organisation(hospital);
    scene.chain.enact(Freeze { object, grounds: grounds() });
    assert_eq!(scene.chain.refused(&key(2), proof.clone()).name, "authority.organisation_frozen");
    scene.chain.enact(SuspendOrganisation { organisation: hospital, grounds: grounds() });
    assert_eq!(scene.chain.refused(&key(2), proof).name, "organisation.status");
}

#[test]
fn a_block_checks_a_bounded_number_of_proofs_however_false_they_are() {
    let mut scene = Scene::new();
    let offers = [1, 2, 3, 4, 6].map(|asker| (asker, scene.offer(asker, "P1", &DIABETES)));
    let (chain, mut transactions) = (&mut scene.chain, Vec::new());
    for (asker, offer) in offers {
        let body =
            chain.body(&key(asker), ProofVerify { offer, key_version: 1, proof: bytes([0]) });
        let bodies = (0..3).map(|more| Body { nonce: body.nonce + more, ..body.clone() });
        transactions.extend(bodies.map(|body| chain.verified(body.sign(&key(asker)))));
    }
    let checked = |receipt: &Receipt| match &receipt.outcome {
        Outcome::Applied => 'x',
        Outcome::Refused(reason) if reason.name == "proof.busy" => '-',
        Outcome::Refused(_) => '?',
    };
    let receipts = chain.block(&transactions).receipts;
    assert_eq!(receipts.iter().map(checked).collect::<String>(), "xx-xx-xx-xx----");
    assert!(scene.is_accepted(6, scene.prove(offers[4].1).unwrap()));
}

#[test]
fn keys_and_revocations_must_be_points_and_follow_each_other() {
    let Scene { mut chain, issuer, .. } = Scene::new();
    let publish = |version| CredentialPublishKey { version, key: bytes(issuer.key().encode()) };
    let revocation = issuer.revoke("P1", &[]).unwrap();
    let revoke = |version| CredentialRevoke { version, revocation: bytes(revocation) };
    let [bad_key, bad_revocation, ..] = examples();
    assert_eq!(chain.refused(&key(5), bad_key).name, "credential.malformed");
    assert_eq!(chain.refused(&key(5), bad_revocation).name, "credential.malformed");
    assert_eq!(chain.refused(&key(5), publish(1)).name, "credential.version");
    assert_eq!(chain.refused(&key(5), revoke(3)).name, "credential.version");
    assert_eq!(chain.refused(&key(4), revoke(2)).name, "credential.no_key");
    assert_eq!(chain.refused(&key(6), publish(1)).name, "authority.role");
}

#[test]
fn an_offer_needs_a_question_a_subject_a_short_term_and_a_hospital_with_a_key() {
    let mut chain = Scene::new().chain;
    let now_ms = chain.next_block().time_ms;
    let good = terms("P1", &DIABETES, now_ms + 60_000);
    for (terms, name) in [
        (terms("P1", &["has diabetes"], good.until_ms), "proof.malformed"),
        (terms("P1", &["HbA1c>=6.5%"], good.until_ms), "proof.malformed"),
        (OfferTerms { subject: bytes([0; 48]), ..good.clone() }, "proof.malformed"),
        (OfferTerms { until_ms: now_ms, ..good.clone() }, "proof.term"),
        (OfferTerms { until_ms: good.until_ms + MAX_TERM_MS, ..good.clone() }, "proof.term"),
        (OfferTerms { hospital: organisation("hospital-1"), ..good }, "credential.no_key"),
    ] {
        assert_eq!(chain.refused(&key(2), ProofOffer { terms }).name, name);
    }
}
