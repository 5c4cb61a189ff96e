//! Finds the format of a file, and refuses files that only look like data.

use std::path::Path;

use super::texts;
use crate::format::Format;
use crate::packing::Packing;
use crate::source::data_files::ends_in;
use crate::source_error::SourceError;

/// A file whose format is not known yet.
pub(crate) struct UnknownFile<'a> {
    /// Its place, for messages.
    pub(crate) path: &'a Path,
    /// Its name, without the extension of a compression.
    pub(crate) name: &'a Path,
    /// Its first bytes.
    pub(crate) head: &'a [u8],
}

impl UnknownFile<'_> {
    /// The format. With `registered`, only formats count that a consortium can register: a plain
    /// text is a table of one column there.
    pub(crate) fn format(&self, registered: bool) -> Result<Format, SourceError> {
        let (head, path) = (self.head, self.shown());
        let all = Format::ALL.iter().copied().filter(|it| !registered || it.access().is_some());
        let is_marked = |it: &Format| it.facts().mark.is_some_and(|mark| head.starts_with(mark));
        if let Some(format) = all.clone().find(is_marked) {
            return Ok(format);
        }
        if let Some(what) = like_workbook(head) {
            return Err(SourceError::Workbook { path, what });
        }
        if let Some(format) = like_document(head).filter(|it| *it != XML || !texts::is_note(self)) {
            return Err(SourceError::Later { path, format });
        }
        if head.starts_with(b"PK\x03\x04") || Packing::of_head(head) != Packing::Plain {
            return Err(SourceError::Compressed { path });
        }
        for format in all {
            if format.contract().recognises(self)? {
                return Ok(format);
            }
        }
        Err(SourceError::Later { path, format: "its format" })
    }

    pub(super) fn shown(&self) -> String {
        self.path.display().to_string()
    }

    pub(super) fn ends_in(&self, wanted: &[&str]) -> bool {
        ends_in(self.name, wanted)
    }

    /// The first bytes, without a byte-order mark and spaces before them.
    pub(super) fn text(&self) -> &[u8] {
        self.head.strip_prefix(b"\xef\xbb\xbf").unwrap_or(self.head).trim_ascii_start()
    }
}

/// Describes a file that is no workbook, although a spreadsheet program opens it. Hospital systems
/// name such files `.xls`.
fn like_workbook(head: &[u8]) -> Option<&'static str> {
    let text = head.strip_prefix(b"\xef\xbb\xbf").unwrap_or(head).trim_ascii_start();
    let begins = |wanted: &str| {
        text.get(..wanted.len()).is_some_and(|text| text.eq_ignore_ascii_case(wanted.as_bytes()))
    };
    if begins("<html") || begins("<!doctype") || begins("<table") || begins("<meta") {
        return Some("a web page that Excel opens as a workbook");
    }
    begins("<?xml").then_some("an XML file, such as Excel opens as a workbook")
}

const XML: &str = "an XML document";

/// Describes a document that would pass for a table without rows, because it has no line breaks.
fn like_document(head: &[u8]) -> Option<&'static str> {
    let text = head.strip_prefix(b"\xef\xbb\xbf").unwrap_or(head).trim_ascii_start();
    let has = |wanted: &[u8]| memchr::memmem::find(text, wanted).is_some();
    match text {
        [b'<', b'a'..=b'z' | b'A'..=b'Z' | b'!' | b'?', ..] if has(b"</") || has(b"/>") => {
            Some(XML)
        }
        [b'I', b'S', b'A', mark, ..]
            if !mark.is_ascii_alphanumeric() && has(&[b'S', b'T', *mark]) =>
        {
            Some("an X12 interchange")
        }
        [b'U', b'N', b'A' | b'B', mark, ..] if !mark.is_ascii_alphanumeric() && has(b"UNH") => {
            Some("an EDIFACT interchange")
        }
        _ => None,
    }
}
