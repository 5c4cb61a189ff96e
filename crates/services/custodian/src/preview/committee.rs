//! Previews a pending request for its committee: the size of the cohort, the verdict, a bound on
//! the risk, what would leave, and the lost columns.
//!
//! Criteria and row filters could be chosen so that one patient decides the answer. So the size has
//! the noise of a feasibility count, each request is previewed once, and previews are rationed like
//! counts. The plan is never tried on what they select, but on a random sample of the noisy size.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use medveil_deid_core::study::Prf;
use medveil_ledger::state::job::{Job, JobFault};
use medveil_ledger::state::request::{Request, RequestStatus};
use medveil_ledger::{DatasetId, OrganisationId, ReleaseId, RequestId};
use medveil_protocol::document::Document;
use medveil_protocol::{PreviewVerdict, QueryTrial, ReleasePreview, build};
use medveil_report::Statement;
use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};

use super::{
    NO_REQUEST, PreviewError, ReadOnly, assumed_grant, judged, outcome, read_only, releases_cohorts,
};
use crate::classes::scope::Scope;
use crate::confirmed_schema::require_confirmed;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError, file_fault};
use crate::files::make_private;
use crate::grant::Grant;
use crate::ledger::{Reader, Tip, latest};
use crate::progress::Cohort;
use crate::reason::Reason;
use crate::selection::Selection;
use crate::selection::count::{MAX_COUNTS, WINDOW_MS, blurred};
use crate::selection::members::{Draft, Members};
use crate::selection::refusal::QUOTA;
use crate::settings::Settings;
use crate::statement;

/// Four times the scale of a count's noise. Closer to the minimum, a verdict would often be wrong.
const MARGIN: u64 = 20;
const RISK_STEP_PPM: u32 = statement::RISK_STEP * 10_000;

/// Previews each of the `owner`'s datasets in a request. `criteria` is the document that the
/// request binds, if any. There are no previews unless the request is for a cohort and pending.
///
/// # Errors
/// [`PreviewError`]. A release that would be refused is a verdict, not an error.
pub fn preview_for_committee(
    settings: Settings,
    ledger: &dyn Reader,
    owner: OrganisationId,
    id: RequestId,
    criteria: Option<Document>,
) -> Result<Vec<ReleasePreview>, PreviewError> {
    let request = latest::<Request>(ledger, &id)?.map(|found| found.value);
    let Some(request) = request.filter(|request| request.status == RequestStatus::Pending) else {
        return Ok(Vec::new());
    };
    let (ask, tip) = (&request.ask, ledger.tip()?);
    let criteria = criteria.filter(|document| document.digest() == ask.query);
    let selection = criteria.and_then(|document| Selection::new(document).ok());
    let selection = selection.filter(|selection| !selection.is_count());
    let mut grant = assumed_grant(ledger, ask.clone(), request.organisation, tip)?;
    grant.obligations.epsilon = ask.epsilon;
    if !releases_cohorts(&grant.terms) || Selection::is_bound_to(ask) && selection.is_none() {
        return Ok(Vec::new());
    }
    let mut custodian = read_only(settings, ledger, owner)?;
    let own = ask.datasets.iter().filter(|dataset| custodian.datasets.contains_key(dataset));
    let own: Vec<_> = own.collect();
    let mut previews = Vec::new();
    for dataset in own {
        let stored = custodian.stored(id, *dataset, request.organisation);
        previews.push(match stored.read() {
            Some(preview) => preview,
            None if stored.is_rationed(tip) => rationed(*dataset),
            None => {
                custodian.review_for_preview()?;
                let tried = custodian.count_and_try(id, *dataset, &grant, selection.as_ref(), tip);
                match outcome(tried)? {
                    Ok(preview) => stored.write(tip, preview)?,
                    // Nothing was counted, so there is nothing to ration.
                    Err(reason) if reason.may_pass() => judged(*dataset, Err(&reason)),
                    Err(reason) => stored.write(tip, judged(*dataset, Err(&reason)))?,
                }
            }
        });
    }
    Ok(previews)
}

