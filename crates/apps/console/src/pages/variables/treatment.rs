//! Predicts what a contract does to a variable, from its classes and its plan. No data are read.

use maud::Html;
use medveil_deid_core::action::Change;
use medveil_deid_core::cell::same_header;
use medveil_deid_core::plan::{Knows, Plan, Unmatched};
use medveil_identifiers::kind::Kind;
use medveil_ledger::{terms::Terms, vocabulary::DataClass};
use medveil_protocol::Variable;

use crate::{
    pages::catalogue,
    parts::{self, Tone},
    visit::Look,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Treatment {
    /// The description does not say enough, or the variable is no column of a table.
    Unknown,
    /// The contract does not cover its data classes.
    NotCovered,
    Removed,
    /// Free text, from which identifiers are taken out.
    Cleaned,
    /// It is generalised only where a value is extreme, or the privacy models need it.
    Recoded,
    Changed(Change),
}

impl Treatment {
    pub(super) fn of(variable: &Variable, terms: &Terms, plan: &Plan) -> Self {
        let kind = variable.kind.as_deref().and_then(Kind::from_name).or(catalogue::kind(variable));
        let is_drafted =
            kind.is_some() || !variable.classes.is_empty() || variable.profile.is_some();
        if !is_drafted || catalogue::is_field(variable) {
            return Self::Unknown;
        }
        let needs_every_class = variable.classes.is_empty() && !catalogue::is_identifier(variable);
        let needed = if needs_every_class { DataClass::ALL } else { &variable.classes };
        match Self::by_plan(variable, kind, plan) {
            Self::Removed => Self::Removed,
            _ if !needed.iter().all(|class| terms.classes.contains(class)) => Self::NotCovered,
            treatment => treatment,
        }
    }

    fn by_plan(variable: &Variable, kind: Option<Kind>, plan: &Plan) -> Self {
        let name = variable.name.as_str();
        let rule = plan.rule_in_table(&variable.table, name, kind);
        let change = match rule.map(|rule| plan.rules[rule].action.method()) {
            Some(method) if method.name == "clean-text" => return Self::Cleaned,
            Some(method) => method.change,
            None if kind.is_none() && plan.content_rule(name).is_some() => Change::Kept,
            None if plan.head.unmatched == Unmatched::Keep => Change::Kept,
            None => Change::Removed,
        };
        let is_recoded = plan.privacy.as_ref().is_some_and(|privacy| {
            let knows = privacy.knows.unwrap_or(Knows::Demographics);
            let is_known = match &privacy.quasi_identifiers[..] {
                [] => kind.is_some_and(|kind| knows.of(kind)),
                named => named.iter().any(|column| same_header(column, name)),
            };
            is_known && !privacy.models.is_empty() && privacy.search != Some(false)
        });
        // Pooling the ages from 90 leaves nearly all values as they are.
        let pools_extremes = rule.is_some_and(|rule| {
            let settings = plan.rules[rule].action.parameters();
            !settings["top"].is_null() && settings["bin"].is_null() && settings["to"].is_null()
        });
        match change {
            Change::Coarser if pools_extremes => Self::Recoded,
            Change::Removed => Self::Removed,
            Change::Kept if is_recoded => Self::Recoded,
            change => Self::Changed(change),
        }
    }

    pub(super) fn mark(self, look: &Look) -> Html {
        let (tone, text) = match self {
            Self::Unknown => (Tone::Plain, look.say("see the plan", "见方案")),
            Self::NotCovered => (Tone::Bad, look.say("not in the contract", "不在合同范围内")),
            Self::Removed | Self::Changed(Change::Removed) => {
                (Tone::Bad, look.say("removed", "删除"))
            }
            Self::Cleaned => (Tone::Waiting, look.say("identifiers taken out", "去除其中的标识符")),
            Self::Recoded => (Tone::Waiting, look.say("generalised if needed", "必要时泛化")),
            Self::Changed(Change::Kept) => (Tone::Good, look.say("kept", "保留")),
            Self::Changed(Change::Coarser) => (Tone::Waiting, look.say("generalised", "泛化")),
            Self::Changed(Change::Masked) => (Tone::Waiting, look.say("partly masked", "部分屏蔽")),
            Self::Changed(Change::Noised) => (Tone::Waiting, look.say("noise added", "加噪")),
            Self::Changed(Change::Shifted) => (Tone::Waiting, look.say("shifted", "日期平移")),
            Self::Changed(Change::Substituted) => (Tone::Waiting, look.say("replaced", "替换")),
            Self::Changed(Change::Pseudonym | Change::Hashed | Change::Encrypted) => {
                (Tone::Plain, look.say("pseudonym", "假名化"))
            }
        };
        parts::mark(tone, text)
    }
}
