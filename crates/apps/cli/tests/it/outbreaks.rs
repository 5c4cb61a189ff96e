//! Tests of counts and their signals, and of a stream of messages.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use chrono::{DateTime, Local};
use serde_json::json;

use super::Home;
use super::network::{Network, wait_for};
use super::surveillance::{self, HOSPITAL, OFFICE, office_sees, run};

/// Daily counts of two districts; one has an outbreak at the end.
fn counts(header: &str, delimiter: char) -> String {
    let mut table = header.replace(',', &delimiter.to_string()) + "\n";
    for day in 1..=30 {
        for (district, outbreak) in [("海淀区", 30), ("朝阳区", 0)] {
            let cases = 4 + day % 3 + if day > 28 { outbreak } else { 0 };
            let row = [
                format!("2024/6/{day}"),
                district.into(),
                "gastrointestinal".into(),
                cases.to_string(),
            ];
            table += &(row.join(&delimiter.to_string()) + "\n");
        }
    }
    table
}

#[test]
fn an_office_finds_signals_in_its_own_table() {
    let home = Home::new();
    home.write("counts.csv", counts("日期,区县,症候群,病例数", ';'));
    let said = home.ok(&["outbreaks", "counts.csv", "--out", "signals", "--json"]).json();
    assert_eq!((said["to"].as_str(), said["series"].as_u64()), (Some("2024-06-30"), Some(2)));
    let signals = said["signals"].as_array().unwrap();
    assert!(
        !signals.is_empty() && signals.iter().all(|signal| signal["district"] == "北京市海淀区")
    );
    assert!(home.text("signals/index.html").contains("signals in 1 district"));
    let table = home.ok(&["outbreaks", "counts.csv"]).stdout;
    assert!(table.contains("EARS C2") && table.contains("Gastrointestinal infection"), "{table}");
}

#[test]
fn methods_are_compared_with_known_outbreaks() {
    let home = Home::new();
    home.write("counts.csv", counts("date,district,syndrome,cases", ','));
    home.write("known.csv", "from,to,district\n2024-06-29,2024-06-30,海淀区\n");
    let said = home.ok(&["outbreaks", "counts.csv", "--known", "known.csv"]).stdout;
    assert!(said.contains("EARS C2: found 1 of 1 outbreaks; 0 false signals in 19"), "{said}");
}

#[test]
fn a_table_without_days_or_counts_is_refused_by_name() {
    let home = Home::new();
    home.write("a.csv", "district,cases\nA,1\nB,2\n");
    let said = home.run(&["outbreaks", "a.csv"]);
    assert!(
        said.code == Some(2) && said.stderr.contains("name it with `--date`"),
        "{}",
        said.stderr
    );
    home.write("b.csv", "date,cases\n2024-01-01,secret\n2024-01-02,3\n");
    let said = home.run(&["outbreaks", "b.csv"]);
    assert!(said.code == Some(2) && said.stderr.contains("`cases`"), "{}", said.stderr);
    assert!(!said.stderr.contains("secret"));
}

#[test]
fn records_of_visits_are_counted_by_the_syndromes_of_their_diagnoses() {
    let home = Home::with_hospital();
    let said = home.ok(&["outbreaks", "raw/visits.csv", "--out", "s", "--json"]).json();
    assert!(said["series"].as_u64().unwrap() > 0);
    assert!(home.text("s/index.html").contains("Acute respiratory infection"));
}

const RECEIVE: [&str; 5] = ["syndromes", "--listen", "127.0.0.1:0", "--out", "s"];

/// A receiver that is ended with the test.
struct Receiver {
    child: Child,
    address: String,
}

impl Receiver {
    fn new(home: &Home) -> Receiver {
        Self::of(home.command(&RECEIVE))
    }

    fn of(mut command: Command) -> Receiver {
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let mut address = String::new();
        BufReader::new(child.stdout.take().unwrap()).read_line(&mut address).unwrap();
        Receiver { child, address: address.trim().to_owned() }
    }

    /// Sends messages, and returns the answers.
    fn send(&self, messages: &[String]) -> Vec<String> {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
        for message in messages {
            stream.write_all(format!("\x0b{message}\x1c\r").as_bytes()).unwrap();
        }
        let mut answers = String::new();
        while answers.matches('\x1c').count() < messages.len() {
            let mut buffer = [0; 4096];
            let length = stream.read(&mut buffer).unwrap();
            assert!(length > 0, "closed after {answers}");
            answers += std::str::from_utf8(&buffer[..length]).unwrap();
        }
        answers.split_terminator("\x1c\r").map(ToOwned::to_owned).collect()
    }
}

