//! The commands of the program, as the pages run them.

use std::{
    ffi::OsString,
    fmt,
    future::Future,
    path::{Path, PathBuf},
    pin::Pin,
    process::Stdio,
};

use tokio::process::Command;

/// The outcome of a command: what it has printed, or why it has failed.
pub type Running = Pin<Box<dyn Future<Output = Result<String, Failed>> + Send>>;

/// Runs the program's commands.
pub trait Tools: Send + Sync + 'static {
    /// Runs a command, such as `scan visits.csv --json`, in a folder. Whoever drops the future
    /// stops the command.
    fn run(&self, folder: &Path, arguments: Vec<OsString>) -> Running;
}

/// Why a command has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failed {
    /// The exit code: 1 if the answer is no, 2 for input that cannot be used.
    pub code: Option<i32>,
    /// The message. Commands put no value of the data into messages.
    pub message: String,
}

impl Failed {
    /// Whether the program has understood everything, and says no.
    pub(crate) fn is_refusal(&self) -> bool {
        self.code == Some(1)
    }

    /// A failure of the pages themselves.
    pub(crate) fn new(message: impl fmt::Display) -> Self {
        Self { code: None, message: message.to_string() }
    }
}

impl From<std::io::Error> for Failed {
    fn from(error: std::io::Error) -> Self {
        Failed::new(error)
    }
}

/// The program as a file.
#[derive(Clone, Debug)]
pub struct Program(PathBuf);

impl Program {
    /// The program at this path.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self(path.into())
    }
}

impl Tools for Program {
    fn run(&self, folder: &Path, arguments: Vec<OsString>) -> Running {
        let mut command = Command::new(&self.0);
        command
            .args(arguments)
            .current_dir(folder)
            // A command's temporary files must be removed with the folder.
            .env("TMPDIR", folder)
            // The pages know messages by their English words.
            .env("LC_ALL", "C")
            .stdin(Stdio::null())
            .kill_on_drop(true);
        Box::pin(async move {
            let output = command.output().await?;
            if output.status.success() {
                return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
            }
            let message = String::from_utf8_lossy(&output.stderr);
            // The word in front says only that it is an error.
            let message = message.trim();
            let message = ["error: ", "错误："]
                .into_iter()
                .find_map(|word| message.split_once(word).map(|(_, rest)| rest))
                .unwrap_or(message);
            Err(Failed { code: output.status.code(), message: message.to_owned() })
        })
    }
}
