//! A network for tests, whose nodes are real processes that talk over loopback.

use std::io::Write as _;
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant};

use medveil_ledger::state::parameters::NEWEST_RULES;
use serde_json::Value;

use super::{Home, Said};

/// A member of the network.
#[derive(Clone)]
pub(super) struct Member {
    name: String,
    pub(super) port: u16,
    pub(super) http: u16,
}

/// A network in a folder, with its node processes. Dropping it kills them.
pub(super) struct Network {
    pub(super) home: Home,
    pub(super) members: Vec<Member>,
    /// Empty for a shared network, whose nodes no test may stop.
    running: Vec<Option<Child>>,
    /// Additional environment variables of its nodes.
    pub(super) environment: Vec<(&'static str, String)>,
}

/// Free ports, each returned only once. They are outside the range that the system assigns.
/// Otherwise a connection could get one before a node listens there.
pub(super) fn free_ports(count: usize) -> Vec<u16> {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let first = (std::process::id() % 8) as u16 * 1000;
    let ports =
        std::iter::repeat_with(|| 10_000 + first + NEXT.fetch_add(1, Ordering::Relaxed) % 1000);
    ports.filter(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()).take(count).collect()
}

impl Network {
    /// Makes a network of `seats` members with validators.
    pub(super) fn new(seats: usize) -> Network {
        Network::with(seats, "", &[])
    }

    /// The same, once all its nodes are ready.
    pub(super) fn started(seats: usize) -> Network {
        let mut network = Network::new(seats);
        (0..seats).for_each(|index| network.start(index));
        (0..seats).for_each(|index| network.reach(index, 1));
        network
    }

    /// Four running nodes for all tests that break nothing. Each test gets its own folder, but must
    /// expect the others' objects on the ledger.
    pub(super) fn shared() -> Network {
        static SHARED: LazyLock<(Network, Child)> = LazyLock::new(|| {
            let network = Network::started(4);
            let cleaner = network.remove_at_exit();
            (network, cleaner)
        });
        let (shared, _) = &*SHARED;
        let home = Home::empty();
        std::os::unix::fs::symlink(shared.home.path("network"), home.path("network")).unwrap();
        let members = shared.members.clone();
        Network { home, members, running: Vec::new(), environment: Vec::new() }
    }

    /// A static is never dropped. This shell does the same work when its input closes, which
    /// happens when the tests end.
    fn remove_at_exit(&self) -> Child {
        Command::new("sh")
            .args(["-c", r#"read -r _; kill -KILL "$@"; rm -rf "$0""#])
            .arg(self.home.folder.path())
            .args(self.running.iter().flatten().map(|node| node.id().to_string()))
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap()
    }

    /// A network with more lines at the top of the list, and with members without a seat. All are
    /// hospitals, but for one whose name says that it is an insurer.
    pub(super) fn with(seats: usize, top: &str, seatless: &[&str]) -> Network {
        Network::under_rules(NEWEST_RULES, seats, top, seatless)
    }

    /// The same under an edition of the ledger rules.
    pub(super) fn under_rules(rules: u64, seats: usize, top: &str, seatless: &[&str]) -> Network {
        let home = Home::empty();
        let ports = free_ports(2 * (seats + seatless.len()));
        let names = (1..=seats)
            .map(|i| format!("hospital-{i}"))
            .chain(seatless.iter().map(|name| (*name).to_owned()));
        let members: Vec<Member> = names
            .zip(ports.chunks(2))
            .map(|(name, ports)| Member { name, port: ports[0], http: ports[1] })
            .collect();
        let mut list = format!(
            "chain = \"trial\"\n{top}parameters = {{ min-validators = {seats}, rules = {rules} }}\n"
        );
        for (index, member) in members.iter().enumerate() {
            let Member { name, port, http } = member;
            let role = if name.starts_with("insurer") { "insurer" } else { "hospital" };
            list += &format!(
                "[[member]]\norganisation = \"{name}\"\nname = \"{name}\"\nrole = \"{role}\"\n\
                 http = \"127.0.0.1:{http}\"\n"
            );
            if index < seats {
                list += &format!("address = \"127.0.0.1:{port}\"\n");
            }
        }
        home.write("members.toml", list);
        home.ok(&["network", "new", "--members", "members.toml", "--out", "network"]);
        let running = members.iter().map(|_| None).collect();
        Network { home, members, running, environment: Vec::new() }
    }

    pub(super) fn folder(&self, index: usize) -> PathBuf {
        self.home.path("network").join(&self.members[index].name)
    }

    pub(super) fn dir(&self, index: usize) -> String {
        format!("network/{}", self.members[index].name)
    }

    /// Replaces text in a file of a member's folder.
    pub(super) fn edit(&self, index: usize, file: &str, was: &str, is: &str) {
        let path = self.folder(index).join(file);
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.contains(was), "{file} has no `{was}`");
        std::fs::write(path, text.replace(was, is)).unwrap();
    }

    pub(super) fn start(&mut self, index: usize) {
        let log = std::fs::File::options()
            .create(true)
            .append(true)
            .open(self.folder(index).join("node.log"))
            .unwrap();
        let mut command = self.home.command(&["node", "run", "--dir", &self.dir(index)]);
        command.envs(self.environment.iter().map(|(name, value)| (name, value)));
        let child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log).spawn().unwrap();
        self.running[index] = Some(child);
    }

    pub(super) fn log(&self, index: usize) -> String {
        std::fs::read_to_string(self.folder(index).join("node.log")).unwrap_or_default()
    }

