//! Tests of networks and nodes as operators run them: with real processes over loopback.

use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;

use super::network::{Network, signal, wait_for};
use super::{Home, Said};

/// Whether a process is running and is not a zombie.
fn alive(pid: u32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(") ").is_some_and(|(_, rest)| !rest.starts_with('Z'))
}

#[test]
fn a_network_is_made_whole_or_not_at_all() {
    let network = Network::new(4);
    let files = [
        "node.toml",
        "genesis.toml",
        "keys/node.key",
        "keys/custodian.key",
        "keys/administrator.key",
    ];
    for index in 0..4 {
        assert!(files.iter().all(|file| network.folder(index).join(file).is_file()));
    }
    let home = &network.home;
    let again = home.run(&["network", "new", "--members", "members.toml", "--out", "network"]);
    assert_eq!(again.code, Some(1));
    assert!(again.stderr.contains("(node.exists)"), "{}", again.stderr);
    home.write(
        "bad.toml",
        home.text("members.toml").replace("role = \"hospital\"", "role = \"inn\""),
    );
    let bad = home.run(&["network", "new", "--members", "bad.toml", "--out", "other"]);
    assert_eq!(bad.code, Some(2));
    assert!(bad.stderr.contains("members, line 6: unknown variant `inn`"), "{}", bad.stderr);
    assert!(!home.path("other").exists());
    let left = home.names();
    assert_eq!(left, ["bad.toml", "members.toml", "network"], "nothing half-made is left");
}

#[test]
fn a_node_that_must_not_start_says_why() {
    let network = Network::new(2);
    // Faults of the settings.
    network.edit(0, "node.toml", "# drift-ms = 5000", "drift = 1");
    network.refused(0, "node.configuration", 2);
    network.edit(0, "node.toml", "drift = 1", "# drift-ms = 5000");
    // Faults of the keys.
    let key = network.folder(0).join("keys/node.key");
    let own = std::fs::read(&key).unwrap();
    let mode = |mode: u32| {
        std::fs::set_permissions(&key, std::os::unix::fs::PermissionsExt::from_mode(mode)).unwrap()
    };
    mode(0o644);
    network.refused(0, "key.open", 1);
    mode(0o600);
    std::fs::copy(network.folder(1).join("keys/node.key"), &key).unwrap();
    network.refused(0, "node.wrong_key", 1);
    std::fs::copy(network.folder(0).join("keys/administrator.key"), &key).unwrap();
    network.refused(0, "key.kind", 1);
    std::fs::write(&key, "secret").unwrap();
    network.refused(0, "key.damaged", 2);
    std::fs::write(&key, own).unwrap();
    // Faults of the data folder.
    let data = network.folder(0).join("data");
    assert!(!data.exists(), "nothing is written before settings and key are right");
    std::fs::create_dir(&data).unwrap();
    std::fs::write(data.join("thesis.doc"), "").unwrap();
    network.refused(0, "node.data_foreign", 1);
    std::fs::remove_file(data.join("thesis.doc")).unwrap();
    std::fs::write(data.join("format.toml"), "format = 1000\n").unwrap();
    network.refused(0, "node.data_newer", 1);
    std::fs::remove_file(data.join("format.toml")).unwrap();
    // Faults of the addresses.
    let taken = TcpListener::bind(("127.0.0.1", network.members[0].port)).unwrap();
    network.refused(0, "node.address_in_use", 1);
    drop(taken);
    let taken = TcpListener::bind(("127.0.0.1", network.members[0].http)).unwrap();
    network.refused(0, "node.address_in_use", 1);
    drop(taken);
    // The folder is now marked as belonging to this chain. So neither another genesis nor another
    // key can continue it.
    network.edit(0, "genesis.toml", "chain = \"trial\"", "chain = \"other\"");
    network.refused(0, "node.wrong_genesis", 1);
    network.edit(0, "genesis.toml", "chain = \"other\"", "chain = \"trial\"");
    let name = |index: usize| {
        let text = std::fs::read_to_string(network.folder(index).join("node.toml")).unwrap();
        text.lines().find_map(|line| line.strip_prefix("key = ")).unwrap().to_owned()
    };
    network.edit(0, "node.toml", &name(0), &name(1));
    std::fs::copy(network.folder(1).join("keys/node.key"), &key).unwrap();
    // Its votes would be here.
    std::fs::create_dir_all(data.join("engine")).unwrap();
    network.refused(0, "node.data_of_other_key", 1);
    std::fs::remove_file(network.folder(0).join("genesis.toml")).unwrap();
    network.refused(0, "node.not_a_folder", 2);
}

