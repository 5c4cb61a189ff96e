//! Requests that are made again: with a key, with the tag of an answer, or too often.

use std::{sync::OnceLock, time::Instant};

use serde_json::json;

use crate::fixture::{ELSEWHERE, Server, external, folder, note, private_actor};

/// A node that lets only its operator read without a session.
fn server() -> &'static Server {
    static SHARED: OnceLock<Server> = OnceLock::new();
    SHARED.get_or_init(|| Server::start_closed(folder("again")))
}

#[test]
fn a_transaction_handed_in_again_with_its_key_gets_the_first_answer() {
    let (server, actor) = (server(), private_actor(1));
    let post = |key: &str, nonce: u64| {
        let bytes = server.body(&actor, nonce, note(external(1), 1)).sign(&actor.key).encode();
        let body = json!({ "transaction": hex::encode(bytes) });
        let headers = [("content-type", "application/json"), ("idempotency-key", key)];
        let path = "/api/v1/transactions?wait=30";
        (body.clone(), server.ask("POST", path, &headers, body.to_string().as_bytes()))
    };
    let (body, first) = post("\"8e03978e\"", 0);
    assert_eq!((first.status, &first.json()["outcome"]), (200, &json!("applied")));
    let again = |key: &str| {
        let headers = [("content-type", "application/json"), ("idempotency-key", key)];
        let path = "/api/v1/transactions";
        server.ask("POST", path, &headers, body.to_string().as_bytes())
    };
    let second = again("\"8e03978e\"");
    assert_eq!((second.status, second.json()), (200, first.json()));
    // Under another key it is another request, which comes too late.
    assert_eq!(again("other").status, 409);
    post("\"8e03978e\"", 1).1.problem(422, "request.key_reused");
    again("").problem(400, "request.bad_header");
}

#[test]
fn an_answer_that_a_program_has_is_not_sent_again() {
    let server = server();
    let path = "/api/v1/members/hospital-1";
    let first = server.get(path);
    let tag = first.tag.unwrap();
    let ask = |tag: &str, more: &[(&str, &str)]| {
        server.ask("GET", path, &[&[("if-none-match", tag)], more].concat(), b"")
    };
    let known = ask(&tag, &[]);
    assert_eq!((known.status, known.bytes.len(), known.tag), (304, 0, Some(tag.clone())));
    assert!(known.height > 0);
    assert_eq!(ask("\"other\"", &[]).bytes, first.bytes);
    // A visitor who may not read an answer does not learn whether it has changed.
    let events = "/api/v1/events";
    let tag = server.get(events).tag.unwrap();
    let headers = [("if-none-match", tag.as_str()), ELSEWHERE];
    server.ask("GET", events, &headers, b"").problem(401, "access.sign_in");
}

#[test]
fn who_asks_too_often_waits_and_nobody_else_does() {
    let server = server();
    let from =
        |address: &str, path: &str| server.ask("GET", path, &[("x-forwarded-for", address)], b"");
    let start = Instant::now();
    let refused = std::iter::repeat_with(|| from("198.51.100.1", "/api/v1/genesis"))
        .take(20_000)
        .find(|answer| answer.status != 200)
        .unwrap_or_else(|| panic!("20,000 requests in {:?}", start.elapsed()));
    refused.problem(429, "request.too_many");
    assert!(refused.retry_after.is_some());
    assert_eq!(from("198.51.100.2", "/api/v1/genesis").status, 200);
    assert_eq!(server.get("/api/v1/genesis").status, 200);
    // Members sign their requests, and have a limit of their own.
    let signed = format!("/internal/v1/custody/{}/1/manifest", "00".repeat(32));
    from("198.51.100.1", &signed).problem(503, "custody.none");
}
