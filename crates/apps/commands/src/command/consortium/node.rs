//! `medveil node`.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use medveil_api::{OperatorAccess, Tls};
use medveil_client::ClientError;
use medveil_ledger::Suite;
use medveil_node::control::{self, Request, Response};
use medveil_node::folder::{self, Opened};
use medveil_node::keys::{KeyFile, Kind};
use medveil_node::status::Report;
use medveil_node::{Folder, Node, OperatorToken, Refusal, Services, Stores, Warning, clock};
use medveil_protocol::{Readiness, Voting, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals;
use serde_json::{Value, json};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tracing::{error, info, warn};

use super::{node_backup, node_card, node_join, node_restart, node_voting, output};
use crate::logging;
use crate::node_args::NodeArgs;
use crate::node_failure::{IntoFailure as _, problem_text, refused, refused_start};

/// The target in JSON logs and in `log.filter`. Operators rely on it, so it is not the module path.
const LOG: &str = "medveil::command::consortium::node";

/// `medveil node`.
#[derive(Args, Debug)]
pub struct NodeCommandArgs {
    /// The command.
    #[command(subcommand)]
    pub command: NodeCommand,
}

/// The commands of `medveil node`.
#[derive(Subcommand, Debug)]
pub enum NodeCommand {
    /// Make a member's keys, and a public card for the founder or sponsor
    #[command(after_help = "Example:\
                            \n  medveil node card hospital-1 --name Riverside --role hospital \
                            --address node.hospital-1.example:7001")]
    Card(Box<node_card::CardArgs>),
    /// Complete a member's folder, after the founding or its admission
    #[command(after_help = "Example:\
                            \n  medveil node join --dir hospital-1 --genesis genesis.toml \
                            --tls-certificate http.crt --tls-key http.key\n\n\
                            A later member also names an existing member's node with --node, and \
                            signs with the folder's keys/administrator.key.")]
    Join(Box<node_join::JoinArgs>),
    /// Run a member's node
    #[command(after_help = "Example:\n  medveil node run --dir consortium/hospital-1\n\n\
                            Ctrl-C or SIGTERM stops it when everything is on disk; a second one at \
                            once.")]
    Run(RunNodeArgs),
    /// Show a node's chain, block height and connected peers
    #[command(after_help = "Examples:\
                            \n  medveil node status\
                            \n  medveil node status --dir consortium/hospital-1\n\n\
                            Exit code 1 if the node is not ready.")]
    Status(StatusArgs),
    /// Check that enough other validators vote, before you stop a node
    #[command(after_help = "Example:\n  medveil node can-stop --dir hospital-1\n\n\
                            Exit code 1 if the chain cannot go on without this node.")]
    CanStop(node_voting::CanStopArgs),
    /// Write a state snapshot of a running node, to bootstrap another
    #[command(after_help = "Example:\
                            \n  medveil node snapshot --dir consortium/hospital-1 --out \
                            monday.snapshot\n\n\
                            The file contains ledger data and no keys. A node that restores it \
                            verifies it against the genesis.")]
    Snapshot(SnapshotArgs),
    /// Save a node's keys, settings, plans, private data and chain, while it runs
    #[command(after_help = "Example:\
                            \n  medveil node backup --dir hospital-1 --out monday.backup\n\n\
                            The backup is encrypted to the keys of `node recovery-key`.")]
    Backup(node_backup::BackupArgs),
    /// Make a key that opens the node's later backups, to be kept off the node
    #[command(after_help = "Example:\
                            \n  medveil node recovery-key --dir hospital-1 --out recovery.key\n\n\
                            The node keeps only its public half, in keys/recovery.pub. Earlier \
                            keys stay valid until you delete their lines there.")]
    RecoveryKey(node_backup::RecoveryKeyArgs),
    /// Restore a node from a backup, or bootstrap an empty node from a snapshot
    #[command(after_help = "Examples:\
                            \n  medveil node restore --from monday.backup --recovery-key \
                            recovery.key --dir hospital-1\
                            \n  medveil node restore --from monday.snapshot --dir \
                            consortium/hospital-1\
                            \n  medveil node run --dir consortium/hospital-1\n\n\
                            A validator that lost its data waits for the next epoch, so that it \
                            never votes twice. If keys/node.starts is lost too, give it a new key \
                            (`governance rotate-validator`).")]
    Restore(node_backup::RestoreArgs),
    /// Generate a node key, and print its public key
    #[command(after_help = "Example:\n  medveil node key --out keys/node.key")]
    Key(KeyArgs),
}

/// `medveil node run`.
#[derive(Args, Debug)]
pub struct RunNodeArgs {
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    pub dir: PathBuf,
    /// The HTTP listen address; overrides node.toml
    #[arg(long, value_name = "ADDRESS")]
    pub http: Option<SocketAddr>,
    /// Stop when standard input closes, so that the node exits with its parent process
    #[arg(long)]
    pub stop_with_parent: bool,
}

/// `medveil node status`.
#[derive(Args, Debug)]
pub struct StatusArgs {
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Connect to the node in this folder through its local socket
    #[arg(long, value_name = "DIR", conflicts_with = "node")]
    pub dir: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil node snapshot`.
#[derive(Args, Debug)]
pub struct SnapshotArgs {
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    pub dir: PathBuf,
    /// The file, which must not exist
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil node key`.
#[derive(Args, Debug)]
pub struct KeyArgs {
    /// The key file, which must not exist
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The time limit for a node to report its status.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The time limit for a snapshot.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(6 * 3600);

/// Runs the command.
pub fn run(args: &NodeCommandArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        NodeCommand::Card(args) => node_card::run(args, console),
        NodeCommand::Join(args) => node_join::run(args, console),
        NodeCommand::Run(args) => run_node(args, console),
        NodeCommand::CanStop(args) => node_voting::can_stop(args, console),
        NodeCommand::Status(args) => status(args, console),
        NodeCommand::Snapshot(args) => snapshot(args, console),
        NodeCommand::Backup(args) => node_backup::backup(args, console),
        NodeCommand::RecoveryKey(args) => node_backup::recovery_key(args, console),
        NodeCommand::Restore(args) => node_backup::restore(args, console),
        NodeCommand::Key(args) => key(args, console),
    }
}

pub(super) fn run_node(args: &RunNodeArgs, console: &Console) -> Result<(), Failure> {
    let refuse = |refusal| refused_start(&refusal, console);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(Failure::unusable)?;
    {
        // Exceeding the limit on file sizes raises this signal, which would end the process without
        // a message. Handling it once makes the write fail instead, for as long as the process
        // runs.
        let _context = runtime.enter();
        let grown = SignalKind::from_raw(rustix::process::Signal::XFSZ.as_raw());
        drop(signal(grown).map_err(Failure::unusable)?);
    }
    let mut opened = Folder::new(&args.dir).open(clock::now_ms()).map_err(refuse)?;
    opened.settings.http = args.http.unwrap_or(opened.settings.http);
    if opened.settings.exposes_plain_http() {
        return Err(Failure::unusable(console.text(
            "other machines would reach this node without encryption: name a certificate under \
             [tls] in node.toml; or, if a proxy adds TLS, add `behind-proxy = true` as the first \
             line of that file",
            "其他主机将以明文访问此节点：请在 node.toml 的 [tls] 中指定证书；\
             若已由反向代理提供 TLS，请在该文件首行添加 `behind-proxy = true`",
        )));
    }
    logging::start(&opened.settings.log)?;
    // The certificate and the address are checked before the node starts. So a fault is reported at
    // once.
    let place = |path: &Path| opened.folder.root().join(path);
    let tls =
        opened.settings.tls.as_ref().map(|tls| Tls::open(place(&tls.certificate), place(&tls.key)));
    let tls = tls.transpose().map_err(Failure::unusable)?;
    let listener = folder::bind("http", opened.settings.http).map_err(refuse)?;
    listener.set_nonblocking(true).map_err(Failure::unusable)?;
    let ended = runtime.block_on(async {
        let listener = tokio::net::TcpListener::from_std(listener).map_err(Failure::unusable)?;
        signals::service();
        let stores = tokio::select! {
            stores = opened.stores() => stores.map_err(refuse)?,
            // A store that does not answer is waited for, and a signal ends the waiting.
            signal = signals::stopped() => {
                tracing::info!(target: LOG, signal, "stopped before the start");
                return Ok(Afterwards::Exit);
            }
        };
        let node = opened.start(clock::now_ms(), 0).await.map_err(refuse)?;
        serve(&opened, stores, node, (listener, tls), args.stop_with_parent, console).await
    });
    // Some work does not end by itself, such as a custodian's run over much data. It continues
    // after the next start.
    runtime.shutdown_timeout(Duration::from_secs(1));
    match ended? {
        Afterwards::Exit => Ok(()),
        Afterwards::Restart => Err(node_restart::restart(args, console)),
    }
}

/// What follows an orderly stop of the node.
enum Afterwards {
    Exit,
    Restart,
}

/// Runs a started node until it ends or is stopped.
async fn serve(
    opened: &Opened,
    stores: Stores,
    node: Node,
    (listener, tls): (tokio::net::TcpListener, Option<Tls>),
    stop_with_parent: bool,
    console: &Console,
) -> Result<Afterwards, Failure> {
    let settings = &opened.settings;
    info!(
        target: LOG,
        organisation = %settings.organisation,
        chain = %node.rules().chain(),
        key = %settings.key,
        listen = %settings.listen,
        http = %settings.http,
        version = env!("CARGO_PKG_VERSION"),
        "the node runs"
    );
    if !opened.has_seat() {
        warn!(
            target: LOG,
            "this key is not a genesis validator: unless members have given it a seat, the node \
             syncs only from those that list it under [followers]"
        );
    }
    let started = operator_access(&opened.folder, listener.local_addr().unwrap_or(settings.http))
        .and_then(|operator| Ok((operator, Services::start(opened, stores, &node)?)));
    let (operator, services) = match started {
        Ok(started) => started,
        Err(refusal) => {
            folder::stop(node).await;
            return Err(refused(&refusal, console));
        }
    };
    match services.agent() {
        Some(agent) => {
            info!(target: LOG, account = %agent.account(), "the node acts on the ledger")
        }
        None => warn!(
            target: LOG,
            "node.toml names no custodian: the node reads and votes, and takes no part in custody"
        ),
    }
    let open = settings.api.open;
    if open {
        warn!(
            target: LOG,
            "everybody who reaches {} may read the whole ledger, also through a proxy: set `open = \
             false` under [api] in node.toml, and let people sign in",
            settings.http
        );
    }
    let (stop, mut stopping) = watch::channel(false);
    let mut api = tokio::spawn(medveil_api::Service { tls, open }.serve_with(
        operator,
        node.clone(),
        services.custody().cloned(),
        listener,
        async move {
            // An error means that the sender is gone, which also asks to stop.
            let _ = stopping.wait_for(|stop| *stop).await;
        },
    ));
    let (folder, controlled) = (opened.folder.clone(), node.clone());
    let control = tokio::spawn(async move {
        if let Err(refusal) = control::serve(&folder, controlled).await {
            warn!(target: LOG, reason = refusal.name(), "no control socket: {}", refusal.english());
        }
    });
    let ended = tokio::select! {
        name = signals::stopped() => {
            info!(target: LOG, signal = name, "shutdown requested");
            Ok(Afterwards::Exit)
        }
        () = parent_gone(stop_with_parent) => {
            info!(target: LOG, "the parent process exited or closed standard input");
            Ok(Afterwards::Exit)
        }
        step_ms = node_restart::clock_set_back(&node, settings.clock.drift_ms.get()) => {
            warn!(target: LOG, step_ms, "the clock was set back, so the node restarts");
            Ok(Afterwards::Restart)
        }
        () = halted(&node) => Err(why_halted(&opened.folder, console)),
        served = &mut api => {
            let error = served.map_or_else(
                |error| error.to_string(),
                |served| served.err().map(|error| error.to_string()).unwrap_or_default()
            );
            error!(target: LOG, error, "the HTTP server stopped");
            let said = console.text(
                "the HTTP server stopped; see the log", "HTTP 服务已停止，原因见日志"
            );
            Err(Failure::Refused(said.to_owned()))
        }
    };
    control.abort();
    let _ = stop.send(true);
    if !api.is_finished() {
        // The API ends by itself within its own time limit. Its result no longer matters.
        let _ = api.await;
    }
    services.stop().await;
    folder::stop(node).await;
    let _ = std::fs::remove_file(opened.folder.control_socket());
    let _ = std::fs::remove_file(opened.folder.data().join(OperatorToken::FILE));
    info!(target: LOG, "the node has stopped, everything is on disk");
    ended
}

/// Writes a new operator token, and reads whether local requests may go without it.
fn operator_access(folder: &Folder, http: SocketAddr) -> Result<OperatorAccess, Refusal> {
    let access = OperatorAccess {
        token: Some(OperatorToken::create(&folder.data(), http)?),
        trust_loopback: folder.settings()?.api.trust_loopback.unwrap_or(false),
    };
    if access.trust_loopback {
        warn!(
            target: LOG,
            "`trust-loopback` is on: every local user may read the whole ledger, and so may \
             visitors of a local proxy or tunnel"
        );
    }
    Ok(access)
}

/// The reason why a node has stopped by itself. Almost always its disk is full.
fn why_halted(folder: &Folder, console: &Console) -> Failure {
    match folder.check_disk() {
        Err(refusal) => {
            error!(
                target: LOG,
                reason = refusal.name(),
                "the engine has stopped: {}", refusal.english()
            );
            refused(&refusal, console)
        }
        Ok(()) => {
            error!(target: LOG, "the engine has stopped");
            let said = console.text("the node has stopped; see its log", "节点已停止，原因见日志");
            Failure::Refused(said.to_owned())
        }
    }
}

/// Waits until standard input ends. The process at the other end of the pipe keeps it open as long
/// as it runs.
async fn parent_gone(watched: bool) {
    if !watched {
        return std::future::pending().await;
    }
    let (gone, told) = tokio::sync::oneshot::channel();
    // This needs a thread of its own, because a read of standard input cannot be cancelled.
    std::thread::spawn(move || {
        let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
        let _ = gone.send(());
    });
    let _ = told.await;
}

/// Waits until the engine ends by itself. This happens if the disk is full, or if execution differs
/// from a final block.
async fn halted(node: &Node) {
    while node.engine().is_running() {
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

fn status(args: &StatusArgs, console: &Console) -> Result<(), Failure> {
    let say = |reason: &control::Reason| {
        console.say(
            format!("{} ({})", reason.english, reason.name),
            format!("{}（{}）", reason.chinese, reason.name),
        )
    };
    let (mut report, unready, warnings): (_, Vec<String>, Vec<control::Reason>) = match &args.dir {
        Some(dir) => {
            match control::ask(&Folder::new(dir), &Request::Status, TIMEOUT)
                .map_err(|refusal| refused(&refusal, console))?
            {
                Response::Status { report, unready, warnings } => {
                    (json!(report), unready.iter().map(say).collect(), warnings)
                }
                other => return Err(unexpected(other, console)),
            }
        }
        None => {
            let client = args.node.client()?;
            let report =
                client.get_as::<Value>(&paths::status()).map_err(|error| error.failure(console))?;
            match client.get_as::<Readiness>(&paths::readiness()) {
                Ok(ready) => {
                    let warnings = ready.warnings.into_iter().map(|notice| control::Reason {
                        name: notice.reason,
                        english: notice.detail,
                        chinese: notice.detail_zh,
                    });
                    (report, Vec::new(), warnings.collect())
                }
                Err(ClientError::Problem(problem)) => {
                    (report, vec![problem_text(&problem, console)], Vec::new())
                }
                Err(error) => return Err(error.failure(console)),
            }
        }
    };
    if let Some(dir) = &args.dir
        && let Ok(Some(voters)) = control::ask_voters(&Folder::new(dir), control::Poll::Voting)
        && voters.is_observed
    {
        report["voting"] = json!(voters.voting);
    }
    let votes_missing = Warning::VotesMissing {}.name();
    let abstains = warnings.iter().any(|warning| warning.name == votes_missing);
    let warnings: Vec<String> = warnings.iter().map(say).collect();
    if args.json {
        report["unready"] = json!(unready);
        report["warnings"] = json!(warnings);
        console.json(&report)?;
    } else {
        print(&report, abstains, console)?;
        for warning in &warnings {
            console.note(format_args!("{}{warning}", console.text("warning: ", "提醒：")));
        }
    }
    if unready.is_empty() { Ok(()) } else { Err(Failure::Refused(unready.join("; "))) }
}

/// Prints the status of a node.
fn print(report: &Value, abstains: bool, console: &Console) -> Result<(), Failure> {
    let voting: Option<Voting> = serde_json::from_value(report["voting"].clone()).ok();
    let report: Report = serde_json::from_value(report.clone())
        .map_err(|error| Failure::unusable(format!("invalid response from the node: {error}")))?;
    let line = |name: (&str, &str), value: String| {
        console.print(format_args!("{:<14}{value}", console.text(name.0, name.1)))
    };
    line(("chain", "链"), format!("{} {}", report.chain, report.chain_id))?;
    let vote = if abstains {
        console.text("does not vote until the next epoch", "下一纪元前不投票")
    } else if report.validator {
        // A node that is not ready sends no warnings over HTTP, so only its seat is certain.
        console.text("validator", "验证节点")
    } else {
        console.text("follows", "仅跟随")
    };
    line(
        ("member", "成员"),
        format!("{} ({vote})", report.organisation.as_deref().unwrap_or("-")),
    )?;
    line(("key", "公钥"), report.key.clone())?;
    match &report.tip {
        Some(tip) => {
            let age = clock::now_ms().saturating_sub(tip.time_ms) / 1000;
            line(
                ("height", "高度"),
                console.say(
                    format!("{} (epoch {}, {age} s ago)", tip.height, tip.epoch),
                    format!("{}（纪元 {}，{age} 秒前）", tip.height, tip.epoch),
                ),
            )?;
        }
        None => line(("height", "高度"), console.text("no block yet", "尚无区块").to_owned())?,
    }
    if let Some(voting) = voting {
        line(("votes", "投票"), node_voting::summary(&voting, console))?;
    }
    line(("waiting", "待入链"), report.mempool.transactions.to_string())?;
    let columns = console
        .say(["peer", "address", "height", "heard"], ["其他成员", "地址", "高度", "最近联系"]);
    let rows = report.peers.iter().map(|peer| {
        let heard = match peer.silent_ms {
            Some(silent) => {
                console.say(format!("{} s ago", silent / 1000), format!("{} 秒前", silent / 1000))
            }
            None => console.text("not yet", "尚未").to_owned(),
        };
        let height = peer.height.map(|height| height.to_string()).unwrap_or_default();
        let name = peer.organisation.clone().unwrap_or_else(|| peer.key.clone());
        vec![name, peer.address.clone(), height, heard]
    });
    output::table(&columns, console, rows)
}

fn snapshot(args: &SnapshotArgs, console: &Console) -> Result<(), Failure> {
    let path = std::path::absolute(&args.out).map_err(Failure::unusable)?;
    let request = Request::Snapshot { path };
    let answer = control::ask(&Folder::new(&args.dir), &request, SNAPSHOT_TIMEOUT);
    match answer.map_err(|refusal| refused(&refusal, console))? {
        Response::Snapshot { height } if args.json => {
            console.json(&json!({ "out": args.out, "height": height }))
        }
        Response::Snapshot { height } => console.print(console.say(
            format!("{}: the state after block {height}", args.out.display()),
            format!("{}：区块 {height} 之后的状态", args.out.display()),
        )),
        other => Err(unexpected(other, console)),
    }
}

/// The failure for a response that refuses, or does not match the request.
fn unexpected(response: Response, console: &Console) -> Failure {
    match response {
        Response::Refused(reason) => Failure::Refused(console.say(
            format!("{} ({})", reason.english, reason.name),
            format!("{}（{}）", reason.chinese, reason.name),
        )),
        _ => {
            Failure::unusable(console.text("invalid response from the node", "节点的回答无法解读"))
        }
    }
}

fn key(args: &KeyArgs, console: &Console) -> Result<(), Failure> {
    let refuse = |refusal| refused(&refusal, console);
    let key = KeyFile::generate(Kind::Node, Suite::Ed25519).map_err(refuse)?;
    key.write(&args.out).map_err(refuse)?;
    if args.json {
        return console.json(&json!({ "out": args.out, "key": key.public() }));
    }
    console.print(key.public())?;
    console.note(format_args!(
        "{} {}",
        args.out.display(),
        console.text(
            "written. Keep it secret: anyone who has it can vote as the member",
            "已写入。请妥善保管：持有者可以该成员的名义投票",
        )
    ));
    Ok(())
}
