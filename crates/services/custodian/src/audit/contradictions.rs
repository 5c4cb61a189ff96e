//! Names the checker's contradictions as the verdicts and faults of an audit.

use std::collections::BTreeMap;

use medveil_checker::{self as checker, Contradiction, Proof};
use medveil_ledger::state::challenge::Verdict;

use super::context::Row;
use super::{Fault, Finding, Unproven};
use crate::openings::Fate;

/// If at least this many rows of a column are compared and all are wrong, another plan was used.
/// Otherwise values were changed.
const A_RULE: usize = 5;

/// The findings about the `rows` of one file, which come in the order of the source.
pub(super) fn findings(proof: &Proof, file: &str, rows: &[&Row<'_>]) -> Vec<Finding> {
    let mut by_column = BTreeMap::<Option<&String>, Vec<Finding>>::new();
    for contradiction in &proof.contradictions {
        let (verdict, fault) = name(contradiction);
        let Contradiction { record, place, .. } = contradiction;
        let at =
            record.and_then(|record| rows.binary_search_by_key(&record, |row| row.record).ok());
        by_column.entry(place.as_ref()).or_default().push(Finding {
            row: at.map(|at| rows[at].opened.row),
            column: place.clone(),
            ..Finding::new(verdict, fault, Some(file))
        });
    }

    let compared = rows.iter().filter(|row| row.opened.fate != Fate::Dropped).count();
    for findings in by_column.values_mut() {
        if compared >= A_RULE && findings.len() == compared && findings.iter().all(is_edit) {
            findings.iter_mut().for_each(|finding| finding.verdict = Verdict::OtherPlan);
        }
    }
    by_column.into_values().flatten().collect()
}

/// The places whose values a decision only bounds, or that would need one.
pub(super) fn unproven(proof: &Proof) -> impl Iterator<Item = Unproven> {
    let places = proof.stated_places.union(&proof.unproved_places);
    places.map(|(file, place)| Unproven::new(file, place))
}

fn name(contradiction: &Contradiction) -> (Verdict, Fault) {
    use checker::Fault as Found;
    match contradiction.fault {
        Found::Revealed | Found::Identifier => (Verdict::UnmaskedField, Fault::Value),
        Found::Value | Found::Missing | Found::AddedValue | Found::Span => {
            (Verdict::AlteredValue, Fault::Value)
        }
        Found::Noise => (Verdict::ForeignNoise, Fault::Value),
        Found::Label => (Verdict::AlteredValue, Fault::Label),
        Found::Form => (Verdict::AlteredValue, Fault::Form),
        Found::Header => (Verdict::OtherPlan, Fault::Header),
        // A decision about a whole file can only name columns.
        Found::Decision if contradiction.record.is_none() => (Verdict::OtherPlan, Fault::Header),
        Found::Decision => (Verdict::OtherPlan, Fault::Decisions),
        Found::AddedRecord => (Verdict::InventedRows, Fault::NoSource),
        Found::MissingRecord | Found::Reason => (Verdict::DroppedRows, Fault::LeftOut),
        Found::NotWithheld => (Verdict::OtherPlan, Fault::NotDropped),
        Found::Budget => (Verdict::DroppedRows, Fault::Suppressed),
        Found::Class => (Verdict::OtherPlan, Fault::Strength),
        Found::Contributions => (Verdict::OtherPlan, Fault::Loss),
    }
}

fn is_edit(finding: &Finding) -> bool {
    (finding.verdict, finding.fault) == (Verdict::AlteredValue, Fault::Value)
}
