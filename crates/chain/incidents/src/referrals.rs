//! Referrals that an incident affects, and the notice to their patients.
//!
//! An opening shows one patient's true records without a release. The transaction `care.open` is
//! its evidence.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::action::AuditNotarise;
use medveil_ledger::extension::Extension;
use medveil_ledger::state::trail::{Reason, Step};
use medveil_ledger::vocabulary::DataClass;
use medveil_ledger::{AccountId, Digest, IncidentId, ObjectRef, OrganisationId, Outcome};
use serde::{Serialize, Serializer};

use crate::records::Records;

/// The referrals of one hospital that were opened at another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct OpenedReferrals {
    /// The patients' hospital.
    pub owner: OrganisationId,
    /// The hospital whose accounts saw the records.
    pub recipient: OrganisationId,
    /// The patients' handles. JSON has only their number.
    #[serde(serialize_with = "count")]
    pub patients: BTreeSet<AccountId>,
    /// The classes of data that were shown.
    pub classes: BTreeSet<DataClass>,
    /// The evidence file of the first opening.
    #[serde(skip)]
    pub(crate) exhibit: usize,
}

impl OpenedReferrals {
    /// The openings whose viewer, viewer's hospital, patient or contract is `focus`. Sets
    /// `incomplete` if the accounts of such an opening are not proven.
    pub(crate) fn find(focus: ObjectRef, records: &Records, incomplete: &mut bool) -> Vec<Self> {
        let employer = |account| records.account(account).map(|account| account.organisation);
        let mut found = BTreeMap::new();
        for act in records.acts().filter(|act| act.outcome == Outcome::Applied) {
            let Some(Extension::CareOpen(opening)) = act.body.action.extension() else { continue };
            let recipient = employer(opening.viewer);
            let parties = [
                ObjectRef::account(opening.viewer),
                ObjectRef::account(opening.patient),
                ObjectRef::contract(opening.contract),
            ];
            if !parties.contains(&focus) && recipient.map(ObjectRef::organisation) != Some(focus) {
                continue;
            }
            let Some((owner, recipient)) = employer(act.body.account).zip(recipient) else {
                *incomplete = true;
                continue;
            };
            let opened = found.entry((owner, recipient)).or_insert_with(|| Self {
                owner,
                recipient,
                patients: BTreeSet::new(),
                classes: BTreeSet::new(),
                exhibit: act.exhibit,
            });
            opened.patients.insert(opening.patient);
            opened.classes.extend(opening.classes.iter().copied());
        }
        found.into_values().collect()
    }
}

/// The entry in a patient's audit log that tells them of an incident with their referral.
///
/// `incident.notify` cannot do this: without a release, it addresses all patients of a hospital.
pub fn referral_notice(incident: IncidentId, patient: AccountId) -> AuditNotarise {
    let mut details = incident.0;
    details[..NOTICE_TAG.len()].copy_from_slice(NOTICE_TAG);
    AuditNotarise {
        object: ObjectRef::account(patient),
        step: Step::Incident,
        reason: Reason::Legal,
        details: Digest(details),
    }
}

/// Whether these are the details of a [`referral_notice`].
pub fn is_referral_notice(details: Digest) -> bool {
    details.0.starts_with(NOTICE_TAG)
}

fn count<S: Serializer>(patients: &BTreeSet<AccountId>, serializer: S) -> Result<S::Ok, S::Error> {
    patients.len().serialize(serializer)
}

/// The first bytes of a notice's details. The others are those of the incident's id.
const NOTICE_TAG: &[u8] = b"REFERRAL";
