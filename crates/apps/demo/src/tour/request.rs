//! A request. After its committee has approved, every node decides it by the same rules.

use medveil_commands::command::consortium::request::whole_query;
use medveil_ledger::action::{RequestSubmit, RequestVote};
use medveil_ledger::state::request::{Ask, Request, RequestStatus, Subject};
use medveil_ledger::vocabulary::{DataClass, Purpose};
use medveil_ledger::{ContractId, Digest, RequestId};
use medveil_protocol::Record;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::{HOSPITALS, INSTITUTE, INSTITUTE_NODE, Step, Tour, height, set};

/// The approval of the ethics committee. The contract and the request contain its digest.
pub(super) fn approval() -> Digest {
    Digest::of("medveil/tour-approval/1", &[b"Linhai ethics committee, 2026/11: approved"])
}

/// The institute's request under the study's contract.
pub(super) fn ask(tour: &Tour<'_>, contract: ContractId) -> Result<Ask, Failure> {
    Ok(Ask {
        contract,
        revision: 1,
        datasets: set(tour.datasets.values().copied())?,
        purposes: set([Purpose::DiseaseResearch])?,
        classes: set([
            DataClass::Demographics,
            DataClass::Encounters,
            DataClass::Conditions,
            DataClass::Observations,
            DataClass::Medications,
        ])?,
        commercial: false,
        undertakings: set([])?,
        ethics: Some(approval()),
        abroad: None,
        subject: Subject::Cohort,
        query: whole_query(),
        epsilon: EPSILON,
    })
}

/// The requested privacy loss, in millionths of epsilon.
pub(super) const EPSILON: u64 = 8_000_000;

pub(super) fn granted(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    let contract = tour.study.expect("the contract was published in a step before");
    let researcher = tour.administrator(INSTITUTE)?;
    let ask = ask(tour, contract)?;
    let start = std::time::Instant::now();
    let submitted = tour.act(&researcher, RequestSubmit { ask })?;
    let request = RequestId(submitted.id.0);
    let path = format!("/api/v1/requests/{request}");
    let before = tour.get::<Record<Request>>(INSTITUTE_NODE, &path)?;
    tour.must(
        before.value.status == RequestStatus::Pending,
        "the committee was not asked",
        "未经委员会审批",
    )?;
    let mut last = submitted;
    for voter in ["regulator-1", HOSPITALS[0]] {
        last = tour.act(&tour.administrator(voter)?, RequestVote { request, approve: true })?;
    }
    tour.durations.granted = start.elapsed().as_millis() as u64;
    let height = height(&last);
    // Every node has made the same decision in the same block.
    for member in &tour.cluster.members {
        tour.must(
            tour.grant(&member.organisation, request)?.decided_at == height,
            "a node decided otherwise",
            "有节点裁决不同",
        )?;
    }
    let granted = tour.grant(INSTITUTE_NODE, request)?;
    let until = super::time(granted.until_ms);
    tour.request = Some(request);
    tour.proofs.push(format!("request/{request}"));
    let spent = medveil_commands::command::consortium::budget::format_epsilon(EPSILON);
    Ok(Step {
        said: vec![
            tour.say(
                format!(
                    "`{INSTITUTE}` asked for five datasets for `disease-research`; after 2 of 3 \
                     approvals all seven nodes granted it in the same block"
                ),
                format!(
                    "`{INSTITUTE}` 申请五个数据集用于“特定疾病研究”；获 3 票中 2 票批准后，\
                     七个节点在同一区块内一致批准"
                ),
            ),
            tour.say(
                format!(
                    "obligations: the contract's plan, risk at most 20 %, epsilon {spent} taken \
                     from three budgets, until {until}"
                ),
                format!(
                    "附带义务：按合同方案执行，风险不超过 20 %，epsilon {spent} 计入三项预算，\
                     有效至 {until}"
                ),
            ),
        ],
        decided: tour.say(
            "the rules on seven nodes, after regulator-1 and hospital-1 had approved".into(),
            "regulator-1 与 hospital-1 批准后，由七个节点依规则裁决".into(),
        ),
        height,
        check: format!("medveil request show {request} --node {}", tour.url("regulator-2")?),
        facts: json!({ "request": request, "obligations": granted }),
    })
}
