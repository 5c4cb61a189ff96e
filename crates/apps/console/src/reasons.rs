//! Why the ledger refuses something, in plain words: with the values that it has compared, and what
//! can be done about it.

use maud::{Html, html};
use medveil_ledger::{Facts, Refusal};
use medveil_protocol::Refused;

use crate::{names::Names, parts, visit::Look, words};

/// The name of a refusal, and the values that the ledger compared.
pub(crate) struct Reason<'a> {
    pub(crate) name: &'a str,
    pub(crate) facts: Facts,
}

impl<'a> From<&'a Refused> for Reason<'a> {
    fn from(refused: &'a Refused) -> Self {
        Self { name: &refused.name, facts: refused.facts.clone().unwrap_or_default() }
    }
}

impl<'a> From<&'a Refusal> for Reason<'a> {
    fn from(refusal: &'a Refusal) -> Self {
        Self { name: &refusal.name, facts: refusal.facts.as_slice().into() }
    }
}

/// The reason for a refusal, followed by advice.
pub(crate) fn explain<'a>(look: &Look, names: &Names, refusal: impl Into<Reason<'a>>) -> Html {
    let refusal = refusal.into();
    let advice = advice(look, refusal.name);
    html! { (why(look, names, refusal)) @if let Some(advice) = advice { " " (advice) } }
}

/// Explains a refusal, which is `{name, facts}`. An unknown one falls back to its rule.
pub(crate) fn why<'a>(look: &Look, names: &Names, refusal: impl Into<Reason<'a>>) -> Html {
    let Reason { name, facts } = refusal.into();
    // The event of a request that is refused later has no values, only the reason.
    let has_values = facts.iter().any(|(name, _)| name != "reason");
    let sentence = has_values.then(|| with_values(look, names, name, &facts)).flatten();
    html! { @match sentence { Some(sentence) => (sentence), None => (rule(look, name)) } }
}

/// The rule behind a refusal, as a sentence.
fn rule(look: &Look, name: &str) -> String {
    let rule = words::reason(look, name).trim_end_matches(['.', '。']);
    let mut letters = rule.chars();
    let first: String = letters.next().into_iter().flat_map(char::to_uppercase).collect();
    format!("{first}{}{}", letters.as_str(), look.say(".", "。"))
}

/// The sentence with the values.
fn with_values(look: &Look, names: &Names, name: &str, facts: &Facts) -> Option<Html> {
    let text = |fact: &str| parts::text(facts.get(fact));
    let who = || html! { bdi { (names.of(&text("organisation"))) } };
    let number = |fact: &str| parts::optional_number(facts.number(fact));
    let noun = |fact: &str, one, many, zh| parts::noun(look, facts.number(fact), one, many, zh);
    let epsilon = |fact: &str| facts.number(fact).unwrap_or(0) as f64 / 1e6;
    let word = |fact: &str, name: fn(&Look, &str) -> String| name(look, &text(fact));
    Some(match name {
        // Forecasts do not say how many have agreed.
        "decision.coverage" if facts.get("permits").is_none() => html! {
            (look.say("Too few patients of ", "")) (who())
            (look.say(
                " have consented to this use. The contract needs at least ",
                "已授权此用途的患者不足，合同要求至少 "
            ))
            (number("least")) (look.say(".", " 名。"))
        },
        "decision.coverage" => html! {
            (look.say("The consents of at most ", "")) @if look.is_chinese() { (who()) "至多 " }
            (number("permits"))
            (noun("permits", " patient of ", " patients of ", " 名患者已授权此用途"))
            @if !look.is_chinese() { (who()) " allow this" }
            (look.say(", and the contract needs ", "，合同要求至少 ")) (number("least"))
            (look.say(".", " 名。"))
        },
        "decision.budget" => html! {
            (look.say("The privacy budget of ", "隐私预算不足："))
            (budget(look, names, &text("of")))
            (look.say(" is too low: ", "，总 ε ")) (epsilon("total"))
            (look.say(" in total, ", "，已用 ")) (epsilon("spent"))
            (look.say(" spent, ", "，申请 ")) (epsilon("asked")) (look.say(" requested.", "。"))
        },
        "decision.epsilon" => html! {
            (look.say(
                "You requested a privacy budget of ",
                "申请的隐私预算为 ε "
            )) (epsilon("asked"))
            (look.say("; the limit is ", "，单次上限为 ")) (epsilon("allowed"))
            (look.say(".", "。"))
        },
        "decision.overlap" => html! {
            (look.say(
                "Your organisation already has an open application for this data: ",
                "贵机构对此数据已有进行中的申请："
            ))
            (parts::optional_link("request", facts.text("request"))) (look.say(".", "。"))
        },
        "decision.standing" => html! {
            @if text("standing") == "closed" {
                (look.say("The contract is permanently closed.", "合同已永久关闭。"))
            }
            @else { (look.say("The contract is frozen at the moment.", "合同目前已冻结。")) }
        },
        "decision.awaiting" => html! {
            (look.say("The contract has yet to be countersigned by ", "合同尚待会签：")) (who())
            (look.say(".", "。"))
        },
        "decision.recipient" => html! {
            (who())
            (look.say(
                " is not an eligible recipient under this contract.", "不符合本合同的申请资格。"
            ))
        },
        "decision.purpose" => html! {
            (look.say("The contract does not allow this purpose: ", "合同不允许此用途："))
            (word("purpose", words::purpose)) (look.say(".", "。"))
        },
        "decision.class" => html! {
            (look.say("The contract does not cover this type of data: ", "合同不包含此类数据："))
            (word("class", words::class)) (look.say(".", "。"))
        },
        "decision.condition" => html! {
            (look.say("A condition of the contract is not met: ", "未满足合同条件："))
            (word("condition", words::condition))
            (look.say(".", "。"))
        },
        "decision.ended" => html! {
            (look.say("The contract ended on ", "合同已于 "))
            (parts::day(facts.number("until_ms")))
            (look.say(".", " 到期。"))
        },
        "decision.not_begun" => html! {
            (look.say("The contract begins on ", "合同将于 "))
            (parts::day(facts.number("from_ms")))
            (look.say(".", " 生效。"))
        },
        "decision.revision" => html! {
            (look.say(
                "The contract's terms have changed.",
                "合同条款已更新。"
            ))
        },
        "decision.rate" => html! {
            (look.say(
                "You have reached the limit of ",
                "申请次数已达上限：最多 "
            )) (number("limit"))
            (noun("limit", " application in ", " applications in ", " 次 / "))
            (parts::span(look, facts.number("window_ms").unwrap_or(0)))
            (look.say(".", "。"))
        },
        "decision.no_consent" => html! {
            (look.say("The patient has not consented to this use.", "患者未授权此用途。"))
        },
        "decision.denied" => html! {
            (look.say("The patient has objected to this use.", "患者已拒绝此用途。"))
        },
        "decision.committee" => html! {
            (number("against")) (look.say(" of ", " 票反对，委员会共 ")) (number("members"))
            (noun(
                "members", " member of the committee voted against.",
                " members of the committee voted against.", " 家机构。"
            ))
        },
        "decision.policy" => html! {
            (look.say("The contract's policy forbids it: ", "合同策略禁止："))
            bdi { (text("because")) } " (" code { (text("policies")) }
            ")"
            (look.say(".", "。"))
        },
        "decision.policy_permits" => html! {
            (look.say(
                "None of the permissions in the contract's policy applies: ",
                "合同策略中的许可均不适用："
            ))
            code { (text("policies")) } (look.say(".", "。"))
        },
        "contract.template" => html! {
            (look.say("The template does not allow changes to ", "模板的固定条款："))
            (text("term")) (look.say(".", "。"))
        },
        "contract.condition" => html! {
            (look.say("The condition “", "附加条件“"))
            (word("condition", words::condition))
            (look.say("” contradicts ", "”与其他条款矛盾：")) (text("term"))
            (look.say(".", "。"))
        },
        "contract.commercial_purpose" => html! {
            (look.say(
                "This purpose is commercial, and the contract does not allow commercial use: ",
                "此用途属于商业用途，但合同不允许商业使用："
            ))
            (word("purpose", words::purpose)) (look.say(".", "。"))
        },
        "contract.cohort" => html! {
            (look.say("At least ", "每个发布包须至少包含 ")) (number("least"))
            (noun(
                "least", " patient must be in a release.", " patients must be in a release.",
                " 名患者。"
            ))
        },
        "contract.risk" => html! {
            (look.say(
                "For this kind of release, the risk may be at most ", "此交付方式的风险上限为 "
            ))
            (facts.number("limit_ppm").unwrap_or(0) as f64 / 1e4) " %" (look.say(".", "。"))
        },
        _ => return None,
    })
}

