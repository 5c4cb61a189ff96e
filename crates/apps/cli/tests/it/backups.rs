//! A hospital loses its node, and restores it from a backup that is older than the ledger.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use medveil_deid_core::record_set::RecordSet;
use medveil_synth::tumours;
use serde_json::Value;

use super::audits::{PATIENTS, RESEARCHER, Trial, registry};
use super::network::{Network, wait_for};
use super::{Home, Said};

const TIMEOUT: Duration = Duration::from_secs(120);
const NAME: &str = "Ottoline Vasquez";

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
    let notes = trial.network.home.path(&format!("{notes}/{version}.private.json"));
    medveil_run::copies::load_key(&trial.network.folder(0).join("keys/data.key"));
    let notes = medveil_scratch::read(notes).unwrap();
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
    let from = "--from backup --recovery-key recovery.key";
    ok(trial, &format!("node restore {from} --dir {} {options}", trial.network.dir(0)));
    trial.network.start(0);
    health(trial, "ready");
}

#[test]
fn a_node_restored_from_a_backup_under_load_releases_no_objector() {
    let mut trial = Trial::start(tumours::PLAN, |extract| {
        std::fs::write(extract.join("visits.csv"), registry()).unwrap();
    });
    let dir = trial.network.dir(0);
    ok(&trial, &format!("node recovery-key --dir {dir} --out recovery.key"));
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
    let network = Network::new(4);
    let (home, dir) = (&network.home, network.dir(0));
    let settings = format!("{dir}/node.toml");
    let releases = super::audits::RELEASES.replace("keys/data.key", "../data.key");
    home.write(&settings, home.text(&settings) + &releases);
    home.write_key("network/data.key");
    let key = |out: &str| run(home, &format!("node recovery-key --dir {dir} --out {out}")).code;
    assert_eq!([key("r.key"), key("r.key"), key(&format!("{dir}/r.key"))], [0, 1, 2].map(Some));
    let backup = |out: &str| home.run(&["node", "backup", "--dir", &dir, "--out", out]).code;
    assert_eq!([backup("b"), backup("b"), backup(&format!("{dir}/b"))], [0, 1, 2].map(Some));

    let restore =
        |dir: &str| run(home, &format!("node restore --from b --recovery-key r.key --dir {dir}"));
    assert!(restore(&dir).stderr.contains("node.exists"));
    assert_eq!(restore("new/node").code, Some(0));
    assert_eq!(home.read("new/data.key"), home.read("network/data.key"));
    home.write("new/data.key", "newer");
    assert_eq!(restore("new/second").code, Some(0));
    assert_eq!(home.text("new/data.key"), "newer");

    let whole = home.read("b/content.sealed");
    let mut altered = whole.clone();
    altered[whole.len() / 2] ^= 1;
    for content in [&altered[..], &whole[..whole.len() - 1], &[]] {
        home.write("b/content.sealed", content);
        assert!(restore("other").stderr.contains("damaged backup"));
        assert!(!home.path("other").exists());
    }
}

#[test]
fn only_a_recovery_key_opens_a_backup_under_either_suite() {
    for (suite, curve) in [("international", "ed25519:"), ("national", "sm2:")] {
        let mut network = Network::with(1, &format!("crypto-suite = \"{suite}\"\n"), &[]);
        network.start(0);
        let height = noted_height(&network);
        let (home, dir) = (&network.home, network.dir(0));
        plant_name(&network, 100);
        std::fs::copy(administrator_key(&network), home.path("administrator.key")).unwrap();
        for key in ["first.key", "second.key"] {
            let made = succeed(home, &format!("node recovery-key --dir {dir} --out new.key"));
            assert!(made.stdout.starts_with(curve), "{}", made.all());
            std::fs::rename(home.path("new.key"), home.path(key)).unwrap();
        }
        let said = succeed(home, &format!("node backup --dir {dir} --out backup"));
        assert_eq!(said.stderr, "");
        assert!(!has_name(&home.path("backup")) && has_name(&network.folder(0)));

        lose_folder(&mut network);
        let restore = format!("node restore --from backup --dir {dir}");
        for option in ["", "--recovery-key administrator.key"] {
            let said = run(&network.home, &format!("{restore} {option}"));
            assert!(said.stderr.contains("backup.locked"), "{}", said.all());
        }
        succeed(&network.home, "node restore --from backup --recovery-key second.key --dir other");
        succeed(&network.home, &format!("{restore} --recovery-key first.key"));
        assert_planted(&network, 100);
        vote_at_once(&network.home);
        network.start(0);
        network.reach(0, height);
    }
}

