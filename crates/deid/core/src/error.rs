//! Table errors and their locations. They contain no cell values.

use std::fmt;

use medveil_errors::{Coded, Message, message, phrase};

use crate::hierarchy::BuildError;
use crate::kind::Kind;
use crate::parameter::ParameterError;
use crate::refusal::Refusal;
use crate::search::ProblemError;

/// An error and its place.
#[derive(Debug)]
pub struct TableError {
    /// The place of the error.
    pub place: Place,
    /// The error.
    pub trouble: Trouble,
}

/// A place in a table, as a spreadsheet shows it. The header of a CSV file is row 1. Parquet has no
/// header row, so row 1 is record 1.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Place {
    /// The row, from 1. It counts records, not lines.
    pub row: Option<u64>,
    /// The column's number, from 1, with its name if it is known.
    pub column: Option<(usize, String)>,
}

/// An error in a table.
#[derive(Debug, thiserror::Error, Coded)]
pub enum Trouble {
    /// Reading failed.
    #[error("cannot read: {0}")]
    #[coded(_0, "无法读取：{_0}")]
    Read(std::io::Error),
    /// Writing failed.
    #[error("cannot write its output or a temporary file: {0}")]
    #[coded(_0, "无法写入其输出或临时文件：{_0}")]
    Write(std::io::Error),
    /// The run was interrupted.
    #[error("interrupted")]
    #[coded("run.interrupted", "已中断")]
    Interrupted,
    /// The columns that are to be held in memory are too large.
    #[error("the required columns take more than {limit} bytes")]
    #[coded("run.memory", "所需的列超过 {limit} 字节")]
    TooMuchToHold {
        /// The maximum number of bytes.
        limit: usize,
    },
    /// The file has no record.
    #[error("the file is empty")]
    #[coded("input.empty", "文件为空")]
    Empty,
    /// A text file contains a zero byte.
    #[error("not a text file: byte {offset} is zero")]
    #[coded("input.binary", "不是文本文件：第 {offset} 字节为零")]
    Binary {
        /// The offset of the byte, from 0.
        offset: u64,
    },
    /// No encoding fits, or several do.
    #[error(
        "neither UTF-8 nor GB 18030 (byte {offset}), and too little text to detect another \
         encoding; specify it with `--encoding`, such as windows-1252, big5, shift_jis, euc-kr"
    )]
    #[coded(
        "input.encoding",
        "既不是 UTF-8 也不是 GB 18030（第 {offset} 字节），且文本太少，无法识别其他编码；\
         请用 `--encoding` 指定，如 windows-1252、big5、shift_jis、euc-kr"
    )]
    UnknownEncoding {
        /// The offset of the first byte that is not UTF-8, from 0.
        offset: u64,
    },
    /// The encoding doesn't have this byte.
    #[error(
        "not valid {encoding}: byte {offset} of the file; if the file mixes encodings, convert it \
         first, or use `--encoding`"
    )]
    #[coded(
        "input.encoding",
        "第 {offset} 字节不是有效的 {encoding}；若文件混用多种编码，请先转换，\
         或用 `--encoding` 指定"
    )]
    BadEncoding {
        /// The encoding in use.
        encoding: &'static str,
        /// The offset of the byte, from 0.
        offset: u64,
    },
    /// Lines end in a carriage return alone.
    #[error("lines end in carriage return only (an old Mac format); convert them to LF or CRLF")]
    #[coded("csv.line_endings", "各行仅以回车符结尾（旧版 Mac 格式）；请转换为 LF 或 CRLF")]
    CarriageReturns,
    /// A record with too few or too many fields.
    #[error("{found} fields where the header has {expected}")]
    #[coded("csv.field_count", "该行有 {found} 个字段，而表头有 {expected} 个")]
    Ragged {
        /// The number of fields in this record.
        found: usize,
        /// The number of fields in the header.
        expected: usize,
    },
    /// A quote that is never closed.
    #[error("a quoted field is opened here or later and never closed")]
    #[coded("csv.quote", "此处或其后有引号未闭合")]
    OpenQuote,
    /// Text after a closing quote.
    #[error("text after the closing quote of a field")]
    #[coded("csv.quote", "字段的结束引号之后还有文本")]
    AfterQuote,
    /// A record longer than the limit.
    #[error("a record longer than {limit} bytes; raise `--max-record` if this is expected")]
    #[coded("input.record_too_long", "记录超过 {limit} 字节；如确有需要，请调大 `--max-record`")]
    TooLong {
        /// The limit in bytes.
        limit: usize,
    },
    /// A column without a name.
    #[error("the column has no name")]
    #[coded("table.column_name", "该列没有列名")]
    Nameless,
    /// Two columns with the same name.
    #[error("the column has the same name as column {first}")]
    #[coded("table.column_name", "该列与第 {first} 列重名")]
    Duplicate {
        /// The first column with that name, from 1.
        first: usize,
    },
    /// The header looks like data.
    #[error(
        "the first row looks like data, not like column names; use `--no-header` if it is data, \
         `--header` if it is the header, or `--skip-rows N` if N rows precede the header"
    )]
    #[coded(
        "table.no_header",
        "首行像是数据而不是列名；若确为数据，请加 `--no-header`；若确为表头，请加 `--header`；\
         若表头上方另有 N 行，请加 `--skip-rows N`"
    )]
    NoHeader,
    /// The first row is a title, but no row below it can be the header.
    #[error("no header row was found; use `--skip-rows N` if N rows precede it, or `--no-header`")]
    #[coded(
        "table.no_header",
        "未找到表头；请用 `--skip-rows N` 指定表头上方的行数，或加 `--no-header`"
    )]
    NoHeading,
    /// A Parquet file that the library refuses.
    #[error("not a readable Parquet file: {0}")]
    #[coded("parquet.invalid", "无法读取 Parquet 文件：{_0}")]
    Parquet(Message),
    /// A column type that no action can read.
    #[error("columns of type {0} are not supported; flatten the column first")]
    #[coded("parquet.type", "不支持 {_0} 类型的列；请先将该列展开")]
    Type(String),
    /// A transformed value that doesn't fit the column's type.
    #[error("the transformed value does not fit the column's type {0}")]
    #[coded("value.type", "处理后的值不符合该列的类型 {_0}")]
    Fit(String),
    /// The plan names a column that doesn't exist.
    #[error("no column is called `{name}`{help}")]
    #[coded("table.no_column", "没有名为 `{name}` 的列{help}")]
    NoColumn {
        /// The name in the plan.
        name: String,
        /// A suggestion, or an empty text.
        help: Message,
    },
    /// An action needs the patient, but no column names one.
    #[error("action `{action}` needs a patient column; name it in the plan: subject = \"...\"")]
    #[coded(
        "plan.no_subject",
        "处理方法 `{action}` 需要患者编号；请在方案中指明患者所在的列：subject = \"...\""
    )]
    NoSubject { action: &'static str },
    /// An action cannot be used in this place.
    #[error("action `{action}`: {error}")]
    #[coded(error, "处理方法 `{action}`：{error}")]
    Action {
        action: &'static str,
        /// The reason.
        error: ParameterError,
    },
    /// A program has rounded identifiers, so that different patients share one.
    #[error(
        "a spreadsheet has rounded the numbers of this column (or another program has), so \
         different patients now share a number; export the table again with the column as text, \
         or do without it: `medveil review INPUT --schema DICTIONARY --by NAME --patient \
         TABLE=each-row --set TABLE.COLUMN=remove`"
    )]
    #[coded(
        "value.rounded",
        "该列的数字已被电子表格或其他程序舍入，末位丢失，不同患者因此无法区分；\
         请将该列设为文本后重新导出，或不用该列：`medveil review 输入 --schema 源数据字典 --by \
         姓名 --patient 表名=each-row --set 表名.列名=remove`"
    )]
    Rounded,
    /// A value that can be read in two ways. The user must say which one is right.
    #[error("{0}")]
    Undecided(Refusal),
    /// A value that the action cannot read.
    #[error(
        "{refusal} (action `{action}`); to remove such values instead, set invalid = \"redact\" in \
         the plan"
    )]
    #[coded(
        refusal,
        "{refusal}（处理方法 `{action}`）；如需改为删除此类值，\
         请在方案中设置 invalid = \"redact\""
    )]
    Value {
        action: &'static str,
        /// The reason.
        refusal: Refusal,
    },
    /// A value that cannot be generalised.
    #[error("the value is not in this column's hierarchy")]
    #[coded("hierarchy.value", "该值不在此列的泛化层次中")]
    NotInHierarchy,
    /// An error in the table of the population.
    #[error("in the population: {0}")]
    #[coded(_0, "总体表：{_0}")]
    Population(Box<TableError>),
    /// A column that is named for two roles.
    #[error("`{name}` cannot be both {} and {}", parts.0, parts.1)]
    #[coded("privacy.roles", "列 `{name}` 被指定了两种互斥的角色")]
    TwoParts {
        /// The column.
        name: String,
        /// The roles.
        parts: Box<(&'static str, &'static str)>,
    },
    /// A weight for a column that is no quasi-identifier.
    #[error("a weight is given for `{name}`, which is not named as a quasi-identifier")]
    #[coded("privacy.roles", "为 `{name}` 指定了权重，但它不是准标识符")]
    NotQuasiIdentifier {
        /// The column.
        name: String,
    },
    /// A direct identifier that the user did not decide about.
    #[error(
        "`{name}` looks like a direct identifier ({kind}) and is not named; leave it out with \
         `--drop`, or release it as it is with `--keep`"
    )]
    #[coded(
        "privacy.identifier",
        "`{name}` 疑似直接标识符（{kind}），但未指定如何处理；请用 `--drop` 删除，\
         或用 `--keep` 原样发布"
    )]
    UnnamedIdentifier {
        /// The column.
        name: String,
        /// The kind of identifier that it looks like.
        kind: Box<str>,
    },
    /// Direct identifiers that the user did not decide about.
    #[error("{}; none of them is named: leave them out with `--drop`, or release them as they are \
        with `--keep`", listed(.columns))]
    #[coded(
        "privacy.identifier",
        "以下列疑似直接标识符：{}；请用 `--drop` 删除，或用 `--keep` 原样发布",
        columns.iter().map(|(name, _)| format!("`{name}`")).collect::<Vec<_>>().join("、")
    )]
    UnnamedIdentifiers {
        /// The columns, with the kinds of identifiers that they look like.
        columns: Vec<(String, Kind)>,
    },
    /// Demographics that would leave unchanged, so that no privacy model would hold.
    #[error(
        "a recipient may know people by {}; generalise such columns with \
         `--quasi-identifiers`, leave them out with `--drop`, or release them with `--keep`",
        names.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ")
    )]
    #[coded(
        "privacy.roles",
        "接收方可能凭以下列认出患者：{}；请用 `--quasi-identifiers` 泛化、用 `--drop` 删除，\
         或用 `--keep` 原样发布",
        names.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join("、")
    )]
    UnnamedDemographics {
        /// The columns.
        names: Vec<String>,
    },
    /// A kept column that has identifiers in some cells.
    #[error(
        "`{name}` holds identifiers in {cells} cells ({kind}); remove them first, or leave the \
         column out with `--drop`"
    )]
    #[coded(
        "privacy.identifier",
        "`{name}` 有 {cells} 个单元格含标识符（{kind}）；请先清除，或用 `--drop` 删除该列"
    )]
    HiddenIdentifier {
        /// The column.
        name: String,
        /// The kind of the first identifier that was found.
        kind: Kind,
        /// The number of cells with identifiers.
        cells: u64,
    },
    /// A column with too many values to draft a hierarchy for.
    #[error(
        "more than {limit} distinct values; give the column a hierarchy file, or generalise it \
         first"
    )]
    #[coded(
        "table.too_many_values",
        "不同取值超过 {limit} 个；请为该列提供泛化层次文件，或先行泛化"
    )]
    TooManyValues { limit: usize },
    /// The columns do not define a valid search.
    #[error("{0}")]
    Search(Box<ProblemError>),
    /// A hierarchy cannot be made for a column.
    #[error("{0}")]
    Hierarchy(Box<BuildError>),
    /// A column with too many values to be generalised.
    #[error(
        "this quasi-identifier or sensitive column has more than {limit} different values; \
         generalise or drop it with a rule, or set search = false under [privacy]"
    )]
    #[coded(
        "table.too_many_values",
        "该列是准标识符或敏感属性，且不同取值超过 {limit} 个；请用规则泛化或删除该列，\
         或在 [privacy] 中设置 search = false"
    )]
    TooFine {
        /// The highest possible number of values.
        limit: usize,
    },
    /// More patients than can be followed.
    #[error(
        "cannot track more than {limit} patients across tables or releases; release the table in \
         parts, or drop its quasi-identifiers"
    )]
    #[coded(
        "table.too_large",
        "跨表或跨发布最多只能关联 {limit} 名患者；请分批发布，或删除该表的准标识符"
    )]
    TooManyPatients {
        /// The highest possible number of patients.
        limit: usize,
    },
    /// The second pass found data that the first pass did not see.
    #[error("the file was changed while it was read; run again")]
    #[coded("input.changed", "文件在读取期间被修改；请重新运行")]
    Changed,
    /// More records than can be counted.
    #[error("the table has more than {} records", u32::MAX)]
    #[coded("table.too_large", "表中的记录超过 {} 条", u32::MAX)]
    TooManyRecords,
    /// No column is released.
    #[error("the plan releases no column of this table")]
    #[coded("plan.no_columns", "按此方案，该表没有可发布的列")]
    NothingReleased,
}

