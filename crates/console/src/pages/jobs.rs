//! Jobs: questions that hospitals answer without handing out records.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use serde_json::Value;

use super::{ledger::evidence, requests::name_of, settlements::entries};
use crate::{
    Console,
    names::Names,
    parts::{self, Tone},
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/jobs", get(list)).route("/jobs/{id}", get(job))
}

/// How far a job has come.
fn state(look: &Look, job: &Value) -> Markup {
    match name_of(&job["end"]) {
        "answered" => parts::mark(Tone::Good, look.say("answered", "已回答")),
        "failed" => html! {
            (parts::mark(Tone::Bad, look.say("no answer", "无结果"))) " "
            span .reason { (words::job_fault(look, &parts::text(&job["end"]["failed"]))) }
        },
        _ if job["round"] == 0 => parts::mark(Tone::Waiting, look.say("not begun", "尚未开始")),
        _ => parts::mark(Tone::Waiting, look.say("being computed", "计算中")),
    }
}

async fn list(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let list = visit.get(format!("jobs?limit=50{}", cursor.unwrap_or_default())).await?;
    let names = Names::ask(&visit).await?;
    let look = &*visit;
    let columns = [
        (look.say("Asked", "提问时间"), false),
        (look.say("By", "提问机构"), false),
        (look.say("Hospitals", "医院数"), true),
        (look.say("State", "状态"), false),
    ];
    let rows = parts::items(&list).iter().map(|item| {
        let id = parts::text(&item["id"]);
        vec![
            html! {
                a href={ "/jobs/" (part(&id)) } { (parts::time(&item["created"]["time_ms"])) }
            },
            names.link(&item["organisation"]),
            html! { (entries(&item["value"]["hospitals"]).count()) },
            html! { span { (state(look, &item["value"])) } },
        ]
    });
    let title = look.say("Questions", "联合计算");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "The question goes to the hospitals, and their records stay there. Only the one who \
             asked can open the answer.",
            "问题发往各医院，记录不出院。只有提问方能够打开结果。"
        )) }
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

async fn job(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get(format!("jobs/{}", part(&id))).await?;
    let request = visit.get(format!("requests/{}", part(&id))).await?;
    let question = visit.allowed(format!("jobs/{}/question", part(&id))).await?;
    let names = Names::ask(&visit).await?;
    let (look, job, request) = (&*visit, &found["value"], &request["value"]);
    let circumstances = parts::items(&job["circumstances"]).iter().filter_map(Value::as_str);
    let circumstances: Vec<String> =
        circumstances.map(|it| words::circumstance(look, it)).collect();
    let title = look.say("Question", "联合计算");
    let fact = |en, zh, value: Markup| (look.say(en, zh).to_owned(), value);
    Ok(visit.page(title).body(html! {
        p .kicker { (names.link(&request["organisation"])) }
        h1 { (title) (look.say(": ", "：")) (super::requests::purposes(look, request)) }
        p { (state(look, job)) }
        (parts::facts([
            fact("Request", "申请", parts::link("request", &found["id"])),
            fact(
                "Rules of disclosure", "披露规则",
                html! { code { (parts::text(&job["rules"]["preset"])) } }
            ),
            fact("Patients behind a figure, at least", "每个数字至少涵盖的患者数", html! {
                (parts::count(&job["fewest"]))
                @if !circumstances.is_empty() {
                    (look.say("; raised because: ", "；提高原因：")) (circumstances.join(", "))
                }
            }),
            fact("Noise", "加噪", html! {
                (
                    if request["ask"]["epsilon"] == 0 {
                        look.say("no", "否")
                    } else {
                        look.say("yes", "是")
                    }
                )
            }),
            fact("Round", "轮次", html! { (parts::count(&job["round"])) }),
        ]))
        h2 { (look.say("Hospitals", "参与医院")) }
        (hospitals(look, &names, job))
        @if let Some(question) = question {
            h2 { (look.say("The question as it was written", "问题原文")) }
            pre .said { (parts::text(&question["value"]["text"])) }
            @if job["end"]["answered"].is_object() {
                p {
                    (look.say(
                        "The one who asked opens the answer and its report with ",
                        "提问方可用以下命令打开结果及其报告："
                    ))
                    code { "medveil job fetch" } (look.say(".", ""))
                }
            }
        }
        (evidence(look, &format!("/api/v1/jobs/{}", part(&id))))
    }))
}

/// The hospitals that take part, and those that have left.
fn hospitals(look: &Look, names: &Names, job: &Value) -> Markup {
    let staying = entries(&job["hospitals"]).map(|(hospital, _)| {
        let state = match job["joined"][parts::text(&hospital)].is_null() {
            true => parts::mark(Tone::Waiting, look.say("has not joined", "尚未加入")),
            false => parts::mark(Tone::Good, look.say("takes part", "已参与")),
        };
        vec![names.link(&hospital), state]
    });
    let dropped = entries(&job["dropped"]).map(|(hospital, fault)| {
        let state = html! { span {
            (parts::mark(Tone::Bad, look.say("dropped", "已退出"))) " "
            span .reason { (words::job_fault(look, &parts::text(fault))) }
        } };
        vec![names.link(&hospital), state]
    });
    let columns = [(look.say("Hospital", "医院"), false), (look.say("State", "状态"), false)];
    parts::table(look, look.say("Hospitals", "参与医院"), &columns, staying.chain(dropped))
}
