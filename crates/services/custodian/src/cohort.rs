//! Selects the patients of a release by their consents, and compares it with the recipient's
//! earlier releases.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use medveil_deid_core::cell::identity;
use medveil_ledger::state::consent::Answer;
use medveil_ledger::state::dataset::Dataset as Registered;
use medveil_ledger::state::release::{Figures, Release};
use medveil_ledger::state::request::Subject;
use medveil_ledger::{DatasetId, ReleaseId, RequestId};

use crate::confirmed_schema::require_confirmed;
use crate::custodian::Custodian;
use crate::eligibility::{Eligibility, Forms, prefetch};
use crate::error::JobError;
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::keys::suite;
use crate::layout::SchemaFile;
use crate::ledger::{Ledger, Tip, latest};
use crate::membership::Cohorts;
use crate::preview::NO_REQUEST;
use crate::progress::{Cohort, Progress};
use crate::project::continuation::{continued_release, predecessor};
use crate::reason::Reason;
use crate::selection::Selection;
use crate::selection::members::Draft;
use crate::source::Dataset;
use crate::store::{Given, Tie};
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The present version of a dataset on the ledger with its copy.
    pub(crate) fn current(&self, id: DatasetId) -> Result<(u64, Dataset), JobError> {
        let (settings, study) = self.dataset(id)?;
        self.check_usable(id)?;
        let registered = latest::<Registered>(&self.ledger, &id)?;
        let registered = registered.ok_or(Reason::DatasetUnknown { dataset: id })?;
        let dataset = self.open_version(id, registered.version)?;
        let root =
            dataset.root(suite(settings.hashes), |name| study.prf(&["input-leaves", name]))?;
        if root != registered.value.fingerprint.root.0 {
            return Err(Reason::SourceChanged { file: settings.label.to_string() }.into());
        }
        Ok((registered.version, dataset))
    }

    /// Opens the copy of a version.
    pub(crate) fn open_version(&self, id: DatasetId, version: u64) -> Result<Dataset, JobError> {
        let (settings, _) = self.dataset(id)?;
        let versions = self.store.versions(settings.label)?;
        let schema = versions.into_iter().find(|(number, ..)| *number == version);
        let (.., schema) = schema.ok_or_else(|| Reason::Source {
            fault: format!("there is no copy of version {version}"),
        })?;
        Ok(Dataset::read(&self.copy(settings, version), &schema)?)
    }

    /// Whether a grant's plan would make a draft of a version. It reads no record.
    pub(crate) fn makes_draft(
        &self,
        grant: &Grant,
        (id, version): (DatasetId, u64),
    ) -> Result<bool, JobError> {
        let versions = self.store.versions(self.dataset(id)?.0.label)?;
        let schema = versions.into_iter().find(|(number, ..)| *number == version);
        let Some(files) = schema.and_then(|(.., schema)| SchemaFile::parse(&schema)) else {
            return Ok(false);
        };
        Ok(require_confirmed(&self.agreed_plan(grant)?, &files).is_err())
    }

    /// The ids of the patients in each file of a dataset, and last those in its further columns.
    pub(crate) fn patients_of(
        &self,
        id: DatasetId,
        dataset: &Dataset,
    ) -> Result<Vec<Vec<Option<String>>>, JobError> {
        let ((settings, _), issuer) = (self.dataset(id)?, self.store.issuer(id)?);
        let mut files = dataset.patients(&settings.patient)?;
        if !issuer.is_hospital() {
            for number in files.iter_mut().flatten().flatten() {
                *number = issuer.id(number).into_owned();
            }
        }
        files.push(self.store.further_ids(settings.label)?.into_iter().map(Some).collect());
        Ok(files)
    }

    /// The patients of a dataset whose consents permit a use, in the state after a block.
    pub(crate) fn consenting(
        &self,
        dataset: DatasetId,
        patients: &[Vec<Option<String>>],
        grant: &Grant,
        tip: Tip,
    ) -> Result<BTreeSet<String>, JobError> {
        let eligibility = Eligibility::new(grant, self.ledger.organisation(), tip);
        self.check_denials_linked(grant, tip.height)?;
        let objectors = self.other_objectors(grant, tip.height)?;
        let (issuer, ties) = (self.store.issuer(dataset)?, self.store.admitting_ties()?);
        let mut of: BTreeMap<String, Vec<&Tie>> = BTreeMap::new();
        ties.iter()
            .for_each(|tie| of.entry(identity(&tie.patient).into_owned()).or_default().push(tie));
        let recorded = self.recorded_forms(&eligibility, |patient| of.contains_key(patient))?;
        let no_forms = Forms::only(Answer::Silent);
        let mut members = BTreeSet::new();
        let subject = match grant.request.ask.subject {
            Subject::Cohort => None,
            Subject::Patient { patient, .. } => Some(patient),
        };
        let people = Self::distinct_patients(patients);
        let own_ties = people.iter().filter_map(|number| of.get(&*issuer.id(number)));
        let handles = own_ties.flatten().map(|tie| tie.handle);
        let prefetched = prefetch(&self.ledger, handles)?;
        for number in people {
            let patient = &*issuer.id(number);
            let ties = of.get(patient).map_or(&[][..], Vec::as_slice);
            let recorded = recorded.get(patient).unwrap_or(&no_forms);
            let asked = subject.is_none_or(|subject| ties.iter().any(|tie| tie.handle == subject));
            // One id may have been typed in two ways, each with its own handle. Then a refusal by
            // either of them counts.
            let mut admitted =
                ties.is_empty() && asked && eligibility.admits(&prefetched, None, recorded)?;
            for (i, tie) in ties.iter().enumerate().filter(|_| asked) {
                admitted = (i == 0 || admitted)
                    && eligibility.admits(&prefetched, Some((tie.handle, tie.salt)), recorded)?;
            }
            if admitted && !objectors.contains_key(patient) {
                members.insert(number.to_owned());
            }
        }
        Ok(members)
    }

    /// The figures of the delivery before, if this one takes no new data. Outside a project, each
    /// version takes the newest data, unless nobody has confirmed those.
    fn only_removes(
        &self,
        (id, version): (ReleaseId, u64),
        progress: &Progress,
        grant: &Grant,
        tip: Tip,
    ) -> Result<Option<Figures>, JobError> {
        if self.is_project(grant)? {
            return Ok(self.repeated_delivery((id, version), progress, grant, tip)?);
        }
        let before = latest::<Release>(&self.ledger, &id)?;
        let newest = latest::<Registered>(&self.ledger, &progress.dataset)?;
        let Some((before, newest)) = before.zip(newest) else { return Ok(None) };
        let is_draft = self.makes_draft(grant, (progress.dataset, newest.version))?;
        Ok(is_draft.then_some(before.value.figures))
    }

    /// Selects the patients according to the present state, and stores them.
    pub(crate) fn select_cohort(
        &mut self,
        id: ReleaseId,
        version: u64,
        progress: &mut Progress,
        grant: &Grant,
        selection: Option<&Selection>,
    ) -> Result<(), JobError> {
        self.check_comparable(progress.dataset, grant.request.organisation)?;
        let since = Instant::now();
        let Progress { request, dataset, .. } = *progress;
        let repeated = self.only_removes((id, version), progress, grant, self.ledger.tip()?)?;
        let number = repeated.as_ref().map(|before| before.dataset_version);
        let (dataset_version, mut source) = match number.map(|n| (n, self.open_version(dataset, n)))
        {
            Some((number, Ok(source))) => (number, source),
            // A restore may have lost the copy.
            _ => self.current(dataset)?,
        };

        // The cohort binds the version, and a confirmed dictionary will come with a new one. What
        // only removes patients from data that the recipient has must not wait for that.
        if number != Some(dataset_version) {
            require_confirmed(&self.agreed_plan(grant)?, &source.schema)?;
        }
        self.amend_for_selection(
            (request, version),
            (dataset, dataset_version),
            &mut source,
            grant,
            selection,
        )?;
        self.record_step("read the source", since);
        let since = Instant::now();
        let tip = self.ledger.tip()?;
        // An order has come meanwhile, and counts as served by a cohort of this height.
        if self.only_removes((id, version), progress, grant, tip)? != repeated {
            return self.select_cohort(id, version, progress, grant, selection);
        }
        let draft = Draft { request, dataset, version, source: &source, grant, selection, tip };
        // The review follows the choice of the height, so it has seen every refusal up to there.
        self.review_for_selection()?;
        let members = self.checked_members(&draft);
        let mut members = members.map_err(|stop| self.advise(request, (id, version), stop))?;
        if let Some(before) = repeated {
            members = &members & &self.store.members(id, version - 1)?;
            let is_same_source = before.dataset_version == dataset_version;
            progress.risk_before_ppm = is_same_source.then_some(before.risk_ppm);
        }
        self.check_holds(dataset, grant, tip, &members)?;
        let is_cohort = grant.request.ask.subject == Subject::Cohort;
        if !is_cohort && members.is_empty() {
            return Err(Reason::HandleUnknown.into());
        }
        let least = u64::from(grant.obligations.min_cohort);
        let (added, removed) = match is_cohort {
            false => (0, 0),
            true => self.differences(request, version, dataset, grant, &mut members)?,
        };
        self.check_exact_answers((id, version), dataset, grant, &members)?;
        let found = members.len() as u64;
        if found < least {
            return Err(Reason::CohortSmall { patients: found, least }.into());
        }
        let given = Given { release: id, version, patients: members };
        self.store.set_members(&given, progress.dataset.0, grant.request.organisation)?;
        progress.cohort =
            Some(Cohort { at: tip.height, dataset_version, patients: found, added, removed });
        self.record_step("pick patients", since);
        Ok(())
    }

    /// The smallest numbers of patients that this release adds to, and removes from, an earlier
    /// release of the dataset to the recipient. Refuses differences that are so small that they
    /// would reveal the patients. A later version only takes new patients if there are as many as
    /// the smallest cohort (REL-5). Until then it only has patients of the earlier version. The
    /// same holds for a repeated request.
    pub(crate) fn differences(
        &self,
        request: RequestId,
        version: u64,
        dataset: DatasetId,
        grant: &Grant,
        members: &mut BTreeSet<String>,
    ) -> Result<(u64, u64), JobError> {
        let least = u64::from(grant.obligations.min_cohort);
        let note = |so_far: u64, difference: usize| match (so_far, difference as u64) {
            (so_far, 0) => so_far,
            (0, found) => found,
            (before, found) => before.min(found),
        };
        let id = ReleaseId::derive(request, dataset);
        let others = self.store.received(dataset, grant.request.organisation, id)?;
        let own = Cohorts::read(&self.store.db, id, &Vec::from_iter(1..version))?;
        let continued = match (version, request) {
            (1, NO_REQUEST) => {
                continued_release(&self.ledger, &grant.request, &grant.obligations, dataset)?
            }
            (1, _) => predecessor(&self.ledger, request, dataset)?,
            _ => None,
        };
        let before = match continued {
            Some((continued, _)) => others.iter().find(|other| other.release == continued),
            None => (version > 1).then_some(&own),
        };

        let to_before = before.map(|before| before.added_by(members)).unwrap_or_default();
        let mut added = 0;
        if !to_before.contains(&0) {
            let to_others = others.iter().flat_map(|other| other.added_by(members));
            added = to_others.chain(to_before).fold(0, note);
        }
        let Some(before) = before else {
            // The recipient has seen who left between two versions, so they do not count.
            let removed = others.iter().flat_map(|other| other.removed_by(members)).fold(0, note);
            return match [added, removed]
                .into_iter()
                .find(|difference| (1..least).contains(difference))
            {
                Some(difference) => Err(Reason::Differencing { difference, least }.into()),
                None => Ok((added, removed)),
            };
        };
        if (1..least).contains(&added) {
            members.retain(|patient| before.is_in_last(patient));
            added = 0;
        }
        Ok((added, 0))
    }

    /// Whether the differences found at the selection still hold for the releases and answers that
    /// the recipient has now.
    pub(crate) fn differences_hold(
        &self,
        id: ReleaseId,
        version: u64,
        progress: &Progress,
        cohort: Cohort,
        grant: &Grant,
    ) -> Result<bool, JobError> {
        if grant.request.ask.subject != Subject::Cohort {
            return Ok(true);
        }
        let mut members = self.store.members(id, version)?;
        let count = members.len();
        let Progress { request, dataset, .. } = *progress;
        let compared = self.check_exact_answers((id, version), dataset, grant, &members);
        match compared
            .and_then(|()| self.differences(request, version, dataset, grant, &mut members))
        {
            Ok(found) => Ok(found == (cohort.added, cohort.removed) && members.len() == count),
            Err(JobError::Reason(_)) => Ok(false),
            Err(stop) => Err(stop),
        }
    }
}
