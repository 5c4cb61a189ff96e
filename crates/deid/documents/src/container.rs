//! Recognises a document and extracts its text.

use memchr::memmem;

use crate::draft::Draft;
use crate::{DocumentError, Fallback, MAX_SIZE, decode_markup, docx, html, json_lines, pdf, rtf};

/// A format that holds one note.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Container {
    /// Word, since 2007.
    Docx,
    /// Rich Text Format.
    Rtf,
    /// A web page.
    Html,
    Pdf,
    /// HL7 CDA Release 2, which [`Cda`](crate::cda::Cda) reads by structure.
    Cda,
}

/// The text of a document.
#[derive(Default)]
pub struct Extracted {
    /// Line feeds end paragraphs and rows, and tabs separate cells.
    pub text: String,
    /// The number of images, embedded objects, PDF form fields, struck-out or invisible passages
    /// and unknown symbols, which are not in the text.
    pub omitted: usize,
    /// Whether the document has covered or invisible text.
    pub has_hidden: bool,
}

impl Container {
    /// The container of a file with this name and these first bytes.
    pub fn detect(name: &str, head: &[u8]) -> Option<Container> {
        let extension = name.rsplit_once('.').map_or("", |(_, end)| end).to_ascii_lowercase();
        if head.starts_with(b"PK\x03\x04") {
            let is_word = memmem::find(head, b"word/document.xml").is_some();
            return (matches!(&*extension, "docx" | "docm") || is_word && extension != "zip")
                .then_some(Container::Docx);
        }
        let (text, ..) = encoding_rs::UTF_8.decode(head);
        let text = text.trim_start();
        let is_markup = text.starts_with('<');
        match &*extension {
            _ if text.starts_with("%PDF-") => Some(Container::Pdf),
            _ if text.starts_with(rtf::MARK) => Some(Container::Rtf),
            _ if is_markup && has_cda_root(text) => Some(Container::Cda),
            "html" | "htm" | "xhtml" => Some(Container::Html),
            // Hospital systems export web pages under Word's extension.
            "doc" if is_markup && text.to_ascii_lowercase().contains("<html") => {
                Some(Container::Html)
            }
            "docx" | "docm" | "doc" => Some(Container::Docx),
            "pdf" => Some(Container::Pdf),
            "rtf" => Some(Container::Rtf),
            _ => None,
        }
    }

    /// The text that a reader of a document sees.
    ///
    /// # Errors
    /// The document cannot be read completely, or is CDA.
    pub fn extract(self, bytes: &[u8], fallback: Fallback<'_>) -> Result<Extracted, DocumentError> {
        self.extract_as(bytes, fallback, false)
    }

    /// As [`extract`](Self::extract), with covered and invisible text if `reads_hidden`.
    ///
    /// # Errors
    /// The same.
    pub fn extract_as(
        self,
        bytes: &[u8],
        fallback: Fallback<'_>,
        reads_hidden: bool,
    ) -> Result<Extracted, DocumentError> {
        if bytes.len() > MAX_SIZE {
            return Err(DocumentError::TooLarge);
        }
        let out = Draft::new(reads_hidden);
        let draft = match self {
            Container::Docx => docx::extract(bytes, out)?,
            Container::Rtf => rtf::extract(bytes, out)?,
            Container::Html => html::extract(&decode_markup(bytes, fallback)?, out),
            Container::Pdf => pdf::extract(bytes, out)?,
            Container::Cda => return Err(DocumentError::Unsupported("CDA as plain text")),
        };
        Ok(draft.finish())
    }
}

/// The text of a value whose markup would hide names: RTF, or HTML or JSON with escaped letters.
/// `None` for any other value, including the XHTML of FHIR, which must stay XHTML.
pub fn embedded_text(value: &str) -> Option<Result<String, DocumentError>> {
    memchr::memchr2(b'\\', b'&', value.as_bytes())?;
    let draft = if value.contains(rtf::MARK) {
        rtf::extract(value.as_bytes(), Draft::default())
    } else if html::hides_letters(value) {
        Ok(html::extract(value, Draft::default()))
    } else {
        return json_lines::unescape(value).map(Ok);
    };
    Some(draft.map(|draft| draft.finish().text.trim_end().to_owned()))
}

fn has_cda_root(text: &str) -> bool {
    use quick_xml::events::Event;
    let mut reader = quick_xml::Reader::from_str(text);
    loop {
        match reader.read_event() {
            Ok(Event::Start(tag)) => return tag.local_name().as_ref() == "ClinicalDocument",
            Ok(Event::Eof) | Err(_) => return false,
            Ok(_) => {}
        }
    }
}
