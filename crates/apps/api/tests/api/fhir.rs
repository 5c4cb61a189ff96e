//! Tests the view of the ledger in FHIR.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use medveil_ledger::{ConsentId, action::ConsentWithdraw};
use serde_json::{Value, json};

use crate::{
    fixture::{Answer, Server, folder},
    life::{Life, consent},
};

const FHIR: &str = "application/fhir+json";

#[track_caller]
fn resource(answer: &Answer, kind: &str) -> Value {
    let resource = answer.json();
    assert_eq!(answer.status, 200, "{resource}");
    assert_eq!((answer.media_type.as_str(), &resource["resourceType"]), (FHIR, &json!(kind)));
    resource
}

/// The resources of a bundle, and the path of the next one.
fn page(server: &Server, path: &str) -> (Vec<Value>, Option<String>) {
    let bundle = resource(&server.get_as(path, FHIR), "Bundle");
    let entries = bundle["entry"].as_array().cloned().unwrap_or_default();
    for entry in &entries {
        let address = entry["fullUrl"].as_str().unwrap().strip_prefix(&server.base).unwrap();
        assert_eq!(
            resource(
                &server.get_as(address, FHIR),
                entry["resource"]["resourceType"].as_str().unwrap()
            ),
            entry["resource"]
        );
    }
    let links = bundle["link"].as_array().unwrap();
    let next = links.iter().find(|link| link["relation"] == "next");
    let next = next.map(|link| link["url"].as_str().unwrap().strip_prefix(&server.base).unwrap());
    (entries.iter().map(|entry| entry["resource"].clone()).collect(), next.map(str::to_owned))
}

