//! Previews terms that need not be published yet, for an owner who is about to sign them.

use medveil_ledger::bounded::BoundedSet;
use medveil_ledger::state::contract::Standing;
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::request::{Ask, Subject};
use medveil_ledger::terms::Terms;
use medveil_ledger::{ContractId, DatasetId, Digest, OrganisationId};
use medveil_protocol::ReleasePreview;

use super::{
    Estimate, PreviewError, ReadOnly, grant_under, judged, outcome, read_only, releases_cohorts,
};
use crate::confirmed_schema::{UNCONFIRMED, require_confirmed};
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::grant::Grant;
use crate::ledger::{Reader, Tip, latest};
use crate::progress::Cohort;
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::settings::Settings;

/// Previews each of the `owner`'s datasets for a first request for all that the terms allow. There
/// are none if the contract releases no cohorts.
///
/// # Errors
/// [`PreviewError`]. A release that would be refused is a verdict, not an error.
pub fn preview_terms(
    settings: Settings,
    ledger: &dyn Reader,
    owner: OrganisationId,
    contract: ContractId,
    terms: &Terms,
) -> Result<Vec<ReleasePreview>, PreviewError> {
    let tip = ledger.tip()?;
    let grant = widest_grant(ledger, owner, contract, terms, tip)?;
    let Some(grant) = grant.filter(|_| releases_cohorts(terms)) else { return Ok(Vec::new()) };
    let (mut custodian, mut previews) = (read_only(settings, ledger, owner)?, Vec::new());
    custodian.review_for_preview()?;
    for &id in terms.datasets.iter().filter(|id| custodian.datasets.contains_key(id)) {
        let mut patients = None;
        let tried = outcome(custodian.try_terms(id, &grant, tip, &mut patients))?;
        let mut preview = judged(id, tried.as_ref());
        preview.patients = patients;
        preview.risk_ppm = tried.as_ref().ok().map(|estimate| estimate.risk_ppm);
        let statement = tried.as_ref().ok().and_then(|estimate| estimate.statement.clone());
        preview.statement = statement.map(crate::statement::to_message);
        if let Some((notice, reason)) = preview
            .obstacle
            .as_mut()
            .zip(tried.err())
            .filter(|(_, reason)| reason.code() != UNCONFIRMED)
        {
            notice.detail += &format!(": {reason}");
            notice.detail_zh += &format!("：{reason}");
        }
        previews.push(preview);
    }
    Ok(previews)
}

/// The grant of everything to a typical recipient: the first that is named, or one of the first
/// role. `None` if the terms allow no request.
fn widest_grant(
    ledger: &dyn Reader,
    owner: OrganisationId,
    contract: ContractId,
    terms: &Terms,
    tip: Tip,
) -> Result<Option<Grant>, PreviewError> {
    let recipient = match terms.recipients.organisations().first() {
        Some(name) => latest::<Organisation>(ledger, name)?.map(|found| (*name, found.value.role)),
        None => terms.recipients.roles().first().map(|role| (owner, *role)),
    };
    let ask = || {
        let undertakings = terms.conditions.iter().copied();
        let undertakings = undertakings.filter(|condition| condition.is_undertaken());
        Some(Ask {
            contract,
            revision: 0,
            datasets: terms.datasets.clone(),
            purposes: BoundedSet::new(terms.purposes.iter().copied()).ok()?,
            classes: terms.classes.clone(),
            commercial: terms.commercial,
            undertakings: BoundedSet::new(undertakings).ok()?,
            ethics: Some(Digest([0; 32])),
            abroad: None,
            subject: Subject::Cohort,
            query: Digest([0; 32]),
            epsilon: terms.epsilon.per_request,
        })
    };
    let grant = |(ask, recipient)| grant_under(terms.clone(), Standing::Open, ask, recipient, tip);
    Ok(ask().zip(recipient).map(grant))
}

impl Custodian<ReadOnly<'_>, ReadOnly<'_>> {
    /// Sets `consenting` to the size of the cohort, and tries the plan. Consents often come after
    /// the contract, so while there are too few, the plan is tried on all patients.
    fn try_terms(
        &self,
        id: DatasetId,
        grant: &Grant,
        tip: Tip,
        consenting: &mut Option<u64>,
    ) -> Result<Estimate, JobError> {
        let (dataset_version, source) = self.current(id)?;
        require_confirmed(&self.agreed_plan(grant)?, &source.schema)?;
        let all = RecordPatients::read(&source, &self.dataset(id)?.0.patient)?.distinct();
        let mut members = self.consenting(id, &all, grant, tip)?;
        let (patients, least) = (members.len() as u64, u64::from(grant.obligations.min_cohort));
        *consenting = Some(patients);
        let held = self.check_holds(id, grant, tip, &members);
        let everybody = all.into_iter().flatten().flatten();
        if patients < least {
            members = everybody.collect();
        } else {
            drop(everybody);
        }
        let cohort = Cohort { at: tip.height, dataset_version, patients, added: 0, removed: 0 };
        let may_grow = members.len() as u64 >= least;
        let estimate =
            may_grow.then(|| self.trial(id, grant, None, cohort, members)).transpose()?;
        // A plan that would fail matters more than a wait.
        held?;
        let too_few = Reason::CohortSmall { patients, least };
        Ok(estimate.filter(|_| patients >= least).ok_or(too_few)?)
    }
}