/// Lists the columns with the kinds of identifiers that they look like.
fn listed(columns: &[(String, Kind)]) -> String {
    let column =
        |(name, kind): &(String, Kind)| format!("`{name}` looks like a direct identifier ({kind})");
    columns.iter().map(column).collect::<Vec<_>>().join(", ")
}

impl TableError {
    /// An error of a whole file.
    pub fn new(trouble: Trouble) -> Self {
        TableError { place: Place::default(), trouble }
    }

    /// Marks this error as one of the population's table.
    pub fn of_population(self) -> Self {
        TableError::new(Trouble::Population(Box::new(self)))
    }

    /// An error in a row.
    pub fn at_row(row: u64, trouble: Trouble) -> Self {
        TableError { place: Place { row: Some(row), column: None }, trouble }
    }

    /// An error in a column.
    pub fn at_column(number: usize, name: &str, trouble: Trouble) -> Self {
        TableError { place: Place { row: None, column: Some((number, name.to_owned())) }, trouble }
    }

    /// An error in a cell.
    pub fn at_cell(row: u64, number: usize, name: &str, trouble: Trouble) -> Self {
        TableError {
            place: Place { row: Some(row), column: Some((number, name.to_owned())) },
            trouble,
        }
    }
}

impl Coded for TableError {
    fn to_message(&self) -> Message {
        let error = &self.trouble;
        let row = self.place.row.map(|row| phrase!("row {row}", "第 {row} 行"));
        let column = self.place.column.as_ref().map(|(number, name)| match name.as_str() {
            "" => phrase!("column {number}", "第 {number} 列"),
            name => phrase!("column {number} `{}`", "第 {number} 列 `{}`", name.escape_debug()),
        });
        match (row, column) {
            (None, None) => error.to_message(),
            (Some(place), None) | (None, Some(place)) => {
                message!(error, "{place}: {error}", "{place}：{error}")
            }
            (Some(row), Some(column)) => {
                message!(error, "{row}, {column}: {error}", "{row}{column}：{error}")
            }
        }
    }
}

impl fmt::Display for TableError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_message().fmt(f)
    }
}

impl std::error::Error for TableError {}

impl From<std::io::Error> for TableError {
    fn from(error: std::io::Error) -> Self {
        let invalid =
            error.get_ref().and_then(|inner| inner.downcast_ref::<InvalidByte>()).copied();
        TableError::new(match invalid {
            Some(InvalidByte { encoding, offset }) => Trouble::BadEncoding { encoding, offset },
            None => Trouble::Read(error),
        })
    }
}

/// Carries a byte that the encoding doesn't have through `std::io`.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("not valid {encoding}: byte {offset}")]
pub(crate) struct InvalidByte {
    pub(crate) encoding: &'static str,
    pub(crate) offset: u64,
}
