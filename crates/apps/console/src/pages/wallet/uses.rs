//! The uses of one patient's data, with recipient, purpose and consent; and the refused requests.

use maud::{Html, html};
use medveil_ledger::{
    Action,
    state::request::Request,
    vocabulary::{Purpose, Use},
};
use medveil_protocol::{Event, List, Record};

use super::{
    Patient,
    phrases::{self, Names},
};
use crate::{
    parts::{self, Tone},
    visit::{Fault, Look, Visit, part},
    words,
};

/// The actions with which others ask for data.
const ATTEMPTS: [&str; 2] = ["request.submit", "access.request"];

/// The number of uses on the page. The audit log has all of them.
const SHOWN: usize = 20;

pub(super) async fn section(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
) -> Result<Html, Fault> {
    let list = visit
        .get::<List<Event>>(format!("events?about=account/{}&limit=500", patient.handle))
        .await?;
    let is_use = |event: &&Event| match event.kind.as_str() {
        "access.granted" | "audit.opened" => true,
        "transaction.refused" => {
            event.facts.text("action").is_some_and(|action| ATTEMPTS.contains(&action))
        }
        _ => false,
    };
    let mut rows = Vec::new();
    for event in list.items.iter().filter(is_use).take(SHOWN) {
        rows.push(row(visit, patient, names, event).await?);
    }
    let look = &**visit;
    let columns = [
        (look.say("Time", "时间"), false),
        (look.say("Organisation", "机构"), false),
        (look.say("Purpose", "用途"), false),
        (look.say("Outcome", "结果"), false),
        (look.say("Basis", "依据"), false),
        (look.say("Proof", "存证"), false),
    ];
    let caption = look.say("Requests for my individual record", "个人病历调阅记录");
    Ok(html! {
        @if !rows.is_empty() {
            h2 { (caption) }
            (parts::table(look, caption, &columns, rows))
        }
    })
}

async fn row(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
    event: &Event,
) -> Result<Vec<Html>, Fault> {
    let look = &**visit;
    let facts = &event.facts;
    let by = parts::text(event.organisation);
    if event.kind == "audit.opened" {
        return Ok(audit_row(look, names, event));
    }
    let (ask, what, why) = match event.kind.as_str() {
        "access.granted" => {
            let id = parts::text(facts.get("request"));
            let request = visit.get::<Record<Request>>(format!("requests/{}", part(&id))).await?;
            let why = basis(look, patient, event, &request.value);
            let seen = html! {
                span {
                    (parts::mark(Tone::Plain, look.say("Access granted", "已允许调阅"))) " "
                    (look.say("until ", "有效期至 "))
                    (parts::time(facts.number("until_ms")))
                }
            };
            (Some(request.value.ask), seen, why)
        }
        _ => {
            let asked = visit.transaction(parts::text(event.transaction)).await?;
            let ask = match asked.and_then(|asked| asked.action.parse()) {
                Some(Action::RequestSubmit(submit)) => Some(submit.ask),
                _ => None,
            };
            let refused = parts::mark(Tone::Good, look.say("Refused", "已拒绝"));
            let why = match facts.text("reason").unwrap_or_default() {
                "decision.no_consent" => look.say("You had not consented.", "您当时未授权。"),
                "decision.denied" => look.say("You had objected.", "您当时已拒绝。"),
                other => words::reason(look, other),
            };
            (ask, refused, html! { (why) })
        }
    };
    let purposes = ask.iter().flat_map(|ask| ask.purposes.iter());
    // Only its transaction says of a refusal whose data were asked for.
    let resource = match event.kind == "access.granted" {
        true => format!("events/{}", event.id.replacen(':', "/", 1)),
        false => format!("transactions/{}", parts::text(event.transaction)),
    };
    Ok(vec![
        parts::time(event.time_ms),
        html! { (names.say(look, &by)) },
        html! { (phrases::join(look, purposes.map(|it| phrases::purpose(look, *it)))) },
        what,
        why,
        super::proof(look, &resource),
    ])
}

/// An auditor's access to rows behind a release of this patient.
fn audit_row(look: &Look, names: &Names, event: &Event) -> Vec<Html> {
    let basis = look.say(
        "An auditor checked that your hospital followed the contract.",
        "审计方核查医院是否遵守了合同。",
    );
    vec![
        parts::time(event.time_ms),
        html! { (names.say(look, &parts::text(event.facts.get("member")))) },
        html! { (look.say("Audit", "审计")) },
        parts::mark(Tone::Plain, look.say("Sample shown", "已出示样本")),
        html! { (basis) },
        super::proof(look, &format!("events/{}", event.id.replacen(':', "/", 1))),
    ]
}

/// The consent that permitted a use, as it was then.
fn basis(look: &Look, patient: &Patient, event: &Event, request: &Request) -> Html {
    let (height, asked) = (event.height, Asked::new(request));
    let from_ms = event.time_ms;
    let used = asked.used(from_ms, event.facts.number("until_ms").unwrap_or(from_ms));
    let then = patient.choices.at(height).for_any_study();
    let mut consents = then.consents(0).iter();
    let permitting = consents.find(|it| it.provisions.iter().any(|permit| permit.covers(&used)));
    html! {
        @match permitting {
            Some(consent) => {
                a href={ "#consent-" (consent.number) } { (number(look, consent.number)) }
            }
            // Some contracts rest on the law instead. Then the contract says so.
            None => {
                a href={ "/contracts/" (request.ask.contract) } {
                    (look.say("See the contract", "见合同"))
                }
            }
        }
    }
}

/// The name of a consent or objection.
pub(super) fn number(look: &Look, number: u32) -> String {
    format!("{}{number}", look.say("my choice ", "我的选择 "))
}

/// The parts of a request that consents depend on.
pub(super) struct Asked {
    purposes: Vec<Purpose>,
    recipient: medveil_ledger::OrganisationId,
    role: medveil_ledger::role::Role,
    classes: medveil_ledger::vocabulary::DataClasses,
    commercial: bool,
}

impl Asked {
    pub(super) fn new(request: &Request) -> Self {
        let ask = &request.ask;
        Self {
            purposes: ask.purposes.iter().copied().collect(),
            recipient: request.organisation,
            role: request.role,
            classes: ask.classes.clone(),
            commercial: ask.commercial,
        }
    }

    /// The use in a term.
    pub(super) fn used(&self, from_ms: u64, until_ms: u64) -> Use<'_> {
        Use {
            purposes: &self.purposes,
            recipient: self.recipient,
            role: self.role,
            classes: &self.classes,
            commercial: self.commercial,
            study: None,
            from_ms,
            until_ms,
        }
    }
}
