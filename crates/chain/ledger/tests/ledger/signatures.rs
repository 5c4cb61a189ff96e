//! Tests of TX-4 and TX-6: signatures.

use std::collections::BTreeMap;

use crypto_bigint::modular::{FixedMontyForm, FixedMontyParams};
use crypto_bigint::{Odd, U2048};
use medveil_ledger::action::{AccountCreate, AuditNotarise, GovernancePropose};
use medveil_ledger::measure::{ChangeOrigins, ChangeParameters};
use medveil_ledger::role::Capacity;
use medveil_ledger::signature::{Assertion, RsaAssertion, rsa, webauthn};
use medveil_ledger::state::parameters::Parameter;
use medveil_ledger::state::trail::{Reason, Step};
use medveil_ledger::*;
use p256::ecdsa::signature::Signer as _;
use proptest::prelude::*;
use sha2::{Digest as _, Sha256};

use crate::common::{Chain, key};

fn note(number: u8) -> AuditNotarise {
    AuditNotarise {
        object: ObjectRef::external(Digest([number; 32])),
        step: Step::Capture,
        reason: Reason::Treatment,
        details: Digest([2; 32]),
    }
}

/// A passkey, as a browser uses it.
struct Passkey(p256::ecdsa::SigningKey);

impl Passkey {
    fn new() -> Self {
        Passkey(p256::ecdsa::SigningKey::from_slice(&[33; 32]).unwrap())
    }

    fn public(&self) -> PublicKey {
        PublicKey::WebAuthn(
            self.0.verifying_key().to_sec1_point(true).as_bytes().try_into().unwrap(),
        )
    }

    fn sign(&self, body: Body) -> Transaction {
        use base64::Engine as _;
        let challenge = base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(body.digest().0);
        let client = format!(
            r#"{{"type":"webauthn.get","challenge":"{challenge}","origin":"https://wallet.example.cn","crossOrigin":false}}"#
        );
        let mut authenticator_data = Sha256::digest("wallet.example.cn").to_vec();
        authenticator_data.extend([0x1d, 0, 0, 0, 7]);
        let message = [authenticator_data.clone(), Sha256::digest(&client).to_vec()].concat();
        let signature: p256::ecdsa::Signature = self.0.sign(&message);
        let signature = webauthn::from_der(signature.to_der().as_bytes()).unwrap();
        let assertion =
            Assertion { authenticator_data, client_data_json: client.into(), signature };
        Transaction::new(body, Signature::WebAuthn(Box::new(assertion))).unwrap()
    }
}

/// Transactions of all three suites. Each is the first of its account.
fn mixed(count: u8) -> (Chain, Vec<Transaction>) {
    let mut chain = Chain::new();
    let (sm2, passkey) = (SigningKey::sm2([5; 32]).unwrap(), Passkey::new());
    for key in [sm2.public(), passkey.public()] {
        chain.apply_action(&key_of(1), AccountCreate { key, capacity: Capacity::Staff });
    }
    let transactions = (0..count)
        .map(|number| match number % 5 {
            0 => chain.body(&sm2, note(number)).sign(&sm2),
            1 => {
                let account = AccountId::derive(chain.id, &passkey.public());
                let body = chain.body(&sm2, note(number));
                passkey.sign(Body { account, signer: passkey.public(), ..body })
            }
            _ => chain.body(&key(number % 7 + 1), note(number)).sign(&key(number % 7 + 1)),
        })
        .collect();
    (chain, transactions)
}

fn key_of(number: u8) -> SigningKey {
    key(number)
}

#[test]
fn all_suites_act_on_one_chain() {
    let (mut chain, transactions) = mixed(3);
    let transactions: Vec<Verified> =
        transactions.into_iter().map(|tx| chain.verified(tx)).collect();
    let outcome = chain.block(&transactions);
    assert!(outcome.receipts.iter().all(|receipt| receipt.outcome == Outcome::Applied));
}

#[test]
fn a_passkey_s_assertion_is_for_one_transaction() {
    let (chain, transactions) = mixed(2);
    let passkey = &transactions[1];
    let party = &chain.genesis.relying_party;
    assert_eq!(signature::verify(party, passkey), Ok(()));
    let other = Body { nonce: 1, ..passkey.body().clone() };
    let moved = Transaction::new(other, passkey.signature().clone()).unwrap();
    assert_eq!(signature::verify(party, &moved).unwrap_err().name(), "signature.challenge");
    let other = "other.example.cn".to_owned();
    let elsewhere = RelyingParty { origins: vec![format!("https://{other}")], id: other };
    assert_eq!(signature::verify(&elsewhere, passkey).unwrap_err().name(), "signature.origin");
}

