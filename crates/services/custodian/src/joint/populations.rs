//! Compares a delivery with the exact answers that its recipient has.
//!
//! An exact sum, less the sum over the delivered records, describes whoever is missing from these.
//! The recipient can filter records as a query does, and so a delivery is compared in two ways:
//! with the patients behind each figure, and with all whom the query could have selected.

use std::collections::{BTreeSet, HashSet};
use std::path::Path;

use medveil_deid_core::cell::identity;
use medveil_deid_core::study::Prf;
use medveil_genomics::AssociationQuestion;
use medveil_jobs::{CELL_KEY, Query, Told};
use medveil_ledger::answer_rules::AnswerPlan;
use medveil_ledger::state::job::{JobQuestion, Joined};
use medveil_ledger::state::request::Subject;
use medveil_ledger::{DatasetId, Digest, RequestId};

use super::folder::{entries, read, write};
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, Reader, Tip, latest};
use crate::membership::Cohorts;
use crate::project::DeliveryId;
use crate::reason::Reason;
use crate::recovery::held;
use crate::vault::Vault;

/// The ending of the file with an attempt's consenting patients: a sorted fingerprint for each.
pub(super) const POPULATION: &str = "patients";

type Fingerprint = [u8; 8];

/// Whether a job's answer under a contract with this plan has no noise. Its query decides, since a
/// requester may pay for noise without asking for any.
pub(crate) fn is_exact(
    ledger: &dyn Reader,
    id: RequestId,
    plan: Digest,
) -> Result<bool, LedgerError> {
    if matches!(AnswerPlan::parse(plan), Some(AnswerPlan::CellKey(_))) {
        return Ok(false);
    }
    let text =
        latest::<JobQuestion>(ledger, &id)?.map(|found| found.value.text).unwrap_or_default();
    let has_noise = match AssociationQuestion::is_meant(&text) {
        true => AssociationQuestion::parse(&text).is_ok_and(|own| own.noise.is_some()),
        false => Query::parse(&text).is_ok_and(|own| own.question.privacy.is_some()),
    };
    Ok(!has_noise)
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Refuses a delivery whose new patients would leave only a few of an exact answer unknown.
    pub(crate) fn check_exact_answers(
        &self,
        (id, version): DeliveryId,
        dataset: DatasetId,
        grant: &Grant,
        members: &BTreeSet<String>,
    ) -> Result<(), JobError> {
        let recipient = grant.request.organisation;
        let folder = self.history(recipient);
        let is_asked = grant.request.ask.subject == Subject::Cohort && folder.exists();
        let Some(key) = is_asked.then(|| self.stored_fingerprint_key()).transpose()?.flatten()
        else {
            return Ok(());
        };

        // A delivery that only removes patients is never held up.
        let own = Cohorts::read(&self.store.db, id, &Vec::from_iter(1..version))?;
        if members.iter().all(|patient| !own.spans_of(patient).is_empty()) {
            return Ok(());
        }
        let told = Told::read(&folder, &key);
        let told = told.map_err(|error| Reason::Source { fault: error.to_string() })?;
        if told.has_nearly(members.iter().map(String::as_str), &key) {
            return Err(Reason::ExactAnswer.into());
        }

        let mut files = entries(&folder)?;
        files.retain(|path| path.extension().is_some_and(|ending| ending == POPULATION));
        if files.is_empty() {
            return Ok(());
        }
        // A variable may be in this project alone, or in all that the recipient has.
        let others = self.store.received(dataset, recipient, id)?;
        let in_project = fingerprints(own.patients(), &key);
        let in_any = &in_project | &fingerprints(others.iter().flat_map(Cohorts::patients), &key);
        let delivered = fingerprints(members, &key);
        for path in files {
            let bytes = read(&path)?.unwrap_or_default();
            let population = bytes.as_chunks().0;
            if [&in_project, &in_any].iter().any(|held| isolates(population, held, &delivered)) {
                return Err(Reason::ExactAnswer.into());
            }
        }
        Ok(())
    }

    /// Stores the patients of an attempt beside its `entry`.
    pub(super) fn note_population(
        &self,
        entry: &Path,
        patients: &BTreeSet<String>,
    ) -> Result<(), CustodianError> {
        let mut all = Vec::from_iter(fingerprints(patients, &self.fingerprint_key()?));
        all.sort_unstable();
        write(&entry.with_extension(POPULATION), all.as_flattened())
    }

    /// Selects the patients of an answer again whose record a restore has lost. Without its version
    /// of the source, the latest one serves.
    pub(super) fn recover_population(
        &self,
        entry: &Path,
        (id, dataset): (RequestId, DatasetId),
        joined: &Joined,
    ) -> Result<(), JobError> {
        let height = joined.cohort_at;
        let Some(grant) = self.grant_at(id, height)? else { return Ok(()) };
        if !is_exact(&self.ledger, id, grant.obligations.plan)? {
            return Ok(());
        }
        let time_ms = self.ledger.time_ms(height).map_err(|_| held("node.history_missing"))?;
        let source = self.open_version(dataset, joined.dataset_version);
        let source = source.or_else(|_| self.current(dataset).map(|(_, source)| source))?;
        let patients = self.patients_of(dataset, &source)?;
        let patients = self.consenting(dataset, &patients, &grant, Tip { height, time_ms })?;
        Ok(self.note_population(entry, &patients)?)
    }
}

/// Whether a recipient who `held` some patients lacks only a few of a population once it has the
/// `delivered` ones, and lacked more before.
fn isolates(
    population: &[Fingerprint],
    held: &HashSet<Fingerprint>,
    delivered: &HashSet<Fingerprint>,
) -> bool {
    let lacked = population.iter().filter(|patient| !held.contains(*patient));
    let left = lacked.clone().filter(|patient| !delivered.contains(*patient)).count();
    (1..CELL_KEY.fewest).contains(&(left as u64)) && left < lacked.count()
}

fn fingerprints<'a>(ids: impl IntoIterator<Item = &'a String>, key: &Prf) -> HashSet<Fingerprint> {
    let fingerprint = |id: &String| {
        *key.tag(&[identity(id).as_bytes()]).first_chunk().expect("a tag has 32 bytes")
    };
    ids.into_iter().map(fingerprint).collect()
}
