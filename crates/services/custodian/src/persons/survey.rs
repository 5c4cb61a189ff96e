//! Tells the steward how a dataset's numbers meet the consent register and the other datasets.

use std::collections::BTreeSet;

use medveil_ledger::{ChainId, OrganisationId, Slug};
use serde::Serialize;

use super::comparison::{Comparison, Pair, Side};
use super::demographics::Trust;
use super::issuer::{Declaration, Issuer};
use super::overlap::Numbering;
use super::roster::Roster;
use crate::files::private_file;
use crate::register::{RegisterError, deciders, loose, shared_numbers_hold};
use crate::settings::Settings;
use crate::store::{Store, StoreError};

/// The most ids that a survey names for one dataset.
const EXAMPLES: usize = 10;

/// What registering a dataset with a declaration means for consents and refusals.
#[derive(Debug, Default, Serialize)]
pub struct Survey {
    pub issuer: Issuer,
    /// The ids with a recorded consent or an online account.
    pub consents: Found,
    /// The ids with a recorded refusal.
    pub refusals: Found,
    /// The refusers who may be in the dataset, and cannot be looked for.
    pub unsearchable: usize,
    pub shared: Vec<SharedNumbers>,
    /// The undeclared columns that seem to hold a number of the patient.
    pub candidates: Vec<String>,
}

/// How many of some ids find a patient in a dataset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Found {
    pub found: usize,
    pub total: usize,
}

/// The numbers that a dataset shares with another, or that two of its own columns share.
#[derive(Serialize)]
pub struct SharedNumbers {
    pub dataset: String,
    pub count: usize,
    /// The number of those whose names, birth dates or identity numbers disagree.
    pub differing: usize,
    /// The first of these.
    pub examples: Vec<String>,
    pub numbering: Numbering,
    /// Whether they evidently stand for other people.
    pub is_independent: bool,
}

impl Survey {
    /// Compares a dataset, registered or not, with the others in the `settings`.
    ///
    /// # Errors
    /// The custodian's files cannot be used.
    pub fn new(
        settings: &Settings,
        (chain, owner): (ChainId, OrganisationId),
        (label, declaration, mut roster): (Slug, &Declaration, Roster),
    ) -> Result<Self, RegisterError> {
        let store = Store::open(&private_file(&settings.folder), chain, owner)?;
        let candidates = std::mem::take(&mut roster.candidates);
        let mut survey = Self { issuer: declaration.own_issuer(), candidates, ..Self::default() };
        let mut sides = super::sides(&store, settings)?;
        sides.retain(|side| side.label != label.as_str());
        sides.push(Side { label: label.to_string(), declaration: declaration.clone(), roster });

        let dismissed = store.dismissed_holds()?;
        let comparison =
            Comparison::new(&sides, |labels| dismissed.contains(&shared_numbers_hold(labels).id));
        let own = comparison.pairs.iter().filter_map(|pair| SharedNumbers::new(pair, label));
        survey.shared = own.collect();

        let lookup = Lookup::new(&sides[sides.len() - 1].roster);
        let (mut consenting, refusing) = deciders(&settings.folder)?;
        consenting.extend(store.tied_patients()?);
        let found = consenting.iter().filter(|id| lookup.admitting.contains(id.as_str())).count();
        survey.consents = Found { found, total: consenting.len() };
        survey.refusals.total = refusing.len();
        for id in refusing {
            let numbers = store.person([id])?.numbers;
            if lookup.finds(&store, &numbers)? {
                survey.refusals.found += 1;
                continue;
            }
            let gaps = comparison.unsearchable(&store, numbers.iter().map(String::as_str))?;
            survey.unsearchable += usize::from(gaps.iter().any(|gap| gap.label == label.as_str()));
        }
        Ok(survey)
    }
}

impl SharedNumbers {
    /// `None` if the pair does not concern the dataset with this label.
    fn new(pair: &Pair, label: Slug) -> Option<Self> {
        let own = pair.labels.iter().position(|it| it == label.as_str())?;
        Some(Self {
            dataset: pair.labels[1 - own].clone(),
            count: pair.overlap.len(),
            differing: pair.overlap.differing().count(),
            examples: pair.overlap.differing().take(EXAMPLES).cloned().collect(),
            numbering: pair.numbering,
            is_independent: pair.overlap.is_independent(),
        })
    }
}

impl std::fmt::Debug for SharedNumbers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SharedNumbers").field("dataset", &self.dataset).finish_non_exhaustive()
    }
}

/// The ways to a dataset's patients.
#[derive(Default)]
struct Lookup<'a> {
    /// The ids under which a consent counts.
    admitting: BTreeSet<&'a str>,
    /// Those under which a refusal does, in the form that all their spellings share.
    excluding: BTreeSet<String>,
    identities: BTreeSet<i64>,
}

impl<'a> Lookup<'a> {
    fn new(roster: &'a Roster) -> Self {
        let mut lookup = Self::default();
        for (id, records) in &roster.patients {
            lookup.admitting.insert(id);
            lookup.excluding.insert(loose(id).into_owned());
            lookup.identities.extend(records.identities.iter().map(|(hash, _)| *hash));
            for other in records.others.iter().filter(|other| other.trust != Trust::Ambiguous) {
                lookup.excluding.insert(loose(&other.id).into_owned());
                lookup.admitting.extend((other.trust == Trust::Declared).then_some(&*other.id));
            }
        }
        lookup
    }

    /// Whether a refusal of the person with these numbers reaches a patient.
    fn finds(&self, store: &Store, numbers: &BTreeSet<String>) -> Result<bool, StoreError> {
        for number in numbers {
            let known = store.demographics(number)?;
            let mut identities = known.values().flat_map(|records| &records.identities);
            if self.excluding.contains(&*loose(number))
                || identities.any(|(hash, _)| self.identities.contains(hash))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
