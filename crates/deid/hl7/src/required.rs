//! What stands in required fields whose values are removed, or would reveal a label.
//!
//! A receiver may reject a message that lacks such a field. None of the constants depends on the
//! value that it replaces.

use crate::model::Name;

/// The null flavour for a withheld value, with its coding system (HL7 table 0396).
pub(crate) const MASKED: [&[u8]; 3] = [b"MSK", b"masked", b"NULLFL"];

/// The explicit null, which a field of any type may hold.
pub(crate) const NULL: &str = "\"\"";

/// What a required date holds when it is removed.
pub(crate) const NO_DATE: &str = "19000101000000";

/// The class of a patient whose type of visit is hidden (HL7 table 0004).
pub(crate) const UNKNOWN_CLASS: &[u8] = b"U";

/// A part of MSH-9 or EVN-1 in a message whose type of visit is hidden. An admission or a
/// registration would tell it. Each becomes an update, which has the same segments.
pub(crate) fn neutral_trigger(part: &[u8]) -> &[u8] {
    if matches!(part, b"A01" | b"A04") { b"A08" } else { part }
}

/// The set id of an entry after so many omitted ones. A gap would show the omission.
pub(crate) fn renumbered(set_id: &str, omitted: usize) -> usize {
    set_id.parse().unwrap_or(0_usize).saturating_sub(omitted).max(1)
}

/// The field of DG1 and PR1 that names the code, or stands for it.
pub(crate) const DESCRIPTION: usize = 4;

/// The constant for a field that HL7 v2.5.1 requires; `None` for an optional field.
pub(crate) fn placeholder(segment: &Name, field: usize) -> Option<&'static str> {
    match (segment, field) {
        (b"AIS" | b"AL1" | b"GT1" | b"IAM" | b"OBX" | b"PR1", 3)
        | (b"DG1", 6)
        | (b"FT1", 7)
        | (b"IN1", 2 | 3)
        | (b"MRG" | b"RXR", 1)
        | (b"MSA" | b"PV1" | b"RXE", 2)
        | (b"MSH", 10)
        | (b"OBR" | b"RXG" | b"SPM", 4)
        | (b"PID", 3 | 5)
        | (b"PRB" | b"ROL" | b"RXC", 3 | 4)
        | (b"RXA", 5)
        | (b"RXD", 2 | 7)
        | (b"SCH", 6 | 16 | 20)
        | (b"SFT", 1..=4)
        | (b"TXA", 2 | 12) => Some(NULL),
        _ => detail_placeholder(segment, field),
    }
}

/// The same for the dates and details of an event, which the labels of visits can remove.
pub(crate) fn detail_placeholder(segment: &Name, field: usize) -> Option<&'static str> {
    match (segment, field) {
        (b"MSH", 7)
        | (b"EVN" | b"PRB", 2)
        | (b"FT1", 4)
        | (b"PR1", 5)
        | (b"RXA", 3 | 4)
        | (b"RXD", 3) => Some(NO_DATE),
        (b"FT1" | b"RXA", 6)
        | (b"PR1", 2 | 6)
        | (b"RXC", 2)
        | (b"RXD", 4)
        | (b"RXE", 3 | 5)
        | (b"RXG", 5 | 7)
        | (b"RXO", 2 | 4) => Some(NULL),
        _ => None,
    }
}
