//! Identifier detection: re-exports [`medveil_detect`], and adds [`draft_plan`], which turns
//! findings into a plan.

mod draft;

pub use draft::{draft_extract_plan, draft_plan};
pub use medveil_detect::*;
pub use medveil_notes::without_age_thresholds;

/// Gives a finding the kind that the schema has settled. The detector's kind becomes the first
/// alternative.
pub fn revise(finding: &mut ColumnFinding, kind: Option<crate::kind::Kind>) {
    /// The points of a kind whose form nearly all values have.
    const BY_VALUES: u8 = 55;
    if finding.kind != kind {
        finding.alternatives.retain(|(other, _)| Some(*other) != kind);
        finding.alternatives.splice(..0, finding.kind.map(|old| (old, finding.confidence)));
        finding.evidence.clear();
        (finding.kind, finding.confidence) = (kind, kind.map_or(0, |_| BY_VALUES));
    }
}
