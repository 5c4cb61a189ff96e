//! The level of a whole release under GB/T 42460-2023.

use medveil_deid_core::assess::{Context, Level, OverallRisk, Recipient, convention, level};
use medveil_deid_core::plan::{Knowledge, ReleaseModel};
use medveil_words::{Words, words};
use serde::Serialize;

use crate::{Conclusion, Report, Verdict, knowledge};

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
    /// The files that were not measured.
    pub(super) not_measured: Vec<String>,
    /// The knowledge with which the joined release is graded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) knows: Option<Knowledge>,
    #[serde(skip)]
    cap: Option<Level>,
    /// Whether the release is a draft, or its requirements were not measured.
    #[serde(skip)]
    pub(super) is_unproven: bool,
    #[serde(skip)]
    pub(super) counts_unconfirmed: bool,
}

/// The name of the part that is the joined release.
pub(super) const RELEASE: &str = "*";

/// A table, or a join of tables or releases.
#[derive(Clone, Debug, Serialize)]
pub(super) struct GradedPart {
    pub(super) name: String,
    #[serde(flatten)]
    pub(super) risk: OverallRisk,
    pub(super) level: Level,
}

impl Grading {
    /// `has_dates` says whether dates of events are released.
    pub(super) fn new(
        report: &Report,
        recipient: Recipient,
        conclusion: Option<&Conclusion>,
        has_dates: bool,
    ) -> Self {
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
        let knows = conclusion.map(|conclusion| match conclusion.knows {
            Knowledge::NamedColumns => Knowledge::NamedColumns,
            _ if model == ReleaseModel::Public => Knowledge::Everything,
            // Annex B counts dates among the quasi-identifiers.
            Knowledge::Demographics if has_dates => Knowledge::OneVisit,
            assumed => assumed,
        });
        let mut cap = None;
        if let Some((conclusion, knows)) = conclusion.zip(knows) {
            let grade = conclusion.grade(knows).filter(|_| is_measured || has_dates);
            let risk = grade.map(|grade| OverallRisk::from_grade(grade, model, &recipient));
            let part =
                |risk: OverallRisk| GradedPart { name: RELEASE.into(), risk, level: risk.level() };
            parts.extend(risk.map(part));
            not_measured.clone_from(&conclusion.not_measured);
            // What was not measured is not shown to be acceptable.
            let unmeasured = (!not_measured.is_empty()).then_some(Level::WithoutDirectIdentifiers);
            cap = unmeasured.or(risk.map(|risk| risk.level()));
        }
        let is_unproven =
            report.verdict == Verdict::NotMeasured || conclusion.is_some_and(Conclusion::is_draft);
        if is_unproven {
            let highest = Level::WithoutDirectIdentifiers;
            parts.iter_mut().for_each(|part| part.level = part.level.min(highest));
            cap = Some(highest);
        }
        let levels = report.files.iter().filter_map(|file| Some(file.evaluation.as_ref()?.level));
        let identifying = levels.clone().filter(|level| *level == Level::Identifying);
        let level =
            parts.iter().map(|part| part.level).chain(identifying).min().or_else(|| levels.min());
        Grading {
            level: level.map(|level| cap.map_or(level, |cap| cap.min(level))),
            knows,
            cap,
            is_unproven,
            counts_unconfirmed: conclusion.and_then(Conclusion::ranges).is_some(),
            release_model: model,
            recipient,
            context: recipient.context(model),
            class_size: convention(model).cell_size,
            threshold: OverallRisk::THRESHOLD,
            parts,
            not_measured,
        }
    }

    /// The highest level that the measure of the joined release supports.
    pub(super) fn cap(&self) -> Option<Level> {
        self.cap
    }

    /// The level and the overall risk of the part that decides it; `None` if nothing was measured.
    pub fn summary(&self) -> Option<Words> {
        let GradedPart { name, risk, .. } = self
            .parts
            .iter()
            .min_by(|a, b| a.level.cmp(&b.level).then(b.risk.r.total_cmp(&a.risk.r)))?;
        let (level, percent) = (self.level?.number(), risk.r * 100.0);
        let mut en = format!("GB/T 42460 level {level} of 4: overall risk R = {percent:.1} %");
        let mut zh = format!("GB/T 42460 第 {level} 级（共 4 级）：总体风险 R = {percent:.1}%");
        let mut known = match self.knows.filter(|_| name == RELEASE) {
            Some(knows) => Words::from(knowledge(knows)),
            None => words("the quasi-identifiers", "准标识符"),
        };
        if self.counts_unconfirmed && name == RELEASE {
            known = words(known.en + ", and unconfirmed columns", known.zh + "及未确认的列");
        }
        en += &format!(" (known: {})", known.en);
        zh += &format!("（已知：{}）", known.zh);
        if let files @ 1.. = self.not_measured.len() {
            en += &format!("; files not covered: {files}");
            zh += &format!("；另有 {files} 个文件未涵盖");
        }
        if risk.ra != Some(0.0) {
            let size = self.class_size;
            en += &format!(
                ". R is not the share found: it is 100 % once any patient's risk exceeds 1/{size}"
            );
            zh += &format!("。R 不是被找出的比例：只要有一名患者的风险高于 1/{size}，R 即取 100%");
        }
        Some(Words { en, zh })
    }

    /// Whether stating more facts about the recipient could raise the level.
    pub fn needs_recipient(&self) -> bool {
        self.release_model != ReleaseModel::Public
            && !self.is_unproven
            && self.recipient.is_incomplete()
            && (self.knows.is_none() || self.not_measured.is_empty())
            && self.parts.iter().all(|part| part.risk.ra == Some(0.0))
            && self.parts.iter().any(|part| part.risk.r >= self.threshold)
    }
}
