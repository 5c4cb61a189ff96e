//! The bare text in the XML parts of Office and OpenDocument files.

use std::fs::File;
use std::io::{self, BufReader, Read as _};

use medveil_documents::{DocumentError, MAX_SIZE};
use zip::ZipArchive;

/// The elements that end a word: paragraphs, cells, breaks and comments.
const BREAKS: [&str; 10] = ["p", "h", "c", "si", "br", "tab", "s", "line-break", "text", "author"];

/// Where an Excel workbook keeps text that is in no cell.
const COMMENT_PARTS: [&str; 3] = ["xl/comments", "xl/threadedComments/", "xl/drawings/drawing"];

/// The text without its markup. Editors split a word wherever its formatting or history changes.
pub(super) fn text(xml: &str) -> String {
    let mut text = String::new();
    for (tag, content) in xml.split('<').filter_map(|piece| piece.split_once('>')) {
        let name = tag.trim_matches('/').split_whitespace().next().unwrap_or_default();
        let name = name.rsplit(':').next().unwrap_or(name);
        if BREAKS.contains(&name) {
            text.push('\n');
        }
        // These hold the position of a drawing, and the writer of a comment.
        if !matches!(name, "col" | "colOff" | "row" | "rowOff" | "author") {
            text.push_str(content);
        }
    }
    text
}

/// The comments and text boxes of an Excel workbook. Other files have none.
pub(crate) fn comments(workbook: File) -> io::Result<String> {
    let Ok(mut zip) = ZipArchive::new(BufReader::new(workbook)) else { return Ok(String::new()) };
    let mut xml = String::new();
    for at in 0..zip.len() {
        let name = zip.by_index_raw(at)?.name_raw().to_vec();
        if COMMENT_PARTS.iter().any(|start| name.starts_with(start.as_bytes())) {
            zip.by_index(at)?.take(MAX_SIZE as u64).read_to_string(&mut xml)?;
        }
        if xml.len() >= MAX_SIZE {
            return Err(DocumentError::TooLarge.into());
        }
    }
    Ok(text(&xml).trim().to_owned())
}
