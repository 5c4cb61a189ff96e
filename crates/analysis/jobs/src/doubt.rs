//! Doubts: reasons why an answer needs the data owners' review before it leaves.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_words::{Text, Words};
use serde::Serialize;

use crate::error::JobError;

/// A reason why an answer may reveal a few patients, or mislead. The data owners can overrule it,
/// which they cannot do for an answer about fewer patients than the minimum.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, BorshSerialize, BorshDeserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Doubt {
    /// The answer can be combined with earlier answers or a release.
    Earlier,
    /// A few patients determine a coefficient, or a combination of coefficients.
    Leverage,
    /// The table of the outcome by a predictor has a small cell.
    SmallCell,
    /// One patient has most of a group's total outcome.
    Dominated,
    /// All patients of a group share a trait.
    Uniform,
    /// The rules ask for noise, but this kind of answer has none.
    Unperturbed,
    /// An exact answer uses derived variables, which the guards cannot see through.
    Derived,
    /// Capping or clipping may have changed the result materially.
    Distorted,
    /// An analysis of a study was refused, and the answer says why.
    Partial,
    /// An exact answer was given on data that differ from these by a few patients.
    Changed,
    /// The answer has no noise.
    Exact,
    /// The recipient's account lacks earlier answers.
    Lost,
}

impl Doubt {
    /// Every doubt.
    pub const ALL: &[Doubt] = &[
        Doubt::Earlier,
        Doubt::Leverage,
        Doubt::SmallCell,
        Doubt::Dominated,
        Doubt::Uniform,
        Doubt::Unperturbed,
        Doubt::Derived,
        Doubt::Distorted,
        Doubt::Partial,
        Doubt::Changed,
        Doubt::Exact,
        Doubt::Lost,
    ];

    /// The doubt with this [name](Doubt::name).
    pub fn named(name: &str) -> Option<Doubt> {
        Doubt::ALL.iter().copied().find(|doubt| doubt.name() == name)
    }

    /// The doubt that caused a refusal, if one did.
    pub fn from_error(error: &JobError) -> Option<Doubt> {
        match error {
            JobError::Doubted(doubt) => Some(*doubt),
            JobError::At { error, .. } => Doubt::from_error(error),
            _ => None,
        }
    }

    /// A stable name, such as `small-cell`.
    pub fn name(self) -> &'static str {
        self.texts().0
    }

    /// An explanation for the reviewer.
    pub fn words(self) -> Words {
        self.texts().1.into()
    }

    fn texts(self) -> (&'static str, Text) {
        match self {
            Doubt::Earlier => (
                "earlier",
                Text::new(
                    "beside an earlier answer or release to the same recipient, it could reveal a \
                     few patients",
                    "与该接收方此前获得的答复或数据对照，可能泄露少数患者的信息",
                ),
            ),
            Doubt::Leverage => (
                "leverage",
                Text::new(
                    "too few patients differ from the others in the predictors, so the model could \
                     reveal their outcomes",
                    "少数患者的杠杆值过高，模型可能泄露他们的结局",
                ),
            ),
            Doubt::SmallCell => (
                "small-cell",
                Text::new(
                    "in a group, too few patients differ from the others in the outcome",
                    "某个分组中，结局与其他人不同的患者过少",
                ),
            ),
            Doubt::Dominated => (
                "dominated",
                Text::new(
                    "one patient contributes most of a group's total outcome",
                    "某个分组的结局合计主要来自一名患者",
                ),
            ),
            Doubt::Uniform => (
                "uniform",
                Text::new(
                    "all patients of a group have the same outcome",
                    "某个分组中所有患者的结局都相同",
                ),
            ),
            Doubt::Derived => (
                "derived",
                Text::new(
                    "an exact answer uses derived variables, which can single out a patient",
                    "精确答复使用了派生变量，而派生变量可能针对个别患者",
                ),
            ),
            Doubt::Distorted => (
                "distorted",
                Text::new(
                    "capping or clipping may change the result materially; give skewed values a \
                     `range` or a logarithm, or with `privacy` raise `records`, `range` or `clip`",
                    "缩尾或裁剪可能明显改变结果；请为偏态变量设置 `range` 或取对数，\
                     使用 `privacy` 时请放宽 `records`、`range` 或 `clip`",
                ),
            ),
            Doubt::Partial => (
                "partial",
                Text::new(
                    "an analysis of the study was refused, and the reason can reveal a patient",
                    "研究中有分析被拒绝，而拒绝的原因也可能泄露患者信息",
                ),
            ),
            Doubt::Changed => (
                "changed",
                Text::new(
                    "a few patients have come, gone or changed since an earlier exact answer, so \
                     even the cells that are hidden would describe them; an answer with noise \
                     would not",
                    "此前给出精确答复后，有少数患者新增、退出或发生变化，\
                     连哪些单元格被隐藏都会暴露其信息；加噪答复则不会",
                ),
            ),
            Doubt::Exact => (
                "exact",
                Text::new(
                    "its figures have no noise, so a person must compare it with what the \
                     recipient already has",
                    "答复中的数字未加噪，须由审核人对照接收方已获得的内容",
                ),
            ),
            Doubt::Lost => (
                "lost",
                Text::new(
                    "a hospital has lost earlier answers to this recipient, as by a restore, so \
                     this one was not compared with them",
                    "有医院丢失了此前给该接收方的答复记录（如因从备份恢复），本答复未能与其对照",
                ),
            ),
            Doubt::Unperturbed => (
                "unperturbed",
                Text::new(
                    "the rules ask for noise, but a trained model has none without `privacy`",
                    "披露规则要求加噪，但未设置 `privacy` 的训练模型不含噪声",
                ),
            ),
        }
    }
}

/// How a job treats doubts, and those that it has met. By default a doubt is a refusal.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Review {
    /// Whether the caller holds a doubted answer until the owners decide.
    pub(crate) holds: bool,
    /// The doubts that the owner has overruled.
    pub(crate) released: Vec<Doubt>,
    pub(crate) raised: Vec<Doubt>,
}

impl Review {
    pub(crate) fn releases(&self, doubt: Doubt) -> bool {
        self.released.contains(&doubt)
    }

    /// Notes a doubt if it `applies`, or refuses the answer if nobody will review it.
    pub(crate) fn raise(&mut self, doubt: Doubt, applies: bool) -> Result<(), JobError> {
        if !applies {
            return Ok(());
        }
        if !self.holds && !self.releases(doubt) {
            return Err(JobError::Doubted(doubt));
        }
        if let Err(index) = self.raised.binary_search(&doubt) {
            self.raised.insert(index, doubt);
        }
        Ok(())
    }
}
