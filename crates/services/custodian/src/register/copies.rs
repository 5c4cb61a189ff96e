//! The decisions that the custodian copies from one id of a person to another, and takes back.
//!
//! A refusal goes to every id of its person, and leaves only when a steward splits them. A consent
//! goes only where a declared column leads, and leaves as soon as that column no longer does.

use std::collections::{BTreeSet, HashSet};

use medveil_ledger::vocabulary::Effect;
use medveil_protocol::register::RecordedDecision;

use super::database::{CopiedDecision, Database};
use super::refusers::Refusers;
use super::{Batch, RegisterError, loose};
use crate::persons::DeclaredLinks;
use crate::store::{Store, StoreError};

/// The changes that the register still lacks.
#[derive(Default)]
pub(super) struct Amendments {
    additions: Vec<Addition>,
    retractions: Vec<CopiedDecision>,
}

/// A decision for the register.
pub(super) struct Addition {
    pub(super) patient: String,
    pub(super) decision: RecordedDecision,
    /// The id on the form that it follows from, if that is another.
    pub(super) source: Option<String>,
}

/// The ids of the people whom a steward has split from somebody.
pub(super) struct Splits<'a> {
    store: &'a Store,
    refusers: &'a Refusers,
    concerned: HashSet<String>,
}

impl Amendments {
    pub(super) fn is_empty(&self) -> bool {
        self.additions.is_empty() && self.retractions.is_empty()
    }

    /// The ids whose decisions are about to change.
    pub(super) fn patients(&self) -> impl Iterator<Item = &String> {
        let retracted = self.retractions.iter().map(|copy| &copy.patient);
        self.additions.iter().map(|addition| &addition.patient).chain(retracted)
    }

    pub(super) fn add(&mut self, patient: &str, decision: RecordedDecision, source: &str) {
        let source = (source != patient).then(|| source.to_owned());
        self.additions.push(Addition { patient: patient.to_owned(), decision, source });
    }

    /// Copies the consents that were given under an id to the `patients` who have it in a column.
    pub(super) fn copy_consents(
        &mut self,
        (store, database): (&Store, &Database),
        (id, batch): (&str, u64),
        patients: &[String],
        is_read_only: bool,
    ) -> Result<(), RegisterError> {
        let forms = database.forms(id, batch)?;
        for consent in forms.iter().filter(|form| form.kind.effect() == Effect::Permit) {
            let keeps_broader = !is_read_only && store.keeps_broader(id, consent)?;
            for patient in patients {
                if keeps_broader {
                    store.keep_broader(patient, consent)?;
                }
                self.add(patient, consent.clone(), id);
            }
        }
        Ok(())
    }

    /// Takes back the copies of consents that no declared column carries any longer.
    pub(super) fn retract_unlinked(
        &mut self,
        database: &Database,
        links: &DeclaredLinks,
    ) -> Result<(), RegisterError> {
        let is_linked = |copy: &CopiedDecision| {
            links.get(&copy.source).is_some_and(|it| it.contains(&copy.patient))
        };
        let consents = database.copied_consents()?.into_iter();
        self.retractions.retain(|copy| copy.decision.kind.effect() == Effect::Deny);
        self.retractions.extend(consents.filter(|copy| !is_linked(copy)));
        self.additions.retain(|addition| addition.decision.kind.effect() == Effect::Deny);
        Ok(())
    }

    /// Takes back the copies of refusals that have crossed a split.
    pub(super) fn retract_split(
        &mut self,
        (database, batch): (&Database, u64),
        splits: &Splits<'_>,
    ) -> Result<(), RegisterError> {
        self.retractions.retain(|copy| copy.decision.kind.effect() == Effect::Permit);
        for patient in &splits.concerned {
            for copy in database.copies(patient)? {
                if copy.decision.kind.effect() == Effect::Deny
                    && splits.separate(&copy.source, patient)?
                    && !splits.has_own_form((database, batch), &copy)?
                {
                    self.retractions.push(copy);
                }
            }
        }
        Ok(())
    }

    pub(super) fn retracts(&self, patient: &str, decision: &RecordedDecision) -> bool {
        self.retractions.iter().any(|copy| copy.patient == patient && copy.decision == *decision)
    }

