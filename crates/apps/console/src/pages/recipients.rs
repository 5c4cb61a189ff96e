//! What each recipient has, with the combined risk: for the steward, the committee and reviewers.

use axum::{Router, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::OrganisationId;
use medveil_protocol::{List, RecipientAccount};

use crate::visit::{Fault, Look, Visit};
use crate::{Console, parts};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/recipients", get(page))
}

/// The link to the page, for those who may read it.
pub(super) fn link(look: &Look) -> Html {
    html! {
        @if look.viewer.has("steward") { p { a href="/recipients" { (title(look)) } } }
    }
}

async fn page(visit: Visit) -> Result<Response, Fault> {
    let accounts = visit.get::<List<RecipientAccount>>("recipients").await?.items;
    let look = &*visit;
    Ok(visit.page(title(look)).body(html! {
        h1 { (title(look)) }
        p .lead { (look.say(
            "A recipient can join everything that it gets. This is what each has of your datasets.",
            "接收方可以合并其获得的全部数据。以下是各接收方已获得的本院数据。"
        )) }
        @if accounts.is_empty() {
            p .empty { (look.say("Nothing has left yet.", "尚无任何发布或答复。")) }
        }
        @for own in accounts.chunk_by(|one, other| one.recipient == other.recipient) {
            h2 { (parts::name("organisation", &own[0].recipient)) }
            @for account in own { (details(look, account)) }
        }
    }))
}

/// What an applicant has of this node's datasets.
pub(super) async fn of(visit: &Visit, applicant: OrganisationId) -> Result<Html, Fault> {
    let path = format!("recipients?organisation={applicant}");
    let accounts = visit.allowed::<List<RecipientAccount>>(path).await?.unwrap_or_default();
    Ok(section(visit, &accounts.items))
}

/// The accounts of an applicant, beside a decision about it.
pub(super) fn section(look: &Look, accounts: &[RecipientAccount]) -> Html {
    html! {
        @if !accounts.is_empty() { section #recipient-account {
            h2 { (look.say("What the applicant already has", "申请方已获得的数据")) }
            @for account in accounts { (details(look, account)) }
        } }
    }
}

fn details(look: &Look, account: &RecipientAccount) -> Html {
    let columns = [
        (look.say("Application", "申请"), false),
        (look.say("What has left", "已交付的内容"), false),
        (look.say("Date", "日期"), false),
    ];
    let rows = account.disclosures.iter().rev().map(|disclosure| {
        let content = disclosure.content.in_words();
        vec![
            parts::link("request", &disclosure.request),
            html! { (look.say(&content.en, &content.zh)) },
            parts::day(disclosure.time_ms),
        ]
    });
    let summary = account.summary();
    html! {
        p {
            (parts::link("dataset", &account.dataset)) (look.say(": ", "："))
            (look.say(&summary.en, &summary.zh))
        }
        (parts::table(look, title(look), &columns, rows))
    }
}

fn title(look: &Look) -> &'static str {
    look.say("What each recipient has", "各接收方已获得的数据")
}
