//! Early warning with a node as a process: from misuse to the webhook, a decision and a freeze.

use std::io::{Read as _, Write as _};
use std::net::TcpListener;
use std::time::Duration;

use serde_json::Value;

use super::Said;
use super::network::{Network, wait_for};

/// Answers the next post to a webhook, and returns its body.
fn posted(webhook: &TcpListener) -> Value {
    let (mut stream, _) = wait_for("a post", Duration::from_secs(60), || webhook.accept().ok());
    stream.set_nonblocking(false).unwrap();
    let (mut request, mut part) = (Vec::new(), [0; 4096]);
    while !request.ends_with(b"}") {
        let read = stream.read(&mut part).unwrap();
        assert!(read > 0, "the post has no end");
        request.extend_from_slice(&part[..read]);
    }
    stream.write_all(b"HTTP/1.1 204 Done\r\nconnection: close\r\n\r\n").unwrap();
    serde_json::from_str(String::from_utf8(request).unwrap().split_once("\r\n\r\n").unwrap().1)
        .unwrap()
}

#[test]
fn alerts_reach_the_webhook_and_are_dismissed_or_settled_by_one_signed_freeze() {
    let webhook = TcpListener::bind("127.0.0.1:0").unwrap();
    webhook.set_nonblocking(true).unwrap();
    let mut network = Network::new(1);
    let settings = network.folder(0).join("node.toml");
    let mut settings = std::fs::File::options().append(true).open(settings).unwrap();
    let address = webhook.local_addr().unwrap();
    write!(settings, "\n[alerts]\nwatch = true\nwebhook = \"http://{address}/\"\n").unwrap();
    network.start(0);
    network.reach(0, 0);
    let run = |line: &str| {
        let mut command = network.home.command(&line.split(' ').collect::<Vec<_>>());
        let key = format!("{}/keys/administrator.key", network.dir(0));
        command.arg("--json").env("MEDVEIL_NODE", network.url(0)).env("MEDVEIL_ACCOUNT", key);
        Said::from(command.output().unwrap())
    };
    let ok = |line: &str| {
        let said = run(line);
        assert_eq!(said.code, Some(0), "{line}: {}", said.all());
        said.json()
    };
    network.home.write("visits.csv", "patient_id,age\np1,30\n");
    network.home.write_key("k.key");
    ok("dataset register visits.csv --label visits --key k.key");
    ok("contract publish --label study --template clinical-research --dataset hospital-1/visits \
        --plan diabetes-research");
    let [(harmless, _), (misuse, about)] = ["a.key", "b.key"].map(|key| {
        ok(&format!("account new --out {key} --capacity staff"));
        for purpose in ["insurance", "operations", "ancestry-research", "method-development"] {
            let ask = format!("request submit hospital-1/study --purpose {purpose}");
            let said = run(&format!("{ask} --ethics-of visits.csv --account {key}"));
            assert!(said.all().contains("decision.purpose"), "{}", said.all());
        }
        let alert = posted(&webhook);
        let text = |field: &str| alert[field].as_str().unwrap().to_owned();
        (text("id"), text("about"))
    });
    assert_eq!(ok("alert list --status open")["items"].as_array().unwrap().len(), 2);
    assert_eq!(ok(&format!("alert close {harmless} --reason typos"))["status"], "dismissed");
    assert_eq!(ok(&format!("alert acknowledge {misuse}"))["status"], "acknowledged");
    ok(&format!("governance propose freeze {about} --cause breach --details {misuse}"));
    let frozen = wait_for("the freeze", Duration::from_secs(60), || {
        Some(ok(&format!("alert show {misuse}"))).filter(|alert| alert["status"] == "frozen")
    });
    assert_eq!(frozen["events"].as_array().unwrap().len(), 4);
    assert_eq!(ok(&format!("alert show {harmless}"))["reason"], "typos");
}
