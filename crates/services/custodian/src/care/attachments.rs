//! The text of attachments and narratives. Only text can be masked, so nothing else leaves.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use medveil_deid_core::input::decode;
use medveil_documents::{Container, Extracted};

/// The text of data in base64; `None` for an image, a scan, or a format that cannot be read.
pub(super) fn text(media_type: &str, data: &str) -> Option<Extracted> {
    let digits = data.replace(|letter: char| letter.is_whitespace() || letter == '=', "");
    let (bytes, media_type) = (STANDARD_NO_PAD.decode(digits).ok()?, media_type.to_lowercase());
    let name = if media_type.contains("html") { "note.html" } else { "note" };
    let extracted = match Container::detect(name, &bytes) {
        Some(container) => container.extract(&bytes, &|bytes| decode(bytes).ok()).ok()?,
        // Markup could spell a name in a way that the masks do not see.
        None if media_type.starts_with("text") && !media_type.contains("xml") => {
            Extracted { text: decode(&bytes).ok()?, ..Extracted::default() }
        }
        None => return None,
    };
    Some(extracted).filter(|extracted| !extracted.text.trim().is_empty())
}

/// The text of a narrative's XHTML.
pub(super) fn narrative_text(div: &str) -> Option<String> {
    Some(Container::Html.extract(div.as_bytes(), &|_| None).ok()?.text)
}