/// Names the owner of a budget.
fn budget(look: &Look, names: &Names, of: &str) -> Html {
    html! {
        @match of.split_once('/') {
            Some(("organisation", id)) => (names.of(id)),
            Some(("contract", _)) => a href=(parts::place(of).unwrap_or_default()) {
                (look.say("the contract", "合同"))
            },
            _ => (parts::object(of)),
        }
    }
}

/// Advice on how to proceed after a refusal with this name.
fn advice(look: &Look, name: &str) -> Option<&'static str> {
    let text = match name {
        "decision.coverage" => look.say(
            "Choose a purpose to which more patients have consented, or wait for more consents.",
            "请选择更多患者已授权的用途，或等待更多患者授权。",
        ),
        "decision.budget" | "decision.epsilon" => {
            look.say("Request a smaller privacy budget.", "请减少申请的隐私预算。")
        }
        "decision.overlap" => {
            look.say("Withdraw it, or wait for its release.", "请撤回该申请，或等待数据交付。")
        }
        "decision.revision" => look.say("Review them and apply again.", "请阅读新条款后重新申请。"),
        "release.stale" => look.say(
            "The hospital rebuilds the release automatically. Download the new version later.",
            "医院会自动重新生成发布包，请稍后下载新版本。",
        ),
        "project.no_extension" => look
            .say("Ask its publisher to extend the contract first.", "请先联系订立方延长合同期限。"),
        "project.nothing_to_attest" => look.say(
            "A delivery can be confirmed only after it has been downloaded.",
            "须先下载相应的交付，才能确认删除。",
        ),
        "decision.rate" => look.say("Try again later.", "请稍后再试。"),
        "decision.awaiting" => look.say("Try again once it has signed.", "请待其会签后再申请。"),
        _ => return None,
    };
    Some(text)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_reason_without_values_is_a_sentence_without_numbers() {
        let said = |facts| {
            let refusal = Reason {
                name: "decision.committee",
                facts: serde_json::from_value(facts).unwrap(),
            };
            why(&crate::visit::tests::look(), &Names::default(), refusal).into_string()
        };
        assert_eq!(said(json!({ "reason": "decision.committee" })), "The committee is against it.");
        assert!(said(json!({ "against": 2, "members": 3 })).starts_with("2 of 3 members"));
    }
}