impl Drop for Receiver {
    /// Without a warning, as when the power fails.
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn visit(patient: usize, diagnosis: &str) -> String {
    // All visits have one time. A patient who came before and after midnight would count twice.
    static NOW: LazyLock<DateTime<Local>> = LazyLock::new(Local::now);
    let now = NOW.format("%Y%m%d%H%M%S");
    format!(
        "MSH|^~\\&|HIS|X|||{now}||ADT^A04|{patient}|P|2.5\rPID|1||{patient}^^^X^PI||DOE^JANE||||||\
         x^^Leeds\rPV1|1|E\rDG1|1||{diagnosis}\r"
    )
}

#[test]
fn a_power_failure_loses_and_doubles_nothing_that_was_acknowledged() {
    let home = Home::new();
    let visits = |of: std::ops::Range<usize>| of.map(|at| visit(at, "A09")).collect::<Vec<_>>();
    for (of, count) in [(0..40, 40), (30..47, 17)] {
        let receiver = Receiver::new(&home);
        let answers = receiver.send(&visits(of));
        assert_eq!(answers.iter().filter(|answer| answer.contains("MSA|AA|")).count(), count);
    }
    // Some may wait for others to come. When a group is full, all are told: as many as were sent.
    let receiver = Receiver::new(&home);
    let page = || std::fs::read_to_string(home.path("s/office/index.html")).unwrap_or_default();
    let (mut sent, until) = (47, std::time::Instant::now() + Duration::from_secs(30));
    while !page().contains(&format!("\"n\">{sent} <small>")) {
        assert!(std::time::Instant::now() < until, "{sent}: {}", page());
        receiver.send(&visits(sent..sent + 10));
        sent += 10;
        std::thread::sleep(Duration::from_millis(1500));
    }
    for folder in ["s/office", "s/hospital"] {
        for name in super::names(&home.path(folder)) {
            let bytes = home.read(&format!("{folder}/{name}"));
            assert!(!bytes.windows(4).any(|part| part == b"JANE"), "{name}");
        }
    }
}

#[test]
fn messages_that_cannot_be_counted_are_answered_and_the_stream_goes_on() {
    let home = Home::new();
    let receiver = Receiver::new(&home);
    let good = visit(1, "A09");
    let messages = [
        good.replace("PID|1||1^^^X^PI", "PID|1||"),
        "MSH|^~\\&|HIS|X|||19990101||ADT^A04|7|P|2.5\rPID|1||1\rPV1|1|E\r".to_owned(),
        "no message".to_owned(),
        good,
    ];
    let codes: Vec<String> = receiver
        .send(&messages)
        .iter()
        .map(|answer| answer.split("MSA|").nth(1).unwrap()[..2].to_owned())
        .collect();
    assert_eq!(codes, ["AE", "AE", "AR", "AA"]);
}

#[test]
fn counts_with_noise_are_told_when_their_period_is_over_and_never_change() {
    let home = Home::new();
    let noise = ["--epsilon", "2", "--districts", "Leeds,110108"];
    // A zone further east lets hours pass.
    let start = |zone: &str| {
        let _ = std::fs::remove_file(home.path("s/office/hours.csv"));
        let mut command = home.command(&[&RECEIVE[..], &noise].concat());
        command.env("TZ", zone);
        let receiver = Receiver::of(command);
        let read = || std::fs::read_to_string(home.path("s/office/hours.csv")).ok();
        (receiver, wait_for("the hours", Duration::from_secs(60), read))
    };
    let (receiver, _) = start("UTC0");
    let (local, utc) = ("||ADT", chrono::Utc::now().format("%Y%m%d%H%M%S"));
    let visits = (0..200).map(|patient| {
        let visit = visit(patient, "A09");
        format!("MSH|^~\\&|HIS|X|||{utc}{}", &visit[visit.find(local).unwrap()..])
    });
    assert!(receiver.send(&visits.collect::<Vec<_>>()).iter().all(|it| it.contains("MSA|AA|")));
    drop(receiver);

    let (_, first) = start("EAST-3");
    let cases = |cell: &str| -> Vec<i64> {
        first.lines().filter_map(|line| line.split_once(cell)?.1.parse().ok()).collect()
    };
    let sum: i64 = cases(",Leeds,gastrointestinal,").iter().sum();
    assert!((130..270).contains(&sum) && cases(",北京市海淀区,rash,").len() >= 3, "{first}");
    assert!(first.lines().any(|line| line.contains(",-")), "{first}");
    assert!(start("EAST-3").1.starts_with(&first));
    let page = home.text("s/office/index.html");
    assert!(page.contains("epsilon 2 per patient") && !page.contains("in groups"), "{page}");
    home.ok(&["outbreaks", "s/office/days.csv"]);

    let without = home.run(&RECEIVE);
    assert!(without.code == Some(2) && without.stderr.contains("epsilon 2"), "{}", without.all());
}

#[test]
fn fhir_messages_reach_the_office_within_the_limits_of_a_contract_until_it_is_frozen() {
    let mut network = Network::new(2);
    network.start(HOSPITAL);
    network.start(OFFICE);
    network.reach(HOSPITAL, 1);
    network.reach(OFFICE, 1);
    let (home, words) = (&network.home, |line: &'static str| line.split(' ').collect::<Vec<_>>());
    home.write("visits.csv", "patient_id,age\np1,30\n");
    home.write_key("k.key");
    run(&network, HOSPITAL, "dataset register visits.csv --label visits --key k.key");
    records_need_a_named_plan(&network);
    run(
        &network,
        HOSPITAL,
        "contract publish --label report --template public-health-report --dataset \
         hospital-1/visits --ethics-of visits.csv --min-cohort 8 \
         --recipient hospital-2",
    );
    let node = surveillance::at(&network, HOSPITAL);
    let node: Vec<_> = node.split(' ').collect();
    let receive = [&RECEIVE[..], &["--contract", "hospital-1/report"], &node].concat();
    let said = home.run(&[&receive[..], &words("--epsilon 1.5 --districts Leeds")].concat());
    assert!(said.code == Some(1) && said.stderr.contains("--epsilon is more"), "{}", said.all());

    let fhir = format!("127.0.0.1:{}", super::network::free_ports(1)[0]);
    let _receiver = Receiver::of(home.command(&[&receive[..], &["--fhir", &fhir]].concat()));
    let send = |patient: u32, hours_ahead: i64| {
        let start = (chrono::Utc::now() + chrono::TimeDelta::hours(hours_ahead)).to_rfc3339();
        let bundle = json!({ "resourceType": "Bundle", "type": "message", "entry": [
            { "resource": { "resourceType": "Encounter", "period": { "start": start } } },
            { "resource": { "resourceType": "Patient", "address": [{ "city": "Leeds" }],
                "identifier": [{ "value": patient.to_string() }] } },
            {
                "resource": {
                    "resourceType": "Condition", "code": { "coding": [{ "code": "A09" }] }
                }
            },
        ] });
        ureq::post(format!("http://{fhir}/$process-message")).send(bundle.to_string())
    };
    assert!(matches!(send(0, 2), Err(ureq::Error::StatusCode(422))));
    for patient in 0..8 {
        assert_eq!(send(patient, 0).unwrap().headers()["content-type"], "application/fhir+json");
    }
    let header = json!({ "resource": { "resourceType": "MessageHeader" } });
    let message = json!({ "resourceType": "Bundle", "type": "message", "entry": [header] });
    let answer = ureq::post(format!("http://{fhir}/$process-message")).send(message.to_string());
    assert_eq!(answer.unwrap().body_mut().read_to_string().unwrap(), "");
    let page = home.path("s/office/index.html");
    let shown = |text: &str| {
        let page = || std::fs::read_to_string(&page).ok();
        wait_for(text, Duration::from_secs(90), || page().filter(|page| page.contains(text)))
    };
    assert!(shown("\"n\">8 <small>").contains("groups of at least 8"));

    let view = office_sees(&network, "/hospitals/0/last_report/entry", &json!(1));
    assert_eq!(surveillance::cases(&view, "gastrointestinal"), 8);
    office_sees(&network, "/hospitals/0/status", &json!("reporting"));
    let contract = &view["hospitals"][0]["contract"];
    surveillance::only_owners_report_and_only_recipients_read(&network, contract);
    surveillance::late_and_repeated_reports_count_once(&mut network, contract);
    surveillance::a_hospital_that_is_down_is_shown_as_silent(&mut network);

    run(&network, HOSPITAL, "contract freeze hospital-1/report");
    shown("Reporting is paused");
    surveillance::is_not_accepted(&network, HOSPITAL, contract);
    surveillance::gets_no_reports(&network, OFFICE, contract);
    let view = office_sees(&network, "/hospitals/0/status", &json!("not-allowed"));
    assert_eq!(view["series"], json!([]));
}

fn records_need_a_named_plan(network: &Network) {
    let publish = |options: &str| {
        let line = format!(
            "contract publish --label report --template public-health-report --dataset \
             hospital-1/visits --ethics-of visits.csv --dry-run --json {options} {}",
            surveillance::at(network, HOSPITAL)
        );
        network.home.run(&Vec::from_iter(line.split_whitespace()))
    };
    let plan = |options| publish(options).json()["plan"].as_str().unwrap().to_owned();
    assert_eq!(plan(""), plan("--answers"));
    assert_eq!(publish("--plan public-health-report").json()["release"], "controlled");
    assert!(publish("--release controlled").stderr.contains("gives only counts"));
}
