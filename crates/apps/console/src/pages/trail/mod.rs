//! The audit log: who did what with which data, as it happens.

mod filters;
mod table;

use std::collections::{BTreeMap, BTreeSet};

use axum::{
    Router,
    extract::Path,
    http::Uri,
    response::{IntoResponse as _, Redirect, Response},
    routing::get,
};
use maud::{Html, html};
use medveil_ledger::{
    ObjectKind,
    event::KINDS,
    state::request::{Ask, Request},
    vocabulary::Purpose,
};
use medveil_protocol::{Event, List, Record};

use self::filters::Filters;
use crate::{
    Console,
    names::Names,
    page, parts,
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/trail", get(trail))
        .route("/trail/new", get(new))
        .route("/trail.csv", get(table::download))
        .route("/events/{height}/{index}", get(event))
}

/// A part of the audit log, the newest entries first.
struct Part {
    events: Vec<Event>,
    /// Where the next part begins, if there is one.
    next: Option<String>,
}

/// The part of the audit log that a cursor leads to, with about `limit` entries.
async fn part_of(
    visit: &Visit,
    filters: &Filters,
    cursor: Option<&str>,
    limit: usize,
) -> Result<Part, Fault> {
    let query = |cursor: Option<&str>| {
        let cursor = cursor.map(|cursor| format!("&cursor={}", part(cursor)));
        format!("{}limit={limit}{}", filters.query(), cursor.unwrap_or_default())
    };
    let (mut events, mut cursor) = (Vec::new(), cursor.map(str::to_owned));
    if !filters.is_of_requests() {
        let is_shown = |event: &&Event| !filters.leave_out_routine() || !is_routine(event);
        for _ in 0..LOOKED.div_ceil(limit) {
            let list =
                visit.get::<List<Event>>(format!("events?{}", query(cursor.as_deref()))).await?;
            events.extend(list.items.iter().filter(is_shown).cloned());
            cursor = list.next;
            let visible = events.iter().filter(|event| !is_technical(&event.kind)).count();
            if cursor.is_none() || filters.get("kind").is_some() || visible >= limit.div_ceil(2) {
                break;
            }
        }
        return Ok(Part { events, next: cursor });
    }
    let contracts = match filters.get("disease") {
        Some(disease) => Some(contracts_about(visit, disease).await?),
        None => None,
    };
    let is_wanted = |request: &&Record<Request>| {
        let ask = &request.value.ask;
        let contract = format!("contract/{}", ask.contract);
        asks_for(filters, ask) && contracts.as_ref().is_none_or(|all| all.contains(&contract))
    };
    for _ in 0..LOOKED.div_ceil(limit) {
        let list = visit
            .get::<List<Record<Request>>>(format!("requests?{}", query(cursor.as_deref())))
            .await?;
        let submitted = list.items.iter().filter(is_wanted).map(|request| {
            let id = &request.id;
            visit.get::<List<Event>>(format!(
                "events?object=request/{id}&kind=request.submitted&limit=1"
            ))
        });
        let submitted = futures::future::try_join_all(submitted).await?;
        events.extend(submitted.iter().flat_map(|list| list.items.iter().cloned()));
        cursor = list.next;
        if cursor.is_none() || events.len() >= limit {
            break;
        }
    }
    Ok(Part { events, next: cursor })
}

/// The contracts whose newest classification has a class of diseases.
async fn contracts_about(visit: &Visit, disease: &str) -> Result<BTreeSet<String>, Fault> {
    let mut is_about = BTreeMap::new();
    let take = |event: Event| {
        let diseases = event.facts.text("diseases").unwrap_or_default();
        let has = diseases.split(' ').any(|name| name == disease);
        is_about.entry(event.object.to_string()).or_insert(has);
        true
    };
    visit.each("events?kind=contract.classified", take).await?;
    Ok(is_about.into_iter().filter_map(|(contract, has)| has.then_some(contract)).collect())
}

/// Whether a request is for the chosen purpose or a narrower one, and for the chosen data.
fn asks_for(filters: &Filters, ask: &Ask) -> bool {
    let is_for = |purpose: &str| {
        let wanted = Purpose::ALL.iter().find(|known| known.name() == purpose);
        let mut asked = ask.purposes.iter();
        wanted.is_some_and(|wanted| asked.any(|asked| asked.is_within(*wanted)))
    };
    filters.get("purpose").is_none_or(is_for)
        && filters
            .get("data")
            .is_none_or(|class| ask.classes.iter().any(|asked| asked.name() == class))
}

/// The events that nodes cause by themselves in every epoch. They would hide people's actions.
const ROUTINE: [&str; 2] = ["committee.posted", "validators.chosen"];

