//! The local control socket in the data folder. Only the folder's owner can open it.
//!
//! Each request and each answer is one JSON object on a line. These requests cannot be made over
//! the network, so no port must be protected.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    os::unix::{fs::PermissionsExt as _, net::UnixStream},
    path::{Path, PathBuf},
    time::Duration,
};

use medveil_engine::SnapshotError;
use medveil_errors::{Message, phrase};
use medveil_protocol::Voting;
use medveil_words::Words;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _},
    net::UnixListener,
};
use tracing::{info, warn};

use crate::{
    Folder, Node, Refusal,
    status::Report,
    voting::{ROLL_CALL, estimate_voting},
};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "command", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Request {
    /// The node's status.
    Status,
    /// Write a snapshot of the state to a new file.
    Snapshot {
        /// The path of the file. It must be absolute, since the node has another working folder.
        path: PathBuf,
    },
}

/// The answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "answer", rename_all = "kebab-case")]
pub enum Response {
    /// The answer to [`Request::Status`].
    Status {
        /// The node's status.
        report: Box<Report>,
        /// The reasons why the node is not ready; empty if it is.
        unready: Vec<Reason>,
        /// Warnings of problems that will stop it.
        #[serde(default)]
        warnings: Vec<Reason>,
    },
    /// The answer to [`Request::Snapshot`].
    Snapshot {
        /// The height of the block whose state it holds.
        height: u64,
    },
    /// The request was not carried out.
    Refused(Reason),
}

/// A request for [`Voters`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(tag = "command", rename_all = "kebab-case")]
pub enum Poll {
    /// Who has voted for recent blocks.
    Voting,
    /// Who votes for new blocks. This takes a few seconds.
    RollCall,
}

/// The answer to a [`Poll`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Voters {
    /// The key of the node that answers.
    pub key: String,
    pub voting: Voting,
    /// False for an older node, which knows only who is connected and up to date.
    pub is_observed: bool,
}

/// A reason with a name, in both languages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reason {
    /// The name for programs.
    pub name: String,
    /// The text in English.
    pub english: String,
    /// The text in Chinese.
    pub chinese: String,
}

impl Reason {
    fn new(name: &str, words: Words) -> Self {
        Reason { name: name.to_owned(), english: words.en, chinese: words.zh }
    }
}

/// The time limit for a request to arrive.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum length of a line, in bytes.
const MAX_LINE: u64 = 64 * 1024;

/// The maximum length of a socket's path in bytes, with a reserve for systems other than Linux
/// (`sockaddr_un`: 108 there, 104 elsewhere).
const MAX_PATH: usize = 100;

/// Answers requests over the folder's socket until the future is dropped.
///
/// # Errors
/// [`Refusal`] if the socket cannot be created.
pub async fn serve(folder: &Folder, node: Node) -> Result<(), Refusal> {
    let path = folder.control_socket();
    let fail = |error: std::io::Error| Refusal::file(&path, error);
    // No other process uses this folder, so an existing socket was left by one that has ended.
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(fail(error)),
        _ => {}
    }
    let listener = with_short_path(&path, |short| UnixListener::bind(short)).map_err(fail)?;
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600)).map_err(fail)?;
    loop {
        match listener.accept().await {
            Ok((stream, _)) => {
                let node = node.clone();
                tokio::spawn(async move {
                    if let Err(error) = answer(stream, node).await {
                        warn!(%error, "a control request was interrupted");
                    }
                });
            }
            Err(error) => {
                warn!(%error, "failed to listen on the control socket");
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        }
    }
}

async fn answer(stream: tokio::net::UnixStream, node: Node) -> std::io::Result<()> {
    let (reading, mut writing) = stream.into_split();
    let mut line = String::new();
    let mut reading = tokio::io::BufReader::new(tokio::io::AsyncReadExt::take(reading, MAX_LINE));
    // A client that sends nothing is disconnected.
    tokio::time::timeout(TIMEOUT, reading.read_line(&mut line)).await??;
    if let Ok(poll) = serde_json::from_str(&line) {
        let answer = serde_json::to_string(&voters(&node, poll).await)? + "\n";
        return writing.write_all(answer.as_bytes()).await;
    }
    let request = serde_json::from_str(&line);
    let response = match &request {
        Ok(Request::Status) => match node.report().await {
            Some(report) => {
                let unready = node.readiness().await;
                let unready = unready.iter().map(|it| Reason::new(it.name(), it.words()));
                let warnings = node.warnings().await;
                let warnings = warnings.iter().map(|it| Reason::new(it.name(), it.words()));
                let (degraded, undelivered) = (node.degraded(), node.undelivered());
                let warnings = warnings
                    .chain(degraded.iter().map(|loss| Reason::new(loss.name(), loss.words())))
                    .chain(undelivered.iter().map(|it| Reason::new(it.name(), it.words())))
                    .chain(node.backlog_warning().map(|(code, text)| Reason::new(code, text)));
                Response::Status {
                    report: report.into(),
                    unready: unready.collect(),
                    warnings: warnings.collect(),
                }
            }
            None => refused(&Refusal::Engine { error: "it has stopped; see its log".into() }),
        },
        Ok(Request::Snapshot { path }) => snapshot(&node, path).await,
        Err(error) => {
            refused(&Refusal::Engine { error: format!("the request is not understood: {error}") })
        }
    };
    let mut line = serde_json::to_vec(&response)?;
    line.push(b'\n');
    let sent = writing.write_all(&line).await;
    // The command was interrupted, so nobody knows of the file.
    if let (Err(_), Ok(Request::Snapshot { path }), Response::Snapshot { .. }) =
        (&sent, &request, &response)
    {
        std::fs::remove_file(path)?;
    }
    sent
}

