//! The reasons to withhold a document, and the limits of reading.

use std::io::{self, Read};

use medveil_errors::Coded;

/// The maximum number of bytes of a document, and of all parts that are unpacked from it.
pub const MAX_SIZE: usize = 64 << 20;

/// The deepest nesting of XML elements and RTF groups.
pub(crate) const MAX_DEPTH: usize = 128;

/// Why a document cannot be read. It never quotes the document.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum DocumentError {
    /// It is encrypted.
    #[error("the document is encrypted; save a copy without a password")]
    #[coded("document.encrypted", "文档已加密；请另存一份不带密码的副本")]
    Encrypted,
    /// It is not a valid file of the named format.
    #[error("the {0} file is damaged or truncated")]
    #[coded("document.invalid", "{_0} 文件已损坏或不完整")]
    Damaged(&'static str),
    /// It has a syntax error.
    #[error("invalid {format} in line {line}")]
    #[coded("document.invalid", "第 {line} 行不是有效的 {format}")]
    Syntax {
        /// What was expected.
        format: &'static str,
        /// The line, from 1.
        line: usize,
    },
    /// It uses the named feature.
    #[error("{0} is not supported")]
    #[coded("document.unsupported", "不支持{}", in_chinese(_0))]
    Unsupported(&'static str),
    /// It is larger than [`MAX_SIZE`].
    #[error("the document or its unpacked content is larger than {} MiB", MAX_SIZE >> 20)]
    #[coded("document.too_large", "文档或其解压后的内容超过 {} MiB", MAX_SIZE >> 20)]
    TooLarge,
    /// It exceeds another limit.
    #[error("the document has more than {0} {1}")]
    #[coded("document.too_large", "文档的{}超过 {_0}", in_chinese(_1))]
    TooMany(usize, &'static str),
    /// Its pages are images.
    #[error("the PDF has no text layer; if it is a scan, run OCR on it first")]
    #[coded("document.needs_ocr", "PDF 没有文本层；若为扫描件，请先做 OCR")]
    Scanned,
    /// Its glyphs cannot be mapped to characters.
    #[error("the fonts of the PDF do not map to Unicode; run OCR on it first")]
    #[coded("document.needs_ocr", "PDF 的字体无法映射到 Unicode；请先做 OCR")]
    Glyphs,
    /// Its encoding is unknown or wrong.
    #[error("unknown or invalid text encoding; name it with `--encoding`, or save it as UTF-8")]
    #[coded("document.encoding", "文本编码未知或无效；请用 `--encoding` 指定，或另存为 UTF-8")]
    Encoding,
}

impl DocumentError {
    /// Whether an I/O error was converted from a `DocumentError`.
    pub fn is_cause_of(error: &io::Error) -> bool {
        error.to_message().code().starts_with("document.")
    }

    pub(crate) const TOO_DEEP: Self = Self::TooMany(MAX_DEPTH, "levels of nesting");
}

impl From<DocumentError> for io::Error {
    fn from(error: DocumentError) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, error.to_message())
    }
}

/// The bytes that may still be unpacked from one document.
pub(crate) struct Budget {
    left: usize,
    format: &'static str,
}

impl Budget {
    pub(crate) fn new(format: &'static str) -> Budget {
        Budget { left: MAX_SIZE, format }
    }

    pub(crate) fn spend(&mut self, bytes: usize) -> Result<(), DocumentError> {
        self.left = self.left.checked_sub(bytes).ok_or(DocumentError::TooLarge)?;
        Ok(())
    }

    pub(crate) fn read(&mut self, input: impl Read) -> Result<Vec<u8>, DocumentError> {
        let mut bytes = Vec::new();
        let read = input.take(self.left as u64 + 1).read_to_end(&mut bytes);
        self.spend(read.map_err(|_| DocumentError::Damaged(self.format))?)?;
        Ok(bytes)
    }
}

/// The subjects of `Unsupported` and `TooMany`, some of which are built in constants.
fn in_chinese(subject: &str) -> &str {
    match subject {
        "XML other than CDA Release 2" => " CDA R2 以外的 XML",
        "CDA as plain text" => "将 CDA 当作纯文本",
        "Word 97-2003 (save it as DOCX)" => " Word 97-2003 文档（请另存为 DOCX）",
        "PDF compression other than Flate and ASCII85" => " Flate 和 ASCII85 以外的 PDF 压缩",
        "XML with a DTD or entity declarations" => "含 DTD 或实体声明的 XML",
        "a PDF whose lines overlap" => "文字相互重叠的 PDF",
        "parts" => "部件数",
        "levels of nesting" => "嵌套层数",
        "MiB in a line" => "单行大小（MiB）",
        "bytes in a member's name" => "字段名字节数",
        "different members" => "字段数",
        "nested forms" => "表单嵌套层数",
        "pieces of text on a page" => "单页文本片段数",
        "XML tags and texts" => " XML 节点数",
        other => other,
    }
}
