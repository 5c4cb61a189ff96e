//! A hospital's node anchors its own reports, and hands them to the contract's recipients.

use std::time::{Duration, Instant};

use medveil_ledger::{
    ContractId, Digest, FactValue,
    action::AuditNotarise,
    state::trail::{Reason, Step},
};
use medveil_protocol::surveillance::{ReportingStatus, ReportsRequest, SyndromeReport};
use medveil_vault::committee::{SealKey, Sealed};

use super::{
    DAY_MS, Result, SurveillanceError, failed,
    permission::{
        check_reader, check_reporter, demands_noise, is_within_budget, ledger_time_ms, require,
    },
    report::{Batch, Feed, SaltedReport, is_well_formed},
};
use crate::{
    custody::{Custody, auth::Caller, random, rng},
    mutex::lock,
};

impl Custody {
    /// Anchors and stores what is new in a report of this hospital. It is safe to repeat. Returns
    /// how many of its totals are below those that its source has reported before.
    ///
    /// # Errors
    /// The report is malformed, the contract does not allow it, or it cannot be stored.
    pub async fn accept_counts(&self, mut report: SyndromeReport) -> Result<u32> {
        if !is_well_formed(&report) {
            return Err(SurveillanceError::Invalid);
        }
        let (node, feed) = (self.agent().node(), self.own_feed(report.contract).await?);
        let terms = check_reporter(node, feed).await?.terms;
        match report.epsilon {
            Some(epsilon) => require(is_within_budget(&terms, epsilon), "decision.epsilon")?,
            None => require(!demands_noise(&terms), "surveillance.terms")?,
        }

        // The budget covers only the term. Days after tomorrow come from a wrong clock.
        let first = if report.epsilon.is_some() { terms.term.from_ms / DAY_MS } else { 0 };
        let days = first..=ledger_time_ms(node).await? / DAY_MS + 1;
        report.counts.retain(|count| u64::try_from(count.day).is_ok_and(|day| days.contains(&day)));

        let (source, idle) = ((report.contract, report.source), report.idle);
        let mut behind = 0;
        if !report.counts.is_empty() {
            // A client that hangs up must not leave an anchor without its report.
            let anchored = self.clone().anchor_counts(feed, report, terms.min_cohort);
            behind = tokio::spawn(anchored).await.map_err(failed)??;
        }
        lock(&self.0.surveillance.heartbeats).insert(source, (Instant::now(), idle));
        Ok(behind)
    }

    /// This hospital's next reports, encrypted for a recipient's node.
    ///
    /// # Errors
    /// The contract does not let the caller read them now, or they cannot be read.
    pub async fn sealed_counts(&self, caller: Caller, request: ReportsRequest) -> Result<Vec<u8>> {
        let ReportsRequest { contract, after, key, .. } = request;
        let feed = self.own_feed(contract).await?;
        check_reader(self.agent().node(), feed, caller.account, caller.organisation).await?;

        let reports = self.with_reports(move |store| store.after(feed, after)).await?;
        let batch = Batch { status: self.own_reporting_status(contract), reports };
        let json = serde_json::to_vec(&batch).map_err(failed)?;
        let mut rng = rng().map_err(failed)?;
        let sealed = Sealed::seal(&SealKey(key.0), Batch::PURPOSE, &contract.0, &json, &mut rng);
        borsh::to_vec(&sealed.map_err(|_| SurveillanceError::Invalid)?).map_err(failed)
    }

    pub(super) fn own_reporting_status(&self, contract: ContractId) -> ReportingStatus {
        let mut heartbeats = lock(&self.0.surveillance.heartbeats);
        heartbeats.retain(|_, (heard, _)| heard.elapsed() < HEARTBEAT_TIMEOUT);
        let sources = heartbeats.iter().filter(|((under, _), _)| *under == contract);
        match sources.map(|(_, (_, idle))| *idle).min() {
            Some(false) => ReportingStatus::Reporting,
            Some(true) => ReportingStatus::NoVisits,
            None => ReportingStatus::NotCounting,
        }
    }

    /// Fails while the node is behind, since it may have missed a freeze.
    async fn own_feed(&self, contract: ContractId) -> Result<Feed> {
        if !self.agent().node().readiness().await.is_empty() {
            return Err(SurveillanceError::NotReady);
        }
        Ok(Feed { hospital: self.organisation(), contract })
    }

    async fn anchor_counts(
        self,
        feed: Feed,
        report: SyndromeReport,
        min_group: u32,
    ) -> Result<u32> {
        let _turn = self.0.surveillance.anchoring.lock().await;
        let (report, behind) =
            self.with_reports(move |store| store.changes(feed, report, min_group)).await?;
        if report.counts.is_empty() {
            return Ok(behind);
        }

        let salted = SaltedReport::new(&report, Digest(*random().map_err(failed)?))?;
        let note = AuditNotarise {
            object: feed.object(),
            step: Step::Export,
            reason: Reason::PublicHealth,
            details: salted.digest(),
        };
        let events = self.agent().act(note).await.map_err(failed)?.events;
        let entry = events.iter().find_map(|event| event.fact("entry"));
        let Some(&FactValue::Number(entry)) = entry else {
            return Err(failed("the anchor has no entry number"));
        };

        // After a crash here, the source repeats its report, which gets a new anchor.
        self.with_reports(move |store| store.add(feed, &[(entry, salted)])).await?;
        Ok(behind)
    }
}

/// A source sends a heartbeat every few seconds.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(30);
