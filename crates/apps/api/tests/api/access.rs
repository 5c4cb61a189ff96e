//! Tests of access control. A header of a proxy makes a request one from elsewhere.

use std::sync::OnceLock;

use medveil_api::{ENDPOINTS, Endpoint, Level, Role};
use medveil_ledger::{
    AccountId, Canonical as _, ConsentId, ContractId, DatasetId, Digest, OrganisationId, RequestId,
    SigningKey, Slug,
    action::{
        ConsentWithdraw, ContractPublish, GovernancePropose, PatientEnrol, PatientInvite,
        RequestSubmit, RequestVote,
    },
    bounded::BoundedSet,
    measure::AdmitOrganisation,
    state::{organisation::OrganisationName, request::Subject},
    template::{Particulars, Template},
    terms::ConsentMode,
};
use serde_json::{Value, json};

use crate::{
    fixture::{
        Actor, Answer, ELSEWHERE, Server, external, folder, key, note, private_actor, register,
        wallet,
    },
    life::{PLAN, ask, consent, id_of, set},
};

/// A node that lets only its operator read without a session, and those who use it.
struct Hospital {
    server: Server,
    steward: Actor,
    researcher: Actor,
    patient: Actor,
    neighbour: Actor,
    /// Sits on the committee of the contract `reviewed`, and on no other.
    committee: Actor,
    dataset: DatasetId,
    reviewed: ContractId,
    /// A contract whose committee is the hospital. It asks patients.
    consented: ContractId,
}

fn hospital() -> &'static Hospital {
    static SHARED: OnceLock<Hospital> = OnceLock::new();
    SHARED.get_or_init(|| {
        let server = Server::start_closed(folder("access"));
        let (steward, researcher) = (private_actor(1), private_actor(11));
        let until_ms = now_ms(&server) + 86_400_000;
        let enrol = |seed| {
            let [code, key] = [seed, seed + 1].map(|seed| SigningKey::ed25519([seed; 32]));
            let guardians = BoundedSet::new([]).unwrap();
            server.act(&steward, PatientInvite { code: code.public(), until_ms, guardians });
            let id = AccountId::derive(server.node.rules().chain(), &code.public());
            server.act(&wallet(code, id, 0), PatientEnrol { wallet: key.public() });
            wallet(key, id, 1)
        };
        let (patient, neighbour) = (enrol(101), enrol(103));
        let committee = private_actor(21);
        let board = OrganisationId::new("ethics-board").unwrap();
        let measure = AdmitOrganisation {
            organisation: board,
            name: OrganisationName::new("伦理委员会").unwrap(),
            role: medveil_ledger::role::Role::PublicHealth,
            administrators: [key(21).public()].into(),
            seat: None,
        };
        server.act(&steward, GovernancePropose { measure: measure.into() });
        server.act(&steward, register("visits", 1, 1));
        let (chain, owner) =
            (server.node.rules().chain(), OrganisationId::new("hospital-1").unwrap());
        let dataset = DatasetId::derive(chain, owner, Slug::new("visits").unwrap());
        let publish = |label: &str, committee, consent: Option<ConsentMode>| {
            let mut terms = Template::Custom.terms(&Particulars {
                owner,
                datasets: set([dataset]),
                plan: PLAN,
                ethics: Digest([0xe1; 32]),
                now_ms: now_ms(&server),
                committee: set([committee]),
            });
            terms.consent = consent.unwrap_or(terms.consent);
            let label = Slug::new(label).unwrap();
            server.act(&steward, ContractPublish { label, revision: 1, terms });
            ContractId::derive(chain, owner, label)
        };
        let waiver = ConsentMode::Waiver { ethics: Digest([0xe1; 32]) };
        let reviewed = publish("reviewed", board, Some(waiver));
        let consented = publish("consented", owner, None);
        Hospital {
            server,
            steward,
            researcher,
            patient,
            neighbour,
            committee,
            dataset,
            reviewed,
            consented,
        }
    })
}

fn now_ms(server: &Server) -> u64 {
    server.ok("/api/v1/status")["tip"]["time_ms"].as_u64().unwrap()
}