#[test]
fn the_ledger_is_read_and_written_in_fhir() {
    let life = Life::on(Server::start(folder("fhir"), |_| {}));
    let server = &life.server;
    let chain = server.node.rules().chain();
    let capabilities = resource(&server.get("/fhir/metadata"), "CapabilityStatement");
    assert_eq!(capabilities["fhirVersion"], "4.0.1");

    // A consent has the words of the ledger, with codes.
    let patient = &life.patients[0];
    let id = ConsentId::derive(chain, patient.id, 1);
    let first = resource(&server.get(&format!("/fhir/Consent/{id}")), "Consent");
    assert_eq!(first["status"], "active");
    assert_eq!(first["patient"]["identifier"]["value"], json!(patient.id));
    assert_eq!(first["policyRule"]["coding"][0]["code"], "OPTOUT");
    let provision = &first["provision"]["provision"][0];
    assert_eq!(provision["type"], "permit");
    assert_eq!(provision["purpose"][0]["code"], "DUO:0000006");

    // A client that has the version gets no body.
    let known = |tag: &str| {
        let request = ureq::get(format!("{}/fhir/Consent/{id}", server.base));
        request.header("if-none-match", tag).call().unwrap().status().as_u16()
    };
    assert_eq!((known("W/\"1\""), known("W/\"2\"")), (304, 200));

    // The consent that the patient signed is accepted; other words with the same signature are not.
    let now_ms = server.ok(&format!("/api/v1/consents/{id}"))["value"]["provisions"][0]["from-ms"]
        .as_u64()
        .unwrap();
    let transaction = server.sign(patient, consent(patient.id, 2, now_ms)).encode();
    let second = ConsentId::derive(chain, patient.id, 2);
    let mut stated = first.clone();
    stated["identifier"][0]["value"] = json!(second);
    stated["extension"].as_array_mut().unwrap().push(json!({
        "url": "urn:medveil:signed-transaction", "valueBase64Binary": STANDARD.encode(transaction),
    }));
    let post =
        |resource: &Value| server.post("/fhir/Consent", FHIR, resource.to_string().as_bytes());
    let mut other = stated.clone();
    other["provision"]["provision"][0]["purpose"][0]["code"] = json!("DUO:0000007");
    let refused = post(&other);
    let outcome = refused.json();
    assert_eq!((refused.status, &outcome["resourceType"]), (422, &json!("OperationOutcome")));
    assert_eq!(outcome["issue"][0]["diagnostics"], "`provision` is not what the patient signed");
    let mut unsigned = stated.clone();
    unsigned["extension"] = first["extension"].clone();
    assert_eq!(post(&unsigned).status, 400);
    // A client that lost the answer asks again, and gets it.
    for _ in 0..2 {
        let headers = [("content-type", FHIR), ("idempotency-key", "\"consent-2\"")];
        let body = stated.to_string();
        let created = server.ask("POST", "/fhir/Consent", &headers, body.as_bytes());
        assert_eq!(created.status, 201, "{}", created.json());
        assert_eq!(created.json()["id"], json!(second));
    }
    assert_eq!(post(&stated).status, 409);
    // This base policy would permit more than the patient signed.
    stated["policyRule"]["coding"][0]["code"] = json!("OPTIN");
    assert_eq!(post(&stated).status, 422);

    // Both are found by the handle, in pages.
    server.act(patient, ConsentWithdraw { consent: id });
    let (newest, next) = page(server, &format!("/fhir/Consent?patient={}&_count=1", patient.id));
    let (oldest, end) = page(server, &next.unwrap());
    assert_eq!((&newest[0]["id"], &oldest[0]["status"]), (&json!(second), &json!("inactive")));
    assert_eq!((oldest[0]["meta"]["versionId"].as_str(), end), (Some("2"), None));
    assert_eq!(page(server, "/fhir/Consent?_count=500").0.len(), life.patients.len() + 1);

    // Decisions and releases.
    let (decisions, _) = page(server, "/fhir/AuditEvent?date=ge2020");
    assert_eq!(decisions.len(), 2, "a grant and an access");
    assert!(decisions.iter().all(|event| event["outcome"] == "0"));
    assert!(page(server, "/fhir/AuditEvent?date=lt2020").0.is_empty());
    let (releases, _) = page(server, "/fhir/Provenance");
    let release = releases[0]["id"].as_str().unwrap();
    assert_eq!(releases[0]["entity"][0]["what"]["identifier"]["value"], json!(life.dataset));
    let about = format!("/fhir/AuditEvent?entity:identifier=urn:medveil:release%7C{release}");
    assert_eq!(page(server, &about).0.len(), 1);

    // The other forms of a search.
    let all =
        [("Consent", &oldest[0]), ("AuditEvent", &decisions[0]), ("Provenance", &releases[0])];
    for (kind, expected) in all {
        let form = format!("_id={}", expected["id"].as_str().unwrap());
        let path = format!("/fhir/{kind}/_search?_pretty=true");
        let answer = server.post(&path, "application/x-www-form-urlencoded", form.as_bytes());
        assert_eq!(&resource(&answer, "Bundle")["entry"][0]["resource"], expected);
        assert!(page(server, &format!("/fhir/{kind}?_id=unknown")).0.is_empty());
    }
    assert_eq!(server.get(&format!("/fhir/Consent?_id={id}&patient={}", patient.id)).status, 400);
    let counted =
        server.get("/fhir/AuditEvent?_count=0&date=gt1960&date=lt2999-01-01T08:00").json();
    assert_eq!((&counted["total"], counted.get("entry")), (&json!(2), None));
    assert_eq!(server.get("/fhir/metadata?mode=full").json(), capabilities);
    life.server.stop();
}

#[test]
fn errors_are_outcomes() {
    let server = Server::shared();
    for (path, status, kind) in [
        ("/fhir/Patient", 404, "not-found"),
        ("/fhir/Consent/1", 404, "not-found"),
        ("/fhir/Consent?gender=female", 400, "invalid"),
        ("/fhir/Consent?_format=xml", 406, "not-supported"),
        ("/fhir/AuditEvent/1-1?after=x", 400, "invalid"),
    ] {
        let answer = server.get_as(path, FHIR);
        let outcome = answer.json();
        assert_eq!((answer.status, answer.media_type.as_str()), (status, FHIR), "{path}");
        assert_eq!(outcome["resourceType"], "OperationOutcome", "{path}");
        assert_eq!(outcome["issue"][0]["code"], kind, "{path}: {outcome}");
    }
}