async fn voters(node: &Node, poll: Poll) -> Option<Voters> {
    let voting = match poll {
        Poll::Voting => node.voting().await?,
        Poll::RollCall => node.roll_call().await?,
    };
    let key = node.engine().status().await?.key.to_string();
    Some(Voters { key, voting, is_observed: true })
}

async fn snapshot(node: &Node, path: &Path) -> Response {
    if path.symlink_metadata().is_ok() {
        return refused(&Refusal::Exists { path: path.display().to_string() });
    }
    match node.engine().snapshot(path.to_owned()).await {
        Ok(height) => {
            info!(height, "a snapshot was taken");
            Response::Snapshot { height }
        }
        Err(error) => refused(&Refusal::Snapshot {
            path: path.display().to_string(),
            error: snapshot_fault(error),
        }),
    }
}

fn snapshot_fault(error: SnapshotError) -> Message {
    match error {
        SnapshotError::Timeout { seconds } => phrase!(
            "the state cannot be read: no certified block arrived within {seconds} seconds; check \
             with `medveil node status` that the node is connected and up to date, then try again",
            "无法读取账本状态：{seconds} 秒内未收到已确认的区块；请用 `medveil node status` \
             确认节点已连接并完成同步，然后重试"
        ),
        SnapshotError::State(cause) => {
            phrase!("the state cannot be read: {cause}", "无法读取账本状态：{cause}")
        }
        other => Message::verbatim(other),
    }
}

fn refused(refusal: &Refusal) -> Response {
    let words = Words { en: refusal.english(), zh: refusal.chinese() };
    Response::Refused(Reason::new(refusal.name(), words))
}

/// Sends a request to the node that runs on a folder.
///
/// # Errors
/// [`Refusal::NotRunning`] if no node runs on it. Otherwise the system's error.
pub fn ask(folder: &Folder, request: &Request, timeout: Duration) -> Result<Response, Refusal> {
    exchange(folder, request, timeout)
}

/// Asks the node that runs on a folder who votes. `None` if it has halted or has no block.
///
/// # Errors
/// Those of [`ask`].
pub fn ask_voters(folder: &Folder, poll: Poll) -> Result<Option<Voters>, Refusal> {
    if let Ok(voters) = serde_json::from_value(exchange(folder, &poll, TIMEOUT + ROLL_CALL)?) {
        return Ok(voters);
    }

    // During an upgrade, the running node is older than this program, and refuses the request.
    let Response::Status { report, .. } = ask(folder, &Request::Status, TIMEOUT)? else {
        return Ok(None);
    };
    let voting = estimate_voting(&report);
    Ok(voting.map(|voting| Voters { key: report.key, voting, is_observed: false }))
}

fn exchange<T: DeserializeOwned>(
    folder: &Folder,
    request: &impl Serialize,
    timeout: Duration,
) -> Result<T, Refusal> {
    let path = folder.control_socket();
    let fail = |error: std::io::Error| match error.kind() {
        std::io::ErrorKind::NotFound | std::io::ErrorKind::ConnectionRefused => {
            Refusal::NotRunning { path: folder.root().display().to_string() }
        }
        _ => Refusal::file(&path, error),
    };
    let mut stream = with_short_path(&path, |short| UnixStream::connect(short)).map_err(fail)?;
    let mut exchange = || -> std::io::Result<T> {
        stream.set_read_timeout(Some(timeout))?;
        let mut line = serde_json::to_vec(request)?;
        line.push(b'\n');
        stream.write_all(&line)?;
        let mut answer = String::new();
        BufReader::new(&stream).read_line(&mut answer)?;
        Ok(serde_json::from_str(&answer)?)
    };
    exchange().map_err(fail)
}

/// Calls `f` with the path. If it is too long for the system, `f` gets a short path to the same
/// place.
fn with_short_path<T>(
    path: &Path,
    f: impl FnOnce(&Path) -> std::io::Result<T>,
) -> std::io::Result<T> {
    use std::os::fd::AsRawFd as _;
    if path.as_os_str().len() <= MAX_PATH || !cfg!(target_os = "linux") {
        return f(path);
    }
    let (Some(folder), Some(name)) = (path.parent(), path.file_name()) else { return f(path) };
    let folder = std::fs::File::open(folder)?;
    f(&PathBuf::from(format!("/proc/self/fd/{}", folder.as_raw_fd())).join(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_have_fixed_forms_and_no_others() {
        let text = serde_json::to_string(&Request::Snapshot { path: "/a".into() }).unwrap();
        assert_eq!(text, r#"{"command":"snapshot","path":"/a"}"#);
        assert_eq!(
            serde_json::from_str::<Request>(r#"{"command":"status"}"#).unwrap(),
            Request::Status
        );
        assert!(serde_json::from_str::<Request>(r#"{"command":"stop"}"#).is_err());
    }

    #[test]
    fn nobody_answers_for_a_folder_without_a_node() {
        let root = tempfile::tempdir().unwrap();
        let folder = Folder::new(root.path());
        let refusal = ask(&folder, &Request::Status, Duration::from_secs(1)).unwrap_err();
        assert_eq!(refusal.name(), "node.not_running");
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn a_socket_may_lie_deep() {
        let root = tempfile::tempdir().unwrap();
        let deep = root.path().join("d".repeat(120));
        std::fs::create_dir(&deep).unwrap();
        let path = deep.join("control.sock");
        let listener =
            with_short_path(&path, |short| std::os::unix::net::UnixListener::bind(short)).unwrap();
        with_short_path(&path, |short| UnixStream::connect(short)).unwrap();
        assert!(path.exists());
        drop(listener);
    }
}