#[test]
fn a_node_does_not_start_with_plain_http_for_other_machines() {
    let network = Network::new(1);
    let dir = network.dir(0);
    let run = ["node", "run", "--stop-with-parent", "--dir", &dir, "--http", "0.0.0.0:0"];
    let said = network.home.run(&run);
    assert_eq!(said.code, Some(2), "{}", said.stderr);
    assert!(said.stderr.contains("behind-proxy"), "{}", said.stderr);
}

#[test]
fn commands_ask_over_tls_where_the_node_has_a_certificate() {
    let mut network = Network::new(1);
    let place =
        |name: &str| Path::new(env!("CARGO_MANIFEST_DIR")).join("../api/src/tls").join(name);
    let text = network.home.text("network/hospital-1/node.toml");
    let (certificate, key) = (place("test.crt"), place("test.key"));
    network.home.write(
        "network/hospital-1/node.toml",
        format!("{text}\n[tls]\ncertificate = {certificate:?}\nkey = {key:?}\n"),
    );
    network.start(0);
    // Clients on this machine may connect without TLS.
    network.reach(0, 1);
    let url = network.url(0).replace("http://", "https://");
    let ask = |trusted: &Path| {
        let mut command = network.home.command(&["node", "status", "--node", &url, "--json"]);
        Said::from(command.env("SSL_CERT_FILE", trusted).output().unwrap())
    };
    assert_eq!(ask(&certificate).json()["organisation"], "hospital-1");
    assert_eq!(ask(Path::new("/dev/null")).code, Some(2), "it is trusted by nobody");
}

#[test]
fn a_node_stops_when_told_and_goes_on_where_it_was() {
    let mut network = Network::new(1);
    network.edit(0, "node.toml", "# format = \"text\"", "format = \"json\"");
    network.start(0);
    network.reach(0, 1);
    let height = network.note(0, 7);
    network.refused(0, "node.in_use", 1);
    assert_eq!(network.stop(0), Some(0), "{}", network.log(0));
    let log = network.log(0);
    let lines: Vec<Value> = log
        .lines()
        .map(|line| serde_json::from_str(line).unwrap_or_else(|_| panic!("{line}")))
        .collect();
    assert_eq!(lines.last().unwrap()["message"], "the node has stopped, everything is on disk");
    assert!(!log.contains(&"07".repeat(32)), "what a transaction says is not logged");
    assert!(!network.folder(0).join("data/control.sock").exists());
    let said = network.home.run(&["node", "status", "--dir", &network.dir(0)]);
    assert!(said.code == Some(1) && said.stderr.contains("(node.not_running)"), "{}", said.stderr);

    network.start(0);
    network.reach(0, height + 1);
    assert!(network.note(0, 8) > height);
    let said = network.home.ok(&["node", "status", "--dir", &network.dir(0), "--json"]).json();
    assert_eq!((&said["organisation"], &said["validator"]), (&"hospital-1".into(), &true.into()));
    assert_eq!(network.stop(0), Some(0));
}

#[test]
fn an_expired_proposal_is_listed_as_expired() {
    let mut network = Network::under_rules(4, 4, "", &[]);
    (0..4).for_each(|index| network.start(index));
    network.reach(0, 1);
    let governance = |member: usize, args: &[&str]| {
        let (url, key) = (network.url(0), network.dir(member) + "/keys/administrator.key");
        network.home.ok(&[&["governance"], args, &["--node", &url, "--account", &key]].concat())
    };
    governance(0, &["propose", "change-parameters", "proposal-lifetime=1"]);
    governance(1, &["vote", "1", "--approve"]);
    governance(2, &["vote", "1", "--approve"]);
    governance(0, &["propose", "change-parameters", "expiry-window=2000"]);
    network.note(0, 1);
    network.note(0, 2);
    let listed = governance(0, &["list"]).stdout;
    assert!(listed.contains("expired"), "{listed}");
}

#[test]
fn a_killed_node_returns_to_the_others() {
    let mut network = Network::new(4);
    (0..4).for_each(|index| network.start(index));
    (0..4).for_each(|index| network.reach(index, 2));
    network.note(0, 1);
    let folder = network.dir(0);
    let can_stop = ["node", "can-stop", "--dir", &folder, "--json"];
    wait_for("the votes of all four", Duration::from_secs(90), || {
        (network.home.run(&can_stop).code == Some(0)).then_some(())
    });
    network.kill(3);
    let during = network.note(1, 2);
    let refused = network.home.run(&can_stop);
    assert_eq!((refused.code, &refused.json()["voting"]["spare"]), (Some(1), &0.into()));
    assert!(refused.stderr.contains("hospital-4"), "{}", refused.stderr);
    let said = network.home.ok(&[
        "node",
        "status",
        "--node",
        &format!("http://127.0.0.1:{}", network.members[0].http),
    ]);
    assert!(said.stdout.contains("hospital-4"), "{}", said.stdout);
    network.start(3);
    network.reach(3, during);
    let after = network.note(3, 3);
    network.agree(during);
    network.agree(after);
    assert!((0..4).all(|index| network.stop(index) == Some(0)));
}

