//! What no single record shows. Each record adds the facts that it proves, and the claims that its
//! decisions make about other records. At the end, the facts must bear out every claim.
//!
//! Patients and visits are held as fingerprints, so memory grows with their number and not with
//! that of the records.

use foldhash::{HashMap, HashSet};
use medveil_deid_core::assess::person;
use medveil_deid_core::cell::{identity, is_missing};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::required_class;
use medveil_treatment::labels::ONE_MAY_WAIT_IN;

use crate::drifts::Drifts;
use crate::proof::{Fault, Proof};
use crate::{Scope, Terms};

/// The fingerprint of a patient or a visit.
pub(crate) type Key = u64;

/// `None` for an empty id.
pub(crate) fn key(id: &str) -> Option<Key> {
    Some(identity(id)).filter(|id| !id.is_empty()).map(|id| person(&id))
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Fact {
    /// A record of the patient is released.
    Released(Key),
    /// A file has withheld the patient for a reason of its own.
    LeftOut(Key),
    VisitLeftOut(Key),
    /// An age of the patient is in the class of the oldest.
    Oldest(Key),
    /// An action has changed a number of a visit into another. The fingerprint covers all three.
    Changed(u64),
    /// The records of the patient disagree on a trait of this kind.
    Disagrees(Key, Option<Kind>),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Claim {
    Waits(Key),
    Follows {
        patient: Option<Key>,
        visit: Option<Key>,
    },
    Oldest(Key),
    Copies(u64),
    /// The label is that of a lower value in another record of the patient.
    Disagrees(Key, Option<Kind>),
}

#[derive(Default)]
pub(crate) struct Census {
    facts: HashSet<Fact>,
    /// Each with the first file and record that makes it.
    claims: HashMap<Claim, (String, u64)>,
    /// For each patient, the number of records with noise.
    noisy: HashMap<Key, u32>,
    /// For each patient, the fingerprint of the first value of each trait that is a quantity.
    traits: HashMap<(Key, Option<Kind>), u64>,
    pub(crate) drifts: Drifts,
}

impl Census {
    pub(crate) fn note(&mut self, fact: Fact) {
        self.facts.insert(fact);
    }

    pub(crate) fn claim(&mut self, claim: Claim, file: &str, record: u64) {
        self.claims.entry(claim).or_insert_with(|| (file.to_owned(), record));
    }

    /// Notes the value that its rule gives a patient's trait.
    pub(crate) fn note_trait(&mut self, patient: Key, kind: Option<Kind>, value: &str) {
        if !is_missing(value) {
            self.add_trait((patient, kind), person(value));
        }
    }

    fn add_trait(&mut self, (patient, kind): (Key, Option<Kind>), value: u64) {
        if *self.traits.entry((patient, kind)).or_insert(value) != value {
            self.note(Fact::Disagrees(patient, kind));
        }
    }

    pub(crate) fn count_noise(&mut self, patient: Key) {
        *self.noisy.entry(patient).or_default() += 1;
    }

    /// Ends a file. A patient who has lost only some records there takes no others along.
    pub(crate) fn end_file(&mut self) {
        let partly = self.facts.iter().filter_map(|fact| match *fact {
            Fact::LeftOut(patient) if self.facts.contains(&Fact::Released(patient)) => Some(*fact),
            _ => None,
        });
        for fact in Vec::from_iter(partly) {
            self.facts.remove(&fact);
        }
    }

    pub(crate) fn add(&mut self, other: Census) {
        self.facts.extend(other.facts);
        self.drifts.add(other.drifts);
        for (claim, site) in other.claims {
            let first = self.claims.entry(claim).or_insert_with(|| site.clone());
            *first = site.min(std::mem::take(first));
        }
        for (owner, value) in other.traits {
            self.add_trait(owner, value);
        }
        for (patient, records) in other.noisy {
            *self.noisy.entry(patient).or_default() += records;
        }
    }

    pub(crate) fn judge(mut self, terms: &Terms<'_>, proof: &mut Proof) {
        for (claim, (file, record)) in &self.claims {
            // A sample can refute that a patient waits, but lacks the grounds of the other claims.
            let can_tell = terms.scope == Scope::Whole || matches!(claim, Claim::Waits(_));
            if let Some(fault) = self.refutation(*claim).filter(|_| can_tell) {
                proof.contradict(file, Some(*record), None, fault);
            }
        }
        if !terms.is_recorded() {
            return;
        }
        // A sample lacks most stays, and a later delivery may lack those of earlier ones.
        let has_all_stays = terms.scope == Scope::Whole && !terms.has_earlier_deliveries();
        std::mem::take(&mut self.drifts).judge(has_all_stays, self.released(), proof);
        if terms.scope == Scope::Sample {
            return;
        }

        let waiting = self.claims.iter().filter(|(claim, _)| matches!(claim, Claim::Waits(_)));
        let files = Vec::from_iter(waiting.map(|(_, (file, _))| file));
        if let Some(file) = files.iter().min().filter(|_| files.len() > self.most_waiting(terms)) {
            proof.contradict(file, None, None, Fault::Budget);
        }

        let most = terms.plan.privacy.as_ref().and_then(|privacy| privacy.contributions);
        if most.is_some_and(|most| self.noisy.values().any(|records| *records > most.max(1))) {
            proof.contradict("", None, None, Fault::Contributions);
        }
    }

    /// The number of patients of whom a record is released.
    fn released(&self) -> usize {
        self.facts.iter().filter(|fact| matches!(fact, Fact::Released(_))).count()
    }

    fn refutation(&self, claim: Claim) -> Option<Fault> {
        let has = |fact: Option<Fact>| fact.is_some_and(|fact| self.facts.contains(&fact));
        let (holds, fault) = match claim {
            Claim::Waits(patient) => (!has(Some(Fact::Released(patient))), Fault::Reason),
            Claim::Follows { patient, visit } => (
                has(patient.map(Fact::LeftOut)) || has(visit.map(Fact::VisitLeftOut)),
                Fault::Reason,
            ),
            Claim::Oldest(patient) => (has(Some(Fact::Oldest(patient))), Fault::Label),
            Claim::Disagrees(patient, kind) => {
                (has(Some(Fact::Disagrees(patient, kind))), Fault::Label)
            }
            Claim::Copies(number) => (has(Some(Fact::Changed(number))), Fault::Value),
        };
        (!holds).then_some(fault)
    }

    /// As many as the study allows. In a later delivery, newcomers also wait if they are too few to
    /// hide each other.
    fn most_waiting(&self, terms: &Terms<'_>) -> usize {
        let stated = terms.plan.needs().max_waiting().map(|most| most as usize);
        let Some(run) = terms.run().filter(|run| run.earlier_deliveries > 0) else {
            return stated.unwrap_or(0);
        };
        let delivered = self.released().saturating_add(run.absent_patients as usize);
        let too_few = terms.plan.privacy.as_ref().and_then(required_class).unwrap_or(0) as usize;
        stated.unwrap_or(delivered / ONE_MAY_WAIT_IN) + too_few
    }
}
