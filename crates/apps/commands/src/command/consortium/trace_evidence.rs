//! The evidence of `medveil audit trace`, and its check by `medveil verify`.
//!
//! For each release, Merkle paths lead from some pseudonyms to the root of its index. The ledger's
//! own evidence then shows who noted that root and when, and for whom the release was made.

use std::io::Read as _;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use medveil_client::{Client, ClientError};
use medveil_custodian::trace::{Commitment, Finding, Inclusion};
use medveil_evidence::{Answer, Period, Question, Reading, Subject, Value};
use medveil_incidents::Records;
use medveil_ledger::{Genesis, OrganisationId, ReleaseId, RequestId};
use medveil_protocol::{Event, List, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::audit::Target;
use super::evidence;
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;

const FORMAT: &str = "medveil-trace-v1";

/// The largest file that is read, in bytes.
const MAX_BYTES: u64 = 256 << 20;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Evidence {
    format: String,
    releases: Vec<Claim>,
}

/// The claim that a delivery has some pseudonyms.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Claim {
    index: Commitment,
    pseudonyms: Vec<Inclusion>,
    /// Evidence files of the ledger, in base64.
    exhibits: Vec<String>,
}

/// What a claim proves.
#[derive(Serialize)]
struct Proven {
    release: ReleaseId,
    delivery: u64,
    request: RequestId,
    owner: OrganisationId,
    recipient: OrganisationId,
    /// The heights of the delivery, and of the note of its index.
    released_at: u64,
    noted_at: u64,
    linked: bool,
    pseudonyms: Vec<String>,
}

/// Makes the evidence file for findings, and checks it.
pub(super) fn gather(
    findings: &[Finding],
    node: &NodeArgs,
    genesis: &Genesis,
    console: &Console,
) -> Result<Vec<u8>, Failure> {
    let (client, mut releases) = (node.client()?, Vec::new());
    for finding in findings {
        let (index, pseudonyms) = finding.prove().map_err(Failure::unusable)?;
        let mut exhibits = Vec::new();
        for (subject, version) in [
            (Subject::Release(index.release), Some(index.delivery)),
            (Subject::Request(finding.request), Some(1)),
            (Subject::Trail(index.note().object), None),
        ] {
            let (path, _) = Target::Subject(subject).request(None, version);
            let exhibit = client.get_evidence(&format!("/api/v1/{path}"));
            exhibits.push(STANDARD.encode(exhibit.map_err(|error| error.failure(console))?));
        }
        let mut claim = Claim { index, pseudonyms, exhibits };
        if claim.check(genesis, console).map_err(Failure::Refused)?.recipient != finding.recipient {
            let exhibit = host_exhibit(&client, claim.index.release);
            let exhibit = exhibit.map_err(|error| error.failure(console))?;
            claim.exhibits.extend(exhibit.map(|bytes| STANDARD.encode(bytes)));
            claim.check(genesis, console).map_err(Failure::Refused)?;
        }
        releases.push(claim);
    }
    serde_json::to_vec_pretty(&Evidence { format: FORMAT.into(), releases })
        .map_err(Failure::unusable)
}

/// Evidence that names the host of a release. An access is preferred, since it outlasts its block.
fn host_exhibit(client: &Client, release: ReleaseId) -> Result<Option<Vec<u8>>, ClientError> {
    let events = format!("/api/v1/events?about=release/{release}&limit=1&kind");
    let accesses: List<Event> = client.get_as(&format!("{events}=access.granted"))?;
    if let Some(id) = accesses.items.first().and_then(|event| event.transaction) {
        return client.get_evidence(&paths::access(id)).map(Some);
    }
    let posted: List<Event> = client.get_as(&format!("{events}=release.posted"))?;
    let path = posted.items.first().map(|event| paths::event(event.height, event.index));
    path.map(|path| client.get_evidence(&path)).transpose()
}

