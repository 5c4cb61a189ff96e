//! Runs the nodes of a network as processes on this machine: starts, stops, kills and restarts
//! them.
//!
//! Each node is a process `medveil node run`, of this program unless another one is named. It has
//! its own process group, so that Ctrl-C reaches only the program that started it. Its standard
//! input is a pipe. The node stops when the pipe closes, on purpose or because the program that
//! started it has ended. So no process is left behind.

use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use medveil_client::{Client, ClientError, Seen};
use medveil_node::{Folder, Refusal};
use medveil_steward::failure::Failure;

/// The name of a node's log in its folder.
pub const LOG: &str = "node.log";

/// The ports for members' nodes. They are below the range that the system uses for outgoing
/// connections, so that they are still free after a restart.
const PORTS: std::ops::Range<u16> = 20_000..32_000;

/// The time that a node has to stop by itself.
const STOP: Duration = Duration::from_secs(20);

/// A fault of a node's process.
#[derive(Debug, thiserror::Error)]
pub enum ClusterError {
    /// The folder of a member is invalid.
    #[error("{0}")]
    Folder(#[from] Refusal),
    /// An operation of the system failed.
    #[error("{what}: {error}")]
    System {
        /// The step that failed.
        what: String,
        /// The system's error.
        error: std::io::Error,
    },
    /// A node ended unexpectedly.
    #[error("the node of {organisation} ended ({status}): {last}")]
    Ended {
        /// The member.
        organisation: String,
        /// The exit status.
        status: ExitStatus,
        /// The last line of its log.
        last: String,
    },
    /// A node is not ready in time.
    #[error("the node of {organisation} is not ready after {waited:?}: {reason}")]
    NotReady {
        /// The member.
        organisation: String,
        /// The time that was waited.
        waited: Duration,
        /// The reason that the node gives.
        reason: String,
    },
    /// There are not enough free ports.
    #[error("no {0} free ports were found")]
    Ports(usize),
}

/// A member's node.
pub struct Member {
    pub organisation: String,
    pub folder: PathBuf,
    /// The address of its HTTP API.
    pub http: SocketAddr,
    /// The program that runs the node: this one, or another version.
    pub program: PathBuf,
    child: Option<Child>,
    seen: Seen,
}

impl Member {
    /// The URL of its HTTP API.
    pub fn url(&self) -> String {
        format!("http://{}", self.http)
    }

    /// A client of its node. Clients of a cluster's members share the height that they have seen,
    /// so that no answer is older than one of another member.
    ///
    /// # Errors
    /// None in practice, since the address is valid.
    pub fn client(&self) -> Result<Client, Failure> {
        Client::after(&self.url(), &self.seen).map_err(Failure::unusable)
    }

    /// The id of its process, if it runs.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }
}

/// The nodes of a network. Dropping the cluster stops them.
pub struct Cluster {
    /// The members, in the order of their names.
    pub members: Vec<Member>,
    arguments: Vec<String>,
}

impl Cluster {
    /// Opens the members whose folders are in `network`, without starting them. With `first_port`,
    /// they answer HTTP on consecutive loopback ports from there on, in the order of their names,
    /// and not at the address in their `node.toml`. `arguments` are passed to each process, before
    /// the command.
    ///
    /// # Errors
    /// A folder cannot be read.
    pub fn open(
        network: &Path,
        first_port: Option<u16>,
        arguments: &[&str],
    ) -> Result<Self, ClusterError> {
        let fail = |error| ClusterError::System { what: network.display().to_string(), error };
        let mut folders = Vec::new();
        for entry in std::fs::read_dir(network).map_err(fail)? {
            let path = entry.map_err(fail)?.path();
            if path.join(medveil_node::Settings::FILE).is_file() {
                folders.push(path);
            }
        }
        folders.sort();
        let program = std::env::current_exe().map_err(fail)?;
        let seen = Seen::default();
        let members = folders.into_iter().enumerate().map(|(index, folder)| {
            let settings = Folder::new(&folder).settings()?;
            let port = first_port
                .map(|first| first.saturating_add(u16::try_from(index).unwrap_or(u16::MAX)));
            let http = port.map_or(settings.http, |port| SocketAddr::from(([127, 0, 0, 1], port)));
            Ok(Member {
                organisation: settings.organisation.to_string(),
                folder,
                http,
                program: program.clone(),
                child: None,
                seen: seen.clone(),
            })
        });
        let members = members.collect::<Result<_, Refusal>>()?;
        Ok(Self {
            members,
            arguments: arguments.iter().map(|argument| (*argument).to_owned()).collect(),
        })
    }

