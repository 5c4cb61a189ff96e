//! Previews the release that a request would get.
//!
//! A preview takes the same steps as a release, in a temporary folder. It can run beside the
//! node's custodian, because it changes neither the ledger nor the private database. `terms.rs`
//! previews a contract before its owner signs, and `committee.rs` a request before the vote.

mod committee;
mod terms;

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::receipt::Receipt;
use medveil_ledger::answer_rules::AnswerPlan;
use medveil_ledger::role::Role;
use medveil_ledger::state::contract::{Contract, Standing};
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::request::{Ask, Obligations, Request, RequestStatus};
use medveil_ledger::terms::Terms;
use medveil_ledger::{
    AccountId, Action, ChainId, CustodyId, DatasetId, Digest, Event, Key, OrganisationId,
    ReleaseId, RequestId, Slug,
};
use medveil_protocol::{Notice, PreviewVerdict, ReleasePreview, build};
use medveil_report::Statement;

pub use self::{
    committee::{preview_for_committee, try_for_committee},
    terms::preview_terms,
};
use crate::bundle::{Contents, lost_columns};
use crate::custodian::{Custodian, reason_digest};
use crate::delivery::Obstacle;
use crate::error::{CustodianError, JobError, file_fault};
use crate::grant::Grant;
use crate::interrupt::Never;
use crate::ledger::{Done, Ledger, LedgerError, Reader, Tip, latest};
use crate::progress::{Cohort, Progress};
use crate::reason::Reason;
use crate::release::Target;
use crate::selection::Selection;
use crate::selection::members::Draft;
use crate::selection::refusal::Stop;
use crate::settings::Settings;
use crate::vault::{Vault, VaultError};

/// No request has this id, so no release shares the keys of a preview.
pub(crate) const NO_REQUEST: RequestId = RequestId([0; 32]);

/// What a request would get from one dataset.
#[derive(Clone, Debug)]
pub struct Preview {
    /// The dataset's label.
    pub dataset: Slug,
    /// The release, or the reason why the custodian would not make it.
    pub outcome: Result<Estimate, Reason>,
}

/// The figures of a release that was made and discarded.
#[derive(Clone, Debug, serde::Serialize)]
pub struct Estimate {
    /// The number of consenting patients.
    pub patients: u64,
    /// The number of released records.
    pub records: u64,
    /// The highest risk of re-identification, in parts per million.
    pub risk_ppm: u32,
    /// The privacy loss that a request must ask for, in millionths of epsilon.
    pub epsilon: u64,
    /// The columns that lose most of their information, by file.
    pub lost_columns: BTreeMap<String, Vec<String>>,
    /// The number of questions about columns that the steward has not answered.
    pub open_questions: usize,
    /// The verdict of its report, and everything that would leave.
    #[serde(flatten)]
    pub statement: Option<Statement>,
}

