//! Keeps a patient's linked pseudonym and date shift when their identity number is corrected.
//!
//! Both follow from the input that the members evaluate. So a delivery compares each patient's
//! input with that in the project's delivery before, and *pins* the earlier one.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::ReleaseId;
use medveil_linkage::Patient;

use super::identities::{self, Identity};
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::progress::Progress;
use crate::record_patients::RecordPatients;
use crate::run::Patients;
use crate::source::Dataset;
use crate::vault::Vault;

/// By record number, inputs that replace what the source says. `None` matches nobody elsewhere.
pub(crate) type Pins = BTreeMap<String, Option<String>>;

/// The patient as a pin describes them, if they have one.
pub(crate) fn pinned(pins: &Pins, number: &str) -> Option<Patient> {
    let input = pins.get(number)?.clone();
    Some(match input.as_ref().is_some_and(|input| input.starts_with("id/")) {
        true => Patient { by_id: input, ..Patient::default() },
        false => Patient { by_name: input, ..Patient::default() },
    })
}

/// Replaces the identities that have a pin.
pub(crate) fn apply(pins: &Pins, identities: &mut BTreeMap<String, Identity>) {
    for (number, identity) in identities {
        if let Some(patient) = pinned(pins, number) {
            *identity = Identity { patient, rows: Vec::new() };
        }
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The pins of a delivery.
    pub(crate) fn pins(
        &self,
        delivery: (ReleaseId, u64),
        progress: &Progress,
        dataset: &Dataset,
        patients: &Patients<'_>,
    ) -> Result<Pins, JobError> {
        let (before, issuer) =
            (self.inputs_before(delivery, progress)?, self.store.issuer(progress.dataset)?);
        let strangers = self.store.strangers()?.into_iter().filter_map(|[one, other]| {
            Some([issuer.number(&one)?.to_owned(), issuer.number(&other)?.to_owned()])
        });
        let strangers = BTreeSet::from_iter(strangers);
        if before.is_empty() && strangers.is_empty() {
            return Ok(Pins::new());
        }
        let mut wanted = patients.members.clone();
        wanted.extend(before.keys().chain(strangers.iter().flatten()).cloned());
        let files = dataset.files.iter().zip(&dataset.schema);
        let now = identities::of_source(files, patients.of, &wanted)?;
        let mut pins = keep_inputs(&before, &now);
        separate(&strangers, &now, &mut pins);
        // The identity of a patient who has left the source is not kept.
        Ok(patients.of.ids().filter_map(|number| pins.remove_entry(number)).collect())
    }

    /// The inputs that the recipient's delivery before has used.
    pub(super) fn inputs_before(
        &self,
        delivery: (ReleaseId, u64),
        progress: &Progress,
    ) -> Result<Pins, JobError> {
        let mut inputs = Pins::new();
        let Some(((id, number), figures)) = self.delivery_before(delivery, progress)? else {
            return Ok(inputs);
        };
        // A restore may have lost the copy or the notes, and a withdrawal must not wait for them.
        match self.open_version(progress.dataset, figures.dataset_version) {
            Ok(source) => {
                let patients =
                    RecordPatients::read(&source, &self.dataset(progress.dataset)?.0.patient)?;
                let files = source.files.iter().zip(&source.schema);
                let members = self.store.members(id, number)?;
                for (number, identity) in identities::of_source(files, &patients, &members)? {
                    inputs.insert(number, identity.patient.input().map(str::to_owned));
                }
            }
            Err(JobError::Reason(reason)) => {
                tracing::warn!(release = %id, %reason, "corrected identities get new pseudonyms");
            }
            Err(error) => return Err(error),
        }
        inputs.extend(self.read_private(id, number).into_iter().flat_map(|notes| notes.pins));
        Ok(inputs)
    }
}

/// Pins each earlier input that has changed, unless it has turned out to be somebody else's.
fn keep_inputs(before: &Pins, now: &BTreeMap<String, Identity>) -> Pins {
    let owners: BTreeMap<&str, &Patient> = (now.values())
        .filter_map(|Identity { patient, .. }| Some((patient.input()?, patient)))
        .collect();
    let (mut pins, mut corrections) = (Pins::new(), BTreeMap::new());
    for (number, earlier) in before {
        let patient = &now[number].patient;
        let owner = earlier.as_deref().and_then(|input| owners.get(input));
        let is_own =
            owner.is_none_or(|owner| owner.by_name.is_some() && owner.by_name == patient.by_name);
        if earlier.as_deref() != patient.input() && is_own {
            pins.insert(number.clone(), earlier.clone());
            corrections.extend(patient.input().zip(earlier.as_ref()));
        }
    }
    // A new record number of such a patient joins the pseudonym that the recipient has.
    for (number, identity) in now.iter().filter(|(number, _)| !before.contains_key(*number)) {
        if let Some(earlier) = identity.patient.input().and_then(|input| corrections.get(input)) {
            pins.insert(number.clone(), Some((*earlier).clone()));
        }
    }
    pins
}

/// Unlinks people with one input whom the steward has told apart. Their common pseudonym leaves the
/// delivery, so the recipient is told to delete the rows of the one who refused.
fn separate(strangers: &BTreeSet<[String; 2]>, now: &BTreeMap<String, Identity>, pins: &mut Pins) {
    let input =
        |number: &String| pins.get(number).map_or(now[number].patient.input(), Option::as_deref);
    let confused = strangers.iter().filter(|[one, other]| input(one) == input(other));
    let unlinked = Vec::from_iter(confused.flatten().map(|number| (number.clone(), None)));
    pins.extend(unlinked);
}
