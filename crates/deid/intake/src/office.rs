//! The bare text in the XML parts of Office and OpenDocument files.

/// The elements that end a word: paragraphs, cells, breaks and comments.
const BREAKS: [&str; 10] = ["p", "h", "c", "si", "br", "tab", "s", "line-break", "text", "author"];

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