/// Whether nodes emit this kind of event by themselves. Pages fold these away; exports keep them.
fn is_technical(kind: &str) -> bool {
    const PROTOCOL: [&str; 8] = [
        "custody.partial-posted",
        "custody.registered",
        "job.key-ordered",
        "job.begun",
        "job.shared",
        "job.called",
        "study.ceremony-begun",
        "study.key-shared",
    ];
    ROUTINE.contains(&kind) || PROTOCOL.contains(&kind)
}

fn is_routine(event: &Event) -> bool {
    ROUTINE.contains(&event.kind.as_str())
}

/// The newest entries about what people do.
pub(super) async fn newest(visit: &Visit, most: usize) -> Result<Vec<Event>, Fault> {
    let mut events = part_of(visit, &Filters::new(|_| None), None, 2 * most).await?.events;
    events.retain(|event| !is_technical(&event.kind));
    events.truncate(most);
    Ok(events)
}

/// The number of entries that are searched before a page is shown.
const LOOKED: usize = 1000;

async fn trail(visit: Visit, uri: Uri) -> Result<Response, Fault> {
    let filters = Filters::read(&visit);
    // A form sends its empty fields, too. Without them the address is short enough to be shared.
    let query = uri.query().unwrap_or_default();
    if query.split('&').any(|pair| pair.ends_with('=')) {
        return Ok(Redirect::to(&filters.address("/trail")).into_response());
    }
    let cursor = visit.parameter("cursor");
    let (shown, names) =
        futures::try_join!(part_of(&visit, &filters, cursor, 50), Names::ask(&visit),)?;
    let look = &*visit;
    let title = look.say("Audit log", "审计日志");
    let live = filters.live().filter(|_| cursor.is_none());
    Ok(visit.page(title).script("live.js").body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "Every action by a member or patient is recorded here, including rejected ones.",
                "成员与患者的每项操作均在此留痕，被拒绝的操作也不例外。"
            ))
        }
        (filters.form(look, &names))
        (filters.links(look, &names))
        @if filters.is_of_requests() {
            p .note { (look.say(
                "Only applications are shown. A purpose includes its subcategories. Diseases are \
                 known only if the contract names them.",
                "当前仅显示申请。所选用途包含其子类；疾病类别以合同标注为准。"
            )) }
        }
        p .links {
            a href={ "/trail.csv?" (filters.parameters()) "names=1" } download {
                (look.say("Export as CSV", "导出 CSV"))
            }
            small {
                (look.say("up to the newest ", "最多导出最新的 "))
                (parts::number(table::MOST as u64)) (look.say(" entries", " 条"))
            }
        }
        (entries(look, &shown.events, live.as_deref()))
        @if let Some(next) = &shown.next {
            nav .pages aria-label=(look.say("Pages", "分页")) {
                a rel="next" href={ "?" (filters.parameters()) "cursor=" (part(next)) } {
                    (look.say("Older", "更早"))
                }
            }
        }
    }))
}

/// Entries of the audit log, the newest first. A script adds new ones if there is a `source`.
pub(crate) fn entries(look: &Look, events: &[Event], source: Option<&str>) -> Html {
    let has_others = events.iter().any(|event| !is_technical(&event.kind));
    let (folded, shown): (Vec<_>, Vec<_>) =
        events.iter().partition(|event| has_others && is_technical(&event.kind));
    html! {
        @if source.is_some() {
            p .live role="status" data-waiting=(look.say("Live", "实时"))
                data-lost=(look.say("Not connected", "未连接")) {}
        }
        ol .events data-live=[source] data-kinds=[source.map(kinds)] {
            @for event in shown { (entry(look, event)) }
        }
        @if !folded.is_empty() {
            details {
                summary { (look.say("Technical events", "系统记录")) " (" (folded.len()) ")" }
                ol .events { @for event in folded { (entry(look, event)) } }
            }
        }
        @if events.is_empty() {
            p .empty { (look.say("No events yet.", "暂无记录。")) }
        }
    }
}

/// The names of the events that a list with these filters follows. A browser must ask for each.
fn kinds(filters: &str) -> String {
    let is_shown = |name: &&str| filters.contains("kind=") || !is_technical(name);
    KINDS.iter().map(|kind| kind.name).filter(is_shown).collect::<Vec<_>>().join(" ")
}

/// An entry of the audit log.
fn entry(look: &Look, event: &Event) -> Html {
    let id = &event.id;
    html! {
        li data-id=(id) {
            a .when href={ "/events/" (id.replacen(':', "/", 1)) } {
                (parts::time(event.time_ms))
            }
            " "
            span { (sentence(look, event)) }
        }
    }
}

