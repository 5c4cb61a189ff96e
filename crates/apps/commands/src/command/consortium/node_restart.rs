//! Restarts a node whose clock has been set back.
//!
//! The network and consensus keep their rate limits and deadlines in calendar time. After a step
//! back, the node would be silent for as long as the step was, even if the step is undone.

use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use medveil_node::{Node, clock};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::node::RunNodeArgs;

/// A smaller step costs less time than a restart.
const LARGEST_HARMLESS_STEP_MS: u64 = 10_000;

/// Waits until the clock has been set back, and returns by how much.
///
/// It also waits while the clock is behind the newest block, since the node would refuse to start.
pub(super) async fn clock_set_back(node: &Node, drift_ms: u64) -> u64 {
    let mut latest_ms = clock::now_ms();
    let mut step_ms = 0;
    loop {
        tokio::time::sleep(Duration::from_millis(500)).await;
        let now_ms = clock::now_ms();
        latest_ms = latest_ms.max(now_ms);
        step_ms = step_ms.max(latest_ms - now_ms);
        if step_ms > LARGEST_HARMLESS_STEP_MS
            && let Some(status) = node.engine().status().await
            && status.tip.is_none_or(|tip| tip.time.saturating_sub(now_ms) <= drift_ms)
        {
            return step_ms;
        }
    }
}

/// Replaces this process by a new run of the node, and returns only if that fails. Unlike a second
/// start within the process, this also ends a custodian's unfinished work.
pub(super) fn restart(args: &RunNodeArgs, console: &Console) -> Failure {
    // An upgrade may have replaced the program's file, which Linux still offers under this name.
    let program = std::env::current_exe().ok().filter(|path| path.exists());
    let mut command = Command::new(program.unwrap_or_else(|| PathBuf::from("/proc/self/exe")));
    command.args(["--lang", console.text("en", "zh"), "node", "run", "--dir"]).arg(&args.dir);
    if let Some(address) = args.http {
        command.args(["--http", &address.to_string()]);
    }
    if args.stop_with_parent {
        command.arg("--stop-with-parent");
    }
    let error = command.exec();
    Failure::unusable(console.say(
        format!("the node cannot restart itself after its clock was set back: {error}"),
        format!("时钟回拨后，节点无法自行重启：{error}"),
    ))
}
