//! A federated query over five hospitals.

use std::time::{Duration, Instant};

use medveil_commands::command::consortium::job::fetch::{answered, fetch};
use medveil_commands::command::consortium::job::submit::{Submitted, submit};
use medveil_commands::command::consortium::output;
use medveil_jobs::{CELL_KEY, Query, TEMPLATES};
use medveil_ledger::action::{ContractCountersign, ContractPublish, RequestVote};
use medveil_ledger::answer_rules::{AnswerPlan, AnswerRules, Preset};
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::terms::{ReleaseModel, Terms};
use medveil_ledger::{ContractId, Slug};
use medveil_protocol::Record;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::{HOSPITALS, INSTITUTE, INSTITUTE_NODE, Step, Tour, contract, organisation, request};

/// The label of the contract, and the folder of the answer.
const LABEL: &str = "joint-study";

/// The time limit for the rounds, and for the attestations, also on a busy machine.
const WITHIN: Duration = Duration::from_secs(300);

const RULES: AnswerRules =
    AnswerRules { preset: Preset::Cms, hospitals: 3, noise: false, patience_s: 120 };

pub(super) fn answered_together(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    let (console, contract) = (tour.console, published(tour)?);
    let query = Query::parse(TEMPLATES[0].1).map_err(Failure::unusable)?;
    let (researcher, folder) = (tour.administrator(INSTITUTE)?, tour.folder.join(INSTITUTE));
    let ask = request::ask(tour, contract)?;
    let Submitted { id, secret, .. } = submit(&researcher, ask, &query, None, &folder, console)?;
    for voter in ["regulator-1", HOSPITALS[0]] {
        tour.act(&tour.administrator(voter)?, RequestVote { request: id, approve: true })?;
    }
    let start = Instant::now();
    let found = answered(researcher.client(), id, WITHIN, console)?;
    let (took, out, job) = (start.elapsed(), folder.join(LABEL), &found.value);
    fetch(researcher.client(), &found, &secret, &out, false, console)?;
    tour.must(job.dropped.is_empty(), "a hospital has dropped out", "有医院退出")?;
    let what = console.text("five hospitals attest the destruction", "五家医院证明已销毁");
    tour.wait(what, WITHIN, || {
        let order = tour.get::<Record<Destruction>>(
            INSTITUTE_NODE,
            &format!("/api/v1/destructions/request/{id}"),
        )?;
        let attested = order.value.attested.len();
        Ok((attested == HOSPITALS.len()).then_some(()))
    })?;
    let (rounds, combiner) = (&job.round, output::text(job.combiner));
    let fewest = CELL_KEY.fewest.max(job.fewest.into());
    let (title, seconds, report) =
        (&query.question.title, took.as_secs_f64(), out.join("answer.html"));
    Ok(Step {
        said: vec![
            tour.say(
                format!(
                    "\"{title}\": five hospitals counted their consenting patients locally, and \
                     {combiner} added their masked sums in {rounds} rounds ({seconds:.1} s)"
                ),
                format!(
                    "“{title}”：五家医院各自在院内统计已授权的患者，\
                     由 {combiner} 经 {rounds} 轮汇总加了掩码的合计（{seconds:.1} 秒）"
                ),
            ),
            tour.say(
                format!(
                    "each cell needs {fewest} patients and has cell-key noise; only `{INSTITUTE}` \
                     can open the answer: {}",
                    report.display()
                ),
                format!(
                    "每个单元格至少须有 {fewest} 名患者，并带有 cell-key 噪声；\
                     只有 `{INSTITUTE}` 能打开结果：{}",
                    report.display()
                ),
            ),
            tour.say(
                "all five have attested that their working data are destroyed".into(),
                "五家医院均已证明销毁工作数据".into(),
            ),
        ],
        decided: tour.say(
            "the rules at every round, after regulator-1 and hospital-1 had approved".into(),
            "regulator-1 与 hospital-1 批准后，每一轮均依规则裁决".into(),
        ),
        height: found.height,
        check: format!("medveil job show {id} --node {}", tour.url("regulator-2")?),
        facts: json!({
            "job": id, "rounds": rounds, "combiner": combiner, "fewest": fewest, "out": out,
            "answered_ms": took.as_millis() as u64,
        }),
    })
}

/// The study's terms again, for answers instead of records.
fn published(tour: &Tour<'_>) -> Result<ContractId, Failure> {
    let label = Slug::new(LABEL).expect("a slug");
    let terms = Terms {
        plan: AnswerPlan::CellKey(RULES).to_digest(),
        release: ReleaseModel::Enclave,
        ..contract::terms(tour)?
    };
    let contract = ContractId::derive(tour.chain, organisation(HOSPITALS[0]), label);
    tour.act(&tour.administrator(HOSPITALS[0])?, ContractPublish { label, revision: 1, terms })?;
    for owner in &HOSPITALS[1..] {
        tour.act(&tour.administrator(owner)?, ContractCountersign { contract, revision: 1 })?;
    }
    Ok(contract)
}
