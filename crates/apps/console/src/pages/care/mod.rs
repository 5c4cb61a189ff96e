//! Referrals: a doctor enters a code, and reads the patient's history.
//!
//! | file | subject |
//! |---|---|
//! | `history`, `entry` | the doctor's page; one entry on it |
//! | `results` | the latest result of each test, with its trend |
//! | `tables` | the source's tables, as it has them |
//! | `slip` | the code that a patient takes along |

mod entry;
mod history;
mod results;
pub(super) mod slip;
mod tables;

use std::collections::BTreeSet;

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_protocol::{
    Event, List, build,
    care::{CareView, Referral, ReferralCode},
};
use serde_json::json;

use super::wallet::phrases::Names;
use crate::{
    Console,
    actor::Actor,
    form::Form,
    parts, signing,
    visit::{Fault, Visit, part},
    words,
};

/// The number of recent referrals on the page.
const SHOWN: usize = 20;

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/care", get(start).post(enter)).route("/care/{source}/{id}", get(open))
}

async fn start(visit: Visit) -> Result<Response, Fault> {
    page(&visit, 200, html! {}).await
}

async fn enter(visit: Visit, form: Form) -> Result<Response, Fault> {
    let code = build!(ReferralCode { code: form.get("code").to_owned().into() });
    match visit.post::<Referral>("care/claims", code).await {
        Ok(Referral { source, id, .. }) => {
            Ok(signing::leave(&visit, &format!("/care/{source}/{id}")))
        }
        Err(fault) => explain(&visit, fault).await,
    }
}

async fn open(visit: Visit, Path((source, id)): Path<(String, String)>) -> Result<Response, Fault> {
    match visit.post::<CareView>("care/views", json!({ "source": source, "id": id })).await {
        Ok(view) => Ok(history::page(&visit, &Names::of(&visit).await?, &view)),
        Err(fault) => explain(&visit, fault).await,
    }
}

/// Shows a referral's problem above the field for another code.
async fn explain(visit: &Visit, fault: Fault) -> Result<Response, Fault> {
    let problem = &fault.problem;
    if !problem.code.starts_with("care.") {
        return Err(fault);
    }
    let notice = html! {
        div .notice role="alert" {
            p { strong { (visit.text(&problem.title)) } }
            @if problem.detail != problem.title.en { p .note { bdi { (problem.detail) } } }
        }
    };
    page(visit, problem.status, notice).await
}

async fn page(visit: &Visit, status: u16, notice: Html) -> Result<Response, Fault> {
    let actor = Actor::for_action(visit, "access.request").await?;
    let (look, viewer) = (&**visit, parts::text(actor.accounts.first()));
    let path = format!("events?about=account/{viewer}&kind=care.opened&limit=500");
    let (events, names) = futures::try_join!(visit.get::<List<Event>>(path), Names::of(visit))?;
    let mut seen = BTreeSet::new();
    let views = events.items.iter().filter(|event| event.facts.text("form") == Some("view"));
    let row = |event: &Event| {
        let (source, id) =
            (parts::text(event.organisation), parts::text(event.facts.get("referral")));
        let link = html! {
            a href={ "/care/" (part(&source)) "/" (part(&id)) } { (names.say(look, &source)) }
        };
        let purpose = words::purpose(look, event.facts.text("purpose").unwrap_or_default());
        seen.insert(id).then(|| vec![link, html! { (purpose) }, parts::time(event.time_ms)])
    };
    let rows: Vec<_> = views.filter_map(row).take(SHOWN).collect();
    let columns = [
        (look.say("Source", "来源医院"), false),
        (look.say("Purpose", "用途"), false),
        (look.say("Last opened", "最近调阅"), false),
    ];
    let title = look.say("Referrals", "转诊调阅");
    let recent = look.say("Opened by you", "我调阅过的转诊");
    Ok(visit.page(title).status(status).body(html! {
        h1 { (title) }
        (notice)
        p .lead { (look.say(
            "Type or scan the patient's code. The patient can see each time you open the records.",
            "请输入或扫描患者的转诊码。您的每次调阅，患者都能查到。"
        )) }
        form .filters method="post" action="/care" data-private {
            label {
                (look.say("Referral code", "转诊码"))
                input name="code" required maxlength="64" size="24" autocomplete="off" autofocus
                    autocapitalize="characters" spellcheck="false"
                    placeholder="XXXX-XXXX-XXXX-XXXX";
            }
            button { (look.say("Open the records", "调阅病历")) }
        }
        @if !rows.is_empty() { h2 { (recent) } (parts::table(look, recent, &columns, rows)) }
    }))
}
