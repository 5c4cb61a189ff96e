//! Tests the description of the API against the API.

use std::io::Read as _;

use serde_json::Value;

use crate::{fixture::Server, site::Site};

/// An example of each variable part of a path.
fn filled(path: &str) -> String {
    let id = if path.contains("/members/") { "hospital-1".to_owned() } else { "0".repeat(64) };
    let kind = if path.contains("/budgets/") { "contract" } else { "release" };
    let id = if path.contains("/proposals/") { "1".to_owned() } else { id };
    let path = path.replace("{id}", &id).replace("{kind}", kind).replace("{key}", "00");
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
    for endpoint in medveil_api::ENDPOINTS {
        assert!(page.contains(&format!("{} {}", endpoint.method, endpoint.path)), "{endpoint:?}");
        assert!(page.contains(endpoint.doc.zh), "{endpoint:?}");
    }
}

/// A node with an object of each kind, for programs such as schemathesis.
#[test]
#[ignore = "serves until standard input ends, for other programs: see docs/guides/standards.md"]
fn a_node_serves_until_standard_input_ends() {
    println!("{}", Site::shared().life.server.base);
    let _ = std::io::stdin().read_to_end(&mut Vec::new());
}

/// The schema of a form, for readers of this file: lists always have `items` and `next`.
#[test]
fn lists_have_items_and_a_cursor() {
    let document = Server::shared().ok("/api/v1/openapi.json");
    let schema = |path: &str| -> Value {
        document["paths"][path]["get"]["responses"]["200"]["content"]["application/json"]["schema"]
            .clone()
    };
    for path in ["/api/v1/datasets", "/api/v1/events", "/api/v1/validators"] {
        assert_eq!(schema(path)["required"], serde_json::json!(["items", "next"]), "{path}");
    }
}