    /// Drops the changes that the register has after a batch, or no longer needs.
    pub(super) fn drop_done(&mut self, database: &Database, batch: u64) -> rusqlite::Result<()> {
        let has = |id: &str, decision: &RecordedDecision| -> rusqlite::Result<bool> {
            Ok(database.decisions(id, batch)?.contains(decision))
        };
        let (mut additions, mut retractions) = (Vec::new(), Vec::new());
        for addition in &self.additions {
            let Addition { patient, decision, source } = addition;
            let is_valid =
                match source.as_ref().filter(|_| decision.kind.effect() == Effect::Permit) {
                    Some(source) => has(source, decision)?,
                    None => true,
                };
            additions.push(is_valid && !has(patient, decision)?);
        }
        for copy in &self.retractions {
            retractions.push(has(&copy.patient, &copy.decision)?);
        }
        let (mut additions, mut retractions) = (additions.into_iter(), retractions.into_iter());
        self.additions.retain(|_| additions.next() == Some(true));
        self.retractions.retain(|_| retractions.next() == Some(true));
        Ok(())
    }

    pub(super) fn write(&self, batch: &mut Batch<'_>) -> Result<(), RegisterError> {
        for copy in &self.retractions {
            batch.retract_copy(&copy.patient, &copy.decision)?;
        }
        for Addition { patient, decision, source } in &self.additions {
            match source {
                Some(source) => batch.add_copy(patient, decision, source)?,
                None => batch.add(patient, decision)?,
            }
        }
        Ok(())
    }
}

impl<'a> Splits<'a> {
    pub(super) fn read(store: &'a Store, refusers: &'a Refusers) -> Result<Self, StoreError> {
        let mut concerned = HashSet::new();
        for [number, _] in store.splits()? {
            concerned.extend(store.person([number])?.numbers);
        }
        Ok(Self { store, refusers, concerned })
    }

    /// Whether a split keeps the refusals under the id `source` from a patient.
    pub(super) fn separate(&self, source: &str, patient: &str) -> Result<bool, StoreError> {
        if !self.concerned.contains(patient) {
            return Ok(false);
        }

        // Only splits may lie between them: a link that an export has lost readmits nobody.
        let joined = self.joined_with(patient)?;
        let mut named = self.store.assigned(source)?;
        named.extend(self.refusers.get(source).into_iter().flat_map(|it| it.named.iter().cloned()));
        if named.is_empty() {
            named = self.named_earlier(source, &joined)?;
        }
        let refuser = self.store.person(named.into_iter().chain([source.to_owned()]))?.numbers;
        Ok(!refuser.contains(patient) && !refuser.is_disjoint(&joined))
    }

    /// The ids among `joined` that `source` named before its dataset stated an issuer, or before
    /// its patient left the exports.
    fn named_earlier(
        &self,
        source: &str,
        joined: &BTreeSet<String>,
    ) -> Result<BTreeSet<String>, StoreError> {
        let (renamed, strangers) = (self.store.renamed(source)?, self.store.split_from(source)?);
        let named = joined.iter().filter(|id| loose(id) == loose(source) || renamed.contains(id));
        Ok(named.filter(|id| !strangers.contains(id)).cloned().collect())
    }

    /// The ids that would be a patient's if no steward had split them.
    fn joined_with(&self, patient: &str) -> Result<BTreeSet<String>, StoreError> {
        let (mut pending, mut seen) = (vec![patient.to_owned()], BTreeSet::new());
        while let Some(next) = pending.pop() {
            for number in self.store.person([next])?.numbers {
                if seen.insert(number.clone()) {
                    pending.extend(self.store.split_from(&number)?);
                }
            }
        }
        Ok(seen)
    }

    /// Whether the patient of a copy has signed the same form under another number.
    fn has_own_form(
        &self,
        (database, batch): (&Database, u64),
        copy: &CopiedDecision,
    ) -> Result<bool, RegisterError> {
        for number in self.store.person([copy.patient.clone()])?.numbers {
            if database.forms(&number, batch)?.contains(&copy.decision) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
