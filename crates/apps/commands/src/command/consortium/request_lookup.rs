//! Finds a request or release by its contract instead of its id.

use std::time::{Duration, Instant};

use medveil_client::Signer;
use medveil_ledger::answer_rules::AnswerPlan;
use medveil_ledger::state::request::{Request, RequestStatus};
use medveil_ledger::{DatasetId, OrganisationId, ReleaseId, RequestId};
use medveil_protocol::{DatasetDelivery, DeliveryStatus, RequestRecord, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::contract::Terms;
use super::output;
use super::project_deletions::note_duties;
use super::references::{IdOrLabel, release_id, request_id};
use crate::node_failure::IntoFailure as _;

/// An id, or the contract under which there is only one candidate.
#[derive(Clone, Copy, Debug)]
pub enum IdOrContract<T> {
    Id(T),
    Contract(IdOrLabel),
}

impl IdOrContract<RequestId> {
    pub(super) fn parse_request(text: &str) -> Result<Self, String> {
        request_id(text).map(Self::Id).or_else(|_| text.parse().map(Self::Contract))
    }

    /// The signer's granted request, or else that of a colleague.
    pub(super) fn granted(self, signer: &Signer, console: &Console) -> Result<RequestId, Failure> {
        let contract = match self {
            Self::Id(id) => return Ok(id),
            Self::Contract(contract) => contract,
        };
        let own = signer.account_state().map_err(|error| error.failure(console))?.organisation;
        let is_granted = |request: &Request| matches!(request.status, RequestStatus::Granted(_));
        let is_own =
            |request: &Request| is_granted(request) && request.requester == signer.account();
        only_request(contract, own, is_own, signer, console)
            .or_else(|_| only_request(contract, own, is_granted, signer, console))
    }

    /// The request on which to vote. The applicant is required, so that a vote cannot go to a
    /// request that somebody else has just submitted.
    pub(super) fn pending(
        self,
        applicant: Option<OrganisationId>,
        signer: &Signer,
        console: &Console,
    ) -> Result<RequestId, Failure> {
        match (self, applicant) {
            (Self::Id(id), None) => Ok(id),
            (Self::Contract(contract), Some(applicant)) => {
                let is_pending = |request: &Request| request.status == RequestStatus::Pending;
                only_request(contract, applicant, is_pending, signer, console)
            }
            _ => Err(Failure::unusable(console.text(
                "name either a request's id, or a contract with --applicant",
                "请指定申请标识，或指定合同并加 --applicant",
            ))),
        }
    }
}

impl IdOrContract<ReleaseId> {
    /// Also takes a request's id. Only the ledger can [tell the two apart](Self::resolve).
    pub(super) fn parse_release(text: &str) -> Result<Self, String> {
        let id = release_id(text.strip_prefix("request/").unwrap_or(text));
        id.map(Self::Id).or_else(|_| text.parse().map(Self::Contract))
    }

    /// A contract stands for the signer's granted request. Without any, it stands for one that has
    /// ended after a release, since its duties remain.
    pub(super) fn resolve(self, signer: &Signer, console: &Console) -> Result<Resolved, Failure> {
        match self {
            Self::Contract(contract) => {
                let request = IdOrContract::<RequestId>::Contract(contract);
                let granted = request.granted(signer, console);
                let found = granted.or_else(|failure| ended(contract, signer).ok_or(failure));
                found.map(Resolved::Request)
            }
            Self::Id(release) => {
                // If the node fails or refuses, reading the release reports it.
                let id = RequestId(release.0);
                let found = signer.client().get_as::<RequestRecord>(&paths::request(id));
                Ok(if found.is_ok() { Resolved::Request(id) } else { Resolved::Release(release) })
            }
        }
    }

    /// The named release, or those of a request. Waits for a single one while it is prepared.
    pub(super) fn releases(
        self,
        wait: Option<Duration>,
        signer: &Signer,
        console: &Console,
    ) -> Result<Releases, Failure> {
        let id = match self.resolve(signer, console)? {
            Resolved::Release(release) => return Ok(Releases::One(release)),
            Resolved::Request(id) => id,
        };
        let (request, parts) = deliveries(id, signer, console)?;
        match parts.as_slice() {
            [] if !request.released.is_empty() => {
                for dataset in &request.released {
                    note_duties(signer.client(), ReleaseId::derive(id, *dataset), console);
                }
                let text = console.text("the grant has ended", "授权已终止");
                Err(Failure::Refused(format!("request/{id}: {text}")))
            }
            [] => Err(no_single_release(console)),
            [only] => await_release(id, only.dataset, wait, signer, console).map(Releases::One),
            all => Ok(Releases::Several(id, all.iter().map(|part| part.dataset).collect())),
        }
    }
}

/// The object that an id or a contract names.
pub(super) enum Resolved {
    Release(ReleaseId),
    Request(RequestId),
}

/// The releases that an id or a contract stands for.
pub(super) enum Releases {
    One(ReleaseId),
    /// A request with its datasets, each of which has a release of its own.
    Several(RequestId, Vec<DatasetId>),
}

/// The release of a request's dataset. Waits while its owner prepares it, and with `wait` also
/// while the owner reports a temporary obstacle.
pub(super) fn await_release(
    id: RequestId,
    dataset: DatasetId,
    wait: Option<Duration>,
    signer: &Signer,
    console: &Console,
) -> Result<ReleaseId, Failure> {
    let (start, mut told) = (Instant::now(), String::new());
    loop {
        let (request, parts) = deliveries(id, signer, console)?;
        let part = parts.iter().find(|part| part.dataset == dataset);
        let part = part.ok_or_else(|| no_single_release(console))?;
        if part.status == DeliveryStatus::Released {
            return Ok(ReleaseId::derive(id, dataset));
        }
        if let RequestStatus::Granted(obligations) = &request.status
            && AnswerPlan::parse(obligations.plan).is_some()
        {
            let text = console.text(
                "the contract gives only statistics, and no records; see `job`",
                "该合同只提供统计结果，不提供记录；请参见 `job`",
            );
            return Err(Failure::Refused(format!("request/{id}: {text}")));
        }
        let may_come = part.status == DeliveryStatus::Preparing
            || part.status == DeliveryStatus::Waiting && wait.is_some();
        if !may_come || start.elapsed() > wait.unwrap_or(TIMEOUT) {
            let en = part.detail.as_deref().unwrap_or("still being prepared; try again later");
            let zh = part.detail_zh.as_deref().unwrap_or("仍在准备中，请稍后重试");
            let obstacle = format!("request/{id}: {}", console.text(en, zh));
            if !request.released.contains(&dataset) {
                return Err(Failure::Refused(obstacle));
            }
            // Only the next delivery is late. The ledger decides whether this one can be used.
            console.note(obstacle);
            return Ok(ReleaseId::derive(id, dataset));
        }
        let waiting = console.text("waiting for a hospital's release", "正在等待医院生成发布包");
        let detail = console.say(part.detail.as_deref(), part.detail_zh.as_deref());
        let news = detail.map_or_else(|| waiting.to_owned(), |it| format!("{waiting}: {it}"));
        if news != told && start.elapsed() > Duration::from_secs(10) {
            console.note(&news);
            told = news;
        }
        std::thread::sleep(Duration::from_millis(500));
    }
}

fn deliveries(
    id: RequestId,
    signer: &Signer,
    console: &Console,
) -> Result<(Request, Vec<DatasetDelivery>), Failure> {
    let path = paths::request(id);
    let request: RequestRecord = output::get(signer.client(), &path, console)?;
    let parts = request.delivery().map(|found| found.datasets.clone()).unwrap_or_default();
    Ok((request.value, parts))
}

fn no_single_release(console: &Console) -> Failure {
    let text = console.text(
        "the request has no single release; use an id from `release list`",
        "该申请并非只有一项发布；请用 `release list` 中的标识",
    );
    Failure::Refused(text.to_owned())
}

/// The organisation's only request with a release under a contract, if none is granted or pending.
fn ended(contract: IdOrLabel, signer: &Signer) -> Option<RequestId> {
    let path = paths::requests().with("organisation", signer.account_state().ok()?.organisation);
    let mut requests: Vec<RequestRecord> = signer.client().list_all(&path).ok()?;
    requests.retain(|request| request.value.ask.contract == contract.contract(signer.chain()));
    let is_open = requests.iter().any(|request| request.value.is_open(0));
    requests.retain(|request| !request.value.released.is_empty());
    match requests.as_slice() {
        [only] if !is_open => only.id.parse().ok(),
        _ => None,
    }
}

fn only_request(
    contract: IdOrLabel,
    applicant: OrganisationId,
    is_wanted: impl Fn(&Request) -> bool,
    signer: &Signer,
    console: &Console,
) -> Result<RequestId, Failure> {
    let contract = contract.contract(signer.chain());
    let requests = signer.client().list_all(&paths::requests().with("organisation", applicant));
    let mut requests: Vec<RequestRecord> = requests.map_err(|error| error.failure(console))?;
    requests.retain(|request| request.value.ask.contract == contract && is_wanted(&request.value));
    if let [only] = requests.as_slice() {
        return only.id.parse().map_err(Failure::unusable);
    }
    // An unknown contract has a better explanation than that no request matches.
    Terms::of(signer.client(), contract, console)?;
    let count = requests.len();
    Err(Failure::Refused(console.say(
        format!("{count} requests of {applicant} match; see `request list`"),
        format!("{applicant} 有 {count} 项申请符合条件；请查看 `request list`"),
    )))
}

/// The longest wait for a release, unless the user names another.
const TIMEOUT: Duration = Duration::from_secs(300);
