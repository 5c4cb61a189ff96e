//! States and other words of the ledger as people read them. English output keeps the names that
//! JSON has.

use medveil_ledger::answer_rules::Circumstance;
use medveil_ledger::state::{contract, destruction, export, incident, sandbox, tariff};
use medveil_ledger::template::Template;
use medveil_ledger::view;
use medveil_ledger::vocabulary::{DataClass, Purpose};
use medveil_steward::console::Console;

/// A value with a name in each language.
pub(super) trait Label {
    /// The name in the user's language.
    fn label(&self, console: &Console) -> String;
}

macro_rules! vocabularies {
    ($($vocabulary:ty),*) => {
        $(impl Label for $vocabulary {
            fn label(&self, console: &Console) -> String {
                console.text(self.name(), self.chinese()).to_owned()
            }
        })*
    };
}

vocabularies!(
    Circumstance,
    DataClass,
    Purpose,
    Template,
    contract::Standing,
    destruction::DestructionCause,
    export::Review,
    export::Route,
    incident::IncidentCause,
    sandbox::Finding,
    tariff::Reward,
    view::Stage,
    view::Step
);

impl Label for bool {
    fn label(&self, console: &Console) -> String {
        let text = if *self { console.text("true", "是") } else { console.text("false", "否") };
        text.to_owned()
    }
}

/// The states of one class of objects, which a node sends as text, with their Chinese names. Each
/// class has its own, since `open` or `failed` mean something else in each.
pub(super) struct States(&'static [(&'static str, &'static str)]);

impl States {
    /// The state in the user's language. One that only a later version knows keeps its name.
    pub(super) fn label(&self, state: &str, console: &Console) -> String {
        let known = self.0.iter().find(|(name, _)| *name == state);
        console.text(state, known.map_or(state, |(_, chinese)| *chinese)).to_owned()
    }
}

/// A request's decision, and the progress of its releases.
pub(super) const REQUEST: States = States(&[
    ("pending", "待审批"),
    ("granted", "已批准"),
    ("refused", "已拒绝"),
    ("ended", "已终止"),
    ("cancelled", "已撤销"),
    ("preparing", "准备中"),
    ("waiting", "等待发布"),
    ("released", "已发布"),
    ("failed", "发布失败"),
]);

pub(super) const PROPOSAL: States = States(&[
    ("open", "表决中"),
    ("enacted", "已生效"),
    ("failed", "无法执行"),
    ("rejected", "已否决"),
    ("expired", "已过期"),
]);

pub(super) const JOB: States = States(&[
    ("waiting", "等待医院加入"),
    ("running", "计算中"),
    ("held", "待医院审核"),
    ("answered", "已出结果"),
    ("failed", "无结果"),
]);

pub(super) const ALERT: States = States(&[
    ("open", "待处理"),
    ("acknowledged", "处理中"),
    ("dismissed", "已排除"),
    ("frozen", "已冻结"),
]);

pub(super) const ALERT_LEVEL: States = States(&[("low", "低"), ("medium", "中"), ("high", "高")]);

/// The health of an object in custody.
pub(super) const HEALTH: States = States(&[
    ("whole", "完好"),
    ("degraded", "部分分片受损"),
    ("critical", "濒临丢失"),
    ("lost", "已丢失"),
]);

#[cfg(test)]
mod tests {
    use medveil_node::alerts::AlertStatus;

    use super::*;
    use medveil_steward::console::Lang;

    #[test]
    fn a_state_is_translated_by_its_class_and_only_for_chinese_output() {
        let [en, zh] = [Lang::En, Lang::Zh].map(|lang| Console::new(Some(lang)));
        assert_eq!(PROPOSAL.label("open", &zh), "表决中");
        assert_eq!(ALERT.label("open", &zh), "待处理");
        assert_eq!(contract::Standing::Open.label(&zh), "有效");
        assert_eq!(PROPOSAL.label("open", &en), "open");
        assert_eq!(Circumstance::HasRecords.label(&en), "has-records");
        assert_eq!(PROPOSAL.label("of-a-later-version", &zh), "of-a-later-version");
        assert!(AlertStatus::ALL.iter().all(|state| !ALERT.label(state.name(), &zh).is_ascii()));
    }
}
