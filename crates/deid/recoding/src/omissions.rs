//! Hides the marks that omitted entries leave in a table with one row per visit.
//!
//! Two such tables may give a visit different diagnoses. If the second one is omitted, its row
//! stays with a `*`, while visits with one diagnosis repeat it there. A recipient who joins the
//! tables could then tell the two kinds apart, so each kind must have k persons in its class.

use std::collections::{BTreeMap, BTreeSet};

use medveil_anonymity::fingerprint::both;

/// A record of the table.
pub(super) struct VisitRecord {
    pub(super) row: usize,
    pub(super) event: usize,
    pub(super) person: u32,
    pub(super) is_marked: bool,
}

/// The rows that must show the mark. `classes` has the joined class of each event; the mark splits
/// these classes for the next column.
pub(super) fn rows_to_mark(
    visits: impl Iterator<Item = VisitRecord>,
    k: usize,
    classes: &mut [u64],
) -> Vec<usize> {
    let mut by_class: BTreeMap<u64, Vec<VisitRecord>> = BTreeMap::new();
    visits.for_each(|visit| by_class.entry(classes[visit.event]).or_default().push(visit));
    let persons = |visits: &[VisitRecord]| visits.iter().map(|v| v.person).collect::<BTreeSet<_>>();
    let mut rows = Vec::new();
    for (class, visits) in by_class {
        let (mut marked, mut rest): (Vec<_>, Vec<_>) =
            visits.into_iter().partition(|visit| visit.is_marked);
        let Some(first) = marked.first().map(|visit| visit.event as u64) else { continue };
        let mut hidden = persons(&marked);
        marked.extend(rest.extract_if(.., |visit| hidden.len() < k && hidden.insert(visit.person)));
        if persons(&rest).len() < k {
            marked.append(&mut rest);
        }
        for visit in marked {
            classes[visit.event] = both(class, first + 1);
            rows.push(visit.row);
        }
    }
    rows
}