/// Tries a query on the `owner`'s dataset. There is no trial unless the query is pending.
///
/// # Errors
/// [`PreviewError`]. A query that would fail is a verdict, not an error.
pub fn try_for_committee(
    settings: Settings,
    ledger: &dyn Reader,
    owner: OrganisationId,
    id: RequestId,
) -> Result<Option<QueryTrial>, PreviewError> {
    let request = latest::<Request>(ledger, &id)?.map(|found| found.value);
    let request = request.filter(|request| request.status == RequestStatus::Pending);
    let job = latest::<Job>(ledger, &id)?.map(|found| found.value);
    let Some((request, job)) = request.zip(job) else { return Ok(None) };
    let Some(&dataset) = job.hospitals.get(&owner) else { return Ok(None) };

    let (mut custodian, tip) = (read_only(settings, ledger, owner)?, ledger.tip()?);
    let stored = custodian.stored(id, dataset, request.organisation);
    if let Some(trial) = stored.read() {
        return Ok(Some(trial));
    }
    if stored.is_rationed(tip) {
        let verdict = PreviewVerdict::Untried;
        return Ok(Some(build!(QueryTrial { dataset, verdict, fault: None, below: None })));
    }
    let mut grant = assumed_grant(ledger, request.ask.clone(), request.organisation, tip)?;
    grant.obligations.epsilon = request.ask.epsilon;
    custodian.review_for_preview()?;
    let trial = custodian.try_query((id, job), grant, tip)?;
    // Any other verdict follows from the dataset's layout, which the hospital may yet correct.
    let has_counted =
        trial.verdict == PreviewVerdict::Passes || trial.fault == Some(JobFault::Type);
    Ok(Some(if has_counted { stored.write(tip, trial)? } else { trial }))
}

/// The file of a request's preview. Repeated previews would show each change of a consent.
struct Stored {
    /// It has all previews of one dataset for one applicant.
    folder: PathBuf,
    path: PathBuf,
}

impl Stored {
    fn read<T: DeserializeOwned>(&self) -> Option<T> {
        read(&self.path).map(|(_, preview)| preview)
    }

    /// Whether the applicant has caused too many previews of late.
    fn is_rationed(&self, tip: Tip) -> bool {
        let stored = fs::read_dir(&self.folder).into_iter().flatten().flatten();
        let times = stored.filter_map(|entry| Some(read::<IgnoredAny>(&entry.path())?.0));
        let recent = times.filter(|time_ms| tip.time_ms.saturating_sub(*time_ms) < WINDOW_MS);
        recent.count() as u64 >= MAX_COUNTS
    }

    fn write<T: Serialize>(&self, tip: Tip, preview: T) -> Result<T, CustodianError> {
        make_private(&self.folder)?;
        let (path, text) = (&self.path, serde_json::json!([tip.time_ms, preview]).to_string());
        crate::durable::write(path, &path.with_extension("partial"), text.as_bytes())
            .map_err(file_fault(path))?;
        Ok(preview)
    }
}

impl Custodian<ReadOnly<'_>, ReadOnly<'_>> {
    fn stored(&self, id: RequestId, dataset: DatasetId, applicant: OrganisationId) -> Stored {
        let folder = self.settings.folder.join("previews").join(format!("{dataset}-{applicant}"));
        Stored { path: folder.join(format!("{id}.json")), folder }
    }

