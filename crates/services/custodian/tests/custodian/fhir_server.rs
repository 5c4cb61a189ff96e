//! A FHIR server is a source like a folder. The server is a mock on the loopback interface.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use medveil_custodian::Place;
use medveil_custodian::project::LOSSES;
use medveil_ledger::action::ProjectOrder;
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::terms::ConsentMode;
use serde_json::{Value, json};

use crate::common::key;
use crate::exports::changes;
use crate::world::*;

/// The resources on a page, and the requests after which a token expires.
const PAGE: usize = 4;
const TOKEN_USES: usize = 3;

#[derive(Default)]
struct State {
    base: String,
    /// The glucose of each patient.
    patients: BTreeMap<u8, &'static str>,
    can_export: bool,
    /// The number of the token in force, and its uses.
    token: (usize, usize),
    nonces: BTreeSet<String>,
    polls: usize,
    asked: Vec<String>,
    /// Replaces a text in every answer.
    fault: Option<(String, String)>,
    /// Whole answers, each given once in place of the usual one to a request that starts so.
    script: Vec<(&'static str, String)>,
    /// Whether a request had a token.
    saw_token: bool,
    ended: bool,
}

struct Server(SocketAddr, Arc<Mutex<State>>);

impl Server {
    fn start(patients: u8, can_export: bool) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let at = listener.local_addr().unwrap();
        let patients = (1..=patients).map(|number| (number, "5.50")).collect();
        let state =
            State { base: format!("http://{at}/r4"), patients, can_export, ..State::default() };
        let server = Server(at, Arc::new(Mutex::new(state)));
        let state = Arc::clone(&server.1);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let mut state = state.lock().unwrap();
                if state.ended {
                    return;
                }
                state.serve(stream);
            }
        });
        server
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.1.lock().unwrap()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Ok(mut state) = self.1.lock() {
            state.ended = true;
        }
        let _ = TcpStream::connect(self.0);
    }
}

impl State {
    fn serve(&mut self, mut stream: TcpStream) {
        let mut reader = BufReader::new(&stream);
        let lines = reader.by_ref().lines().map_while(Result::ok);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let header = |name: &str| head.iter().find_map(|line| line.strip_prefix(name));
        let mut body = String::new();
        let length = header("content-length: ").map_or(0, |length| length.parse().unwrap());
        reader.take(length).read_to_string(&mut body).unwrap();
        let request = head[0].rsplit_once(' ').unwrap().0.replacen("/r4", "", 1);
        self.saw_token |= header("authorization: ").is_some();
        if let Some(at) = self.script.iter().position(|(start, _)| request.starts_with(start)) {
            let _ = stream.write_all(self.script.remove(at).1.as_bytes());
            return self.asked.push(request);
        }
        let (status, headers, mut body) = match request.as_str() {
            "GET /.well-known/smart-configuration" => {
                (200, String::new(), json!({ "token_endpoint": self.url("token") }).to_string())
            }
            "POST /token" => (200, String::new(), self.sign_in(&body)),
            _ if header("authorization: Bearer t") != Some(&self.token.0.to_string())
                || self.token.1 == TOKEN_USES =>
            {
                (401, String::new(), String::new())
            }
            _ => self.answer(&request),
        };
        self.asked.push(request);
        let mut start = format!("HTTP/1.1 {status} X\r\n{headers}");
        if let Some((right, wrong)) = &self.fault {
            (start, body) = (start.replace(right, wrong), body.replace(right, wrong));
        }
        let _ = write!(stream, "{start}content-length: {}\r\n\r\n{body}", body.len());
    }

    fn url(&self, path: &str) -> String {
        format!("{}/{path}", self.base)
    }

