//! Measures how many requests a node answers with a second of a processor, beside nginx with files
//! of the same size, and whether its memory grows meanwhile.

use std::{
    io::{Read as _, Write as _},
    net::{TcpListener, TcpStream},
    process::Command,
    sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    time::{Duration, Instant},
};

use crate::other_process::Process;

/// The number of connections. Each is kept, and has one request at a time.
const CONNECTIONS: usize = 16;

/// The number of turns that node and nginx take for each path.
const TURNS: usize = 5;

/// The duration of a turn.
const TURN: Duration = Duration::from_secs(2);

#[test]
#[ignore = "measures, and needs nginx: MEDVEIL_NGINX=/usr/sbin/nginx cargo test --release -p \
            medveil-api --test api -- --ignored --nocapture beside_nginx"]
fn reading_beside_files_of_nginx() {
    let node = Process::node();
    let folder = tempfile::tempdir().unwrap();
    let nginx = nginx(folder.path());
    println!("| path | bytes | node, a CPU second | nginx | ratio |");
    println!("|---|---|---|---|---|");
    for path in [
        "/api/v1/members/hospital-1",
        "/api/v1/parameters/current",
        "/api/v1/datasets",
        "/api/v1/contracts",
        "/api/v1/events?limit=10",
        "/api/v1/status",
        "/healthz",
    ] {
        let body = ask(&node, &mut TcpStream::connect(&node.address).unwrap(), path);
        std::fs::write(folder.path().join("file.json"), vec![b' '; body]).unwrap();
        let mut both = [Vec::new(), Vec::new()];
        for _ in 0..TURNS {
            both[0].push(turn(&node, path, TURN));
            both[1].push(turn(&nginx, "/file.json", TURN));
        }
        let [own, other] = both.map(|mut rates| {
            rates.sort_by(f64::total_cmp);
            rates[TURNS / 2]
        });
        println!("| `{path}` | {body} | {own:.0} | {other:.0} | {:.2} |", own / other);
    }
}

#[test]
#[ignore = "measures: MEDVEIL_MINUTES=10 cargo test --release -p medveil-api --test api -- \
            --ignored --nocapture memory_while_reading"]
fn memory_while_reading() {
    let minutes = std::env::var("MEDVEIL_MINUTES").map_or(1, |n| n.parse().unwrap());
    let node = Process::node();
    println!("before: {:.0} MB", node.memory());
    let paths = ["/api/v1/members/hospital-1", "/api/v1/events?limit=50", "/api/v1/contracts"];
    for minute in 1..=minutes {
        let rates = paths.map(|path| turn(&node, path, Duration::from_secs(20)) as u64);
        println!("after {minute} min: {:.0} MB; {rates:?} a CPU second", node.memory());
    }
}

/// Starts nginx with one process, which serves a folder.
fn nginx(folder: &std::path::Path) -> Process {
    let program = std::env::var("MEDVEIL_NGINX").unwrap_or_else(|_| "nginx".to_owned());
    let free = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let root = folder.display();
    let settings = format!(
        "user root root; daemon off; master_process off; pid {root}/pid; error_log stderr;
        events {{ worker_connections 1024; }}
        http {{
            access_log off; sendfile on; keepalive_requests 1000000000;
            client_body_temp_path {root}; proxy_temp_path {root}; fastcgi_temp_path {root};
            uwsgi_temp_path {root}; scgi_temp_path {root};
            types {{ application/json json; }}
            server {{ listen {free}; root {root}; }}
        }}"
    );
    let file = folder.join("nginx.conf");
    std::fs::write(&file, settings).unwrap();
    let nginx = Process::start(
        Command::new(program).args(["-e", "stderr", "-c"]).arg(file),
        free.to_string(),
    );
    while TcpStream::connect(free).is_err() {
        std::thread::sleep(Duration::from_millis(10));
    }
    nginx
}

/// Asks a server over all connections for a while. Returns the answers for each CPU second
/// that it has used.
fn turn(server: &Process, path: &str, lasts: Duration) -> f64 {
    let (answers, is_over) = (AtomicU64::new(0), AtomicBool::new(false));
    let (started, cpu) = (Instant::now(), server.cpu_seconds());
    std::thread::scope(|scope| {
        for _ in 0..CONNECTIONS {
            scope.spawn(|| {
                let mut stream = TcpStream::connect(&server.address).unwrap();
                stream.set_nodelay(true).unwrap();
                while !is_over.load(Relaxed) {
                    ask(server, &mut stream, path);
                    answers.fetch_add(1, Relaxed);
                }
            });
        }
        std::thread::sleep(lasts.saturating_sub(started.elapsed()));
        is_over.store(true, Relaxed);
    });
    answers.load(Relaxed) as f64 / (server.cpu_seconds() - cpu)
}

/// Makes a request, and returns the size of the answer's body.
fn ask(server: &Process, stream: &mut TcpStream, path: &str) -> usize {
    let request = format!("GET {path} HTTP/1.1\r\n{}\r\n", server.headers);
    stream.write_all(request.as_bytes()).unwrap();
    let (mut answer, mut buffer) = (Vec::new(), [0; 16 << 10]);
    loop {
        let read = stream.read(&mut buffer).unwrap();
        assert!(read > 0, "{path}: the connection was closed");
        answer.extend_from_slice(&buffer[..read]);
        let Some(head) = answer.windows(4).position(|bytes| bytes == b"\r\n\r\n") else { continue };
        let text = std::str::from_utf8(&answer[..head]).unwrap().to_ascii_lowercase();
        assert!(text.starts_with("http/1.1 200"), "{path}: {text}");
        let length = text.lines().find_map(|line| line.strip_prefix("content-length: "));
        let length: usize = length.unwrap().trim().parse().unwrap();
        if answer.len() >= head + 4 + length {
            return length;
        }
    }
}
