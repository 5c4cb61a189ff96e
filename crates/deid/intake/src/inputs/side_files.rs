//! Distinguishes data from the sidecar files of systems and export tools.

use std::path::Path;

use medveil_documents::{Container, json_lines};
use medveil_scratch::stored_path;
use serde_json::Value;

use super::entry::InputFile;
use super::{sheets, statistical};
use crate::format::Format;
use crate::formats::recognise::UnknownFile;
use crate::formats::texts;
use crate::source::bare;
use crate::source::data_files::HEAD;

/// Extensions of documents, programs, settings and copies. Their lines may look like a table.
const NO_DATA: &[&str] = &[
    "bak", "bat", "cfg", "conf", "crc", "css", "do", "docx", "htm", "html", "inf", "ini", "ipynb",
    "jar", "js", "key", "log", "md", "md5", "old", "orig", "pdf", "pptx", "py", "r", "rmd", "rst",
    "rtf", "sas", "sh", "sha256", "sps", "sql", "swp", "tmp", "toml", "withheld", "xml", "yaml",
    "yml",
];

/// Whether a file begins like the attributes that macOS stores as `._NAME`.
pub(super) fn is_apple_double(head: &[u8]) -> bool {
    head.starts_with(b"\0\x05\x16\x07")
}

/// Whether the first bytes are all of a file, and say nothing.
pub(super) fn is_blank(head: &[u8]) -> bool {
    let text = head.strip_prefix(b"\xef\xbb\xbf").unwrap_or(head);
    text.trim_ascii().is_empty() && head.len() < HEAD
}

/// Whether a file is empty, or is JSON without a FHIR resource: a log, a manifest or settings.
pub(super) fn by_content(entry: &InputFile) -> bool {
    let Ok(head) = entry.unpacked_head() else { return false };
    let text = head.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&head).trim_ascii();
    if !matches!(text.first(), Some(b'{' | b'[')) {
        return is_blank(&head);
    }
    let is_resource = |value: &Value| value.get("resourceType").is_some();
    let mut has_values = false;
    for value in serde_json::Deserializer::from_slice(text).into_iter::<Value>() {
        match value {
            Ok(value) if is_resource(&value) || is_resource(&value[0]) => return false,
            Ok(_) => has_values = true,
            Err(error) => return has_values && error.is_eof() && head.len() == HEAD,
        }
    }
    has_values
}

/// Whether a file is a document, or JSON lines with notes. Our own reports are neither.
fn has_notes(entry: &InputFile) -> bool {
    let (name, head) = (bare(&entry.name), entry.unpacked_head().unwrap_or_default());
    let is_report = name.ends_with(".steward.html")
        || entry.path.ends_with("report.html")
            && stored_path(&entry.path.with_file_name("receipt.json")).exists();
    !is_report
        && !head.is_empty()
        && !entry.ends_in(&["bak", "old", "orig", "tmp"])
        && Container::detect(name, &head).is_some()
        || entry.ends_in(&["jsonl", "ndjson"]) && json_lines::has_notes(&head)
}

/// Whether a file without a data extension shows data. Prose does not count, since a note cannot be
/// told from a licence or a manual.
pub(super) fn shows_data(entry: &InputFile, head: &[u8]) -> bool {
    let is_hidden = entry.name.split('/').any(|part| part.starts_with(['.', '_']));
    if is_hidden || entry.name.ends_with('~') {
        return false;
    }
    if has_notes(entry) {
        return true;
    }
    if entry.ends_in(NO_DATA) {
        return false;
    }
    if medveil_dicom::is_image(head) || head.starts_with(b"PK") && sheets::is_workbook(head) {
        return true;
    }
    let Ok(head) = entry.unpacked_head() else { return false };
    if statistical::StatisticsPackage::detect(&head).is_some() {
        return true;
    }
    match (UnknownFile { path: &entry.path, name: Path::new(""), head: &head }).format(false) {
        Ok(Format::Csv) => texts::is_delimited(&head),
        Ok(Format::FhirJson | Format::FhirNdjson) => {
            memchr::memmem::find(&head, b"\"resourceType\"").is_some() && !by_content(entry)
        }
        other => other.is_ok(),
    }
}
