//! The program's commands, and the failures of the desk's operations.

use std::{
    ffi::OsString,
    fmt,
    future::Future,
    path::{Path, PathBuf},
    pin::Pin,
    process::Stdio,
};

use medveil_errors::{Coded, Message, OTHER, message, phrase};
use medveil_run::DatasetError;
use medveil_words::{Language, Words};
use serde::Deserialize;
use tokio::process::Command;

/// The outcome of a command: what it has printed, or why it has failed.
pub type Running = Pin<Box<dyn Future<Output = Result<String, Failed>> + Send>>;

/// Runs the consortium's commands, which the desk does not link.
pub trait Tools: Send + Sync + 'static {
    /// Runs a command, such as `release fetch --json`, in a folder. Whoever drops the future
    /// stops the command.
    fn run(&self, folder: &Path, arguments: Vec<OsString>) -> Running;
}

/// Why a command has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failed {
    /// The exit code: 1 if the answer is no, 2 for input that cannot be used.
    pub code: Option<i32>,
    /// The message. Commands put no value of the data into messages.
    pub message: Message,
}

impl Failed {
    /// Whether the program has understood everything, and says no.
    pub(crate) fn is_refusal(&self) -> bool {
        self.code == Some(1)
    }

    /// Whether a reason of this refusal begins with the column `table.column`.
    pub(crate) fn is_about(&self, column: &str) -> bool {
        let start = format!("\n  {} is ", column.escape_debug());
        self.is_refusal() && self.message.in_language(Language::En).contains(&start)
    }

    pub(crate) fn coded(error: impl Coded) -> Self {
        Self { code: Some(2), message: error.to_message() }
    }

    /// A refusal has each reason on an indented line.
    pub(crate) fn from_run(error: &DatasetError) -> Self {
        let message = match error {
            DatasetError::Refused { reasons, .. } => {
                let mut lines = Words::from(phrase!("the release is refused", "拒绝发布"));
                for reason in reasons {
                    lines.en.extend(["\n  ", reason.in_language(Language::En)]);
                    lines.zh.extend(["\n  ", reason.in_language(Language::Zh)]);
                }
                Message::from(lines).or_code("release.refused")
            }
            DatasetError::Lost(open) => open.causes().with_help(Some(phrase!(
                "repair the files, or accept their loss under “Check the data”",
                "请修复这些文件，或在“核对数据”页确认接受其缺失"
            ))),
            other => other.to_message(),
        };
        Self { code: Some(if error.is_refusal() { 1 } else { 2 }), message }
    }

    pub(crate) fn empty() -> Self {
        Self::coded(message!("input.empty", "the file is empty", "文件为空"))
    }

    pub(crate) fn stopped() -> Self {
        Self::coded(message!("run.interrupted", "the work has stopped", "处理已中止"))
    }

    /// A failure of the pages themselves.
    pub(crate) fn new(message: impl fmt::Display) -> Self {
        Self { code: None, message: Message::verbatim(message) }
    }
}

impl From<std::io::Error> for Failed {
    fn from(error: std::io::Error) -> Self {
        Self { code: None, ..Failed::coded(error) }
    }
}

impl Coded for Failed {
    fn to_message(&self) -> Message {
        self.message.clone()
    }
}

/// The output of a failed command with `--json`.
#[derive(Deserialize)]
struct Printed {
    error: PrintedError,
}

#[derive(Deserialize)]
struct PrintedError {
    code: String,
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
            // The visitor's language is not that of the machine's locale.
            .env("LC_ALL", "C")
            .stdin(Stdio::null())
            .kill_on_drop(true);
        Box::pin(async move {
            // It may have to read the uploads.
            medveil_scratch::share_temporary_key(command.as_std_mut())?;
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
            let printed = serde_json::from_slice::<Printed>(&output.stdout).ok();
            let code = printed.and_then(|printed| crate::failure::known_code(&printed.error.code));
            let message = Message::verbatim(message).or_code(code.unwrap_or(OTHER));
            Err(Failed { code: output.status.code(), message })
        })
    }
}
