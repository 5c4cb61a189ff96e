//! The level of a whole release under GB/T 42460-2023.

use medveil_deid_core::assess::{Context, Level, OverallRisk, Recipient, convention, level};
use medveil_deid_core::plan::ReleaseModel;
use medveil_words::Words;
use serde::Serialize;

use crate::Report;

/// The level of a release under GB/T 42460-2023, with the calculation of Annex D.
#[derive(Clone, Debug, Serialize)]
pub struct Grading {
    /// The lowest level of any part; `None` if the run has no table and no patients.
    pub level: Option<Level>,
    pub(super) release_model: ReleaseModel,
    pub(super) recipient: Recipient,
    pub(super) context: Context,
    /// The smallest class that does not count towards Ra.
    pub(super) class_size: u64,
    pub(super) threshold: f64,
    pub(super) parts: Vec<GradedPart>,
    /// The files without equivalence classes, which the level does not cover.
    pub(super) not_measured: Vec<String>,
}

/// A table, or a join of tables or releases.
#[derive(Clone, Debug, Serialize)]
pub(super) struct GradedPart {
    pub(super) name: String,
    #[serde(flatten)]
    pub(super) risk: OverallRisk,
    pub(super) level: Level,
}

impl Grading {
    pub(super) fn new(report: &Report, recipient: Recipient) -> Self {
        let model = report.plan.release_model;
        let (mut parts, mut not_measured) = (Vec::new(), Vec::new());
        for file in &report.files {
            match file.assessment.as_ref().and_then(|found| Some((found, found.after.as_ref()?))) {
                Some((assessment, risk)) => parts.push(GradedPart {
                    name: file.path.clone(),
                    risk: OverallRisk::new(risk, model, &recipient),
                    level: level(assessment, model, &recipient),
                }),
                None => not_measured.push(file.path.clone()),
            }
        }
        let earlier = report.earlier.iter().map(|earlier| &earlier.joined);
        // A join of tables without quasi-identifiers proves nothing.
        let is_measured = !parts.is_empty();
        for joined in report.linked.iter().chain(earlier) {
            if is_measured && joined.patients > 0 {
                let risk = OverallRisk::from_join(joined, model, &recipient);
                parts.push(GradedPart {
                    name: joined.parts.join(" + "),
                    risk,
                    level: risk.level(),
                });
            }
        }
        let levels = report.files.iter().filter_map(|file| Some(file.evaluation.as_ref()?.level));
        Grading {
            level: parts.iter().map(|part| part.level).min().or_else(|| levels.min()),
            release_model: model,
            recipient,
            context: recipient.context(model),
            class_size: convention(model).cell_size,
            threshold: OverallRisk::THRESHOLD,
            parts,
            not_measured,
        }
    }

    /// The level and the figures of the part that decides it; `None` if nothing was measured.
    pub fn summary(&self) -> Option<Words> {
        let GradedPart { risk, level, .. } = self
            .parts
            .iter()
            .min_by(|a, b| a.level.cmp(&b.level).then(b.risk.r.total_cmp(&a.risk.r)))?;
        let level = level.number();
        let mut en = format!("GB/T 42460 level {level}: {risk}");
        let mut zh = format!("GB/T 42460 第 {level} 级：{risk}");
        if let files @ 1.. = self.not_measured.len() {
            en += &format!("; files not covered: {files}");
            zh += &format!("；另有 {files} 个文件未涵盖");
        }
        Some(Words { en, zh })
    }

    /// Whether stating more facts about the recipient could raise the level.
    pub fn needs_recipient(&self) -> bool {
        self.release_model != ReleaseModel::Public
            && self.recipient.is_incomplete()
            && self.parts.iter().all(|part| part.risk.ra == Some(0.0))
            && self.parts.iter().any(|part| part.risk.r >= self.threshold)
    }
}