/// Signs in from elsewhere, and returns the answer.
fn sign_in(server: &Server, actor: &Actor, change: impl FnOnce(&mut Value)) -> Answer {
    let challenge = server.elsewhere("POST", "/api/v1/sessions/challenges", None, b"").json();
    let digest: Digest = challenge["digest"].as_str().unwrap().parse().unwrap();
    let signature = hex::encode(actor.key.sign_digest(digest).encode());
    let mut body = json!({
        "challenge": challenge["challenge"],
        "account": actor.id,
        "key": actor.key.public(),
        "signature": signature,
    });
    change(&mut body);
    server.elsewhere("POST", "/api/v1/sessions", None, body.to_string().as_bytes())
}

pub fn token(server: &Server, actor: &Actor) -> String {
    let answer = sign_in(server, actor, |_| {});
    assert_eq!(answer.status, 200, "{}", answer.json());
    answer.json()["token"].as_str().unwrap().to_owned()
}

/// A path of an endpoint, with ids of nothing.
fn path(endpoint: &Endpoint) -> String {
    let part = |part: &str| match part {
        "{height}" | "{index}" | "{epoch}" | "{version}" => "1".to_owned(),
        "{kind}" => "dataset".to_owned(),
        part if part.starts_with('{') => "00".repeat(32),
        part => part.to_owned(),
    };
    endpoint.path.split('/').map(part).collect::<Vec<_>>().join("/")
}

#[test]
fn every_endpoint_refuses_those_who_may_not_read_it() {
    let Hospital { server, steward, researcher, patient, committee, .. } = hospital();
    let tokens = [
        (None, None),
        (Some(Role::Patient), Some(token(server, patient))),
        (Some(Role::Researcher), Some(token(server, researcher))),
        (Some(Role::Committee), Some(token(server, committee))),
        // An administrator of a hospital is a steward, too, who may read no more than this.
        (Some(Role::Operator), Some(token(server, steward))),
    ];
    let mut checked = 0;
    let is_reading = |it: &&Endpoint| it.method == "GET" || !it.level.is_public();
    for endpoint in ENDPOINTS.iter().filter(is_reading).filter(|it| it.level != Level::Signed) {
        for (role, token) in &tokens {
            let admitted = match role {
                None => endpoint.level.is_public(),
                Some(role) => endpoint.level.roles().any(|admitted| admitted == *role),
            };
            let answer = server.elsewhere(endpoint.method, &path(endpoint), token.as_deref(), b"");
            let refusal = if role.is_none() { 401 } else { 403 };
            let refused = answer.status == refusal;
            assert_eq!(refused, !admitted, "{} for {role:?}: {}", endpoint.path, answer.status);
            // The views in FHIR and Beacon have errors of their own form.
            if refused && endpoint.path.starts_with("/api/") {
                let code = if role.is_none() { "access.sign_in" } else { "access.role" };
                answer.problem(refusal, code);
            }
            checked += 1;
        }
    }
    assert!(checked > 200, "{checked}");
}

#[test]
fn a_patient_reads_what_is_about_the_patient_alone() {
    let Hospital { server, steward, patient, .. } = hospital();
    let token = token(server, patient);
    let status = |path: String| server.elsewhere("GET", &path, Some(&token), b"").status;
    let (own, other) = (patient.id, steward.id);
    for path in
        ["/api/v1/accounts/ID", "/api/v1/events?about=account/ID", "/api/v1/events?account=ID"]
    {
        assert_eq!(status(path.replace("ID", &own.to_string())), 200, "{path}");
        assert_eq!(status(path.replace("ID", &other.to_string())), 403, "{path}");
    }
    assert_eq!(status(format!("/api/v1/patients/{own}/consents")), 200);
    assert_eq!(status("/api/v1/patients".to_owned()), 403);
    // Another parameter does not widen the list.
    assert_eq!(status(format!("/api/v1/events?about=account/{own}&account={other}")), 403);
}

