//! Honest proofs, and the attacks on them. An attacker here does not use the holder's checks: it
//! computes a proof from whatever it has, and the verifier must refuse.

use crate::credential::BASES;
use crate::curve::{Scalar, hash, point_bytes, scalar_bytes};
use crate::revocation::updated;
use crate::*;

const DIABETES: [&str; 2] = ["diagnosis E10-E14", "HbA1c >= 6.5 %"];

fn hospital() -> Issuer {
    Issuer::new(&[1; 32], [2; 32])
}

fn records(code: &str, value: &str) -> [Record; 2] {
    let day = Day::new(2026, 6, 1).unwrap();
    [Record::diagnosis(code, day).unwrap(), Record::result("hba1c", "%", value, day).unwrap()]
}

struct Wallet {
    holder: Holder,
    credentials: Credentials,
}

fn wallet(number: u8, code: &str, value: &str, revoked: &[Revocation]) -> Wallet {
    let (holder, name) = (Holder::new(&[number; 32]), format!("P{number}"));
    let credentials =
        hospital().issue(&holder.request(), &name, &name, &records(code, value), revoked).unwrap();
    Wallet { holder, credentials: Credentials::decode(&credentials.encode()).unwrap() }
}

struct Asked {
    question: Question,
    subject: Subject,
    key: IssuerKey,
    revoked: Vec<Revocation>,
}

fn asked(patient: &str, conditions: &[&str]) -> Asked {
    Asked {
        question: Question::parse(conditions.iter().copied()).unwrap(),
        subject: Subject::new(patient, &[3; 32]),
        key: hospital().key(),
        revoked: Vec::new(),
    }
}

impl Asked {
    fn claim(&self) -> Claim<'_> {
        Claim {
            context: [4; 32],
            question: &self.question,
            subject: self.subject.commitment(),
            key: &self.key,
            accumulator: accumulator(&self.key, self.revoked.last()),
        }
    }

    fn prove(&self, wallet: &Wallet) -> Result<Vec<u8>, ProveError> {
        let Wallet { holder, credentials } = wallet;
        self.claim().prove(holder, credentials, &self.subject, &self.revoked, &[5; 32])
    }

    /// Whether the verifier accepts what the wallet computes without its own checks.
    fn can_be_forced(&self, Wallet { holder, credentials }: &Wallet) -> bool {
        let proof = self.claim().prove_unchecked(holder, credentials, &self.subject, &[5; 32]);
        self.claim().verify(&proof.unwrap())
    }

    fn revoke(&mut self, patient: &str) {
        self.revoked.push(hospital().revoke(patient, &self.revoked).unwrap());
    }
}

#[test]
fn a_proof_holds_up_to_the_ends_of_what_is_asked() {
    for (code, value) in [("E10", "6.5"), ("e119", "6.50001"), ("E14.ZZZx001", "99999999.999")] {
        let (asked, wallet) = (asked("P1", &DIABETES), wallet(1, code, value, &[]));
        assert!(asked.claim().verify(&asked.prove(&wallet).unwrap()));
        assert!(asked.can_be_forced(&wallet), "the attackers of the other tests can succeed");
    }
}

#[test]
fn a_value_on_the_wrong_side_cannot_be_proven() {
    for (condition, good, bad) in [
        ("HbA1c >= 6.5 %", "6.5", "6.49999"),
        ("HbA1c > 6.5 %", "6.50001", "6.5"),
        ("HbA1c <= 6.5 %", "6.5", "6.50001"),
        ("HbA1c < -2 %", "-2.00001", "-2"),
    ] {
        let asked = asked("P1", &[DIABETES[0], condition]);
        assert!(asked.prove(&wallet(1, "E11.9", good, &[])).is_ok(), "{condition}");
        let wallet = wallet(1, "E11.9", bad, &[]);
        assert_eq!(asked.prove(&wallet), Err(ProveError::NotMet(2)));
        assert!(!asked.can_be_forced(&wallet), "{condition}");
    }
}

#[test]
fn another_code_cannot_be_proven() {
    let asked = asked("P1", &["diagnosis E10-E14, O24.4", DIABETES[1]]);
    assert!(asked.prove(&wallet(1, "O24.400", "7", &[])).is_ok());
    for code in ["E09.ZZZ", "E15", "I10", "O24", "O24.5"] {
        let wallet = wallet(1, code, "7", &[]);
        assert_eq!(asked.prove(&wallet), Err(ProveError::NotMet(1)));
        assert!(!asked.can_be_forced(&wallet));
    }
}

