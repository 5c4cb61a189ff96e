//! The files that a requester keeps of an answer.

use medveil_deid::detect::Language;
use medveil_deid::report::html::say;
use medveil_ledger::answer_rules::Circumstance;
use medveil_ledger::state::job::Job;
use medveil_ledger::{OrganisationId, RequestId};
use serde_json::json;

use super::Parcel;

impl Parcel {
    /// The name and content of each file. `height` is that of the job's last record.
    pub fn files(
        &self,
        id: RequestId,
        height: u64,
        job: &Job,
        language: Language,
    ) -> Vec<(&'static str, String)> {
        let (output, check) = (self.output(), self.check_digest());
        let digests = json!({ "job": id, "salt": self.salt, "output": output, "check": check });
        let proof = paragraph(
            &format!("On the ledger: job {id}, answered at height {height}, output {output}."),
            &format!("账本存证：任务 {id}，区块高度 {height}，结果摘要 {output}。"),
        );
        let section = format!(
            "<h2>{}</h2>{}<div class=\"note v\">{proof}</div>",
            say("Consortium", "联盟记录").into_string(),
            participants(job)
        );
        let report = if language == Language::Zh { &self.report_zh } else { &self.report_en };
        let (before, after) = report.split_at(report.rfind("</main>").unwrap_or(report.len()));
        vec![
            ("answer.json", self.answer.clone()),
            ("answer.csv", self.csv.clone()),
            ("answer.html", [before, &section, after].concat()),
            ("check.json", self.check.clone()),
            ("digests.json", format!("{digests:#}\n")),
        ]
    }
}

fn participants(job: &Job) -> String {
    let hospitals = names(job.hospitals.keys());
    let mut html = paragraph(
        &format!("Answered by {hospitals}, from patients whose consents permit this use."),
        &format!("由 {hospitals} 联合计算，仅纳入授权范围涵盖本用途的患者。"),
    );
    if !job.circumstances.is_empty() {
        let list = |word: fn(Circumstance) -> &'static str| {
            Vec::from_iter(job.circumstances.iter().copied().map(word)).join(", ")
        };
        let (fewest, en, zh) = (job.fewest, list(Circumstance::name), list(Circumstance::chinese));
        html += &paragraph(
            &format!("The risk limit alone needs {fewest} patients per figure, given: {en}."),
            &format!("仅按风险上限计，每项统计量至少需 {fewest} 名患者，已计入：{zh}。"),
        );
    }
    let dropped = names(job.dropped.keys());
    if !dropped.is_empty() {
        html += &paragraph(&format!("Dropped out: {dropped}."), &format!("已退出：{dropped}。"));
    }
    html
}

fn names<'a>(ids: impl Iterator<Item = &'a OrganisationId>) -> String {
    Vec::from_iter(ids.map(OrganisationId::as_str)).join(", ")
}

/// `say` escapes the texts.
fn paragraph(en: &str, zh: &str) -> String {
    format!("<p>{}</p>", say(en, zh).into_string())
}
