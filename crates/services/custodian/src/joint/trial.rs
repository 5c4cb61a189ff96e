//! Tries a pending query on this hospital's records, so that the committee need not vote on one
//! that cannot be answered.
//!
//! Whether tables and columns exist describes no patient. Whether their values can be read, and
//! whether enough patients are selected, could. So both are judged with noise.

use medveil_ledger::RequestId;
use medveil_ledger::state::job::{Job, JobFault};
use medveil_protocol::{PreviewVerdict, QueryTrial, build};

use super::folder::JobFolder;
use super::{Part, Stop};
use crate::custodian::Custodian;
use crate::error::{CustodianError, file_fault};
use crate::grant::Grant;
use crate::ledger::Tip;
use crate::preview::ReadOnly;
use crate::selection::count::blurred;

impl Custodian<ReadOnly<'_>, ReadOnly<'_>> {
    /// Takes the first steps of a job in a temporary folder, as if it had this `grant`.
    pub(crate) fn try_query(
        &self,
        (id, job): (RequestId, Job),
        grant: Grant,
        tip: Tip,
    ) -> Result<QueryTrial, CustodianError> {
        // If a trial is killed, the custodian removes this folder at its next start.
        let scratch = tempfile::Builder::new().prefix("run-").tempdir_in(&self.settings.folder);
        let scratch = scratch.map_err(file_fault(&self.settings.folder))?;
        let part = Part { id, job, grant, folder: JobFolder::new(scratch.path(), id) };

        let (verdict, fault, below) = match self.unreached_minimum(&part, tip) {
            Ok(below) => (PreviewVerdict::Passes, None, below),
            Err(Stop::Leave(fault)) => (PreviewVerdict::Fails, Some(fault), None),
            Err(Stop::Error(error)) => return Err(error),
            Err(_) => (PreviewVerdict::Waits, None, None),
        };
        Ok(build!(QueryTrial { dataset: self.dataset_of(&part), verdict, fault, below }))
    }

    /// The minimum of a cell, if an analysis probably has fewer patients here. Other hospitals may
    /// make up for that.
    fn unreached_minimum(&self, part: &Part, tip: Tip) -> Result<Option<u64>, Stop> {
        let (terms, query) = self.terms_of(part)?;
        let (_, consenting) = self.write_records(part, tip, 0)?;
        let records = self.query_records(part, &query)?;
        let found = self.dataset(self.dataset_of(part));
        let (_, secrets) = found.map_err(|_| Stop::Leave(JobFault::Source))?;
        let fewest = query.fewest_patients(records, &secrets.prf(&["query-trial"]), terms.rules);
        let fewest = fewest.map_err(|error| part.leave(&error))?;

        let is_below = |count: u64, least: u32, purpose: &str| {
            blurred(count, least, &secrets.subkey(&[purpose, &part.id.to_string()])).err()
        };
        let min_cohort = part.grant.obligations.min_cohort;
        Ok(is_below(consenting.len() as u64, min_cohort, "query-trial-cohort")
            .or_else(|| is_below(fewest, terms.rules.fewest as u32, "query-trial-cells")))
    }
}
