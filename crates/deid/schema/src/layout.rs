//! What a person has stated about the way a table lies in its file.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;

use medveil_errors::{Message, message};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Statements that overrule detection. Whatever they leave open is detected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StatedLayout {
    /// Whether a sheet is a table. By default, hidden sheets and remarks are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sheet: Option<Inclusion>,
    /// The cells of the table, from its header on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub range: Option<CellRange>,
    /// A label of the WHATWG Encoding Standard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub encoding: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delimiter: Option<char>,
    /// The number of rows above the header.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub skip_rows: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header: Option<Header>,
    /// The rows that look like totals and remarks. By default they are skipped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub totals: Option<Inclusion>,
    /// Without an answer, hidden rows and columns stay behind, and the steward is told so.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hidden_rows: Option<Inclusion>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hidden_columns: Option<Inclusion>,
    /// The same for the covered or invisible text of one document.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hidden_text: Option<Inclusion>,
}

/// Whether a part of a file belongs to the data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Inclusion {
    Read,
    Skip,
}

/// The rows that name the columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Header {
    /// One row, whatever it looks like.
    Yes,
    No,
    /// The names of the lower row win.
    TwoRows,
}

/// Cells as a spreadsheet names them: `B3:F200`. `B3:F` and `B:F` go down to the last row, and
/// `3:200` has all columns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct CellRange {
    text: String,
    /// Counted from 0.
    pub rows: Range<u32>,
    pub columns: Range<u32>,
}

impl StatedLayout {
    /// The names of the settings, each with the values that it takes, or else with an example.
    pub const SETTINGS: [(&str, &[&str]); 10] = [
        ("header", &["yes", "no", "two-rows"]),
        ("skip-rows", &["2"]),
        ("range", &["A3:F"]),
        ("delimiter", &[";"]),
        ("encoding", &["gb18030"]),
        ("totals", &["read", "skip"]),
        ("sheet", &["read", "skip"]),
        ("hidden-rows", &["read", "skip"]),
        ("hidden-columns", &["read", "skip"]),
        ("hidden-text", &["read", "skip"]),
    ];

    /// The value that leaves a setting to detection.
    pub const AUTO: &str = "auto";

    pub fn is_empty(&self) -> bool {
        *self == StatedLayout::default()
    }

    /// The stated settings, with their values as [`with`](Self::with) takes them.
    pub fn settings(&self) -> Vec<(&'static str, String)> {
        let all = serde_json::to_value(self).expect("a layout has only strings and numbers");
        let text = |value: &Value| match value.as_str() {
            Some("\t") => "tab".to_owned(),
            Some(text) => text.to_owned(),
            None => value.to_string(),
        };
        let names = Self::SETTINGS.into_iter().map(|(name, _)| name);
        names.filter_map(|name| Some((name, text(all.get(name)?)))).collect()
    }

    /// This layout with one setting as a person has typed it.
    pub fn with(&self, setting: &str, value: &str) -> Result<StatedLayout, Message> {
        let Some((_, examples)) = Self::SETTINGS.iter().find(|(name, _)| *name == setting) else {
            let setting = setting.escape_debug().to_string();
            let all = Self::SETTINGS.map(|(name, _)| name);
            return Err(message!(
                "schema.layout",
                "unknown setting `{setting}`; the settings are name, {}",
                "未知的设置 `{setting}`；可选：name, {}",
                all.join(", ")
            ));
        };
        let mut all = serde_json::to_value(self).expect("a layout has only strings and numbers");
        all[setting] = match (setting, value) {
            (_, Self::AUTO) => Value::Null,
            ("delimiter", "tab" | "\\t") => "\t".into(),
            ("skip-rows", _) => value.parse::<u32>().map_or_else(|_| value.into(), Value::from),
            _ => value.into(),
        };
        StatedLayout::deserialize(all).map_err(|_| {
            message!(
                "schema.layout",
                "`{setting}` takes a value such as `{}`, or `auto`",
                "`{setting}` 的取值形如 `{}`，也可填 `auto`",
                examples.join("`, `")
            )
        })
    }

    /// The layout of a copy of the table that has one header and nothing but its records.
    #[must_use]
    pub fn of_copy(&self) -> StatedLayout {
        let header = (!self.is_empty()).then_some(Header::Yes);
        StatedLayout { header, totals: self.totals, ..StatedLayout::default() }
    }