#[test]
fn an_older_record_another_test_or_another_unit_cannot_be_proven() {
    let wallet = wallet(1, "E11.9", "48", &[]);
    assert!(asked("P1", &["HbA1c >= 6.5 % since 2026-06-01"]).prove(&wallet).is_ok());
    for condition in ["HbA1c >= 6.5 % since 2026-06-02", "glucose >= 7 %", "HbA1c >= 48 mmol/mol"] {
        assert!(!asked("P1", &[DIABETES[0], condition]).can_be_forced(&wallet), "{condition}");
    }
}

#[test]
fn a_record_that_the_wallet_has_changed_cannot_be_proven() {
    let mut wallet = wallet(1, "E11.9", "5.1", &[]);
    wallet.credentials.signed[1].record = records("E11.9", "7")[1];
    assert!(!asked("P1", &DIABETES).can_be_forced(&wallet));
}

#[test]
fn a_patient_cannot_lend_credentials_even_with_the_wallets_key() {
    let (asked, mut lender) = (asked("P2", &DIABETES), wallet(1, "E11.9", "7", &[]));
    assert_eq!(asked.prove(&lender), Err(ProveError::OtherPatient));
    assert!(!asked.can_be_forced(&lender));
    lender.credentials.name = asked.subject.name.clone();
    assert!(!asked.can_be_forced(&lender));
}

#[test]
fn two_patients_cannot_pool_their_records() {
    let (mut first, second) = (wallet(1, "E11.9", "5", &[]), wallet(2, "I10", "7", &[]));
    first.credentials.signed[1] = second.credentials.signed[1].clone();
    assert!(!asked("P1", &DIABETES).can_be_forced(&first));
}

#[test]
fn stolen_credentials_prove_nothing_without_the_wallets_key() {
    let thief = Wallet { holder: Holder::new(&[9; 32]), ..wallet(1, "E11.9", "7", &[]) };
    assert_eq!(asked("P1", &DIABETES).prove(&thief), Err(ProveError::OtherWallet));
}

#[test]
fn a_request_that_would_shift_the_values_is_refused() {
    let holder = Holder::new(&[1; 32]);
    let mut request = holder.request();
    let shifted = holder.point() + &(BASES.number * &Scalar::from(4000));
    request[..POINT_BYTES].copy_from_slice(&point_bytes(&shifted));
    let issued = hospital().issue(&request, "P1", "P1", &records("E11", "5"), &[]);
    assert_eq!(issued.err(), Some(IssueError::Request));
}

#[test]
fn a_proof_holds_for_no_other_claim() {
    let asked = asked("P1", &DIABETES);
    let (claim, proof) = (asked.claim(), asked.prove(&wallet(1, "E11.9", "7", &[])).unwrap());
    let weaker = Question::parse([DIABETES[0], "HbA1c >= 6.4 %"]).unwrap();
    let copied = IssuerKey::decode(&asked.key.encode(), [9; 32]).unwrap();
    for other in [
        Claim { context: [9; 32], ..claim },
        Claim { question: &weaker, ..claim },
        Claim { subject: Subject::new("P1", &[9; 32]).commitment(), ..claim },
        Claim { key: &copied, ..claim },
        Claim { accumulator: copied.first_accumulator(), ..claim },
    ] {
        assert!(!other.verify(&proof));
    }
}

#[test]
fn revoked_credentials_prove_nothing_while_others_and_new_ones_do() {
    let mut asked = asked("P1", &DIABETES);
    let mut first = wallet(1, "E11.9", "7", &[]);
    asked.revoke("P2");
    asked.revoke("P3");
    assert!(asked.prove(&first).is_ok());
    asked.revoke("P1");
    assert_eq!(asked.prove(&first), Err(ProveError::Revoked));
    let Credentials { witness, serial, .. } = &mut first.credentials;
    *witness = updated(*witness, serial, &asked.revoked[..2]).unwrap();
    assert!(!asked.can_be_forced(&first));

    // Another patient's serial has a witness, but is not the one that was signed.
    let live = wallet(4, "I10", "5", &asked.revoked).credentials;
    (first.credentials.serial, first.credentials.witness) = (live.serial, live.witness);
    assert!(!asked.can_be_forced(&first));
    assert!(asked.prove(&wallet(1, "E11.9", "7", &asked.revoked)).is_ok());
}

#[test]
fn a_hospital_gives_no_witness_against_a_list_that_was_changed() {
    let issuer = Issuer::new(&[1; 32], [2; 32]);
    let first = issuer.revoke("P1", &[]).unwrap();
    let second = issuer.revoke("P2", &[first]).unwrap();
    assert!(issuer.revoke("P1", &[first, second]).is_ok());
    for changed in [&[second][..], &[second, first], &[second, second]] {
        assert_eq!(issuer.revoke("P1", changed), Err(IssueError::Revocations));
    }
}

