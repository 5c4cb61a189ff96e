//! Shows lines of withdrawals with their patients.

use maud::{Html, html};
use medveil_persons::register::{Finding, Patient, Status};
use medveil_web::Look;

use crate::parts::{self, Tone, mark};

/// `action` gives the button of a line, if the table is to have any.
pub(super) fn render<'a>(
    look: &Look,
    title: &str,
    findings: impl Iterator<Item = &'a Finding>,
    action: Option<&dyn Fn(&Finding) -> Html>,
) -> Html {
    let mut heads = vec![
        (look.say("Entered", "填写内容"), false),
        (look.say("Patient found", "对应的患者"), false),
        (look.say("Result", "结果"), false),
    ];
    heads.extend(action.map(|_| (look.say("Action", "操作"), false)));
    let row = |finding: &Finding| {
        let mut cells = vec![
            html! { bdi .name { (typed(finding)) } },
            html! {
                @for found in &finding.patients { div { (patient(look, found)) } }
                @if finding.patients.is_empty() { "–" }
            },
            state(look, finding),
        ];
        cells.extend(action.map(|button| button(finding)));
        cells
    };
    parts::table(look, title, &heads, findings.map(row))
}

/// A line without the `+` of a consent, which its state tells in words.
fn typed(finding: &Finding) -> &str {
    let text = finding.text.as_str();
    if finding.status.holds() { text } else { text.strip_prefix('+').unwrap_or(text) }
}

/// What the steward recognises a patient by, as far as the exports have it.
pub(super) fn patient(look: &Look, patient: &Patient) -> Html {
    let Patient { number, column, name, birth, pseudonym } = patient;
    let facts = [
        (column.as_str(), number),
        (look.say("born", "出生日期"), birth),
        (look.say("pseudonym", "假名"), pseudonym),
    ];
    let known: Vec<_> = facts.into_iter().filter(|(_, value)| !value.is_empty()).collect();
    html! {
        @if !name.is_empty() { strong .name { bdi { (name) } } " " }
        small .name {
            @for (at, (label, value)) in known.iter().enumerate() {
                @if at > 0 { " · " }
                bdi { (label) } " " bdi { (value) }
            }
            @if known.is_empty() {
                (look.say("A patient of an earlier export", "此前导出数据中的患者"))
            }
        }
    }
}

pub(super) fn state(look: &Look, finding: &Finding) -> Html {
    let (tone, word) = match finding.status {
        Status::Withdrawn => (Tone::Good, look.say("Left out", "不予交付")),
        Status::Dismissed => (Tone::Waiting, look.say("Dismissed", "已忽略")),
        Status::Consents => (Tone::Waiting, look.say("May be included", "可以纳入")),
        Status::Overruled => (Tone::Waiting, look.say("Stays withdrawn", "仍为撤回状态")),
        Status::Unmatched => (Tone::Bad, look.say("Nobody found", "未找到患者")),
        Status::Ambiguous => (Tone::Bad, look.say("Unclear who is meant", "无法确定是哪位患者")),
        Status::Duplicate => (Tone::Bad, look.say("May have another record", "可能另有档案")),
        Status::NotWithdrawn => (Tone::Bad, look.say("Has not withdrawn", "此前并未撤回")),
        Status::Incomplete => (Tone::Bad, look.say("May have other numbers", "可能另有编号")),
    };
    html! {
        (mark(tone, word))
        @match finding.status {
            Status::Withdrawn if !finding.found_by.is_empty() => small {
                (look.say("found by ", "依据：")) bdi { (finding.found_by) }
            },
            Status::Dismissed => small { (look.say(
                "applies if such a patient comes later", "日后若出现该患者，仍会生效"
            )) },
            Status::Overruled => small { (look.say(
                "another line withdraws this patient", "清单中另有一行撤回了该患者"
            )) },
            _ => {},
        }
    }
}
