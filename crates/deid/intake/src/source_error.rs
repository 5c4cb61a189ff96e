//! The reasons why the inputs of a run cannot be used.

use std::io::ErrorKind;
use std::path::Path;

use medveil_errors::Coded;
use medveil_scratch::in_temporary_folder;
use medveil_sheets::{Fault, SheetError};

use crate::format::READABLE;
use crate::packing::UnpackError;

/// The reasons why the inputs cannot be used.
#[derive(Debug, thiserror::Error, Coded)]
pub enum SourceError {
    /// Reading failed.
    #[error("{path}: cannot read: {error}")]
    #[coded(error, "{path}：无法读取：{error}")]
    Read {
        /// The file.
        path: String,
        /// The reason.
        error: std::io::Error,
    },
    /// The folder contains no data.
    #[error(
        "{path}: the folder holds no file that can be read ({}); `--format` \
         reads files with other extensions, and `--format auto` also zip archives",
        READABLE
    )]
    #[coded(
        "input.no_data",
        "{path}：文件夹中没有可读取的文件（CSV、工作簿、Parquet、FHIR、HL7 v2、DICOM、纯文本）；\
         其他扩展名可用 `--format` 指定格式，zip 压缩包可用 `--format auto` 读取"
    )]
    Nothing {
        /// The folder.
        path: String,
    },
    /// Two inputs would be written to the same place.
    #[error(
        "two inputs would both be written as `{name}`; pass their common folder instead, or run \
         them separately"
    )]
    #[coded(
        "input.duplicate_name",
        "两个输入都将写为 `{name}`；请改用它们共同的上级文件夹作为输入，或分别处理"
    )]
    Twice {
        /// The place.
        name: String,
    },
    /// A compressed file that cannot be unpacked.
    #[error("{path}: {error}")]
    #[coded(error.located(path))]
    Unpack {
        /// The file.
        path: String,
        /// The reason.
        error: UnpackError,
    },
    /// An archive, or a file that was compressed twice.
    #[error("{path}: unsupported compression format; decompress it first")]
    #[coded("input.compression", "{path}：不支持此压缩格式；请先解压")]
    Compressed {
        /// The file.
        path: String,
    },
    /// A file that is no workbook, although spreadsheet programs open it like one.
    #[error("{path}: {what}; open it in Excel and save it as an Excel workbook (.xlsx)")]
    #[coded(
        "input.unsupported",
        "{path}：这是网页或 XML 文件，并非真正的工作簿；请用 Excel 打开并另存为 .xlsx"
    )]
    Workbook {
        /// The file.
        path: String,
        /// The actual format.
        what: &'static str,
    },
    /// A workbook that cannot be read.
    #[error("{path}: {error}")]
    #[coded(error.located(path))]
    Sheet {
        /// The file.
        path: String,
        /// The fault and its place.
        error: SheetError,
    },
    /// A workbook without a table.
    #[error("{path}: no visible sheet contains a table")]
    #[coded("input.no_data", "{path}：可见的工作表中没有表格")]
    NoTable {
        /// The file.
        path: String,
    },
    /// Several tables where one is needed.
    #[error("{path}: the input holds several tables; name one: {}", .tables.join(", "))]
    #[coded(
        "workbook.several_tables",
        "{path}：工作簿或文件夹含有多个表；请指定其中之一：{}",
        tables.join("、")
    )]
    Several {
        /// The file.
        path: String,
        /// The name of each table.
        tables: Vec<String>,
    },
    /// A workbook cannot be registered as a dataset.
    #[error(
        "{path}: a workbook; datasets are registered as plain files, so save the sheet as CSV (in \
         Excel: \"CSV UTF-8\")"
    )]
    #[coded(
        "input.unsupported",
        "{path}：工作簿不能登记为数据集；请将工作表另存为 CSV（Excel 中选择“CSV UTF-8”）"
    )]
    NotPlain {
        /// The file.
        path: String,
    },
    /// Resources in an array.
    #[error(
        "{path}: a JSON array; write one resource per line (NDJSON, for example with `jq -c \
         '.[]'`) or put them in a Bundle"
    )]
    #[coded(
        "fhir.not_a_resource",
        "{path}：这是 JSON 数组；请改为每行一个资源（NDJSON，可用 `jq -c '.[]'` 转换），\
         或放入 Bundle"
    )]
    Array {
        /// The file.
        path: String,
    },
    /// JSON in UTF-16.
    #[error("{path}: JSON in UTF-16; save it as UTF-8")]
    #[coded("input.encoding", "{path}：JSON 采用 UTF-16 编码；请另存为 UTF-8")]
    WideJson {
        /// The file.
        path: String,
    },
    /// JSON that is not FHIR.
    #[error(
        "{path}: JSON, but neither a FHIR resource nor FHIR NDJSON (an object with `resourceType` \
         is expected)"
    )]
    #[coded(
        "fhir.not_a_resource",
        "{path}：此 JSON 既不是 FHIR 资源，也不是 FHIR NDJSON（应为含 `resourceType` 的对象）"
    )]
    NotFhir {
        /// The file.
        path: String,
    },
    /// A format that only a later version reads.
    #[error("{path}: {format} is not supported by this version")]
    #[coded("input.unsupported", "{path}：当前版本在此处不支持该文件的格式")]
    Later {
        /// The file.
        path: String,
        format: &'static str,
    },
}

impl SourceError {
    /// Whether the machine failed, for example with a full disk, and the file may be sound.
    pub(crate) fn is_system_failure(&self) -> bool {
        match self {
            SourceError::Read { error, .. }
            | SourceError::Unpack { error: UnpackError::File(error), .. }
            | SourceError::Sheet { error: SheetError { fault: Fault::File(error), .. }, .. } => {
                // Errors of `tempfile` keep their kind, but not their code.
                let is_inaccessible = error.raw_os_error().is_some()
                    && matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied);
                !is_inaccessible
                    && !matches!(
                        error.kind(),
                        ErrorKind::InvalidData | ErrorKind::InvalidInput | ErrorKind::UnexpectedEof
                    )
            }
            _ => false,
        }
    }
}

/// A fault in the content of a file.
pub fn invalid(fault: impl Coded) -> std::io::Error {
    std::io::Error::new(ErrorKind::InvalidData, fault.to_message())
}

pub fn read_error(path: &Path, error: std::io::Error) -> SourceError {
    SourceError::Read { path: path.display().to_string(), error: in_temporary_folder(error) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_names_the_temporary_folder() {
        let error = read_error(Path::new("a.zip"), ErrorKind::StorageFull.into());
        assert!(error.to_string().contains("set TMPDIR") && error.is_system_failure());
    }
}
