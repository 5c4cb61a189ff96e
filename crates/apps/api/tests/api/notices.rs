//! A hospital's notices of incidents, as its patients see them.

use medveil_incidents::referral_notice;
use medveil_ledger::{
    AccountId, ConsentId, Digest, IncidentId, ObjectRef, SigningKey, action::*,
    state::incident::IncidentCause,
};

use crate::{
    access::token,
    fixture::{Actor, Server, folder, wallet},
    life::{Life, id_of, set, tip_ms},
};

fn page(server: &Server, patient: &Actor, path: &str) -> (u16, String) {
    let answer = server.elsewhere("GET", path, Some(&token(server, patient)), b"");
    (answer.status, String::from_utf8_lossy(&answer.bytes).into_owned())
}

fn is_warned(server: &Server, patient: &Actor) -> bool {
    let (status, text) = page(server, patient, &format!("/wallet/{}?lang=en", patient.id));
    assert_eq!(status, 200, "{text}");
    text.contains("Your data may have been exposed")
}

#[test]
fn a_notice_reaches_who_may_be_in_the_release_and_nobody_else() {
    let life = Life::on(Server::start_closed(folder("notices")));
    let (server, hospital) = (&life.server, &life.hospital);
    let chain = server.node.rules().chain();
    let (code, key) = (SigningKey::ed25519([150; 32]), SigningKey::ed25519([250; 32]));
    let until_ms = tip_ms(server) + 86_400_000;
    server.act(hospital, PatientInvite { code: code.public(), until_ms, guardians: set([]) });
    let id = AccountId::derive(chain, &code.public());
    server.act(&wallet(code, id, 0), PatientEnrol { wallet: key.public() });
    let (never_consented, withdrew) = (wallet(key, id, 1), &life.patients[0]);
    server.act(withdrew, ConsentWithdraw { consent: ConsentId::derive(chain, withdrew.id, 1) });

    let (cause, object) = (IncidentCause::ReleaseFault, ObjectRef::release(life.release));
    let report = IncidentReport { cause, object, details: Digest([1; 32]) };
    let incident = IncidentId(id_of(&server.act(hospital, report)).0);
    assert!(!is_warned(server, withdrew), "the hospital decides when it gives notice");

    let referred = &life.patients[1];
    let number = format!("/api/v1/patients/{}/record-number", referred.id);
    server.act(&life.researcher, referral_notice(incident, referred.id));
    assert!(!is_warned(server, referred), "only the patient's hospital gives notice");
    assert_eq!(page(server, hospital, &number).0, 409);
    server.act(hospital, referral_notice(incident, referred.id));
    assert!(is_warned(server, referred) && !is_warned(server, withdrew));
    assert_eq!(page(server, &life.researcher, &number).0, 403);

    server.act(hospital, IncidentNotify { incident, release: Some(life.release) });
    assert!(is_warned(server, withdrew) && !is_warned(server, &never_consented));
    server.act(hospital, IncidentNotify { incident, release: None });
    assert!(is_warned(server, &never_consented));

    // Notices are all that a patient reads of the hospital's events.
    let events = |kind| format!("/api/v1/events?organisation=hospital-1&kind={kind}");
    assert_eq!(page(server, withdrew, &events("incident.opened")).0, 403);
    let (_, notices) = page(server, withdrew, &events("incident.notified"));
    let notices: serde_json::Value = serde_json::from_str(&notices).unwrap();
    let place = notices["items"][0]["id"].as_str().unwrap().replace(':', "/");
    assert_eq!(page(server, withdrew, &format!("/evidence/events/{place}")).0, 200);
    life.server.stop();
}
