//! Notices struck-out text in a workbook. It may mean "remove", "wrong" or "done".

use std::io::{Cursor, Read};

use medveil_errors::message;
use zip::ZipArchive;

use crate::sheet::model::SheetError;

type WorkbookParts<'a> = ZipArchive<Cursor<&'a [u8]>>;

/// Refuses an `.xlsx` or `.ods` file with such text.
pub(super) fn refuse(bytes: &[u8]) -> Result<(), SheetError> {
    if ZipArchive::new(Cursor::new(bytes)).is_ok_and(has_struck_text) {
        return Err(message!(
            "sheet.unread",
            "it has struck-out text, which is no answer; choose `Never leaves` or `Do not know` in \
             those rows, and remove the strikethrough",
            "文件中有带删除线的文字，无法作为回答；请在这些行选择“不发布”或“不清楚”，并去掉删除线"
        ));
    }
    Ok(())
}

fn has_struck_text(mut book: WorkbookParts<'_>) -> bool {
    let styles = book.by_name("xl/styles.xml").map(text).unwrap_or_default();
    let struck = struck_styles(&styles);
    (0..book.len()).any(|at| {
        let Ok(part) = book.by_index(at) else { return false };
        let has_cells = CELL_PARTS.iter().any(|it| part.name_raw().starts_with(it.as_bytes()));
        has_cells
            && text(part).split('<').any(|tag| {
                is_strike(tag)
                    || tag.starts_with("c ") && is_listed(&struck, attribute(tag, " s"))
                    || attribute(tag, ":text-line-through-style").is_some_and(|it| it != "none")
            })
    })
}

/// Whether each style of cells has a struck-out font. A workbook keeps styles that no cell uses.
fn struck_styles(styles: &str) -> Vec<bool> {
    let fonts = section(styles, "fonts").split("<font").skip(1);
    let fonts: Vec<bool> = fonts.map(|font| font.split('<').any(is_strike)).collect();
    let formats = section(styles, "cellXfs").split("<xf").skip(1);
    formats.map(|format| is_listed(&fonts, attribute(format, " fontId"))).collect()
}

fn is_listed(flags: &[bool], index: Option<&str>) -> bool {
    index.and_then(|index| flags.get(index.parse::<usize>().ok()?)) == Some(&true)
}

fn is_strike(tag: &str) -> bool {
    tag.starts_with("strike") && !matches!(attribute(tag, " val"), Some("0" | "false"))
}

fn section<'a>(xml: &'a str, name: &str) -> &'a str {
    let rest = xml.split_once(&format!("<{name}")).unwrap_or_default().1;
    rest.split_once(&format!("</{name}")).unwrap_or_default().0
}

fn attribute<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    let tag = tag.split('>').next()?;
    let mut values = tag.split(name).skip(1).filter_map(|rest| rest.strip_prefix("=\""));
    values.next()?.split('"').next()
}

/// The reader of cells has already refused a damaged file.
fn text(part: impl Read) -> String {
    std::io::read_to_string(part.take(MAX_BYTES)).unwrap_or_default()
}

const CELL_PARTS: [&str; 3] = ["xl/worksheets/", "xl/sharedStrings", "content.xml"];
const MAX_BYTES: u64 = 256 << 20;