/// The reason why there is nothing to preview.
#[derive(Debug, thiserror::Error)]
pub enum PreviewError {
    /// The contract does not exist.
    #[error("unknown contract")]
    Contract,
    /// The contract does not admit this organisation, or it is no member.
    #[error("`{0}` is not a recipient of the contract")]
    Recipient(OrganisationId),
    /// The custodian has none of the datasets.
    #[error("this node holds none of the requested datasets of the contract")]
    Datasets,
    /// The ledger does not answer.
    #[error(transparent)]
    Ledger(#[from] LedgerError),
    /// The custodian's files cannot be used.
    #[error(transparent)]
    Custodian(#[from] CustodianError),
}

/// Previews each of the `owner`'s datasets, as if `ask` were granted to `recipient` now with the
/// highest privacy loss that the contract allows.
///
/// # Errors
/// [`PreviewError`]. A release that would be refused is an outcome, not an error.
pub fn preview(
    settings: Settings,
    ledger: &dyn Reader,
    owner: OrganisationId,
    ask: Ask,
    recipient: OrganisationId,
) -> Result<Vec<Preview>, PreviewError> {
    preview_selection(settings, ledger, owner, ask, recipient, None)
}

/// Like [`preview`], for a request that may have a selection.
///
/// # Errors
/// [`PreviewError`].
pub fn preview_selection(
    settings: Settings,
    ledger: &dyn Reader,
    owner: OrganisationId,
    ask: Ask,
    recipient: OrganisationId,
    selection: Option<&Selection>,
) -> Result<Vec<Preview>, PreviewError> {
    let tip = ledger.tip()?;
    let grant = assumed_grant(ledger, ask, recipient, tip)?;
    let read_only = ReadOnly { ledger, owner };
    let mut custodian = Custodian::attach(settings, read_only, read_only, Never)?;
    custodian.review_for_preview()?;
    let mut previews = Vec::new();
    for id in grant.request.ask.datasets.iter().filter(|id| grant.terms.datasets.contains(id)) {
        let Some((dataset, _)) = custodian.datasets.get(id) else { continue };
        let outcome = outcome(custodian.estimate(*id, &grant, selection, tip))?;
        previews.push(Preview { dataset: dataset.label, outcome });
    }
    if previews.is_empty() { Err(PreviewError::Datasets) } else { Ok(previews) }
}

/// Visits the ids of all patients in the latest copies of the `owner`'s datasets. Returns
/// `false` if a dataset is not registered yet or cannot be read.
///
/// # Errors
/// [`CustodianError`] if the custodian's files cannot be used.
pub fn visit_patients(
    settings: Settings,
    ledger: &dyn Reader,
    owner: OrganisationId,
    mut visit: impl FnMut(&str),
) -> Result<bool, CustodianError> {
    let custodian = read_only(settings, ledger, owner)?;
    for (id, (settings, _)) in &custodian.datasets {
        let version = custodian.store.versions(settings.label)?.last().map_or(0, |last| last.0);
        let dataset = custodian.open_version(*id, version);
        match dataset.and_then(|dataset| custodian.patients_of(*id, &dataset)) {
            Ok(patients) => patients.iter().flatten().flatten().for_each(|id| visit(id)),
            Err(JobError::Reason(_)) => return Ok(false),
            Err(JobError::Error(error)) => return Err(error),
        }
    }
    Ok(true)
}

/// A custodian beside the running one, which cannot act on the ledger or in custody.
pub(crate) fn read_only(
    settings: Settings,
    ledger: &dyn Reader,
    owner: OrganisationId,
) -> Result<Custodian<ReadOnly<'_>, ReadOnly<'_>>, CustodianError> {
    let access = ReadOnly { ledger, owner };
    Custodian::attach(settings, access, access, Never)
}

pub(crate) fn assumed_grant(
    ledger: &dyn Reader,
    ask: Ask,
    recipient: OrganisationId,
    tip: Tip,
) -> Result<Grant, PreviewError> {
    let Contract { terms, standing, .. } =
        latest::<Contract>(ledger, &ask.contract)?.ok_or(PreviewError::Contract)?.value;
    let role = latest::<Organisation>(ledger, &recipient)?
        .map(|member| member.value.role)
        .filter(|role| terms.recipients.include(recipient, *role))
        .ok_or(PreviewError::Recipient(recipient))?;
    Ok(grant_under(terms, standing, ask, (recipient, role), tip))
}

fn grant_under(
    terms: Terms,
    standing: Standing,
    ask: Ask,
    (recipient, role): (OrganisationId, Role),
    tip: Tip,
) -> Grant {
    let end_ms =
        terms.sandbox.map_or(u64::MAX, |sandbox| sandbox.until_ms).min(terms.term.until_ms);
    let obligations = Obligations {
        plan: terms.plan,
        release: terms.release,
        max_risk_ppm: terms.max_risk_ppm,
        min_cohort: terms.min_cohort,
        epsilon: terms.epsilon.per_request,
        fen: terms.price.fen,
        until_ms: tip.time_ms.saturating_add(terms.term.access_ms).min(end_ms),
        destroy_ms: terms.term.destroy_ms,
        on_withdrawal: terms.on_withdrawal,
        decided_at: tip.height,
    };
    let request = Request {
        ask,
        requester: AccountId([0; 32]),
        organisation: recipient,
        role,
        status: RequestStatus::Granted(obligations.clone()),
        votes: BTreeMap::new(),
        released: BTreeSet::new(),
    };
    Grant { request, terms, obligations, standing }
}

/// Whether a contract releases the records of cohorts, and not answers or single histories.
fn releases_cohorts(terms: &Terms) -> bool {
    AnswerPlan::parse(terms.plan).is_none() && !terms.is_about_one_patient()
}

/// The verdict and the lost columns of a trial, with the fixed explanation of a refusal.
fn judged(dataset: DatasetId, outcome: Result<&Estimate, &Reason>) -> ReleasePreview {
    let verdict = match outcome {
        Ok(_) => PreviewVerdict::Passes,
        Err(reason) if reason.may_pass() => PreviewVerdict::Waits,
        Err(_) => PreviewVerdict::Fails,
    };
    let notice = |reason: &Reason| {
        let release = ReleaseId([0; 32]);
        let obstacle =
            Obstacle::decode(reason_digest(reason.code(), Digest(release.0), 0), release, 0);
        let (en, zh) = obstacle.map_or(("", ""), |obstacle| (obstacle.text.en, obstacle.text.zh));
        build!(Notice { reason: reason.code().into(), detail: en.into(), detail_zh: zh.into() })
    };
    build!(ReleasePreview {
        dataset,
        verdict,
        patients: None,
        below: None,
        risk_ppm: None,
        statement: None,
        lost_columns: outcome.map(|estimate| estimate.lost_columns.clone()).unwrap_or_default(),
        obstacle: outcome.err().map(notice)
    })
}

/// Separates the reasons why a release would not be made from the faults of the preview itself.
fn outcome<T>(result: Result<T, JobError>) -> Result<Result<T, Reason>, CustodianError> {
    match result {
        Ok(value) => Ok(Ok(value)),
        Err(JobError::Reason(reason)) => Ok(Err(reason)),
        Err(JobError::Error(error)) => Err(error),
    }
}

impl Custodian<ReadOnly<'_>, ReadOnly<'_>> {
    fn estimate(
        &self,
        id: DatasetId,
        grant: &Grant,
        selection: Option<&Selection>,
        tip: Tip,
    ) -> Result<Estimate, JobError> {
        let (dataset_version, mut dataset) = self.current(id)?;
        self.amend_for_selection(
            (NO_REQUEST, 1),
            (id, dataset_version),
            &mut dataset,
            grant,
            selection,
        )?;
        let (request, source) = (NO_REQUEST, &dataset);
        let draft = Draft { request, dataset: id, version: 1, source, grant, selection, tip };
        let mut members = self.checked_members(&draft).map_err(Stop::explained)?;
        self.check_holds(id, grant, tip, &members)?;
        let (added, removed) = self.differences(request, 1, id, grant, &mut members)?;
        let (patients, least) = (members.len() as u64, u64::from(grant.obligations.min_cohort));
        if patients < least {
            return Err(Reason::CohortSmall { patients, least }.into());
        }
        let cohort = Cohort { at: tip.height, dataset_version, patients, added, removed };
        self.trial(id, grant, selection, cohort, members)
    }

    /// Applies the plan to some patients, and discards the result.
    fn trial(
        &self,
        id: DatasetId,
        grant: &Grant,
        selection: Option<&Selection>,
        cohort: Cohort,
        members: BTreeSet<String>,
    ) -> Result<Estimate, JobError> {
        let (progress, release) =
            (Progress::new(NO_REQUEST, id), ReleaseId::derive(NO_REQUEST, id));
        // If a preview is killed, the custodian removes this folder at its next start.
        let scratch = tempfile::Builder::new().prefix("run-").tempdir_in(&self.settings.folder);
        let scratch = scratch.map_err(file_fault(&self.settings.folder))?;
        let folder = scratch.path().join("preview");
        let target = Target {
            id: release,
            version: 1,
            members,
            folder: folder.clone(),
            selection,
            is_preview: true,
        };
        let figures = self.apply_plan(target, &progress, cohort, grant)?;
        let receipt = std::fs::read_to_string(folder.join("receipt.json"));
        let receipt = Receipt::parse(&receipt.map_err(file_fault(&folder))?)
            .map_err(|error| CustodianError::Job(error.to_string()))?;
        Ok(Estimate {
            statement: crate::statement::read(&folder),
            open_questions: receipt.open_questions().unwrap_or(0),
            patients: cohort.patients,
            records: figures.records,
            risk_ppm: figures.risk_ppm,
            epsilon: figures.epsilon,
            lost_columns: lost_columns(&folder).map_err(file_fault(&folder))?,
        })
    }
}

/// A ledger and a vault that refuse every change.
#[derive(Clone, Copy)]
pub(crate) struct ReadOnly<'a> {
    pub(crate) ledger: &'a dyn Reader,
    pub(crate) owner: OrganisationId,
}

const READ_ONLY: &str = "a preview is read-only";

impl Reader for ReadOnly<'_> {
    fn chain(&self) -> ChainId {
        self.ledger.chain()
    }

