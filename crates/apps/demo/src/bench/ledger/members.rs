//! The members of the tested network. Each is a process, and they communicate over loopback.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use medveil_client::{Client, Status};
use medveil_commands::command::consortium::seat_claim::CryptoSuiteArg;
use medveil_ledger::{Genesis, SigningKey};
use medveil_node::clock::now_ms;
use medveil_node::keys::{KeyFile, Kind};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use crate::cluster::{Cluster, LOG, Member, free_ports};

/// The time limit for the start of all nodes, and for each node of a large network.
const START: Duration = Duration::from_secs(120);
const START_EACH: Duration = Duration::from_secs(15);

/// A network and its nodes. Dropping it stops them.
pub struct Network {
    cluster: Cluster,
    pub genesis: Genesis,
    /// The number of members in the genesis. A second node of one of them follows after these.
    pub count: usize,
    /// The CPU seconds of processes that have ended, by member.
    spent: Vec<f64>,
}

/// The configuration of a network.
#[derive(Default)]
pub struct Plan {
    /// The number of members.
    pub count: usize,
    /// The number of blocks in an epoch.
    pub epoch_length: u64,
    /// The algorithms of votes, blocks and connections.
    pub crypto_suite: CryptoSuiteArg,
    /// The number of consensus threads of each node.
    pub threads: u64,
    /// Whether to make a folder for a second node of the second member, with its own key. The node
    /// is not started.
    pub second: bool,
    /// The number of members, counted from the last, whose nodes are not started.
    pub absent: usize,
    /// The number of members, counted from the last, whose nodes only read and vote.
    pub mute: usize,
    /// The program that makes the network and runs its nodes; by default this one.
    pub program: Option<PathBuf>,
    /// The number of empty blocks that the chain has already. Only the last member keeps them.
    pub idle_blocks: u64,
}

/// A second node of a member. It needs a vote to become a validator.
pub struct Second {
    pub key: KeyFile,
    /// The address for other nodes.
    pub address: String,
}

impl Network {
    /// Makes a network of hospitals in `folder`, and starts the nodes of the genesis.
    ///
    /// # Errors
    /// A command fails, or a node does not start.
    pub fn start(folder: &Path, plan: &Plan) -> Result<(Self, Option<Second>), Failure> {
        let count = plan.count;
        let mut text = format!("chain = \"bench\"\nepoch-length = {}\n", plan.epoch_length);
        text += plan.crypto_suite.setting();
        if plan.idle_blocks > 0 {
            text += &format!("time-ms = {}\n", now_ms() - (plan.idle_blocks + 1) * 1000);
        }
        let ports = free_ports(2 * count + 2).map_err(Failure::unusable)?;
        let out = folder.join("network");
        for number in 1..=count {
            let (peers, http) = (ports[2 * number - 2], ports[2 * number - 1]);
            // With two digits, the order of the names is that of the numbers.
            text += &format!(
                "\n[[member]]\norganisation = \"hospital-{number:02}\"\n\
                 name = \"第 {number} 医院\"\nrole = \"hospital\"\n\
                 address = \"127.0.0.1:{peers}\"\nhttp = \"127.0.0.1:{http}\"\n"
            );
        }
        let list = folder.join("members.toml");
        std::fs::write(&list, text).map_err(Failure::unusable)?;
        let program = match &plan.program {
            Some(program) => program.clone(),
            None => std::env::current_exe().map_err(Failure::unusable)?,
        };
        let made = Command::new(&program)
            .args(["network", "new", "--lang", "en", "--members"])
            .arg(&list)
            .arg("--out")
            .arg(&out)
            .stdout(Stdio::null())
            .output()
            .map_err(Failure::unusable)?;
        if !made.status.success() {
            let said = String::from_utf8_lossy(&made.stderr).into_owned();
            return Err(Failure::unusable(format!("`network new` failed: {said}")));
        }
        let genesis =
            medveil_commands::command::consortium::evidence::genesis(&out.join("genesis.toml"))?;
        let second = match plan.second {
            true => Some(second(&out, &ports[2 * count..])?),
            false => None,
        };
        for number in 1..=count {
            set(
                &out.join(format!("hospital-{number:02}")),
                &[("# threads", format!("threads = {}", plan.threads))],
            )?;
        }
        for number in count - plan.mute + 1..=count {
            set(&out.join(format!("hospital-{number:02}")), &[("custodian", String::new())])?;
        }
        let mut cluster = Cluster::open(&out, None, &[]).map_err(Failure::unusable)?;
        cluster.members.iter_mut().for_each(|member| member.program.clone_from(&program));
        if plan.idle_blocks > 0 {
            super::backup::give_idle_chain(&cluster.members, &genesis, plan.idle_blocks, folder)?;
        }
        let spent = vec![0.0; cluster.members.len()];
        let mut network = Network { cluster, genesis, count, spent };
        (0..count - plan.absent).try_for_each(|index| network.run(index))?;
        let timeout =
            START.max(START_EACH * count as u32) + super::backup::timeout(plan.idle_blocks);
        network.cluster.wait_ready(timeout, |_| true).map_err(Failure::unusable)?;
        Ok((network, second))
    }

