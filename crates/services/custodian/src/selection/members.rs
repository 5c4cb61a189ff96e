//! Narrows the consenting patients to a selection, and compares them with earlier releases.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Ask, Request, Subject};
use medveil_ledger::{DatasetId, ReleaseId, RequestId};
use medveil_protocol::document::Document;

use super::evaluate::{Evaluation, Input};
use super::needs::{calendar, with_needs};
use super::refusal::{COLUMNS, INVALID, SIZE, Stop, UNAVAILABLE, refused};
use super::{Selection, guard};
use crate::classes::scope::Scope;
use crate::custodian::Custodian;
use crate::error::{JobError, file_fault};
use crate::files::make_private;
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::layout::SchemaFile;
use crate::ledger::{Ledger, Tip, latest};
use crate::membership::{Cohorts, Span};
use crate::models::Models;
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::run::Purpose;
use crate::source::Dataset;
use crate::vault::Vault;

/// The version of a release for which patients are selected.
pub(crate) struct Draft<'a> {
    pub(crate) request: RequestId,
    pub(crate) dataset: DatasetId,
    pub(crate) version: u64,
    pub(crate) source: &'a Dataset,
    pub(crate) grant: &'a Grant,
    pub(crate) selection: Option<&'a Selection>,
    pub(crate) tip: Tip,
}

pub(crate) struct Members {
    pub(crate) selected: BTreeSet<String>,
    /// Patients who consent, but do not meet the criteria.
    pub(crate) excluded: BTreeSet<String>,
}

impl Members {
    /// Leaves out the patients who are not in the version `before`, and would stand out.
    fn hold_back_newcomers(&mut self, before: &BTreeSet<String>, others: &[Cohorts], least: usize) {
        let newcomers =
            Members { selected: &self.selected - before, excluded: &self.excluded - before };
        let excludes_enough = self.excluded.len() >= least;
        for [selected, excluded] in newcomers.groups(others) {
            if !excludes_enough || selected.len() < least || (1..least).contains(&excluded.len()) {
                selected.into_iter().for_each(|patient| _ = self.selected.remove(patient));
            }
        }
    }

    /// Groups the patients by the earlier releases that have them, and cuts each group into those
    /// who are selected and those who are excluded. Any union, intersection or difference of
    /// releases consists of such groups.
    fn groups(&self, earlier: &[Cohorts]) -> Vec<[Vec<&String>; 2]> {
        let mut groups = BTreeMap::<Vec<&[Span]>, [Vec<&String>; 2]>::new();
        for (side, patients) in [&self.selected, &self.excluded].into_iter().enumerate() {
            for patient in patients {
                let releases = earlier.iter().map(|cohorts| cohorts.spans_of(patient));
                groups.entry(releases.collect()).or_default()[side].push(patient);
            }
        }
        groups.into_values().collect()
    }

    /// The size of the smallest part into which the cohort cuts such a group.
    fn smallest_part(&self, earlier: &[Cohorts]) -> Option<u64> {
        let parts =
            self.groups(earlier).into_iter().filter(|[selected, _]| !selected.is_empty()).flatten();
        parts.map(|part| part.len() as u64).filter(|size| *size > 0).min()
    }
}

