//! Tests the discovery of datasets.

use serde_json::json;

use crate::{
    fixture::{Server, folder},
    life::Life,
};

#[test]
fn datasets_are_found_by_the_purposes_that_contracts_permit() {
    let life = Life::on(Server::start(folder("beacon"), |_| {}));
    let server = &life.server;
    let found = server.ok("/beacon/datasets?filters=DUO:0000007");
    assert_eq!(found["responseSummary"], json!({ "exists": true, "numTotalResults": 1 }));
    let dataset = &found["response"]["collections"][0];
    assert_eq!((&dataset["id"], &dataset["info"]["records"]), (&json!(life.dataset), &json!(10)));
    assert_eq!(dataset["name"], "hospital-1/visits");

    // The contract is about health, which does not include ancestry.
    let none = server.ok("/beacon/datasets?filters=DUO:0000007,DUO:0000011");
    assert_eq!(none["responseSummary"], json!({ "exists": false, "numTotalResults": 0 }));
    let boolean = server.ok("/beacon/datasets?requestedGranularity=boolean");
    assert_eq!(boolean["responseSummary"], json!({ "exists": true }));
    assert_eq!(boolean.get("response"), None);
    life.server.stop();
}

#[test]
fn the_beacon_describes_itself_and_its_errors() {
    let server = Server::shared();
    let info = server.ok("/beacon");
    assert_eq!(
        (&info, &info["response"]["id"]),
        (&server.ok("/beacon/info"), &info["meta"]["beaconId"])
    );
    assert_eq!(server.ok("/beacon/service-info")["type"]["artifact"], "beacon");
    let answer = server.get("/beacon/datasets?filters=HP:0000001");
    assert_eq!((answer.status, &answer.json()["error"]["errorCode"]), (400, &json!(400)));
}

#[test]
fn a_client_can_build_a_query_from_the_framework_endpoints() {
    let server = Server::shared();
    let response = |name: &str| server.ok(&format!("/beacon/{name}"))["response"].take();
    let types = &response("entry_types")["entryTypes"];
    assert_eq!(types["dataset"]["id"], "dataset");
    assert_eq!(&response("configuration")["entryTypes"], types);
    let root = &response("map")["endpointSets"]["dataset"]["rootUrl"];
    let path = root.as_str().unwrap().strip_prefix(&server.base).unwrap();
    let term = &response("filtering_terms?skip=1&limit=2")["filteringTerms"][0];
    assert_eq!(term, &response("filtering_terms")["filteringTerms"][2]);
    let query = format!("{path}?testMode=true&filters={}", term["id"].as_str().unwrap());
    assert_eq!(server.ok(&query)["meta"]["testMode"], true);
}