#[test]
fn a_change_in_any_value_of_a_proof_is_noticed() {
    let asked = asked("P1", &["diagnosis E11.90"]);
    let (claim, proof) = (asked.claim(), asked.prove(&wallet(1, "E11.90", "7", &[])).unwrap());
    // Points and scalars begin at multiples of 16 bytes. The bit 0x20 of a point is its sign.
    for at in (0..proof.len()).step_by(16) {
        let mut changed = proof.clone();
        changed[at] ^= 0x20;
        assert!(!claim.verify(&changed), "byte {at}");
    }
    for length in [0, 1, 240, proof.len() - 1, proof.len() + 1, proof.len() + 32] {
        let mut changed = proof.clone();
        changed.resize(length, 0);
        assert!(!claim.verify(&changed), "{length} bytes");
    }
    let mut zeros = proof.clone();
    zeros[7 * POINT_BYTES..].fill(0);
    assert!(!claim.verify(&zeros));
}

#[test]
fn the_identity_and_points_outside_the_subgroup_are_no_points() {
    let with = |first: u8, last: u8| [&[first][..], &[0; 46], &[last]].concat();
    // 4³ + 4 is a square, so the curve has a point with x = 4. Its order is not the group's.
    assert!(!is_point(&with(0xc0, 0)) && !is_point(&with(0x80, 4)) && !is_point(&[0xff; 48]));
    let identity = [&[0xc0][..], &[0; 95]].concat();
    assert!(IssuerKey::decode(&identity.repeat(2), [0; 32]).is_none());
    assert!(!is_revocation(&[[0xff; 32].as_slice(), &point_bytes(&BASES.day)].concat()));
}

#[test]
fn two_proofs_of_one_wallet_share_no_bytes_and_all_answers_are_equally_long() {
    let (asked, first) = (asked("P1", &DIABETES), wallet(1, "E10", "6.5", &[]));
    let proof = asked.prove(&first).unwrap();
    let other = Claim { context: [9; 32], ..asked.claim() };
    let again = other.prove(&first.holder, &first.credentials, &asked.subject, &[], &[5; 32]);
    let seen = [again.unwrap(), first.credentials.encode(), first.holder.request().into()].concat();
    assert!(proof.chunks(8).all(|part| !seen.windows(8).any(|it| it == part)));
    assert_eq!(asked.prove(&wallet(1, "E14.9", "15", &[])).unwrap().len(), proof.len());
}

#[test]
fn the_largest_question_fits_the_limits() {
    let widest = format!("diagnosis A00-Z9Z{} since 1900-01-01", ",E11".repeat(11));
    let asked = asked("P1", &[widest.as_str(); MAX_CONDITIONS]);
    assert!(asked.prove(&wallet(1, "E11.9", "7", &[])).unwrap().len() <= MAX_PROOF_BYTES);
}

#[test]
fn conditions_are_read_as_people_write_them_and_faults_are_named() {
    for (written, kept) in [
        ("diagnosis  e10 - e14，O24.4", "diagnosis E10-E14,O24.4"),
        ("糖化血红蛋白≥6.5% since 2026-6-1", "糖化血红蛋白 >= 6.5 % since 2026-06-01"),
        ("INR<2", "INR < 2"),
        ("platelets <= 100 10^9/L", "platelets <= 100 10^9/L"),
    ] {
        assert_eq!(Condition::parse(written).unwrap().to_string(), kept);
        assert_eq!(Condition::parse(kept), Condition::parse(written));
    }
    for (written, fault) in [
        ("", QuestionError::Form),
        ("6 < HbA1c < 7", QuestionError::Form),
        ("Hb\u{202e}A1c > 7", QuestionError::Form),
        ("diagnosis E14-E10", QuestionError::Codes),
        ("diagnosis 糖尿病", QuestionError::Codes),
        ("diagnosis E11.9001", QuestionError::Codes),
        ("HbA1c >= 6,5 %", QuestionError::Threshold),
        ("HbA1c >= 6.5001", QuestionError::Threshold),
        ("HbA1c >= 123456789", QuestionError::Threshold),
        ("HbA1c >= 6.5 since 2026-02-29", QuestionError::Since),
    ] {
        assert_eq!(Condition::parse(written), Err(fault), "{written}");
    }
    assert_eq!(Question::parse(["INR < 2"; 5]), Err(QuestionError::Count));
}

/// Old blocks hold proofs, so neither this crate nor its library may ever compute other bytes.
#[test]
fn the_bytes_of_a_proof_never_change() {
    let proof = asked("P1", &DIABETES).prove(&wallet(1, "E11.9", "7", &[])).unwrap();
    assert_eq!(
        (proof.len(), hex::encode(scalar_bytes(&hash("pin", &[&proof])))),
        (3520, "655079d86480a21a8eee1cd48eac7d11e451ba4ee78a234edda2de9e7afa13d5".into())
    );
}
