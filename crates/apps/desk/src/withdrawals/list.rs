//! The lines that wait for a delivery, as in the file of `--withdrawn`.

use std::sync::Arc;

use crate::{Desk, draft::Draft, work::Work};

/// The lines as the library numbers them.
pub(super) fn lines(list: &str) -> impl Iterator<Item = &str> {
    list.lines().flat_map(|line| line.split('\r'))
}

/// Puts the lines of `typed` in the place of the line `old`, or else at the end.
pub(super) fn replace(list: &str, old: Option<&str>, typed: &str) -> String {
    let mut kept: Vec<&str> = lines(list).collect();
    let place = kept.iter().position(|line| Some(*line) == old).unwrap_or(kept.len());
    kept.retain(|line| Some(*line) != old);
    let new = lines(typed).map(str::trim).filter(|line| !line.is_empty());
    let new: Vec<&str> = new.filter(|line| !kept.contains(line)).collect();
    kept.splice(place..place, new);
    kept.join("\n")
}

impl Work {
    /// Edits the latest list, whatever a page has shown, so that no tab undoes another's lines.
    pub(crate) fn edit_withdrawals(&self, old: Option<&str>, typed: &str) {
        self.edit(None, true, |draft| draft.withdrawn = replace(&draft.withdrawn, old, typed));
    }

    /// Its list, unless that is empty or its release has recorded it.
    pub(crate) fn unrecorded_withdrawals(&self) -> Option<String> {
        let state = self.state();
        let is_recorded = state.run.as_ref().is_some_and(|run| run.is_delivered());
        Some(state.draft().withdrawn.clone()).filter(|list| !list.is_empty() && !is_recorded)
    }
}

impl Desk {
    /// The works with unrecorded withdrawals from this draft's study.
    pub(crate) fn works_with_withdrawals(&self, study: &Draft) -> Vec<Arc<Work>> {
        let mut works: Vec<_> = self.works(|works| works.values().cloned().collect());
        works.retain(|work| {
            let draft = work.draft().1;
            (&draft.key, draft.study()) == (&study.key, study.study())
                && work.unrecorded_withdrawals().is_some()
        });
        works
    }

    /// Moves a study's unrecorded withdrawals to this work, since they apply to whichever export is
    /// delivered next. Returns whether that has changed its list.
    pub(crate) fn gather_withdrawals(&self, work: &Work) -> bool {
        let before = work.draft().1;
        let mut others = self.works_with_withdrawals(&before);
        others.retain(|other| other.id != work.id);
        for other in &others {
            let (revision, draft) = other.draft();
            work.edit_withdrawals(None, &draft.withdrawn);
            // The other copy stays if it is the only one on disk, or has changed meanwhile.
            if !work.state().is_unsaved {
                other.edit(Some(revision), false, |draft| draft.withdrawn.clear());
            }
        }
        work.draft().1.withdrawn != before.withdrawn
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_correction_stays_under_its_heading() {
        let list = "mrn\r\n107\r\nnhs_number\r\n9434765919\r\n107";
        let corrected = replace(list, Some("107"), " 1007\r\n\r\n1008 ");
        assert_eq!(corrected, "mrn\n1007\n1008\nnhs_number\n9434765919");
    }

    #[test]
    fn the_edit_of_a_line_that_is_gone_removes_no_other() {
        assert_eq!(replace("1\n2", Some("3"), "4"), "1\n2\n4");
        assert_eq!(replace("1\n2", Some("3"), "2"), "1\n2");
    }
}
