//! Output checking: each hospital releases or withholds a doubtful query result.

use std::{collections::BTreeSet, mem::take};

use axum::{Router, extract::Path, response::Response, routing::get};
use csv_core::ReadFieldResult;
use maud::{Html, html};
use medveil_ledger::{
    Text,
    action::RequestVote,
    state::{job::Job, request::Request},
};
use medveil_protocol::{HeldAnswer, List, Record, SmallSelections};

use super::dossier;
use crate::{
    Console,
    actor::Actor,
    form::Form,
    node::Problem,
    parts::{self, Tone},
    signing::{self, Asked},
    todo::Todo,
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/jobs/{id}/review", get(page).post(decide))
}

pub(super) async fn todos(visit: &Visit, actor: &Actor) -> Result<Vec<Todo>, Fault> {
    let is_awaited =
        |job: &Record<Job>| job.value.is_held() && actor.is_among(&job.value.awaited());
    let (mut jobs, mut seen) = (visit.all("job-reviews", is_awaited).await?, BTreeSet::new());
    jobs.retain(|job| seen.insert(job.id.clone()));
    let todo = |job: Record<Job>| Todo {
        title: parts::name("request", &job.id),
        detail: html! { (visit.say(
            "The result may identify patients.",
            "结果可能泄露患者信息。"
        )) },
        href: format!("/jobs/{}/review", job.id),
        state: parts::mark(Tone::Waiting, visit.say("to review", "待审核")),
        time_ms: job.time_ms,
    };
    Ok(jobs.into_iter().map(todo).collect())
}

/// The recipients whose queries selected too few patients.
pub(super) async fn small_selections(visit: &Visit) -> Result<Html, Fault> {
    let list = visit.allowed::<List<SmallSelections>>("small-selections").await?;
    let items = list.map(|list| list.items).unwrap_or_default();
    Ok(html! {
        @if !items.is_empty() {
            h2 { (visit.say("Queries about very few patients", "涉及患者过少的查询")) }
            p { (visit.say(
                "A series of these can be an attempt to single out one person.",
                "此类查询反复出现，可能意在锁定某位患者。"
            )) }
        }
        @for item in &items {
            details {
                summary { (parts::name("organisation", &item.recipient)) " (" (item.count) ")" }
                ul { @for job in &item.jobs { li { (parts::link("request", job)) } } }
            }
        }
    })
}

async fn page(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let path = format!("jobs/{}", part(&id));
    let Some(held) = visit.find::<HeldAnswer>(format!("{path}/review")).await? else {
        return Ok(signing::leave(&visit, &format!("/{path}")));
    };
    let request = visit.get::<Record<Request>>(format!("requests/{}", part(&id))).await?;
    let awaited = visit.get::<Record<Job>>(&path).await?.value.awaited();
    let may_decide = Actor::find(&visit, "").await?.is_some_and(|actor| actor.is_among(&awaited));
    let (look, question) = (&*visit, dossier::question(&visit, &id).await?);
    let account = super::recipients::of(&visit, request.value.organisation).await?;
    let title = look.say("Review a query result", "审核查询结果");
    Ok(visit.page(title).body(html! {
        p .kicker {
            (parts::name("organisation", &request.value.organisation)) " · "
            (parts::link("request", &request.id))
        }
        h1 { (title) }
        div .notice {
            strong { (look.say("Why it was held", "暂扣原因")) }
            ul { @for reason in &held.reasons { li { (look.say(&reason.en, &reason.zh)) } } }
        }
        (question)
        (account)
        h2 { (look.say("The result", "查询结果")) }
        p .note { (look.say(
            "The applicant has not seen this. Do not pass it on.",
            "申请方尚未看到此结果，请勿外传。"
        )) }
        (table(look, &held.csv))
        details {
            summary { (look.say(
                "Everything the applicant would receive",
                "申请方将获得的全部内容"
            )) }
            pre .said { (held.answer) }
        }
        @if may_decide {
            form .next method="post" {
                input type="hidden" name="review" value=(held.review);
                button name="decision" value="release" { (label(look, true)) }
                button .danger name="decision" value="withhold" { (label(look, false)) }
            }
        }
    }))
}

fn label(look: &Look, approve: bool) -> &'static str {
    if approve {
        look.say("Release the result", "同意放行")
    } else {
        look.say("Withhold the result", "不予放行")
    }
}

/// Votes on the result that the reviewer saw, never on a recomputed one.
async fn decide(visit: Visit, Path(id): Path<String>, form: Form) -> Result<Response, Fault> {
    const CHANGED: Text = Text {
        en: "The result has changed; review it again",
        zh: "结果已更新，请重新审核",
    };
    let actor = Actor::for_action(&visit, "request.vote").await?;
    let path = format!("jobs/{}/review", part(&id));
    let request = visit.get::<HeldAnswer>(&path).await?.review;
    if form.get("review") != request.to_string() {
        return Err(visit.fault(Problem::new(409, "request.malformed", CHANGED)));
    }
    let approve = form.get("decision") == "release";
    let effect = if approve {
        visit.say(
            "The applicant gets the result once every participating hospital has released it.",
            "所有参与医院均同意放行后，申请方即可获得结果。",
        )
    } else {
        visit.say("The query ends without a result.", "查询将终止，申请方不会获得结果。")
    };
    let asked = Asked {
        title: label(&visit, approve),
        words: html! { p .sentence { (parts::name("request", &id)) } p { (effect) } },
        signers: actor.accounts,
        back: format!("/{path}"),
        at_once: false,
    };
    signing::ask(&visit, RequestVote { request, approve }, asked).await
}

fn table(look: &Look, csv: &str) -> Html {
    let rows = parse_csv(csv);
    let Some((header, rows)) = rows.split_first() else { return html! {} };
    let columns = Vec::from_iter(header.iter().map(|name| (name.as_str(), false)));
    let rows = rows.iter().map(|row| row.iter().map(|cell| html! { bdi { (cell) } }).collect());
    parts::table(look, look.say("The result", "查询结果"), &columns, rows)
}

fn parse_csv(text: &str) -> Vec<Vec<String>> {
    let (mut reader, mut rest) = (csv_core::Reader::new(), text.as_bytes());
    let (mut field, mut length) = (vec![0; text.len() + 1], 0);
    let (mut rows, mut row) = (Vec::new(), Vec::new());
    loop {
        let (result, read, written) = reader.read_field(rest, &mut field[length..]);
        (rest, length) = (&rest[read..], length + written);
        match result {
            ReadFieldResult::Field { record_end } => {
                row.push(String::from_utf8_lossy(&field[..take(&mut length)]).into_owned());
                rows.extend(record_end.then(|| take(&mut row)));
            }
            ReadFieldResult::InputEmpty => {}
            ReadFieldResult::End | ReadFieldResult::OutputFull => return rows,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reviewer_sees_every_cell() {
        let rows = parse_csv("\u{feff}group,n\r\n\"a, \"\"b\"\"\",\n女,12");
        assert_eq!(rows, [["group", "n"], ["a, \"b\"", ""], ["女", "12"]]);
    }
}