    fn count_and_try(
        &self,
        id: RequestId,
        dataset: DatasetId,
        grant: &Grant,
        selection: Option<&Selection>,
        tip: Tip,
    ) -> Result<ReleasePreview, JobError> {
        let plan = self.agreed_plan(grant)?;
        let (dataset_version, mut source) = self.current(dataset)?;
        require_confirmed(&plan, &source.schema)?;
        self.amend_for_selection(
            (NO_REQUEST, 1),
            (dataset, dataset_version),
            &mut source,
            grant,
            selection,
        )?;
        let (request, source) = (NO_REQUEST, &source);
        let draft = Draft { request, dataset, version: 1, source, grant, selection, tip };
        let Members { selected, excluded } = self.members(&draft)?;
        let has_criteria = selection.is_some_and(Selection::depends_on_values);
        // Under criteria, a wait would tell that a held patient meets them.
        if !selection.is_some_and(Selection::has_criteria) {
            self.check_holds(dataset, grant, tip, &selected)?;
        }
        let selected = self.unheld(dataset, grant, tip, selected)?;
        let release = ReleaseId::derive(request, dataset);
        let earlier = self.store.received(dataset, grant.request.organisation, release)?;
        self.check_columns(&draft, &earlier)?;
        let (key, least) = (&self.dataset(dataset)?.1, grant.obligations.min_cohort);
        let seed = key.subkey(&["committee-preview", &id.to_string()]);
        let size = blurred(selected.len() as u64, least, &seed);
        let least = u64::from(least);
        // INVARIANT: from here on, only `size` depends on who meets the criteria.
        let mut members = self.unheld(dataset, grant, tip, &selected | &excluded)?;
        if has_criteria {
            let order = key.prf(&["committee-sample", &id.to_string()]);
            members = sample(members, size.unwrap_or(0), &order);
        }
        let unfiltered = selection.map(Selection::without_row_filters);
        let (selection, patients) = (unfiltered.as_ref(), members.len() as u64);
        let (granted, patient) = (&grant.request.ask.classes, &self.dataset(dataset)?.0.patient);
        let scope = Scope { granted, schema: &source.schema, patient, selection };
        let limit = grant.obligations.max_risk_ppm;
        let mut preview = if has_criteria && !size.is_ok_and(|size| size >= least + MARGIN) {
            untried(dataset, statement::worst_case(size.ok(), f64::from(limit) / 1e6, &plan, scope))
        } else {
            let try_plan = || -> Result<_, JobError> {
                if patients < least {
                    return Err(Reason::CohortSmall { patients, least }.into());
                }
                // A sample cannot be compared with earlier releases.
                let (added, removed) = match has_criteria {
                    true => (0, 0),
                    false => self.differences(request, 1, dataset, grant, &mut members)?,
                };
                let cohort = Cohort { at: tip.height, dataset_version, patients, added, removed };
                self.trial(dataset, grant, selection, cohort, members)
            };
            let tried = outcome(try_plan())?;
            let mut preview = judged(dataset, tried.as_ref());
            // Under criteria, the bound says no more than the verdict does.
            if let Some(found) = tried.as_ref().ok().and_then(|estimate| estimate.statement.clone())
            {
                let mut found = statement::blur(found, size.ok());
                if has_criteria {
                    statement::bound(&mut found, f64::from(limit) / 1e6, &plan, scope);
                }
                preview.statement = Some(statement::to_message(found));
            }
            preview.risk_ppm = tried.ok().map(|estimate| match has_criteria {
                true => limit,
                false => estimate.risk_ppm.max(1).next_multiple_of(RISK_STEP_PPM).min(limit),
            });
            preview
        };
        (preview.patients, preview.below) = (size.ok(), size.err());
        Ok(preview)
    }
}

fn rationed(dataset: DatasetId) -> ReleasePreview {
    let mut preview = judged(dataset, Err(&Reason::Ledger { name: QUOTA.0.into() }));
    preview.verdict = PreviewVerdict::Untried;
    preview
}

fn untried(dataset: DatasetId, worst_case: Statement) -> ReleasePreview {
    let mut preview = judged(dataset, Err(&Reason::Empty));
    (preview.verdict, preview.obstacle) = (PreviewVerdict::Untried, None);
    preview.statement = Some(statement::to_message(worst_case));
    preview
}

/// The first `size` patients in a secret `order`.
fn sample(patients: BTreeSet<String>, size: u64, order: &Prf) -> BTreeSet<String> {
    let mut patients = Vec::from_iter(patients);
    patients.sort_by_cached_key(|patient| order.tag(&[patient.as_bytes()]));
    patients.into_iter().take(size as usize).collect()
}

/// A stored preview, with the ledger's time at which it was made.
fn read<T: DeserializeOwned>(path: &Path) -> Option<(u64, T)> {
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}
