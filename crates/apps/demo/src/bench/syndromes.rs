//! `medveil bench syndromes`: the time from a message to the chart of the office.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use chrono::{Local, TimeDelta};
use medveil_steward::command::random;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_syndromes::counts::Counts;
use medveil_syndromes::frame::{Frames, framed};
use medveil_syndromes::stream::{REFRESH, Report, Settings, Stream};
use serde_json::{Value, json};

use super::args::BenchArgs;

/// The load: messages a second over some connections, and for how long.
const RATE: u64 = 200;
const CONNECTIONS: u64 = 4;
const SECONDS: u64 = 30;

/// Districts and diagnoses of the messages.
const DISTRICTS: [&str; 8] =
    ["东城区", "西城区", "朝阳区", "丰台区", "海淀区", "通州区", "顺义区", "大兴区"];
const DIAGNOSES: [&str; 8] = ["J06.9", "A09.9", "R50.9", "J18.9", "I10", "E11.9", "S72.0", "B01.9"];

/// A message: when it was sent and answered, and how many had been sent by then.
struct Sent {
    sent: Instant,
    answered: Instant,
    by_then: u64,
}

/// Sends messages to a stream of its own on this machine, and watches its page as a browser does.
pub fn run(args: &BenchArgs, folder: &Path, console: &Console) -> Result<(), Failure> {
    let stop = Arc::new(AtomicBool::new(false));
    let out = folder.join("syndromes");
    let stream = Stream::open(Settings {
        folder: out.clone(),
        fewest: 5,
        noise: None,
        silence: TimeDelta::minutes(30),
        language: console.language(),
        random: *random()?,
        now: || Local::now().fixed_offset(),
        past: Counts::default(),
        map: None,
        held: Arc::default(),
    });
    let stream = stream.map_err(Failure::unusable)?;
    let listener = TcpListener::bind("127.0.0.1:0").map_err(Failure::unusable)?;
    let address = listener.local_addr().map_err(Failure::unusable)?;
    let own = *console;
    let report: Report = Arc::new(move |words| own.note(own.text(&words.en, &words.zh)));
    let receiver = {
        let stop = Arc::clone(&stop);
        std::thread::spawn(move || stream.run(listener, &stop, &report))
    };
    console.note(console.text("measuring for 30 s ...", "正在测量（30 秒）……"));

    let sent = AtomicU64::new(0);
    let (messages, seen) = std::thread::scope(|scope| {
        let reader = scope.spawn(|| watch(&out, &stop));
        let senders: Vec<_> = (0..CONNECTIONS)
            .map(|number| {
                scope.spawn({
                    let sent = &sent;
                    move || send(address, number, sent)
                })
            })
            .collect();
        let messages: Result<Vec<Vec<Sent>>, String> = senders
            .into_iter()
            .map(|sender| sender.join().unwrap_or_else(|_| Err("a sender failed".to_owned())))
            .collect();
        // The last messages reach the page, too.
        std::thread::sleep(Duration::from_secs(2 * u64::from(REFRESH) + 1));
        stop.store(true, Ordering::Relaxed);
        (messages, reader.join().unwrap_or_default())
    });
    let counted = receiver.join().map_err(|_| Failure::unusable("the receiver failed"))?;
    counted.map_err(Failure::unusable)?;
    let messages: Vec<Sent> = messages.map_err(Failure::unusable)?.into_iter().flatten().collect();

    // The page that surely has a message is one that counts as many as had been sent.
    let on_chart = |message: &Sent| {
        let (at, _) = seen.iter().find(|(_, counted)| *counted >= message.by_then)?;
        Some(at.duration_since(message.sent))
    };
    let mut charts: Vec<Duration> = messages.iter().filter_map(on_chart).collect();
    let mut answers: Vec<Duration> =
        messages.iter().map(|message| message.answered - message.sent).collect();
    if charts.len() < messages.len() {
        return Err(Failure::Refused("some messages did not reach the chart".to_owned()));
    }
    let answers = percentiles(&mut answers);
    let charts = percentiles(&mut charts);
    if args.json {
        return console.json(&json!({
            "messages": messages.len(), "a_second": RATE, "answer_ms": answers, "chart_ms": charts,
        }));
    }
    let line = |what: &str, of: &Value| {
        format!("{what}: p50 {} ms, p99 {} ms, max {} ms", of["p50"], of["p99"], of["max"])
    };
    console.print(format!("{} messages, {RATE} a second", messages.len()))?;
    console.print(line(console.text("to the answer", "至应答"), &answers))?;
    console.print(line(console.text("to the chart in a browser", "至浏览器中的图表"), &charts))
}

