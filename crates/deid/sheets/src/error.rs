//! Workbook errors and their locations. They contain no values.

use std::fmt;

use medveil_errors::{Coded, Message, message, phrase};

/// The reason why a workbook cannot be read.
#[derive(Debug)]
pub struct SheetError {
    /// The place of the fault.
    pub place: Place,
    pub fault: Fault,
}

/// A place in a workbook.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Place {
    pub sheet: Option<String>,
    /// Row and column, from 0.
    pub cell: Option<(u32, u32)>,
}

/// A fault of a workbook.
#[derive(Debug, thiserror::Error, Coded)]
pub enum Fault {
    /// Reading or writing failed.
    #[error("cannot read or write: {0}")]
    #[coded(_0, "无法读写：{_0}")]
    File(#[from] std::io::Error),
    /// It is encrypted.
    #[error("the workbook is locked with a password; save it without one")]
    #[coded("workbook.password", "工作簿设有密码；请另存为不带密码的文件")]
    Password,
    /// It is incomplete.
    #[error(
        "the workbook is damaged or truncated ({0}); open it in Excel or LibreOffice and save it \
         again"
    )]
    #[coded(
        "input.damaged",
        "工作簿已损坏或不完整（{_0}）；请用 Excel 或 LibreOffice 打开并重新保存"
    )]
    Damaged(Message),
    /// Its format is not supported.
    #[error("{0} is not supported; save it as an Excel workbook (.xlsx)")]
    #[coded("input.unsupported", "不支持{_0}；请另存为 Excel 工作簿（.xlsx）")]
    Kind(Message),
    /// A part would take too much memory.
    #[error(
        "{part} of the workbook takes more than {limit} MB; split it, or save the sheet as CSV"
    )]
    #[coded(
        "input.too_large",
        "工作簿的某一部分超过 {limit} MB；请拆分工作簿，或将工作表另存为 CSV"
    )]
    TooLarge { part: &'static str, limit: u64 },
    /// A small file unpacks to a very large one.
    #[error(
        "the workbook holds more than {ratio} times its size in text; if this is expected, save \
         it as CSV"
    )]
    #[coded("input.expansion", "工作簿中的文本超过文件大小的 {ratio} 倍；如确属正常，请另存为 CSV")]
    Swollen {
        /// The limit.
        ratio: u64,
    },
    /// An id is kept as a number, and may have lost digits.
    #[error(
        "a whole number of 15 or more digits, such as an id; spreadsheets keep only the first 15 \
         digits after leading zeros, and the rest is lost; give the column the format `Text` and \
         fill it from the source again"
    )]
    #[coded(
        "value.rounded",
        "这是 15 位以上的整数（如证件号），而电子表格只保留前 15 位有效数字；\
         请将该列设为“文本”格式，再从数据源重新填入"
    )]
    LongNumber,
    /// A date that no spreadsheet can represent.
    #[error(
        "a date before 1900 or after 9999 that is kept as a number; write it as text, such as \
         `1899-12-31`"
    )]
    #[coded(
        "value.date",
        "早于 1900 年或晚于 9999 年的日期被存为数字；请改为文本，如 `1899-12-31`"
    )]
    Date,
    /// A formula that was saved without its value, as some libraries do.
    #[error(
        "a formula that was saved without its value; open the workbook in Excel or LibreOffice and \
         save it again"
    )]
    #[coded("workbook.formula", "公式未保存计算结果；请用 Excel 或 LibreOffice 打开并重新保存")]
    Uncalculated,
    /// A table that is larger than a sheet.
    #[error("the table has more {0} than a sheet can hold; write it as CSV")]
    #[coded("workbook.full", "表的{_0}超出工作表的上限；请改为输出 CSV")]
    Full(Message),
    /// A table below another one.
    #[error(
        "a second table begins here, below another one; give each table a sheet of its own, or \
         state the cells to read, as in `medveil review INPUT --schema DICTIONARY --layout \
         TABLE.range=A1:F200`"
    )]
    #[coded(
        "workbook.layout",
        "此处是上下排列的第二个表；请将每个表放在单独的工作表中，或指定要读取的区域，如 `medveil \
         review 输入 --schema 源数据字典 --layout 表名.range=A1:F200`"
    )]
    Below,
    /// A table beside another one.
    #[error(
        "a second table begins here, beside another one; give each table a sheet of its own, or \
         state the columns to read, as in `medveil review INPUT --schema DICTIONARY --layout \
         TABLE.range=A:F`"
    )]
    #[coded(
        "workbook.layout",
        "此处是左右排列的第二个表；请将每个表放在单独的工作表中，或指定要读取的列，如 `medveil \
         review 输入 --schema 源数据字典 --layout 表名.range=A:F`"
    )]
    Beside,
}

impl SheetError {
    pub(crate) fn at(self, sheet: &str) -> SheetError {
        SheetError { place: Place { sheet: Some(sheet.to_owned()), ..self.place }, ..self }
    }
}

impl From<Fault> for SheetError {
    fn from(fault: Fault) -> SheetError {
        SheetError { place: Place::default(), fault }
    }
}

impl From<std::io::Error> for SheetError {
    fn from(error: std::io::Error) -> SheetError {
        Fault::File(error).into()
    }
}

impl std::error::Error for SheetError {}

impl Coded for SheetError {
    fn to_message(&self) -> Message {
        let error = &self.fault;
        let sheet = self
            .place
            .sheet
            .as_ref()
            .map(|name| phrase!("sheet `{}`", "工作表 `{}`", name.escape_debug()));
        let cell = self
            .place
            .cell
            .map(|(row, column)| phrase!("cell {}{}", "单元格 {}{}", letters(column), row + 1));
        match (sheet, cell) {
            (None, None) => error.to_message(),
            (Some(place), None) | (None, Some(place)) => {
                message!(error, "{place}: {error}", "{place}：{error}")
            }
            (Some(sheet), Some(cell)) => {
                message!(error, "{sheet}, {cell}: {error}", "{sheet}，{cell}：{error}")
            }
        }
    }
}

impl fmt::Display for SheetError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_message().fmt(f)
    }
}

/// The letters that name a column in spreadsheets.
pub(crate) fn letters(column: u32) -> String {
    let mut name = Vec::new();
    let mut left = column + 1;
    while left > 0 {
        name.push(b'A' + ((left - 1) % 26) as u8);
        left = (left - 1) / 26;
    }
    name.iter().rev().map(|letter| char::from(*letter)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_named_as_in_a_spreadsheet() {
        for (column, name) in
            [(0, "A"), (25, "Z"), (26, "AA"), (701, "ZZ"), (702, "AAA"), (16_383, "XFD")]
        {
            assert_eq!(letters(column), name);
        }
        let place = Place { sheet: Some("Visits".to_owned()), cell: Some((6, 2)) };
        let error = SheetError { place, fault: Fault::Below }.to_string();
        assert!(error.starts_with("sheet `Visits`, cell C7: a second table"), "{error}");
    }
}