    /// The members, followed by the second node.
    pub fn members(&self) -> &[Member] {
        &self.cluster.members
    }

    /// A client of a member's node. Its answers are not older than those that any node has given.
    pub fn client(&self, index: usize) -> Result<Client, Failure> {
        self.cluster.members[index].client()
    }

    /// A client that shows the present state of a member's node, even if the node is behind.
    pub fn observer(&self, index: usize) -> Result<Client, Failure> {
        Client::new(&self.cluster.members[index].url()).map_err(Failure::unusable)
    }

    /// A member's administrator.
    pub fn administrator(&self, index: usize) -> Result<SigningKey, Failure> {
        let path = self.cluster.members[index].folder.join("keys/administrator.key");
        KeyFile::read(&path, Kind::Account).map(|key| key.signing_key()).map_err(Failure::unusable)
    }

    /// Starts a member's node.
    pub fn run(&mut self, index: usize) -> Result<(), Failure> {
        self.cluster.start(index).map_err(Failure::unusable)
    }

    /// Stops a member's node.
    pub fn stop(&mut self, index: usize) {
        self.spent[index] = self.cpu_seconds(index);
        self.cluster.stop(index);
    }

    /// Stops a member's node and starts it again with this program.
    pub fn upgrade(&mut self, index: usize) -> Result<(), Failure> {
        self.stop(index);
        self.cluster.members[index].program = std::env::current_exe().map_err(Failure::unusable)?;
        self.run(index)
    }

    /// Backs up a running node, and replaces its folder by the backup once that has this age.
    pub fn restore(&mut self, index: usize, age: Duration) -> Result<(), Failure> {
        let folder = medveil_node::Folder::new(&self.cluster.members[index].folder);
        let backup = folder.root().with_extension("backup");
        let key = folder.root().with_extension("recovery-key");
        if !key.exists() {
            folder.add_recovery_key(&key).map_err(Failure::unusable)?;
        }
        folder.backup(&backup).map_err(Failure::unusable)?;
        std::thread::sleep(age);
        // Not killed: a transaction that only this node has would be lost with its disk.
        self.stop(index);
        std::fs::remove_dir_all(folder.root()).map_err(Failure::unusable)?;
        let options = medveil_node::backup::RestoreOptions { key: Some(&key), snapshot: None };
        folder.restore_backup(&backup, options, now_ms()).map_err(Failure::unusable)?;
        std::fs::remove_dir_all(backup).map_err(Failure::unusable)
    }

    /// Checks that all started nodes are still running.
    ///
    /// # Errors
    /// A node has ended.
    pub fn check(&mut self) -> Result<(), Failure> {
        self.cluster.check().map_err(Failure::unusable)
    }

    /// Whether a member's node has ended.
    ///
    /// # Errors
    /// Another node has ended by itself.
    pub fn has_ended(&mut self, index: usize) -> Result<bool, Failure> {
        let checked = self.cluster.check();
        match (checked, self.cluster.members[index].pid()) {
            (Err(error), Some(_)) => Err(Failure::unusable(error)),
            (_, pid) => Ok(pid.is_none()),
        }
    }

    /// The number of open files of each running node: proc(5), fd.
    pub fn open_files(&self) -> Vec<u64> {
        let of = |pid: u32| Some(std::fs::read_dir(format!("/proc/{pid}/fd")).ok()?.count() as u64);
        self.cluster.members.iter().filter_map(|member| of(member.pid()?)).collect()
    }

    /// Kills a member's node like `kill -9`.
    pub fn kill(&mut self, index: usize) -> Result<(), Failure> {
        self.spent[index] = self.cpu_seconds(index);
        self.cluster.kill(index).map_err(Failure::unusable)
    }