#[test]
fn key_and_signature_are_of_one_suite() {
    let (_, transactions) = mixed(3);
    let [sm2, _, ed25519] = &transactions[..] else { panic!() };
    let error = Transaction::new(sm2.body().clone(), ed25519.signature().clone()).unwrap_err();
    assert_eq!(error.name(), "encoding.suite_mismatch");
    // Such a transaction cannot be decoded either.
    let mut bytes = sm2.encode();
    let at = bytes.len() - 65;
    assert_eq!(bytes[at], 1);
    bytes[at] = 0;
    assert_eq!(Transaction::decode(&bytes).unwrap_err().name(), "encoding.suite_mismatch");
}

/// A passkey of Windows Hello, with the key of vectors/rsa-2048.
struct RsaPasskey {
    modulus: U2048,
    secret: U2048,
}

impl RsaPasskey {
    fn new() -> Self {
        let lines = include_str!("../../vectors/rsa-2048/key.txt").lines();
        let [modulus, secret, _] = lines.map(U2048::from_be_hex).collect::<Vec<_>>()[..] else {
            panic!()
        };
        RsaPasskey { modulus, secret }
    }

    fn modulus(&self) -> [u8; 256] {
        self.modulus.to_be_bytes().into()
    }

    fn public(&self) -> PublicKey {
        PublicKey::WebAuthnRsa(rsa::key(&self.modulus()))
    }

    fn sign(&self, body: Body, origin: &str) -> Transaction {
        let (authenticator_data, client_data_json, message) = asserted(&body, origin);
        let digest_info = hex::decode("3031300d060960864801650304020105000420").unwrap();
        let tail = [&digest_info[..], &Sha256::digest(&message)].concat();
        let padded = [&[0, 1][..], &vec![0xff; 256 - 3 - tail.len()], &[0], &tail].concat();
        let parameters = FixedMontyParams::new_vartime(Odd::new(self.modulus).unwrap());
        let signature =
            FixedMontyForm::new(&U2048::from_be_slice(&padded), &parameters).pow(&self.secret);
        let signature = signature.retrieve().to_be_bytes().into();
        let assertion = RsaAssertion {
            authenticator_data,
            client_data_json,
            modulus: self.modulus(),
            signature,
        };
        Transaction::new(body, Signature::WebAuthnRsa(Box::new(assertion))).unwrap()
    }
}

