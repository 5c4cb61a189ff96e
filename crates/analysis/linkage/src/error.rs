//! Why patients cannot be linked. No variant has a patient's value.

use medveil_run::DatasetError;
use medveil_run::key_file::KeyFileError;
use medveil_words::Language;

/// Why patients cannot be linked.
#[derive(Debug, thiserror::Error)]
pub enum LinkageError {
    /// An input cannot be read.
    #[error(transparent)]
    Data(#[from] DatasetError),
    /// The key file, or its table of codes, cannot be used.
    #[error(transparent)]
    Key(#[from] KeyFileError),
    /// The input is not one table.
    #[error("the input has {0} tables; give the one that lists the patients")]
    Tables(usize),
    /// A table lacks a column.
    #[error("{file}: there is no column `{column}`")]
    Column {
        /// The table.
        file: String,
        /// The name.
        column: String,
    },
    /// No column has the hospital's own numbers of patients.
    #[error("no column names the patient; name it with `--subject`")]
    NoSubject,
    /// No patient can be recognised in another hospital.
    #[error(
        "no patient has a valid identity number, or a name and a birth date; name the columns with \
         `--id`, `--name` and `--birth-date`"
    )]
    NoIdentity,
    /// The plan would not use the codes.
    #[error("the plan must treat `{0}` with `pseudonymize = {{ linkage = \"consortium\" }}`")]
    Rule(String),
    /// A row of a file of links is not as it was written.
    #[error("{file}: record {record} is not a valid link")]
    Link {
        file: String,
        /// The record, from 1.
        record: usize,
    },
    /// The links are of different studies, so none would match.
    #[error("{0}: these links belong to another study")]
    OtherStudy(String),
    /// There are no links.
    #[error("the inputs have no links")]
    NoLinks,
}

impl LinkageError {
    /// The message in a language.
    pub fn message(&self, language: Language) -> String {
        if language != Language::Zh {
            return self.to_string();
        }
        match self {
            Self::Data(_) | Self::Key(_) => self.to_string(),
            Self::Tables(count) => format!("输入含 {count} 个表；请只给出列有患者的那一个"),
            Self::Column { file, column } => format!("{file}：没有 `{column}` 列"),
            Self::NoSubject => "没有标识患者的列；请用 `--subject` 指定".into(),
            Self::NoIdentity => {
                "没有患者具备有效的身份证号，或姓名与出生日期；请用 `--id`、`--name`、\
                 `--birth-date` 指定相应的列"
                    .into()
            }
            Self::Rule(column) => {
                format!("方案须以 `pseudonymize = {{ linkage = \"consortium\" }}` 处理 `{column}`")
            }
            Self::Link { file, record } => format!("{file}：第 {record} 条记录不是关联记录"),
            Self::OtherStudy(file) => format!("{file}：这些关联记录属于另一项研究"),
            Self::NoLinks => "输入中没有关联记录".into(),
        }
    }
}