#[test]
fn a_disk_that_takes_nothing_and_data_that_are_gone_are_told_and_harm_nothing() {
    let mut network = Network::new(4);
    let script = "ulimit -f 0; exec \"$0\" --lang en node run --dir \"$1\"";
    let mut full = Command::new("sh");
    full.args(["-c", script, env!("CARGO_BIN_EXE_medveil"), &network.dir(3)]);
    let said = Said::from(full.current_dir(network.home.folder.path()).output().unwrap());
    assert!(said.code == Some(1) && said.stderr.contains("(node.disk_full)"), "{}", said.stderr);

    (0..4).for_each(|index| network.start(index));
    (0..4).for_each(|index| network.reach(index, 2));
    assert_eq!(network.stop(3), Some(0));
    std::fs::remove_dir_all(network.folder(3).join("data")).unwrap();
    network.start(3);
    network.reach(3, network.height(0));
    let ready = network.get(3, "/readyz").unwrap();
    assert!(ready["warnings"].to_string().contains("node.votes_missing"), "{ready}");
    let said = network.home.run(&["node", "status", "--dir", &network.dir(3)]);
    assert!(said.all().contains("(does not vote until the next epoch)"), "{}", said.all());
    let height = network.note(3, 1);
    network.agree(height);
}

#[test]
fn a_member_without_a_seat_begins_with_a_snapshot_and_follows() {
    let mut network = Network::with(4, "", &["university"]);
    let settings = std::fs::read_to_string(network.folder(4).join("node.toml")).unwrap();
    let key = settings.lines().find_map(|line| line.strip_prefix("key = ")).unwrap().to_owned();
    let address = format!("127.0.0.1:{}", network.members[4].port);
    network.edit(4, "node.toml", "listen = \"0.0.0.0:7001\"", &format!("listen = \"{address}\""));
    for index in 0..4 {
        network.edit(
            index,
            "node.toml",
            "[followers]",
            &format!("[followers]\n{key} = \"{address}\""),
        );
        network.start(index);
    }
    (0..4).for_each(|index| network.reach(index, 1));
    let before = network.note(0, 1);
    let home = &network.home;
    let taken = home
        .ok(&["node", "snapshot", "--dir", "network/hospital-1", "--out", "s.snapshot", "--json"])
        .json();
    assert!(taken["height"].as_u64().unwrap() >= before);
    let again =
        home.run(&["node", "snapshot", "--dir", "network/hospital-1", "--out", "s.snapshot"]);
    assert!(again.code == Some(1) && again.stderr.contains("(node.exists)"), "{}", again.stderr);
    // One byte of the state is changed. The node detects this when it takes over the snapshot.
    let mut bytes = home.read("s.snapshot");
    let at = bytes.len() - 40;
    bytes[at] ^= 1;
    home.write("bad.snapshot", bytes);
    let bad =
        home.run(&["node", "restore", "--from", "bad.snapshot", "--dir", "network/university"]);
    if bad.code == Some(0) {
        network.refused(4, "node.snapshot", 1);
        std::fs::remove_dir_all(network.folder(4).join("data")).unwrap();
    } else {
        assert!(bad.stderr.contains("(node.snapshot)"), "{}", bad.stderr);
    }
    let home = &network.home;
    let restored = home
        .ok(&["node", "restore", "--from", "s.snapshot", "--dir", "network/university", "--json"])
        .json();
    assert_eq!(restored["height"], taken["height"]);
    let said =
        home.run(&["node", "restore", "--from", "s.snapshot", "--dir", "network/hospital-1"]);
    assert!(said.code == Some(1) && said.stderr.contains("(node.not_empty)"), "{}", said.stderr);

    network.start(4);
    let after = network.note(1, 2);
    network.reach(4, after);
    network.agree(after);
    let said = network.home.ok(&["node", "status", "--dir", &network.dir(4), "--json"]).json();
    assert_eq!(said["validator"], false);
    assert!(network.log(4).contains("not a genesis validator"));
    assert!(!network.folder(4).join("data/restored.snapshot").exists());
}

/// The first of seven consecutive free ports, above those of
/// [`free_ports`](super::network::free_ports).
fn seven_ports() -> u16 {
    let start = 18_000 + (std::process::id() % 100) as u16 * 10;
    let free = |first: &u16| {
        (*first..first + 7).all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok())
    };
    (start..19_900).step_by(10).find(free).expect("some ports are free")
}

