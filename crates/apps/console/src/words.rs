//! Display names for the ledger's vocabulary: events, roles, purposes and refusals.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use medveil_ledger::{
    Text,
    answer_rules::Circumstance,
    event,
    refusal::CATALOGUE,
    role::{Capacity, Role},
    state::job::JobFault,
    vocabulary::{Condition, DataClass, Disease, Purpose},
};
use medveil_protocol::Event;

use crate::visit::Look;

/// The reasons of refusals by their names, with the rule and the reason in Chinese.
static REASONS: LazyLock<BTreeMap<&str, Text>> = LazyLock::new(|| {
    let reasons = CATALOGUE.iter().flat_map(|reasons| reasons.iter());
    // A rule begins with its number: `CON-4: the consent is withdrawn already`.
    let text = |rule: &'static str| rule.split_once(": ").map_or(rule, |(_, text)| text);
    let reasons =
        reasons.map(|reason| (reason.name, Text { en: text(reason.rule), zh: reason.zh }));
    // This ends a grant, but is not a refusal of the ledger.
    let failed = Text {
        en: "the hospital could not produce the release",
        zh: "医院未能生成发布包",
    };
    reasons.chain([("request.release_failed", failed)]).collect()
});

/// The description of a kind of event. An unknown kind stands for itself.
pub(crate) fn event<'a>(look: &Look, kind: &'a str) -> &'a str {
    event::kind(kind).map_or(kind, |kind| kind.doc.in_language(look.language))
}

/// What happened in an event, from its content.
pub(crate) fn happened<'a>(look: &Look, event: &'a Event) -> &'a str {
    event.description().map_or(&event.kind, |text| text.in_language(look.language))
}

/// Why the ledger has refused something.
pub(crate) fn reason<'a>(look: &Look, name: &'a str) -> &'a str {
    REASONS.get(name).map_or(name, |text| text.in_language(look.language))
}

/// The noun for a kind of object that is known by a number or hash.
pub(crate) fn object_kind(look: &Look, kind: &str) -> Option<&'static str> {
    let text = match kind {
        "account" => look.say("Account", "账户"),
        "patient" => look.say("Patient", "患者"),
        "dataset" => look.say("Dataset", "数据集"),
        "consent" => look.say("Consent", "授权"),
        "contract" => look.say("Contract", "合同"),
        "request" => look.say("Application", "申请"),
        "release" => look.say("Release", "发布包"),
        "access" => look.say("Access", "访问记录"),
        "challenge" => look.say("Challenge", "质询"),
        "incident" => look.say("Incident", "安全事件"),
        "proposal" => look.say("Proposal", "议案"),
        "custody" => look.say("Stored object", "存储对象"),
        "transaction" => look.say("Transaction", "交易"),
        _ => return None,
    };
    Some(text)
}

/// The role of an organisation.
pub(crate) fn role(look: &Look, name: &str) -> String {
    named(look, name, Role::ALL, |role| role.name(), |role| role.chinese())
}

/// The capacity of an account.
pub(crate) fn capacity(look: &Look, name: &str) -> String {
    named(look, name, Capacity::ALL, |it| it.name(), |it| it.chinese())
}

/// The label of a signed-in visitor's role, by the API's name for it.
pub(crate) fn session_role<'a>(look: &Look, name: &'a str) -> &'a str {
    match name {
        "patient" => look.say("patient", "患者"),
        "steward" => look.say("data steward", "数据管理员"),
        "committee" => look.say("data access committee", "数据访问委员会"),
        "researcher" => look.say("researcher", "研究人员"),
        "regulator" => look.say("regulator", "监管人员"),
        "operator" => look.say("operator", "运维人员"),
        other => other,
    }
}

/// The purpose of a use.
pub(crate) fn purpose(look: &Look, name: &str) -> String {
    named(look, name, Purpose::ALL, |it| it.name(), |it| it.chinese())
}

/// A class of data.
pub(crate) fn class(look: &Look, name: &str) -> String {
    named(look, name, DataClass::ALL, |it| it.name(), |it| it.chinese())
}

/// A class of diseases.
pub(crate) fn disease(look: &Look, name: &str) -> String {
    named(look, name, Disease::ALL, |it| it.name(), |it| it.chinese())
}

/// A condition of a contract.
pub(crate) fn condition(look: &Look, name: &str) -> String {
    named(look, name, Condition::ALL, |it| it.name(), |it| it.chinese())
}

/// The reason why a job has no answer, or a hospital has left it.
pub(crate) fn job_fault(look: &Look, name: &str) -> String {
    named(look, name, JobFault::ALL, |it| it.name(), |it| it.chinese())
}

/// A circumstance for which an answer needs larger groups.
pub(crate) fn circumstance(look: &Look, name: &str) -> String {
    match Circumstance::ALL.iter().find(|it| it.name() == name) {
        Some(it) if look.is_chinese() => it.chinese(),
        Some(Circumstance::Commercial) => "the use is commercial",
        Some(Circumstance::Abroad) => "the answer leaves the country",
        Some(Circumstance::Sensitive) => "the data are highly sensitive",
        Some(Circumstance::HasRecords) => "the recipient already has records",
        _ => name,
    }
    .to_owned()
}

fn named<T: Copy>(
    look: &Look,
    name: &str,
    all: &[T],
    english: impl Fn(T) -> &'static str,
    chinese: impl Fn(T) -> &'static str,
) -> String {
    match all.iter().copied().find(|it| english(*it) == name) {
        // Names for programs have hyphens: `disease-research`.
        Some(it) => look.say(&english(it).replace('-', " "), chinese(it)).to_owned(),
        None => name.to_owned(),
    }
}
