//! Orders to destroy a release: who has confirmed, and the recipient's own confirmation.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    ObjectKind, ObjectRef, OrganisationId,
    action::DestructionAttest,
    state::{
        destruction::{Destruction, HOLDER_RULES},
        organisation::{Organisation, Status},
        parameters::Parameters,
        release::Release,
        request::Request,
    },
};
use medveil_protocol::{Attestation, Committee, List, Record};

use crate::{
    Console,
    actor::Actor,
    parts::{self, Tone},
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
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
        if let Some(request) = visit.allowed::<Record<Request>>(path).await? {
            return super::hosting::holder(visit, &request.value).await.map(Some);
        }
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
    let attested = attestations(&visit, object).await?;
    let waits_for = recipient.filter(|it| !attested.iter().any(|one| one.is_by_person_of(*it)));

    // A node outside custody knows no committee.
    let committee = visit.get::<Committee>("committee").await.ok();
    let mut holders: Vec<_> = committee.into_iter().flat_map(|it| it.members.into_keys()).collect();
    holders.extend(attested.iter().map(|one| one.organisation).chain(recipient));
    holders.sort_by_key(|holder| (order.attested.contains_key(holder), *holder));
    holders.dedup();
    let columns = [(visit.say("Holder", "持有方"), false), (visit.say("Status", "状态"), false)];
    let rows = holders.iter().map(|holder| {
        let own = attested.iter().filter(|one| one.organisation == *holder);
        let states = html! {
            @for one in own.clone() { (parts::mark(Tone::Good, statement(&visit, one))) " " }
            @if waits_for == Some(*holder) {
                (parts::mark(Tone::Waiting, visit.say(
                    "downloaded copies: not confirmed", "已下载的副本：尚未确认"
                )))
            } @else if own.count() == 0 {
                (parts::mark(Tone::Waiting, visit.say("not confirmed", "尚未确认")))
            }
        };
        vec![parts::link("organisation", holder), states]
    });

    let next_step = match waits_for {
        Some(recipient) => next_step(&visit, object, &order, recipient).await?,
        None => html! {},
    };
    let title = visit.say("Destruction order", "销毁令");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (parts::object(&object.to_string())) }
        p { (visit.say("Due by ", "截止时间：")) (parts::time(order.due_ms)) }
        (next_step)
        (parts::table(&visit, title, &columns, rows))
        p .note { (visit.say(
            "A node confirms only its own copy. A person confirms for the recipient, which cannot \
             do so while it is frozen.",
            "节点只确认其自身副本。接收方须由人员确认，被冻结期间无法确认。"
        )) }
        (super::ledger::evidence(&visit, &format!("/api/v1/destructions/{object}")))
    }))
}

/// The attestations of a destruction, as far as the visitor may read them.
pub(super) async fn attestations(
    visit: &Visit,
    object: ObjectRef,
) -> Result<Vec<Attestation>, Fault> {
    let path = format!("destructions/{object}/attestations");
    Ok(visit.allowed::<List<Attestation>>(path).await?.map(|all| all.items).unwrap_or_default())
}

/// What an attestation covers.
pub(super) fn statement<'a>(look: &'a Look, attestation: &Attestation) -> &'a str {
    match attestation.by_node {
        Some(true) => look.say("its node's copy is destroyed", "其节点的副本已销毁"),
        Some(false) => look.say("a person confirmed all copies", "人员已确认全部副本销毁"),
        None => look.say("confirmed, perhaps only by its node", "已确认，可能仅由其节点确认"),
    }
}

/// How the recipient's confirmation can be obtained.
async fn next_step(
    visit: &Visit,
    object: ObjectRef,
    order: &Destruction,
    recipient: OrganisationId,
) -> Result<Html, Fault> {
    let member = visit.get::<Record<Organisation>>(format!("members/{recipient}")).await?;
    if member.value.status == Status::Removed {
        return Ok(html! {
            p .notice { (visit.say(
                "The recipient has left the consortium, and cannot confirm here. The data owner \
                 must get its written confirmation and record it with this command, or report an \
                 incident after the deadline.",
                "接收方已退出联盟，无法在此确认。数据提供方须取得其书面确认并用以下命令存证；\
                 逾期未取得的，应报告事件。"
            )) }
            pre { code {
                "medveil audit notarise " (object)
                " --step destroy --reason legal --details-of FILE"
            } }
        });
    }

    let rules = visit.get::<Record<Parameters>>("parameters/current").await?.value.rules;
    if order.attested.contains_key(&recipient) && rules < HOLDER_RULES {
        return Ok(html! { p .notice { (visit.say(
            "The recipient must still destroy its downloads. The ledger accepts that confirmation \
             once the members have voted for edition 5 of its rules.",
            "接收方仍须销毁已下载的副本。成员表决采用第 5 版账本规则后，账本才能接受该确认。"
        )) } });
    }

    let actor = Actor::find(visit, "").await?;
    Ok(html! {
        @if actor.is_some_and(|actor| actor.organisation == recipient) {
            p { a .button href={ "/destructions/" (object) "/confirm" } {
                (visit.say("Confirm destruction", "确认已销毁"))
            } }
        }
    })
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
