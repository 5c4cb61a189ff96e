//! Tests that the fields of messages let the checker prove every honest release, and no other.

use std::sync::LazyLock;

use medveil_deid_core::plan::{Plan, builtin};
use medveil_hl7::Executor;
use proptest::prelude::*;

use crate::common::{job, plan, proof, run_with, study};

/// It has most of what the executor treats in a way of its own.
const MESSAGE: &str = "MSH|^~\\&|LAB|H|||20240105||ORU^R01|C7001234|P|2.5\r\
    PID|1||P7001234^^^H^PI~123456789^^^US^SS||Novak^Ottilie||19800102|F|||1 Elm^^Salem^MA^01970\r\
    PV1|1|I|CARD||||77^Haddad^Yusuf||||||||||||V5500123\r\
    DG1|1||I21.9^Infarction \\T\\ shock^I10||20240105|F\r\
    OBR|1||K660214|24323-8^Panel^LN|||20240105\r\
    OBX|1|NM|2345-7^Glucose^LN|P7001234|182|mg/dL\r\
    OBX|2|ST|1^HIV||Non-Reactive\r\
    OBX|3|NM|1^Age at onset||93|yr\r\
    OBX|4|ST|1^Last visit||20231130\r\
    OBX|5|NM|2160-0^Creatinine^LN||1.4|mg/dL\r\
    NTE|1||Seen today by Dr.\r\
    NTE|2||Haddad with Ottilie Novak.\\.br\\No fever.~She is \\H\\well\\N\\.\r\
    RXA|0|1|20240105|20240105|08^Hep B^CVX|1|||||||||L77|20250601\r\
    ZPI|1|secret\r";

const VALUES: &[&str] = &[
    "",
    "\"\"",
    " ",
    "7",
    "93",
    "^93",
    "1980",
    "198003",
    "01970",
    "1.25",
    "20231130",
    "19000101000000",
    "555-1234",
    "P7001234",
    "K660214",
    "x\tP7001234",
    "13800138000",
    "Negative",
    "Negative~Positive",
    "Ottilie Novak called on 2024-01-03",
    "seen by Dr.",
    "Haddad",
    "A&B^^C~~D",
    "^text alone",
    "\\H\\",
    "\\H\\bold\\N\\ \\.sp\\ \\Zlocal\\",
    "\\XFF\\",
    "C:\\data",
    "{\\E\\rtf1 No fever.}",
    "患者张建国，复诊",
    "DROP",
];

const OBSERVATIONS: &[&str] = &[
    "1^Q",
    "1^Age at onset",
    "1^Zip code",
    "1^Date of birth",
    "1^Verified by",
    "30525-0^Age^LN",
    "45401-7^^LN",
    "29768-9^^LN",
];

/// Each with its executor, which is slow to build.
static PLANS: LazyLock<Vec<(Plan, Executor)>> = LazyLock::new(|| {
    let rules = [
        ("hl7 = \"MSH-9.2\"", "{ drop-row = { values = [\"DROP\"] } }"),
        ("hl7 = \"OBX-5\"", "{ drop-row = { values = [\"DROP\"] } }"),
        ("kind = \"patient-id\"", "\"pseudonymize\""),
        ("kind = \"unique-id\"", "\"pseudonymize\""),
        ("kind = \"person-name\"", "\"redact\""),
        ("kind = \"event-date\"", "\"shift-date\""),
        ("kind = \"birth-date\"", "{ generalize = { to = \"year\" } }"),
        ("kind = \"age\"", "{ perturb = { span = 10, decimals = 0 } }"),
        ("kind = \"laboratory-value\"", "{ perturb = { span = 1000 } }"),
        ("kind = \"free-text\"", "{ clean-text = { stand-ins = \"surrogates\" } }"),
    ];
    let mut plans = vec![plan("unmatched = \"keep\"\ninvalid = \"redact\"", &rules)];
    let names = ["hipaa-safe-harbor", "hipaa-limited-data-set"];
    plans.extend(names.map(|name| builtin::find(name).unwrap().plan()));
    let executors = plans.iter().map(|plan| Executor::new(plan, &study(), None).unwrap());
    let executors = Vec::from_iter(executors);
    plans.into_iter().zip(executors).collect()
});

