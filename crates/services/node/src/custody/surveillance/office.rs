//! A recipient's node pulls the reports of each hospital, checks them, and adds them up.

use std::{collections::BTreeMap, ops::RangeInclusive, time::Duration};

use medveil_ledger::{
    AccountId, ContractId, Digest, ObjectKind,
    state::{
        contract::{Contract, Standing},
        trail::TrailEntry,
    },
};
use medveil_protocol::{
    build, paths,
    surveillance::{ReportAnchor, ReportingHospital, ReportingStatus, ReportsRequest},
};
use medveil_vault::committee::{OneTimeSecret, Sealed};
use tokio::{
    runtime::Handle,
    task::{AbortHandle, JoinSet, spawn_blocking},
};

use super::{
    Result, SurveillanceError, Totals, failed,
    permission::{check_reader, is_for_surveillance, ledger_time_ms, role_of},
    report::{Batch, Feed},
    store::Store,
};
use crate::{
    custody::{Custody, random},
    index::{ObjectFilter, Page, Times},
    mutex::lock,
};

/// Pulls until the node stops. Each feed has its own task, so a slow hospital delays no other.
pub(in crate::custody) async fn run(custody: Custody) {
    let (mut tasks, mut pulls) = (JoinSet::new(), BTreeMap::<Feed, AbortHandle>::new());
    let (mut feeds, mut listed_at) = (Vec::new(), 0);
    loop {
        let height = custody.agent().node().index().height();
        if height != listed_at {
            match custody.followed_feeds().await {
                Ok(found) => (feeds, listed_at) = (found, height),
                Err(error) => tracing::debug!(%error, "cannot list the surveillance contracts"),
            }
        }

        while tasks.try_join_next().is_some() {}
        pulls.retain(|_, pull| !pull.is_finished());
        for &feed in &feeds {
            pulls.entry(feed).or_insert_with(|| tasks.spawn(custody.clone().update_feed(feed)));
        }
        tokio::select! {
            () = custody.agent().closed() => return,
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
    }
}

impl Custody {
    /// The hospitals that should report to this member, and the sum of the counts that one of its
    /// accounts may read now.
    ///
    /// # Errors
    /// The ledger or the counts cannot be read.
    pub async fn combined_counts(
        &self,
        reader: AccountId,
        days: RangeInclusive<i32>,
    ) -> Result<(Vec<ReportingHospital>, Totals)> {
        let (mut hospitals, mut allowed) = (Vec::new(), Vec::new());
        for feed in self.incoming_feeds().await? {
            let decision = check_reader(self.agent().node(), feed, reader, self.organisation());
            let reason = match decision.await {
                Ok(()) => None,
                Err(SurveillanceError::NotAllowed(code)) => Some(code),
                Err(error) => return Err(error),
            };
            allowed.extend(reason.is_none().then_some(feed));
            hospitals.push(self.describe_feed(feed, reason).await?);
        }

        // A hospital that has moved to a new contract is not missing.
        hospitals.retain(|row| {
            row.reason.is_none() || allowed.iter().all(|feed| feed.hospital != row.hospital)
        });
        Ok((hospitals, self.with_reports(move |store| store.totals(&allowed, days)).await?))
    }

    /// Includes the stored feeds, whose reports must be deleted if a revision has dropped them.
    async fn followed_feeds(&self) -> Result<Vec<Feed>> {
        let mut feeds = self.incoming_feeds().await?;
        feeds.extend(self.with_reports(Store::feeds).await?);
        Ok(feeds)
    }

    /// The feeds whose contracts name this member as a recipient, sorted by hospital.
    async fn incoming_feeds(&self) -> Result<Vec<Feed>> {
        let (node, own) = (self.agent().node(), self.organisation());
        let role = role_of(node, own).await?;
        let (mut feeds, mut before) = (Vec::new(), None);
        loop {
            let kind = ObjectKind::Contract;
            let filter = ObjectFilter { kind, organisation: None, times: Times::default() };
            let page = Page { before, limit: 500 };
            let rows = node.ask_index(move |index| index.objects(filter, page)).await?;
            let Some(last) = rows.last() else { break };
            before = Some(last.number);

            let ids: Vec<_> = rows.iter().map(|row| ContractId(row.object.id)).collect();
            let contracts = node.latest_of::<Contract>(&ids).await?;
            for (contract, found) in ids.into_iter().zip(contracts) {
                let Some(found) = found else { continue };
                let Contract { terms, owners, .. } = found.value;
                if is_for_surveillance(&terms) && terms.recipients.include(own, role) {
                    feeds.extend(owners.into_iter().map(|hospital| Feed { hospital, contract }));
                }
            }
        }
        feeds.sort_unstable();
        Ok(feeds)
    }

    async fn describe_feed(&self, feed: Feed, reason: Option<String>) -> Result<ReportingHospital> {
        let pulled = lock(&self.0.surveillance.statuses).get(&feed).copied();
        let status = match reason {
            Some(_) => ReportingStatus::NotAllowed,
            None => pulled.unwrap_or(ReportingStatus::CatchingUp),
        };
        let noise = self.with_reports(move |store| store.has_noise(feed)).await?;
        let last_report = self.last_anchor(feed).await?;
        let Feed { hospital, contract } = feed;
        Ok(build!(ReportingHospital { hospital, contract, status, reason, noise, last_report }))
    }

    async fn last_anchor(&self, feed: Feed) -> Result<Option<ReportAnchor>> {
        let (node, object) = (self.agent().node(), feed.object());
        let entry = self.with_reports(move |store| store.last_entry(feed)).await?;
        let Some(found) = node.version::<TrailEntry>(&object, entry).await? else {
            return Ok(None);
        };
        let (digest, height) = (found.value.details, found.height);
        let block = node.ask_index(move |index| index.block(height)).await?;
        let time_ms = block.map(|block| block.time_ms);
        Ok(Some(build!(ReportAnchor { object, entry, digest, height, time_ms })))
    }

    async fn update_feed(self, feed: Feed) {
        match self.pull_feed(feed).await {
            Ok(()) => {}
            Err(SurveillanceError::NotAllowed(_)) => {
                self.note_status(feed, ReportingStatus::NotAllowed, None);
            }
            Err(error) => self.note_status(feed, ReportingStatus::Rejected, Some(&error)),
        }
    }

    /// Logs a fault once, when it changes the status.
    fn note_status(&self, feed: Feed, status: ReportingStatus, fault: Option<&SurveillanceError>) {
        let before = lock(&self.0.surveillance.statuses).insert(feed, status);
        if let Some(error) = fault.filter(|_| before != Some(status)) {
            tracing::warn!(hospital = %feed.hospital, %error, "syndrome counts are not arriving");
        }
    }

    async fn pull_feed(&self, feed: Feed) -> Result<()> {
        if feed.hospital == self.organisation() {
            self.note_status(feed, self.own_reporting_status(feed.contract), None);
            return Ok(());
        }
        self.delete_if_ended(feed).await?;
        let agent = self.agent();
        check_reader(agent.node(), feed, agent.account(), self.organisation()).await?;

        for page in 0.. {
            let after = self.with_reports(move |store| store.last_entry(feed)).await?;
            let batch = match self.download_batch(feed, after).await {
                Ok(batch) => batch,
                Err(error) => {
                    self.note_status(feed, ReportingStatus::Unreachable, Some(&error));
                    break;
                }
            };
            if batch.reports.is_empty() {
                self.note_status(feed, batch.status, None);
                break;
            }
            let is_stored = self.store_batch(feed, after, batch).await?;
            if page > 0 || !is_stored {
                self.note_status(feed, ReportingStatus::CatchingUp, None);
            }
            if !is_stored {
                break;
            }
        }
        Ok(())
    }

    /// Only the ledger's time counts here, so a clock that jumps deletes nothing.
    async fn delete_if_ended(&self, feed: Feed) -> Result<()> {
        let (node, own) = (self.agent().node(), self.organisation());
        let (now_ms, role) = (ledger_time_ms(node).await?, role_of(node, own).await?);
        let has_ended = node.latest::<Contract>(&feed.contract).await?.is_some_and(|found| {
            let Contract { standing, terms, owners, .. } = found.value;
            standing == Standing::Closed
                || terms.term.until_ms <= now_ms
                || !terms.recipients.include(own, role)
                || !owners.contains(&feed.hospital)
        });
        if has_ended {
            self.with_reports(move |store| store.delete(feed)).await?;
        }
        Ok(())
    }

    async fn download_batch(&self, feed: Feed, after: u64) -> Result<Batch> {
        let (custody, runtime) = (self.clone(), Handle::current());
        let Feed { hospital, contract } = feed;
        let download = spawn_blocking(move || {
            let secret = OneTimeSecret::from_bytes(&*random().map_err(failed)?);
            let request = build!(ReportsRequest { contract, after, key: Digest(secret.key().0) });
            let body = serde_json::to_vec(&request).map_err(failed)?;
            let path = paths::peer_surveillance();
            let answer = custody.0.peers.ask(&runtime, hospital, "POST", &path, &body);
            borsh::from_slice::<Sealed>(&answer.map_err(failed)?)
                .ok()
                .and_then(|sealed| sealed.open(&secret, Batch::PURPOSE, &contract.0))
                .and_then(|json| serde_json::from_slice::<Batch>(&json).ok())
                .ok_or(SurveillanceError::Invalid)
        });
        download.await.map_err(failed)?
    }

    /// Returns `false` if this node's ledger does not have all the anchors yet.
    async fn store_batch(&self, feed: Feed, after: u64, batch: Batch) -> Result<bool> {
        let (node, object) = (self.agent().node(), feed.object());
        for (entry, report) in &batch.reports {
            let Some(anchor) = node.version::<TrailEntry>(&object, *entry).await? else {
                return Ok(false);
            };
            if *entry <= after || !report.matches(feed, &anchor.value) {
                return Err(SurveillanceError::Invalid);
            }
        }
        self.with_reports(move |store| store.add(feed, &batch.reports)).await?;
        Ok(true)
    }
}

const POLL_INTERVAL: Duration = Duration::from_secs(3);
