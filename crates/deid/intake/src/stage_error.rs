//! Why an output cannot be put in place.

use std::io;

use medveil_errors::Coded;

/// The reasons why a release cannot be written.
#[derive(Debug, thiserror::Error, Coded)]
pub enum StageError {
    /// The destination is not empty.
    #[error(
        "{path}: the folder exists and is not empty; choose another (--overwrite replaces only \
         earlier output of Medveil)"
    )]
    #[coded(
        "output.exists",
        "{path}：文件夹已存在且不为空；请另选文件夹（--overwrite 只会覆盖 Medveil 此前的输出）"
    )]
    Exists {
        /// The destination.
        path: String,
    },
    /// The destination is a file.
    #[error("{path}: is a file; a folder is needed")]
    #[coded("output.not_a_folder", "{path}：此处需要文件夹，但给出的是文件")]
    NotAFolder {
        /// The destination.
        path: String,
    },
    /// The destination is `-`, by which people mean standard output.
    #[error(
        "cannot write a folder to standard output (`-`); name a folder. `deid --stdout` also \
         prints a single-file release"
    )]
    #[coded(
        "output.not_a_folder",
        "输出是文件夹，无法写到标准输出（`-`）；请指定文件夹。若发布包只有一个文件，\
         可用 `deid --stdout` 输出"
    )]
    StandardOutput,
    /// The output would be read as input the next time, or overwrite it.
    #[error(
        "the output folder {output} and the input {input} overlap; choose a folder outside the \
         input"
    )]
    #[coded(
        "output.overlap",
        "输出文件夹 {output} 与输入 {input} 存在包含关系；请选择输入之外的文件夹"
    )]
    Overlap {
        /// The destination.
        output: String,
        input: String,
    },
    /// A side file would be written into the output folder, or over another one.
    #[error("{path}: this file needs a path of its own, outside the output folder")]
    #[coded("output.overlap", "{path}：此文件须使用单独的路径，且位于输出文件夹之外")]
    Taken {
        /// The side file.
        path: String,
    },
    /// Writing failed.
    #[error("{path}: cannot write: {error}")]
    #[coded(error, "{path}：无法写入：{error}")]
    Write {
        /// The place.
        path: String,
        /// The reason.
        error: io::Error,
    },
}
