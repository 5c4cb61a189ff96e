//! The uses of one patient's data, with recipient, purpose and consent; and the refused requests.

use maud::{Markup, html};
use medveil_ledger::{
    Action,
    state::request::Request,
    vocabulary::{Purpose, Use, provision::cover},
};
use medveil_protocol::{Event, List, Record};

use super::{
    Patient,
    cohorts::in_force,
    phrases::{self, Names},
};
use crate::{
    parts::{self, Tone},
    visit::{Fault, Look, Visit, part},
    words,
};

/// The actions with which others ask for data.
const ATTEMPTS: [&str; 2] = ["request.submit", "access.request"];

/// The number of uses on the page. The trail has all of them.
const SHOWN: usize = 20;

pub(super) async fn section(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
) -> Result<Markup, Fault> {
    let list = visit
        .get::<List<Event>>(format!("events?about=account/{}&limit=500", patient.handle))
        .await?;
    let is_use = |event: &&Event| match event.kind.as_str() {
        "access.granted" => true,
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
        (look.say("When", "时间"), false),
        (look.say("Who", "机构"), false),
        (look.say("For what", "用途"), false),
        (look.say("What happened", "结果"), false),
        (look.say("Why", "依据"), false),
        (look.say("Proof", "证明"), false),
    ];
    let caption = look.say("Uses of my data alone", "针对我本人数据的使用");
    Ok(html! {
        p .lead { (look.say(
            "Whoever looks at the data of you alone leaves an entry here. So does everybody who \
             tried and was refused.",
            "任何机构查看您本人的数据都会在此留痕；尝试查看但被拒绝的，也会留痕。"
        )) }
        @if rows.is_empty() {
            p .empty {
                (look.say(
                    "Nobody has looked at the data of you alone.", "尚无机构单独查看过您的数据。"
                ))
            }
        } @else {
            (parts::table(look, caption, &columns, rows))
        }
    })
}

async fn row(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
    event: &Event,
) -> Result<Vec<Markup>, Fault> {
    let look = &**visit;
    let facts = &event.facts;
    let by = parts::text(event.organisation);
    let (ask, what, why) = match event.kind.as_str() {
        "access.granted" => {
            let id = parts::text(facts.get("request"));
            let request = visit.get::<Record<Request>>(format!("requests/{}", part(&id))).await?;
            let why = basis(visit, patient, event, &request.value).await?;
            let seen = html! {
                span {
                    (parts::mark(Tone::Plain, look.say("Seen", "已查看"))) " "
                    (look.say("could be seen until ", "可查看至 "))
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
            let refused =
                parts::mark(Tone::Good, look.say("Refused, saw nothing", "已拒绝，未获取数据"));
            let why = match facts.text("reason").unwrap_or_default() {
                "decision.no_consent" => look.say("You had not permitted it.", "您当时没有授权。"),
                "decision.denied" => look.say("You have forbidden it.", "您已禁止。"),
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

/// The consent that permitted a use, as it was then.
async fn basis(
    visit: &Visit,
    patient: &Patient,
    event: &Event,
    request: &Request,
) -> Result<Markup, Fault> {
    let (height, asked) = (event.height, Asked::new(request));
    let from_ms = event.time_ms;
    let used = asked.used(from_ms, event.facts.number("until_ms").unwrap_or(from_ms));
    let then = in_force(visit, patient, height).await?;
    let permitting = then.iter().find(|consent| cover(&consent.provisions, &used));
    let look = &**visit;
    Ok(html! {
        @match permitting {
            Some(consent) => {
                a href={ "#consent-" (consent.number) } { (number(look, consent.number)) }
            }
            // Some contracts rest on the law instead. Then the contract says so.
            None => {
                a href={ "/contracts/" (request.ask.contract) } {
                    (look.say("no consent: see the contract", "无需授权：见合同"))
                }
            }
        }
    })
}

/// The name of a consent. Some only forbid, so people read of decisions.
pub(super) fn number(look: &Look, number: u32) -> String {
    format!("{}{number}", look.say("my decision ", "我的决定 "))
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
