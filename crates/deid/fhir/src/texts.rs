//! Prepares results, narratives and attachments for `clean-text`.

use std::borrow::Cow;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use medveil_deid_core::action::{Document, Effect};
use medveil_deid_core::detect::header_kind;
use medveil_deid_core::input;
use medveil_deid_core::kind::Kind;
use medveil_documents::cda::Cda;
use medveil_documents::{Container, Extracted, decode_markup};
use memchr::memmem;
use serde_json::Value;

use crate::node::Node;
use crate::screen::find_id;
use crate::splice::{Place, Refused, Splicer};
use crate::walk::{Entry, Fate};

/// The largest attachment that is read, in bytes of base64.
const MAX_ATTACHMENT: usize = 16 << 20;

impl<'a> Splicer<'a> {
    /// Cleans a value of the FHIR type `ty`. If it is replaced, the new text is `work.value`.
    pub(crate) fn clean(
        &mut self,
        at: &Place<'_>,
        ty: &str,
        text: &str,
    ) -> Result<Effect, Refused> {
        match ty {
            "base64Binary" => {
                let media_type = self.node(at.entry.parent).member_text("contentType");
                let (media_type, review) = (media_type.unwrap_or_default(), &mut self.work.review);
                let attachment = read_attachment(&media_type, text, review.reads_hidden);
                let has_hidden = attachment.as_ref().is_some_and(|body| body.has_hidden);
                review.counts.hidden_texts += u64::from(has_hidden);
                self.clean_extracted(at, attachment, Document::write)
            }
            "xhtml" => self.clean_extracted(at, read_html(text.as_bytes(), false), narrative),
            _ => self.clean_plain(at, text),
        }
    }

    /// Gives the attachment around cleaned `data` the media type of what it now holds.
    pub(crate) fn declare_plain_text(&mut self, data: &Entry) {
        let media_type = self.member_entry(data.parent, "contentType");
        if let Some(at) = media_type.filter(|at| self.tape.entries[*at].fate != Fate::Cut) {
            self.set_replacement(at, "\"text/plain; charset=utf-8\"");
        }
    }

    /// Whether a textual result answers a question for an identifier, such as "Emergency contact
    /// name". The text model would see the bare answer.
    pub(crate) fn answers_with_identifier(&self, result: &Entry) -> bool {
        let hidden = &self.work.review.hidden_kinds;
        let mut labels = Vec::new();
        for code in self.node(result.parent).children("code") {
            labels.extend(code.member_text("text"));
            let codings = code.children("coding").into_iter();
            labels.extend(codings.filter_map(|coding| coding.member_text("display")));
        }
        let entries = &self.tape.entries;
        if let Some(list) = entries.get(entries[result.parent as usize].parent as usize)
            && self.key(list) == "answer"
        {
            labels.extend(self.node(list.parent).member_text("text"));
        }
        labels.iter().any(|label| {
            header_kind(label).is_some_and(|kind| {
                hidden.contains(&kind) && (kind != Kind::Age || is_patients_age(label))
            })
        })
    }

    fn clean_extracted(
        &mut self,
        at: &Place<'_>,
        extracted: Option<Extracted>,
        write: fn(&str) -> String,
    ) -> Result<Effect, Refused> {
        let Some(Extracted { text, omitted, .. }) =
            extracted.filter(|found| !found.text.trim().is_empty())
        else {
            return Ok(Effect::Removed);
        };
        self.work.value = match self.clean_plain(at, &text)? {
            Effect::Kept => write(&text),
            Effect::Replaced => write(&self.work.value),
            effect => return Ok(effect),
        };
        self.work.review.counts.omitted_objects += omitted as u64;
        Ok(Effect::Replaced)
    }

    /// Replaces the id of the patient first, since it has no form that the text model knows.
    pub(crate) fn clean_plain(&mut self, at: &Place<'_>, text: &str) -> Result<Effect, Refused> {
        let (mut rest, mut without_id) = (text, String::new());
        if self.find_patient_id(at.entry.resource) {
            let id = &self.work.raw_subject;
            while let Some(start) = find_id(rest, id) {
                without_id.extend([&rest[..start], "[patient-id]"]);
                rest = &rest[start + id.len()..];
            }
        }
        if without_id.is_empty() {
            return self.transform(at, text);
        }
        without_id.push_str(rest);
        let effect = self.transform(at, &without_id)?;
        if effect != Effect::Kept {
            return Ok(effect);
        }
        self.work.value = without_id;
        Ok(Effect::Replaced)
    }

    /// The key of a member. It is empty, or the value itself, for an item of a list.
    pub(crate) fn key(&self, member: &Entry) -> Cow<'a, str> {
        Node { bytes: self.text.as_bytes(), at: member.start as usize }.text().unwrap_or_default()
    }

    pub(crate) fn node(&self, entry: u32) -> Node<'a> {
        Node { bytes: self.text.as_bytes(), at: self.tape.entries[entry as usize].value as usize }
    }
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

fn narrative(text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    format!("<div xmlns=\"http://www.w3.org/1999/xhtml\"><pre>{text}</pre></div>")
}

/// Gestational age and bone age are measurements.
fn is_patients_age(label: &str) -> bool {
    let label = label.to_lowercase();
    ["age", "patient", "current", "年龄", "患者"].iter().any(|word| label.starts_with(word))
}
