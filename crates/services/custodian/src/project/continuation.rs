//! Repeated requests, which continue the pseudonyms and date shifts of the first.
//!
//! With a key for each request, a recipient could not join its own work, and two shifts of one date
//! would narrow it down. All of this follows from the ledger, so an auditor and a restored node
//! find the same key.

use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::state::exposure::{self, Exposure};
use medveil_ledger::state::release::{Figures, Release};
use medveil_ledger::state::request::{Ask, Obligations, Request, RequestStatus, Subject};
use medveil_ledger::{DatasetId, ObjectRef, ReleaseId, RequestId, Slug, Versioned};

use crate::custodian::Custodian;
use crate::error::JobError;
use crate::interrupt::Interrupt;
use crate::keys::ReleaseKeys;
use crate::ledger::{Ledger, LedgerError, Reader, at, latest, version};
use crate::vault::Vault;

/// Begins the engine's name in a release that continues another. Earlier versions do not know such
/// an engine, so their auditors abstain instead of finding a wrong key.
const CONTINUED: &str = "continued-";

/// Follows it, for the same reason, in a release that rests on the master patient index: one with
/// pinned pseudonyms, or in which a handle may exclude several record numbers.
const PATIENT_INDEX: &str = "mpi-";

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The keys of a request's release.
    pub(crate) fn release_keys(
        &self,
        request: RequestId,
        dataset: DatasetId,
    ) -> Result<ReleaseKeys, JobError> {
        let (_, study) = self.dataset(dataset)?;
        let first = first_request(&self.ledger, request, dataset)?;
        let keys = ReleaseKeys::derive(&study, first.unwrap_or(request), dataset);
        Ok(keys.continuing(first.map(|first| ReleaseId::derive(first, dataset))))
    }
}

/// The first request of those that a request repeats; `None` if it repeats none.
pub(crate) fn first_request(
    ledger: &dyn Reader,
    request: RequestId,
    dataset: DatasetId,
) -> Result<Option<RequestId>, LedgerError> {
    let mut first = None;
    while let Some((_, earlier)) = predecessor(ledger, first.unwrap_or(request), dataset)? {
        first = Some(earlier.value.request);
    }
    Ok(first)
}

/// The delivery that was posted before a request's delivery `number`, under the same key.
pub(crate) fn posted_before(
    ledger: &dyn Reader,
    (request, number): (RequestId, u64),
    dataset: DatasetId,
) -> Result<Option<Versioned<Release>>, LedgerError> {
    if number > 1 {
        return version::<Release>(ledger, &ReleaseId::derive(request, dataset), number - 1);
    }
    Ok(predecessor(ledger, request, dataset)?.map(|(_, posted)| posted))
}

/// The release that a request continues, in its latest version: the recipient's last one for the
/// same contract, plan, use and selection.
pub(crate) fn predecessor(
    ledger: &dyn Reader,
    request: RequestId,
    dataset: DatasetId,
) -> Result<Option<(ReleaseId, Versioned<Release>)>, LedgerError> {
    let own = latest::<Release>(ledger, &ReleaseId::derive(request, dataset))?;
    if own.is_some_and(|own| !own.value.figures.engine.as_str().starts_with(CONTINUED)) {
        return Ok(None);
    }
    let Some((repeated, obligations)) = as_granted(ledger, request)? else { return Ok(None) };
    continued_release(ledger, &repeated, &obligations, dataset)
}

/// The release that a request continues if it is granted with these obligations.
pub(crate) fn continued_release(
    ledger: &dyn Reader,
    repeated: &Request,
    obligations: &Obligations,
    dataset: DatasetId,
) -> Result<Option<(ReleaseId, Versioned<Release>)>, LedgerError> {
    if repeated.ask.subject != Subject::Cohort {
        return Ok(None);
    }
    let id = exposure::id(repeated.organisation, dataset);
    let mut exposure = at::<Exposure>(ledger, &id, obligations.decided_at)?;
    while let Some(Versioned {
        version: number, value: Exposure { last: Some(last), .. }, ..
    }) = exposure
    {
        if let Some(release) = latest::<Release>(ledger, &last)?
            && release.value.figures.plan == obligations.plan
            && let Some(earlier) = latest::<Request>(ledger, &release.value.request)?
            && asks_the_same(&earlier.value.ask, &repeated.ask)
        {
            let order =
                at::<Destruction>(ledger, &ObjectRef::release(last), obligations.decided_at)?;
            // A release that was recalled may have leaked, so its pseudonyms are not used again.
            let is_recalled = order.is_some_and(|order| {
                !matches!(
                    order.value.cause,
                    DestructionCause::TermEnded | DestructionCause::Withdrawal
                )
            });
            return Ok((!is_recalled).then_some((last, release)));
        }
        exposure = version::<Exposure>(ledger, &id, number - 1)?;
    }
    Ok(None)
}

/// The figures of the versions that a recipient has got before this one, under the same key.
pub(crate) fn earlier_figures(
    ledger: &dyn Reader,
    posted: &Versioned<Release>,
) -> Result<Vec<Figures>, LedgerError> {
    let Release { request, dataset, .. } = posted.value;
    let mut next = Some((request, posted.version - 1));
    let mut all = Vec::new();
    while let Some((request, count)) = next {
        for number in 1..=count {
            let found = version::<Release>(ledger, &ReleaseId::derive(request, dataset), number)?;
            let found = found.filter(|found| found.height <= posted.height);
            all.extend(found.map(|found| found.value.figures));
        }
        let earlier = predecessor(ledger, request, dataset)?;
        next = earlier.map(|(_, earlier)| (earlier.value.request, earlier.version));
    }
    Ok(all)
}

/// The engine's name for a release that continues another.
pub(crate) fn mark(engine: Slug) -> Slug {
    Slug::new(&format!("{CONTINUED}{engine}")).expect("the name of the engine is short")
}

/// The engine's name for a release that rests on the patient index.
pub(crate) fn mark_patient_index(engine: Slug) -> Slug {
    Slug::new(&format!("{PATIENT_INDEX}{engine}")).expect("the name of the engine is short")
}

/// The name of the engine that made a release, as its receipt has it.
pub(crate) fn engine_name(engine: &Slug) -> String {
    unmarked(engine).replacen('-', " ", 1).replacen('-', ".", 2)
}

fn unmarked(engine: &Slug) -> &str {
    engine.as_str().trim_start_matches(CONTINUED).trim_start_matches(PATIENT_INDEX)
}

/// Different selections keep different pseudonyms, so that their cohorts cannot be joined.
fn asks_the_same(one: &Ask, other: &Ask) -> bool {
    (one.contract, one.query, one.commercial) == (other.contract, other.query, other.commercial)
        && (&one.purposes, &one.classes) == (&other.purposes, &other.classes)
}

/// A request as it was first granted.
fn as_granted(
    ledger: &dyn Reader,
    id: RequestId,
) -> Result<Option<(Request, Obligations)>, LedgerError> {
    let mut number = 1;
    while let Some(Versioned { value: request, .. }) = version::<Request>(ledger, &id, number)? {
        if let RequestStatus::Granted(obligations) = request.status.clone() {
            return Ok(Some((request, obligations)));
        }
        number += 1;
    }
    Ok(None)
}
