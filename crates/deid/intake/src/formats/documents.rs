//! Notes in containers. DOCX, RTF, HTML and PDF are released as text, CDA as CDA, and JSON lines as
//! a table.

use std::io::{self, BufReader, Read};
use std::path::Path;

use medveil_deid_core::csv::encoding::{Encoding, note_text};
use medveil_deid_core::job::Job;
use medveil_documents::cda::Cda;
use medveil_documents::{Container, DocumentError, Extracted, MAX_SIZE, decode_markup, json_lines};
use medveil_report::Warning;
use medveil_scratch::{Content, Spool};
use medveil_words::Words;

use super::resources;
use crate::format::Format;
use crate::source::data_files::ends_in;
use crate::source::data_files::stem;
use crate::source::{Source, Sources, bare};
use crate::source_error::SourceError;
use crate::spool::SpoolFile;

/// The usual extensions of documents.
pub(crate) const EXTENSIONS: &[&str] =
    &["doc", "docm", "docx", "htm", "html", "pdf", "rtf", "xhtml", "xml"];

/// A document that was read.
pub struct OpenDocument {
    pub bytes: Vec<u8>,
    /// Its text; for CDA, its XML.
    pub text: String,
    pub omitted: usize,
    pub has_hidden: bool,
}

pub fn open(source: &Source, container: Container, job: &Job<'_>) -> io::Result<OpenDocument> {
    if source.size > MAX_SIZE as u64 {
        return Err(DocumentError::TooLarge.into());
    }
    let mut bytes = Vec::new();
    source.content()?.take(MAX_SIZE as u64 + 1).read_to_end(&mut bytes)?;
    let Extracted { text, omitted, has_hidden } =
        extract(source, container, &bytes, job.hints.encoding)?;
    Ok(OpenDocument { bytes, text, omitted, has_hidden })
}

/// The text in the bytes of a document; for CDA, its XML.
pub fn extract(
    source: &Source,
    container: Container,
    bytes: &[u8],
    encoding: Option<Encoding>,
) -> Result<Extracted, DocumentError> {
    let fallback = &|bytes: &[u8]| note_text(bytes, encoding).ok();
    if container == Container::Cda {
        return Ok(Extracted { text: decode_markup(bytes, fallback)?, ..Extracted::default() });
    }
    container.extract_as(bytes, fallback, source.reads_hidden_text())
}

/// Whether a source is a document with covered or invisible text, which may be all that it has, or
/// has such an attachment.
pub(crate) fn has_hidden_text(source: &Source) -> bool {
    let Some(container) = source.container else {
        return is_fhir(source) && resources::has_hidden_text(source);
    };
    let mut bytes = Vec::new();
    let read = source
        .content()
        .and_then(|content| content.take(MAX_SIZE as u64 + 1).read_to_end(&mut bytes));

    // A document that cannot be read is reported as a loss.
    let fallback = |bytes: &[u8]| note_text(bytes, None).ok();
    if read.is_err() {
        false
    } else if container == Container::Cda {
        let xml = decode_markup(&bytes, &fallback).unwrap_or_default();
        Cda::parse(&xml).is_ok_and(|document| document.has_hidden_text())
    } else {
        container.extract_as(&bytes, &fallback, true).is_ok_and(|extracted| extracted.has_hidden)
    }
}

/// Whether a source is of a format that can hide text.
pub(crate) fn may_hide_text(source: &Source) -> bool {
    source.container.is_some() || is_fhir(source)
}

fn is_fhir(source: &Source) -> bool {
    matches!(source.format, Format::FhirNdjson | Format::FhirJson)
}

/// The extension of a source in the release.
pub fn extension(source: &Source) -> &'static str {
    match source.container {
        Some(Container::Cda) => "xml",
        _ => source.format.facts().endings.first().copied().unwrap_or_default(),
    }
}

/// Appends that extension to the names of documents: `letter.pdf.txt`.
pub fn rename(sources: &mut Sources) -> Result<(), SourceError> {
    for source in sources.files.iter_mut().filter(|source| source.container.is_some()) {
        let (name, extension) = (bare(&source.name), extension(source));
        if !ends_in(Path::new(name), &[extension]) {
            source.rename(format!("{name}.{extension}{}", source.packing.suffix()));
        }
    }
    sources.sort()
}

/// JSON lines as a table.
pub(crate) fn table(path: &Path, name: &str, lines: Content) -> io::Result<Source> {
    let mut text = Spool::temporary();
    json_lines::write_csv(BufReader::new(lines), &mut text)?;
    let text = text.finish()?;
    let (name, size) = (format!("{}.csv", stem(name)), text.size()?);
    Ok(Source {
        text: Some(SpoolFile::new(text)),
        encoding: Some(Encoding::Utf8),
        is_converted: true,
        ..Source::new(path.to_owned(), name, Format::Csv, size)
    })
}

/// The warning that a document had more than its release.
pub fn omission(count: usize) -> Option<Warning> {
    let words = Words {
        en: format!(
            "images, attachments, form fields, struck-out or invisible passages, or unknown \
             symbols or elements that were left out: {count}"
        ),
        zh: format!("{count} 处图像、附件、表单域、划去或不可见的文字、未知符号或未知元素未予发布"),
    };
    (count > 0).then_some(Warning { code: "content-omitted", words })
}