#[test]
fn a_patient_reads_an_own_consent_by_its_id_and_nobody_elses() {
    let Hospital { server, steward, researcher, patient, neighbour, .. } = hospital();
    server.act(patient, consent(patient.id, 1, now_ms(server)));
    let id = ConsentId::derive(server.node.rules().chain(), patient.id, 1);
    let [patient_token, neighbour, researcher, steward] =
        [patient, neighbour, researcher, steward].map(|actor| token(server, actor));
    let read = |token: &str| {
        let paths = ["/api/v1/consents/ID", "/api/v1/events?about=consent/ID", "/fhir/Consent/ID"];
        paths.map(|path| {
            let path = path.replace("ID", &id.to_string());
            server.elsewhere("GET", &path, Some(token), b"").status
        })
    };
    assert_eq!(read(&patient_token), [200; 3]);
    assert_eq!(read(&steward), [200; 3]);
    assert_eq!(read(&neighbour), [403; 3]);
    assert_eq!(read(&researcher), [403; 3]);
    // A withdrawn one is still the patient's.
    server.act(patient, ConsentWithdraw { consent: id });
    assert_eq!(read(&patient_token), [200; 3]);
    // Whether there is such a consent is nobody's business either.
    let absent = format!("/api/v1/consents/{}", "00".repeat(32));
    let answer = server.elsewhere("GET", &absent, Some(&patient_token), b"");
    answer.problem(403, "access.role");
}

#[test]
fn a_committee_reads_the_trail_of_requests_that_it_decides() {
    let Hospital { server, researcher, committee, dataset, reviewed, consented, .. } = hospital();
    let asked = server.act(researcher, RequestSubmit { ask: ask(*reviewed, *dataset) });
    let request = RequestId(id_of(&asked).0);
    let token = token(server, committee);
    let session = server.elsewhere("GET", "/api/v1/sessions/current", Some(&token), b"").json();
    assert_eq!(session["roles"], json!(["committee", "researcher"]));
    let may_read = |kind: &str, id: String| {
        let paths = ["events?about=KIND/ID", "decisions?about=KIND/ID", "audits/KIND/ID"];
        paths.map(|path| {
            let path = format!("/api/v1/{path}").replace("KIND", kind).replace("ID", &id);
            server.elsewhere("GET", &path, Some(&token), b"").status != 403
        })
    };
    assert_eq!(may_read("request", request.to_string()), [true; 3]);
    server.act(committee, RequestVote { request, approve: true });
    assert_eq!(
        may_read("request", request.to_string()),
        [true; 3],
        "it also sees what became of it"
    );
    // Nothing else that the hospital's stewards see.
    for (kind, id) in [
        ("dataset", dataset.to_string()),
        ("contract", consented.to_string()),
        ("account", researcher.id.to_string()),
        ("organisation", "hospital-1".to_owned()),
    ] {
        assert_eq!(may_read(kind, id), [false; 3], "{kind}");
    }
}

#[test]
fn a_forecast_is_the_ledgers_answer_without_the_number_of_consents() {
    let Hospital { server, researcher, patient, dataset, reviewed, consented, .. } = hospital();
    let researcher = token(server, researcher);
    let forecast = |token: Option<&str>, body: Value| {
        server.elsewhere("POST", "/api/v1/forecasts", token, body.to_string().as_bytes())
    };
    let about = |contract| json!({ "ask": ask(contract, *dataset) });
    let height = server.node.index().height();
    let refused = forecast(Some(&researcher), about(*consented)).json();
    let refusal = &refused["outcome"]["refused"];
    assert_eq!(refusal["name"], "decision.coverage", "{refused}");
    assert_eq!(refusal["facts"], json!({ "organisation": "hospital-1", "least": 20 }));
    assert!(refused["height"].as_u64().unwrap() > height);
    let unknown = forecast(Some(&researcher), about(ContractId([9; 32]))).json();
    assert_eq!(unknown["outcome"]["refused"]["name"], "contract.unknown");
    let mut wrong = ask(*reviewed, *dataset);
    wrong.epsilon = 9_000_000;
    let refused = forecast(Some(&researcher), json!({ "ask": wrong })).json();
    assert_eq!(refused["outcome"]["refused"]["name"], "decision.epsilon");
    assert_eq!(refused["approvals"], 1);
    // A patient could not see who asked.
    let mut one = ask(*reviewed, *dataset);
    one.subject = Subject::Patient { patient: patient.id, salt: None };
    forecast(Some(&researcher), json!({ "ask": one })).problem(422, "forecast.one_patient");
    let other = json!({ "ask": one, "account": patient.id });
    forecast(Some(&researcher), other).problem(403, "access.role");
    forecast(None, about(*reviewed)).problem(401, "access.sign_in");
    forecast(Some(&researcher), json!({ "ask": 1 })).problem(400, "request.malformed");
}

