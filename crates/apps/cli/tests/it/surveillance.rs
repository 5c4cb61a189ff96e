//! The way of counts from a hospital's node to the office's. `outbreaks` runs these steps.

use std::time::Duration;

use medveil_client::{Client, ClientError, Identity, Key};
use medveil_node::AccountKey;
use medveil_node::custody::auth::{Line, REQUEST_HEADER};
use serde_json::{Value, json};

use super::network::{Network, wait_for};

pub(super) const HOSPITAL: usize = 0;
/// The second member plays the office.
pub(super) const OFFICE: usize = 1;

/// The options with which a member's administrator acts at the member's node.
pub(super) fn at(network: &Network, member: usize) -> String {
    let (url, folder) = (network.url(member), network.dir(member));
    format!("--node {url} --account {folder}/keys/administrator.key")
}

pub(super) fn run(network: &Network, member: usize, line: &str) -> super::Said {
    let line = format!("{line} {}", at(network, member));
    network.home.ok(&line.split(' ').collect::<Vec<_>>())
}

/// Waits until the office's view has a value at a JSON pointer.
pub(super) fn office_sees(network: &Network, pointer: &str, value: &Value) -> Value {
    wait_for(pointer, Duration::from_secs(90), || {
        let view = run(network, OFFICE, "surveillance --days 40 --json").json();
        (view.pointer(pointer) == Some(value)).then_some(view)
    })
}

pub(super) fn cases(view: &Value, syndrome: &str) -> u64 {
    let series = view["series"].as_array().unwrap().iter();
    let totals = series.filter(|it| it["district"].is_null() && it["syndrome"] == syndrome);
    totals.flat_map(|it| it["cases"].as_array().unwrap()).filter_map(Value::as_u64).sum()
}

pub(super) fn late_and_repeated_reports_count_once(network: &mut Network, contract: &Value) {
    let month: Vec<_> = (3..33).map(|ago| (ago, 10)).collect();
    // Only the first two are news. Then come a repeat, a late one, less than a group, the future.
    let reports = [&month[..], &[(2, 40)], &month, &[(2, 20)], &[(2, 47), (1, 7)], &[(-400, 50)]];
    let answers = reports.map(|days| report(network, HOSPITAL, contract, days).unwrap());
    assert_eq!(answers.map(|answer| answer["behind"].clone()), [0, 0, 0, 1, 0, 0]);

    // The office returns without any report, and must fetch the whole month.
    network.kill(OFFICE);
    for ending in ["", "-wal", "-shm"] {
        let file = format!("node-records/documents/surveillance.sqlite{ending}");
        std::fs::remove_file(network.folder(OFFICE).join(file)).unwrap();
    }
    network.start(OFFICE);
    network.reach(OFFICE, 1);

    let view = office_sees(network, "/hospitals/0/last_report/entry", &json!(3));
    assert_eq!((cases(&view, "fever"), &view["signals"][0]["cases"]), (340, &json!(40)));
    let anchor = &view["hospitals"][0]["last_report"];
    let path = format!("/api/v1/audits?object={}", anchor["object"].as_str().unwrap());
    let log = client(network, HOSPITAL, HOSPITAL).get(&path).unwrap();
    assert_eq!(log["items"].as_array().unwrap().len(), 3);
    assert!(log.to_string().contains(anchor["digest"].as_str().unwrap()));
}

pub(super) fn a_hospital_that_is_down_is_shown_as_silent(network: &mut Network) {
    network.kill(HOSPITAL);
    let view = office_sees(network, "/hospitals/0/status", &json!("unreachable"));
    assert_eq!(cases(&view, "fever"), 340);

    network.start(HOSPITAL);
    network.reach(HOSPITAL, 1);
    office_sees(network, "/hospitals/0/status", &json!("reporting"));
}

pub(super) fn only_owners_report_and_only_recipients_read(network: &Network, contract: &Value) {
    let refused = client(network, HOSPITAL, OFFICE).get("/api/v1/surveillance").unwrap_err();
    assert_eq!(refused.code(), Some("surveillance.other_node"));
    assert_eq!(run(network, HOSPITAL, "surveillance --json").json()["series"], json!([]));
    is_not_accepted(network, OFFICE, contract);

    gets_no_reports(network, HOSPITAL, contract);
    let sealed = pull_as(network, OFFICE, contract).unwrap();
    assert!(!String::from_utf8_lossy(&sealed).contains("Leeds"));
}

pub(super) fn gets_no_reports(network: &Network, member: usize, contract: &Value) {
    let refused = pull_as(network, member, contract).unwrap_err();
    assert_eq!(refused.code(), Some("surveillance.not_allowed"));
}

pub(super) fn is_not_accepted(network: &Network, member: usize, contract: &Value) {
    let refused = wait_for("a ready node", Duration::from_secs(90), || {
        let error = report(network, member, contract, &[(2, 99)]).unwrap_err();
        (error.code() != Some("node.not_ready")).then_some(error)
    });
    assert_eq!(refused.code(), Some("surveillance.not_allowed"));
}

/// Reports cases of fever, each some days ago.
fn report(
    network: &Network,
    member: usize,
    contract: &Value,
    days: &[(i64, u32)],
) -> Result<Value, ClientError> {
    static TODAY: std::sync::LazyLock<i64> =
        std::sync::LazyLock::new(|| chrono::Utc::now().timestamp() / 86_400);
    let counts = days.iter().map(|(ago, cases)| {
        json!({ "day": *TODAY - ago, "district": "York", "syndrome": "fever", "cases": cases })
    });
    let (source, counts) = ("07".repeat(32), counts.collect::<Vec<_>>());
    let body = json!({ "contract": contract, "source": source, "idle": false, "counts": counts });
    client(network, member, member).post_to_node("/api/v1/surveillance/reports", &body)
}

/// Asks the hospital's node for its reports, as a member's node does.
fn pull_as(network: &Network, member: usize, contract: &Value) -> Result<Vec<u8>, ClientError> {
    let key = AccountKey::open(&network.folder(member).join("keys/custodian.key")).unwrap();
    let (client, path) = (client(network, HOSPITAL, HOSPITAL), "/internal/v1/surveillance");
    let body = json!({ "contract": contract, "after": 0, "key": "09".repeat(32) });
    let (chain, body) = (client.status()?.chain, &body.to_string().into_bytes());
    let line = Line { chain, method: "POST", path, receiver: "hospital-1".parse().unwrap(), body };
    let sign = |digest| key.sign_digest(digest).map(|signature| (key.public(), signature));
    let signed = line.sign(key.account(chain), medveil_node::clock::now_ms(), [0; 16], sign);
    client.send("POST", path, (REQUEST_HEADER, &signed.unwrap().0), body, Duration::from_secs(60))
}

fn client(network: &Network, member: usize, node: usize) -> Client {
    let key = Key::File(network.folder(member).join("keys/administrator.key"));
    Client::new(&network.url(node)).unwrap().signing_in(Some(Identity { key, account: None }))
}
