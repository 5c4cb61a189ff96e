//! What released programs stored still opens. The archives in `tests/stored` were written by the
//! commits in their names, from synthetic data and with keys that serve nothing else. The scripts
//! beside them say what each one holds.
#![cfg(feature = "node")]

#[path = "../../../../steward/tests/steward/stored/archive.rs"]
mod archive;
mod backups;
mod consortium;
#[path = "../../../../steward/tests/steward/stored/delivery.rs"]
#[allow(dead_code, reason = "the steward's tests use the rest")]
mod delivery;
mod networks;
mod projects;

use crate::Home;
use crate::network::Network;

/// Starts the only node of a stored network, on free ports.
fn start_stored(file: &str) -> Network {
    start_after(|home| archive::unpack(home, "cli", file))
}

/// The same for the network that `create` puts into a home.
fn start_after(create: impl FnOnce(&Home)) -> Network {
    let mut network = Network::new(1);
    let fresh = settings(&network);
    std::fs::remove_dir_all(network.home.path("network")).unwrap();
    create(&network.home);
    let stored = settings(&network);
    for name in ["listen", "http"] {
        let [was, is] = [&stored, &fresh].map(|settings| settings[name].as_str().unwrap());
        network.edit(0, "node.toml", was, is);
    }
    network.start(0);
    network
}

fn settings(network: &Network) -> toml::Table {
    network.home.text("network/hospital-1/node.toml").parse().unwrap()
}
