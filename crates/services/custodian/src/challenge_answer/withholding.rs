//! Decides which drawn rows stay at the hospital, and finds the least evidence for each.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::state::request::Subject;
use medveil_ledger::{AccountId, Digest};

use super::{RowFate, Sides};
use crate::classes::scope::Scope;
use crate::eligibility::includes_everyone;
use crate::error::JobError;
use crate::exclusions::{Exclusions, Ground, Witness};
use crate::grant::Grant;
use crate::ledger::LedgerError;
use crate::proven_consents::{Claim, ProvenConsents};
use crate::reason::Reason;
use crate::recovery::UNKNOWN_SALT;

/// The handles of a patient, with their salts.
pub(super) struct Ties {
    /// The one that counts for the release.
    pub(super) at_selection: Option<(AccountId, Digest)>,
    /// A further one that objects at the time of the challenge.
    pub(super) objecting: Option<(AccountId, Digest)>,
}

/// The drawn rows that are not opened.
#[derive(Default)]
pub(super) struct Withheld(BTreeMap<u64, Excuse>);

/// A ground, and the patient whose decisions show it.
type Excuse = (Ground, Option<Witness>);

/// The facts that decide whether a row may be opened.
pub(super) struct Screen<'a> {
    pub(super) sides: &'a Sides,
    pub(super) grant: &'a Grant,
    pub(super) scope: Scope<'a>,
    pub(super) consents: &'a ProvenConsents<'a>,
    /// By the numbers of the drawn patients.
    pub(super) ties: &'a BTreeMap<String, Ties>,
}

impl Screen<'_> {
    /// The rows among these that must not leave.
    pub(super) fn withhold(&self, rows: &BTreeSet<u64>) -> Result<Withheld, JobError> {
        let ungranted = self.ungranted(rows)?;
        let takes_everyone = includes_everyone(&self.grant.request, &self.grant.terms);
        let (mut withheld, mut known) = (Withheld::default(), BTreeMap::new());
        for row in rows {
            let (file, record) = self.sides.place(*row)?;
            let is_outside = matches!(self.sides.fate(file, record), RowFate::Outside);
            let excuse = match self.sides.patients.get(file, record) {
                _ if ungranted.contains(row) => Some((Ground::NotGranted, None)),
                None if is_outside && !takes_everyone => Some((Ground::NoPatient, None)),
                None => None,
                Some(number) => match known.get(&(number, is_outside)) {
                    Some(excuse) => Option::clone(excuse),
                    None => {
                        let excuse = self.excuse(number, is_outside)?;
                        known.insert((number, is_outside), excuse.clone());
                        excuse
                    }
                },
            };
            withheld.0.extend(excuse.map(|excuse| (*row, excuse)));
        }
        Ok(withheld)
    }

    /// The rows outside the release whose files or classes the grant does not cover.
    fn ungranted(&self, rows: &BTreeSet<u64>) -> Result<BTreeSet<u64>, Reason> {
        let mut outside = BTreeMap::<usize, BTreeMap<u64, u64>>::new();
        for row in rows {
            let (file, record) = self.sides.place(*row)?;
            if matches!(self.sides.fate(file, record), RowFate::Outside) {
                outside.entry(file).or_default().insert(record, *row);
            }
        }

        let mut ungranted = BTreeSet::new();
        for (file, mut rows) in outside {
            let schema = &self.scope.schema[file];
            match self.scope.covers_file(schema) {
                Some(true) => continue,
                Some(false) => {}
                None => {
                    let wanted = rows.keys().copied().collect();
                    let records = self.sides.source[file].records.some(&wanted)?;
                    rows.retain(|at, _| {
                        records.get(at).is_none_or(|it| !self.scope.covers_record(schema, it))
                    });
                }
            }
            ungranted.extend(rows.into_values());
        }
        Ok(ungranted)
    }

    /// Why a patient's rows inside or outside the release are withheld; `None` if they are opened.
    fn excuse(&self, number: &str, is_outside: bool) -> Result<Option<Excuse>, LedgerError> {
        let (consents, ties) = (self.consents, &self.ties[number]);
        let patient = Witness { tie: ties.at_selection, number: Some(number.to_owned()) };
        if is_outside && consents.is_excluded(&patient)? {
            let witness = self.least(patient, |witness| consents.is_excluded(witness))?;
            return Ok(Some((Ground::NotAdmitted, Some(witness))));
        }

        // The owner admits a wrong release, rather than disclose the patient's row once more.
        if !is_outside && !consents.admits(&consents.selection, &patient, Claim::Included)? {
            return Ok(Some((Ground::NotAdmitted, None)));
        }

        for tie in [ties.at_selection].into_iter().chain(ties.objecting.map(Some)) {
            let patient = Witness { tie, ..patient.clone() };
            if consents.has_withdrawn(&patient)? {
                let witness = self.least(patient, |witness| consents.has_withdrawn(witness))?;
                return Ok(Some((Ground::Withdrawn, Some(witness))));
            }
        }
        Ok(None)
    }

    /// The least identifying part of `patient` that still proves a claim.
    fn least(
        &self,
        mut patient: Witness,
        proves: impl Fn(&Witness) -> Result<bool, LedgerError>,
    ) -> Result<Witness, LedgerError> {
        // A salt reveals the studies that a patient's decisions name.
        if self.grant.terms.study.is_none() {
            patient.tie = patient.tie.map(|(handle, _)| (handle, UNKNOWN_SALT));
        }

        // A handle is a pseudonym, and lets the auditor notice a consent that the owner has missed.
        let is_cohort = self.grant.request.ask.subject == Subject::Cohort;
        let by_handle = Witness { tie: patient.tie.filter(|_| is_cohort), number: None };
        let by_number = Witness { tie: None, number: patient.number.clone() };
        let by_any_handle = Witness { tie: patient.tie, number: None };
        for witness in [by_handle, Witness::default(), by_any_handle, by_number] {
            if proves(&witness)? {
                return Ok(witness);
            }
        }
        Ok(patient)
    }
}

impl Withheld {
    pub(super) fn contains(&self, row: u64) -> bool {
        self.0.contains_key(&row)
    }

    pub(super) fn add_unsampled(&mut self, row: u64) {
        self.0.insert(row, (Ground::NotSampled, None));
    }

    /// The statement about those of these rows that are withheld.
    pub(super) fn exclusions(&self, rows: impl Iterator<Item = u64>) -> Exclusions {
        let mut exclusions = Exclusions::default();
        for row in rows {
            let Some((ground, witness)) = self.0.get(&row) else { continue };
            exclusions.grounds.insert(row, *ground);
            exclusions.witnesses.extend(witness.clone());
        }
        exclusions
    }
}
