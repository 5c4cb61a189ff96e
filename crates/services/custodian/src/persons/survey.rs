//! Tells the steward how a dataset's numbers meet the consent register and the other datasets.

use std::collections::BTreeSet;

use medveil_ledger::{ChainId, OrganisationId, Slug};
use medveil_persons::{Comparison, EXAMPLES, Issuer, Lookup, Numbering, Pair, Roster};
use serde::Serialize;

use super::declaration::Declaration;
use crate::files::private_file;
use crate::register::{
    RegisterError, deciders, shared_numbers_hold, unsearchable_hold, unstated_issuer_hold,
};
use crate::settings::Settings;
use crate::store::Store;

/// What registering a dataset with a declaration means for consents and refusals.
#[derive(Default, Serialize)]
pub struct Survey {
    pub issuer: Issuer,
    /// Whether the steward has named the issuer.
    pub is_stated: bool,
    /// Whether consents admit nobody to it until the issuer is named.
    pub needs_issuer: bool,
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
        let mut sides = super::sides(&store, settings, (chain, owner))?;
        sides.retain(|side| side.label != label.as_str());
        survey.is_stated = declaration.issuer.is_some();
        survey.unknown_issuers = declaration.columns.values().copied().collect();
        survey.unknown_issuers.retain(|issuer| {
            let is_known = issuer.is_hospital() || *issuer == survey.issuer;
            !is_known && !sides.iter().any(|side| side.names(*issuer))
        });
        sides.push(declaration.side(label, roster, super::first_dataset(&store, settings)?));

        let dismissed = store.dismissed_holds()?;
        let comparison =
            Comparison::new(&sides, |labels| dismissed.contains(&shared_numbers_hold(labels).id));
        let own = comparison.pairs.iter().filter_map(|pair| SharedNumbers::new(pair, label));
        survey.shared = own.collect();
        survey.needs_issuer = comparison.unstated.contains(label.as_str())
            && !dismissed.contains(&unstated_issuer_hold(label.as_str()).id);

        let lookup = Lookup::new(&sides[sides.len() - 1].roster);
        let (mut consenting, refusing) = deciders(&settings.folder)?;
        consenting.extend(store.tied_patients()?);
        let found = consenting.iter().filter(|id| lookup.admits(id)).count();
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
            count: pair.overlap.count(),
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
