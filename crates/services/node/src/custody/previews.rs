//! Runs the custodian's previews, and asks other members for theirs.
//!
//! A preview costs as much as a release. So a node runs one at a time, and a caller who would wait
//! too long is told to ask again.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use medveil_custodian::Settings;
use medveil_custodian::preview::{
    PreviewError, preview_for_committee, preview_terms, try_for_committee,
};
use medveil_custodian::selection::Selection;
use medveil_ledger::answer_rules::AnswerPlan;
use medveil_ledger::state::{contract::Contract, dataset::Dataset, request::Request};
use medveil_ledger::{Canonical as _, Digest, OrganisationId, RequestId};
use medveil_protocol::{DraftContract, Previews};
use tokio::runtime::Handle;
use tokio::task::{JoinHandle, JoinSet, spawn_blocking};

use super::Custody;
use crate::custodian::NodeLedger;
use crate::read::ReadError;

/// The preview that was started last, with the digest of its input.
pub(super) type Running = tokio::sync::Mutex<Option<(Digest, JoinHandle<io::Result<Previews>>)>>;

/// How long a caller waits for a preview.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Those who take part in the decision on a request.
#[derive(Debug)]
pub struct Reviewers {
    request: Request,
    plan: Digest,
    owners: BTreeSet<OrganisationId>,
    committee: BTreeSet<OrganisationId>,
}

impl Reviewers {
    /// Whether an organisation may read the request's previews. The applicant may not, as such.
    pub fn include(&self, organisation: OrganisationId) -> bool {
        self.owners.contains(&organisation) || self.committee.contains(&organisation)
    }
}

impl Custody {
    /// Previews this member's datasets under terms that need not be published.
    ///
    /// # Errors
    /// The settings, the ledger or the custodian's files cannot be read.
    pub async fn preview_terms(&self, draft: DraftContract) -> io::Result<Previews> {
        let DraftContract { contract, terms, .. } = draft;
        let key = Digest::of("medveil/preview/1", &[&contract.0, &terms.encode()]);
        if AnswerPlan::parse(terms.plan).is_some() {
            return Ok(Previews::default());
        }
        self.fetch_plan(terms.plan).await;
        self.preview(key, move |settings, ledger, owner, previews| {
            previews.datasets = preview_terms(settings, ledger, owner, contract, &terms)?;
            Ok(())
        })
        .await
    }

    /// The committee and the data owners of a request; `None` if it does not exist.
    ///
    /// # Errors
    /// The ledger cannot be read.
    pub async fn reviewers(&self, id: RequestId) -> Result<Option<Reviewers>, ReadError> {
        let node = self.agent().node();
        let Some(request) = node.latest::<Request>(&id).await? else { return Ok(None) };
        let request = request.value;
        let contract = node.latest::<Contract>(&request.ask.contract).await?;
        let Some(terms) = contract.map(|contract| contract.value.terms) else { return Ok(None) };
        let mut owners = BTreeSet::new();
        for dataset in request.ask.datasets.iter() {
            let dataset = node.latest::<Dataset>(dataset).await?;
            owners.extend(dataset.map(|dataset| dataset.value.organisation));
        }
        let committee = terms.approvals.committee.iter().copied().collect();
        Ok(Some(Reviewers { request, plan: terms.plan, owners, committee }))
    }

    /// Previews this member's datasets for the committee of a request.
    ///
    /// # Errors
    /// As [`Custody::preview_terms`], or no member supplies the request's criteria.
    pub async fn preview_request(&self, id: RequestId, of: &Reviewers) -> io::Result<Previews> {
        let (ask, is_query) = (&of.request.ask, AnswerPlan::parse(of.plan).is_some());
        let mut criteria = None;
        if !is_query {
            if Selection::is_bound_to(ask) {
                let document = self.request_document(id, ask.query).await;
                criteria = Some(document.map_err(io::Error::other)?);
            }
            self.fetch_plan(of.plan).await;
        }
        let tried = self.preview(Digest(id.0), move |settings, ledger, owner, previews| {
            if is_query {
                previews.queries.extend(try_for_committee(settings, ledger, owner, id)?);
            } else {
                previews.datasets = preview_for_committee(settings, ledger, owner, id, criteria)?;
            }
            Ok(())
        });
        let mut previews = tried.await?;
        if !previews.pending {
            previews.accounts = self.recipient_accounts(Some(of.request.organisation)).await?;
        }
        Ok(previews)
    }

    /// The previews of all owners of a request's datasets.
    pub async fn collect_previews(&self, id: RequestId, of: &Reviewers) -> Previews {
        let (mut asked, own) = (JoinSet::new(), self.organisation());
        for &owner in of.owners.iter().filter(|owner| **owner != own) {
            let (custody, runtime) = (self.clone(), Handle::current());
            asked.spawn_blocking(move || {
                let path = format!("/internal/v1/requests/{id}/previews");
                let answer = custody.0.peers.ask(&runtime, owner, "GET", &path, &[]).ok();
                (owner, answer.and_then(|json| serde_json::from_slice::<Previews>(&json).ok()))
            });
        }
        let mut answers = Vec::new();
        if of.owners.contains(&own) {
            let answer = self.preview_request(id, of).await;
            let answer = answer.inspect_err(|error| tracing::warn!(%error, "a preview failed"));
            answers.push((own, answer.ok()));
        }
        answers.extend(asked.join_all().await);
        answers.sort_by_key(|(owner, _)| *owner);
        let mut all = Previews::default();
        for (owner, answer) in answers {
            all.unavailable.extend(answer.is_none().then_some(owner));
            let Previews { datasets, pending, queries, accounts, .. } = answer.unwrap_or_default();
            all.pending |= pending;
            all.datasets.extend(datasets);
            all.queries.extend(queries);
            all.accounts.extend(accounts);
        }
        all
    }

    /// A preview asks no other member, so its plan is fetched before it.
    async fn fetch_plan(&self, plan: Digest) {
        if self.agent().node().custodian_folder().is_some() {
            self.plan(plan).await;
        }
    }

    async fn preview(
        &self,
        key: Digest,
        run: impl FnOnce(
            Settings,
            &NodeLedger,
            OrganisationId,
            &mut Previews,
        ) -> Result<(), PreviewError>
        + Send
        + 'static,
    ) -> io::Result<Previews> {
        let (custody, ledger) = (self.clone(), NodeLedger::new(self.agent().clone()));
        let work = move || {
            let mut previews = Previews::default();
            if let Some(settings) = custody.custodian_settings()? {
                run(settings, &ledger, custody.organisation(), &mut previews)
                    .map_err(io::Error::other)?;
            }
            Ok(previews)
        };
        let finish = async {
            let mut running = self.0.preview.lock().await;
            if let Some((_, other)) = running.as_mut().filter(|(other, _)| *other != key) {
                let _ = other.await;
                *running = None;
            }
            let (_, task) = running.get_or_insert_with(|| (key, spawn_blocking(work)));
            let result = task.await;
            *running = None;
            result?
        };
        tokio::time::timeout(TIMEOUT, finish).await.unwrap_or_else(|_| {
            let mut previews = Previews::default();
            previews.pending = true;
            Ok(previews)
        })
    }
}