    /// These statements, and those of `other` about the rest.
    #[must_use]
    pub fn or(&self, other: &StatedLayout) -> StatedLayout {
        StatedLayout {
            sheet: self.sheet.or(other.sheet),
            range: self.range.clone().or_else(|| other.range.clone()),
            encoding: self.encoding.clone().or_else(|| other.encoding.clone()),
            delimiter: self.delimiter.or(other.delimiter),
            skip_rows: self.skip_rows.or(other.skip_rows),
            header: self.header.or(other.header),
            totals: self.totals.or(other.totals),
            hidden_rows: self.hidden_rows.or(other.hidden_rows),
            hidden_columns: self.hidden_columns.or(other.hidden_columns),
            hidden_text: self.hidden_text.or(other.hidden_text),
        }
    }
}

impl FromStr for CellRange {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<CellRange, Self::Err> {
        const INVALID: &str = "expected cells such as `A3:F` or `A3:F200`";
        let text = text.trim().replace('$', "").replace('：', ":").to_ascii_uppercase();
        let (from, to) = text.split_once(':').ok_or(INVALID)?;
        let ((left, top), (right, bottom)) = corner(from).zip(corner(to)).ok_or(INVALID)?;
        let span = |first: Option<u32>, last: Option<u32>| {
            first.map_or(0, |first| first - 1)..last.unwrap_or(u32::MAX)
        };
        let rows = span(top, bottom);
        let columns = span(left, right);
        if rows.is_empty() || columns.is_empty() {
            return Err(INVALID);
        }
        Ok(CellRange { text, rows, columns })
    }
}

impl TryFrom<String> for CellRange {
    type Error = &'static str;

    fn try_from(text: String) -> Result<CellRange, Self::Error> {
        text.parse()
    }
}

impl From<CellRange> for String {
    fn from(range: CellRange) -> String {
        range.text
    }
}

impl fmt::Display for CellRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// The column and the row of `B3`, `B` or `3`, counted from 1.
fn corner(text: &str) -> Option<(Option<u32>, Option<u32>)> {
    let digits = text.trim_start_matches(|c: char| c.is_ascii_uppercase());
    let letters = &text[..text.len() - digits.len()];
    if text.is_empty() || letters.len() > 3 {
        return None;
    }
    let column = letters.bytes().fold(0, |column, letter| column * 26 + u32::from(letter - b'@'));
    let row = match digits {
        "" => None,
        _ => Some(digits.parse().ok().filter(|row| *row > 0)?),
    };
    Some(((column > 0).then_some(column), row))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Schema, Table};

    #[test]
    fn ranges_are_written_as_in_a_spreadsheet() {
        let cells = |text: &str| text.parse().ok().map(|it: CellRange| (it.rows, it.columns));
        assert_eq!(cells("b3:$AA$200"), Some((2..200, 1..27)));
        assert_eq!(cells("B3:F"), Some((2..u32::MAX, 1..6)));
        assert_eq!(cells("3:200"), Some((2..200, 0..u32::MAX)));
        for text in ["", "A1", "F:B", "A0:B", "A9:B3", ":B", "甲:乙", "AAAA:ZZZZ"] {
            assert_eq!(cells(text), None, "{text}");
        }
    }

    #[test]
    fn every_setting_is_typed_stored_and_withdrawn() {
        let mut layout = StatedLayout::default();
        for (setting, values) in StatedLayout::SETTINGS {
            layout = layout.with(setting, values[0]).unwrap();
        }
        let typed = StatedLayout::SETTINGS.map(|(setting, values)| (setting, values[0].into()));
        assert_eq!(layout.settings(), typed);
        assert_eq!(StatedLayout::default().or(&layout), layout);

        let (file, name) = ("a.csv".into(), Some("b".into()));
        let table = Table { file, name, layout: layout.clone(), ..Table::default() };
        let schema = Schema::new(vec![table]);
        assert_eq!(Schema::from_toml(&schema.to_toml()).unwrap(), schema);
        assert!(schema.described_tables().is_empty());

        for (setting, _) in StatedLayout::SETTINGS {
            layout = layout.with(setting, "auto").unwrap();
        }
        assert!(layout.is_empty());
    }

    #[test]
    fn a_wrong_statement_is_refused_with_the_right_ones() {
        let error = |setting, value| StatedLayout::default().with(setting, value).unwrap_err();
        assert!(error("header", "maybe").to_string().contains("two-rows"));
        assert!(error("skip-rows", "-1").to_string().contains("`2`"));
        assert!(error("colour", "red").to_string().contains("hidden-rows"));
    }
}
