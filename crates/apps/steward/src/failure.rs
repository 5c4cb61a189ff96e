//! The failures of commands and their exit codes.

use std::fmt;
use std::process::ExitCode;

use medveil_deid_core::detect::Language;
use medveil_errors::{Coded, Message};
use medveil_run::DatasetError;
use serde::Serialize;

/// The kinds of failures. The kind determines the exit code.
#[derive(Debug)]
pub enum Failure {
    /// The input was understood, and the answer is no: exit code 1.
    Refused(String),
    /// Wrong usage or unreadable input: exit code 2.
    Unusable(String),
    /// This version finds no fault, but another version must check the rest: exit code 3.
    OtherVersion(String),
    /// A new attempt would do harm: exit code 4. A service manager must not restart the program.
    Final(String),
    /// An error with a stable code, in both languages, and its exit code.
    Coded(u8, Message),
}

impl Failure {
    /// Wrong usage or unreadable input.
    pub fn unusable(message: impl fmt::Display) -> Self {
        Failure::Unusable(message.to_string())
    }

    /// Wrong usage or unreadable input, with a stable code.
    pub fn invalid(error: impl Coded) -> Self {
        Failure::Coded(2, error.to_message())
    }

    /// A refusal or a failed check, with a stable code.
    pub fn refusal(error: impl Coded) -> Self {
        Failure::Coded(1, error.to_message())
    }

    /// The failure as `--json` prints it.
    pub fn to_json(&self, language: Language) -> JsonError {
        JsonError::new(&self.to_message(), language)
    }

    /// 1 for refused, 2 for unusable, 3 if another version must check the rest, 4 if there must be
    /// no new attempt.
    pub fn exit_code(&self) -> ExitCode {
        match self {
            Failure::Refused(_) => ExitCode::from(1),
            Failure::Unusable(_) => ExitCode::from(2),
            Failure::OtherVersion(_) => ExitCode::from(3),
            Failure::Final(_) => ExitCode::from(4),
            Failure::Coded(exit, _) => ExitCode::from(*exit),
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Refused(message)
            | Failure::Unusable(message)
            | Failure::OtherVersion(message)
            | Failure::Final(message) => f.write_str(message),
            Failure::Coded(_, message) => message.fmt(f),
        }
    }
}

impl From<DatasetError> for Failure {
    fn from(error: DatasetError) -> Self {
        if error.is_refusal() { Failure::refusal(error) } else { Failure::invalid(error) }
    }
}

impl Coded for Failure {
    fn to_message(&self) -> Message {
        match self {
            Failure::Coded(_, message) => message.clone(),
            other => Message::verbatim(other),
        }
    }
}

/// The member `error` of JSON output.
#[derive(Serialize)]
pub struct JsonError {
    code: &'static str,
    message: String,
}

impl JsonError {
    /// The code of `error`, with its message in `language`.
    pub fn new(error: &Message, language: Language) -> Self {
        Self { code: error.code(), message: error.in_language(language).to_owned() }
    }
}