    fn sign_in(&mut self, form: &str) -> String {
        assert!(form.contains("grant_type=client_credentials"));
        let assertion = form.split_once("client_assertion=").unwrap().1.replace("%2E", ".");
        let assertion = assertion.replace("%2D", "-").replace("%5F", "_");
        let parts =
            Vec::from_iter(assertion.split('.').map(|part| URL_SAFE_NO_PAD.decode(part).unwrap()));
        let [header, claims] =
            [0, 1].map(|at| serde_json::from_slice::<Value>(&parts[at]).unwrap());
        assert_eq!(
            (header, parts[2].len()),
            (json!({ "alg": "ES384", "kid": "k1", "typ": "JWT" }), 96)
        );
        assert!(claims["iss"] == "medveil" && claims["sub"] == "medveil");
        assert!(
            claims["aud"] == self.url("token") && self.nonces.insert(claims["jti"].to_string())
        );
        self.token = (self.token.0 + 1, 0);
        json!({ "access_token": format!("t{}", self.token.0), "token_type": "bearer" }).to_string()
    }

    fn resources(&self, name: &str) -> Vec<String> {
        let resource = |(number, glucose): (&u8, &&str)| match (name, patient(*number)) {
            ("Patient", id) => format!(r#"{{"resourceType": "Patient", "id": "{id}"}}"#),
            (_, id) => format!(
                r#"{{"resourceType": "Observation", "id": "o{number}", "status": "final",
                "subject": {{"reference": "Patient/{id}"}}, "valueQuantity": {{"value": {glucose}}}}}"#
            ),
        };
        self.patients.iter().map(resource).collect()
    }

    fn answer(&mut self, request: &str) -> (u16, String, String) {
        self.token.1 += 1;
        let (path, query) = request.split_once('?').unwrap_or((request, ""));
        let count = self.patients.len();
        let body = match path {
            "GET /metadata" => json!({
                "resourceType": "CapabilityStatement", "fhirVersion": "4.0.1",
                "rest": [{
                    "resource": [{ "type": "Patient" }, { "type": "Observation" }],
                    "operation": [{ "name": if self.can_export { "export" } else { "meta" } }],
                }],
            })
            .to_string(),
            "GET /Patient/$export" => {
                let header = format!("content-location: {}\r\n", self.url("status"));
                return (202, header, String::new());
            }
            "GET /status" if self.polls == 0 => {
                self.polls += 1;
                return (429, "retry-after: 0\r\n".into(), String::new());
            }
            "GET /status" => {
                let item = |path| json!({ "url": self.url(path), "count": count });
                let output = [item("files/Patient"), item("files/Observation")];
                json!({ "requiresAccessToken": true, "output": output, "error": [] }).to_string()
            }
            "DELETE /status" => return (202, String::new(), String::new()),
            "GET /outcome" => {
                json!({ "resourceType": "OperationOutcome", "issue": [{ "severity": "error" }] })
                    .to_string()
            }
            _ if path.starts_with("GET /files/") => {
                let all = self.resources(path.rsplit('/').next().unwrap());
                all.iter().rev().map(|resource| resource.replace('\n', "") + "\n").collect()
            }
            _ => self.page(path.trim_start_matches("GET /"), query),
        };
        (200, String::new(), body)
    }

    fn page(&self, name: &str, query: &str) -> String {
        let from = query.strip_prefix("from=").map_or(0, |from| from.parse().unwrap());
        let all = self.resources(name);
        let entries = all.iter().skip(from).take(PAGE);
        let entries =
            Vec::from_iter(entries.map(|resource| format!(r#"{{"resource":{resource}}}"#)));
        let relation = if from + PAGE < all.len() { "next" } else { "self" };
        let url = self.url(&format!("{name}?from={}", from + PAGE));
        let link = json!({ "relation": relation, "url": url });
        let (total, entries) = (all.len(), entries.join(","));
        format!(
            r#"{{"resourceType":"Bundle","total":{total},"link":[{link}],"entry":[{entries}]}}"#
        )
    }
}

/// A hospital with a key for the server.
fn hospital() -> World {
    let world = World::new(1).holding([], crate::formats::FHIR);
    world.chain().adopt_newest_rules();
    // An ECPrivateKey (RFC 5915) on P-384 whose secret is a run of sevens.
    let der =
        [&b"\x30\x3e\x02\x01\x01\x04\x30"[..], &[7; 48], b"\xa0\x07\x06\x05\x2b\x81\x04\x00\x22"];
    let label = "EC PRIVATE KEY";
    let pem = format!(
        "-----BEGIN {label}-----\n{}\n-----END {label}-----\n",
        STANDARD.encode(der.concat())
    );
    let mut file = tempfile::NamedTempFile::new_in(world.home.path()).unwrap();
    file.write_all(pem.as_bytes()).unwrap();
    file.persist(world.home.path().join("ehr.pem")).unwrap();
    world
}

/// Reads the server, and returns why the dataset is not up to date. Another `round` makes another
/// address, as another period would.
fn read(world: &World, server: &Server, round: u32) -> Option<String> {
    read_with(world, server, round, "")
}

/// The same, with further `parts` of the address.
fn read_with(world: &World, server: &Server, round: u32, parts: &str) -> Option<String> {
    let mut keeper = keeper(world, server, round, parts);
    let arriving = world.settings().folder.join("sources/tumours/arriving.partial");
    loop {
        let fault = keeper.turn().unwrap().faulty.pop().map(|(_, name)| name);
        if fault.is_some() || !arriving.exists() {
            return fault;
        }
    }
}

fn keeper(world: &World, server: &Server, round: u32, parts: &str) -> Keeper {
    let mut settings = world.settings();
    let (base, hours) = (server.state().base.clone(), u32::MAX - round);
    let address =
        format!("fhir:{base};client=medveil;key=file:ehr.pem;kid=k1;hours={hours};{parts}");
    settings.datasets[0].path = Place::Folder(address.into());
    let (settings, book) = (settings.within(world.home.path()), world.book.clone());

    Keeper::open_with(settings, book, world.safe.clone(), Hook::default()).unwrap()
}

fn registered(world: &World) -> (u64, u64) {
    let found = world.chain().latest::<Dataset>(&world.dataset).unwrap();
    (found.version, found.value.fingerprint.count)
}

#[test]
fn a_search_and_an_export_give_one_dataset_although_tokens_expire() {
    let (world, server) = (hospital().consenting(1..=20), Server::start(20, false));
    assert_eq!((read(&world, &server, 0), registered(&world)), (None, (1, 40)));
    assert!(server.state().token.0 > 3, "tokens expired between the pages");
    let copy = world.settings().folder.join("sources/tumours/1/Observation.ndjson");
    let copy = String::from_utf8(medveil_scratch::read(copy).unwrap()).unwrap();
    assert!(copy.contains(r#"{"value":5.50}"#));

    server.state().can_export = true;
    assert_eq!((read(&world, &server, 1), registered(&world)), (None, (1, 40)));
    assert!(server.state().asked.ends_with(&["DELETE /status".to_owned()]));
    server.state().patients.extend([(3, "7.1"), (21, "6.0")]);
    assert_eq!((read(&world, &server, 1), registered(&world)), (None, (1, 40)), "once a period");
    assert_eq!((read(&world, &server, 2), changes(&world)), (None, "added 2, changed 1".into()));

    let request = world.request("research", |_| {});
    assert_eq!(read(&world, &server, 2), None);
    let released = std::fs::read(world.release_folder(request, 1).join("Observation.ndjson"));
    let found = crate::traces::findings(&world, "found.ndjson", &released.unwrap());
    assert_eq!((found[0].request, found[0].pseudonyms), (request, 20));
}

#[test]
fn a_faulty_server_is_named_and_the_last_good_version_stays() {
    let (world, server) = (hospital(), Server::start(10, false));
    assert_eq!(read(&world, &server, 0), None);
    let other = Server::start(10, false);
    let (own_page, other_page) = (server.state().url("Patient?"), other.state().url("Patient?"));
    let outcome = format!(r#""error":[{{"url":"{}"}}]"#, server.state().url("outcome"));
    for (round, (can_export, right, wrong, name)) in (1..).zip([
        (false, "\"total\":10", "\"total\":11", "custodian.store_unreachable"),
        (false, "from=8", "from=4", "custodian.source"),
        (false, &own_page, &other_page, "custodian.source"),
        (false, "HTTP/1.1 200", "HTTP/1.1 500", "custodian.store_unreachable"),
        (false, "\"access_token\":\"t", "\"access_token\":\"x", "custodian.store_denied"),
        (true, "\"count\":10", "\"count\":11", "custodian.store_unreachable"),
        (true, "\"P0001\"}", "\"P0001\"", "custodian.source"),
        (true, "\"error\":[]", &outcome, "custodian.source"),
    ]) {
        server.state().can_export = can_export;
        server.state().fault = Some((right.into(), wrong.into()));
        assert_eq!(read(&world, &server, round).as_deref(), Some(name), "{wrong}");
        let fault = world.keeper().store().source(LABEL.parse().unwrap()).unwrap();
        assert!(!fault.unwrap().1.unwrap().contains("P00"));
    }
    assert_eq!((registered(&world), other.state().asked.len()), ((1, 20), 0));
}

fn response(status: u16, body: &Value) -> String {
    let length = body.to_string().len();
    format!("HTTP/1.1 {status} X\r\nretry-after: 0\r\ncontent-length: {length}\r\n\r\n{body}")
}

fn failure(status: u16, code: &str, diagnostics: &str) -> String {
    let issue = json!({ "severity": "error", "code": code, "diagnostics": diagnostics });
    response(status, &json!({ "resourceType": "OperationOutcome", "issue": [issue] }))
}

#[test]
fn an_export_survives_transient_errors_and_a_broken_download() {
    let (world, server) = (hospital(), Server::start(10, true));
    let mut script = vec![("GET /status", failure(500, "transient", "")); 7];
    script.push(("GET /files/Patient", "HTTP/1.1 200 X\r\ncontent-length: 99\r\n\r\n{".into()));
    script.push(("GET /files/Observation", response(500, &Value::Null)));
    server.state().script = script;
    assert_eq!((read(&world, &server, 0), registered(&world)), (None, (1, 20)));
    let state = server.state();
    let exports = state.asked.iter().filter(|request| request.contains("$export")).count();
    assert_eq!((exports, state.script.len()), (1, 0));
}

#[test]
fn a_partial_export_is_counted_and_used_as_far_as_the_steward_accepts() {
    let (world, server) = (hospital(), Server::start(10, true));
    let outcome = format!(r#""error":[{{"url":"{}"}}]"#, server.state().url("outcome"));
    server.state().fault = Some((r#""error":[]"#.into(), outcome));
    server.state().patients.insert(3, "damaged");
    assert!(read_with(&world, &server, 0, "accept-loss=1").is_some());
    let source = world.keeper().store().source(LABEL.parse().unwrap()).unwrap();
    assert!(source.unwrap().1.unwrap().contains("`;accept-loss=2`"));

    // A download that breaks off after a damaged line does not count it twice.
    let cut = "HTTP/1.1 200 X\r\ncontent-length: 99\r\n\r\n{\n";
    server.state().script = vec![("GET /files/Observation", cut.into())];
    assert_eq!(
        (read_with(&world, &server, 1, "accept-loss=2"), registered(&world)),
        (None, (1, 19))
    );

    server.state().script = vec![("GET /outcome", failure(200, "too-costly", ""))];
    assert!(read_with(&world, &server, 2, "accept-loss=99").is_some());

    // Recipients are told for as long as their data have the loss.
    let project = world.request("research", |terms| terms.consent = ConsentMode::OptOut);
    let told = |number| std::fs::read_to_string(world.release_folder(project, number).join(LOSSES));
    read_with(&world, &server, 3, "accept-loss=2");
    assert!(told(1).unwrap().contains("reported: 1; unreadable resources: 1"));
    let repaired = Server::start(10, true);
    assert_eq!((read(&world, &repaired, 4), registered(&world)), (None, (2, 20)));
    world.chain().apply_action(&key(RESEARCHER), ProjectOrder { project });
    read(&world, &repaired, 4);
    assert!(world.posted(project).unwrap().version == 2 && told(2).is_err());
}

#[test]
fn a_restarted_node_resumes_an_export_unless_the_server_has_lost_it() {
    for (script, exports) in
        [(vec![], 1), (vec![("GET /status", failure(404, "not-found", ""))], 2)]
    {
        let (world, server) = (hospital(), Server::start(10, true));
        let busy = "HTTP/1.1 202 X\r\nretry-after: 600\r\ncontent-length: 0\r\n\r\n";
        server.state().script = vec![("GET /status", busy.into())];
        let mut stopped = keeper(&world, &server, 0, "");
        while !server.state().script.is_empty() {
            assert!(stopped.turn().unwrap().faulty.is_empty());
        }
        drop(stopped);
        server.state().script = script;
        assert_eq!((read(&world, &server, 0), registered(&world)), (None, (1, 20)));
        let count = |part| server.state().asked.iter().filter(|it| it.contains(part)).count();
        assert_eq!([count("$export"), count("DELETE")], [exports; 2]);
        assert!(!world.settings().folder.join("sources/tumours/pending-export.json").exists());
    }
}

#[test]
fn a_manifest_may_ask_for_the_token_in_a_string_or_not_at_all() {
    let (world, server) = (hospital(), Server::start(10, true));
    for (round, habit) in (0..).zip([r#""requiresAccessToken":"true""#, r#""message":"""#]) {
        server.state().fault = Some((r#""requiresAccessToken":true"#.into(), habit.into()));
        assert_eq!((read(&world, &server, round), registered(&world)), (None, (1, 20)));
    }
}

#[test]
fn private_files_get_their_signature_and_never_the_token() {
    let (world, server, storage) = (hospital(), Server::start(1, true), Server::start(0, false));
    let mut file = tempfile::NamedTempFile::new_in(world.home.path()).unwrap();
    file.write_all(b"?sp=r&sig=a%2B\n").unwrap();
    let url = storage.state().url("blob");
    let manifest = json!({ "requiresAccessToken": false, "output": [{ "url": url }] });
    server.state().script = vec![("GET /status", response(200, &manifest))];
    let resource = json!({ "resourceType": "Patient", "id": "P0001" });
    storage.state().script = vec![("GET /blob?sp=r&sig=a%2B", response(200, &resource))];
    let parts = format!("files={url};files-sas=file:{}", file.path().display());
    assert_eq!((read_with(&world, &server, 0, &parts), registered(&world)), (None, (1, 1)));
    assert!(!storage.state().saw_token);
}

#[test]
fn drugs_that_an_export_refuses_are_read_by_their_references() {
    let (world, server) = (hospital(), Server::start(1, true));
    let types = ["Patient", "Medication", "MedicationRequest", "DocumentReference"];
    let rest = json!({ "resource": types.map(|name| json!({ "type": name })) });
    let statement = json!({ "resourceType": "CapabilityStatement", "rest": [rest] });
    let order = json!({
        "resourceType": "MedicationRequest", "id": "m", "subject": { "reference": "Patient/P0001" },
        "medicationReference": { "reference": server.state().url("Medication/w/_history/2") },
    });
    let ingredients = ["Medication/w", "Substance/gone", "Medication/.."]
        .map(|link| json!({ "itemReference": { "reference": link } }));
    let drug = json!({ "resourceType": "Medication", "id": "w", "ingredient": ingredients });
    let refused = "GET /Patient/$export?_type=DocumentReference,Medication,";
    server.state().script = vec![
        ("GET /metadata", response(200, &statement)),
        (refused, failure(400, "processing", "")),
        ("GET /files/Observation", response(200, &order)),
        ("GET /Medication/w", response(200, &drug)),
        ("GET /Substance/gone", failure(404, "not-found", "")),
    ];
    assert_eq!((read_with(&world, &server, 0, "mode=export"), registered(&world)), (None, (1, 3)));
    let state = server.state();
    assert!(state.script.is_empty());
    assert_eq!(state.asked.iter().filter(|request| request.contains("/Medication/")).count(), 1);
}

#[test]
fn the_steward_gets_the_servers_explanation_without_ids() {
    let (world, server) = (hospital(), Server::start(1, true));
    let said = "one export in 24 hours\u{1b};\nlast was Patient/abc P0001";
    server.state().script = vec![("GET /Patient/$export", failure(400, "business-rule", said))];
    assert_eq!(read(&world, &server, 0).as_deref(), Some("custodian.source"));
    let source = world.keeper().store().source(LABEL.parse().unwrap()).unwrap();
    let fault = source.unwrap().1.unwrap();
    assert!(fault.ends_with("business-rule: one export in 24 hours; last was … …"), "{fault}");
}
