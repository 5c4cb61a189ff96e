//! The session with which a patient enrols, and access to the front desk.

use medveil_ledger::{
    AccountId, SigningKey,
    action::{PatientEnrol, PatientInvite},
};
use medveil_protocol::enrolment::Code;
use serde_json::json;

use crate::{
    fixture::{Server, folder, private_actor, wallet},
    life::{set, tip_ms},
    site::Site,
};

#[test]
fn only_the_session_that_named_the_passkey_outlasts_the_enrolment() {
    let server = Server::start_closed(folder("enrolment"));
    let (code, until_ms) = (Code::from_seed([200; 32].into()), tip_ms(&server) + 86_400_000);
    let invite = PatientInvite { code: code.key().public(), until_ms, guardians: set([]) };
    server.act(&private_actor(1), invite);
    let id = AccountId::derive(server.node.rules().chain(), &code.key().public());
    let keys = [201, 202].map(|seed| SigningKey::ed25519([seed; 32]).public());
    let sign_in = |key| {
        let body = json!({ "code": code.text().as_str(), "key": key }).to_string();
        server.elsewhere("POST", "/api/v1/sessions/enrolments", None, body.as_bytes())
    };
    let [own, other] = keys.map(|key| sign_in(key).json()["token"].as_str().unwrap().to_owned());
    server.act(&wallet(code.key(), id, 0), PatientEnrol { wallet: keys[0] });

    let path = format!("/api/v1/patients/{id}");
    let status = |token: &str| server.elsewhere("GET", &path, Some(token), b"").status;
    let has_ended = (0..600).any(|_| {
        std::thread::sleep(std::time::Duration::from_millis(100));
        status(&other) == 401
    });
    assert!(has_ended);
    assert_eq!(status(&own), 200);
    assert_eq!(sign_in(keys[0]).json()["code"], "access.account");
    server.stop();
}

#[test]
fn a_node_that_is_not_the_visitors_hospital_has_no_front_desk_for_any_role() {
    let site = Site::shared();
    for action in ["lookups", "forms", "invitations", "cancellations"] {
        let (path, body) = (format!("/api/v1/front-desk/{action}"), br#"{"record": "P1"}"#);
        assert_eq!(site.life.server.post(&path, "application/json", body).status, 401);
        for (role, token) in &site.visitors {
            let status = site.life.server.elsewhere("POST", &path, token.as_deref(), body).status;
            assert_eq!(status, if token.is_some() { 403 } else { 401 }, "{role}");
        }
    }
}
