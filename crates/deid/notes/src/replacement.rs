//! What cleaning has put into a text, piece by piece.

use std::ops::Range;

use medveil_identifiers::kind::Kind;

use crate::Finding;

/// The changes to one text.
#[derive(Default)]
pub struct Cleaned {
    pub found: Vec<Finding>,
    /// One for each finding.
    pub replacements: Vec<Replacement>,
    /// The weekdays and time zones that were then changed, by their places in the result.
    pub stamps: Vec<Replacement>,
}

/// A piece of a text, and what stands in its place.
pub struct Replacement {
    pub piece: Range<usize>,
    /// `None` for a weekday or a time zone.
    pub kind: Option<Kind>,
    pub stand_in: String,
}

/// Appends a text with its replacements, which are in order and apart.
pub fn write_replaced(text: &str, replacements: &[Replacement], out: &mut String) {
    let mut at = 0;
    for Replacement { piece, stand_in, .. } in replacements {
        out.extend([&text[at..piece.start], stand_in]);
        at = piece.end;
    }
    out.push_str(&text[at..]);
}

/// Appends the line breaks and tabs of a piece to its stand-in, unless that has its own. So lines
/// and cells stay apart, even if an identifier spans several.
pub fn keep_layout(piece: &str, stand_in: &mut String) {
    const LAYOUT: [char; 3] = ['\r', '\n', '\t'];
    if piece.bytes().any(|byte| byte < b' ') && !stand_in.contains(LAYOUT) {
        stand_in.extend(piece.matches(LAYOUT));
    }
}
