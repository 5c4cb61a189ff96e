//! The archive of `backup.sh`, and the nightly backup of a stored node.

use super::archive::unpack;
use super::{start_after, start_stored};
use crate::Home;
use crate::backups::{
    assert_planted, has_name, lose_folder, noted_height, plant_name, succeed, vote_at_once,
};

const UNENCRYPTED: &str = "backup-d083a1e5.tar.xz";

#[test]
fn an_unencrypted_backup_restores_a_lost_node() {
    let network = start_after(|home| {
        unpack(home, "cli", UNENCRYPTED);
        succeed(home, "node restore --from monday.backup --dir network/hospital-1");
        vote_at_once(home);
    });
    network.reach(0, 3);
    let block = network.get(0, "/api/v1/blocks/3").unwrap();
    assert!(block["digest"].as_str().unwrap().starts_with("030d1dbad836437e"));
    let datasets = network.get(0, "/api/v1/datasets").unwrap();
    assert_eq!(datasets["items"][0]["value"]["label"], "labs");
    let home = &network.home;
    assert_eq!(home.read("network/staff.txt"), home.read("monday.backup/external/0"));
}

#[test]
fn a_damaged_unencrypted_backup_is_refused() {
    let home = Home::new();
    unpack(&home, "cli", UNENCRYPTED);
    home.write("monday.backup/node/keys/node.key", "");
    let said = home.run(&["node", "restore", "--from", "monday.backup", "--dir", "node"]);
    assert!(said.stderr.contains("damaged backup") && !home.path("node").exists());
}

#[test]
fn the_nightly_backup_of_a_stored_node_goes_on_encrypted_and_outlasts_its_folder() {
    for commit in ["ac77c8d", "65757388"] {
        let mut network = start_stored(&format!("network-{commit}.tar.gz"));
        let height = noted_height(&network);
        plant_name(&network, 10);
        succeed(&network.home, "node backup --dir network/hospital-1 --out tuesday.backup");
        assert!(!has_name(&network.home.path("tuesday.backup")));

        lose_folder(&mut network);
        succeed(&network.home, "node restore --from tuesday.backup --dir network/hospital-1");
        assert_planted(&network, 10);
        vote_at_once(&network.home);
        network.start(0);
        network.reach(0, height);
    }
}