    /// Starts one node, unless it runs already.
    ///
    /// # Errors
    /// The system cannot start it.
    pub fn start(&mut self, index: usize) -> Result<(), ClusterError> {
        let member = &mut self.members[index];
        if member.child.is_some() {
            return Ok(());
        }
        let fail =
            |error| ClusterError::System { what: member.folder.display().to_string(), error };
        let log = File::options()
            .create(true)
            .append(true)
            .open(member.folder.join(LOG))
            .map_err(fail)?;
        let mut command = Command::new(&member.program);
        command
            .args(&self.arguments)
            .args([
                "node",
                "run",
                "--stop-with-parent",
                "--http",
                &member.http.to_string(),
                "--dir",
            ])
            .arg(&member.folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(log);
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        member.child = Some(command.spawn().map_err(fail)?);
        Ok(())
    }

    /// Starts all nodes.
    ///
    /// # Errors
    /// The system cannot start one of them.
    pub fn start_all(&mut self) -> Result<(), ClusterError> {
        (0..self.members.len()).try_for_each(|index| self.start(index))
    }

    /// Waits until all started nodes follow the chain. `waiting` gets the number of ready nodes,
    /// and returns whether to go on.
    ///
    /// # Errors
    /// A node ended or is not ready in time, or `waiting` returned `false`.
    pub fn wait_ready(
        &mut self,
        within: Duration,
        mut waiting: impl FnMut(usize) -> bool,
    ) -> Result<(), ClusterError> {
        let start = Instant::now();
        loop {
            let mut missing = None;
            let mut ready = 0;
            for member in self.members.iter_mut().filter(|member| member.child.is_some()) {
                check(member)?;
                match readiness(member) {
                    None => ready += 1,
                    Some(reason) => missing = Some((member.organisation.clone(), reason)),
                }
            }
            let go_on = waiting(ready);
            let Some((organisation, reason)) = missing else { return Ok(()) };
            if start.elapsed() > within || !go_on {
                return Err(ClusterError::NotReady {
                    organisation,
                    waited: start.elapsed(),
                    reason,
                });
            }
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    /// Fails if a started node has ended by itself.
    ///
    /// # Errors
    /// [`ClusterError::Ended`].
    pub fn check(&mut self) -> Result<(), ClusterError> {
        self.members.iter_mut().try_for_each(check)
    }

    /// Kills a node without warning (SIGKILL), like a power failure.
    ///
    /// # Errors
    /// The system cannot kill it.
    pub fn kill(&mut self, index: usize) -> Result<(), ClusterError> {
        let member = &mut self.members[index];
        let Some(mut child) = member.child.take() else { return Ok(()) };
        let killed = child.kill().and_then(|()| child.wait());
        killed
            .map(drop)
            .map_err(|error| ClusterError::System { what: member.organisation.clone(), error })
    }

    /// Stops a node, and waits until all its data is on disk. A node that does not stop in time is
    /// killed.
    pub fn stop(&mut self, index: usize) {
        stop(&mut self.members[index..=index]);
    }

    /// Stops all nodes in the same way.
    pub fn stop_all(&mut self) {
        stop(&mut self.members);
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.stop_all();
    }
}

fn stop(members: &mut [Member]) {
    // The standard inputs are all closed first, so that the nodes stop at the same time.
    for child in members.iter_mut().filter_map(|member| member.child.as_mut()) {
        drop(child.stdin.take());
    }
    let start = Instant::now();
    for member in members {
        let Some(mut child) = member.child.take() else { continue };
        while start.elapsed() < STOP && matches!(child.try_wait(), Ok(None)) {
            std::thread::sleep(Duration::from_millis(20));
        }
        // If the process has already ended, this fails without harm.
        let _ = child.kill();
        let _ = child.wait();
    }
}

fn check(member: &mut Member) -> Result<(), ClusterError> {
    let ended = member.child.as_mut().and_then(|child| child.try_wait().ok().flatten());
    let Some(status) = ended else { return Ok(()) };
    member.child = None;
    let last = last_line(&member.folder.join(LOG)).unwrap_or_default();
    Err(ClusterError::Ended { organisation: member.organisation.clone(), status, last })
}

/// The reason why a node is not ready; `None` if it is.
fn readiness(member: &Member) -> Option<String> {
    // This asks for the node's present state, so the client must not make the node wait for a
    // height.
    let client = Client::new(&member.url()).ok()?;
    match client.get("/readyz") {
        Ok(_) => None,
        Err(ClientError::Problem(problem)) => Some(problem.detail.clone()),
        Err(error) => Some(error.to_string()),
    }
}

/// The last line of a file that is not blank.
fn last_line(path: &Path) -> Option<String> {
    let mut file = File::open(path).ok()?;
    let length = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(4096))).ok()?;
    let mut end = Vec::new();
    file.read_to_end(&mut end).ok()?;
    let end = String::from_utf8_lossy(&end);
    end.lines().rev().find(|line| !line.trim().is_empty()).map(str::to_owned)
}

/// Free loopback ports for addresses that a network keeps.
///
/// # Errors
/// There are not enough free ports.
pub fn free_ports(count: usize) -> Result<Vec<u16>, ClusterError> {
    let mut random = [0; 2];
    // A random start keeps two networks that are created at the same time from choosing the same
    // ports. Without randomness this can happen, and one of them reports a port in use.
    let _ = getrandom::fill(&mut random);
    let length = PORTS.end - PORTS.start;
    let offset = u16::from_le_bytes(random) % length;
    let candidates = (0..length).map(|step| PORTS.start + (offset + step) % length);
    let free = candidates.filter(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok());
    let ports: Vec<u16> = free.take(count).collect();
    if ports.len() == count { Ok(ports) } else { Err(ClusterError::Ports(count)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_free_and_different() {
        let ports = free_ports(7).unwrap();
        let listeners: Vec<_> =
            ports.iter().map(|port| TcpListener::bind(("127.0.0.1", *port)).unwrap()).collect();
        assert_eq!(listeners.len(), 7);
        assert!(ports.iter().all(|port| PORTS.contains(port)));
    }

    #[test]
    fn the_last_line_that_says_something_is_found() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(LOG);
        std::fs::write(&path, format!("{}\nfirst\nlast\n\n", "x".repeat(5000))).unwrap();
        assert_eq!(last_line(&path).as_deref(), Some("last"));
        assert_eq!(last_line(&folder.path().join("none")), None);
    }

    #[test]
    fn members_are_those_with_folders() {
        let network = tempfile::tempdir().unwrap();
        std::fs::create_dir(network.path().join("notes")).unwrap();
        assert!(Cluster::open(network.path(), None, &[]).unwrap().members.is_empty());
        assert!(Cluster::open(&network.path().join("none"), None, &[]).is_err());
    }
}
