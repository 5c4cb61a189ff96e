//! DICOM errors and their locations. They contain no values.

use dicom_core::Tag;
use medveil_deid_core::action::{ParameterError, Refusal};
use medveil_errors::Coded;

use crate::place::PlaceError;

/// The faults of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum Fault {
    /// It is not a DICOM file, or its beginning is missing.
    #[error("not a DICOM file")]
    #[coded("dicom.invalid", "不是 DICOM 文件")]
    NotDicom,
    /// It ends in the middle of an element.
    #[error("the file is truncated in the middle of an element")]
    #[coded("dicom.truncated", "文件不完整：数据元素超出了文件末尾")]
    CutShort,
    /// It describes pixels, and ends before them. Its attributes can still be read.
    #[error("the image has no pixel data")]
    #[coded("dicom.truncated", "图像缺少像素数据")]
    NoPixels,
    /// The stated length of a sequence or item is wrong.
    #[error("the length is inconsistent with the enclosing item or sequence")]
    #[coded("dicom.invalid", "长度与所在的条目或序列不符")]
    Length,
    /// Two letters that are not a value representation.
    #[error("invalid value representation")]
    #[coded("dicom.invalid", "值表示法（VR）无效")]
    Representation,
    /// An element that is not allowed in its place.
    #[error("unexpected delimiter or item")]
    #[coded("dicom.invalid", "此处不应出现定界符或条目")]
    Structure,
    /// An element that occurs twice, or after one with a higher tag.
    #[error("the element is duplicated or out of order")]
    #[coded("dicom.invalid", "数据元素重复或顺序错误")]
    Order,
    /// Too many nested sequences.
    #[error("sequences are nested more than {MAX_DEPTH} deep")]
    #[coded("dicom.invalid", "序列嵌套超过 {MAX_DEPTH} 层")]
    TooDeep,
    /// A compressed data set that cannot be unpacked.
    #[error("the compressed data set is damaged, or unpacks to more than `--memory` allows")]
    #[coded("dicom.invalid", "压缩的数据集已损坏，或解压后超过 `--memory` 的限制")]
    Deflated,
    /// The transfer syntax is missing or unknown.
    #[error("the file does not name a transfer syntax")]
    #[coded("dicom.invalid", "文件未声明传输语法")]
    Syntax,
    /// A new value that is too long for its place.
    #[error("the new value is too long for the attribute")]
    #[coded("value.too_long", "新值超出该属性的长度上限")]
    TooLong,
    /// A character set that is not supported.
    #[error("(0008,0005) names an unsupported character set")]
    #[coded("dicom.character_set", "不支持 (0008,0005) 声明的字符集")]
    Letters,
    /// The file is larger than the memory that a run may take.
    #[error("the file is larger than {0} bytes; raise `--memory`")]
    #[coded("run.memory", "文件超过 {_0} 字节；请调大 `--memory`")]
    TooLarge(usize),
    /// An action refuses a value.
    #[error("{0}")]
    Refused(Refusal),
}

/// The most nested sequences. Real files have less than ten.
pub(crate) const MAX_DEPTH: usize = 64;

/// A file that cannot be processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("{}{fault}", tag.map(|tag| format!("{tag}: ")).unwrap_or_default())]
#[coded(tag.map_or_else(|| fault.to_message(), |tag| fault.located(tag)))]
pub struct ImageError {
    /// The element; `None` if the fault concerns the whole file.
    pub tag: Option<Tag>,
    pub fault: Fault,
}

impl ImageError {
    /// Whether the fault is not the image's, so that withholding it would hide a mistake.
    pub(crate) fn stops_run(&self) -> bool {
        matches!(self.fault, Fault::Refused(refusal @ Refusal::Unknown(_)) if refusal.stops())
    }

    pub(crate) fn at(tag: Tag, fault: Fault) -> ImageError {
        ImageError { tag: Some(tag), fault }
    }
}

impl From<Fault> for ImageError {
    fn from(fault: Fault) -> ImageError {
        ImageError { tag: None, fault }
    }
}

/// The faults of a folder of images, with their places.
#[derive(Debug, thiserror::Error, Coded)]
pub enum FilesError {
    /// Reading failed.
    #[error("{file}: cannot read: {error}")]
    #[coded(error, "{file}：无法读取：{error}")]
    Read {
        file: String,
        /// The reason.
        error: std::io::Error,
    },
    /// Writing failed.
    #[error("cannot write its output or a temporary file: {0}")]
    #[coded(_0, "无法写入其输出或临时文件：{_0}")]
    Write(std::io::Error),
    /// The run was interrupted.
    #[error("interrupted")]
    #[coded("run.interrupted", "已中断")]
    Interrupted,
    /// A file that cannot be processed.
    #[error("{file}: {error}")]
    #[coded(error.located(file))]
    Image {
        file: String,
        /// The fault.
        error: ImageError,
    },
}

impl FilesError {
    /// Whether the run was stopped from outside.
    pub fn is_interrupt(&self) -> bool {
        matches!(self, FilesError::Interrupted)
    }
}

/// A rule of the plan that cannot be applied to images.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("rule {}: {fault}", rule + 1)]
#[coded(fault, "第 {} 条规则：{fault}", rule + 1)]
pub struct PlanFault {
    /// The rule, counted from 0.
    pub rule: usize,
    /// The reason.
    pub fault: RuleFault,
}

/// The reasons why a rule cannot be applied to images.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum RuleFault {
    /// The place is not understood.
    #[error("`match.dicom`, {0}")]
    #[coded(_0, "`match.dicom`，{_0}")]
    Place(PlaceError),
    /// The action cannot be bound to the study.
    #[error("{0}")]
    Action(ParameterError),
}
