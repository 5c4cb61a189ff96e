//! The text of documents that are embedded in CDA.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::read::{DeflateDecoder, GzDecoder, ZlibDecoder};
use roxmltree::Node;

use super::schema::{filled, own_text};
use crate::error::Budget;
use crate::{Container, Extracted, MAX_SIZE, decode_markup};

pub(super) fn is_attachment(node: Node<'_, '_>) -> bool {
    (is_base64(node) || media_type(node) != PLAIN) && !own_text(node).trim().is_empty()
}

/// `None` if the attachment is no text, is damaged, or exceeds the budget of its document.
pub(super) fn read(
    node: Node<'_, '_>,
    budget: &mut Budget,
    reads_hidden: bool,
) -> Option<Extracted> {
    let mut bytes = own_text(node).into_bytes();
    if is_base64(node) {
        bytes.retain(|byte| !byte.is_ascii_whitespace());
        bytes = STANDARD.decode(bytes).ok()?;
        if let Some(method) = node.attribute("compression") {
            bytes = unpack(method, &bytes, budget)?;
        }
    }
    let Some(container) = Container::detect(&media_type(node).replace('/', "."), &bytes) else {
        let text = decode_markup(&bytes, &|_| None).ok().filter(|_| media_type(node) == PLAIN)?;
        return Some(Extracted { text, ..Extracted::default() });
    };
    if matches!(container, Container::Pdf | Container::Docx) {
        budget.spend(MAX_SIZE / MAX_PACKED).ok()?;
    }
    let extracted = container.extract_as(&bytes, &|_| None, reads_hidden).ok()?;
    budget.spend(extracted.text.len()).ok()?;
    Some(extracted)
}

/// Whether an attachment of the document has covered or invisible text.
pub(super) fn have_hidden_text(root: Node<'_, '_>) -> bool {
    let mut budget = Budget::new("CDA");
    let mut nodes = root.descendants().filter(|node| is_attachment(*node));
    nodes.any(|node| read(node, &mut budget, true).is_some_and(|body| body.has_hidden))
}

/// `method` is a code of HL7's `CompressionAlgorithm`.
fn unpack(method: &str, bytes: &[u8], budget: &mut Budget) -> Option<Vec<u8>> {
    // Charged first, because a failed attempt may have unpacked as much as the whole budget.
    budget.spend(MAX_SIZE / MAX_PACKED).ok()?;
    match method {
        "DF" => budget.read(DeflateDecoder::new(bytes)).ok(),
        "GZ" => budget.read(GzDecoder::new(bytes)).ok(),
        "ZL" => budget.read(ZlibDecoder::new(bytes)).ok(),
        _ => None,
    }
}

fn is_base64(node: Node<'_, '_>) -> bool {
    node.attribute("representation") == Some("B64")
}

fn media_type<'a>(node: Node<'a, '_>) -> &'a str {
    filled(node, "mediaType").unwrap_or(PLAIN)
}

const PLAIN: &str = "text/plain";
/// The most attachments of one document that are unpacked.
const MAX_PACKED: usize = 32;
