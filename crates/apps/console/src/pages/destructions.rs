//! Orders to destroy a release: who has confirmed, and the recipient's own confirmation.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::html;
use medveil_ledger::{
    ObjectKind, ObjectRef, OrganisationId,
    action::DestructionAttest,
    state::{destruction::Destruction, release::Release, request::Request},
};
use medveil_protocol::{Committee, Record};

use crate::{
    Console,
    actor::Actor,
    parts::{self, Tone},
    signing::{self, Asked, unreadable},
    visit::{Fault, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/destructions/{kind}/{id}", get(order))
        .route("/destructions/{kind}/{id}/confirm", get(confirm))
}

async fn recipient(visit: &Visit, object: ObjectRef) -> Result<Option<OrganisationId>, Fault> {
    let path = format!("releases/{}", hex::encode(object.id));
    if object.kind == ObjectKind::Release
        && let Some(release) = visit.allowed::<Record<Release>>(path).await?
    {
        let path = format!("requests/{}", release.value.request);
        return Ok(visit.allowed::<Record<Request>>(path).await?.map(|it| it.value.organisation));
    }
    Ok(None)
}

async fn find(visit: &Visit, kind: &str, id: &str) -> Result<(ObjectRef, Destruction), Fault> {
    let path = format!("destructions/{}/{}", part(kind), part(id));
    let order = visit.get::<Record<Destruction>>(path).await?.value;
    Ok((format!("{kind}/{id}").parse().map_err(|_| unreadable(visit))?, order))
}

async fn order(visit: Visit, Path((kind, id)): Path<(String, String)>) -> Result<Response, Fault> {
    let (object, order) = find(&visit, &kind, &id).await?;
    let recipient = recipient(&visit, object).await?;
    // A node outside custody knows no committee.
    let committee = visit.get::<Committee>("committee").await.ok();
    let mut holders: Vec<_> = committee.into_iter().flat_map(|it| it.members.into_keys()).collect();
    holders.extend(order.attested.keys().chain(&recipient));
    holders.sort_by_key(|holder| (order.attested.contains_key(holder), *holder));
    holders.dedup();
    let is_due = Actor::find(&visit, "").await?.is_some_and(|actor| {
        recipient == Some(actor.organisation) && !order.attested.contains_key(&actor.organisation)
    });
    let columns = [(visit.say("Holder", "持有方"), false), (visit.say("Status", "状态"), false)];
    let rows = holders.iter().map(|holder| {
        let state = match order.attested.contains_key(holder) {
            true => parts::mark(Tone::Good, visit.say("destroyed", "已销毁")),
            false => parts::mark(Tone::Waiting, visit.say("not confirmed", "尚未确认")),
        };
        vec![parts::link("organisation", holder), state]
    });
    let title = visit.say("Destruction order", "销毁令");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (parts::object(&object.to_string())) }
        p { (visit.say("Due by ", "截止时间：")) (parts::time(order.due_ms)) }
        @if is_due {
            p { a .button href={ "/destructions/" (object) "/confirm" } {
                (visit.say("Confirm destruction", "确认已销毁"))
            } }
        }
        (parts::table(&visit, title, &columns, rows))
        p .note { (visit.say(
            "Nodes confirm automatically. A frozen recipient cannot confirm until it is unfrozen.",
            "各节点会自动销毁并确认。接收方被冻结期间无法确认。"
        )) }
        (super::ledger::evidence(&visit, &format!("/api/v1/destructions/{object}")))
    }))
}

async fn confirm(
    visit: Visit,
    Path((kind, id)): Path<(String, String)>,
) -> Result<Response, Fault> {
    let (object, _) = find(&visit, &kind, &id).await?;
    let signers = Actor::for_action(&visit, "destruction.attest").await?.accounts;
    let words = html! {
        p .sentence { (parts::object(&object.to_string())) }
        p { (visit.say(
            "You declare that your organisation has deleted every copy, including backups.",
            "您声明本机构已删除全部副本，包括备份。"
        )) }
    };
    let title = visit.say("Confirm destruction", "确认已销毁");
    let back = format!("/destructions/{object}");
    let asked = Asked { title, words, signers, back, at_once: false };
    signing::ask(&visit, DestructionAttest { object }, asked).await
}
