//! The fields that hold the medicine of a message, whose losses are counted.

use medveil_decisions::ContentKind;

use crate::model::Name;

/// What a field holds. `value_type` is OBX-2.
#[inline]
pub(super) fn content_kind(segment: &Name, field: usize, value_type: &[u8]) -> Option<ContentKind> {
    Some(match (field, segment) {
        (5, b"OBX") => match value_type {
            b"ED" | b"RP" => ContentKind::Attachment,
            b"TX" | b"FT" => ContentKind::Text,
            _ => ContentKind::Result,
        },
        (3, b"NTE") => ContentKind::Text,
        (1, b"RXO")
        | (2, b"RXC" | b"RXD" | b"RXE")
        | (3, b"AL1" | b"DG1" | b"IAM" | b"OBX" | b"PR1" | b"PRB")
        | (4, b"OBR" | b"RXG")
        | (5, b"RXA") => ContentKind::Concept,
        _ => return None,
    })
}
