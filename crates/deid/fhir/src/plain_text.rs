//! The words that `clean-text` reads in a narrative, an attachment or a string, and the form in
//! which they are released.

use std::borrow::Cow;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use medveil_deid_core::action::Document;
use medveil_deid_core::input;
use medveil_documents::cda::Cda;
use medveil_documents::{Container, Extracted, decode_markup};
use memchr::memmem;
use serde_json::Value;

use crate::node::Node;

/// How a value of a FHIR type holds its words.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wrapping {
    Attachment,
    Narrative,
}

impl Wrapping {
    /// `None` for a type whose values are their words.
    pub(crate) fn of_type(ty: &str) -> Option<Wrapping> {
        match ty {
            "base64Binary" => Some(Wrapping::Attachment),
            "xhtml" => Some(Wrapping::Narrative),
            _ => None,
        }
    }

    /// The words of a source value in the object `holder`; `None` if they cannot be read.
    pub(crate) fn extract(
        self,
        value: &str,
        holder: Node<'_>,
        reads_hidden: bool,
    ) -> Option<Extracted> {
        match self {
            Wrapping::Attachment => {
                let media_type = holder.member_text("contentType").unwrap_or_default();
                read_attachment(&media_type, value, reads_hidden)
            }
            Wrapping::Narrative => read_html(value.as_bytes(), false),
        }
    }

    /// The value that releases these words.
    pub(crate) fn wrap(self, text: &str) -> String {
        match self {
            Wrapping::Attachment => Document::write(text),
            Wrapping::Narrative => {
                let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
                [NARRATIVE_START, &text, NARRATIVE_END].concat()
            }
        }
    }

    /// The words of a value that is exactly what [`Wrapping::wrap`] writes. Any other value is
    /// returned as it is, so that nothing in it is overlooked.
    pub(crate) fn unwrapped(self, value: &str) -> Cow<'_, str> {
        let text = match self {
            Wrapping::Attachment => {
                STANDARD.decode(value).ok().and_then(|bytes| String::from_utf8(bytes).ok())
            }
            Wrapping::Narrative => value
                .strip_prefix(NARRATIVE_START)
                .and_then(|rest| rest.strip_suffix(NARRATIVE_END))
                .map(|text| text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&"))
                .filter(|text| self.wrap(text) == value),
        };
        text.map_or(Cow::Borrowed(value), Cow::Owned)
    }
}

/// The text with a tag for the id of its patient, which has no form that the text model knows.
pub(crate) fn without_id<'a>(text: &'a str, id: &str) -> Cow<'a, str> {
    let (mut rest, mut tagged) = (text, String::new());
    while let Some(start) = find_id(rest, id) {
        tagged.extend([&rest[..start], "[patient-id]"]);
        rest = &rest[start + id.len()..];
    }
    if tagged.is_empty() { Cow::Borrowed(text) } else { Cow::Owned(tagged + rest) }
}

/// The offset of a patient's id in a text, unless the id is so plain that it occurs by chance.
pub(crate) fn find_id(text: &str, id: &str) -> Option<usize> {
    if id.len() < SHORTEST_ID || !has_digit(id) && id.len() < 20 {
        return None;
    }
    let is_glue = |c: char| id.len() < 10 && c.is_ascii_digit();
    let mut places = text.match_indices(id).map(|(at, _)| at);
    places.find(|at| !text[..*at].ends_with(is_glue) && !text[at + id.len()..].starts_with(is_glue))
}

pub(crate) fn has_digit(text: &str) -> bool {
    text.bytes().any(|byte| byte.is_ascii_digit())
}

/// Whether an attachment in a record has covered or invisible text.
pub fn has_hidden_text(record: &[u8]) -> bool {
    let record = record.strip_prefix(b"\xef\xbb\xbf").unwrap_or(record);

    // Few records have attachments, so the others are not parsed.
    memmem::find(record, b"\"data\"").is_some()
        && serde_json::from_slice::<Value>(record).is_ok_and(|json| hides_text(&json))
}

fn hides_text(json: &Value) -> bool {
    match json {
        Value::Array(items) => items.iter().any(hides_text),
        Value::Object(members) => {
            let media_type = json["contentType"].as_str().unwrap_or_default();
            let body =
                json["data"].as_str().and_then(|data| read_attachment(media_type, data, true));
            body.is_some_and(|body| body.has_hidden) || members.values().any(hides_text)
        }
        _ => false,
    }
}

/// `None` for broken base64, images, and structured data other than CDA, in which names have no
/// context that the text model knows.
fn read_attachment(media_type: &str, encoded: &str, reads_hidden: bool) -> Option<Extracted> {
    if encoded.len() > MAX_ATTACHMENT {
        return None;
    }
    let compact: Vec<u8> = encoded.bytes().filter(|byte| !byte.is_ascii_whitespace()).collect();
    let bytes = STANDARD.decode(compact).ok()?;
    let media_type = media_type.split(';').next()?.trim().to_ascii_lowercase();
    let name = match &*media_type {
        "text/html" | "application/xhtml+xml" => "attachment.html",
        word if word.ends_with("wordprocessingml.document") => "attachment.docx",
        _ => "",
    };
    match Container::detect(name, &bytes[..bytes.len().min(64 << 10)]) {
        Some(Container::Html) => read_html(&bytes, reads_hidden),
        Some(Container::Cda) => read_cda(&bytes, reads_hidden),
        Some(container) => extract(container, &bytes, reads_hidden),
        None => {
            let text = input::decode(&bytes).ok()?;
            let start = text.trim_start();
            let is_prose = match &*media_type {
                "text/plain" | "text/markdown" => !start.starts_with("<?xml"),
                "" | "application/octet-stream" => !start.starts_with(['<', '{']),
                _ => false,
            };
            let is_binary = text.contains(|c: char| c.is_control() && !c.is_whitespace());
            (is_prose && !is_binary && !start.starts_with("MSH|")).then_some(Extracted {
                text,
                omitted: 0,
                has_hidden: false,
            })
        }
    }
}

fn read_cda(bytes: &[u8], reads_hidden: bool) -> Option<Extracted> {
    let xml = decode_markup(bytes, &|bytes: &[u8]| input::decode(bytes).ok()).ok()?;
    Some(Cda::parse(&xml).ok()?.reading_hidden(reads_hidden).to_cleaned_text())
}

fn read_html(bytes: &[u8], reads_hidden: bool) -> Option<Extracted> {
    let mut html = decode_markup(bytes, &|bytes: &[u8]| input::decode(bytes).ok()).ok()?;
    // Servers send the narrative blocks of CDA as HTML. Their words must not run together.
    for end in ["</item>", "</paragraph>"] {
        html = html.replace(end, "<br>");
    }
    extract(Container::Html, html.as_bytes(), reads_hidden)
}

fn extract(container: Container, bytes: &[u8], reads_hidden: bool) -> Option<Extracted> {
    container.extract_as(bytes, &|bytes: &[u8]| input::decode(bytes).ok(), reads_hidden).ok()
}

/// The media type of an attachment that is released as its cleaned words.
pub(crate) const PLAIN_MEDIA_TYPE: &str = "text/plain; charset=utf-8";

pub(crate) const SHORTEST_ID: usize = 5;

const NARRATIVE_START: &str = "<div xmlns=\"http://www.w3.org/1999/xhtml\"><pre>";
const NARRATIVE_END: &str = "</pre></div>";

/// The largest attachment that is read, in bytes of base64.
const MAX_ATTACHMENT: usize = 16 << 20;
