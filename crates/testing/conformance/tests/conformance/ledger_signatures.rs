//! Tests the ledger's signature suites with Project Wycheproof, and the single rule for Ed25519
//! that all nodes follow.

use medveil_ledger::signature::ed25519;
use serde_json::Value;

use crate::test_data;

/// A file of Wycheproof vectors.
fn vectors(name: &str) -> Value {
    let path = test_data::path("vectors/wycheproof").join(name);
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

fn bytes(value: &Value) -> Vec<u8> {
    hex::decode(value.as_str().unwrap()).unwrap()
}

/// Signatures that the file calls invalid by RFC 8032 and that ZIP 215 accepts, with the reason.
/// All replicas accept them in the same way. A signature is not part of a transaction's id, so its
/// other encodings change nothing.
const ACCEPTED_BY_ZIP_215: &[(u64, &str)] = &[(
    151,
    "R is the neutral element with the sign bit of x set: no canonical encoding, but a point",
)];

#[test]
#[ignore = "needs test data"]
fn ed25519_accepts_and_refuses_what_wycheproof_says() {
    let file = vectors("ed25519_test.json");
    let (mut ran, mut accepted, mut exceptions) = (0, 0, 0);
    for group in file["testGroups"].as_array().unwrap() {
        let key: [u8; 32] = bytes(&group["publicKey"]["pk"]).try_into().unwrap();
        for test in group["tests"].as_array().unwrap() {
            let message = bytes(&test["msg"]);
            let holds = <[u8; 64]>::try_from(bytes(&test["sig"]))
                .is_ok_and(|signature| ed25519::verify(&key, &message, &signature));
            let excepted =
                ACCEPTED_BY_ZIP_215.iter().any(|(id, _)| Some(*id) == test["tcId"].as_u64());
            let expected = match test["result"].as_str().unwrap() {
                "valid" => true,
                "invalid" => excepted,
                other => panic!("a result `{other}` needs a decision"),
            };
            exceptions += usize::from(excepted);
            assert_eq!(holds, expected, "test {} ({})", test["tcId"], test["comment"]);
            ran += 1;
            accepted += u64::from(holds);
        }
    }
    assert_eq!(Some(ran), file["numberOfTests"].as_u64());
    assert_eq!(exceptions, ACCEPTED_BY_ZIP_215.len());
    assert!(accepted > 0 && accepted < ran);
}
