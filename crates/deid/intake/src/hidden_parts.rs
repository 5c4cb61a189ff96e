//! The parts of a table's file that stay behind.

use medveil_words::{Words, counted, words};
use serde::Serialize;

use crate::name_list::list;

/// The parts of a table's file that stay behind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Hidden {
    /// The number of rows that a filter or a person has hidden.
    pub rows: u64,
    /// Hidden columns, by their letters.
    pub columns: Vec<String>,
    /// Hidden sheets, listed with the first table of the workbook.
    pub sheets: Vec<String>,
    /// The number of values outside the stated range.
    pub outside: u64,
    /// Whether a document has covered or invisible text that is left out. Only a scan looks for it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub text: bool,
    /// The places of the `columns` in the table.
    #[serde(skip)]
    pub(crate) positions: Vec<usize>,
}

impl Hidden {
    /// Whether nothing is hidden.
    pub fn is_empty(&self) -> bool {
        *self == Hidden::default()
    }

    /// One sentence for each part. They name no file, and so may enter a report.
    pub fn notes(&self) -> Vec<Words> {
        let count = self.rows;
        let outside = self.outside;
        let rows = counted(count, "row is", "rows are");
        let [columns, sheets] = [&self.columns, &self.sheets].map(|names| list(names, 12));
        let notes = [
            (count > 0).then(|| {
                words!(
                    "{rows} hidden or filtered out in the workbook, and left out",
                    "工作簿中有 {count} 行被隐藏或筛除，未纳入"
                )
            }),
            (!self.columns.is_empty()).then(|| {
                let Words { en, zh } = columns;
                words!(
                    "columns that are hidden in the workbook, and withheld unless they are \
                     keys: {en}",
                    "工作簿中隐藏的列（除键以外不予发布）：{zh}"
                )
            }),
            (!self.sheets.is_empty()).then(|| {
                let Words { en, zh } = sheets;
                words!(
                    "sheets that are hidden in the workbook, and not read: {en}",
                    "工作簿中隐藏的工作表（未读取）：{zh}"
                )
            }),
            self.text.then(text_note),
            (outside > 0).then(|| {
                words!(
                    "values outside the stated range, left out: {outside}",
                    "指定区域之外、未纳入的值：{outside}"
                )
            }),
        ];
        notes.into_iter().flatten().collect()
    }
}

/// What is said of a document's hidden text.
pub(crate) fn text_note() -> Words {
    words!("covered or invisible text is left out", "被遮盖或不可见的文字未纳入")
}
