//! The settings `recoding` and `need` of `[privacy]`.
//!
//! Callers build [`Privacy`] from its public fields, so it cannot gain any. Local recoding has its
//! own measure of loss, and is held as the metric [`LOCAL`]. A needed column has infinite weight.

use std::collections::{BTreeMap, BTreeSet};

use medveil_errors::{ThroughSerde, message, phrase};
use serde::{Deserialize, Serialize};

use super::parse::MAX_WEIGHT;
use super::{Case, Knowledge, Knows, Linked, Plan, Privacy, Strength};
use crate::cell::same_header;
use crate::hierarchy::HierarchySpec;
use crate::kind::Kind;

/// The metric of local recoding, in plans and receipts.
pub const LOCAL: &str = "local";

/// `[privacy]` as plans write it.
#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub(super) struct Written {
    #[serde(skip_serializing_if = "Option::is_none")]
    knows: Option<Knows>,
    #[serde(skip_serializing_if = "Option::is_none")]
    source: Option<String>,
    quasi_identifiers: Vec<String>,
    sensitive: Vec<String>,
    models: Vec<String>,
    suppression: Option<f64>,
    metric: Option<String>,
    max_risk: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    contributions: Option<u32>,
    #[serde(skip_serializing_if = "is_default")]
    hierarchies: BTreeMap<String, HierarchySpec>,
    #[serde(skip_serializing_if = "is_default")]
    weights: BTreeMap<String, f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    search: Option<bool>,
    #[serde(skip_serializing_if = "is_default")]
    linked: Linked,
    #[serde(skip_serializing_if = "is_default")]
    strength: Strength,
    #[serde(skip_serializing_if = "Option::is_none")]
    case: Option<Case>,
    #[serde(skip_serializing_if = "is_default")]
    recoding: Recoding,
    #[serde(skip_serializing_if = "is_default")]
    need: BTreeSet<String>,
}

#[derive(Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Recoding {
    #[default]
    Global,
    Local,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Builds one of the two forms from the other, with the fields that differ given.
macro_rules! convert {
    ($from:ident => $to:ident { $($differing:tt)* }) => {
        $to {
            $($differing)*,
            knows: $from.knows,
            source: $from.source,
            quasi_identifiers: $from.quasi_identifiers,
            sensitive: $from.sensitive,
            models: $from.models,
            suppression: $from.suppression,
            max_risk: $from.max_risk,
            contributions: $from.contributions,
            hierarchies: $from.hierarchies,
            linked: $from.linked,
            strength: $from.strength,
            case: $from.case,
        }
    };
}

impl TryFrom<Written> for Privacy {
    type Error = ThroughSerde;

    fn try_from(written: Written) -> Result<Privacy, Self::Error> {
        let metric = match (written.recoding, written.metric.as_deref()) {
            (Recoding::Global, _) if !written.need.is_empty() => {
                return Err(message!(
                    "privacy.setting",
                    "`need` requires `recoding = \"local\"`",
                    "`need` 须与 `recoding = \"local\"` 一起使用"
                )
                .into());
            }
            (Recoding::Global, _) => written.metric,
            (Recoding::Local, None | Some("loss")) => Some(LOCAL.to_owned()),
            (Recoding::Local, _) => {
                return Err(message!(
                    "privacy.setting",
                    "local recoding has its own metric; remove `metric`",
                    "局部重编码自带度量；请删除 `metric`"
                )
                .into());
            }
        };
        // A written `inf` stays an invalid weight.
        let stated = written.weights.into_iter().map(|(name, weight)| (name, weight.min(f64::MAX)));
        let needed = written.need.into_iter().map(|name| (name, f64::INFINITY));
        let weights = stated.chain(needed).collect();
        Ok(convert!(written => Privacy { metric, weights, search: written.search }))
    }
}

impl From<Privacy> for Written {
    fn from(privacy: Privacy) -> Written {
        let is_local = privacy.metric.as_deref() == Some(LOCAL);
        convert!(privacy => Written {
            need: privacy.need().map(str::to_owned).collect(),
            recoding: if is_local { Recoding::Local } else { Recoding::Global },
            metric: privacy.metric.filter(|_| !is_local),
            weights: privacy.weights.into_iter().filter(|(_, w)| w.is_finite()).collect(),
            search: privacy.search.filter(|search| !search)
        })
    }
}

impl Privacy {
    /// The columns that the study needs, by name or kind.
    pub fn need(&self) -> impl Iterator<Item = &str> {
        self.weights.iter().filter(|(_, weight)| weight.is_infinite()).map(|(name, _)| &**name)
    }

    pub fn needs(&self, column: &str, kind: Option<Kind>) -> bool {
        self.need().any(|name| same_header(name, column) || kind.map(Kind::name) == Some(name))
    }

    /// The same requirements, without the needed columns that the study has waived.
    #[must_use]
    pub fn for_study(&self, study: &crate::study::Study) -> Privacy {
        let mut privacy = self.clone();
        if let Some(extract) = study.extract() {
            privacy.weights.retain(|name, _| !extract.waived().contains(name));
        }
        privacy
    }

    /// The weight of a column, whether or not it is needed.
    pub fn stated_weight(&self, column: &str, kind: Option<Kind>) -> f64 {
        Some(self.weight(column, kind)).filter(|weight| *weight <= MAX_WEIGHT).unwrap_or(1.0)
    }
}

impl Plan {
    /// Whether the visits of all formats are recoded, with their stays and lists of diagnoses.
    pub fn recodes_all_visits(&self) -> bool {
        self.recodes_locally() && Knowledge::assumed_by(self) == Knowledge::OneVisit
    }

    /// Whether a run meets the plan's models by local recoding.
    pub fn recodes_locally(&self) -> bool {
        self.privacy.as_ref().is_some_and(|privacy| {
            privacy.metric.as_deref() == Some(LOCAL) && privacy.asks() && privacy.searches()
        })
    }

    /// Adds columns that the study needs, by name or kind. The others give way to them.
    ///
    /// # Errors
    /// The plan does not recode locally, so nothing could give way.
    pub fn with_need(mut self, columns: &[String]) -> Result<Plan, super::PlanError> {
        if !columns.is_empty() && !self.recodes_locally() {
            let reason = message!(
                "privacy.setting",
                "needed columns require privacy models and `recoding = \"local\"`",
                "指定必需列时，方案须设有隐私模型和 `recoding = \"local\"`"
            );
            let help = phrase!(
                "use a plan such as gbt-37964-controlled",
                "请改用 gbt-37964-controlled 等方案"
            );
            return Err(super::PlanError::new(reason.with_help(Some(help))));
        }
        if let Some(privacy) = &mut self.privacy {
            privacy.weights.extend(columns.iter().map(|name| (name.trim().into(), f64::INFINITY)));
        }
        Ok(self)
    }
}
