//! Tests of the readings that a doctor sees, and for how long.

use std::sync::atomic::Ordering::SeqCst;

use medveil_ledger::action::{AccountClose, ContractSetStanding, DestructionOrder};
use medveil_ledger::state::contract::Standing;
use medveil_ledger::state::destruction::DestructionCause;
use medveil_ledger::vocabulary::DataClass;
use medveil_ledger::{AccessId, ObjectRef};
use medveil_vitals::store::StoreError;
use medveil_vitals::ticket::Ticket;

use crate::chain::{ADMINISTRATOR, DOCTOR, HOSPITAL, PATIENT};
use crate::ward::{Ward, wait_until};

#[test]
fn the_doctor_sees_one_patient_without_identifiers_until_the_withdrawal() {
    let ward = Ward::new(None);
    ward.send(0, 61);
    let mut lines = ward.view();
    ward.send(1, 99);
    ward.send(0, 62);
    assert_eq!([lines.next(), lines.next()].map(|line| line["value"].clone()), [61.0, 62.0]);
    ward.chain.withdraw();
    ward.send(0, 63);
    assert_eq!(lines.next()["name"], "vitals.withdrawn");
    // The end of a viewing seals what was shown.
    wait_until(|| ward.sealed.read().contains("\"value\":62.0"));
    let handle = ward.chain.account(PATIENT).to_string();
    assert!(ward.sealed.read().contains(&handle));
    for hidden in ["MRN-4711", "watch-1", &handle] {
        assert!(!lines.1.contains(hidden));
    }
    assert!(!(ward.sealed.read() + &ward.log.read()).contains("MRN-4711"));
}

#[test]
fn whatever_would_refuse_an_access_ends_a_viewing() {
    type Happening = fn(&Ward);
    let endings: [(Happening, &str); 3] = [
        (|ward| _ = ward.chain.now_ms.fetch_add(4 * 3_600_000, SeqCst), "has expired"),
        (
            |ward| {
                let contract = ward.chain.contract();
                ward.chain
                    .act(HOSPITAL, ContractSetStanding { contract, standing: Standing::Frozen });
            },
            "decision.standing",
        ),
        (
            |ward| {
                _ = ward
                    .chain
                    .act(ADMINISTRATOR, AccountClose { account: ward.chain.account(DOCTOR) })
            },
            "closed",
        ),
    ];
    for (happen, reason) in endings {
        let ward = Ward::new(None);
        let mut lines = ward.view();
        happen(&ward);
        ward.send(0, 61);
        let end = lines.next();
        assert!(end["type"] == "end" && end["en"].as_str().unwrap().contains(reason), "{end}");
    }
}

/// This is what a custodian orders when the patient withdraws on paper.
#[test]
fn the_owner_s_order_to_destroy_the_release_ends_a_viewing() {
    let ward = Ward::new(None);
    let mut lines = ward.view();
    let object = ObjectRef::release(ward.chain.last_release.lock().unwrap().unwrap());
    ward.chain.act(HOSPITAL, DestructionOrder { object, cause: DestructionCause::Owner });
    ward.send(0, 61);
    let end = lines.next();
    assert!(end["type"] == "end" && end["en"].as_str().unwrap().contains("destroyed"), "{end}");
}

#[test]
fn a_node_that_cannot_tell_pauses_the_viewing_and_then_ends_it() {
    let ward = Ward::new(None);
    let mut lines = ward.view();
    ward.chain.cut_off.store(true, SeqCst);
    ward.send(0, 61);
    assert_eq!([lines.next(), lines.next()].map(|line| line["type"].clone()), ["pause"; 2]);
    ward.chain.cut_off.store(false, SeqCst);
    assert_eq!(lines.after(&["beat", "pause"])["value"], 61.0);
    ward.chain.cut_off.store(true, SeqCst);
    ward.send(0, 62);
    assert_eq!(lines.next()["type"], "pause");
    ward.chain.now_ms.fetch_add(30_000, SeqCst);
    let end = lines.after(&["pause"]);
    assert!(end["type"] == "end" && end["name"] == "vitals.cannot_tell");
}

#[test]
fn a_ticket_opens_one_viewing_for_the_account_that_was_granted_vital_signs() {
    let mut ward = Ward::new(None);
    let chain = ward.chain.clone();
    let refused = |ward: &Ward, ticket: &Ticket, name: &str| {
        let (status, mut lines) = ward.post("/viewings", "", &ticket.to_string());
        assert_eq!((status, lines.next()["name"].as_str()), (403, Some(name)));
    };
    let access = chain.access(DataClass::VitalSigns);
    let ticket = chain.ticket(access, DOCTOR);
    refused(&ward, &chain.ticket(access, ADMINISTRATOR), "vitals.key");
    refused(&ward, &Ticket { until_ms: u64::MAX, ..ticket.clone() }, "vitals.ticket");
    refused(&ward, &chain.ticket(AccessId([1; 32]), DOCTOR), "vitals.access_unknown");
    refused(&ward, &chain.ticket(chain.access(DataClass::Encounters), DOCTOR), "vitals.scope");
    assert_eq!(ward.post("/viewings", "", &ticket.to_string()).0, 200);
    assert!(matches!(ward.gateway(None), Err(StoreError::InUse)));
    ward.stop();
    ward.start(None);
    refused(&ward, &ticket, "vitals.used");
    let unused = chain.ticket(chain.access(DataClass::VitalSigns), DOCTOR);
    chain.now_ms.fetch_add(61_000, SeqCst);
    refused(&ward, &unused, "vitals.ticket");
}

#[test]
fn device_and_doctor_are_told_what_is_wrong_with_a_stream() {
    let ward = Ward::new(None);
    let (mut lines, token) = (ward.view(), ward.devices[0].token());
    for (token, body, status, name) in [
        ("watch-1.00", ward.message(61), 401, "vitals.stranger"),
        (&token, "hr=61".to_owned(), 400, "vitals.format"),
        (&token, ward.message(777), 422, "vitals.impossible"),
        (&token, " ".repeat((256 << 10) + 1), 413, "vitals.too_long"),
    ] {
        let (got, mut answer) = ward.post("/fhir", token, &body);
        assert_eq!(
            (got, answer.next()["issue"][0]["details"]["text"].as_str()),
            (status, Some(name))
        );
        assert!(status == 401 || lines.next()["name"] == name);
        wait_until(|| ward.log.read().contains(name));
    }
    assert!(!ward.log.read().contains("777.") && !lines.1.contains("777."));
}

#[test]
fn the_doctor_sees_a_correction_and_a_withdrawal_of_a_reading() {
    let ward = Ward::new(None);
    let mut lines = ward.view();
    ward.send(0, 180);
    let first = lines.next();
    for status in ["corrected", "entered-in-error"] {
        let revised = ward.message(180).replace("final", status).replace(":180.0", ":80.0");
        let head = r#""resourceType":"Bundle","type":"transaction""#;
        let bundle = format!(r#"{{{head},"entry":[{{"resource":{revised}}}]}}"#);
        let (code, mut answer) = ward.post("/fhir", &ward.devices[0].token(), &bundle);
        assert_eq!((code, answer.next()["type"].as_str()), (200, Some("transaction-response")));
    }
    ward.send(0, 181);
    for value in [80.0, 181.0] {
        let retraction = lines.next();
        assert_eq!(retraction["type"], "retraction");
        assert_eq!(retraction["time_ms"], first["time_ms"]);
        assert_eq!(lines.next()["value"], value);
    }
}