#[test]
fn without_a_recovery_key_only_current_administrators_open_a_backup_of_a_lost_host() {
    let mut network = Network::started(1);
    let (home, dir) = (&network.home, network.dir(0));
    plant_name(&network, 1);
    std::fs::rename(administrator_key(&network), home.path("old.key")).unwrap();
    let rotate =
        format!("account rotate --account old.key --out new.key --node {}", network.url(0));
    succeed(home, &rotate);
    let key: toml::Table = home.text("new.key").parse().unwrap();
    wait_for("the node to see the new key", TIMEOUT, || {
        let noted = std::fs::read_to_string(network.folder(0).join("data/administrators.json"));
        noted.ok()?.contains(key["public"].as_str().unwrap()).then_some(())
    });
    network.stop(0);

    let home = &network.home;
    let said = succeed(home, &format!("node backup --dir {dir} --out backup"));
    assert!(said.stderr.contains("node recovery-key"), "{}", said.all());
    for folder in ["network", ".medveil-recovery"] {
        std::fs::remove_dir_all(home.path(folder)).unwrap();
    }
    let restore = format!("node restore --from backup --dir {dir}");
    for option in ["", "--recovery-key old.key"] {
        assert!(run(home, &format!("{restore} {option}")).stderr.contains("backup.locked"));
    }
    succeed(home, &format!("{restore} --recovery-key new.key"));
    assert_planted(&network, 1);
}

#[test]
fn every_backup_names_the_keys_that_are_still_on_the_host_and_none_lies_among_the_backups() {
    let network = Network::new(1);
    let (home, dir) = (&network.home, network.dir(0));
    let backups = home.path(".medveil-recovery");
    std::fs::create_dir(&backups).unwrap();
    let backup = |name: &str| {
        succeed(home, &format!("node backup --dir {dir} --out .medveil-recovery/{name}")).stderr
    };

    // The first place for a spare key is the folder of the backups.
    assert!(backup("monday").contains("recovery-key"));
    assert_eq!(backups.read_dir().unwrap().count(), 1);

    succeed(home, &format!("node recovery-key --dir {dir} --out mine.key"));
    assert!(backup("tuesday").contains("mine.key"));
    std::fs::remove_file(home.path("mine.key")).unwrap();
    let said = backup("wednesday");
    assert!(said.contains(".medveil-recovery") && !said.contains("mine.key"), "{said}");
    std::fs::remove_dir_all(home.path("network/.medveil-recovery")).unwrap();
    assert_eq!(backup("thursday"), "");
}

