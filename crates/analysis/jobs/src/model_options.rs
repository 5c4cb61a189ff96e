//! The `[model]` section of a query.

use std::collections::BTreeMap;

use medveil_errors::{Message, phrase};
use medveil_words::{Text, Words};
use serde::{Deserialize, Deserializer, Serialize};

use crate::error::JobError;
use crate::question::{Group, Kind, PARTS, Question};

/// Options of a regression or a Cox model.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct ModelOptions {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) family: Option<Family>,
    /// The reference level of categorical predictors, by column.
    #[serde(deserialize_with = "levels", skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) reference: BTreeMap<String, String>,
    /// Products of predictors. Each implies its lower-order products.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) interactions: Vec<Vec<String>>,
    /// A column that is added to the linear predictor.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) offset: Option<String>,
    /// A column whose logarithm is the offset.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) exposure: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) weights: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) propensity: Option<Propensity>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) standard_errors: Option<StandardErrors>,
    /// The column of clusters, if they are not the patients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) cluster: Option<String>,
    /// Whether each hospital also fits the model alone, for a meta-analysis.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) per_hospital: bool,
}

/// The likelihood of a model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Family {
    Linear,
    Logistic,
    Poisson,
    #[serde(skip_deserializing)]
    Cox,
}

/// The estimator of the coefficients' covariance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum StandardErrors {
    /// The inverse of the information matrix.
    Model,
    /// The sandwich estimator over records (HC0).
    Robust,
    /// The sandwich estimator over clusters.
    Clustered,
}

/// A logistic model of the treatment, which yields inverse probability weights.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Propensity {
    /// A predictor with two levels. Its reference level is the control.
    pub(crate) treatment: String,
    pub(crate) predictors: Vec<Group>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) interactions: Vec<Vec<String>>,
    #[serde(default)]
    pub(crate) estimand: Estimand,
    /// Whether weights are multiplied by the share of their arm.
    #[serde(default)]
    pub(crate) stabilized: bool,
    /// Scores are clamped to this range.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) truncate: Option<[f64; 2]>,
}

/// The population to which both arms are weighted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Estimand {
    /// All patients: the average treatment effect.
    #[default]
    Ate,
    /// The treated.
    Att,
}

impl ModelOptions {
    /// Checks that the options apply to the question.
    pub(crate) fn check(&self, question: &Question) -> Result<(), JobError> {
        if question.kind == Kind::Learning {
            return Err(JobError::question(
                "model",
                phrase!(
                    "learning has its options in `learning`",
                    "模型训练的选项应写在 `learning` 中",
                ),
            ));
        }
        let (family, errors) = (self.family(question), self.standard_errors());
        let conflicts = [
            (
                question.predictors.is_empty(),
                phrase!(
                    "it needs a regression, or survival with `predictors`",
                    "仅适用于回归，或带 `predictors` 的生存分析",
                ),
            ),
            (
                question.kind == Kind::Survival && self.family.is_some(),
                phrase!("`family` applies to a regression only", "`family` 仅适用于回归"),
            ),
            (
                family == Family::Logistic && !question.is_yes_or_no(),
                phrase!(
                    "a logistic regression needs outcome = {{ column = ..., is = ... }}",
                    "逻辑回归须设置 outcome = {{ column = ..., is = ... }}",
                ),
            ),
            (
                self.offset.is_some() && self.exposure.is_some(),
                phrase!(
                    "use only one of `offset` and `exposure`",
                    "`offset` 和 `exposure` 只能用其一",
                ),
            ),
            (
                self.offset_column().is_some() && family != Family::Poisson,
                phrase!(
                    "`offset` and `exposure` need family = \"poisson\"",
                    "`offset` 和 `exposure` 需要 family = \"poisson\"",
                ),
            ),
            (
                self.weights.is_some() && self.propensity.is_some(),
                phrase!(
                    "use only one of `weights` and `propensity`",
                    "`weights` 和 `propensity` 只能用其一",
                ),
            ),
            (
                self.propensity.is_some() && errors == StandardErrors::Model,
                phrase!(
                    "propensity weights need robust or clustered standard errors",
                    "倾向评分加权须使用稳健或聚类标准误",
                ),
            ),
            (
                self.cluster.is_some() && errors != StandardErrors::Clustered,
                phrase!("`cluster` needs clustered standard errors", "`cluster` 须使用聚类标准误"),
            ),
        ];
        if let Some((_, problem)) = conflicts.into_iter().find(|(applies, _)| *applies) {
            return Err(JobError::question("model", problem));
        }
        check_interactions("model.interactions", &self.interactions, &question.predictors)?;
        let confounders = self.propensity.iter().flat_map(|model| &model.predictors);
        for column in self.reference.keys() {
            let mut all = question.predictors.iter().chain(confounders.clone());
            let is_numeric = [self.weights.as_ref(), self.offset_column()].contains(&Some(column));
            if is_numeric || !all.any(|group| group.column == *column && group.range.is_none()) {
                let problem = phrase!(
                    "`{column}` is not a categorical predictor",
                    "`{column}` 不是分类自变量"
                );
                return Err(JobError::question("model.reference", problem));
            }
        }
        self.propensity.iter().try_for_each(|model| model.check(question, &self.reference))
    }

