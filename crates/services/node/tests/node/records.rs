//! What the ledger cannot rebuild outlasts upgrades, rollbacks and repairs of the chain's data.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use medveil_node::backup::RestoreOptions;
use medveil_node::{Folder, Members};

const NOW: u64 = 1_767_225_600_000;

const FILES: [&str; 6] = [
    "custodian/register.lock",
    "custodian/told/fingerprints.key",
    "cases/hospital-1/case.json",
    "documents/institute/application",
    "alerts/decisions",
    "staff.json",
];

fn network() -> (tempfile::TempDir, Folder) {
    let parent = tempfile::tempdir().unwrap();
    let list = r#"
        chain = "trial"
        [[member]]
        organisation = "hospital-1"
        name = "First"
        role = "hospital"
        address = "127.0.0.1:7001"
        [[member]]
        organisation = "regulator-1"
        name = "Second"
        role = "regulator"
        address = "127.0.0.1:7002"
        http = "127.0.0.1:8081"
        [parameters]
        min-validators = 2
    "#;
    Members::parse(list).unwrap().create(&parent.path().join("network"), NOW).unwrap();
    let folder = Folder::new(parent.path().join("network/hospital-1"));
    (parent, folder)
}

fn write(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}

fn apart(folder: &Folder) -> PathBuf {
    folder.root().join("node-records")
}

/// A folder as an earlier version has left it. Each record contains its own name.
fn earlier_folder() -> (tempfile::TempDir, Folder) {
    let (parent, folder) = network();
    drop(folder.open(NOW).unwrap());
    fs::remove_dir_all(apart(&folder)).unwrap();
    for name in ["custodian", "cases", "documents", "alerts", "staff.json"] {
        fs::remove_file(folder.data().join(name)).unwrap();
    }
    FILES.iter().for_each(|name| write(&folder.data().join(name), name));
    (parent, folder)
}

/// Whether a command that runs beside the node finds the custodian's files.
fn is_found(folder: &Folder) -> bool {
    let settings = folder.settings().unwrap().releases.unwrap_or_default();
    settings.within(folder.root()).folder.join("register.lock").exists()
}

/// Starts the node, and checks that both this version and earlier ones find every record.
fn assert_whole(folder: &Folder) {
    assert!(is_found(folder));
    drop(folder.open(NOW).unwrap());
    assert!(is_found(folder));
    for name in FILES {
        assert_eq!(fs::read_to_string(apart(folder).join(name)).unwrap(), name);
        assert_eq!(fs::read_to_string(folder.data().join(name)).unwrap(), name);
    }
}

#[test]
fn records_move_at_the_first_start_and_outlast_the_data_folder() {
    let (_parent, folder) = earlier_folder();
    assert_whole(&folder);
    fs::remove_dir_all(folder.data()).unwrap();
    assert_whole(&folder);
}

#[test]
fn a_move_that_was_interrupted_is_finished() {
    let (_parent, folder) = earlier_folder();
    fs::create_dir(apart(&folder)).unwrap();
    assert!(is_found(&folder));
    fs::rename(folder.data().join("custodian"), apart(&folder).join("custodian")).unwrap();
    assert_whole(&folder);
}

#[test]
fn records_are_found_from_a_data_folder_that_is_a_link() {
    let (parent, folder) = earlier_folder();
    let elsewhere = parent.path().join("disk");
    fs::rename(folder.data(), &elsewhere).unwrap();
    symlink(&elsewhere, folder.data()).unwrap();
    assert_whole(&folder);
}

#[test]
fn records_that_cannot_move_are_used_where_they_are() {
    let (parent, folder) = earlier_folder();
    fs::rename(folder.data().join("custodian"), parent.path().join("disk")).unwrap();
    symlink("../../../disk", folder.data().join("custodian")).unwrap();
    drop(folder.open(NOW).unwrap());
    assert!(is_found(&folder) && !apart(&folder).join("custodian").exists());
}

#[test]
fn a_node_starts_with_neither_two_registers_nor_an_empty_one() {
    let (parent, folder) = earlier_folder();
    assert_whole(&folder);
    let link = folder.data().join("custodian");
    fs::remove_file(&link).unwrap();
    write(&link.join("register.lock"), "second");
    assert!(folder.open(NOW).unwrap_err().to_string().contains("same name"));
    fs::remove_file(link.join("register.lock")).unwrap();
    drop(folder.open(NOW).unwrap());
    assert_whole(&folder);

    fs::rename(apart(&folder), parent.path().join("left behind")).unwrap();
    assert!(folder.open(NOW).unwrap_err().to_string().contains("is missing"));
    assert!(!apart(&folder).join("custodian").exists());
}

#[test]
fn staff_that_were_added_after_a_rollback_are_kept() {
    let (_parent, folder) = earlier_folder();
    assert_whole(&folder);
    fs::remove_file(folder.data().join("staff.json")).unwrap();
    write(&folder.data().join("staff.json"), "more");
    drop(folder.open(NOW).unwrap());
    assert_eq!(fs::read_to_string(apart(&folder).join("staff.json")).unwrap(), "more");
}

#[test]
fn a_backup_restores_the_records_once_wherever_they_were() {
    for state in ["earlier", "moved", "without data"] {
        let (parent, folder) = earlier_folder();
        if state != "earlier" {
            assert_whole(&folder);
        }
        if state == "without data" {
            fs::remove_dir_all(folder.data()).unwrap();
        }
        let backup = parent.path().join("monday");
        let key = parent.path().join("recovery.key");
        folder.add_recovery_key(&key).unwrap();
        folder.backup(&backup).unwrap();
        let restored = Folder::new(parent.path().join("restored"));
        let options = RestoreOptions { key: Some(&key), snapshot: None };
        restored.restore_backup(&backup, options, NOW).unwrap();
        for name in FILES {
            assert!(restored.data().join(name).is_file(), "{state}");
            assert!(!apart(&restored).join(name).exists(), "{state}");
        }
        assert_whole(&restored);
    }
}

#[test]
fn a_new_key_needs_only_the_engine_moved_away() {
    let (parent, folder) = earlier_folder();
    for name in ["engine/votes", "index.sqlite", "agent/keys.place", "custody/shard"] {
        write(&folder.data().join(name), "");
    }
    let other = Folder::new(parent.path().join("network/regulator-1"));
    let (old, new) = (folder.settings().unwrap().key, other.settings().unwrap().key);
    let settings = fs::read_to_string(folder.settings_file()).unwrap();
    write(&folder.settings_file(), &settings.replace(&old.to_string(), &new.to_string()));
    fs::copy(other.node_key_file(), folder.node_key_file()).unwrap();
    let refusal = folder.open(NOW).unwrap_err();
    assert_eq!(refusal.name(), "node.data_of_other_key");
    assert!(refusal.to_string().contains("data/engine"));

    fs::remove_dir_all(folder.data().join("engine")).unwrap();
    assert_whole(&folder);
    assert!(folder.data().join("custody/shard").exists());
    assert!(!folder.data().join("index.sqlite").exists() && !folder.data().join("agent").exists());
}

#[test]
fn a_node_whose_engine_was_moved_away_knows_that_it_has_lost_its_votes() {
    let (_parent, folder) = network();
    let has_forgotten = || {
        drop(folder.open(NOW).unwrap());
        fs::read_to_string(folder.data().join("starts.toml")).unwrap().contains("forgot-ms")
    };
    assert!(!has_forgotten() && !has_forgotten(), "it has never run");
    write(&folder.data().join("index.sqlite"), "");
    assert!(has_forgotten());
}
