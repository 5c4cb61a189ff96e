//! The reasons why a PACS cannot be read.

use medveil_errors::{Coded, Message, phrase};

use crate::address::SecretError;

/// The reasons why a PACS cannot be read. They repeat nothing that it said.
#[derive(Debug, thiserror::Error, Coded)]
pub enum PacsError {
    /// The password or token cannot be read.
    #[error(transparent)]
    Secret(#[from] SecretError),
    /// There is no connection, or it broke off.
    #[error("{fault}")]
    #[coded("pacs.unreachable", "连接失败：{fault}")]
    Unreachable {
        /// The kind of the fault.
        fault: Message,
    },
    /// It refuses the credentials, or asks for some.
    #[error("the server returned {status}: check `user` and `password`, or `token`")]
    #[coded("pacs.denied", "服务器返回 {status}：请检查 `user` 和 `password`，或 `token`")]
    Denied {
        /// The status of HTTP.
        status: u16,
    },
    /// Another answer than a success.
    #[error("the server returned {status}{}", advice(*status))]
    #[coded("pacs.status", "服务器返回 {status}{}", advice(*status))]
    Status {
        /// The status of HTTP.
        status: u16,
    },
    /// An answer that does not follow the standard.
    #[error("invalid DICOMweb response: {0}")]
    #[coded("pacs.response", "DICOMweb 响应无效：{_0}")]
    Malformed(Message),
    /// It gives the same page again, or none although there are more results.
    #[error("the server did not return the next page of the search, so studies may be missing")]
    #[coded("pacs.incomplete", "服务器未返回下一页检索结果，可能遗漏检查")]
    Paging,
    /// Studies went away while they were read.
    #[error("studies were removed while they were read")]
    #[coded("pacs.incomplete", "读取期间有检查被删除")]
    Unsteady,
    /// A study came with too few images.
    #[error("the search lists {counted} images for a study, but only {found} were received")]
    #[coded("pacs.incomplete", "检索显示某项检查有 {counted} 幅图像，但只收到 {found} 幅")]
    Incomplete {
        /// The number that the search gave.
        counted: u64,
        /// The number that came.
        found: u64,
    },
    /// It says itself that it gives only a part of a study.
    #[error("the server returned only part of a study (206)")]
    #[coded("pacs.incomplete", "服务器只返回了检查的一部分（206）")]
    Partial,
    /// A limit is exceeded.
    #[error("there are more than {most} {of}")]
    #[coded("input.too_large", "{of}超过 {most}")]
    TooMany {
        /// The limit.
        most: u64,
        /// The name of the things that are counted.
        of: Message,
    },
    /// An image cannot be written.
    #[error("cannot write: {0}")]
    #[coded(_0, "无法写入：{_0}")]
    Write(std::io::Error),
    /// The run was interrupted.
    #[error("interrupted")]
    #[coded("run.interrupted", "已中断")]
    Interrupted,
}

fn advice(status: u16) -> Message {
    match status {
        300..400 => phrase!(
            ": a redirect is not followed; name the new address",
            "：不会跟随重定向；请改用新地址",
        ),
        404 => phrase!(
            ": name the root of DICOMweb, which often ends in `/dicom-web`",
            "：请使用 DICOMweb 的根地址，通常以 `/dicom-web` 结尾",
        ),
        _ => Message::verbatim(""),
    }
}

impl From<ureq::Error> for PacsError {
    fn from(error: ureq::Error) -> Self {
        // The messages of other errors may contain the address of a study.
        let fault = match error {
            ureq::Error::Timeout(_) => phrase!("the request timed out", "请求超时"),
            ureq::Error::HostNotFound => phrase!("host not found", "无法解析主机名"),
            ureq::Error::Rustls(error) => Message::verbatim(format!("TLS: {error}")),
            ureq::Error::Io(error) => {
                match error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) {
                    Some(error) => Message::verbatim(format!("TLS: {error}")),
                    None => Message::verbatim(error.kind()),
                }
            }
            _ => phrase!("the HTTP connection failed", "无法建立 HTTP 连接"),
        };
        PacsError::Unreachable { fault }
    }
}

/// A fault while the body of an answer is read.
pub(crate) fn broken(error: std::io::Error) -> PacsError {
    ureq::Error::from(error).into()
}