    /// Kills a node with SIGKILL.
    pub(super) fn kill(&mut self, index: usize) {
        let mut child = self.running[index].take().unwrap();
        child.kill().unwrap();
        child.wait().unwrap();
    }

    /// Pauses a node with SIGSTOP. The process exists but answers nothing.
    pub(super) fn pause(&self, index: usize) {
        signal("STOP", self.running[index].as_ref().unwrap().id());
    }

    /// Resumes a paused node with SIGCONT.
    pub(super) fn resume(&self, index: usize) {
        signal("CONT", self.running[index].as_ref().unwrap().id());
    }

    /// Stops a node with SIGTERM. Returns the exit code.
    pub(super) fn stop(&mut self, index: usize) -> Option<i32> {
        let mut child = self.running[index].take().unwrap();
        signal("TERM", child.id());
        wait_for("the node to stop", Duration::from_secs(30), || {
            child.try_wait().unwrap().map(|status| status.code())
        })
    }

    pub(super) fn get(&self, index: usize, path: &str) -> Option<Value> {
        let agent: ureq::Agent = ureq::Agent::config_builder()
            .timeout_global(Some(Duration::from_secs(5)))
            .build()
            .into();
        let token = std::fs::read_to_string(self.folder(index).join("data/operator.token")).ok()?;
        let mut answer = agent
            .get(format!("http://127.0.0.1:{}{path}", self.members[index].http))
            .header("authorization", format!("Bearer {token}"))
            .call()
            .ok()?;
        serde_json::from_str(&answer.body_mut().read_to_string().ok()?).ok()
    }

    /// The URL of a member's node.
    pub(super) fn url(&self, index: usize) -> String {
        format!("http://127.0.0.1:{}", self.members[index].http)
    }

    pub(super) fn height(&self, index: usize) -> u64 {
        self.get(index, "/api/v1/status")
            .and_then(|status| status["tip"]["height"].as_u64())
            .unwrap_or(0)
    }

    /// Waits until a node follows the chain and has reached this height.
    pub(super) fn reach(&self, index: usize, height: u64) {
        wait_for(
            &format!("{} at height {height}", self.members[index].name),
            Duration::from_secs(90),
            || {
                let ready = self.get(index, "/readyz").is_some();
                (ready && self.height(index) >= height).then_some(())
            },
        );
    }

    /// Adds a note as a member through its node, and waits until it is final. Returns the height.
    pub(super) fn note(&self, index: usize, digest: u8) -> u64 {
        let details = format!("{digest:02x}").repeat(32);
        let (node, key) = (
            format!("http://127.0.0.1:{}", self.members[index].http),
            format!("{}/keys/administrator.key", self.dir(index)),
        );
        let said = self.home.ok(&[
            "audit",
            "notarise",
            &format!("external/{details}"),
            "--step",
            "access",
            "--reason",
            "research",
            "--details",
            &details,
            "--node",
            &node,
            "--account",
            &key,
            "--json",
        ]);
        said.json()["height"].as_u64().unwrap()
    }

    /// Checks that all running nodes have the same block at a height.
    pub(super) fn agree(&self, height: u64) {
        let digests: Vec<String> = (0..self.members.len())
            .filter(|index| !matches!(self.running.get(*index), Some(None)))
            .map(|index| {
                self.reach(index, height);
                // The list of blocks may be slightly behind the tip.
                let block =
                    self.get(index, &format!("/api/v1/blocks/{height}?after={height}")).unwrap();
                block["digest"].as_str().unwrap().to_owned()
            })
            .collect();
        assert!(
            digests.len() > 1 && digests.iter().all(|digest| *digest == digests[0]),
            "{digests:?}"
        );
    }

    /// Runs a node that must refuse to start with this reason, in both languages.
    pub(super) fn refused(&self, index: usize, reason: &str, code: i32) {
        for (lang, prefix) in [("en", "error: "), ("zh", "错误：")] {
            let said = Said::from(
                Command::new(env!("CARGO_BIN_EXE_medveil"))
                    .args(["--lang", lang, "node", "run", "--dir", &self.dir(index)])
                    .current_dir(self.home.folder.path())
                    .envs(self.environment.iter().map(|(name, value)| (name, value)))
                    .stdin(Stdio::null())
                    .output()
                    .unwrap(),
            );
            assert_eq!(said.code, Some(code), "{reason}: {}", said.stderr);
            let line = said
                .stderr
                .lines()
                .find(|line| line.starts_with(prefix))
                .unwrap_or_else(|| panic!("{}", said.stderr));
            assert!(line.contains(reason), "{line}");
            let chinese = line.chars().any(|letter| ('\u{4e00}'..='\u{9fff}').contains(&letter));
            assert_eq!(chinese, lang == "zh", "{line}");
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for index in 0..self.members.len() {
                let log = self.log(index);
                let end: Vec<_> = log.lines().rev().take(15).collect();
                let name = &self.members[index].name;
                let _ =
                    writeln!(std::io::stderr(), "-- {name} (last line first)\n{}", end.join("\n"));
            }
        }
        for child in self.running.iter_mut().flatten() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

pub(super) fn signal(name: &str, pid: u32) {
    let status = Command::new("sh").args(["-c", &format!("kill -{name} {pid}")]).status().unwrap();
    assert!(status.success());
}

pub(super) fn wait_for<T>(what: &str, within: Duration, mut look: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(found) = look() {
            return found;
        }
        assert!(start.elapsed() < within, "waited {within:?} for {what}");
        std::thread::sleep(Duration::from_millis(100));
    }
}
