//! A hospital loses its node, and restores it from a backup that is older than the ledger.

use std::time::Duration;

use medveil_deid_core::record_set::RecordSet;
use medveil_synth::tumours;
use serde_json::Value;

use super::audits::{PATIENTS, RESEARCHER, Trial, registry};
use super::network::wait_for;

const TIMEOUT: Duration = Duration::from_secs(120);

fn ok(trial: &Trial, line: &str) -> Value {
    trial.ok(0, &line.split_whitespace().collect::<Vec<_>>())
}

/// Invites a patient and binds a wallet. Returns the handle.
fn enrol(trial: &Trial, number: u32, is_linked: bool) -> String {
    let record = format!("--record P{number:04} --dir {}", trial.network.dir(0));
    let record = if is_linked { record.as_str() } else { "" };
    ok(trial, &format!("patient invite --code-out {number}.code {record}"));
    let enrolled = ok(trial, &format!("patient enrol --code {number}.code --out {number}.key"));
    enrolled["patient"].as_str().unwrap().to_owned()
}

fn decide(trial: &Trial, number: u32, effect: &str) {
    let rest = format!("--for 365d --form-of approval.txt --account {number}.key");
    ok(trial, &format!("consent grant --{effect} health-research {rest}"));
}

/// Checks that a version was made from the rows of all patients but these.
fn assert_lacks(trial: &Trial, release: &str, version: u64, objectors: &[u32]) {
    let posted = wait_for("the version", TIMEOUT, || {
        let found = trial.network.get(0, &format!("/api/v1/releases/{release}"))?;
        (found["version"] == version).then_some(found)
    });
    assert_eq!(posted["value"]["figures"]["patients"], PATIENTS as usize - objectors.len());
    let notes = format!("{}/data/custodian/releases/{release}", trial.network.dir(0));
    let notes = trial.network.home.read(&format!("{notes}/{version}.private.json"));
    let notes: Value = serde_json::from_slice(&notes).unwrap();
    let source = registry();
    let given: RecordSet = serde_json::from_value(notes["given"]["visits.csv"].clone()).unwrap();
    for row in given.iter() {
        let line = source.lines().nth(row as usize + 1).unwrap();
        assert!(objectors.iter().all(|number| !line.contains(&format!("P{number:04}"))));
    }
}

fn health(trial: &Trial, status: &str) -> Value {
    wait_for(status, TIMEOUT, || {
        trial.network.get(0, "/readyz").filter(|health| health["status"] == status)
    })
}

fn restore(trial: &mut Trial, options: &str) {
    trial.network.kill(0);
    std::fs::remove_dir_all(trial.network.folder(0)).unwrap();
    ok(trial, &format!("node restore --from backup --dir {} {options}", trial.network.dir(0)));
    trial.network.start(0);
    health(trial, "ready");
}

#[test]
fn a_node_restored_from_a_backup_under_load_releases_no_objector() {
    let mut trial = Trial::start(tumours::PLAN, |extract| {
        std::fs::write(extract.join("visits.csv"), registry()).unwrap();
    });
    let dir = trial.network.dir(0);
    enrol(&trial, 1, true);
    decide(&trial, 1, "deny");
    let release = std::thread::scope(|scope| {
        scope.spawn(|| enrol(&trial, 2, true));
        scope.spawn(|| ok(&trial, &format!("node backup --dir {dir} --out backup")));
        trial.released()
    });
    decide(&trial, 2, "permit");
    enrol(&trial, 3, true);
    enrol(&trial, 4, true);
    decide(&trial, 3, "deny");
    assert_lacks(&trial, &release, 2, &[1, 3]);
    let unlinked = enrol(&trial, 5, false);

    restore(&mut trial, "");
    let audit = trial.checked(&release, "30");
    assert_eq!(audit.code, Some(0), "{}", audit.all());
    // That was the committee's share of the year's quota.
    let again = trial.run(3, &["audit", "challenge", &release]);
    assert!(again.code == Some(1) && again.stderr.contains("challenge.quota"), "{}", again.all());
    decide(&trial, 4, "deny");
    assert_lacks(&trial, &release, 3, &[1, 3, 4]);

    ok(&trial, &format!("node snapshot --dir {} --out snapshot", trial.network.dir(1)));
    restore(&mut trial, "--snapshot snapshot");
    decide(&trial, 5, "deny");
    assert!(health(&trial, "degraded").to_string().contains("custodian.unlinked_denials"));
    for (option, node) in [("--dir", &dir), ("--node", &trial.network.url(0))] {
        wait_for("the warning about the waiting release", TIMEOUT, || {
            let status = trial.network.home.run(&["node", "status", option, node]);
            status.stderr.contains("releases: 1 waiting, 0 failed").then_some(())
        });
    }
    assert_eq!(ok(&trial, "patient list")["items"].as_array().unwrap().len(), 5);
    ok(&trial, &format!("patient link {unlinked} --record P0005 --dir {dir}"));
    assert_lacks(&trial, &release, 4, &[1, 3, 4, 5]);
    health(&trial, "ready");
    let fetched = trial.run_at(0, RESEARCHER, &["release", "fetch", &release, "--out", "fetched"]);
    assert_eq!(fetched.code, Some(0), "{}", fetched.all());
}

#[test]
fn a_backup_has_outside_keys_and_is_restored_only_whole_and_into_a_free_folder() {
    let network = super::network::Network::new(4);
    let (home, dir) = (&network.home, network.dir(0));
    let settings = format!("{dir}/node.toml");
    let releases = super::audits::RELEASES.replace("keys/data.key", "../data.key");
    home.write(&settings, home.text(&settings) + &releases);
    home.write_key("network/data.key");
    let backup = |out: &str| home.run(&["node", "backup", "--dir", &dir, "--out", out]).code;
    assert_eq!([backup("b"), backup("b"), backup(&format!("{dir}/b"))], [0, 1, 2].map(Some));

    let restore = |dir: &str| home.run(&["node", "restore", "--from", "b", "--dir", dir]);
    assert!(restore(&dir).stderr.contains("node.exists"));
    assert_eq!(restore("new/node").code, Some(0));
    assert_eq!(home.read("new/data.key"), home.read("network/data.key"));
    home.write("b/node/keys/node.key", "");
    assert!(restore("other").stderr.contains("damaged backup"));
    assert!(!home.path("other").exists());
}
