//! Alerts: signs of misuse, and the decisions on them.

use axum::{
    Router,
    extract::Path,
    response::{IntoResponse as _, Redirect, Response},
    routing::{get, post},
};
use maud::{Html, html};
use medveil_alerts::Period;
use medveil_ledger::{Measure, ObjectKind, ObjectRef, measure::Cause};
use medveil_protocol::{Alert, AlertDetail, Dismissal, List};
use medveil_words::Text;
use serde::de::IgnoredAny;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::{evidence::file, proposals, trail::entries};
use crate::{
    Console,
    form::Form,
    parts::{self, Tone},
    todo::Todo,
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/alerts", get(alerts))
        .route("/alerts/{id}", get(alert))
        .route("/alerts/{id}/file.json", get(download))
        .route("/alerts/{id}/acknowledge", post(acknowledge))
        .route("/alerts/{id}/dismiss", post(dismiss))
}

/// The unresolved alerts, new ones first.
pub(super) async fn todos(visit: &Visit) -> Result<Vec<Todo>, Fault> {
    let mut todos = Vec::new();
    for state in ["open", "acknowledged"] {
        let list = visit.get::<List<Alert>>(format!("alerts?status={state}&limit=50")).await?;
        todos.extend(list.items.iter().map(|alert| Todo {
            title: html! { (title(visit, alert)) },
            detail: parts::object(&alert.about.to_string()),
            href: format!("/alerts/{}", alert.id),
            state: status(visit, state),
            time_ms: Some(alert.raised_ms),
        }));
    }
    Ok(todos)
}

const STATUSES: [(&str, Text, Tone); 4] = [
    ("open", Text::new("open", "待处理"), Tone::Bad),
    ("acknowledged", Text::new("acknowledged", "处理中"), Tone::Waiting),
    ("dismissed", Text::new("dismissed", "已排除"), Tone::Plain),
    ("frozen", Text::new("frozen", "已冻结"), Tone::Good),
];

fn status(look: &Look, value: &str) -> Html {
    let known = STATUSES.iter().find(|(name, ..)| value == *name);
    let (_, text, tone) = *known.unwrap_or(&STATUSES[0]);
    parts::mark(tone, look.text(&text))
}

fn level<'a>(look: &'a Look, value: &str) -> &'a str {
    match value {
        "high" => look.say("high", "高"),
        "low" => look.say("low", "低"),
        _ => look.say("medium", "中"),
    }
}

fn title(look: &Look, alert: &Alert) -> String {
    look.say(&alert.title, &alert.title_zh).to_owned()
}

async fn alerts(visit: Visit) -> Result<Response, Fault> {
    let chosen = visit.parameter("status").unwrap_or_default().to_owned();
    let mut query = "alerts?limit=50".to_owned();
    for name in ["status", "about", "cursor"] {
        if let Some(value) = visit.parameter(name) {
            query.push_str(&format!("&{name}={}", part(value)));
        }
    }
    let list = visit.get::<List<Alert>>(query).await?;
    let look = &*visit;
    let columns = [
        (look.say("Raised", "触发时间"), false),
        (look.say("Alert", "预警内容"), false),
        (look.say("Subject", "涉及对象"), false),
        (look.say("Severity", "级别"), false),
        (look.say("Status", "状态"), false),
    ];
    let rows = list.items.iter().map(|alert| {
        let id = alert.id.to_string();
        vec![
            parts::time(alert.raised_ms),
            html! { a href={ "/alerts/" (part(&id)) } { (title(look, alert)) } },
            parts::object(&alert.about.to_string()),
            html! { (level(look, &alert.level)) },
            status(look, &alert.status),
        ]
    });
    let name = look.say("Alerts", "预警");
    let table = parts::table(look, name, &columns, rows);
    let mut kept = vec![("status", chosen.as_str())];
    kept.extend(visit.parameter("about").map(|about| ("about", about)));
    kept.retain(|(_, value)| !value.is_empty());
    Ok(visit.page(name).body(html! {
        h1 { (name) }
        p .lead { (look.say(
            "This node monitors the ledger for signs of misuse. An alert is not proof, so review \
             its events first.",
            "本节点持续监测滥用迹象。预警仅是线索，请核实相关记录后再作处理。"
        )) }
        p .links {
            a href="/alerts" aria-current=[chosen.is_empty().then_some("true")] {
                (look.say("All", "全部"))
            }
            @for (name, text, _) in STATUSES {
                a href={ "/alerts?status=" (name) }
                aria-current=[(chosen == name).then_some("true")] { (look.text(&text)) }
            }
        }
        (table)
        (parts::next(look, &list, &kept))
    }))
}