    fn tip(&self) -> Result<Tip, LedgerError> {
        self.ledger.tip()
    }

    fn time_ms(&self, height: u64) -> Result<u64, LedgerError> {
        self.ledger.time_ms(height)
    }

    fn get(&self, key: &Key) -> Result<Option<Vec<u8>>, LedgerError> {
        self.ledger.get(key)
    }

    fn get_all(&self, keys: &[Key]) -> Result<Vec<Option<Vec<u8>>>, LedgerError> {
        self.ledger.get_all(keys)
    }
}

impl Ledger for ReadOnly<'_> {
    fn organisation(&self) -> OrganisationId {
        self.owner
    }

    /// A preview relies on the events that the node's custodian has already handled.
    fn events(&self, _: u64, _: usize) -> Result<Vec<(u64, Event)>, LedgerError> {
        Ok(Vec::new())
    }

    fn act(&self, _: Action) -> Result<Done, LedgerError> {
        Err(LedgerError(READ_ONLY.into()))
    }
}

impl Vault for ReadOnly<'_> {
    fn keep(&self, _: Contents<'_>, _: Slug, _: u64, _: Digest) -> Result<CustodyId, VaultError> {
        Err(VaultError(READ_ONLY.into()))
    }

    fn destroy(&self, _: CustodyId) -> Result<(), VaultError> {
        Err(VaultError(READ_ONLY.into()))
    }
}
