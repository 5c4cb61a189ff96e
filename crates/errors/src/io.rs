//! Codes and Chinese text for errors of the operating system.

use std::io::{Error, ErrorKind};

use crate::{Coded, Message, message};

/// Wraps an error for an interface that returns `io::Error`, keeping its code and translation.
pub fn io_error(error: impl Coded) -> Error {
    Error::other(error.to_message())
}

impl Coded for Error {
    fn to_message(&self) -> Message {
        if let Some(message) = self.get_ref().and_then(|inner| inner.downcast_ref::<Message>()) {
            return message.clone();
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
            ErrorKind::InvalidData => message!("input.damaged", "{en}", "文件内容无效（{en}）"),
            _ => message!("io.failed", "{en}", "读写失败（{en}）"),
        }
    }
}