    pub(crate) fn family(&self, question: &Question) -> Family {
        self.family.unwrap_or(match question.kind {
            Kind::Survival => Family::Cox,
            _ if question.is_yes_or_no() => Family::Logistic,
            _ => Family::Linear,
        })
    }

    pub(crate) fn standard_errors(&self) -> StandardErrors {
        match self.standard_errors {
            Some(chosen) => chosen,
            None if self.cluster.is_some() => StandardErrors::Clustered,
            None if self.is_weighted() => StandardErrors::Robust,
            None => StandardErrors::Model,
        }
    }

    pub(crate) fn is_weighted(&self) -> bool {
        self.weights.is_some() || self.propensity.is_some()
    }

    pub(crate) fn offset_column(&self) -> Option<&String> {
        self.offset.as_ref().or(self.exposure.as_ref())
    }

    /// Describes the options, one sentence each.
    pub(crate) fn in_words(&self) -> Words {
        let (mut en, mut zh) = (Vec::new(), String::new());
        let mut add = |english: &str, chinese: &str, value: &str| {
            en.push(english.replace("{}", value));
            zh += &chinese.replace("{}", value);
        };
        if let Some(family) = self.family {
            let name = family.name();
            add("Family: {}.", &format!("模型：{}回归。", name.zh), name.en);
        }
        if !self.reference.is_empty() {
            let levels = self.reference.iter().map(|(column, level)| format!("{column} = {level}"));
            add("Reference levels: {}.", "参照水平：{}。", &Vec::from_iter(levels).join(", "));
        }
        let products = |all: &[Vec<String>]| Vec::from_iter(all.iter().map(|one| one.join(" × ")));
        if !self.interactions.is_empty() {
            add("Interactions: {}.", "交互项：{}。", &products(&self.interactions).join(", "));
        }
        for (column, text) in [
            (&self.offset, Text::new("Offset: {}.", "偏移量：{}。")),
            (&self.exposure, Text::new("Offset: log({}).", "偏移量：log({})。")),
            (&self.weights, Text::new("Weights: {}.", "权重：{}。")),
        ] {
            column.iter().for_each(|column| add(text.en, text.zh, column));
        }
        if let Some(model) = &self.propensity {
            let mut terms = Vec::from_iter(model.predictors.iter().map(|one| one.column.clone()));
            terms.extend(products(&model.interactions));
            let formula = format!("{} ~ {}", model.treatment, terms.join(" + "));
            add("Propensity score: {}.", "倾向评分：{}。", &formula);
            let estimand = if model.estimand == Estimand::Ate { "ATE" } else { "ATT" };
            add("Inverse probability weights for the {}.", "以逆概率加权估计 {}。", estimand);
            if model.stabilized {
                add("The weights are stabilized.", "使用稳定化权重。", "");
            }
            if let Some(range) = model.truncate {
                add("Scores are truncated to {}.", "评分截断至 {}。", &format!("{range:?}"));
            }
        }
        match (self.standard_errors(), &self.cluster) {
            (StandardErrors::Model, _) => {}
            (StandardErrors::Robust, _) => add("Robust standard errors.", "使用稳健标准误。", ""),
            (StandardErrors::Clustered, None) => {
                add("Standard errors are clustered by patient.", "标准误按患者聚类。", "");
            }
            (StandardErrors::Clustered, Some(column)) => add(
                "Standard errors are clustered by {} within each hospital.",
                "标准误在各医院内按 {} 聚类。",
                column,
            ),
        }
        if self.per_hospital {
            add(
                "Each hospital's own estimates are released under its name, with a meta-analysis.",
                "具名公开各医院自己的估计值，并作 Meta 分析。",
                "",
            );
        }
        Words { en: en.join(" "), zh }
    }
}

