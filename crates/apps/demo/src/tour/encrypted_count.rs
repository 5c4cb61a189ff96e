//! An encrypted count: five hospitals count alleles, and only their sums are decrypted.

use std::time::{Duration, Instant};

use medveil_commands::command::consortium::job::fetch::fetch;
use medveil_commands::command::consortium::job::submit::{Submitted, submit_association};
use medveil_commands::command::consortium::job::{in_words, stage};
use medveil_commands::command::consortium::output;
use medveil_genomics::{AssociationQuestion, TEMPLATE};
use medveil_ledger::action::{ContractCountersign, ContractPublish, RequestVote};
use medveil_ledger::answer_rules::{AnswerRules, Preset};
use medveil_ledger::state::job::{Job, JobFault};
use medveil_ledger::state::request::Ask;
use medveil_ledger::terms::{ReleaseModel, Terms};
use medveil_ledger::vocabulary::{DataClass, DataClasses};
use medveil_ledger::{ContractId, RequestId, Slug};
use medveil_protocol::{Record, Study};
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use super::{
    HOSPITALS, INSTITUTE, INSTITUTE_NODE, Step, Tour, contract, organisation, request, set,
};

/// The label of the contract, and the folder of the answer.
const LABEL: &str = "encrypted-count";

/// The time limit for the key and the rounds, also on a busy machine.
const WITHIN: Duration = Duration::from_secs(300);

/// With fewer patients, a hospital may have too few cases, and the job rightly has no answer.
const ENOUGH_PATIENTS: u64 = 500;

const RULES: AnswerRules =
    AnswerRules { preset: Preset::Cms, hospitals: 5, noise: false, patience_s: 120 };

pub(super) fn counted(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    let (console, contract) = (tour.console, published(tour)?);
    let question = AssociationQuestion::parse(TEMPLATE).map_err(Failure::unusable)?;
    let (researcher, folder) = (tour.administrator(INSTITUTE)?, tour.folder.join(INSTITUTE));
    let ask = Ask { classes: classes()?, ..request::ask(tour, contract)? };
    let Submitted { id, secret, .. } =
        submit_association(&researcher, ask, &question, None, &folder, console)?;
    for voter in ["regulator-1", HOSPITALS[0]] {
        tour.act(&tour.administrator(voter)?, RequestVote { request: id, approve: true })?;
    }
    let start = Instant::now();
    let found = tour.wait(console.text("the job ends", "任务结束"), WITHIN, || {
        let found = tour.get::<Record<Job>>(INSTITUTE_NODE, &format!("/api/v1/jobs/{id}"))?;
        Ok(Some(found).filter(|found| found.value.end.is_some()))
    })?;
    let (took, out, job) = (start.elapsed(), folder.join(LABEL), &found.value);
    let said = if stage(job) == "answered" {
        let parcel = fetch(researcher.client(), &found, &secret, &out, false, console)?;
        let answer: Value = serde_json::from_str(&parcel.answer).map_err(Failure::unusable)?;
        let report = out.join("answer.html").display().to_string();
        vec![decrypted(tour, id, job, took)?, result(tour, &answer, &report)?]
    } else {
        let why = in_words(job, console);
        let is_small = job.dropped.values().all(|cause| *cause == JobFault::FewPatients);
        tour.must(is_small && tour.patients_each < ENOUGH_PATIENTS, &why, &why)?;
        vec![tour.say(
            format!(
                "the hospitals are too small for the rules, so nothing was decrypted ({why}); try \
                 --patients {ENOUGH_PATIENTS}"
            ),
            format!(
                "医院的患者太少，不满足披露规则，因此未解密任何内容（{why}）；\
                 请尝试 --patients {ENOUGH_PATIENTS}"
            ),
        )]
    };
    Ok(Step {
        said,
        decided: tour.say(
            "the rules at every round; each member checked which sum it helped to decrypt".into(),
            "每一轮均依规则裁决；各成员自行核对其协助解密的合计".into(),
        ),
        height: found.height,
        check: format!("medveil job show {id} --node {}", tour.url("regulator-2")?),
        facts: json!({
            "job": id, "stage": stage(job), "out": out, "answered_ms": took.as_millis() as u64,
        }),
    })
}

/// Says how the sums were decrypted. The key must be closed by now.
fn decrypted(tour: &Tour<'_>, id: RequestId, job: &Job, took: Duration) -> Result<String, Failure> {
    let study = tour.get::<Study>(INSTITUTE_NODE, &format!("/api/v1/studies/{id}"))?;
    tour.must(study.closed.is_some(), "the job's key is still open", "任务的密钥尚未关闭")?;
    let key = study.key.ok_or_else(|| Failure::unusable("the job has no key"))?;
    let (holders, quorum, combiner) =
        (key.holders.len(), key.threshold, output::text(job.combiner));
    let seconds = took.as_secs_f64();
    Ok(tour.say(
        format!(
            "five hospitals encrypted the allele counts of their consenting patients, with range \
             proofs; {quorum} of {holders} members decrypted only the sums, for {combiner}, and \
             the key is closed ({seconds:.1} s)"
        ),
        format!(
            "五家医院将已授权患者的等位基因计数加密并附范围证明；\
             {holders} 个成员中的 {quorum} 个只为 {combiner} 解密了合计，\
             密钥随即关闭（{seconds:.1} 秒）"
        ),
    ))
}

/// Says what was found for the variant that the demo's patients with diabetes have more often.
fn result(tour: &Tour<'_>, answer: &Value, report: &str) -> Result<String, Failure> {
    let variants = answer["variants"].as_array().map_or(&[][..], Vec::as_slice);
    let hidden = variants.iter().filter(|row| !row["hidden"].is_null()).count();
    let planted = variants.iter().find(|row| row["name"] == "planted");
    let figure = |name: &str| planted.and_then(|row| row["association"][name].as_f64());
    let (odds, p) = figure("odds_ratio").zip(figure("p")).ok_or_else(|| {
        Failure::Refused(
            tour.say("the planted variant has no test".into(), "预设的变异没有检验结果".into()),
        )
    })?;
    let all = variants.len();
    Ok(tour.say(
        format!(
            "the planted variant has an odds ratio of {odds:.2} (p = {p:.1e}); {hidden} of {all} \
             variants are hidden as too rare: {report}"
        ),
        format!(
            "预设变异的比值比为 {odds:.2}（p = {p:.1e}）；{all} 个变异中有 {hidden} \
             个因过于罕见而被隐藏：{report}"
        ),
    ))
}

fn classes() -> Result<DataClasses, Failure> {
    set([DataClass::Conditions, DataClass::Genomics])
}

/// The study's terms again, for answers about diagnoses and genotypes.
fn published(tour: &Tour<'_>) -> Result<ContractId, Failure> {
    let label = Slug::new(LABEL).expect("a slug");
    let (plan, release, classes) = (RULES.plan(), ReleaseModel::Enclave, classes()?);
    let terms = Terms { plan, release, classes, ..contract::terms(tour)? };
    let contract = ContractId::derive(tour.chain, organisation(HOSPITALS[0]), label);
    tour.act(&tour.administrator(HOSPITALS[0])?, ContractPublish { label, revision: 1, terms })?;
    for owner in &HOSPITALS[1..] {
        tour.act(&tour.administrator(owner)?, ContractCountersign { contract, revision: 1 })?;
    }
    Ok(contract)
}
