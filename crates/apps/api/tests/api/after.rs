//! Tests clients that have seen a greater height than the node.

use std::time::Duration;

use serde_json::json;

use crate::fixture::{Server, external, folder, note, private_actor};

#[test]
fn a_node_that_is_behind_answers_once_it_has_come_so_far() {
    let server = Server::shared();
    for path in [
        "/api/v1/status",
        "/api/v1/blocks?limit=1",
        "/api/v1/members/hospital-1",
        "/api/v1/genesis",
    ] {
        let wanted = server.get(path).height + 3;
        let joint = if path.contains('?') { '&' } else { '?' };
        let answer = server.get(&format!("{path}{joint}after={wanted}"));
        assert_eq!(answer.status, 200, "{path}");
        assert!(answer.height >= wanted, "{path}: {} after {wanted}", answer.height);
    }
    let wanted = server.get("/api/v1/status").height + 2;
    let status = server.ok(&format!("/api/v1/status?after={wanted}"));
    assert!(
        status["indexed"].as_u64() >= Some(wanted)
            && status["tip"]["height"].as_u64() >= Some(wanted)
    );
}

#[test]
fn a_height_that_no_block_will_have_soon_is_told_at_once() {
    let server = Server::shared();
    for wanted in [u64::MAX, 1 << 40] {
        let answer = server.get(&format!("/api/v1/blocks?after={wanted}"));
        let problem = answer.problem(503, "node.behind");
        assert_eq!(problem["after"], json!(wanted));
        assert!(problem["height"].as_u64().unwrap() <= answer.height);
        assert_eq!(answer.retry_after.as_deref(), Some("1"));
    }
    server.get("/api/v1/blocks?after=soon").problem(400, "request.bad_parameter");
    server.get("/api/v1/blocks?after=1&after=2").problem(400, "request.repeated_parameter");
    // Requests for unknown paths and for the node's health do not wait.
    server.get(&format!("/api/v1/nothing?after={}", u64::MAX)).problem(404, "request.no_such_path");
    assert_eq!(server.get(&format!("/healthz?after={}", u64::MAX)).status, 200);
}

#[test]
fn whoever_waits_for_a_height_is_let_go_when_the_api_ends() {
    let (mut server, actor) = (Server::start(folder("waiting"), |_| {}), private_actor(1));
    let height = server.act(&actor, note(external(1), 1))["height"].as_u64().unwrap();
    let url = format!("{}/api/v1/blocks?after={}", server.base, height + 900);
    let waiting = std::thread::spawn(move || ureq::get(url).call().map(drop));
    std::thread::sleep(Duration::from_millis(300));
    assert!(server.close() < Duration::from_secs(5));
    assert!(waiting.join().unwrap().is_err());
    server.stop();
}