#[test]
fn forecasts_are_answered_while_their_account_acts() {
    let (server, steward) = (Server::start_closed(folder("forecasts")), private_actor(1));
    // From this machine, where the rate has no limit.
    let bearer = format!("Bearer {}", token(&server, &steward));
    let headers = [("authorization", &*bearer)];
    let body = json!({ "ask": ask(ContractId([9; 32]), DatasetId([9; 32])) }).to_string();
    std::thread::scope(|scope| {
        let acting = scope.spawn(|| {
            for id in 0..20 {
                server.act(&steward, note(external(id), id));
            }
        });
        while !acting.is_finished() {
            let answer = server.ask("POST", "/api/v1/forecasts", &headers, body.as_bytes());
            assert_eq!(answer.status, 200, "{}", answer.json());
        }
    });
}

#[test]
fn who_does_not_supervise_reads_the_content_of_own_transactions_only() {
    let Hospital { server, researcher, steward, neighbour, patient, .. } = hospital();
    let done = server.act(neighbour, consent(neighbour.id, 1, now_ms(server)));
    let [path, block] =
        [format!("transactions/{}", id_of(&done)), format!("blocks/{}", done["height"])]
            .map(|path| format!("/api/v1/{path}"));
    let read =
        |actor: &Actor, path: &str| server.elsewhere("GET", path, Some(&token(server, actor)), b"");
    for actor in [neighbour, steward] {
        let whole = read(actor, &path).json();
        assert_eq!(whole["action"]["patient"], json!(neighbour.id));
        assert_eq!(read(actor, &format!("{path}?proof=1")).status, 200);
    }
    for actor in [patient, researcher] {
        let answer = read(actor, &path);
        let part = answer.json();
        assert_eq!(
            (&part["action"], &part["outcome"]),
            (&json!({ "type": "consent.grant" }), &json!("applied"))
        );
        assert!(!part.to_string().contains(&neighbour.id.to_string()), "{part}");
        assert_eq!(read(actor, &block).status, 200);
        for path in [&path, &block] {
            read(actor, &format!("{path}?proof=1")).problem(403, "access.role");
        }
    }
}

#[test]
fn a_session_needs_a_signature_of_the_accounts_key_over_a_new_challenge() {
    let Hospital { server, steward, researcher, .. } = hospital();
    let other = serde_json::to_value(researcher.key.public()).unwrap();
    sign_in(server, steward, |body| body["key"] = other.clone()).problem(401, "access.signature");
    sign_in(server, steward, |body| body["challenge"] = json!("00".repeat(32)))
        .problem(401, "access.challenge");
    sign_in(server, steward, |body| body["account"] = json!(researcher.id))
        .problem(403, "access.account");
    let mut used = Value::Null;
    assert_eq!(sign_in(server, steward, |body| used = body.clone()).status, 200);
    let again = server.elsewhere("POST", "/api/v1/sessions", None, used.to_string().as_bytes());
    again.problem(401, "access.challenge");
}

#[test]
fn the_node_finds_the_key_of_an_account_and_tells_of_no_other_account() {
    let Hospital { server, patient, neighbour, .. } = hospital();
    let without_key = |account: Value| {
        sign_in(server, patient, |body| (body["key"], body["account"]) = (Value::Null, account))
    };
    assert_eq!(without_key(json!(patient.id)).json()["roles"], json!(["patient"]));
    for account in [json!(neighbour.id), json!("00".repeat(32)), Value::Null] {
        without_key(account).problem(401, "access.signature");
    }
}

