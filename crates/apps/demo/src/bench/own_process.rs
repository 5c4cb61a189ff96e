//! Runs this program in a new process, for benchmarks.

use std::ffi::OsStr;
use std::process::{Command, Stdio};

use medveil_steward::failure::Failure;
use serde_json::Value;

/// Runs this program in a new process, and reads the JSON that it prints.
pub(super) fn run_itself<A: AsRef<OsStr>>(
    arguments: &[A],
    messages: Stdio,
) -> Result<Value, Failure> {
    let output = Command::new(std::env::current_exe().map_err(Failure::unusable)?)
        .args(arguments)
        .stderr(messages)
        .output()
        .map_err(Failure::unusable)?;
    if !output.status.success() {
        return Err(Failure::unusable("the measured command failed"));
    }
    serde_json::from_slice(&output.stdout).map_err(Failure::unusable)
}
