//! The elements and attributes that the standards define, and the parts of an element.

use std::collections::HashSet;
use std::sync::LazyLock;

use roxmltree::Node;

use super::attachments::is_attachment;
use super::kinds::{XSI, data_type, name, parent};

/// What an element holds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    /// The text of a section.
    Narrative,
    /// Something that no kind, and so no rule, covers.
    Uncovered,
    Template,
    Reference,
    Identifier,
    Name,
    Attachment,
    /// Any of a code, a value and a text.
    Values,
}

impl Content {
    pub(super) fn of(node: Node<'_, '_>) -> Content {
        match (name(parent(node)), name(node)) {
            ("section", "text") => Content::Narrative,
            (_, "signatureText" | "religiousAffiliationCode") => Content::Uncovered,
            (_, "templateId" | "typeId") => Content::Template,
            (_, "reference") if filled(node, "value").is_some() => Content::Reference,
            _ if filled(node, "root").or(filled(node, "extension")).is_some() => {
                Content::Identifier
            }
            _ if is_name(node) => Content::Name,
            _ if is_attachment(node) => Content::Attachment,
            _ => Content::Values,
        }
    }
}

fn is_name(node: Node<'_, '_>) -> bool {
    name(node) == "name" && name(parent(node)) != "qualifier"
        || matches!(data_type(node), "PN" | "EN" | "ON" | "TN")
}

pub(super) fn filled<'a>(node: Node<'a, '_>, key: &str) -> Option<&'a str> {
    node.attribute(key).map(str::trim).filter(|value| !value.is_empty())
}

pub(super) fn content<'a>(text: Node<'a, '_>) -> &'a str {
    text.text().unwrap_or_default()
}

pub(super) fn own_text(node: Node<'_, '_>) -> String {
    node.children().filter(Node::is_text).map(content).collect()
}

/// Whether an element is a title before or after a name.
pub(super) fn is_title(node: Node<'_, '_>) -> bool {
    matches!(name(node), "prefix" | "suffix")
}

/// The prefix under which an element is written; `None` if no standard defines the element.
pub(super) fn prefix(node: Node<'_, '_>) -> Option<&'static str> {
    match node.tag_name().namespace() {
        _ if !ELEMENTS.contains(name(node)) => None,
        Some(V3 | "") | None => Some(""),
        Some(SDTC) => Some("sdtc:"),
        Some(_) => None,
    }
}

/// The `xsi:type` with the prefix under which it is written; `None` if it is no plain name.
pub(super) fn qualified_type(node: Node<'_, '_>) -> Option<String> {
    let written = node.attribute((XSI, "type")).filter(|_| is_keyword(data_type(node)))?;
    let space = node.lookup_namespace_uri(written.split_once(':').map(|(prefix, _)| prefix));
    let prefix = if space == Some(SDTC) { "sdtc:" } else { "" };
    Some(format!("{prefix}{}", data_type(node)))
}

pub(super) fn is_keyword(value: &str) -> bool {
    value.len() <= 40
        && value.matches(char::is_numeric).count() <= 4
        && value.chars().all(|c| c.is_ascii_alphanumeric() || " _-+/.%".contains(c))
}

pub(super) const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";
pub(super) const V3: &str = "urn:hl7-org:v3";
pub(super) const SDTC: &str = "urn:hl7-org:sdtc";

/// The elements of CDA, of HL7's SDTC extensions and of WS/T 500.
static ELEMENTS: LazyLock<HashSet<&str>> =
    LazyLock::new(|| include_str!("elements.txt").split_whitespace().collect());

/// Attributes whose values come from a short list, or describe the layout.
pub(super) static KEYWORDS: LazyLock<HashSet<&str>> = LazyLock::new(|| {
    "align alignment border cellpadding cellspacing classCode colspan contextConductionInd \
     contextControlCode currency denominator determinerCode distributionType frame inclusive \
     institutionSpecified inversionInd inverted isNotOrdered language listType mediaType moodCode \
     negationInd nullFlavor operator partType period probability qty qualifier revised rowspan \
     rules scope span styleCode typeCode unsorted use valign width"
        .split(' ')
        .collect()
});
