//! The reasons why a transfer fails.

use std::io;
use std::net::SocketAddr;

use medveil_errors::{Coded, Message, phrase};

/// The reasons why a transfer fails. They hold no patient data and never quote the peer.
#[derive(Debug, thiserror::Error, Coded)]
pub enum DimseError {
    /// An invalid address or option.
    #[error("invalid DICOM address: {0}")]
    #[coded("pacs.address", "DICOM 地址无效：{_0}")]
    Address(Message),
    /// The list of accession numbers cannot be read.
    #[error("cannot read the list of accession numbers: {0}")]
    #[coded(_0, "无法读取检查号列表：{_0}")]
    List(io::Error),
    /// An invalid line in that list.
    #[error(
        "line {0} of the list: expected one accession number of up to 64 ASCII characters, \
         without wildcards or separators"
    )]
    #[coded(
        "pacs.accession",
        "列表第 {_0} 行：每行应为一个检查号，最多 64 个 ASCII 字符，不含通配符或分隔符"
    )]
    Accession(usize),
    /// An accession number without a study.
    #[error("no study has this accession number")]
    #[coded("pacs.accession", "没有与该检查号对应的检查")]
    NotFound,
    /// An accession number that was reused.
    #[error("the accession number belongs to several patients")]
    #[coded("pacs.accession", "该检查号对应多位患者")]
    Ambiguous,
    /// There is no connection.
    #[error("cannot connect: {0}")]
    #[coded("pacs.unreachable", "无法连接：{_0}")]
    Connect(io::Error),
    /// The port cannot be opened.
    #[error("cannot listen on {0}: {1}")]
    #[coded("pacs.address", "无法监听 {_0}：{_1}")]
    Listen(SocketAddr, io::Error),
    /// The peer aborted or closed the connection.
    #[error("the association was interrupted")]
    #[coded("pacs.unreachable", "关联中断")]
    Broken,
    /// The peer was silent for this many seconds.
    #[error("timeout after {0} s")]
    #[coded("pacs.unreachable", "等待 {_0} 秒后超时")]
    Timeout(u64),
    /// A transient rejection.
    #[error("the association was rejected: the receiver is busy")]
    #[coded("pacs.unreachable", "关联被拒绝：接收方繁忙")]
    Busy,
    /// A permanent rejection.
    #[error("the association was rejected: {0}")]
    #[coded("pacs.denied", "关联被拒绝：{_0}")]
    Rejected(Message),
    /// A service that the peer does not offer.
    #[error("the server does not offer {0}")]
    #[coded("pacs.unsupported", "服务器不支持 {_0}")]
    Service(Message),
    /// A SOP class and a transfer syntax that the receiver refuses.
    #[error("the receiver refuses SOP class {0} in transfer syntax {1}")]
    #[coded("pacs.unsupported", "接收方拒绝以传输语法 {_1} 接收 SOP 类 {_0}")]
    Syntax(String, String),
    /// A failure status (PS3.7, Annex C).
    #[error("the server returned status {}", describe(*.0))]
    #[coded("pacs.status", "服务器返回状态 {}", describe(*_0))]
    Status(u16),
    /// A message that breaks the protocol or a limit.
    #[error("invalid DICOM message: {0}")]
    #[coded("pacs.response", "DICOM 消息无效：{_0}")]
    Malformed(Message),
    /// A study came with too few images.
    #[error(
        "only {received} of {expected} images arrived; the others may be offline, or of a SOP \
         class or transfer syntax that was not negotiated"
    )]
    #[coded(
        "pacs.incomplete",
        "应有 {expected} 幅图像，只收到 {received} 幅；其余图像可能已离线，\
         或其 SOP 类、传输语法未协商成功"
    )]
    Incomplete {
        /// The number that the server gave.
        expected: u64,
        /// The number of distinct instances.
        received: u64,
    },
    /// Images that must not be sent.
    #[error("nothing was sent: {0}")]
    #[coded("pacs.not_sendable", "未发送任何图像：{_0}")]
    NotSendable(Message),
    /// A local file failed.
    #[error("cannot read or write images: {0}")]
    #[coded(_0, "无法读写图像：{_0}")]
    File(#[from] io::Error),
    /// The user stopped the transfer.
    #[error("interrupted")]
    #[coded("run.interrupted", "已中断")]
    Interrupted,
}

impl DimseError {
    /// Whether other studies would fail in the same way.
    pub fn is_fatal(&self) -> bool {
        matches!(
            self,
            Self::Address(_)
                | Self::Connect(_)
                | Self::Listen(..)
                | Self::Rejected(_)
                | Self::Service(_)
                | Self::Status(UNKNOWN_DESTINATION)
                | Self::File(_)
                | Self::Interrupted
        )
    }

    /// Whether another attempt may succeed.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Connect(_)
                | Self::Broken
                | Self::Timeout(_)
                | Self::Busy
                | Self::Incomplete { .. }
                | Self::Status(0xa700..=0xa7ff)
        )
    }

    pub(crate) fn unexpected() -> Self {
        Self::Malformed(phrase!("unexpected type or content", "类型或内容不符合预期"))
    }

    pub(crate) fn too_large() -> Self {
        Self::Malformed(phrase!("it exceeds a size limit", "超出大小限制"))
    }
}

fn describe(status: u16) -> Message {
    let meaning = match status {
        UNKNOWN_DESTINATION => phrase!(
            "unknown move destination; register the calling AE title in the PACS",
            "C-MOVE 目的地未知；请在 PACS 中登记本机的 AE 名称",
        ),
        0xa702 => phrase!(
            "it cannot deliver the images; for C-MOVE, check the host and port that it has for us",
            "无法传送图像；使用 C-MOVE 时，请检查 PACS 中登记的本机地址和端口",
        ),
        0xa700..=0xa7ff => phrase!("out of resources", "资源不足"),
        0x0124 => phrase!("not authorised", "未获授权"),
        _ => phrase!(
            "see its log; for C-MOVE, check the host and port that it has for us",
            "请查看其日志；使用 C-MOVE 时，请检查 PACS 中登记的本机地址和端口",
        ),
    };
    let code = format!("{status:04X}");
    phrase!("{code}: {meaning}", "{code}：{meaning}")
}

const UNKNOWN_DESTINATION: u16 = 0xa801;
