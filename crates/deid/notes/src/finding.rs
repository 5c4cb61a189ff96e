//! The layers' findings, and the merging of overlaps.

use medveil_identifiers::kind::Kind;
use serde::Serialize;

use crate::Reason;

/// The method that found an identifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Layer {
    /// It stands in the patient's record, or in the list of the staff.
    Record,
    /// It has the form of an identifier, with its check digit or the words before it.
    Pattern,
    /// The model takes it for one, by what stands around it.
    Model,
}

impl Layer {
    /// Every layer, in their order.
    pub const ALL: [Layer; 3] = [Layer::Record, Layer::Pattern, Layer::Model];

    /// Its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Layer::Record => "record",
            Layer::Pattern => "pattern",
            Layer::Model => "model",
        }
    }
}

/// A piece of a text that identifies somebody.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The kind of identifier.
    pub kind: Kind,
    /// Its first byte.
    pub start: usize,
    /// The byte behind its last one. Both lie on character boundaries.
    pub end: usize,
    /// Why it was found.
    pub reason: Reason,
}

impl Finding {
    /// The layer that found it.
    pub fn layer(&self) -> Layer {
        self.reason.layer()
    }
}

/// Whether one of some findings, which are in order and apart, has to do with a range of bytes.
pub(crate) fn touches(found: &[Finding], start: usize, end: usize) -> bool {
    let at = found.partition_point(|found| found.end <= start);
    found.get(at).is_some_and(|found| found.start < end)
}

/// The findings in order, each place in one of them: what overlaps is removed as a whole, as what
/// the longer one is.
pub(crate) fn merged(mut found: Vec<Finding>) -> Vec<Finding> {
    if found.is_sorted_by(|a, b| a.start < b.start && a.end <= b.start) {
        return found;
    }
    found.sort_by_key(|finding| (finding.start, std::cmp::Reverse(finding.end), finding.layer()));
    found.dedup_by(|finding, last| {
        if finding.start >= last.end {
            return false;
        }
        let longer = finding.end - finding.start > last.end - last.start;
        let same = (finding.start, finding.end) == (last.start, last.end)
            && finding.layer() < last.layer();
        if longer || same {
            (last.kind, last.reason) = (finding.kind, finding.reason);
        }
        last.end = last.end.max(finding.end);
        true
    });
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_overlaps_is_removed_as_one_piece() {
        let finding = |start, end, kind, reason| Finding { start, end, kind, reason };
        let merged = merged(vec![
            finding(4, 9, Kind::Phone, Reason::Form),
            finding(0, 6, Kind::Address, Reason::Repeated),
            finding(9, 12, Kind::PersonName, Reason::Repeated),
            finding(9, 12, Kind::PersonName, Reason::Known),
        ]);
        assert_eq!(
            merged,
            [
                finding(0, 9, Kind::Address, Reason::Repeated),
                finding(9, 12, Kind::PersonName, Reason::Known)
            ]
        );
    }
}
