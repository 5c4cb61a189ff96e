//! Objects in custody, and who holds their keys.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::html;
use medveil_ledger::state::custody::Custody;
use medveil_protocol::{Committee, List, Record};

use super::{incidents, ledger::evidence};
use crate::{
    Console,
    names::Names,
    parts,
    visit::{Fault, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/custody", get(list)).route("/custody/{id}", get(object))
}

async fn list(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let (list, committee, names) = futures::try_join!(
        visit.get::<List<Record<Custody>>>(format!(
            "custody?limit=50{}",
            cursor.unwrap_or_default()
        )),
        async { Ok(visit.get::<Committee>("committee").await.ok()) },
        Names::ask(&visit),
    )?;
    let look = &*visit;
    let columns = [
        (look.say("Object", "托管对象"), false),
        (look.say("Owner", "所有者"), false),
        (look.say("Version", "版本"), true),
        (look.say("Since", "登记时间"), false),
    ];
    let rows = list.items.iter().map(|item| {
        vec![
            html! {
                a href={ "/custody/" (part(&item.id)) } {
                    bdi { (item.value.label) }
                }
            },
            names.link(item.organisation()),
            html! { (parts::number(item.version)) },
            parts::time(item.time_ms),
        ]
    });
    let title = look.say("Custody", "托管");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "Data lie encrypted and in pieces at the members. A key comes together only when \
                 the ledger has granted it.",
                "数据加密后分片存放于各成员处，仅在账本批准后才能合成密钥。"
            ))
        }
        @if let Some(committee) = committee {
            p {
                (parts::number(committee.quorum))
                (look.say(" of ", " 个成员即可释放密钥，托管委员会："))
                (names.links(committee.members.keys()))
                (look.say(" release a key together.", "。"))
            }
        }
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

async fn object(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let (found, names) = futures::try_join!(
        visit.get::<Record<Custody>>(format!("custody/{}", part(&id))),
        Names::ask(&visit)
    )?;
    let look = &*visit;
    let value = &found.value;
    let label = value.label.to_string();
    Ok(visit.page(label.clone()).body(html! {
        p .kicker { (look.say("In custody", "托管对象")) }
        h1 { bdi { (label) } }
        (parts::facts([
            (look.say("Owner", "所有者").to_owned(), names.link(value.organisation)),
            (look.say("Version", "版本").to_owned(), html! { (parts::number(found.version)) }),
            (look.say("Since", "登记时间").to_owned(), parts::time(found.time_ms)),
            (
                look.say("Digest of the manifest", "清单摘要").to_owned(),
                parts::id(&value.manifest.to_string())
            ),
        ]))
        p .links { (incidents::way(look, &format!("custody/{id}"))) }
        (evidence(look, &format!("/api/v1/custody/{}", part(&id))))
    }))
}
