//! Runs an untrusted script under [bubblewrap](https://github.com/containers/bubblewrap).
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! The script has no network. Of the host's files it sees only the installed software. Its inputs
//! arrive through pipes, and live in a memory file system that belongs to the sandbox's mount
//! namespace. The kernel frees that with the last process, also if the host is killed.
//!
//! ```text
//! /work            the script's files, and the only space to write in
//! /work/data       the tables, read-only
//! /work/output     what the script hands back
//! ```
//!
//! This crate has no isolation of its own, and no fallback: without bubblewrap, nothing runs.

mod diagnosis;
#[cfg(target_os = "linux")]
mod linux;
pub mod memory_folder;
mod runtime;

use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_errors::{Coded, Message};
use serde::{Deserialize, Serialize};

pub use crate::runtime::{Interpreter, Runtime};

/// The most files that a script can hand back.
pub const MAX_OUTPUTS: usize = 20;
/// The largest size of all those files together, in bytes.
pub const MAX_OUTPUT_BYTES: u64 = 1 << 20;
/// The ending of the files in which a script hands rows to the host, and their largest size
/// together. They never leave.
pub const ROWS_ENDING: &str = ".rows";
pub const MAX_ROWS_BYTES: u64 = 256 << 20;

/// The operator's settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Sandbox {
    /// The longest run, by the clock.
    pub seconds: u32,
    /// The memory of all processes together.
    pub memory_mb: u32,
    /// The size of all files that the script writes.
    pub disk_mb: u32,
    /// The number of processes and threads.
    pub processes: u32,
    /// Further folders of software, such as a virtual environment. Their `bin` is searched first.
    pub software: Vec<PathBuf>,
}

/// A read-only file in the sandbox.
pub struct Input<'a> {
    /// The path below `/work`, unless it is absolute.
    pub path: String,
    pub content: Box<dyn Read + 'a>,
}

/// A run whose processes and files are gone. The script controls all of this, so any part may
/// hold patient data.
pub struct Finished {
    pub outcome: Outcome,
    /// The end of its standard output and standard error.
    pub log: Vec<u8>,
    pub outputs: Vec<Output>,
}

/// How a script ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    Completed,
    Failed,
    TimeLimit,
    MemoryLimit,
    DiskLimit,
    TooManyOutputs,
    Cancelled,
}

/// An entry of the folder `output`.
pub struct Output {
    pub name: String,
    pub content: Result<Vec<u8>, Unread>,
}

/// Why an output stayed in the sandbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unread {
    /// A link, a folder or a pipe.
    NotAFile,
    TooLarge,
}

/// Why a script did not run.
#[derive(Debug, thiserror::Error, Coded)]
pub enum SandboxError {
    /// The sandbox does not start. The message names the cause, and its remedy.
    #[error(transparent)]
    Unavailable(Message),
    #[error("`{0}` does not run in the sandbox; the host can install it with `apt install {1}`")]
    #[coded("enclave.runtime", "沙箱中无法运行 `{_0}`；托管方可用 `apt install {_1}` 安装")]
    NoRuntime(&'static str, &'static str),
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl Sandbox {
    /// Runs a command in `/work` until it ends, passes a limit or is cancelled.
    pub fn run(
        &self,
        command: &[&str],
        inputs: Vec<Input<'_>>,
        cancelled: &AtomicBool,
    ) -> Result<Finished, SandboxError> {
        #[cfg(target_os = "linux")]
        {
            linux::run(self, command, inputs, cancelled)
        }
        #[cfg(not(target_os = "linux"))]
        {
            let _ = (command, inputs, cancelled);
            Err(diagnosis::unavailable(std::env::consts::OS))
        }
    }

    /// Whether an existing path is among the software that scripts see.
    pub fn exposes(&self, path: &Path) -> io::Result<bool> {
        let path = path.canonicalize()?;
        let mut visible = self.visible_paths().filter_map(|folder| folder.canonicalize().ok());
        Ok(visible.any(|folder| path.starts_with(folder)))
    }

    fn visible_paths(&self) -> impl Iterator<Item = PathBuf> {
        let entries = fs::read_dir("/etc").into_iter().flatten().flatten();
        let settings = entries.filter(|entry| {
            SETTINGS.iter().any(|start| entry.file_name().to_string_lossy().starts_with(start))
        });
        let system = SYSTEM.iter().map(PathBuf::from).chain(settings.map(|entry| entry.path()));
        system.chain(self.software.iter().cloned())
    }
}

impl Default for Sandbox {
    fn default() -> Self {
        Self { seconds: 3600, memory_mb: 4096, disk_mb: 512, processes: 64, software: Vec::new() }
    }
}

/// What R and Python need of the host.
const SYSTEM: &[&str] = &["/usr", "/bin", "/lib", "/lib64", "/etc/R"];

/// How the entries of `/etc` begin without which installed packages do not load.
const SETTINGS: &[&str] = &[
    "alternatives",
    "crypto-policies",
    "flexiblasrc",
    "fonts",
    "java",
    "ld.so.cache",
    "matplotlibrc",
];