/// An event as a sentence: who, what, and why not.
pub(super) fn sentence(look: &Look, event: &Event) -> Html {
    let kind = event.kind.as_str();
    html! {
        @if let Some(organisation) = &event.organisation {
            @let organisation = parts::link("organisation", organisation);
            @if is_of_patient(kind) {
                (look.say("a patient of ", "")) (organisation) (look.say("", " 的患者"))
            }
            @else { (organisation) }
            (look.say(": ", "："))
        }
        (words::happened(look, event))
        @if let Some(subject) = subject(event) { " · " (parts::object(&subject)) }
        @if let Some(reason) = event.facts.text("reason")
            .filter(|reason| reason.contains('.')) {
            " · " span .why { (words::reason(look, reason)) }
        }
    }
}

/// The object by which people recognise an event. Accesses and transactions have no titles.
fn subject(event: &Event) -> Option<String> {
    let fact = |kind: &str| Some(format!("{kind}/{}", event.facts.get(kind)?));
    match event.object.kind {
        ObjectKind::Access | ObjectKind::Transaction => {
            fact("release").or_else(|| fact("contract"))
        }
        _ => Some(event.object.to_string()),
    }
}

/// Whether patients do this themselves, or their guardians. The event names their hospital.
fn is_of_patient(kind: &str) -> bool {
    kind.starts_with("consent.") && kind != "consent.recorded"
        || ["patient.enrolled", "patient.recovery-stopped", "patient.guardians-set"].contains(&kind)
}

/// The newest entries, for the script that adds them.
async fn new(visit: Visit) -> Result<Response, Fault> {
    let after = visit.parameter("after").unwrap_or_default().to_owned();
    let shown = part_of(&visit, &Filters::read(&visit), None, 50).await?;
    let place = |id: &str| -> (u64, u64) {
        let (height, index) = id.split_once(':').unwrap_or((id, "0"));
        (height.parse().unwrap_or(0), index.parse().unwrap_or(0))
    };
    let is_new = |event: &&Event| {
        place(&event.id) > place(&after)
            && (visit.parameter("kind").is_some() || !is_technical(&event.kind))
    };
    Ok(page::fragment(html! {
        @for event in shown.events.iter().filter(is_new) { (entry(&visit, event)) }
    }))
}

async fn event(
    visit: Visit,
    Path((height, index)): Path<(String, String)>,
) -> Result<Response, Fault> {
    let resource = format!("events/{}/{}", part(&height), part(&index));
    let event = visit.get::<Event>(&resource).await?;
    let look = &*visit;
    let kind = event.kind.as_str();
    let title = words::happened(look, &event).to_owned();
    Ok(visit.page(title.clone()).body(html! {
        h1 { (title) }
        (parts::facts([
            (look.say("Time", "时间").to_owned(), parts::time(event.time_ms)),
            (
                look.say("Organisation", "机构").to_owned(),
                parts::optional_link("organisation", event.organisation)
            ),
            (look.say("Account", "账户").to_owned(), parts::optional_link("account", event.actor)),
            (
                look.say("Subject", "对象").to_owned(),
                parts::object(&event.object.to_string())
            ),
            (
                look.say("Transaction", "交易").to_owned(),
                parts::optional_link("transaction", event.transaction)
            ),
        ]))
        @if let Some(reason) = event.facts.text("reason").filter(|reason| reason.contains('.')) {
            p .notice { (words::reason(look, reason)) }
        }
        details {
            summary { (look.say("Recorded fields", "原始字段")) }
            p { code { (kind) } }
            (parts::recorded(look, &event.facts))
        }
        (super::ledger::evidence(look, &format!("/api/v1/{resource}")))
    }))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_patients_decision_is_not_the_hospitals() {
        let said = |kind: &str| {
            let mut event = crate::visit::tests::event(1);
            event.kind = kind.to_owned();
            sentence(&crate::visit::tests::look(), &event).into_string()
        };
        assert!(said("consent.withdrawn").starts_with("a patient of <a "));
        assert!(said("patient.invited").starts_with("<a "));
    }

    #[test]
    fn requests_are_found_by_purpose_and_data() {
        let id = "ab".repeat(32);
        let ask = json!({
            "purposes": ["disease-research"], "classes": ["restricted"], "contract": id,
            "revision": 1, "datasets": [id], "commercial": false, "undertakings": [],
            "subject": "cohort", "query": id, "epsilon": 0,
        });
        let ask: Ask = serde_json::from_value(ask).unwrap();
        let found = |chosen: &[(&str, &'static str)]| {
            let value = |name: &str| chosen.iter().find(|(it, _)| *it == name).map(|(_, it)| *it);
            asks_for(&Filters::new(value), &ask)
        };
        assert!(found(&[("purpose", "health-research")]) && found(&[("data", "restricted")]));
        assert!(!found(&[("purpose", "disease-research"), ("data", "genomics")]));
        assert!(!found(&[("purpose", "unknown")]));
    }
}