impl Draft<'_> {
    fn release(&self) -> ReleaseId {
        ReleaseId::derive(self.request, self.dataset)
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The selection that a request binds. A copy stays, since later requests are compared with it.
    pub(crate) fn selection(
        &self,
        request: RequestId,
        ask: &Ask,
    ) -> Result<Option<Selection>, JobError> {
        if !Selection::is_bound_to(ask) {
            return Ok(None);
        }
        let folder = self.settings.folder.join("selections");
        let path = folder.join(ask.query.to_string());
        let is_bound = |document: &Document| document.digest() == ask.query;
        let kept = std::fs::read(&path).ok().and_then(Document::from_bytes).filter(is_bound);
        let document = if let Some(document) = kept {
            document
        } else {
            let fetched = self.vault.request_document(request, ask.query).filter(is_bound);
            let document = fetched.ok_or_else(|| Reason::Held { name: UNAVAILABLE.0.into() })?;
            make_private(&folder)?;
            crate::durable::write(&path, &path.with_extension("partial"), document.as_bytes())
                .map_err(file_fault(&path))?;
            document
        };
        match Selection::new(document) {
            Ok(selection) if ask.subject == Subject::Cohort => Ok(Some(selection)),
            _ => Err(refused(INVALID, "").into()),
        }
    }

    /// The patients who consent and meet the criteria. Under criteria, only a project gains
    /// patients in a later version, and only those who would pass the checks of a first one.
    pub(crate) fn members(&self, draft: &Draft<'_>) -> Result<Members, Stop> {
        let Draft { source, grant, version, .. } = *draft;
        let patients = RecordPatients::read(source, &self.dataset(draft.dataset)?.0.patient)?;
        let mut candidates =
            self.consenting(draft.dataset, &patients.distinct(), grant, draft.tip)?;
        let Some(selection) = draft.selection else {
            return Ok(Members { selected: candidates, excluded: BTreeSet::new() });
        };
        let release = draft.release();
        let is_later = version > 1 && selection.has_criteria();
        let before = is_later.then(|| self.store.members(release, version - 1)).transpose()?;
        if let Some(before) = &before
            && !self.is_project(grant)?
        {
            candidates = &candidates & before;
        }
        let (plan, scope) =
            (with_needs(self.agreed_plan(grant)?, draft.selection)?, self.scope(draft)?);
        guard::check(selection, &plan, scope)?;
        scope.check_filters(&plan)?;

        let keys = self.release_keys(draft.request, draft.dataset)?;
        let purpose = Purpose {
            handover: None,
            release,
            version,
            plan: &plan,
            models: &Models::new(&source.schema, &plan, scope.patient),
            scope,
            keys: &keys.knowing(self.known_list(release, version)?),
            codes: None,
            time_ms: draft.tip.time_ms,
        };
        let is_read =
            |file: &SchemaFile| selection.decides_by(file) || selection.filters_rows(file);
        let inputs = Input::read(source, &patients, &candidates, is_read);
        let evaluation = Evaluation::new(selection, inputs, &purpose, &self.settings)?;
        if version == 1 {
            evaluation.check_types()?;
            evaluation.check_codes()?;
        }
        let selected = evaluation.patients(candidates.clone())?;
        let mut members = Members { excluded: &candidates - &selected, selected };
        if let Some(before) = &before {
            let others = self.store.received(draft.dataset, grant.request.organisation, release)?;
            members.hold_back_newcomers(before, &others, grant.obligations.min_cohort as usize);
        }
        Ok(members)
    }

    /// Like [`Self::members`], but refuses a first version that would isolate a few patients, alone
    /// or together with the recipient's earlier releases.
    pub(crate) fn checked_members(&self, draft: &Draft<'_>) -> Result<BTreeSet<String>, Stop> {
        let (members, grant) = (self.members(draft)?, draft.grant);
        if draft.version > 1 || grant.request.ask.subject != Subject::Cohort {
            return Ok(members.selected);
        }
        let earlier =
            self.store.received(draft.dataset, grant.request.organisation, draft.release())?;
        self.check_columns(draft, &earlier)?;
        if draft.selection.is_some_and(Selection::has_criteria) {
            let least = u64::from(grant.obligations.min_cohort);
            // Excluding nobody is refused too. Otherwise the refusal of "all but this person, if
            // they have that disease" would answer the question.
            if (members.selected.len().min(members.excluded.len()) as u64) < least {
                return Err(refused(SIZE, ""));
            }
            if let Some(difference) = members.smallest_part(&earlier).filter(|size| *size < least) {
                return Err(Reason::Differencing { difference, least }.into());
            }
        }
        Ok(members.selected)
    }

    /// Releases can be joined by their test results. Age in one and district in another would each
    /// pass the risk limit, and identify patients together. The check ignores whether the cohorts
    /// overlap, or a refusal would reveal that.
    pub(crate) fn check_columns(&self, draft: &Draft<'_>, earlier: &[Cohorts]) -> Result<(), Stop> {
        for Cohorts { release, .. } in earlier {
            let Some(release) = latest::<Release>(&self.ledger, release)? else { continue };
            let id = release.value.request;
            let Some(request) = latest::<Request>(&self.ledger, &id)? else { continue };
            let ask = &request.value.ask;
            let selection = self.selection(id, ask)?;
            if ask.subject != Subject::Cohort || selection.is_none() && draft.selection.is_none() {
                continue;
            }
            let (plan, scope) = (self.agreed_plan(draft.grant)?, self.scope(draft)?);
            let before = Scope { granted: &ask.classes, selection: selection.as_ref(), ..scope };
            let [now, before] = [scope, before].map(|scope| guard::demographics(&plan, scope));
            // True months in one and exact intervals in another would narrow down the days.
            let has_other_calendar = calendar(selection.as_ref()) != calendar(draft.selection);
            if has_other_calendar || !now.is_empty() && !before.is_empty() && now != before {
                return Err(refused(COLUMNS, ""));
            }
        }
        Ok(())
    }

    fn scope<'a>(&'a self, draft: &Draft<'a>) -> Result<Scope<'a>, Reason> {
        Ok(Scope {
            granted: &draft.grant.request.ask.classes,
            schema: &draft.source.schema,
            patient: &self.dataset(draft.dataset)?.0.patient,
            selection: draft.selection,
        })
    }
}