/// The message with other values in some fields, and with more results.
fn messages() -> impl Strategy<Value = String> {
    use proptest::collection::vec;
    use proptest::sample::{Index, select};

    let types = select(&["NM", "ST", "TX", "SN", "CE", "DT", "ED", ""][..]);
    let result = (types, select(OBSERVATIONS), select(VALUES), select(&["", "a", "mg"][..]));
    let edits = vec((any::<Index>(), select(VALUES)), 0..6);
    (edits, vec(result, 0..12)).prop_map(|(edits, results)| {
        let mut fields = Vec::from_iter(MESSAGE.split('|'));
        for (index, value) in edits {
            // The separators and the names of segments stay.
            let at = 2 + index.index(fields.len() - 2);
            if !fields[at].contains('\r') {
                fields[at] = value;
            }
        }
        let results = results
            .iter()
            .map(|(ty, code, value, unit)| format!("OBX|9|{ty}|{code}||{value}|{unit}\r"));
        fields.join("|") + &String::from_iter(results)
    })
}

proptest! {
    #[test]
    fn no_honest_release_is_contradicted(message in messages()) {
        for (plan, executor) in PLANS.iter() {
            // It checks the release itself. Only a plan that refuses invalid values may fail.
            let done = run_with(executor, plan, message.as_bytes(), &job(1, 1));
            let fault = done.err().map(|error| error.to_string()).unwrap_or_default();
            prop_assert!(!fault.contains("other segments"), "{fault}");
        }
    }
}

#[test]
fn no_letter_or_digit_of_a_release_can_be_changed() {
    for (plan, executor) in PLANS.iter() {
        let done = run_with(executor, plan, MESSAGE.as_bytes(), &job(1, 1)).unwrap();
        for at in (0..done.out.len()).filter(|at| done.out[*at].is_ascii_alphanumeric()) {
            let mut edited = done.out.clone();
            edited[at] = if edited[at] == b'5' { b'6' } else { b'5' };
            let proof =
                proof::prove(executor, plan, [MESSAGE.as_bytes(), &edited], &done.decisions);
            assert!(proof.contradicted > 0, "{}", edited[..=at].escape_ascii());
        }
    }
}

#[test]
fn segments_stay_in_their_order_and_hide_nothing() {
    let (plan, executor) = &PLANS[0];
    let done = run_with(executor, plan, MESSAGE.as_bytes(), &job(1, 1)).unwrap();
    let honest = String::from_utf8(done.out).unwrap();
    let lines = Vec::from_iter(honest.split_inclusive('\r'));
    let cheats = [
        [&lines[..5], &[lines[6], lines[5]], &lines[7..]].concat().concat(),
        honest.replace(lines[3], ""),
        honest.replace(lines[3], &lines[3].repeat(2)),
        format!("{honest}DOE|\r"),
        format!("{honest}Ottilie Novak\r"),
        honest.replace("Glucose", "Glu\\ZNovak\\cose"),
        honest.replace("No fever.", "No\\ZNovak\\ fever."),
        honest.replace("PV1|1|I|", "PV1|1|\"\"|"),
        honest.replace("|Non-Reactive", "|^Non-Reactive"),
    ];
    for (number, cheat) in cheats.iter().enumerate() {
        let pair = [MESSAGE.as_bytes(), cheat.as_bytes()];
        assert!(proof::prove(executor, plan, pair, &done.decisions).contradicted > 0, "{number}");
    }
}

#[test]
fn only_the_words_of_results_pass_for_a_result() {
    let rules =
        [("kind = \"laboratory-value\"", "\"keep\""), ("kind = \"free-text\"", "\"redact\"")];
    let plan = plan("", &rules);
    let executor = Executor::new(&plan, &study(), None).unwrap();
    let input = "MSH|^~\\&|\rOBX|1|ST|||Negative\rOBX|2|ST|||Negative per Haddad\r";
    let done = run_with(&executor, &plan, input.as_bytes(), &job(1, 1)).unwrap();
    assert_eq!(done.out, input.replace("Negative per Haddad", "").as_bytes());

    let proof = proof::prove(&executor, &plan, [input.as_bytes(); 2], &done.decisions);
    assert_eq!(proof.contradicted, 1);
}