async fn alert(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let mut found = visit.get::<AlertDetail>(format!("alerts/{}", part(&id))).await?;
    let look = &*visit;
    let name = title(look, &found.alert);
    let place = format!("/alerts/{}", part(&id));
    let is_open = matches!(found.alert.status.as_str(), "open" | "acknowledged");
    let proposed = if is_open { proposed_freezes(&visit).await? } else { Vec::new() };
    let mut events = found.events.to_vec();
    events.reverse();
    let concerned = super::concerned::objects(&visit, &events).await?;
    let mut facts = facts(look, &found.alert);
    if !concerned.is_empty() {
        let label = look.say("Contracts and applications", "相关合同与申请");
        facts.push((label.to_owned(), super::concerned::links(&concerned)));
    }
    // A contract can be frozen from here, with the alert as the grounds.
    let contracts = concerned.into_iter().filter(|object| object.kind == ObjectKind::Contract);
    let further = Vec::from_iter(contracts.filter(|contract| !found.actors.contains(contract)));
    found.actors.extend(further);
    Ok(visit.page(name.clone()).body(html! {
        h1 { (name) }
        p { (status(look, &found.alert.status)) }
        (parts::facts(facts))
        @if is_open {
            (decisions(look, &found, &place, &proposed))
        }
        h2 { (look.say("Related events", "相关记录")) }
        (entries(look, &events, None))
        @if found.alert.total as usize > events.len() {
            p .note {
                (look.say("There are ", "共有 ")) (parts::number(found.alert.total))
                (look.say(" events in all; see the audit log.", " 条记录，其余见审计日志。"))
            }
        }
        p .links {
            a href={ (place) "/file.json" }
            download { (look.say("Download the alert", "下载预警文件")) }
            a href="/alerts" { (look.say("All alerts", "全部预警")) }
        }
        (parts::technical(look, html! { code { (found.alert.rule) } }))
    }))
}

/// The facts of an alert, each with its label.
fn facts(look: &Look, alert: &Alert) -> Vec<(String, Html)> {
    let fact = |en, zh, value| (look.say(en, zh).to_owned(), value);
    let within = alert.within.as_deref().and_then(|text| text.parse::<Period>().ok());
    let mut facts = vec![
        fact("Subject", "涉及对象", parts::object(&alert.about.to_string())),
        fact("Severity", "级别", html! { (level(look, &alert.level)) }),
        fact("Raised", "触发时间", parts::time(alert.raised_ms)),
        fact(
            "Occurrences",
            "发生次数",
            html! {
                (parts::number(alert.found))
                @if let Some(period) = within {
                    (look.say(" within ", "，统计时段 ")) (parts::span(look, period.ms()))
                }
                (look.say("; threshold ", "；预警阈值 ")) (parts::number(alert.limit))
            },
        ),
    ];
    if alert.decided_ms.is_some() {
        facts.push(fact(
            "Handled",
            "处理记录",
            html! {
                (parts::time(alert.decided_ms))
                @if let Some(account) = &alert.account {
                    " · " (parts::link("account", account))
                }
            },
        ));
    }
    if let Some(reason) = alert.reason.as_deref() {
        facts.push(fact("Reason", "理由", html! { bdi { (reason) } }));
    }
    if let Some((height, index)) = alert.freeze.as_deref().and_then(|it| it.split_once(':')) {
        let event = format!("/events/{}/{}", part(height), part(index));
        facts.push(fact("Freeze", "冻结", html! { a href=(event) { (look.say("View", "查看")) } }));
    }
    facts
}

/// The objects whose freeze is being voted on, each with the id of its proposal.
async fn proposed_freezes(visit: &Visit) -> Result<Vec<(ObjectRef, String)>, Fault> {
    let open = proposals::open(visit).await?;
    let freezes = open.iter().filter_map(|proposal| match &proposal.value.measure {
        Measure::Freeze(freeze) => Some((freeze.object, proposal.id.clone())),
        _ => None,
    });
    Ok(freezes.collect())
}