#[test]
fn the_demo_runs_seven_nodes_and_continues_the_same_chain() {
    let home = Home::empty();
    let port = seven_ports().to_string();
    let demo = || {
        home.ok(&["demo", "--dir", "d", "--patients", "20", "--port", &port, "--exit", "--json"])
            .json()
    };
    let gone = |said: &Value| {
        let pids = said["members"]
            .as_array()
            .unwrap()
            .iter()
            .map(|member| member["pid"].as_u64().unwrap() as u32);
        wait_for("all nodes to be gone", Duration::from_secs(10), || {
            pids.clone().all(|pid| !alive(pid)).then_some(())
        });
    };
    let first = demo();
    gone(&first);
    assert_eq!(first["continued"], false);
    let members = first["members"].as_array().unwrap();
    assert_eq!(members.len(), 7);
    assert!(members.iter().all(|member| member["digest"] == members[0]["digest"]));
    let genesis = home.text("d/genesis.toml");
    assert!(home.path("d/hospital-5/patients/visits.csv").is_file());
    assert!(!home.path("d/regulator-1/patients").exists());

    let second = demo();
    gone(&second);
    assert_eq!(second["continued"], true);
    assert_eq!(home.text("d/genesis.toml"), genesis);
    let height = |said: &Value| said["transaction"]["height"].as_u64().unwrap();
    assert!(height(&second) > height(&first), "the chain goes on");
    assert_ne!(second["transaction"]["id"], first["transaction"]["id"]);

    // The demo is killed and cannot clean up. Still it leaves no node behind.
    let mut killed = home.command(&["demo", "--dir", "d", "--port", &port, "--json"]);
    let mut killed = killed.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut said = String::new();
    let mut lines = std::io::BufRead::lines(std::io::BufReader::new(killed.stdout.take().unwrap()));
    let said: Value = loop {
        said += &lines.next().expect("the demo prints its summary").unwrap();
        if let Ok(said) = serde_json::from_str(&said) {
            break said;
        }
    };
    killed.kill().unwrap();
    killed.wait().unwrap();
    gone(&said);
}

#[test]
fn the_demo_stops_within_seconds_on_ctrl_c() {
    let home = Home::empty();
    let port = (seven_ports() + 10).to_string();
    let mut demo = home.command(&["demo", "--dir", "d", "--patients", "0", "--port", &port]);
    let mut demo = demo.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let stderr = std::io::BufReader::new(demo.stderr.take().unwrap());
    for line in std::io::BufRead::lines(stderr) {
        if line.unwrap().contains("Ctrl-C stops all nodes") {
            break;
        }
    }
    let start = Instant::now();
    signal("INT", demo.id());
    assert_eq!(demo.wait().unwrap().code(), Some(0));
    assert!(start.elapsed() < Duration::from_secs(10), "{:?}", start.elapsed());
    for hospital in ["hospital-1", "regulator-2"] {
        let log = home.text(&format!("d/{hospital}/node.log"));
        assert!(log.trim_end().ends_with("the node has stopped, everything is on disk"), "{log}");
    }
}

#[test]
fn a_demo_does_not_touch_what_is_there() {
    let home = Home::empty();
    std::fs::create_dir(home.path("d")).unwrap();
    home.write("d/notes.txt", "mine");
    let said = home.run(&["demo", "--dir", "d", "--exit"]);
    assert_eq!(said.code, Some(1));
    assert!(said.stderr.contains("(node.exists)"), "{}", said.stderr);
    assert!(Path::new(&home.path("d")).join("notes.txt").exists());
    let free = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = free.local_addr().unwrap().port().min(65_529).to_string();
    let said = home.run(&["demo", "--dir", "e", "--patients", "0", "--port", &port, "--exit"]);
    assert_eq!(said.code, Some(2));
    assert!(said.stderr.contains("choose another with --port"), "{}", said.stderr);
}

#[test]
fn founding_on_several_machines_needs_the_passkey_domain_and_warns_of_generated_keys() {
    let home = Home::new();
    let list = "chain = \"far\"\nparameters.min-validators = 1\n[[member]]\nname = \"A\"\n\
                organisation = \"hospital-1\"\nrole = \"hospital\"\naddress = \"192.0.2.1:7001\"\n";
    let found = ["network", "new", "--members", "members.toml", "--out", "network"];
    home.write("members.toml", list);
    let said = home.run(&found);
    assert_eq!(said.code, Some(2));
    assert!(said.stderr.contains("need `[relying-party]`"), "{}", said.stderr);
    assert!(!Path::new(&home.path("network")).exists());
    let domain = "[relying-party]\nid = \"example.cn\"\norigins = [\"https://example.cn\"]\n";
    home.write("members.toml", [list, domain].concat());
    let warnings = home.ok(&found).stderr;
    assert!(warnings.contains("hospital-1: keys were generated here"));
    assert!(!warnings.contains("relying-party"));
}
