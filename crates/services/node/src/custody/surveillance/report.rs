//! Reports in the form that is anchored, stored and sent between nodes.

use medveil_ledger::{ContractId, Digest, ObjectRef, OrganisationId, state::trail::TrailEntry};
use medveil_protocol::surveillance::{MAX_COUNTS, ReportingStatus, SyndromeReport};
use serde::{Deserialize, Serialize};

use super::{Result, SurveillanceError, failed};

/// The reports of one hospital under one contract.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Feed {
    pub(super) hospital: OrganisationId,
    pub(super) contract: ContractId,
}

impl Feed {
    /// The object whose audit log has the anchors. They would flood that of the contract.
    pub(super) fn object(self) -> ObjectRef {
        let parts: [&[u8]; 2] = [&self.contract.0, self.hospital.as_str().as_bytes()];
        ObjectRef::external(Digest::of("medveil/syndrome-feed/1", &parts))
    }
}

/// A report in JSON, with a salt because small counts could be guessed from their digest.
#[derive(Serialize, Deserialize)]
pub(super) struct SaltedReport {
    pub(super) salt: Digest,
    pub(super) json: String,
}

impl SaltedReport {
    pub(super) fn new(report: &SyndromeReport, salt: Digest) -> Result<Self> {
        Ok(Self { salt, json: serde_json::to_string(report).map_err(failed)? })
    }

    pub(super) fn digest(&self) -> Digest {
        Digest::of("medveil/syndrome-report/1", &[&self.salt.0, self.json.as_bytes()])
    }

    /// Any member can write to an audit log, so the author of the entry matters too.
    pub(super) fn matches(&self, feed: Feed, anchor: &TrailEntry) -> bool {
        anchor.organisation == feed.hospital && anchor.details == self.digest()
    }

    pub(super) fn decode(&self) -> Result<SyndromeReport> {
        let report = serde_json::from_str(&self.json).ok();
        report.filter(is_well_formed).ok_or(SurveillanceError::Invalid)
    }
}

/// A hospital's answer to a recipient.
#[derive(Serialize, Deserialize)]
pub(super) struct Batch {
    pub(super) status: ReportingStatus,
    /// The next reports, with the numbers of their ledger entries.
    pub(super) reports: Vec<(u64, SaltedReport)>,
}

impl Batch {
    /// The purpose under which it is sealed.
    pub(super) const PURPOSE: &str = "medveil/syndrome-batch/1";
}

pub(super) fn is_well_formed(report: &SyndromeReport) -> bool {
    report.counts.len() <= MAX_COUNTS
        && report.counts.iter().all(|count| {
            let is_total = match (report.epsilon, count.hours) {
                (None, None) => count.cases > 0,
                (Some(1..), Some(1..=24)) => true,
                _ => false,
            };
            is_total && is_label(&count.district) && is_label(&count.syndrome)
        })
}

fn is_label(text: &str) -> bool {
    (1..=160).contains(&text.len()) && !text.contains(char::is_control)
}
