//! Query errors. They contain no data values.

use medveil_cohort::CohortError;
use medveil_errors::{Coded, Message, phrase};
use medveil_masks::MaskError;
use medveil_privacy::BudgetError;
use medveil_run::DatasetError;

use crate::doubt::Doubt;

/// The reason why a question has no answer.
#[derive(Debug, thiserror::Error, Coded)]
pub enum JobError {
    /// The text is no question.
    #[error("the query cannot be read: {0}")]
    #[coded("input.syntax", "无法读取查询：{_0}")]
    Syntax(Message),
    /// A part of the question has no meaning.
    #[error("{place}: {problem}")]
    #[coded("query.invalid", "{place}：{problem}")]
    Question {
        /// The part, such as `where 2`.
        place: String,
        /// The problem with it, and how to correct it.
        problem: Message,
    },
    /// The data do not have the table.
    #[error("the data have no table `{wanted}`; they have {known}")]
    #[coded("query.data", "数据中没有表 `{wanted}`；现有：{known}")]
    NoTable {
        /// The table that the question names.
        wanted: String,
        /// The tables of the data.
        known: String,
    },
    /// Several files are called like that.
    #[error("several files may be the table `{wanted}`: {files}")]
    #[coded("query.data", "多个文件都可能是表 `{wanted}`：{files}")]
    SeveralTables {
        /// The table that the question names.
        wanted: String,
        files: String,
    },
    /// The table does not have the column.
    #[error(
        "table `{table}` has no column `{column}`{}",
        near.as_ref().map(|near| format!("; did you mean `{near}`?")).unwrap_or_default()
    )]
    #[coded(
        "query.data",
        "表 `{table}` 没有 `{column}` 列{}",
        near.as_ref().map(|near| format!("；是否指 `{near}`？")).unwrap_or_default()
    )]
    NoColumn {
        table: String,
        /// The column that the question names.
        column: String,
        /// A column with a similar name.
        near: Option<String>,
    },
    /// Nothing tells which records are of one patient.
    #[error("no column of table `{table}` identifies the patients; name it: patient = \"COLUMN\"")]
    #[coded("query.data", "表 `{table}` 中未找到患者列；请指定：patient = \"列名\"")]
    NoPatient { table: String },
    /// The question would look up persons.
    #[error("column `{column}` identifies people or has free text; a query may not use its values")]
    #[coded("query.refused", "列 `{column}` 可识别个人或含自由文本，不能查询其取值")]
    Identifies { column: String },
    /// Many values of the column cannot be read, or their types or units are mixed.
    #[error("column `{column}` has no {wanted}")]
    #[coded("query.data", "列 `{column}`：{wanted}")]
    Type {
        column: String,
        /// What it lacks.
        wanted: Message,
    },
    /// There would be more cells than anybody reads.
    #[error(
        "the query has {cells} cells, at most {most} are allowed; use `bands`, `first` or fewer \
         groups"
    )]
    #[coded(
        "query.too_large",
        "查询有 {cells} 个单元格，上限为 {most}；请使用 `bands`、`first` 或减少分组"
    )]
    TooManyCells {
        /// The number of cells.
        cells: usize,
        /// The limit.
        most: usize,
    },
    /// The records that the question selects do not fit into memory.
    #[error(
        "the query needs more than {megabytes} MB for a table; select fewer records or columns, \
         or raise `--memory`"
    )]
    #[coded(
        "query.too_large",
        "单张表需要超过 {megabytes} MB 内存；请减少记录或列，或调大 `--memory`"
    )]
    Memory {
        /// The limit.
        megabytes: usize,
    },
    /// A regression would tell too much about few patients.
    #[error("no answer: {0}")]
    #[coded("query.refused", "不予答复：{_0}")]
    Disclosure(Message),
    /// A guard doubts the answer, and nobody will review it.
    #[error("no answer: {}", .0.words().en)]
    #[coded("query.refused", "不予答复：{}", _0.words().zh)]
    Doubted(Doubt),
    /// The regression has no solution.
    #[error(
        "the regression has no solution and does not converge: a predictor follows from the \
         others, or decides the outcome"
    )]
    #[coded("query.failed", "回归无解且不收敛：自变量共线，或完全决定了结局")]
    Singular,
    /// An amount is too large for a sum, or is no number.
    #[error("an amount is too large to be added up: use a larger unit, or `range`")]
    #[coded("query.too_large", "数值过大，无法求和：请改用更大的单位，或设置 `range`")]
    Overflow,
    /// A message between hospitals would be too large.
    #[error("the query is too large for several hospitals: {0}")]
    #[coded("query.too_large", "查询过大，无法由多家医院联合计算：{_0}")]
    TooLarge(Message),
    /// Too few hospitals take part, or are left.
    #[error("{left} hospitals take part, at least {least} must")]
    #[coded("query.failed", "只有 {left} 家医院参与，至少需要 {least} 家")]
    TooFewHospitals {
        /// Those that take part.
        left: usize,
        /// The fewest that may.
        least: usize,
    },
    /// A call, a sum, a stored state or a list of hospitals is not as the protocol has it.
    #[error("the job cannot continue: {0}")]
    #[coded("query.failed", "任务无法继续：{_0}")]
    Protocol(Message),
    /// A call cannot be read, or a stored state is in an earlier format.
    #[error(
        "the job is in a protocol that this version lacks; upgrade every hospital, and submit the \
         query again"
    )]
    #[coded("query.failed", "本版本不支持该任务所用的协议；请升级所有医院，然后重新提交查询")]
    OtherProtocol,
    /// One of several hospitals cannot answer.
    #[error("{hospital}: {error}")]
    #[coded(error, "{hospital}：{error}")]
    At {
        /// Its name.
        hospital: String,
        /// The reason.
        error: Box<JobError>,
    },
    /// The recipient has too little privacy budget left.
    #[error(transparent)]
    #[coded("query.refused", "隐私预算不足：{}", shortfall(_0))]
    Budget(#[from] BudgetError),
    /// The records of earlier answers cannot be read or written.
    #[error("the query history: {0}")]
    #[coded("query.failed", "历史答复记录：{_0}")]
    Told(Message),
    /// The recipient has had more figures than can be compared.
    #[error(
        "the recipient has had over {most} different figures, and gets answers with noise only"
    )]
    #[coded("query.refused", "该接收方已获得超过 {most} 项不同的数字，此后只能获得加噪答复")]
    ToldTooMuch {
        /// The limit.
        most: usize,
    },
    /// The counting failed, for example because the disk is full.
    #[error("cannot count: {0}")]
    #[coded("query.failed", "无法计数：{}", _0.to_string())]
    Counting(#[from] rusqlite::Error),
    /// An input cannot be read.
    #[error(transparent)]
    Data(#[from] DatasetError),
}

fn shortfall(error: &BudgetError) -> String {
    match error {
        BudgetError::Epsilon { asked, left } => format!("epsilon 需要 {asked}e-6，剩余 {left}e-6"),
        BudgetError::Delta { asked, left } => format!("delta 需要 {asked}e-12，剩余 {left}e-12"),
    }
}

impl From<MaskError> for JobError {
    fn from(error: MaskError) -> JobError {
        JobError::Protocol(match error {
            MaskError::Overflow => return JobError::Overflow,
            MaskError::Parties => phrase!(
                "the hospitals need 1 to 64 different public keys",
                "各医院须有 1 至 64 个互不相同的公钥",
            ),
            MaskError::Stranger => {
                phrase!("this hospital is not in the list", "该医院不在参与方名单中")
            }
            MaskError::Used => phrase!(
                "the round has been answered otherwise, or is over",
                "本轮已有不同的答复，或已结束",
            ),
            MaskError::Groundless => phrase!("the inquiry is unfounded", "该质询没有依据"),
        })
    }
}

impl From<CohortError> for JobError {
    fn from(error: CohortError) -> JobError {
        match error {
            CohortError::Database(error) => JobError::Counting(error),
            other => JobError::question("analysis-set", other.to_message()),
        }
    }
}

impl JobError {
    pub(crate) fn question(place: impl Into<String>, problem: Message) -> JobError {
        JobError::Question { place: place.into(), problem }
    }
}
