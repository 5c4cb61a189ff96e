//! The faults of messages, with their places. They contain no values.

use medveil_deid_core::action::{ParameterError, Refusal};

use crate::place::PlaceError;

/// The faults of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// It does not begin with its header.
    #[error("a message begins with the segment MSH, and this one does not")]
    NoHeader,
    /// MSH-1 and MSH-2 are invalid.
    #[error("MSH-1 and MSH-2 do not name the separators of the message, such as `|^~\\&`")]
    Separators,
    /// A line that is not a segment.
    #[error("the line is no segment: three letters and the separator of MSH-1 are expected")]
    NoSegment,
    /// The end of a frame is missing.
    #[error("the message was cut short: its frame (MLLP) begins and does not end")]
    Unfinished,
    /// A zero byte.
    #[error("a zero byte; a message in UTF-16 or UTF-32 must be saved as UTF-8")]
    Zero,
    /// Bytes that are not valid in the encoding.
    #[error("not valid {0}, which is the encoding of the message by MSH-18 or by its bytes")]
    Encoding(&'static str),
    /// An encoding that is not supported.
    #[error("MSH-18 names an encoding that is not read; save the message as UTF-8")]
    UnknownEncoding,
    /// No encoding is named, and the bytes do not tell it.
    #[error("the bytes do not tell the encoding; name it in MSH-18, or say it with `--encoding`")]
    Untold,
    /// An action refuses a value.
    #[error("{0}")]
    Refused(Refusal),
}

/// A message that cannot be processed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{fault}", if place.is_empty() { String::new() } else { format!("{place}: ") })]
pub struct MessageError {
    /// The line in the message, counted from 0.
    pub line: u64,
    /// The segment or field, such as `PID-7`; empty if the fault concerns the whole message.
    pub place: String,
    /// The fault.
    pub fault: Fault,
}

/// The faults of a file of messages, with their places.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// Reading failed.
    #[error("cannot read: {0}")]
    Read(std::io::Error),
    /// Writing failed.
    #[error("cannot write: {0}")]
    Write(std::io::Error),
    /// The run was interrupted.
    #[error("interrupted")]
    Interrupted,
    /// The file contains no message.
    #[error("the file holds no message")]
    Empty,
    /// A message that is longer than the limit.
    #[error(
        "line {line}: the message is longer than {limit} bytes; raise `--max-record` if it is meant"
    )]
    TooLong {
        /// From 1.
        line: u64,
        /// The limit in bytes.
        limit: usize,
    },
    /// A trailer with a wrong number of messages.
    #[error(
        "line {line}: BTS-1 counts {said} messages, and the batch has {found}: it may have been \
         cut short"
    )]
    Count {
        /// From 1.
        line: u64,
        /// The number that BTS-1 states.
        said: u64,
        /// The actual number.
        found: u64,
    },
    /// A message that cannot be processed.
    #[error("line {line}{}{error}", if error.place.is_empty() { ": " } else { ", " })]
    Message {
        /// From 1.
        line: u64,
        /// The fault.
        error: MessageError,
    },
}

impl FileError {
    /// Whether the run was stopped from outside.
    pub fn is_interrupt(&self) -> bool {
        matches!(self, FileError::Interrupted)
    }
}

/// A rule of the plan that cannot be applied to messages.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("rule {}: {fault}", rule + 1)]
pub struct PlanFault {
    /// The rule, counted from 0.
    pub rule: usize,
    /// The reason.
    pub fault: RuleFault,
}

/// The reasons why a rule cannot be applied to messages.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RuleFault {
    /// The place is not understood.
    #[error("`match.hl7`, {0}")]
    Place(PlaceError),
    /// The action cannot be bound to the study.
    #[error("{0}")]
    Action(ParameterError),
    /// The plan names more segments and fields than any real system has.
    #[error(
        "the plan has rules for too many places of messages: at most 512 segments and 65,535 fields"
    )]
    TooMany,
}
