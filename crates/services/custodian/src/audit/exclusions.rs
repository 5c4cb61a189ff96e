//! Checks the grounds on which the owner has withheld drawn rows.

use std::collections::BTreeSet;

use medveil_ledger::state::challenge::Verdict;

use super::context::Context;
use super::{Fault, Finding};
use crate::classes::scope::Scope;
use crate::exclusions::{Exclusions, Ground};
use crate::ledger::LedgerError;
use crate::openings::{Fate, OpenedRow};
use crate::proven_consents::ProvenConsents;
use crate::source::place;

/// The facts that make a ground possible.
pub(super) struct Circumstances<'a> {
    pub(super) consents: &'a ProvenConsents<'a>,
    pub(super) scope: Scope<'a>,
    /// Whether the release also has the records without a patient.
    pub(super) includes_everyone: bool,
    /// Whether the evidence for a selection has reached its limit.
    pub(super) is_sample_full: bool,
}

/// The result for the withheld rows.
#[derive(Default)]
pub(super) struct Reviewed {
    pub(super) findings: Vec<Finding>,
    /// The distinct rows whose grounds are accepted.
    pub(super) accepted: BTreeSet<u64>,
    /// The draws of released records that could not be checked, since their patients withdrew.
    pub(super) unchecked_draws: u32,
}

pub(super) fn review(
    context: &Context<'_>,
    exclusions: &Exclusions,
    case: &Circumstances<'_>,
) -> Result<Reviewed, LedgerError> {
    let mut reviewed = Reviewed::default();

    // Each patient who is said to be excluded must be so.
    let (mut has_excluded, mut has_withdrawn) = (false, false);
    for witness in &exclusions.witnesses {
        let is_excluded = case.consents.is_excluded(witness)?;
        let is_withdrawn = case.consents.has_withdrawn(witness)?;
        if !is_excluded && !is_withdrawn {
            let (verdict, fault) = (Verdict::DroppedRows, Fault::LeftOut);
            reviewed.findings.push(Finding { verdict, fault, file: None, row: None, column: None });
        }
        has_excluded |= is_excluded;
        has_withdrawn |= is_withdrawn;
    }

    // Each withheld row needs a ground that fits its fate.
    let openings = context.openings;
    for OpenedRow { row, fate, .. } in openings.rows.iter().chain(openings.made_of.iter().flatten())
    {
        let Some(ground) = exclusions.grounds.get(row) else { continue };
        let found = place(*row, openings.source.iter().map(|file| file.records));
        let file = found.map(|(file, _)| &context.schema[file]);
        let fault = match (ground, fate, file) {
            (_, _, None) => Some(UNOPENED),
            (Ground::Withdrawn, ..) => (!has_withdrawn).then_some(UNOPENED),
            (Ground::NotAdmitted, Fate::Released { .. }, _) => Some(NO_CONSENT),
            // The owner admits a patient too many, but the plan has dropped this row.
            (Ground::NotAdmitted, Fate::Dropped, _) => case.includes_everyone.then_some(LEFT_OUT),
            (_, Fate::Released { .. } | Fate::Dropped, _) => Some(UNOPENED),
            (Ground::NotAdmitted, ..) => (!has_excluded).then_some(LEFT_OUT),
            (Ground::NotGranted, _, Some(file)) => {
                (case.scope.covers_file(file) == Some(true)).then_some(LEFT_OUT)
            }
            (Ground::NoPatient, ..) => case.includes_everyone.then_some(LEFT_OUT),
            (Ground::NotSampled, ..) => (!case.is_sample_full).then_some(LEFT_OUT),
        };
        let Some((verdict, fault)) = fault else {
            reviewed.accepted.insert(*row);
            continue;
        };
        let file = file.map(|file| file.path.clone());
        reviewed.findings.push(Finding { verdict, fault, file, row: Some(*row), column: None });
    }

    let origins = openings.made_of.iter().flatten();
    let unchecked = origins.filter(|origin| reviewed.accepted.contains(&origin.row)).count();
    reviewed.unchecked_draws = u32::try_from(unchecked).unwrap_or(u32::MAX);
    Ok(reviewed)
}

const UNOPENED: (Verdict, Fault) = (Verdict::DroppedRows, Fault::Unopened);
const LEFT_OUT: (Verdict, Fault) = (Verdict::DroppedRows, Fault::LeftOut);
const NO_CONSENT: (Verdict, Fault) = (Verdict::NoConsent, Fault::Consent);
