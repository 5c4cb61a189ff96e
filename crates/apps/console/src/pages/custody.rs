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
        (look.say("Object", "存储对象"), false),
        (look.say("Owner", "所有者"), false),
        (look.say("Version", "版本"), true),
        (look.say("Stored on", "登记时间"), false),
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
    let title = look.say("Encrypted storage", "加密存储");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "Data is encrypted and split across the members. It can be decrypted only after \
                 the ledger grants access.",
                "数据加密后分片存储在各成员节点，经链上授权方可解密。"
            ))
        }
        @if let Some(committee) = committee {
            p {
                (parts::number(committee.quorum))
                (look.say(
                    " of these members must cooperate to decrypt: ",
                    " 家成员共同参与方可解密。密钥分片持有方："
                ))
                (names.links(committee.members.keys()))
                (look.say(".", "。"))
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
        p .kicker { (look.say("Stored object", "存储对象")) }
        h1 { bdi { (label) } }
        (parts::facts([
            (look.say("Owner", "所有者").to_owned(), names.link(value.organisation)),
            (look.say("Version", "版本").to_owned(), html! { (parts::number(found.version)) }),
            (look.say("Stored on", "登记时间").to_owned(), parts::time(found.time_ms)),
            (
                look.say("Manifest hash", "清单摘要").to_owned(),
                parts::id(&value.manifest.to_string())
            ),
        ]))
        p .links { (incidents::way(look, &format!("custody/{id}"))) }
        (evidence(look, &format!("/api/v1/custody/{}", part(&id))))
    }))
}
