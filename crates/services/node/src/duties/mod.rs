//! Open duties: deletions, votes, ending terms, holds and exports that wait for a person.
//!
//! A duty is never stored. It follows from the ledger or from the node's warnings, so it ends as
//! soon as somebody has acted, at whichever node. The home page and the notifications use it.
//!
//! | module | subject |
//! |---|---|
//! | `agenda` | the matters on the ledger that are not settled |
//! | `matter` | the duties that each kind of matter gives |
//! | `term` | notices before projects, contracts and studies end |
//! | `runs` | the duties that the runners of hosted projects report |

mod agenda;
mod matter;
mod runs;
mod term;

use std::{cmp::Reverse, collections::BTreeSet, time::Duration};

use medveil_custodian::selection::Selection;
use medveil_ledger::{
    AccountId, ObjectRef, OrganisationId, RequestId,
    role::Capacity,
    state::{account::Account, request::Request},
};
use medveil_protocol::{Duty, DutyKind, Notice, build};
use medveil_words::Words;

use crate::{Custody, Node, clock::now_ms, index::IndexError, read::ReadError};
pub(crate) use agenda::Agenda;
use matter::Matter;
pub(crate) use runs::RunReports;

/// A duty, and the people to whom it falls.
#[derive(Clone, Debug)]
pub struct OpenDuty {
    pub duty: Duty,
    /// The staff who share it with the administrators; `None` for all staff.
    team: Option<BTreeSet<AccountId>>,
    /// The only person who has it, if administrators do not share it.
    assignee: Option<AccountId>,
}

/// The reason why duties cannot be listed.
#[derive(Debug, thiserror::Error)]
pub enum DutyError {
    #[error(transparent)]
    State(#[from] ReadError),
    #[error(transparent)]
    Index(#[from] IndexError),
}

impl OpenDuty {
    /// A duty of all staff of an organisation. `key` tells it from their other duties.
    pub(crate) fn new(
        kind: DutyKind,
        organisation: OrganisationId,
        object: ObjectRef,
        key: &str,
        page: &str,
    ) -> Self {
        let duty = build!(Duty {
            id: format!("{organisation}/{key}"),
            kind,
            organisation,
            object,
            requested_by: None,
            since_ms: None,
            due_ms: None,
            warning: None,
            page: page.to_owned()
        });
        Self { duty, team: None, assignee: None }
    }

    /// Whether the holder of an account has this duty.
    pub fn falls_to(&self, id: AccountId, account: &Account) -> bool {
        let is_responsible = match account.capacity {
            _ if self.assignee.is_some() => self.assignee == Some(id),
            Capacity::Administrator => true,
            Capacity::Staff => self.team.as_ref().is_none_or(|team| team.contains(&id)),
            Capacity::Custodian | Capacity::Patient => false,
        };
        is_responsible && account.organisation == self.duty.organisation && account.closed.is_none()
    }
}

impl Node {
    /// The open duties that `is_wanted` selects: first by deadline, then the node's own, then the
    /// newest. `custody` supplies the documents of applications.
    ///
    /// # Errors
    /// [`DutyError`] if the state or the index cannot be read.
    pub async fn duties(
        &self,
        custody: Option<&Custody>,
        is_wanted: impl Fn(&OpenDuty) -> bool,
    ) -> Result<Vec<OpenDuty>, DutyError> {
        let mut all = self.agenda().duties(self).await?;
        all.extend(self.run_reports().duties(self).await?);
        all.extend(self.local_duties());
        all.retain(is_wanted);
        let mut duties = Vec::new();
        for open in all {
            if let (DutyKind::Application, Some(custody)) = (open.duty.kind, custody)
                && !self.needs_vote(&open.duty, custody).await?
            {
                continue;
            }
            duties.push(open);
        }
        duties.sort_by_key(|OpenDuty { duty, .. }| {
            (duty.due_ms.unwrap_or(u64::MAX), duty.since_ms.map(Reverse))
        });
        Ok(duties)
    }

    /// The time of the latest indexed block.
    pub(crate) async fn indexed_time_ms(&self) -> Result<u64, IndexError> {
        let height = self.index().height();
        Ok(self.ask_index(move |index| index.time_of(height)).await?.unwrap_or(0))
    }

    /// The duties of the node's own staff that the ledger does not know.
    fn local_duties(&self) -> Vec<OpenDuty> {
        let Some(own) = self.monitor().organisation() else { return Vec::new() };
        let losses = self.degraded().into_iter().map(|loss| (loss.name(), loss.words()));
        let unsent = self.undelivered().into_iter().map(|unsent| (unsent.name(), unsent.words()));
        let warnings = losses.chain(unsent).filter_map(|(code, text)| {
            let Words { en: detail, zh: detail_zh } = text;
            let kind = DutyKind::for_warning(code)?;
            let mut open = OpenDuty::new(kind, own, ObjectRef::organisation(own), code, "/node");
            open.duty.warning = Some(build!(Notice { reason: code.to_owned(), detail, detail_zh }));
            Some(open)
        });
        let exports = self.sources().into_iter().filter_map(|source| {
            // An export that is still being written needs nobody.
            let fault = source.fault.filter(|fault| fault != "custodian.source_unsteady")?;
            let object = ObjectRef::dataset(source.dataset);
            let key = format!("{fault}/{}", source.dataset);
            Some(OpenDuty::new(DutyKind::Export, own, object, &key, "/sources"))
        });
        let dictionaries = self.backlog().unconfirmed.into_iter().map(|dataset| {
            let object = ObjectRef::dataset(dataset);
            let key = format!("dictionary/{dataset}");
            OpenDuty::new(DutyKind::Dictionary, own, object, &key, "/deliveries")
        });
        warnings.chain(exports).chain(dictionaries).collect()
    }

    /// A feasibility count stays pending without a vote. Only its document says that it is one.
    async fn needs_vote(&self, application: &Duty, custody: &Custody) -> Result<bool, ReadError> {
        let id = RequestId(application.object.id);
        let ask = self.latest::<Request>(&id).await?.map(|request| request.value.ask);
        let Some(ask) = ask.filter(Selection::is_bound_to) else { return Ok(true) };
        let document = custody.request_document(id, ask.query);
        let Ok(Ok(document)) = tokio::time::timeout(DOCUMENT_TIMEOUT, document).await else {
            return Ok(application.since_ms.is_none_or(|since| since + UPLOAD_MS < now_ms()));
        };
        let is_count = Selection::new(document).is_ok_and(|selection| selection.is_count());
        if is_count {
            self.agenda().dismiss(Matter::Application(id)).await;
        }
        Ok(!is_count)
    }
}

const DOCUMENT_TIMEOUT: Duration = Duration::from_secs(1);

/// The time within which an application's documents follow its transaction.
const UPLOAD_MS: u64 = 30_000;