/// The buttons and forms for acting on an alert.
fn decisions(
    look: &Look,
    detail: &AlertDetail,
    place: &str,
    proposed: &[(ObjectRef, String)],
) -> Html {
    let digest = hex::encode(Sha256::digest(record(detail)));
    html! {
        section .panel {
            @if detail.alert.status == "open" {
                form method="post" action={ (place) "/acknowledge" } {
                    button { (look.say("Investigate", "开始核查")) }
                }
            }
            @for object in &detail.actors {
                @let actor = object.to_string();
                p {
                    @if let Some((_, id)) = proposed.iter().find(|(target, _)| target == object) {
                        a .button href={ "/proposals/" (part(id)) } {
                            (look.say("View the proposed freeze", "查看冻结议案"))
                        }
                    } @else {
                        a .button href={
                            "/freeze?object=" (part(&actor)) "&cause=" (Cause::Breach) "&details="
                            (digest)
                        } { (look.say("Propose a freeze", "提议冻结")) }
                    }
                    " " (parts::object(&actor))
                }
            }
            p .note { (look.say(
                "A freeze needs a vote. It cites the alert's file, so download and keep it.",
                "冻结须经成员表决，并以预警文件为佐证，请下载留存。"
            )) }
            form method="post" action={ (place) "/dismiss" } {
                label .field {
                    (look.say("Reason for dismissing", "排除理由"))
                    textarea name="reason" rows="2" maxlength="500" required {}
                    small { (look.say(
                        "Stored on this node only. Do not name patients.",
                        "理由仅保存在本节点，请勿填写患者信息。"
                    )) }
                }
                button .quiet { (look.say("Dismiss", "排除预警")) }
            }
        }
    }
}

/// The file of an alert. It has only what never changes, so its digest on the ledger stays right.
fn record(AlertDetail { alert, events, .. }: &AlertDetail) -> Vec<u8> {
    let events = events.iter().filter(|event| event.time_ms <= alert.raised_ms);
    let events: Vec<&String> = events.map(|event| &event.id).collect();
    let mut text = String::from("{\n");
    for (name, value) in [
        ("id", json!(alert.id)),
        ("rule", json!(alert.rule)),
        ("about", json!(alert.about)),
        ("raised_ms", json!(alert.raised_ms)),
        ("found", json!(alert.found)),
        ("limit", json!(alert.limit)),
    ] {
        text.push_str(&format!("  \"{name}\": {value},\n"));
    }
    text.push_str(&format!("  \"events\": {}\n}}\n", json!(events)));
    text.into_bytes()
}

async fn download(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<AlertDetail>(format!("alerts/{}", part(&id))).await?;
    let name = format!("alert-{}.json", found.alert.id.to_string().get(..10).unwrap_or_default());
    Ok(file(record(&found), "application/json", &name))
}

async fn acknowledge(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    visit.post::<IgnoredAny>(format!("alerts/{}/acknowledge", part(&id)), json!({})).await?;
    Ok(Redirect::to(&format!("/alerts/{}", part(&id))).into_response())
}

async fn dismiss(visit: Visit, Path(id): Path<String>, form: Form) -> Result<Response, Fault> {
    let reason = Dismissal::new(form.get("reason"));
    visit.post::<IgnoredAny>(format!("alerts/{}/dismiss", part(&id)), reason).await?;
    Ok(Redirect::to(&format!("/alerts/{}", part(&id))).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::visit::tests::event;

    fn example() -> AlertDetail {
        let account = format!("account/{}", "cd".repeat(32));
        let alert = json!({
            "id": "ab".repeat(32), "rule": "one-by-one", "about": account, "raised_ms": 20,
            "last_ms": 20, "found": 5, "limit": 5, "total": 5, "status": "open", "level": "high",
            "title": "", "title_zh": "", "actors": [account], "events": [event(1), event(2)],
        });
        serde_json::from_value(alert).unwrap()
    }

    #[test]
    fn what_happens_later_does_not_change_the_file_of_an_alert() {
        let before = example();
        let mut later = before.clone();
        later.alert.status = "acknowledged".to_owned();
        later.events.push(event(3));
        assert_eq!(record(&before), record(&later));
        let file: serde_json::Value = serde_json::from_slice(&record(&before)).unwrap();
        assert_eq!(file["events"], json!(["1:0", "2:0"]));
    }

    #[test]
    fn a_freeze_is_proposed_with_its_object_and_the_digest_of_the_file() {
        let alert = example();
        let page = decisions(&crate::visit::tests::look(), &alert, "/alerts/ab", &[]).into_string();
        let digest = hex::encode(Sha256::digest(record(&alert)));
        let id = "cd".repeat(32);
        let link = format!("/freeze?object=account%2F{id}&amp;cause=breach&amp;details={digest}");
        assert!(page.contains(&link), "{page}");
    }

    #[test]
    fn an_open_proposal_replaces_the_offer_of_a_freeze() {
        let (alert, look) = (example(), crate::visit::tests::look());
        let proposed = [(alert.actors[0], "7".to_owned())];
        let page = decisions(&look, &alert, "/alerts/ab", &proposed).into_string();
        assert!(page.contains("/proposals/7") && !page.contains("/freeze?"), "{page}");
    }
}
