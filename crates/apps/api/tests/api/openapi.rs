//! Tests the description of the API against the API.

use std::{collections::BTreeSet, io::Read as _};

use medveil_api::{ENDPOINTS, Level};
use serde_json::{Value, json};

use crate::{
    description::Description,
    fixture::{Server, external, folder, note, private_actor, register},
    site::Site,
};

/// An example of each variable part of a path.
fn filled(path: &str) -> String {
    let id = if path.contains("/members/") { "hospital-1".to_owned() } else { "0".repeat(64) };
    let kind = if path.contains("/budgets/") { "contract" } else { "release" };
    let id = if path.contains("/proposals/") { "1".to_owned() } else { id };
    let path = path.replace("{id}", &id).replace("{kind}", kind).replace("{key}", "00");
    let path = path.replace("{digest}", &id);
    ["{height}", "{index}", "{epoch}", "{version}", "{shard}", "{segment}"]
        .iter()
        .fold(path, |path, part| path.replace(part, "1"))
}

#[test]
fn the_router_answers_the_methods_that_are_described_and_no_others() {
    let server = Server::shared();
    let document = server.ok("/api/v1/openapi.json");
    assert_eq!(document["openapi"], "3.1.0");
    for (path, methods) in document["paths"].as_object().unwrap() {
        // Requests for shards are checked for their signature before their method.
        let is_signed = path.contains("/custody/{id}/{version}");
        let address = filled(path);
        for method in ["get", "post", "put", "delete"] {
            let answer = match method {
                "get" => server.get(&address),
                "post" => server.post(&address, "text/plain", b""),
                "put" => server.put(&address, b""),
                _ => server.delete(&address),
            };
            let text = String::from_utf8_lossy(&answer.bytes);
            // A posted search is rewritten before routing; for other methods `_search` is an id.
            if path.ends_with("/_search") && method == "get" {
                assert_eq!(answer.status, 404, "{address}");
                continue;
            }
            let is_missing = answer.status == 404 && text.contains("request.no_such_path");
            assert!(!is_missing, "{method} {address}: {text}");
            let is_described = methods.get(method).is_some();
            assert!(is_signed || is_described == (answer.status != 405), "{method} {address}");
        }
    }
}

#[test]
fn the_page_shows_every_endpoint_in_both_languages() {
    let server = Server::shared();
    let answer = server.get_as("/api/v1/docs", "text/html");
    let page = String::from_utf8(answer.bytes).unwrap();
    assert_eq!(answer.media_type, "text/html; charset=utf-8");
    assert!(!page.contains("<script"));
    for endpoint in ENDPOINTS {
        assert!(page.contains(&format!("{} {}", endpoint.method, endpoint.path)), "{endpoint:?}");
        assert!(page.contains(endpoint.doc.zh), "{endpoint:?}");
    }
}

#[test]
fn responses_to_reads_match_the_description() {
    let site = Site::shared();
    let (server, mut succeeded) = (&site.life.server, 0);
    let description = Description::fetch(server);
    for endpoint in ENDPOINTS {
        let is_standard = ["/fhir", "/beacon"].iter().any(|base| endpoint.path.starts_with(base));
        if endpoint.method != "GET" || endpoint.level == Level::Signed || is_standard {
            continue;
        }
        let mut has_succeeded = false;
        for address in site.addresses(endpoint.path) {
            for query in ["", "?proof=1", "?version=1"] {
                let answer = server.get(&format!("{address}{query}"));
                description.check("get", endpoint.path, &answer);
                has_succeeded |= answer.status == 200;
            }
        }
        succeeded += usize::from(has_succeeded);
    }
    assert!(succeeded >= 70, "only {succeeded} endpoints had something to show");
}

#[test]
fn responses_to_submissions_match_the_description_and_each_metric_is_listed_once() {
    let (server, actor) = (Server::start(folder("described"), |_| {}), private_actor(1));
    let (description, route) = (Description::fetch(&server), "/api/v1/transactions");
    let signed = || server.sign(&actor, note(external(1), 1)).encode();
    let refused = server.sign(&actor, register("visits", 9, 1)).encode();
    for (status, answer) in [
        (200, server.submit(&refused, "?wait=30")),
        (200, server.submit(&signed(), "?wait=30")),
        (202, server.submit(&signed(), "")),
        (200, server.submit_all(&[signed(), vec![0]])),
        (409, server.submit(&refused, "")),
    ] {
        assert_eq!(answer.status, status);
        description.check("post", route, &answer);
    }
    // Methods of one route share a series.
    server.ok(route);
    let metrics = String::from_utf8(server.get("/metrics").bytes).unwrap();
    let series = format!("medveil_api_requests_total{{route=\"{route}\",status=\"2xx\"}} ");
    let counts: Vec<_> = metrics.lines().filter_map(|line| line.strip_prefix(&series)).collect();
    assert_eq!(counts, ["5"]);
    server.stop();
}

#[test]
fn a_missing_unknown_or_mistyped_member_does_not_match() {
    let description = Description::fetch(Server::shared());
    let schema = json!({ "$ref": "#/components/schemas/InForce" });
    let is_valid = |value| description.validate(&schema, &value).is_ok();
    assert!(is_valid(json!({ "from": 1, "until": null })));
    assert!(!is_valid(json!({ "from": 1 })));
    assert!(!is_valid(json!({ "from": "1", "until": null })));
    assert!(!is_valid(json!({ "from": 1, "until": null, "to": 2 })));
}

#[test]
fn the_described_fhir_parameters_are_those_that_the_node_accepts() {
    let server = Server::shared();
    let document = server.ok("/api/v1/openapi.json");
    for path in ["/fhir/metadata", "/fhir/Consent", "/fhir/AuditEvent", "/fhir/Provenance"] {
        let refusal = String::from_utf8(server.get(&format!("{path}?unknown=1")).bytes).unwrap();
        let listed = refusal.split_once("there are: ").unwrap().1.split('"').next().unwrap();
        let parameters = document["paths"][path]["get"]["parameters"].as_array().unwrap();
        let described = parameters.iter().map(|parameter| {
            let target = document.pointer(&parameter["$ref"].as_str().unwrap()[1..]).unwrap();
            target["name"].as_str().unwrap()
        });
        assert_eq!(BTreeSet::from_iter(described), listed.split(", ").collect(), "{path}");
    }
}

/// A node with an object of each kind, for programs such as schemathesis.
#[test]
#[ignore = "serves until standard input ends, for other programs: see docs/guides/standards.md"]
fn a_node_serves_until_standard_input_ends() {
    let server = &Site::shared().life.server;
    println!("{}\nauthorization: {}", server.base, server.operator);
    let _ = std::io::stdin().read_to_end(&mut Vec::new());
}

/// The schema of a form, for readers of this file: lists always have `items` and `next`.
#[test]
fn lists_have_items_and_a_cursor() {
    let document = Server::shared().ok("/api/v1/openapi.json");
    let schema = |path: &str| -> Value {
        let content = &document["paths"][path]["get"]["responses"]["200"]["content"];
        let reference = content["application/json"]["schema"]["$ref"].as_str().unwrap();
        document.pointer(&reference[1..]).unwrap().clone()
    };
    for path in ["/api/v1/datasets", "/api/v1/events", "/api/v1/validators"] {
        assert_eq!(schema(path)["required"], json!(["items", "next"]), "{path}");
    }
}
