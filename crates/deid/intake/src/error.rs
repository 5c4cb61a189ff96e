//! Run errors. Every message gives the file and location, and none contains a value.

use medveil_deid_core::action::ParameterError;
use medveil_deid_core::assess::Measurement;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::hierarchy::file::FileError;
use medveil_deid_core::receipt::ReceiptError;
use medveil_deid_core::risk::SampleError;
use medveil_deid_core::search::ProblemError;
use medveil_deid_core::utility::WorkloadError;
use medveil_errors::{Coded, Language, Message};
use medveil_fhir::{FhirFileError, FhirPlanError};
use medveil_hl7::{FileError as MessageFileError, PlanFault};
use medveil_report::Report;
use medveil_schema::SchemaError;

use crate::loss::OpenLosses;
use crate::source_error::SourceError;
use crate::spool::SpoolError;
use crate::stage_error::StageError;

/// The reasons why a run stops.
#[derive(Debug, thiserror::Error, Coded)]
pub enum DatasetError {
    /// The inputs cannot be used.
    #[error(transparent)]
    Source(#[from] SourceError),
    /// Files of the input cannot be read.
    #[error(transparent)]
    Lost(OpenLosses),
    /// The output folder cannot be used.
    #[error(transparent)]
    Stage(#[from] StageError),
    /// The plan needs a model that this machine lacks.
    #[error(transparent)]
    NotInstalled(ParameterError),
    /// The plan's FHIR rules cannot be used.
    #[error("plan, {0}")]
    #[coded(_0, "方案的{_0}")]
    FhirPlan(#[from] FhirPlanError),
    /// The plan's rules cannot be applied to messages.
    #[error("plan, {0}")]
    #[coded(_0, "方案的{_0}")]
    Hl7Plan(#[from] PlanFault),
    /// The plan's rules cannot be applied to images.
    #[error("plan, {0}")]
    #[coded(_0, "方案的{_0}")]
    DicomPlan(#[from] medveil_dicom::PlanFault),
    /// An image is faulty.
    #[error(transparent)]
    Dicom(#[from] medveil_dicom::FilesError),
    /// The plan computes ages for a day in an earlier year.
    #[error(
        "plan, {place}: `as-of` is in a year before this run ({run}), so people who have since \
         passed the top age would not be pooled; use a later date"
    )]
    #[coded(
        "plan.stale_date",
        "方案的{place}：`as-of` 早于本次运行（{run}）所在的年份，此后进入高龄组的人将不会被合并；\
         请改用较晚的日期"
    )]
    Stale {
        /// The rule or hierarchy.
        place: Message,
        /// The day at which the run reckons ages.
        run: String,
    },
    /// The plan asks for a model that no release can be shown to satisfy.
    #[error(
        "the release is refused: `{model}` needs a population table, which a plan cannot supply; \
         use `k` or `population-uniques`, or `medveil anonymize --population-table FILE`"
    )]
    #[coded(
        "privacy.population",
        "拒绝发布：`{model}` 需要总体表，而方案无法提供；请改用 `k` 或 `population-uniques`，\
         或使用 `medveil anonymize --population-table FILE`"
    )]
    NoPopulation {
        /// The model, as the plan has it.
        model: String,
    },
    /// A table is faulty.
    #[error("{file}: {error}")]
    #[coded(error.located(file))]
    Table {
        /// The input.
        file: String,
        /// The fault and its place.
        error: TableError,
    },
    /// A table is not a sample of the named population.
    #[error("{file}: {error}")]
    #[coded(error.located(file))]
    Population {
        /// The table.
        file: String,
        /// The reason.
        error: SampleError,
    },
    /// A hierarchy file cannot be used.
    #[error(transparent)]
    HierarchyFile(#[from] FileError),
    /// A hierarchy cannot be drafted.
    #[error("no hierarchy can be drafted for `{column}`: {error}; give it a hierarchy file")]
    #[coded("hierarchy.missing", "无法为 `{column}` 生成泛化层次：{error}；请提供泛化层次文件")]
    Hierarchy {
        column: String,
        /// The reason.
        error: Message,
    },
    /// An analysis cannot be carried out.
    #[error(transparent)]
    Workload(#[from] WorkloadError),
    /// The search contradicts itself.
    #[error(transparent)]
    Problem(#[from] ProblemError),
    /// A FHIR file is faulty.
    #[error("{file}: {error}")]
    #[coded(error.located(file))]
    Fhir {
        /// The input.
        file: String,
        /// The fault and its place.
        error: FhirFileError,
    },
    /// A file of HL7 v2 messages is faulty.
    #[error("{file}: {error}")]
    #[coded(error.located(file))]
    Hl7 {
        /// The input.
        file: String,
        /// The fault and its place.
        error: MessageFileError,
    },
    /// The patient of a text file cannot be told or named.
    #[error("{file}: the plan's `[notes]` cannot name the patient of this text: {reason}")]
    #[coded("notes.patient", "{file}：按方案的 `[notes]` 无法确定此文本所属的患者：{reason}")]
    NotePatient {
        /// The input.
        file: String,
        reason: Message,
    },
    /// A file cannot be read or written.
    #[error("{file}: {error}")]
    #[coded(error.located(file))]
    File {
        file: String,
        /// The reason.
        error: std::io::Error,
    },
    /// A file or folder was found, but cannot serve its purpose.
    #[error("{file}: {reason}")]
    #[coded(reason.located(file))]
    Unusable { file: String, reason: Message },
    /// No temporary folder can be made.
    #[error("temporary folder: {0}")]
    #[coded(_0, "临时文件夹：{_0}")]
    TemporaryFolder(std::io::Error),
    /// The table of random codes cannot be saved.
    #[error("code table: {0}")]
    #[coded(_0, "随机码对照表：{_0}")]
    CodeTable(std::io::Error),
    /// The plan does not fit the list of patients, or cannot give a crosswalk.
    #[error("plan: {0}")]
    #[coded(_0, "方案：{_0}")]
    PatientList(Message),
    /// The column that was named as the patients' cannot be used.
    #[error("`--subject` or the plan's `subject`: {0}")]
    #[coded(_0, "`--subject` 或方案中的 `subject`：{_0}")]
    Subject(SchemaError),
    /// A data dictionary among the inputs describes no table.
    #[error("input: {0}")]
    #[coded(_0, "输入：{_0}")]
    UnusedDictionary(SchemaError),
    /// The given schema does not fit the inputs.
    #[error("schema: {0}")]
    #[coded(_0, "结构文件：{_0}")]
    Schema(Message),
    /// The export differs from its source dictionary in a way that withholding cannot repair.
    #[error("source dictionary: {0}")]
    #[coded(_0, "源数据字典：{_0}")]
    SourceDictionary(Message),
    /// The study needs nothing that the inputs have.
    #[error("input: it has none of the variables that the study lists")]
    #[coded("needs.unmet", "输入：其中没有研究清单中的任何变量")]
    NoListedVariable,
    /// The inputs have more tables than a run takes.
    #[error(
        "input: {tables} tables, but a run takes at most {MAX_TABLES}; merge files that have the \
         same columns, or release them in several runs with the same key and study"
    )]
    #[coded(
        "input.too_large",
        "输入：共有 {tables} 张表，而一次运行最多处理 {MAX_TABLES} 张；请合并列相同的文件，\
         或使用相同的密钥和研究分批发布"
    )]
    TooManyTables { tables: usize },
    /// A table has more columns than a run takes.
    #[error(
        "{file}: {columns} columns, but a table may have at most {MAX_COLUMNS}; export only the \
         columns that the study needs"
    )]
    #[coded(
        "input.too_large",
        "{file}：共有 {columns} 列，而每张表最多 {MAX_COLUMNS} 列；请只导出研究所需的列"
    )]
    TooManyColumns { file: String, columns: usize },
    /// The run cannot be its study's next delivery. The message names the study or its record.
    #[error(transparent)]
    Study(Message),
    /// The release has a pseudonym that a withdrawal names. The register knows its patient now.
    #[error("the export has a patient who has withdrawn under their pseudonym; run again")]
    #[coded("study.withdrawn", "导出数据中有患者已按假名登记撤回；请重新运行")]
    Returned,
    /// A receipt cannot be read.
    #[error("{file}: {error}")]
    #[coded(error.located(file))]
    Receipt {
        file: String,
        /// The reason.
        error: ReceiptError,
    },
    /// An earlier release does not match its receipt, or cannot be compared.
    #[error("earlier release {folder}: {what}")]
    #[coded("release.earlier", "此前的发布包 {folder}：{what}")]
    Earlier {
        folder: String,
        /// The reason.
        what: Message,
    },
    /// The release could not be written to its second destination, or its workload cannot run.
    #[error("nothing is released: {reason}")]
    #[coded(reason.clone().or_code("output.delivery"), "未发布任何内容：{reason}")]
    Undelivered { reason: Message },
    /// A column repeats numbers that the plan changes in another table, and the records are
    /// released in parts. Each part must be right by itself.
    #[error(
        "{file}, column `{column}`: it repeats {}, whose numbers the plan changes; give the \
        column a rule",
        join(of, Language::En, " and ")
    )]
    #[coded(
        "release.repeated_key",
        "{file} 的列 `{column}` 含有 {} 的编号，而方案会更改这些编号；请为该列设置规则",
        join(of, Language::Zh, "、")
    )]
    Repeated {
        file: String,
        column: String,
        /// The repeated columns, with their files.
        of: Vec<Message>,
    },
    /// The release would be less private than the plan requires. Each reason is named.
    #[error("the release is refused: {}", join(reasons, Language::En, "; "))]
    #[coded("release.refused", "拒绝发布：{}", join(reasons, Language::Zh, "；"))]
    Refused {
        /// The reasons, with the values compared.
        reasons: Vec<Message>,
        /// The report on the refused release, which shows where the risk lies.
        report: Box<Report>,
        /// Its risk, if the run came as far as measuring it.
        measurement: Option<Box<Measurement>>,
    },
}