fn percentiles(times: &mut [Duration]) -> Value {
    times.sort_unstable();
    let at = |share: f64| times[((times.len() - 1) as f64 * share) as usize].as_millis() as u64;
    json!({ "p50": at(0.5), "p99": at(0.99), "max": at(1.0) })
}

/// Sends its part of the messages at even distances, and waits for each answer.
fn send(address: SocketAddr, number: u64, all: &AtomicU64) -> Result<Vec<Sent>, String> {
    let fail = |error: std::io::Error| format!("{address}: {error}");
    let mut stream = TcpStream::connect(address).map_err(fail)?;
    stream.set_nodelay(true).map_err(fail)?;
    stream.set_read_timeout(Some(Duration::from_secs(10))).map_err(fail)?;
    let begin = Instant::now();
    let (mut frames, mut buffer, mut messages) = (Frames::default(), [0; 4096], Vec::new());
    for at in 0..RATE * SECONDS / CONNECTIONS {
        let due = begin + Duration::from_millis(at * 1000 * CONNECTIONS / RATE);
        std::thread::sleep(due.saturating_duration_since(Instant::now()));
        let sent = Instant::now();
        all.fetch_add(1, Ordering::SeqCst);
        stream.write_all(&framed(message(number, at).as_bytes())).map_err(fail)?;
        let answer = loop {
            match frames.next().map_err(|fault| fault.to_string())? {
                Some(answer) => break answer,
                None => match stream.read(&mut buffer).map_err(fail)? {
                    0 => return Err("the receiver closed the connection".to_owned()),
                    length => frames.push(&buffer[..length]),
                },
            }
        };
        if !answer.windows(7).any(|part| part == b"MSA|AA|") {
            return Err("a message was refused".to_owned());
        }
        messages.push(Sent { sent, answered: Instant::now(), by_then: all.load(Ordering::SeqCst) });
    }
    Ok(messages)
}

/// A visit of a patient who does not exist.
fn message(connection: u64, at: u64) -> String {
    let number = connection * 1_000_000 + at;
    let now = Local::now().format("%Y%m%d%H%M%S");
    let of = |texts: [&'static str; 8], step: u64| texts[(number / step % 8) as usize];
    let (district, diagnosis) = (of(DISTRICTS, 1), of(DIAGNOSES, 8));
    format!(
        "MSH|^~\\&|HIS|BENCH|||{now}||ADT^A04^ADT_A01|{number}|P|2.5.1||||||UNICODE UTF-8\r\
         PID|1||{number}^^^HIS^PI||||||||{district}^^北京市^北京市^^CHN\r\
         PV1|1|E\rDG1|1||{diagnosis}^^I10\r"
    )
}

/// Opens the page again and again as a browser does. Returns when it was read, and how many visits
/// it was made of.
fn watch(folder: &Path, stop: &AtomicBool) -> Vec<(Instant, u64)> {
    let mut seen = Vec::new();
    while !stop.load(Ordering::Relaxed) {
        // The status is written after the page that it belongs to.
        let status = std::fs::read(folder.join("hospital").join("status.json")).unwrap_or_default();
        let status: Value = serde_json::from_slice(&status).unwrap_or_default();
        let page = std::fs::read(folder.join("office").join("index.html"));
        if let (Some(counted), true) = (status["counted"].as_u64(), page.is_ok()) {
            seen.push((Instant::now(), counted));
        }
        std::thread::sleep(Duration::from_secs(REFRESH.into()));
    }
    seen
}