impl Family {
    /// Its name in an answer, and in Chinese.
    pub(crate) fn name(self) -> Text {
        match self {
            Family::Linear => Text::new("linear", "线性"),
            Family::Logistic => Text::new("logistic", "逻辑"),
            Family::Poisson => Text::new("poisson", "泊松"),
            Family::Cox => Text::new("cox", "Cox "),
        }
    }
}

impl Propensity {
    fn check(
        &self,
        question: &Question,
        reference: &BTreeMap<String, String>,
    ) -> Result<(), JobError> {
        let invalid = |problem: Message| JobError::question("model.propensity", problem);
        check_predictor("model.propensity.treatment", &self.treatment, &question.predictors)?;
        if !(1..=PARTS).contains(&self.predictors.len()) {
            return Err(invalid(phrase!(
                "it needs 1 to {PARTS} `predictors`",
                "须有 1 至 {PARTS} 个 `predictors`"
            )));
        }
        for group in &self.predictors {
            group.check().map_err(invalid)?;
            if [&self.treatment, &question.outcome_column()].contains(&&group.column) {
                return Err(invalid(phrase!(
                    "the treatment and the outcome cannot be its `predictors`",
                    "处理变量和结局不能列入其 `predictors`"
                )));
            }
        }
        if self.truncate.is_some_and(|[low, high]| !(0.0 < low && low < high && high < 1.0)) {
            return Err(invalid(phrase!(
                "`truncate` must be two increasing numbers between 0 and 1",
                "`truncate` 须为 0 至 1 之间递增的两个数"
            )));
        }
        if !reference.contains_key(&self.treatment) {
            let column = &self.treatment;
            return Err(invalid(phrase!(
                "name the control level of `{column}` in `reference`",
                "请在 `reference` 中指定 `{column}` 的对照水平"
            )));
        }
        if self.stabilized && self.estimand != Estimand::Ate {
            return Err(invalid(phrase!(
                "`stabilized` applies to the estimand `ate` only",
                "`stabilized` 仅适用于估计目标 `ate`"
            )));
        }
        check_interactions("model.propensity.interactions", &self.interactions, &self.predictors)
    }
}

fn check_interactions(place: &str, all: &[Vec<String>], known: &[Group]) -> Result<(), JobError> {
    if all.len() > PARTS || all.iter().any(|factors| !(2..=3).contains(&factors.len())) {
        let problem = phrase!(
            "expected at most {PARTS} lists of two or three predictors",
            "最多 {PARTS} 组，每组两到三个自变量"
        );
        return Err(JobError::question(place, problem));
    }
    all.iter().flatten().try_for_each(|column| check_predictor(place, column, known))
}

fn check_predictor(place: &str, column: &str, known: &[Group]) -> Result<(), JobError> {
    if known.iter().filter(|group| group.column == column).count() != 1 {
        return Err(JobError::question(
            place,
            phrase!(
                "`{column}` must be in `predictors` once",
                "`{column}` 须在 `predictors` 中恰好出现一次"
            ),
        ));
    }
    Ok(())
}

/// Reads reference levels. Codes such as 0 and 1 need no quotes.
fn levels<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeMap<String, String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a text in quotes or a whole number")]
    enum Level {
        Text(String),
        Code(i64),
    }
    let as_text = |(column, level)| match level {
        Level::Text(text) => (column, text),
        Level::Code(code) => (column, code.to_string()),
    };
    Ok(BTreeMap::<String, Level>::deserialize(from)?.into_iter().map(as_text).collect())
}