#[test]
fn a_session_that_was_ended_opens_nothing() {
    let Hospital { server, steward, .. } = hospital();
    let token = token(server, steward);
    let events = || server.elsewhere("GET", "/api/v1/events", Some(&token), b"");
    assert_eq!(events().status, 200);
    server.elsewhere("DELETE", "/api/v1/sessions/current", Some(&token), b"");
    events().problem(401, "access.session_over");
    // A browser still sends its cookie, and must be able to sign in again.
    let again = server.elsewhere("POST", "/api/v1/sessions/challenges", Some(&token), b"");
    assert_eq!(again.status, 200);
}

#[test]
fn live_events_end_with_the_session() {
    let Hospital { server, steward, .. } = hospital();
    let token = token(server, steward);
    let bearer = format!("Bearer {token}");
    let headers = [("accept", "text/event-stream"), ("authorization", &*bearer), ELSEWHERE];
    std::thread::scope(|scope| {
        // It returns at the end of the stream.
        let stream = scope.spawn(|| server.ask("GET", "/api/v1/events", &headers, b""));
        server.until("the stream begins", || {
            let metrics = String::from_utf8(server.get("/metrics").bytes).unwrap();
            metrics.lines().any(|line| line.contains("api_streams 1"))
        });
        server.elsewhere("DELETE", "/api/v1/sessions/current", Some(&token), b"");
        assert_eq!(stream.join().unwrap().status, 200);
    });
}

#[test]
fn only_a_local_request_with_the_token_reads_everything_without_a_session() {
    let Hospital { server, .. } = hospital();
    let wrong = format!("Bearer {}@{}", "00".repeat(32), &server.base["http://".len()..]);
    let forwarded = [("authorization", &*server.operator), ELSEWHERE];
    for headers in [&[][..], &[("authorization", &*wrong)], &forwarded] {
        for path in ["/api/v1/events", "/api/v1/patients", "/fhir/Consent", "/trail"] {
            assert_eq!(server.ask("GET", path, headers, b"").status, 401, "{path}");
        }
    }
    assert_eq!(server.get("/api/v1/events").status, 200);
    assert_eq!(server.ok("/api/v1/sessions/current")["trusted"], true);
}

#[test]
fn pages_show_what_their_visitor_may_read() {
    let Hospital { server, researcher, patient, .. } = hospital();
    let page = |path: &str, token: Option<&str>| {
        let answer = server.elsewhere("GET", path, token, b"");
        (answer.status, String::from_utf8(answer.bytes).unwrap())
    };
    assert_eq!(page("/", None).0, 200);
    assert_eq!(page("/datasets", None).0, 200);
    assert_eq!(page("/members/hospital-1", None).0, 200);
    let (status, refused) = page("/trail", None);
    assert!(status == 401 && refused.contains("/sign-in"), "{refused}");
    let handle = patient.id.to_string();
    assert!(!page("/ledger", None).1.contains(&handle));
    let researcher = token(server, researcher);
    for path in [format!("/accounts/{handle}"), format!("/trail?about=account/{handle}")] {
        assert_eq!(page(&path, Some(&researcher)).0, 403, "{path}");
    }
}

#[test]
fn a_challenge_with_a_late_body_keeps_the_connection_open() {
    use std::io::{Read as _, Write as _};

    let address = Server::shared().base.trim_start_matches("http://");
    let mut stream = std::net::TcpStream::connect(address).unwrap();
    let head = "POST /api/v1/sessions/challenges HTTP/1.1\r\nhost: localhost\r\n\
                content-type: application/json\r\ncontent-length: 2\r\n";
    write!(stream, "{head}\r\n").unwrap();
    std::thread::sleep(std::time::Duration::from_millis(300));
    write!(stream, "{{}}{head}connection: close\r\n\r\n{{}}").unwrap();
    let mut answers = String::new();
    stream.read_to_string(&mut answers).unwrap();
    assert_eq!(answers.matches("HTTP/1.1 200").count(), 2, "{answers}");
}
