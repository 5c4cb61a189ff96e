//! Measures a node with many clients of live events.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use medveil_ledger::Digest;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::sleep,
};

use crate::{
    fixture::{external, genesis, note, private_actor},
    other_process::Process,
};

/// The number of clients.
const CLIENTS: usize = 1_000;

/// The number of events, one after the other.
const EVENTS: u8 = 50;

/// A client's progress: the number of events that it has seen, and the time of the last one.
type Seen = Mutex<(usize, Option<Instant>)>;

#[test]
#[ignore = "measures: cargo test --release -p medveil-api --test api -- --ignored --nocapture \
            many_clients"]
fn a_thousand_clients_follow_live_events_while_others_read() {
    let node = Process::node();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(measure(&node));
}

async fn measure(node: &Process) {
    let before = node.memory();
    let begun = Arc::new(AtomicUsize::new(0));
    let seen: Vec<Arc<Seen>> = (0..CLIENTS).map(|_| Arc::default()).collect();
    let started = Instant::now();
    for seen in &seen {
        let (address, begun, seen) = (node.address.clone(), begun.clone(), seen.clone());
        let headers = node.headers.clone();
        tokio::spawn(async move { follow(&address, &headers, &begun, &seen).await });
    }
    until("all clients follow", || begun.load(Relaxed) == CLIENTS).await;
    let (took, with_clients) = (started.elapsed(), node.memory());
    println!("{CLIENTS} clients after {} ms", took.as_millis());
    println!("memory: {before:.0} MB before, {with_clients:.0} MB with them");
    let is_over = Arc::new(AtomicBool::new(false));
    let readers = ["/healthz", "/api/v1/members/hospital-1", "/api/v1/datasets"].map(|path| {
        let (address, is_over) = (node.address.clone(), is_over.clone());
        (path, tokio::spawn(async move { read(&address, path, &is_over).await }))
    });
    let (mut spreads, mut cpu) = (Vec::new(), -node.cpu_seconds());
    for number in 1..=EVENTS {
        act(&node.address, number).await;
        let has_come = |seen: &Arc<Seen>| seen.lock().unwrap().0 == usize::from(number);
        until("every client has the event", || seen.iter().all(has_come)).await;
        let times = || seen.iter().map(|seen| seen.lock().unwrap().1.unwrap());
        spreads.push(times().max().unwrap() - times().min().unwrap());
    }
    cpu += node.cpu_seconds();
    is_over.store(true, Relaxed);
    spreads.sort();
    let [median, most] = [spreads[spreads.len() / 2], spreads[spreads.len() - 1]];
    println!(
        "{EVENTS} events, from the first client to the last: median {} ms, at most {} ms; \
         {cpu:.1} CPU seconds",
        median.as_millis(),
        most.as_millis()
    );
    for (path, times) in readers {
        let mut times = times.await.unwrap();
        times.sort();
        let at = |part: usize| times[times.len() * part / 100].as_secs_f64() * 1000.0;
        println!("meanwhile {path}: median {:.1} ms, 99 of 100 within {:.1} ms", at(50), at(99));
    }
    println!("memory at the end: {:.0} MB", node.memory());
}

/// Follows the live events, and notes when those come that [`act`] causes.
async fn follow(address: &str, headers: &str, begun: &AtomicUsize, seen: &Seen) {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let head = format!(
        "GET /api/v1/events?kind=audit.notarised HTTP/1.1\r\n{headers}\
         accept: text/event-stream\r\n\r\n"
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    let (mut buffer, mut has_begun) = (vec![0; 2048], false);
    loop {
        let read = stream.read(&mut buffer).await.unwrap();
        assert!(read > 0, "the node has closed the connection");
        let text = String::from_utf8_lossy(&buffer[..read]);
        if !has_begun && text.contains("id: ") {
            has_begun = true;
            begun.fetch_add(1, Relaxed);
        }
        if text.contains("event: ") {
            let mut seen = seen.lock().unwrap();
            *seen = (seen.0 + 1, Some(Instant::now()));
        }
    }
}

/// Reads a path again and again, and returns how long each answer took.
async fn read(address: &str, path: &str, is_over: &AtomicBool) -> Vec<Duration> {
    let mut times = Vec::new();
    while !is_over.load(Relaxed) {
        let started = Instant::now();
        let answer = ask(address, &format!("GET {path} HTTP/1.1\r\n"), "").await;
        assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
        times.push(started.elapsed());
        sleep(Duration::from_millis(20)).await;
    }
    times
}

/// Hands in a note of an account that only this test uses.
async fn act(address: &str, number: u8) {
    let (actor, chain) = (private_actor(3), genesis().chain_id());
    let mut note = note(external(1), 0);
    note.details = Digest([number; 32]);
    let status = ask(address, "GET /api/v1/status HTTP/1.1\r\n", "").await;
    let status: serde_json::Value =
        serde_json::from_str(status.split_once("\r\n\r\n").unwrap().1).unwrap();
    let expires = status["tip"]["height"].as_u64().unwrap() + 500;
    let (account, signer) = (actor.id, actor.key.public());
    let nonce = u64::from(number) - 1;
    let body = medveil_ledger::Body { chain, account, signer, nonce, expires, action: note.into() };
    let bytes = hex::encode(body.sign(&actor.key).encode());
    let head = "POST /api/v1/transactions HTTP/1.1\r\ncontent-type: application/json\r\n";
    let answer = ask(address, head, &format!("{{\"transaction\":\"{bytes}\"}}")).await;
    assert!(answer.starts_with("HTTP/1.1 202"), "{answer}");
}

/// The answer to one request, on a connection of its own.
async fn ask(address: &str, head: &str, body: &str) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let length = body.len();
    let request = format!(
        "{head}host: localhost\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    answer
}

async fn until(what: &str, done: impl Fn() -> bool) {
    let started = Instant::now();
    while !done() {
        assert!(started.elapsed() < Duration::from_secs(60), "{what}: not within a minute");
        sleep(Duration::from_millis(1)).await;
    }
}
