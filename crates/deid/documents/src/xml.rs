//! Encodings, limits and escapes of markup.

use std::collections::BTreeSet;

use encoding_rs::Encoding;
use quick_xml::events::Event;
use roxmltree::{Document, Node};

use crate::error::{DocumentError, MAX_DEPTH, MAX_SIZE};

/// Decodes bytes that are neither Unicode nor in an encoding that they declare.
pub type Fallback<'a> = &'a dyn Fn(&[u8]) -> Option<String>;

/// Decodes XML or HTML. Valid UTF-8 overrules a declaration, which conversions often leave stale.
///
/// # Errors
/// No encoding fits.
pub fn decode_markup(bytes: &[u8], fallback: Fallback<'_>) -> Result<String, DocumentError> {
    let decode = |encoding: &'static Encoding| {
        let (text, _, has_errors) = encoding.decode(bytes);
        (!has_errors && !text.contains('\0')).then(|| text.into_owned())
    };
    decode(encoding_rs::UTF_8)
        .or_else(|| decode(declared_encoding(bytes)?))
        .or_else(|| fallback(bytes))
        .ok_or(DocumentError::Encoding)
}

fn declared_encoding(bytes: &[u8]) -> Option<&'static Encoding> {
    let head = String::from_utf8_lossy(&bytes[..bytes.len().min(4096)]).to_ascii_lowercase();
    let (_, rest) = head.split_once("encoding=").or_else(|| head.split_once("charset="))?;
    let label = rest.split(['"', '\'', ' ', ';', '>', '/']).find(|part| !part.is_empty())?;
    Encoding::for_label(label.as_bytes()).map(Encoding::output_encoding)
}

/// Parses XML. The tree parser recurses, so a streaming pass checks the limits first.
pub(crate) fn parse(text: &str) -> Result<Document<'_>, DocumentError> {
    if text.len() > MAX_SIZE {
        return Err(DocumentError::TooLarge);
    }
    let text = text.trim_start();
    let invalid = |line| DocumentError::Syntax { format: "XML", line };
    let (mut reader, mut depth) = (quick_xml::Reader::from_str(text), 0_usize);
    let mut prefixes = BTreeSet::new();
    for _ in 0..MAX_NODES {
        let event = reader.read_event().map_err(|_| {
            let before = text.bytes().take(reader.error_position() as usize);
            invalid(before.filter(|byte| *byte == b'\n').count() + 1)
        })?;
        if let Event::Start(tag) | Event::Empty(tag) = &event {
            for (count, attribute) in tag.attributes().with_checks(false).flatten().enumerate() {
                if attribute.key.as_namespace_binding().is_some() {
                    prefixes.insert(attribute.key.0.to_owned());
                }
                if count == MAX_ATTRIBUTES || prefixes.len() > MAX_ATTRIBUTES {
                    let what = "namespace prefixes, or attributes in an element";
                    return Err(DocumentError::TooMany(MAX_ATTRIBUTES, what));
                }
            }
        }
        match event {
            Event::DocType(_) => {
                return Err(DocumentError::Unsupported("XML with a DTD or entity declarations"));
            }
            Event::Start(_) if depth == MAX_DEPTH => return Err(DocumentError::TOO_DEEP),
            Event::Start(_) => depth += 1,
            Event::End(_) => depth = depth.saturating_sub(1),
            Event::Eof if depth > 0 => return Err(DocumentError::Damaged("XML")),
            Event::Eof => {
                let parsed = Document::parse(text);
                return parsed.map_err(|error| invalid(error.pos().row as usize));
            }
            _ => {}
        }
    }
    Err(DocumentError::TooMany(MAX_NODES, "XML tags and texts"))
}

/// The first child with this local name.
pub(crate) fn child<'a, 'x>(node: Node<'a, 'x>, name: &str) -> Option<Node<'a, 'x>> {
    node.children().find(|child| child.tag_name().name() == name)
}

/// Appends text that is safe in an element or between double quotes.
pub(crate) fn escape(text: &str, out: &mut String) {
    for c in text.chars() {
        match c {
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '&' => out.push_str("&amp;"),
            '"' => out.push_str("&quot;"),
            '\t' | '\n' | '\r' => out.push(c),
            '\0'..' ' | '\u{fffe}' | '\u{ffff}' => out.push(' '),
            _ => out.push(c),
        }
    }
}

const MAX_NODES: usize = 4_000_000;
const MAX_ATTRIBUTES: usize = 128;