#[test]
fn a_backup_that_is_killed_at_any_moment_leaves_no_name() {
    let network = Network::started(1);
    let (home, dir) = (&network.home, network.dir(0));
    plant_name(&network, 2000);
    succeed(home, &format!("node recovery-key --dir {dir} --out recovery.key"));
    let [backups, temporary] = ["backups", "tmp"].map(|name| home.path(name));
    for folder in [&backups, &temporary] {
        std::fs::create_dir(folder).unwrap();
    }
    let start = |name: &str| {
        let out = format!("backups/{name}");
        let mut command = home.command(&["node", "backup", "--dir", &dir, "--out", &out]);
        command.env("TMPDIR", &temporary).stdout(Stdio::null()).spawn().unwrap()
    };

    // Each attempt is killed once it has written more than the one before, until one is too fast.
    let mut kills = 0;
    loop {
        let mut backup = start(&kills.to_string());
        let (earlier, begin) = (files(&backups), Instant::now());
        let is_due = |file: &PathBuf| {
            !earlier.contains(file) && file.metadata().is_ok_and(|it| it.len() >= kills << 20)
        };
        while backup.try_wait().unwrap().is_none() && !files(&backups).iter().any(is_due) {
            assert!(begin.elapsed() < TIMEOUT);
            std::thread::sleep(Duration::from_millis(1));
        }
        backup.kill().unwrap();
        let status = backup.wait().unwrap();
        assert!(!has_name(&backups) && !has_name(&temporary), "after {kills} MiB");
        if let Some(code) = status.code() {
            assert_eq!(code, 0);
            break;
        }
        kills += 1;
    }
    assert!(kills > 0);

    // The complete backup has removed what the others left.
    assert!(super::names(&backups).iter().all(|name| !name.ends_with(".partial")));
    let last = format!("--from backups/{kills} --recovery-key recovery.key");
    succeed(home, &format!("node restore {last} --dir restored"));
    assert!(has_name(&home.path("restored")));
}

/// Runs a command as a user whose home is the test's folder.
fn run(home: &Home, line: &str) -> Said {
    let mut command = home.command(&Vec::from_iter(line.split_whitespace()));
    Said::from(command.env("HOME", home.path("")).output().unwrap())
}

#[track_caller]
pub(super) fn succeed(home: &Home, line: &str) -> Said {
    let said = run(home, line);
    assert_eq!(said.code, Some(0), "{line}: {}", said.all());
    said
}

/// The height of a new note, which only a backup of the chain can bring back.
pub(super) fn noted_height(network: &Network) -> u64 {
    network.reach(0, 1);
    network.note(0, 7)
}

pub(super) fn lose_folder(network: &mut Network) {
    network.kill(0);
    std::fs::remove_dir_all(network.folder(0)).unwrap();
}

/// The manual's step for a chain that has lost a third of its validators, as the only one is.
pub(super) fn vote_at_once(home: &Home) {
    for name in ["keys/node.starts", "data/starts.toml"] {
        std::fs::remove_file(home.path("network/hospital-1").join(name)).unwrap();
    }
}

fn administrator_key(network: &Network) -> PathBuf {
    network.folder(0).join("keys/administrator.key")
}

/// Puts the name into a file's name and content, and into a database, at about 1 KB for each row.
pub(super) fn plant_name(network: &Network, rows: usize) {
    let folder = network.folder(0).join("node-records/documents");
    std::fs::write(folder.join(NAME), NAME.repeat(64 * rows)).unwrap();
    let database = rusqlite::Connection::open(folder.join("planted.sqlite")).unwrap();
    let fill = format!(
        "PRAGMA journal_mode = WAL; CREATE TABLE patient AS
         WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {rows})
         SELECT '{NAME}' AS name, zeroblob(1000) FROM n"
    );
    database.execute_batch(&fill).unwrap();
}

pub(super) fn assert_planted(network: &Network, rows: usize) {
    let folder = network.folder(0).join("data/documents");
    assert_eq!(std::fs::read_to_string(folder.join(NAME)).unwrap(), NAME.repeat(64 * rows));
    let database = rusqlite::Connection::open(folder.join("planted.sqlite")).unwrap();
    let count = "SELECT count(*) FROM patient WHERE name = ?";
    assert_eq!(database.query_row(count, [NAME], |row| row.get(0)), Ok(rows as i64));
}

pub(super) fn has_name(folder: &Path) -> bool {
    files(folder).iter().any(|file| {
        let content = std::fs::read(file).unwrap_or_default();
        file.to_string_lossy().contains(NAME) || String::from_utf8_lossy(&content).contains(NAME)
    })
}

/// The files in a folder that may be changing.
fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}
