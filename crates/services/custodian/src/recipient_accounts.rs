//! Lists what each recipient has of this hospital's datasets.
//!
//! The ledger has every release, answer and approved output, so no restore can shorten the list.
//! The custodian adds which deliveries it has measured together with their recipient's others.

use std::collections::BTreeMap;

use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::hosting::{Hosting, RunCounts};
use medveil_ledger::state::job::{Job, JobEnd};
use medveil_ledger::state::project::Deliveries;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Request, Subject};
use medveil_ledger::{DatasetId, OrganisationId, ReleaseId, RequestId};
use medveil_protocol::{Disclosed, Disclosure, RecipientAccount, build};

use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::joint::is_exact;
use crate::ledger::{Reader, at, latest};
use crate::preview::{ReadOnly, read_only};
use crate::settings::Settings;

/// A disclosure, with the height of its block.
struct Entry {
    height: u64,
    request: RequestId,
    content: Disclosed,
}

/// The accounts that follow from these `requests`, one for each recipient and dataset of `owner`.
///
/// # Errors
/// The ledger or the custodian's files cannot be read.
pub fn recipient_accounts(
    settings: Settings,
    ledger: &dyn Reader,
    owner: OrganisationId,
    requests: &[RequestId],
) -> Result<Vec<RecipientAccount>, CustodianError> {
    let custodian = read_only(settings, ledger, owner)?;
    let mut entries = BTreeMap::<_, Vec<Entry>>::new();
    for id in requests {
        let request = latest::<Request>(ledger, id)?.map(|found| found.value);
        // A referral is care for one patient, and not everybody may know of it.
        let Some(request) = request.filter(|own| own.ask.subject == Subject::Cohort) else {
            continue;
        };
        for dataset in request.ask.datasets.iter().filter(|id| custodian.datasets.contains_key(id))
        {
            if let Some(entry) = custodian.entry_of((*id, &request), *dataset)? {
                entries.entry((request.organisation, *dataset)).or_default().push(entry);
            }
        }
    }
    entries.into_iter().map(|(key, entries)| custodian.account(key, entries)).collect()
}

impl Custodian<ReadOnly<'_>, ReadOnly<'_>> {
    /// What a request has had of a dataset, if anything.
    fn entry_of(
        &self,
        (id, request): (RequestId, &Request),
        dataset: DatasetId,
    ) -> Result<Option<Entry>, CustodianError> {
        let (ledger, contract) = (&self.ledger, &request.ask.contract);
        if let Some(job) = latest::<Job>(ledger, &id)? {
            let has_joined = job.value.joined.contains_key(&ledger.owner);
            if !has_joined || !matches!(job.value.end, Some(JobEnd::Answered(_))) {
                return Ok(None);
            }
            // A later revision of the contract may have other rules.
            let terms = at::<Contract>(ledger, contract, job.height)?.map(|own| own.value.terms);
            let is_exact = terms.map_or(Ok(true), |terms| is_exact(ledger, id, terms.plan))?;
            let content = Disclosed::Answer { is_exact };
            return Ok(Some(Entry { height: job.height, request: id, content }));
        }

        let release = ReleaseId::derive(id, dataset);
        let Some(posted) = latest::<Release>(ledger, &release)? else { return Ok(None) };
        let (mut height, patients) = (posted.height, posted.value.figures.patients);
        let content = if latest::<Hosting>(ledger, contract)?.is_some() {
            let counts = latest::<RunCounts>(ledger, &id)?;
            height = counts.as_ref().map_or(height, |counts| counts.height);
            Disclosed::Outputs { runs: counts.map_or(0, |counts| counts.value.released), patients }
        } else {
            let described = latest::<Deliveries>(ledger, &release)?;
            let own = posted.value.figures.risk_ppm;
            Disclosed::Records {
                deliveries: posted.version,
                patients,
                risk_ppm: described.map_or(own, |all| all.value.risk_ppm.max(own)),
                is_destroyed: self.has_destroyed(request.organisation, release)?,
            }
        };
        Ok(Some(Entry { height, request: id, content }))
    }

    fn account(
        &self,
        (recipient, dataset): (OrganisationId, DatasetId),
        mut entries: Vec<Entry>,
    ) -> Result<RecipientAccount, CustodianError> {
        entries.sort_by_key(|entry| entry.height);
        let held = Vec::from_iter(entries.iter().filter(|own| own.content.held_risk().is_some()));

        // The latest delivery has met all others as they are now.
        let is_measured = match held[..] {
            [_, .., &Entry { request, content: Disclosed::Records { deliveries, .. }, .. }] => self
                .store
                .covers_other_projects((ReleaseId::derive(request, dataset), deliveries))?,
            _ => true,
        };
        let risks = held.iter().filter_map(|entry| entry.content.held_risk());
        let risk_ppm = risks.max().filter(|_| is_measured);

        let mut disclosures = Vec::new();
        for Entry { height, request, content } in entries {
            let time_ms = self.ledger.time_ms(height)?;
            disclosures.push(build!(Disclosure { request, time_ms, content }));
        }
        Ok(build!(RecipientAccount { recipient, dataset, risk_ppm, disclosures }))
    }
}