    /// Waits until the status of a node meets a condition. Returns the time that it took.
    ///
    /// # Errors
    /// The condition is not met within `timeout`, or a process has ended.
    pub fn wait_for(
        &mut self,
        index: usize,
        timeout: Duration,
        wanted: impl Fn(&Status) -> bool,
    ) -> Result<Duration, Failure> {
        let start = Instant::now();
        let client = self.observer(index)?;
        loop {
            match client.status() {
                Ok(status) if wanted(&status) => return Ok(start.elapsed()),
                _ => {}
            }
            self.cluster.check().map_err(Failure::unusable)?;
            if start.elapsed() > timeout {
                let (name, seconds) =
                    (&self.cluster.members[index].organisation, timeout.as_secs());
                return Err(Failure::unusable(format!(
                    "the node of {name} is not as expected after {seconds} s"
                )));
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// The height of the last block on any running node.
    pub fn height(&self) -> u64 {
        let running = self.cluster.members.iter().filter(|member| member.pid().is_some());
        let heights = running.filter_map(|member| Client::new(&member.url()).ok()?.status().ok());
        heights.map(|status| status.height).max().unwrap_or(0)
    }

    /// Keeps the logs after a failure, and prints their place.
    pub fn save_logs(&self, console: &Console) {
        if let Ok(kept) = tempfile::Builder::new().prefix("medveil-bench-").tempdir() {
            let kept = kept.keep();
            for (member, number) in self.cluster.members.iter().zip(1..) {
                let _ = std::fs::copy(member.folder.join(LOG), kept.join(format!("{number}.log")));
            }
            console.note(format_args!(
                "{} {}",
                console.text("the nodes' logs:", "节点日志："),
                kept.display()
            ));
        }
    }

    /// The CPU seconds of a member's processes: proc(5), fields 14 and 15 of stat, in ticks
    /// of 1/100 s.
    pub fn cpu_seconds(&self, index: usize) -> f64 {
        let of = |pid: u32| {
            let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
            let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
            let ticks: u64 =
                fields.get(11)?.parse::<u64>().ok()? + fields.get(12)?.parse::<u64>().ok()?;
            Some(ticks as f64 / 100.0)
        };
        self.spent[index] + self.cluster.members[index].pid().and_then(of).unwrap_or(0.0)
    }

    /// The CPU seconds of all members.
    pub fn all_cpu_seconds(&self) -> f64 {
        (0..self.cluster.members.len()).map(|index| self.cpu_seconds(index)).sum()
    }

    /// The resident memory of each running node in bytes.
    pub fn resident(&self) -> Vec<u64> {
        self.cluster.members.iter().filter_map(|member| memory(member.pid()?, "VmRSS:")).collect()
    }

    /// The bytes on disk of all engines, and of all indexes.
    pub fn disk(&self) -> (u64, u64) {
        let data = self.cluster.members.iter().map(|member| member.folder.join("data"));
        data.fold((0, 0), |(engine, index), data| {
            let entries = std::fs::read_dir(&data).into_iter().flatten().flatten();
            let of_index: u64 = entries
                .filter(|entry| entry.file_name().to_string_lossy().starts_with("index.sqlite"))
                .filter_map(|entry| entry.metadata().ok())
                .map(|metadata| allocated(&metadata))
                .sum();
            (engine + tree(&data.join("engine")), index + of_index)
        })
    }
}

/// A figure of a process's memory in bytes: proc(5), a field of status, in kB.
pub fn memory(pid: u32, field: &str) -> Option<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(field))?;
    Some(line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok()? * 1024)
}

/// Replaces lines of `node.toml`, found by their beginnings.
fn set(folder: &Path, lines: &[(&str, String)]) -> Result<(), Failure> {
    let path = folder.join("node.toml");
    let text = std::fs::read_to_string(&path).map_err(Failure::unusable)?;
    let changed: Vec<&str> = text
        .lines()
        .map(|line| {
            let name = line.split(" =").next().unwrap_or_default();
            lines.iter().find(|(wanted, _)| *wanted == name).map_or(line, |(_, is)| is.as_str())
        })
        .collect();
    std::fs::write(&path, changed.join("\n") + "\n").map_err(Failure::unusable)
}

/// Makes the folder of a second node for the second member. The organisation's files are copied.
/// The key is new, and no data is copied.
fn second(network: &Path, ports: &[u16]) -> Result<Second, Failure> {
    let fail = |error: std::io::Error| Failure::unusable(error);
    let (old, place) = (network.join("hospital-02"), network.join("second-node-of-hospital-02"));
    std::fs::create_dir_all(place.join("keys")).map_err(fail)?;
    for name in ["genesis.toml", "node.toml", "keys/administrator.key"] {
        std::fs::copy(old.join(name), place.join(name)).map_err(fail)?;
    }
    let key =
        KeyFile::generate(Kind::Node, medveil_ledger::Suite::Ed25519).map_err(Failure::unusable)?;
    key.write(&place.join("keys/node.key")).map_err(Failure::unusable)?;
    let address = format!("127.0.0.1:{}", ports[0]);
    set(
        &place,
        &[
            ("key", format!("key = \"{}\"", key.public())),
            // Only one node of an organisation acts with its custodian's account.
            ("custodian", String::new()),
            ("listen", format!("listen = \"{address}\"")),
            ("http", format!("http = \"127.0.0.1:{}\"", ports[1])),
        ],
    )?;
    Ok(Second { key, address })
}

/// The size of a folder on disk, in bytes.
pub fn tree(folder: &Path) -> u64 {
    let Ok(entries) = std::fs::read_dir(folder) else { return 0 };
    entries
        .flatten()
        .map(|entry| match entry.metadata() {
            Ok(metadata) if metadata.is_dir() => tree(&entry.path()),
            Ok(metadata) => allocated(&metadata),
            Err(_) => 0,
        })
        .sum()
}

/// The size of a file on disk. It differs from the length, since files are preallocated and sparse.
fn allocated(metadata: &std::fs::Metadata) -> u64 {
    #[cfg(unix)]
    return std::os::unix::fs::MetadataExt::blocks(metadata) * 512;
    #[cfg(not(unix))]
    metadata.len()
}
