//! Previews a pending request for its committee: the size of the cohort, the verdict, a bound on
//! the risk, what would leave, and the lost columns.
//!
//! Criteria and row filters could be chosen so that one patient decides the answer. So the size has
//! the noise of a feasibility count, each request is previewed once, and previews are rationed like
//! counts. The plan is never tried on what they select, but on a random sample of the noisy size.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use medveil_deid_core::study::Prf;
use medveil_ledger::state::request::{Request, RequestStatus};
use medveil_ledger::{DatasetId, OrganisationId, ReleaseId, RequestId};
use medveil_protocol::document::Document;
use medveil_protocol::{PreviewVerdict, ReleasePreview};
use medveil_report::Statement;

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
    let once = |dataset: &DatasetId| custodian.once(id, *dataset, &grant, selection.as_ref(), tip);
    Ok(own.into_iter().map(once).collect::<Result<_, _>>()?)
}

impl Custodian<ReadOnly<'_>, ReadOnly<'_>> {
    /// The stored preview, or a new one. Repeated previews would show each change of a consent.
    fn once(
        &mut self,
        id: RequestId,
        dataset: DatasetId,
        grant: &Grant,
        selection: Option<&Selection>,
        tip: Tip,
    ) -> Result<ReleasePreview, CustodianError> {
        let applicant = grant.request.organisation;
        let folder = self.settings.folder.join("previews").join(format!("{dataset}-{applicant}"));
        let path = folder.join(format!("{id}.json"));
        if let Some((_, preview)) = read(&path) {
            return Ok(preview);
        }
        let stored = fs::read_dir(&folder).into_iter().flatten().flatten();
        let times = stored.filter_map(|entry| Some(read(&entry.path())?.0));
        let recent = times.filter(|time_ms| tip.time_ms.saturating_sub(*time_ms) < WINDOW_MS);
        if recent.count() as u64 >= MAX_COUNTS {
            let mut rationed = judged(dataset, Err(&Reason::Ledger { name: QUOTA.0.into() }));
            rationed.verdict = PreviewVerdict::Untried;
            return Ok(rationed);
        }
        self.review_for_preview()?;
        let preview = match outcome(self.count_and_try(id, dataset, grant, selection, tip))? {
            Ok(preview) => preview,
            // Nothing was counted, so there is nothing to ration.
            Err(reason) if reason.may_pass() => return Ok(judged(dataset, Err(&reason))),
            Err(reason) => judged(dataset, Err(&reason)),
        };
        make_private(&folder)?;
        let text = serde_json::json!([tip.time_ms, preview]).to_string();
        crate::durable::write(&path, &path.with_extension("partial"), text.as_bytes())
            .map_err(file_fault(&path))?;
        Ok(preview)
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
fn read(path: &Path) -> Option<(u64, ReleasePreview)> {
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}
