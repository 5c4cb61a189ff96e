//! Deletions of withdrawn patients: those that a hospital waits for, and a recipient's attestation.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{ObjectRef, ReleaseId, action::DeliveryAttest, view::Step};
use medveil_protocol::{DeletionList, Duty, DutyKind, List, View, internal::now_ms};

use super::views;
use crate::{
    Console,
    actor::Actor,
    parts::{self, Tone},
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/deletions", get(owed)).route("/releases/{id}/deletion", get(attest))
}

pub(super) fn link(look: &Look) -> Html {
    html! { @if look.viewer.has("steward") { p { a href="/deletions" { (title(look)) } } } }
}

fn title(look: &Look) -> &'static str {
    look.say("Open deletions", "待完成的删除")
}

async fn owed(visit: Visit) -> Result<Response, Fault> {
    let duties = visit.get::<List<Duty>>("duties/owed").await?.items;
    let look = &*visit;
    let columns = [
        (look.say("Release", "发布包"), false),
        (look.say("Recipient", "接收方"), false),
        (look.say("What is owed", "应完成的事项"), false),
        (look.say("Due", "截止时间"), false),
    ];
    let rows = duties.iter().map(|duty| {
        let is_overdue = duty.due_ms.is_some_and(|due_ms| due_ms < now_ms());
        vec![
            parts::object(&duty.object.to_string()),
            parts::link("organisation", &duty.organisation),
            html! { (duty.kind.title().in_language(look.language)) },
            html! {
                (parts::time(duty.due_ms))
                @if is_overdue { " " (parts::mark(Tone::Bad, look.say("overdue", "已逾期"))) }
            },
        ]
    });
    Ok(visit.page(title(look)).body(html! {
        h1 { (title(look)) }
        p .lead { (look.say(
            "Recipients of your data have yet to confirm these deletions and destructions.",
            "本机构数据的接收方尚未确认以下删除和销毁。"
        )) }
        (parts::table(look, title(look), &columns, rows))
    }))
}

/// The open deletion on a release's page, with the visitor's ways to confirm it.
pub(super) fn section(look: &Look, release: &str, view: &View, is_hosted: bool) -> Html {
    let Some(duty) = view.duties.iter().find(|duty| duty.kind == DutyKind::Deletion) else {
        return html! {};
    };
    // A host's runner deletes and attests by itself.
    let can_attest = !is_hosted && possible_step(view).is_some();
    html! {
        p .notice {
            (look.say(
                "The recipient must delete this hospital's rows of the patients in \
                 delivery-withdrawn.lst by ",
                "接收方须删除 delivery-withdrawn.lst 所列患者在该医院的记录，截止时间："
            ))
            (parts::time(duty.due_ms))
        }
        @if can_attest {
            p { a .button href={ "/releases/" (release) "/deletion" } {
                (look.say("Confirm the deletion", "确认已删除"))
            } }
        } @else if !is_hosted && view.offer(Step::Fetch).is_some() {
            p { (look.say(
                "Download the latest delivery, which has that list. Then confirm here.",
                "请先下载含该名单的最新交付，再回到本页确认。"
            )) }
        }
    }
}

/// The step that attests the most, with the last delivery that it covers.
fn possible_step(view: &View) -> Option<(Step, u64)> {
    let steps = [Step::AttestListed, Step::AttestFetched];
    steps.into_iter().find_map(|step| Some((step, view.offer(step)?.delivery?)))
}

async fn attest(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let (look, back) = (&*visit, format!("/releases/{}", part(&id)));
    let actor = Actor::for_action(&visit, "delivery.attest").await?;
    let release: ReleaseId = id.parse().map_err(|_| unreadable(&visit))?;
    let view = views::find(&visit, ObjectRef::release(release), views::account(Some(&actor)));
    let view = view.await?;
    let Some((step, number)) = possible_step(&view) else {
        return views::refusal(&visit, &view, Step::AttestFetched, &back).await;
    };

    // Nobody attests a deletion without having been told whom to delete.
    let mut list = html! {};
    if step == Step::AttestListed {
        let found = visit.get::<DeletionList>(format!("releases/{release}/deletions")).await?;
        let Some(pseudonyms) = found.pseudonyms else {
            return views::refusal(&visit, &view, Step::AttestFetched, &back).await;
        };
        list = html! {
            pre .said { (pseudonyms.join("\n")) }
            p { a href={ "/api/v1/releases/" (release) "/deletions/file" } {
                (look.say("Get the list of patients", "获取患者名单"))
            } }
        };
    }
    let en = format!(
        "You declare that your organisation has deleted the patients withdrawn up to delivery \
         {number} from every copy, including backups."
    );
    let zh =
        format!("您声明本机构已从全部副本（包括备份）中删除截至第 {number} 次交付撤回的患者。");
    let asked = Asked {
        title: look.say("Confirm the deletion", "确认已删除"),
        words: html! {
            p .sentence { (parts::name("release", &release)) }
            p { (look.say(&en, &zh)) }
            (list)
        },
        signers: actor.accounts,
        back,
        at_once: false,
    };
    signing::ask(&visit, DeliveryAttest { release, number }, asked).await
}
