//! Codes and Chinese text for errors of the operating system.

use std::io::{Error, ErrorKind};

use crate::{Coded, Message};

/// Wraps an error for an interface that returns `io::Error`, keeping its code and translation.
pub fn io_error(error: impl Coded) -> Error {
    Error::other(error.to_message())
}

impl Coded for Error {
    fn to_message(&self) -> Message {
        if let Some(message) = self.get_ref().and_then(|inner| inner.downcast_ref::<Message>()) {
            return message.clone();
        }
        // ERROR_SHARING_VIOLATION and ERROR_LOCK_VIOLATION have no `ErrorKind`.
        if cfg!(windows) && matches!(self.raw_os_error(), Some(32 | 33)) {
            return Message::new(
                "io.in_use",
                "in use by another program, such as Excel; close it there and try again",
                "正被其他程序（如 Excel）占用；请先关闭，再重试",
            );
        }
        let en = self.to_string();
        match self.kind() {
            ErrorKind::NotFound => Message::new("io.not_found", en, "文件或文件夹不存在"),
            ErrorKind::PermissionDenied => Message::new("io.denied", en, "没有访问权限"),
            ErrorKind::ReadOnlyFilesystem => Message::new("io.denied", en, "文件系统为只读"),
            ErrorKind::StorageFull => Message::new("io.disk_full", en, "磁盘空间不足"),
            ErrorKind::QuotaExceeded => Message::new("io.disk_full", en, "超出磁盘配额"),
            ErrorKind::AlreadyExists => Message::new("output.exists", en, "文件已存在"),
            ErrorKind::IsADirectory => {
                Message::new("io.path", en, "此处需要文件，但给出的是文件夹")
            }
            ErrorKind::NotADirectory => Message::new("io.path", en, "路径中有一级不是文件夹"),
            ErrorKind::InvalidFilename => Message::new("io.path", en, "文件名无效或过长"),
            ErrorKind::UnexpectedEof => Message::new("input.damaged", en, "文件不完整"),
            ErrorKind::InvalidData => {
                Message::new("input.damaged", en, format!("文件内容无效（{}）", detail(self)))
            }
            _ => Message::new("io.failed", en, format!("读写失败（{}）", detail(self))),
        }
    }
}

/// The cause in Chinese. The text of an unknown library error is quoted.
fn detail(error: &Error) -> String {
    let text = error.to_string();
    let known = CAUSES.iter().find(|(english, _)| text.starts_with(english));
    match (known, error.raw_os_error()) {
        (Some((_, chinese)), _) => (*chinese).to_owned(),
        (None, Some(number)) => format!("系统错误码 {number}"),
        (None, None) => text,
    }
}

/// Matched by text, because most of these have no stable [`ErrorKind`].
const CAUSES: &[(&str, &str)] = &[
    ("stream did not contain valid UTF-8", "不是 UTF-8 文本"),
    ("Too many levels of symbolic links", "符号链接形成循环"),
    ("Too many open files", "打开的文件过多"),
    ("Input/output error", "存储设备出错"),
    ("File too large", "文件超出大小限制"),
    ("Directory not empty", "文件夹不为空"),
    ("Device or resource busy", "设备或文件正被占用"),
    ("Stale file handle", "网络文件已失效"),
    ("Cannot allocate memory", "内存不足"),
    ("Broken pipe", "管道已关闭"),
    ("Address already in use", "地址已被占用"),
    ("Connection refused", "连接被拒绝"),
    ("Connection reset", "连接被重置"),
    ("Connection timed out", "连接超时"),
];