/// The bytes of a file that begins like the evidence of a trace.
pub fn trace_in(path: &Path) -> Option<Vec<u8>> {
    let (mut file, mut bytes) = (std::fs::File::open(path).ok()?, Vec::new());
    file.by_ref().take(64).read_to_end(&mut bytes).ok()?;
    String::from_utf8_lossy(&bytes).contains(FORMAT).then_some(())?;
    file.take(MAX_BYTES).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

/// Checks the evidence of a trace, and prints what it proves.
pub fn verify(
    bytes: &[u8],
    genesis: Option<&Path>,
    as_json: bool,
    console: &Console,
) -> Result<(), Failure> {
    let genesis = evidence::genesis(genesis.ok_or_else(|| {
        Failure::unusable(console.text(
            "a trace is checked against the genesis of its chain: use --genesis FILE",
            "核验溯源证据需要其所属链的创世文件：请用 --genesis 指定",
        ))
    })?)?;
    let file = serde_json::from_slice::<Evidence>(bytes).ok();
    let file = file.filter(|file| file.format == FORMAT && !file.releases.is_empty());
    let checked: Result<Vec<Proven>, String> = match file {
        Some(file) => file.releases.iter().map(|claim| claim.check(&genesis, console)).collect(),
        None => Err(console.text("the file is damaged", "文件已损坏").to_owned()),
    };
    match (&checked, as_json) {
        (Ok(proven), true) => {
            console.json(&json!({ "holds": true, "kind": "trace", "releases": proven }))?;
        }
        (Err(difference), true) => {
            console.json(&json!({ "holds": false, "kind": "trace", "difference": difference }))?;
        }
        (Ok(proven), false) => proven.iter().try_for_each(|proven| proven.print(console))?,
        (Err(_), false) => {}
    }
    checked.map(drop).map_err(Failure::Refused)
}

impl Claim {
    /// Trusts only the genesis. An error is a sentence in the user's language.
    fn check(&self, genesis: &Genesis, console: &Console) -> Result<Proven, String> {
        let fault = |en, zh| console.text(en, zh).to_owned();
        let index = &self.index;
        if self.pseudonyms.is_empty() || !self.pseudonyms.iter().all(|proof| index.includes(proof))
        {
            return Err(fault("a pseudonym is not in the index", "有假名不在索引之中"));
        }
        let mut readings = Vec::new();
        for exhibit in &self.exhibits {
            let bytes = STANDARD.decode(exhibit).unwrap_or_default();
            let reading = medveil_evidence::read(&bytes, genesis);
            readings.push(reading.map_err(|error| evidence::error_text(&error, console))?);
        }
        let unproven = || fault("the release is not proven", "该发布未得到证明");
        let posted =
            periods(&readings, Question::Version(Subject::Release(index.release), index.delivery));
        let [Period { from: released_at, value: Value::Release(release), .. }] = posted else {
            return Err(unproven());
        };
        let asked = periods(&readings, Question::Version(Subject::Request(release.request), 1));
        let [Period { value: Value::Request(request), .. }] = asked else {
            return Err(unproven());
        };
        let note = index.note();
        let is_owners = |period: &&Period| {
            matches!(&period.value, Value::Trail(entry)
                if (entry.organisation, entry.details) == (release.organisation, note.details))
        };
        let noted = periods(&readings, Question::Trail(note.object)).iter().find(is_owners);
        let noted = noted.ok_or_else(|| {
            fault("the owner has not put this index on the ledger", "数据方未将此索引写入账本")
        })?;
        let mut records = Records::default();
        for reading in &readings {
            records.add(reading);
        }
        Ok(Proven {
            release: index.release,
            delivery: index.delivery,
            request: release.request,
            owner: release.organisation,
            recipient: records.holder(index.release).unwrap_or(request.organisation),
            released_at: *released_at,
            noted_at: noted.from,
            linked: index.linked,
            pseudonyms: self.pseudonyms.iter().map(|proof| proof.pseudonym.clone()).collect(),
        })
    }
}

/// The versions with which an exhibit answers a question.
fn periods(readings: &[Reading], question: Question) -> &[Period] {
    match readings.iter().find_map(|reading| reading.answer(&question)) {
        Some(Answer::Version(period)) => std::slice::from_ref(period),
        Some(Answer::Trail(periods)) => periods,
        _ => &[],
    }
}

impl Proven {
    fn print(&self, console: &Console) -> Result<(), Failure> {
        let Self { release, delivery, request, owner, recipient, released_at, noted_at, .. } = self;
        console.print(console.say(
            format!(
                "holds   `{owner}` made delivery {delivery} of release/{release} for `{recipient}` \
                 (request/{request}) at height {released_at}\n        at height {noted_at}, it \
                 noted that the delivery has these pseudonyms; compare them with the leak:"
            ),
            format!(
                "成立    `{owner}` 于高度 {released_at} 为 `{recipient}` 生成了 release/{release} \
                 的第 {delivery} 次交付（request/{request}）\n        该机构于高度 {noted_at} \
                 存证：此交付含有下列假名，请与泄露的文件比对："
            ),
        ))?;
        for pseudonym in &self.pseudonyms {
            console.print(format_args!("          {}", pseudonym.escape_debug()))?;
        }
        if self.linked {
            console.print(console.text(
                "        other releases of the linked study may have the same pseudonyms",
                "        关联研究的其他发布可能含有相同的假名",
            ))?;
        }
        Ok(())
    }
}