/// The authenticator data, the client data, and the message to be signed.
fn asserted(body: &Body, origin: &str) -> (Vec<u8>, Vec<u8>, Vec<u8>) {
    use base64::Engine as _;
    let challenge = base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(body.digest().0);
    let client =
        format!(r#"{{"type":"webauthn.get","challenge":"{challenge}","origin":"{origin}"}}"#);
    let mut authenticator_data = Sha256::digest("wallet.example.cn").to_vec();
    authenticator_data.extend([0x05, 0, 0, 0, 0]);
    let message = [authenticator_data.clone(), Sha256::digest(&client).to_vec()].concat();
    (authenticator_data, client.into(), message)
}

#[test]
fn passkeys_of_rsa_sign_once_members_allow_them() {
    let mut chain = Chain::new();
    let passkey = RsaPasskey::new();
    let create = AccountCreate { key: passkey.public(), capacity: Capacity::Staff };
    // Before the vote, no block may contain such a key, as on chains that are older than this rule.
    let early = chain.transaction(&key(1), create.clone());
    let fault = admissible(chain.id, chain.height + 1, &early, &chain.state).unwrap_err();
    assert_eq!(fault, AdmissionError::Inadmissible(Inadmissible::RsaPasskey {}));
    assert_eq!(Inadmissible::RsaPasskey {}.name(), "transaction.rsa_passkey");

    chain.enact(ChangeParameters { changes: BTreeMap::from([(Parameter::RsaPasskeys, 1)]) });
    chain.apply_action(&key(1), create);
    let account = AccountId::derive(chain.id, &passkey.public());
    let body = Body { account, signer: passkey.public(), nonce: 0, ..chain.body(&key(1), note(1)) };
    let transaction = passkey.sign(body.clone(), "https://wallet.example.cn");
    assert_eq!(Transaction::decode(&transaction.encode()), Ok(transaction.clone()));
    let verified = chain.verified(transaction.clone());
    let outcome = chain.block(&[verified]);
    assert_eq!(outcome.receipts[0].outcome, Outcome::Applied);

    // A signature of another key, and one for another transaction.
    let party = &chain.genesis.relying_party;
    let other = Body { signer: PublicKey::WebAuthnRsa([1; 32]), ..body.clone() };
    let stolen = passkey.sign(other, "https://wallet.example.cn");
    assert_eq!(signature::verify(party, &stolen).unwrap_err().name(), "signature.invalid");
    let moved =
        Transaction::new(Body { nonce: 1, ..body }, transaction.signature().clone()).unwrap();
    assert_eq!(signature::verify(party, &moved).unwrap_err().name(), "signature.challenge");
}

#[test]
fn passkeys_are_used_in_apps_once_members_allow_them() {
    let app = format!("android:apk-key-hash:{}", "x".repeat(43));
    let mut chain = Chain::new();
    let passkey = Passkey::new();
    chain.apply_action(&key(1), AccountCreate { key: passkey.public(), capacity: Capacity::Staff });
    let account = AccountId::derive(chain.id, &passkey.public());
    let sign = |chain: &Chain, origin: &str| {
        let body =
            Body { account, signer: passkey.public(), nonce: 0, ..chain.body(&key(1), note(1)) };
        let (authenticator_data, client_data_json, message) = asserted(&body, origin);
        let signature: p256::ecdsa::Signature = passkey.0.sign(&message);
        let signature = webauthn::from_der(signature.to_der().as_bytes()).unwrap();
        let assertion = Assertion { authenticator_data, client_data_json, signature };
        Transaction::new(body, Signature::WebAuthn(Box::new(assertion))).unwrap()
    };
    let admitted = |chain: &Chain, origin: &str| {
        let transaction = chain.verified(sign(chain, origin));
        admissible(chain.id, chain.height + 1, &transaction, &chain.state)
    };
    let allowed =
        |allowed| Err(AdmissionError::Inadmissible(Inadmissible::PasskeyOrigin { allowed }));
    assert_eq!(admitted(&chain, &app), allowed(1));
    assert_eq!(Inadmissible::PasskeyOrigin { allowed: 1 }.name(), "transaction.passkey_origin");

    let origins = |origins: &[&str]| ChangeOrigins {
        origins: origins.iter().map(|origin| origin.parse().unwrap()).collect(),
    };
    chain.enact(origins(&[&app, "https://new.wallet.example.cn"]));
    for origin in [&app, "https://new.wallet.example.cn", "https://wallet.example.cn"] {
        assert_eq!(admitted(&chain, origin), Ok(()), "{origin}");
    }
    assert_eq!(admitted(&chain, "https://other.wallet.example.cn"), allowed(3));

    let refused = |chain: &mut Chain, measure: ChangeOrigins| {
        chain.refused(&key(1), GovernancePropose { measure: measure.into() }).name.into_owned()
    };
    assert_eq!(
        refused(&mut chain, origins(&[&app, "https://new.wallet.example.cn"])),
        "origins.no_change"
    );
    assert_eq!(refused(&mut chain, origins(&["https://elsewhere.example"])), "origins.foreign");
    let many: Vec<String> =
        (0..17).map(|number| format!("https://w{number}.wallet.example.cn")).collect();
    let many: Vec<&str> = many.iter().map(String::as_str).collect();
    assert_eq!(refused(&mut chain, origins(&many)), "origins.too_many");
    chain.enact(origins(&[]));
    assert_eq!(admitted(&chain, &app), allowed(1));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    /// For each transaction, a batch gives the same result as a single check, whichever signatures
    /// are bad.
    #[test]
    fn batches_and_single_checks_agree(bad in proptest::collection::vec(any::<bool>(), 24)) {
        let (chain, transactions) = mixed(24);
        let party = &chain.genesis.relying_party;
        let transactions: Vec<Transaction> = transactions
            .into_iter()
            .zip(&bad)
            .map(|(transaction, bad)| {
                let body = transaction.body().clone();
                let body = if *bad { Body { expires: body.expires + 1, ..body } } else { body };
                Transaction::new(body, transaction.signature().clone()).unwrap()
            })
            .collect();
        let batch = verify_signatures(party, &transactions);
        for ((transaction, result), bad) in transactions.iter().zip(&batch).zip(&bad) {
            prop_assert_eq!(result.is_err(), *bad);
            prop_assert_eq!(result, &signature::verify(party, transaction));
        }
        prop_assert_eq!(
            verify_signatures(party, &transactions), batch, "the check is deterministic"
        );
    }
}
