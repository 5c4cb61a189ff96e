//! The demo in a browser: sample content, and a start page from which to play each role.

mod lobby;
mod page;
mod people;
mod scenario;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use medveil_client::Client;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::Value;

pub use self::lobby::Lobby;
use self::people::Person;
use crate::cluster::Cluster;

/// With fewer patients, the contracts' minimum cohort cannot be reached reliably.
pub const MIN_PATIENTS: usize = 50;

/// The folder with the people's keys and files.
const PEOPLE: &str = "people";

/// A running demo and its people.
pub struct Showcase {
    dir: PathBuf,
    nodes: BTreeMap<String, SocketAddr>,
    people: Vec<Person>,
    console: Console,
}

impl Showcase {
    pub fn new(dir: &Path, cluster: &Cluster, console: Console) -> Self {
        let nodes = cluster.members.iter().map(|member| (member.organisation.clone(), member.http));
        Self { dir: dir.to_owned(), nodes: nodes.collect(), people: people::all(), console }
    }

    /// Whether the consortium in `dir` has sample content.
    pub fn exists(dir: &Path) -> bool {
        dir.join(PEOPLE).exists()
    }

    /// The ids of the first hospital's patients.
    pub fn patients(&self) -> Vec<String> {
        crate::tour::patient_ids(&self.dir.join(people::HOSPITAL), usize::MAX).unwrap_or_default()
    }

    fn person(&self, id: &str) -> Result<&Person, Failure> {
        let person = self.people.iter().find(|person| person.id == id);
        person.ok_or_else(|| Failure::unusable(self.console.text("unknown role", "未知身份")))
    }

    fn node(&self, member: &str) -> Result<SocketAddr, Failure> {
        let node = self.nodes.get(member).copied();
        node.ok_or_else(|| Failure::unusable(format!("{member} has no node")))
    }

    fn client(&self, member: &str) -> Result<Client, Failure> {
        Client::new(&format!("http://{}", self.node(member)?)).map_err(Failure::unusable)
    }

    /// Waits until a person's node has every block that another node has.
    fn catch_up(&self, person: &str) -> Result<(), Failure> {
        let own = self.client(self.person(person)?.node)?;
        for member in self.nodes.keys() {
            own.saw(self.client(member)?.status().map_err(Failure::unusable)?.height);
        }
        own.get("/api/v1/parameters/current").map(drop).map_err(Failure::unusable)
    }

    /// This program, set up with a person's node and key.
    fn command(&self, person: &str) -> Result<Command, Failure> {
        let person = self.person(person)?;
        let mut command = Command::new(std::env::current_exe().map_err(Failure::unusable)?);
        command
            .args(["--lang", self.console.text("en", "zh")])
            .env("MEDVEIL_NODE", format!("http://{}", self.node(person.node)?))
            .env("MEDVEIL_ACCOUNT", &person.key)
            .current_dir(&self.dir)
            .stdin(Stdio::null());
        Ok(command)
    }

    /// Runs a command as a person, and returns its JSON output.
    fn run(&self, person: &str, args: &[impl AsRef<std::ffi::OsStr>]) -> Result<Value, Failure> {
        let mut command = self.command(person)?;
        // Ctrl-C must not end a command between its transaction and its output.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let output = command.args(args).arg("--json").output().map_err(Failure::unusable)?;
        let message = || String::from_utf8_lossy(&output.stderr).trim().to_owned();
        match output.status.code() {
            Some(0) => serde_json::from_slice(&output.stdout).map_err(Failure::unusable),
            Some(1) => Err(Failure::Refused(message())),
            _ => Err(Failure::Unusable(message())),
        }
    }
}
