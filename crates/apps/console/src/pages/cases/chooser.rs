//! The first steps of a report: what happened, and to which object.

use axum::response::Response;
use maud::{Html, html};
use medveil_incidents::Emergency;
use medveil_protocol::{List, Record, StaffAccount};
use serde::de::IgnoredAny;

use super::{report_label, statement_path};
use crate::{
    actor::Actor,
    names::Names,
    pages::staff,
    parts, signing,
    visit::{Fault, Look, Visit, part},
    words,
};

pub(in crate::pages) fn entry_points(look: &Look) -> Html {
    let about = |emergency| match emergency {
        Emergency::StolenKey => {
            look.say("Someone else may have a key.", "密钥丢失或可能已被他人获取。")
        }
        Emergency::BreachedMember => look.say("A member was hacked.", "成员机构的系统遭到入侵。"),
        Emergency::LeakedRelease => look.say("A release is in the wrong hands.", "发布包已外泄。"),
        Emergency::FaultyContract => {
            look.say("A contract permits too much.", "合同的许可范围过宽。")
        }
    };
    html! {
        ul .ways {
            @for &emergency in Emergency::ALL {
                li { a href={ "/cases/choose?kind=" (emergency.name()) } {
                    strong { (report_label(look, emergency)) } span { (about(emergency)) }
                } }
            }
        }
    }
}

pub(super) async fn choose(visit: Visit) -> Result<Response, Fault> {
    let chosen = Emergency::ALL.iter().find(|it| visit.parameter("kind") == Some(it.name()));
    let Some(&emergency) = chosen else { return Ok(signing::leave(&visit, "/incidents")) };
    let actor = Actor::for_action(&visit, "incident.report").await?;
    let list = match emergency {
        Emergency::StolenKey => accounts(&visit, &actor).await?,
        Emergency::BreachedMember => objects(&visit, emergency, "members").await?,
        Emergency::LeakedRelease => objects(&visit, emergency, "releases").await?,
        Emergency::FaultyContract => objects(&visit, emergency, "contracts").await?,
    };
    let title = report_label(&visit, emergency);
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (visit.say("Select the one that is affected.", "请选择涉事对象。")) }
        (list)
    }))
}

async fn objects(visit: &Visit, emergency: Emergency, list: &str) -> Result<Html, Fault> {
    let cursor = parts::text(visit.parameter("cursor").map(|at| format!("&cursor={}", part(at))));
    let list = visit.get::<List<Record<IgnoredAny>>>(format!("{list}?limit=50{cursor}")).await?;
    let kind = emergency.about().name();
    let columns = [(visit.say("Name", "名称"), false), (visit.say("Created", "创建时间"), false)];
    let rows = list.items.iter().map(|item| {
        let path = statement_path(format!("{kind}/{}", item.id));
        vec![html! { a href=(path) { (parts::name(kind, &item.id)) } }, parts::created(item)]
    });
    Ok(html! {
        (parts::table(visit, report_label(visit, emergency), &columns, rows))
        (parts::next(visit, &list, &[("kind", emergency.name())]))
    })
}

/// The staff of the visitor's organisation. Regulators can choose another one.
async fn accounts(visit: &Visit, actor: &Actor) -> Result<Html, Fault> {
    let chosen = visit.parameter("organisation").unwrap_or(actor.organisation.as_str());
    let list =
        visit.get::<List<StaffAccount>>(format!("staff?organisation={}", part(chosen))).await?;
    let names = Names::ask(visit).await?;
    let columns = [(visit.say("Name", "姓名"), false), (visit.say("Role", "身份"), false)];
    let rows = list.items.iter().map(|entry| {
        let path = statement_path(format!("account/{}", entry.account));
        vec![
            html! { a href=(path) { (staff::holder(visit, entry)) } },
            html! { (words::capacity(visit, entry.capacity.name())) },
        ]
    });
    Ok(html! {
        @if visit.viewer.has("regulator") {
            p .links {
                @for (id, name) in names.all() {
                    a href={ "/cases/choose?kind=stolen-key&organisation=" (part(id)) }
                        aria-current=[(id == chosen).then_some("true")] { bdi { (name) } }
                }
            }
        }
        h2 { bdi { (names.of(chosen)) } }
        (parts::table(visit, visit.say("Staff", "员工"), &columns, rows))
    })
}
