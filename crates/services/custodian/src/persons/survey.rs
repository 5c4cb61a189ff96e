//! Tells the steward how a dataset's numbers meet the consent register and the other datasets.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::{ChainId, OrganisationId, Slug};
use serde::Serialize;

use super::comparison::{Comparison, EXAMPLES, Pair, Side};
use super::demographics::Trust;
use super::issuer::{Declaration, Issuer};
use super::overlap::Numbering;
use super::roster::Roster;
use crate::files::private_file;
use crate::register::{RegisterError, deciders, loose, shared_numbers_hold, unsearchable_hold};
use crate::settings::Settings;
use crate::store::{Store, StoreError};

/// What registering a dataset with a declaration means for consents and refusals.
#[derive(Default, Serialize)]
pub struct Survey {
    pub issuer: Issuer,
    /// Whether the steward has named the issuer.
    pub is_stated: bool,
    /// The issuers of its further columns that no other dataset has, and that may be mistyped.
    pub unknown_issuers: BTreeSet<Issuer>,
    /// The ids with a recorded consent or an online account.
    pub consents: Found,
    /// The ids with a recorded refusal.
    pub refusals: Found,
    /// The refusers who may be in the dataset, and cannot be looked for.
    pub unsearchable: usize,
    /// Whether releases wait for them, because the steward has not dismissed their holds.
    pub is_held: bool,
    /// The first patients who cannot be compared with them, if the other patients can.
    pub incomparable: BTreeSet<String>,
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
        survey.is_stated = declaration.issuer.is_some();
        survey.unknown_issuers = declaration.columns.values().copied().collect();
        survey.unknown_issuers.retain(|issuer| {
            let is_known = issuer.is_hospital() || *issuer == survey.issuer;
            !is_known && !sides.iter().any(|side| side.declaration.names(*issuer))
        });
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
            let numbers = store.person([id.clone()])?.numbers;
            if lookup.finds(&store, &numbers)? {
                survey.refusals.found += 1;
                continue;
            }
            let gaps = comparison.unsearchable(&store, numbers.iter().map(String::as_str))?;
            let Some(gap) = gaps.iter().find(|gap| gap.label == label.as_str()) else { continue };
            let hold = unsearchable_hold(gap.label, gap.lies_with_refuser.then_some(&id));
            survey.unsearchable += 1;
            survey.is_held |= !dismissed.contains(&hold.id);
            survey.incomparable.extend(gap.examples.iter().copied().cloned());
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

impl std::fmt::Debug for Survey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Survey").field("issuer", &self.issuer).finish_non_exhaustive()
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
    /// The patients whom a refusal reaches, by its id in the form that all spellings share.
    by_id: BTreeMap<String, Vec<&'a str>>,
    /// The same by the hash of an identity number.
    by_identity: BTreeMap<i64, Vec<&'a str>>,
}

impl<'a> Lookup<'a> {
    fn new(roster: &'a Roster) -> Self {
        let mut lookup = Self::default();
        for (id, records) in &roster.patients {
            lookup.admitting.insert(id);
            lookup.by_id.entry(loose(id).into_owned()).or_default().push(id);
            for (hash, _) in &records.identities {
                lookup.by_identity.entry(*hash).or_default().push(id);
            }
            for other in records.others.iter().filter(|other| other.trust != Trust::Ambiguous) {
                lookup.by_id.entry(loose(&other.id).into_owned()).or_default().push(id);
                lookup.admitting.extend((other.trust == Trust::Declared).then_some(&*other.id));
            }
        }
        lookup
    }

    /// Whether a refusal of the person with these numbers reaches a patient.
    fn finds(&self, store: &Store, numbers: &BTreeSet<String>) -> Result<bool, StoreError> {
        let (mut reached, mut strangers) = (Vec::<&str>::new(), BTreeSet::new());
        for number in numbers {
            reached.extend(self.by_id.get(&*loose(number)).into_iter().flatten());
            for records in store.demographics(number)?.values() {
                let known = records.identities.iter();
                reached.extend(known.filter_map(|(hash, _)| self.by_identity.get(hash)).flatten());
            }
            strangers.extend(store.split_from(number)?);
        }
        Ok(reached.iter().any(|patient| !strangers.contains(*patient)))
    }
}
