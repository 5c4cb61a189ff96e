//! Hands the counts that `medveil syndromes` has published to the hospital's node.
//!
//! The node ignores what it already has. So there is no queue: after a start or a failure,
//! everything is sent again.

use std::sync::Arc;
use std::time::{Duration, Instant};

use medveil_client::{Client, ClientError};
use medveil_ledger::{ContractId, Digest};
use medveil_protocol::surveillance::{AcceptedReport, MAX_COUNTS, SyndromeCount, SyndromeReport};
use medveil_protocol::{build, paths};
use medveil_steward::console::Console;
use medveil_syndromes::outbox::{DayTotals, Outbox};

use crate::node_failure::IntoFailure as _;

/// The reporting of one stream under a contract.
pub(super) struct Sender {
    pub(super) client: Client,
    pub(super) contract: ContractId,
    /// In millionths, if the counts have noise.
    pub(super) epsilon: Option<u64>,
    pub(super) outbox: Arc<Outbox>,
}

impl Sender {
    /// Sends until the program ends, and says when that fails or works again.
    pub(super) fn run(&self, console: &Console) {
        let (mut sent, mut sent_since) = (Arc::<DayTotals>::default(), Instant::now());
        let (mut next_report, mut last_fault) = (Instant::now(), None);
        loop {
            if last_fault.is_some() || sent_since.elapsed() > RESEND_INTERVAL {
                (sent, sent_since) = (Arc::default(), Instant::now());
            }

            // A heartbeat comes first, so that a node that refuses is not sent years of counts.
            let mut outcome = self.post(&[], console);
            let totals = self.outbox.totals();
            if outcome.is_ok() && Instant::now() >= next_report && !Arc::ptr_eq(&sent, &totals) {
                let counts = changes(&sent, &totals);
                if !counts.is_empty() {
                    next_report = Instant::now() + REPORT_INTERVAL;
                }
                outcome = counts.chunks(MAX_COUNTS).try_for_each(|part| self.post(part, console));
                sent = totals;
            }

            let fault = outcome.err().map(|error| error.failure(console).to_string());
            if fault != last_fault {
                announce(fault.as_deref(), console);
            }
            last_fault = fault;
            std::thread::sleep(HEARTBEAT_INTERVAL);
        }
    }

    fn post(&self, counts: &[SyndromeCount], console: &Console) -> Result<(), ClientError> {
        let report = build!(SyndromeReport {
            contract: self.contract,
            source: Digest(self.outbox.source()),
            epsilon: self.epsilon,
            idle: self.outbox.is_idle(),
            counts: counts.to_vec()
        });
        let accepted: AcceptedReport =
            self.client.post_as(&paths::surveillance_reports(), &report)?;
        if accepted.behind > 0 {
            warn_of_restored_folder(accepted.behind, console);
        }
        Ok(())
    }
}

fn changes(sent: &DayTotals, totals: &DayTotals) -> Vec<SyndromeCount> {
    let changed = totals.iter().filter(|&(key, total)| sent.get(key) != Some(total));
    let counts = changed.map(|((day, cell), total)| {
        build!(SyndromeCount {
            day: *day,
            district: cell.district.clone(),
            syndrome: cell.syndrome.clone(),
            cases: total.cases,
            hours: total.hours
        })
    });
    counts.collect()
}

/// Nothing can be added up safely here, since the missing visits may or may not come again.
fn warn_of_restored_folder(behind: u32, console: &Console) {
    console.warn(console.say(
        format!(
            "daily totals below those already reported: {behind}; the office misses new cases of \
             those days. If the folder was restored, send all messages since its backup again"
        ),
        format!(
            "有 {behind} 项每日合计低于已上报的数值，疾控部门将漏计这些日期的新病例。\
             若该文件夹是从备份恢复的，请重发备份之后的全部消息"
        ),
    ));
}

fn announce(fault: Option<&str>, console: &Console) {
    match fault {
        Some(fault) => console.warn(console.say(
            format!("counts are not reaching the office, and will be sent again: {fault}"),
            format!("计数未能上报，稍后将重发：{fault}"),
        )),
        None => console.note(console.text("the node accepts counts again", "节点已恢复接收计数")),
    }
}

const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
/// Each report costs a transaction, which every member keeps.
const REPORT_INTERVAL: Duration = Duration::from_secs(30);
/// For counts that the node has set aside, as under terms that have since been revised.
const RESEND_INTERVAL: Duration = Duration::from_secs(3600);
