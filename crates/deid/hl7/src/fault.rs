//! HL7 v2 errors and their locations. They contain no values.

use medveil_deid_core::action::{ParameterError, Refusal};
use medveil_errors::Coded;

use crate::place::PlaceError;

/// The faults of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum Fault {
    /// It does not begin with its header.
    #[error("the message does not begin with an MSH segment")]
    #[coded("hl7.header", "消息未以 MSH 段开头")]
    NoHeader,
    /// MSH-1 and MSH-2 are invalid.
    #[error("MSH-1 and MSH-2 do not name the separators of the message, such as `|^~\\&`")]
    #[coded("hl7.header", "MSH-1 和 MSH-2 未给出有效的分隔符，如 `|^~\\&`")]
    Separators,
    /// A line that is not a segment.
    #[error("invalid segment: expected three letters and the separator from MSH-1")]
    #[coded("hl7.segment", "该行不是有效的段：应以三个字母和 MSH-1 的分隔符开头")]
    NoSegment,
    /// What is left of a message does not have its segments.
    #[error("the message would have other segments after its rules were applied")]
    #[coded("hl7.segment", "应用规则后，消息的段会与原消息不一致")]
    Distorted,
    /// The end of a frame is missing.
    #[error("the message is truncated: its MLLP frame is not terminated")]
    #[coded("hl7.truncated", "消息不完整：MLLP 帧没有结束符")]
    Unfinished,
    /// A zero byte.
    #[error("a zero byte; a message in UTF-16 or UTF-32 must be saved as UTF-8")]
    #[coded("input.encoding", "含有零字节；UTF-16 或 UTF-32 编码的消息须另存为 UTF-8")]
    Zero,
    /// Bytes that are not valid in the encoding.
    #[error("not valid {0}, the encoding declared in MSH-18 or detected")]
    #[coded("input.encoding", "不是有效的 {_0}（该编码由 MSH-18 声明或自动识别）")]
    Encoding(&'static str),
    /// An encoding that is not supported.
    #[error("MSH-18 names an unsupported encoding; save the message as UTF-8")]
    #[coded("input.encoding", "不支持 MSH-18 声明的编码；请将消息另存为 UTF-8")]
    UnknownEncoding,
    /// No encoding is named, and the bytes do not tell it.
    #[error("cannot detect the encoding; declare it in MSH-18, or use `--encoding`")]
    #[coded("input.encoding", "无法识别编码；请在 MSH-18 中声明，或用 `--encoding` 指定")]
    Untold,
    /// An action refuses a value.
    #[error("{0}")]
    Refused(Refusal),
}

/// A message that cannot be processed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("{}{fault}", if place.is_empty() { String::new() } else { format!("{place}: ") })]
#[coded(if place.is_empty() { fault.to_message() } else { fault.located(place) })]
pub struct MessageError {
    /// The line in the message, counted from 0.
    pub line: u64,
    /// The segment or field, such as `PID-7`; empty if the fault concerns the whole message.
    pub place: String,
    pub fault: Fault,
}

/// The faults of a file of messages, with their places.
#[derive(Debug, thiserror::Error, Coded)]
pub enum FileError {
    /// Reading failed.
    #[error("cannot read: {0}")]
    #[coded(_0, "无法读取：{_0}")]
    Read(std::io::Error),
    /// Writing failed.
    #[error("cannot write its output or a temporary file: {0}")]
    #[coded(_0, "无法写入其输出或临时文件：{_0}")]
    Write(std::io::Error),
    /// The run was interrupted.
    #[error("interrupted")]
    #[coded("run.interrupted", "已中断")]
    Interrupted,
    /// The file contains no message.
    #[error("the file holds no message")]
    #[coded("input.empty", "文件中没有消息")]
    Empty,
    /// A message that is longer than the limit.
    #[error(
        "line {line}: the message is longer than {limit} bytes; raise `--max-record` if this is \
         expected"
    )]
    #[coded(
        "input.record_too_long",
        "第 {line} 行：消息超过 {limit} 字节；如确有需要，请调大 `--max-record`"
    )]
    TooLong {
        /// From 1.
        line: u64,
        /// The limit in bytes.
        limit: usize,
    },
    /// A trailer with a wrong number of messages.
    #[error(
        "line {line}: BTS-1 counts {said} messages, and the batch has {found}: it may be \
         truncated"
    )]
    #[coded(
        "hl7.truncated",
        "第 {line} 行：BTS-1 声明有 {said} 条消息，实际为 {found} 条，文件可能不完整"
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
    #[coded(error, "第 {line} 行，{error}")]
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
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("rule {}: {fault}", rule + 1)]
#[coded(fault, "第 {} 条规则：{fault}", rule + 1)]
pub struct PlanFault {
    /// The rule, counted from 0.
    pub rule: usize,
    /// The reason.
    pub fault: RuleFault,
}

/// The reasons why a rule cannot be applied to messages.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum RuleFault {
    /// The place is not understood.
    #[error("`match.hl7`, {0}")]
    #[coded(_0, "`match.hl7`：{_0}")]
    Place(PlaceError),
    /// The action cannot be bound to the study.
    #[error("{0}")]
    Action(ParameterError),
    /// The plan names more segments and fields than any real system has.
    #[error("the plan has too many HL7 rules: the limit is 512 segments and 65,535 fields")]
    #[coded("plan.hl7_path", "方案的 HL7 规则过多：最多涉及 512 个段、65,535 个字段")]
    TooMany,
}
