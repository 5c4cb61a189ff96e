//! `medveil demo --study`: one study from consent to withdrawal, on a screen or two. It runs steps
//! of the tour, and tells their results in plain words.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use medveil_report::Conclusion;
use medveil_steward::command::sample_visit::show_visit;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_words::Text;
use serde::Deserialize;

use super::{
    HOSPITALS, INSTITUTE, Tour, contract, dataset, does_not_hold, evidence, fetch, institute,
    patients, release, request, withdrawal,
};
use crate::cluster::Cluster;
use crate::layout::PATIENTS;

pub(super) const PLAN: &str = "research-cohort";

/// A title in English and Chinese, and the function that carries the chapter out and tells it.
type Chapter = (Text, fn(&mut Tour<'_>) -> Result<(), Failure>);

const CHAPTERS: [Chapter; 6] = [
    (Text::new("Five hospitals offer their data", "五家医院提供数据"), offer),
    (Text::new("Patients consent", "患者授权"), consent),
    (Text::new("A research institute applies", "研究机构提出申请"), apply),
    (Text::new("The hospitals deliver", "医院交付数据"), deliver),
    (Text::new("A patient withdraws", "一名患者撤回授权"), withdraw),
    (Text::new("Anybody can check what happened", "任何人都可以核验"), check),
];

/// Runs the study.
///
/// # Errors
/// The first step that fails.
pub fn run(
    folder: &Path,
    patients_each: u64,
    cluster: &Cluster,
    interrupted: &AtomicBool,
    console: &Console,
) -> Result<(), Failure> {
    let mut tour = Tour::new(folder, patients_each, cluster, interrupted, console)?;
    tour.plan = PLAN;
    for (number, (name, chapter)) in (1..).zip(CHAPTERS) {
        if interrupted.load(Ordering::SeqCst) {
            return Err(Failure::Refused(console.text("interrupted", "已中断").to_owned()));
        }
        let title = name.in_language(console.language());
        console.print(format_args!("\n{number}. {title}"))?;
        chapter(&mut tour).map_err(|failure| does_not_hold(number, title, &failure, console))?;
    }
    console.print(format_args!(
        "\n{}\n  {}",
        console.text("The study is done. Its first report:", "研究流程已完成。第一份报告："),
        first_delivery(&tour).join("report.html").display()
    ))?;
    console.paragraph(
        console.text(
            "Next: `medveil demo` opens each role in a browser, and `medveil demo --tour` shows \
             all features.",
            "下一步：`medveil demo` 可在浏览器中体验各个角色，`medveil demo --tour` 演示全部功能。",
        ),
        0,
    )
}

fn tell(tour: &Tour<'_>, en: &str, zh: &str) -> Result<(), Failure> {
    tour.console.paragraph(format_args!("   {}", tour.console.text(en, zh)), 3)
}

fn offer(tour: &mut Tour<'_>) -> Result<(), Failure> {
    institute::admitted(tour)?;
    let visits = dataset::registered(tour)?.facts["records"].take();
    contract::published(tour)?;
    tell(
        tour,
        &format!(
            "They register fingerprints of {visits} synthetic visits. The records stay at home. \
             All five sign one contract: diabetes research, with consent, under the plan {PLAN}."
        ),
        &format!(
            "各医院登记了 {visits} 次虚构就诊的数据指纹，记录本身不出院。五家医院会签同一份合同：\
             用于糖尿病研究，须经患者授权，采用 {PLAN} 方案。"
        ),
    )
}

fn consent(tour: &mut Tour<'_>) -> Result<(), Failure> {
    let facts = patients::consented(tour)?.facts;
    let (all, permit) = (&facts["patients"], &facts["permit_research"]);
    tell(
        tour,
        &format!("{permit} of {all} patients permit this research, each with their own key."),
        &format!("{all} 名患者中有 {permit} 名用自己的密钥签署授权，同意此类研究。"),
    )
}

fn apply(tour: &mut Tour<'_>) -> Result<(), Failure> {
    request::granted(tour)?;
    tell(
        tour,
        "Two of three committee members approve. All seven nodes grant the request.",
        "委员会三名成员中有两名批准，七个节点一致准许该申请。",
    )
}

fn deliver(tour: &mut Tour<'_>) -> Result<(), Failure> {
    let patients = release::released(tour)?.facts["patients"].take();
    fetch::taken(tour)?;
    tell(
        tour,
        &format!(
            "Each node de-identifies the visits of its consenting patients. The institute \
             decrypts five releases with {patients} patients, and verifies them."
        ),
        &format!(
            "各节点对已授权患者的就诊记录去标识化。研究机构解密并核验了五个发布包，\
             共 {patients} 名患者。"
        ),
    )?;
    let delivery = first_delivery(tour);
    show_visit(&tour.folder.join(HOSPITALS[0]).join(PATIENTS), &delivery, tour.console)?;
    #[derive(Deserialize)]
    struct Report {
        conclusion: Conclusion,
    }
    let report = std::fs::read(delivery.join("report.json")).map_err(Failure::unusable)?;
    let Report { conclusion } = serde_json::from_slice(&report).map_err(Failure::unusable)?;
    tour.console.print("")?;
    tell(tour, "The first hospital's report says:", "第一家医院的报告指出：")?;
    for sentence in [conclusion.headline()].into_iter().chain(conclusion.findings()) {
        let sentence = sentence.in_language(tour.console.language());
        tour.console.paragraph(format_args!("   - {sentence}"), 5)?;
    }
    Ok(())
}

fn withdraw(tour: &mut Tour<'_>) -> Result<(), Failure> {
    let facts = withdrawal::shrunk(tour)?.facts;
    let (before, after) = (&facts["patients_before"], &facts["patients_after"]);
    tell(
        tour,
        &format!(
            "The old release can no longer be fetched. The hospital's node makes a new one, with \
             {after} patients instead of {before}."
        ),
        &format!(
            "旧的发布包随即无法再获取。医院的节点自动生成新版，患者由 {before} 名减为 {after} 名。"
        ),
    )
}

fn check(tour: &mut Tour<'_>) -> Result<(), Failure> {
    let files = evidence::verified(tour)?.facts["files"].as_array().map_or(0, Vec::len);
    tell(
        tour,
        &format!("{files} evidence files prove these steps. They were verified without a node."),
        &format!("{files} 个证据文件可证明以上各步，均已离线核验。"),
    )
}

/// The folder into which the institute has fetched the first hospital's release.
fn first_delivery(tour: &Tour<'_>) -> PathBuf {
    tour.folder.join(INSTITUTE).join("releases").join(format!("{}-1", HOSPITALS[0]))
}
