//! The files of a view-only release, for a screen.

use std::io::{self, Read};

use medveil_protocol::build;
use medveil_protocol::care::ViewedFile;

/// The largest file that is shown.
const MAX_BYTES: u64 = 2 << 20;

/// Reads a file of a release. Returns `None` for those that only describe the release.
///
/// # Errors
/// The file cannot be read.
pub fn viewed_file(name: &str, content: &mut dyn Read) -> io::Result<Option<ViewedFile>> {
    let mut bytes = Vec::new();
    content.take(MAX_BYTES + 1).read_to_end(&mut bytes)?;
    if ["receipt.", "report.", "delivery.", "data-dictionary."]
        .iter()
        .any(|start| name.starts_with(start))
        && [".json", ".html", ".md"].iter().any(|end| name.ends_with(end))
    {
        return Ok(None);
    }
    let text = String::from_utf8(bytes).ok();
    let text = text.filter(|text| text.len() as u64 <= MAX_BYTES && !text.contains('\0'));
    Ok(Some(build!(ViewedFile { name: name.to_owned(), text })))
}
