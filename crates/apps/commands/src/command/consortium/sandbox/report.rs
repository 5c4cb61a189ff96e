//! The report of a sandbox, from the events of its contract, its requests and their releases.

use std::collections::{BTreeMap, BTreeSet};

use medveil_client::Client;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::{ContractId, event};
use medveil_protocol::{Event, List, Record, SandboxRecord, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Serialize;

use super::super::evidence::time;
use super::super::output::{get, text};
use crate::command::consortium::labels::Label as _;
use crate::node_failure::IntoFailure as _;

/// Events that the report lists one by one. All others are counted.
const NOTABLE: [&str; 12] = [
    "transaction.refused",
    "request.refused",
    "request.ended",
    "release.failed",
    "audit.decided",
    "incident.opened",
    "destruction.ordered",
    "contract.published",
    "contract.standing-set",
    "freeze.frozen",
    "sandbox.removed",
    "sandbox.ended",
];

/// The activity in a sandbox.
#[derive(Serialize)]
pub(super) struct Report {
    /// The contract, as `OWNER/LABEL`.
    contract: String,
    /// The height of the chain when the report was begun.
    height: u64,
    sandbox: SandboxRecord,
    /// The number of events of each kind.
    counts: BTreeMap<String, u64>,
    /// The notable events, the oldest first.
    notable: Vec<Event>,
}

impl Report {
    /// Asks a node.
    pub(super) fn gather(
        client: &Client,
        id: ContractId,
        console: &Console,
    ) -> Result<Self, Failure> {
        let height = client.status().map_err(|error| error.failure(console))?.height;
        client.saw(height);
        let sandbox = get::<SandboxRecord>(client, &paths::sandbox(id), console)?;
        let found = &get::<Record<Contract>>(client, &paths::contract(id), console)?.value;
        let contract = format!("{}/{}", found.organisation, found.label);
        let mut report =
            Report { contract, height, sandbox, counts: BTreeMap::new(), notable: Vec::new() };
        // Objects whose events are wanted, each with the cursor of its next page.
        let mut open = vec![(format!("contract/{id}"), None::<String>)];
        let (mut objects, mut events) = (BTreeSet::new(), BTreeSet::new());
        while let Some((object, cursor)) = open.pop() {
            let page = get::<List<Event>>(
                client,
                &paths::events()
                    .with("about", &object)
                    .with("limit", 500)
                    .with_optional("cursor", cursor),
                console,
            )?;
            open.extend(page.next.map(|next| (object, Some(next))));
            let items = page.items.iter();
            for event in items.filter(|event| events.insert(event.id.clone())) {
                let (kind, object) = (event.kind.clone(), event.object.to_string());
                let leads_on =
                    ["request.submitted", "release.posted", "audit.challenged"].contains(&&*kind);
                if leads_on && objects.insert(object.clone()) {
                    open.push((object, None));
                }
                report.notable.extend(NOTABLE.contains(&&*kind).then(|| event.clone()));
                *report.counts.entry(kind).or_default() += 1;
            }
        }
        report.notable.sort_by_key(|event| event.height);
        Ok(report)
    }

    /// The report for people. It holds only slugs, digests, numbers and the ledger's own words.
    pub(super) fn markdown(&self, console: &Console) -> String {
        let say = |en, zh| console.text(en, zh).to_owned();
        let means = |kind: &str| {
            event::kind(kind).map_or("", |kind| kind.doc.in_language(console.language())).to_owned()
        };
        let (value, bounds) = (&self.sandbox.value, &self.sandbox.value.bounds);
        let participants = || value.participants.iter();
        let taken = participants().filter(|(_, it)| it.enrolled || it.grants != 0);
        let facts = [
            [say("regulator", "监管机构"), value.regulator.to_string()],
            [say("digest of the plan", "试行方案摘要"), value.plan.to_string()],
            [
                say("places taken", "已用名额"),
                format!("{} / {}", taken.count(), bounds.participants),
            ],
            [
                say("records released", "已发布记录"),
                format!("{} / {}", self.sandbox.extra.records, bounds.records),
            ],
            [say("until", "截止时间"), time(bounds.until_ms)],
            [
                say("finding", "结论"),
                value.end.as_ref().map_or_else(|| "-".to_owned(), |end| end.finding.label(console)),
            ],
            [say("height of this report", "报告时的区块高度"), self.height.to_string()],
        ];
        let participants = participants().map(|(name, one)| {
            [
                name.to_string(),
                one.enrolled.label(console),
                one.grants.to_string(),
                one.releases.to_string(),
                one.accesses.to_string(),
            ]
        });
        let counts = self
            .counts
            .iter()
            .map(|(kind, count)| [format!("`{kind}`"), means(kind), count.to_string()]);
        let notable = self.notable.iter().map(|event| {
            let why = ["reason", "verdict", "cause", "standing", "member", "finding"]
                .iter()
                .find_map(|name| event.facts.text(name));
            [
                time(event.time_ms),
                event.id.clone(),
                text(event.organisation),
                means(&event.kind),
                why.unwrap_or_default().to_owned(),
            ]
        });
        [
            format!("# {} {}\n", say("Sandbox", "监管沙盒"), self.contract),
            table(console.text("Bounds", "限制"), console.text("what | value", "项目 | 值"), facts),
            table(
                console.text("Participants", "参与机构"),
                console.text(
                    "organisation | enrolled | grants | releases | accesses",
                    "机构 | 在沙盒内 | 获批申请 | 发布 | 访问",
                ),
                participants,
            ),
            table(
                console.text("Events", "事件统计"),
                console.text("kind | meaning | number", "种类 | 含义 | 次数"),
                counts,
            ),
            table(
                console
                    .text("Refusals, audits, incidents and changes", "拒绝、审计、安全事件与变更"),
                console
                    .text("time | event | by | what | detail", "时间 | 事件 | 机构 | 内容 | 详情"),
                notable,
            ),
        ]
        .join("\n")
    }
}

/// A section with a table.
fn table<const N: usize>(
    title: &str,
    head: &str,
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    let start = format!("## {title}\n\n| {head} |\n|{}\n", "---|".repeat(N));
    rows.into_iter().fold(start, |text, row| format!("{text}| {} |\n", row.join(" | ")))
}
