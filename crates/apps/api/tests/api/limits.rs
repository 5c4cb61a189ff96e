//! Tests the limits of the API.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
};

use medveil_engine::MempoolLimits;
use serde_json::json;

use crate::fixture::{Server, external, folder, note, private_actor};

#[test]
fn a_full_queue_pushes_back() {
    let limits = MempoolLimits { transactions: 3, bytes: 1 << 20, per_account: 2 };
    let server = Server::start(folder("full"), |config| config.mempool = limits);
    let (first, second) = (private_actor(1), private_actor(2));
    // These transactions wait forever, since earlier nonces are missing.
    let waiting =
        |actor, nonce| server.body(actor, nonce, note(external(1), 1)).sign(&actor.key).encode();
    let taken = server.submit(&waiting(&first, 5), "");
    assert_eq!(taken.status, 202);
    assert_eq!(server.submit(&waiting(&first, 6), "").status, 202);
    let answer = server.submit(&waiting(&first, 7), "");
    answer.problem(429, "mempool.account_full");
    assert_eq!(answer.retry_after.as_deref(), Some("1"));
    assert_eq!(server.submit(&waiting(&second, 5), "").status, 202);
    server.submit(&waiting(&second, 6), "").problem(429, "mempool.full");
    let batch = server.submit_all(&[waiting(&second, 7)]);
    assert_eq!((batch.status, batch.retry_after.as_deref()), (200, Some("1")));
    assert_eq!(batch.json()["results"][0]["error"]["code"], "mempool.full");
    let status = server.ok("/api/v1/status");
    assert_eq!(status["mempool"]["transactions"], 3);
    // If a transaction still waits when the time is up, the answer says so.
    let id = taken.json()["id"].as_str().unwrap().to_owned();
    let answer = server.get(&format!("/api/v1/transactions/{id}?wait=1"));
    assert_eq!((answer.status, &answer.json()["status"]), (200, &json!("waiting")));
    server.stop();
}

#[test]
fn what_no_block_takes_in_time_is_told_as_expired() {
    let server = Server::start(folder("expiring"), |_| {});
    let actor = private_actor(1);
    let mut body = server.body(&actor, 3, note(external(1), 1));
    body.expires = server.node.index().height() + 5;
    server.submit(&body.sign(&actor.key).encode(), "?wait=30").problem(422, "mempool.expired");
    server.stop();
}

#[test]
fn one_visitor_does_not_take_all_places_of_live_events() {
    let server = Server::start(folder("live-places"), |_| {});
    let address = server.base.strip_prefix("http://").unwrap();
    let follow = |visitor: &str| {
        let mut stream = TcpStream::connect(address).unwrap();
        let head =
            "GET /api/v1/events HTTP/1.1\r\nhost: localhost\r\naccept: text/event-stream\r\n";
        write!(stream, "{head}x-forwarded-for: {visitor}\r\n\r\n").unwrap();
        let mut status = [0; 12];
        stream.read_exact(&mut status).unwrap();
        (String::from_utf8(status.to_vec()).unwrap(), stream)
    };
    let followers: Vec<_> = (0..128).map(|_| follow("203.0.113.7")).collect();
    assert!(followers.iter().all(|(status, _)| status.ends_with("200")));
    assert!(follow("203.0.113.7").0.ends_with("429"));
    assert!(follow("203.0.113.8").0.ends_with("200"), "others have places of their own");
    drop(followers);
    server.until("the places are free again", || follow("203.0.113.7").0.ends_with("200"));
    server.stop();
}
