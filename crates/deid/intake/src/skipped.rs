//! The parts of an input that are not read as data.

use std::io;
use std::path::{Path, PathBuf};

use medveil_errors::{Coded as _, Message, phrase};
use medveil_scratch::Content;
use medveil_sheets::Workbook;

use crate::comments;
use crate::spool::SpoolFile;

/// Something in an input that was not read as data.
#[derive(Clone)]
pub struct Skipped {
    /// The file that it is, or is part of.
    pub file: PathBuf,
    pub part: Part,
    content: SkippedContent,
}

/// Which part of a file was skipped. Rows are counted from the top of the file, from 1.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Part {
    /// All of it.
    File,
    /// A sheet without a table, or another one than the user has named.
    Sheet(String),
    HiddenSheet(String),
    /// So many rows that a filter or a person has hidden.
    HiddenRows(u64),
    /// The comments and text boxes of a workbook.
    Comments,
    /// A row above the header.
    Title(usize),
    /// A row among or below the records that is none itself.
    Remark(usize),
}

#[derive(Clone)]
enum SkippedContent {
    Unknown,
    Text(String),
    /// It is read on demand from the workbook, or from its copy if that was unpacked.
    Workbook(Option<SpoolFile>),
}

impl Skipped {
    pub(super) fn whole_file(file: PathBuf) -> Self {
        Self { file, part: Part::File, content: SkippedContent::Unknown }
    }

    pub(super) fn in_workbook(file: &Path, part: Part, copy: Option<SpoolFile>) -> Self {
        Self { file: file.to_owned(), part, content: SkippedContent::Workbook(copy) }
    }

    pub(super) fn row(file: PathBuf, part: Part, text: String) -> Self {
        Self { file, part, content: SkippedContent::Text(text) }
    }

    pub(super) fn without_content(self) -> Self {
        Self { content: SkippedContent::Unknown, ..self }
    }

    /// The name of the sheet, if it is one.
    pub fn sheet(&self) -> Option<&str> {
        match &self.part {
            Part::Sheet(name) | Part::HiddenSheet(name) => Some(name),
            _ => None,
        }
    }

    /// The input that would name this sheet.
    pub fn sheet_path(&self) -> Option<PathBuf> {
        self.sheet().map(|sheet| self.file.join(sheet))
    }

    /// What it says, with commas between cells; `None` if that cannot be told.
    pub fn text(&self) -> Option<String> {
        let open = |copy: &Option<SpoolFile>| {
            copy.as_ref().map_or_else(|| Content::open(&self.file), |copy| Ok(copy.open()))
        };
        match (&self.content, self.sheet()) {
            (SkippedContent::Unknown, _) => None,
            (SkippedContent::Text(text), _) => Some(text.clone()),
            (SkippedContent::Workbook(copy), None) => comments::read(open(copy).ok()?).ok(),
            (SkippedContent::Workbook(copy), Some(name)) => {
                let mut book = Workbook::open_content(&|| open(copy)).ok()?;
                let sheet = book.sheets().iter().find(|sheet| sheet.name == name)?.clone();
                let Some(table) = book.spooled_table(&sheet).ok()? else {
                    return Some(String::new());
                };
                io::read_to_string(table.text.open()).ok()
            }
        }
    }

    /// Tells the user of it, without its content.
    pub fn describe(&self) -> Message {
        let sheet = self.sheet().unwrap_or_default().escape_debug().to_string();
        let what = match self.part {
            Part::File => phrase!("not read as data", "未作为数据读取"),
            Part::Sheet(_) => phrase!("skipped the sheet `{sheet}`", "已跳过工作表 `{sheet}`"),
            Part::HiddenSheet(_) => {
                phrase!("skipped the hidden sheet `{sheet}`", "已跳过隐藏的工作表 `{sheet}`")
            }
            Part::HiddenRows(rows) => {
                phrase!("skipped hidden rows: {rows}", "已跳过隐藏的行：{rows}")
            }
            Part::Comments => phrase!("skipped comments or text boxes", "已跳过批注或文本框"),
            Part::Title(row) => {
                phrase!("skipped line {row}, above the header", "已跳过表头上方的第 {row} 行")
            }
            Part::Remark(row) => {
                phrase!("skipped line {row}, a remark or total", "已跳过第 {row} 行的备注或合计")
            }
        };
        what.located(self.file.to_string_lossy().replace(char::is_control, "?"))
    }
}

impl std::fmt::Debug for Skipped {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Skipped").field("part", &self.part).finish_non_exhaustive()
    }
}