impl DatasetError {
    /// The refusal of a release that was written and measured.
    pub fn refused(
        reasons: Vec<Message>,
        report: Report,
        measurement: &Measurement,
    ) -> DatasetError {
        let measurement = Some(Box::new(measurement.clone()));
        DatasetError::Refused { reasons, report: Box::new(report), measurement }
    }

    /// Whether the input was understood and refused. `false` if the input is unusable.
    pub fn is_refusal(&self) -> bool {
        matches!(
            self,
            DatasetError::Refused { .. }
                | DatasetError::Earlier { .. }
                | DatasetError::Stale { .. }
                | DatasetError::NoPopulation { .. }
                | DatasetError::Repeated { .. }
        )
    }

    /// Whether the run was stopped from outside.
    pub fn is_interrupt(&self) -> bool {
        match self {
            DatasetError::Table { error, .. } => matches!(error.trouble, Trouble::Interrupted),
            DatasetError::Fhir { error, .. } => error.is_interrupt(),
            DatasetError::Hl7 { error, .. } => error.is_interrupt(),
            DatasetError::Dicom(error) => error.is_interrupt(),
            _ => false,
        }
    }
}

fn join(messages: &[Message], language: Language, separator: &str) -> String {
    let texts: Vec<_> = messages.iter().map(|message| message.in_language(language)).collect();
    texts.join(separator)
}

pub(super) fn is_malformed(trouble: &Trouble) -> bool {
    matches!(
        trouble,
        Trouble::Empty
            | Trouble::Binary { .. }
            | Trouble::UnknownEncoding { .. }
            | Trouble::BadEncoding { .. }
            | Trouble::CarriageReturns
            | Trouble::Ragged { .. }
            | Trouble::OpenQuote
            | Trouble::AfterQuote
            | Trouble::TooLong { .. }
            | Trouble::Nameless
            | Trouble::Duplicate { .. }
            | Trouble::NoHeader
            | Trouble::NoHeading
            | Trouble::Parquet(_)
            | Trouble::Type(_)
            | Trouble::NothingReleased
    )
}

impl From<SpoolError> for DatasetError {
    fn from(SpoolError(error): SpoolError) -> Self {
        DatasetError::File { file: std::env::temp_dir().display().to_string(), error }
    }
}

/// As many as a sheet of Excel has.
pub(super) const MAX_COLUMNS: usize = 16_384;

pub(super) const MAX_TABLES: usize = 10_000;
