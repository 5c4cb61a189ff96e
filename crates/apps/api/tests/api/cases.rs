//! Access to incident statements, patient lists and the staff directory.

use medveil_incidents::{Case, Emergency};
use medveil_ledger::{Digest, ObjectRef, OrganisationId};
use serde_json::{Value, json};

use crate::{
    access::token,
    fixture::{Answer, private_actor},
    site::{HOSTILE, Site, harmless},
};

/// Sends a GET, or a POST if there is a body. The administrator is the steward's colleague.
fn ask(role: &str, path: &str, body: Option<Value>) -> Answer {
    let Site { life, visitors, .. } = Site::shared();
    let token = match role {
        "administrator" => Some(token(&life.server, &life.hospital)),
        _ => visitors.iter().find(|(name, _)| *name == role).unwrap().1.clone(),
    };
    let (method, body) = body.map_or(("GET", String::new()), |body| ("POST", body.to_string()));
    life.server.elsewhere(method, path, token.as_deref(), body.as_bytes())
}

#[test]
fn a_case_keeps_its_revisions_and_is_hidden_from_outsiders_and_the_suspect() {
    let (suspect, own) =
        (ObjectRef::account(private_actor(24).id), OrganisationId::new("hospital-1"));
    let mut case = Case::new(Emergency::StolenKey, suspect, own.unwrap(), 1, Digest([7; 32]));
    case.description = Some(HOSTILE.to_owned());
    let save = |role, number: u32| {
        let body = json!({ "number": number, "statement": case.to_json(), "keep_release": false });
        ask(role, "/api/v1/cases", Some(body))
    };
    let page = format!("/cases/{}", save("administrator", 1).json()["id"].as_str().unwrap());
    save("administrator", 1).problem(409, "case.outdated");
    for role in ["steward", "researcher", "regulator"] {
        save(role, 2).problem(403, "access.role");
        assert_eq!(ask(role, &page, None).status, 404, "{role}");
        assert!(!ask(role, "/api/v1/cases", None).json().to_string().contains(&page[7..]));
    }
    assert_eq!(save("administrator", 2).json()["earlier"][0]["statement"], case.to_json());
    assert!(harmless(&ask("administrator", &page, None), &page).contains("&lt;script&gt;"));
}

#[test]
fn patient_ids_need_the_owners_administrator_and_a_public_notice() {
    let life = &Site::shared().life;
    let path = format!("/api/v1/releases/{}/patients", life.release);
    for role in ["patient", "researcher", "steward", "regulator", "operator"] {
        ask(role, &path, None).problem(403, "access.role");
    }
    life.server.get(&path).problem(401, "access.sign_in");
    ask("administrator", &path, None).problem(409, "case.not_notified");
}

#[test]
fn administrators_name_staff_for_colleagues_and_regulators_only() {
    let path = format!("/api/v1/staff/{}", private_actor(24).id);
    let name = |role| ask(role, &path, Some(json!({ "name": "Night desk" }))).status;
    assert_eq!(["steward", "regulator", "administrator"].map(name), [403, 403, 200]);
    for email in ["night", "a@example.org, b@example.org", "a@example.org\r\nBcc: b@example.org"] {
        let answer = ask("administrator", &path, Some(json!({ "email": email })));
        answer.problem(400, "request.malformed");
    }
    let unopened = medveil_ledger::AccountId([9; 32]);
    let early = Some(json!({ "name": "Day desk" }));
    assert_eq!(ask("administrator", &format!("/api/v1/staff/{unopened}"), early).status, 200);
    assert!(!Site::shared().life.server.node.staff().people().unwrap().contains_key(&unopened));
    let sees = |role| {
        let list = ask(role, "/api/v1/staff?organisation=hospital-1", None);
        list.json().to_string().contains("Night desk")
    };
    assert_eq!(
        ["steward", "regulator", "researcher", "operator"].map(sees),
        [true, true, false, false]
    );
}
